/* mirror/gauges.h - Reads the kernel's write counters for a mounted volume. These
 * functions never block on the volume's I/O, and do not prevent unmounting it. A counter that
 * cannot be read is reported as 0. */
#ifndef MIRROR_GAUGES_H
#define MIRROR_GAUGES_H

#include "base/sys/file.h"
#include "mirror/protocol/rounds.h"

struct gauges {
    struct path device; /* such as "loop7000" */
    int counters;
    /* A fanotify descriptor that becomes readable after a write() to the volume; -1 if writes are
     * not watched. */
    int writes;
};
#define GAUGES_NONE                  \
    {                                \
        .counters = -1, .writes = -1 \
    }

/* Makes `g` read the counters of the device that is currently mounted on `target`. */
void gauges_follow(struct gauges *g, const char *target);

/* Starts watching for writes to the file system mounted on `target`. A write then makes the
 * descriptor `g->writes` readable. If the kernel refuses the watch, `g->writes` is -1. Call this
 * again after gauges_follow() switches to a new device, because the watch does not move along. */
void gauges_watch_writes(struct gauges *g, const char *target);
void gauges_clear_writes(const struct gauges *g);

struct device_counts {
    uint64_t written; /* bytes */
    bool has_requests;
};
struct device_counts gauges_of_device(const struct gauges *g);

struct dirty_data gauges_dirty_data(const struct gauges *g);

#endif /* MIRROR_GAUGES_H */
