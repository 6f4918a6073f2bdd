#pragma once
#include <hdf5.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* HDF5 names its constants by macros with casts and calls, which Swift does not see. */
static inline hid_t shim_h5_default(void) { return H5P_DEFAULT; }
static inline hid_t shim_h5_float32(void) { return H5T_NATIVE_FLOAT; }
static inline hid_t shim_h5_uint8(void) { return H5T_NATIVE_UINT8; }
static inline hid_t shim_h5_text(void) { return H5T_C_S1; }
static inline hid_t shim_h5_float64(void) { return H5T_NATIVE_DOUBLE; }

/* The type of so many bits in a machine word; negative if no word has this size. */
static inline hid_t shim_h5_bits(size_t byte_count) {
    switch (byte_count) {
    case 1: return H5T_NATIVE_B8;
    case 2: return H5T_NATIVE_B16;
    case 4: return H5T_NATIVE_B32;
    case 8: return H5T_NATIVE_B64;
    default: return -1;
    }
}

static inline hid_t shim_h5_access_settings(int locks) {
    hid_t settings = H5Pcreate(H5P_FILE_ACCESS);
    H5Pset_file_locking(settings, locks, 1);
    return settings;
}

/* With `locks`, this fails if another program writes to the file, or if the file system has no locks. */
static inline hid_t shim_h5_open_to_read(const char *path, int locks) {
    hid_t settings = shim_h5_access_settings(locks);
    hid_t file = H5Fopen(path, H5F_ACC_RDONLY, settings);
    H5Pclose(settings);
    return file;
}

/* Opens an array with a cache for all chunks that one row is in, up to 1 GiB. A chunk is inflated whole for any read, and the
   default cache of 1 MiB would drop it before the next rows are read. */
static inline hid_t shim_h5_open_array(hid_t file, const char *name) {
    hid_t array = H5Dopen2(file, name, H5P_DEFAULT);
    if (array < 0) return array;
    hid_t settings = H5Dget_create_plist(array), space = H5Dget_space(array), type = H5Dget_type(array);
    hsize_t sizes[H5S_MAX_RANK], chunk[H5S_MAX_RANK];
    int rank = H5Pget_layout(settings) == H5D_CHUNKED ? H5Pget_chunk(settings, H5S_MAX_RANK, chunk) : 0;
    H5Sget_simple_extent_dims(space, sizes, NULL);
    double bytes = (double)H5Tget_size(type), chunks = 1;
    for (int axis = 0; axis < rank; axis++) {
        bytes *= (double)chunk[axis];
        if (axis > 0) chunks *= (double)((sizes[axis] + chunk[axis] - 1) / chunk[axis]);
    }
    H5Tclose(type);
    H5Sclose(space);
    H5Pclose(settings);
    bytes *= chunks;
    if (rank < 1 || bytes > 1 << 30 || chunks > 1 << 16) return array;
    H5Dclose(array);
    hid_t access = H5Pcreate(H5P_DATASET_ACCESS);
    H5Pset_chunk_cache(access, 64 * (size_t)chunks + 521, (size_t)bytes + (1 << 20), 0);
    array = H5Dopen2(file, name, access);
    H5Pclose(access);
    return array;
}

/* Nobody else knows a new file, so it needs no lock. */
static inline hid_t shim_h5_create_file(const char *path) {
    hid_t settings = shim_h5_access_settings(0);
    hid_t file = H5Fcreate(path, H5F_ACC_TRUNC, H5P_DEFAULT, settings);
    H5Pclose(settings);
    return file;
}

static inline hid_t shim_h5_dataset_settings(void) { return H5Pcreate(H5P_DATASET_CREATE); }
static inline hid_t shim_h5_link_settings(void) { return H5Pcreate(H5P_LINK_CREATE); }

/* The library prints every failure by default. */
static inline void shim_h5_be_silent(void) { H5Eset_auto2(H5E_DEFAULT, NULL, NULL); }

/* Each thread keeps the errors of its last call. If another thread then ends the program, the library complains. */
static inline void shim_h5_forget_errors(void) { H5Eclear2(H5E_DEFAULT); }

/* Returns 0 for a link to another place, which may not exist. */
static inline int shim_h5_is_in_file(hid_t group, const char *name) {
    H5L_info_t link;
    return H5Lget_info(group, name, &link, H5P_DEFAULT) >= 0 && link.type == H5L_TYPE_HARD;
}

