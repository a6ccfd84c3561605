/* node/worker/local/local_impl.h - Declares the state of this host's own networks and standalone
 * containers, and the functions that local*.c share. Private to those files.
 *
 *     OPEN --start--> RUNNING --shut_down--> SHUTTING_DOWN --close--> CLOSING
 *
 * The phase only goes forward, and may skip some. */
#ifndef NODE_WORKER_LOCAL_LOCAL_IMPL_H
#define NODE_WORKER_LOCAL_LOCAL_IMPL_H

#include "base/collections/list.h"
#include "base/collections/map.h"
#include "node/shared/report/report.h"
#include "node/worker/local/local.h"
#include "node/worker/local/ports.h"
#include "node/worker/local/subnets.h"

#define LOCAL_NO_RECORD                                                \
    "this container is a task, or has no stored settings; update its " \
    "service, or create it again"

/* Only ever forward. */
enum local_phase { LOCAL_OPEN, LOCAL_RUNNING, LOCAL_SHUTTING_DOWN, LOCAL_CLOSING };

struct local_writer {
    uv_work_t work;
    struct buf bytes; /* the thread's while is_busy, as `err` */
    int err;
    bool is_busy, is_dirty;
    struct list current, next; /* callers that wait for this write, and for the one after it */
};

struct local {
    struct local_config cfg;
    enum local_phase phase;
    struct overlay *overlay; /* NULL until it is needed, as `services` */
    struct overlay_services *services;
    struct network_list networks;
    struct map containers; /* struct standalone, by id, in the order of creation */
    struct list guests;    /* struct local_guest */
    struct ipam *ipam;
    uint32_t next_port;  /* as in struct ports_host */
    uint64_t generation; /* of the last claim */
    struct local_writer writer;
    struct node_report failures; /* only `crashed` is set */
    uv_timer_t timer;            /* of the next restart or deadline */
    size_t pending;              /* calls, a write, the timer: closing waits for them */
    void (*on_closed)(void *ctx);
    void *closed_ctx;
};

struct standalone {
    struct local *local;
    struct local_record record;
    struct list calls;       /* the first one is in progress */
    bool has_exited;         /* and its restart policy has not been applied yet */
    bool is_restarting;      /* from then until it runs again */
    bool is_removed;         /* freed after its last call */
    mono_ns restart_at;      /* MONO_NEVER = no restart is due */
    int64_t ran_ns;          /* before it exited */
    uint64_t delay_ns;       /* before its last restart */
    uint64_t oom_kills_told; /* of this run; its exit does not report them again */
    char *start_error;
    struct call *awaiting; /* answers of the managers; NULL = none */
};

/* The sandbox of a build: local_guest.h. */
struct local_guest {
    struct list link;
    struct standalone place; /* without a container, and not in `containers` */
    char netns[OVERLAY_PATH_MAX];
    mono_ns deadline; /* while it awaits the managers' answer; else MONO_NEVER */
    runtime_done done;
    void *owner;
};

#define LOCAL_ANSWER_NS (20 * NS_PER_S) /* for the managers; enough for an election */

/* --- local.c */
struct id local_new_id(void);
void local_release(struct local *l); /* one of `pending` has finished */
struct standalone *standalone_find(const struct local *l, const char *id);
/* Takes the contents of `record`.  ERR_FULL, -ENOMEM */
NODISCARD int standalone_add(struct local *l, struct local_record *record, struct standalone **out);
void standalone_free(struct standalone *c);
const struct container_info *standalone_info(const struct standalone *c); /* NULL: removed */
bool standalone_is_running(const struct standalone *c);

/* --- local_file.c */
NODISCARD int local_file_read(const struct local *l, struct local_file *out, struct errmsg *why);
void local_changed(struct local *l); /* saves; a failure is logged */

/* --- local_network.c */
NODISCARD int local_open_networks(struct local *l, struct errmsg *why);
NODISCARD int local_default_network(struct local *l, struct errmsg *why);
const struct network *local_network_named(const struct local *l, const char *name);
/* Makes it known to the overlay. */
NODISCARD int local_network_set(struct local *l, const struct network *n, struct errmsg *why);

