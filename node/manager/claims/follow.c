/* Keeps the claims of volumes in line with what nodes and tasks report. claim.c defines the
 * terms.
 *
 * Each node reports a list of its volumes, with the size and the creation time (`made_at`) of
 * each. The creation time tells a volume from another volume of the same name. */
#include "node/manager/claims/claims.h"
#include "node/manager/claims/slot_claims.h"

#include <errno.h>
#include <string.h>

#include "base/log.h"
#include "base/previous/previous.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/owner.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/plan/leave.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/project_files.h"
#include "node/shared/object/sources.h"

#define UNBOUND_KEPT_NS (INT64_C(24) * 3600 * 1000000000)

/* --- Nodes */

static void set_state(struct plan *p, const struct volume *seen, enum volume_state state)
{
    struct volume *v = seen->state == state ? NULL : plan_edit_volume(p, &seen->id);

    if (v == NULL)
        return;
    v->state = state;
    if (state == VOLUME_MISSING)
        v->backup.was_missing = true;
}

/* Records that the holder has listed the volume. A new claim stays new while the volume is
 * empty: a node also creates the volume for a task that it then rejects, so an empty volume does
 * not prove that a task has used it. */
static void note_listed(struct plan *p, const struct volume *seen, const struct node_volume *listed)
{
    enum volume_state state =
        seen->state == VOLUME_NEW && listed->size == 0 ? VOLUME_NEW : VOLUME_BOUND;
    wall_ns made_at = MAX(listed->made_at, 1);
    /* After a change of the holder, the new holder lists the size 0 until it has measured the
     * volume. Keep the known size meanwhile. */
    uint64_t size = listed->size == 0 && seen->state == VOLUME_BOUND && seen->epoch > 1
                        ? seen->size
                        : listed->size;
    struct volume *v;

    if (seen->state == state && seen->size == size && seen->made_at == made_at)
        return;
    v = plan_edit_volume(p, &seen->id);
    if (v == NULL)
        return;
    if (v->state == VOLUME_MISSING || (v->made_at != 0 && v->made_at != made_at)) {
        volume_keep_leftovers(v);
        v->is_filled = false;
        if (v->standby != NULL)
            /* The volume was created again, so the standby copy has other data. Epoch 0 keeps
             * refreshes from overwriting that copy. */
            v->standby->copy.epoch = 0;
    }
    v->state = state;
    v->size = size;
    v->made_at = made_at;
}

/* Ends the claim, because a user has removed the volume on its holder. The standby copy is
 * deleted too, but only if it is a copy of the very data that the user has removed. */
static void release(struct plan *p, const struct volume *seen, const struct node_volume *removed)
{
    struct volume *v = plan_edit_volume(p, &seen->id);

    if (v == NULL)
        return;
    if (v->standby != NULL && v->state != VOLUME_MISSING && v->standby->copy.epoch == v->epoch &&
        MAX(removed->made_at, 1) == v->made_at)
        volume_discard_standby(p, v);
    volume_release(p, v);
}

/* Updates the claim from the holder's list of volumes. A volume counts as missing or removed
 * only if the holder has listed it before (`made_at` is set). Until then, the list may simply be
 * older than the claim. */
static void follow_holder(struct plan *p, const struct volume *v, const struct node *holder)
{
    const struct node_volumes *all = &holder->description.volumes;
    const struct node_volume *listed = node_volume_find(all, v->name);

    if (listed == NULL) {
        if (all->is_complete && v->made_at != 0)
            set_state(p, v, VOLUME_MISSING);
    } else if (listed->is_removed) {
        if (v->made_at != 0 && !volume_is_adopting(v))
            release(p, v, listed);
    } else if (listed->has_options) {
        plan_remove(p, OBJECT_VOLUME, &v->id);
    } else {
        note_listed(p, v, listed);
    }
}

/* Updates the size of a mirrored volume. The rest of its state comes from the reports of its two
 * copies (storage/replication/mirror_failover.c), not from the holder's list of volumes. */
static void follow_size(struct plan *p, const struct volume *seen, const struct node *holder)
{
    const struct node_volume *listed = holder == NULL ? NULL : node_copy(holder, seen->name);
    struct volume *v = listed == NULL || listed->size == 0 ? NULL : plan_edit_volume(p, &seen->id);

    if (v != NULL)
        v->size = listed->size;
}

static bool has_folder(const struct node *n, const struct volume *v)
{
    const struct source_report *report = source_on(n, slot_folder_path(v->name));

    return report != NULL && report->state > SOURCE_EMPTY;
}

