/* node/worker/peer/requests.h - Declares the requests that one node can make of another, and sends and
 * serves them. The table is in requests.c.
 *
 * A request is a link stream whose header is NUL, the row's name, NUL, and the encoded request. If the
 * row has an answer, that is all the other node sends: peer_ask(). Otherwise the stream carries bytes
 * both ways for as long as the two ends like: peer_open(). */
#ifndef NODE_WORKER_PEER_REQUESTS_H
#define NODE_WORKER_PEER_REQUESTS_H

#include <uv.h>

#include "base/fields/fields.h"
#include "node/worker/peer/stream.h"

#define PEER_ANSWER_LEN_MAX (64 * KIB) /* encoded; a view may be longer */

/* Not on the wire. */
enum peer_request {
    PEER_IMAGE,
    PEER_RESOLVE,
    PEER_SOURCE,
    PEER_BLOB,
    PEER_LOGS,
    PEER_REPORT,
    PEER_EXEC,
    PEER_FILES,
    PEER_ONE_OFF,
    PEER_CONNECT,
    PEER_VOLUME,
    PEER_VOLUME_FILES,
    PEER_VOLUME_SYNC,
    PEER_MAINTENANCE,
    PEER_PIECE,
    PEER_SERVICE_IMAGES,
    PEER_GRANT,
    PEER_TASK_API,
    PEER_KEEP,
    PEER_USAGE,
    PEER_PORTS,
    PEER_VOLUME_NEEDS,
    PEER_HISTORY,
    PEER_TASK_TOKENS,
    PEER_TIMELINE,
    PEER_DOCKER_VOLUMES,
    PEER_MIRROR,
    PEER_HAND_OVER,
    PEER_LEAVE,
    PEER_VIEW,
    PEER_VIEW_RELAY,
    PEER_VIEW_CONTAINER,
    PEER_REQUEST_COUNT
};

/* A reference, a digest or an id. */
#define PEER_TEXT_FIELDS(X, S) X(S, 1, STR, LEN(4095), text, NULL, OPTIONAL)
FIELDS_STRUCT(peer_text, PEER_TEXT_FIELDS);

/* A worker repeats the request until it may leave the cluster, or is refused. */
#define HAND_OVER_REQUEST_FIELDS(X, S) X(S, 1, U32, ANY, waited_ms, NULL, OPTIONAL)
FIELDS_STRUCT(hand_over_request, HAND_OVER_REQUEST_FIELDS);
#define HAND_OVER_ANSWER_FIELDS(X, S)                \
    X(S, 1, STR, LEN(4095), refusal, NULL, OPTIONAL) \
    X(S, 2, BOOL, ANY, must_wait, NULL, OPTIONAL)
FIELDS_STRUCT(hand_over_answer, HAND_OVER_ANSWER_FIELDS);

/* An older node reads it as a peer_text. */
#define KEEP_REQUEST_FIELDS(X, S)                      \
    X(S, 1, STR, LEN(4095), reference, NULL, OPTIONAL) \
    X(S, 2, U64, ANY, namer, NULL, OPTIONAL) /* who vouches for the image: runtime.h */
FIELDS_STRUCT(keep_request, KEEP_REQUEST_FIELDS);

/* Opens a stream to a copy of a volume on another node. The stream carries rsync's protocol or, for
 * PEER_MIRROR, the replication traffic of a mirrored volume. */
#define VOLUME_FILES_FIELDS(X, S)             \
    X(S, 1, ID, ANY, copy_id, NULL, REQUIRED) \
    X(S, 2, U64, ANY, room, NULL, OPTIONAL) /* bytes that have to be free */
FIELDS_STRUCT(volume_files, VOLUME_FILES_FIELDS);

/* The answer is "", or why it has failed. */
#define VOLUME_SYNC_FIELDS(X, S)                                                             \
    X(S, 1, ID, ANY, copy_id, NULL, REQUIRED)                                                \
    X(S, 2, TIME, ANY, taken_at, NULL, OPTIONAL) /* the copy is complete, as of this time */ \
    X(S, 3, MAP_STR, COUNT(128), labels, NULL, OPTIONAL)                                     \
    X(S, 4, LIST_ID, COUNT(4096), set, NULL, OPTIONAL) /* copies that are complete only together */
FIELDS_STRUCT(volume_sync, VOLUME_SYNC_FIELDS);

/* The stream carries one connection to the API, after the greeting of socket_stream.h. */
#define TASK_API_REQUEST_FIELDS(X, S) X(S, 1, ID, ANY, task_id, NULL, REQUIRED)
FIELDS_STRUCT(task_api_request, TASK_API_REQUEST_FIELDS);

/* Of a task that mounts docker.sock: node/shared/object/compose_view.h. PEER_VIEW asks for its view. The other
 * two carry a connection, as PEER_TASK_API does: to a manager, and from there to the container's node. */
#define VIEW_REQUEST_FIELDS(X, S)                                                           \
    X(S, 1, ID, ANY, viewer_id, NULL, REQUIRED) /* a task */                                \
    X(S, 2, U64, ANY, applied, NULL,                                                        \
      OPTIONAL) /* of the view that it has; if that is current, none is sent */             \
    X(S, 3, ID, ANY, task_id, NULL, OPTIONAL)                                               \
    X(S, 4, U32, RANGE(0, 255), number, NULL, OPTIONAL) /* of the container in that task */ \
    X(S, 5, BOOL, ANY, is_order, NULL, OPTIONAL) /* the manager itself stops or starts that task */
