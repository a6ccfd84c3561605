/* node/shared/remote/relay.h - Copies between a TLS connection and a plain socket, without blocking.
 *
 * Each direction closes separately, as `docker exec -i` needs: end of file on the plain socket is
 * TLS's close_notify, and the reverse. The relay is over when the peer closes its TCP connection. */
#ifndef NODE_SHARED_REMOTE_RELAY_H
#define NODE_SHARED_REMOTE_RELAY_H

#include <openssl/ssl.h>

#include "base/attr.h"
#include "base/pump.h"

/* The caller zeroes it, and sets and owns the first two members. */
struct relay {
    SSL *ssl; /* on a non-blocking socket, after the handshake */
    int plain;
    int tls_events, plain_events; /* of poll(2): call relay_step() again after one of them */
    bool has_sent_all;            /* to the TLS peer */
    struct pump in, out;          /* from and to the TLS peer */
};

void relay_init(struct relay *r); /* before the first step */
void relay_deinit(struct relay *r);

/* Reads at most one record in each direction.
 *   ERR_CLOSED (over), ERR_UNAVAILABLE (broken: see tls_failure()), -ENOMEM */
NODISCARD int relay_step(struct relay *r);

/* The event of poll(2) that a call of OpenSSL with this result waits for; 0: it has failed. */
int relay_awaited(const SSL *ssl, int result);

#endif /* NODE_SHARED_REMOTE_RELAY_H */
