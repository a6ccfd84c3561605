/* Tells a node which of its volumes the cluster still needs. The node asks the leader just before
 * it prunes volumes or lets them expire, and deletion.c decides from the answer.
 *
 * Terms:
 *   - A set-aside volume is data that a node has set aside under another name: NAME.moved-ID after a
 *     move, or NAME.diverged-ID after a restore, failover or adoption.
 *   - A set-aside volume is superseded if the holder of NAME has data that makes it redundant.
 *   - The ancestors of a claim are the IDs of the copies through which its present data has moved.
 *
 * Invariants:
 *   - A set-aside volume counts as superseded only on current evidence that the holder has its data.
 *   - The answer omits the volumes without any need. So the leader gives no answer at all while the
 *     node's list of volumes is unknown or stale: an omission would permit a deletion. */
#include "node/manager/claims/needs.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/activity.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/owner.h"
#include "node/manager/claims/slot_claims.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/text/template.h"
#include "node/shared/object/volume_mirror.h"

bool volume_is_superseded(const struct store *s, const struct node_volume *kept)
{
    const struct kept_name name = kept_name_of(kept->name);
    const struct volume *v = name.how == KEPT_MOVED || name.how == KEPT_DIVERGED
                                 ? object_volume(store_find_name(s, OBJECT_VOLUME, name.of))
                                 : NULL;
    const struct node *holder = v == NULL ? NULL : store_node(s, &v->node_id);
    const char *id;

    /* The old copy `kept` may turn out to be the last one, so it stays until the current data is
     * safe. For that, the holder must be healthy and must report the volume. Also, no operation may
     * be moving or replacing the data. */
    if (holder == NULL || holder->status.state != NODE_READY || node_disk_fails(holder) ||
        holder->description.volumes.is_stale || v->state != VOLUME_BOUND ||
        node_copy(holder, v->name) == NULL || !volume_may_begin(s, v, ACTIVITY_AT_REST))
        return false;
    /* The name ends with the first characters of the ID of the move or restore that has set the
     * data aside. Diverged data has writes that exist nowhere else, so it is superseded only if the
     * user has asked that restore to let the replaced data expire. Moved data is superseded if the
     * move is among the claim's ancestors. */
    id = strrchr(kept->name, '-') + 1;
    if (name.how == KEPT_DIVERGED)
        return strncmp(v->backup.expiring.text, id, strlen(id)) == 0;
    for (size_t i = 0; i < v->ancestors.count; i++)
        if (strncmp(v->ancestors.items[i], id, strlen(id)) == 0)
            return true;
    return false;
}

/* Returns whether service `s` mounts the volume `name`, whose claim is `v` or NULL. `first` has the
 * mounts of slot 1, which count even if the service is scaled to 0. The volumes of other slots are
 * recognized by their claims, which list the services that have used them. */
static bool is_mounted(const struct service *s, const struct wanted_volumes *first,
                       const struct volume *v, const char *name)
{
    if (wanted_find(first, name) != NULL)
        return true;
    return v != NULL && v->services.count > 0 && volume_serves(v, s->spec.name);
}

struct mount_search {
    struct volume_need_list *all;
    const struct node *node;
    struct task task;   /* borrows from the service whose specs are being read */
    uint64_t last_slot; /* the highest slot of that spec; 0 for a global service */
};

/* Marks the volume that the mount names as needed. Placeholders in the name are expanded as the
 * node would expand them. A name with the task's ID then matches no volume, which is right: no
 * later task would use such a volume. */
static int note_name(struct mount_search *q, const struct mount *m)
{
    const struct template_context context = { .task = &q->task,
                                              .node_id = &q->node->id,
                                              .node = &q->node->description };
    struct buf name;
    int rc;

    buf_init(&name, VOLUME_NAME_LEN_MAX);
    rc = template_expand(&context, slice_of_str(m->source), &name, &(struct errmsg){ "" });
    for (size_t i = 0; rc == 0 && i < q->all->count; i++)
        if (slice_equal(buf_slice(&name), slice_of_str(q->all->items[i].name)))
            q->all->items[i].has_service = true;
    buf_deinit(&name);
    return rc == -ENOMEM ? rc : 0; /* the node refuses a task with an invalid name */
}

static int note_mount(void *search, const struct mount *m)
{
    struct mount_search *q = search;
    const uint64_t first = MIN(q->last_slot, 1u),
                   last = strstr(m->source, ".Task.Slot") != NULL ? q->last_slot : first;
    int rc = 0;

    for (q->task.slot = first; rc == 0 && q->task.slot <= last; q->task.slot++)
        rc = note_name(q, m);
    return rc;
}

/* Slot 1 counts even if the service is scaled to 0. */
static int note_spec(struct mount_search *q, const struct service_spec *spec)
{
    q->last_slot = service_is_global(spec) ? 0 : MAX(service_replicas(spec), 1u);
    return volumes_each_mount(&spec->task, note_mount, q);
}

/* Marks the volumes that the present or previous spec of any service names, with or without a
 * claim. Examples without a claim are the volume of a global service on a drained node, and local
 * data that a rollback from a network share would mount again. The node cannot infer these needs
 * from its containers, because the containers of ended tasks may have been pruned. */