/* Returns the heir of a holder that is down or removed: the same machine, which has joined again
 * under a new ID. The heir is recognized by a volume with the claim's name and creation time.
 * While the holder is still a member, the heir must also have the holder's host name, or it
 * might be a clone of a machine that will return. Returns NULL unless exactly one node
 * qualifies. The heir of a folder has the holder's host name, and files in that folder. */
static const struct node *find_heir(const struct plan *p, const struct volume *v,
                                    const struct node *holder)
{
    const struct node *heir = NULL;
    struct store_iter it;

    if (v->state == VOLUME_UNBOUND || (v->made_at == 0 && !volume_is_folder(v)) ||
        volume_is_rewritten(v) || (holder != NULL && holder->status.state != NODE_DOWN))
        return NULL;
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, stored) {
        const struct node *n = plan_get_node(p, &stored->id);
        const struct node_volume *copy = n == NULL ? NULL : node_copy(n, v->name);

        if (n == NULL || n->status.state != NODE_READY ||
            (volume_is_folder(v) ? !node_is_called(n, v->node_name) || !has_folder(n, v)
                                 : copy == NULL || copy->made_at != v->made_at) ||
            (holder != NULL && !node_is_called(n, node_name(holder))))
            continue;
        if (heir != NULL)
            return NULL;
        heir = n;
    }
    return heir;
}

static void pass_to_heir(struct plan *p, const struct volume *seen, const struct node *heir)
{
    struct volume *v = plan_edit_volume(p, &seen->id);

    if (v == NULL)
        return;
    volume_hand_over(p, v, heir);
    volume_keep_backups(v);
    v->state = VOLUME_BOUND;
    if (!volume_is_folder(v))
        note_listed(p, v, node_copy(heir, v->name));
}

/* Returns whether an unbound claim can be removed. The claim stays while any node has a volume
 * of that name. Without the claim, the scheduler would find the abandoned data and claim it
 * again. */
static bool is_forgotten(const struct plan *p, const struct volume *v)
{
    struct store_iter it;

    if (v->state != VOLUME_UNBOUND ||
        p->now.wall < MAX(v->unbound_at + UNBOUND_KEPT_NS, v->backup.drop_at))
        return false;
    if (v->standby != NULL || v->move != NULL || v->backup.job != NULL || v->leftovers.count > 0)
        /* The claim also stays while it stores commands to nodes. */
        return false;
    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n)
        if (node_copy(n, v->name) != NULL)
            return false;
    return true;
}

/* The image stands in for a mirror that the volume lacks, unless both would be on the only node. */
static bool may_count_as_filled(const struct plan *p, const struct volume *v)
{
    return !v->is_filled && v->state == VOLUME_BOUND &&
           (!volume_is_mirrored(v) || volume_has_two_copies(v) ||
            store_count(p->store, OBJECT_NODE) == 1);
}

/* The mirror may have caught up after the task's last report. */
static void follow_first_fill(struct plan *p, const struct volume *v)
{
    for (size_t i = 0; may_count_as_filled(p, v) && i < v->services.count; i++) {
        const struct service *s =
            object_service(store_find_name(p->store, OBJECT_SERVICE, v->services.items[i]));

        if (s != NULL && task_has_first_fill(&s->spec.task))
            volumes_follow_tasks(p, &s->id);
    }
}

/* Messages about a volume use the name in its claim. The last release would not find an heir by this one. */
static void follow_name(struct plan *p, const struct volume *seen)
{
    const struct node *holder = seen == NULL ? NULL : plan_get_node(p, &seen->node_id);
    struct volume *v;

    if (holder == NULL || !node_has_successor(holder) ||
        strcmp(str_or_empty(seen->node_name), node_name(holder)) == 0 ||
        previous_may_run(cluster_version(p->store)))
        return;
    v = plan_edit_volume(p, &seen->id);
    if (v != NULL && str_set(&v->node_name, node_name(holder)) < 0)
        p->err = -ENOMEM;
}

void volumes_follow_nodes(struct plan *p)
{
    struct store_iter it;

    /* The cluster has no claims yet, as after an upgrade from a version without claims. Let all
     * running tasks claim their volumes first. Otherwise a service that is reconciled earlier
     * could claim an unused volume of the same name on another node. */
    if (store_count(p->store, OBJECT_VOLUME) == 0)
        STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s)
            volumes_follow_tasks(p, &s->id);
    slot_claims_follow(p);
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        follow_first_fill(p, stored);
        follow_name(p, plan_get_volume(p, &stored->id));
    }
    STORE_EACH (&it, p->store, OBJECT_VOLUME, struct volume, stored) {
        const struct volume *v = plan_get_volume(p, &stored->id);
        const struct node *holder = v == NULL ? NULL : plan_get_node(p, &v->node_id);
        const struct node *heir = v == NULL ? NULL : find_heir(p, v, holder);

        if (volume_is_mirrored(v))
            follow_size(p, v, holder);
        else if (heir != NULL)
            pass_to_heir(p, v, heir);
        else if (holder != NULL)
            follow_holder(p, v, holder);
        else if (v != NULL && is_forgotten(p, v))
            plan_remove(p, OBJECT_VOLUME, &v->id);
    }
}

