/* What the daemon does next with the file system of a mirrored copy. */
#include "mirror/protocol/mounting.h"
#include "tests/support/unit.h"

#define SERVES   .is_serving = true
#define ATTACHED SERVES, .is_attached = true

enum { MIRROR, HOLDER, MOUNTED };

static enum mount_action decide(const struct mounting *m, const struct mirror_command *command,
                                struct mirror_status status, int role)
{
    mounting_describe(m, command, role == MOUNTED, &status);
    return mounting_decide(m, command, &status, role != MIRROR, role == MOUNTED);
}

TEST(test_each_state_has_its_action)
{
    static const struct {
        const char *rule;
        int role;
        enum mount_action action;
        struct mirror_status status;
        struct mirror_command command;
        struct mounting m;
    } rows[] = {
#define ROW(text, as, then, ...) { .rule = text, .role = as, .action = then, __VA_ARGS__ }
        ROW("a holder that serves mounts", HOLDER, ACTION_MOUNT, .status = { SERVES }),
        ROW("but not before", HOLDER, ACTION_NONE, .status = { .is_serving = false }),
        ROW("nor a removed volume", HOLDER, ACTION_NONE, .status = { SERVES, .is_removed = true }),
        ROW("nor for outdated managers", HOLDER, ACTION_NONE,
            .status = { SERVES, .set.version = 2 }),
        ROW("nor against the command", HOLDER, ACTION_NONE, .status = { SERVES },
            .command.unmounts = true),
        ROW("nor beside a hidden mount", HOLDER, ACTION_DETACH, .status = { ATTACHED }),
        ROW("a mirror gives up the name", MIRROR, ACTION_LEAVE_NAME,
            .status = { .is_serving = false }),
        ROW("a mount stays", MOUNTED, ACTION_NONE, .status = { ATTACHED }),
        ROW("until the command ends it", MOUNTED, ACTION_UNMOUNT, .status = { ATTACHED },
            .command.unmounts = true),
        ROW("a dead mount goes", MOUNTED, ACTION_KILL_AND_UNMOUNT,
            .status = { SERVES, .set.version = 2 }),
        ROW("and one with errors", MOUNTED, ACTION_KILL_AND_UNMOUNT, .status = { ATTACHED },
            .m.has_errors = true),
        ROW("which is then checked", HOLDER, ACTION_FSCK, .status = { SERVES },
            .m.has_errors = true),
        ROW("but only once", HOLDER, ACTION_NONE, .status = { SERVES },
            .m = { .has_errors = true, .fsck = { 1, FSCK_DAMAGED } }),
        ROW("unless a user asks", HOLDER, ACTION_FSCK, .status = { SERVES },
            .command = { .fsck = 2, .unmounts = true }, .m.fsck = { 1, FSCK_DAMAGED }),
        ROW("who may force it", HOLDER, ACTION_FSCK_FORCED, .status = { SERVES },
            .command = { .fsck = 2, .is_fsck_forced = true }),
        ROW("a request counts once", HOLDER, ACTION_NONE, .status = { SERVES },
            .command = { .fsck = 2, .unmounts = true }, .m.fsck = { 2, FSCK_CLEAN }),
        ROW("an earlier check is no request", HOLDER, ACTION_MOUNT, .status = { SERVES },
            .m.fsck = { 2, FSCK_CLEAN }),
        ROW("nothing is mounted once a rewind has its undo point", HOLDER, ACTION_NONE,
            .status = { SERVES }, .command = { .points.step = REWIND_MARKING, .fsck = 2 }),
        ROW("a rewind writes, also over damage", HOLDER, ACTION_REWIND, .status = { SERVES },
            .command.points.step = REWIND_WRITING, .m.fsck = { 1, FSCK_DAMAGED }),
        ROW("once", HOLDER, ACTION_NONE, .status = { SERVES },
            .command.points.step = REWIND_WRITING, .m.rewind_outcome = REWIND_WRITTEN),
        ROW("for each target", HOLDER, ACTION_REWIND, .status = { SERVES },
            .command.points = { .step = REWIND_WRITING, .target = 2 },
            .m.rewind_outcome = REWIND_WRITTEN),
        ROW("writes begin to wait", MOUNTED, ACTION_REMOUNT, .status = { ATTACHED },
            .command.syncs_writes = true),
        ROW("and cease to", MOUNTED, ACTION_REMOUNT, .status = { ATTACHED, .syncs_writes = true }),
        ROW("or wait already", MOUNTED, ACTION_NONE, .status = { ATTACHED, .syncs_writes = true },
            .command.syncs_writes = true),
        ROW("a mount grows", MOUNTED, ACTION_GROW, .status = { ATTACHED },
            .command = { .grows = true, .set.size = 2 }, .m.grown_to = 1),
        ROW("only on command", MOUNTED, ACTION_NONE, .status = { ATTACHED }, .command.set.size = 2),
        ROW("only once", MOUNTED, ACTION_NONE, .status = { ATTACHED },
            .command = { .grows = true, .set.size = 2 }, .m.grown_to = 2),
        ROW("and not after a failure", MOUNTED, ACTION_NONE, .status = { ATTACHED },
            .command = { .grows = true, .set.size = 2 }, .m.cannot_grow = true),
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if (decide(&rows[i].m, &rows[i].command, rows[i].status, rows[i].role) != rows[i].action)
            fail_msg("%s", rows[i].rule);
}

struct step {
    enum mount_action action; /* that is expected */
    enum fsck_outcome outcome;
    bool cannot_mount; /* afterwards */
};

static struct mirror_status take_step(struct mounting *m, const struct mirror_command *command,
                                      int role, struct step step)
{
    struct mirror_status s = { SERVES, .is_attached = role == MOUNTED };

    assert_int_equal(decide(m, command, s, role), step.action);
    mounting_begin(m, step.action, command, 77);
    mounting_end(m, step.outcome);
    mounting_describe(m, command, role == MOUNTED, &s);
    assert_int_equal(s.cannot_mount, step.cannot_mount);
    return s;
}

TEST(test_a_failed_mount_leads_to_one_check_and_then_to_a_failover)
{
    static const struct step steps[] = {
        { ACTION_MOUNT, FSCK_FAILED, false }, { ACTION_FSCK_IF_FLAGGED, FSCK_CLEAN, false },
        { ACTION_MOUNT, FSCK_FAILED, true },  { ACTION_MOUNT, FSCK_CLEAN, false },
        { ACTION_MOUNT, FSCK_FAILED, false }, { ACTION_FSCK_IF_FLAGGED, FSCK_FAILED, true },
    };
    struct mounting m = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(steps); i++)
        (void)take_step(&m, &(struct mirror_command){ 0 }, HOLDER, steps[i]);
    assert_int_equal(m.fsck.number, 77); /* a check that nobody asked for is named by its time */
}

