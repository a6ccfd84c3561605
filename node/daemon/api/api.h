/* node/daemon/api/api.h - Serves the Docker Engine API over HTTP on a unix socket.
 *
 * Serves the stock docker client and our own commands. A request is parsed by the field tables of
 * node/shared/object, turned into a transaction by node/manager/admission/admit.h, and proposed. Every manager can
 * do that, so nothing is forwarded here. The cluster is known only through struct api_backend,
 * which the program fills; containers, images and volumes come from the runtime.
 *
 *     api_open(&cfg, &api)        listens; clients wait
 *     api_start(api)              answers, also while in no cluster
 *     api_on_changed(api, ..)     reports what happened, for GET /events
 *     api_on_container(api, ..)
 *     api_close(api, ..)          ends streams, removes the socket
 *
 * One thread, the loop's. Requests that wait (a proposal, a read barrier, an image) hold their
 * connection suspended; there is no thread per request. The program ignores SIGPIPE. Limits: API_*
 * below. */
#ifndef NODE_DAEMON_API_API_H
#define NODE_DAEMON_API_API_H

#include <uv.h>

#include "node/shared/object/catalog.h"
#include "node/shared/object/grant.h"
#include "node/shared/object/membership.h"
#include "node/shared/object/network.h"
#include "node/shared/object/node.h"
#include "node/shared/object/task.h"
#include "node/worker/peer/process.h"
#include "runtime/runtime.h"

#define API_VERSION     "1.49" /* offered, and ... */
#define API_VERSION_MIN "1.24" /* ... still understood */

#define API_BODY_MAX       (4 * MIB) /* of a JSON request; images stream and have no such limit */
#define API_IDLE_TIMEOUT_S 120  /* of a connection without a request, or a request without bytes */
#define API_EVENTS_KEPT    1024 /* for GET /events?since= */
#define API_REMOTES_MAX    64

struct admit;
struct api;
struct backlog;
struct compose_view;
struct files_call;
struct local;
struct node_report;
struct readings;
struct service_images;
struct volume_needs;
struct volume_question;
struct store;
struct store_changes;
struct survey;
struct takeover;
struct task_client;
struct transaction;
struct view_container;
struct backup;
struct backup_draft;

/* `err` is 0 or a code of base/err.h, `why` then a sentence for people, borrowed for the call. Each
 * is called exactly once, perhaps before the function that took it returns. */
typedef void (*api_done)(void *owner, int err, const char *why);
typedef void (*api_proposed)(void *owner, int err, const struct errmsg *why);
/* On success `why` is "" or a warning, and `info` is borrowed for the call. */
typedef void (*api_image_resolved)(void *owner, int err, const char *why,
                                   const struct distribution_info *info);

/* `grant` is borrowed for the call, and NULL on an error. */
typedef void (*api_grant_found)(void *owner, int err, const struct grant *grant);

enum api_membership { API_INACTIVE, API_PENDING, API_ACTIVE, API_LOCKED, API_ERROR };

struct api_status {
    enum api_membership membership;
    bool is_manager;
    struct id node_id; /* none while inactive */
    char addr[64];     /* advertised, without port; "" while inactive */
    struct id leader;  /* none: unknown. Managers only */
    struct remote_manager remotes[API_REMOTES_MAX]; /* managers to ask, also known to workers */
    size_t remote_count;
    char error[512]; /* API_ERROR: why, else "" */
};

enum api_leave { API_LEAVE, API_LEAVE_FORCED };

/* Arguments are borrowed for the call. Functions marked `manager` are called only while status says
 * that this node is an active manager, or when store() gave something since control came from the
 * loop. */
struct api_backend {
    void *ctx;

    void (*status)(void *ctx, struct api_status *out);        /* *out comes zeroed */
    const struct node_description *(*description)(void *ctx); /* of this machine */

    /* What this node has been assigned, also on workers; borrowed until control returns to the loop. NULL:
     * nothing. The task of a container, by the container's id. */
    const struct task *(*local_task)(void *ctx, const char *container);
    const struct network *(*local_network)(void *ctx, const struct id *network);

