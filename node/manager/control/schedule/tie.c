/* node/manager/control/schedule/tie.c - Finds the volumes whose claims or data tie a task to one node.
 * docs/guides/volumes.md has the rules. */
#include <errno.h>
#include <string.h>

#include "base/unconst.h"
#include "node/manager/control/plan/nodes.h"
#include "node/manager/control/schedule/impl.h"
#include "node/manager/control/volumes/claim.h"

/* The predecessor has run with the volume on its node, and without a claim. The node may be removed. */
static bool had_own_copy(struct plan *p, const struct task *old, const char *name)
{
    const struct node *n = old == NULL ? NULL : plan_get_node(p, &old->node_id);
    struct wanted_volumes had;

    if (old == NULL || old->running_since == 0 || task_volume_find(&old->volumes, name) != NULL ||
        (n != NULL && n->description.volumes.is_complete && node_copy(n, name) == NULL))
        return false;
    had = volumes_of_task(p, old);
    return wanted_find(&had, name) != NULL;
}

/* The node with the largest copy among those that the placement allows; `favourite` before all.
 * What a rejected task has left does not count. */
static const struct node *find_copy(const struct schedule *s, const char *name,
                                    const struct volume *favourite)
{
    const struct node *best = NULL;
    uint64_t most = 0;

    for (size_t i = 0; i < s->candidate_count; i++) {
        const struct node *n = s->candidates[i].node;
        const struct node_volume *copy = node_copy(n, name);

        if (copy == NULL || s->candidates[i].misfit != FILTER_COUNT ||
            (copy->size == 0 && s->candidates[i].has_failed))
            continue;
        if (favourite != NULL && id_equal(&favourite->node_id, &n->id))
            return n;
        if (best == NULL || copy->size > most ||
            (copy->size == most && node_takes_tasks(n) && !node_takes_tasks(best))) {
            best = n;
            most = copy->size;
        }
    }
    return best;
}

static void add_claim(struct tie *tie, const struct volume *v, bool is_cache)
{
    if (is_cache)
        tie->cache = v;
    else if (tie->volume != NULL && !id_equal(&tie->volume->node_id, &v->node_id))
        tie->apart = v;
    else if (tie->volume == NULL || v->state == VOLUME_MISSING)
        tie->volume = v;
}

/* One volume of a task that is being placed. */
struct question {
    const struct schedule *s;
    struct plan *p;
    const struct task *t;
    const struct wanted_volume *w;
    const struct task *old; /* NULL: no predecessor */
    const struct node *own; /* that has the predecessor's own copy; NULL: none, or removed */
    bool had_own;
};

enum bond { PREFERS, NEEDS };

/* A copy without a claim is in the tie as a volume without an id. */
static void add_copy(const struct question *q, struct tie *tie, const struct id *node,
                     enum bond how)
{
    const struct node *n = plan_get_node(q->p, node);
    struct volume *v = arena_alloc(&q->p->arena, 1, sizeof(*v));

    if (v == NULL) {
        q->p->err = -ENOMEM;
        return;
    }
    *v = (struct volume){ .name = unconst(q->w->name), /* borrows */
                          .node_id = *node,
                          .node_name = unconst(n == NULL ? "its former node" : node_name(n)),
                          .state = VOLUME_BOUND };
    add_claim(tie, v, how == PREFERS || q->w->is_cache || q->w->is_read_only);
}

static void follow(const struct question *q, struct tie *tie, const struct volume *v)
{
    tie->wanted.items[tie->wanted.count++] = *q->w;
    if (v != NULL && v->state != VOLUME_UNBOUND)
        add_claim(tie, v, volume_is_cache(q->p, q->t, q->w));
}

/* Data may be older than any claim: from before an upgrade, or put there by a user. Without any, a writer
 * joins a reader that was placed before it. */
