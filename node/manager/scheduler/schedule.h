/* node/manager/scheduler/schedule.h - Chooses the node of a task. Pure.
 *
 * Filters exclude unsuitable nodes, in this order: ready and active, reservations, constraints,
 * platform, host ports, replicas per node, disk space, conditions. The others are ranked: last those
 * with a lesser condition or on which the spec keeps failing,
 * then those that are poor holders for a mirrored volume (mirror_pair.h), then (for a service that is to survive) by the mirrored
 * volumes that they hold, then by the spread preferences, then by the tasks of the service (the task that
 * this one replaces does not count). Among equals the best has fewest tasks, then most unreserved memory,
 * then the id. Tasks that are stopping count only for the filters.
 *
 * A task whose volume has a claim goes to the holder, or waits. Any other replacement stays on its
 * predecessor's node if that node passes the filters and either the slot has run there with a named volume,
 * or it is part of an update and no node has fewer tasks. If it needs what a stopping task still holds
 * there, and that will be enough, it waits. With a volume it is then served before all other tasks, and a
 * predecessor that still runs is stopped if both will not fit. */
#ifndef NODE_MANAGER_SCHEDULER_SCHEDULE_H
#define NODE_MANAGER_SCHEDULER_SCHEDULE_H

#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/generic_pool.h"

struct schedule;

/* Counts the tasks of all nodes, once per pass; then keeps the counts up to date.
 * Borrowed from the plan's arena. NULL: out of memory (p->err). */
struct schedule *schedule_new(struct plan *p);

/* Assigns a PENDING task to a node, or explains in status.err why no node is suitable. */
void schedule_task(struct schedule *s, struct plan *p, const struct id *task_id);

/* The same ranking for tasks that the caller counts. Such a schedule places nothing, and is borrowed from
 * the plan's arena; NULL: out of memory (p->err). A NULL candidate is no node, and ranks last. */
struct candidate;
struct schedule *ranking_new(struct plan *p, const struct service *service);
struct candidate *ranking_add(struct schedule *s, const struct id *node);
void ranking_subtract(const struct schedule *s, struct candidate *c);
/* Negative: `a` is the better node. */
int ranking_compare(const struct schedule *s, const struct candidate *a, const struct candidate *b);

/* X(filter, Docker's text, position of the number of nodes), in Docker's order: a node is counted
 * for the first filter that excludes it. */
#define FILTER_LIST(X)                                             \
    X(READY, "not available for new tasks", BEFORE)                \
    X(RESOURCES, "insufficient resources", AFTER)                  \
    X(CONSTRAINT, "scheduling constraints not satisfied", AFTER)   \
    X(PLATFORM, "unsupported platform", AFTER)                     \
    X(HOST_PORT, "host-mode port already in use", AFTER)           \
    X(MAX_REPLICAS, "max replicas per node limit exceed", NOWHERE) \
    X(DISK, "disk full", AFTER)                                    \
    X(CONDITION, "bad condition", AFTER)                           \
    X(ACCESS, "devices or privileges not allowed", AFTER)

enum filter {
#define FILTER_ENUM(name, text, number) FILTER_##name,
    FILTER_LIST(FILTER_ENUM)
#undef FILTER_ENUM
        FILTER_COUNT,
};

/* The result of the filters for one node. */
struct filter_result {
    const struct node *node;
    enum filter filter;             /* the first that excludes it; FILTER_COUNT: none */
    bool keeps_failing;             /* the spec, on this node: it is ranked last */
    int64_t cpus_left, memory_left; /* not reserved by tasks, nor kept for failovers */
    struct generic_pool generic;
};

struct filter_results {
    struct filter_result *items; /* borrowed from the plan's arena */
    size_t count;
};

/* One result for each node that `t` may be assigned to. `t` need not be stored; nothing is
 * assigned. Empty, and p->err: out of memory. */
struct filter_results schedule_filter_results(struct schedule *s, struct plan *p,
                                              const struct task *t);

/* Whether the node of `leaving` would take `t` once that task has ended. `t` need not be stored. */
bool schedule_fits_instead(struct schedule *s, struct plan *p, const struct task *t,
                           const struct task *leaving);

/* The stored task that uses a host port which `t` needs, and that port; NULL: they are free. */
const struct task *schedule_port_holder(struct plan *p, const struct task *t, const struct node *n,
                                        const struct port **port);

/* The node's value of the label that the preference names; "" if it has none. Borrowed. */
const char *spread_value(const struct placement_preference *preference, const struct node *n);

/* Whether the image runs there, as far as `p` names platforms. */
bool node_has_platform(const struct node *n, const struct placement *p);

/* Whether a partial pass has to show the task to the scheduler, which otherwise needs only the number of tasks
 * on each node. Requests a pass for when time alone changes the answer. */
bool schedule_needs_task(struct plan *p, const struct task *t);
/* Drops the counts of the last service. After a partial pass they cover only the slots of its focus. */
void schedule_forget_service(struct schedule *s);

#endif /* NODE_MANAGER_SCHEDULER_SCHEDULE_H */
