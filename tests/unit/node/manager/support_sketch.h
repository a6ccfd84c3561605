/* tests/unit/node/manager/support_sketch.h - Runs tables of cases whose states are written as text.
 *
 * A sketch is a list of words. Each names an object by a letter of `sketch_letters` and a digit:
 *
 *     h2                    the node exists, with the defaults of sketch_make()
 *     -h2   t2=t1           it does not exist; it is a copy of another object
 *     v1.move.copy.id=x1    sets a member. An id is written as the name of an object, or with x for others
 *     .node_id=h2           continues the path of the previous word
 *     h1.state=down         a path may skip levels: the nearest member of that name is meant
 *     h1.is_stale  v1.move= sets a flag or creates a member; clears a member
 *     s1.mounts.0.source=a  the index after the last one appends
 *     s1.labels[a.b]='c d'  sets a key of a map
 *     .since=-5s  .id=*     a time before or after now; in an effect, any new id
 *     .secret_id=@k1        an id as a text
 *     |                     the words after it are changes that the pass has already planned
 *
 * Each row also runs with each of its allocations failing. It must then give the same result, or
 * invalidate the plan. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_SKETCH_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_SKETCH_H

#include <stdlib.h>

#include "base/text/parse.h"
#include "base/time/time_text.h"
#include "tests/support/oom.h"
#include "tests/unit/node/manager/support_state.h"

/* Parts of sketches that many tables use. */
#define LISTS(h, v)     " " #h ".list.0.name=" #v " .made_at=-1h .size=5 "
#define MOUNTS(s, i, v) " " #s ".mounts." #i ".type=volume .source=" #v " "
#define CLAIMS(t, v)    " " #t ".volumes.0.id=" #v " .name=" #v " .epoch=1 "
#define AS_CACHE        " .labels[" LABEL_VOLUME_CACHE "]=true " /* of the mount before it */
#define STANDBY         " v1.standby.taken_at=-10m .copy.id=x1 .node_id=h2 .epoch=1 "
#define MOVE            " v1.move.id=x2 .copy.id=x2 .node_id=h2 "
#define BACKUPS         " v1.settings.repository=/r .password=word "
#define JOB             " v1.job.command.password_id=x3 .repository=/r .password=word v1.job.id=x3 .node_id=h1 "
#define LEFTOVER        " v1.leftovers.0.copy_id=x4 .node_id=h2 .action=retire "
#define SIDECAR_OF(s, members)                                                                  \
    " " #s ".container.labels[" LABEL_SIDECARS "]=[{\"Name\":\"a\",\"ContainerSpec\":{" members \
    "}}] "
#define SIDECAR_VOLUME(v) \
    "\"Image\":\"a\",\"Mounts\":[{\"Type\":\"volume\",\"Target\":\"/a\",\"Source\":\"" #v "\"}]"

#define SKETCH_MONO (3600 * NS_PER_S) /* the monotonic time at STATE_NOW */

struct sketch_case {
    const char *why;
    const char *change;   /* of the table's baseline */
    const char *expected; /* the effect as a sketch, or the answer */
};

/* After `step`, all objects must be as the row's effect leaves them. */
#define check_effects(baseline, cases, step) \
    sketch_run(baseline, cases, ARRAY_LEN(cases), step, NULL)
/* What `step` passes to say() must be the row's answer. */
#define check_answers(baseline, cases, step) \
    sketch_run(baseline, cases, ARRAY_LEN(cases), NULL, step)

static char sketch_answer[1024];

#define say(...)                                           \
    ((void)snprintf(sketch_answer + strlen(sketch_answer), \
                    sizeof(sketch_answer) - strlen(sketch_answer), __VA_ARGS__))

static inline void say_whether(bool is_true)
{
    say("%s", is_true ? "yes" : "no");
}

/* --- Objects */

/* By kind: the cluster z, nodes h, services s, tasks t, networks n, secrets k, configs c, volumes v,
 * stacks a, their contents r, the maintenance m, and grants g. */
static const char sketch_letters[] = "xzhstnkc_varmg";

