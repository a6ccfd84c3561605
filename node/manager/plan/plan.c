/* Keeps the changes of one reconcile pass on top of the store, and makes a transaction of them. */
#include "node/manager/plan/plan.h"

#include <assert.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/omap_records.h"
#include "node/manager/plan/invariants.h"

#define ARENA_LEN_MAX (256 * MIB)
#define CACHE_LEN_MIN 1024
/* The cache is used once a service has this many tasks. */
#define CACHE_FROM 128
/* The effort that one change counts for, since it is copied, encoded, applied and sent. */
#define CHANGE_EFFORT 8
/* Listing this many objects with plan_all() counts as one unit of effort. */
#define LISTED_PER_EFFORT 8

struct plan_entry {
    enum change_op op;
    struct object *object; /* owned; NULL when removed */
};

/* --- The cache. Reconcilers look each task of a service up a dozen times: the trees would take most of
 * a pass. It is a hash table with linear probing, at most half full. */

struct cached {
    const struct object *object; /* as the plan has it; NULL: removed, or the place is free */
    uint64_t hash;               /* of kind and id; 0: the place is free */
};

struct plan_cache {
    size_t len, used; /* len is a power of two */
    struct cached places[];
};

/* Equal ids of different kinds never have the same hash. */
static uint64_t cache_hash(unsigned kind, const struct id *id)
{
    uint64_t bits;

    static_assert(OBJECT_KIND_MAX <= UINT8_MAX, "a kind is the last byte of a hash");
    memcpy(&bits, id->text + ID_LEN - sizeof(bits), sizeof(bits));
    return (bits * UINT64_C(0x9e3779b97f4a7c15) & ~(uint64_t)UINT8_MAX) | kind;
}

/* Returns the cache's entry for the object, or else the free entry where it would go. */
static struct cached *cache_place(struct plan_cache *c, uint64_t hash, const struct id *id)
{
    for (size_t i = (size_t)(hash >> 40);; i++) {
        struct cached *at = &c->places[i & (c->len - 1)];

        if (at->hash == 0 ||
            (at->hash == hash && at->object != NULL && id_equal(&at->object->id, id)))
            return at;
    }
}

static const struct object *cache_get(const struct plan *p, unsigned kind, const struct id *id)
{
    return p->cache == NULL ? NULL : cache_place(p->cache, cache_hash(kind, id), id)->object;
}

static void cache_set(const struct plan *p, unsigned kind, const struct id *id,
                      const struct object *object)
{
    uint64_t hash = cache_hash(kind, id);
    struct cached *at = p->cache == NULL ? NULL : cache_place(p->cache, hash, id);

    if (at == NULL || (at->hash == 0 && (object == NULL || p->cache->used >= p->cache->len / 2)))
        return;
    p->cache->used += at->hash == 0;
    *at = (struct cached){ .object = object, .hash = hash };
}

/* Replaces the cache with an empty one, unless `count` more objects fit. If memory runs out, the
 * plan works without a cache, and is only slower. */
static void cache_reserve(struct plan *p, size_t count)
{
    size_t len = CACHE_LEN_MIN;

    if (p->cache != NULL && p->cache->used + count <= p->cache->len / 2)
        return;
    while (len < 4 * count)
        len *= 2;
    free(p->cache);
    p->cache = calloc(1, sizeof(*p->cache) + len * sizeof(p->cache->places[0]));
    if (p->cache != NULL)
        p->cache->len = len;
}

/* --- Objects */

void plan_init(struct plan *p, const struct store *s, struct control_time now, struct prng *rng)
{
    *p = (struct plan){ .store = s,
                        .now = now,
                        .rng = rng,
                        .deadline = MONO_NEVER,
                        .routed = UINT64_MAX,
                        .steps = SIZE_MAX };
    arena_init(&p->arena, ARENA_LEN_MAX);
    for (unsigned kind = 0; kind <= OBJECT_KIND_MAX; kind++)
        omap_init(&p->changed[kind]);
}

void plan_deinit(struct plan *p)
{
    for (unsigned kind = 0; kind <= OBJECT_KIND_MAX; kind++) {
        for (const struct omap_node *n = omap_first(&p->changed[kind]); n != NULL;
             n = omap_next(n)) {
            struct plan_entry *e = omap_value(n);

            object_free(kind, e->object);
            free(e);
        }
        omap_deinit(&p->changed[kind]);
    }
    free(p->cache);
    arena_deinit(&p->arena);
}

static struct plan_entry *find(const struct plan *p, unsigned kind, const struct id *id)
{
    return omap_get(&p->changed[kind], id_slice(id));
}

