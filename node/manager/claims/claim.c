/* Creates claims, gives them their holders, ties tasks to them, and lists the copies that nodes
 * have to rename or delete.
 *
 * Terms:
 *   - A claim (struct volume) is the managers' record of which node has the data of a named volume.
 *     That node is the holder.
 *   - The epoch grows with each new holder or new data. Tasks, copies and jobs store the epoch for
 *     which they were made, so they can be recognized as outdated.
 *   - An unbound claim has no holder. Its data was abandoned, and the next task that is placed
 *     decides the new holder.
 *   - A cache is a volume whose tasks may start on another node without its data.
 *   - A leftover is a standing command to a node to rename or to delete its copy.
 *
 * Invariants:
 *   - A claim has at most one holder, and a task that has the claim is tied to that node, unless
 *     the volume is a cache.
 *   - Once the holder has listed a volume that is not a cache, tasks require it to exist. A lost
 *     volume then stops them, instead of being created again empty.
 *   - Unbinding a claim deletes no data, and withdraws the deletions that are pending. */
#include "node/manager/claims/claim.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/activity.h"
#include "node/manager/claims/mounters.h"
#include "node/manager/plan/invariants.h"
#include "node/manager/plan/leave.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/volume_mirror.h"
#include "node/shared/store/acts_as.h"

/* How long the claim of a removed volume waits for nodes to confirm the deletion of its copies. */
#define DISCARD_WAIT_NS  (15 * (int64_t)NS_PER_S)
#define PRECOPY_SIZE_MIN (256 * MIB) /* a few seconds of copying */

struct id fresh_id(struct plan *p)
{
    uint8_t random[ID_RANDOM_LEN];

    for (size_t i = 0; i < sizeof(random); i++)
        random[i] = (uint8_t)prng_u64(p->rng);
    return id_from_random(random);
}

const struct volume *volume_named(const struct plan *p, const char *name)
{
    return object_volume(plan_find_name(p, OBJECT_VOLUME, name));
}

const struct volume *task_tying_volume(const struct plan *p, const struct task *t)
{
    for (size_t i = 0; i < t->volumes.count; i++) {
        const struct volume *v = plan_get_volume(p, &t->volumes.items[i].id);

        if (v != NULL && !t->volumes.items[i].is_cache && id_equal(&v->node_id, &t->node_id))
            return v;
    }
    return NULL;
}

const struct volume *task_mirrored_volume(struct plan *p, const struct task *t)
{
    const struct wanted_volumes all = volumes_of_task(p, t);

    for (size_t i = 0; i < all.count; i++) {
        const struct volume *v = all.items[i].is_shared ? NULL : volume_named(p, all.items[i].name);

        if (volume_is_mirrored(v))
            return v;
    }
    return NULL;
}

void volume_hand_over(struct plan *p, struct volume *v, const struct node *n)
{
    v->node_id = n->id;
    v->epoch++;
    v->state = VOLUME_NEW;
    v->size = 0;
    v->made_at = 0;
    /* The new holder's data is not derived from the data that earlier moves and restores have set
     * aside, so the data set aside must no longer expire. A move is the exception, and restores the
     * list of ancestors after this call. */
    str_list_clear(&v->ancestors);
    v->backup.expiring = (struct id){ "" };
    if (str_set(&v->node_name, node_name(n)) < 0)
        p->err = -ENOMEM;
}

void volume_keep_backups(struct volume *v)
{
    if (v->protection.own_epoch != 0 && v->protection.own_epoch + 1 == v->epoch)
        v->protection.own_epoch = v->epoch;
}

void volume_unbind(struct volume *v, wall_ns now)
{
    v->node_id = (struct id){ "" };
    v->state = VOLUME_UNBOUND;
    v->is_filled = false;
    v->unbound_at = now;
    str_list_clear(&v->services);
    volume_keep_leftovers(v);
}

struct volume_leftover *volume_add_leftover(struct plan *p, struct volume *v, struct id copy_id,
                                            struct id node, enum copy_action action)
{
    struct volume_leftover *l = LIST_ADD(&v->leftovers);

