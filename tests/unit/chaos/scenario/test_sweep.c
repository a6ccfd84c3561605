/* A sweep: its roles, the cells that a trial fills, and the verdicts in its table. */
#include "chaos/scenario/sweep/sweep.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/report.h"
#include "tests/support/unit.h"

constexpr mono_ns RECOVERY = 60 * NS_PER_S;
static const char source[] = "# <b>\ndata db write put $N\ndata db list all";

static const struct placed placed[] = {
    { .name = "agent", .node = 0 },
    { .name = "chaos-client-db", .node = 0 },
    { .kind = PLACED_VOLUME, .name = "data-1", .node = 0, .is_of_slot = true },
    { .name = "db", .slot = 1, .node = 0 },
    { .name = "db", .slot = 2, .node = 1, .is_primary = true },
    { .name = "db", .slot = 3, .node = 2 },
    { .kind = PLACED_VOLUME, .name = "files", .node = 3 },
};
static const struct cluster_view view = { .count = 4,
                                          .nodes = { [1] = { true, true } },
                                          .placed = placed,
                                          .placed_count = ARRAY_LEN(placed) };

static struct scenario scenario;
static struct record r;
static struct buf out;

static mono_ns at(size_t second)
{
    return (100 + second) * NS_PER_S;
}

static int set_up(UNUSED void **state)
{
    struct errmsg why;

    r = (struct record){ .scenario = &scenario, .nodes = 4, .sweep = calloc(1, sizeof(*r.sweep)) };
    buf_init(&out, REPORT_MAX);
    if (r.sweep == NULL)
        return 1;
    r.sweep->text = slice_of_str(source);
    return scenario_parse(r.sweep->text, &scenario, &why) < 0 ||
           sweep_find_roles(r.sweep, &view, &why) < 0;
}

static int tear_down(UNUSED void **state)
{
    record_deinit(&r);
    buf_deinit(&out);
    return 0;
}

/* Does the next trial as the lab would: a fault of 4 s in a phase of 10 s. NULL: there is none. */
static struct sweep_trial *try_next(uint64_t seed)
{
    struct sweep_trial *t = sweep_next(r.sweep);
    const size_t round = r.fault_count;
    struct record_fault f = { .phase = (unsigned)round,
                              .began = at(10 * round),
                              .ended = at(10 * round + 4) };
    const struct placed *victim = NULL;
    static struct scenario_fault fault;
    char line[SWEEP_LINE_MAX + 8];
    struct errmsg why;
    struct prng p;
    uint64_t peers;

    if (t == NULL)
        return NULL;
    (void)snprintf(line, sizeof(line), "%s for 1s", t->line);
    assert_int_equal(fault_read(&fault, line, &why), 0);
    prng_init(&p, seed);
    if (fault.kind == FAULT_KILL_TASK)
        assert_non_null(victim = aim_draw(&fault.aim, &view, &p));
    f.nodes = selector_resolve_both(&fault.nodes, &fault.from, &view, &p, &peers);
    f.hurts = t->fault >= SWEEP_FREEZE;
    sweep_cover(r.sweep, t, &view, f.nodes, victim, RECOVERY);
    t->first_round = record_fault(&r, &f);
    t->rounds_done = 1;
    t->is_checked = true;
    r.phases[r.phase_count++] =
        (struct record_phase){ .began = f.began, .recovered = at(10 * round + 9) };
    r.ended = at(10 * round + 10);
    return t;
}

static struct sweep_trial *try_until(const char *line)
{
    struct sweep_trial *t;

    do
        assert_non_null(t = try_next(1));
    while (strcmp(t->line, line) != 0);
    return t;
}

static struct sweep_cell cell(const char *title, enum sweep_fault fault)
{
    const struct sweep_role *role = r.sweep->roles;
    struct sweep_cell c;

    while (strcmp(role->title, title) != 0)
        assert_true(++role < r.sweep->roles + r.sweep->role_count);
    sweep_judge_cell(&r, role, fault, &c);
    return c;
}

static const char *written(int (*report)(const struct record *r, struct buf *out))
{
    buf_clear(&out);
    assert_int_equal(report(&r, &out), 0);
    assert_int_equal(buf_append_byte(&out, 0), 0);
    return (const char *)out.ptr;
}

