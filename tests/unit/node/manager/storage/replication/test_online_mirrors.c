/* How the managers convert a volume, grow it and check its file system, and which requests they refuse. */
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/claims/claims.h"
#include "node/shared/object/operation.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_mirrors.h"

static void begin_current(void)
{
    begin_plain();
    make_all_managers();
    for (size_t i = 0; i < NODES; i++)
        t.says[i].protocol = 2;
    mirror_volumes(2);
}

static void expect_operation(const char *instance, enum outcome_state state, const char *words)
{
    struct operation op = { 0 };

    assert_int_equal(operation_init(&op, OPERATION_MIRROR, "a", instance), 0);
    assert_int_equal(operation_of_mirror(&op, claim_of(&t.l.w, "a")), 0);
    assert_int_equal(op.state, state);
    assert_non_null(strstr(str_or(op.message, str_or_empty(op.phase)), words));
    fields_deinit(&operation_type, &op);
}

static void grow(void)
{
    assert_int_equal(ask("a", (struct mirror_request){ .size = 128 * MIB }), 0);
}

/* --- Converting */

TEST(test_the_task_runs_until_most_files_are_in_the_image)
{
    struct id task;

    begin_plain();
    task = db_task();
    t.is_silent[t.holder] = true;
    assert_int_equal(ask("a", (struct mirror_request){ .size = 64 * MIB }), 0);
    run(20);
    assert_true(db_still_runs(task));
    expect_operation("", OUTCOME_IN_PROGRESS, "copying");
    t.is_silent[t.holder] = false;
    run(10);
    assert_false(db_still_runs(task));
    expect_operation("", OUTCOME_DONE, "in sync");
}

TEST(test_a_conversion_that_the_holder_refuses_stops_no_task)
{
    struct id task;

    begin_plain();
    task = db_task();
    t.errors[t.holder] = "its files do not fit";
    assert_int_equal(ask("a", (struct mirror_request){ .size = 64 * MIB }), 0);
    run(10);
    assert_true(db_still_runs(task));
    expect_operation("", OUTCOME_FAILED, "do not fit");
}

/* --- Growing */

TEST(test_a_volume_grows_without_a_stop_and_stays_protected)
{
    struct id task;

    begin_current();
    task = db_task();
    grow();
    for (int i = 0; i < 10; i++) {
        run(1);
        assert_true(is_protected() && db_still_runs(task));
    }
    assert_int_equal(mirror_of("a")->set.size, 128 * MIB);
    expect_operation("", OUTCOME_DONE, "in sync");
}

TEST(test_the_file_system_grows_only_after_the_mirror_knows_the_size)
{
    begin_current();
    grow();
    run(1);
    assert_int_equal(mirror_of("a")->set.size, 128 * MIB);
    t.is_silent[t.mirror] = true;
    run(5);
    assert_int_equal(mirror_of("a")->growth, GROWTH_ANNOUNCED);
    expect_operation("", OUTCOME_IN_PROGRESS, "growing");
    t.is_silent[t.mirror] = false;
    run(5);
    assert_int_equal(mirror_of("a")->growth, GROWTH_NONE);
}

TEST(test_a_holder_that_cannot_grow_a_mount_restarts_the_task_but_stays_protected)
{
    struct id task;

    begin_current();
    task = db_task();
    t.says[t.holder].cannot_grow_mounted = true;
    grow();
    for (int i = 0; i < 20 && mirror_of("a")->phase != MIRROR_UNMOUNTING; i++)
        run(1);
    assert_false(db_still_runs(task));
    t.says[t.holder].cannot_grow_mounted = false;
    for (int i = 0; i < 10; i++) {
        assert_true(is_protected());
        run(1);
    }
    assert_true(db_still_runs(db_task()));
    expect_operation("", OUTCOME_DONE, "in sync");
}

