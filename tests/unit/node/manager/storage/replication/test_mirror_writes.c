/* Whether each write to a mirrored volume waits, and what a failover says of the writes that did not. */
#include <string.h>

#include "base/err.h"
#include "node/shared/object/mirror_writes.h"
#include "node/shared/object/operation.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_mirrors.h"

#define SPEC(mode)                                                                                 \
    "'Name':'c','TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':'volume','Source':'a','Target'" \
    ":'/a'},{'Type':'volume','Source':'c','Target':'/"                                             \
    "c','VolumeOptions':{'Labels':{'" LABEL_VOLUME_MIRROR "':'1G','" LABEL_VOLUME_MIRROR_WRITES    \
    "':'" mode "'}}}]}}"

#define DELAYED(name, labels)                                                                     \
    "'Name':'" name "','Labels':{" labels "},'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':" \
    "'volume','Source':'a','Target':'/a'}]}}"
#define DELAY(time) "'" LABEL_VOLUME_WRITE_DELAY "':'" time "'"

static int ask_for(enum write_mode mode)
{
    return ask("a", (struct mirror_request){ .writes = mode });
}

static void expect_operation(enum operation_kind kind, enum outcome_state state, const char *words)
{
    const struct volume *v = claim_of(&t.l.w, "a");
    struct operation op = { 0 };

    assert_int_equal(operation_init(&op, kind, "a", ""), 0);
    assert_int_equal(
        kind == OPERATION_MIRROR ? operation_of_mirror(&op, v) : operation_of_move(&op, v), 0);
    assert_int_equal(op.state, state);
    assert_non_null(strstr(str_or(op.message, str_or_empty(op.phase)), words));
    fields_deinit(&operation_type, &op);
}

TEST(test_a_request_is_done_when_the_holder_has_followed_it_and_stops_no_task)
{
    struct id task;

    begin(2);
    task = db_task();
    for (enum write_mode mode = WRITES_SYNC; mode >= WRITES_ASYNC; mode--) {
        assert_int_equal(ask_for(mode), 0);
        expect_operation(OPERATION_MIRROR, OUTCOME_IN_PROGRESS, "mounting");
        run(2);
        expect_operation(OPERATION_MIRROR, OUTCOME_DONE, "in sync");
        assert_int_equal(ask_for(WRITES_UNCHANGED), 0);
        assert_int_equal(mirror_of("a")->syncs_writes, mode == WRITES_SYNC);
    }
    assert_true(db_still_runs(task));
}

TEST(test_a_label_sets_only_its_own_volume_and_no_command_overrides_it)
{
    struct id id;

    begin(2);
    assert_int_equal(create_from(&t.l.w, SPEC("always"), &id), ERR_INVALID);
    assert_int_equal(create_from(&t.l.w, SPEC("sync"), &id), 0);
    run(2);
    assert_true(mirror_of("c")->syncs_writes);
    assert_false(mirror_of("a")->syncs_writes);
    assert_int_equal(ask("c", (struct mirror_request){ .writes = WRITES_ASYNC }), ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, LABEL_VOLUME_MIRROR_WRITES));
    assert_int_equal(update_from(&t.l.w, &id, SPEC("async")), 0);
    run(2);
    assert_false(mirror_of("c")->syncs_writes);
}

static void note_delay(void *out, UNUSED const struct id *node, const struct copy_command *command)
{
    if (command->mirror != NULL)
        *(uint32_t *)out += command->mirror->write_delay_s;
}

static uint32_t commanded_delay(void)
{
    uint32_t delay_s = 0;

    run(2);
    volume_each_command(claim_of(&t.l.w, "a"), note_delay, &delay_s);
    return delay_s;
}

static bool has_problem(const char *text)
{
    return strstr(str_or_empty(claim_of(&t.l.w, "a")->protection.problem), text) != NULL;
}