    if (l == NULL)
        p->err = -ENOMEM;
    else
        *l = (struct volume_leftover){ .copy_id = copy_id, .node_id = node, .action = action };
    return l;
}

void volume_discard_copy(struct plan *p, struct volume *v, struct id copy_id, struct id node)
{
    struct volume_leftover *l;

    for (size_t i = 0; i < v->leftovers.count; i++)
        if (id_equal(&v->leftovers.items[i].copy_id, &copy_id) &&
            id_equal(&v->leftovers.items[i].node_id, &node))
            /* A node takes only one command for each copy. This copy has a command already, for
             * example from a failed failover, and the result of that command decides what becomes
             * of the copy. */
            return;
    /* The deletion is sent as a command to receive from no peer, with `discards` set. */
    if (!id_is_none(&copy_id) &&
        (l = volume_add_leftover(p, v, copy_id, node, COPY_RECEIVE)) != NULL)
        l->discards = true;
}

void volume_discard_standby(struct plan *p, struct volume *v)
{
    if (v->standby == NULL)
        return;
    volume_discard_copy(p, v, v->standby->copy.id, v->standby->copy.node_id);
    volume_discard_copy(p, v, v->standby->former.id, v->standby->former.node_id);
}

void volume_end_standby(struct volume *v)
{
    if (v->standby != NULL)
        fields_deinit(&volume_standby_type, v->standby);
    free(v->standby);
    v->standby = NULL;
}

bool volume_awaits_discard(const struct plan *p, const struct volume *v)
{
    for (size_t i = 0; i < v->leftovers.count; i++) {
        const struct node *n = plan_get_node(p, &v->leftovers.items[i].node_id);

        if (v->leftovers.items[i].discards && n != NULL && n->status.state == NODE_READY)
            return true;
    }
    return false;
}

void volume_release(struct plan *p, struct volume *v)
{
    /* The commands to delete the copies are stored in the claim. If the claim were removed at once,
     * the nodes would never get them, and would keep the copies as volumes. */
    if (v->move != NULL || !volume_awaits_discard(p, v)) {
        plan_remove(p, OBJECT_VOLUME, &v->id);
        return;
    }
    volume_end_standby(v);
    fields_deinit(&volume_backup_type, &v->backup);
    v->backup.drop_at = p->now.wall + DISCARD_WAIT_NS;
    v->node_id = (struct id){ "" };
    v->state = VOLUME_UNBOUND;
    v->is_filled = false;
}

uint64_t mirror_whole_extents(uint64_t size)
{
    return (size + MIRROR_EXTENT_LEN - 1) / MIRROR_EXTENT_LEN * MIRROR_EXTENT_LEN;
}

static bool is_in_use(const struct plan *p, const struct volume *v)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, p->store, &v->node_id, stored) {
        const struct task *t = plan_get_task(p, &stored->id);

        if (t != NULL && task_is_live(t) && t->status.state == TASK_RUNNING &&
            task_volume_find(&t->volumes, v->name) != NULL)
            return true;
    }
    return false;
}

bool volume_want_mirror(struct plan *p, struct volume *v, uint64_t size)
{
    struct volume_mirror *m = v->mirror;

    if (m == NULL && (m = v->mirror = calloc(1, sizeof(*m))) == NULL) {
        p->err = -ENOMEM;
        return false;
    }
    if (size != 0)
        m->size = mirror_whole_extents(size);
    str_clear(&m->failure);
    /* The volume has no image yet, so its conversion begins. Normally most files are copied while
     * the tasks still run. A small volume that no task uses skips this precopying, so that the next
     * task starts on the converted volume and needs no restart. */
    if (id_is_none(&m->set.holder.id)) {
        m->set = (struct mirror_set){ .size = m->size,
                                      .holder = { .id = fresh_id(p), .node_id = v->node_id } };
        mirror_enter(m, MIRROR_STOPPING);
        m->is_precopying = is_in_use(p, v) || MAX(v->size, v->clone.files) >= PRECOPY_SIZE_MIN;
        m->compared_at = p->now.wall;
        v->state = VOLUME_BOUND;
    }
    return true;
}

