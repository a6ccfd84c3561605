/* node/daemon/api/http/server.h - Declares the API's HTTP server, its requests, and the functions with
 * which handlers answer them. Private to node/daemon/api.
 *
 * A request's life:
 *
 *     headers   request_new, route_find          an unknown path is answered after its body
 *     body      gathered up to API_BODY_MAX, or streamed on (ROUTE_UPLOAD)
 *     ready     manager routes wait for a read barrier; then route->handle(r)
 *     handle    answers at once, or suspends: request_hold .. reply_x .. request_release
 *     answered  libmicrohttpd sends it; streams continue until stream_end or until the client disconnects
 *
 * Everything happens on the loop's thread. A request lives as long as libmicrohttpd or any call
 * that will come back refers to it. */
#ifndef NODE_DAEMON_API_HTTP_SERVER_H
#define NODE_DAEMON_API_HTTP_SERVER_H

#include <jansson.h>
#include <microhttpd.h>

#include "base/buf.h"
#include "base/collections/list.h"
#include "base/prng.h"
#include "base/pump.h"
#include "node/daemon/api/api.h"
#include "node/daemon/api/handlers.h"
#include "node/daemon/api/http/api_fields.h"
#include "node/daemon/api/http/events.h"
#include "node/daemon/api/http/filters.h"
#include "node/daemon/api/http/remote_clients.h"
#include "node/daemon/api/http/route.h"
#include "node/manager/admission/admit.h"
#include "node/shared/store/store.h"

#define REQUEST_RETRIES_MAX 5           /* of a change that lost a race */
#define STREAM_BUFFER_MAX   (1 * MIB)   /* an event stream that lags this far behind is cut */
#define STREAM_HIGH_WATER   (128 * KIB) /* sources are held above it */
#define DISCARD_MAX         (64 * MIB)  /* of the body of a GET, or of a refused request */
#define MESSAGE_MAX         1024

/* Connections at which streams are refused: half of the process's descriptors, within these bounds. */
#define STREAMS_LIMIT_MIN 512
#define STREAMS_LIMIT_MAX 4096
#define SPARE_CONNECTIONS \
    128 /* for other requests; as many again can be told that they are refused */

struct api {
    struct api_config cfg;
    const struct router *router;
    struct MHD_Daemon *daemon;
    int listen_fd;
    unsigned connection_count, streams_limit;
    struct remote_clients remote;
    uv_poll_t poll;         /* libmicrohttpd's epoll descriptor */
    uv_timer_t timer;       /* its deadline */
    uv_timer_t sweep_timer; /* looks for clients that went while their stream is silent */
    unsigned open_handles;
    bool running; /* inside libmicrohttpd: it will look at everything before it returns */
    bool closing;
    unsigned pending;     /* requests not freed */
    struct list requests; /* struct request, link */
    struct list upgraded; /* struct upgraded, link */
    struct list execs;    /* struct exec of exec.c */
    size_t exec_count;
    struct actors *actors; /* of builds; NULL: there is none */
    struct prng ids;
    struct events events;
    void (*on_closed)(void *ctx);
    void *closed_ctx;
};

/* A body that is passed on as it arrives, into a socket that the runtime reads. */
struct upload {
    int fd;          /* -1: none, or its reader has gone; the rest is discarded */
    uv_poll_t *poll; /* while the reader is slow the connection is suspended */
    struct pump pump;
};

struct stream {
    bool open;
    bool ended;
    struct pump out; /* an outcome other than 0 breaks the connection: the client sees an error */
    char *room;      /* libmicrohttpd's, while it asks for bytes */
    size_t room_len;
    void *source;                                     /* of the handler that made the stream */
    void (*on_hold)(struct request *r, bool is_held); /* as pump_ops.hold */
    void (*on_gone)(struct request *r);  /* the client has disconnected: release the source */
    void (*on_sweep)(struct request *r); /* once a second while it is idle; may be NULL */
    /* Writes the last bytes of an answer that cannot be completed. False, or NULL: this client would
     * take the answer for a whole one, so the connection is broken. */
    bool (*tell_failure)(struct request *r, const char *why);
};

struct audit;
struct upgraded;

