/* Requests, reports and turns. */
#include "base/err.h"
#include "node/control/copies/backups.h"
#include "node/control/copies/impl.h"
#include "node/control/volumes/claim.h"

/* --- Requests */

static int cancel(struct plan *p, const struct volume *v, struct fault *why)
{
    struct group g = group_by_move(p, &v->move->id);

    if (v->move->copy.phase == PHASE_INSTALLING)
        return fault_set(why, ERR_CONFLICT, "it is being handed over; try again");
    move_end(p, &g, "it was cancelled");
    return 0;
}

/* Whoever asks for the move that waits accepts its pause. */
static void lift_limit(struct plan *p, const struct id *move_id)
{
    struct group g = group_by_move(p, move_id);

    for (size_t i = 0; i < g.count; i++) {
        struct volume *v = plan_edit_volume(p, &g.volumes[i]);

        if (v != NULL) {
            v->move->copy.max_pause = 0;
            v->move->is_drain = false;
        }
    }
}

static int check_no_install(const struct plan *p, const struct group *g, struct fault *why)
{
    for (size_t i = 0; i < g->count; i++)
        if (backup_check_not_installing(p->store, plan_get_volume(p, &g->volumes[i]), why) < 0)
            return ERR_CONFLICT;
    return 0;
}

int move_request(struct plan *p, const struct volume *v, const struct node *to, struct id *out_id,
                 struct fault *why)
{
    const struct id id = v->id;
    struct group g;

    *out_id = (struct id){ "" };
    if (v->move != NULL && id_equal(&v->move->copy.node_id, &to->id)) {
        *out_id = v->move->id;
        lift_limit(p, out_id);
        return 0;
    }
    if (v->move != NULL && cancel(p, v, why) < 0)
        return ERR_CONFLICT;
    v = plan_get_volume(p, &id);
    if (id_equal(&v->node_id, &to->id))
        return 0;
    g = group_by_tasks(p, v);
    if (check_no_install(p, &g, why) < 0)
        return ERR_CONFLICT;
    for (size_t i = 0; i < g.count; i++) {
        const struct volume *each = plan_get_volume(p, &g.volumes[i]);

        if (each->state != VOLUME_HELD || each->move != NULL)
            return fault_set(why, ERR_CONFLICT, "volume %s is %s", each->name,
                             each->move != NULL ? "being moved"
                                                : enum_text(&volume_state_names, (int)each->state));
    }
    if (check_copies(plan_get_node(p, &v->node_id), why) < 0)
        return fault_prefix(why, ERR_CONFLICT, "its holder");
    if (check_target(p, &g, to, why) < 0)
        return ERR_CONFLICT;
    *out_id = move_begin(p, &g, &(struct volume_move){ .copy.node_id = to->id });
    return 0;
}

static int check_standby_on(const struct volume *v, const struct id *node, struct fault *why)
{
    if (v->move != NULL)
        return fault_set(why, ERR_CONFLICT, "volume %s is being moved", v->name);
    if (v->standby == NULL || v->standby->taken_at == 0)
        return fault_set(why, ERR_CONFLICT, "volume %s has no complete standby copy", v->name);
    if (node != NULL && !id_equal(&v->standby->copy.node_id, node))
        return fault_set(why, ERR_CONFLICT,
                         "its task also mounts volume %s, whose standby copy is on another node; "
                         "abandon that volume first",
                         v->name);
    return 0;
}

/* While the standby node changes, the complete copy is the former one. */
static void prefer_complete_copies(struct plan *p, const struct group *g)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume_standby *s = plan_get_volume(p, &g->volumes[i])->standby;
        struct volume *v =
            s == NULL || id_is_none(&s->former.id) ? NULL : plan_edit_volume(p, &g->volumes[i]);

        if (v != NULL)
            standby_return_to_former(p, v);
    }
}

