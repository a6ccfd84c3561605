/* mirror/state/leases.h - The leases of a node's tasks, as the daemon hands them to the guard:
 * docs/decisions/leases.md. The two may be of different versions. Pure. */
#ifndef MIRROR_STATE_LEASES_H
#define MIRROR_STATE_LEASES_H

#include "base/fields/fields.h"

#define LEASES_DIR  "leases" /* in the run directory; the guard has its lock */
#define LEASES_FILE "held"

/* The paths of one container: runtime/fence.h. */
#define FENCE_FIELDS(X, S)                     \
    X(S, 1, STR, ANY, freezer, NULL, OPTIONAL) \
    X(S, 2, STR, ANY, mark, NULL, OPTIONAL)
FIELDS_STRUCT(fence, FENCE_FIELDS);

/* The times are on the monotonic clock, and 0 where the lease guards no such data. */
#define HELD_LEASE_FIELDS(X, S)                          \
    X(S, 1, ID, ANY, task_id, NULL, OPTIONAL)            \
    X(S, 2, U64, ANY, number, NULL, OPTIONAL)            \
    X(S, 3, U64, ANY, share_until, NULL, OPTIONAL)       \
    X(S, 4, U64, ANY, mirror_until, NULL, OPTIONAL)      \
    X(S, 5, LIST, OF(fence, 64), fences, NULL, OPTIONAL) \
    X(S, 6, LIST_STR, COUNT(4096), copies, NULL,         \
      OPTIONAL) /* the directories of its volumes' copies */
FIELDS_STRUCT(held_lease, HELD_LEASE_FIELDS);

#define LEASES_FIELDS(X, S) X(S, 1, LIST, OF(held_lease, 65536), all, NULL, OPTIONAL)
FIELDS_STRUCT(leases, LEASES_FIELDS);

static inline bool lease_is_over(mono_ns until, mono_ns now)
{
    return until != 0 && now >= until;
}

static inline bool lease_has_ended(const struct held_lease *l, mono_ns now)
{
    return lease_is_over(l->share_until, now) || lease_is_over(l->mirror_until, now);
}

/* Whether the task must stand still. `is_cut_off` is replica_is_cut_off() of any of its volumes. */
static inline bool lease_freezes(const struct held_lease *l, bool is_cut_off, mono_ns now)
{
    return lease_is_over(l->share_until, now) ||
           (is_cut_off && lease_is_over(l->mirror_until, now));
}

#endif /* MIRROR_STATE_LEASES_H */
