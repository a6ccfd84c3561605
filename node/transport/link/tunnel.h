/* node/transport/link/tunnel.h - Carries a connection between two nodes through a third one, the relay, in
 * streams on LINK_RELAY.
 *
 *     conn -- tunnel ==link== tunnel -- tunnel ==link== tunnel -- conn
 *        dialler                   relay                  responder
 *
 * The connection has its own handshake and keys, so the relay sees only records. Callbacks of streams
 * come in the middle of another connection's work; they only take note, and tunnels_pump() acts. */
#ifndef NODE_TRANSPORT_LINK_TUNNEL_H
#define NODE_TRANSPORT_LINK_TUNNEL_H

#include "node/transport/link/link.h"

struct conn;
struct peer;
struct tunnel;

/* Starts a connection to `to` through `relay`.  ERR_FULL, -ENOMEM */
NODISCARD int tunnel_dial(struct peer *relay, const struct id *to, struct conn **out);

/* Inside on_stream: the stream becomes an incoming connection, or is joined to a new one towards `to`.
 * ERR_FULL, -ENOMEM */
NODISCARD int tunnel_accept(struct peer *relay, struct link_stream *stream);
NODISCARD int tunnel_forward(const struct peer *from, struct link_stream *stream, struct peer *to);

/* For the connection. Takes all bytes or none.  ERR_FULL (conn_on_room() follows), -EPIPE, -ENOMEM */
NODISCARD int tunnel_write(struct tunnel *t, struct slice bytes);
void tunnel_release(struct tunnel *t); /* the connection is closed */

void tunnels_pump(struct links *l);
void tunnels_free(struct links *l); /* no stream and no connection is left */

#endif /* NODE_TRANSPORT_LINK_TUNNEL_H */
