/* Takes a mirrored volume through the changes for which its tasks stop, and gives its mirror a node.
 *
 *     stopping -> filling -> on -> stopping -> unmounting -> on          grown, or on the other node
 *                    `-> off                        `-> extracting       a plain volume again
 *
 * Invariants:
 *   - The volumes of a task have their mirrors on one node.
 *   - A mirror is replaced only while the holder is up and has its copy. A whole one stays until its
 *     successor is in sync, and becomes a volume of its node if the holder is lost before.
 *   - While the set is in doubt, nothing changes it. */
#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/manager/control/copies/mirror.h"
#include "node/manager/control/volumes/claim.h"
#include "node/manager/control/volumes/recovery.h"

#define REPLACE_AFTER_NS (600 * (int64_t)NS_PER_S) /* longer than a reboot takes */
#define COMPARE_EVERY_NS (INT64_C(7) * 24 * 3600 * (int64_t)NS_PER_S)

/* --- The mirror's node */

/* Lower is better. */
static size_t rank_of(const struct plan *p, const struct node *n)
{
    struct store_iter it;
    size_t copies = 0;

    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);

        copies += volume_is_mirrored(v) && (id_equal(&v->node_id, &n->id) ||
                                            id_equal(&v->mirror->set.mirror.node_id, &n->id));
    }
    return copies;
}

static const struct node *choose_node(struct plan *p, const struct group *g, const struct volume *v,
                                      struct errmsg *why)
{
    const struct id *present = &v->mirror->set.mirror.node_id;
    const struct node *best = NULL;
    struct store_iter it;

    for (size_t i = 1; i < g->count && best == NULL && id_is_none(present); i++)
        if (volume_is_mirrored(plan_get_volume(p, &g->volumes[i])))
            best =
                plan_get_node(p, &plan_get_volume(p, &g->volumes[i])->mirror->set.mirror.node_id);
    if (best != NULL)
        return best;
    errmsg_set(why, 0, "the cluster has no other node");
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, stored) {
        const struct node *n = plan_get_node(p, &stored->id);

        if (n != NULL && !id_equal(&n->id, &v->node_id) && !id_equal(&n->id, present) &&
            check_mounting_target(p, g, n, why) == 0 &&
            (best == NULL || rank_of(p, n) < rank_of(p, best)))
            best = n;
    }
    return best;
}

void mirror_replace(struct plan *p, struct volume *v, struct id node)
{
    struct volume_mirror *m = v->mirror;
    bool is_partial = m->of_mirror.is_connected && !m->of_mirror.is_whole && !m->set.is_in_sync;

    /* Only a copy that is lost is replaced on its own node. */
    if (id_is_none(&m->former.id) && mirror_copy_is_made(&m->set.mirror) && !is_partial &&
        !id_equal(&node, &m->set.mirror.node_id))
        m->former = m->set.mirror;
    else
        volume_discard_copy(p, v, m->set.mirror.id, m->set.mirror.node_id);
    mirror_set_replace(&m->set, &(struct mirror_copy){ .id = fresh_id(p), .node_id = node });
    fields_deinit(&mirror_view_type, &m->of_mirror);
    str_clear(&m->obstacle);
    m->unfit_since = 0;
    m->remaining = 0;
}

bool mirror_may_be_replaced(const struct plan *p, const struct volume *v)
{
    return volume_has_source(p, v) && !mirror_is_in_doubt(v->mirror) &&
           str_is_empty(v->mirror->of_holder.error);
}

static void place_group(struct plan *p, const struct group *g, struct id node)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *seen = plan_get_volume(p, &g->volumes[i]);
        struct volume *v;

        if (volume_is_mirrored(seen) && !id_equal(&seen->mirror->set.mirror.node_id, &node) &&
            mirror_may_be_replaced(p, seen) && (v = group_edit(p, g, i)) != NULL)
            mirror_replace(p, v, node);
    }
}