TEST(test_growth_with_an_older_process_begins_an_epoch)
{
    uint64_t epoch;

    begin_current();
    set_role(t.mirror, ROLE_WORKER);
    t.says[t.holder].protocol = 0;
    run(1);
    epoch = mirror_of("a")->set.epoch;
    grow();
    run(10);
    assert_int_equal(mirror_of("a")->set.epoch, epoch + 1);
    assert_int_equal(mirror_of("a")->set.size, 128 * MIB);
}

TEST(test_growth_waits_for_each_node_that_is_up)
{
    begin_current();
    t.is_silent[t.mirror] = t.is_cut[0] = true;
    grow();
    run(5);
    assert_int_equal(mirror_of("a")->set.size, 64 * MIB);
    t.says[t.holder].room = 64 * MIB;
    run(1);
    set_down(&t.l, t.mirror, true);
    run(5);
    assert_int_equal(mirror_of("a")->set.size, 64 * MIB);
    t.says[t.holder].room = 0;
    run(5);
    assert_int_equal(mirror_of("a")->set.size, 128 * MIB);
    assert_int_equal(mirror_of("a")->growth, GROWTH_NONE);
}

TEST(test_a_refused_growth_forgets_the_space_that_a_node_had_allocated)
{
    for (size_t i = 0; i < 2; i++) {
        size_t refusing;

        if (i > 0)
            end(NULL);
        begin_current();
        refusing = i == 0 ? t.mirror : t.holder;
        t.is_silent[refusing] = true;
        grow();
        run(2);
        t.is_silent[refusing] = false;
        t.is_silent[t.holder + t.mirror - refusing] = true;
        t.says[refusing].room = 64 * MIB;
        t.errors[refusing] = "no space";
        run(2);
        expect_operation("", OUTCOME_FAILED, "no space");
        t.says[refusing].room = 0;
        t.errors[refusing] = NULL;
        run(1);
        grow();
        run(5);
        assert_int_equal(mirror_of("a")->set.size, 64 * MIB);
    }
}

TEST(test_a_volume_is_nearly_full_by_its_holders_count)
{
    static const struct {
        uint32_t reported, stored;
        bool is_full;
    } rows[] = {
        { 75, 75, false }, { 77, 75, false }, { 78, 78, true }, { 76, 78, true }, { 10, 10, false }
    };

    begin_current();
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        t.says[t.holder].used_percent = rows[i].reported;
        run(1);
        assert_int_equal(mirror_of("a")->used_percent, rows[i].stored);
        assert_int_equal(doctor_says("volume a has used"), rows[i].is_full);
    }
}

/* --- The file system */

static void note_fsck(void *out, const struct id *node, const struct copy_command *command)
{
    if (command->mirror != NULL && id_equal(node, &t.l.w.nodes[t.holder]))
        *(bool *)out = command->mirror->fsck != 0 && command->mirror->is_fsck_forced;
}

TEST(test_a_check_stops_the_task_and_tells_its_outcome)
{
    static const struct {
        enum fsck_outcome finds;
        bool is_forced;
        enum outcome_state state;
        const char *words;
    } rows[] = {
        { FSCK_CLEAN, false, OUTCOME_DONE, "has no errors" },
        { FSCK_REPAIRED, true, OUTCOME_DONE, "is repaired" },
        { FSCK_DAMAGED, false, OUTCOME_FAILED, "fsck --force a" },
        { FSCK_FAILED, false, OUTCOME_FAILED, "e2fsck" },
    };

    begin_current();
    expect_operation("fsck", OUTCOME_UNKNOWN, "no record");
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct id task = db_task();
        bool is_forced = !rows[i].is_forced;

        t.finds = FSCK_NONE;
        assert_int_equal(
            ask("a", (struct mirror_request){ .runs_fsck = true, .is_forced = rows[i].is_forced }),
            0);
        expect_operation("fsck", OUTCOME_IN_PROGRESS, "stopping");
        run(10);
        assert_false(db_still_runs(task));
        expect_operation("fsck", OUTCOME_IN_PROGRESS, "checking");
        volume_each_command(claim_of(&t.l.w, "a"), note_fsck, &is_forced);
        assert_int_equal(is_forced, rows[i].is_forced);
        t.finds = rows[i].finds;
        run(10);
        expect_operation("fsck", rows[i].state, rows[i].words);
        assert_true(db_still_runs(db_task()) && is_protected());
        assert_false(doctor_says("file system"));
    }
}

