/* node/shared/store/store.c - Holds the cluster's objects in memory: in tables by id, with indices by
 * name, service and node, and an undo log for one transaction.
 *
 * Changes are applied one by one; if one is refused, the previous ones are undone in reverse order.
 * Objects that a transaction replaced or removed are freed by the next apply, because its changes
 * borrow them. */
#include "node/shared/store/store.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/byte_order.h"
#include "base/check.h"
#include "base/collections/omap.h"
#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/slice.h"
#include "base/unconst.h"
#include "node/shared/object/allow.h"
#include "node/shared/object/one_off.h"
#include "node/shared/store/survey.h"

#define SNAPSHOT_FORMAT 1

struct store {
    struct omap tables[OBJECT_KIND_MAX + 1]; /* id -> object */
    struct omap names[OBJECT_KIND_MAX + 1];  /* name -> object, of kinds that have names */
    struct omap by_service;                  /* service id, task id -> task */
    struct omap by_node;                     /* node id, task id -> task */
    struct omap with_rules;                  /* id -> service that has network rules */
    struct omap unassigned;                  /* service id, task id -> task */
    struct omap loads;                       /* node id -> struct node_load *, owned */
    uint64_t applied;
    struct store_change *changes; /* of the last transaction; owns what is no longer stored */
    size_t change_count;
};

/* --- Indices. Keys of the two-part indices are the two ids side by side. */

struct pair_key {
    char text[2 * ID_LEN];
};

static struct slice pair_key(struct pair_key *key, const struct id *owner, const struct id *id)
{
    memcpy(key->text, owner->text, ID_LEN);
    memcpy(key->text + ID_LEN, id->text, ID_LEN);
    return slice_of(key->text, sizeof(key->text));
}

static bool has_rules(unsigned kind, const struct object *o)
{
    return kind == OBJECT_SERVICE && allow_mode_of(&object_service(o)->spec.labels) != ALLOW_OFF;
}

static void unindex(struct store *s, unsigned kind, const struct object *object)
{
    const char *name = object_name(kind, object);
    struct pair_key key;

    (void)omap_remove(&s->tables[kind], id_slice(&object->id)); /* may not be there yet */
    if (name != NULL && omap_get(&s->names[kind], slice_of_str(name)) == object)
        (void)omap_remove(&s->names[kind], slice_of_str(name));
    if (has_rules(kind, object))
        (void)omap_remove(&s->with_rules, id_slice(&object->id));
    if (kind == OBJECT_TASK) {
        const struct task *task = object_task(object);

        (void)omap_remove(&s->by_service, pair_key(&key, &task->service_id, &task->id));
        (void)omap_remove(&s->by_node, pair_key(&key, &task->node_id, &task->id));
    }
}

/* Puts the object into every index it belongs to, or into none. */
static int index_object(struct store *s, unsigned kind, struct object *object)
{
    const char *name = object_name(kind, object);
    struct pair_key key;
    int rc;

    rc = omap_set(&s->tables[kind], id_slice(&object->id), object);
    if (rc == 0 && name != NULL)
        rc = omap_set(&s->names[kind], slice_of_str(name), object);
    if (rc == 0 && has_rules(kind, object))
        rc = omap_set(&s->with_rules, id_slice(&object->id), object);
    if (rc == 0 && kind == OBJECT_TASK) {
        const struct task *task = object_task(object);

        if (!id_is_none(&task->service_id))
            rc = omap_set(&s->by_service, pair_key(&key, &task->service_id, &task->id), object);
        if (rc == 0 && !id_is_none(&task->node_id))
            rc = omap_set(&s->by_node, pair_key(&key, &task->node_id, &task->id), object);
    }
    if (rc < 0)
        unindex(s, kind, object);
    return rc;
}

/* Of two versions of an object: then indexing one replaces the other, and needs no memory. */
static bool has_same_keys(unsigned kind, const struct object *a, const struct object *b)
{
    const char *a_name = object_name(kind, a), *b_name = object_name(kind, b);

    if (a_name == NULL || b_name == NULL ? a_name != b_name : strcmp(a_name, b_name) != 0)
        return false;
    if (has_rules(kind, a) != has_rules(kind, b))
        return false;
    return kind != OBJECT_TASK ||
           (id_equal(&object_task(a)->service_id, &object_task(b)->service_id) &&
            id_equal(&object_task(a)->node_id, &object_task(b)->node_id));
}

/* --- The survey. It follows a transaction only when all of it is applied, so it is never undone. */

static const struct resources *reserved_by(const struct task *t)
{
    static const struct resources nothing;

    return t->spec.resources == NULL || t->spec.resources->reservations == NULL
               ? &nothing
               : t->spec.resources->reservations;
}

