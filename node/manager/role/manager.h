/* node/manager/role/manager.h - Runs the manager role of a node: the Raft log, the store of objects, the
 * decisions about them, and the dispatch of assignments to nodes.
 *
 * Wires raft_driver, store, store_disk, control and dispatcher together. Every manager has one;
 * only on the leader do control and dispatcher run.
 *
 *     manager_open(&cfg, &m)          recovers: LMDB copy, then the log's tail
 *     manager_propose(m, ..)          on any manager: followers forward to the leader
 *     manager_read(m, ..)             afterwards the store is at least as new as the call
 *     manager_close(m, ..)            hands leadership over
 *
 * A change is proposed, then in the log of a majority, then applied (store_apply; control, dispatcher
 * and the proposer get the result). After the batch a worker writes the changed objects to LMDB; the
 * log may be compacted up to there. */
#ifndef NODE_MANAGER_ROLE_MANAGER_H
#define NODE_MANAGER_ROLE_MANAGER_H

#include <uv.h>

#include "node/manager/admission/admit.h"
#include "node/manager/control.h"
#include "node/manager/dispatcher/dispatcher.h"
#include "node/shared/store/store.h"
#include "node/transport/driver/raft_driver.h"
#include "node/transport/link/link.h"

#define MANAGER_KEY_LEN 32

struct backlog;
struct manager;

struct manager_config {
    uv_loop_t *loop;
    const char *state_dir; /* the manager uses "<state_dir>/raft" and "<state_dir>/store" */
    uint8_t data_key[MANAGER_KEY_LEN];
    struct id cluster, node_id;
    raft_node_id raft_id;
    bool bootstrap;         /* the first manager of a new cluster */
    bool force_new_cluster; /* disaster recovery */
    struct links *links;    /* borrowed; the manager handles RAFT and FORWARD on it */

    void *ctx; /* of the functions below */
    /* After every applied transaction, with what changed. */
    void (*on_changed)(void *ctx, const struct store_changes *changes);
    void (*on_reset)(void *ctx); /* the store was replaced by a snapshot */
    void (*on_leader)(void *ctx, const struct id *leader); /* NULL: none is known */
    void (*send_dispatch)(void *ctx, const struct id *node, const struct dispatch *frame);
    void (*send_encoded)(void *ctx, const struct id *node, struct rope *frame); /* may take it */
    void (*on_removed)(void *ctx);                          /* this node was demoted */
    void (*on_failed)(void *ctx, int err, const char *why); /* the disk: stop the program */
};

NODISCARD int manager_open(const struct manager_config *cfg, struct manager **out,
                           struct errmsg *why);
void manager_close(struct manager *m, void (*on_closed)(void *ctx), void *ctx);

/* Reads the store in `dir`, which no manager has open. Blocks. The caller owns *out, also after an error.
 *   Errors of store_disk_open() */
NODISCARD int manager_read_store(const char *dir, const uint8_t data_key[MANAGER_KEY_LEN],
                                 struct store **out);

/* Before manager_open() with `bootstrap`: the cluster starts with these objects. Blocks.
 *   Errors of store_disk_commit() */
NODISCARD int manager_write_store(const char *state_dir, const uint8_t data_key[MANAGER_KEY_LEN],
                                  const struct store *s);
/* The same with the objects that a closed manager has on disk. Also the errors of store_disk_load() */
NODISCARD int manager_copy_store(const char *state_dir, const uint8_t data_key[MANAGER_KEY_LEN],
                                 const char *to_dir, const uint8_t to_key[MANAGER_KEY_LEN]);

/* Always at the last applied entry. Borrow from it only until control returns to the loop. */
const struct store *manager_store(const struct manager *m);

/* `err` with `why` for people. On success the change is applied on this manager too. Takes the
 * contents of `t` and leaves it empty. */
typedef void (*manager_done)(void *owner, int err, const struct errmsg *why);
void manager_propose(struct manager *m, struct transaction *t, manager_done done, void *owner);
void manager_read(struct manager *m, manager_done done, void *owner);

/* Fills a struct admit for one request; `out` and `err` are the caller's. */
void manager_admit(struct manager *m, struct admit *a, struct transaction *out, struct errmsg *err);

bool manager_is_leader(const struct manager *m);
/* If this manager leads, records in *out whether it has work left, and how far it has updated the
 * nodes; see backlog.h. Otherwise does nothing. */
void manager_backlog(struct manager *m, struct backlog *out);
void manager_hand_over(struct manager *m); /* a leader asks the best other manager to lead */
/* The daemon is about to stop. If all managers are, a leader would hand over to it in vain. */
void manager_retire(struct manager *m);
const struct id *manager_leader(const struct manager *m); /* NULL: none is known */
size_t manager_voter_count(const struct manager *m);      /* of raft; 0 while they change */
/* Of a manager's node: by Raft on the leader, by this node's link elsewhere. */
enum reachability manager_reachability(const struct manager *m, const struct id *node);

/* What the assignment says about this node. A node that was demoted before it took part in Raft is told
 * so only here: on_removed follows. */
void manager_assigned(struct manager *m, const struct cluster_record *record);
/* The leader that sends this node its assignment. */
void manager_served_by(struct manager *m, const struct id *leader);

/* --- Events from the daemon. Only the leader acts on them. */
void manager_heard(struct manager *m, const struct id *node, enum control_hearing what);
void manager_starved(struct manager *m); /* this process lacks processor time */
/* ERR_MALFORMED: drop the link */
NODISCARD int manager_dispatch_frame(struct manager *m, const struct id *from,
                                     const struct dispatch *frame);
void manager_link_down(struct manager *m, const struct id *node);

#endif /* NODE_MANAGER_ROLE_MANAGER_H */
