/* Verdicts over records whose faults are known, and the reports that are made of them. */
#include "chaos/scenario/judge.h"

#include <jansson.h>
#include <stdlib.h>

#include "chaos/scenario/check.h"
#include "chaos/scenario/report.h"
#include "tests/support/unit.h"

static struct scenario *scenario;
static struct record r;

static int set_up(UNUSED void **state)
{
    static const char text[] =
        "# A <test> & \"more\"\n"
        "service web port=80\n"
        "probe http web\n"
        "load writes\n"
        "load register\n"
        "at 1s kill leader for 2s\n"
        "expect lost=10% outage=1s write-outage=3s replicas=2s elections=1\n";
    struct errmsg why;

    scenario = calloc(1, sizeof(*scenario));
    if (scenario == NULL || scenario_parse(slice_of_str(text), scenario, &why) < 0)
        return -1;
    r = (struct record){ .scenario = scenario, .name = "test", .nodes = 5, .managers = 7 };
    r.began = NS_PER_S;
    r.ended = 11 * NS_PER_S;
    r.phase_count = 1;
    r.phases[0] = (struct record_phase){ .began = NS_PER_S, .faults_ended = 4 * NS_PER_S };
    return 0;
}

static int tear_down(UNUSED void **state)
{
    record_deinit(&r);
    free(scenario);
    return 0;
}

/* `tenth` of a second after the beginning, answered after 10 ms. */
static struct record_op op_at(uint64_t tenth, unsigned probe, enum answer_kind outcome)
{
    struct record_op op = { .called = r.began + tenth * 100 * NS_PER_MS, .probe = (uint16_t)probe };

    op.returned = op.called + 10 * NS_PER_MS;
    op.outcome = (uint8_t)outcome;
    op.key = (uint32_t)tenth;
    return op;
}

static void record_requests(uint64_t from, uint64_t to, enum answer_kind outcome)
{
    for (uint64_t i = from; i < to; i++) {
        struct record_op op = op_at(i, 0, outcome);

        record_op(&r, &op);
    }
}

TEST(test_lost_requests_and_outages_are_counted)
{
    struct probe_summary s;

    record_requests(0, 50, ANSWER_OK);
    record_requests(50, 60, ANSWER_FAILED);
    record_requests(60, 100, ANSWER_OK);
    summarize(&r, 0, r.began, r.ended, &s);
    assert_int_equal(s.sent, 100);
    assert_int_equal(s.failed, 10);
    assert_int_equal(s.median, 10 * NS_PER_MS);
    assert_int_equal(s.outage, 1100 * NS_PER_MS);
    judge_requests(&r);
    assert_int_equal(r.finding_count, 1); /* 10% are allowed, an outage of more than 1 s is not */
    assert_non_null(strstr(r.findings[0].text, "nothing was answered for 1.1s, allowed are 1s"));
}

#define DATA "data db write put $N\ndata db list all\n"

TEST(test_limits_hold_for_every_kind_of_client)
{
    static const struct {
        const char *text;
        size_t findings;
    } rows[] = {
        { DATA "expect outage=1s lost=0%", 2 },
        { DATA "expect outage=3s lost=20%", 0 },
        { DATA "expect outage=1s write-outage=3s", 1 },
        { DATA "expect outage=3s write-outage=1s", 1 },
        { DATA "probe http web\nexpect outage=1s", 2 },
        { DATA "probe http web\nexpect outage=1s write-outage=3s", 1 },
        { "data db get get $KEY\ndata db set set $KEY $N\nexpect outage=1s lost=0%", 2 },
        { "load writes\nload register\nexpect outage=1s lost=0%", 4 },
        { "load writes\nprobe http web\nexpect outage=1s lost=0%", 2 },
    };
    struct errmsg why;

    for (unsigned i = 0; i < 200; i++) { /* two probes fail for 2 of 10 s */
        struct record_op op = op_at(i / 2, i % 2, i / 40 == 2 ? ANSWER_FAILED : ANSWER_OK);

        record_op(&r, &op);
    }
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(scenario_parse(slice_of_str(rows[i].text), scenario, &why), 0);
        r.finding_count = 0;
        judge_requests(&r);
        assert_int_equal(r.finding_count, rows[i].findings);
    }
}