TEST(test_a_repair_that_nobody_asked_for_is_a_finding_until_a_user_checks)
{
    static const struct mirror_request checks[] = { { .verifies = true }, { .runs_fsck = true } };

    begin_current();
    t.says[t.holder].fsck = (struct fsck_result){ 1, FSCK_FAILED };
    run(1);
    assert_int_equal(mirror_of("a")->fsck.outcome, FSCK_NONE);
    t.says[t.holder].fsck = (struct fsck_result){ 2, FSCK_CLEAN };
    run(1);
    t.finds = FSCK_CLEAN;
    for (size_t i = 0; i < ARRAY_LEN(checks); i++) {
        assert_false(doctor_says("file system of volume a"));
        t.says[t.holder].fsck = (struct fsck_result){ 3 + i, FSCK_REPAIRED };
        run(2);
        assert_true(doctor_says("the file system of volume a had errors"));
        if (checks[i].runs_fsck)
            t.says[t.holder].fsck.outcome = FSCK_NONE;
        assert_int_equal(ask("a", checks[i]), 0);
        run(10);
    }
    assert_false(doctor_says("file system of volume a"));
}

TEST(test_a_holder_that_cannot_mount_fails_over_but_not_back_and_forth)
{
    begin_current();
    t.is_unmounted[0] = t.is_unmounted[1] = true;
    t.says[t.holder].cannot_mount = true;
    assert_held_by(t.mirror);
    t.says[t.holder].cannot_mount = false;
    t.says[t.mirror].cannot_mount = true;
    assert_held_by(t.mirror);
    t.says[t.mirror].cannot_mount = t.is_unmounted[0] = t.is_unmounted[1] = false;
    run(2);
    t.says[t.mirror].cannot_mount = t.is_unmounted[0] = t.is_unmounted[1] = true;
    assert_held_by(t.holder);
}

/* --- Requests */

static void keep_all(void)
{
}

static void make_plain(void)
{
    assert_int_equal(ask("a", (struct mirror_request){ .is_off = true }), 0);
    run(10);
    assert_null(mirror_of("a"));
}

static void begin_to_make_plain(void)
{
    assert_int_equal(ask("a", (struct mirror_request){ .is_off = true }), 0);
}

static void begin_move(void)
{
    assert_int_equal(request(&t.l, REQUEST_MOVE, "a", t.mirror), 0);
}

static void lose_holder_and_mirror(void)
{
    set_down(&t.l, t.mirror, true);
    set_down(&t.l, t.holder, true);
}

static void demand_two(void)
{
    assert_int_equal(ask("a", (struct mirror_request){ .min_copies = 2 }), 0);
    run(1);
}

static void cut_mirror(void)
{
    t.is_cut[0] = true;
    run(2);
}

static void demand_two_of_one(void)
{
    demand_two();
    cut_mirror();
}

static void doubt(void)
{
    struct volume v = *claim_of(&t.l.w, "a"); /* borrows */
    struct volume_mirror doubted = *v.mirror;

    v.mirror = &doubted;
    mirror_doubt(&doubted);
    store_as(OBJECT_VOLUME, volume_object(&v));
}

static void lose_image(void)
{
    cut_mirror();
    t.says[t.holder].is_lost = true;
    run(1);
}

static void break_holder(void)
{
    t.errors[t.holder] = "fault";
    run(1);
}

static void use_old_holder_process(void)
{
    t.says[t.holder].protocol = 0;
    run(1);
}

