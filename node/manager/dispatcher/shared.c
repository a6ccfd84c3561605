/* node/manager/dispatcher/shared.c - Keeps the rows that many nodes' assignments share up to date.
 *
 * Each row comes from a source, a node or a service. An update derives the rows of the sources and
 * tasks that are due, and compares them by hash. A row that differs leaves a hole in its topic, and
 * its successor goes to the end. */
#include "node/manager/dispatcher/shared.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/array.h"
#include "base/collections/omap_records.h"
#include "node/manager/dispatcher/rows.h"

#define EXCERPT_SLOTS   32 /* an excerpt ends before each slot whose index is a multiple of this */
#define EXCERPT_LEN_MAX (16 * KIB) /* or earlier, once it has so many bytes */

struct shared_row {
    struct list link;            /* in its source's list, or in `gone` */
    const struct omap_node *key; /* in by_key */
    struct topic *topic;
    uint64_t serial;
    uint64_t hash; /* 0 if it is gone */
    uint64_t scan; /* that derived it last */
    struct id source;
    bool is_gone;
    size_t len;
    uint8_t encoded[];
};

struct change_slot {
    uint64_t serial;
    uint64_t entry;         /* an assignment of this version has the change */
    struct shared_row *row; /* NULL: a hole */
};

struct topic {
    struct id id;
    struct change_slot *slots; /* serials and entries ascend */
    size_t count, cap, holes;
    uint64_t sum; /* of its rows' hashes */
};

/* The rows of consecutive slots of a topic, as readers at the first of them get them. Excerpts end at
 * fixed slots, so that readers who began at different positions soon read the same ones. */
struct excerpt {
    struct chunk *rows;
    size_t count;                    /* of rows */
    size_t end;                      /* the slot after it */
    uint64_t serial;                 /* of its last slot */
    uint64_t sources[EXCERPT_SLOTS]; /* source_tag() of each row */
};

struct update {
    struct shared_rows *shared;
    struct derivation rows;
    struct buf encoded;
    uint64_t entry;
    size_t work;
    int err;
};

static const struct id no_id;

void shared_init(struct shared_rows *s)
{
    *s = (struct shared_rows){ .is_all_due = true };
    omap_init(&s->unreachable);
    omap_init(&s->by_key);
    omap_init(&s->topics);
    omap_init(&s->sources);
    omap_init(&s->due_sources);
    omap_init(&s->due_tasks);
    omap_init(&s->due_ports);
    list_init(&s->gone);
}

void shared_deinit(struct shared_rows *s)
{
    for (const struct omap_node *n = omap_first(&s->topics); n != NULL; n = omap_next(n))
        free(((struct topic *)omap_value(n))->slots);
    omap_free_records(&s->topics);
    omap_free_records(&s->by_key);
    omap_free_records(&s->sources);
    omap_deinit(&s->unreachable);
    omap_deinit(&s->due_sources);
    omap_deinit(&s->due_tasks);
    omap_deinit(&s->due_ports);
}

/* --- Topics */

/* The first slot that has a greater serial, and at least that entry. */
static size_t slot_after(const struct topic *t, uint64_t serial, uint64_t entry)
{
    size_t i = 0, end = t->count;

    while (i < end) {
        size_t middle = i + (end - i) / 2;

        if (t->slots[middle].serial <= serial || t->slots[middle].entry < entry)
            i = middle + 1;
        else
            end = middle;
    }
    return i;
}

static void close_holes(struct topic *t)
{
    size_t count = 0;

    for (size_t i = 0; i < t->count; i++)
        if (t->slots[i].row != NULL)
            t->slots[count++] = t->slots[i];
    t->count = count;
    t->holes = 0;
}

/* With room for one more slot. NULL: out of memory. */
static struct topic *open_topic(struct shared_rows *s, const struct id *id)
{
    struct topic *t = omap_open_record(&s->topics, id_slice(id), sizeof(*t));

    if (t == NULL)
        return NULL;
    t->id = *id;
    if (t->holes > t->count / 2)
        close_holes(t);
    return ARRAY_RESERVE(t->slots, t->cap, t->count + 1) == 0 ? t : NULL;
}

/* Its key is the caller's business. */
static void free_row(struct shared_rows *s, struct shared_row *r)
{
    struct topic *t = r->topic;

    t->slots[slot_after(t, r->serial - 1, 0)].row = NULL;
    t->holes++;
    t->sum -= r->hash;
    s->gone_count -= r->is_gone;
    list_remove(&r->link);
    free(r);
    if (t->holes == t->count) {
        (void)omap_remove(&s->topics, id_slice(&t->id));
        free(t->slots);
        free(t);
    }
}

