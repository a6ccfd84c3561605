/* The rule that the owner is told of outages, and of nothing else. */
#include <stdio.h>

#include "base/err.h"
#include "chaos/scenario/judge.h"
#include "tests/support/unit.h"

enum { H1, H2, H3, WORKER, NODES };

static struct scenario scenario;
static struct record r;
static struct errmsg why;

static mono_ns at(unsigned second)
{
    return (100 + second) * NS_PER_S;
}

static int set_up(UNUSED void **state)
{
    r = (struct record){
        .scenario = &scenario, .nodes = NODES, .managers = 7, .began = at(0), .ended = at(300)
    };
    return scenario_parse(slice_of_str("owner\nprobe http web"), &scenario, &why);
}

static int tear_down(UNUSED void **state)
{
    record_deinit(&r);
    return 0;
}

static void become(unsigned second, size_t node, enum node_state state)
{
    record_state(&r, &(struct record_state){ at(second), node, state });
}

static struct record_notice *tell(unsigned second, const char *code, size_t node)
{
    struct record_notice n = { .at = at(second), .happened = at(second), .node = node };

    (void)strcpy(n.service, "web");
    (void)snprintf(n.id, sizeof(n.id), "%zu", r.notice_count);
    (void)snprintf(n.code, sizeof(n.code), "%s", code);
    (void)snprintf(n.subject, sizeof(n.subject), "%zu", node);
    record_notice(&r, &n);
    return &r.notices[r.notice_count - 1];
}

static size_t findings(void)
{
    r.finding_count = r.checked = 0;
    r.scopes[RULE_OWNER][0] = '\0';
    judge_owner(&r);
    return record_findings_of(&r, RULE_OWNER);
}

TEST(test_the_owner_needs_a_lab_and_has_no_options)
{
    assert_string_equal(scenario_needs_lab(&scenario), "owner");
    assert_int_equal(scenario_parse(slice_of_str("owner me"), &scenario, &why), ERR_INVALID);
}

TEST(test_a_node_that_is_down_must_be_named_within_a_minute)
{
    become(10, WORKER, NODE_OFF);
    become(25, WORKER, NODE_DOWN);
    become(35, WORKER, NODE_WORKER);
    tell(30, "node_down", H2);
    tell(30, "no_leader", H2);
    tell(71, "node_down", WORKER);
    assert_int_equal(findings(), 1);
    assert_non_null(strstr(r.findings[0].text, "h4: down or without a quorum for 25.0 s"));
    r.notices[2].at = at(70);
    assert_int_equal(findings(), 0);
    assert_non_null(strstr(r.scopes[RULE_OWNER], "60.0 s at most"));
    r.notices[2].is_end = true;
    assert_int_equal(findings(), 1);
    scenario.has_owner = false;
    assert_int_equal(findings(), 0);
}

TEST(test_an_outage_that_is_short_or_not_yet_due_ticks_nothing)
{
    (void)record_fault(&r, &(struct record_fault){ .began = at(10) });
    become(10, WORKER, NODE_OFF);
    become(29, WORKER, NODE_WORKER);
    become(241, WORKER, NODE_OFF);
    assert_int_equal(findings(), 0);
    assert_int_equal(r.checked, 0);
    r.ended = at(301);
    assert_int_equal(findings(), 1);
}

TEST(test_each_outage_of_a_node_needs_a_notice_of_its_own)
{
    tell(5, "node_down", WORKER);
    become(10, WORKER, NODE_OFF);
    tell(12, "disk_full", WORKER);
    assert_int_equal(findings(), 1);
    tell(30, "node_lost", WORKER)->is_event = true;
    assert_int_equal(findings(), 0);
}

TEST(test_an_earlier_notice_of_a_service_counts_until_its_own_end)
{
    for (unsigned i = 10; i < 35; i++)
        record_op(&r, &(struct record_op){ at(i), at(i + 1), .outcome = ANSWER_FAILED });
    tell(5, "service_not_ready", NODES);
    tell(12, "service_not_ready", H2)->is_end = true;
    tell(12, "disk_full", NODES)->is_end = true;
    assert_int_equal(findings(), 0);
    (void)strcpy(r.notices[0].service, "db");
    assert_int_equal(findings(), 1);
    (void)strcpy(r.notices[0].service, "lab_web");
    assert_int_equal(findings(), 0);
    tell(15, "service_not_ready", NODES)->is_end = true;
    assert_int_equal(findings(), 1);
}

TEST(test_a_node_that_fails_again_at_once_needs_no_second_notice)
{
    become(10, WORKER, NODE_OFF);
    tell(30, "node_lost", WORKER)->is_event = true;
    become(40, WORKER, NODE_WORKER);
    become(54, WORKER, NODE_OFF);
    assert_int_equal(findings(), 0);
    r.states[2].at = at(55);
    assert_int_equal(findings(), 1);
}