TEST(test_a_mount_or_check_counts_as_attached_from_its_start)
{
    static const enum mount_action actions[] = { ACTION_MOUNT, ACTION_FSCK_IF_FLAGGED, ACTION_FSCK,
                                                 ACTION_FSCK_FORCED };
    const struct mirror_command command = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(actions); i++) {
        struct mirror_status during = { SERVES }, after = { SERVES };
        struct mounting m = { 0 };

        mounting_begin(&m, actions[i], &command, 1);
        mounting_describe(&m, &command, /*has_mount=*/true, &during);
        assert_true(during.is_attached && !during.is_mounted);
        mounting_end(&m, FSCK_FAILED);
        mounting_describe(&m, &command, /*has_mount=*/false, &after);
        assert_false(after.is_attached);
    }
}

TEST(test_errors_stay_until_a_check_has_repaired_them)
{
    const struct mirror_command none = { 0 }, forced = { .fsck = 5, .is_fsck_forced = true };
    struct mounting m = { .has_errors = true };

    (void)take_step(&m, &none, HOLDER, (struct step){ ACTION_FSCK, FSCK_FAILED, false });
    assert_int_equal(
        take_step(&m, &none, HOLDER, (struct step){ ACTION_FSCK, FSCK_DAMAGED, true }).fsck.number,
        77);
    assert_true(m.has_errors);
    assert_int_equal(
        take_step(&m, &forced, HOLDER, (struct step){ ACTION_FSCK_FORCED, FSCK_REPAIRED, false })
            .fsck.number,
        5);
    (void)take_step(&m, &none, HOLDER, (struct step){ ACTION_MOUNT, FSCK_CLEAN, false });
}

TEST(test_an_error_of_the_kernel_is_reported_even_if_the_check_finds_nothing)
{
    const struct step finds_nothing = { ACTION_FSCK, FSCK_CLEAN, false };
    struct mounting m = { .has_errors = true };

    assert_int_equal(
        take_step(&m, &(struct mirror_command){ 0 }, HOLDER, finds_nothing).fsck.outcome,
        FSCK_REPAIRED);
    assert_int_equal(
        take_step(&m, &(struct mirror_command){ .fsck = 5 }, HOLDER, finds_nothing).fsck.outcome,
        FSCK_CLEAN);
}

