/* Reports the long operations that need a person, from their records.
 *
 * A kind that is not named here is reported whenever it has ended badly. Deploys, standby copies and backups
 * have rules of their own, which need more than the record tells: whether a stack is deployed in part, or
 * a backup is overdue. A failed move leaves the volume where it was; it matters only if that blocks a
 * drain or the volume is lost, and both have their findings. */
#include <inttypes.h>
#include <string.h>

#include "node/manager/explain/health.h"
#include "node/manager/maintenance/request.h"
#include "node/shared/object/work.h"
#include "node/shared/release/release.h"

/* The store cannot tell whether a person has finished a stopped run by hand, so its finding expires. */
#define STOPPED_COUNTS_NS ((int64_t)NS_PER_S * 7 * 24 * 3600)

static void check_update(const struct operation *op, struct cluster_health *out)
{
    bool needs_help = op->state == OUTCOME_PAUSED || op->state == OUTCOME_FAILED;

    /* A service that has crashed the daemon has a finding of its own. */
    if (strcmp(op->message, work_quarantine_text(WORK_EXPLAIN)) != 0)
        finding_add(out,
                    op->state == OUTCOME_AWAITING_PROMOTION ? FINDING_CHANGE_AWAITS_PROMOTION
                    : needs_help                            ? FINDING_CHANGE_FAILED
                                                            : FINDING_CHANGE_UNDONE,
                    &op->target_id, "service %s: its last change %s: %s", op->target,
                    outcome_phrase(op->state), op->message);
}

static bool is_drain_explained(const struct store *s, const struct id *node,
                               const struct cluster_health *health)
{
    const struct node *n = store_node(s, node);

    return n == NULL || n->status.state != NODE_READY ||
           finding_find(health, FINDING_MOVE_BLOCKED, node) != NULL ||
           finding_find(health, FINDING_VOLUME_LOST, node) != NULL;
}

static bool is_unfinished(const struct store *s, const struct maintenance *m)
{
    struct store_iter it;

    if (m == NULL || m->state == MAINTENANCE_REFUSED) /* no node was changed */
        return false;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (m->action == MAINTENANCE_REBOOT ||
            version_compare(str_or_empty(n->description.engine.version), str_or_empty(m->target)) <
                0)
            return true;
    return false;
}

/* The record's message is only for an admin, while findings are also for the role read. */
static void check_run(const struct store *s, wall_ns now, const struct operation *op,
                      struct cluster_health *out)
{
    const char *kind = enum_text(&operation_kind_names, (int)op->kind);

    if (now - op->ended_at < STOPPED_COUNTS_NS && is_unfinished(s, maintenance_last(s)))
        finding_add_with(out, FINDING_RUN_STOPPED, NULL, PARTICULARS(op->id),
                         "the last %s has ended with %" PRIu64 " of %" PRIu64 " nodes done", kind,
                         op->done, op->total);
}

int health_check_operations(const struct store *s, wall_ns now, const struct operation_list *all,
                            struct cluster_health *out)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct operation *op = &all->items[i];
        unsigned kind = op->kind;

        if (op->state == OUTCOME_IN_PROGRESS || op->state == OUTCOME_DONE ||
            kind == OPERATION_DEPLOY || kind == OPERATION_MOVE || kind == OPERATION_STANDBY ||
            kind == OPERATION_MIRROR || kind == OPERATION_BACKUP || kind == OPERATION_TRIAL ||
            kind == OPERATION_RESTORE || kind == OPERATION_FAILOVER ||
            kind == OPERATION_STACK_BACKUP || kind == OPERATION_STACK_TRIAL)
            continue;
        if (kind == OPERATION_UPDATE)
            check_update(op, out);
        else if (kind == OPERATION_UPGRADE || kind == OPERATION_REBOOT)
            check_run(s, now, op, out);
        else if (kind != OPERATION_DRAIN || !is_drain_explained(s, &op->target_id, out))
            finding_add_with(out, FINDING_OPERATION_FAILED, &op->target_id, PARTICULARS(op->id),
                             "the %s of %s has failed: %s",
                             enum_text(&operation_kind_names, (int)kind), op->target, op->message);
    }
    return out->err;
}