static void node_load_add(struct node_load *load, const struct task *t)
{
    load->tasks++;
    load->live += task_is_live(t);
    load->with_generic += t->assigned_generic.count > 0;
    load->nano_cpus += (uint64_t)reserved_by(t)->nano_cpus;
    load->memory_bytes += (uint64_t)reserved_by(t)->memory_bytes;
}

void node_load_subtract(struct node_load *load, const struct task *t)
{
    load->tasks--;
    load->live -= task_is_live(t);
    load->with_generic -= t->assigned_generic.count > 0;
    load->nano_cpus -= (uint64_t)reserved_by(t)->nano_cpus;
    load->memory_bytes -= (uint64_t)reserved_by(t)->memory_bytes;
}

/* Accepts NULL. */
static int survey_add(struct store *s, const struct task *t)
{
    struct node_load *load;
    struct pair_key key;

    if (t != NULL && t->status.state < TASK_ASSIGNED)
        return omap_set(&s->unassigned, pair_key(&key, &t->service_id, &t->id), unconst(t));
    if (t == NULL || !task_holds_resources(t))
        return 0;
    load = omap_open_record(&s->loads, id_slice(&t->node_id), sizeof(*load));
    if (load == NULL)
        return -ENOMEM;
    node_load_add(load, t);
    return 0;
}

/* Accepts NULL. */
static void survey_remove(struct store *s, const struct task *t)
{
    struct node_load *load;
    struct pair_key key;

    if (t != NULL && t->status.state < TASK_ASSIGNED)
        (void)omap_remove(&s->unassigned, pair_key(&key, &t->service_id, &t->id));
    load =
        t == NULL || !task_holds_resources(t) ? NULL : omap_get(&s->loads, id_slice(&t->node_id));
    if (load == NULL)
        return;
    node_load_subtract(load, t);
    if (load->tasks == 0)
        free(omap_remove(&s->loads, id_slice(&t->node_id)));
}

static int survey_changes(struct store *s)
{
    int rc = 0;

    for (size_t i = 0; i < s->change_count; i++) {
        if (s->changes[i].kind != OBJECT_TASK)
            continue;
        survey_remove(s, object_task(s->changes[i].before));
        if (rc == 0)
            rc = survey_add(s, object_task(s->changes[i].after));
    }
    return rc;
}

/* --- Life */

int store_new(struct store **out)
{
    struct store *s = calloc(1, sizeof(*s));

    if (s == NULL)
        return -ENOMEM;
    for (unsigned kind = 0; kind <= OBJECT_KIND_MAX; kind++) {
        omap_init(&s->tables[kind]);
        omap_init(&s->names[kind]);
    }
    omap_init(&s->by_service);
    omap_init(&s->by_node);
    omap_init(&s->with_rules);
    omap_init(&s->unassigned);
    omap_init(&s->loads);
    *out = s;
    return 0;
}

static void release_changes(struct store *s)
{
    for (size_t i = 0; i < s->change_count; i++) {
        /* `before` is in no table any more */
        object_free(s->changes[i].kind, unconst(s->changes[i].before));
    }
    free(s->changes);
    s->changes = NULL;
    s->change_count = 0;
}

static void clear(struct store *s)
{
    release_changes(s);
    for (unsigned kind = 0; kind <= OBJECT_KIND_MAX; kind++) {
        for (const struct omap_node *n = omap_first(&s->tables[kind]); n != NULL; n = omap_next(n))
            object_free(kind, omap_value(n));
        omap_deinit(&s->tables[kind]);
        omap_deinit(&s->names[kind]);
    }
    omap_deinit(&s->by_service);
    omap_deinit(&s->by_node);
    omap_deinit(&s->with_rules);
    omap_deinit(&s->unassigned);
    omap_free_records(&s->loads);
}

void store_free(struct store *s)
{
    if (s == NULL)
        return;
    clear(s);
    free(s);
}

/* --- Applying */

static void blame(struct errmsg *culprit, const struct change *c, const char *name,
                  const char *what)
{
    if (culprit != NULL)
        (void)snprintf(culprit->text, sizeof(culprit->text), "%s %s%s%s: %s",
                       object_kind_text(c->kind), str_or_empty(name), name != NULL ? " " : "",
                       c->id.text, what);
}