bool volume_want_thin_mirror(struct plan *p, struct volume *v, uint64_t size, uint64_t files)
{
    if (!volume_want_mirror(p, v, size))
        return false;
    v->mirror->reserved = MIRROR_MARGIN;
    v->mirror->held = files;
    return true;
}

void volume_discard_mirror(struct plan *p, struct volume *v)
{
    volume_discard_copy(p, v, v->mirror->set.holder.id, v->mirror->set.holder.node_id);
    volume_discard_copy(p, v, v->mirror->set.mirror.id, v->mirror->set.mirror.node_id);
    volume_discard_copy(p, v, v->mirror->set.spare.id, v->mirror->set.spare.node_id);
    volume_discard_copy(p, v, v->mirror->former.id, v->mirror->former.node_id);
}

void volume_end_mirror(struct plan *p, struct volume *v)
{
    if (v->mirror == NULL)
        return;
    volume_discard_mirror(p, v);
    fields_deinit(&volume_mirror_type, v->mirror);
    free(v->mirror);
    v->mirror = NULL;
}

bool volume_may_be_claimed(const struct plan *p, const char *name)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n) {
        const struct node_volume *listed = node_volume_find(&n->description.volumes, name);

        /* A volume with mount options has its data elsewhere, for example on NFS. A claim would tie
         * its tasks to one node for no reason. */
        if (listed != NULL && listed->has_options)
            return false;
    }
    return true;
}

bool volume_has_old_mount(const struct volume *v)
{
    return v->mirror != NULL && v->mirror->is_mounted &&
           (v->mirror->of_holder.has_old_mount || v->mirror->of_holder.refuses_spare);
}

struct volume *volume_create(struct plan *p, const char *name, const struct node *holder)
{
    struct volume *v = plan_create_volume(p);

    if (v == NULL)
        return NULL;
    volume_hand_over(p, v, holder);
    if (str_set(&v->name, name) < 0) {
        p->err = -ENOMEM;
        return NULL;
    }
    return v;
}

/* Returns the claim of that name with `n` as its holder, or NULL if memory is short. If the claim
 * has another holder, or its data is missing, the old data is abandoned and a new epoch begins. The
 * caller has decided that this is acceptable. */
static const struct volume *claim_on(struct plan *p, const char *name, const struct node *n)
{
    const struct volume *seen = volume_named(p, name);
    struct volume *v;

    if (seen == NULL)
        return volume_create(p, name, n);
    if (id_equal(&seen->node_id, &n->id) && seen->state != VOLUME_MISSING)
        return seen;
    v = plan_edit_volume(p, &seen->id);
    if (v == NULL)
        return NULL;
    if (v->state != VOLUME_UNBOUND)
        volume_unbind(v, p->now.wall);
    volume_hand_over(p, v, n);
    return v;
}

int check_mounts_mirrors(const struct node *n, struct errmsg *why)
{
    if (n == NULL || str_is_empty(n->description.problems.mirror_failure))
        return 0;
    return errmsg_set(why, ERR_CONFLICT,
                      "node %s cannot mount a mirrored volume: %s; fix that on the node, or use "
                      "another node",
                      node_name(n), n->description.problems.mirror_failure);
}

int check_converts_to_mirror(const struct node *n, struct errmsg *why)
{
    if (n != NULL && n->description.problems.lacks_rsync)
        return errmsg_set(why, ERR_CONFLICT,
                          "node %s cannot convert a volume to a mirrored one; install rsync there",
                          node_name(n));
    return check_mounts_mirrors(n, why);
}

/* A size in a label is reserved, and is the limit. It never shrinks a volume, so present files keep room to
 * grow. */
static void follow_label_of_thin(struct plan *p, const struct volume *seen,
                                 const struct wanted_volume *w)
{
    const struct volume_mirror *m = seen->mirror;
    const bool limits = !w->is_sized_by_shoal;
    const uint64_t least =
        m->is_limited ? m->reserved : MAX(m->reserved, MIN(2 * m->held, m->set.size));
    const uint64_t reserved = limits ? MAX(least, w->mirror_size) : m->reserved;
    struct volume *v =
        limits != m->is_limited || reserved != m->reserved ? plan_edit_volume(p, &seen->id) : NULL;

    if (v == NULL)
        return;
    v->mirror->is_limited = limits;
    v->mirror->reserved = reserved;
}

