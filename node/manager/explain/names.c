/* All names are sorted by network. Each pair of networks is compared once, from the smaller one, so a
 * thousand stacks beside one shared network cost a thousand short searches. */
#include "node/manager/explain/names.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "base/collections/array.h"
#include "base/collections/omap.h"
#include "node/manager/explain/impl.h"

#define LISTED_MAX 16

struct name {
    const char *network, *text;
    const struct service_spec *owner;
    const struct id *id; /* of the owner; NULL: its spec is not stored yet */
};

struct range {
    size_t first, end;
};

struct search {
    const struct store *store;
    struct name *names;
    size_t count, cap;
    struct omap changed, compared, listed; /* sets: of services, pairs of networks, names */
    struct cluster_health *health;         /* gets all collisions, or else ... */
    struct str_list *warnings;             /* ... this gets those of changed services */
    int err;
};

static bool is_first_time(struct search *s, struct omap *set, struct slice key)
{
    if (omap_get(set, key) != NULL)
        return false;
    if (omap_set(set, key, set) < 0)
        s->err = -ENOMEM;
    return true;
}

/* A stored spec has its ID, and a request may have either. */
static const char *network_name(const struct search *s, const struct network_target *t)
{
    const struct network *n = NULL;
    struct id id;

    if (id_parse(slice_of_str(t->target), &id) == 0)
        n = store_network(s->store, &id);
    return n == NULL ? t->target : n->spec.name;
}

static void add_names(struct search *s, const struct service_spec *spec, const struct id *id)
{
    const struct network_target_list *targets = service_networks(spec);

    for (size_t i = 0; i < targets->count && !service_uses_host_network(spec); i++) {
        const struct str_list *aliases = &targets->items[i].aliases;
        const char *network = network_name(s, &targets->items[i]);

        if (ARRAY_RESERVE(s->names, s->cap, s->count + aliases->count + 1) < 0) {
            s->err = -ENOMEM;
            return;
        }
        s->names[s->count++] = (struct name){ network, str_or_empty(spec->name), spec, id };
        for (size_t k = 0; k < aliases->count; k++)
            s->names[s->count++] = (struct name){ network, aliases->items[k], spec, id };
    }
}

/* Without a text, all names of the network are equal to the key. */
static int compare_to(const struct name *n, const char *network, const char *text)
{
    int order = strcmp(n->network, network);

    return order != 0 || text == NULL ? order : strcasecmp(n->text, text);
}

static int compare_names(const void *one, const void *other)
{
    const struct name *a = one, *b = other;
    int order = compare_to(a, b->network, b->text);

    if (order == 0)
        order = strcmp(stack_of(a->owner), stack_of(b->owner));
    return order != 0 ? order : strcmp(str_or_empty(a->owner->name), str_or_empty(b->owner->name));
}