struct request {
    struct api *api;
    struct list link;
    unsigned refs;
    struct MHD_Connection *conn; /* NULL: it has its answer, or has gone */
    const struct route *route;   /* NULL: none, see `refusal` */
    char *path;
    char *args[ROUTE_ARGS_MAX]; /* what the pattern's wildcards stand for */
    unsigned minor;             /* of the version asked for: 1.<minor> */
    bool names_version;
    bool is_anonymous;           /* it came to the metrics address */
    enum access_role role;       /* of its client; 0: none, or not known yet */
    struct id grant;             /* that gives it the role; none: it needs no grant */
    bool is_identified;          /* these two are settled */
    bool has_begun;              /* it is past its headers */
    struct audit *audit;         /* NULL: none, or it is logged */
    struct id viewer, container; /* of its client: viewer.h */
    bool is_order;               /* the same */

    const struct api_fields *api_fields; /* NULL: not a route of Docker's */
    bool is_checked;                     /* against them, without its body */
    json_t *warnings;                    /* array, for the answer; see request_warnings */
    json_t *json; /* the body, once request_json or request_parse has read it */

    struct buf body;
    size_t discarded;
    bool body_done, suspended, queued;
    struct upload upload;
    bool is_fresh;                            /* request_refresh has been called */
    struct upgraded *upgraded;                /* that will use the connection */
    void (*on_taken)(struct upgraded *taken); /* called then */

    unsigned refusal; /* HTTP status decided before the body was read; 0: none */
    char message[MESSAGE_MAX];

    struct MHD_Response *response;
    unsigned status;
    struct stream stream;

    /* of the handler */
    unsigned attempts;
    /* Of port_warnings.h: a port is taken, or a volume would start empty; "": none. */
    struct errmsg objection;
    struct transaction txn;
    struct errmsg err;
    unsigned commit_status;
    json_t *commit_body;
    void *state; /* freed with free(3) */
};

/* --- request.c */
struct request *request_new(struct api *api, struct MHD_Connection *conn, const char *method,
                            const char *url);
/* Its client is known, or refused if `refusal` is not 0: checks the role against the route. */
void request_authorize(struct request *r, unsigned refusal, const char *message);
void request_hold(struct request *r);    /* a call will come back */
void request_release(struct request *r); /* it has */
/* When a call comes back: whether it has its answer already, or its client has gone. */
bool request_is_over(const struct request *r);
/* Zeroed memory that lives as long as the request; NULL: answered. Once per request. */
void *request_state(struct request *r, size_t size);
void request_ready(struct request *r); /* the whole body is here: run the handler */

/* The value of a query parameter, borrowed; NULL when absent. */
const char *request_query(const struct request *r, const char *name);
const char *request_header(const struct request *r, const char *name);
/* Docker's rule: absent, "", "0", "no", "false", "none" are false. */
bool request_flag(const struct request *r, const char *name);
/* Answers 400 itself and returns false when it is not there or not a number. */
bool request_version(struct request *r, uint64_t *out);
const struct history *request_history(const struct request *r); /* NULL: it is no manager */
/* A time: seconds, RFC 3339, or "10m" ago. False: none of them. */
bool moment_parse(const char *text, wall_ns *out);
/* The same of a query parameter; absent is 0. */
bool request_moment(const struct request *r, const char *name, wall_ns *out);
/* The same, but an age may also have days and weeks. It is for routes that Docker lacks. */
bool request_moment_days(const struct request *r, const char *name, wall_ns *out);
/* "h" and "w" of a terminal's window. False: answered. */
bool request_window(struct request *r, uint16_t *rows, uint16_t *columns);
bool request_filters(struct request *r, struct filters *out, const char *const *known);
/* As filters_check(). False: answered, and `f` is empty. */
bool request_filter_values(struct request *r, struct filters *f, const char *key,
                           const char *const *values);
/* The filter "until": only what is older goes; absent is now. False: answered, and `f` is empty. */
bool prune_until(struct request *r, struct filters *f, wall_ns *out);

/* The body as JSON, checked against api_fields.h; borrowed. NULL: answered. */
json_t *request_json(struct request *r);
/* The same by a field table; on failure answers and returns false, `out` is zero then. */
bool request_parse(struct request *r, const struct fields *type, void *out);
/* What the answer should warn of: an array, or null without warnings. A new reference. */
json_t *request_warnings(const struct request *r);
bool request_warn(struct request *r, const char *text); /* false: answered */