static void place(struct plan *p, struct volume *v)
{
    struct volume_mirror *m = v->mirror;
    const struct node *n = plan_get_node(p, &m->set.mirror.node_id);
    bool is_fit = n != NULL && node_takes_tasks(n) && !m->is_misplaced &&
                  str_is_empty(m->of_mirror.error) &&
                  (m->set.is_in_sync || m->of_mirror.is_connected);
    struct errmsg why;
    struct group g;

    m->unfit_since = is_fit ? 0 : m->unfit_since != 0 ? m->unfit_since : p->now.wall;
    if (!mirror_may_be_replaced(p, v))
        return;
    if (v->move != NULL) {
        if (volume_swaps(v) && v->move->copy.epoch == v->epoch &&
            !id_equal(&v->move->copy.node_id, &m->set.mirror.node_id))
            mirror_replace(p, v, v->move->copy.node_id);
        return;
    }
    if (is_fit || (n != NULL && !plan_is_due(p, MAX(m->unfit_since,
                                                    plan_get_node(p, &v->node_id)->status.since) +
                                                    REPLACE_AFTER_NS)))
        return;
    g = group_by_tasks(p, v);
    if ((n = choose_node(p, &g, v, &why)) != NULL) {
        place_group(p, &g, n->id);
    } else if (plan_get_node(p, &m->set.mirror.node_id) == NULL) {
        errmsg_prefix(&why, 0, "no node can take its mirror");
        copy_set_error(p, &m->of_mirror.error, why.text);
    }
}

/* --- Requests */

static int request_end(struct plan *p, const struct group *g, struct volume *v, struct errmsg *why)
{
    for (size_t i = 0; i < g->service_count; i++) {
        const struct service *s = store_service(p->store, &g->services[i]);
        const struct wanted_volumes all = volumes_of_slot(p, s, 1);

        for (size_t k = 0; k < all.count; k++)
            if (all.items[k].mirror_size != 0 &&
                (wanted_find(&all, v->name) == NULL || wanted_find(&all, v->name) == &all.items[k]))
                return errmsg_set(
                    why, ERR_CONFLICT,
                    "service %s asks for the mirror; remove the label " LABEL_VOLUME_MIRROR
                    " from %s first",
                    s->spec.name, all.items[k].is_mirrored_by_service ? "it" : "its volume");
    }
    if (!volume_is_mirrored(v) || !mirror_copy_is_made(&v->mirror->set.holder)) {
        volume_end_mirror(p, v);
    } else if (mirror_is_in_doubt(v->mirror)) {
        return errmsg_set(why, ERR_CONFLICT, MIRROR_IN_DOUBT);
    } else if (v->mirror->set.needs_both && !v->mirror->set.is_in_sync) {
        return errmsg_set(why, ERR_CONFLICT,
                          "its writes wait for a mirror; use --min-copies 1 first");
    } else {
        v->mirror->size = 0;
        str_clear(&v->mirror->failure);
    }
    return 0;
}

static int check_request(const struct plan *p, const struct volume *v,
                         const struct mirror_request *r, struct errmsg *why)
{
    const struct node *holder = plan_get_node(p, &v->node_id);

    if (v->state != VOLUME_BOUND)
        return errmsg_set(why, ERR_CONFLICT, "it is %s",
                          enum_text(&volume_state_names, (int)v->state));
    if (v->move != NULL || volume_is_restored(v) || (volume_is_mirrored(v) && v->mirror->size == 0))
        return errmsg_set(why, ERR_CONFLICT,
                          "it is being moved, restored or made plain; try again afterwards");
    if (check_mirrors(manager_lacking(p->store, CAPABILITY_MIRRORS), why) < 0 ||
        check_mirrors(holder, why) < 0 || check_copies(holder, why) < 0)
        return ERR_CONFLICT;
    if (!volume_is_mirrored(v) && check_converts_to_mirror(holder, why) < 0)
        return ERR_CONFLICT;
    if (r->size != 0 && (r->size < MIRROR_SIZE_MIN || r->size > MIRROR_SIZE_MAX))
        return errmsg_set(why, ERR_INVALID, "the size must be between 32M and 8T");
    if (!volume_is_mirrored(v))
        return r->size > v->size
                   ? 0
                   : errmsg_set(why, ERR_INVALID,
                                "give --size, with room to grow; its files have %.0f MB",
                                (double)v->size / 1e6);
    if (mirror_is_in_doubt(v->mirror))
        return errmsg_set(why, ERR_CONFLICT, MIRROR_IN_DOUBT);
    return r->size == 0 || r->size + MIRROR_EXTENT_LEN > v->mirror->set.size
               ? 0
               : errmsg_set(why, ERR_INVALID, "it cannot shrink; use --off, then mirror it again");
}

