/* No task stays assigned to a ready node. */
#include <stdlib.h>

#include "chaos/lab/lab_impl.h"
#include "tests/support/unit.h"

struct view {
    const char *node, *task, *desired; /* states */
    size_t findings;
    int slot, heartbeat_s;
    bool is_sick, has_gaps;
};

static size_t findings_in_two_minutes(const struct view *v)
{
    json_auto_t *cluster = json_pack("{s:{s:{s:I}}}", "Spec", "Dispatcher", "HeartbeatPeriod",
                                     v->heartbeat_s * (json_int_t)NS_PER_S);
    json_auto_t *nodes = json_pack(
        "[{s:s,s:{s:s,s:o}},{s:{s:s}}]", "ID", "n", "Status", "State", v->node, "Conditions",
        v->is_sick ? json_pack("[{}]") : json_array(), "Status", "State", "ready");
    json_auto_t *tasks = json_pack("[{s:s,s:s,s:i,s:s,s:{s:s}}]", "ID", "t", "NodeID", "n", "Slot",
                                   v->slot, "DesiredState", v->desired, "Status", "State", v->task);
    struct lab *lab = calloc(1, sizeof(*lab));
    struct record record = { 0 };
    size_t count;

    assert_non_null(lab);
    lab->record = &record;
    lab->node_count = 1;
    lab->nodes[0].id[0] = 'n';
    for (mono_ns s = 1; s <= 120; s++)
        assigned_check(lab, v->has_gaps && s % 30 == 0 ? NULL : cluster, nodes, tasks,
                       s * NS_PER_S);
    count = record_findings_of(&record, RULE_RECOVERY);
    record_deinit(&record);
    free(lab);
    return count;
}

TEST(test_a_task_that_stays_assigned_without_a_reason_is_reported_once)
{
    static const struct view views[] = {
        { "ready", "assigned", "running", .findings = 1 },
        { "ready", "assigned", "running", .findings = 1, .is_sick = true, .slot = 1 },
        { "ready", "assigned", "running", .is_sick = true }, /* of a global service */
        { "ready", "assigned", "running", .heartbeat_s = 60 },
        { "ready", "assigned", "running", .has_gaps = true },
        { "ready", "assigned", "shutdown", .findings = 0 },
        { "ready", "preparing", "running", .findings = 0 },
        { "down", "assigned", "running", .findings = 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(views); i++)
        assert_int_equal(findings_in_two_minutes(&views[i]), views[i].findings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_task_that_stays_assigned_without_a_reason_is_reported_once),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
