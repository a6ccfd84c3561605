/* Paths are looked up each time, because a disk may have another number after a reboot. */
#include "runtime/host/throttle.h"

#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"

#define ROOT "/sys/fs/cgroup"

enum action { ONLY_CHECK, LIFT, SET };

struct kind {
    const struct container_throttle_list *list;
    const char *v1, *v2;
};

/* *out is "MAJOR:MINOR". */
static int find_disk(const struct cgroup_host *host, const char *path, struct path *out,
                     struct errmsg *f)
{
    struct stat st;

    if (access(host->layout == CGROUP_V2 ? ROOT "/io.stat"
                                         : ROOT "/blkio/blkio.throttle.read_bps_device",
               F_OK) < 0)
        return errmsg_set(f, ERR_INVALID, "the kernel lacks the cgroup controller for disk I/O");
    if (stat(path, &st) < 0 || !S_ISBLK(st.st_mode))
        return errmsg_set(f, ERR_INVALID, "not a block device; `lsblk -dp` lists the disks");
    *out = path_of("%u:%u", major(st.st_rdev), minor(st.st_rdev));
    if (access(path_of("/sys/dev/block/%s/partition", out->text).text, F_OK) == 0)
        return errmsg_set(f, ERR_INVALID, "it is a partition; name its disk");
    return 0;
}

static int write_rate(const struct cgroup_host *host, const char *cgroup, const struct kind *kind,
                      const char *disk, uint64_t rate, struct errmsg *f)
{
    const struct path number = path_of("%llu", (unsigned long long)rate);
    struct path file, line;
    int rc;

    if (host->layout == CGROUP_V2) {
        file = path_of(ROOT "%s/io.max", cgroup);
        line = path_of("%s %s=%s", disk, kind->v2, rate == 0 ? "max" : number.text);
    } else {
        file = path_of(ROOT "/blkio%s/blkio.throttle.%s_device", cgroup, kind->v1);
        line = path_of("%s %s", disk, number.text);
    }
    rc = file_write(file.text, slice_of_str(line.text), 0644);
    return rc < 0 ? errmsg_system(f, rc, "%s", file.text) : 0;
}

static int each_limit(const struct cgroup_host *host, const char *cgroup,
                      const struct container_limits *l, enum action action, struct errmsg *f)
{
    const struct kind kinds[] = {
        { &l->read_bps, "read_bps", "rbps" },
        { &l->write_bps, "write_bps", "wbps" },
        { &l->read_iops, "read_iops", "riops" },
        { &l->write_iops, "write_iops", "wiops" },
    };
    int last = 0;

    for (const struct kind *k = kinds; k < kinds + ARRAY_LEN(kinds); k++) {
        for (size_t i = 0; i < k->list->count; i++) {
            const struct container_throttle *t = &k->list->items[i];
            struct path disk = { "" };
            int rc = find_disk(host, t->path, &disk, f);

            if (rc == 0 && action != ONLY_CHECK)
                rc = write_rate(host, cgroup, k, disk.text, action == SET ? t->rate : 0, f);
            if (rc < 0)
                last = errmsg_prefix(f, rc, "the limit of %.200s has no effect", t->path);
        }
    }
    return last;
}

int throttle_check(const struct cgroup_host *host, const struct container_limits *limits,
                   struct errmsg *f)
{
    return each_limit(host, "", limits, ONLY_CHECK, f);
}

int throttle_change(const struct cgroup_host *host, const char *cgroup,
                    const struct container_limits *from, const struct container_limits *to,
                    struct errmsg *f)
{
    if (from != NULL)
        (void)each_limit(host, cgroup, from, LIFT, f); /* what fails was not set either */
    return each_limit(host, cgroup, to, SET, f);
}