int mirror_request(struct plan *p, const struct volume *seen, const struct node *on,
                   const struct mirror_request *r, struct errmsg *why)
{
    const struct group g = group_by_tasks(p, seen);
    struct volume *v = plan_edit_volume(p, &seen->id);
    int rc;

    if (v == NULL)
        return -ENOMEM;
    if (r->is_off)
        return request_end(p, &g, v, why);
    if ((rc = check_request(p, v, r, why)) < 0)
        return rc;
    if (!volume_want_mirror(p, v, r->size))
        return -ENOMEM;
    if (r->min_copies != 0 && v->mirror->set.needs_both != (r->min_copies == 2)) {
        v->mirror->set.needs_both = r->min_copies == 2;
        v->mirror->set.version++;
    }
    if (on == NULL && v->mirror->set.epoch == 0 && (on = choose_node(p, &g, v, why)) == NULL)
        return errmsg_prefix(why, ERR_CONFLICT, "no node can take its mirror");
    if (on == NULL)
        return 0;
    if (id_equal(&on->id, &v->node_id))
        return errmsg_set(why, ERR_INVALID, "%s holds it; choose another node", node_name(on));
    if (check_mounting_target(p, &g, on, why) < 0)
        return ERR_CONFLICT;
    if (!mirror_may_be_replaced(p, v))
        return errmsg_set(
            why, ERR_CONFLICT,
            "its holder has a fault, so the mirror cannot be replaced; see `shoal volume status`");
    place_group(p, &g, on->id);
    return 0;
}

/* --- Phases */

void mirror_give_up(struct plan *p, struct volume *v, const char *failure)
{
    uint64_t size = v->mirror->size;

    if (!mirror_copy_is_made(&v->mirror->set.holder))
        volume_discard_mirror(p, v);
    else if (id_equal(&v->node_id, &v->mirror->set.holder.node_id))
        v->made_at = MAX(v->made_at, 1); /* so the holder makes no empty volume in its place */
    fields_deinit(&volume_mirror_type, v->mirror);
    *v->mirror = (struct volume_mirror){ .phase = MIRROR_OFF, .size = size };
    copy_set_error(p, &v->mirror->failure, failure);
}

/* Other data takes its place, and not by way of the mounted image. The nodes keep what they have. */
static bool is_replaced(const struct volume *v)
{
    const struct id *target = NULL;

    if (v->move != NULL && !volume_swaps(v))
        target = &v->move->copy.node_id;
    if (volume_is_restored(v) && v->backup.job->step >= BACKUP_STOPPING)
        target = &v->backup.job->node_id;
    return !id_equal(&v->node_id, &v->mirror->set.holder.node_id) ||
           (target != NULL && (v->state == VOLUME_MISSING || !id_equal(target, &v->node_id)));
}

static bool can_grow(const struct volume_mirror *m)
{
    return m->size > m->set.size && m->of_holder.room >= m->size &&
           (m->of_mirror.room >= m->size || !mirror_copy_is_made(&m->set.mirror));
}

