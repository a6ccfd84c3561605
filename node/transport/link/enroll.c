/* node/transport/link/enroll.c - Asks a manager for a certificate, to join a cluster or to renew one. This is
 * the client's side of enrolment, and has these states:
 *
 *     RESOLVING -> CONNECTING (conn.c: TCP, handshake) -> ASKING -> done
 *         ^              |                                       |
 *         +-- next address: unreachable ----------------- refused: done
 *
 * Another address is tried until a manager answers the request. A refusal is an answer. If a
 * manager was busy, or a request got no answer, all addresses are tried again after a pause: the node
 * may have been added, and giving up would leave it in the cluster without a machine. The token's
 * secret leaves this process only after the responder has shown a manager's certificate under the
 * root that the token names. */
#include "node/transport/link/enroll.h"
#include "base/sys/clock.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>
#include <uv.h>

#include "base/err.h"
#include "node/transport/link/address.h"
#include "node/transport/link/conn.h"
#include "node/transport/link/hello.h"

#define ADDRESSES_MAX 16
#define PAUSE_MIN_MS  500
#define PAUSE_MAX_MS  3000
#define ADDRESS_LEN   280 /* host names are longer than addresses */

enum enroll_state { ENROLL_RESOLVING, ENROLL_CONNECTING, ENROLL_ASKING, ENROLL_DONE };

struct enroll {
    uv_loop_t *loop;
    enum enroll_state state;
    enum enroll_kind kind;
    char addresses[ADDRESSES_MAX][ADDRESS_LEN];
    size_t address_count, next_address;
    mono_ns give_up_at;
    bool has_met_manager;
    bool may_have_joined; /* an earlier request has no known outcome */
    bool was_busy;        /* a manager, since the first address was tried last */
    struct identity identity;
    struct join_token token;
    struct buf description;
    uint32_t availability;
    uint8_t labels[ENROLL_LABELS_LEN_MAX];
    size_t labels_len;

    uv_getaddrinfo_t resolve;
    bool is_resolving;
    uv_timer_t timer; /* result and memory go from here, never from inside enroll_start() */
    struct conn_shared shared;
    struct conn *conn;
    uint64_t rekey_count;
    bool is_request_due;
    struct trust trust; /* what the responder's certificate was checked against */

    int status;
    char why[ENROLL_WHY_LEN_MAX + ADDRESS_LEN];
    bool is_explained; /* `why` has more than the code of the present address's failure */
    char local_address[LINK_ADDRESS_LEN], manager_reached[LINK_ADDRESS_LEN];
    struct id manager;
    struct enroll_answer answer; /* counts when status is 0 */
    void (*done)(void *ctx, const struct enroll_result *result);
    void *ctx;
};

static void try_next(struct enroll *e);

static void on_start(uv_timer_t *timer)
{
    try_next(timer->data);
}

/* --- The end --- */

static void on_timer_closed(uv_handle_t *handle)
{
    struct enroll *e = handle->data;

    fields_deinit(&enroll_answer_type, &e->answer);
    buf_deinit(&e->description);
    identity_deinit(&e->identity);
    sodium_memzero(&e->token, sizeof(e->token));
    free(e->shared.scratch);
    free(e);
}

static void fill_grant(const struct enroll_answer *a, struct enroll_grant *g)
{
    memset(g, 0, sizeof(*g));
    g->cert = a->cert;
    trust_from_roots(&a->roots, &a->cert.cluster, &g->trust);
    g->gossip_keys = bytes_slice(&a->gossip_keys);
    g->data_port = a->data_port;
    g->availability = a->availability;
    g->has_labels = a->has_labels;
    g->manager_count = MIN(a->managers.count, ENROLL_MANAGERS_MAX);
    for (size_t i = 0; i < g->manager_count; i++) {
        g->managers[i].node = a->managers.items[i].node;
        (void)snprintf(g->managers[i].address, LINK_ADDRESS_LEN, "%s",
                       a->managers.items[i].address); /* the table bounds it */
    }
}

static void deliver(struct enroll *e)
{
    struct enroll_grant grant;
    const struct enroll_result result = {
        .status = e->status,
        .why = e->status == 0 ? "" : e->why,
        .grant = e->status == 0 ? &grant : NULL,
        .local_address = e->local_address,
        .manager_reached = e->manager_reached,
        .manager = e->manager,
    };

    if (e->status == 0)
        fill_grant(&e->answer, &grant);
    e->done(e->ctx, &result);
}

/* From the timer alone, once nothing else can call back. */
static void on_finished(uv_timer_t *timer)
{
    struct enroll *e = timer->data;

    if (e->is_resolving || e->shared.conn_count > 0)
        return; /* its end comes back here */
    deliver(e);
    uv_close((uv_handle_t *)&e->timer, on_timer_closed);
}

