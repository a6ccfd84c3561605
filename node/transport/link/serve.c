/* node/transport/link/serve.c - Handles the events of connections to other nodes: it admits each connection,
 * and passes its frames on.
 *
 * A connection that has shown a certificate is admitted and claimed for its peer (peer.c); one
 * that wants to join or renew gets an enrolment (enroll_serve.c). Frames of members go to their
 * multiplexer, once it is clear that their role may use the channel. */

#include <string.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "node/transport/link/address.h"
#include "node/transport/link/hello.h"
#include "node/transport/link/links.h"

/* --- Refusals --- */

static uint64_t *refusal_counter(struct links_counters *c, int reason)
{
    switch (reason) {
    case ERR_UNAUTHENTICATED:
    case ERR_NOT_FOUND:
    case ERR_CONFLICT:
        return &c->refused_unauthentic;
    case ERR_WRONG_CLUSTER:
        return &c->refused_cluster;
    case ERR_EXPIRED:
        return &c->refused_expired;
    case ERR_REMOVED:
        return &c->refused_removed;
    case ERR_FORBIDDEN:
        return &c->refused_forbidden;
    case ERR_FULL:
        return &c->refused_full;
    case ERR_TIMEOUT:
        return &c->refused_slow;
    default:
        return &c->refused_malformed;
    }
}

void links_refused(struct links *l, const char *address, int reason, const char *what)
{
    *refusal_counter(&l->counters, reason) += 1;
    if (l->events.on_refused != NULL)
        l->events.on_refused(l->events.ctx, address, reason, what);
}

/* Whether the reason is something that the peer did, not a fault of the network. */
static bool is_refusal(int reason)
{
    return reason <= ERR_MALFORMED && reason != ERR_CLOSED && reason != ERR_EXISTS &&
           reason != ERR_STALE;
}

const struct link_refusal *links_refusals(const struct links *l)
{
    return l->refusals;
}

/* That of the node, or else the oldest. */
static struct link_refusal *refusal_slot(struct links *l, const struct id *node)
{
    struct link_refusal *slot = &l->refusals[0];

    for (size_t i = 1; i < LINK_REFUSALS_MAX && !id_equal(&slot->node, node); i++)
        if (l->refusals[i].at < slot->at || id_equal(&l->refusals[i].node, node))
            slot = &l->refusals[i];
    return slot;
}

static void note_refusal(struct links *l, const struct conn *c, const struct id *node,
                         const struct cert *refused, int reason)
{
    struct link_refusal *slot = refusal_slot(l, node);

    if (reason != ERR_EXPIRED && reason != ERR_UNAVAILABLE && reason != ERR_REMOVED &&
        reason != ERR_UNAUTHENTICATED && reason != ERR_WRONG_CLUSTER)
        return;
    *slot = (struct link_refusal){ .node = *node,
                                   .reason = reason,
                                   .is_by_peer = c->is_told,
                                   .has_lapsed = refused->role == ROLE_WORKER &&
                                                 !cert_is_in_time(refused, clock_wall(),
                                                                  CERT_RENEWAL_GRACE_NS),
                                   .at = uv_hrtime() };
    memcpy(slot->static_key, c->static_key, sizeof(slot->static_key));
    if (c->tunnel == NULL)
        address_format_host((const struct sockaddr *)&c->address, slot->host);
}

/* --- Channels --- */

/* Whether the peer may send messages and open streams on a channel: see the top of link.h. */
static bool may_use(const struct conn *c, unsigned channel)
{
    const struct peer *p = c->owner;

    switch (channel) {
    case LINK_RAFT:
        /* Not the role that admit() granted: raft knows its members, and informs a node that is
         * none any more. */
        return c->cert.role == ROLE_MANAGER;
    case LINK_FORWARD:
    case LINK_LOGS:
    case LINK_EXEC:
        return p->about.role == ROLE_MANAGER;
    default:
        return true;
    }
}

static int on_message(void *ctx, enum link_channel channel, struct slice message)
{
    struct peer *p = ctx;
    const struct link_handler *h = &p->links->handlers[channel];

    if (channel == LINK_RELAY)
        return relay_on_message(p, message);
    if (h->on_message == NULL) { /* a manager that was just demoted still gets raft's messages */
        p->links->counters.unhandled++;
        return 0;
    }
    h->on_message(h->ctx, &p->about, channel, message);
    return 0;
}

static int on_stream(void *ctx, enum link_channel channel, struct slice header,
                     struct link_stream *stream)
{
    struct peer *p = ctx;
    const struct link_handler *h = &p->links->handlers[channel];

    if (channel == LINK_RELAY)
        return relay_on_stream(p, header, stream);
    if (h->on_stream == NULL)
        return ERR_UNSUPPORTED;
    return h->on_stream(h->ctx, &p->about, channel, header, stream);
}