static int note_specs(const struct store *s, const struct node *n, struct volume_need_list *all)
{
    struct mount_search q = { .all = all, .node = n };
    struct store_iter it;
    int rc = 0;

    STORE_EACH_STORED (&it, s, OBJECT_SERVICE, struct service, service) {
        q.task = (struct task){ .service_id = service->id,
                                .service_name = service->spec.name,
                                .labels = service->spec.labels };
        if (rc == 0)
            rc = note_spec(&q, &service->spec);
        if (rc == 0 && service->previous_spec != NULL)
            rc = note_spec(&q, service->previous_spec);
    }
    return rc;
}

static int note_services(const struct store *s, struct volume_need_list *all)
{
    struct store_iter it;
    struct plan p;
    int rc;

    plan_init(&p, s, (struct control_time){ 0 }, NULL);
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service) {
        const struct wanted_volumes first = volumes_of_slot(&p, service, 1);

        for (size_t i = 0; first.count > 0 && i < all->count; i++)
            if (is_mounted(service, &first, volume_named(&p, all->items[i].name),
                           all->items[i].name))
                all->items[i].has_service = true;
    }
    for (size_t i = 0; i < all->count; i++) {
        struct slot_name name;
        const char *id = slot_service_id(all->items[i].name, &name);
        const struct service *owner =
            id == NULL ? NULL : object_service(store_find_name(s, OBJECT_SERVICE, name.text));

        if (owner != NULL && strncmp(owner->id.text, id, SLOT_ID_LEN) == 0 &&
            kept_name_of(all->items[i].name).how == KEPT_NOT)
            all->items[i].has_service = true;
    }
    rc = p.err;
    plan_deinit(&p);
    return rc;
}

static int add(struct volume_need_list *all, struct volume_need need)
{
    struct volume_need *added = LIST_ADD(all);

    if (added == NULL)
        return -ENOMEM;
    *added = need; /* borrows */
    return 0;
}

/* Lists the needs of every volume that node `n` may have. The node's list of volumes may be out of
 * date or incomplete, so a claim that involves the node counts even if the volume is not listed. */
static int collect(const struct store *s, const struct node *n, struct volume_need_list *all)
{
    const struct node_volume_list *listed = &n->description.volumes.list;
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, s, OBJECT_VOLUME, struct volume, v) {
        bool holds = id_equal(&v->node_id, &n->id),
             is_busy = v->move != NULL || v->backup.job != NULL;

        /* `may_be_last` forbids a prune in two cases. If this node is not the holder, its volume of
         * that name has other data, perhaps the only copy. And a move or a backup job may depend on
         * the data of any node. */
        if (rc == 0 && (holds || is_busy || !n->description.volumes.is_complete ||
                        node_copy(n, v->name) != NULL || volume_has_leftover_on(v, &n->id)))
            rc = add(all, (struct volume_need){ .name = v->name,
                                                .has_mirror = holds && volume_is_mirrored(v),
                                                .image = holds && volume_is_mirrored(v)
                                                             ? v->mirror->set.holder.id
                                                             : (struct id){ "" },
                                                .has_standby = holds && v->standby != NULL,
                                                .has_backups = holds && v->backup.settings != NULL,
                                                .may_be_last = !holds || is_busy });
    }
    for (size_t i = 0; rc == 0 && i < listed->count; i++)
        if (store_find_name(s, OBJECT_VOLUME, listed->items[i].name) == NULL)
            rc = add(all, (struct volume_need){ .name = listed->items[i].name,
                                                .is_superseded =
                                                    volume_is_superseded(s, &listed->items[i]) });
    if (rc == 0)
        rc = note_specs(s, n, all);
    return rc < 0 ? rc : note_services(s, all);
}

static bool is_known(const struct node_volumes *all)
{
    return !all->is_stale && (all->is_complete || all->list.count > 0);
}

int volume_needs_of_node(const struct store *s, const struct id *node, struct volume_needs *out)
{
    const struct node *n = store_node(s, node);
    struct volume_need_list all = { 0 };
    int rc =
        n == NULL || !is_known(&n->description.volumes) ? ERR_UNAVAILABLE : collect(s, n, &all);
    size_t count = 0;

    /* Drop the entries that have nothing but a name. */
    for (size_t i = 0; i < all.count; i++)
        if (!fields_equal(&volume_need_type, &all.items[i],
                          &(struct volume_need){ .name = all.items[i].name }))
            all.items[count++] = all.items[i];
    all.count = count;
    if (rc == 0)
        rc = fields_copy(&volume_needs_type, &(struct volume_needs){ .list = all }, out);
    free(all.items);
    return rc;
}

int volume_find_elsewhere(const struct store *s, const struct id *node, const char *name,
                          struct volume_needs *out)
{
    const struct volume *v = object_volume(store_find_name(s, OBJECT_VOLUME, name));
    const struct node *other = NULL;
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        const struct node_volume *listed = node_volume_find(&n->description.volumes, name);

        if (id_equal(&n->id, node) || out->is_claimed)
            continue;
        out->is_claimed = v != NULL && v->state == VOLUME_BOUND && id_equal(&v->node_id, &n->id);
        if (out->is_claimed || (listed != NULL && !listed->is_removed))
            other = n;
    }
    return other == NULL ? 0 : str_set(&out->other_node, node_name(other));
}
