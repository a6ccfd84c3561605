/* node/shared/object/crash_times.h - Remembers when a service or a container has last failed, and judges whether it
 * keeps failing. Pure. */
#ifndef NODE_SHARED_OBJECT_CRASH_TIMES_H
#define NODE_SHARED_OBJECT_CRASH_TIMES_H

#include "base/fields/fields.h"

/* Three failures within this time are repeated failures. No quiet time is longer. */
#define CRASH_WINDOW_NS (3600 * (int64_t)NS_PER_S)

/* A time of 0 means that there was no such failure. */
#define CRASH_TIMES_FIELDS(X, S)                 \
    X(S, 1, TIME, ANY, last, NULL, OPTIONAL)     \
    X(S, 2, TIME, ANY, previous, NULL, OPTIONAL) \
    X(S, 3, TIME, ANY, third, NULL, OPTIONAL)    \
    X(S, 4, TIME, ANY, out_of_memory, NULL, OPTIONAL) /* the last kill for lack of memory */
FIELDS_STRUCT(crash_times, CRASH_TIMES_FIELDS);

/* The failures may be added in any order. Replicas that fail at the same moment count as one failure. */
void crash_times_add(struct crash_times *c, wall_ns at, bool is_out_of_memory);

/* Returns whether the last three failures lie within CRASH_WINDOW_NS, and after `since`. */
bool crash_times_repeat(const struct crash_times *c, wall_ns since);

/* Returns when the failures count as over, unless another one comes first. */
wall_ns crash_times_quiet_at(const struct crash_times *c);

#endif /* NODE_SHARED_OBJECT_CRASH_TIMES_H */
