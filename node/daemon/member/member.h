/* node/daemon/member/member.h - Manages this node's membership of a cluster: it creates, joins, reopens
 * and leaves one.
 *
 *     NONE --init, join, restore--> PENDING --> ACTIVE --leave--> LEAVING --> NONE
 *
 * A node that is PENDING returns to NONE if that fails. After a start, a saved membership becomes
 * ACTIVE; or LOCKED until it is unlocked, with autolock; or ERROR if its state cannot be used. A node
 * can also leave from LOCKED and ERROR, but only by force.
 *
 * Owns what exists only in a cluster: links, gossip, the agent and, on managers, the manager; and the
 * overlay. The runtime belongs to the program: containers run with or without a cluster.
 *
 *     member_new            reads what the last run saved; member_start makes it active again
 *     member_init           creates a cluster with this node as its first manager
 *     member_recover        continues a cluster with this manager alone
 *     member_take_over      continues alone when the other of two machines is lost
 *     member_restore        continues a cluster from a backup
 *     member_join           joins another node's cluster with a token
 *     member_leave          stops the tasks and deletes the cluster's state from this node
 *     member_unlock         after a start, with autolock
 *     member_shut_down      before the host shuts down: the managers are told, tasks stop
 *     member_close          before the program exits; membership and containers stay
 *
 * A node joins with the role of its certificate. From then on the managers decide its role and send
 * it with the assignment (struct cluster_record). The node follows without a restart: it requests a
 * new certificate and opens or closes its manager. */
#ifndef NODE_DAEMON_MEMBER_MEMBER_H
#define NODE_DAEMON_MEMBER_MEMBER_H

#include "base/attr.h"
#include "base/release.h"
#include "node/shared/object/condition.h"
#include "runtime/runtime.h"

struct agent_driver;
struct init_params;
struct join_params;
struct remote_manager;
struct backup;
struct backup_draft;
struct claim_list;
struct daemon_options;
struct errmsg;
struct id;
struct links;
struct manager;
struct member;
struct node_description;
struct overlay;
struct overlay_services;
struct peer_call;
struct store_changes;
struct takeover;
struct task_api;

enum member_state {
    MEMBER_NONE,
    MEMBER_PENDING, /* init or join is in progress */
    MEMBER_ACTIVE,
    MEMBER_LEAVING,
    MEMBER_LOCKED, /* autolock: member_unlock() makes it active */
    MEMBER_ERROR,  /* its state cannot be used: see member_error() */
};

struct member_config {
    uv_loop_t *loop;
    const struct daemon_options *options; /* borrowed */
    struct runtime *runtime;
    /* Borrowed, of node/worker/task_api/task_api.h. NULL: tasks get no sockets of the API. */
    struct task_api *task_api;
    const char *task_api_dir;
    int (*serve_task_api)(struct task_api *t, const struct peer_call *call);
    void *ctx;
    void (*on_changed)(void *ctx, const struct store_changes *changes); /* managers: for events */
    void (*on_failed)(void *ctx, const char *why);                      /* the program must stop */
    void (*on_answers)(void *ctx); /* member_answers() may have changed; may be NULL */
};

/* `err` is 0 or a code of base/err.h, `why` then a sentence for people. */
typedef void (*member_done)(void *owner, int err, const char *why);

NODISCARD int member_new(const struct member_config *cfg, struct member **out);

/* Call when the runtime is ready and has reported the containers it found. */
void member_start(struct member *m);
void member_close(struct member *m, void (*on_closed)(void *ctx), void *ctx);

/* Tells the cluster that only the daemon stops, so that its tasks are not replaced for a moment.
 * Calls `done` once when the cluster knows; it may never do so, and does not after member_close().
 * False: there is no cluster to notify, and `done` is not called. */
bool member_announce_stop(struct member *m, void (*done)(void *ctx), void *ctx);

/* The networks of this host, in a cluster or not; opened by the first call. Borrowed until
 * member_take_traffic() or member_close().  Errors of overlay_open() */
NODISCARD int member_networks(struct member *m, struct overlay **out_overlay,
                              struct overlay_services **out_services, struct errmsg *why);

