/* node/daemon/member/member_impl.h - Declares the state of this node's membership of a cluster, its file,
 * and the functions that member*.c share. Private to those files. */
#ifndef NODE_DAEMON_MEMBER_MEMBER_IMPL_H
#define NODE_DAEMON_MEMBER_MEMBER_IMPL_H

#include "base/sys/file.h"
#include "base/sys/process.h"
#include "node/daemon/member/member.h"
#include "node/daemon/member/member_list.h"
#include "node/manager/role/manager.h"
#include "node/shared/identity/identity.h"
#include "node/shared/identity/renewal.h"
#include "node/shared/identity/unlock_key.h"
#include "node/shared/object/membership.h"
#include "node/shared/object/takeover.h"
#include "node/transport/driver/gossip_driver.h"
#include "node/transport/link/enroll.h"
#include "node/transport/link/gossip_streams.h"
#include "node/worker/agent/agent_driver.h"
#include "node/worker/host/daemon_options.h"
#include "node/worker/host/host_address.h"
#include "node/worker/peer/finder.h"
#include "node/worker/peer/images/images.h"
#include "node/worker/peer/requests.h"

#define DATA_KEY_LEN        32
#define MEMBER_WHY_MAX      512
#define MEMBER_MANAGERS_MAX 64
#define NO_PATH_NS          (10 * NS_PER_S) /* until it is reported: by then a node that is down is known */
#define MEMBER_DATA_KEY     "data-key" /* a file in member/ */

/* Contents of the file "<state_dir>/member/member". */
#define MEMBER_FILE_FIELDS(X, S)                                                               \
    X(S, 1, STR, LEN(64), advertise, NULL, REQUIRED)                                           \
    X(S, 2, U64, ANY, raft_id, NULL, OPTIONAL) /* 0: no manager */                             \
    X(S, 3, U64, ANY, boot_epoch, NULL, OPTIONAL)                                              \
    X(S, 4, LIST_STR, COUNT(MEMBER_MANAGERS_MAX), managers, NULL, OPTIONAL) /* node ids ... */ \
    X(S, 5, LIST_STR, COUNT(MEMBER_MANAGERS_MAX), manager_addrs, NULL,                         \
      OPTIONAL) /* ... and their last addresses */                                             \
    X(S, 6, U64, ANY, availability, NULL, OPTIONAL)                                            \
    /* as the user wrote them at init or join */                                               \
    X(S, 7, STR, LEN(256), advertise_as, NULL, OPTIONAL)                                       \
    X(S, 8, BOOL, ANY, is_chosen, NULL, OPTIONAL) /* `advertise` was the only address */       \
    X(S, 9, STR, LEN(256), listen, NULL, OPTIONAL)                                             \
    X(S, 10, STR, LEN(256), data_addr, NULL, OPTIONAL)                                         \
    X(S, 11, U32, RANGE(0, 65535), data_port, NULL, OPTIONAL) /* the cluster's */              \
    /* never used again: its log is lost */                                                    \
    X(S, 12, U64, ANY, lost_raft_id, NULL, OPTIONAL)                                           \
    X(S, 13, BOOL, ANY, recovers, NULL, OPTIONAL)    /* a recovery is not complete */          \
    X(S, 14, TIME, ANY, restored_at, NULL, OPTIONAL) /* from a backup, on this node */         \
    X(S, 15, U64, ANY, lock_index, NULL, OPTIONAL)   /* of the log: see member_lock.c */       \
    /* the manager that answered the join, and where, if it advertises another address */      \
    X(S, 50, ID, ANY, entrance, NULL, OPTIONAL)                                                \
    X(S, 51, STR, LEN(64), entrance_addr, NULL, OPTIONAL)
FIELDS_STRUCT(member_file, MEMBER_FILE_FIELDS);