/* The index of the first name that compares as `order_min` or higher. */
static size_t bound(const struct search *s, const char *network, const char *text, int order_min)
{
    size_t low = 0, high = s->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;

        if (compare_to(&s->names[middle], network, text) < order_min)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static struct range find(const struct search *s, const char *network, const char *text)
{
    return (struct range){ bound(s, network, text, 0), bound(s, network, text, 1) };
}

/* Reports a DNS name that two services use. `a` and `b` are the two uses. `requester` is a service
 * that shares a network with each of the two services. */
static void report(struct search *s, const struct name *a, const struct name *b,
                   const struct id *requester)
{
    char text[1024];

    if ((s->health == NULL && a->id != NULL && b->id != NULL && requester != NULL) ||
        !is_first_time(s, &s->listed, slice_of_str(a->text)))
        return;
    (void)snprintf(text, sizeof(text),
                   "the name %.*s means service %s on network %s, and %s on network %s; a task "
                   "reaches the service of its own stack, and otherwise either of the two%s",
                   EXPLAIN_ERR(a->text), a->owner->name, a->network, b->owner->name, b->network,
                   s->health == NULL ? "; " TO_TELL_NAMES_APART : "");
    if (s->health == NULL) {
        if (s->listed.count <= LISTED_MAX && str_list_append(s->warnings, text) < 0)
            s->err = -ENOMEM;
    } else if (s->listed.count <= LISTED_MAX) {
        finding_add(s->health, FINDING_NAME_COLLISION, a->id, "%s", text);
    } else {
        s->health->findings_left_out++;
    }
}

/* Owners are sorted by stack: if any is of another one, the first or the last is. */
static void compare_stacks(struct search *s, const struct name *n)
{
    struct range same = find(s, n->network, n->text);
    const struct name *ends[] = { &s->names[same.first], &s->names[same.end - 1] };

    for (size_t i = 0; i < ARRAY_LEN(ends); i++)
        if (strcmp(stack_of(n->owner), stack_of(ends[i]->owner)) != 0)
            report(s, n, ends[i], n->id);
}

static bool has_name(const struct search *s, const struct name *n, const char *network)
{
    const struct name key = { network, n->text, n->owner, NULL };

    return bsearch(&key, s->names, s->count, sizeof(key), compare_names) != NULL;
}

static void compare_networks(struct search *s, const char *one, const char *other,
                             const struct id *requester)
{
    const struct range both[] = { find(s, one, NULL), find(s, other, NULL) };
    size_t smaller = both[1].end - both[1].first < both[0].end - both[0].first;
    const char *larger = smaller == 0 ? other : one;

    if (!is_first_time(s, &s->compared, slice_of(both, sizeof(both))))
        return;
    for (size_t i = both[smaller].first; i < both[smaller].end; i++) {
        const struct name *n = &s->names[i];
        struct range same = find(s, larger, n->text);

        if (same.first < same.end && !has_name(s, n, larger))
            report(s, n, &s->names[same.first], requester);
    }
}

static void compare_networks_of(struct search *s, const struct service_spec *spec,
                                const struct id *id)
{
    const struct network_target_list *targets = service_networks(spec);

    for (size_t i = 0; i < targets->count; i++)
        for (size_t k = 0; k < i; k++)
            compare_networks(s, network_name(s, &targets->items[k]),
                             network_name(s, &targets->items[i]), id);
}

static void each_service(struct search *s, const struct stack_service_list *changed,
                         void (*visit)(struct search *, const struct service_spec *,
                                       const struct id *))
{
    struct store_iter it;

    for (size_t i = 0; i < changed->count; i++)
        if (changed->items[i].spec != NULL) {
            (void)is_first_time(s, &s->changed, slice_of_str(changed->items[i].name));
            visit(s, changed->items[i].spec, NULL);
        }
    STORE_EACH (&it, s->store, OBJECT_SERVICE, struct service, stored)
        if (!stored->pending_delete &&
            omap_get(&s->changed, slice_of_str(stored->spec.name)) == NULL)
            visit(s, &stored->spec, &stored->id);
}

static int search(struct search *s, const struct stack_service_list *changed)
{
    omap_init(&s->changed);
    omap_init(&s->compared);
    omap_init(&s->listed);
    each_service(s, changed, add_names);
    if (s->names != NULL) {
        qsort(s->names, s->count, sizeof(*s->names), compare_names);
        for (size_t i = 0; i < s->count; i++)
            compare_stacks(s, &s->names[i]);
        each_service(s, changed, compare_networks_of);
    }
    omap_deinit(&s->changed);
    omap_deinit(&s->compared);
    omap_deinit(&s->listed);
    free(s->names);
    return s->err;
}

int names_warn(const struct store *s, const struct stack_service_list *changed,
               struct str_list *out)
{
    return search(&(struct search){ .store = s, .warnings = out }, changed);
}

void health_check_names(const struct store *s, struct cluster_health *out)
{
    if (search(&(struct search){ .store = s, .health = out }, &(struct stack_service_list){ 0 }) <
        0)
        out->err = -ENOMEM;
}
