/* node/worker/floating/hook_schedule.h - Decides when the address hook runs again, and when another node should try.
 * Pure.
 *
 * A provider may take a minute for a change, and refuses others meanwhile. So failures count by how long they have
 * lasted, and by what the hook says of them, and not by their number. */
#ifndef NODE_WORKER_FLOATING_HOOK_SCHEDULE_H
#define NODE_WORKER_FLOATING_HOOK_SCHEDULE_H

#include "base/outside.h"

struct hook_schedule {        /* starts as zeros */
    uint64_t epoch, acquired; /* of the last run, and of the last that has succeeded */
    mono_ns due_at;           /* the next run, or the limit of this one */
    mono_ns trying_since;     /* the start of the first run since the last success, in this epoch */
    uint64_t failures;        /* since then */
    bool fails;               /* for so long that the user should know */
    mono_ns unfit_until;      /* another node should try */
};

/* `limit` is the longest that a change may take at the provider. */
void hook_schedule_begin(struct hook_schedule *s, uint64_t epoch, mono_ns limit, mono_ns now);
void hook_schedule_end(struct hook_schedule *s, enum outside_kind result, mono_ns limit,
                       mono_ns now);

#endif /* NODE_WORKER_FLOATING_HOOK_SCHEDULE_H */