TEST(test_each_request_is_refused_for_its_reason)
{
    static const struct {
        void (*change)(void);
        struct mirror_request request;
        int rc;
        const char *words;
    } rows[] = {
        { keep_all, { .size = 64 * MIB }, 0, "" },
        { keep_all, { .size = 62 * MIB + 1 }, 0, "" },
        { keep_all, { .size = 62 * MIB }, ERR_INVALID, "cannot shrink" },
        { keep_all, { .size = MIRROR_SIZE_MAX }, 0, "" },
        { keep_all, { .size = MIRROR_SIZE_MAX + 1 }, ERR_INVALID, "between 32M and 8T" },
        { make_plain, { .size = MIRROR_SIZE_MIN }, 0, "" },
        { make_plain, { .size = MIRROR_SIZE_MIN - 1 }, ERR_INVALID, "between 32M and 8T" },
        { make_plain, { 0 }, ERR_INVALID, "give --size" },
        { make_plain, { .is_off = true }, 0, "" },
        { begin_move, { .size = GIB }, ERR_CONFLICT, "being moved" },
        { begin_to_make_plain, { .size = GIB }, ERR_CONFLICT, "converted to an unmirrored volume" },
        { lose_holder_and_mirror, { .size = GIB }, ERR_CONFLICT, "down or stopping" },
        { lose_image, { .size = GIB }, ERR_CONFLICT, "it is missing" },
        { doubt, { .size = GIB }, ERR_CONFLICT, "which copy is newer" },
        { doubt, { .is_off = true }, ERR_CONFLICT, "which copy is newer" },
        { demand_two, { .is_off = true }, 0, "" },
        { cut_mirror, { .is_off = true }, 0, "" },
        { demand_two_of_one, { .is_off = true }, ERR_CONFLICT, "--min-copies 1" },
        { break_holder, { .size = GIB }, 0, "" },
        { make_plain, { .verifies = true }, ERR_CONFLICT, "not mirrored" },
        { use_old_holder_process,
          { .verifies = true },
          ERR_CONFLICT,
          "its holder has not reported" },
        { keep_all, { .is_forced = true }, ERR_INVALID, "Force needs Fsck" },
        { keep_all, { .runs_fsck = true, .verifies = true }, ERR_INVALID, "two requests" },
        { keep_all, { .runs_fsck = true, .size = GIB }, ERR_INVALID, "two requests" },
        { make_plain, { .runs_fsck = true }, ERR_CONFLICT, "not mirrored" },
        { begin_move, { .runs_fsck = true }, ERR_CONFLICT, "being moved" },
        { demand_two, { .runs_fsck = true }, 0, "" },
        { cut_mirror, { .runs_fsck = true }, 0, "" },
        { demand_two_of_one, { .runs_fsck = true }, ERR_CONFLICT, "--min-copies 1" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (i > 0)
            end(NULL);
        begin_current();
        rows[i].change();
        if (ask("a", rows[i].request) != rows[i].rc ||
            strstr(world_error.text, rows[i].words) == NULL)
            fail_msg("row %zu: %s", i, world_error.text);
    }
}

TEST(test_a_request_that_names_a_node_is_refused_where_the_mirror_cannot_go)
{
    begin_current();
    assert_int_equal(ask("a", (struct mirror_request){ .node = t.l.w.nodes[t.holder].text }),
                     ERR_INVALID);
    set_node(&t.l.w, t.third, AVAILABILITY_PAUSE);
    assert_int_equal(ask("a", (struct mirror_request){ .node = t.l.w.nodes[t.third].text }),
                     ERR_CONFLICT);
    set_node(&t.l.w, t.third, AVAILABILITY_ACTIVE);
    break_holder();
    assert_int_equal(ask("a", (struct mirror_request){ .node = t.l.w.nodes[t.third].text }),
                     ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "its holder has a fault"));
}

