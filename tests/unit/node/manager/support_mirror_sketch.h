/* tests/unit/node/manager/support_mirror_sketch.h - Parts of sketches about a mirrored volume. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_MIRROR_SKETCH_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_MIRROR_SKETCH_H

#include "tests/unit/node/manager/support_sketch.h"

#define SIZE   "67108864"
#define LARGER "134217728"

/* v1 is mounted on h1, and in sync on h2. */
#define MIRRORED                                                                     \
    "z1 h1.since=-1h h2 v1.made_at=-1h v1.mirror.size=" SIZE " .is_mounted"          \
    " .compared_at=-1h v1.set.epoch=1 .version=1 .size=" SIZE " .is_in_sync"         \
    " v1.set.holder.id=x1 .node_id=h1 .key=1 v1.set.mirror.id=x2 .node_id=h2 .key=2" \
    " v1.of_holder.is_connected .has_checksums .room=" SIZE                          \
    " v1.of_mirror.is_connected .is_whole .has_checksums .room=" SIZE " .size=" SIZE " "

#define ALONE       " v1.set.is_in_sync= v1.alone_since=-1m "
#define UNFIT       " v1.unfit_since=-1s "
#define IN_DOUBT    " v1.of_mirror.is_in_doubt "
#define UNMADE      " v1.set.holder.key= "
#define PLAIN       " v1.mirror= "
#define IN_USE      " s1" MOUNTS(s1, 0, v1) "t1" CLAIMS(t1, v1)
#define UNMOUNTED   " v1.mirror.phase=unmounting .is_mounted= "
#define UNMOUNTS    " v1.mirror.phase=unmounting "
#define HOLDER_ROOM " v1.mirror.size=" LARGER " v1.of_holder.room=" LARGER " "
#define ROOM        HOLDER_ROOM " v1.of_mirror.room=" LARGER " "
#define GROWN       " v1.set.size=" LARGER " .version=2 "
#define RESTORED    BACKUPS JOB " v1.job.step=fetching "

/* The task also has v2, which is as v1 is up to here. */
#define GROUPED          \
    IN_USE MOUNTS(s1, 1, \
                  v2) "t1.volumes.1.id=v2 .name=v2 .epoch=1 v1.services.0=s1 v2=v1 v2.name=v2 "

#define AGO(minutes) (STATE_NOW - (minutes)*POINTS_INTERVAL_NS)

static inline struct volume *volume(struct plan *p)
{
    return plan_edit_volume(p, &sketch_get(p, "v1")->id);
}

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_MIRROR_SKETCH_H */