TEST(test_a_limit_that_nothing_checks_does_not_pass)
{
    static const char *const refused[] = { "expect lost=0%", "expect outage=1s",
                                           "probe http web\nexpect write-outage=1s",
                                           "probe http web\nexpect outage=0s" };
    struct errmsg why;

    judge_requests(&r); /* no client has sent anything */
    assert_false(record_passed(&r));
    for (size_t i = 0; i < ARRAY_LEN(refused); i++)
        assert_true(scenario_parse(slice_of_str(refused[i]), scenario, &why) < 0 ||
                    scenario_check(scenario, &why) < 0);
}

static void record_running(uint64_t tenth, uint32_t running, uint32_t wanted)
{
    const struct record_replicas c = { .at = r.began + tenth * 100 * NS_PER_MS,
                                       .running = running,
                                       .wanted = wanted };

    record_replicas(&r, &c);
}

TEST(test_replicas_may_be_missing_only_so_long)
{
    r.service_count = 1;
    (void)snprintf(r.services[0], sizeof(r.services[0]), "web");
    record_running(0, 3, 3);
    record_running(10, 2, 3);
    record_running(20, 1, 3);
    record_running(29, 3, 3);
    judge_replicas(&r);
    assert_int_equal(r.finding_count, 0);
    record_running(40, 2, 3);
    record_running(50, 1, 3);
    record_running(70, 3, 3);
    judge_replicas(&r);
    assert_int_equal(record_findings_of(&r, RULE_RECOVERY), 1);
    assert_non_null(
        strstr(r.findings[0].text, "web: replicas were missing for 3s, allowed are 2s"));
}

TEST(test_replicas_that_never_return_are_found)
{
    r.service_count = 1;
    record_running(0, 3, 3);
    record_running(10, 2, 3);
    judge_replicas(&r);
    assert_int_equal(record_findings_of(&r, RULE_RECOVERY), 1);
}

TEST(test_replicas_that_nobody_could_count_do_not_pass)
{
    r.service_count = 1;
    record_running(0, 3, 3);
    record_replicas_unknown(&r, r.began + 1 * NS_PER_S);
    record_running(29, 3, 3);
    judge_replicas(&r);
    assert_true(record_passed(&r));
    record_replicas_unknown(&r, r.began + 4 * NS_PER_S);
    record_running(55, 2, 3);
    record_running(70, 3, 3);
    judge_replicas(&r);
    assert_int_equal(r.finding_count, 0);
    assert_true(r.incomplete);
}

TEST(test_only_counts_that_the_scenario_limits_are_judged)
{
    judge_count(&r, "nodes reported as down", 9, scenario->down);
    judge_count(&r, "elections", 1, scenario->elections);
    assert_int_equal(r.finding_count, 0);
    judge_count(&r, "elections", 2, scenario->elections);
    assert_int_equal(record_findings_of(&r, RULE_RECOVERY), 1);
    assert_string_equal(r.findings[0].text, "elections: 2, allowed are 1");
}

static bool has_all_but_7(const void *ctx, unsigned client, uint32_t number)
{
    (void)ctx;
    return client == 0 && number != 7;
}

TEST(test_only_acknowledged_writes_must_be_there)
{
    for (uint64_t i = 0; i < 10; i++) {
        struct record_op op = op_at(i, 1, i == 7 ? ANSWER_UNKNOWN : ANSWER_OK);

        op.kind = OP_WRITE;
        record_op(&r, &op);
    }
    judge_writes(&r, 1, has_all_but_7, NULL);
    assert_int_equal(record_findings_of(&r, RULE_WRITES), 0);
    r.ops[7].outcome = ANSWER_OK;
    judge_writes(&r, 1, has_all_but_7, NULL);
    assert_int_equal(record_findings_of(&r, RULE_WRITES), 1);
}

TEST(test_a_stale_read_of_a_register_is_found)
{
    struct record_op change = op_at(1, 2, ANSWER_OK), read = op_at(3, 2, ANSWER_OK);

    change.kind = OP_CHANGE;
    change.value = 5;
    change.matched = true;
    read.kind = OP_READ;
    read.value = 5;
    change.key = read.key = 0;
    record_op(&r, &change);
    record_op(&r, &read);
    judge_registers(&r);
    assert_int_equal(r.finding_count, 0);
    r.ops[1].value = 0;
    judge_registers(&r);
    assert_int_equal(record_findings_of(&r, RULE_REGISTER), 1);
}