TEST(test_only_a_change_of_the_least_copies_raises_the_version)
{
    static const struct {
        uint32_t min_copies;
        bool needs_both;
        uint64_t raise;
    } rows[] = { { 1, false, 0 }, { 2, true, 1 }, { 2, true, 0 }, { 0, true, 0 }, { 1, false, 1 } };

    begin_current();
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const uint64_t version = mirror_of("a")->set.version;

        assert_int_equal(ask("a", (struct mirror_request){ .min_copies = rows[i].min_copies }), 0);
        assert_int_equal(mirror_of("a")->set.needs_both, rows[i].needs_both);
        assert_int_equal(mirror_of("a")->set.version, version + rows[i].raise);
    }
}

static void expect_remount(void)
{
    assert_true(volume_has_old_mount(claim_of(&t.l.w, "a")));
    assert_true(doctor_says("keeps the cluster's version from rising"));
    assert_int_equal(ask("a", (struct mirror_request){ .runs_fsck = true }), 0);
    run(5);
    assert_false(mirror_of("a")->is_mounted);
    /* The daemon replaces a process that has no mount. */
    t.says[t.holder].protocol = 5;
    t.says[t.holder].spare.is_supported = true;
    t.finds = FSCK_CLEAN;
    run(10);
    assert_true(mirror_of("a")->is_mounted);
    assert_false(volume_has_old_mount(claim_of(&t.l.w, "a")));
    assert_false(doctor_says("keeps the cluster's version from rising"));
}

TEST(test_a_check_remounts_an_old_mount_that_has_no_other_node)
{
    begin(2);
    assert_int_equal(t.holder, 0);
    remove_node(t.third);
    remove_node(t.mirror);
    run(10);
    expect_remount();
}

TEST(test_a_check_remounts_an_old_mount_whose_writes_wait_for_a_mirror)
{
    begin_current();
    demand_two_of_one();
    assert_int_equal(ask("a", (struct mirror_request){ .min_copies = 1 }), 0);
    expect_remount();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_the_task_runs_until_most_files_are_in_the_image, end),
        cmocka_unit_test_teardown(test_a_conversion_that_the_holder_refuses_stops_no_task, end),
        cmocka_unit_test_teardown(test_a_volume_grows_without_a_stop_and_stays_protected, end),
        cmocka_unit_test_teardown(test_the_file_system_grows_only_after_the_mirror_knows_the_size,
                                  end),
        cmocka_unit_test_teardown(
            test_a_holder_that_cannot_grow_a_mount_restarts_the_task_but_stays_protected, end),
        cmocka_unit_test_teardown(test_growth_with_an_older_process_begins_an_epoch, end),
        cmocka_unit_test_teardown(test_growth_waits_for_each_node_that_is_up, end),
        cmocka_unit_test_teardown(test_a_refused_growth_forgets_the_space_that_a_node_had_allocated,
                                  end),
        cmocka_unit_test_teardown(test_a_volume_is_nearly_full_by_its_holders_count, end),
        cmocka_unit_test_teardown(test_a_check_stops_the_task_and_tells_its_outcome, end),
        cmocka_unit_test_teardown(
            test_a_repair_that_nobody_asked_for_is_a_finding_until_a_user_checks, end),
        cmocka_unit_test_teardown(test_a_holder_that_cannot_mount_fails_over_but_not_back_and_forth,
                                  end),
        cmocka_unit_test_teardown(test_each_request_is_refused_for_its_reason, end),
        cmocka_unit_test_teardown(
            test_a_request_that_names_a_node_is_refused_where_the_mirror_cannot_go, end),
        cmocka_unit_test_teardown(test_only_a_change_of_the_least_copies_raises_the_version, end),
        cmocka_unit_test_teardown(test_a_check_remounts_an_old_mount_that_has_no_other_node, end),
        cmocka_unit_test_teardown(test_a_check_remounts_an_old_mount_whose_writes_wait_for_a_mirror,
                                  end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
