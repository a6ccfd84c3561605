/* node/daemon/api/http/identity.c - Finds the role of a request's client, from its connection or its
 * credential. */
#include "node/daemon/api/http/identity.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "node/daemon/api/http/server.h"
#include "node/shared/remote/credential.h"

#define BEARER "Bearer "

/* A question to the managers. It may outlive the connection. */
struct question {
    struct remote_client *client; /* held */
    struct request *request;      /* held, and waits for the answer; NULL: a renewal */
    struct credential credential;
    uint64_t version; /* of the grant that is renewed */
    mono_ns asked_at;
};

static const char *kind_text(const struct credential *c)
{
    return enum_text(&credential_kind_names, (int)c->kind);
}

static void refuse_question(struct request *r, const struct question *q, int err)
{
    char message[MESSAGE_MAX];

    if (err == ERR_NOT_FOUND)
        (void)snprintf(message, sizeof(message),
                       "this %s has no grant: the grant was revoked, has expired, or never existed",
                       kind_text(&q->credential));
    else
        (void)snprintf(message, sizeof(message),
                       "this node cannot check the grant of this %s with the managers: %s; try "
                       "again, or use another node",
                       kind_text(&q->credential), err_text(err));
    log_warn_limited("grant", "api", "refused a request from %s: %s",
                     str_or(q->client->address, "this host"), message);
    request_authorize(r, err == ERR_NOT_FOUND ? MHD_HTTP_FORBIDDEN : MHD_HTTP_SERVICE_UNAVAILABLE,
                      message);
}

static void begin_lease(struct request *r, const struct question *q, const struct grant *g)
{
    struct lease *l = &q->client->lease;

    *l = (struct lease){ .credential = q->credential,
                         .version = g->version.index,
                         .ends_at = mono_after(q->asked_at, GRANT_LEASE_NS) };
    (void)snprintf(l->name, sizeof(l->name), "%s", g->name);
    q->client->is_anonymous = false;
    r->role = g->role;
    r->grant = g->id;
    request_authorize(r, 0, NULL);
}

static void end_lease(struct remote_client *c, const char *cause)
{
    log_info("api", "closing a connection of grant %s: %s", c->lease.name, cause);
    c->lease = (struct lease){ 0 };
    remote_client_cut(c);
}

static void renew_lease(const struct question *q, int err, const struct grant *g)
{
    struct lease *l = &q->client->lease;

    if (l->version != q->version || !fields_equal(&credential_type, &l->credential, &q->credential))
        return; /* it has ended, or a later request has brought another one */
    if (err == ERR_NOT_FOUND || (err == 0 && g->version.index != l->version))
        end_lease(q->client, "the grant was revoked, or has expired");
    else if (err == 0)
        l->ends_at = MAX(l->ends_at, mono_after(q->asked_at, GRANT_LEASE_NS));
}

static void on_answer(void *owner, int err, const struct grant *g)
{
    struct question *q = owner;
    struct request *r = q->request;

    if (r == NULL) {
        renew_lease(q, err, g);
    } else {
        if (!request_is_over(r)) {
            if (err < 0)
                refuse_question(r, q, err);
            else
                begin_lease(r, q, g);
            request_resume(r);
        }
        request_release(r);
    }
    remote_client_release(q->client);
    free(q);
}

static int ask(struct api *api, struct remote_client *c, const struct credential *credential,
               struct request *r)
{
    const struct api_backend *b = &api->cfg.backend;
    struct question *q = malloc(sizeof(*q));

    if (q == NULL)
        return -ENOMEM;
    *q = (struct question){ .client = c,
                            .request = r,
                            .credential = *credential,
                            .version = c->lease.version,
                            .asked_at = clock_mono() };
    c->refs++;
    if (r != NULL)
        request_hold(r);
    if (b->find_grant == NULL)
        on_answer(q, ERR_NOT_FOUND, NULL);
    else
        b->find_grant(b->ctx, &q->credential, on_answer, q);
    return 0;
}

/* NULL: none. Other values of the header are meant for a proxy on the way. */
static const char *token_of(const struct request *r)
{
    const char *value = request_header(r, "Authorization");

    if (value == NULL || strncasecmp(value, BEARER, strlen(BEARER)) != 0)
        return NULL;
    value += strlen(BEARER) + strspn(value + strlen(BEARER), " ");
    return access_token_is_meant(value) ? value : NULL;
}

void identity_find(struct request *r)
{
    struct remote_client *c = remote_client_of(r->conn);
    struct credential shown = c->credential;
    const char *token = c->kind == CLIENT_METRICS ? NULL : token_of(r);

    if (token != NULL && c->kind != CLIENT_GUEST && c->role != ACCESS_ADMIN) {
        request_authorize(
            r, MHD_HTTP_FORBIDDEN,
            "this connection already has a role, and accepts no token; omit the token");
        return;
    }
    if (token != NULL) {
        shown.kind = CREDENTIAL_TOKEN;
        access_token_digest(token, shown.digest);
    }
    if (shown.kind != 0) {
        if (ask(r->api, c, &shown, r) < 0)
            request_authorize(r, MHD_HTTP_INTERNAL_SERVER_ERROR, err_text(-ENOMEM));
    } else if (c->role == 0) {
        request_authorize(r, MHD_HTTP_FORBIDDEN,
                          "this address needs a client certificate, or the header "
                          "`Authorization: Bearer TOKEN`");
    } else {
        c->lease = (struct lease){ 0 };
        r->role = c->role;
        request_authorize(r, 0, NULL);
    }
}

void identity_sweep(struct api *api)
{
    mono_ns now = clock_mono();

    LIST_EACH_SAFE (it, &api->remote.all) {
        struct remote_client *c = CONTAINER_OF(it, struct remote_client, link);

        if (c->lease.credential.kind == 0)
            continue;
        if (now >= c->lease.ends_at)
            end_lease(c, "the managers have not confirmed the grant in time");
        else
            IGNORE(ask(api, c, &c->lease.credential, NULL)); /* else the lease ends */
    }
}

/* For the forced command of an SSH key. There is no way back, so the answer needs no grant. */
void handle_access_assume(struct request *r)
{
    struct remote_client *c = remote_client_of(r->conn);
    struct credential key;

    if (!request_parse(r, &credential_type, &key))
        return;
    if (key.kind != CREDENTIAL_SSH_KEY) {
        reply_status(r, MHD_HTTP_BAD_REQUEST, "Kind: must be ssh-key");
    } else if (c->kind != CLIENT_LOCAL || !id_is_none(&r->grant)) {
        reply_status(r, MHD_HTTP_FORBIDDEN,
                     "a client can assume a grant only on the node's socket, and only if it has no "
                     "grant yet");
    } else {
        c->role = 0;
        c->credential = key;
        reply_empty(r, MHD_HTTP_NO_CONTENT);
    }
}