static void finish_soon(struct enroll *e)
{
    (void)uv_timer_start(&e->timer, on_finished, 0, 0); /* fails only without a callback */
}

static void finish(struct enroll *e, int status)
{
    if (e->state == ENROLL_DONE)
        return;
    e->state = ENROLL_DONE;
    e->status = status;
    if (e->is_resolving)
        (void)uv_cancel((uv_req_t *)&e->resolve); /* too late is as good */
    if (e->conn != NULL)
        conn_end(e->conn, ERR_CLOSED);
    e->conn = NULL;
    finish_soon(e);
}

PRINTF_LIKE(2, 3)
static void explain(struct enroll *e, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    (void)vsnprintf(e->why, sizeof(e->why), format, args); /* cut if need be */
    va_end(args);
}

/* A certificate that is out of date usually means that one of the two clocks is wrong. */
static void explain_expiry(struct enroll *e, const struct cert *c)
{
    const char *address = e->addresses[e->next_address];
    wall_ns now = clock_wall();

    if (now < c->not_before)
        explain(e,
                "%s: this machine's clock is at least %lld min behind the cluster's; set the clock "
                "and try again",
                address, (long long)((c->not_before - now) / (60 * (wall_ns)NS_PER_S)) + 1);
    else
        explain(e,
                "%s: the manager's certificate expired %lld min ago, or this machine's clock is "
                "ahead; check the clocks of both",
                address, (long long)((now - c->not_after) / (60 * (wall_ns)NS_PER_S)) + 1);
    e->is_explained = true;
}

/* This address led to nothing; the next may. */
static void address_failed(struct enroll *e, int reason)
{
    if (e->state == ENROLL_DONE)
        return;
    if (!e->is_explained)
        explain(e, "%s: %s", e->addresses[e->next_address], err_text(reason));
    e->is_explained = false;
    e->status = reason;
    if (e->next_address + 1 < e->address_count) {
        e->next_address++;
        try_next(e);
    } else if ((e->was_busy || e->may_have_joined) && uv_hrtime() < e->give_up_at) {
        e->next_address = 0;
        e->was_busy = false;
        (void)uv_timer_start(&e->timer, on_start, /* fails only without a callback */
                             PAUSE_MIN_MS + randombytes_uniform(PAUSE_MAX_MS - PAUSE_MIN_MS), 0);
    } else {
        finish(e, reason);
    }
}

/* --- The conversation --- */

static int check_hello(struct enroll *e, struct conn *c, const struct link_hello *hello)
{
    if (e->kind == ENROLL_JOIN)
        return hello_check_as_joiner(hello, c->static_key, &e->token, clock_wall(), &e->trust);
    e->trust = e->identity.trust;
    if (hello->purpose != LINK_PURPOSE_MEMBER)
        return ERR_MALFORMED;
    return hello_check(hello, c->static_key, &e->trust, clock_wall());
}

static int on_hello(void *ctx, struct conn *c, const struct link_hello *hello)
{
    struct enroll *e = ctx;
    int rc = check_hello(e, c, hello);

    e->has_met_manager = e->has_met_manager || rc == 0;
    if (rc == 0 && hello->cert != NULL) {
        e->manager = hello->cert->node;
        memcpy(e->manager_reached, c->address_text, LINK_ADDRESS_LEN);
    }
    if (rc == ERR_EXPIRED)
        explain_expiry(e, hello->cert);
    if (rc == ERR_WRONG_CLUSTER && e->kind == ENROLL_JOIN) {
        explain(e,
                "%s: %s: the remote CA does not match fingerprint in the token; `shoal token` on "
                "that manager prints the right token",
                e->addresses[e->next_address], err_text(rc));
        e->is_explained = true;
    }
    return rc;
}

static void on_open(void *ctx, struct conn *c)
{
    struct enroll *e = ctx;
    struct sockaddr_storage local;
    int len = sizeof(local);

    if (uv_tcp_getsockname(&c->tcp, (struct sockaddr *)&local, &len) == 0)
        address_format_host((const struct sockaddr *)&local, e->local_address);
    e->state = ENROLL_ASKING;
    e->is_request_due = true;
    conn_set_deadline(c, mono_after(uv_hrtime(), ENROLL_ANSWER_NS));
}