/* --- Events of connections --- */

void links_leave_handshakes(struct links *l, struct conn *c)
{
    if (!list_is_linked(&c->link))
        return;
    list_remove(&c->link);
    l->handshake_count--;
}

static int on_hello(void *ctx, struct conn *c, const struct link_hello *hello)
{
    struct links *l = ctx;
    int rc = hello_check(hello, c->static_key, &l->identity.trust, clock_wall());
    const struct peer *dialled = c->is_dialler ? c->owner : NULL;

    /* The signature of an expired certificate was checked. Strangers that dial leave no note. */
    if (hello->cert != NULL && (rc == ERR_EXPIRED || (rc < 0 && dialled != NULL)))
        note_refusal(l, c, dialled != NULL ? &dialled->about.node : &hello->cert->node, hello->cert,
                     rc);
    if (rc < 0)
        return rc;
    if ((c->is_dialler || c->tunnel != NULL) && hello->purpose != LINK_PURPOSE_MEMBER)
        return ERR_MALFORMED;
    c->release = hello->release;
    if (hello->cert != NULL && (rc = peer_admit(l, c, hello->cert)) < 0) {
        note_refusal(l, c, &hello->cert->node, hello->cert, rc);
        return rc;
    }
    return hello->purpose == LINK_PURPOSE_MEMBER ? peer_claim(l, c) : enrollment_begin(l, c, hello);
}

static void on_open(void *ctx, struct conn *c)
{
    struct links *l = ctx;
    struct link_refusal *refusal = refusal_slot(l, &c->cert.node);

    if (c->purpose != LINK_PURPOSE_MEMBER) { /* a handshake until the request has arrived */
        conn_set_deadline(c, mono_after(uv_hrtime(), HANDSHAKE_NS));
        return;
    }
    links_leave_handshakes(l, c);
    if (id_equal(&refusal->node, &c->cert.node))
        *refusal = (struct link_refusal){ 0 };
    peer_up(c);
}

/* Calls admit() again; the cluster's state may have changed under a live link. */
static int refresh_role(struct links *l, struct conn *c, const struct cert *cert)
{
    struct peer *p = c->owner;
    int rc = peer_admit(l, c, cert);

    if (rc < 0 || c->role == p->about.role)
        return rc;
    p->about.role = c->role;
    if (c->role != ROLE_MANAGER) { /* a forwarded request was admitted, and gets its answer */
        link_mux_revoke(&p->mux, LINK_LOGS, ERR_FORBIDDEN);
        link_mux_revoke(&p->mux, LINK_EXEC, ERR_FORBIDDEN);
    }
    if (l->events.on_peer_up != NULL)
        l->events.on_peer_up(l->events.ctx, &p->about);
    return 0;
}

int peer_check(struct peer *p)
{
    return refresh_role(p->links, p->conn, &p->conn->cert);
}

/* The peer has a new certificate: the same node and keys, perhaps another role. */
static int change_cert(struct links *l, struct conn *c, struct slice body)
{
    struct peer *p = c->owner;
    struct link_hello hello;
    int rc = hello_decode(body, &hello);

    if (rc < 0)
        return rc;
    rc = hello.purpose == LINK_PURPOSE_MEMBER ? 0 : ERR_MALFORMED;
    if (rc == 0)
        rc = hello_check(&hello, c->static_key, &l->identity.trust, clock_wall());
    if (rc == 0 && !id_equal(&hello.cert->node, &p->about.node))
        rc = ERR_UNAUTHENTICATED;
    if (rc == 0)
        rc = refresh_role(l, c, hello.cert);
    fields_deinit(&link_hello_type, &hello);
    return rc;
}

static int check_channel(struct links *l, struct conn *c, const struct frame *f)
{
    bool is_start = f->type == FRAME_MESSAGE || f->type == FRAME_OPEN;
    int rc;

    if (!is_start || may_use(c, f->channel))
        return 0;
    rc = refresh_role(l, c, &c->cert); /* it may have been promoted since */
    return rc < 0 || may_use(c, f->channel) ? rc : ERR_FORBIDDEN;
}

static int on_frame(void *ctx, struct conn *c, const struct frame *f)
{
    struct links *l = ctx;
    struct peer *p = c->owner;
    int rc;

    if (c->purpose != LINK_PURPOSE_MEMBER)
        return c->owner == NULL ? ERR_MALFORMED : enrollment_frame(l, c, f);
    if (f->type == FRAME_CERT)
        return change_cert(l, c, f->body);
    if (f->channel == 0)
        return ERR_MALFORMED;
    rc = check_channel(l, c, f);
    if (rc < 0)
        return rc;
    p->last_used = uv_hrtime();
    link_mux_set_time(&p->mux, p->last_used, round_trip_get(&c->round_trip));
    return link_mux_receive(&p->mux, f);
}

