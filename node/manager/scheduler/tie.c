/* node/manager/scheduler/tie.c - Finds the volumes whose claims or data tie a task to one
 * node. docs/reference/volumes.md says what users can rely on.
 *
 * Terms:
 *   - The predecessor is the earlier task of the same slot (home.c).
 *   - A copy is a volume of the wanted name on some node, whether or not that node is the
 *     holder.
 *   - An own copy is a copy that the predecessor has used without having the claim. */
#include <errno.h>
#include <string.h>

#include "base/unconst.h"
#include "node/manager/claims/claims.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/impl.h"
#include "node/shared/store/acts_as.h"

/* Returns whether the predecessor `old` has run with a volume of this name without having its
 * claim, and that volume may still exist. The answer can be yes although the node was removed. */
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

/* Returns the node with the largest copy among the nodes that the task's placement allows, or
 * NULL. If the holder of `favourite`, another volume of the task, has a copy, that node wins. An
 * empty copy on a node where a task of the service has just failed is ignored, since that task
 * probably left it behind. */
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

static void add_claim(struct tying_volumes *tying, const struct volume *v, bool is_cache)
{
    if (is_cache)
        tying->cache = v;
    else if (tying->volume != NULL && !id_equal(&tying->volume->node_id, &v->node_id))
        tying->apart = v;
    else if (tying->volume == NULL || v->state == VOLUME_MISSING)
        tying->volume = v;
}

/* One volume of a task that is being placed. */
struct question {
    const struct schedule *s;
    struct plan *p;
    const struct task *t;
    const struct wanted_volume *w;
    const struct task *old; /* NULL: no predecessor */
    const struct node *own; /* the node of the own copy; NULL: none, or removed */
    bool had_own;
};

enum bond { PREFERS, NEEDS };

/* Ties the task to `node`, which has or will have a local copy of the volume q->w. The store has no
 * `struct volume` for this copy, so a temporary one without an ID is added to `tying`. */
static void add_copy(const struct question *q, struct tying_volumes *tying, const struct id *node,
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
    add_claim(tying, v, how == PREFERS || q->w->is_cache || q->w->is_read_only);
}

static void follow(const struct question *q, struct tying_volumes *tying, const struct volume *v)
{
    tying->wanted.items[tying->wanted.count++] = *q->w;
    if (v != NULL && v->state != VOLUME_UNBOUND)
        add_claim(tying, v, volume_is_cache(q->p, q->t, q->w));
}

/* Handles a volume that has no claim yet. A node may have data of that name anyway, from before
 * an upgrade or because a user has put it there, and the task then goes to that node. If no node
 * has a copy, the task prefers the node of another task that mounts the name, so that the two
 * tasks share the volume. */
static void tie_unclaimed(const struct question *q, struct tying_volumes *tying)
{
    const struct node *n = q->own != NULL ? q->own : find_copy(q->s, q->w->name, tying->volume);
    const struct task *other = n != NULL ? NULL : volume_other_user(q->p, q->t, q->w->name);
    struct volume *v = NULL;

    if (other != NULL)
        add_copy(q, tying, &other->node_id, PREFERS);
    if (n != NULL && !wanted_chooses_holder(q->w))
        add_copy(q, tying, &n->id, PREFERS);
    else if (n != NULL)
        v = volume_create(q->p, q->w->name, n);
    if (v != NULL)
        v->state = VOLUME_BOUND;
    if (wanted_chooses_holder(q->w))
        follow(q, tying, v);
}

/* Handles a volume whose claim is unbound. Unbinding has abandoned only the former holder's
 * data, so a slot with its own copy on another node stays with that copy. */
static void tie_unbound(const struct question *q, struct tying_volumes *tying,
                        const struct volume *v)
{
    if (!wanted_chooses_holder(q->w))
        return;
    if (q->own != NULL && !node_is_called(q->own, v->node_name))
        add_copy(q, tying, &q->own->id, NEEDS);
    follow(q, tying, v);
}

/* Returns whether the service is meant to have a separate volume of this name: it has never used
 * the holder's data, and its placement excludes the holder. This never applies with `survive:
 * true`, because the separate volume would have no mirror. */
static bool is_pinned_apart(const struct question *q, const struct volume *v)
{
    if (q->w->is_to_survive || volume_serves(v, task_acts_as(q->p->store, q->t)))
        return false;
    for (size_t i = 0; i < q->s->candidate_count; i++)
        if (id_equal(&q->s->candidates[i].node->id, &v->node_id))
            return q->s->candidates[i].misfit != FILTER_COUNT;
    return false;
}