void volume_follow_label(struct plan *p, const struct wanted_volume *w, const struct node *n)
{
    const struct volume *seen = w->mirror_size == 0 ? NULL : claim_on(p, w->name, n);
    struct volume *v;

    /* An earlier attempt to mirror the volume was given up, and the node still cannot convert the
     * volume. Requesting the mirror again would keep the task waiting for ever. */
    if (seen != NULL && seen->mirror != NULL && !volume_is_mirrored(seen) &&
        check_converts_to_mirror(n, &(struct errmsg){ "" }) < 0)
        return;
    if (seen != NULL && seen->mirror != NULL && mirror_is_thin(seen->mirror))
        follow_label_of_thin(p, seen, w);
    /* A label creates or grows a mirror, and never shrinks it. A size that the nodes have refused
     * is not requested again, or the attempt would repeat endlessly. */
    if (seen != NULL && volume_may_begin(p->store, seen, ACTIVITY_LABELLED_SIZE) &&
        (seen->mirror == NULL ||
         (seen->mirror->size < w->mirror_size &&
          seen->mirror->refused_size != mirror_whole_extents(w->mirror_size))) &&
        (v = plan_edit_volume(p, &seen->id)) != NULL) {
        /* Record that a service's label has begun this mirror. Only such a mirror ends when the
         * label is removed. */
        if (w->is_mirrored_by_service && (!volume_is_mirrored(v) || v->mirror->size == 0))
            v->protection.mirror = ORIGIN_LABELS;
        /* A failure is recorded in p->err. */
        (void)(w->is_thin ? volume_want_thin_mirror(p, v, w->mirror_size, w->first_bytes)
                          : volume_want_mirror(p, v, w->mirror_size));
    }
}

static bool lists_service(const struct volume *v, const char *service_name)
{
    for (size_t i = 0; i < v->services.count; i++)
        if (strcmp(v->services.items[i], service_name) == 0)
            return true;
    return false;
}

bool volume_serves(const struct volume *v, const char *service_name)
{
    /* If the claim's list of services is empty or has reached its limit, the list may omit this
     * service. The service then counts as served. */
    return v->state != VOLUME_UNBOUND &&
           (v->services.count == 0 || v->services.count == VOLUME_SERVICES_MAX ||
            lists_service(v, service_name));
}

static const struct volume *note_service(struct plan *p, const struct volume *seen,
                                         const char *service_name)
{
    struct volume *v;

    if (seen->services.count == VOLUME_SERVICES_MAX || lists_service(seen, service_name))
        return seen;
    v = plan_edit_volume(p, &seen->id);
    if (v != NULL && str_list_append(&v->services, service_name) < 0)
        p->err = -ENOMEM;
    return v;
}

const struct volume *volume_claim_for(struct plan *p, const struct id *task_id,
                                      const struct wanted_volume *w)
{
    struct task *t = plan_edit_task(p, task_id);
    const struct node *n = t == NULL ? NULL : plan_get_node(p, &t->node_id);
    const struct volume *v = volume_named(p, w->name);
    const struct task_volume *known;
    struct task_volume *used;

    if (n == NULL)
        return NULL;
    /* Claiming the volume on another node abandons the holder's data. */
    PLAN_REQUIRE(p, w->name,
                 v == NULL || v->state == VOLUME_UNBOUND || id_equal(&v->node_id, &n->id) ||
                     volume_is_cache(p, t, w));
    v = claim_on(p, w->name, n);
    if (v != NULL)
        v = note_service(p, v, task_acts_as(p->store, t));
    if (v == NULL)
        return NULL;
    known = task_volume_find(&t->volumes, w->name);
    used = known != NULL ? &t->volumes.items[known - t->volumes.items] : LIST_ADD(&t->volumes);
    if (used == NULL || str_set(&used->name, w->name) < 0) {
        /* Remove the entry that was just added. It owns no memory yet. */
        t->volumes.count -= used != NULL && known == NULL;
        p->err = -ENOMEM;
        return NULL;
    }
    used->id = v->id;
    used->epoch = v->epoch;
    used->is_cache = !w->is_of_slot && volume_is_cache(p, t, w);
    used->must_exist = !used->is_cache && v->made_at != 0;
    used->is_filled = v->is_filled;
    return v;
}