/* Contents of the file "<state_dir>/takeover": member_takeover.c. */
#define TAKEOVER_FILE_FIELDS(X, S)                                                          \
    X(S, 1, ID, ANY, cluster, NULL, REQUIRED) /* in which the user has chosen */            \
    X(S, 2, STRUCT, takeover, choice, NULL, OPTIONAL)                                       \
    X(S, 3, BOOL, ANY, awaits_init, NULL, OPTIONAL) /* only read; the file has no choice */ \
    /* a worker's struct node_keys, and its addresses */                                    \
    X(S, 4, FIXED, SIZE(4 * CLUSTER_KEY_LEN), keys, NULL, SECRET(OPTIONAL))                 \
    X(S, 5, STRUCT, member_file, former, NULL, OPTIONAL)                                    \
    X(S, 6, BOOL, ANY, lost_was_manager, NULL, OPTIONAL) /* at the choice of a manager */
FIELDS_STRUCT(takeover_file, TAKEOVER_FILE_FIELDS);
static_assert(sizeof(struct node_keys) == 4 * CLUSTER_KEY_LEN, "the file has the keys as they are");

struct takeover_run {
    struct takeover_file file; /* without a cluster: there is none */
    uv_timer_t timer;
    mono_ns patient_until;
    mono_ns listens_until;  /* after a start, for the other machine */
    bool is_checked;        /* a manager has passed takeover_check() since its start */
    bool is_busy;           /* a step will call back */
    member_taken_over done; /* NULL: no request waits */
    void *owner;
};

enum leave_step { LEAVE_DEMOTING, LEAVE_LET_GO, LEAVE_STOPPING };

struct departure {
    uv_timer_t timer;
    mono_ns since;    /* of the present phase */
    member_done done; /* NULL: none is in progress */
    void *owner;
    bool awaits_tasks; /* after the managers' drain, it stops the other tasks and waits for all */
    bool is_stopping;  /* that phase has begun */
};

struct leave {
    member_done done; /* until the node is drained */
    void *owner;
    enum member_leave_how how;
    enum leave_step step;
    mono_ns deadline; /* of the step */
    bool is_checking; /* whether the cluster has a quorum that it could lose */
    bool is_proposing;
    bool is_let_go; /* raft has removed this manager */
};

/* member_recover.c */
struct recovery_request {
    struct cluster_spec spec;
    char *listen, *advertise, *data_addr; /* empty: as before */
    bool is_demoting;                     /* the other managers, while a quorum works */
    mono_ns deadline;                     /* of that */
    uv_timer_t timer;
};

struct problems {
    bool is_disk_full, lags, reserves_nothing, grows_unmounted;
    uint64_t disk_room;
    mono_ns next_lag_check; /* MONO_NEVER: one is in progress */
    mono_ns duplicate_until;
    struct host_reading *reading; /* of the host's networks, in progress; NULL: none */
    mono_ns next_host_check, next_hand_over, next_clock_check, next_module_check,
        next_program_check;
    char faults[CONDITION_KINDS][EVIDENCE_LEN_MAX + 1];
    char mirror_failure[EVIDENCE_LEN_MAX + 1];
    wall_ns booted_at; /* by the clock at the last check: it moves when that is set */
};

struct own_volumes {
    struct volume_call *listing, *measuring, *searching; /* in progress; NULL: none */
    struct str_map put_away; /* names that commands remove, until a listing has followed them */
    mono_ns measure_at;
    wall_ns searched_for; /* the drain that the node knew of when its last finished search began */
    /* Whether the disk may hold volume data that the managers have not assigned to this node. An
     * example is a mirror from a former cluster; see copier_list_pending().
     *
     * The flag starts as true, and is cleared when a search finds no such data. It then stays
     * false, because no more can appear during the node's membership. */
    bool may_have_pending;
    bool is_open, is_outdated;
};

struct own_images {
    struct image_call *listing, *fetching; /* in progress; NULL: none */
    /* The runtime's count of changes to its images, as of the last listing. */
    uint64_t generation;
    bool is_open, is_outdated;
    /* For each image found in a registry, a hash of its reference (image_registry_key()). The
     * oldest entry comes first. */
    struct u64_list resolved;
    /* Tracks the failed fetches of images that this node must keep. Maps an image reference to a
     * struct retry. */
    struct omap retries;
};

