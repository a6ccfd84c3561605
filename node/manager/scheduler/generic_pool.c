/* node/manager/scheduler/generic_pool.c - Counts the free generic resources of a node. */
#include "node/manager/scheduler/generic_pool.h"

#include <errno.h>
#include <string.h>

#include "node/shared/object/generic.h"

void generic_pool_init(struct generic_pool *pool, struct plan *p, const struct node *n)
{
    const struct generic_resource_list *offered = &n->description.resources.generic;

    *pool = (struct generic_pool){ 0 };
    if (offered->count == 0)
        return;
    pool->left = arena_alloc(&p->arena, offered->count, sizeof(*pool->left));
    if (pool->left == NULL) {
        p->err = -ENOMEM;
        return;
    }
    pool->offered = *offered;
    for (size_t i = 0; i < offered->count; i++)
        pool->left[i] = generic_amount(&offered->items[i]);
}

/* Since the task was assigned, the node may have changed a kind from a count to names, or back. */
static bool counts_against(const struct generic_resource *held,
                           const struct generic_resource *offered)
{
    if (held->named != NULL && offered->named != NULL)
        return fields_equal(&named_resource_type, held->named, offered->named);
    return strcmp(generic_kind(held), generic_kind(offered)) == 0;
}

static void take(struct generic_pool *pool, const struct generic_resource *held)
{
    int64_t rest = generic_amount(held);

    for (size_t i = 0; i < pool->offered.count && rest > 0; i++) {
        int64_t part = MIN(rest, pool->left[i]);

        if (part > 0 && counts_against(held, &pool->offered.items[i])) {
            pool->left[i] -= part;
            rest -= part;
        }
    }
}

void generic_pool_take(struct generic_pool *pool, const struct task *t)
{
    for (size_t i = 0; i < t->assigned_generic.count; i++)
        take(pool, &t->assigned_generic.items[i]);
}

int64_t generic_pool_left(const struct generic_pool *pool, const char *kind)
{
    int64_t sum = 0;

    for (size_t i = 0; i < pool->offered.count; i++)
        if (strcmp(generic_kind(&pool->offered.items[i]), kind) == 0)
            sum += MIN(pool->left[i], INT64_MAX - sum);
    return sum;
}

const struct generic_resource *generic_pool_lacks(const struct generic_pool *pool,
                                                  const struct task *t)
{
    struct generic_resource_list wanted = generic_reserved(&t->spec);

    for (size_t i = 0; i < wanted.count; i++)
        if (generic_pool_left(pool, generic_kind(&wanted.items[i])) <
            generic_amount(&wanted.items[i]))
            /* cppcheck-suppress returnDanglingLifetime ; the items belong to the task */
            return &wanted.items[i];
    return NULL;
}

static int assign(const struct generic_pool *pool, const struct generic_resource *wanted,
                  struct generic_resource_list *out)
{
    int64_t rest = generic_amount(wanted);

    for (size_t i = 0; i < pool->offered.count && rest > 0; i++) {
        const struct generic_resource *offered = &pool->offered.items[i];
        int64_t part = MIN(rest, pool->left[i]);
        struct generic_resource *r;

        if (part == 0 || strcmp(generic_kind(offered), generic_kind(wanted)) != 0)
            continue;
        r = LIST_ADD(out);
        if (r == NULL || fields_copy(&generic_resource_type, offered, r) < 0) {
            out->count -= r != NULL;
            return -ENOMEM;
        }
        if (r->discrete != NULL)
            r->discrete->value = part;
        rest -= part;
    }
    return 0;
}

void generic_pool_assign(const struct generic_pool *pool, struct plan *p, struct task *t)
{
    struct generic_resource_list wanted = generic_reserved(&t->spec);

    for (size_t i = 0; i < wanted.count && p->err == 0; i++)
        p->err = assign(pool, &wanted.items[i], &t->assigned_generic);
}