    /* The grant of a credential, as the leader has it now; also on workers. ERR_NOT_FOUND: it has
     * none, or it has expired. Any other error: that is not known. NULL: there are no grants. */
    void (*find_grant)(void *ctx, const struct credential *credential, api_grant_found done,
                       void *owner);

    /* --- manager */
    const struct store *(*store)(void *ctx); /* NULL: no manager */
    enum reachability (*reachability)(void *ctx, const struct id *node);
    /* After it the store may be read and is not stale. */
    void (*read)(void *ctx, api_proposed done, void *owner);
    /* Fills a struct admit for one request; `out` and `err` are the caller's. */
    void (*admit)(void *ctx, struct admit *a, struct transaction *out, struct errmsg *err);
    /* Takes the contents of `t` and leaves it empty. On success it is applied here too. */
    void (*propose)(void *ctx, struct transaction *t, api_proposed done, void *owner);

    /* --- health: node/worker/peer/reports.h has the rules of both. NULL: there are no reports. */
    int (*report)(void *ctx, struct node_report *out);
    int (*survey)(void *ctx, struct survey *survey, void (*done)(void *owner), void *owner);

    /* --- membership */
    void (*init)(void *ctx, const struct init_params *init, api_done done, void *owner);
    void (*join)(void *ctx, const struct join_params *join, api_done done, void *owner);
    void (*leave)(void *ctx, enum api_leave how, api_done done, void *owner);
    /* As member_take_over() of node/daemon/member/member.h. May be NULL. */
    void (*take_over)(void *ctx, bool is_dry_run,
                      void (*done)(void *owner, int err, const char *why, const struct takeover *t),
                      void *owner);
    /* ERR_UNAUTHENTICATED: a wrong key. NULL: nodes of this program never lock. */
    void (*unlock)(void *ctx, const char *key, api_done done, void *owner);
    /* Returns the manager's log of notable cluster events, or NULL; see
     * node/manager/history/history.h. This callback may itself be NULL. */
    const struct history *(*history)(void *ctx);
    /* Returns measurements of resource use, such as memory and CPU, or NULL. On a manager, they
     * also cover the cluster. This callback may itself be NULL. */
    const struct readings *(*readings)(void *ctx);
    void (*backlog)(void *ctx, struct backlog *out);                              /* may be NULL */
    int (*draft_backup)(void *ctx, struct backup_draft *out, struct errmsg *why); /* manager */
    /* Changes `backup`. `advertise` may be NULL or "": chosen. */
    void (*restore)(void *ctx, struct backup *backup, const char *advertise, api_done done,
                    void *owner);

    /* --- logs of a task of any node (manager). NULL: could not be opened at all, and no call
     * comes. Otherwise valid until on_end. close: on_end follows, perhaps at once. */
    void *(*logs_open)(void *ctx, const struct task *task, const struct logs_options *options,
                       const struct task_log_callbacks *callbacks);
    const struct process_ops *logs_ops; /* hold and close */

    /* --- a command in a task of another node (manager). On success `*out` is valid until on_end,
     * which does not come before this returns; on error no call comes. NULL: there is no way. */
    int (*exec_open)(void *ctx, const struct task_command *exec,
                     const struct stream_callbacks *callbacks, void **out);
    const struct process_ops *exec_ops;

    /* Files of a task of another node (manager), as files_call_run(). On error no call comes, and the
     * socket stays the caller's. NULL: there is no way. */
    int (*task_files)(void *ctx, const struct id *node, const struct id *container,
                      const struct files_call *call);

    /* A volume of any node (manager), as peer_ask() with a volume_answer. NULL: there is no way. */
    int (*ask_volume)(void *ctx, const struct id *node, const struct volume_question *question,
                      void (*done)(void *owner, const struct id *node, int err, void *answer),
                      void *owner);

    /* Asks another node to leave (manager), as peer_ask() with a peer_text. NULL: there is no way. */
    int (*ask_to_leave)(void *ctx, const struct id *node,
                        void (*done)(void *owner, const struct id *node, int err, void *answer),
                        void *owner);