bool volume_is_cache(struct plan *p, const struct task *t, const struct wanted_volume *w)
{
    struct services_view users;

    /* Treating a volume as a cache may abandon its data. So a mirror, or any other service that
     * mounts the volume as ordinary data, overrules the request. */
    if (!w->is_cache || volume_is_mirrored(volume_named(p, w->name)))
        return false;
    users = services_that_may_mount(p, w->name);
    for (size_t k = 0; k < users.count; k++) {
        const struct service *s = users.items[k];
        struct wanted_volumes all = { 0 };
        const struct wanted_volume *other;

        if (!id_equal(&s->id, &t->service_id))
            all = volumes_of_slot(p, s, t->slot);
        other = wanted_find(&all, w->name);
        if (other != NULL && !other->is_cache)
            return false;
    }
    return true;
}

uint64_t task_copy_size(const struct plan *p, const struct task *t, const char *name)
{
    const struct node *n = plan_get_node(p, &t->node_id);
    const struct node_volume *copy = n == NULL ? NULL : node_copy(n, name);

    return copy == NULL ? 0 : copy->size;
}

static const struct wanted_volume *unshared(struct wanted_volumes all, const char *name)
{
    const struct wanted_volume *w = wanted_find(&all, name);

    return w == NULL || w->is_shared ? NULL : w;
}

bool task_writes(struct plan *p, const struct task *t, const char *name)
{
    const struct wanted_volume *w = unshared(volumes_of_task(p, t), name);

    return w != NULL && !w->is_read_only && t->status.state == TASK_RUNNING;
}

/* Returns whether task `a` is more likely than task `b` to have the real data of the volume: a
 * running writer wins, and after that the larger copy. */
static bool is_better_user(struct plan *p, const struct task *a, const struct task *b,
                           const char *name)
{
    if (task_writes(p, a, name) != task_writes(p, b, name))
        return task_writes(p, a, name);
    return task_copy_size(p, a, name) > task_copy_size(p, b, name);
}

const struct task *volume_other_user(struct plan *p, const struct task *t, const char *name)
{
    const struct task *best = NULL;
    const struct services_view users = services_that_may_mount(p, name);

    for (size_t k = 0; k < users.count; k++) {
        const struct service *s = users.items[k];
        struct tasks_view tasks = { 0 };

        if (!id_equal(&s->id, &t->service_id) &&
            unshared(volumes_of_slot(p, s, t->slot), name) != NULL)
            tasks = plan_tasks_of_service(p, &s->id);
        for (size_t i = 0; i < tasks.count; i++) {
            const struct task *other = tasks.items[i];

            if (task_is_live(other) && !id_is_none(&other->node_id) && !task_is_dead(p, other) &&
                unshared(volumes_of_task(p, other), name) != NULL &&
                (best == NULL || is_better_user(p, other, best, name)))
                best = other;
        }
    }
    return best;
}

bool task_is_settled(const struct store *s, const struct task *t)
{
    const struct node *n = store_node(s, &t->node_id);
    struct store_iter it;

    if (n == NULL || !node_takes_tasks(n) || !task_is_live(t) ||
        task_state_is_terminal(t->status.state))
        return false;
    STORE_EACH_OF_SERVICE (&it, s, &t->service_id, other)
        if (task_is_live(other) && id_is_none(&other->node_id))
            return false;
    return true;
}

const struct node_volume *node_copy(const struct node *n, const char *name)
{
    const struct node_volume *v = node_volume_find(&n->description.volumes, name);

    return v == NULL || v->is_removed || v->has_options ? NULL : v;
}
