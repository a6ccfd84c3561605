/* Notes what the next reconcile pass has to look at: changes of the store, and what the leader has heard. */
#include "node/manager/control.h"

#include <stdlib.h>

#include "base/collections/list.h"
#include "base/collections/omap_records.h"
#include "node/manager/allocator/allocate.h"
#include "node/manager/claims/claims.h"
#include "node/manager/images/image_keepers.h"
#include "node/manager/liveness/conditions.h"
#include "node/manager/liveness/liveness.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/plan/plan.h"
#include "node/manager/policy/policies.h"
#include "node/manager/reconcile/control_impl.h"
#include "node/manager/reconcile/work_queue.h"
#include "node/manager/stacks/stacks.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/allow.h"

void control_mark_service(struct control *c, const struct id *service)
{
    if (c->started && !id_is_none(service) && work_queue_add(&c->services, service) < 0)
        c->is_queue_complete = false;
}

void control_mark_nodes(struct control *c)
{
    c->nodes_dirty = true;
    c->nodes_due = 0;
}

/* Its resources, ports and addresses are free for tasks that wait. */
static bool has_ended(const struct task *before, const struct task *after)
{
    return after == NULL || (before != NULL && !task_state_is_terminal(before->status.state) &&
                             task_state_is_terminal(after->status.state));
}

/* The room that the node has kept for a failover is free for tasks that wait. */
static bool has_left_mirror_node(const struct volume *before, const struct volume *after)
{
    return volume_is_mirrored(before) &&
           (!volume_is_mirrored(after) ||
            !id_equal(volume_mirror_node(before), volume_mirror_node(after)));
}

/* That is among the rules of other services' tasks. */
static bool isolates(const struct object *service)
{
    return service != NULL && https_is_proxy(&object_service(service)->spec) &&
           allow_isolates(&object_service(service)->spec.labels);
}

static void forget_node(struct control *c, const struct id *node)
{
    struct reporter *r = omap_remove(&c->reporters, id_slice(node));

    if (r != NULL)
        list_remove(&r->untold);
    free(r);
    liveness_forget(c->liveness, node);
    conditions_forget(&c->conditions, node);
}

static bool stack_concerns_volumes(const struct stack *st)
{
    return st != NULL && (stack_has_backups(st) || st->deploy.data.phase == DATA_FETCHING);
}

static bool has_new_spec(const struct store_change *change)
{
    return change->before != NULL &&
           (change->after == NULL || object_service(change->before)->spec_version !=
                                         object_service(change->after)->spec_version);
}

static void mark_change(struct control *c, const struct store_change *change)
{
    const struct object *any = change->after != NULL ? change->after : change->before;

    if (c->started)
        policies_changed(&c->policies, change);
    if (change->after != NULL)
        c->latest = MAX(c->latest, change->after->updated_at);
    stacks_changed(&c->stacks, change);
    slot_caches_changed(&c->slots, change);
    c->images_dirty = c->images_dirty || image_keepers_may_change(change);
    /* A change of any object other than a task may affect the states and conditions of nodes. */
    if (change->kind != OBJECT_TASK)
        c->nodes_due = 0;
    switch (change->kind) {
    case OBJECT_SERVICE:
        control_mark_service(c, &any->id);
        if (change->after == NULL)
            work_queue_add_blocked(&c->services);
        /* For slot_claims_follow(). A rollback creates a service that has volumes already. */
        c->volumes_dirty = c->volumes_dirty || change->before == NULL || has_new_spec(change);
        if (isolates(change->before) != isolates(change->after))
            c->all_dirty = true;
        break;
    case OBJECT_TASK:
        control_mark_service(c, &object_task(any)->service_id);
        if (has_ended(object_task(change->before), object_task(change->after)))
            work_queue_add_blocked(&c->services);
        break;
    case OBJECT_NODE:
        if (change->after == NULL)
            forget_node(c, &any->id);
        if (volumes_only_resized(object_node(change->before), object_node(change->after)))
            c->volumes_dirty = true;
        else if (!node_changed_only_images(object_node(change->before), object_node(change->after)))
            c->nodes_dirty = c->networks_dirty = c->all_dirty = true;
        break;
    case OBJECT_CLUSTER:
        c->nodes_dirty = c->networks_dirty = c->all_dirty = true;
        break;
    case OBJECT_MAINTENANCE: /* the end of an upgrade lets the cluster's version rise */
        c->nodes_dirty = true;
        break;
    case OBJECT_NETWORK:
        c->networks_dirty = c->all_dirty = true;
        break;
    case OBJECT_STACK:
        c->volumes_dirty = c->volumes_dirty ||
                           stack_concerns_volumes(object_stack(change->before)) ||
                           stack_concerns_volumes(object_stack(change->after));
        break;
    case OBJECT_VOLUME:
        c->volumes_dirty = true;
        if (has_left_mirror_node(object_volume(change->before), object_volume(change->after)))
            work_queue_add_blocked(&c->services);
        if (volume_holds_tasks(object_volume(change->before)) !=
            volume_holds_tasks(object_volume(change->after)))
            c->all_dirty = true;
        if (c->started &&
            volume_changed(object_volume(change->before), object_volume(change->after)))
            c->all_dirty = true;
        break;
    default:
        break;
    }
}

void control_changed(struct control *c, const struct store_changes *changes)
{
    allocator_changed(c->allocator, changes);
    for (size_t i = 0; i < changes->count; i++)
        mark_change(c, &changes->items[i]);
}

void control_heard(struct control *c, const struct id *node, enum control_hearing what,
                   struct control_time now)
{
    liveness_add(c->liveness, node, what, now.mono);
    control_mark_nodes(c);
}

void control_starved(struct control *c, struct control_time now)
{
    liveness_starved(c->liveness, now.mono);
}

bool control_routed(struct control *c, uint64_t index)
{
    bool is_due = index > c->routed && c->awaiting.count > 0;

    c->routed = index;
    if (!is_due)
        return false;
    for (const struct omap_node *n = omap_first(&c->awaiting); n != NULL; n = omap_next(n)) {
        struct id service = omap_key_id(n);

        control_mark_service(c, &service);
    }
    omap_deinit(&c->awaiting);
    return true;
}

void control_set_routed_by(struct control *c,
                           uint64_t (*routed_by)(void *ctx, const struct id *node), void *ctx)
{
    c->confirmations.routed_by = routed_by;
    c->confirmations.ctx = ctx;
}

void control_set_linked(struct control *c, bool (*is_linked)(void *ctx, const struct id *node))
{
    c->confirmations.is_linked = is_linked;
}

void control_link_lost(struct control *c)
{
    control_mark_nodes(c);
}
