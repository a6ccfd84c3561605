/* node/daemon/api/buildkit/grpc.h - Speaks gRPC on one connection, as its server or as its client. It does no I/O.
 *
 * The owner of a call is not called back: it looks at the call after input and output. A call stays
 * valid until grpc_finish() or grpc_drop(), also beyond its connection. */
#ifndef NODE_DAEMON_API_BUILDKIT_GRPC_H
#define NODE_DAEMON_API_BUILDKIT_GRPC_H

#include "base/collections/list.h"
#include "base/errmsg.h"
#include "base/fields/fields.h"
#include "node/daemon/api/buildkit/message.h"

#define GRPC_CALLS_MAX    1024      /* of one client at once; each target of a bake has three */
#define GRPC_WINDOW       (1 * MIB) /* what a peer may send on a call whose messages are not consumed */
#define GRPC_HEADERS_MAX  (1 * MIB)   /* that are sent; they hold the patterns of .dockerignore */
#define GRPC_BACKLOG_HIGH (256 * KIB) /* senders that can wait do so above it */
#define GRPC_BACKLOG_MAX  (128 * MIB)
#define GRPC_NAME_MAX     128

struct grpc;

struct grpc_call {
    char method[GRPC_NAME_MAX], build_id[GRPC_NAME_MAX]; /* of a call that is served */
    bool is_over;                                        /* messages may be left to consume */
    int err; /* once it is over.  ERR_CLOSED, ERR_NOT_FOUND, ERR_UNSUPPORTED, -EREMOTEIO, .. */
    struct errmsg why;

    /* private */
    struct list link;
    struct grpc *grpc; /* NULL: its stream is closed */
    int32_t id;
    struct buf in, out;
    size_t whole_len, unconfirmed_len; /* of `in` */
    size_t sent_len;                   /* of `out` */
    bool is_owned, is_accepted, is_shut, has_status;
};

struct grpc_header { /* is sent once for each value; a list ends with a name that is NULL */
    const char *name;
    struct str_list values;
};
#define GRPC_HEADER(name, value)            \
    {                                       \
        name,                               \
        {                                   \
            (char *[]){ unconst(value) }, 1 \
        }                                   \
    }

/* `wake` says that there may be output. NULL: no memory */
struct grpc *grpc_open(bool is_server, void (*wake)(void *ctx), void *ctx);
void grpc_close(struct grpc *g); /* accepts NULL */
/* After an error of these two, close it. *out is borrowed until the next call; empty: there is no more. */
NODISCARD int grpc_input(struct grpc *g, struct slice bytes);
NODISCARD int grpc_output(struct grpc *g, struct slice *out);

/* A server's next call whose first message has come, or NULL. */
struct grpc_call *grpc_accept(struct grpc *g);
/* Ends *call after what was sent, and sets it to NULL, which it may be already. -ENOSYS: no such method */
void grpc_finish(struct grpc_call **call, int err, const char *why);
void grpc_answer(struct grpc_call **call, const void *message); /* sends and finishes */

/* A client's call. `headers` may be NULL. NULL: no memory */
struct grpc_call *grpc_start(struct grpc *g, const char *method, const struct grpc_header *headers);
void grpc_shut(struct grpc_call *c);     /* no message follows */
void grpc_drop(struct grpc_call **call); /* cancels it; otherwise as grpc_finish() */

/* These copy. A failure ends the call. */
void grpc_send(struct grpc_call *c, const void *message);
void grpc_send_frames(struct grpc_call *c, struct slice frames);
bool grpc_is_backed_up(const struct grpc_call *c);

/* The whole messages that have come, and the first of them; borrowed until input or grpc_consume(). */
struct slice grpc_frames(const struct grpc_call *c);
struct slice grpc_message(const struct grpc_call *c);
void grpc_consume(struct grpc_call *c, size_t frames_len);

#endif /* NODE_DAEMON_API_BUILDKIT_GRPC_H */