/* --- Tasks */

/* Returns whether the task failed before it ran, because the source of a bind mount is missing.
 * That shows only when the container starts, so a task with sidecars does not count: a sidecar may
 * have run by then. */
static bool lacked_bind_source(const struct task *t)
{
    return t->status.state == TASK_FAILED && task_lacked_bind_source(&t->status) &&
           (t->spec.container == NULL ||
            str_map_get(&t->spec.container->labels, LABEL_SIDECARS) == NULL);
}

/* Returns whether the task's node has reported that the task never ran. Without such a report
 * the task may have run and written data, even if the managers never saw it running. */
static bool never_started(const struct task *t)
{
    return t->running_since == 0 &&
           (t->status.state == TASK_REJECTED || lacked_bind_source(t) ||
            (t->status.state == TASK_SHUTDOWN && t->status.container == NULL));
}

static bool may_write(const struct task *t, const struct volume *v)
{
    return t != NULL && task_volume_find(&t->volumes, v->name) != NULL && !never_started(t);
}

/* Returns whether any task has written, or may yet write, to the volume. The second loop covers
 * the tasks that this pass has placed, which the store does not list for the holder yet. */
static bool may_have_data(struct plan *p, const struct volume *v)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, p->store, &v->node_id, stored)
        if (may_write(plan_get_task(p, &stored->id), v))
            return true;
    for (const struct omap_node *n = omap_first(&p->changed[OBJECT_TASK]); n != NULL;
         n = omap_next(n)) {
        struct id id;

        if (id_parse(omap_key(n), &id) < 0 || may_write(plan_get_task(p, &id), v))
            return true;
    }
    return false;
}

/* A container starts only on filled volumes, and a task runs only with all its containers. */
static void note_filled(struct plan *p, const struct task *t, const struct volume *seen)
{
    struct str_map fills = { 0 };
    struct volume *v;

    if (!may_count_as_filled(p, seen) ||
        (t->status.state != TASK_RUNNING && t->status.state != TASK_COMPLETE))
        return;
    if (task_list_first_fills(&t->spec, &fills) < 0)
        p->err = -ENOMEM;
    else if (str_map_get(&fills, seen->name) != NULL &&
             (v = plan_edit_volume(p, &seen->id)) != NULL)
        v->is_filled = true;
    str_map_clear(&fills);
}

static void follow_task(struct plan *p, const struct task *t, const struct task_volume *used)
{
    const struct volume *v = plan_get_volume(p, &used->id);

    if (v == NULL || !id_equal(&v->node_id, &t->node_id))
        return;
    if (used->epoch == v->epoch)
        note_filled(p, t, v);
    if (v->state != VOLUME_NEW || used->epoch != v->epoch ||
        (t->status.state < TASK_RUNNING && !task_is_dead(p, t)))
        return;
    if (!never_started(t))
        set_state(p, v, VOLUME_BOUND);
    else if (v->epoch == 1 && !may_have_data(p, v))
        plan_remove(p, OBJECT_VOLUME, &v->id);
}

/* Returns whether the task has the claim already, or must not get it. A claim whose data is
 * missing is left alone, because claiming it again would abandon that data. */
static bool needs_no_claim(const struct task *t, const struct volume *v)
{
    const struct task_volume *used = task_volume_find(&t->volumes, v->name);

    return v->state == VOLUME_MISSING ||
           (used != NULL && id_equal(&used->id, &v->id) && v->state != VOLUME_UNBOUND);
}

static void hold(struct plan *p, const struct task *t, const char *name)
{
    struct wanted_volumes wanted = volumes_of_task(p, t);
    const struct wanted_volume *w = wanted_find(&wanted, name);
    const struct volume *v = w == NULL ? NULL : volume_claim_for(p, &t->id, w);

    if (v != NULL)
        set_state(p, v, VOLUME_BOUND);
}

