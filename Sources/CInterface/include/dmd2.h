/* Draws with a student from C or C++. See "Students in simulations" in the manual of dmd2.

   Link with -ldmd2student. Any thread may call these functions at any time. One call computes at a time, and the others
   wait. It uses as many threads as OMP_NUM_THREADS says, or all cores. */
#ifndef DMD2_H
#define DMD2_H

#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

typedef struct dmd2_student dmd2_student;

/* Opens a file that `dmd2 checkpoint export --role student` wrote. Returns NULL if that fails, and writes the reason to
   `message`, which has room for `size` bytes. Close the student with dmd2_close. */
dmd2_student *dmd2_open(const char *path, char *message, size_t size);
void dmd2_close(dmd2_student *student);

/* The number of values in an example, and the number of conditions that it needs. */
size_t dmd2_value_count(const dmd2_student *student);
size_t dmd2_condition_count(const dmd2_student *student);

/* Makes `count` examples. `conditions` holds the conditions of one example after the other. `values` gets the numbers of
   one example after the other. Both are in the units of the data. The same seed gives the same examples.
   Returns
     0  the examples are made
     1  no examples: a condition is not finite, is no class, or has a sign that the data do not have, or a mask
        is neither 0 nor 1
     2  the examples are made, but a condition lies outside the range of the data
     3  no examples: float cannot hold these numbers; call dmd2_generate_double */
int dmd2_generate(const dmd2_student *student, size_t count, const float *conditions, uint64_t seed, float *values);
int dmd2_generate_double(const dmd2_student *student, size_t count, const double *conditions, uint64_t seed, double *values);

/* Writes the least and the greatest number that the data have for a condition. Returns 0, or 1 if the file does not say. */
int dmd2_condition_range(const dmd2_student *student, size_t index, double *least, double *most);

#ifdef __cplusplus
}
#endif
#endif