struct sketch {
    struct object *objects[OBJECT_KIND_MAX + 1][10];
};

static inline unsigned sketch_kind(const char *name)
{
    return (unsigned)(strchr(sketch_letters, name[0]) - sketch_letters);
}

/* Ids of one kind sort by their digits, which come first so that prefixes differ too. */
static inline struct id sketch_id(const char *name)
{
    struct id id = state_id(0);

    id.text[1] = name[0];
    id.text[2] = name[1];
    return id;
}

static inline const struct object *sketch_get(const struct plan *p, const char *name)
{
    const struct id id = sketch_id(name);

    return plan_get(p, sketch_kind(name), &id);
}

/* The change that the words after `|` have made to an object. Its sides are equal if there is none. */
static inline struct store_change sketch_change(const struct plan *p, const char *name)
{
    const struct id id = sketch_id(name);

    return (struct store_change){ .kind = sketch_kind(name),
                                  .before = store_get(p->store, sketch_kind(name), &id),
                                  .after = sketch_get(p, name) };
}

static inline void sketch_apply(struct sketch *sk, const char *words);

static inline void sketch_make(struct sketch *sk, const char *name)
{
    static const char *const defaults[OBJECT_KIND_MAX + 1] = {
        [OBJECT_SERVICE] = ".image=web .replicas=1 .spec_version=1",
        [OBJECT_TASK] =
            (".service_id=s1 .node_id=h1 .slot=1 .spec_version=1 .state=running .healthy "
             ".desired_state=running"),
        [OBJECT_VOLUME] = ".node_id=h1 .node_name=h1 .epoch=1 .state=held",
        [OBJECT_GRANT] = ".role=deploy .kind=token",
    };
    const unsigned kind = sketch_kind(name), number = (unsigned)(name[1] - '0');
    struct object *o = sk->objects[kind][number] = object_new(kind);
    bool has_name = strchr("snkcvag", name[0]) != NULL;
    char text[256];

    assert_non_null(o);
    if (kind == OBJECT_NODE)
        *(struct node *)(void *)o = state_node(number);
    (void)snprintf(text, sizeof(text), "%.2s.id=%.2s .index=1 %s%.2s %s", name, name,
                   has_name ? ".name=" : "", has_name ? name : "", str_or_empty(defaults[kind]));
    sketch_apply(sk, text);
}

static inline void sketch_clear(struct sketch *sk)
{
    for (unsigned kind = 1; kind <= OBJECT_KIND_MAX; kind++)
        for (size_t i = 0; i < ARRAY_LEN(sk->objects[kind]); i++)
            object_free(kind, sk->objects[kind][i]);
}

/* --- Members */

struct sketch_list {
    char *items;
    size_t count;
};

/* Returns the field of `type` that has that name, or leads to it through exactly `depth` structs. */
static inline const struct field *sketch_find(const struct fields *type, struct slice name,
                                              int depth)
{
    for (const struct field *f = type->rows; f < type->rows + type->count; f++)
        if (depth == 0 ? slice_equal(name, slice_of_str(f->name))
                       : f->kind == FIELD_STRUCT && f->shape <= FIELD_POINTER &&
                             sketch_find(f->type, name, depth - 1) != NULL)
            return f;
    return NULL;
}

static inline void sketch_clear_member(const struct fields *type, const struct field *f, char *at)
{
    size_t len = f->shape == FIELD_ONE       ? f->size
                 : f->shape == FIELD_POINTER ? sizeof(void *)
                                             : sizeof(struct sketch_list);
    char *owner = calloc(1, type->size);

    memcpy(owner + f->offset, at, len);
    memset(at, 0, len);
    fields_deinit(type, owner);
    free(owner);
}

