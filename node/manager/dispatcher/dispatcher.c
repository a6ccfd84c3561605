/* node/manager/dispatcher/dispatcher.c - Sends each connected node the changes of its assignment.
 *
 * A pass brings the rows that nodes share up to date, and then serves the nodes' feeds that are
 * due, in a circle, until it has derived or written enough.
 *
 * A pass visits only the active feeds. Any other feed either has no link, or is idle: it is not due, its
 * queue is empty, and its node has confirmed all that it was asked to. An idle feed is as current as the
 * last pass. So call activate() before any change that may give an idle feed work. */
#include "node/manager/dispatcher/dispatcher.h"

#include <errno.h>
#include <stdlib.h>

#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/invariant.h"
#include "node/manager/claims/claims.h"
#include "node/manager/dispatcher/feed.h"
#include "node/manager/dispatcher/rows.h"

#define AGENTS_MAX     16384
#define PASS_ROWS_MAX  4096                       /* that a pass derives: some 20 ms */
#define PASS_BYTES_MAX (8 * MIB)                  /* that it writes, and that links then encrypt */
#define QUEUES_LEN     (48 * MIB)                 /* divided among the nodes that are behind, ... */
#define QUEUE_LEN_MIN  (16 * KIB)                 /* ... but at least this for each */
#define JOINING_NS     ((wall_ns)(10 * NS_PER_S)) /* for a new node to describe itself */

struct dispatcher {
    struct omap feeds;  /* node id -> struct feed *, owned */
    struct list active; /* feeds, in the order in which the next pass serves them */
    struct shared_rows shared;
    dispatcher_queued queued;
    void *queues;
    size_t queued_len; /* in all queues after the last pass */
    size_t behind;     /* nodes that it left with rows to be sent */
    uint64_t derived;  /* entry that the assignments were derived from last */
    bool dirty;        /* any own row of any node may differ from what was sent */
    bool is_due;       /* some rows may */
    bool awaits_queues;
    bool knows_readiness;  /* `lacks_ready_node` and each feed's `is_ready` are up to date */
    bool lacks_ready_node; /* some ready node has no link to the leader */
    bool has_newcomers;    /* a node that has no assignment yet may have connected */
    bool has_leavers;      /* since the last pass, a node was removed or has lost its link */
    bool has_joins;        /* since the last pass, a node was admitted */
    bool is_pressing;      /* the next pass has more to send than news of joining workers */
};

int dispatcher_new(struct dispatcher **out)
{
    struct dispatcher *d = calloc(1, sizeof(*d));

    if (d == NULL)
        return -ENOMEM;
    d->dirty = true;
    omap_init(&d->feeds);
    list_init(&d->active);
    shared_init(&d->shared);
    *out = d;
    return 0;
}

void dispatcher_set_queues(struct dispatcher *d, dispatcher_queued queued, void *ctx)
{
    d->queued = queued;
    d->queues = ctx;
}

void dispatcher_set_leader(struct dispatcher *d, const struct id *node)
{
    shared_set_leader(&d->shared, node);
}

void dispatcher_clear(struct dispatcher *d)
{
    for (const struct omap_node *n = omap_first(&d->feeds); n != NULL; n = omap_next(n))
        feed_deinit(omap_value(n));
    omap_free_records(&d->feeds);
    shared_set_all_reachable(&d->shared);
    d->shared.has_late_readers = false;
    d->derived = 0;
    d->dirty = true;
    d->knows_readiness = false;
}

void dispatcher_free(struct dispatcher *d)
{
    if (d == NULL)
        return;
    dispatcher_clear(d);
    shared_deinit(&d->shared);
    free(d);
}

static bool is_idle(const struct feed *f)
{
    return f->connected && !list_is_linked(&f->active);
}

static void activate(struct dispatcher *d, struct feed *f)
{
    if (!is_idle(f))
        return;
    f->derived = d->derived;
    list_push_back(&d->active, &f->active);
}