/* member_observed.c */
struct observations {
    /* How this node reaches each manager. Maps a manager's ID to a struct way_to_manager. */
    struct omap ways;
    /* The resources that services need from this host, such as the paths of bind mounts. Maps a
     * resource's name to a struct watched_source. */
    struct omap sources;
    bool is_of_manager; /* this node was a manager when `ways` was recorded */
};

/* member_hand_over.c: on a worker that waits for the leader's permission to leave */
struct hand_over {
    member_done done; /* NULL: none is in progress */
    void *owner;
    mono_ns since;
    mono_ns told_to_wait_at; /* 0: never */
    bool is_asking;
};

/* member_hand_over.c: on the leader, nodes that have recently asked to leave */
struct leaving_nodes {
    struct id nodes[64]; /* a ring buffer */
    size_t count;
    mono_ns until;
};

/* member_saver.c */
enum save_scope { SAVE_NOTHING, SAVE_FILE, SAVE_WITH_IDENTITY };

struct saver {
    enum save_scope running, due;
    void (*then)(struct member *m);
    uv_work_t work;

    /* The state of the running save: */
    uv_mutex_t mutex; /* guards the rest */
    struct member_file file;
    struct identity identity; /* without the keys */
    bool is_written;
    int err;
};

struct member {
    struct member_config cfg;
    enum member_state state;
    char error[MEMBER_WHY_MAX];

    struct identity identity;
    struct member_file file;
    struct saver saver;
    /* `identity` has a new certificate, which is not used until it has been saved. */
    bool has_unused_cert;
    uint8_t data_key[DATA_KEY_LEN];
    uint8_t unlock_key[UNLOCK_KEY_LEN]; /* what encrypts the keys on disk, while autolock is on */
    bool has_unlock_key;
    bool is_runtime_ready;
    struct node_description description;
    struct problems problems;
    struct observations observations;
    struct leaving_nodes asked_leaves, permitted_leaves;
    struct hand_over hand_over;
    struct errmsg leave_refusal;                  /* of a leave that a manager has asked for ... */
    mono_ns leave_refused_at;                     /* ... and when; 0: it has been told */
    const struct served *https;                   /* borrowed; may be NULL */
    const struct history *history;                /* the same */
    const struct node_usage *usage;               /* the same */
    const struct readings *readings;              /* the same */
    const struct crashed_container_list *crashed; /* the same */
    struct own_volumes volumes;
    struct own_images own_images;
    char listen[LINK_ADDRESS_LEN]; /* resolved, as is file.advertise */
    char data_addr[HOST_ADDRESS_LEN];
    unsigned data_port;

    struct node_description claimed; /* only its claims; they outlive `description` */
    struct overlay *overlay;
    struct overlay_services *services;
    struct links *links;
    struct gossip_link *gossip_link; /* the streams of gossip, on the links */
    struct gossip_driver *gossip;    /* NULL until the first keys have arrived */
    int gossip_error;                /* why it could not start, as logged last */
    size_t gossip_key_count;         /* as last told */
    struct agent_driver *agent;
    struct images *images;
    struct task_tokens *tokens;
    struct process_child guard; /* of the leases, if this daemon has started it */
    struct floating *floating;  /* NULL until the cluster has such an address */
    struct peer_server peer_server;
    struct peer_upgrade_agent upgrade_agent;
    struct manager *manager;
    uint64_t removed_raft_id; /* at the last demotion */
    struct finder finder;
    struct member_list members;
    struct gossip_contact contacts[FINDER_MANAGERS_MAX];
    size_t contact_count;
    struct omap detours;     /* member_detour.c */
    mono_ns lost_since;      /* no manager answers; 0: one does */
    bool is_searching;       /* gossip also asks all neighbours */
    uv_timer_t timer;        /* the finder's */
    uv_timer_t renew_timer;  /* of the certificate */
    uv_timer_t settle_timer; /* once, when the start is complete */
    uint64_t active_ticks;
    struct renewal renewal;
    struct {
        struct enrolment *waiting; /* for the next read of Raft */
        size_t count;
        bool is_reading;
    } doubted;                            /* joins whose token looks wrong */
    char duplicate[GOSSIP_ADDR_TEXT_LEN]; /* where this node's identity was also seen ... */
    mono_ns duplicate_at;                 /* ... and when */