static void key_of(const struct shared_row *r, char out[DISPATCHER_KEY_MAX])
{
    struct slice key = omap_key(r->key);

    CHECK(key.len < DISPATCHER_KEY_MAX);
    memcpy(out, key.ptr, key.len);
    out[key.len] = '\0';
}

/* --- What has changed */

static void note(struct shared_rows *s, struct omap *set, const struct id *id)
{
    if (!id_is_none(id) && omap_set(set, id_slice(id), s) < 0)
        s->is_all_due = true; /* only more work */
}

/* Gateways and claims go with their network. */
static void note_removed_network(struct shared_rows *s, const struct id *network)
{
    const struct topic *t = omap_get(&s->topics, id_slice(network));

    for (size_t i = 0; t != NULL && i < t->count; i++)
        if (t->slots[i].row != NULL && !t->slots[i].row->is_gone)
            note(s, &s->due_sources, &t->slots[i].row->source);
}

static bool is_attached(const struct task *t)
{
    return t != NULL && t->attachments.count > 0 && !id_is_none(&t->node_id);
}

void shared_changed(struct shared_rows *s, const struct store_change *c)
{
    const struct id *id = &(c->after != NULL ? c->after : c->before)->id;

    switch (c->kind) {
    case OBJECT_TASK:
        if (is_attached(object_task(c->before)) || is_attached(object_task(c->after)))
            note(s, &s->due_tasks, id);
        break;
    case OBJECT_NODE:
        note(s, &s->due_sources, id);
        break;
    case OBJECT_SERVICE: /* any change: one that was quarantined has rows again */
        note(s, &s->due_sources, id);
        if (dispatcher_service_differs(object_service(c->before), object_service(c->after)))
            note(s, &s->due_ports, id);
        break;
    case OBJECT_NETWORK:
        s->are_services_due = true;
        if (c->after == NULL)
            note_removed_network(s, id);
        break;
    /* A stack's published ports stay closed during a restore. So when a restore begins or ends,
     * recompute what the nodes are told about the services. */
    case OBJECT_STACK:
        if (stack_is_being_restored(object_stack(c->before)) !=
            stack_is_being_restored(object_stack(c->after)))
            s->are_services_due = true;
        break;
    default:
        break;
    }
}

void shared_reset(struct shared_rows *s)
{
    s->is_all_due = true;
}

void shared_set_leader(struct shared_rows *s, const struct id *node)
{
    if (id_equal(node, &s->leader))
        return;
    note(s, &s->due_sources, &s->leader);
    note(s, &s->due_sources, node);
    s->leader = *node;
}

void shared_set_reachable(struct shared_rows *s, const struct id *node, bool is_reachable)
{
    if (is_reachable == (omap_get(&s->unreachable, id_slice(node)) == NULL))
        return;
    if (is_reachable)
        (void)omap_remove(&s->unreachable, id_slice(node));
    else if (omap_set(&s->unreachable, id_slice(node), s) < 0)
        return; /* the store will have it soon */
    note(s, &s->due_sources, node);
}

void shared_set_all_reachable(struct shared_rows *s)
{
    while (s->unreachable.count > 0) {
        struct id node = omap_key_id(omap_first(&s->unreachable));

        shared_set_reachable(s, &node, /*is_reachable=*/true);
    }
}

bool shared_is_current(const struct shared_rows *s)
{
    return !s->is_all_due && !s->are_services_due && s->due_sources.count + s->due_tasks.count == 0;
}

/* --- Updates */

static struct list *open_source(struct shared_rows *s, const struct id *id)
{
    struct list *rows = omap_get(&s->sources, id_slice(id));

    if (rows != NULL)
        return rows;
    rows = omap_add_record(&s->sources, id_slice(id), sizeof(*rows));
    if (rows == NULL)
        return NULL;
    list_init(rows);
    return rows;
}

/* Replaces `before`, which may be NULL.  Errors of fields_encode() */
static int put(struct update *u, struct shared_row *before, const struct assigned *row,
               struct id topic, struct id source, uint64_t hash)
{
    struct shared_rows *s = u->shared;
    struct slice key = slice_of_str(row->key);
    struct list *list = row->gone ? &s->gone : open_source(s, &source);
    struct topic *t = open_topic(s, &topic);
    struct shared_row *r;
    int rc;

