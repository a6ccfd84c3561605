/* Takes the reports of a mirrored volume's two nodes, and hands the volume to its mirror.
 *
 * Invariants:
 *   - Without a user, only a mirror in the in-sync set becomes the holder, with all volumes of its tasks in
 *     one log entry.
 *   - That happens on a report of the mirror. If both nodes lose power, the first to return gets the volume.
 *   - Managers that have gone back in time doubt the set until both nodes have reported, and take over a
 *     newer one from them. */
#include <errno.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "node/manager/control/copies/mirror.h"
#include "node/manager/control/volumes/claim.h"
#include "node/manager/control/volumes/recovery.h"

#define SHUTDOWN_NS    (300 * (int64_t)NS_PER_S) /* as in shoal-containers.service */
#define PROGRESS_STEPS 16                        /* each is a log entry */

/* --- Handing over */

static void forget_views(struct volume_mirror *m)
{
    fields_deinit(&mirror_view_type, &m->of_holder);
    fields_deinit(&mirror_view_type, &m->of_mirror);
    m->phase = MIRROR_ON;
    m->is_mounted = m->resigns = false;
    m->remaining = 0;
}

/* The claim follows the set. With `is_whole`, the data is the same, and so is all that depends on it. */
static void hand_over(struct plan *p, struct volume *v, bool is_whole)
{
    const struct id former = v->node_id;
    const struct node *n = plan_get_node(p, &v->mirror->set.holder.node_id);

    forget_views(v->mirror);
    v->node_id = v->mirror->set.holder.node_id;
    v->state = VOLUME_BOUND;
    v->epoch++;
    if (str_set(&v->node_name, n == NULL ? v->node_id.text : node_name(n)) < 0)
        p->err = -ENOMEM;
    if (is_whole)
        standby_follow_holder(p, v, &former);
    else
        volume_keep_leftovers(v);
}

void mirror_swap(struct plan *p, struct volume *v)
{
    CHECK(mirror_set_promote(&v->mirror->set));
    hand_over(p, v, /*is_whole=*/true);
}

int mirror_check_swap(const struct volume *v, struct errmsg *why)
{
    const struct volume_mirror *m = v->mirror;
    bool is_on_target = id_equal(&m->set.mirror.node_id, &v->move->copy.node_id);
    const char *error = str_or(m->of_holder.error, is_on_target ? m->of_mirror.error : "");

    if (mirror_is_in_doubt(m) || !str_is_empty(error))
        return errmsg_set(why, ERR_CONFLICT, "%s", str_or(error, MIRROR_IN_DOUBT));
    if (m->phase != MIRROR_ON)
        return errmsg_set(why, ERR_CONFLICT, "the mirror of volume %s is being changed; try again",
                          v->name);
    if (is_on_target && m->set.is_in_sync)
        return 1;
    return v->move->copy.phase < PHASE_STOPPING
               ? 0
               : errmsg_set(why, ERR_CONFLICT, "the mirror of volume %s has fallen behind",
                            v->name);
}

/* A holder outside the set keeps its copy, which has writes that the mirror lacks. */
static struct id fail_over(struct plan *p, const struct group *g)
{
    const struct id id = fresh_id(p);
    struct volume *v;

    for (size_t i = 0; (v = group_edit(p, g, i)) != NULL; i++) {
        struct mirror_set *s = &v->mirror->set;

        if (s->is_in_sync && !mirror_is_in_doubt(v->mirror)) {
            mirror_swap(p, v);
        } else {
            s->holder = s->mirror;
            mirror_set_replace(s, &(struct mirror_copy){ 0 });
            mirror_set_begin_epoch(s);
            hand_over(p, v, /*is_whole=*/false);
        }
        fields_deinit(&move_outcome_type, &v->last_move);
        v->last_move = (struct move_outcome){ id, v->node_id, p->now.wall, .is_failover = true };
    }
    return id;
}

/* Whether the mirrors of the group are on one node. */
static int check_together(const struct plan *p, const struct group *g, const struct id *node,
                          struct errmsg *why)
{
    for (size_t i = 0; i < g->count; i++) {
        const struct volume *v = plan_get_volume(p, &g->volumes[i]);

        if (!volume_is_mirrored(v) || !id_equal(&v->mirror->set.mirror.node_id, node))
            return errmsg_set(
                why, ERR_CONFLICT,
                "its task also mounts volume %s, which has no mirror on the same node; use "
                "`shoal volume mirror %s %s`",
                v->name, v->name, node_name(plan_get_node(p, node)));
    }
    return 0;
}

/* A condition stays listed for a while after it is over. */
static bool still_has(const struct node *n, enum condition_kind kind)
{
    const struct condition *c = condition_find(&n->status.conditions, kind);

    return c != NULL && !c->is_over;
}

