/* The user's own data: its lines, the fate of its values, and the rules about hosts and health. */
#include "chaos/scenario/data.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/ledger.h"
#include "chaos/scenario/report.h"
#include "tests/support/unit.h"

enum { VALUES, REGISTER };

static struct scenario scenario;
static struct record r;
static struct ledger ledger;
static struct errmsg why;

static mono_ns at(unsigned second)
{
    return (100 + second) * NS_PER_S;
}

static int parse(const char *text)
{
    return scenario_parse(slice_of_str(text), &scenario, &why);
}

static int set_up(UNUSED void **state)
{
    r = (struct record){ .scenario = &scenario, .nodes = 3, .began = NS_PER_S, .ended = at(60) };
    r.phase_count = 1;
    r.phases[0].began = at(0);
    (void)record_fault(
        &r, &(struct record_fault){
                .nodes = 2, .began = at(5), .ended = at(15), .text = "cut h2", .hurts = true });
    return parse(
        "data db write put $N\ndata db list all\ndata db get get $KEY\ndata db set set $KEY $N\n"
        "data db refused 'no route' LOADING\n");
}

static int tear_down(UNUSED void **state)
{
    record_deinit(&r);
    ledger_deinit(&ledger);
    return 0;
}

static bool is_checked(enum rule rule)
{
    return (r.checked >> rule & 1) != 0;
}

static void assert_only_finding(enum rule rule, const char *text)
{
    assert_int_equal(r.finding_count, 1);
    assert_int_equal(r.findings[0].rule, rule);
    assert_string_equal(r.findings[0].text, text);
}

/* --- Lines */

TEST(test_data_lines_make_loads_with_a_client_per_node)
{
    assert_int_equal(scenario.probe_count, 2);
    assert_int_equal(scenario.probes[VALUES].kind, PROBE_VALUES);
    assert_int_equal(scenario.probes[REGISTER].kind, PROBE_DATA_REGISTER);
    assert_int_equal(scenario.probes[VALUES].clients, 5);
    assert_true(data_is_refusal(&scenario.data[0], slice_of_str("error: no route")));
    assert_false(data_is_refusal(&scenario.data[0], slice_of_str("route")));
    assert_non_null(scenario_needs_lab(&scenario));
}

TEST(test_data_lines_that_cannot_check_anything_are_refused)
{
    static const char *const wrong[][2] = {
        { "data db write put $N", "needs both" },
        { "data db address=shop.test", "needs both" },
        { "data db address=10.99.0.256", "must be an IP address" },
        { "data db address=../shop.test", "must be an IP address" },
        { "data db clients=2", "needs both" },
        { "data db write put $NAME\ndata db list all", "must contain $N" },
        { "data db list a\ndata db list b", "given twice" },
        { "data db list", "must have the form" },
        { "data db erase all", "not 'erase'" },
    };

    for (size_t i = 0; i < ARRAY_LEN(wrong); i++) {
        assert_true(parse(wrong[i][0]) < 0);
        assert_non_null(strstr(why.text, wrong[i][1]));
    }
}

TEST(test_requests_get_their_variables)
{
    struct buf out;

    buf_init(&out, 100);
    assert_true(data_is_http("PUT /a"));
    assert_false(data_is_http("PGHOST=db /bin/psql"));
    assert_int_equal(
        data_expand("PUT /$KEY?was=$OLD $N,$NO", &(struct data_variables){ 1, 2, 3 }, &out), 0);
    assert_string_equal((const char *)out.ptr, "PUT /1?was=2 3,$NO");
    buf_deinit(&out);
}

TEST(test_any_line_ends_and_any_comment_are_read)
{
    assert_int_equal(parse("service a command=\xe4"), ERR_INVALID);
    assert_int_equal(parse("# T\r\n# \xe4\r\nservice a command=x\r\nservice b\rservice c\n"), 0);
    assert_string_equal(scenario.title, "T");
    assert_string_equal(scenario.services[0].command, "x");
    assert_int_equal(scenario.service_count, 3);
    assert_true(parse("service a\r\n\r\nwrong") < 0);
    assert_non_null(strstr(why.text, "line 3:"));
}

/* --- Values */

static void write_at(unsigned second, enum answer_kind outcome)
{
    ledger_end(&ledger, ledger_begin(&ledger, 1, at(second)), outcome, at(second) + 10);
}

