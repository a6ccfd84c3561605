/* node/worker/space/disk_watch.h - Watches the free space on the disk of the state directory.
 *
 * Removing an image first writes the list of the others, which fails without any space. So a file,
 * "<dir>/reserve", holds some space back and is removed when nothing else is left. */
#ifndef NODE_WORKER_SPACE_DISK_WATCH_H
#define NODE_WORKER_SPACE_DISK_WATCH_H

#include "node/worker/space/space_rules.h"

struct disk_watch { /* the caller sets the first two members and zeroes the rest */
    const char *dir;
    struct disk_limit limit;
    enum disk_level level;
    uint64_t room; /* free bytes above the limit */
    bool has_reserve;
};

/* Measures, and logs when the disk has become full or has space again. */
enum disk_level disk_watch_check(struct disk_watch *w);

#endif /* NODE_WORKER_SPACE_DISK_WATCH_H */