static void record_a_run(void)
{
    struct record_fault f = { .nodes = 1, .began = 2 * NS_PER_S, .ended = 4 * NS_PER_S };

    (void)strcpy(f.text, "kill leader for 2s");
    (void)record_fault(&r, &f);
    for (size_t i = 0; i < 5; i++)
        record_state(&r, &(struct record_state){ r.began, i, i == 0 ? NODE_LEADER : NODE_WORKER });
    record_state(&r, &(struct record_state){ 2 * NS_PER_S, 0, NODE_STOPPED });
    record_state(&r, &(struct record_state){ 3 * NS_PER_S, 0, NODE_STOPPED }); /* nothing new */
    record_replicas(&r, &(struct record_replicas){ .at = r.began, .running = 1, .wanted = 1 });
    (void)strcpy(r.services[0], "web");
    r.service_count = 1;
    record_requests(0, 100, ANSWER_OK);
    record_finding(&r, RULE_RECOVERY, 9 * NS_PER_S, "web: <0> of 1 replicas run");
}

TEST(test_reports_say_what_broke)
{
    static int (*const writers[])(const struct record *, struct buf *) = { report_text, report_json,
                                                                           report_junit,
                                                                           report_html };
    struct buf out;

    record_a_run();
    assert_int_equal(r.state_count, 6);
    assert_false(record_passed(&r));
    for (size_t i = 0; i < ARRAY_LEN(writers); i++) {
        buf_init(&out, REPORT_MAX);
        assert_int_equal(writers[i](&r, &out), 0);
        assert_int_equal(buf_append_byte(&out, 0), 0);
        assert_non_null(strstr((const char *)out.ptr, "of 1 replicas run"));
        assert_non_null(
            strstr((const char *)out.ptr, "kill leader for 2s") != NULL || i == 2 ? &r : NULL);
        if (i >= 2) /* nothing of the texts is markup */
            assert_null(strstr((const char *)out.ptr, "<0>"));
        if (i == 1) {
            json_t *json = json_loads((const char *)out.ptr, 0, NULL);

            assert_true(json_is_false(json_object_get(json, "passed")));
            json_decref(json);
        }
        buf_deinit(&out);
    }
}

TEST(test_an_incomplete_run_says_so_below_its_rules)
{
    const char *rules;
    struct buf out;

    r.checked = 1U << RULE_RECOVERY;
    r.incomplete = true;
    buf_init(&out, REPORT_MAX);
    assert_int_equal(report_text(&r, &out), 0);
    assert_int_equal(buf_append_byte(&out, 0), 0);
    rules = strstr((const char *)out.ptr, rule_text(RULE_RECOVERY));
    assert_non_null(rules);
    assert_non_null(strstr(rules, "INCOMPLETE"));
    buf_deinit(&out);
}

TEST(test_two_reports_are_compared)
{
    struct buf before, after, out;

    buf_init(&before, REPORT_MAX);
    buf_init(&after, REPORT_MAX);
    buf_init(&out, REPORT_MAX);
    record_requests(0, 100, ANSWER_OK);
    assert_int_equal(report_json(&r, &before), 0);
    record_requests(0, 4, ANSWER_FAILED);
    for (size_t i = 0; i < r.op_count; i++)
        r.ops[i].returned += 10 * NS_PER_MS;
    assert_int_equal(report_json(&r, &after), 0);
    assert_int_equal(report_compare(buf_slice(&before), buf_slice(&after), &out), 0);
    assert_int_equal(buf_append_byte(&out, 0), 0);
    assert_non_null(strstr((const char *)out.ptr, "http web: lost"));
    assert_non_null(strstr((const char *)out.ptr, "+100%")); /* 10 ms became 20 */
    assert_true(report_compare(buf_slice(&before), slice_of_str("{}"), &out) < 0);
    (void)strcpy(r.name, "other");
    buf_clear(&after);
    assert_int_equal(report_json(&r, &after), 0);
    assert_true(report_compare(buf_slice(&before), buf_slice(&after), &out) < 0);
    buf_deinit(&before);
    buf_deinit(&after);
    buf_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_limits_hold_for_every_kind_of_client, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_limit_that_nothing_checks_does_not_pass, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_lost_requests_and_outages_are_counted, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_replicas_may_be_missing_only_so_long, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_replicas_that_never_return_are_found, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_replicas_that_nobody_could_count_do_not_pass, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_only_counts_that_the_scenario_limits_are_judged,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_only_acknowledged_writes_must_be_there, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_stale_read_of_a_register_is_found, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_reports_say_what_broke, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_an_incomplete_run_says_so_below_its_rules, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_two_reports_are_compared, set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
