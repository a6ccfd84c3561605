/* node/daemon/api/http/upgraded.h - Carries a process's input and output over an HTTP connection that was
 * upgraded (status 101).
 *
 * After the 101 the client sends the process's input and receives its output, framed as logs are,
 * or raw if the process has a terminal.
 *
 *     client -> fd -> conn.in -> process      reading stops while the process takes no more
 *     process -> conn.out -> fd -> client     the process is held while the client is slow
 *
 * A client that did not ask for an upgrade gets the same output as the body of a plain answer (200), as from
 * dockerd; it cannot send input. Over a WebSocket both outputs are raw, in binary messages.
 *
 * The process ends first, then what is left of its output is sent, then the connection closes.
 * A client that disconnects closes the process; the detach keys do so unless `outlives_detach`. */
#ifndef NODE_DAEMON_API_HTTP_UPGRADED_H
#define NODE_DAEMON_API_HTTP_UPGRADED_H

#include "base/collections/list.h"
#include "node/daemon/api/api.h"
#include "node/daemon/api/http/detach_keys.h"

struct request;
struct upgraded_conn;

struct upgraded {
    struct list link; /* of api->upgraded, from begin until idle */
    struct api *api;
    const struct process_ops *ops;
    void *process;              /* NULL: not begun, or ended */
    struct upgraded_conn *conn; /* NULL: no client is connected */
    struct request *plain;      /* of a client without an upgrade, instead of `conn` */
    bool listed;
    bool awaited;         /* the 101 has not been sent yet */
    bool tty;             /* raw, not framed */
    bool input;           /* the client may send input */
    bool outlives_detach; /* the detach keys do not close the process */
    bool is_websocket;
    bool is_http2; /* raw in both directions; the "process" speaks it */
    struct detach_keys keys;
    bool ended;
    bool is_cut; /* output was dropped, so `message` must make the client fail */
    int exit_code;
    char message[512];                     /* the error, until a client can read it */
    void (*on_detach)(struct upgraded *s); /* the client has typed the keys; may be NULL */
    void (*on_idle)(struct upgraded *s);   /* no process and no connection is left; the last call */
};

extern const struct process_ops upgraded_log_ops; /* of a struct runtime_logs */

/* Call upgraded_begin before the call that creates the process, whose callbacks are the two below
 * with `s` as owner, and after it upgraded_begun with the result or upgraded_not_begun. */
void upgraded_begin(struct upgraded *s, struct api *api);
void upgraded_begun(struct upgraded *s, const struct process_ops *ops, void *process);
void upgraded_not_begun(struct upgraded *s, int err, const char *why);
void upgraded_on_output(void *owner, enum stream_source source, struct slice bytes);
void upgraded_on_end(void *owner, int err, const char *message, int exit_code);

/* Whether the request opens a WebSocket, as upgraded_take() needs it with `is_websocket`. False: answered. */
bool upgraded_check_websocket(struct request *r);

/* Answers 101, or 200 without an upgrade, and then uses the connection. on_taken (may be NULL) is called once it is ready. */
void upgraded_take(struct request *r, struct upgraded *s, void (*on_taken)(struct upgraded *s));
void upgraded_lost(struct upgraded *s); /* the request ended before that */

void upgraded_sweep(struct api *api); /* closes processes whose client has disconnected */
void upgraded_close(struct api *api); /* closes all connections; before libmicrohttpd stops */

#endif /* NODE_DAEMON_API_HTTP_UPGRADED_H */
