/* node/manager/orchestrator/replica_count.h - Computes how many replicas an autoscaled service needs. Pure.
 *
 * The need is the sum of the tasks' load divided by the target for one task. A sum stays the same
 * while new tasks start, so waiting for them adds no further ones. Tasks without a measurement count
 * as idle for scaling up and as busy for scaling down. */
#ifndef NODE_MANAGER_ORCHESTRATOR_REPLICA_COUNT_H
#define NODE_MANAGER_ORCHESTRATOR_REPLICA_COUNT_H

#include "node/shared/object/service.h"

enum load_kind { LOAD_CPU, LOAD_REQUESTS, LOAD_KINDS }; /* CPUs; new connections per second */

struct autoscale_rule {
    uint64_t min, max;
    double target[LOAD_KINDS]; /* for one task; 0 = none */
    mono_ns down_delay, warm_up;
};

struct autoscale_load {
    uint64_t replicas, measured; /* tasks */
    double sum[LOAD_KINDS];
};

/* What one decision leaves for the next; zeros at first. */
struct autoscale_trend {
    uint64_t replicas;
    uint64_t higher; /* the previous need, if it was above `replicas` */
    uint64_t lower;  /* the highest need since `low_since`, while all were below */
    mono_ns low_since;
};

struct autoscale_decision {
    uint64_t replicas;
    enum load_kind by; /* the load that needs most */
    bool limited;      /* by the maximum */
};

bool autoscale_is_wanted(const struct service_spec *spec);
NODISCARD int autoscale_read(const struct service_spec *spec, struct autoscale_rule *out,
                             struct errmsg *why); /* ERR_INVALID */

/* Once every LOAD_INTERVAL_NS. */
struct autoscale_decision autoscale_decide(const struct autoscale_rule *rule,
                                           const struct autoscale_load *load,
                                           struct autoscale_trend *trend, mono_ns now);

/* If `to` is autoscaled it gets the replicas of `from`, within its bounds. */
void autoscale_keep_replicas(const struct service_spec *from, struct service_spec *to);

#endif /* NODE_MANAGER_ORCHESTRATOR_REPLICA_COUNT_H */