/* `stored` is the store's object, or NULL if it is still to be looked up. */
static const struct object *look_up(const struct plan *p, unsigned kind, const struct id *id,
                                    const struct object *stored)
{
    const struct object *object = cache_get(p, kind, id);
    const struct plan_entry *e;

    if (object != NULL)
        return object;
    e = stored == NULL || p->alters_stored[kind] ? find(p, kind, id) : NULL;
    object = e != NULL ? e->object : stored != NULL ? stored : store_get(p->store, kind, id);
    cache_set(p, kind, id, object);
    return object;
}

const struct object *plan_get(const struct plan *p, unsigned kind, const struct id *id)
{
    return id_is_none(id) ? NULL : look_up(p, kind, id, NULL);
}

const struct object *plan_current(const struct plan *p, unsigned kind, const struct object *stored)
{
    return look_up(p, kind, &stored->id, stored);
}

const struct task *plan_stored_task(const struct plan *p, const struct task *t)
{
    return find(p, OBJECT_TASK, &t->id) == NULL ? t : store_task(p->store, &t->id);
}

const struct object *plan_find_name(const struct plan *p, unsigned kind, const char *name)
{
    const struct object *stored = store_find_name(p->store, kind, name);
    const struct object *seen = stored == NULL ? NULL : plan_current(p, kind, stored);

    for (const struct omap_node *n = omap_first(&p->changed[kind]); n != NULL && seen == NULL;
         n = omap_next(n)) {
        const struct plan_entry *e = omap_value(n);

        if (e->op == CHANGE_CREATE && strcmp(str_or_empty(object_name(kind, e->object)), name) == 0)
            seen = e->object;
    }
    return seen;
}

static int compare_with_task(const void *id, const void *task)
{
    return id_cmp(id, &(*(const struct task *const *)task)->id);
}

/* Makes later lookups and lists return `object` for this ID. `object` is NULL after a removal. */
static void show(struct plan *p, unsigned kind, const struct id *id, const struct object *object)
{
    const struct tasks_view *listed = &p->listed_tasks;
    const struct task **at = NULL;

    cache_set(p, kind, id, object);
    if (kind == OBJECT_TASK && listed->count > 0)
        at = bsearch(id, listed->items, listed->count, sizeof(*at), compare_with_task);
    if (at != NULL)
        p->listed_now[at - listed->items] = object;
}

/* Records a change, and takes ownership of `object`. Returns NULL and sets p->err if memory runs
 * out. */
static struct plan_entry *add(struct plan *p, unsigned kind, const struct id *id, enum change_op op,
                              struct object *object)
{
    struct plan_entry *e = omap_add_record(&p->changed[kind], id_slice(id), sizeof(*e));

    if (e == NULL) {
        object_free(kind, object);
        p->err = -ENOMEM;
        return NULL;
    }
    e->op = op;
    e->object = object;
    p->effort += CHANGE_EFFORT;
    p->alters_stored[kind] |= op != CHANGE_CREATE;
    show(p, kind, id, object);
    return e;
}

struct object *plan_edit(struct plan *p, unsigned kind, const struct id *id)
{
    struct plan_entry *e = find(p, kind, id);
    const struct object *stored;
    struct object *copy;

    if (e != NULL)
        return e->object;
    stored = store_get(p->store, kind, id);
    if (stored == NULL)
        return NULL;
    copy = object_copy(kind, stored);
    if (copy == NULL) {
        p->err = -ENOMEM;
        return NULL;
    }
    e = add(p, kind, id, CHANGE_UPDATE, copy);
    return e == NULL ? NULL : e->object;
}

struct object *plan_create(struct plan *p, unsigned kind)
{
    uint8_t bits[ID_RANDOM_LEN];
    struct id id;

    prng_bytes(p->rng, bits, sizeof(bits));
    id = id_from_random(bits);
    return plan_create_as(p, kind, &id);
}

struct object *plan_create_as(struct plan *p, unsigned kind, const struct id *id)
{
    struct object *object = object_new(kind);
    struct plan_entry *e;

    if (object == NULL) {
        p->err = -ENOMEM;
        return NULL;
    }
    object->id = *id;
    object->created_at = object->updated_at = p->now.wall;
    e = add(p, kind, &object->id, CHANGE_CREATE, object);
    return e == NULL ? NULL : e->object;
}