    bool serving; /* runtime ready, agent started */
    bool closing_manager;
    enum availability joins_as;
    bool joins_with_labels;
    struct enroll *enroll;        /* a join or renewal in progress */
    struct cluster_record record; /* as last told */
    bool has_record;

    /* init, join or leave in progress */
    member_done done;
    void *done_owner;
    struct cluster *new_cluster; /* init: proposed once this manager leads */
    struct node *new_node;
    struct recovery_request recovery;
    struct takeover_run takeover;
    struct leave leave;
    struct departure departure;

    void (*on_announced)(void *ctx); /* member_announce_stop(); NULL */
    void *announced_ctx;
    bool is_closing; /* the parts are being closed */
    bool forgets;    /* and then their state is deleted */
    int abandoned;   /* the error with which init or join has failed, or 0 */
    void (*on_closed)(void *ctx);
    void *closed_ctx;
    int open_timers;
};

/* member.c */
/* For init and join: ERR_EXISTS, after calling `done`, if the node is in a cluster already. */
NODISCARD int member_begin(struct member *m, member_done done, void *owner);
void member_finish(struct member *m, int err, const char *why);
void member_serve(struct member *m); /* active from here on */

/* member_address.c. At init and join, and at each start. On an error m->error has the reason. */
struct member_address_request {
    const char *advertise, *listen, *data_addr; /* NULL: as configured */
    unsigned data_port;                         /* 0: the same */
};
NODISCARD int member_set_addresses(struct member *m, const struct member_address_request *r);
/* For a takeover: what `r` does not change stays as it was in the former cluster. */
NODISCARD int member_keep_addresses(struct member *m, const struct member_address_request *r);
NODISCARD int member_resolve_addresses(struct member *m);

/* member_parts.c. The description of this machine, with its addresses; owned by the caller. */
NODISCARD int member_describe(const struct member *m, struct node_description *out);
/* What member_activate() opened when it failed stays open: member_abandon() or
 * member_close() closes it. */
NODISCARD int member_activate(struct member *m);
NODISCARD int member_start_manager(struct member *m, bool bootstrap);
void member_stop_manager(struct member *m);
void member_close_parts(struct member *m);
/* After a failure of init or join: closes the parts, deletes their state, then calls `done` with
 * m->error, or with the text of `err` if that is empty. */
void member_abandon(struct member *m, int err);
/* Call first when an enrolment is complete. True: the parts are closing, do nothing. */
NODISCARD bool member_enroll_is_over(struct member *m);

/* member_depart.c */
/* As member_depart(), but it also stops the remaining tasks, and is done when they have exited. */
void departure_with_tasks(struct member *m, member_done done, void *owner);
void departure_end(struct member *m, int err);

/* member_init.c, member_recover.c, member_join.c, member_leave.c: events for them */
void init_on_leading(struct member *m); /* this manager leads */
void init_forget(struct member *m);
void recover_on_leading(struct member *m);
void recover_close(struct member *m);
/* Completes the join of a manager once it can answer requests: it has its own node in the store and
 * knows a leader. */
void join_on_contact(struct member *m); /* with the leader, or with this manager's store */
/* link_set_peer(), with the address by which this node joined before those of that manager. */
NODISCARD int join_set_peer(struct member *m, const struct id *node, struct link_peer_hint hint);
void join_is_late(struct member *m);
/* The program stops. While tasks have containers the node stays a member: no one else would remove them. */
void leave_on_close(struct member *m);
/* What the user should know after the node has left; `copies` is copier_describe_left(). */
struct errmsg leave_warning(const struct member *m, const char *copies);
void leave_on_removed(struct member *m); /* raft has removed this manager */

/* member_takeover.c */
void takeover_read(struct member *m);   /* at the start of the program */
void takeover_resume(struct member *m); /* continues a stored takeover, if there is one */
/* Before a worker leaves: stores its keys and addresses for the next init. */
bool takeover_keeps_identity(const struct member *m);
void takeover_forget(struct member *m); /* the node leaves for another reason */
void takeover_close(struct member *m);

