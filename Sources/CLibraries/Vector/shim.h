#pragma once
#include <stdint.h>

/* Vector operations of the compiler that Swift's SIMD types have no spelling for, or spell as a call per lane. Each is one
   or two instructions where the target has them, and the same value by other ones where it has not. */
typedef float shim_float16 __attribute__((ext_vector_type(16)));
typedef float shim_float8 __attribute__((ext_vector_type(8)));
typedef int shim_int8 __attribute__((ext_vector_type(8)));
typedef uint16_t shim_uint16x16 __attribute__((ext_vector_type(16)));
typedef uint32_t shim_uint32x16 __attribute__((ext_vector_type(16)));

/* a * b + c, rounded once. */
static inline __attribute__((always_inline)) shim_float16 shim_fused_multiply_add(
    shim_float16 a, shim_float16 b, shim_float16 c) {
    return __builtin_elementwise_fma(a, b, c);
}

/* The square roots. Swift's own take them one by one. */
static inline __attribute__((always_inline)) shim_float16 shim_square_root(shim_float16 value) {
    return __builtin_elementwise_sqrt(value);
}

/* Sixteen bfloat16 as floats. */
static inline __attribute__((always_inline)) shim_float16 shim_bfloat16_to_float(shim_uint16x16 bits) {
    return (shim_float16)(__builtin_convertvector(bits, shim_uint32x16) << 16);
}

/* Sixteen floats as bfloat16, rounded to nearest even. Half of the last place kept, less one where that place is even: the
   carry rounds. What an operation returns for "not a number" has an empty lower half, so no carry leaves it. */
static inline __attribute__((always_inline)) shim_uint16x16 shim_float_to_bfloat16(shim_float16 value) {
    shim_uint32x16 bits = (shim_uint32x16)value;
    return __builtin_convertvector((bits + 0x7FFF + ((bits >> 16) & 1)) >> 16, shim_uint16x16);
}

/* How many vectors of sixteen floats the processor's registers hold: AVX-512 has 32 registers of one, AVX2 16 of half a
   one. */
static inline __attribute__((always_inline)) int shim_vectors_in_registers(void) {
#ifdef __AVX512F__
    return 32;
#else
    return 8;
#endif
}

/* Asks for the cache line at `address` to be brought into the second-level cache. Any address is allowed. */
static inline __attribute__((always_inline)) void shim_prefetch(const float *address) {
    __builtin_prefetch(address, 0, 2);
}

/* Arithmetic on whole vectors. Swift's operators are loops over lanes, which the optimiser often turns into four
   instructions of a quarter of the width. */
#define SHIM_OPERATOR(name, operator) \
    static inline __attribute__((always_inline)) shim_float16 name(shim_float16 a, shim_float16 b) { return a operator b; }
SHIM_OPERATOR(shim_add, +)
SHIM_OPERATOR(shim_subtract, -)
SHIM_OPERATOR(shim_multiply, *)
SHIM_OPERATOR(shim_divide, /)

/* `then` in the lanes where a < b, `otherwise` in the others. */
static inline __attribute__((always_inline)) shim_float16 shim_if_less(
    shim_float16 a, shim_float16 b, shim_float16 then, shim_float16 otherwise) {
    return a < b ? then : otherwise;
}

/* Adds sixteen floats, their magnitudes and their squares to sums in double precision. Swift converts them one by one. */
typedef double shim_double16 __attribute__((ext_vector_type(16), aligned(16)));
static inline __attribute__((always_inline)) void shim_add_to_sums(
    shim_float16 value, shim_double16 *values, shim_double16 *magnitudes, shim_double16 *squares) {
    shim_double16 wide = __builtin_convertvector(value, shim_double16);
    *values += wide;
    *magnitudes += __builtin_elementwise_abs(wide);
    *squares += wide * wide;
}

/* Sixteen floats at any address. Swift's own loads and stores become calls in a function that is large enough. */
static inline __attribute__((always_inline)) shim_float16 shim_load(const float *source) {
    shim_float16 value;
    __builtin_memcpy(&value, source, 64);
    return value;
}

static inline __attribute__((always_inline)) void shim_store(shim_float16 value, float *target) {
    __builtin_memcpy(target, &value, 64);
}

/* The first `count` floats, fewer than sixteen, and `fill` in the other lanes. No memory behind them is touched. */
static inline __attribute__((always_inline)) shim_float16 shim_load_first(const float *source, long count, float fill) {
    shim_float16 value = fill;
#if defined __AVX512F__
    value = __builtin_ia32_loadups512_mask(source, value, (1 << count) - 1);
#elif defined __AVX2__
    const shim_int8 lanes = {0, 1, 2, 3, 4, 5, 6, 7}, low = lanes < (int)count, high = lanes + 8 < (int)count;
    value.lo = low ? __builtin_ia32_maskloadps256((const shim_float8 *)source, low) : value.lo;
    value.hi = high ? __builtin_ia32_maskloadps256((const shim_float8 *)(source + 8), high) : value.hi;
#else
    for (long lane = 0; lane < count; lane++) value[lane] = source[lane];
#endif
    return value;
}

/* Stores the first `count` lanes, fewer than sixteen. With AVX2, AMD's masked stores are slower than a loop. */
static inline __attribute__((always_inline)) void shim_store_first(shim_float16 value, float *target, long count) {
#if defined __AVX512F__
    __builtin_ia32_storeups512_mask(target, value, (1 << count) - 1);
#else
    float lanes[16];
    __builtin_memcpy(lanes, &value, 64);
    for (long lane = 0; lane < count; lane++) target[lane] = lanes[lane];
#endif
}

/* Up to sixteen floats that lie `step` apart. Inlined, its addresses would slow down the loops that never need them. */
static __attribute__((noinline, pure)) shim_float16 shim_load_apart(const float *source, long step, long count) {
    if (count < 16) {
        shim_float16 value = source[0];
        for (long lane = 1; lane < count; lane++) value[lane] = source[lane * step];
        return value;
    }
    shim_float16 value;
#pragma unroll
    for (int lane = 0; lane < 16; lane++) value[lane] = source[lane * step];
    return value;
}

static __attribute__((noinline)) void shim_store_apart(shim_float16 value, float *target, long step, long count) {
    float lanes[16];
    __builtin_memcpy(lanes, &value, 64);
    for (long lane = 0; lane < count && lane < 16; lane++) target[lane * step] = lanes[lane];
}

/* Turns a block of 16 x 16 floats. Four times, the elements at even places go to the first half. */
static inline void shim_transpose(const float *source, long source_stride, float *target, long target_stride) {
    shim_float16 rows[5][16];
    for (int row = 0; row < 16; row++) __builtin_memcpy(&rows[0][row], source + row * source_stride, 64);
#pragma unroll
    for (int round = 0; round < 4; round++) {
#pragma unroll
        for (int pair = 0; pair < 8; pair++) {
            shim_float16 a = rows[round][2 * pair], b = rows[round][2 * pair + 1];
            rows[round + 1][pair] = __builtin_shufflevector(a, b, 0, 2, 4, 6, 8, 10, 12, 14, 16, 18, 20, 22, 24, 26, 28, 30);
            rows[round + 1][pair + 8] = __builtin_shufflevector(a, b, 1, 3, 5, 7, 9, 11, 13, 15, 17, 19, 21, 23, 25, 27, 29, 31);
        }
    }
    for (int row = 0; row < 16; row++) __builtin_memcpy(target + row * target_stride, &rows[4][row], 64);
}