static bool is_holder_lost(const struct plan *p, const struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id);

    return holder == NULL || node_is_down(holder) || still_has(holder, CONDITION_DISK) ||
           v->mirror->resigns;
}

/* A restore or adoption that is half done would be mounted as if it were whole. */
static bool is_ready(const struct volume *v)
{
    return v->mirror->set.is_in_sync && !mirror_is_in_doubt(v->mirror) &&
           str_is_empty(v->mirror->of_mirror.error) && !volume_is_adopting(v) &&
           (v->backup.job == NULL || v->backup.job->step != BACKUP_INSTALLING);
}

/* A node that shuts down says goodbye before it has stopped its containers and flushed their volumes. */
static bool still_flushes(const struct plan *p, const struct volume *v, const struct node *holder)
{
    return holder != NULL && holder->description.is_departing && v->mirror->is_mounted &&
           v->mirror->of_mirror.is_connected && p->now.wall < holder->status.since + SHUTDOWN_NS;
}

static bool should_fail_over(const struct plan *p, const struct group *g, const struct volume *v)
{
    const struct node *holder = plan_get_node(p, &v->node_id);
    bool is_unmounted = true;

    for (size_t i = 0; i < g->count; i++) {
        const struct volume *each = plan_get_volume(p, &g->volumes[i]);

        if (!is_ready(each) || still_flushes(p, each, holder))
            return false;
        is_unmounted = is_unmounted && !each->mirror->is_mounted;
    }
    return is_holder_lost(p, v) || (holder->description.is_departing && is_unmounted) ||
           (!v->mirror->of_mirror.is_connected && still_has(holder, CONDITION_LINK));
}

int mirror_force_failover(struct plan *p, const struct volume *v, struct id *out_id,
                          struct errmsg *why)
{
    const struct id *node = &v->mirror->set.mirror.node_id;
    const struct group g = group_by_tasks(p, v);

    if (!is_holder_lost(p, v) &&
        (v->mirror->is_mounted || str_is_empty(v->mirror->of_holder.error)))
        return errmsg_set(why, ERR_CONFLICT,
                          "its holder %s is not down; `shoal volume move` loses no data",
                          v->node_name);
    if (check_target(p, &g, plan_get_node(p, node), why) < 0)
        return errmsg_prefix(why, ERR_CONFLICT, "its mirror");
    if (check_together(p, &g, node, why) < 0)
        return ERR_CONFLICT;
    for (size_t i = 0; i < g.count; i++) {
        const struct volume *each = plan_get_volume(p, &g.volumes[i]);

        if (volume_is_rewritten(each))
            return errmsg_set(
                why, ERR_CONFLICT,
                "%.64s was installing a restore or adoption of volume %.100s, so the mirror may "
                "have "
                "only a part of the files; bring that node back, or run `shoal node rm %.64s` and "
                "restore a backup",
                v->node_name, each->name, v->node_name);
        if (each->mirror->of_mirror.is_in_doubt ||
            !(each->mirror->of_mirror.is_whole || is_ready(each)))
            return errmsg_set(
                why, ERR_CONFLICT,
                "the mirror of volume %s has not caught up, so its file system may be broken; "
                "bring %s back, or restore a backup",
                each->name, v->node_name);
    }
    *out_id = fail_over(p, &g);
    return 0;
}

/* --- Reports */

static void note_images(struct plan *p, const struct group *g, struct volume_mirror *m)
{
    str_list_clear(&m->images);
    for (size_t i = 0; i < MIN(g->service_count, MIRROR_IMAGES_MAX); i++) {
        const struct task_container *c =
            store_service(p->store, &g->services[i])->spec.task.container;

        if (c != NULL && !str_is_empty(c->image) && str_list_append(&m->images, c->image) < 0)
            p->err = -ENOMEM;
    }
}

static void follow_mirror(struct plan *p, struct volume *v, const struct mirror_status *s)
{
    struct volume_mirror *m = v->mirror;
    const struct group g = group_by_tasks(p, v);
    struct errmsg why = { "" };

    if (s->is_lost && mirror_may_be_replaced(p, v)) {
        mirror_replace(p, v, m->set.mirror.node_id);
        return;
    }
    note_images(p, &g, m);
    m->is_misplaced =
        check_mounting_target(p, &g, plan_get_node(p, &m->set.mirror.node_id), &why) < 0;
    if (!m->is_misplaced && check_together(p, &g, &m->set.mirror.node_id, &why) == 0 &&
        should_fail_over(p, &g, v))
        (void)fail_over(p, &g);
    copy_set_error(p, &m->obstacle, why.text);
}

