/* Keeps an index from the names of volumes to the services that may mount them. */
#include "node/manager/claims/mounters.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "node/manager/claims/slot_claims.h"
#include "node/shared/object/sidecar.h"

struct mounter {
    const char *source; /* of a template: the text before its first action */
    const struct service *service;
};

struct mounter_list {
    struct mounter *items;
    size_t count;
};

struct mounters {
    struct mounter_list named; /* sorted by source */
    struct mounter_list templated;
};

static void *allocate(struct plan *p, size_t count, size_t size)
{
    void *items = arena_alloc(&p->arena, count, size);

    if (items == NULL)
        p->err = -ENOMEM;
    return items;
}

static void add_container(struct plan *p, struct mounters *all, const struct service *s,
                          const struct task_container *c)
{
    for (size_t i = 0; i < c->mounts.count; i++) {
        const char *source = str_or_empty(c->mounts.items[i].source);
        const char *action = strstr(source, "{{");
        /* An action may remove the space before it. */
        const size_t len = action == NULL
                               ? strlen(source)
                               : MIN((size_t)(action - source), strcspn(source, " \t\r\n"));
        struct mounter *added;
        char *kept;

        if (c->mounts.items[i].type != MOUNT_VOLUME || (kept = allocate(p, len + 1, 1)) == NULL)
            continue;
        memcpy(kept, source, len);
        kept[len] = '\0';
        added = action == NULL ? LIST_ADD(&all->named) : LIST_ADD(&all->templated);
        if (added == NULL)
            p->err = -ENOMEM;
        else
            *added = (struct mounter){ kept, s };
    }
}

static void add_service(struct plan *p, struct mounters *all, const struct service *s)
{
    struct sidecar_list sidecars;

    if (s->spec.task.container == NULL)
        return;
    add_container(p, all, s, s->spec.task.container);
    if (sidecars_read(&s->spec.task, &sidecars, &(struct errmsg){ "" }) == -ENOMEM)
        p->err = -ENOMEM;
    for (size_t i = 0; i < sidecars.count; i++)
        add_container(p, all, s, &sidecars.items[i].container);
    sidecars_clear(&sidecars);
}

static void move_to_arena(struct plan *p, struct mounter_list *list)
{
    struct mounter *kept = allocate(p, list->count, sizeof(*kept));

    if (kept != NULL && list->count > 0)
        memcpy(kept, list->items, list->count * sizeof(*kept));
    free(list->items);
    *list = (struct mounter_list){ kept, kept == NULL ? 0 : list->count };
}

static int compare_sources(const void *a, const void *b)
{
    return strcmp(((const struct mounter *)a)->source, ((const struct mounter *)b)->source);
}

static const struct mounters *make_index(struct plan *p)
{
    struct mounters *all = allocate(p, 1, sizeof(*all));
    struct store_iter it;

    if (all == NULL)
        return NULL;
    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
        add_service(p, all, s);
    if (all->named.count > 0)
        qsort(all->named.items, all->named.count, sizeof(*all->named.items), compare_sources);
    move_to_arena(p, &all->named);
    move_to_arena(p, &all->templated);
    return all;
}

/* Returns the position of the first source that does not sort before `name`. */
static size_t find_first(const struct mounter_list *named, const char *name)
{
    size_t low = 0, high = named->count;

    while (low < high) {
        const size_t middle = low + (high - low) / 2;

        if (strcmp(named->items[middle].source, name) < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return low;
}

static bool may_expand_to(const struct mounter *m, const char *name)
{
    return strncmp(name, m->source, strlen(m->source)) == 0;
}

static int compare_services(const void *a, const void *b)
{
    return id_cmp(&(*(const struct service *const *)a)->id,
                  &(*(const struct service *const *)b)->id);
}

static void sort_uniquely(struct services_view *found)
{
    size_t kept = 0;

    qsort(found->items, found->count, sizeof(*found->items), compare_services);
    for (size_t i = 0; i < found->count; i++)
        if (kept == 0 || found->items[kept - 1] != found->items[i])
            found->items[kept++] = found->items[i];
    found->count = kept;
}

struct services_view services_that_may_mount(struct plan *p, const char *volume)
{
    struct services_view found = { 0 };
    const struct service *owner = slot_claims_service(p->store, volume, &(uint64_t){ 0 });
    const struct mounters *all;
    size_t first, end, templates = 0;

    if (p->mounters == NULL)
        p->mounters = make_index(p);
    if ((all = p->mounters) == NULL)
        return found;
    first = end = find_first(&all->named, volume);
    while (end < all->named.count && strcmp(all->named.items[end].source, volume) == 0)
        end++;
    for (size_t i = 0; i < all->templated.count; i++)
        templates += may_expand_to(&all->templated.items[i], volume);
    if ((found.items = allocate(p, end - first + templates + 1, sizeof(*found.items))) == NULL)
        return found;
    if (owner != NULL)
        found.items[found.count++] = owner;
    for (size_t i = first; i < end; i++)
        found.items[found.count++] = all->named.items[i].service;
    for (size_t i = 0; i < all->templated.count; i++)
        if (may_expand_to(&all->templated.items[i], volume))
            found.items[found.count++] = all->templated.items[i].service;
    sort_uniquely(&found);
    return found;
}
