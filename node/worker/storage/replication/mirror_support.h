/* node/worker/storage/replication/mirror_support.h - Finds out whether this machine can mount a mirrored volume, by running
 * `shoal-mirror self-test`. */
#ifndef NODE_WORKER_STORAGE_REPLICATION_MIRROR_SUPPORT_H
#define NODE_WORKER_STORAGE_REPLICATION_MIRROR_SUPPORT_H

#include "base/sys/process.h"
#include "base/units.h"

#define MIRROR_TEST_PASSED "mirror-test-passed" /* a file in the run directory */

struct mirror_support {
    const char *run_dir; /* borrowed */
    struct process_child test;
    /* Why this node cannot run mirrored volumes; "" if its self-test passed. */
    struct errmsg failure;
    /* Preallocating a file in the state directory reserves no space, as on ZFS. */
    bool reserves_nothing;
    /* The daemon lacks CAP_SYS_RESOURCE, so it must unmount a volume in order to grow it. */
    bool grows_unmounted;
    mono_ns retry_at;
};

/* Starts the test, which then runs beside the rest of the daemon's start. */
void mirror_support_begin(struct mirror_support *s, const char *run_dir, const char *state_dir);

/* Blocks until `failure` has the result, for some seconds at most. If the test has passed since the machine
 * booted, this returns at once, and that result stands until the new one is there. */
void mirror_support_await(struct mirror_support *s);

/* Call it every few seconds. A failed test is repeated, because a user may install what was missing. */
void mirror_support_tick(struct mirror_support *s);

#endif /* NODE_WORKER_STORAGE_REPLICATION_MIRROR_SUPPORT_H */
