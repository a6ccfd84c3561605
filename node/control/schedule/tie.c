/* The claims that decide a task's node: docs/volumes.md. */
#include "node/control/plan/nodes.h"
#include "node/control/schedule/impl.h"
#include "node/control/volumes/claim.h"

/* The predecessor has run with the volume on its node, and without a claim. */
static bool had_own_copy(struct plan *p, const struct task *old, const char *name)
{
    const struct node *n = old == NULL ? NULL : plan_get_node(p, &old->node_id);
    struct wanted_volumes had;

    if (n == NULL || old->running_since == 0 || task_volume_find(&old->volumes, name) != NULL ||
        (n->description.volumes.is_complete && node_copy(n, name) == NULL))
        return false;
    had = volumes_of_task(p, old);
    return wanted_find(&had, name) != NULL;
}

/* Of several slots with one name, only that which had the claim before the service grew keeps it. A slot
 * that ran on another copy must not exchange its data for the holder's. */
static bool follows_claim(struct plan *p, const struct task *old, const struct wanted_volume *w)
{
    const struct volume *v = volume_named(p, w->name);
    bool was_there = v != NULL && old != NULL && id_equal(&v->node_id, &old->node_id);

    if (w->is_shared)
        return was_there && task_volume_find(&old->volumes, w->name) != NULL;
    if (v == NULL)
        return volume_may_be_claimed(p, w->name);
    return was_there || v->state == VOLUME_ABANDONED || !had_own_copy(p, old, w->name);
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
            (copy->size == 0 && s->candidates[i].service_failed > 0))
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

/* Data that is older than any claim: from before an upgrade, or put there by a user. */
static const struct volume *adopt_idle(const struct schedule *s, struct plan *p,
                                       const struct task *old, const char *name,
                                       const struct tie *tie)
{
    const struct node *n = had_own_copy(p, old, name) ? plan_get_node(p, &old->node_id)
                                                      : find_copy(s, name, tie->volume);
    struct volume *v = n == NULL ? NULL : volume_create(p, name, n);

    if (v != NULL)
        v->state = VOLUME_HELD;
    return v;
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

        if (!follows_claim(p, old, &w))
            continue;
        tie.wanted.items[tie.wanted.count++] = w;
        if (v == NULL)
            v = adopt_idle(s, p, old, w.name, &tie);
        if (v != NULL && v->state != VOLUME_ABANDONED)
            add_claim(&tie, v, volume_is_cache(p, t, &w));
    }
    return tie;
}
