/* After a change the rows of every connected node are derived again (rows.h) and compared
 * by hash with those that it was sent; only rows that differ are copied. */
#include "node/control/dispatch/dispatcher.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/omap.h"
#include "base/err.h"
#include "node/control/dispatch/members.h"
#include "node/control/dispatch/rows.h"
#include "node/object/allow.h"
#include "node/object/capability.h"

#define FRAME_BYTES_MAX (1 * MIB)
#define AGENTS_MAX      16384
#define TURN_ROWS_MAX   20000 /* some 50 ms; then no further node gets all its rows in this turn */

/* A row that the node has. */
struct sent_row {
    uint64_t hash;
    uint64_t seen; /* the pass that still had it */
};

struct agent_conn {
    struct id node;
    struct omap sent; /* key -> struct sent_row *, owned */
    uint64_t version; /* of what it was sent; 0: nothing, or unknown */
    uint64_t pass;
    struct omap networks;      /* ids of those that it was on at its last pass */
    struct omap changed_tasks; /* ids of its own, since then */
    bool connected;
    bool needs_all;   /* any of its rows may differ from what was sent */
    uint64_t derived; /* entry that its rows were derived from last */
    uint64_t members; /* serial of the member rows that it was sent */

    bool confirms;             /* it reports the version that its routing is at, ... */
    uint64_t asked, confirmed; /* ... of the last frame that asked for it, and as it reported */
};

struct dispatcher {
    struct omap conns;       /* node id -> struct agent_conn *, owned */
    struct omap unreachable; /* node ids that gossip reports as unreachable */
    struct member_rows members;
    struct id resume; /* the first node that the last turn left out */
    size_t turn_rows; /* derived so far for nodes that need all */
    uint64_t derived; /* entry that the assignments were derived from last */
    struct omap changed_nodes, changed_attached; /* since then; see struct derivation_changes */
    struct endpoint_index endpoints;             /* built when it is needed */
    bool dirty;  /* any row of any node may differ from what was sent */
    bool is_due; /* some may: by the sets of changes, or after a HELLO */
};

void dispatcher_set_node(struct dispatcher *d, const struct id *node)
{
    d->members.leader = *node;
}

int dispatcher_new(struct dispatcher **out)
{
    struct dispatcher *d = calloc(1, sizeof(*d));

    if (d == NULL)
        return -ENOMEM;
    d->dirty = true;
    member_rows_init(&d->members);
    omap_init(&d->conns);
    omap_init(&d->unreachable);
    omap_init(&d->changed_nodes);
    omap_init(&d->changed_attached);
    *out = d;
    return 0;
}

static void empty(struct omap *m)
{
    omap_deinit(m);
    omap_init(m);
}

static void clear_sent(struct agent_conn *s)
{
    for (const struct omap_node *n = omap_first(&s->sent); n != NULL; n = omap_next(n))
        free(omap_value(n));
    empty(&s->sent);
    s->version = s->members = 0;
}

void dispatcher_clear(struct dispatcher *d)
{
    for (const struct omap_node *n = omap_first(&d->conns); n != NULL; n = omap_next(n)) {
        struct agent_conn *s = omap_value(n);

        clear_sent(s);
        omap_deinit(&s->networks);
        omap_deinit(&s->changed_tasks);
        free(s);
    }
    empty(&d->conns);
    empty(&d->unreachable);
    empty(&d->changed_nodes);
    empty(&d->changed_attached);
    endpoint_index_deinit(&d->endpoints);
    member_rows_clear(&d->members);
    d->derived = 0;
    d->dirty = true;
}

void dispatcher_free(struct dispatcher *d)
{
    if (d == NULL)
        return;
    dispatcher_clear(d);
    free(d);
}