int failover_request(struct plan *p, const struct volume *v, struct id *out_id, struct fault *why)
{
    const struct id id = v->id;
    const struct node *holder = plan_get_node(p, &v->node_id);
    struct volume_move like = { .is_failover = true };
    struct group g = group_by_tasks(p, v);

    prefer_complete_copies(p, &g);
    v = plan_get_volume(p, &id);
    if (check_no_install(p, &g, why) < 0 || check_standby_on(v, NULL, why) < 0)
        return ERR_CONFLICT;
    like.copy.node_id = v->standby->copy.node_id;
    if (id_equal(&like.copy.node_id, &v->node_id))
        return fault_set(why, ERR_CONFLICT, "the node of its standby copy holds it; move it first");
    if (holder != NULL && holder->status.state != NODE_DOWN &&
        holder->status.state != NODE_DISCONNECTED && v->state != VOLUME_MISSING &&
        v->standby->copy.epoch == v->epoch)
        return fault_set(why, ERR_CONFLICT,
                         "its holder %s is not down; `shoal volume move` loses no data",
                         node_name(holder));
    for (size_t i = 1; i < g.count; i++)
        if (check_standby_on(plan_get_volume(p, &g.volumes[i]), &like.copy.node_id, why) < 0)
            return ERR_CONFLICT;
    if (check_target(p, &g, plan_get_node(p, &like.copy.node_id), why) < 0)
        return ERR_CONFLICT;
    *out_id = move_begin(p, &g, &like);
    return 0;
}

/* --- Reports */

struct match {
    const struct id *node;
    const struct copy_order *order;
    bool is_found;
};

static void match_order(void *ctx, const struct id *node, const struct copy_order *order)
{
    struct match *m = ctx;
    struct copy_order as_read = *order; /* borrows */

    as_read.discards = order->discards && m->order->discards; /* a node before 0.6 skips it */
    if (id_equal(node, m->node) && fields_equal(&copy_order_type, &as_read, m->order))
        m->is_found = true;
}

static void remove_leftover(struct plan *p, const struct id *volume, size_t index)
{
    struct volume *v = plan_edit_volume(p, volume);

    if (v != NULL)
        v->leftovers.items[index] = v->leftovers.items[--v->leftovers.count];
}

/* Without the source, the copy of a failed move may be the only one. */
static void end_leftover(struct plan *p, const struct volume *seen, size_t index)
{
    const struct volume_leftover l = seen->leftovers.items[index];
    bool is_spare = l.action == COPY_UNINSTALL && !volume_has_standby_copy(seen, &l.copy_id);
    struct volume *v = plan_edit_volume(p, &seen->id);

    if (v == NULL)
        return;
    if (is_spare && !volume_has_source(p, v)) {
        v->leftovers.items[index].action = COPY_DIVERGE;
        return;
    }
    remove_leftover(p, &v->id, index);
    if (is_spare)
        volume_discard_copy(p, v, l.copy_id, l.node_id);
    if (l.discards && v->backup.drop_at != 0 && !volume_awaits_discard(p, v))
        v->backup.drop_at = p->now.wall; /* the claim of a removed volume has waited for this */
}

/* The target's order to receive stands through several phases. */
static bool is_awaited(const struct volume_copy *c, const struct copy_report *r)
{
    return id_equal(&c->id, &r->order.copy_id) && r->order.action != COPY_KEEP &&
           (!str_is_empty(r->error) ||
            (!c->is_done && (r->order.action != COPY_RECEIVE || c->phase == PHASE_PREPARING)));
}

static void note_result(struct plan *p, const struct id *node, const struct copy_report *r,
                        struct volume_copy *c)
{
    const struct node *n = plan_get_node(p, node);
    struct fault why;

    c->is_done = r->has_ended;
    if (str_is_empty(r->error))
        return;
    fault_set(&why, 0, "node %s: %.500s", n == NULL ? node->text : node_name(n), r->error);
    copy_set_error(p, &c->error, why.text);
}

static void note_move(struct plan *p, const struct id *node, const struct copy_report *r,
                      struct volume_move *m)
{
    int64_t pause = m->progress.pause;

    note_result(p, node, r, &m->copy);
    if (r->order.action != COPY_SEND_LIVE && r->order.action != COPY_SEND_LAST)
        return;
    m->progress = r->progress;
    if (r->progress.pause == 0)
        m->progress.pause = pause;
}

