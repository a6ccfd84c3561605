#include "runtime/spec/resources.h"

#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"

#define MEMORY_BYTES_MIN (4 * 1024 * 1024)
#define CPUSET_ANY       "0-65535"

struct range {
    unsigned long first, last;
};

static bool read_number(const char **text, unsigned long *out)
{
    size_t len = strspn(*text, "0123456789");

    *out = leading_uint(*text);
    *text += len;
    return len > 0;
}

static bool read_range(const char **text, struct range *out)
{
    if (!read_number(text, &out->first))
        return false;
    out->last = out->first;
    if (**text != '-')
        return true;
    ++*text;
    return read_number(text, &out->last) && out->first <= out->last;
}

static bool has_range(const char *list, struct range wanted)
{
    struct range r;

    while (read_range(&list, &r)) {
        if (r.first <= wanted.first && wanted.last <= r.last)
            return true;
        list += *list == ',';
    }
    return false;
}

bool resources_cpuset_within(const char *list, const char *available)
{
    struct range r;

    while (read_range(&list, &r) && has_range(available, r)) {
        if (*list != ',')
            return *list == '\0';
        list++;
    }
    return false;
}

static int check_cpuset(const char *name, const char *list, struct errmsg *f)
{
    if (str_is_empty(list) || resources_cpuset_within(list, CPUSET_ANY))
        return 0;
    return errmsg_set(f, ERR_INVALID,
                      "Invalid value %.100s for cpuset %s: must be a list such as 0-3,8", list,
                      name);
}

int resources_check(const struct container_limits *l, struct errmsg *f)
{
    int rc;

    if (l->memory_bytes > 0 &&
        l->memory_bytes < MEMORY_BYTES_MIN) /* Docker's phrase; 4 MiB have always passed */
        return errmsg_set(f, ERR_INVALID,
                          "Limits.MemoryBytes: %lld: Minimum memory limit allowed is 6MB",
                          (long long)l->memory_bytes);
    if (l->memory_swap_bytes > 0 && l->memory_bytes == 0)
        return errmsg_set(f, ERR_INVALID, "MemorySwap: %lld: needs a memory limit; set both",
                          (long long)l->memory_swap_bytes);
    if (l->memory_swap_bytes > 0 && l->memory_swap_bytes < l->memory_bytes)
        return errmsg_set(f, ERR_INVALID,
                          "Minimum memoryswap limit should be larger than memory limit: MemorySwap "
                          "counts memory and swap, so it must be at least as large as %lld",
                          (long long)l->memory_bytes);
    rc = check_cpuset("cpus", l->cpuset_cpus, f);
    return rc < 0 ? rc : check_cpuset("mems", l->cpuset_mems, f);
}

static int64_t changed(int64_t old, int64_t change)
{
    return change != 0 ? change : old;
}

struct container_limits resources_merge(const struct container_limits *old,
                                        const struct container_limits *change)
{
    struct container_limits l = {
        .nano_cpus = changed(change->cpu_quota_us != 0 ? 0 : old->nano_cpus, change->nano_cpus),
        .cpu_period_us = changed(old->cpu_period_us, change->cpu_period_us),
        .cpu_shares = change->cpu_shares != 0 ? change->cpu_shares : old->cpu_shares,
        .cpuset_cpus = str_is_empty(change->cpuset_cpus) ? old->cpuset_cpus : change->cpuset_cpus,
        .cpuset_mems = str_is_empty(change->cpuset_mems) ? old->cpuset_mems : change->cpuset_mems,
        .memory_bytes = changed(old->memory_bytes, change->memory_bytes),
        .memory_swap_bytes = changed(old->memory_swap_bytes, change->memory_swap_bytes),
        .memory_reservation_bytes =
            changed(old->memory_reservation_bytes, change->memory_reservation_bytes),
        .pids = change->pids < 0 ? 0 : changed(old->pids, change->pids),
        .read_bps = (change->read_bps.count > 0 ? change : old)->read_bps,
        .write_bps = (change->write_bps.count > 0 ? change : old)->write_bps,
        .read_iops = (change->read_iops.count > 0 ? change : old)->read_iops,
        .write_iops = (change->write_iops.count > 0 ? change : old)->write_iops,
    };

    if (l.nano_cpus == 0 && change->cpu_quota_us >= 0)
        l.cpu_quota_us = changed(old->cpu_quota_us, change->cpu_quota_us);
    l.is_quota_lifted = l.cpu_quota_us == 0 && (change->cpu_quota_us < 0 || old->is_quota_lifted);
    return l;
}