static void activate_all(struct dispatcher *d)
{
    for (const struct omap_node *n = omap_first(&d->feeds); n != NULL; n = omap_next(n))
        activate(d, omap_value(n));
}

int dispatcher_hello(struct dispatcher *d, const struct id *node, const struct hello *h)
{
    struct feed *f = omap_get(&d->feeds, id_slice(node));
    bool was_connected;

    if (f == NULL) {
        if (d->feeds.count >= AGENTS_MAX)
            return ERR_FULL;
        f = omap_add_record(&d->feeds, id_slice(node), sizeof(*f));
        if (f == NULL)
            return -ENOMEM;
        feed_init(f, node);
    }
    was_connected = f->connected;
    activate(d, f);
    feed_hello(f, h);
    if (!was_connected)
        list_push_back(&d->active, &f->active);
    d->knows_readiness = d->knows_readiness && was_connected;
    d->is_pressing = d->is_pressing || (!was_connected && f->version != 0);
    d->has_newcomers = d->has_newcomers || f->version == 0;
    d->is_due = true;
    return 0;
}

/* What it was sent is remembered: it may reconnect at the same version. */
void dispatcher_gone(struct dispatcher *d, const struct id *node)
{
    struct feed *f = omap_get(&d->feeds, id_slice(node));

    if (f != NULL) {
        activate(d, f); /* brings an idle feed's `derived` up to date */
        list_remove(&f->active);
        f->connected = false;
    }
    d->has_leavers = true;
    d->knows_readiness = false;
}

bool dispatcher_is_connected(const struct dispatcher *d, const struct id *node)
{
    const struct feed *f = omap_get(&d->feeds, id_slice(node));

    return f != NULL && f->connected;
}

const struct id *dispatcher_next(const struct dispatcher *d, const struct id *after)
{
    const struct omap_node *n =
        after == NULL ? omap_first(&d->feeds) : omap_lower_bound(&d->feeds, id_slice(after));

    for (; n != NULL; n = omap_next(n)) {
        const struct feed *f = omap_value(n);

        if (f->connected && (after == NULL || !id_equal(&f->node, after)))
            return &f->node;
    }
    return NULL;
}

bool dispatcher_confirmed(struct dispatcher *d, const struct id *node, uint64_t version)
{
    struct feed *f = omap_get(&d->feeds, id_slice(node));

    if (f == NULL || version > f->version || version <= f->confirmed)
        return false;
    f->confirmed = version;
    return version >= f->asked;
}

static bool owes_confirmation(const struct feed *f)
{
    return f->confirmed < f->asked;
}

static uint64_t feed_routed(const struct dispatcher *d, const struct feed *f)
{
    if (is_idle(f))
        return d->derived;
    return owes_confirmation(f) ? f->confirmed : f->derived;
}

uint64_t dispatcher_routed_by(const struct dispatcher *d, const struct id *node)
{
    const struct feed *f = omap_get(&d->feeds, id_slice(node));

    return f == NULL || !f->connected ? 0 : feed_routed(d, f);
}

static void find_readiness(struct dispatcher *d, const struct store *s)
{
    struct store_iter it;

    for (const struct omap_node *n = omap_first(&d->feeds); n != NULL; n = omap_next(n))
        ((struct feed *)omap_value(n))->is_ready = false;
    d->lacks_ready_node = false;
    d->knows_readiness = true;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        struct feed *f = omap_get(&d->feeds, id_slice(&n->id));

        if (n->status.state != NODE_READY)
            continue;
        if (f != NULL && f->connected)
            f->is_ready = true;
        else
            d->lacks_ready_node = true;
    }
}

uint64_t dispatcher_routed(struct dispatcher *d, const struct store *s)
{
    uint64_t least = d->derived;

    if (!d->knows_readiness)
        find_readiness(d, s);
    if (d->lacks_ready_node)
        return 0;
    LIST_EACH (link, &d->active) {
        const struct feed *f = CONTAINER_OF(link, struct feed, active);

        if (f->is_ready)
            least = MIN(least, feed_routed(d, f));
    }
    return least;
}