    /* An image by reference, from peers or a registry, as tasks get theirs. */
    void (*fetch_image)(void *ctx, const char *reference, const struct registry_auth *auth,
                        runtime_progress on_progress, api_done done, void *owner);
    /* Copies a built image to other managers: images_share() of node/worker/peer/images/images.h. */
    void (*share_image)(void *ctx, const char *reference, uint64_t namer, api_done done,
                        void *owner);
    /* Which volumes a prune must spare, or where the volume `name` is: node/shared/object/deletion.h. NULL: none. */
    void (*volume_needs)(void *ctx, const char *name,
                         void (*done)(void *owner, const struct volume_needs *needs), void *owner);
    /* Which images a prune must spare: node/worker/peer/service_images.h. NULL: none. */
    void (*service_images)(void *ctx,
                           void (*done)(void *owner, int err, const struct service_images *set),
                           void *owner);
    /* What a reference means in the cluster now: its registry decides, else the nodes that have it.
     * With `auth` NULL only the nodes are asked, which know who has built an image.
     * Called only while status says that this node is active. NULL: only the registry is asked. */
    void (*resolve_image)(void *ctx, const char *reference, const char *present,
                          const struct registry_auth *auth, api_image_resolved done, void *owner);
};

struct api_config {
    uv_loop_t *loop;
    const char *socket;         /* path; a stale one is replaced, a live one is an error */
    const char *tls_listen;     /* "0.0.0.0:2376": for clients with a certificate. NULL: none */
    const char *tls_dir;        /* its certificates: node/shared/remote/tls.h */
    bool tls_allows_tokens;     /* there, a token may take the place of a certificate */
    const char *metrics_listen; /* /metrics and /health without authentication. NULL: none */
    const char *state_dir;      /* shown as DockerRootDir */
    const char *commit;         /* that the program was built from; "" if unknown */
    struct runtime *runtime;    /* borrowed until api_close's on_closed; ready. NULL: none */
    struct local *local;        /* the same. NULL, for tests: the host's network stays untouched */
    struct api_backend backend; /* copied */
    /* Lists or restores stack backups, which only a manager can do. See catalog_ask() in
     * node/daemon/catalog/catalog.h. The pointer is NULL if the program lacks this feature. */
    void (*ask_catalog)(void *ctx, enum catalog_use use, const struct catalog_request *request,
                        const char *author, catalog_done done, void *owner);
    const struct compose_view *(*view)(void *ctx, const struct id *viewer); /* as task_api_view() */
    void *ctx;                                                              /* of these two */
};

/* Listens with mode 0660. The group is docker if it exists. As with dockerd, access to the socket
 * means root access to the host. `why` is for people.
 *   ERR_EXISTS (someone answers there), -ENOMEM, errno of bind */
NODISCARD int api_open(const struct api_config *cfg, struct api **out, struct errmsg *why);

/* Call when the runtime is ready, so that the first request does not fail. */
void api_start(struct api *api);

/* Serves a connection that the caller has accepted, and whose client may do what `role` allows. Takes
 * `fd`, a non-blocking stream socket, also on an error. Copies `user` and `from`, which name the client
 * in the audit log. The caller bounds the number of such connections.  ERR_CLOSED, -ENOMEM */
NODISCARD int api_serve(struct api *api, int fd, enum access_role role, const char *user,
                        const char *from);
/* The same for a task: node/shared/object/api_access.h. */
NODISCARD int api_serve_task(struct api *api, int fd, const struct task_client *client);

/* Call with it, once containers can be started: completes restarts that an earlier daemon began. */
void api_resume_restarts(struct api *api);

/* Ends every stream, refuses new requests, frees `api` once no call to the backend is pending. */
void api_close(struct api *api, void (*on_closed)(void *ctx), void *ctx);

/* What happened, for GET /events. Borrowed for the call. */
void api_on_changed(struct api *api, const struct store_changes *changes);
void api_on_container(struct api *api, enum container_event_kind kind,
                      const struct container_info *info);
/* Of a container on another node, and only for that viewer. */
void api_on_view(struct api *api, const struct id *viewer, const char *action,
                 const struct view_container *c);

#endif /* NODE_DAEMON_API_API_H */