    buf_clear(&u->encoded);
    rc = list == NULL || t == NULL ? -ENOMEM : frames_encode_row(row, &u->encoded, &s->refusal);
    if (rc < 0)
        return rc;
    r = malloc(sizeof(*r) + u->encoded.len);
    if (r == NULL || omap_set(&s->by_key, key, r) < 0) {
        free(r);
        return -ENOMEM;
    }
    *r = (struct shared_row){ .key = before != NULL ? before->key : omap_find(&s->by_key, key),
                              .topic = t,
                              .serial = ++s->serial,
                              .hash = hash,
                              .scan = s->scan,
                              .source = source,
                              .is_gone = row->gone,
                              .len = u->encoded.len };
    memcpy(r->encoded, u->encoded.ptr, r->len);
    list_push_back(list, &r->link);
    t->slots[t->count++] = (struct change_slot){ r->serial, u->entry, r };
    t->sum += hash;
    s->gone_count += r->is_gone;
    if (before != NULL)
        free_row(s, before);
    return 0;
}

static void offer(void *ctx, const struct assigned *row)
{
    struct update *u = ctx;
    struct shared_row *before = omap_get(&u->shared->by_key, slice_of_str(row->key));
    uint64_t hash = assigned_hash(row);
    int rc = 0;

    u->work++;
    if (before != NULL && !before->is_gone && before->hash == hash)
        before->scan = u->shared->scan;
    else if (row->endpoint != NULL)
        rc = put(u, before, row, row->endpoint->network_id, row->endpoint->node_id, hash);
    else if (row->service != NULL)
        rc = put(u, before, row, row->service->network_id, row->service->service_id, hash);
    else
        rc = put(u, before, row, no_id, row->peer->id, hash);
    if (rc == -ENOMEM)
        u->err = rc;
}

/* Unless this scan has derived it. */
static void withdraw(struct update *u, struct shared_row *r)
{
    char key[DISPATCHER_KEY_MAX];

    if (u->err < 0 || r->is_gone || r->scan == u->shared->scan)
        return;
    u->work++;
    key_of(r, key);
    u->err = put(u, r, &(struct assigned){ .key = key, .gone = true }, r->topic->id, r->source, 0);
}

static void update_source(struct update *u, const struct id *id)
{
    const struct node *n = store_node(u->rows.store, id);
    const struct service *service = store_service(u->rows.store, id);
    struct store_iter it;
    struct list *rows;

    if (n != NULL)
        u->work += dispatcher_shared_rows_of_node(&u->rows, n) / 2;
    if (service != NULL)
        dispatcher_shared_rows_of_service(&u->rows, service);
    if (omap_remove(&u->shared->due_ports, id_slice(id)) != NULL)
        STORE_EACH_OF_SERVICE (&it, u->rows.store, id, t)
            note(u->shared, &u->shared->due_tasks, &t->id);
    rows = omap_get(&u->shared->sources, id_slice(id));
    if (rows == NULL)
        return;
    LIST_EACH_SAFE (link, rows)
        withdraw(u, CONTAINER_OF(link, struct shared_row, link));
    if (list_is_empty(rows))
        free(omap_remove(&u->shared->sources, id_slice(id)));
}

static void update_task(struct update *u, const struct id *id)
{
    const struct task *t = store_task(u->rows.store, id);
    char text[DISPATCHER_KEY_MAX];
    struct slice prefix;

    if (t != NULL)
        dispatcher_shared_rows_of_task(&u->rows, t);
    (void)snprintf(text, sizeof(text), "port/%s/", id->text);
    prefix = slice_of_str(text);
    for (const struct omap_node *n = omap_lower_bound(&u->shared->by_key, prefix);
         n != NULL && omap_has_prefix(n, prefix); n = omap_next(n))
        withdraw(u, omap_value(n));
}

static void update_each(struct update *u, struct omap *due, size_t budget,
                        void (*update)(struct update *u, const struct id *id))
{
    while (due->count > 0 && u->work < budget && u->err == 0) {
        struct id id = omap_key_id(omap_first(due));

        u->shared->scan++;
        u->work++;
        update(u, &id);
        if (u->err == 0)
            (void)omap_remove(due, id_slice(&id));
    }
}