static const struct task *with_larger_copy(struct plan *p, const struct task *t,
                                           const struct task *other, const char *name)
{
    return other != NULL && task_writes(p, other, name) &&
                   task_copy_size(p, other, name) > task_copy_size(p, t, name)
               ? other
               : t;
}

/* Chooses the task whose node becomes the holder of a volume without a claim: among `t` and the
 * other running tasks that write to that name, the task with the largest copy. */
static const struct task *first_holder(struct plan *p, const struct task *t,
                                       const struct wanted_volume *w)
{
    const struct tasks_view replicas =
        w->is_of_replicas ? plan_tasks_of_service(p, &t->service_id) : (struct tasks_view){ 0 };
    const struct task *best = with_larger_copy(p, t, volume_other_user(p, t, w->name), w->name);

    for (size_t i = 0; i < replicas.count; i++)
        if (task_is_live(replicas.items[i]) && !task_is_dead(p, replicas.items[i]))
            best = with_larger_copy(p, best, replicas.items[i], w->name);
    return best;
}

static void adopt(struct plan *p, const struct task *t)
{
    struct wanted_volumes wanted = volumes_of_task(p, t);

    for (size_t i = 0; i < wanted.count; i++) {
        const struct wanted_volume *w = &wanted.items[i];
        const struct volume *v = volume_named(p, w->name);

        if (w->is_shared || (v != NULL && needs_no_claim(t, v)))
            continue;
        if (v == NULL && wanted_chooses_holder(w) && volume_may_be_claimed(p, w->name))
            hold(p, first_holder(p, t, w), w->name);
        else if (v != NULL &&
                 (id_equal(&v->node_id, &t->node_id) ||
                  (v->state == VOLUME_UNBOUND && !w->is_read_only && task_is_settled(p->store, t))))
            hold(p, t, w->name);
    }
}

void volumes_follow_tasks(struct plan *p, const struct id *service_id)
{
    const struct service *s = plan_get_service(p, service_id);
    bool adopts = s != NULL && service_claims_volumes(p, s);
    struct store_iter it;

    if (!adopts && store_count(p->store, OBJECT_VOLUME) == 0)
        return;
    STORE_EACH_OF_SERVICE (&it, p->store, service_id, stored) {
        const struct task *t =
            adopts || stored->volumes.count > 0 ? plan_get_task(p, &stored->id) : NULL;

        for (size_t i = 0; t != NULL && i < t->volumes.count; i++)
            follow_task(p, t, &t->volumes.items[i]);
        for (size_t i = 0; t != NULL && s != NULL && i < t->volumes.count; i++)
            volume_note_owner(p, plan_get_volume(p, &t->volumes.items[i].id), s);
        if (t != NULL && adopts)
            slot_claims_follow_task(p, s, t);
        if (t != NULL && adopts && t->status.state == TASK_RUNNING && task_is_live(t) &&
            !task_is_dead(p, t))
            adopt(p, t);
    }
}

/* --- Changes */

static bool differ_in_size_only(const struct node_volume_list *a, const struct node_volume_list *b)
{
    bool differ = false;

    for (size_t i = 0; a->count == b->count && i < a->count; i++) {
        struct node_volume resized = a->items[i]; /* borrows */

        differ = differ || resized.size != b->items[i].size;
        resized.size = b->items[i].size;
        if (!fields_equal(&node_volume_type, &resized, &b->items[i]))
            return false;
    }
    return differ;
}

bool volumes_only_resized(const struct node *before, const struct node *after)
{
    struct node rest;

    if (before == NULL || after == NULL ||
        !differ_in_size_only(&before->description.volumes.list, &after->description.volumes.list))
        return false;
    rest = *before; /* borrows */
    rest.version = after->version;
    rest.updated_at = after->updated_at;
    rest.description.volumes.list = after->description.volumes.list;
    return fields_equal(&node_type, &rest, after);
}

bool volume_changed(const struct volume *before, const struct volume *after)
{
    if (before == NULL || after == NULL) /* a running task has yet to get a new claim of its slot */
        return before != NULL || volume_is_of_slot(after);
    if (after->unbound_at != before->unbound_at)
        log_warn("volumes", "volume %s: its data on %s is abandoned; tasks start without it",
                 after->name, before->node_name);
    if (after->state == VOLUME_MISSING && before->state != VOLUME_MISSING)
        log_warn("volumes", "volume %s: its data is missing on %s; its tasks wait", after->name,
                 after->node_name);
    return !id_equal(&before->node_id, &after->node_id) ||
           (after->state == VOLUME_UNBOUND && before->leftovers.count != after->leftovers.count) ||
           (before->state == VOLUME_MISSING) != (after->state == VOLUME_MISSING);
}