/* `text` is NULL for a word without '='. */
static inline void sketch_set_value(const struct field *f, void *at, const char *text)
{
    int64_t number = 0;

    if (text == NULL) {
        if (f->kind == FIELD_BOOL)
            *(bool *)at = true;
    } else if (f->kind == FIELD_STR) {
        assert_int_equal(str_set(at, text[0] == '@' ? sketch_id(text + 1).text : text), 0);
    } else if (f->kind == FIELD_BYTES) {
        assert_int_equal(bytes_set(at, slice_of_str(text)), 0);
    } else if (f->kind == FIELD_ID) {
        *(struct id *)at = text[0] == '*' ? (struct id){ "*" } : sketch_id(text);
    } else if (f->kind == FIELD_FIXED) {
        *(uint8_t *)at = (uint8_t)leading_uint(text); /* the first byte */
    } else if (f->kind == FIELD_ENUM) {
        if (enum_parse(f->names, text, at) < 0)
            fail_msg("%s cannot be %s", f->name, text);
    } else {
        if (!parse_int(text, 0, INT64_MAX, &number)) {
            if (duration_parse(slice_of_str(text + strspn(text, "+-")), &number) < 0)
                fail_msg("%s cannot be %s", f->name, text);
            number = (f->kind == FIELD_TIME ? STATE_NOW : 0) + (text[0] == '-' ? -number : number);
        }
        if (f->size == sizeof(int32_t))
            *(int32_t *)at = (int32_t)number;
        else
            *(int64_t *)at = number;
    }
}

/* `path` begins with a dot. */
static inline void sketch_set(const struct fields *type, char *object, const char *path,
                              const char *value)
{
    const struct slice name = slice_of(path + 1, strcspn(path + 1, ".["));
    const struct field *f = NULL;
    char *at, key[64];
    int depth = 0;

    while ((f = sketch_find(type, name, depth)) == NULL)
        if (++depth > 4)
            fail_msg("%s has no %s", type->name, path);
    at = object + f->offset;
    path += depth == 0 ? name.len + 1 : 0;
    if (path[0] == '\0' && value != NULL && value[0] == '\0') {
        sketch_clear_member(type, f, at);
        return;
    }
    if (f->shape == FIELD_MAP) {
        (void)snprintf(key, sizeof(key), "%.*s", (int)strlen(path) - 2, path + 1);
        assert_int_equal(str_map_set((void *)at, key, value), 0);
        return;
    }
    if (f->shape == FIELD_LIST) {
        struct sketch_list *list = (void *)at;
        size_t index = (size_t)leading_uint(path + 1);

        if (index == list->count)
            assert_non_null(fields_list_add(&list->items, &list->count, f->stride));
        assert_true(index < list->count);
        at = list->items + index * f->stride;
        path += 1 + strcspn(path + 1, ".");
    } else if (f->shape == FIELD_POINTER) {
        char **pointer = (void *)at;

        at = *pointer = *pointer != NULL ? *pointer : calloc(1, f->size);
    }
    if (path[0] == '\0')
        sketch_set_value(f, at, value);
    else
        sketch_set(f->type, at, path, value);
}

static inline void sketch_apply_word(struct sketch *sk, const char *path, const char *value)
{
    const char *name = path + (path[0] == '-');
    const unsigned kind = sketch_kind(name);
    struct object **o = &sk->objects[kind][name[1] - '0'];

    if (path[0] == '-') {
        object_free(kind, *o);
        *o = NULL;
    } else if (name[2] == '\0' && value != NULL) {
        object_free(kind, *o);
        *o = object_copy(kind, sk->objects[kind][value[1] - '0']);
        (*o)->id = sketch_id(name);
    } else {
        if (*o == NULL)
            sketch_make(sk, name);
        if (name[2] != '\0')
            sketch_set(object_kind_type(kind), (char *)*o, name + 2, value);
    }
}