static int decode_change(const struct change *c, uint64_t index, wall_ns at,
                         const struct object *before, struct object **out, struct errmsg *culprit)
{
    struct object *object = object_new(c->kind);
    int rc;

    if (object == NULL)
        return -ENOMEM;
    rc = fields_decode(object_kind_type(c->kind), bytes_slice(&c->object), object, culprit);
    if (rc < 0) {
        free(object);
        return rc;
    }
    if (!id_equal(&object->id, &c->id)) {
        blame(culprit, c, NULL, "carries another object");
        object_free(c->kind, object);
        return ERR_MALFORMED;
    }
    object->version.index = index;
    object->updated_at = at;
    object->created_at = before == NULL ? at : before->created_at;
    *out = object;
    return 0;
}

/* Conditions that every change must meet, from any proposer. */
static int check_change(const struct change *c, uint64_t index, const struct object *before,
                        struct errmsg *culprit)
{
    if (c->op == CHANGE_CREATE && before != NULL) {
        blame(culprit, c, NULL, "already exists");
        return ERR_EXISTS;
    }
    if (c->op != CHANGE_CREATE && before == NULL) {
        blame(culprit, c, NULL, "no such object");
        return ERR_NOT_FOUND;
    }
    if (before != NULL && before->version.index == index) {
        blame(culprit, c, NULL, "is changed twice in one transaction");
        return ERR_MALFORMED;
    }
    if (before != NULL && c->based_on != 0 && c->based_on != before->version.index) {
        blame(culprit, c, NULL, "was changed by another request in the meantime");
        return ERR_STALE;
    }
    return 0;
}

static int apply_change(struct store *s, const struct change *c, uint64_t index, wall_ns at,
                        struct store_change *out, struct errmsg *culprit)
{
    struct object *before, *after = NULL;
    const struct object *holder;
    int rc;

    if (object_kind_type(c->kind) == NULL)
        return ERR_MALFORMED;
    before = omap_get(&s->tables[c->kind], id_slice(&c->id));
    rc = check_change(c, index, before, culprit);
    if (rc < 0)
        return rc;
    if (c->op != CHANGE_REMOVE) {
        const char *name;

        rc = decode_change(c, index, at, before, &after, culprit);
        if (rc < 0)
            return rc;
        name = object_name(c->kind, after);
        holder = name == NULL ? NULL : store_find_name(s, c->kind, name);
        if (holder != NULL && holder != before) {
            blame(culprit, c, name, "the name is in use");
            object_free(c->kind, after);
            return ERR_EXISTS;
        }
    }
    if (before != NULL && (after == NULL || !has_same_keys(c->kind, before, after)))
        unindex(s, c->kind, before);
    if (after != NULL) {
        rc = index_object(s, c->kind, after);
        if (rc < 0) { /* out of memory: the caller stops the manager */
            object_free(c->kind, after);
            object_free(c->kind, before);
            return rc;
        }
    }
    *out = (struct store_change){ .kind = c->kind, .before = before, .after = after };
    return 0;
}

/* Undoing needs memory for index nodes; without it the store is inconsistent. */
static int undo_changes(struct store *s)
{
    int rc = 0;

    while (s->change_count > 0) {
        struct store_change *c = &s->changes[--s->change_count];
        struct object *before = unconst(c->before), *after = unconst(c->after);

        if (after != NULL) {
            unindex(s, c->kind, after);
            object_free(c->kind, after);
        }
        if (before != NULL && rc == 0)
            rc = index_object(s, c->kind, before);
        if (rc < 0)
            object_free(c->kind, before); /* in no table any more */
    }
    return rc;
}

/* The node that took the request has checked this too, but before any revocation that overtook it. */
static int check_grant(const struct store *s, const struct transaction *t, struct errmsg *culprit)
{
    const struct grant *g = store_grant(s, &t->grant);

    if (id_is_none(&t->grant) ||
        (g != NULL && (g->role == ACCESS_ADMIN || role_has_scope(g->role)) &&
         !grant_is_expired(g, t->at)))
        return 0;
    if (culprit != NULL)
        (void)snprintf(culprit->text, sizeof(culprit->text),
                       "grant %s does not allow changes, or is no longer valid", t->grant.text);
    return ERR_FORBIDDEN;
}

int store_apply(struct store *s, uint64_t index, const struct transaction *t,
                struct store_changes *out, struct errmsg *culprit)
{
    int rc = 0;