TEST(test_a_loss_has_a_likely_cause)
{
    static const char *const rows[][2] = {
        { "1000001 1000002 1000003", "call fsync" },
        { "1000001 1000002", "older state" },
        { "1000001 1000003 1000004", "out of reach" },
        { "", "without its data" },
    };

    (void)record_fault(&r, &(struct record_fault){ .began = at(100), .powerless = at(100) });
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        ledger_deinit(&ledger);
        write_at(1, ANSWER_OK);
        write_at(10, ANSWER_OK); /* while h2 is cut off */
        write_at(20, ANSWER_OK);
        write_at(99, ANSWER_OK);
        ledger_list(&ledger, at(110), at(111), slice_of_str(rows[i][0]));
        judge_ledger(&r, VALUES, &ledger);
        assert_non_null(strstr(r.values[VALUES].cause, rows[i][1]));
    }
}

static void list_at(unsigned second, const char *answer)
{
    ledger_list(&ledger, at(second), at(second) + 20, slice_of_str(answer));
}

TEST(test_unknown_values_may_be_there_or_not)
{
    write_at(1, ANSWER_UNKNOWN);
    write_at(1, ANSWER_UNKNOWN);
    write_at(1, ANSWER_FAILED);
    write_at(2, ANSWER_OK);
    list_at(2, ""); /* at the same time as the write */
    list_at(60, "[{\"id\":1,\"n\":1000002},{\"n\":1000004,\"time\":21000004}]");
    judge_ledger(&r, VALUES, &ledger);
    assert_true(record_passed(&r));
    assert_true(is_checked(RULE_DATA_LOST));
    assert_int_equal(r.values[VALUES].unknown, 2);
}

TEST(test_lost_values_are_reported_with_time_and_fault)
{
    write_at(1, ANSWER_OK);
    write_at(2, ANSWER_UNKNOWN);
    list_at(3, "1000001\n1000002\n");
    write_at(8, ANSWER_OK);
    list_at(9, "1000003");
    list_at(30, "1000003");
    judge_ledger(&r, VALUES, &ledger);
    assert_only_finding(RULE_DATA_LOST, "db: 2 values are lost (1000001 to 1000002, written from "
                                        "1.0 s to 2.0 s on h2), during 'cut h2' on h2");
    assert_int_equal(r.findings[0].at, at(9) + 20);
}

static void command_at(unsigned second, const char *text)
{
    struct record_fault f = { .began = at(second), .ended = at(second) + 10, .is_command = true };

    (void)snprintf(f.text, sizeof(f.text), "%s", text);
    (void)record_fault(&r, &f);
}

TEST(test_a_handover_is_blamed_although_later_steps_show_its_loss)
{
    write_at(19, ANSWER_OK);
    command_at(20, "failover");
    write_at(21, ANSWER_OK); /* by the former primary */
    command_at(22, "ls");
    write_at(23, ANSWER_OK);
    list_at(24, "1000001 1000002 1000003");
    command_at(25, "ps");
    list_at(26, "1000001");
    judge_ledger(&r, VALUES, &ledger);
    assert_only_finding(RULE_DATA_LOST, "db: 2 values are lost (1000002 to 1000003, written from "
                                        "21.0 s to 23.0 s on h2), after 'failover'");
    assert_non_null(strstr(r.values[VALUES].cause, "a former primary"));
    assert_int_equal(r.faults[1].lost, 2);
    assert_int_equal(r.findings[0].caused, at(20));
}

TEST(test_a_loss_is_blamed_on_what_followed_the_last_sighting)
{
    write_at(1, ANSWER_OK);
    write_at(10, ANSWER_OK); /* while h2 is cut off, which has done no harm */
    list_at(40, "1000001 1000002");
    command_at(41, "restore");
    command_at(42, "ls");
    list_at(43, "1000001");
    judge_ledger(&r, VALUES, &ledger);
    assert_only_finding(RULE_DATA_LOST, "db: 1 value is lost (1000002 to 1000002, written from "
                                        "10.0 s to 10.0 s on h2), after 'restore'");
    assert_non_null(strstr(r.values[VALUES].cause, "older state"));
}

TEST(test_a_command_during_a_fault_is_not_the_cause_of_an_outage)
{
    char text[100];

    command_at(6, "logs");
    assert_string_equal(cause_text(&r, at(7), text, sizeof(text)), "during 'cut h2' on h2");
    assert_string_equal(cause_text(&r, at(20), text, sizeof(text)), "after 'logs'");
}