TEST(test_a_crash_loop_is_not_over_without_a_quiet_time)
{
    (void)record_fault(&r, &(struct record_fault){ .began = at(10) });
    tell(30, "keeps_failing", NODES);
    tell(629, "keeps_failing", NODES)->is_end = true;
    assert_int_equal(findings(), 1);
    r.notices[1].happened = at(630);
    assert_int_equal(findings(), 0);
}

TEST(test_a_node_is_not_called_back_while_it_is_down)
{
    become(10, WORKER, NODE_OFF);
    become(100, WORKER, NODE_WORKER);
    tell(30, "node_down", WORKER);
    tell(80, "node_down", WORKER)->is_end = true;
    assert_int_equal(findings(), 1);
    assert_non_null(strstr(r.findings[0].text, "h4 was down, and node_down was called over"));
    r.notices[1].happened = at(100);
    assert_int_equal(findings(), 0);
}

TEST(test_a_problem_that_was_called_over_returns_only_with_a_new_fault)
{
    (void)record_fault(&r, &(struct record_fault){ .began = at(10), .ended = at(11) });
    tell(30, "service_not_ready", NODES);
    tell(60, "service_not_ready", NODES)->is_end = true;
    tell(90, "service_not_ready", NODES);
    (void)record_fault(&r, &(struct record_fault){ .began = at(100), .ended = at(101) });
    assert_int_equal(findings(), 1);
    assert_non_null(strstr(r.findings[0].text, "began again without a new fault"));
    r.faults[1].began = at(80);
    assert_int_equal(findings(), 0);
}

TEST(test_nothing_is_told_twice)
{
    (void)record_fault(&r, &(struct record_fault){ .began = at(10) });
    tell(30, "node_lost", WORKER)->is_event = true;
    tell(60, "node_lost", WORKER)->is_event = true;
    tell(30, "disk_full", WORKER);
    tell(60, "disk_full", WORKER);
    assert_int_equal(findings(), 1);
    (void)strcpy(r.notices[3].severity, "error"); /* it has worsened */
    assert_int_equal(findings(), 0);
    r.notices[1].happened = at(30);
    assert_int_equal(findings(), 1);
    (void)strcpy(r.notices[1].id, r.notices[0].id); /* a new leader has delivered it again */
    assert_int_equal(findings(), 0);
}

TEST(test_one_notice_tells_of_a_lost_quorum)
{
    become(10, H1, NODE_OFF);
    become(10, H2, NODE_OFF);
    become(11, H3, NODE_NO_QUORUM);
    for (size_t node = H1; node <= H3; node++)
        become(40, node, NODE_FOLLOWER);
    assert_int_equal(findings(), 3);
    tell(30, "no_leader", H3);
    assert_int_equal(findings(), 0);
    become(50, WORKER, NODE_OFF);
    assert_int_equal(findings(), 1);
}

TEST(test_failing_requests_must_be_told)
{
    for (unsigned i = 10; i < 35; i++)
        record_op(&r, &(struct record_op){ at(i), at(i + 1), .outcome = ANSWER_FAILED });
    tell(5, "node_lost", WORKER)->is_event = true;
    tell(20, "backup", NODES)->is_event = true;
    assert_int_equal(findings(), 1);
    assert_non_null(strstr(r.findings[0].text, "http web: requests failed for 25.0 s"));
    tell(30, "service_not_ready", NODES);
    assert_int_equal(findings(), 0);
}

TEST(test_a_quiet_run_has_no_notice)
{
    (void)record_fault(&r, &(struct record_fault){ .began = at(10), .is_command = true });
    assert_int_equal(findings(), 0);
    assert_int_equal(r.checked, 1U << RULE_OWNER);
    tell(30, "node_down", WORKER);
    assert_int_equal(findings(), 1);
    r.faults[0].is_command = false;
    assert_int_equal(findings(), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_owner_needs_a_lab_and_has_no_options, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_node_that_is_down_must_be_named_within_a_minute,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_an_outage_that_is_short_or_not_yet_due_ticks_nothing,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_each_outage_of_a_node_needs_a_notice_of_its_own,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_an_earlier_notice_of_a_service_counts_until_its_own_end, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_node_that_fails_again_at_once_needs_no_second_notice,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_crash_loop_is_not_over_without_a_quiet_time, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_node_is_not_called_back_while_it_is_down, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_problem_that_was_called_over_returns_only_with_a_new_fault, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_nothing_is_told_twice, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_one_notice_tells_of_a_lost_quorum, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_failing_requests_must_be_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_quiet_run_has_no_notice, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
