/* node/worker/space/disk_probe.h - Finds out whether the disks of the state directory still take writes.
 *
 * A thread overwrites and flushes a small file, ".probe", on each of them. A disk that hangs blocks only
 * that thread, which is never joined. A full disk is no failure here: see disk_watch.h. */
#ifndef NODE_WORKER_SPACE_DISK_PROBE_H
#define NODE_WORKER_SPACE_DISK_PROBE_H

#include "base/errmsg.h"

struct disk_probe {            /* starts as zeros */
    struct probe_round *round; /* NULL: none is under way */
    unsigned ticks;            /* since the last one began */
    struct errmsg failure;     /* "": none */
};

/* Call it every 2 s. It counts calls, so a daemon that was paused does not blame its disk. */
void disk_probe_tick(struct disk_probe *p, const char *state_dir);
void disk_probe_deinit(struct disk_probe *p);

#endif /* NODE_WORKER_SPACE_DISK_PROBE_H */