TEST(test_advice_fits_the_blamed_step)
{
    struct record_run run = { .service = "db", .slot = 1, .seen = at(60), .volume_count = 1 };

    write_at(1, ANSWER_OK);
    write_at(20, ANSWER_OK);
    (void)record_fault(&r, &(struct record_fault){ .nodes = 1, .began = at(21), .ended = at(21) });
    list_at(25, "1000001");
    judge_ledger(&r, VALUES, &ledger);
    assert_non_null(strstr(r.faults[1].advice, "only in the memory of one replica"));
    r.faults[1].powerless = at(21);
    assert_true(record_run(&r, &run));
    judge_ledger(&r, VALUES, &ledger);
    assert_non_null(strstr(r.faults[1].advice, "call fsync"));
    run.node = run.slot = 2;
    assert_true(record_run(&r, &run));
    judge_ledger(&r, VALUES, &ledger);
    assert_non_null(strstr(r.faults[1].advice, "had not reached the other replicas"));
    r.faults[1].powerless = 0;
    ledger_deinit(&ledger);
    write_at(20, ANSWER_OK); /* it is the only one, but a volume exists */
    list_at(25, "");
    judge_ledger(&r, VALUES, &ledger);
    assert_non_null(strstr(r.faults[1].advice, "only in the memory of one replica"));
}

TEST(test_values_that_return_or_were_refused_are_resurrected)
{
    write_at(1, ANSWER_OK);
    write_at(1, ANSWER_FAILED);
    list_at(9, "");
    list_at(30, "1000001 1000002");
    judge_ledger(&r, VALUES, &ledger);
    assert_int_equal(record_findings_of(&r, RULE_DATA_RESURRECTED), 2);
    assert_int_equal(r.finding_count, 2);
}

TEST(test_a_value_listed_twice_is_duplicated)
{
    write_at(1, ANSWER_OK);
    list_at(2, "1000001,1000001");
    judge_ledger(&r, VALUES, &ledger);
    assert_int_equal(record_findings_of(&r, RULE_DATA_DUPLICATED), 1);
    assert_int_equal(r.finding_count, 1);
}

TEST(test_without_a_last_list_nothing_is_ticked)
{
    struct buf out;

    list_at(1, "");
    write_at(2, ANSWER_OK);
    judge_ledger(&r, VALUES, &ledger);
    judge_registers(&r);
    judge_runs(&r);
    judge_health(&r);
    assert_false(record_passed(&r));
    buf_init(&out, REPORT_MAX);
    assert_int_equal(report_text(&r, &out), 0);
    assert_int_equal(buf_append_byte(&out, 0), 0);
    assert_non_null(strstr((const char *)out.ptr, "not checked: no acknowledged value"));
    assert_null(strstr((const char *)out.ptr, "  ok "));
    assert_null(strstr((const char *)out.ptr, "0 lost"));
    buf_deinit(&out);
}

static void operate(unsigned second, enum op_kind kind, uint64_t value, enum answer_kind outcome)
{
    record_op(&r, &(struct record_op){ .called = at(second),
                                       .returned = at(second) + 10,
                                       .value = value,
                                       .probe = REGISTER,
                                       .kind = (uint8_t)kind,
                                       .outcome = (uint8_t)outcome });
}

TEST(test_a_register_that_forgets_is_found_among_many_unknown_writes)
{
    operate(1, OP_SET, 7, ANSWER_OK);
    for (unsigned i = 0; i < 60; i++)
        operate(2, OP_SET, 100 + i, ANSWER_UNKNOWN);
    operate(3, OP_READ, 130, ANSWER_OK);
    operate(60, OP_READ, 130, ANSWER_OK);
    judge_data_register(&r, REGISTER);
    assert_true(record_passed(&r));
    operate(61, OP_READ, 7, ANSWER_OK);
    judge_data_register(&r, REGISTER);
    assert_only_finding(RULE_DATA_REGISTER, "register 0 of db: no order of its 5 operations "
                                            "explains what was read, after 'cut h2' on h2");
}

/* --- Hosts */

enum volume { NONE, EMPTY, FILLED };

static void run_on(size_t node, unsigned from, unsigned to, enum volume volume)
{
    struct record_run run = { .service = "db",
                              .slot = 1,
                              .node = node,
                              .began = at(from),
                              .seen = at(to),
                              .volumes = { { .name = "data",
                                             .had_data = volume == FILLED,
                                             .has_data = true,
                                             .was_written = true,
                                             .filled = at(from) } },
                              .volume_count = volume != NONE };

    (void)snprintf(run.task, sizeof(run.task), "task%zu", r.run_count);
    assert_true(record_run(&r, &run));
}

