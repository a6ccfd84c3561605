/* node/daemon/api/http/tls_listener.h - Accepts TCP connections on the loop, with or without TLS.
 *
 * The owner gets a plain socket for each. With TLS that is one end of a socket pair, and comes only
 * after the client's certificate has been verified, if it has one. The program ignores SIGPIPE. */
#ifndef NODE_DAEMON_API_HTTP_TLS_LISTENER_H
#define NODE_DAEMON_API_HTTP_TLS_LISTENER_H

#include <uv.h>

#include "base/attr.h"
#include "base/errmsg.h"

#define LISTENER_HANDSHAKES_MAX 64 /* another one replaces the oldest */
#define LISTENER_SESSIONS_MAX   256
#define LISTENER_GUESTS_MAX     128   /* further sessions, without a certificate */
#define LISTENER_WAIT_MS        10000 /* for a handshake, and for the client to close after us */

struct tcp_listener;
struct tls_peer;

struct listener_config {
    uv_loop_t *loop;
    const char *address; /* "0.0.0.0:2376"; borrowed for the call */
    const char *tls_dir; /* see tls.h; NULL: no TLS. Borrowed for the call */
    bool
        allows_guests; /* clients without a certificate; the owner closes those that it does not want */
    void *ctx;
    /* Takes `fd`, borrows the rest. `peer` is NULL without TLS. */
    void (*on_connection)(void *ctx, int fd, const char *address, const struct tls_peer *peer);
};

/*   ERR_INVALID, -ENOMEM, errors of bind(2) */
NODISCARD int listener_open(const struct listener_config *cfg, struct tcp_listener **out,
                            struct errmsg *why);

/* Closes its TLS connections too. No callback follows; the loop frees it. Accepts NULL. */
void listener_close(struct tcp_listener *l);

#endif /* NODE_DAEMON_API_HTTP_TLS_LISTENER_H */