/* Turns the flags into sources that are due. */
static int spell_out(struct shared_rows *s, const struct store *store)
{
    bool is_all = s->is_all_due, has_services = is_all || s->are_services_due;
    struct store_iter it;

    s->is_all_due = s->are_services_due = false;
    if (has_services)
        STORE_EACH_STORED (&it, store, OBJECT_SERVICE, struct service, service)
            note(s, &s->due_sources, &service->id);
    if (is_all) {
        STORE_EACH (&it, store, OBJECT_NODE, struct node, n)
            note(s, &s->due_sources, &n->id);
        for (const struct omap_node *n = omap_first(&s->sources); n != NULL; n = omap_next(n)) {
            struct id id = omap_key_id(n);

            note(s, &s->due_sources, &id);
        }
    }
    return s->is_all_due ? -ENOMEM : 0;
}

/* So many are kept that a complete assignment costs a reader little more than they would have. */
static void forget_removals(struct update *u, size_t budget)
{
    struct shared_rows *s = u->shared;
    size_t kept = SHARED_GONE_MIN + (s->by_key.count - s->gone_count) / 2;

    if (s->has_late_readers)
        kept *= 2;
    for (; s->gone_count > kept && u->work < budget; u->work++) {
        struct shared_row *r = CONTAINER_OF(s->gone.next, struct shared_row, link);
        char key[DISPATCHER_KEY_MAX];

        key_of(r, key);
        (void)omap_remove(&s->by_key, slice_of_str(key));
        s->horizon = r->serial;
        free_row(s, r);
    }
}

/* What a manager finds at its start counts as older than any assignment. What changes without an entry
 * comes after the assignments of the last one. */
static uint64_t entry_of_changes(const struct shared_rows *s, const struct store *store)
{
    return s->current_at == 0 ? 0 : MAX(store_applied(store), s->current_at + 1);
}

int shared_update(struct shared_rows *s, const struct store *store, size_t *budget)
{
    struct update u = { .shared = s,
                        .rows = { .store = store,
                                  .unreachable = &s->unreachable,
                                  .node = &no_id,
                                  .leader = &s->leader,
                                  .ctx = &u,
                                  .on_row = offer },
                        .entry = entry_of_changes(s, store) };

    buf_init(&u.encoded, FRAME_LEN_MAX);
    if (!s->is_updating) /* readers have had a chance */
        forget_removals(&u, *budget / 2);
    u.err = spell_out(s, store);
    update_each(&u, &s->due_sources, *budget, update_source);
    update_each(&u, &s->due_tasks, *budget, update_task);
    buf_deinit(&u.encoded);
    *budget -= MIN(*budget, u.work);
    s->is_updating = !shared_is_current(s);
    if (!s->is_updating)
        s->current_at = MAX(s->current_at, store_applied(store));
    return u.err;
}

/* --- Reading */

struct shared_position shared_start(const struct shared_rows *s)
{
    return (struct shared_position){ .floor = s->serial };
}

struct shared_position shared_position_at(const struct shared_rows *s, const struct id *topic,
                                          uint64_t version)
{
    const struct topic *t = omap_get(&s->topics, id_slice(topic));
    size_t i = t == NULL ? 0 : slot_after(t, 0, version + 1);

    return (struct shared_position){ .serial = t == NULL || i == t->count
                                                   ? s->serial
                                                   : t->slots[i].serial - 1 };
}

void shared_set_leaving(struct shared_position *at, bool is_leaving)
{
    if (at->is_leaving != is_leaving)
        *at = (struct shared_position){ .floor = MAX(at->serial, at->floor),
                                        .is_leaving = is_leaving };
}

bool shared_is_lost(const struct shared_rows *s, const struct shared_position *at)
{
    return MAX(at->serial, at->floor) < s->horizon;
}

/* False: the slot is a hole, or tells of the removal of a row that the reader has never had. */
static bool is_news(const struct shared_row *r, const struct shared_position *at)
{
    return r != NULL && (!r->is_gone || r->serial > at->floor);
}

static void send_row(const struct shared_row *r, const struct shared_position *at,
                     struct frames *out)
{
    char key[DISPATCHER_KEY_MAX];

    if (!is_news(r, at) || id_equal(&r->source, out->node))
        return;
    if (r->is_gone || !at->is_leaving) {
        frames_add_encoded(out, slice_of(r->encoded, r->len));
        return;
    }
    key_of(r, key);
    (void)frames_add(out, &(struct assigned){ .key = key, .gone = true }); /* the key is valid */
}

