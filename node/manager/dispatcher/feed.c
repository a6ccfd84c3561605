/* node/manager/dispatcher/feed.c - Works out which rows of its assignment one node lacks, and writes
 * them as frames.
 *
 * The node's own rows are derived again and compared by hash with those that were sent. If only tasks
 * have changed, only their rows are derived, and those that needs.h finds gained or lost. If the
 * node's HELLO lists the rows that it holds, that list replaces the memory of what was sent; see
 * docs/formats/dispatch.md.
 *
 * Invariants:
 *   - A node is never sent a version that the store has not reached.
 *   - Once a version is complete, the feed is not due until something changes.
 *   - The feed then follows the topic of the peers, and the topics of exactly the node's networks.
 *     The rows of any other network are not the node's to see. */
#include "node/manager/dispatcher/feed.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "base/invariant.h"
#include "node/manager/dispatcher/rows.h"
#include "node/shared/object/allow.h"

/* An own row that the node has. */
struct sent_row {
    uint64_t hash;
    uint64_t seen; /* the scan that still had it */
};

struct scan {
    struct feed *feed;
    struct feed_pass *pass;
    struct derivation rows;
    struct frames frames;
};

static const struct id peers_topic;

void feed_init(struct feed *f, const struct id *node)
{
    *f = (struct feed){ .node = *node };
    list_init(&f->active);
    omap_init(&f->sent);
    omap_init(&f->networks);
    omap_init(&f->positions);
    omap_init(&f->changed_tasks);
    needs_init(&f->needs);
}

void feed_forget(struct feed *f)
{
    omap_free_records(&f->sent);
    omap_free_records(&f->positions);
    omap_deinit(&f->networks);
    omap_deinit(&f->changed_tasks);
    needs_deinit(&f->needs);
    f->version = f->parts = 0;
    f->is_resuming = f->needs_sum = f->changes_routing = false;
    feed_changed(f);
}

void feed_deinit(struct feed *f)
{
    list_remove(&f->active);
    feed_forget(f);
}

static void take_holding(struct feed *f, const struct holding *h)
{
    feed_forget(f);
    if (h->version == 0)
        return;
    for (size_t i = 0; i < h->rows.count; i++) {
        struct sent_row *sent =
            omap_open_record(&f->sent, slice_of_str(h->rows.items[i].key), sizeof(*sent));

        if (sent == NULL) {
            feed_forget(f); /* only more to send */
            return;
        }
        sent->hash = h->rows.items[i].hash;
    }
    f->version = h->version;
    f->is_resuming = f->needs_sum = f->changes_routing = true;
}

void feed_hello(struct feed *f, const struct hello *h)
{
    if (h->holding != NULL)
        take_holding(f, h->holding);
    else
        feed_forget(f);
    f->session = h->holding == NULL ? 0 : h->holding->session;
    f->connected = true;
    feed_changed(f);
}

void feed_changed(struct feed *f)
{
    f->needs_all = f->needs_topics = true;
    f->is_counted = false;
}

void feed_task_changed(struct feed *f, const struct task *before, const struct task *after)
{
    const struct id *id = after != NULL ? &after->id : &before->id;

    if (!f->connected || !f->is_counted || needs_follow(&f->needs, before, after) < 0 ||
        omap_set(&f->changed_tasks, id_slice(id), f) < 0)
        feed_changed(f);
    else if (needs_other_networks(&f->needs))
        f->needs_topics = true;
}

bool feed_is_due(const struct feed *f, const struct shared_rows *shared)
{
    return f->needs_all || f->changed_tasks.count > 0 || f->serial != shared->serial;
}

/* --- Topics */

static struct id topic_at(const struct omap_node *position)
{
    return omap_key(position).len == 0 ? peers_topic : omap_key_id(position);
}

static bool holds_topic(const struct feed *f, const struct id *topic)
{
    char key[DISPATCHER_KEY_MAX];

    (void)snprintf(key, sizeof(key), DISPATCHER_NETWORK_PREFIX "%s", topic->text);
    return id_is_none(topic) || omap_get(&f->sent, slice_of_str(key)) != NULL;
}

static int join(struct feed *f, const struct shared_rows *shared, struct id topic)
{
    struct shared_position *at;

    if (omap_get(&f->positions, id_slice(&topic)) != NULL)
        return 0;
    at = omap_add_record(&f->positions, id_slice(&topic), sizeof(*at));
    if (at == NULL)
        return -ENOMEM;
    *at = f->is_resuming && holds_topic(f, &topic) ? shared_position_at(shared, &topic, f->version)
                                                   : shared_start(shared);
    return 0;
}