TEST(test_a_copy_that_becomes_the_mirror_forgets_its_errors)
{
    struct mounting m = { .has_errors = true, .failures = 2, .fsck = { 1, FSCK_DAMAGED } };

    (void)take_step(&m, &(struct mirror_command){ 0 }, MIRROR,
                    (struct step){ ACTION_LEAVE_NAME, FSCK_CLEAN, false });
    (void)take_step(&m, &(struct mirror_command){ 0 }, HOLDER,
                    (struct step){ ACTION_MOUNT, FSCK_CLEAN, false });
}

TEST(test_a_mount_that_is_still_growing_asks_for_no_other)
{
    const struct mirror_command grows = { .grows = true, .set.size = 2 };
    struct mounting m = { .cannot_grow = true };
    struct mirror_status s = { .is_attached = true };

    mounting_begin(&m, ACTION_MOUNT, &grows, 0);
    mounting_describe(&m, &grows, /*has_mount=*/true, &s);
    assert_true(s.is_mounted && !s.cannot_grow_mounted);
}

TEST(test_a_mount_does_the_growth_that_has_failed)
{
    struct mirror_command grows = { .grows = true, .set.size = 2 };
    struct mounting m = { 0 };
    struct mirror_status s =
        take_step(&m, &grows, MOUNTED, (struct step){ ACTION_GROW, FSCK_FAILED, false });

    assert_true(s.cannot_grow_mounted && !s.has_grown);
    assert_false(
        take_step(&m, &grows, HOLDER, (struct step){ ACTION_MOUNT, FSCK_FAILED, false }).has_grown);
    (void)take_step(&m, &grows, HOLDER, (struct step){ ACTION_FSCK_IF_FLAGGED, FSCK_CLEAN, false });
    s = take_step(&m, &grows, HOLDER, (struct step){ ACTION_MOUNT, FSCK_CLEAN, false });
    assert_true(!s.cannot_grow_mounted && s.has_grown);
    grows.set.size++;
    assert_true(
        take_step(&m, &grows, MOUNTED, (struct step){ ACTION_GROW, FSCK_CLEAN, false }).has_grown);
}

TEST(test_the_lag_rises_at_once_and_falls_after_a_while)
{
    static const struct {
        uint64_t now_ms, flushed_until_ms;
        uint32_t lag_s;
    } rows[] = { { 1000, 1000, 1 },   { 2000, 1000, 1 },   { 2001, 1000, 2 },  { 6000, 1000, 8 },
                 { 35999, 35900, 8 }, { 36000, 35900, 1 }, { 37000, 37001, 1 } };
    struct mirror_status s = { ATTACHED };
    struct mounting m = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        mounting_note_write_back(&m, 1, rows[i].flushed_until_ms * NS_PER_MS,
                                 rows[i].now_ms * NS_PER_MS);
        mounting_describe(&m, &(struct mirror_command){ 0 }, true, &s);
        assert_int_equal(s.lag_s, rows[i].lag_s);
    }
    mounting_note_write_back(&m, 1, MONO_NEVER, 38 * NS_PER_S);
    mounting_describe(&m, &(struct mirror_command){ 0 }, true, &s);
    assert_int_equal(s.lag_s, 0);
}

TEST(test_the_lag_is_never_below_the_write_delay)
{
    struct mounting m = { 0 };

    mounting_note_write_back(&m, 30, NS_PER_S, NS_PER_S);
    assert_int_equal(m.lag_s, 30);
    mounting_note_write_back(&m, 30, NS_PER_S, 32 * NS_PER_S);
    assert_int_equal(m.lag_s, 60);
}