static bool must_unmount(const struct volume *v, const struct node *holder)
{
    const struct volume_mirror *m = v->mirror;

    return v->move == NULL && !volume_is_restored(v) &&
           (m->size == 0 || can_grow(m) || (holder != NULL && holder->description.is_departing));
}

static void after_unmounting(struct volume_mirror *m)
{
    if (m->size == 0) {
        m->phase = MIRROR_EXTRACTING;
        mirror_set_begin_epoch(&m->set); /* the image is changed behind the mirror's back */
    } else if (can_grow(m)) {
        m->phase = MIRROR_ON;
        m->set.size = m->size;
        mirror_set_begin_epoch(&m->set);
    }
}

static void step_phase(struct plan *p, struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id);
    struct volume_mirror *m = v->mirror;
    bool is_made = mirror_copy_is_made(&m->set.holder);

    if (m->phase == MIRROR_FILLING || m->phase == MIRROR_EXTRACTING)
        return; /* the holder's report ends these */
    if (is_made && !must_unmount(v, holder))
        m->phase = MIRROR_ON;
    else if (m->phase != MIRROR_UNMOUNTING)
        m->phase = volume_has_tasks(p, v) ? MIRROR_STOPPING
                   : is_made              ? MIRROR_UNMOUNTING
                                          : MIRROR_FILLING;
    else if (!m->is_mounted)
        after_unmounting(m);
}

static void follow_nodes(struct plan *p, struct volume *v)
{
    struct volume_mirror *m = v->mirror;
    const struct node *n = plan_get_node(p, &m->set.mirror.node_id);
    struct errmsg why;

    if (n == NULL)
        m->of_mirror.is_in_doubt = false;
    else if (node_is_down(n) && check_copies(n, &why) < 0)
        copy_set_error(p, &m->of_mirror.error, why.text); /* until its next report */
    str_list_clear(&m->addresses);
    for (size_t i = 0; n != NULL && i < n->description.link_addrs.count; i++)
        if (str_list_append(&m->addresses, n->description.link_addrs.items[i]) < 0)
            p->err = -ENOMEM;
    if (check_mirrors(plan_get_node(p, &v->node_id), &why) == 0)
        return;
    m->is_mounted = false; /* it would start tasks on an empty directory */
    copy_set_error(p, &m->of_holder.error, why.text);
}

void mirror_reconcile(struct plan *p, const struct id *volume)
{
    struct volume *v =
        volume_is_mirrored(plan_get_volume(p, volume)) ? plan_edit_volume(p, volume) : NULL;
    struct volume_mirror *m;
    struct errmsg why;

    if (v == NULL)
        return;
    m = v->mirror;
    if (is_replaced(v)) {
        m->size = 0; /* so a label asks for it again */
        mirror_give_up(p, v, "its data was abandoned or replaced");
        return;
    }
    /* A label has asked for a mirror that the holder could not mount. Its tasks keep the plain files. */
    if (m->phase == MIRROR_STOPPING && !mirror_copy_is_made(&m->set.holder) &&
        check_converts_to_mirror(plan_get_node(p, &v->node_id), &why) < 0) {
        m->size = 0; /* so the label asks again once the node is mended */
        mirror_give_up(p, v, why.text);
        return;
    }
    if (!mirror_is_in_doubt(m) || !mirror_copy_is_made(&m->set.holder))
        step_phase(p, v);
    if (m->set.is_in_sync)
        volume_discard_copy(p, v, m->former.id, m->former.node_id);
    if (m->set.is_in_sync || volume_is_lost(p->store, v))
        m->former = (struct mirror_copy){ 0 };
    place(p, v);
    follow_nodes(p, v);
    if (m->set.is_in_sync)
        m->alone_since = 0;
    else if (m->alone_since == 0)
        m->alone_since = p->now.wall;
    m->is_comparing = plan_is_due(p, m->compared_at + COMPARE_EVERY_NS);
}