TEST(test_the_roles_of_a_cluster)
{
    for (size_t i = 0; i < r.sweep->role_count; i++)
        buf_putf(&out, "%s, ", r.sweep->roles[i].title);
    assert_int_equal(buf_append_byte(&out, 0), 0);
    assert_string_equal((const char *)out.ptr,
                        "node of agent, primary of db, secondary of db, db.1, db.2, db.3, "
                        "holder of files, leader, all nodes of db, ");
}

TEST(test_too_many_roles_are_refused)
{
    static struct placed many[SWEEP_ROLES_MAX];
    struct errmsg why;

    for (unsigned i = 0; i < SWEEP_ROLES_MAX; i++)
        many[i] = (struct placed){ .name = "web", .slot = i + 1 };
    assert_int_equal(
        sweep_find_roles(r.sweep,
                         &(struct cluster_view){ .placed = many, .placed_count = SWEEP_ROLES_MAX },
                         &why),
        ERR_TOO_LARGE);
}

TEST(test_each_cell_gets_a_trial_that_has_hit_its_role)
{
    size_t filled;

    for (uint64_t seed = 0; try_next(seed) != NULL;)
        seed++;
    assert_int_equal(sweep_count_cells(r.sweep, &filled), 6 * 6 + 2 * 4 + 2);
    assert_int_equal(filled, 6 * 6 + 2 * 4 + 2);
    assert_int_equal(r.sweep->trial_count,
                     4 + 2 + 4 * 4 + 1); /* each task, service and node once */
    for (enum sweep_fault f = SWEEP_DRAIN; f < SWEEP_FAULTS; f++) {
        assert_int_equal(r.faults[cell("db.1", f).trial->first_round].nodes, 1);
        assert_int_equal(r.faults[cell("db.3", f).trial->first_round].nodes, 4);
        assert_ptr_equal(cell("leader", f).trial, cell("primary of db", f).trial);
        assert_ptr_not_equal(cell("secondary of db", f).trial, cell("primary of db", f).trial);
    }
    assert_string_equal(cell("db.3", SWEEP_FREEZE).trial->again, "freeze secondary of db");
    assert_int_equal(cell("leader", SWEEP_UPDATE).verdict, CELL_NONE);
    assert_int_equal(cell("primary of db", SWEEP_CUT).trial->patience, RECOVERY);
    assert_true(cell("holder of files", SWEEP_CUT).trial->patience < RECOVERY);
    assert_true(cell("holder of files", SWEEP_POWER).trial->rounds > 1);
    assert_true(cell("all nodes of db", SWEEP_POWER).trial->rounds > 1);
    judge_sweep(&r);
    assert_true(record_passed(&r));
}

TEST(test_a_cell_that_was_not_checked_has_not_passed)
{
    struct sweep_trial *missed = try_next(1), *unlisted = try_next(1);

    (void)snprintf(r.faults[missed->first_round].failure, sizeof(r.faults->failure),
                   "no replica runs");
    unlisted->is_checked = false;
    judge_sweep(&r);
    assert_false(record_passed(&r));
    assert_string_equal(cell("node of agent", SWEEP_KILL_TASK).note, "no replica runs");
    assert_int_equal(cell("db.2", SWEEP_KILL_TASK).verdict, CELL_UNCHECKED);
    assert_int_equal(cell("db.2", SWEEP_POWER).verdict, CELL_UNCHECKED);
    assert_null(strstr(written(report_text), " ok "));
    assert_null(strstr(written(report_html), ">ok<"));
    assert_null(strstr(written(report_junit), "<system-out>"));
    assert_null(strstr(written(report_json), "\"verdict\": \"passed\""));
}