/* A cheap filter: equal ids have equal tags, and a false match only costs a copy. */
static uint64_t source_tag(const struct id *id)
{
    uint64_t tag;

    memcpy(&tag, id->text, sizeof(tag));
    return tag;
}

static size_t end_of_excerpt(const struct topic *t, size_t first)
{
    return MIN((first / EXCERPT_SLOTS + 1) * EXCERPT_SLOTS, t->count);
}

/* Leaves `e->rows` NULL if memory runs out. */
static void fill_excerpt(struct excerpt *e, const struct topic *t, size_t first,
                         const struct shared_position *at)
{
    const struct shared_row *rows[EXCERPT_SLOTS];
    size_t count = 0, len = 0;

    for (e->end = first; e->end < end_of_excerpt(t, first) && len < EXCERPT_LEN_MAX; e->end++) {
        const struct shared_row *r = t->slots[e->end].row;

        e->serial = t->slots[e->end].serial;
        if (is_news(r, at)) {
            rows[count++] = r;
            len += r->len;
        }
    }
    e->count = count;
    e->rows = chunk_new(len);
    for (size_t i = 0, offset = 0; e->rows != NULL && i < count; offset += rows[i++]->len) {
        memcpy(e->rows->bytes + offset, rows[i]->encoded, rows[i]->len);
        e->sources[i] = source_tag(&rows[i]->source);
    }
}

/* Returns the excerpt that begins at slot `first`. NULL: out of memory. */
static const struct excerpt *open_excerpt(struct omap *excerpts, const struct topic *t,
                                          size_t first, const struct shared_position *at)
{
    const uint64_t from = t->slots[first].serial,
                   to = t->slots[end_of_excerpt(t, first) - 1].serial;
    /* No two slots have the same serial. All floors before the excerpt select the same rows, and so
     * do all floors after it. */
    const uint64_t key[] = { from, MIN(MAX(at->floor, from - 1), to) };
    struct excerpt *e = omap_open_record(excerpts, slice_of(key, sizeof(key)), sizeof(*e));

    if (e != NULL && e->end == 0)
        fill_excerpt(e, t, first, at);
    return e == NULL || e->rows == NULL ? NULL : e;
}

/* An excerpt must be no longer than the frames may become, and have no row about their node. */
static bool suits(const struct excerpt *e, const struct frames *out)
{
    const uint64_t own = source_tag(out->node);

    for (size_t i = 0; i < e->count; i++)
        if (e->sources[i] == own)
            return false;
    return e->rows->len <= out->room;
}

bool shared_read(const struct shared_rows *s, const struct id *topic, struct shared_position *at,
                 struct omap *excerpts, struct frames *out)
{
    const struct topic *t = omap_get(&s->topics, id_slice(topic));
    size_t copies_until = 0; /* the slots before this one are sent row by row */

    for (size_t i = t == NULL ? 0 : slot_after(t, at->serial, 0); t != NULL && i < t->count;) {
        const struct excerpt *e;

        if (frames_are_full(out))
            return false;
        if (i < copies_until) {
            send_row(t->slots[i].row, at, out);
            at->serial = t->slots[i++].serial;
            continue;
        }
        e = at->is_leaving ? NULL : open_excerpt(excerpts, t, i, at);
        if (e == NULL && !at->is_leaving)
            out->err = -ENOMEM;
        if (e == NULL || !suits(e, out)) {
            copies_until = end_of_excerpt(t, i);
            continue;
        }
        if (e->count > 0)
            frames_add_chunk(out, e->rows, e->count);
        at->serial = e->serial;
        i = e->end;
    }
    at->serial = s->serial;
    return true;
}

void shared_free_excerpts(struct omap *excerpts)
{
    for (const struct omap_node *n = omap_first(excerpts); n != NULL; n = omap_next(n))
        chunk_release(((struct excerpt *)omap_value(n))->rows);
    omap_free_records(excerpts);
}

uint64_t shared_sum(const struct shared_rows *s, const struct id *topic, const struct id *node)
{
    const struct topic *t = omap_get(&s->topics, id_slice(topic));
    const struct list *own = omap_get(&s->sources, id_slice(node));
    uint64_t sum = t == NULL ? 0 : t->sum;

    if (own != NULL)
        LIST_EACH (link, own) {
            const struct shared_row *r = CONTAINER_OF(link, struct shared_row, link);

            sum -= r->topic == t ? r->hash : 0;
        }
    return sum;
}