/* member_fence.c */
void fence_tick(struct member *m);
void fence_on_container(struct member *m, const struct container_info *info);

/* member_refusals.c */
bool refusals_by_managers(const struct member *m);
bool refusal_is_worth_reporting(const struct member *m, const struct link_refusal *r);
bool refusals_are_met(const struct member *m); /* either of these */

/* member_volumes.c: keeps m->description.volumes up to date. */
void volumes_open(struct member *m);
void volumes_changed(void *member);
void volumes_commanded(struct member *m, const struct copy_command_list *commands);
void volumes_tick(struct member *m);
void volumes_close(struct member *m);

/* member_own_images.c lists this node's images in m->description.images. It also fetches the images
 * in m->record.kept_images, which the leader wants this node to keep. */
void own_images_open(struct member *m);
void own_images_turn(struct member *m); /* call at each tick, and when m->record changes */
/* Tags the images that takeover_choose_tags() chooses. Call it until it returns true. */
bool own_images_take_tags(struct member *m);
void own_images_on_registry_answer(void *member, const char *image);
void own_images_close(struct member *m);

/* member_hand_over.c: the handlers of PEER_HAND_OVER and PEER_LEAVE, and the worker's side */
NODISCARD int member_serve_leave(const struct peer_call *call);
NODISCARD int member_serve_last_copies(const struct peer_call *call);
void hand_over_tick(struct member *m);
void hand_over_close(struct member *m);

/* member_problems.c */
bool problems_describe(struct member *m); /* updates m->description; true: it has changed */
void problems_tick(struct member *m);
void problems_close(struct member *m);

/* member_observed.c: keeps m->description.observed up to date. */
void observed_update(struct member *m); /* call when m->record may have changed */
void observed_tick(struct member *m);
void observed_close(struct member *m);

/* member_leases.c: the first three are callbacks of the agent */
mono_ns leases_leader_heard_at(void *member);
mono_ns leases_answered_at(void *member, const struct id *node);
NODISCARD int leases_guard(void *member, struct leases *leases);
void leases_start_agent(struct member *m);

/* member_tokens.c: the handler of PEER_TASK_TOKENS */
NODISCARD int member_serve_tokens(const struct peer_call *call);

/* member_backup.c */
void restore_on_leading(struct member *m);
void restore_call_workers(
    struct member *m); /* after a restore: dials nodes that have not returned */

/* member_files.c: state on disk. member_dir writes the path of a folder to `out`. */
const char *member_dir(const struct member *m, const char *name, char out[DAEMON_PATH_MAX + 64]);
NODISCARD int member_save(struct member *m);
NODISCARD int member_save_file(struct member *m); /* without the identity */
NODISCARD int member_write_file(const struct member *m,
                                const struct member_file *file);   /* on any thread */
struct path member_path(const struct member *m, const char *name); /* below the state directory */
bool member_has(const struct member *m, const char *name);         /* such a file */
NODISCARD int member_read_file(struct member *m);
NODISCARD int member_read_data_key(struct member *m);
NODISCARD int member_save_data_key(const struct member *m);
void member_assignment_key(const uint8_t data_key[DATA_KEY_LEN], uint8_t out[AGENT_FILE_KEY_LEN]);
NODISCARD int member_read_identity(struct member *m); /* a node in no cluster may have none */
NODISCARD int member_make_keys(struct member *m);
/* The same, but keeps the keys of an interrupted join with this token and advertised address. */
NODISCARD int member_make_keys_to_join(struct member *m, const char *token);
void member_remove_dir(const struct member *m,
                       const char *name); /* with its contents, if it exists */
void member_wipe(struct member *m); /* deletes the state of a cluster that the node has left */

/* member_saver.c: saves the membership files in the background. Unlike member_save(),
 * saver_request() does not wait for the disk. */
void saver_request(struct member *m, enum save_scope scope);
bool saver_is_busy(const struct member *m);
/* Calls `then` when all requested saves have ended. A save must be running, and only one such
 * callback may wait at a time. */
void saver_then(struct member *m, void (*then)(struct member *m));
void saver_finish(struct member *m); /* blocks until the running save is on disk */

