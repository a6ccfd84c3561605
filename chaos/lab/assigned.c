/* chaos/lab/assigned.c - The rule that no task stays assigned to a ready node.
 *
 * One task of each node is timed, for as long as the managers answer without a gap. */
#include <stdio.h>
#include <string.h>

#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"

enum { ASSIGNED_MAX_S = 45, HEARTBEATS_UNTIL_DOWN = 3 }; /* a stopped daemon is ready for 30 s */

static bool has_text(const json_t *json, const char *path, const char *text)
{
    return strcmp(api_text(json, path), text) == 0;
}

static bool has_condition(const json_t *node)
{
    return json_array_size(api_at(node, "Status.Conditions")) > 0;
}

/* Whether the task is one that a condition need not move: docs/reference/nodes.md. */
static bool may_stay(const json_t *task, const json_t *nodes, const json_t *tasks)
{
    size_t ready = 0, sick = 0;

    for (size_t i = 0; i < json_array_size(tasks); i++)
        if (has_text(json_array_get(tasks, i), "Status.State", "pending") &&
            has_text(json_array_get(tasks, i), "ServiceID", api_text(task, "ServiceID")))
            return true; /* no other node takes it */
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        ready += has_text(json_array_get(nodes, i), "Status.State", "ready");
        sick += has_condition(json_array_get(nodes, i));
    }
    return 2 * sick > ready || api_number(task, "Slot") == 0 ||
           has_text(task, "DesiredState", "complete") ||
           json_array_size(api_at(task, "Spec.ContainerSpec.Mounts")) > 0;
}

/* The task that is being timed if it still waits, or else another one; "" = none. */
static const char *waiting_task(const struct lab_node *n, const json_t *nodes, const json_t *tasks)
{
    const json_t *node = NULL;
    const char *id = "";

    for (size_t i = 0; i < json_array_size(nodes); i++)
        if (has_text(json_array_get(nodes, i), "ID", n->id))
            node = json_array_get(nodes, i);
    if (node == NULL || !has_text(node, "Status.State", "ready"))
        return "";
    for (size_t i = 0; i < json_array_size(tasks); i++) {
        const json_t *task = json_array_get(tasks, i);

        if (!has_text(task, "NodeID", n->id) || !has_text(task, "Status.State", "assigned") ||
            has_text(task, "DesiredState", "shutdown") ||
            has_text(task, "DesiredState", "remove") ||
            (has_condition(node) && may_stay(task, nodes, tasks)))
            continue;
        id = api_text(task, "ID");
        if (strcmp(id, n->assigned.task) == 0)
            break;
    }
    return id;
}

void assigned_check(struct lab *lab, const json_t *cluster, const json_t *nodes,
                    const json_t *tasks, mono_ns now)
{
    mono_ns limit =
        ASSIGNED_MAX_S * NS_PER_S +
        HEARTBEATS_UNTIL_DOWN * (mono_ns)api_number(cluster, "Spec.Dispatcher.HeartbeatPeriod");

    for (size_t i = 0; i < lab->node_count; i++) {
        struct lab_node *n = &lab->nodes[i];
        const char *id = cluster == NULL ? "" : waiting_task(n, nodes, tasks);

        if (id[0] == '\0' || strcmp(id, n->assigned.task) != 0) {
            (void)snprintf(n->assigned.task, sizeof(n->assigned.task), "%s", id);
            n->assigned.since = now;
            n->assigned.is_reported = false;
        } else if (now - n->assigned.since > limit && !n->assigned.is_reported) {
            record_finding(
                lab->record, RULE_RECOVERY, now,
                "task %s stayed assigned to h%zu for over %llu s, while that node was ready", id,
                i + 1, (unsigned long long)(limit / NS_PER_S));
            n->assigned.is_reported = true;
        }
    }
}