    CHECK(index > s->applied);
    release_changes(s);
    s->applied = index;
    *out = (struct store_changes){ 0 };
    if (t->changes.count == 0)
        return 0;
    rc = check_grant(s, t, culprit);
    if (rc < 0)
        return rc;
    s->changes = calloc(t->changes.count, sizeof(*s->changes));
    if (s->changes == NULL)
        return -ENOMEM;
    for (size_t i = 0; i < t->changes.count && rc == 0; i++) {
        rc = apply_change(s, &t->changes.items[i], index, t->at, &s->changes[s->change_count],
                          culprit);
        if (rc == 0)
            s->change_count++;
    }
    if (rc < 0) {
        int undone = undo_changes(s);

        release_changes(s);
        return undone < 0 ? undone : rc;
    }
    rc = survey_changes(s); /* out of memory: the caller stops the manager */
    if (rc == 0)
        *out = (struct store_changes){ .items = s->changes, .count = s->change_count };
    return rc;
}

uint64_t store_applied(const struct store *s)
{
    return s->applied;
}

void store_set_applied(struct store *s, uint64_t index)
{
    CHECK(index >= s->applied);
    s->applied = index;
}

/* --- Reading */

const struct object *store_get(const struct store *s, unsigned kind, const struct id *id)
{
    CHECK(kind <= OBJECT_KIND_MAX);
    return omap_get(&s->tables[kind], id_slice(id));
}

const struct object *store_find_name(const struct store *s, unsigned kind, const char *name)
{
    CHECK(kind <= OBJECT_KIND_MAX);
    return omap_get(&s->names[kind], slice_of_str(name));
}

size_t store_count(const struct store *s, unsigned kind)
{
    CHECK(kind <= OBJECT_KIND_MAX);
    return s->tables[kind].count;
}

const struct cluster *store_the_cluster(const struct store *s)
{
    struct store_iter it;

    return object_cluster(store_first(s, OBJECT_CLUSTER, &it));
}

const struct grant *store_find_grant(const struct store *s, const struct credential *credential)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_GRANT, struct grant, g)
        if (fields_equal(&credential_type, &g->credential, credential))
            return g;
    return NULL;
}

static const struct object *begin_at(const struct omap_node *n, struct store_iter *it)
{
    *it = (struct store_iter){ .at = n };
    return n == NULL ? NULL : omap_value(n);
}

const struct object *store_first_stored(const struct store *s, unsigned kind, struct store_iter *it)
{
    CHECK(kind <= OBJECT_KIND_MAX);
    return begin_at(omap_first(&s->tables[kind]), it);
}

const struct object *store_first(const struct store *s, unsigned kind, struct store_iter *it)
{
    const struct object *o = store_first_stored(s, kind, it);

    it->skips_one_offs = kind == OBJECT_SERVICE;
    return it->skips_one_offs && service_is_one_off(object_service(o)) ? store_next(it) : o;
}

const struct object *store_first_named(const struct store *s, unsigned kind, const char *name,
                                       struct store_iter *it)
{
    CHECK(kind <= OBJECT_KIND_MAX);
    return begin_at(omap_lower_bound(&s->names[kind], slice_of_str(name)), it);
}

const struct object *store_next(struct store_iter *it)
{
    do
        it->at = omap_next(it->at);
    while (it->at != NULL && it->skips_one_offs && service_is_one_off(omap_value(it->at)));
    return it->at == NULL ? NULL : omap_value(it->at);
}

static const struct task *first_owned(const struct omap *index, const struct id *owner,
                                      struct store_iter *it)
{
    *it = (struct store_iter){ .at = omap_lower_bound(index, id_slice(owner)), .owner = *owner };
    if (id_is_none(owner) || it->at == NULL || !omap_has_prefix(it->at, id_slice(owner)))
        return NULL;
    return omap_value(it->at);
}

const struct task *store_first_of_service(const struct store *s, const struct id *service,
                                          struct store_iter *it)
{
    return first_owned(&s->by_service, service, it);
}

const struct task *store_first_of_node(const struct store *s, const struct id *node,
                                       struct store_iter *it)
{
    return first_owned(&s->by_node, node, it);
}

const struct task *store_next_task(struct store_iter *it)
{
    it->at = omap_next(it->at);
    if (it->at == NULL || !omap_has_prefix(it->at, id_slice(&it->owner)))
        return NULL;
    return omap_value(it->at);
}

struct node_load store_load_of(const struct store *s, const struct id *node)
{
    const struct node_load *load = omap_get(&s->loads, id_slice(node));

    return load == NULL ? (struct node_load){ 0 } : *load;
}

const struct object *store_first_unassigned(const struct store *s, struct store_iter *it)
{
    return begin_at(omap_first(&s->unassigned), it);
}

const struct object *store_first_with_rules(const struct store *s, struct store_iter *it)
{
    return begin_at(omap_first(&s->with_rules), it);
}

const struct object *store_first_task_from(const struct store *s, const struct id *id,
                                           struct store_iter *it)
{
    return begin_at(omap_lower_bound(&s->tables[OBJECT_TASK], id_slice(id)), it);
}