int dispatcher_hello(struct dispatcher *d, const struct id *node, const struct hello *h)
{
    struct agent_conn *s = omap_get(&d->conns, id_slice(node));

    if (s == NULL) {
        if (d->conns.count >= AGENTS_MAX)
            return ERR_FULL;
        s = calloc(1, sizeof(*s));
        if (s == NULL || omap_set(&d->conns, id_slice(node), s) < 0) {
            free(s);
            return -ENOMEM;
        }
        s->node = *node;
        omap_init(&s->sent);
        omap_init(&s->networks);
        omap_init(&s->changed_tasks);
    }
    if (h->version == 0 || h->version != s->version)
        clear_sent(s);
    s->confirms = hello_has(h, CAPABILITY_CONFIRMATION);
    s->connected = true;
    s->needs_all = d->is_due = true;
    return 0;
}

/* What it was sent is remembered: it may reconnect at the same version. */
void dispatcher_gone(struct dispatcher *d, const struct id *node)
{
    struct agent_conn *s = omap_get(&d->conns, id_slice(node));

    if (s != NULL)
        s->connected = false;
}

bool dispatcher_is_connected(const struct dispatcher *d, const struct id *node)
{
    const struct agent_conn *s = omap_get(&d->conns, id_slice(node));

    return s != NULL && s->connected;
}

const struct id *dispatcher_next(const struct dispatcher *d, const struct id *after)
{
    const struct omap_node *n =
        after == NULL ? omap_first(&d->conns) : omap_lower_bound(&d->conns, id_slice(after));

    for (; n != NULL; n = omap_next(n)) {
        const struct agent_conn *s = omap_value(n);

        if (s->connected && (after == NULL || !id_equal(&s->node, after)))
            return &s->node;
    }
    return NULL;
}

bool dispatcher_confirmed(struct dispatcher *d, const struct id *node, uint64_t version)
{
    struct agent_conn *c = omap_get(&d->conns, id_slice(node));

    if (c == NULL || version > c->version || version <= c->confirmed)
        return false;
    c->confirmed = version;
    return version >= c->asked;
}

uint64_t dispatcher_routed_by(const struct dispatcher *d, const struct id *node)
{
    const struct agent_conn *c = omap_get(&d->conns, id_slice(node));

    if (c == NULL || !c->connected)
        return 0;
    return !c->confirms || c->confirmed >= c->asked ? c->derived : c->confirmed;
}

uint64_t dispatcher_routed(const struct dispatcher *d, const struct store *s)
{
    uint64_t least = d->derived;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (n->status.state == NODE_READY)
            least = MIN(least, dispatcher_routed_by(d, &n->id));
    return least;
}

/* --- What has changed */

static void note(struct dispatcher *d, struct omap *set, const struct id *id)
{
    d->is_due = true;
    if (omap_set(set, id_slice(id), d) < 0)
        d->dirty = true; /* only more work */
}

static void note_task(struct dispatcher *d, const struct task *t)
{
    struct agent_conn *conn;

    if (t == NULL || id_is_none(&t->node_id))
        return;
    conn = omap_get(&d->conns, id_slice(&t->node_id));
    if (conn != NULL)
        note(d, &conn->changed_tasks, &t->id);
    if (t->attachments.count > 0)
        note(d, &d->changed_attached, &t->id);
}

static void note_node(struct dispatcher *d, const struct node *n)
{
    if (n == NULL)
        return;
    note(d, &d->changed_nodes, &n->id);
    if (n->claims.count > 0)
        note(d, &d->changed_attached, &n->id);
}

static void note_order(void *ctx, const struct id *node, UNUSED const struct copy_order *order)
{
    struct dispatcher *d = ctx;

    note(d, &d->changed_nodes, node);
}

static void note_volume(struct dispatcher *d, const struct volume *v)
{
    if (v != NULL)
        volume_orders(v, note_order, d);
}

static bool backup_job_ended(const struct volume *before, const struct volume *after)
{
    return before != NULL && before->backup.job != NULL &&
           (after == NULL || after->backup.job == NULL ||
            !id_equal(&before->backup.job->id, &after->backup.job->id));
}