TEST(test_the_mount_gets_the_write_delay_except_around_a_point_that_is_asked_for)
{
    static const struct {
        uint32_t has_s, asked_s, wanted_s;
        int64_t mark_at_s;
    } rows[] = { { 1, 0, 1, 0 },     { 1, 30, 30, 0 }, { 30, 30, 30, 0 }, { 30, 0, 1, 0 },
                 { 30, 30, 1, 101 }, { 1, 30, 1, 96 }, { 1, 30, 30, 95 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct mirror_command command = { .write_delay_s = rows[i].asked_s,
                                                .points.mark_at =
                                                    rows[i].mark_at_s * (int64_t)NS_PER_S };
        struct mounting m = { 0 };

        mounting_note_delay(&m, rows[i].has_s, &command, 100 * (int64_t)NS_PER_S);
        assert_int_equal(m.wanted_delay_s, rows[i].wanted_s);
        assert_int_equal(decide(&m, &command, (struct mirror_status){ ATTACHED }, MOUNTED),
                         rows[i].has_s == rows[i].wanted_s ? ACTION_NONE : ACTION_SET_DELAY);
    }
}

TEST(test_a_rewind_clears_errors_and_reports_its_outcome_only_for_its_command)
{
    static const struct {
        enum fsck_outcome ended;
        enum rewind_outcome reported;
    } rows[] = { { FSCK_CLEAN, REWIND_WRITTEN },
                 { FSCK_DAMAGED, REWIND_UNREADABLE },
                 { FSCK_FAILED, REWIND_PENDING } };
    static const struct mirror_command commands[] = {
        { .points = { .step = REWIND_WRITING, .target = 1, .undo_point = 2 } },
        { .points = { .step = REWIND_WRITING, .target = 1, .undo_point = 3 } },
        { .points = { .step = REWIND_MARKING, .target = 1, .undo_point = 2 } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct mounting m = { .has_errors = true, .fsck = { 7, FSCK_DAMAGED } };
        struct mirror_status status = { 0 };

        mounting_begin(&m, ACTION_REWIND, commands, 1);
        mounting_end(&m, rows[i].ended);
        for (size_t k = 0; k < ARRAY_LEN(commands); k++) {
            mounting_describe(&m, &commands[k], /*has_mount=*/false, &status);
            assert_int_equal(status.points.outcome, k == 0 ? rows[i].reported : REWIND_PENDING);
        }
        assert_false(m.has_errors || status.cannot_mount);
        assert_int_equal(status.fsck.number, 7);
    }
}

TEST(test_only_a_mount_has_a_delay_and_a_lag)
{
    const struct mirror_command command = { .write_delay_s = 9, .syncs_writes = true };
    struct mirror_status status = { SERVES };
    struct mounting m = { .lag_s = 4 };

    mounting_note_delay(&m, 1, &command, 5 * (int64_t)NS_PER_S);
    assert_int_equal(decide(&m, &command, status, HOLDER), ACTION_MOUNT);
    mounting_describe(&m, &command, /*has_mount=*/false, &status);
    assert_int_equal(status.lag_s, 0);
    mounting_begin(&m, ACTION_SET_DELAY, &command, 1);
    assert_int_equal(m.running_for, 9);
}

TEST(test_a_lag_counts_for_30_seconds_from_its_last_occurrence)
{
    static const mono_ns rows[][3] = { { 0, 4, 4 },
                                       { 16, 20, 4 },
                                       { 49, 49, 4 },
                                       { 50, 50, 1 },
                                       { 0, UINT64_C(1) << 33, UINT64_C(1) << 31 } };
    struct mounting m = { 0 };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        mounting_note_write_back(&m, 0, rows[i][0] * NS_PER_S, rows[i][1] * NS_PER_S);
        assert_int_equal(m.lag_s, rows[i][2]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_state_has_its_action),
        cmocka_unit_test(test_a_failed_mount_leads_to_one_check_and_then_to_a_failover),
        cmocka_unit_test(test_a_mount_or_check_counts_as_attached_from_its_start),
        cmocka_unit_test(test_errors_stay_until_a_check_has_repaired_them),
        cmocka_unit_test(test_an_error_of_the_kernel_is_reported_even_if_the_check_finds_nothing),
        cmocka_unit_test(test_a_copy_that_becomes_the_mirror_forgets_its_errors),
        cmocka_unit_test(test_a_mount_that_is_still_growing_asks_for_no_other),
        cmocka_unit_test(test_a_mount_does_the_growth_that_has_failed),
        cmocka_unit_test(test_the_lag_rises_at_once_and_falls_after_a_while),
        cmocka_unit_test(test_the_lag_is_never_below_the_write_delay),
        cmocka_unit_test(
            test_the_mount_gets_the_write_delay_except_around_a_point_that_is_asked_for),
        cmocka_unit_test(test_a_rewind_clears_errors_and_reports_its_outcome_only_for_its_command),
        cmocka_unit_test(test_only_a_mount_has_a_delay_and_a_lag),
        cmocka_unit_test(test_a_lag_counts_for_30_seconds_from_its_last_occurrence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