/* member.c: this node's id in Raft according to a store; 0: none */
uint64_t member_raft_id_in(const struct member *m, const struct store *s);

/* member_damage.c */
NODISCARD int damage_start_manager(struct member *m); /* or continues as a worker */
void damage_set_aside(const struct member *m); /* once a majority has promoted this node again */

/* member_lock.c: autolock on disk, as the cluster's settings are now; and off, for a worker */
void lock_follow(struct member *m);
void lock_finish(
    const struct member *m); /* at a locked start: a crash may have left the data key */
void lock_release(struct member *m);

/* member_traffic.c: messages between agent and managers, events of links */
NODISCARD int traffic_open_links(struct member *m);
void traffic_send(void *ctx, const struct dispatch *frame);
void traffic_dispatch_to(void *ctx, const struct id *node, const struct dispatch *frame);
void traffic_dispatch_encoded(void *ctx, const struct id *node, struct rope *frame);
void traffic_on_peer(void *ctx, const struct peer *peer, bool gone);
void traffic_on_leader(void *ctx, const struct id *leader);
void traffic_describe(struct member *m); /* m->description has changed */
void traffic_turn(struct member *m);     /* the finder's deadline */
/* A notice of gossip. A node with a live link counts as reachable. */
void traffic_suspect(struct member *m, const struct id *id, bool suspect);
void traffic_report_reachable(struct member *m, const struct id *node, enum control_hearing what);

/* member_paths.c: callbacks of the overlay and of the links, with their parameters */
void paths_carry(void *member, const struct id *to, struct slice packet, bool is_route);
void paths_on_message(void *member, const struct id *from, struct slice message);
void paths_on_datagram(void *member, const struct id *from, struct slice datagram);
bool paths_may_forward(void *member, struct slice datagram);
void paths_learn(struct member *m, const struct id *node); /* links try the address of its path */
/* Appends ids of nodes that run and that containers' traffic does not reach.  -ENOMEM */
NODISCARD int paths_list_missing(const struct member *m, struct str_list *out);
void paths_tick(struct member *m);

/* member_detour.c: gossip with that node also goes another way, until it is known to arrive */
void detour_begin(struct member *m, const struct id *node, const struct gossip_addr *addr);
void detour_end(struct member *m, const struct id *node); /* NULL: all */
bool detour_send(void *member, const struct gossip_addr *to, struct slice packet);
void detour_receive(struct member *m, const struct id *from, struct slice bytes);

/* member_gossip.c: starts gossip with the first keys, and passes on the later ones */
void member_open_gossip(struct member *m, const struct cluster_record *record);
void member_show_cert(
    struct member *m); /* in gossip, for nodes that do not have this one in their assignment yet */
/* The managers that gossip keeps trying; while none answers, also all neighbours on the network. */
void member_set_contacts(struct member *m);

/* member_enroll.c: what a manager does for nodes that join or renew */
void enroll_on_request(void *ctx, const struct link_enrollment *request);
NODISCARD int cert_sign(const struct cluster *cluster, struct cert *cert);

/* member_cert.c: this node's certificate */
/* Called when saving the identity has finished; `err` is negative if it failed. */
void cert_on_saved(struct member *m, int err);
void cert_check_renewal(struct member *m); /* requests a new one, now or when it is due */

/* member_managers.c: the list of managers for the next start and for renewals */
void managers_add(struct member *m, const struct peer *peer);
void managers_remove(struct member *m, const struct id *node);
struct str_list managers_address(const struct member *m, const struct id *node); /* borrows */

/* member_role.c: admission, and this node's own role */
void role_on_cluster(void *ctx, const struct cluster_record *record);
int role_admit(void *ctx, const struct cert *cert, enum node_role *role);
void role_on_removed(void *ctx);
void role_follow(struct member *m);
/* On a manager: proposes that `node` becomes a worker. The owner of `done` is `m`. */
void role_demote(struct member *m, const struct id *node, manager_done done);

/* --- member_claims.c */
NODISCARD int member_describe_claims(const struct member *m, struct node_description *out);

#endif /* NODE_DAEMON_MEMBER_MEMBER_IMPL_H */