static void follow_holder(struct plan *p, struct volume *v, const struct mirror_status *s,
                          bool unmounts)
{
    struct volume_mirror *m = v->mirror;

    m->is_mounted = s->is_mounted || (unmounts && s->is_attached);
    m->resigns = s->wish == WISH_RESIGN;
    m->dial_error = s->dial_error;
    v->state = s->is_lost && !m->set.is_in_sync ? VOLUME_MISSING : VOLUME_BOUND;
    if (s->remaining == 0 || s->remaining > m->remaining ||
        m->remaining - s->remaining > m->set.size / PROGRESS_STEPS)
        m->remaining = s->remaining;
    if (m->is_comparing && s->comparison == (uint64_t)m->compared_at) {
        m->compared_at = p->now.wall;
        m->mended = s->mended;
    }
    if (mirror_is_in_doubt(m)) {
        if (s->is_lost && !m->of_mirror.is_in_doubt && m->of_mirror.room == 0)
            mirror_give_up(p, v, "both copies were deleted after the backup of the cluster");
        return;
    }
    if (s->is_removed) {
        volume_end_mirror(p, v);
        volume_discard_standby(p, v);
        volume_release(p, v);
    } else {
        (void)mirror_set_grant(&m->set, s);
    }
}

static void take_newer_set(struct plan *p, struct volume *v, const struct mirror_set *s)
{
    v->mirror->set = *s;
    if (!id_equal(&s->holder.node_id, &v->node_id))
        hand_over(p, v, /*is_whole=*/true);
    mirror_doubt(v->mirror);
}

static void note_made(struct plan *p, struct volume *v, struct mirror_copy *copy,
                      const struct mirror_status *s)
{
    struct volume_mirror *m = v->mirror;

    memcpy(copy->key, s->key, sizeof(copy->key));
    m->set.version++;
    if (copy != &m->set.holder)
        return;
    mirror_set_begin_epoch(&m->set);
    m->phase = MIRROR_ON;
    v->made_at = MAX(v->made_at, 1); /* so no node makes it again */
    if (v->ancestors.count < VOLUME_ANCESTORS_MAX &&
        str_list_append(&v->ancestors, copy->id.text) < 0)
        p->err = -ENOMEM;
}

/* What the user has asked for is given up, and the volume continues as it was. */
static void refuse_change(struct plan *p, struct volume_mirror *m, const char *error)
{
    m->refused_size = m->size;
    m->size = m->set.size;
    m->phase = MIRROR_ON;
    copy_set_error(p, &m->failure, error);
}

static void end_extracting(struct plan *p, struct volume *v, const char *error)
{
    if (str_is_empty(error)) {
        volume_end_mirror(p, v);
        v->made_at = 0; /* the holder's list says */
    } else {
        refuse_change(p, v->mirror, error);
    }
}

static void take_status(struct plan *p, struct volume *v, const struct copy_report *r,
                        const char *error)
{
    struct volume_mirror *m = v->mirror;
    const struct mirror_status *s = r->mirror;
    bool holds = id_equal(&r->command.copy_id, &m->set.holder.id);
    struct mirror_view *view = holds ? &m->of_holder : &m->of_mirror;

    if (view->is_in_doubt && s->set.version > m->set.version) {
        take_newer_set(p, v, &s->set);
        return;
    }
    if (s->set.version == m->set.version || (s->is_lost && !holds))
        view->is_in_doubt = false;
    view->is_connected = s->is_connected;
    view->is_whole = s->set.version != 0 && !s->is_partial;
    view->room = s->room;
    if (!str_is_empty(error) && m->size != m->set.size &&
        (s->room < m->size || (holds && m->phase == MIRROR_UNMOUNTING)))
        refuse_change(p, m, error);
    if (holds)
        follow_holder(p, v, s, r->command.mirror->unmounts);
    else
        follow_mirror(p, v, s);
}

bool mirror_reported(struct plan *p, const struct volume *seen, const struct copy_report *r,
                     const char *error)
{
    struct volume *v = r->command.mirror == NULL ? NULL : plan_edit_volume(p, &seen->id);
    struct mirror_copy *copy;
    bool holds;

    if (v == NULL || (r->mirror == NULL && !r->has_ended))
        return r->command.mirror != NULL;
    holds = id_equal(&r->command.copy_id, &v->mirror->set.holder.id);
    copy = holds ? &v->mirror->set.holder : &v->mirror->set.mirror;
    copy_set_error(p, holds ? &v->mirror->of_holder.error : &v->mirror->of_mirror.error, error);
    if (r->command.action == COPY_INSTALL)
        end_extracting(p, v, error);
    else if (r->mirror != NULL && mirror_copy_is_made(copy))
        take_status(p, v, r, error);
    else if (r->mirror != NULL && str_is_empty(error) && (holds || !mirror_is_in_doubt(v->mirror)))
        note_made(p, v, copy, r->mirror);
    else if (holds && !mirror_copy_is_made(copy))
        mirror_give_up(p, v, error);
    return true;
}