/* Stops at `|`. */
static inline void sketch_apply(struct sketch *sk, const char *words)
{
    char path[128] = "", value[512];

    while (*(words += strspn(words, " ")) != '\0' && *words != '|') {
        size_t len = strcspn(words, "= "), kept = 0;
        bool has_value = words[len] == '=', is_quoted = has_value && words[len + 1] == '\'';

        if (words[0] == '.') {
            path[strcspn(path, "[")] = '\0';
            kept = strrchr(path, '.') == NULL ? strlen(path) : (size_t)(strrchr(path, '.') - path);
        }
        (void)snprintf(path + kept, sizeof(path) - kept, "%.*s", (int)len, words);
        words += len + has_value + is_quoted;
        len = strcspn(words, is_quoted ? "'" : " ");
        (void)snprintf(value, sizeof(value), "%.*s", (int)len, words);
        words += len + is_quoted;
        sketch_apply_word(sk, path, has_value ? value : NULL);
    }
}

/* A task without a container of its own gets the spec of its service. */
static inline void sketch_complete_tasks(struct sketch *sk)
{
    for (size_t i = 0; i < ARRAY_LEN(sk->objects[OBJECT_TASK]); i++) {
        struct task *t = (void *)sk->objects[OBJECT_TASK][i];
        const struct service *s =
            t == NULL ? NULL
                      : object_service(sk->objects[OBJECT_SERVICE][t->service_id.text[2] - '0']);

        if (s == NULL || t->spec.container != NULL)
            continue;
        fields_deinit(&task_spec_type, &t->spec);
        assert_int_equal(fields_copy(&task_spec_type, &s->spec.task, &t->spec), 0);
        assert_int_equal(str_set(&t->service_name, s->spec.name), 0);
    }
}

/* Returns the name of a member that differs, or NULL. */
static inline const char *sketch_difference(const struct fields *type, const char *expected,
                                            const char *actual)
{
    for (const struct field *f = type->rows; f < type->rows + type->count; f++) {
        struct sketch_list a = { unconst(expected + f->offset), 1 },
                           b = { unconst(actual + f->offset), 1 };
        struct fields alone = { .name = type->name, .rows = f, .count = 1, .size = type->size };
        const char *name = NULL;

        if (fields_equal(&alone, expected, actual) ||
            (f->kind == FIELD_ID && a.items[0] == '*' && b.items[0] != '\0'))
            continue;
        if (f->kind != FIELD_STRUCT)
            return f->name;
        if (f->shape != FIELD_ONE) {
            memcpy(&a, expected + f->offset, f->shape == FIELD_LIST ? sizeof(a) : sizeof(a.items));
            memcpy(&b, actual + f->offset, f->shape == FIELD_LIST ? sizeof(b) : sizeof(b.items));
        }
        if (a.count != b.count || a.items == NULL || b.items == NULL)
            return f->name;
        for (size_t i = 0; i < a.count && name == NULL; i++)
            name = sketch_difference(f->type, a.items + i * f->stride, b.items + i * f->stride);
        if (name != NULL)
            return name;
    }
    return NULL;
}

/* --- Running */

/* Applies the words to the sketch, and returns an owned store with its objects. */
static inline struct store *sketch_store(struct sketch *sk, const char *baseline,
                                         const char *change)
{
    struct store *s = state_new();

    sketch_apply(sk, baseline);
    sketch_apply(sk, change);
    sketch_complete_tasks(sk);
    for (unsigned kind = 1; kind <= OBJECT_KIND_MAX; kind++) {
        for (size_t i = 0; i < ARRAY_LEN(sk->objects[kind]); i++) {
            struct errmsg why = { "" };
            struct buf bytes;

            if (sk->objects[kind][i] == NULL)
                continue;
            buf_init(&bytes, MIB);
            if (fields_encode(object_kind_type(kind), sk->objects[kind][i], &bytes, &why) < 0 ||
                store_load_object(s, kind, buf_slice(&bytes)) < 0)
                fail_msg("%s: invalid %s: %s", change, object_kind_text(kind), why.text);
            buf_deinit(&bytes);
        }
    }
    store_set_applied(s, 1);
    return s;
}

