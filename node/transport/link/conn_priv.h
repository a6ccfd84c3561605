/* node/transport/link/conn_priv.h - Declares how the files of a connection between nodes write bytes to its
 * socket. Private to conn*.c. */
#ifndef NODE_TRANSPORT_LINK_CONN_PRIV_H
#define NODE_TRANSPORT_LINK_CONN_PRIV_H

#include "node/transport/link/conn.h"

/* Gives bytes to the kernel; what it does not take now goes when it can.
 *   ERR_FULL (something is on its way already), -ENOMEM, errno of write */
NODISCARD int conn_write(struct conn *c, struct slice bytes);

#endif /* NODE_TRANSPORT_LINK_CONN_PRIV_H */
