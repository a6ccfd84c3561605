/* Decides whether a new mirror or spare may be filled now. Only a fill that advances holds up
 * another, so a copy that is stuck leaves no other volume without a mirror. */
#include "node/manager/storage/replication/fill_turns.h"

#include "node/manager/claims/copying.h"
#include "node/manager/storage/replication/mirror.h"

static bool is_filled(const struct plan *p, const struct mirror_copy *copy,
                      const struct mirror_view *view)
{
    const struct node *n = plan_get_node(p, &copy->node_id);

    return n != NULL && n->status.state == NODE_READY && str_is_empty(view->error) &&
           (view->is_connected ? !view->is_whole : !mirror_copy_is_made(copy));
}

static unsigned count_fills(const struct plan *p, const struct volume *v, const struct id *node)
{
    const struct volume_mirror *m = v->mirror;
    const bool is_holder = id_equal(&v->node_id, node);
    unsigned count = 0;

    if (!mirror_copy_is_made(&m->set.holder) || !mirror_may_be_replaced(p, v))
        return 0;
    if (!m->set.is_in_sync && (is_holder || id_equal(&m->set.mirror.node_id, node)))
        count += is_filled(p, &m->set.mirror, &m->of_mirror);
    if (!m->set.is_spare_in_sync && (is_holder || id_equal(&m->set.spare.node_id, node)))
        count += is_filled(p, &m->set.spare, &m->spare.view);
    return count;
}

/* A node that is found busy stays so for the pass. A fill that ends meanwhile causes another pass. */
struct busy_node {
    const struct busy_node *next;
    struct id id;
};

static bool is_known_busy(const struct plan *p, const struct id *node)
{
    for (const struct busy_node *b = p->busy_nodes; b != NULL; b = b->next)
        if (id_equal(&b->id, node))
            return true;
    return false;
}

static bool find_busy(struct plan *p, const struct id *node)
{
    struct busy_node *busy;
    struct store_iter it;
    unsigned count = 0;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);

        if (volume_is_mirrored(v))
            count += count_fills(p, v, node);
    }
    if (count >= FILLS_MAX && (busy = arena_alloc(&p->arena, 1, sizeof(*busy))) != NULL) {
        *busy = (struct busy_node){ p->busy_nodes, *node };
        p->busy_nodes = busy;
    }
    return count >= FILLS_MAX;
}

/* Each count of all volumes either finds a busy node or lets a fill begin, so a pass needs few. */
static bool is_either_busy(struct plan *p, const struct id *a, const struct id *b)
{
    return is_known_busy(p, a) || is_known_busy(p, b) || find_busy(p, a) || find_busy(p, b);
}

/* The group has begun on that node, or writes wait for the copy. A volume without an image has
 * nothing to copy yet. */
static bool cannot_wait(const struct volume_mirror *m, const struct id *node)
{
    return id_equal(&m->set.mirror.node_id, node) || id_equal(&m->set.spare.node_id, node) ||
           (m->set.needs_both && !m->set.is_in_sync) || !mirror_copy_is_made(&m->set.holder);
}

static bool may_begin(struct plan *p, const struct group *g, const struct id *node)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (volume_is_mirrored(v) && cannot_wait(v->mirror, node))
            return true;
    }
    return g->count == 0 || !is_either_busy(p, node, &plan_get_volume(p, &g->volumes[0])->node_id);
}

static void record_wait(struct plan *p, const struct group *g, bool waits)
{
    for (size_t i = 0; i < g->count; i++) {
        const wall_ns at = plan_get_volume(p, &g->volumes[i])->copying.deferred_at;
        struct volume *v;

        if ((waits ? p->now.wall - FILL_CHECK_NS >= at : at != 0) &&
            (v = group_edit(p, g, i)) != NULL)
            v->copying.deferred_at = waits ? p->now.wall : 0;
    }
}

bool fill_has_turn(struct plan *p, const struct group *g, const struct id *node)
{
    const bool has_turn = may_begin(p, g, node);

    record_wait(p, g, !has_turn);
    if (has_turn)
        return true;
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *seen = plan_get_volume(p, &g->volumes[i]);
        struct volume *v;

        if (volume_is_mirrored(seen) && id_is_none(&seen->mirror->set.mirror.node_id) &&
            p->now.wall - FILL_CHECK_NS >= seen->copying.advanced_at &&
            (v = group_edit(p, g, i)) != NULL) {
            v->copying.pace = (struct copy_pace){ 0 };
            v->copying.advanced_at = p->now.wall;
        }
    }
    plan_wake_at(p, p->now.wall + FILL_CHECK_NS);
    return false;
}
