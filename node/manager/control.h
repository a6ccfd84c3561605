/* node/manager/control.h - Makes the managers' decisions: it computes the changes that bring the
 * cluster to the state that its users want.
 *
 * Reconcilers compare desired with observed state in the store and write the difference as one
 * plan, which is one log entry. Every manager has a struct control; only the leader's is started.
 * It keeps no state that matters: a new leader computes the same plans from the store.
 *
 * The manager, on the leader:
 *     control_start                       once it is leader and has applied an entry of its own
 *                                         term; control_stop when it loses leadership
 *     control_changed                     after every store_apply; control_reset after a restore
 *     control_heard, control_reported     liveness of nodes; reports of their agents
 *     control_pass                        after any of these calls, or at the deadline:
 *                                         propose the plan, then
 *     control_planned                     its outcome; until then passes make no further plan
 *
 * Users' requests do not wait for passes: admit.h makes a transaction of each, which is proposed at
 * once.
 *
 * Pure: randomness is a seed, clocks are arguments. Not thread-safe. */
#ifndef NODE_MANAGER_CONTROL_H
#define NODE_MANAGER_CONTROL_H

#include "node/shared/object/dispatch.h"
#include "node/shared/store/store.h"

#define CONTROL_KEY_SEED_LEN 32

struct control;

/* Both clocks at the time of the call: `mono` measures, `wall` is written into objects. */
struct control_time {
    mono_ns mono;
    wall_ns wall;
};

struct control_config {
    struct id node_id; /* of this manager */
    uint64_t seed;     /* ids of tasks and tie-breaks; must be unpredictable in production */
    uint8_t key_seed[CONTROL_KEY_SEED_LEN]; /* for new keys: secret; wiped by free */
    mono_ns unreachable_grace_ns;           /* from gossip's "unreachable" to DOWN; 0 = at once */
    mono_ns stopped_grace_ns; /* the same, of a node whose daemon was stopped: it may be upgraded */
    mono_ns unknown_grace_ns; /* a new leader waits this long for nodes to report */
    uint64_t partial_from_replicas; /* reconcile/partial.h; 0: its default */
};

enum control_hearing {
    CONTROL_ALIVE,       /* its link is up, or gossip says so */
    CONTROL_UNREACHABLE, /* says gossip, and there is no link */
    CONTROL_LEFT,        /* it announced that it stops */
};

/* The result of a reconcile pass. The caller frees `plan` (transaction_type). */
struct control_output {
    struct transaction plan; /* without changes: nothing to propose */
    mono_ns deadline_ns;     /* call again then at the latest */
};

/* ERR_INVALID, -ENOMEM */
NODISCARD int control_new(const struct control_config *cfg, struct control **out);
void control_free(struct control *c);

void control_start(struct control *c, const struct store *s, struct control_time now);
/* After that, if it is the first leader that this manager knows of: gossip may have found a node that has
 * rebooted, so its tasks count only once it has a link. */
void control_doubt_unlinked(struct control *c, const struct store *s);
void control_stop(struct control *c);
void control_changed(struct control *c, const struct store_changes *changes);
void control_reset(struct control *c); /* anything may have changed */

void control_heard(struct control *c, const struct id *node, enum control_hearing what,
                   struct control_time now);

/* This process lacks processor time. No pass is due because of it. */
void control_starved(struct control *c, struct control_time now);

/* Copies. Statuses are merged into one of the next plans; `sequence` is acknowledged when that
 * plan is in the log.  ERR_FULL (the node must repeat it later), -ENOMEM */
NODISCARD int control_reported(struct control *c, const struct id *node, const struct report *r,
                               struct control_time now);

/* The node has just read this time from its clock. */
void control_saw_clock(struct control *c, const struct id *node, wall_ns time,
                       struct control_time now);

/* The load of a node's tasks, for autoscaling. No pass is due because of it. */
void control_measured(struct control *c, const struct store *s, const struct id *node,
                      const struct task_load_list *loads, struct control_time now);

/* Every node that is ready routes by the store as of entry `index`, or later: names, virtual IPs and
 * ports. True: a pass is due because of it. */
bool control_routed(struct control *c, uint64_t index);
/* How to ask the same of one node, during a pass. */
void control_set_routed_by(struct control *c,
                           uint64_t (*routed_by)(void *ctx, const struct id *node), void *ctx);

/* How to ask whether a node's agent is connected to this leader, with the same `ctx`; and that one is not
 * any more. */
void control_set_linked(struct control *c, bool (*is_linked)(void *ctx, const struct id *node));
void control_link_lost(struct control *c);

/* Makes at most one plan.  -ENOMEM: nothing was decided, try again */
NODISCARD int control_pass(struct control *c, const struct store *s, struct control_time now,
                           struct control_output *out);

/* The plan's outcome: 0, or why it was not applied (ERR_STALE, ERR_UNKNOWN_OUTCOME, ..); then the
 * next pass computes it again. */
void control_planned(struct control *c, int err);

/* The highest report sequence of a node that is in the log: what an ACK says. */
uint64_t control_acknowledged(const struct control *c, const struct id *node);

/* The next acknowledgement to send; false: none is left. */
bool control_next_ack(struct control *c, struct id *node, uint64_t *sequence);

#endif /* NODE_MANAGER_CONTROL_H */
