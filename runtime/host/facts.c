#include "runtime/host/facts.h"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "base/check.h"
#include "base/log.h"
#include "runtime/spec/seccomp_profile.h"

struct spec_host facts_find(void)
{
    struct spec_host host = { 0 };
    struct utsname system;
    struct rlimit files;

    CHECK(uname(&system) == 0);
    CHECK(getrlimit(RLIMIT_NOFILE, &files) == 0);
    host.kernel_version = seccomp_kernel_version(system.release);
    if (host.kernel_version < seccomp_kernel_version("5.12")) /* mount_setattr(2) */
        log_warn("runtime",
                 "Linux %s is not supported: copying files and read-only mounts may fail; install "
                 "5.12 or newer",
                 system.release);
    host.open_files_max = (int64_t)MIN(files.rlim_max, INT64_MAX);
    if (access("/sys/devices/system/cpu/cpu0/thermal_throttle", F_OK) == 0)
        host.thermal_cpu_count = (unsigned)sysconf(_SC_NPROCESSORS_CONF);
    for (unsigned long i = 0; i < CAP_COUNT; i++)
        host.caps |= (cap_set)(prctl(PR_CAPBSET_READ, i) == 1) << i;
    return host;
}
