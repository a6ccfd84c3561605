/* node/transport/link/hello.h - Authenticates the node at the other end of a connection, by checking what it
 * sends in the handshake. Pure.
 *
 *     dialler                                     responder
 *        | -- message 1: offer (versions) -----------> |  offer_check
 *        |    hello_check or        <-- message 2: --- |
 *        |    hello_check_as_joiner      hello         |
 *        | -- message 3: hello ----------------------> |  hello_check
 *
 * A certificate counts only together with the Noise handshake that proves its static key. */
#ifndef NODE_TRANSPORT_LINK_HELLO_H
#define NODE_TRANSPORT_LINK_HELLO_H

#include "base/attr.h"
#include "base/buf.h"
#include "base/slice.h"
#include "node/shared/identity/identity.h"
#include "node/shared/identity/token.h"
#include "node/transport/link/msg.h"

NODISCARD int offer_encode(struct buf *out);

/*   ERR_UNSUPPORTED (no version in common), ERR_MALFORMED */
NODISCARD int offer_check(struct slice payload);

/* Our own hello: without the certificate when we join. */
NODISCARD int hello_encode(const struct identity *identity, enum link_purpose purpose,
                           struct buf *out);

/* The form only. The result is owned: fields_deinit(&link_hello_type, out).  ERR_MALFORMED,
 * ERR_UNSUPPORTED (version) */
NODISCARD int hello_decode(struct slice payload, struct link_hello *out);

/* Whether the hello fits its purpose and its certificate is valid: the certificate must name
 * `static_key`, which the handshake proved, and pass cert_check() with our roots or those that they
 * have signed. ERR_MALFORMED (no certificate, or one too many), ERR_UNAUTHENTICATED,
 * ERR_WRONG_CLUSTER, ERR_EXPIRED */
NODISCARD int hello_check(const struct link_hello *h, const uint8_t static_key[CLUSTER_KEY_LEN],
                          const struct trust *trust, wall_ns now);

/* The same for a node that only has a join token. *trust gets the roots to trust from now on: the
 * token's root and those that follow from it. ERR_WRONG_CLUSTER (none of its roots is the token's),
 * ERR_FORBIDDEN (not a manager), as above */
NODISCARD int hello_check_as_joiner(const struct link_hello *h,
                                    const uint8_t static_key[CLUSTER_KEY_LEN],
                                    const struct join_token *token, wall_ns now,
                                    struct trust *trust);

#endif /* NODE_TRANSPORT_LINK_HELLO_H */