/* Plans all that the sketch has in addition to the store. */
static inline void sketch_plan(struct plan *p, const struct sketch *sk)
{
    for (unsigned kind = 1; kind <= OBJECT_KIND_MAX; kind++) {
        for (size_t i = 0; i < ARRAY_LEN(sk->objects[kind]); i++) {
            const struct id id = sketch_id((char[]){ sketch_letters[kind], (char)('0' + i) });
            const struct object *wanted = sk->objects[kind][i],
                                *stored = store_get(p->store, kind, &id);
            const struct fields *type = object_kind_type(kind);
            struct object *o;

            if (wanted == NULL && stored != NULL)
                plan_remove(p, kind, &id);
            if (wanted == NULL || (stored != NULL && fields_equal(type, wanted, stored)))
                continue;
            o = stored == NULL ? plan_create_as(p, kind, &id) : plan_edit(p, kind, &id);
            fields_deinit(type, o);
            assert_int_equal(fields_copy(type, wanted, o), 0);
        }
    }
}

/* Says how the plan differs from the sketch, apart from the objects' versions and times. */
static inline void sketch_compare(struct plan *p, const struct sketch *sk)
{
    for (unsigned kind = 1; kind <= OBJECT_KIND_MAX; kind++) {
        struct objects_view all = plan_all(p, kind);
        size_t count = 0;

        for (size_t i = 0; i < ARRAY_LEN(sk->objects[kind]); i++) {
            struct object *o = sk->objects[kind][i];
            const char *name;

            if (o == NULL || count++ >= all.count)
                continue;
            o->version = all.items[count - 1]->version;
            o->created_at = all.items[count - 1]->created_at;
            o->updated_at = all.items[count - 1]->updated_at;
            name = sketch_difference(object_kind_type(kind), (const char *)o,
                                     (const char *)all.items[count - 1]);
            if (name != NULL)
                say("%c%zu has another %s; ", sketch_letters[kind], i, name);
        }
        if (count != all.count)
            say("%zu of the kind %s; ", all.count, object_kind_text(kind));
    }
}

typedef void (*sketch_step)(struct plan *p);

static inline bool sketch_passes(const char *baseline, const struct sketch_case *c, sketch_step act,
                                 sketch_step ask)
{
    const char *planned = strchr(c->change, '|');
    struct sketch before = { 0 }, after = { 0 };
    struct store *s = sketch_store(&before, baseline, c->change);
    bool passes = true, was_short = false;

    if (planned != NULL)
        sketch_apply(&before, planned + 1);
    sketch_complete_tasks(&before);
    for (unsigned kind = 1; kind <= OBJECT_KIND_MAX; kind++)
        for (size_t i = 0; i < ARRAY_LEN(before.objects[kind]); i++)
            if (before.objects[kind][i] != NULL)
                after.objects[kind][i] = object_copy(kind, before.objects[kind][i]);
    sketch_apply(&after, act != NULL ? c->expected : "");
    for (unsigned fail_at = 0; passes && (fail_at <= 1 || was_short); fail_at++) {
        struct prng rng;
        struct plan p;

        prng_init(&rng, 1);
        plan_init(&p, s, (struct control_time){ .mono = SKETCH_MONO, .wall = STATE_NOW }, &rng);
        if (planned != NULL)
            sketch_plan(&p, &before);
        sketch_answer[0] = '\0';
        oom_fail_at(fail_at);
        (act != NULL ? act : ask)(&p);
        was_short = oom_has_failed();
        if (act != NULL && p.err == 0)
            sketch_compare(&p, &after);
        passes =
            p.err != 0 ? was_short : strcmp(sketch_answer, act != NULL ? "" : c->expected) == 0;
        if (!passes)
            print_error("%s: \"%s\" (error %d, failed allocation %u)\n", c->why, sketch_answer,
                        p.err, fail_at);
        plan_deinit(&p);
    }
    sketch_clear(&before);
    sketch_clear(&after);
    store_free(s);
    return passes;
}

static inline void sketch_run(const char *baseline, const struct sketch_case *cases, size_t count,
                              sketch_step act, sketch_step ask)
{
    size_t failures = 0;

    for (size_t i = 0; i < count; i++)
        failures += !sketch_passes(baseline, &cases[i], act, ask);
    assert_int_equal(failures, 0);
}

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_SKETCH_H */
