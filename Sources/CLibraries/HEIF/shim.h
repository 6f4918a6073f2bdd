#pragma once
#include <dlfcn.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* libheif is opened when somebody reads the first HEIC or AVIF file. It needs four video codecs, which would delay the
   start of each program. So programs also start, and build, where it is missing. These are its declarations that we need,
   as of libheif 1.0 and later. */
#define SHIM_HEIF_LIBRARY "libheif.so.1"
struct heif_error {
    int code, subcode;
    const char *message;
};
enum { shim_heif_rgb = 1, shim_heif_interleaved_rgb = 10, shim_heif_interleaved_rgba = 11, shim_heif_interleaved = 10 };

/* The picture of a HEIF file: `[height, width, channels]`, with 3 channels or, if it is transparent, 4. */
typedef struct {
    int width, height, channels;
    /* True if the colours are multiplied by their opacity. */
    bool is_premultiplied;
    /* Null if the file was refused. The caller frees it. */
    unsigned char *samples;
    /* Why the file was refused. */
    char message[256];
} shim_heif_picture;

static inline void shim_heif_refuse(shim_heif_picture *picture, const char *reason) {
    snprintf(picture->message, sizeof picture->message, "%s", reason);
}

/* Reads the main picture of a file, turned as its camera was held, if it has at most `most_pixels`. */
static inline void shim_heif_read(
    const unsigned char *bytes, size_t count, size_t most_pixels, shim_heif_picture *picture) {
    memset(picture, 0, sizeof *picture);
    void *library = dlopen(SHIM_HEIF_LIBRARY, RTLD_NOW | RTLD_LOCAL);
    const char *problem = library ? NULL : dlerror();
    /* It begins with the file that is missing or cannot be used. */
    if (problem && strncmp(problem, SHIM_HEIF_LIBRARY ": cannot open", strlen(SHIM_HEIF_LIBRARY ": cannot open")) != 0) {
        snprintf(picture->message, sizeof picture->message, "libheif cannot be loaded: %s", problem);
        return;
    }
#define SHIM_HEIF(result, name, ...) \
    result (*name)(__VA_ARGS__) = library ? (result(*)(__VA_ARGS__))dlsym(library, "heif_" #name) : NULL
    SHIM_HEIF(void *, context_alloc, void);
    SHIM_HEIF(void, context_free, void *);
    SHIM_HEIF(struct heif_error, context_read_from_memory_without_copy, void *, const void *, size_t, const void *);
    SHIM_HEIF(struct heif_error, context_get_primary_image_handle, void *, void **);
    SHIM_HEIF(int, image_handle_has_alpha_channel, const void *);
    /* Versions before 1.12 lack this one. */
    SHIM_HEIF(int, image_handle_is_premultiplied_alpha, const void *);
    SHIM_HEIF(int, image_handle_get_width, const void *);
    SHIM_HEIF(int, image_handle_get_height, const void *);
    SHIM_HEIF(void, image_handle_release, const void *);
    SHIM_HEIF(struct heif_error, decode_image, const void *, void **, int, int, const void *);
    SHIM_HEIF(int, image_get_width, const void *, int);
    SHIM_HEIF(int, image_get_height, const void *, int);
    SHIM_HEIF(const uint8_t *, image_get_plane_readonly, const void *, int, int *);
    SHIM_HEIF(void, image_release, const void *);
#undef SHIM_HEIF
    if (!context_alloc || !context_free || !context_read_from_memory_without_copy || !context_get_primary_image_handle
        || !image_handle_has_alpha_channel || !image_handle_get_width || !image_handle_get_height
        || !image_handle_release || !decode_image || !image_get_width || !image_get_height
        || !image_get_plane_readonly || !image_release) {
        return shim_heif_refuse(picture, "HEIC and AVIF need the library libheif: install the package libheif1");
    }
    void *context = context_alloc(), *handle = NULL, *image = NULL;
    struct heif_error error = context_read_from_memory_without_copy(context, bytes, count, NULL);
    if (!error.code) error = context_get_primary_image_handle(context, &handle);
    if (!error.code) {
        bool has_alpha = image_handle_has_alpha_channel(handle);
        size_t width = (size_t)image_handle_get_width(handle), height = (size_t)image_handle_get_height(handle);
        if (width * height > most_pixels) {
            error.code = 1;
            error.message = "too many pixels";
        } else {
            picture->channels = has_alpha ? 4 : 3;
            picture->is_premultiplied =
                has_alpha && image_handle_is_premultiplied_alpha && image_handle_is_premultiplied_alpha(handle);
            error = decode_image(
                handle, &image, shim_heif_rgb, has_alpha ? shim_heif_interleaved_rgba : shim_heif_interleaved_rgb, NULL);
        }
    }
    int row_size = 0;
    const uint8_t *rows = error.code ? NULL : image_get_plane_readonly(image, shim_heif_interleaved, &row_size);
    if (rows) {
        picture->width = image_get_width(image, shim_heif_interleaved);
        picture->height = image_get_height(image, shim_heif_interleaved);
        size_t used = (size_t)picture->width * (size_t)picture->channels;
        picture->samples = (unsigned char *)malloc(used * (size_t)picture->height);
        for (int row = 0; picture->samples && row < picture->height; row++) {
            memcpy(picture->samples + (size_t)row * used, rows + (size_t)row * (size_t)row_size, used);
        }
    }
    if (!picture->samples) shim_heif_refuse(picture, error.code ? error.message : "it has no pixels");
    if (image) image_release(image);
    if (handle) image_handle_release(handle);
    context_free(context);
}
