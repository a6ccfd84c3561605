/* node/daemon/api/buildkit/connection.c - Passes bytes between an upgraded connection and gRPC, and serves POST /session. */
#include "node/daemon/api/buildkit/connection.h"

#include <stdio.h>

#include "base/err.h"
#include "node/daemon/api/http/upgraded.h"

struct connection {
    struct actor actor; /* has the name of its session */
    struct upgraded upgraded;
    struct grpc *grpc; /* NULL: closed */
    connection_serve serve;
    char key[SESSION_KEY_MAX];
    bool is_held, is_lost, has_spoken, is_claimed;
};

static void wake(void *connection)
{
    actors_wake(((struct actor *)connection)->api);
}

static void on_change(struct upgraded *u)
{
    actors_wake(u->api);
}

static void on_lost(void *connection)
{
    ((struct connection *)connection)->is_lost = true;
    wake(connection);
}

static void on_hold(void *connection, bool is_held)
{
    ((struct connection *)connection)->is_held = is_held;
    wake(connection);
}

static int on_input(void *connection, struct slice bytes)
{
    struct connection *c = connection;

    c->has_spoken = true;
    c->is_lost = c->is_lost || grpc_input(c->grpc, bytes) < 0;
    wake(c);
    return 0;
}

static void send_output(struct connection *c)
{
    struct slice bytes;

    while (c->upgraded.conn != NULL && !c->is_held && !c->is_lost) {
        c->is_lost = grpc_output(c->grpc, &bytes) < 0;
        if (c->is_lost || bytes.len == 0)
            return;
        upgraded_on_output(&c->upgraded, STREAM_STDOUT, bytes);
        wake(c); /* a call has room again */
    }
}

static void turn(struct actor *a)
{
    struct connection *c = (struct connection *)a;
    struct grpc_call *call;

    while (!c->is_lost && (call = grpc_accept(c->grpc)) != NULL)
        c->serve(a->api, call);
    send_output(c);
    if (c->serve == NULL && !c->is_claimed && actor_is_late(a))
        c->is_lost = true; /* docker 20.10 can wait for this after a refusal */
    if (c->is_lost && !c->upgraded.ended) {
        grpc_close(c->grpc);
        c->grpc = NULL;
        a->name[0] = '\0';
        upgraded_on_end(&c->upgraded, 0, "", 0);
        wake(c);
    }
    if (!c->upgraded.listed)
        actor_free(a);
}

void connection_open(struct request *r, const char *session, connection_serve serve)
{
    static const struct process_ops ops = {
        .write = on_input, .shut_input = on_lost, .hold = on_hold, .close = on_lost
    };
    struct connection *c;

    if (strcmp(str_or_empty(request_header(r, "Upgrade")), "h2c") != 0) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "header Upgrade: must be h2c");
        return;
    }
    if (request_runtime(r) == NULL)
        return;
    c = actor_new(r->api, sizeof(*c), turn, session, &r->err);
    if (c == NULL) {
        reply_error(r, ERR_UNAVAILABLE, r->err.text);
        return;
    }
    (void)snprintf(c->key, sizeof(c->key), "%s",
                   str_or_empty(request_header(r, "X-Docker-Expose-Session-Sharedkey")));
    c->serve = serve;
    c->grpc = grpc_open(serve != NULL, wake, c);
    c->is_lost = c->grpc == NULL;
    c->upgraded = (struct upgraded){ .is_http2 = true, .input = true, .on_idle = on_change };
    upgraded_begin(&c->upgraded, r->api);
    upgraded_begun(&c->upgraded, &ops, c);
    upgraded_take(r, &c->upgraded, on_change);
}

void handle_session(struct request *r)
{
    const char *id = request_header(r, "X-Docker-Expose-Session-Uuid");

    if (str_is_empty(id) || actor_find(r->api, turn, id) != NULL)
        reply_status(r, MHD_HTTP_BAD_REQUEST,
                     "header X-Docker-Expose-Session-Uuid: must be an ID that is not in use");
    else
        connection_open(r, id, NULL);
}

const char *session_claim(const struct api *api, const char *session)
{
    struct connection *c = actor_find(api, turn, session);

    if (c == NULL || !c->has_spoken)
        return NULL;
    c->is_claimed = true;
    return c->key;
}

struct grpc_call *session_call(const struct api *api, const char *session, const char *method,
                               const struct grpc_header *headers)
{
    const struct connection *c = actor_find(api, turn, session);

    return c != NULL && !c->is_lost ? grpc_start(c->grpc, method, headers) : NULL;
}