static size_t next_cert(struct links *l, uint8_t *out)
{
    struct buf body;
    size_t len = 0;

    buf_init(&body, FRAME_BODY_LEN_MAX);
    if (hello_encode(&l->identity, LINK_PURPOSE_MEMBER, &body) == 0)
        len = frame_encode(&(struct frame){ .type = FRAME_CERT, .body = buf_slice(&body) }, out);
    buf_deinit(&body);
    return len;
}

static size_t next_queued(struct links *l, struct peer *p, uint8_t *out)
{
    size_t len;

    if (links_must_wait(l, p)) {
        links_mark_dirty(l, p);
        return 0;
    }
    len = link_mux_next(&p->mux, out);
    if (len > 0 && p->about.role != ROLE_MANAGER)
        l->turn_len += len + FRAME_COST_LEN;
    return len;
}

static size_t next_frame(void *ctx, struct conn *c, uint8_t *out)
{
    struct links *l = ctx;
    struct peer *p = c->owner;
    size_t len = 0;

    if (c->purpose != LINK_PURPOSE_MEMBER)
        return enrollment_next(l, c, out);
    if (p->is_cert_due) {
        len = next_cert(l, out);
        p->is_cert_due = len == 0; /* out of memory: next time */
    }
    return len > 0 ? len : next_queued(l, p, out);
}

static int on_tick(void *ctx, struct conn *c, mono_ns now)
{
    struct links *l = ctx;
    struct peer *p = c->owner;

    if (c->purpose != LINK_PURPOSE_MEMBER)
        return 0; /* its deadline is enough */
    if (clock_wall() > c->cert.not_after)
        return ERR_EXPIRED;
    if (c->is_dialler && p->want == LINK_ON_DEMAND && link_mux_is_empty(&p->mux) &&
        now - p->last_used >= IDLE_CLOSE_NS)
        return ERR_CLOSED;
    if (c->tunnel != NULL && now >= p->upgrade_at && link_mux_streams(&p->mux) == 0) {
        p->upgrade_at = mono_after(now, MIN(now - p->since, UPGRADE_MAX_NS));
        p->is_dial_due = true;
        links_mark_dirty(l, p);
    }
    return refresh_role(l, c, &c->cert);
}

/* Reports what the peer did, found here or by the peer. */
static void report_down(struct links *l, const struct conn *c, int reason, bool was_up)
{
    if (was_up && reason == ERR_TIMEOUT)
        l->counters.died_silent++;
    else if (c->is_dialler && !was_up && reason == ERR_TIMEOUT)
        return; /* no answer: reported to the user of the link */
    else if (is_refusal(reason))
        links_refused(l, c->address_text, reason,
                      c->is_told ? "the peer refused this node"
                                 : (c->is_dialler ? "outgoing link" : "incoming link"));
}

static void on_down(void *ctx, struct conn *c, int reason)
{
    struct links *l = ctx;
    bool is_member = c->purpose == LINK_PURPOSE_MEMBER;
    struct peer *p = is_member ? c->owner : NULL;
    bool was_up = p != NULL && p->conn == c;

    links_leave_handshakes(l, c);
    report_down(l, c, reason, was_up);
    if (p != NULL && p->dial == c && c->is_told &&
        (reason == ERR_REMOVED || reason == ERR_UNAUTHENTICATED))
        p->is_refusing = true;
    if (p != NULL && p->dial == c && c->is_told)
        note_refusal(l, c, &p->about.node, &l->identity.cert, reason);
    if (!is_member)
        enrollment_gone(l, c);
    else if (was_up)
        peer_down(p, reason);
    else if (p != NULL && p->dial == c)
        peer_dial_failed(p, reason);
}

static void on_released(void *ctx, struct conn *c)
{
    struct links *l = ctx;

    links_leave_handshakes(l, c);
    if (c->purpose != LINK_PURPOSE_MEMBER)
        enrollment_gone(l, c);
    links_check_closed(l);
}

static void on_mirror(void *ctx, const struct id *copy, bool is_from_holder, int fd)
{
    const struct links *l = ctx;

    if (l->events.on_mirror != NULL)
        l->events.on_mirror(l->events.ctx, copy, is_from_holder, fd);
}

const struct conn_events links_conn_events = {
    .on_mirror = on_mirror,
    .on_hello = on_hello,
    .on_open = on_open,
    .on_frame = on_frame,
    .next_frame = next_frame,
    .on_tick = on_tick,
    .on_down = on_down,
    .on_released = on_released,
};

const struct link_mux_events links_mux_events = { .on_message = on_message,
                                                  .on_stream = on_stream };
