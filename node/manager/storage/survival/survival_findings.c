/* Reports stacks that are to survive and would not, and volumes that were left out of their stack's protection. */
#include <string.h>

#include "node/manager/plan/nodes.h"
#include "node/manager/stacks/stacks.h"
#include "node/manager/storage/hooks.h"
#include "node/manager/storage/survival/survival.h"
#include "node/shared/object/stack.h"

static const struct stack_loss *worst_loss(const struct stack_survival *stack)
{
    const struct stack_loss *worst = NULL;

    for (size_t i = 0; i < stack->losses.count; i++)
        if (worst == NULL || stack->losses.items[i].cost > worst->cost)
            worst = &stack->losses.items[i];
    return worst;
}

/* A stack that Docker's client has deployed has no record, so its first service stands for it. */
static const struct id *subject_of(const struct store *s, const struct stack_survival *stack)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (strcmp(stack->is_service ? service->spec.name : stack_of(&service->spec),
                   stack->name) == 0)
            return &service->id;
    return NULL;
}

static bool has_unknown_entrance(const struct stack_survival *stack)
{
    for (size_t i = 0; i < stack->entrances.count; i++)
        if (strcmp(stack->entrances.items[i].way, WAY_NOT_KNOWN) == 0)
            return true;
    return false;
}

static void check_stack(const struct store *s, const struct stack_survival *stack,
                        struct cluster_health *out)
{
    const struct stack *record = stack->is_service ? NULL : stack_named(s, stack->name);
    const struct stack_loss *worst = worst_loss(stack);
    const struct id *subject = record != NULL ? &record->id : subject_of(s, stack);
    const char *kind = stack->is_service ? "service" : "stack";

    /* A deploy reports on the protection itself, when it ends. */
    if (record != NULL && stack_is_busy(record))
        return;
    if (record != NULL && stack->backups.count > 0 && !stack->total_loss.has_repository &&
        record->backups.new_keys.settings == NULL)
        finding_add(
            out, FINDING_STACK_NO_BACKUP, subject,
            "stack %s has no backup from which it could be restored after the loss of all machines",
            stack->name);
    if (worst != NULL && worst->cost >= COST_OUTAGE)
        finding_add_with(
            out, nodes_count_managers(s) < 3 ? FINDING_CANNOT_SURVIVE : FINDING_WOULD_NOT_SURVIVE,
            subject, PARTICULARS(str_or_empty(worst->remedy)),
            "%s %s would not survive the loss of %s: %s", kind, stack->name, worst->node,
            worst->reason);
    else if (has_unknown_entrance(stack))
        finding_add(out, FINDING_SURVIVAL_UNKNOWN, subject,
                    "%s %s may be unreachable after the loss of a machine: %s", kind, stack->name,
                    stack->caveat);
    else if (!str_is_empty(stack->caveat))
        finding_add(out, FINDING_SURVIVAL_UNKNOWN, subject,
                    "it is not known whether %s %s would survive the loss of a machine: %s", kind,
                    stack->name, stack->caveat);
}

static bool has_second_copy(const struct volume *v)
{
    return v->mirror != NULL || v->standby != NULL || v->backup.settings != NULL;
}

static const struct volume *volume_of(const struct store *s, const struct stack_backup *b)
{
    return object_volume(store_find_name(s, OBJECT_VOLUME, b->volume));
}

/* Only a user who protects something else is told. Others have never asked for a second copy. */
static void check_single_copies(const struct store *s, const struct stack_survival *stack,
                                struct cluster_health *out)
{
    const struct cluster *c = store_the_cluster(s);
    bool is_protected = !stack->is_service && c != NULL && c->floating.count > 0;

    for (size_t i = 0; i < stack->backups.count; i++)
        is_protected = is_protected || has_second_copy(volume_of(s, &stack->backups.items[i]));
    for (size_t i = 0; i < stack->backups.count && is_protected; i++) {
        const struct volume *v = volume_of(s, &stack->backups.items[i]);

        if (!has_second_copy(v) && v->state == VOLUME_BOUND)
            finding_add(out, FINDING_SINGLE_COPY, &v->id,
                        "volume %s has no mirror and no backup, so its data would be lost with %s",
                        v->name, v->node_name);
    }
}

static void check_trial(const struct store *s, const struct stack_survival *stack,
                        struct cluster_health *out)
{
    const struct str_list *unproved = &stack->total_loss.unproved;

    if (unproved->count > 0)
        finding_add_with(out, FINDING_STACK_TRIAL_PARTIAL, &stack_named(s, stack->name)->id,
                         PARTICULARS(stack->name, stack->name),
                         "the last trial restore of stack %s was without volume %s%s", stack->name,
                         unproved->items[0], unproved->count > 1 ? " and others" : "");
}

void health_check_survival(const struct store *s, wall_ns now, struct cluster_health *out)
{
    struct survival asked = { 0 }, all = { 0 };
    int rc = survival_rehearse(s, now, SURVIVAL_OF_ASKED, &asked);

    if (rc == 0 && store_count(s, OBJECT_VOLUME) > 0)
        rc = survival_rehearse(s, now, SURVIVAL_WITHOUT_LOSSES, &all);
    if (rc < 0)
        out->err = rc;
    for (size_t i = 0; i < asked.stacks.count; i++)
        if (asked.stacks.items[i].is_asked)
            check_stack(s, &asked.stacks.items[i], out);
    for (size_t i = 0; i < all.stacks.count; i++) {
        check_trial(s, &all.stacks.items[i], out);
        if (!all.stacks.items[i].is_asked)
            check_single_copies(s, &all.stacks.items[i], out);
    }
    fields_deinit(&survival_type, &asked);
    fields_deinit(&survival_type, &all);
}