FIELDS_STRUCT(view_request, VIEW_REQUEST_FIELDS);

/* The answer to PEER_TASK_TOKENS, whose request is the same. */
#define ISSUED_TOKENS_FIELDS(X, S)                                           \
    X(S, 1, MAP_STR, COUNT(64), tokens, NULL, OPTIONAL) /* by their names */ \
    X(S, 2, DURATION, RANGE(0, INT64_MAX), lifetime, NULL, OPTIONAL)         \
    X(S, 3, STR, LEN(1024), refusal, NULL, OPTIONAL) /* why there are none */
FIELDS_STRUCT(issued_tokens, ISSUED_TOKENS_FIELDS);

/* --- Asking. `request` is borrowed. Errors: ERR_TOO_LARGE, and as link_stream_open(). */

NODISCARD int peer_open(struct links *links, const struct id *node, enum peer_request kind,
                        const void *request, const struct peer_stream_ops *ops,
                        struct peer_stream *s);

/* Called once, later. `answer` is NULL on an error; it is borrowed, but its contents may be taken and
 * zeroed.  ERR_UNSUPPORTED: that node is too old */
typedef void (*peer_answered)(void *owner, const struct id *node, int err, void *answer);

/* *out, which may be NULL, is valid until `done`; peer_stream_abort() cancels the question. */
NODISCARD int peer_ask(struct links *links, const struct id *node, enum peer_request kind,
                       const void *request, peer_answered done, void *owner,
                       struct peer_stream **out);

/* --- Serving */

struct copier;
struct credential;
struct files_call;
struct grant;
struct node_report;
struct node_usage;
struct peer_call;
struct one_off_process;
struct port_question;
struct readings;
struct service_images;
struct task_api;
struct volume_needs;

/* node/daemon/maintenance/upgrade_agent.h; zeroed: there is none. */
struct peer_upgrade_agent {
    void *ctx;
    int (*serve_command)(void *ctx, const struct peer_call *call);
    int (*serve_piece)(void *ctx, const struct peer_call *call);
};

struct peer_server {
    uv_loop_t *loop;
    const char *state_dir;
    struct runtime *runtime;
    struct images *images;
    void *ctx;
    /* *out comes zeroed, and is freed after errors too. */
    int (*report)(void *ctx, struct node_report *out);
    int (*service_images)(void *ctx, struct service_images *out);                    /* the same */
    int (*ports)(void *ctx, const struct port_question *q, struct node_report *out); /* the same */
    int (*volume_needs)(void *ctx, const struct id *node, const char *name,
                        struct volume_needs *out); /* the same */
    void (*read_grant)(void *ctx,
                       const struct credential *credential, /* node/worker/peer/grants.h */
                       void (*done)(void *owner, int err, const struct grant *grant), void *owner);
    const struct node_usage *(*usage)(void *ctx);  /* borrowed; may be NULL */
    const struct readings *(*readings)(void *ctx); /* the same */
    struct copier *copier;                         /* node/worker/storage/copier.h */
    int (*serve_history)(const struct peer_call *call);
    int (*serve_tokens)(const struct peer_call *call);
    int (*serve_last_copies)(const struct peer_call *call); /* PEER_HAND_OVER */
    int (*serve_leave)(const struct peer_call *call);
    int (*serve_copy)(const struct peer_call *call);
    int (*read_points)(struct copier *c, const struct id *copy, const struct files_call *call);
    struct task_api *task_api; /* node/worker/task_api/task_api.h; NULL: none */
    int (*serve_task_api)(struct task_api *t, const struct peer_call *call);
    const struct peer_upgrade_agent *upgrade_agent; /* may be NULL */
    struct one_off_process *one_offs;               /* the list of one_off_process.h */
    size_t command_count;                           /* exec and files, with a connected client */
};

/* Answers requests. Borrows `server` and its parts until the links are closed; the runtime until the
 * commands have stopped, which closing it ensures. */
void peer_serve(struct peer_server *server, struct links *links);

/* Borrowed for the call of a handler. */
struct peer_call {
    struct peer_server *server;
    const struct id *from;
    enum peer_request kind;
    const void *request;
    struct peer_reply *reply;   /* of a row with an answer: for peer_reply(), now or later */
    struct link_stream *stream; /* of the others: for peer_stream_accept(), now */
};

/* Exactly once, unless the handler returns an error. `answer` is borrowed, and unused if err < 0. */
void peer_reply(struct peer_reply *reply, int err, const void *answer);

struct peer_row {
    const char *name;
    enum link_channel channel;
    bool is_for_managers;         /* on LOGS and EXEC the link admits no others */
    const struct fields *request; /* NULL: it has no fields */
    const struct fields *answer;
    int (*serve)(const struct peer_call *call); /* an error refuses the request */
};

extern const struct peer_row peer_rows[PEER_REQUEST_COUNT];

/* Which request a header is; *request is owned: peer_request_free(). Pure.
 *   ERR_UNSUPPORTED, ERR_MALFORMED, -ENOMEM */
NODISCARD int peer_request_decode(enum link_channel channel, struct slice header,
                                  enum peer_request *kind, void **request);
void peer_request_free(enum peer_request kind, void *request);

#endif /* NODE_WORKER_PEER_REQUESTS_H */