void plan_remove(struct plan *p, unsigned kind, const struct id *id)
{
    struct id copy = *id; /* it may be part of the object that is freed */
    struct plan_entry *e = find(p, kind, &copy);

    if (e == NULL) {
        (void)add(p, kind, &copy, CHANGE_REMOVE, NULL); /* p->err says if it failed */
        return;
    }
    show(p, kind, &copy, NULL);
    object_free(kind, e->object);
    e->object = NULL;
    if (e->op == CHANGE_CREATE) {
        (void)omap_remove(&p->changed[kind], id_slice(&copy));
        free(e);
        return;
    }
    e->op = CHANGE_REMOVE;
}

bool plan_step(struct plan *p)
{
    if (p->steps == 0) {
        p->is_unfinished = true;
        return false;
    }
    p->steps--;
    return true;
}

bool plan_step_with(struct plan *p, const struct task *t)
{
    return t->version.index == 0 || plan_step(p);
}

void plan_wake_at(struct plan *p, wall_ns when)
{
    mono_ns delay = when <= p->now.wall ? 0 : (mono_ns)(when - p->now.wall);

    p->deadline = MIN(p->deadline, mono_after(p->now.mono, delay));
}

void plan_await_routing(struct plan *p, const struct id *service_id)
{
    if (p->awaiting != NULL && omap_set(p->awaiting, id_slice(service_id), p) < 0)
        p->err = -ENOMEM;
}

/* --- Lists */

typedef bool (*belongs)(const struct object *object, const struct id *owner);

static bool of_service(const struct object *object, const struct id *owner)
{
    return id_equal(&object_task(object)->service_id, owner);
}

static size_t add_created(struct plan *p, unsigned kind, belongs filter, const struct id *owner,
                          const struct object **items, size_t count)
{
    for (const struct omap_node *n = omap_first(&p->changed[kind]); n != NULL; n = omap_next(n)) {
        const struct plan_entry *e = omap_value(n);

        if (e->object == NULL || e->op != CHANGE_CREATE)
            continue;
        if (filter == NULL || filter(e->object, owner))
            items[count++] = e->object;
    }
    return count;
}

static const struct object **list_memory(struct plan *p, size_t count)
{
    const struct object **items = arena_alloc(&p->arena, count + 1, sizeof(*items));

    if (items == NULL)
        p->err = -ENOMEM;
    return items;
}

struct objects_view plan_all(struct plan *p, unsigned kind)
{
    size_t room = store_count(p->store, kind) + p->changed[kind].count;
    struct objects_view list = { .items = list_memory(p, room) };
    struct store_iter it;

    if (list.items == NULL)
        return list;
    p->effort += room / LISTED_PER_EFFORT;
    for (const struct object *o = store_first_stored(p->store, kind, &it); o != NULL;
         o = store_next(&it)) {
        const struct object *seen = plan_current(p, kind, o);

        if (seen != NULL)
            list.items[list.count++] = seen;
    }
    list.count = add_created(p, kind, NULL, NULL, list.items, list.count);
    return list;
}

/* A service's reconcilers ask for its tasks twenty times. So they are looked up once, and show() keeps
 * them current. False: no memory. */
static bool list_service(struct plan *p, const struct id *service)
{
    struct tasks_view list = { 0 };
    const struct object **now;
    struct store_iter it;
    size_t room = 0;

    if (id_equal(&p->listed_service, service))
        return true;
    STORE_EACH_OF_SERVICE (&it, p->store, service, t)
        room++;
    list.items = (const struct task **)(void *)list_memory(p, room);
    now = list_memory(p, room);
    if (list.items == NULL || now == NULL)
        return false;
    STORE_EACH_OF_SERVICE (&it, p->store, service, t)
        list.items[list.count++] = t;
    if (list.count >= CACHE_FROM)
        cache_reserve(p, list.count + store_count(p->store, OBJECT_NODE) + PLAN_STEPS_MAX);
    for (size_t i = 0; i < list.count; i++)
        now[i] = plan_current(p, OBJECT_TASK, task_object(list.items[i]));
    p->listed_service = *service;
    p->listed_tasks = list;
    p->listed_now = now;
    p->effort += list.count;
    return true;
}

struct tasks_view plan_tasks_of_service(struct plan *p, const struct id *service)
{
    struct objects_view list = { 0 };

    if (list_service(p, service))
        list.items = list_memory(p, p->listed_tasks.count + p->changed[OBJECT_TASK].count);
    if (list.items == NULL)
        return (struct tasks_view){ 0 };
    for (size_t i = 0; i < p->listed_tasks.count; i++)
        if (p->listed_now[i] != NULL)
            list.items[list.count++] = p->listed_now[i];
    list.count = add_created(p, OBJECT_TASK, of_service, service, list.items, list.count);
    return (struct tasks_view){ (const struct task **)(void *)list.items, list.count };
}