static size_t next_frame(void *ctx, struct conn *c, uint8_t *out)
{
    struct enroll *e = ctx;
    struct enroll_request r = { .availability = e->availability,
                                .labels = { .ptr = e->labels, .len = e->labels_len } };
    struct errmsg err;
    struct buf body;
    size_t len = 0;

    if (!e->is_request_due)
        return 0;
    e->is_request_due = false;
    if (e->kind == ENROLL_JOIN)
        memcpy(r.secret, e->token.secret, TOKEN_SECRET_LEN);
    memcpy(r.identity_key, e->identity.keys.identity_key, CLUSTER_KEY_LEN);
    node_keys_sign(&e->identity.keys, ENROLL_DOMAIN, conn_handshake_hash(c), r.signature);
    r.description.ptr = e->description.ptr; /* lent for the encoding */
    r.description.len = e->description.len;
    buf_init(&body, FRAME_BODY_LEN_MAX);
    if (buf_reserve(&body, FRAME_BODY_LEN_MAX) == 0 &&
        fields_encode(&enroll_request_type, &r, &body, &err) == 0)
        len = frame_encode(&(struct frame){ .type = FRAME_ENROLL, .body = buf_slice(&body) }, out);
    else
        conn_set_deadline(c, 0); /* out of memory */
    buf_wipe(&body);
    sodium_memzero(&r, sizeof(r));
    return len;
}

/* The certificate must be for our keys and signed by a root that we trust. */
static int check_grant(const struct enroll *e, const struct enroll_answer *a)
{
    struct trust shown, trusted = e->trust;

    if (memcmp(a->cert.identity_key, e->identity.keys.identity_key, CLUSTER_KEY_LEN) != 0 ||
        memcmp(a->cert.static_key, e->identity.keys.static_key, CLUSTER_KEY_LEN) != 0)
        return ERR_MALFORMED;
    trust_from_roots(&a->roots, &a->cert.cluster, &shown);
    if (!trust_has_root(&shown, a->cert.issuer))
        return ERR_MALFORMED;
    trust_follow(&trusted, &shown);
    return cert_check(&a->cert, &trusted, clock_wall(), 0);
}

static int receive_grant(struct enroll *e, struct slice body)
{
    struct errmsg err;
    int rc = fields_decode(&enroll_answer_type, body, &e->answer, &err);

    if (rc < 0)
        return rc;
    rc = check_grant(e, &e->answer);
    if (rc == ERR_EXPIRED)
        explain_expiry(e, &e->answer.cert);
    if (rc < 0) {
        fields_deinit(&enroll_answer_type, &e->answer);
        return rc;
    }
    finish(e, 0);
    return 0;
}

static int receive_refusal(struct enroll *e, struct slice body)
{
    struct enroll_refusal r;
    struct errmsg err;
    int rc = fields_decode(&enroll_refusal_type, body, &r, &err);

    if (rc < 0)
        return rc;
    explain(e, "%s: %s", e->addresses[e->next_address], str_or(r.why, err_text(r.code)));
    if (r.code == ENROLL_TRY_AGAIN || (r.code == ERR_UNAVAILABLE && e->may_have_joined)) {
        e->was_busy = e->is_explained = true;
        rc = ERR_UNAVAILABLE; /* ends the connection */
    } else {
        finish(e, r.code < 0 ? r.code : ERR_MALFORMED);
    }
    fields_deinit(&enroll_refusal_type, &r);
    return rc;
}

static int on_frame(void *ctx, UNUSED struct conn *c, const struct frame *f)
{
    struct enroll *e = ctx;

    if (f->type == FRAME_GRANT)
        return receive_grant(e, f->body);
    return f->type == FRAME_REFUSE ? receive_refusal(e, f->body) : ERR_MALFORMED;
}

static int on_tick(UNUSED void *ctx, UNUSED struct conn *c, UNUSED mono_ns now)
{
    return 0; /* its deadline is enough */
}

/* Before the request, ERR_FULL means too many wrong tokens. An address that has never shown a
 * manager's certificate is more likely mistyped than busy. */
static bool is_overload(const struct enroll *e, const struct conn *c, int reason)
{
    if (c->is_told)
        return reason == ERR_FULL && e->state == ENROLL_ASKING;
    return e->has_met_manager && (reason == ERR_TIMEOUT || reason == ERR_CLOSED ||
                                  reason == -ECONNRESET || reason == -EPIPE);
}

/* A connection that is lost after the request leaves open whether the node has joined. Asking
 * another manager is harmless, because the keys are the same.
 */
static void on_down(void *ctx, struct conn *c, int reason)
{
    struct enroll *e = ctx;

    e->was_busy = e->was_busy || is_overload(e, c, reason);
    e->may_have_joined = e->may_have_joined || e->state == ENROLL_ASKING;
    e->conn = NULL;
    address_failed(e, reason);
}

static void on_released(void *ctx, UNUSED struct conn *c)
{
    struct enroll *e = ctx;

    if (e->state == ENROLL_DONE && e->shared.conn_count == 0)
        finish_soon(e);
}

static const struct conn_events conn_events = {
    .on_hello = on_hello,
    .on_open = on_open,
    .on_frame = on_frame,
    .next_frame = next_frame,
    .on_tick = on_tick,
    .on_down = on_down,
    .on_released = on_released,
};

/* --- Getting there --- */