/* Tasks and nodes change all the time, and cost only their own rows. */
static void note_change(struct dispatcher *d, const struct store_change *c)
{
    switch (c->kind) {
    case OBJECT_TASK:
        note_task(d, object_task(c->before));
        note_task(d, object_task(c->after));
        break;
    case OBJECT_NODE:
        note_node(d, object_node(c->before));
        note_node(d, object_node(c->after));
        break;
    case OBJECT_SECRET:
    case OBJECT_CONFIG:
        if (c->before != NULL) /* only new tasks can refer to a new one */
            d->dirty = true;
        break;
    case OBJECT_SERVICE:
        if (dispatcher_service_differs(object_service(c->before), object_service(c->after)))
            d->dirty = true;
        break;
    case OBJECT_VOLUME: /* nodes get claims with their tasks, and orders for copies */
        note_volume(d, object_volume(c->before));
        note_volume(d, object_volume(c->after));
        if (backup_job_ended(object_volume(c->before), object_volume(c->after)))
            d->dirty = true; /* only a whole pass takes its secrets back */
        break;
    case OBJECT_REMOVAL:
    case OBJECT_STACK:
    case OBJECT_STACK_CONTENT:
    case OBJECT_MAINTENANCE:
    case OBJECT_GRANT:
        break;
    default:
        d->dirty = true;
    }
}

void dispatcher_changed(struct dispatcher *d, const struct store_changes *changes)
{
    d->is_due = d->is_due || changes->count > 0;
    if (d->conns.count == 0)
        d->dirty = true; /* as on followers, which take no turns that would empty the sets */
    for (size_t i = 0; i < changes->count && !d->dirty; i++)
        note_change(d, &changes->items[i]);
}

void dispatcher_reset(struct dispatcher *d)
{
    d->dirty = true;
}

void dispatcher_reachable(struct dispatcher *d, const struct id *node, enum control_hearing what)
{
    bool was = omap_get(&d->unreachable, id_slice(node)) != NULL;
    bool is = what != CONTROL_ALIVE;

    if (was == is)
        return;
    if (!is)
        (void)omap_remove(&d->unreachable, id_slice(node));
    else if (omap_set(&d->unreachable, id_slice(node), d) < 0)
        return; /* the store will have it soon */
    note(d, &d->changed_nodes, node);
}

/* --- A node's pass */

struct pass {
    const struct store *store;
    struct agent_conn *conn;
    struct dispatcher_output *out;
    struct assign *frame; /* the one being filled; NULL: nothing differs so far */
    uint64_t base;
    size_t bytes;
    size_t rows;  /* looked at */
    bool confirm; /* endpoints, peers or rules have changed */
    int err;
};

static struct assign *open_frame(struct pass *p)
{
    struct dispatcher_message *items;
    struct assign *frame;

    if (p->frame != NULL && p->frame->rows.count < ASSIGNED_MAX && p->bytes < FRAME_BYTES_MAX)
        return p->frame;
    items = realloc(p->out->items, (p->out->count + 1) * sizeof(*items));
    if (items == NULL)
        return NULL;
    p->out->items = items;
    frame = calloc(1, sizeof(*frame));
    if (frame == NULL)
        return NULL;
    if (p->frame != NULL)
        p->frame->more = true;
    frame->base = p->base;
    frame->version = store_applied(p->store);
    items[p->out->count++] =
        (struct dispatcher_message){ .node = p->conn->node,
                                     .frame = { .kind = DISPATCH_ASSIGN, .assign = frame } };
    p->bytes = 0;
    p->frame = frame;
    return frame;
}

static void send_row(struct pass *p, const struct assigned *row)
{
    struct assign *frame = open_frame(p);
    struct assigned *copy = frame == NULL ? NULL : LIST_ADD(&frame->rows);

    if (copy == NULL || fields_copy(&assigned_type, row, copy) < 0) {
        p->err = -ENOMEM;
        return;
    }
    p->confirm = p->confirm || strncmp(row->key, "port/", 5) == 0 || row->peer != NULL ||
                 (row->task != NULL && allow_concerns(&row->task->labels));
    p->bytes += 256 + (row->secret != NULL ? row->secret->spec.data.len : 0) +
                (row->config != NULL ? row->config->spec.data.len : 0);
}