/* Makes the feed join and leave the topics of networks, as the node's tasks and containers have
 * joined and left those networks. */
static int update_topics(struct feed *f, const struct feed_pass *pass)
{
    int rc = f->is_counted ? 0 : needs_count(&f->needs, pass->store, &f->node);

    f->is_counted = true;
    omap_deinit(&f->networks);
    if (rc == 0)
        rc = needs_networks(&f->needs, pass->store, &f->node, &f->networks);
    if (rc == 0)
        rc = join(f, pass->shared, peers_topic);
    for (const struct omap_node *n = omap_first(&f->networks); n != NULL && rc == 0;
         n = omap_next(n))
        rc = join(f, pass->shared, omap_key_id(n));
    for (const struct omap_node *n = omap_first(&f->positions); n != NULL; n = omap_next(n)) {
        struct shared_position *at = omap_value(n);
        bool is_leaving = omap_key(n).len > 0 && omap_get(&f->networks, omap_key(n)) == NULL;

        shared_set_leaving(at, is_leaving);
    }
    return rc;
}

/* True if a reconnecting node reports a network that is not assigned to it. Resuming would reveal
 * that network's row keys, so the assignment starts over. */
static bool holds_other_network(const struct feed *f)
{
    struct slice prefix = slice_of_str(DISPATCHER_NETWORK_PREFIX);

    for (const struct omap_node *n = omap_lower_bound(&f->sent, prefix);
         n != NULL && omap_has_prefix(n, prefix); n = omap_next(n)) {
        struct slice key = omap_key(n);

        if (omap_get(&f->networks, slice_of(key.ptr + prefix.len, key.len - prefix.len)) == NULL)
            return true;
    }
    return false;
}

static bool is_lost(const struct feed *f, const struct shared_rows *shared)
{
    for (const struct omap_node *n = omap_first(&f->positions); n != NULL; n = omap_next(n))
        if (shared_is_lost(shared, omap_value(n)))
            return true;
    return f->is_resuming && holds_other_network(f);
}

static int prepare(struct feed *f, const struct feed_pass *pass)
{
    int rc = 0;

    if (f->version > store_applied(pass->store)) { /* of a log that was replaced by a backup */
        feed_forget(f);
        f->confirmed = 0;
    }
    if (f->needs_topics)
        rc = update_topics(f, pass);
    if (rc == 0 && is_lost(f, pass->shared)) {
        feed_forget(f);
        rc = update_topics(f, pass);
    }
    f->is_resuming = false;
    return rc;
}

/* False: there is more than the frames had room for. */
static bool send_shared(struct scan *p)
{
    struct feed *f = p->feed;
    size_t before = p->frames.len;
    bool is_done = true;

    for (const struct omap_node *n = omap_first(&f->positions); n != NULL && is_done;) {
        struct shared_position *at = omap_value(n);
        struct id topic = topic_at(n);

        n = omap_next(n);
        is_done = shared_read(p->pass->shared, &topic, at, &p->pass->excerpts, &p->frames);
        if (is_done && at->is_leaving)
            free(omap_remove(&f->positions, id_slice(&topic)));
    }
    f->changes_routing = f->changes_routing || p->frames.len > before;
    return is_done;
}

/* --- Own rows */

static bool send_row(struct scan *p, const struct assigned *row)
{
    if (strncmp(row->key, "port/", 5) == 0 ||
        (row->task != NULL && allow_concerns(&row->task->labels)))
        p->feed->changes_routing = true;
    return frames_add(&p->frames, row);
}

/* Sends the row if the node has another one or none. */
static void offer(void *ctx, const struct assigned *row)
{
    struct scan *p = ctx;
    struct sent_row *sent = row == NULL ? NULL : omap_get(&p->feed->sent, slice_of_str(row->key));
    uint64_t hash;

    if (row == NULL) {
        p->frames.err = -ENOMEM;
        return;
    }
    if (sent != NULL && sent->seen == p->feed->scan)
        return;
    p->pass->rows++;
    hash = assigned_hash(row);
    if (sent != NULL)
        sent->seen = p->feed->scan;
    if ((sent != NULL && sent->hash == hash) || !send_row(p, row))
        return;
    sent = omap_open_record(&p->feed->sent, slice_of_str(row->key), sizeof(*sent));
    if (sent == NULL)
        p->frames.err = -ENOMEM;
    else
        *sent = (struct sent_row){ .hash = hash, .seen = p->feed->scan };
}

