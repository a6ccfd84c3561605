/* Single rules of rewinds and points: cancelling, a missing target, failovers, and the predicted reach. */
#include "node/manager/storage/replication/mirror.h"
#include "tests/unit/node/manager/support_mirror_sketch.h"

#define REWOUND                                                                               \
    MIRRORED "v1.points.keep=24h v1.rewind.id=x7 .size=1 .target=1000000000 .undo_point=-2m " \
             ".step=writing "

static void cancel(struct plan *p)
{
    struct volume *v = volume(p);
    struct errmsg why = { "no reason" };

    if (v != NULL && rewind_cancel(p, v, &why) < 0)
        say("%.22s", why.text);
}

TEST(test_a_second_cancel_hands_a_failing_return_to_the_mirror)
{
#define FAILING " v1.rewind.is_returning .mirror_has_undo_point v1.of_holder.error=a "
    static const struct sketch_case effects[] = {
        { "the first", "", "v1.rewind.error='volume v1: it was cancelled'" },
        { "the second", FAILING, "v1.resigns v1.rewind.leaves_holder" },
        { "the return works", FAILING "v1.of_holder.error=", "" },
        { "or is done", FAILING "v1.rewind.is_done", "" },
    };
    static const struct sketch_case refusals[] = {
        { "no undo", "v1.rewind.has_no_undo", "the rewind was started" },
        { "the mirror cannot return",
          FAILING "v1.mirror_has_undo_point=", "the rewind is already " },
    };

    check_effects(REWOUND, effects, cancel);
    check_answers(REWOUND, refusals, cancel);
}

static struct mirror_status status;

static void tell_check(struct plan *p)
{
    struct volume *v = volume(p);
    const char *error;

    if (v == NULL)
        return;
    rewind_follow_holder(p, v, &status, "");
    error = str_or_empty(v->mirror->points.rewind.error);
    say("%s%s", strstr(error, "1970-01-01T00:00:01Z") == NULL ? "" : "missing",
        strstr(error, "try again") == NULL ? "" : " for now");
}

TEST(test_a_missing_target_may_still_come_from_a_connected_mirror)
{
    static const struct {
        bool has_target, lacks_past, is_connected;
        const char *answer;
    } rows[] = { { false, true, true, "missing for now" },
                 { false, true, false, "missing" },
                 { false, false, true, "missing" },
                 { true, true, true, "" } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct sketch_case cases[] = { { rows[i].answer, "v1.rewind.step=checking",
                                               rows[i].answer } };

        status = (struct mirror_status){ .is_serving = true,
                                         .is_connected = rows[i].is_connected,
                                         .points = { .has_target = rows[i].has_target,
                                                     .lacks_past = rows[i].lacks_past } };
        check_answers(REWOUND, cases, tell_check);
    }
}

TEST(test_a_mixed_mirror_may_take_over_once_it_is_in_sync)
{
    struct volume_mirror m = { 0 };

    assert_true(rewind_allows_failover(&m));
    m.points.is_mirror_mixed = true;
    assert_false(rewind_allows_failover(&m));
    m.set.is_in_sync = true;
    assert_true(rewind_allows_failover(&m));
}

TEST(test_points_are_fetched_only_while_they_are_kept_and_the_copies_are_connected)
{
    for (int i = 0; i < 4; i++) {
        const struct volume_mirror m = {
            .of_holder.is_connected = i >= 2,
            .points = { .keep = i % 2, .holder_lacks_past = true, .mirror_lacks_past = true }
        };

        assert_int_equal(mirror_has_more_past(&m), i == 3);
        assert_int_equal(mirror_fetches_past(&m), i == 3);
    }
}

TEST(test_a_prediction_is_stored_if_it_changes_the_warning_or_by_more_than_an_eighth)
{
    static const struct {
        struct {
            int64_t reach;
            uint64_t needed;
        } before, reported, after;
    } rows[] = {
        { { 80, 80 }, { 70, 70 }, { 80, 80 } }, { { 80, 80 }, { 69, 80 }, { 69, 80 } },
        { { 80, 80 }, { 80, 69 }, { 80, 69 } }, { { 100, 0 }, { 99, 0 }, { 99, 0 } },
        { { 99, 5 }, { 200, 5 }, { 100, 0 } },  { { 101, 0 }, { 200, 5 }, { 100, 0 } },
        { { 80, 5 }, { 0, 5 }, { 0, 0 } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct volume_mirror m = { .points = { .keep = 100,
                                               .reach = rows[i].before.reach,
                                               .needed = rows[i].before.needed } };

        status = (struct mirror_status){ .is_serving = true,
                                         .points = { .reach = rows[i].reported.reach,
                                                     .needed = rows[i].reported.needed } };
        points_follow_copy(&m, &status, /*holds=*/true);
        assert_int_equal(m.points.reach, rows[i].after.reach);
        assert_int_equal(m.points.needed, rows[i].after.needed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_second_cancel_hands_a_failing_return_to_the_mirror),
        cmocka_unit_test(test_a_missing_target_may_still_come_from_a_connected_mirror),
        cmocka_unit_test(test_a_mixed_mirror_may_take_over_once_it_is_in_sync),
        cmocka_unit_test(
            test_points_are_fetched_only_while_they_are_kept_and_the_copies_are_connected),
        cmocka_unit_test(
            test_a_prediction_is_stored_if_it_changes_the_warning_or_by_more_than_an_eighth),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