static void tie_unclaimed(const struct question *q, struct tie *tie)
{
    const struct node *n = q->own != NULL ? q->own : find_copy(q->s, q->w->name, tie->volume);
    const struct task *other = n != NULL ? NULL : volume_other_user(q->p, q->t, q->w->name);
    struct volume *v = NULL;

    if (other != NULL)
        add_copy(q, tie, &other->node_id, PREFERS);
    if (n != NULL && !wanted_chooses_holder(q->w))
        add_copy(q, tie, &n->id, PREFERS);
    else if (n != NULL)
        v = volume_create(q->p, q->w->name, n);
    if (v != NULL)
        v->state = VOLUME_BOUND;
    if (wanted_chooses_holder(q->w))
        follow(q, tie, v);
}

/* To abandon the holder's data is not to abandon a copy on another node. */
static void tie_unbound(const struct question *q, struct tie *tie, const struct volume *v)
{
    if (!wanted_chooses_holder(q->w))
        return;
    if (q->own != NULL && strcmp(node_name(q->own), v->node_name) != 0)
        add_copy(q, tie, &q->own->id, NEEDS);
    follow(q, tie, v);
}

/* The service has never used the holder's data, and its placement says that it is not meant to. A service
 * that is to survive gets no second directory of that name, which would have no mirror. */
static bool is_pinned_apart(const struct question *q, const struct volume *v)
{
    if (q->w->is_to_survive || volume_serves(v, q->t->service_name))
        return false;
    for (size_t i = 0; i < q->s->candidate_count; i++)
        if (id_equal(&q->s->candidates[i].node->id, &v->node_id))
            return q->s->candidates[i].misfit != FILTER_COUNT;
    return false;
}

/* If not, a new service may be one of them under another name. */
static bool has_a_service(const struct plan *p, const struct volume *v)
{
    for (size_t i = 0; i < v->services.count; i++)
        if (store_find_name(p->store, OBJECT_SERVICE, v->services.items[i]) != NULL)
            return true;
    return false;
}

/* A slot that wrote to another copy must not exchange its data for the holder's. */
static void tie_claimed(const struct question *q, struct tie *tie, const struct volume *v)
{
    bool keeps_own = q->had_own && !q->w->is_read_only && !id_equal(&v->node_id, &q->old->node_id);
    bool is_apart = is_pinned_apart(q, v);
    const struct node *copy = is_apart ? find_copy(q->s, v->name, tie->volume) : NULL;

    if (keeps_own && (q->own != NULL || copy == NULL))
        add_copy(q, tie, &q->old->node_id, NEEDS);
    else if (copy != NULL && !(q->w->is_read_only && q->own != NULL)) /* else it stays anyway */
        add_copy(q, tie, &copy->id, NEEDS);
    else if (!is_apart || (copy == NULL && !has_a_service(q->p, v)))
        follow(q, tie, v);
}

/* Of several slots with one name, only that which had the claim before the service grew keeps it. */
static void tie_shared(const struct question *q, struct tie *tie, const struct volume *v)
{
    const struct task_volume *had =
        q->old == NULL ? NULL : task_volume_find(&q->old->volumes, q->w->name);

    if (v != NULL && had != NULL && volume_serves(v, q->t->service_name))
        follow(q, tie, v);
}

struct tie tie_of(const struct schedule *s, struct plan *p, const struct task *t,
                  const struct home *h)
{
    struct wanted_volumes all = volumes_of_task(p, t);
    const struct task *old =
        h == NULL || all.count == 0 ? NULL : plan_get_task(p, &h->predecessor_id);
    struct tie tie = { .wanted.items = all.items };

    for (size_t i = 0; i < all.count; i++) {
        const struct wanted_volume w = all.items[i];
        const struct volume *v = volume_named(p, w.name);
        struct question q = {
            s, p, t, &w, old, .had_own = !wanted_leaves_own_copy(&w) && had_own_copy(p, old, w.name)
        };

        if (old != NULL && q.had_own)
            q.own = plan_get_node(p, &old->node_id);
        if (w.is_shared)
            tie_shared(&q, &tie, v);
        else if (v != NULL && v->state == VOLUME_UNBOUND)
            tie_unbound(&q, &tie, v);
        else if (v != NULL)
            tie_claimed(&q, &tie, v);
        else if (volume_may_be_claimed(p, w.name))
            tie_unclaimed(&q, &tie);
    }
    return tie;
}
