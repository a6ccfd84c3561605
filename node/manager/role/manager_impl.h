/* node/manager/role/manager_impl.h - Declares the state of a running manager and the functions that its
 * files share. Private to node/manager/role. */
#ifndef NODE_MANAGER_ROLE_MANAGER_IMPL_H
#define NODE_MANAGER_ROLE_MANAGER_IMPL_H

#include "base/collections/list.h"
#include "base/collections/map.h"
#include "node/manager/dispatcher/pace.h"
#include "node/manager/role/forward.h"
#include "node/manager/role/manager.h"
#include "node/shared/store/store_disk.h"
#include "node/transport/driver/raft_lateness.h"

/* Why an entry was not applied: its proposer is answered only after the whole batch. */
struct refusal {
    raft_index index;
    struct errmsg why;
};
#define REFUSALS_KEPT 64 /* older ones have only their error code */

struct manager {
    struct manager_config cfg;
    struct raft_driver *raft;
    struct forward *forward;
    struct store *store;
    struct store_disk *disk; /* NULL: it is damaged, and not yet replaced */
    struct control *control;
    struct dispatcher *dispatcher;
    struct dispatcher_pace pace;
    struct prng ids;

    uv_prepare_t pump;
    uv_timer_t timer, retry;
    struct list leaderless; /* struct waiter: requests without a leader */
    int open_handles;
    bool awake, leading, closing, raft_stopped;
    bool planning;     /* a plan is proposed */
    bool changing;     /* a change of Raft's members is proposed */
    bool is_dismissed; /* demoted before it was a member of Raft: it sends nothing */
    bool is_demoted;   /* says its assignment */
    struct id served_by;
    mono_ns change_retry_at;
    /* When this leader will next try to step down because its node is drained, or 0. */
    mono_ns relief_at;

    struct map routes; /* raft id -> struct id *, learned from messages */
    struct raft_lateness lateness;
    bool has_known_leader; /* since its start */
    struct id leader;      /* none: unknown */

    struct store_batch *gathering; /* applied since the last commit to disk */
    struct store_batch *committing;
    uv_work_t commit;
    bool writing;
    int commit_err;

    struct refusal refusals[REFUSALS_KEPT]; /* the latest, in a ring; index 0 = free */
    size_t next_refusal;

    void (*on_closed)(void *ctx);
    void *closed_ctx;
};

/* manager.c */
struct control_time manager_now(void);
static inline void manager_wake(struct manager *m)
{
    m->awake = true; /* the pump has work */
}
void manager_finish_close(struct manager *m); /* frees it once nothing is pending */

/* machine.c: the store behind the log, and its copy on disk */
struct raft_driver_machine machine_of(struct manager *m);
void machine_start_commit(struct manager *m);
/* Why the entry at `index` was refused; "": not known any more. */
struct errmsg machine_refusal(const struct manager *m, raft_index index);

/* route.c: raft's messages on the links. NULL: unknown */
const struct id *route_to(const struct manager *m, raft_node_id to);
void route_send(void *ctx, raft_node_id to, struct slice bytes);
mono_ns route_round_trip(void *ctx, raft_node_id to);
void route_on_message(void *ctx, const struct link_peer *from, enum link_channel channel,
                      struct slice message);

/* request.c: this leader's own plans, which are never forwarded, and proposals of other managers */
void request_propose_plan(struct manager *m, struct transaction *t, manager_done done, void *owner);
void request_on_forwarded(void *ctx, struct forward_request *request, struct slice bytes);
void request_give_up(struct manager *m); /* answers requests that wait for a leader */

/* leader.c: gaining and losing leadership; the leader's pass */
void leader_on_role(void *ctx, const struct raft_status *status);
void leader_on_pump(uv_prepare_t *pump);

#endif /* NODE_MANAGER_ROLE_MANAGER_IMPL_H */