const struct id *store_next_service_of_tasks(const struct store *s, const struct id *after)
{
    const struct id above_all = { "~" };
    struct pair_key key;
    const struct omap_node *n = omap_lower_bound(&s->by_service, pair_key(&key, after, &above_all));

    return n == NULL ? NULL : &object_task(omap_value(n))->service_id;
}

/* --- Snapshots: a header, then each object as kind (1 byte), length (4 bytes), bytes. */

static int put_u32(struct buf *out, uint32_t v)
{
    const uint8_t bytes[4] = { (uint8_t)v, (uint8_t)(v >> 8), (uint8_t)(v >> 16),
                               (uint8_t)(v >> 24) };

    return buf_append(out, bytes, sizeof(bytes));
}

#define SNAPSHOT_HEADER_LEN 12 /* format, applied index low and high */

static int snapshot_object(unsigned kind, const struct object *object, struct buf *scratch,
                           struct buf *out)
{
    int rc;

    buf_clear(scratch);
    rc = fields_encode(object_kind_type(kind), object, scratch, NULL);
    if (rc == 0)
        rc = buf_append_byte(out, (uint8_t)kind);
    if (rc == 0)
        rc = put_u32(out, (uint32_t)scratch->len);
    if (rc == 0)
        rc = buf_append_slice(out, buf_slice(scratch));
    return rc;
}

int store_snapshot(const struct store *s, struct buf *out)
{
    struct buf scratch;
    int rc;

    buf_init(&scratch, out->limit);
    rc = put_u32(out, SNAPSHOT_FORMAT);
    if (rc == 0)
        rc = put_u32(out, (uint32_t)s->applied);
    if (rc == 0)
        rc = put_u32(out, (uint32_t)(s->applied >> 32));
    for (unsigned kind = 1; kind <= OBJECT_KIND_MAX && rc == 0; kind++)
        for (const struct omap_node *n = omap_first(&s->tables[kind]); n != NULL && rc == 0;
             n = omap_next(n))
            rc = snapshot_object(kind, omap_value(n), &scratch, out);
    buf_deinit(&scratch);
    return rc;
}

int store_load_object(struct store *s, unsigned kind, struct slice encoded)
{
    const struct fields *type = object_kind_type(kind);
    struct object *object;
    const char *name;
    int rc;

    if (type == NULL)
        return ERR_MALFORMED;
    object = object_new(kind);
    if (object == NULL)
        return -ENOMEM;
    rc = fields_decode(type, encoded, object, NULL);
    if (rc < 0) {
        free(object);
        return rc;
    }
    name = object_name(kind, object);
    if (store_get(s, kind, &object->id) != NULL ||
        (name != NULL && store_find_name(s, kind, name) != NULL)) {
        object_free(kind, object);
        return ERR_EXISTS;
    }
    rc = index_object(s, kind, object);
    if (rc == 0 && kind == OBJECT_TASK)
        rc = survey_add(s, object_task(object));
    if (rc < 0) {
        unindex(s, kind, object);
        object_free(kind, object);
    }
    return rc;
}

static int read_snapshot(struct store *s, struct slice snapshot)
{
    const uint8_t *p = snapshot.ptr, *end = snapshot.ptr + snapshot.len;
    int rc = 0;

    if (snapshot.len < SNAPSHOT_HEADER_LEN || (uint32_t)le_get(p, 4) != SNAPSHOT_FORMAT)
        return ERR_MALFORMED;
    s->applied = (uint64_t)(uint32_t)le_get(p + 4, 4) | (uint64_t)(uint32_t)le_get(p + 8, 4) << 32;
    p += SNAPSHOT_HEADER_LEN;
    while (p < end && rc == 0) {
        size_t left = (size_t)(end - p), len;

        if (left < 5)
            return ERR_MALFORMED;
        len = (uint32_t)le_get(p + 1, 4);
        if (len > left - 5)
            return ERR_MALFORMED;
        rc = store_load_object(s, p[0], slice_of(p + 5, len));
        p += 5 + len;
    }
    return rc == ERR_EXISTS ? ERR_MALFORMED : rc;
}

int store_restore(struct store *s, struct slice snapshot)
{
    struct store *fresh, old;
    int rc;

    rc = store_new(&fresh);
    if (rc < 0)
        return rc;
    rc = read_snapshot(fresh, snapshot);
    if (rc == 0) { /* swap the contents, free the old ones */
        old = *s;
        *s = *fresh;
        *fresh = old;
    }
    store_free(fresh);
    return rc;
}