/* Replaces this node's claims (node/shared/object/claim.h); takes the contents of `claims`.  -ENOMEM */
NODISCARD int member_claim(struct member *m, struct claim_list *claims);
const struct claim_list *member_answers(const struct member *m); /* NULL: in no cluster */

/* Before member_close(): the traffic of this node, which then stays open, for traffic_leave().
 * NULL: no container needs it for names or to reach other nodes. */
struct overlay_services *member_take_traffic(struct member *m);

/* Leaves the traffic to a child process until the next daemon starts. The caller exits. The
 * descriptor is closed in the child. Errors of fork(2) */
NODISCARD int traffic_leave(struct overlay_services *traffic, const char *state_dir,
                            int state_lock);

/* Done when the cluster's first entry is committed. With force_new_cluster, member_recover() for a node
 * that is in a cluster.  ERR_EXISTS: already in a cluster */
void member_init(struct member *m, const struct init_params *init, member_done done, void *owner);

/* Makes this manager the only one, with all of the cluster's objects: for when a majority of the
 * managers is lost for good. Done when it accepts changes. Of `init` only the addresses count.
 *   ERR_FORBIDDEN: not a manager */
void member_recover(struct member *m, const struct init_params *init, member_done done,
                    void *owner);

/* Done when each volume is in service or has failed; the takeover continues after a restart. A dry run only
 * checks and chooses. `t` is borrowed for the call, and NULL after an error.  Errors of takeover_check() */
typedef void (*member_taken_over)(void *owner, int err, const char *why, const struct takeover *t);
void member_take_over(void *member, bool is_dry_run, member_taken_over done, void *owner);

/* As backup_draft_init(), of this manager's store as it is now.  ERR_UNAVAILABLE: not a manager */
NODISCARD int member_draft_backup(const struct member *m, struct backup_draft *out,
                                  struct errmsg *why);

/* Makes this node the only manager of the cluster in the backup. Borrows and changes `b`. Done when it
 * accepts changes.  ERR_EXISTS: already in a cluster */
void member_restore(struct member *m, struct backup *b, const char *advertise, member_done done,
                    void *owner);

/* Done when the node has the role of its token; a manager also knows a leader.
 *   ERR_TIMEOUT: it joined, and becomes a manager as soon as the other managers agree */
void member_join(struct member *m, const struct join_params *join, member_done done, void *owner);

enum member_leave_how {
    LEAVE_CAREFULLY,
    LEAVE_UNCHECKED, /* the same, but no leader has said whether the node has last copies */
    LEAVE_FORCED,
    /* The worker of a two-machine cluster leaves to start a new cluster, because the manager is
     * lost. The next member_init() reuses the worker's keys. If the lost manager returns, it sees
     * those keys in another cluster, and so learns of the takeover. */
    LEAVE_TO_TAKE_OVER,
};
/* After success, `why` is a warning or "".
 *   ERR_FORBIDDEN: a manager, and not forced; the message is Docker's.
 *   ERR_INVALID: the cluster would lose its quorum, or has too many nodes for a takeover. */
void member_leave(struct member *m, enum member_leave_how how, member_done done, void *owner);

/* Done when the node is active again. `key` is the text that users have.
 *   ERR_UNAUTHENTICATED (another key), ERR_CONFLICT (not locked) */
void member_unlock(struct member *m, const char *key, member_done done, void *owner);

/* Done, perhaps at once, when other nodes send no requests to this node's tasks any more, or after a
 * time limit. Leaving or member_shut_down() must follow.  ERR_CLOSED */
void member_depart(struct member *m, member_done done, void *owner);

/* Tells the managers that this node shuts down, and starts no more tasks. The caller stops the
 * containers. */
void member_shut_down(struct member *m);

/* --- Reading. All borrow until control returns to the loop. */
enum member_state member_state(const struct member *m);
const char *member_error(const struct member *m);
const struct id *member_node_id(const struct member *m); /* NULL: not active */
const char *member_address(const struct member *m);      /* advertised; "" while not active */
struct manager *member_manager(const struct member *m);  /* NULL: not a manager */