TEST(test_a_task_without_a_volume_may_run_on_while_it_is_cut_off)
{
    run_on(1, 0, 16, NONE);
    run_on(2, 9, 60, NONE);
    judge_runs(&r);
    assert_true(record_passed(&r));
    assert_non_null(strstr(r.scopes[RULE_TASKS], "so allowed: 1"));
    assert_false(is_checked(RULE_VOLUME_WRITER));
}

TEST(test_a_task_within_reach_must_stop_first)
{
    run_on(0, 0, 16, NONE);
    run_on(2, 9, 60, NONE);
    judge_runs(&r);
    assert_only_finding(RULE_TASKS,
                        "db.1 ran twice for 7.0 s, on h1 and h3, during 'cut h2' on h2");
}

TEST(test_two_databases_break_three_rules)
{
    run_on(1, 0, 16, EMPTY);
    run_on(2, 9, 60, EMPTY);
    judge_runs(&r);
    assert_int_equal(record_findings_of(&r, RULE_TASKS), 1);
    assert_int_equal(record_findings_of(&r, RULE_VOLUME_WRITER), 1);
    assert_int_equal(record_findings_of(&r, RULE_VOLUME_EMPTY), 1);
}

TEST(test_a_drain_does_not_excuse_two_writers)
{
    run_on(0, 0, 16, EMPTY);
    run_on(0, 9, 60, FILLED);
    r.runs[0].may_overlap = true;
    judge_runs(&r);
    assert_int_equal(record_findings_of(&r, RULE_VOLUME_WRITER), 1);
    assert_int_equal(r.finding_count, 1);
}

TEST(test_a_volume_that_moved_with_its_task_breaks_no_rule)
{
    run_on(1, 0, 8, EMPTY);
    run_on(2, 9, 60, FILLED);
    judge_runs(&r);
    assert_true(record_passed(&r));
    assert_true(is_checked(RULE_VOLUME_EMPTY));
}

TEST(test_a_fault_that_is_long_over_excuses_nothing)
{
    record_state(&r, &(struct record_state){ at(8), 1, NODE_DOWN });
    record_state(&r, &(struct record_state){ at(16), 1, NODE_WORKER });
    run_on(1, 0, 50, NONE);
    run_on(2, 40, 60, NONE);
    judge_runs(&r);
    assert_int_equal(record_findings_of(&r, RULE_TASKS), 1);
}

TEST(test_a_node_that_stays_down_is_out_of_reach)
{
    record_state(&r, &(struct record_state){ at(8), 1, NODE_DOWN });
    run_on(1, 0, 50, NONE);
    run_on(2, 40, 60, NONE);
    judge_runs(&r);
    assert_true(record_passed(&r));
}

TEST(test_tasks_need_not_stay_with_an_unclaimed_volume)
{
    run_on(1, 0, 16, EMPTY);
    run_on(2, 9, 60, EMPTY);
    r.runs[0].volumes[0].is_unclaimed = r.runs[1].volumes[0].is_unclaimed = true;
    judge_runs(&r);
    assert_true(record_passed(&r));
    assert_false(is_checked(RULE_VOLUME_EMPTY));
}

TEST(test_a_user_may_choose_start_first_on_one_node)
{
    run_on(0, 0, 16, EMPTY);
    run_on(0, 9, 60, FILLED);
    r.runs[1].may_overlap = r.runs[1].starts_first = true;
    judge_runs(&r);
    assert_true(record_passed(&r));
}

TEST(test_only_a_command_that_gives_up_the_volume_excuses_its_loss)
{
    static const struct {
        const char *text, *failure;
        unsigned second;
        bool excuses;
    } commands[] = {
        { "shoal volume abandon data", "", 8, true },
        { "shoal volume unbind data", "", 8, true },
        { "shoal volume failover --yes data", "", 8, true },
        { "shoal volume failover data", "", 8, false },
        { "shoal volume abandon data2", "", 8, false },
        { "shoal volume abandon data", "refused", 8, false },
        { "shoal volume abandon data", "", 0, false },
        { "shoal volume abandon data", "", 30, false },
    };
    size_t number = record_fault(&r, &(struct record_fault){ .is_command = true });
    struct record_fault *f = &r.faults[number];

    run_on(1, 1, 16, EMPTY);
    run_on(2, 9, 60, EMPTY);
    for (size_t i = 0; i < ARRAY_LEN(commands); i++) {
        (void)snprintf(f->text, sizeof(f->text), "%s", commands[i].text);
        (void)snprintf(f->failure, sizeof(f->failure), "%s", commands[i].failure);
        f->began = at(commands[i].second);
        r.finding_count = 0;
        judge_runs(&r);
        assert_int_equal(r.finding_count, commands[i].excuses ? 0 : 3);
    }
}