/* --- local_admit.c: checks requests, and replaces keys by what is stored */
NODISCARD int local_admit_container(struct local *l, struct container_spec *spec,
                                    struct local_record *r, struct errmsg *why);
/* Takes the contents of `e`; it becomes the last endpoint of `r`. */
NODISCARD int local_admit_endpoint(const struct local *l, struct local_record *r,
                                   struct local_endpoint *e,
                                   bool replaces /* one on the same network of the cluster */,
                                   struct errmsg *why);

/* --- local_sandbox.c */
NODISCARD int sandbox_choose_ports(struct standalone *c, struct errmsg *why);
NODISCARD int sandbox_lease(struct standalone *c, struct errmsg *why);
NODISCARD int sandbox_set_names(struct standalone *c, struct errmsg *why);
void sandbox_create(struct standalone *c, overlay_done done, void *ctx);
void sandbox_attach(struct standalone *c, overlay_done done, void *ctx);
void sandbox_release_endpoint(struct standalone *c, struct local_endpoint *e);
void sandbox_release(struct standalone *c);

/* --- local_names.c */
bool names_is_word(const char *name); /* fits into a line of /etc/hosts */
NODISCARD int names_check_links(const struct local *l, const struct local_endpoint *e,
                                struct errmsg *why);
NODISCARD int names_write_hosts(const struct standalone *c, struct errmsg *why);
/* Writes /etc/hosts again in the running containers that link to `target`. */
void names_update_linkers(const struct standalone *target);
/* Lists the links that the DNS serves, and returns their number. `out` NULL: it only counts them. */
size_t names_list_links(const struct standalone *c, struct overlay_link *out);

/* --- local_call.c
 *
 * A call is a list of steps. A step returns 0, an error, or STEP_WAITS: then call_continue() follows. */
#define STEP_WAITS 1

struct call;
typedef int (*call_step)(struct call *call);

struct call_kind {
    const call_step *steps; /* end with NULL */
    const call_step *undo;  /* after a step has failed; NULL = nothing */
};

struct call {
    struct list link;
    struct standalone *container;
    const struct call_kind *kind;
    const call_step *next;
    int err; /* the first one, with its text in `failure` */
    struct errmsg failure;
    struct errmsg why;              /* of the current step */
    struct container_spec spec;     /* of a creation */
    struct local_endpoint endpoint; /* of a connection or disconnection */
    bool has_added;                 /* .. the endpoint to the record */
    runtime_done done;              /* NULL: a failure is logged */
    void *owner;
    mono_ns deadline; /* while it awaits answers */
};

/* NULL: `done` has been called with the reason. `c` may be NULL, which is such a reason. */
struct call *call_new(struct standalone *c, const struct call_kind *kind, runtime_done done,
                      void *owner);
void call_submit(struct call *call);
void call_continue(void *owner, int err, const char *message);

/* --- local_cluster.c */
bool cluster_has_endpoints(const struct local_record *r);
NODISCARD int cluster_claim(struct standalone *c, struct errmsg *why);
void cluster_withdraw(struct local *l, struct local_endpoint *e);
/*   ERR_TIMEOUT: there is none yet. ERR_FORBIDDEN: refused */
NODISCARD int cluster_take_answer(const struct standalone *c, struct local_endpoint *e,
                                  struct errmsg *why);
/* A step. With MONO_NEVER it waits as long as the container runs. */
NODISCARD int cluster_await(struct call *call, mono_ns deadline);
/* Continues a call that waits, which may free `c`. Returns when it is due again. */
mono_ns cluster_turn(struct standalone *c, mono_ns now);
bool cluster_is_refused(struct standalone *c); /* one of the claims that it holds */

/* --- local_container.c */
void standalone_adopt(struct standalone *c);
void standalone_restart(struct standalone *c);

/* --- local_restart.c: draws the consequences of exits and removals, between calls */
void standalone_reconcile(struct standalone *c);

/* Gives `spec` the namespace, host name and name servers of `other`.  ERR_INVALID: it has no network */
NODISCARD int local_share_network(const struct container_spec *other, struct container_spec *spec,
                                  struct errmsg *why);

#endif /* NODE_WORKER_LOCAL_LOCAL_IMPL_H */