/* The cluster's version, as the leader has told it; 0: it has not, or has never raised it. */
release_number member_cluster_version(const struct member *m);
struct links *member_links(const struct member *m);        /* NULL: not active */
struct agent_driver *member_agent(const struct member *m); /* NULL: not active */
struct copier *member_copier(const struct member *m);      /* NULL: not active */
struct id member_leader(const struct member *m); /* that serves this node; none: not known */
/* Managers that this node knows, for clients that need one. Returns how many were written. */
size_t member_remotes(const struct member *m, struct remote_manager *out, size_t max);
const struct node_description *member_description(const struct member *m);

/* From another node or a registry, as for tasks. */
void member_fetch_image(struct member *m, const char *reference, const struct registry_auth *auth,
                        runtime_progress on_progress, member_done done, void *owner);
/* What it means in the cluster: images_resolve() of node/worker/peer/images/images.h. */
typedef void (*member_image_resolved)(void *owner, int err, const char *message,
                                      const struct distribution_info *info);
void member_resolve_image(struct member *m, const char *reference, const char *present,
                          const struct registry_auth *auth, member_image_resolved done,
                          void *owner);

/* As images_find_keeper() there. */
typedef void (*member_keeper_found)(void *owner, int err, enum image_origin origin);
void member_find_image_keeper(struct member *m, const char *reference, bool wants_source,
                              member_keeper_found done, void *owner);

/* As images_share() of node/worker/peer/images/images.h, on a manager. */
void member_share_image(void *member, const char *reference, uint64_t namer, member_done done,
                        void *owner);

/* See node/shared/object/deletion.h. The first is for managers: ERR_UNAVAILABLE. The second calls `done` once,
 * within a few seconds, perhaps before it returns. Outside a cluster no volume is needed. `name` may be NULL. */
struct volume_needs;
NODISCARD int member_list_volume_needs(void *member, const struct id *node, const char *name,
                                       struct volume_needs *out);
void member_find_volume_needs(void *member, const char *name,
                              void (*done)(void *owner, const struct volume_needs *needs),
                              void *owner);

/* See node/worker/peer/service_images.h. The first is for managers: ERR_UNAVAILABLE. Outside a cluster the second
 * finds none. */
struct service_images;
NODISCARD int member_list_service_images(void *member, struct service_images *out);
void member_find_service_images(void *member,
                                void (*done)(void *owner, int err,
                                             const struct service_images *set),
                                void *owner);

/* For its health reports. Borrows it until the next call; NULL: nothing is known. */
struct node_usage;
struct served;
void member_set_https(struct member *m, const struct served *served);
void member_set_usage(struct member *m, const struct node_usage *usage);
struct readings;
void member_set_readings(struct member *m, const struct readings *readings);
const struct readings *member_readings(void *member);

struct crashed_container_list;

/* The standalone containers that have failed, for this node's report. Borrowed. */
void member_set_crashed(struct member *m, const struct crashed_container_list *crashed);
struct history;
void member_set_history(struct member *m, const struct history *history);
const struct history *member_history(void *member); /* NULL: it is no manager */

/* Who answers the requests of upgrades and reboots. Copies. */
struct peer_upgrade_agent;
void member_set_upgrade_agent(struct member *m, const struct peer_upgrade_agent *upgrade_agent);

/* The next tick reports it to the managers. */
void member_set_disk(struct member *m, bool is_full, uint64_t room);
/* What is wrong with this machine, for the managers. Copies; "": nothing of that kind. */
void member_set_fault(struct member *m, enum condition_kind kind, const char *evidence);
/* Copies what this machine lacks for mirrored volumes. */
struct mirror_support;
void member_set_mirror_support(struct member *m, const struct mirror_support *support);
void member_tick(struct member *m); /* call every few seconds */

/* Events of the runtime since member_start(). */
void member_container(struct member *m, enum container_event_kind kind,
                      const struct container_info *info);

#endif /* NODE_DAEMON_MEMBER_MEMBER_H */
