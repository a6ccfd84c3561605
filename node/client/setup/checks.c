/* node/client/setup/checks.c - Decides whether a machine can become a node, from what it reports. */
#include "node/client/setup/checks.h"

#include <inttypes.h>

#include "base/err.h"
#include "base/text/parse.h"

#define KERNEL_MAJOR 5
#define KERNEL_MINOR 12

static bool is_kernel_supported(const char *kernel)
{
    const char *at = kernel + strlen("Linux ");
    uint64_t major;

    if (strncmp(kernel, "Linux ", strlen("Linux ")) != 0 || !take_uint(&at, 0, UINT32_MAX, &major))
        return false;
    return major > KERNEL_MAJOR ||
           (major == KERNEL_MAJOR && *at == '.' && leading_uint(at + 1) >= KERNEL_MINOR);
}

static int check_clock(const struct facts *f, wall_ns began, wall_ns ended, struct errmsg *why)
{
    int64_t ahead = (int64_t)MIN(f->time_s, (uint64_t)INT64_MAX / 2) - ended / (wall_ns)NS_PER_S;
    int64_t behind = (began - ended) / (wall_ns)NS_PER_S - ahead;

    if (ahead <= CHECK_CLOCK_S && behind <= CHECK_CLOCK_S)
        return 0;
    return errmsg_set(why, ERR_UNSUPPORTED,
                      "its clock is %" PRId64 " s %s this computer's; correct the clock that is "
                      "wrong, for example with `timedatectl set-ntp true`",
                      MAX(ahead, behind), ahead > behind ? "ahead of" : "behind");
}

int checks_of_newcomer(const struct facts *f, wall_ns began, wall_ns ended, const char *manager,
                       struct errmsg *why)
{
    if (f->daemon.state == DAEMON_STUCK)
        return errmsg_set(
            why, ERR_UNSUPPORTED,
            "it belongs to a cluster, but its daemon is locked or has failed; run `shoal info` "
            "there to see which, or `shoal leave --force` to take it out of that cluster");
    if (f->daemon.state == DAEMON_SILENT && f->has_membership && !checks_is_returning(f))
        return errmsg_set(why, ERR_UNSUPPORTED,
                          "/var/lib/shoal belongs to a cluster, and its daemon does not answer; "
                          "start the daemon, or remove that directory to give up its data");
    if (!is_kernel_supported(f->kernel))
        return errmsg_set(why, ERR_UNSUPPORTED, "it runs %s; a node needs Linux %d.%d or newer",
                          f->kernel, KERNEL_MAJOR, KERNEL_MINOR);
    if (f->free_kib < CHECK_FREE_MIB * KIB)
        return errmsg_set(why, ERR_UNSUPPORTED,
                          "the disk of /var/lib/shoal has %" PRIu64
                          " MiB free; a node needs %d MiB",
                          f->free_kib / KIB, CHECK_FREE_MIB);
    if (f->taken[0] != '\0')
        return errmsg_set(why, ERR_UNSUPPORTED,
                          "port %s is in use, as it is in a Docker swarm; stop the program that "
                          "`ss -lntup` shows there, or "
                          "choose other ports in /etc/shoal/daemon.conf",
                          f->taken);
    if (f->is_cut_off)
        return errmsg_set(why, ERR_UNSUPPORTED,
                          "it cannot connect to the manager at %s; open that port, TCP and UDP, "
                          "between the machines",
                          manager);
    return check_clock(f, began, ended, why);
}

bool checks_is_returning(const struct facts *f)
{
    return f->daemon.state == DAEMON_SILENT && f->has_membership &&
           (f->release.installed == RELEASE_NONE || f->is_unfinished);
}

bool checks_runs_version(const struct facts *f, const char *version)
{
    return !f->is_unfinished && strcmp(f->release.version, version) == 0 &&
           strcmp(f->daemon.version, version) == 0;
}

const char *checks_address(const struct facts *f)
{
    bool is_tunnel = strncmp(f->address, "127.", 4) == 0 || strcmp(f->address, "::1") == 0;

    return f->address_count > 1 && !is_tunnel ? f->address : "";
}