static void note_standby(struct plan *p, const struct id *node, const struct copy_report *r,
                         struct volume *v)
{
    struct volume_standby *s = v->standby;

    note_result(p, node, r, &s->copy);
    if (str_is_empty(r->error) && r->order.action == COPY_RECEIVE)
        return;
    if (str_is_empty(r->error))
        standby_completed(p, v, r->taken_at);
    copy_enter(p, &s->copy, PHASE_IDLE);
}

void copies_reported(struct plan *p, const struct id *node, const struct copy_report *r)
{
    const struct volume *seen = object_volume(plan_find_name(p, OBJECT_VOLUME, r->order.volume));
    struct match m = { .node = node, .order = &r->order };
    struct volume *v;

    if (seen != NULL)
        volume_orders(seen, match_order, &m);
    if (!m.is_found)
        return;
    if (r->order.backup != NULL) {
        backup_reported(p, seen, r);
        return;
    }
    for (size_t i = 0; i < seen->leftovers.count; i++) {
        const struct volume_leftover *l = &seen->leftovers.items[i];

        if (id_equal(&l->copy_id, &r->order.copy_id) && id_equal(&l->node_id, node)) {
            /* A node before 0.6 may fail to prepare the copy that it is to delete. */
            if (r->has_ended && (str_is_empty(r->error) || l->action == COPY_RECEIVE))
                end_leftover(p, seen, i);
            return;
        }
    }
    if (seen->move != NULL && is_awaited(&seen->move->copy, r)) {
        if ((v = plan_edit_volume(p, &seen->id)) != NULL)
            note_move(p, node, r, v->move);
    } else if (seen->standby != NULL && r->has_ended && r->order.action != COPY_INSTALL &&
               is_awaited(&seen->standby->copy, r)) {
        if ((v = plan_edit_volume(p, &seen->id)) != NULL)
            note_standby(p, node, r, v);
    }
}

/* --- Turns */

static void forget_removed_nodes(struct plan *p, const struct volume *v)
{
    for (size_t i = 0; i < v->leftovers.count; i++) {
        if (plan_get_node(p, &v->leftovers.items[i].node_id) == NULL) {
            remove_leftover(p, &v->id, i);
            return; /* the change brings another turn */
        }
    }
}

/* A node that is away has not yet deleted its copy. Without the holder's data, that may be the last one. */
static void withdraw_discards(struct plan *p, const struct volume *seen)
{
    for (size_t i = 0; i < seen->leftovers.count; i++) {
        const struct node *n = plan_get_node(p, &seen->leftovers.items[i].node_id);
        struct volume *v;

        if (seen->leftovers.items[i].discards && n != NULL && n->status.state != NODE_READY &&
            seen->state != VOLUME_ABANDONED && !volume_has_source(p, seen) &&
            (v = plan_edit_volume(p, &seen->id)) != NULL)
            v->leftovers.items[i].discards = false;
    }
}

static bool reconcile_volume(struct plan *p, const struct id *id)
{
    const struct volume *v = plan_get_volume(p, id);
    bool concerns_tasks = false;

    if (v->move == NULL) {
        drain_volume(p, v);
    } else {
        struct group g = group_by_move(p, &v->move->id);

        if (g.count > 0 && id_equal(&g.volumes[0], id))
            concerns_tasks = move_advance(p, &g);
    }
    v = plan_get_volume(p, id);
    if (v->standby != NULL)
        standby_advance(p, v);
    withdraw_discards(p, plan_get_volume(p, id));
    forget_removed_nodes(p, plan_get_volume(p, id));
    return backup_advance(p, plan_get_volume(p, id)) || concerns_tasks;
}

bool copies_reconcile(struct plan *p)
{
    bool concerns_tasks = false;
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, v)
        if (p->err == 0 && plan_get_volume(p, &v->id) != NULL && reconcile_volume(p, &v->id))
            concerns_tasks = true;
    return concerns_tasks;
}
