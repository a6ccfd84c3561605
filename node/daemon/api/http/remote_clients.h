/* node/daemon/api/http/remote_clients.h - Keeps track of the API's connections, and of what is known about
 * their clients.
 *
 * Those of TCP addresses together cannot use up the connections of the socket, and anonymous ones
 * displace only each other. What a client may do: identity.h. */
#ifndef NODE_DAEMON_API_HTTP_REMOTE_CLIENTS_H
#define NODE_DAEMON_API_HTTP_REMOTE_CLIENTS_H

#include <microhttpd.h>

#include "base/collections/list.h"
#include "base/errmsg.h"
#include "node/shared/object/grant.h"

#define ANONYMOUS_CLIENTS_MAX 32 /* of each kind; another one replaces the oldest */

struct api;
struct route;
struct tcp_listener;

enum client_kind {
    CLIENT_LOCAL,   /* of the node's socket */
    CLIENT_NAMED,   /* with a certificate, or of api_serve() */
    CLIENT_GUEST,   /* over TLS without a certificate: it needs a token */
    CLIENT_METRICS, /* may only read /metrics and /health */
};

/* The grant of a connection's latest request. */
struct lease {
    struct credential credential; /* of kind 0: it needed none */
    uint64_t version;
    char name[OBJECT_NAME_LEN_MAX + 1];
    mono_ns ends_at;
};

struct remote_client {
    struct list link;
    unsigned refs;
    int fd; /* -1: it has gone */
    enum client_kind kind;
    bool is_anonymous;            /* it has proved nothing yet */
    bool is_replaced;             /* its connection is closing */
    char address[80];             /* "" for CLIENT_LOCAL */
    char user[288];               /* for the audit log: "cert:/CN=alice" */
    enum access_role role;        /* without a grant; 0: it needs one */
    struct credential credential; /* that the connection has shown; of kind 0: none */
    struct lease lease;
    struct id viewer, container; /* as in struct task_client */
    bool is_order;               /* the same */
};

struct remote_clients {
    struct tcp_listener *tls, *metrics; /* NULL: not configured */
    struct list all;                    /* oldest first */
};

NODISCARD int remote_clients_listen(struct api *api, struct errmsg *why);
void remote_clients_close(struct api *api); /* after libmicrohttpd has stopped */

/* Borrowed while the connection is open. NULL: there was no memory for it, so it is not served. */
struct remote_client *remote_client_of(struct MHD_Connection *conn);
void remote_client_cut(struct remote_client *c); /* ends its connection, and what runs over it */
void remote_client_release(struct remote_client *c);
bool route_is_public(const struct route *route); /* accepts NULL */

/* For MHD_OPTION_NOTIFY_CONNECTION; `cls` is the API. */
void remote_clients_notify(void *cls, struct MHD_Connection *conn, void **context,
                           enum MHD_ConnectionNotificationCode code);

#endif /* NODE_DAEMON_API_HTTP_REMOTE_CLIENTS_H */