static void send_member(void *ctx, const struct assigned *row)
{
    struct pass *p = ctx;

    p->rows++;
    if (p->err == 0)
        send_row(p, row);
}

/* Sends the row if the node has another one or none. */
static void offer(void *ctx, const struct assigned *row)
{
    struct pass *p = ctx;
    struct sent_row *sent = row == NULL ? NULL : omap_get(&p->conn->sent, slice_of_str(row->key));
    uint64_t hash;

    if (row == NULL) {
        p->err = -ENOMEM;
        return;
    }
    if (p->err < 0 || (sent != NULL && sent->seen == p->conn->pass))
        return;
    p->rows++;
    hash = fields_hash(&assigned_type, row);
    if (sent == NULL) {
        sent = calloc(1, sizeof(*sent));
        if (sent == NULL || omap_set(&p->conn->sent, slice_of_str(row->key), sent) < 0) {
            free(sent);
            p->err = -ENOMEM;
            return;
        }
    } else if (sent->hash == hash) {
        sent->seen = p->conn->pass;
        return;
    }
    sent->hash = hash;
    sent->seen = p->conn->pass;
    send_row(p, row);
}

/* Rows that this pass did not offer are gone. */
static void withdraw(void *ctx, const char *prefix)
{
    struct pass *p = ctx;
    const struct omap_node *n = omap_lower_bound(&p->conn->sent, slice_of_str(prefix));

    while (n != NULL && p->err == 0 && omap_has_prefix(n, slice_of_str(prefix))) {
        struct sent_row *sent = omap_value(n);
        struct slice key = omap_key(n);
        char text[DISPATCHER_KEY_MAX];

        n = omap_next(n);
        if (sent->seen == p->conn->pass)
            continue;
        (void)snprintf(text, sizeof(text), "%.*s", (int)key.len, (const char *)key.ptr);
        send_row(p, &(struct assigned){ .key = text, .gone = true });
        (void)omap_remove(&p->conn->sent, slice_of_str(text));
        free(sent);
    }
}

/* 1: the node has joined or left a network, 0: not.  -ENOMEM */
static int update_networks(const struct store *s, struct agent_conn *conn)
{
    struct omap before = conn->networks;
    int rc;

    omap_init(&conn->networks);
    rc = dispatcher_networks(s, &conn->node, &conn->networks);
    if (rc == 0)
        rc = before.count != conn->networks.count;
    for (const struct omap_node *n = omap_first(&before); n != NULL && rc == 0; n = omap_next(n))
        rc = omap_get(&conn->networks, omap_key(n)) == NULL;
    omap_deinit(&before);
    return rc;
}

static void derive(struct dispatcher *d, struct pass *p)
{
    struct agent_conn *conn = p->conn;
    const struct derivation rows = { .store = p->store,
                                     .unreachable = &d->unreachable,
                                     .node = &conn->node,
                                     .networks = &conn->networks,
                                     .ctx = p,
                                     .on_row = offer,
                                     .on_complete = withdraw };
    const struct derivation_changes changes = { .nodes = &d->changed_nodes,
                                                .attached = &d->changed_attached,
                                                .own_tasks = &conn->changed_tasks };

    conn->pass++;
    if (!conn->needs_all)
        dispatcher_changed_rows(&rows, &changes);
    else if (d->endpoints.items == NULL && endpoint_index_build(p->store, &d->endpoints) < 0)
        p->err = -ENOMEM;
    else
        dispatcher_rows(&rows, &d->endpoints);
    /* Last: agents apply a difference in its order, and gateways need their network. */
    member_rows_since(&d->members, conn->members, &conn->node, send_member, p);
    conn->members = d->members.serial;
}

