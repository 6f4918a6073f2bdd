/* Two NVIDIA GPUs that are not there: what XLA asks of NVIDIA's driver, CUDA's runtime and cuDNN when it starts, compiles and
   copies. Nothing is computed, so results are leftovers. `scripts/long-checks/check-two-gpus` builds it, with a weak function that returns 0 for
   each other name that the plugin knows. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

typedef unsigned long long address;
enum { fine = 0, out_of_memory = 2, no_such_gpu = 101, not_found = 500, gpu_count = 2 };
static const size_t memory = 8ull << 30;
static int object;

/* Memory of the host, which takes no room until it is used. */
static void *reserve(size_t size) {
    void *start = mmap(0, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    return start == MAP_FAILED ? 0 : start;
}

/* MARK: The GPUs */

int cuDriverGetVersion(int *version) { *version = CUDA * 1000; return fine; }
int cuDeviceGetCount(int *count) { *count = gpu_count; return fine; }
int cuDeviceGet(int *gpu, int number) { *gpu = number; return number < gpu_count ? fine : no_such_gpu; }
int cuDeviceGetName(char *name, int size, int gpu) { snprintf(name, size, "pretended GPU"); return fine; }
int cuDeviceTotalMem_v2(size_t *size, int gpu) { *size = memory; return fine; }
int cuMemGetInfo_v2(size_t *unused, size_t *total) { *unused = *total = memory; return fine; }
int cuDeviceGetPCIBusId(char *name, int size, int gpu) { snprintf(name, size, "0000:0%d:00.0", gpu + 1); return fine; }
int cuDeviceGetUuid_v2(char *uuid, int gpu) { memset(uuid, gpu + 1, 16); return fine; }

/* The data sheet of an H100, by the numbers of CUdevice_attribute. */
int cuDeviceGetAttribute(int *value, int attribute, int gpu) {
    static const int values[] = {
        [1] = 1024, [2] = 1024, [3] = 1024, [4] = 64, /* threads of a block: all, and along each axis */
        [5] = 2147483647, [6] = 65535, [7] = 65535,   /* blocks along each axis */
        [8] = 49152, [81] = 233472, [97] = 232448,    /* shared memory of a block, of a core, and at most */
        [10] = 32, [39] = 2048, [16] = 132,           /* threads of a warp and of a core, cores */
        [12] = 65536, [82] = 65536,                   /* registers of a block and of a core */
        [13] = 1980000, [36] = 2619000, [37] = 5120,  /* clocks in kHz, width of the memory's bus */
        [38] = 52428800, [75] = 9, [102] = 1,         /* cache, compute capability, virtual memory */
    };
    *value = attribute == 33 ? gpu + 1 : attribute < sizeof values / sizeof *values ? values[attribute] : 0; /* 33: PCI bus */
    return fine;
}

/* MARK: Contexts: the number of the GPU, plus one */

static __thread long current;

/* XLA calls this for each GPU that it uses. The file tells which process has which. */
int cuDevicePrimaryCtxRetain(void **context, int gpu) {
    *context = (void *)(gpu + 1l);
    FILE *uses = fopen(getenv("PRETENDED_GPU_USES"), "a");
    if (uses) { fprintf(uses, "%d %d\n", getpid(), gpu); fclose(uses); }
    return fine;
}
int cuCtxGetCurrent(void **context) { *context = (void *)current; return fine; }
int cuCtxSetCurrent(void *context) { current = (long)context; return fine; }
int cuCtxGetDevice(int *gpu) { *gpu = current ? current - 1 : 0; return fine; }
int cuCtxGetApiVersion(void *context, unsigned *version) { *version = 3020; return fine; }
int cuCtxGetId(void *context, address *id) { *id = (address)context; return fine; }

/* MARK: Memory, which is the host's */

int cuMemAlloc_v2(address *start, size_t size) { return (*start = (address)reserve(size)) ? fine : out_of_memory; }
int cuMemHostAlloc(void **start, size_t size, unsigned flags) { return (*start = reserve(size)) ? fine : out_of_memory; }
int cuMemAllocHost_v2(void **start, size_t size) { return cuMemHostAlloc(start, size, 0); }
int cuMemHostGetDevicePointer_v2(address *start, void *host, unsigned flags) { *start = (address)host; return fine; }
int cuMemGetAllocationGranularity(size_t *size, const void *properties, int option) { *size = 2 << 20; return fine; }
int cuMemAddressReserve(address *start, size_t size, size_t alignment, address wish, address flags) {
    address unit = 2 << 20, reserved = (address)reserve(size + unit);
    *start = (reserved + unit - 1) / unit * unit;
    return reserved ? fine : out_of_memory;
}
int cuMemGetAddressRange_v2(address *start, size_t *size, address inside) { *start = inside; *size = memory; return fine; }
int cuMemcpyHtoD_v2(address to, const void *from, size_t size) { memcpy((void *)to, from, size); return fine; }
int cuMemcpyDtoH_v2(void *to, address from, size_t size) { memcpy(to, (void *)from, size); return fine; }
int cuMemcpyHtoDAsync_v2(address to, const void *from, size_t size, void *stream) { return cuMemcpyHtoD_v2(to, from, size); }
int cuMemcpyDtoHAsync_v2(void *to, address from, size_t size, void *stream) { return cuMemcpyDtoH_v2(to, from, size); }

/* MARK: Objects that only have to be there */

int cuStreamCreate(void **stream, unsigned flags) { *stream = malloc(8); return fine; }
int cuStreamCreateWithPriority(void **stream, unsigned flags, int priority) { return cuStreamCreate(stream, flags); }
int cuEventCreate(void **event, unsigned flags) { return cuStreamCreate(event, flags); }
int cuModuleLoadData(void **module, const void *image) { return cuStreamCreate(module, 0); }
int cuModuleLoadDataEx(void **module, const void *image) { return cuStreamCreate(module, 0); }
int cuModuleLoadFatBinary(void **module, const void *image) { return cuStreamCreate(module, 0); }
int cuModuleGetFunction(void **function, void *module, const char *name) { return cuStreamCreate(function, 0); }
int cuLibraryLoadData(void **library, const void *image) { return cuStreamCreate(library, 0); }

/* MARK: Names and versions */

int cuGetErrorName(int error, const char **name) { *name = "pretended error"; return fine; }
int cuGetErrorString(int error, const char **text) { return cuGetErrorName(error, text); }
int cuGetExportTable(const void **table, const void *id) { *table = 0; return not_found; }
int cuGetProcAddress_v2(const char *name, void **function, int version, address flags, int *status) {
    char newer[100];
    snprintf(newer, sizeof newer, "%s_v2", name);
    if (!(*function = dlsym(RTLD_DEFAULT, newer))) *function = dlsym(RTLD_DEFAULT, name);
    if (status) *status = !*function;
    return *function ? fine : not_found;
}
int cuGetProcAddress(const char *name, void **function, int version, address flags) {
    return cuGetProcAddress_v2(name, function, version, flags, 0);
}
int nvmlDeviceGetCount_v2(unsigned *count) { *count = gpu_count; return fine; }
int nvmlDeviceGetHandleByIndex_v2(unsigned gpu, void **handle) { *handle = &object; return fine; }
int nvmlDeviceGetHandleByPciBusId_v2(const char *name, void **handle) { *handle = &object; return fine; }
int nvmlSystemGetDriverVersion(char *version, unsigned size) { snprintf(version, size, "580.95.05"); return fine; }
const char *nvmlErrorString(int error) { return "pretended error"; }
int cudaRuntimeGetVersion(int *version) { return cuDriverGetVersion(version); }
int cudaDriverGetVersion(int *version) { return cuDriverGetVersion(version); }
int cudaGetDeviceCount(int *count) { return cuDeviceGetCount(count); }
const char *cudaGetErrorString(int error) { return "pretended error"; }
const char *cudaGetErrorName(int error) { return "pretended error"; }
size_t cudnnGetVersion(void) { return 92900; }
size_t cudnnGetCudartVersion(void) { return CUDA * 1000; }
int cudnnGetProperty(int part, int *value) { *value = part == 0 ? 9 : part == 1 ? 29 : 0; return fine; }
int cudnnCreate(void **handle) { *handle = &object; return fine; }
const char *cudnnGetErrorString(int error) { return "pretended error"; }