static void connect_to(struct enroll *e, const struct sockaddr *address)
{
    enum link_purpose purpose = e->kind == ENROLL_JOIN ? LINK_PURPOSE_JOIN : LINK_PURPOSE_RENEW;
    int rc = conn_dial(&e->shared, address, purpose, &e->conn);

    e->state = ENROLL_CONNECTING;
    if (rc < 0)
        address_failed(e, rc);
}

static void on_resolved(uv_getaddrinfo_t *req, int status, struct addrinfo *found)
{
    struct enroll *e = CONTAINER_OF(req, struct enroll, resolve);

    e->is_resolving = false;
    if (e->state == ENROLL_DONE)
        finish_soon(e);
    else if (status < 0)
        address_failed(e, status);
    else
        connect_to(e, found->ai_addr);
    uv_freeaddrinfo(found);
}

static int start_resolving(struct enroll *e, const char *address)
{
    const struct addrinfo hints = { .ai_socktype = SOCK_STREAM };
    char host[256], service[8];
    uint16_t port;
    int rc = address_split(address, host, &port);

    if (rc < 0)
        return rc;
    (void)snprintf(service, sizeof(service), "%u", (unsigned)port);
    rc = uv_getaddrinfo(e->loop, &e->resolve, on_resolved, host, service, &hints);
    e->is_resolving = rc == 0;
    return rc;
}

static void try_next(struct enroll *e)
{
    int rc;

    e->state = ENROLL_RESOLVING;
    rc = start_resolving(e, e->addresses[e->next_address]);
    if (rc < 0)
        address_failed(e, rc);
}

/* --- The owner's calls --- */

static int check_config(const struct enroll_config *cfg)
{
    char host[256];
    uint16_t port;

    if (cfg->address_count == 0 || cfg->address_count > ADDRESSES_MAX ||
        cfg->description.len > ENROLL_DESCRIPTION_LEN_MAX ||
        cfg->labels.len > ENROLL_LABELS_LEN_MAX)
        return ERR_INVALID;
    if ((cfg->kind == ENROLL_JOIN) != (cfg->token != NULL) ||
        (cfg->kind == ENROLL_RENEW && !cfg->identity->is_member))
        return ERR_INVALID;
    for (size_t i = 0; i < cfg->address_count; i++) {
        if (strlen(cfg->addresses[i]) >= ADDRESS_LEN ||
            address_split(cfg->addresses[i], host, &port) < 0)
            return ERR_INVALID;
    }
    return 0;
}

static void copy_config(struct enroll *e, const struct enroll_config *cfg)
{
    e->kind = cfg->kind;
    e->availability = cfg->availability;
    e->labels_len = cfg->labels.len;
    if (e->labels_len > 0)
        memcpy(e->labels, cfg->labels.ptr, e->labels_len);
    e->give_up_at = mono_after(uv_hrtime(), cfg->patience);
    e->address_count = cfg->address_count;
    for (size_t i = 0; i < cfg->address_count; i++)
        (void)snprintf(e->addresses[i], ADDRESS_LEN, "%s", cfg->addresses[i]); /* checked */
    e->identity.keys = cfg->identity->keys;
    if (cfg->kind == ENROLL_RENEW)
        e->identity = *cfg->identity;
    else
        e->token = *cfg->token;
}

int enroll_start(struct uv_loop_s *loop, const struct enroll_config *cfg,
                 void (*done)(void *ctx, const struct enroll_result *result), void *ctx,
                 struct enroll **out)
{
    struct enroll *e;
    int rc = check_config(cfg);

    if (rc < 0)
        return rc;
    e = calloc(1, sizeof(*e));
    if (e == NULL)
        return -ENOMEM;
    copy_config(e, cfg);
    e->loop = loop;
    e->done = done;
    e->ctx = ctx;
    buf_init(&e->description, ENROLL_DESCRIPTION_LEN_MAX);
    rc = buf_append_slice(&e->description, cfg->description);
    e->shared = (struct conn_shared){
        .loop = loop,
        .events = &conn_events,
        .ctx = e,
        .identity = &e->identity,
        .scratch = malloc(sizeof(*e->shared.scratch)),
        .rekey_len = REKEY_LEN,
        .rekey_count = &e->rekey_count,
    };
    if (rc == 0 && e->shared.scratch == NULL)
        rc = -ENOMEM;
    (void)uv_timer_init(loop, &e->timer); /* always 0 */
    e->timer.data = e;
    if (rc < 0) {
        uv_close((uv_handle_t *)&e->timer, on_timer_closed);
        return rc;
    }
    (void)uv_timer_start(&e->timer, on_start, 0, 0); /* fails only without a callback */
    *out = e;
    return 0;
}

void enroll_cancel(struct enroll *e)
{
    explain(e, "cancelled");
    finish(e, ERR_CLOSED);
}