TEST(test_an_empty_start_on_a_former_holder_is_found)
{
    run_on(1, 0, 8, EMPTY);
    run_on(2, 9, 20, FILLED);
    run_on(1, 21, 60, EMPTY);
    judge_runs(&r);
    assert_only_finding(RULE_VOLUME_EMPTY, "db.1 started on h2 with an empty volume data, whose "
                                           "data is on h3, after 'cut h2' on h2");
}

TEST(test_a_start_on_the_copy_that_a_move_has_left_is_found)
{
    run_on(1, 0, 8, EMPTY);
    run_on(2, 9, 20, FILLED);
    run_on(1, 21, 60, FILLED);
    judge_runs(&r);
    assert_true(record_passed(&r)); /* it was moved back */
    r.runs[2].volumes[0].filled = at(8);
    r.runs[1].volumes[0].was_written = false;
    judge_runs(&r);
    assert_true(record_passed(&r)); /* the copies are equal */
    r.runs[1].volumes[0].was_written = true;
    judge_runs(&r);
    assert_only_finding(RULE_VOLUME_EMPTY, "db.1 started on h2 with an old copy of volume data, "
                                           "whose data is on h3, after 'cut h2' on h2");
}

TEST(test_a_former_holder_of_a_mirrored_volume_may_run_on_only_out_of_reach)
{
    run_on(1, 0, 16, EMPTY);
    run_on(2, 9, 60, FILLED);
    r.runs[0].volumes[0].is_mirrored = r.runs[1].volumes[0].is_mirrored = true;
    judge_runs(&r);
    assert_true(record_passed(&r));
    r.runs[0].node = 0;
    r.runs[1].volumes[0].had_data = false;
    judge_runs(&r);
    assert_int_equal(record_findings_of(&r, RULE_VOLUME_WRITER), 1);
    assert_int_equal(record_findings_of(&r, RULE_VOLUME_EMPTY), 1);
}

static void lose_power(size_t node, unsigned second, unsigned gap)
{
    (void)record_fault(&r, &(struct record_fault){ .nodes = 1U << node,
                                                   .began = at(second),
                                                   .powerless = at(second) + 1,
                                                   .ended = at(second + 1),
                                                   .hurts = true });
    record_op(&r, &(struct record_op){ .called = at(second), .returned = at(second + 1) });
    record_op(&r, &(struct record_op){ .called = at(second + 1),
                                       .returned = at(second + 1),
                                       .outcome = ANSWER_UNKNOWN });
    record_op(&r, &(struct record_op){ .called = at(second + 1), .returned = at(second + gap) });
}

TEST(test_a_gap_lasts_from_the_holders_power_loss_to_a_write_that_began_later)
{
    struct gap_summary s;

    run_on(0, 0, 10, EMPTY);
    lose_power(0, 10, 9); /* during the cut */
    run_on(2, 18, 30, FILLED);
    lose_power(2, 30, 4);
    lose_power(0, 40, 12); /* it has no task */
    summarize_gaps(&r, VALUES, false, &s);
    assert_int_equal(s.count, 2);
    assert_int_equal(s.p95, 9 * NS_PER_S);
    summarize_gaps(&r, VALUES, true, &s);
    assert_int_equal(s.count, 1);
    assert_int_equal(s.median, 4 * NS_PER_S);
}

/* --- The end of a run */

TEST(test_a_list_from_before_the_end_ticks_nothing)
{
    write_at(1, ANSWER_OK);
    list_at(2, "1000001");
    judge_ledger(&r, VALUES, &ledger);
    assert_false(is_checked(RULE_DATA_LOST));
    assert_true(r.incomplete);
}

TEST(test_a_register_is_ticked_only_if_each_key_was_read_at_the_end)
{
    operate(1, OP_SET, 7, ANSWER_OK);
    operate(2, OP_READ, 7, ANSWER_OK);
    operate(60, OP_READ, 0, ANSWER_OK);
    r.ops[2].key = 1;
    judge_data_register(&r, REGISTER);
    assert_false(is_checked(RULE_DATA_REGISTER));
    assert_true(r.incomplete);
    operate(61, OP_READ, 7, ANSWER_OK);
    judge_data_register(&r, REGISTER);
    assert_true(is_checked(RULE_DATA_REGISTER));
}

