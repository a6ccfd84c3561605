/* node/worker/local/local.h - Manages the networks, published ports and restart policies of standalone
 * containers, those that belong to no service.
 *
 * Decides for this host what the managers decide for tasks: subnets, addresses, ports, restarts. The
 * overlay and the runtime carry it out, as for tasks. Works in a cluster and outside one.
 *
 *     local_open            reads what the last run saved
 *     local_start           once the runtime is ready: takes containers over, applies restart policies
 *     local_on_container    every event of the runtime
 *     local_shut_down       before the host shuts down: no more restarts
 *     local_close           before overlay and runtime close; containers and networks stay
 *     local_free            after on_closed; reading is possible until then
 *
 * Each `done` is called exactly once, perhaps before the call returns; after a success the change is on
 * disk. Calls about one container run in their order. Results are borrowed until control returns to the
 * loop. On the loop's thread. */
#ifndef NODE_WORKER_LOCAL_LOCAL_H
#define NODE_WORKER_LOCAL_LOCAL_H

#include "node/shared/object/claim.h"
#include "node/worker/local/record.h"
#include "overlaynet/services.h"
#include "runtime/runtime.h"

struct local;

struct local_config {
    uv_loop_t *loop;
    const char *state_dir; /* the daemon's; borrowed */
    struct runtime *runtime;
    void *ctx; /* of the functions below */
    /* Called when they are first needed: until then the host's network stays untouched. */
    int (*open_networks)(void *ctx, struct overlay **out_overlay,
                         struct overlay_services **out_services, struct errmsg *why);

    /* Networks of the cluster. On success *out is NULL if only the managers can know. */
    int (*attachable_network)(void *ctx, const char *key, const struct network **out,
                              struct errmsg *why);
    int (*claim)(void *ctx, struct claim_list *claims); /* all of them; takes the contents */
    const struct claim_list *(*answers)(void *ctx);     /* NULL: in no cluster */
    const struct network *(*assigned_network)(void *ctx, const struct id *id); /* NULL: none */
};

/*   ERR_MALFORMED (the file is damaged), errors of reading it */
NODISCARD int local_open(const struct local_config *cfg, struct local **out, struct errmsg *why);
void local_start(struct local *l);
void local_on_container(struct local *l, enum container_event_kind kind,
                        const struct container_info *info);
void local_wake(struct local *l); /* when answers() has changed */
struct crashed_container_list;
/* The containers that have failed lately. Borrowed until local_free(). */
const struct crashed_container_list *local_crashed(const struct local *l);
/* Adds a kill for lack of memory to that list, for a running container, which may belong to a task. */
void local_report_oom_kill(struct local *l, const char *name, wall_ns at);
/* The exit of this container will not report the first `count` kills of its current run. */
void local_set_oom_kills_told(struct local *l, const char *id, uint64_t count);
void local_shut_down(struct local *l);
void local_close(struct local *l, void (*on_closed)(void *ctx), void *ctx);
void local_free(struct local *l);

/* --- Networks */

/* Copies `spec`; *out_id is set before `done`.  ERR_EXISTS, errors of subnets_admit() */
void local_network_create(struct local *l, const struct network_spec *spec, struct id *out_id,
                          runtime_done done, void *owner);

/* On disk after local_save().  ERR_FORBIDDEN: it is the default one, or a running container uses it */
NODISCARD int local_network_remove(struct local *l, const struct network *n, struct errmsg *why);

/* Done when all changes so far are on disk. */
void local_save(struct local *l, runtime_done done, void *owner);

/* --- Containers */

/* Creates the runtime's container too. Takes the contents of both. In `record`, networks and the
 * container of the mode may be given by name, id or a prefix of the id; its id and sandbox are set here.
 *   ERR_INVALID, errors of runtime_container_create() */
void local_container_create(struct local *l, struct container_spec *spec,
                            struct local_record *record, runtime_done done, void *owner);

/* Gives it addresses and ports, then starts it. After a failure it holds neither.
 *   -EADDRINUSE (a port), errors of subnets_lease() and runtime_container_start() */
void local_container_start(struct local *l, const char *id, runtime_done done, void *owner);

/* A user stops, kills or removes it: its restart policy pauses until the next start. Accepts any id. */
void local_container_stopping(struct local *l, const char *id);

/* The runtime has another name for it. Accepts any id. */
void local_container_renamed(struct local *l, const char *id);

/* Whether it may have that policy; setting checks it too. Both accept NULL for `l`.
 *   ERR_INVALID, ERR_CONFLICT (it is removed when it exits) */
NODISCARD int local_container_check_restart(const struct local *l, const char *id,
                                            const struct local_restart *restart,
                                            struct errmsg *why);
void local_container_set_restart(struct local *l, const char *id,
                                 const struct local_restart *restart, runtime_done done,
                                 void *owner);

/* For running and stopped containers. Both take the contents of `e`; a disconnection reads only its
 * network.  ERR_NOT_FOUND, ERR_INVALID, ERR_FORBIDDEN (already connected, or not connected) */
void local_connect(struct local *l, const char *id, struct local_endpoint *e, runtime_done done,
                   void *owner);
void local_disconnect(struct local *l, const char *id, struct local_endpoint *e, runtime_done done,
                      void *owner);

/* --- Links on the default network, which Docker's API names CONTAINER/ALIAS. These accept NULL for `l`. */

struct local_link {
    const char *from, *alias, *to;       /* names */
    const struct container_info *target; /* NULL: it has been removed */
};
typedef void (*local_link_visit)(void *arg, const struct local_link *link);
void local_each_link(const struct local *l, const char *id, local_link_visit visit, void *arg);
void local_each_link_of_all(const struct local *l, local_link_visit visit, void *arg);
/* NULL = none. */
const struct container_info *local_linked(const struct local *l, const char *id, const char *alias);
/* From its next start on; on disk after local_save().  ERR_NOT_FOUND */
NODISCARD int local_unlink(struct local *l, const char *id, const char *alias);

/* --- Reading. These accept NULL for `l`, which has nothing. */

const struct network_list *local_networks(const struct local *l);
/* By id, name, or a unique prefix of the id, in this order; NULL = none. */
const struct network *local_network(const struct local *l, const char *key);
/* NULL: it has been removed, or is of the cluster and not in use on this node. */
const struct network *local_endpoint_network(const struct local *l, const struct local_endpoint *e);
/* The id of a running container on it; NULL = none. */
const char *local_network_user(const struct local *l, const struct network *n);

/* NULL: a task's container, or one of a version without local networks. */
const struct local_record *local_record(const struct local *l, const char *id);
bool local_is_restarting(const struct local *l, const char *id);
/* Why its last start failed; NULL = it did not. */
const char *local_start_error(const struct local *l, const char *id);
bool local_publishes_ip6(void); /* a port without an address also answers at [::] */
/* Whether it has external connectivity, which its ports need: one of its networks is not internal. */
bool local_is_external(const struct local *l, const struct local_record *r);

/* Its interface for an endpoint on network `n`. */
struct overlay_attachment local_attachment(const struct local_record *r,
                                           const struct local_endpoint *e, const struct network *n);

/* Its DNS names there. They borrow from `spec`, `e` and this struct. */
struct local_names {
    const char *items[LOCAL_ALIASES_MAX + 3];
    size_t count;
    char short_id[13];
};
void local_names(const struct container_spec *spec, const struct local_endpoint *e,
                 struct local_names *out);

#endif /* NODE_WORKER_LOCAL_LOCAL_H */
