/* node/daemon/usage_meter.h - Reads CPU and memory of this node's tasks, for the web page. */
#ifndef NODE_DAEMON_USAGE_METER_H
#define NODE_DAEMON_USAGE_METER_H

#include "node/shared/report/usage.h"

struct agent_driver;
struct runtime;
struct usage_round;

/* Starts zeroed. */
struct usage_meter {
    struct node_usage usage;
    struct usage_round *round; /* in progress; NULL: none */
    mono_ns due;
};

/* Starts a round if one is due. `agent` is borrowed for the call; NULL: there are no tasks. */
void usage_meter_tick(struct usage_meter *m, struct runtime *runtime,
                      const struct agent_driver *agent);
void usage_meter_deinit(struct usage_meter *m); /* a round in progress ends by itself */

#endif /* NODE_DAEMON_USAGE_METER_H */