bool dispatcher_is_settled(struct dispatcher *d, const struct store *s)
{
    return !dispatcher_is_due(d) && !d->awaits_queues && dispatcher_routed(d, s) == d->derived;
}

/* --- What has changed for a node's own rows */

static struct feed *feed_of_task(const struct dispatcher *d, const struct task *t)
{
    return t == NULL ? NULL : omap_get(&d->feeds, id_slice(&t->node_id));
}

static void note_task(struct dispatcher *d, const struct task *before, const struct task *after)
{
    struct feed *from = feed_of_task(d, before), *to = feed_of_task(d, after);

    if (from != NULL && from != to) {
        activate(d, from);
        feed_task_changed(from, before, NULL);
    }
    if (to != NULL) {
        activate(d, to);
        feed_task_changed(to, from == to ? before : NULL, after);
    }
}

static void note_node(struct dispatcher *d, const struct id *node)
{
    struct feed *f = omap_get(&d->feeds, id_slice(node));

    if (f == NULL)
        return;
    activate(d, f);
    feed_changed(f);
}

static void note_command(void *ctx, const struct id *node,
                         UNUSED const struct copy_command *command)
{
    note_node(ctx, node);
}

static void note_volume(struct dispatcher *d, const struct volume *v)
{
    if (v != NULL)
        volume_each_command(v, note_command, d);
}

