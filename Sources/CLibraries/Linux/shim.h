#pragma once
#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

/* prctl takes a variable number of arguments, which Swift cannot call. */
static inline int shim_become_subreaper(void) { return prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0); }

/* The cores that the scheduler may give this process; 0 if the kernel does not say. It refuses a mask that is too short for
   the machine, so this one has a bit for each of 65,536 cores. The C library shows its own function to GNU programs only. */
static inline int shim_allowed_cores(void) {
    unsigned long mask[1024] = {0};
    int count = 0;
    if (syscall(SYS_sched_getaffinity, 0, sizeof mask, mask) <= 0) return 0;
    for (int i = 0; i < 1024; i++) count += __builtin_popcountl(mask[i]);
    return count;
}

/* The calling thread, and all that it starts, may use the cores of another process. */
static inline void shim_take_cores_of(pid_t process) {
    unsigned long mask[1024] = {0};
    if (syscall(SYS_sched_getaffinity, process, sizeof mask, mask) > 0) syscall(SYS_sched_setaffinity, 0, sizeof mask, mask);
}

/* From now on neither the calling thread nor the threads and programs that it starts can lower their niceness, even as
   root. */
static inline void shim_forbid_lower_niceness(void) {
    struct __user_cap_header_struct header = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct sets[_LINUX_CAPABILITY_U32S_3];
    prctl(PR_CAPBSET_DROP, CAP_SYS_NICE, 0, 0, 0);
    if (syscall(SYS_capget, &header, sets) != 0) return;
    sets[0].effective &= ~(1U << CAP_SYS_NICE);
    sets[0].permitted &= ~(1U << CAP_SYS_NICE);
    sets[0].inheritable &= ~(1U << CAP_SYS_NICE);
    syscall(SYS_capset, &header, sets);
}