/* Every answer of a route below ACCESS_ADMIN passes through here, if its table marks anything: takes
 * out of `json` what the client may not see (role_hide), and returns it. Accepts NULL. */
json_t *request_shown(const struct request *r, const struct fields *type, json_t *json);

void request_status(const struct request *r, struct api_status *out);
struct runtime *request_runtime(struct request *r); /* NULL: answered */
/* True: answered, because this node is not an active manager. */
bool request_refuse_without_manager(struct request *r);
/* For paths that need no manager, before they look into the store: true: the handler is called
 * again once it may be read, or the request has been answered. False: it may be read now, if there
 * is one. */
bool request_refresh(struct request *r);
/* The container of this host that the path names; NULL: answered. */
const struct container_info *request_container(struct request *r);
const struct store *request_store(const struct request *r);
/* The object that the path names; answers 404 or 400 itself: NULL. */
const struct object *request_object(struct request *r, unsigned kind);
/* Prepares `a` to fill the request's transaction. */
void request_admit(struct request *r, struct admit *a);
/* With `rc` of an admit_x: answers its error, or proposes and then answers status and body (owned
 * by this call, may be NULL). */
void request_commit(struct request *r, int rc, unsigned status, json_t *body);

/* --- reply.c. Each request is answered exactly once. */
void reply_json(struct request *r, unsigned status, json_t *body); /* steals; NULL: no memory */
void reply_empty(struct request *r, unsigned status);
void reply_buffer(struct request *r, const char *content_type, struct buf *body); /* takes; 200 */
void reply_text(struct request *r, unsigned status, const char *content_type, const char *text);
/* Hands the connection over: `handler` gets `r`. */
void reply_upgrade(struct request *r, MHD_UpgradeHandler handler, const char *protocol);
void reply_status(struct request *r, unsigned status, const char *format, ...) PRINTF_LIKE(3, 4);
/* By code; `why` may be NULL or "". */
void reply_error(struct request *r, int err, const char *why);
unsigned reply_status_of(int err);
/* A call has come back: answers its error, or `status` with `body` (stolen; NULL: no memory) or
 * with nothing, unless the client has gone. Releases. */
void reply_result_json(struct request *r, int err, const char *why, unsigned status, json_t *body);
void reply_result_empty(struct request *r, int err, const char *why, unsigned status);
void reply_object(struct request *r, const struct fields *type, const void *object);
void reply_header(struct request *r, const char *name, const char *value); /* after reply_x */

/* An answer whose bytes come over time. Status 200. */
bool stream_open(struct request *r, const char *content_type);
/* Queues a copy; may hold the source. False: the client is too slow and is cut off. */
bool stream_write(struct request *r, struct slice head, struct slice bytes);
bool stream_json(struct request *r, json_t *line); /* steals */
void stream_end(struct request *r, int outcome); /* after the queued bytes; the first one counts */
/* Ends a stream that cannot be completed, if possible as a complete HTTP answer (tell_failure): some
 * libraries wait for ever for the end of a broken one. */
void stream_fail(struct request *r, int err, const char *why);
/* Whether the client is a command of Shoal or of Docker. Those report a broken connection, and many
 * of them fail for nothing else. */
bool request_is_of_shoal(const struct request *r);
bool request_is_of_docker(const struct request *r);
bool stream_may_just_end(struct request *r,
                         const char *why); /* a tell_failure for endless streams */

/* --- server.c */
/* As api_open(); borrows `router`. */
NODISCARD int server_open(const struct api_config *cfg, const struct router *router,
                          struct api **out, struct errmsg *why);
void api_kick(struct api *api);
void request_suspend(struct request *r);
void request_resume(struct request *r);
void api_forget(struct api *api); /* a request was freed */

/* --- upload.c: bodies of images. The reading end, the caller's to hand on; -1: answered */
int upload_open(struct request *r);
void upload_bytes(struct request *r, const char *bytes, size_t *len);
void upload_end(struct request *r, int outcome); /* other than 0: the reader gets ECONNRESET */

/* --- handlers: routes/routes.c lists which serves what */
json_t *node_json(const struct request *r, const struct node *n);
json_t *swarm_json(const struct request *r, const struct cluster *c);

#endif /* NODE_DAEMON_API_HTTP_SERVER_H */
