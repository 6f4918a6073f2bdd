#pragma once
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* Our declarations for PJRT, the C interface of XLA's device plugins: only the calls that we make, as of version 0.81.
   `scripts/checks/check-pjrt` compares them with the header of an installed plugin.

   A plugin has one table of functions. Each takes a pointer to a structure, which begins with its size and also receives the
   results. So the interface can grow:

   * New functions go to the end of the table, and new fields to the end of a structure. Either raises the minor version. Any
     other change raises the major version, and then these declarations are wrong.
   * An older plugin ignores fields that it does not know. Before 0.72 it lacks some that we read.
   * A newer plugin refuses a structure that is shorter than its own. So ours end with room for new fields. Zeros there mean
     "not given". */

#define PJRT_MAJOR_VERSION 0
#define PJRT_OLDEST_MINOR_VERSION 72

/* How each structure begins. We use no extensions. */
#define PJRT_HEAD \
    size_t byte_count; \
    void *extensions
#define PJRT_ROOM int64_t room[8]

/* The functions that we call, by their place in the table. */
enum pjrt_function {
    pjrt_function_destroy_error = 0,
    pjrt_function_error_text = 1,
    pjrt_function_error_code = 2,
    pjrt_function_initialize = 3,
    pjrt_function_destroy_event = 5,
    pjrt_function_await_event = 8,
    pjrt_function_create_client = 10,
    pjrt_function_destroy_client = 11,
    pjrt_function_addressable_devices = 16,
    pjrt_function_compile = 20,
    pjrt_function_upload = 22,
    pjrt_function_device_kind = 26,
    pjrt_function_device_description = 29,
    pjrt_function_device_memory = 34,
    pjrt_function_destroy_executable = 40,
    pjrt_function_serialize = 49,
    pjrt_function_destroy_program = 50,
    pjrt_function_executable = 51,
    pjrt_function_execute = 55,
    pjrt_function_load = 56,
    pjrt_function_destroy_array = 58,
    pjrt_function_download = 70,
    pjrt_function_create_topology = 82,
    pjrt_function_destroy_topology = 83,
    pjrt_function_compile_for_topology = 89,
    pjrt_function_result_types = 90,
    pjrt_function_result_shapes = 91,
    pjrt_function_program_memory = 96,
};

struct pjrt_interface {
    PJRT_HEAD;
    struct {
        PJRT_HEAD;
        int major, minor;
    } version;
    void *(*functions[97])(void *arguments);
};

/* MARK: Structures that several functions share */

/* Destroys an object or waits for it. */
struct pjrt_object {
    PJRT_HEAD;
    void *object;
    PJRT_ROOM;
};

/* Asks an object for another one, which it owns. The caller destroys only the executable of a program. */
struct pjrt_part {
    PJRT_HEAD;
    void *object;
    void *part;
    PJRT_ROOM;
};

/* Asks an object for a text or a list, which it owns: an error's text, the kind of a device, the devices of a client, the
   element types of a program's results. */
struct pjrt_list {
    PJRT_HEAD;
    void *object;
    const void *elements;
    size_t count;
    PJRT_ROOM;
};

/* MARK: Errors */

enum pjrt_code { pjrt_code_resource_exhausted = 8 };

struct pjrt_error_code {
    PJRT_HEAD;
    void *error;
    int code;
    PJRT_ROOM;
};

/* MARK: Clients and devices */

enum pjrt_option_kind { pjrt_option_text = 0, pjrt_option_int64_list = 2, pjrt_option_float = 3 };

/* An option of a client or a topology: a text or numbers. They lie in an array, so there is no room at the end. */
struct pjrt_option {
    PJRT_HEAD;
    const char *name;
    size_t name_length;
    int kind;
    union {
        const void *values;
        float number;
    };
    size_t value_count;
};

struct pjrt_create_client {
    PJRT_HEAD;
    const struct pjrt_option *options;
    size_t option_count;
    void *key_value_store[4]; /* for clients that span several processes; ours do not */
    void *client;
    void *more_of_key_value_store[2];
    PJRT_ROOM;
};

/* Describes devices that need not be there. */
struct pjrt_create_topology {
    PJRT_HEAD;
    const char *name;
    size_t name_length;
    const struct pjrt_option *options;
    size_t option_count;
    void *topology;
    PJRT_ROOM;
};