void plan_set_focus(struct plan *p, const struct focus *focus)
{
    p->focus = focus;
    if (focus != NULL &&
        (p->cache == NULL || p->cache->used + 2 * focus->task_count >= p->cache->len / 2))
        cache_reserve(p, 2 * focus->task_count + CACHE_LEN_MIN);
}

const struct focus *plan_focus_on(const struct plan *p, const struct id *service)
{
    return p->focus != NULL && id_equal(&p->focus->service, service) ? p->focus : NULL;
}

struct tasks_view plan_tasks_in_focus(struct plan *p, const struct id *service)
{
    const struct focus *f = plan_focus_on(p, service);
    struct objects_view list = { 0 };

    if (f == NULL)
        return plan_tasks_of_service(p, service);
    list.items =
        list_memory(p, f->task_count + (f->omits_created ? 0 : p->changed[OBJECT_TASK].count));
    if (list.items == NULL)
        return (struct tasks_view){ 0 };
    for (size_t i = 0; i < f->task_count; i++)
        if ((list.items[list.count] = plan_current(p, OBJECT_TASK, task_object(f->tasks[i]))) !=
            NULL)
            list.count++;
    if (!f->omits_created)
        list.count = add_created(p, OBJECT_TASK, of_service, service, list.items, list.count);
    return (struct tasks_view){ (const struct task **)(void *)list.items, list.count };
}

/* --- The result */

/* Changes of stored objects, then new objects. */
enum finish_pass { FINISH_KNOWN, FINISH_CREATED };

static int finish_entry(const struct plan *p, unsigned kind, const struct id *id,
                        const struct plan_entry *e, struct transaction *out)
{
    const struct object *stored = store_get(p->store, kind, id);

    switch (e->op) {
    case CHANGE_CREATE:
        return transaction_create(out, kind, e->object);
    case CHANGE_REMOVE:
        return stored == NULL ? 0 : transaction_remove(out, kind, stored);
    case CHANGE_UPDATE:
        CHECK(stored != NULL);
        if (fields_equal(object_kind_type(kind), stored, e->object))
            return 0;
        return transaction_update(out, kind, e->object);
    }
    UNREACHABLE("a change has one of three kinds");
}

static int finish_kind(struct plan *p, unsigned kind, enum finish_pass pass,
                       struct transaction *out, size_t *len)
{
    for (const struct omap_node *n = omap_first(&p->changed[kind]); n != NULL; n = omap_next(n)) {
        const struct plan_entry *e = omap_value(n);
        size_t count = out->changes.count;
        struct id id = omap_key_id(n);
        int rc;

        if ((e->op == CHANGE_CREATE) != (pass == FINISH_CREATED))
            continue;
        if (count >= CHANGES_MAX || *len > PLAN_LEN_MAX) {
            p->cut = true;
            return 0;
        }
        rc = finish_entry(p, kind, &id, e, out);
        if (rc < 0)
            return rc;
        if (out->changes.count > count)
            *len += out->changes.items[count].object.len;
    }
    return 0;
}

int plan_finish(struct plan *p, struct transaction *out)
{
    static const unsigned kinds[] = {
        OBJECT_CLUSTER, OBJECT_NODE,   OBJECT_NETWORK, OBJECT_SERVICE,
        OBJECT_SECRET,  OBJECT_CONFIG, OBJECT_TASK,    OBJECT_REMOVAL
    };
    size_t len = 0;
    int rc;

    static_assert(ARRAY_LEN(kinds) + 5 == OBJECT_KIND_MAX,
                  "each kind has its turn; no plan changes a stack, a maintenance or a grant");
    plan_check_invariants(p);
    rc = p->err;
    /* Volumes come first, so that no task is assigned to a node without its claim being stored. */
    if (rc == 0)
        rc = finish_kind(p, OBJECT_VOLUME, FINISH_KNOWN, out, &len);
    if (rc == 0)
        rc = finish_kind(p, OBJECT_VOLUME, FINISH_CREATED, out, &len);
    for (size_t i = 0; i < ARRAY_LEN(kinds) && rc == 0; i++)
        rc = finish_kind(p, kinds[i], FINISH_KNOWN, out, &len);
    for (size_t i = 0; i < ARRAY_LEN(kinds) && rc == 0; i++)
        rc = finish_kind(p, kinds[i], FINISH_CREATED, out, &len);
    return rc;
}