/* 1: its rows are derived in this turn, 0: in a later one.  -ENOMEM */
static int prepare_conn(struct dispatcher *d, const struct store *s, struct agent_conn *conn)
{
    bool has_time = d->turn_rows < TURN_ROWS_MAX;
    bool has_changed =
        conn->changed_tasks.count > 0 || omap_get(&d->changed_nodes, id_slice(&conn->node)) != NULL;
    int moved;

    conn->needs_all = conn->needs_all || d->dirty;
    moved = (conn->needs_all ? has_time : has_changed) ? update_networks(s, conn) : 0;
    if (moved < 0)
        return moved;
    conn->needs_all = conn->needs_all || moved == 1;
    if (!conn->needs_all || has_time)
        return 1;
    if (id_is_none(&d->resume))
        d->resume = conn->node;
    return 0;
}

static int turn_conn(struct dispatcher *d, const struct store *s, struct agent_conn *conn,
                     struct dispatcher_output *out)
{
    struct pass p = { .store = s, .conn = conn, .out = out, .base = conn->version };
    int rc = prepare_conn(d, s, conn);

    if (rc <= 0)
        return rc;
    derive(d, &p);
    d->turn_rows += conn->needs_all ? p.rows : 0;
    conn->needs_all = false;
    conn->derived = store_applied(s);
    if (p.err < 0 || p.frame == NULL)
        return p.err;
    conn->version = store_applied(s);
    if (p.confirm && conn->confirms) {
        p.frame->confirm = true; /* the last frame of the version */
        conn->asked = conn->version;
    }
    return 0;
}

/* Endpoints are ready only while their node is up. */
static void note_endpoints_of_changed_nodes(struct dispatcher *d, const struct store *s)
{
    for (const struct omap_node *n = omap_first(&d->changed_nodes); n != NULL; n = omap_next(n)) {
        struct id node = id_at(n);
        struct store_iter it;

        note_node(d, store_node(s, &node));
        STORE_EACH_OF_NODE (&it, s, &node, t)
            if (t->attachments.count > 0)
                note(d, &d->changed_attached, &t->id);
    }
}

/* Begins where the last turn ran out of time, so that no node waits for ever. */
static int turn_conns(struct dispatcher *d, const struct store *s, struct dispatcher_output *out)
{
    const struct omap_node *n = omap_lower_bound(&d->conns, id_slice(&d->resume));
    int rc = 0;

    d->resume = (struct id){ "" };
    d->turn_rows = 0;
    for (size_t i = 0; i < d->conns.count && rc == 0; i++, n = omap_next(n)) {
        struct agent_conn *conn;

        if (n == NULL)
            n = omap_first(&d->conns);
        conn = omap_value(n);
        if (conn->connected)
            rc = turn_conn(d, s, conn, out);
        empty(&conn->changed_tasks);
    }
    return rc;
}

bool dispatcher_is_due(const struct dispatcher *d)
{
    return d->dirty || d->is_due;
}

int dispatcher_turn(struct dispatcher *d, const struct store *s, struct dispatcher_output *out)
{
    int rc;

    *out = (struct dispatcher_output){ 0 };
    if (!dispatcher_is_due(d))
        return 0;
    note_endpoints_of_changed_nodes(d, s);
    if (d->dirty || d->changed_attached.count > 0)
        endpoint_index_deinit(&d->endpoints);
    rc = member_rows_update(&d->members, s, &d->unreachable, d->dirty ? NULL : &d->changed_nodes);
    if (rc == 0)
        rc = turn_conns(d, s, out);
    empty(&d->changed_nodes);
    empty(&d->changed_attached);
    if (rc < 0) { /* nothing is sent now: next time everything is */
        for (const struct omap_node *n = omap_first(&d->conns); n != NULL; n = omap_next(n))
            clear_sent(omap_value(n));
        d->dirty = true;
        dispatcher_output_deinit(out);
        return rc;
    }
    d->dirty = false;
    d->is_due = !id_is_none(&d->resume);
    d->derived = store_applied(s);
    return 0;
}

void dispatcher_output_deinit(struct dispatcher_output *out)
{
    for (size_t i = 0; i < out->count; i++)
        fields_deinit(&dispatch_type, &out->items[i].frame);
    free(out->items);
    *out = (struct dispatcher_output){ 0 };
}