/* Rows that this scan did not offer are gone. */
static void withdraw(void *ctx, const char *prefix)
{
    struct scan *p = ctx;
    const struct omap_node *n = omap_lower_bound(&p->feed->sent, slice_of_str(prefix));

    while (n != NULL && omap_has_prefix(n, slice_of_str(prefix))) {
        const struct sent_row *sent = omap_value(n);
        struct slice key = omap_key(n);
        char text[DISPATCHER_KEY_MAX];

        n = omap_next(n);
        if (sent->seen == p->feed->scan)
            continue;
        p->pass->rows++;
        (void)snprintf(text, sizeof(text), "%.*s", (int)key.len, (const char *)key.ptr);
        (void)send_row(p, &(struct assigned){ .key = text, .gone = true }); /* the key is valid */
        free(omap_remove(&p->feed->sent, slice_of_str(text)));
    }
}

static void send_own(struct scan *p)
{
    struct feed *f = p->feed;

    if (f->needs_all) {
        dispatcher_rows(&p->rows);
    } else {
        /* The networks are offered again, or this scan would withdraw them. */
        if (needs_other_networks(&f->needs))
            dispatcher_network_rows(&p->rows);
        dispatcher_changed_rows(&p->rows, &f->changed_tasks, &f->needs.changed);
    }
    f->needs_all = false;
    omap_deinit(&f->needs.changed);
    omap_deinit(&f->changed_tasks);
}

/* --- A version */

static uint64_t sum_of_rows(const struct feed *f, const struct shared_rows *shared)
{
    uint64_t sum = 0;

    for (const struct omap_node *n = omap_first(&f->sent); n != NULL; n = omap_next(n))
        sum += ((const struct sent_row *)omap_value(n))->hash;
    for (const struct omap_node *n = omap_first(&f->positions); n != NULL; n = omap_next(n)) {
        struct id topic = topic_at(n);

        sum += shared_sum(shared, &topic, &f->node);
    }
    return sum;
}

static int end_version(struct scan *p)
{
    struct feed *f = p->feed;
    struct assign *head = &p->frames.head;
    uint64_t sum = f->needs_sum ? sum_of_rows(f, p->pass->shared) : 0;
    int rc;

    f->serial = p->pass->shared->serial;
    f->derived = head->version;
    if (!frames_are_begun(&p->frames) && head->part == 0 && !f->needs_sum)
        return p->frames.err; /* nothing differs */
    head->sum = f->needs_sum ? &sum : NULL;
    head->confirm = f->changes_routing;
    rc = frames_end(&p->frames);
    head->sum = NULL;
    if (head->confirm)
        f->asked = head->version;
    f->version = head->version;
    f->parts = 0;
    f->needs_sum = f->changes_routing = false;
    return rc;
}

static void check_complete_version(const struct feed *f, const struct feed_pass *pass)
{
    if (!DCHECK_IS_ON)
        return;
    CHECK(f->version <= store_applied(pass->store));
    CHECK(f->parts == 0);
    CHECK(!feed_is_due(f, pass->shared));
    CHECK(f->positions.count == f->networks.count + 1);
}

int feed_serve(struct feed *f, struct feed_pass *pass, size_t room)
{
    int rc = prepare(f, pass);
    struct scan p = { .feed = f,
                      .pass = pass,
                      .rows = { .store = pass->store,
                                .unreachable = &pass->shared->unreachable,
                                .node = &f->node,
                                .networks = &f->networks,
                                .ctx = &p,
                                .on_row = offer,
                                .on_complete = withdraw },
                      .frames = { .node = &f->node,
                                  .out = pass->out,
                                  .open = &pass->frame,
                                  .head = { .base = f->version,
                                            .version = store_applied(pass->store),
                                            .session = f->session,
                                            .part = f->parts },
                                  .room = room } };

    if (rc < 0)
        return rc;
    f->scan++;
    if (f->needs_topics)
        dispatcher_network_rows(&p.rows);
    f->needs_topics = false;
    if (send_shared(&p)) {
        send_own(&p);
        rc = end_version(&p);
        if (rc == 0)
            check_complete_version(f, pass);
    } else {
        p.frames.head.more = true;
        rc = frames_end(&p.frames);
        f->parts = p.frames.head.part;
    }
    pass->bytes += p.frames.len;
    return rc;
}