TEST(test_the_labs_clients_are_no_missing_replicas)
{
    scenario.replicas = NS_PER_S;
    r.service_count = 2;
    (void)snprintf(r.services[0], sizeof(r.services[0]), DATA_CLIENT_PREFIX "db");
    (void)snprintf(r.services[1], sizeof(r.services[1]), "db");
    record_replicas(&r, &(struct record_replicas){ .at = at(5), .running = 2, .wanted = 3 });
    record_replicas(&r, &(struct record_replicas){ .at = at(5), .service = 1, .wanted = 1 });
    judge_replicas(&r);
    assert_only_finding(RULE_RECOVERY, "db: replicas were missing for 55s, allowed are 1s");
}

TEST(test_the_earliest_finding_need_not_be_the_first_recorded)
{
    assert_null(record_earliest_finding(&r));
    record_finding(&r, RULE_RECOVERY, at(9), "late");
    record_finding(&r, RULE_DATA_LOST, at(3), "early");
    record_finding(&r, RULE_TASKS, at(4), "between");
    assert_int_equal(record_earliest_finding(&r)->rule, RULE_DATA_LOST);
}

/* --- Health */

static void fail_every_other_second(unsigned from, unsigned to)
{
    for (unsigned i = from; i < to; i++) {
        operate(i, OP_READ, 0, i % 2 == 0 ? ANSWER_FAILED : ANSWER_OK);
        record_opinion(&r, &(struct record_opinion){ at(i), true, true });
    }
}

TEST(test_requests_that_fail_for_long_must_be_noticed)
{
    fail_every_other_second(0, 15);
    judge_health(&r);
    assert_false(is_checked(RULE_HEALTH));
    fail_every_other_second(20, 45);
    r.opinions[30].doctor_is_content = r.opinions[31].health_is_content = false;
    judge_health(&r);
    assert_true(is_checked(RULE_HEALTH) && record_passed(&r));
    r.opinions[30].doctor_is_content = true;
    judge_health(&r);
    assert_only_finding(
        RULE_HEALTH,
        "register db: requests failed for 24.0 s, and doctor found nothing, after 'cut h2' on h2");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_loss_has_a_likely_cause, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_former_holder_of_a_mirrored_volume_may_run_on_only_out_of_reach, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_gap_lasts_from_the_holders_power_loss_to_a_write_that_began_later, set_up,
            tear_down),
        cmocka_unit_test_setup_teardown(test_data_lines_make_loads_with_a_client_per_node, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_data_lines_that_cannot_check_anything_are_refused,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_requests_get_their_variables, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_any_line_ends_and_any_comment_are_read, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_handover_is_blamed_although_later_steps_show_its_loss, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_loss_is_blamed_on_what_followed_the_last_sighting,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_command_during_a_fault_is_not_the_cause_of_an_outage,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_advice_fits_the_blamed_step, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_unknown_values_may_be_there_or_not, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_lost_values_are_reported_with_time_and_fault, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_values_that_return_or_were_refused_are_resurrected,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_value_listed_twice_is_duplicated, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_without_a_last_list_nothing_is_ticked, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_register_that_forgets_is_found_among_many_unknown_writes, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_task_without_a_volume_may_run_on_while_it_is_cut_off,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_task_within_reach_must_stop_first, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_two_databases_break_three_rules, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_drain_does_not_excuse_two_writers, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_volume_that_moved_with_its_task_breaks_no_rule,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_requests_that_fail_for_long_must_be_noticed, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_fault_that_is_long_over_excuses_nothing, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_node_that_stays_down_is_out_of_reach, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_tasks_need_not_stay_with_an_unclaimed_volume, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_user_may_choose_start_first_on_one_node, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            test_only_a_command_that_gives_up_the_volume_excuses_its_loss, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_an_empty_start_on_a_former_holder_is_found, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_start_on_the_copy_that_a_move_has_left_is_found,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_a_list_from_before_the_end_ticks_nothing, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_register_is_ticked_only_if_each_key_was_read_at_the_end, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_the_labs_clients_are_no_missing_replicas, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_the_earliest_finding_need_not_be_the_first_recorded,
                                        set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