TEST(test_a_failed_cell_has_its_figures_and_its_scenario)
{
    const size_t round = try_until("cut primary of db from others")->first_round;
    struct scenario *again = calloc(1, sizeof(*again));
    struct errmsg why;

    (void)try_next(1);
    /* Only the client beside the former primary is served during the fault. */
    for (size_t second = 10 * round; second < 10 * round + 9; second++)
        record_op(&r, &(struct record_op){ .called = at(second),
                                           .returned = at(second),
                                           .node = second < 10 * round + 3 });
    r.faults[round].lost = 7;
    record_finding(&r, RULE_DATA_LOST, r.ended, "7 <values>");
    record_blame(&r, r.faults[round].began);
    assert_int_equal(cell("db.2", SWEEP_CUT).verdict, CELL_FAILED);
    assert_int_equal(cell("db.2", SWEEP_CUT).outage, 3 * NS_PER_S);
    assert_int_equal(cell("db.3", SWEEP_CUT).verdict, CELL_PASSED);
    assert_non_null(strstr(written(report_text), "FAILED 7 lost"));
    assert_non_null(strstr(written(report_html), "7 &lt;values&gt;"));
    assert_non_null(
        strstr(written(report_junit), "failures=\"4\"")); /* three cells, and the rule */
    assert_non_null(strstr(written(report_junit), "# &lt;b&gt;\ndata db write"));
    buf_clear(&out);
    sweep_put_scenario(&r, cell("db.2", SWEEP_CUT).trial, &out);
    assert_non_null(again);
    assert_int_equal(scenario_parse(buf_slice(&out), again, &why), 0);
    assert_string_equal(again->faults[0].text, "cut primary of db from others for 7s");
    assert_int_equal(again->data_count, 1);
    free(again);
}

TEST(test_failures_of_different_trials_are_not_one_long_outage)
{
    for (size_t i = 0; i < 3; i++)
        (void)try_next(1);
    for (size_t second = 0; second < 30; second += 2) {
        record_op(&r, &(struct record_op){ .called = at(second),
                                           .returned = at(second + 1),
                                           .outcome = ANSWER_UNKNOWN });
        record_opinion(&r, &(struct record_opinion){ at(second), true, true });
    }
    judge_health(&r);
    assert_int_equal(r.finding_count, 0);
    r.phases[0].recovered = r.phases[1].recovered = 0;
    judge_health(&r);
    assert_int_equal(r.finding_count, 1);
}

TEST(test_each_cell_is_held_to_the_limits)
{
    static const unsigned unanswered[] = { 3, 0, 5, 1 }; /* seconds, in each trial */

    scenario.outage = 2 * NS_PER_S;
    for (size_t round = 0; round < ARRAY_LEN(unanswered); round++) {
        (void)try_next(1);
        for (size_t second = 0; second < 10; second++)
            record_op(&r, &(struct record_op){ .called = at(10 * round + second),
                                               .returned = at(10 * round + second),
                                               .outcome = second < unanswered[round] ? ANSWER_FAILED
                                                                                     : ANSWER_OK });
    }
    for (size_t pass = 0; pass < 2; pass++, scenario.lost = 0) {
        judge_requests(&r);
        for (size_t i = 0; i < ARRAY_LEN(unanswered); i++) {
            struct sweep_cell c;

            sweep_judge_trial(&r, &r.sweep->trials[i], &c);
            assert_int_equal(c.verdict,
                             unanswered[i] > (pass == 0 ? 2 : 0) ? CELL_FAILED : CELL_PASSED);
        }
    }
}

TEST(test_registers_that_were_not_judged_at_the_end_pass_no_cell)
{
    (void)try_next(1);
    scenario.probes[0].kind = PROBE_DATA_REGISTER;
    assert_int_equal(cell("node of agent", SWEEP_KILL_TASK).verdict, CELL_UNCHECKED);
    r.ended = 0; /* the sweep still runs, and tells of its progress */
    assert_int_equal(cell("node of agent", SWEEP_KILL_TASK).verdict, CELL_PASSED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_roles_of_a_cluster, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_too_many_roles_are_refused, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_each_cell_gets_a_trial_that_has_hit_its_role, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_cell_that_was_not_checked_has_not_passed, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_a_failed_cell_has_its_figures_and_its_scenario, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(test_failures_of_different_trials_are_not_one_long_outage,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_each_cell_is_held_to_the_limits, set_up, tear_down),
        cmocka_unit_test_setup_teardown(test_registers_that_were_not_judged_at_the_end_pass_no_cell,
                                        set_up, tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