/* Returns whether any service that has used the volume still exists. If none does, a new service
 * may be such a service under a new name, and must not start with an empty volume. */
static bool has_a_service(const struct plan *p, const struct volume *v)
{
    for (size_t i = 0; i < v->services.count; i++)
        if (store_find_name(p->store, OBJECT_SERVICE, v->services.items[i]) != NULL)
            return true;
    return false;
}

/* Handles a volume that has a holder. The task normally follows the claim. But a slot that has
 * written to its own copy on another node stays with that copy, or it would suddenly see other
 * data. A service whose placement excludes the holder uses a separate copy. */
static void tie_claimed(const struct question *q, struct tying_volumes *tying,
                        const struct volume *v)
{
    bool keeps_own = q->had_own && !q->w->is_read_only && !id_equal(&v->node_id, &q->old->node_id);
    bool is_apart = is_pinned_apart(q, v);
    const struct node *copy = is_apart ? find_copy(q->s, v->name, tying->volume) : NULL;

    if (keeps_own && (q->own != NULL || copy == NULL))
        add_copy(q, tying, &q->old->node_id, NEEDS);
    else if (copy != NULL && !(q->w->is_read_only && q->own != NULL))
        /* Use the separate copy. The condition leaves out a task that only reads and has its own
         * copy, because such a task stays on its predecessor's node without being tied. */
        add_copy(q, tying, &copy->id, NEEDS);
    else if (!is_apart || (copy == NULL && !has_a_service(q->p, v)))
        follow(q, tying, v);
}

/* Handles a name that several replicas mount, each on its own node. If the volume was claimed
 * while the service had one replica, the slot that had the claim keeps it. The other slots are
 * not tied. */
static void tie_shared(const struct question *q, struct tying_volumes *tying,
                       const struct volume *v)
{
    const struct task_volume *had =
        q->old == NULL ? NULL : task_volume_find(&q->old->volumes, q->w->name);

    if (v != NULL && had != NULL && volume_serves(v, task_acts_as(q->p->store, q->t)))
        follow(q, tying, v);
}

/* Services that share a host's folder run on one node, unless their constraints keep them apart. */
static void tie_to_neighbour(const struct schedule *s, struct plan *p, const struct task *t,
                             struct tying_volumes *tying)
{
    struct slot_name name;
    const struct id *node = slot_claims_neighbour(p, t, &name);
    const struct volume *claim = node == NULL ? NULL : volume_named(p, name.text);
    char *kept;

    for (size_t i = 0; node != NULL && i < s->candidate_count; i++)
        if (id_equal(&s->candidates[i].node->id, node) && s->candidates[i].misfit != FILTER_COUNT)
            return;
    if (claim != NULL && claim->state != VOLUME_UNBOUND)
        add_claim(tying, claim, /*is_cache=*/false);
    else if (node != NULL && (kept = arena_alloc(&p->arena, sizeof(name.text), 1)) == NULL)
        p->err = -ENOMEM;
    else if (node != NULL)
        add_copy(
            &(struct question){ .p = p,
                                .w = &(struct wanted_volume){ .name = memcpy(kept, name.text,
                                                                             sizeof(name.text)) } },
            tying, node, NEEDS);
}

struct tying_volumes tying_volumes_of(const struct schedule *s, struct plan *p,
                                      const struct task *t, const struct home *h)
{
    struct wanted_volumes all = volumes_of_task(p, t);
    const struct task *old =
        h == NULL || all.count == 0 ? NULL : plan_get_task(p, &h->predecessor_id);
    struct tying_volumes tying = { .wanted.items = all.items };

    for (size_t i = 0; i < all.count; i++) {
        const struct wanted_volume w = all.items[i];
        const struct volume *v = volume_named(p, w.name);
        struct question q = {
            s,
            p,
            t,
            &w,
            old,
            .had_own = !w.is_of_slot && !wanted_leaves_own_copy(&w) && had_own_copy(p, old, w.name)
        };

        if (old != NULL && q.had_own)
            q.own = plan_get_node(p, &old->node_id);
        if (w.is_shared)
            tie_shared(&q, &tying, v);
        else if (v != NULL && v->state == VOLUME_UNBOUND)
            tie_unbound(&q, &tying, v);
        else if (v != NULL)
            tie_claimed(&q, &tying, v);
        else if (volume_may_be_claimed(p, w.name))
            tie_unclaimed(&q, &tying);
    }
    if (tying.volume == NULL)
        tie_to_neighbour(s, p, t, &tying);
    return tying;
}
