/* node/daemon/api/http/remote_clients.c - Tracks the API's connections and their clients, and limits their
 * number. */
#include "node/daemon/api/http/remote_clients.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/http/tls_listener.h"
#include "node/shared/object/api_access.h"
#include "node/shared/remote/tls.h"

static_assert(LISTENER_SESSIONS_MAX + LISTENER_GUESTS_MAX + 2 * ANONYMOUS_CLIENTS_MAX <
                  STREAMS_LIMIT_MIN,
              "the socket stays usable");

static struct remote_client *find(struct api *api, int fd)
{
    LIST_EACH_SAFE (it, &api->remote.all) {
        struct remote_client *c = CONTAINER_OF(it, struct remote_client, link);

        if (c->fd == fd)
            return c;
    }
    return NULL;
}

void remote_client_release(struct remote_client *c)
{
    if (--c->refs == 0)
        free(c);
}

static void forget(struct remote_client *c)
{
    if (c == NULL)
        return;
    list_remove(&c->link);
    c->fd = -1;
    c->lease = (struct lease){ 0 };
    remote_client_release(c);
}

/* NULL: no memory. */
static struct remote_client *remember(struct api *api, int fd, const struct remote_client *like)
{
    struct remote_client *c = malloc(sizeof(*c));

    if (c == NULL)
        return NULL;
    *c = *like;
    c->refs = 1;
    c->fd = fd;
    list_push_back(&api->remote.all, &c->link);
    return c;
}

void remote_client_cut(struct remote_client *c)
{
    (void)shutdown(c->fd, SHUT_RDWR); /* fails if the client has gone already */
}

/* False: too many replaced connections still wait for their request to finish. */
static bool make_anonymous_room(struct api *api, enum client_kind kind)
{
    struct remote_client *oldest = NULL;
    size_t open = 0, replaced = 0;

    LIST_EACH_SAFE (it, &api->remote.all) {
        struct remote_client *c = CONTAINER_OF(it, struct remote_client, link);

        if (c->kind != kind)
            continue;
        replaced += c->is_replaced;
        if (c->is_anonymous && !c->is_replaced && open++ == 0)
            oldest = c;
    }
    if (replaced >= ANONYMOUS_CLIENTS_MAX)
        return false;
    if (oldest != NULL && open >= ANONYMOUS_CLIENTS_MAX) {
        oldest->is_replaced = true;
        remote_client_cut(oldest);
    }
    return true;
}

/* Takes `fd`; copies `like`. */
static int add_client(struct api *api, int fd, const struct remote_client *like)
{
    struct sockaddr_storage peer;
    socklen_t len = sizeof(peer);
    int rc = 0;

    forget(find(api, fd)); /* of a connection that libmicrohttpd dropped before it started */
    if (api->closing || getpeername(fd, (struct sockaddr *)&peer, &len) < 0)
        rc = ERR_CLOSED;
    else if (remember(api, fd, like) == NULL)
        rc = -ENOMEM;
    if (rc < 0) {
        (void)close(fd); /* nothing was written */
        return rc;
    }
    if (MHD_add_connection(api->daemon, fd, (struct sockaddr *)&peer, len) != MHD_YES) {
        forget(find(api, fd)); /* it has closed the socket, and may have notified */
        rc = ERR_CLOSED;
    }
    api_kick(api);
    return rc;
}

static int serve_named(struct api *api, int fd, enum access_role role, const struct task_client *as)
{
    struct remote_client c = { .kind = CLIENT_NAMED,
                               .role = role,
                               .viewer = as->viewer,
                               .container = as->container,
                               .is_order = as->is_order };

    (void)snprintf(c.user, sizeof(c.user), "%s", as->user);
    (void)snprintf(c.address, sizeof(c.address), "%s", as->from);
    return add_client(api, fd, &c);
}