/* Tasks and nodes change all the time, and cost only their own rows. */
static void note_change(struct dispatcher *d, const struct store_change *c)
{
    switch (c->kind) {
    case OBJECT_TASK:
        note_task(d, object_task(c->before), object_task(c->after));
        break;
    case OBJECT_NODE:
        note_node(d, &(c->after != NULL ? c->after : c->before)->id);
        d->has_leavers = d->has_leavers || c->after == NULL;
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
    case OBJECT_VOLUME: /* nodes get claims with their tasks, and commands for copies */
        note_volume(d, object_volume(c->before));
        note_volume(d, object_volume(c->after));
        if (volume_job_has_ended(object_volume(c->before), object_volume(c->after)))
            d->dirty = true; /* only a whole scan takes its secrets back */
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

static bool is_part_of_join(const struct store_change *c)
{
    const struct node *n = c->kind == OBJECT_NODE ? object_node(c->after) : NULL;

    return n != NULL && n->updated_at < n->created_at + JOINING_NS && n->spec.role == ROLE_WORKER &&
           n->status.state != NODE_DOWN && !n->description.stopped && n->claims.count == 0;
}

void dispatcher_changed(struct dispatcher *d, const struct store_changes *changes)
{
    d->is_due = d->is_due || changes->count > 0;
    for (size_t i = 0; i < changes->count; i++) {
        if (!is_part_of_join(&changes->items[i]))
            d->is_pressing = true;
        else if (changes->items[i].before == NULL)
            d->has_joins = true;
        if (changes->items[i].kind == OBJECT_NODE)
            d->knows_readiness = false;
        shared_changed(&d->shared, &changes->items[i]);
        if (!d->dirty)
            note_change(d, &changes->items[i]);
    }
}

void dispatcher_reset(struct dispatcher *d)
{
    shared_reset(&d->shared);
    d->knows_readiness = false;
    d->dirty = true;
}

void dispatcher_reachable(struct dispatcher *d, const struct id *node, enum control_hearing what)
{
    size_t before = d->shared.unreachable.count;

    shared_set_reachable(&d->shared, node, what == CONTROL_ALIVE);
    d->is_pressing = d->is_pressing || d->shared.unreachable.count != before;
    d->is_due = d->is_due || !shared_is_current(&d->shared);
}

/* --- Reconcile passes */

uint64_t dispatcher_versions_sent(const struct dispatcher *d)
{
    uint64_t sum = 0;

    for (const struct omap_node *n = omap_first(&d->feeds); n != NULL; n = omap_next(n)) {
        const struct feed *f = omap_value(n);

        sum += f->connected ? f->version : 0;
    }
    return sum;
}

bool dispatcher_is_due(const struct dispatcher *d)
{
    return d->dirty || d->is_due || !shared_is_current(&d->shared);
}

bool dispatcher_is_pressing(const struct dispatcher *d)
{
    return d->dirty || d->is_pressing;
}

bool dispatcher_awaits_queues(const struct dispatcher *d)
{
    return d->awaits_queues;
}

/* 1: they are not current yet.  -ENOMEM */
static int update_shared(struct dispatcher *d, const struct store *s, size_t *budget)
{
    uint64_t before = d->shared.serial;
    int rc = shared_update(&d->shared, s, budget);

    if (d->shared.serial != before) {
        d->is_due = true;
        activate_all(d);
    }
    return rc < 0 ? rc : !shared_is_current(&d->shared);
}

int dispatcher_follow(struct dispatcher *d, const struct store *s)
{
    size_t budget = PASS_ROWS_MAX;

    return update_shared(d, s, &budget);
}

static size_t queued_for(const struct dispatcher *d, const struct feed *f)
{
    return d->queued == NULL || !f->connected ? 0 : d->queued(d->queues, &f->node);
}

static bool has_budget(const struct feed_pass *pass)
{
    return pass->rows < PASS_ROWS_MAX && pass->bytes < PASS_BYTES_MAX;
}

static int serve_feed(struct dispatcher *d, struct feed *f, struct feed_pass *pass,
                      size_t queue_len)
{
    size_t before = pass->bytes;
    int rc = 0;

    if (!feed_is_due(f, &d->shared)) {
        f->derived = store_applied(pass->store);
        return 0;
    }
    if (!has_budget(pass)) {
        d->behind++;
        return 0;
    }
    f->queued = queued_for(d, f);
    if (f->queued < queue_len)
        rc = feed_serve(f, pass, queue_len - f->queued);
    f->queued += pass->bytes - before;
    d->awaits_queues = d->awaits_queues || feed_is_due(f, &d->shared);
    d->behind += feed_is_due(f, &d->shared);
    return rc;
}

static void change_all(struct dispatcher *d)
{
    activate_all(d);
    for (const struct omap_node *n = omap_first(&d->feeds); n != NULL; n = omap_next(n))
        feed_changed(omap_value(n));
}

/* Checks that no change has reached a feed without activate(). */
static void check_idle_feeds(const struct dispatcher *d)
{
    if (!DCHECK_IS_ON)
        return;
    for (const struct omap_node *n = omap_first(&d->feeds); n != NULL; n = omap_next(n)) {
        const struct feed *f = omap_value(n);

        CHECK(!is_idle(f) || (!feed_is_due(f, &d->shared) && !owes_confirmation(f)));
    }
}

/* The next pass begins where this one has run out of time, so that no node waits for ever. */
static int serve_feeds(struct dispatcher *d, struct feed_pass *pass)
{
    size_t share = d->queued_len >= QUEUES_LEN ? 0 : QUEUES_LEN / (d->behind + 1);
    size_t queue_len = MIN(share, DISPATCHER_QUEUE_LEN_MAX);
    struct list *first_left_out = NULL;
    int rc = 0;

    queue_len = MAX(queue_len, QUEUE_LEN_MIN);
    d->behind = d->queued_len = 0;
    d->awaits_queues = false;
    if (d->dirty)
        change_all(d);
    check_idle_feeds(d);
    LIST_EACH_SAFE (link, &d->active) {
        struct feed *f = CONTAINER_OF(link, struct feed, active);

        if (f->queued > 0)
            f->queued = queued_for(d, f);
        if (first_left_out == NULL && !has_budget(pass) && feed_is_due(f, &d->shared))
            first_left_out = link;
        rc = serve_feed(d, f, pass, queue_len);
        if (rc < 0)
            return rc;
        d->queued_len += f->queued;
        if (f->queued == 0 && !feed_is_due(f, &d->shared) && !owes_confirmation(f))
            list_remove(link);
    }
    /* Move the list's head, so that the next pass starts with the first feed that was left out. */
    if (first_left_out != NULL) {
        list_remove(&d->active);
        list_insert_before(first_left_out, &d->active);
    }
    d->shared.has_late_readers = d->behind > 0;
    pass->out->has_joins = d->has_joins;
    d->dirty = d->has_joins = false;
    d->is_pressing = d->behind > 0;
    d->is_due = first_left_out != NULL;
    d->derived = store_applied(pass->store);
    return 0;
}

/* A task may need an image or a volume from nodes that do not admit this one before the next pass. */
static bool is_newcomer(const struct feed *f, const struct store *s)
{
    struct store_iter it;

    return f->connected && f->version == 0 && f->parts == 0 &&
           store_first_of_node(s, &f->node, &it) == NULL;
}

static int serve_newcomers(struct dispatcher *d, struct feed_pass *pass)
{
    int rc = 0;

    LIST_EACH (link, &d->active) {
        struct feed *f = CONTAINER_OF(link, struct feed, active);

        if (rc == 0 && d->queued_len + pass->bytes < QUEUES_LEN && is_newcomer(f, pass->store))
            rc = serve_feed(d, f, pass, DISPATCHER_QUEUE_LEN_MAX);
    }
    d->queued_len += pass->bytes;
    return rc;
}

static int run_pass(struct dispatcher *d, const struct store *s,
                    int (*serve)(struct dispatcher *d, struct feed_pass *pass),
                    struct dispatcher_output *out)
{
    struct feed_pass pass = { .store = s, .shared = &d->shared, .out = out };
    size_t budget = PASS_ROWS_MAX;
    int rc = update_shared(d, s, &budget);

    if (rc != 0)
        return rc;
    out->refusal = d->shared.refusal;
    d->shared.refusal.text[0] = '\0';
    pass.rows = (PASS_ROWS_MAX - budget) / 2; /* feeds get their share of every pass */
    buf_init(&pass.frame, FRAME_LEN_MAX);
    omap_init(&pass.excerpts);
    rc = serve(d, &pass);
    shared_free_excerpts(&pass.excerpts);
    d->has_newcomers = false;
    buf_deinit(&pass.frame);
    if (rc < 0) { /* nothing is sent now: next time everything is */
        activate_all(d);
        for (const struct omap_node *n = omap_first(&d->feeds); n != NULL; n = omap_next(n))
            feed_forget(omap_value(n));
        d->dirty = true;
        dispatcher_output_deinit(out);
    }
    return rc;
}

/* A removed node never reconnects. Its feed would count towards AGENTS_MAX for as long as this manager leads. */
static void forget_removed(struct dispatcher *d, const struct store *s)
{
    for (const struct omap_node *n = omap_first(&d->feeds), *next; n != NULL; n = next) {
        struct feed *f = omap_value(n);

        next = omap_next(n);
        if (f->connected || store_node(s, &f->node) != NULL)
            continue;
        feed_deinit(f);
        free(omap_remove(&d->feeds, id_slice(&f->node)));
    }
    d->has_leavers = false;
}

int dispatcher_pass(struct dispatcher *d, const struct store *s, struct dispatcher_output *out)
{
    int rc = 0;

    *out = (struct dispatcher_output){ 0 };
    if (d->has_leavers)
        forget_removed(d, s);
    if (dispatcher_is_due(d) || d->awaits_queues)
        rc = run_pass(d, s, serve_feeds, out);
    return MIN(rc, 0);
}

int dispatcher_welcome(struct dispatcher *d, const struct store *s, struct dispatcher_output *out)
{
    *out = (struct dispatcher_output){ 0 };
    return d->has_newcomers ? run_pass(d, s, serve_newcomers, out) : dispatcher_follow(d, s);
}

void dispatcher_output_deinit(struct dispatcher_output *out)
{
    for (size_t i = 0; i < out->count; i++)
        rope_deinit(&out->items[i].frame);
    free(out->items);
    *out = (struct dispatcher_output){ 0 };
}