TEST(test_the_shortest_write_delay_of_the_labels_reaches_the_holder_and_ends_with_them)
{
    struct id task, x, y;

    begin(2);
    task = db_task();
    assert_int_equal(create_from(&t.l.w, DELAYED("x", DELAY("999ms")), &x), ERR_INVALID);
    assert_int_equal(create_from(&t.l.w, DELAYED("x", DELAY("61s")), &x), ERR_INVALID);
    assert_int_equal(create_from(&t.l.w, DELAYED("x", DELAY("1m")), &x), 0);
    assert_int_equal(commanded_delay(), 60);
    assert_int_equal(create_from(&t.l.w, DELAYED("y", DELAY("10.9s")), &y), 0);
    assert_int_equal(commanded_delay(), 10);
    assert_int_equal(update_from(&t.l.w, &y, "'Labels':null"), 0);
    assert_int_equal(commanded_delay(), 60);
    assert_int_equal(update_from(&t.l.w, &x, "'Labels':null"), 0);
    assert_int_equal(commanded_delay(), 0);
    assert_true(db_still_runs(task));
}

TEST(test_a_write_delay_that_cannot_apply_is_explained)
{
    struct id id;

    begin_plain();
    assert_int_equal(create_from(&t.l.w, DELAYED("x", DELAY("30s")), &id), 0);
    run(2);
    assert_true(has_problem("only a mirrored volume has a write delay"));
}

TEST(test_a_failover_says_what_may_be_missing)
{
    static const struct {
        enum write_mode mode;
        uint32_t lag_s;
        const char *words;
    } rows[] = {
        { WRITES_ASYNC, 1, "; unsynced writes of the last 1 s may be missing" },
        { WRITES_ASYNC, 8, "; unsynced writes of the last 8 s may be missing" },
        { WRITES_ASYNC, 0, "; all unsynced writes may be missing" },
        { WRITES_SYNC, 1, "; unsynced changes through mmap of the last 1 s may be missing" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (i > 0)
            end(NULL);
        begin(2);
        t.says[t.holder].lag_s = rows[i].lag_s;
        assert_int_equal(ask_for(rows[i].mode), 0);
        run(2);
        set_down(&t.l, t.holder, true);
        assert_held_by(t.mirror);
        expect_operation(OPERATION_FAILOVER, OUTCOME_DONE, rows[i].words);
        assert_int_equal(mirror_of("a")->of_holder.syncs_writes, rows[i].mode == WRITES_SYNC);
    }
}

TEST(test_nothing_is_missing_after_a_shutdown_that_has_unmounted)
{
    struct node_description leaving;

    begin(2);
    leaving = description_of(t.holder);
    leaving.is_departing = true;
    describe_as(t.holder, &leaving);
    t.is_unmounted[0] = t.is_unmounted[1] = true;
    assert_held_by(t.mirror);
    expect_operation(OPERATION_FAILOVER, OUTCOME_DONE, "handed over");
}

TEST(test_a_mirror_that_is_behind_risks_as_much_as_one_in_doubt)
{
    const struct errmsg behind =
        mirror_writes_at_risk(&(struct volume_mirror){ .set.is_in_sync = false });
    const struct errmsg in_sync =
        mirror_writes_at_risk(&(struct volume_mirror){ .set.is_in_sync = true });
    const struct errmsg in_doubt = mirror_writes_at_risk(
        &(struct volume_mirror){ .set.is_in_sync = true, .of_holder.is_in_doubt = true });

    assert_string_equal(behind.text, in_doubt.text);
    assert_string_not_equal(behind.text, in_sync.text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(
            test_a_request_is_done_when_the_holder_has_followed_it_and_stops_no_task, end),
        cmocka_unit_test_teardown(test_a_label_sets_only_its_own_volume_and_no_command_overrides_it,
                                  end),
        cmocka_unit_test_teardown(
            test_the_shortest_write_delay_of_the_labels_reaches_the_holder_and_ends_with_them, end),
        cmocka_unit_test_teardown(test_a_write_delay_that_cannot_apply_is_explained, end),
        cmocka_unit_test_teardown(test_a_failover_says_what_may_be_missing, end),
        cmocka_unit_test_teardown(test_nothing_is_missing_after_a_shutdown_that_has_unmounted, end),
        cmocka_unit_test(test_a_mirror_that_is_behind_risks_as_much_as_one_in_doubt),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