int api_serve(struct api *api, int fd, enum access_role role, const char *user, const char *from)
{
    return serve_named(api, fd, role, &(struct task_client){ .user = user, .from = from });
}

int api_serve_task(struct api *api, int fd, const struct task_client *client)
{
    const bool discovers = id_is_none(&client->viewer) && id_is_none(&client->container);

    return serve_named(api, fd, discovers ? ACCESS_DISCOVER : ACCESS_ADMIN, client);
}

static struct remote_client client_of_peer(const struct tls_peer *peer)
{
    struct remote_client c = { .kind = CLIENT_NAMED };

    if (peer == NULL)
        return (struct remote_client){ .kind = CLIENT_METRICS,
                                       .is_anonymous = true,
                                       .role = ACCESS_READ };
    if (!peer->has_certificate)
        return (struct remote_client){ .kind = CLIENT_GUEST, .is_anonymous = true };
    (void)snprintf(c.user, sizeof(c.user), "cert:%s", peer->subject);
    if (peer->needs_grant) {
        c.credential.kind = CREDENTIAL_CERTIFICATE;
        memcpy(c.credential.digest, peer->digest, sizeof(c.credential.digest));
    } else {
        c.role = ACCESS_ADMIN;
    }
    return c;
}

static void on_connection(void *ctx, int fd, const char *address, const struct tls_peer *peer)
{
    struct remote_client c = client_of_peer(peer);

    if (c.is_anonymous && !make_anonymous_room(ctx, c.kind)) {
        (void)close(fd); /* nothing was written */
        return;
    }
    (void)snprintf(c.address, sizeof(c.address), "%s", address);
    IGNORE(add_client(ctx, fd, &c)); /* the client sees its connection end */
}

void remote_clients_notify(void *cls, struct MHD_Connection *conn, void **context,
                           enum MHD_ConnectionNotificationCode code)
{
    static const struct remote_client local = { .kind = CLIENT_LOCAL, .role = ACCESS_ADMIN };
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(conn, MHD_CONNECTION_INFO_CONNECTION_FD);

    CHECK(info != NULL);
    if (code != MHD_CONNECTION_NOTIFY_STARTED) {
        forget(*context);
        return;
    }
    *context = find(cls, info->connect_fd);
    if (*context == NULL) /* libmicrohttpd has accepted it itself */
        *context = remember(cls, info->connect_fd, &local);
}

struct remote_client *remote_client_of(struct MHD_Connection *conn)
{
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(conn, MHD_CONNECTION_INFO_SOCKET_CONTEXT);

    CHECK(info != NULL);
    return info->socket_context;
}

bool route_is_public(const struct route *route)
{
    return route != NULL && (route->flags & ROUTE_PUBLIC) != 0;
}

static int listen_at(struct api *api, const char *address, const char *tls_dir,
                     struct tcp_listener **out, struct errmsg *why)
{
    const struct listener_config cfg = { .loop = api->cfg.loop,
                                         .address = address,
                                         .tls_dir = tls_dir,
                                         .allows_guests = api->cfg.tls_allows_tokens,
                                         .ctx = api,
                                         .on_connection = on_connection };

    return address == NULL ? 0 : listener_open(&cfg, out, why);
}

int remote_clients_listen(struct api *api, struct errmsg *why)
{
    int rc = listen_at(api, api->cfg.tls_listen, api->cfg.tls_dir, &api->remote.tls, why);

    if (rc < 0)
        return errmsg_prefix(why, rc, "--tls-listen");
    rc = listen_at(api, api->cfg.metrics_listen, NULL, &api->remote.metrics, why);
    return rc < 0 ? errmsg_prefix(why, rc, "--metrics-listen") : 0;
}

void remote_clients_close(struct api *api)
{
    listener_close(api->remote.tls);
    listener_close(api->remote.metrics);
    LIST_EACH_SAFE (it, &api->remote.all)
        forget(CONTAINER_OF(it, struct remote_client, link));
}