struct pjrt_device_memory {
    PJRT_HEAD;
    void *device;
    int64_t used;
    int64_t peak;
    bool has_peak;
    int64_t allocation_count;
    bool has_allocation_count;
    int64_t largest_allocation;
    bool has_largest_allocation;
    int64_t limit;
    bool has_limit;
    struct {
        int64_t value;
        bool is_set;
    } others[6];
    PJRT_ROOM;
};

/* MARK: Arrays */

enum pjrt_element {
    pjrt_element_boolean = 1,
    pjrt_element_int32 = 4,
    pjrt_element_float32 = 11,
    pjrt_element_bfloat16 = 13,
};

/* Copies an array to a device. */
struct pjrt_upload {
    PJRT_HEAD;
    void *client;
    const void *elements;
    int element_type;
    const int64_t *shape;
    size_t axis_count;
    const int64_t *strides; /* null: the last axis is contiguous */
    size_t stride_count;
    int keeps_host_memory; /* 0: the plugin reads the elements during the call only */
    void *device;
    void *memory;
    void *layout;
    void *read; /* an event: the plugin needs the host's elements no longer */
    void *array;
    PJRT_ROOM;
};

/* Copies an array to the host. */
struct pjrt_download {
    PJRT_HEAD;
    void *array;
    void *layout;
    void *elements;
    size_t element_byte_count;
    void *copied; /* an event */
    PJRT_ROOM;
};

/* MARK: Programs */

struct pjrt_source {
    PJRT_HEAD;
    const char *code;
    size_t code_length;
    const char *format;
    size_t format_length;
    PJRT_ROOM;
};

struct pjrt_compile {
    PJRT_HEAD;
    void *client;
    const struct pjrt_source *source;
    const void *options;
    size_t option_byte_count;
    void *program;
    PJRT_ROOM;
};

struct pjrt_compile_for_topology {
    PJRT_HEAD;
    const void *topology;
    const struct pjrt_source *source;
    const void *options;
    size_t option_byte_count;
    void *client;
    void *executable;
    PJRT_ROOM;
};

struct pjrt_execute_options {
    PJRT_HEAD;
    void *callbacks[2];
    size_t callback_counts[2];
    int launch;
    const int64_t *kept_arguments;
    size_t kept_argument_count;
    void *context;
    const char *place;
    size_t task_count;
    void *tasks[2];
    PJRT_ROOM;
};

/* The lists have one element for each device, and we run on one. */
struct pjrt_execute {
    PJRT_HEAD;
    void *program;
    const struct pjrt_execute_options *options;
    void *const *const *arguments;
    size_t device_count;
    size_t argument_count;
    void **const *results;
    void **events;
    void *device;
    PJRT_ROOM;
};

struct pjrt_serialize {
    PJRT_HEAD;
    void *executable;
    const void *bytes;
    size_t byte_length;
    void *owner;
    void (*destroy_owner)(void *owner);
    PJRT_ROOM;
};

struct pjrt_load {
    PJRT_HEAD;
    void *client;
    const void *bytes;
    size_t byte_length;
    void *program;
    const void *options;
    size_t option_byte_count;
    PJRT_ROOM;
};

/* `axis_counts` has a number for each result; their sizes follow each other in `sizes`. */
struct pjrt_result_shapes {
    PJRT_HEAD;
    void *executable;
    size_t result_count;
    const int64_t *sizes;
    const size_t *axis_counts;
    PJRT_ROOM;
};

struct pjrt_program_memory {
    PJRT_HEAD;
    void *executable;
    int64_t code, arguments, results, shared, temporary;
    int64_t on_host[5];
    int64_t peak;
    PJRT_ROOM;
};

/* MARK: Calls */

/* Calls a function. Returns an error, which the caller destroys, or null. The two functions that read and destroy an error
   return nothing. */
static inline void *shim_pjrt_call(
    const struct pjrt_interface *plugin, enum pjrt_function function, void *arguments) {
    if (function == pjrt_function_destroy_error || function == pjrt_function_error_text) {
        ((void (*)(void *))plugin->functions[function])(arguments);
        return NULL;
    }
    return plugin->functions[function](arguments);
}
