/* node/daemon/usage_meter.h - Reads CPU and memory of this node and its containers, once in each slot of the
 * timeline. */
#ifndef NODE_DAEMON_USAGE_METER_H
#define NODE_DAEMON_USAGE_METER_H

#include "node/shared/report/readings.h"
#include "node/shared/report/usage.h"
#include "runtime/runtime.h"

struct local;
struct member;
struct usage_round;

/* Starts zeroed, except for `local`. */
struct usage_meter {
    struct local *local; /* borrowed; it gets the kills for lack of memory */
    struct node_usage usage;
    struct readings readings;
    struct usage_round *round;     /* in progress; NULL: none */
    struct timeline_rows restarts; /* since the last round */
    struct str_map started;        /* the standalone containers that have run, by their ids */
    uint32_t source;               /* of readings.own */
    wall_ns first_round_at;        /* of this daemon */
    wall_ns round_at;              /* of the last one */
    mono_ns round_mono;            /* the same, by the clock that is never set */
    uint64_t busy_ms;              /* of the machine's processors, at that time */
};

/* Starts a round if one is due. Both borrow `member` for the call. */
void usage_meter_tick(struct usage_meter *m, struct runtime *runtime, struct member *member);
void usage_meter_on_container(struct usage_meter *m, struct member *member,
                              enum container_event_kind kind, const struct container_info *info);
void usage_meter_deinit(struct usage_meter *m); /* a round in progress ends by itself */

#endif /* NODE_DAEMON_USAGE_METER_H */