/* Returns 0 if the values are compressed in a way that this library does not know. */
static inline int shim_h5_can_decompress(hid_t array) {
    hid_t settings = H5Dget_create_plist(array);
    int can = 1;
    for (int i = 0; i < H5Pget_nfilters(settings); i++) {
        unsigned flags;
        size_t count = 0;
        H5Z_filter_t filter = H5Pget_filter2(settings, (unsigned)i, &flags, &count, NULL, 0, NULL, NULL);
        if (H5Zfilter_avail(filter) <= 0) can = 0;
    }
    H5Pclose(settings);
    return can;
}

/* Finds the name of the file with number `index` from which a virtual array takes its values. Returns 0 if there is none. */
static inline int shim_h5_read_source_file(hid_t array, size_t index, char *name, size_t capacity) {
    hid_t settings = H5Dget_create_plist(array);
    size_t count = 0;
    int is_read = H5Pget_layout(settings) == H5D_VIRTUAL && H5Pget_virtual_count(settings, &count) >= 0 &&
                  index < count && H5Pget_virtual_filename(settings, index, name, capacity) > 0;
    H5Pclose(settings);
    return is_read;
}

/* Returns how many numbers an attribute has, and reads them if there is room for them. Returns -1 if it has none. */
static inline int shim_h5_read_numbers(hid_t object, const char *name, double *numbers, int capacity) {
    if (H5Aexists(object, name) <= 0) return -1;
    hid_t attribute = H5Aopen(object, name, H5P_DEFAULT);
    hid_t space = H5Aget_space(attribute), type = H5Aget_type(attribute);
    H5T_class_t kind = H5Tget_class(type);
    int count = (int)H5Sget_simple_extent_npoints(space);
    if (count < 1 || (kind != H5T_INTEGER && kind != H5T_FLOAT && kind != H5T_ENUM)) count = -1;
    if (count > 0 && count <= capacity && H5Aread(attribute, H5T_NATIVE_DOUBLE, numbers) < 0) count = -1;
    H5Tclose(type);
    H5Sclose(space);
    H5Aclose(attribute);
    return count;
}

/* Reads the beginning of an attribute that holds texts, each in a line. Returns their number, or 0 if it holds none. */
static inline int shim_h5_read_text(hid_t object, const char *name, char *text, size_t capacity) {
    if (H5Aexists(object, name) <= 0) return 0;
    hid_t attribute = H5Aopen(object, name, H5P_DEFAULT);
    hid_t space = H5Aget_space(attribute), type = H5Aget_type(attribute);
    int count = H5Tget_class(type) == H5T_STRING ? (int)H5Sget_simple_extent_npoints(space) : 0;
    int are_pointers = H5Tis_variable_str(type) > 0;
    size_t size = H5Tget_size(type), used = 0;
    char *content = count > 0 ? (char *)calloc((size_t)count, size) : NULL;
    if (!content || H5Aread(attribute, type, content) < 0) count = 0;
    memset(text, 0, capacity);
    for (int index = 0; index < count && used < capacity; index++) {
        const char *item = are_pointers ? ((char **)content)[index] : content + (size_t)index * size;
        int length = are_pointers ? (int)capacity : (int)size;
        used += (size_t)snprintf(text + used, capacity - used, "%s%.*s", index ? "\n" : "", length, item ? item : "");
    }
    if (count > 0 && are_pointers) H5Dvlen_reclaim(type, space, H5P_DEFAULT, content);
    free(content);
    H5Tclose(type);
    H5Sclose(space);
    H5Aclose(attribute);
    return count;
}

/* Opens the array that describes a dimension of another one. Returns a negative number if there is none. */
static inline hid_t shim_h5_open_scale(hid_t array, int dimension) {
    if (H5Aexists(array, "DIMENSION_LIST") <= 0) return -1;
    hid_t attribute = H5Aopen(array, "DIMENSION_LIST", H5P_DEFAULT);
    hid_t space = H5Aget_space(attribute), type = H5Aget_type(attribute), scale = -1;
    hssize_t count = H5Sget_simple_extent_npoints(space);
    if (H5Tget_class(type) == H5T_VLEN && count > dimension) {
        hvl_t *lists = (hvl_t *)calloc((size_t)count, sizeof(hvl_t));
        if (H5Aread(attribute, type, lists) >= 0) {
            if (lists[dimension].len > 0) scale = H5Rdereference2(array, H5P_DEFAULT, H5R_OBJECT, lists[dimension].p);
            H5Dvlen_reclaim(type, space, H5P_DEFAULT, lists);
        }
        free(lists);
    }
    H5Tclose(type);
    H5Sclose(space);
    H5Aclose(attribute);
    return scale;
}
