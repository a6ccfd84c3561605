/* node/manager/dispatcher/needs.c - Counts how many tasks of one node need each network, secret and
 * config. */
#include "node/manager/dispatcher/needs.h"

#include <errno.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/collections/omap_records.h"
#include "node/manager/dispatcher/rows.h"

struct counting {
    struct needs *needs;
    int err;
};

void needs_init(struct needs *n)
{
    omap_init(&n->counts);
    omap_init(&n->changed);
}

void needs_deinit(struct needs *n)
{
    omap_free_records(&n->counts);
    omap_deinit(&n->changed);
}

static void add(void *ctx, struct slice key)
{
    struct counting *c = ctx;
    size_t *count = omap_open_record(&c->needs->counts, key, sizeof(*count));

    if (count == NULL || (++*count == 1 && omap_set(&c->needs->changed, key, c->needs) < 0))
        c->err = -ENOMEM;
}

static void subtract(void *ctx, struct slice key)
{
    struct counting *c = ctx;
    size_t *count = omap_get(&c->needs->counts, key);

    DCHECK(count != NULL);
    if (count == NULL || --*count > 0)
        return;
    free(omap_remove(&c->needs->counts, key));
    if (omap_set(&c->needs->changed, key, c->needs) < 0)
        c->err = -ENOMEM;
}

int needs_count(struct needs *n, const struct store *s, const struct id *node)
{
    struct counting c = { .needs = n };
    struct store_iter it;

    needs_deinit(n);
    STORE_EACH_OF_NODE (&it, s, node, t)
        dispatcher_each_need(t, add, &c);
    omap_deinit(&n->changed);
    return c.err;
}

/* Adds first, so that the count of what both versions need does not reach 0 in between. */
int needs_follow(struct needs *n, const struct task *before, const struct task *after)
{
    struct counting c = { .needs = n };

    if (after != NULL)
        dispatcher_each_need(after, add, &c);
    if (before != NULL && c.err == 0)
        dispatcher_each_need(before, subtract, &c);
    return c.err;
}

int needs_networks(const struct needs *n, const struct store *s, const struct id *node,
                   struct omap *networks)
{
    const struct slice prefix = slice_of_str(DISPATCHER_NETWORK_PREFIX);
    const struct node *self = store_node(s, node);
    struct store_iter it;
    int rc = 0;

    for (size_t i = 0; self != NULL && i < self->claims.count && rc == 0; i++)
        if (str_is_empty(self->claims.items[i].refusal))
            rc = omap_set(networks, id_slice(&self->claims.items[i].network_id), networks);
    STORE_EACH (&it, s, OBJECT_NETWORK, struct network, network)
        if (network->spec.ingress && rc == 0) /* every node takes part in ingress */
            rc = omap_set(networks, id_slice(&network->id), networks);
    for (const struct omap_node *e = omap_lower_bound(&n->counts, prefix);
         e != NULL && omap_has_prefix(e, prefix) && rc == 0; e = omap_next(e))
        rc =
            omap_set(networks, slice_of(omap_key(e).ptr + prefix.len, omap_key(e).len - prefix.len),
                     networks);
    return rc;
}

bool needs_other_networks(const struct needs *n)
{
    const struct slice prefix = slice_of_str(DISPATCHER_NETWORK_PREFIX);
    const struct omap_node *e = omap_lower_bound(&n->changed, prefix);

    return e != NULL && omap_has_prefix(e, prefix);
}
