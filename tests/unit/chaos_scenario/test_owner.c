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
    struct record_notice n = { .at = at(second), .node = node };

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

TEST(test_an_earlier_notice_counts_until_its_own_end)
{
    tell(5, "node_down", WORKER);
    become(10, WORKER, NODE_OFF);
    tell(12, "node_down", H2)->is_end = true;
    tell(12, "node_unfit", WORKER)->is_end = true;
    assert_int_equal(findings(), 0);
    tell(15, "node_down", WORKER)->is_end = true;
    assert_int_equal(findings(), 1);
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
    tell(5, "backup", NODES)->is_event = true;
    assert_int_equal(findings(), 1);
    assert_non_null(strstr(r.findings[0].text, "http web: requests failed for 25.0 s"));
    tell(30, "update", NODES)->is_event = true;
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
        cmocka_unit_test_setup_teardown(test_an_earlier_notice_counts_until_its_own_end, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_one_notice_tells_of_a_lost_quorum, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_failing_requests_must_be_told, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_quiet_run_has_no_notice, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
