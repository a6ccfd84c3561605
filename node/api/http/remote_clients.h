/* node/api/http/remote_clients.h - Clients on the API's TCP addresses, and what they may ask.
 *
 * A client with a certificate may do everything. One on the metrics address is anonymous, and may
 * only read /metrics and /health. Together they cannot use up the connections of the socket. */
#ifndef NODE_API_HTTP_REMOTE_CLIENTS_H
#define NODE_API_HTTP_REMOTE_CLIENTS_H

#include <microhttpd.h>
#include <stdbool.h>

#include "base/collections/list.h"
#include "base/fault.h"
#include "node/object/role.h"

#define ANONYMOUS_CLIENTS_MAX 32 /* another one replaces the oldest */

struct api;
struct route;
struct tcp_listener;

struct remote_client {
    struct list link;
    int fd;
    bool is_anonymous;
    bool is_replaced; /* its connection is closing */
    char address[80];
    char user[288]; /* for the audit log: "cert:/CN=alice" */
    enum access_role role;
};

struct remote_clients {
    struct tcp_listener *tls, *metrics; /* NULL: not configured */
    struct list all;                    /* oldest first */
};

NODISCARD int remote_clients_listen(struct api *api, struct fault *why);
void remote_clients_close(struct api *api); /* after libmicrohttpd has stopped */

/* Borrowed while the connection is open. NULL: a client of the unix socket. */
const struct remote_client *remote_client_of(struct MHD_Connection *conn);
bool route_is_public(const struct route *route); /* accepts NULL */

/* For MHD_OPTION_NOTIFY_CONNECTION; `cls` is the API. */
void remote_clients_notify(void *cls, struct MHD_Connection *conn, void **context,
                           enum MHD_ConnectionNotificationCode code);

#endif /* NODE_API_HTTP_REMOTE_CLIENTS_H */
