/* The limits of a volume's points, the command that its nodes get, and the times that it can return to. */
#include "node/shared/object/points_wish.h"
#include "node/shared/object/volume_points.h"
#include "tests/support/unit.h"

#define SIZE 50
#define NOW  1000

TEST(test_lower_limits_set_the_points_aside_until_they_are_raised_again)
{
    static const struct {
        const char *why;
        struct volume_points before;
        int64_t keep;
        uint64_t budget;
        struct points_aside aside; /* since, until, keep, budget, keeps_share */
        wall_ns kept_since;
    } rows[] = {
        { "no change", { .keep = 10, .oldest = 1 }, .keep = 10 },
        { "no points yet", { .keep = 10 }, .keep = 5 },
        { "a shorter time",
          { .keep = 10, .oldest = 1 },
          5,
          .aside = { NOW, NOW + 10, 10, 0, false } },
        { "less than the volume's size",
          { .keep = 10, .oldest = 1 },
          10,
          SIZE - 1,
          .aside = { NOW, NOW + 10, 10, 0, false } },
        { "as much", { .keep = 10, .oldest = 1 }, 10, .budget = SIZE },
        { "off",
          { .keep = 10, .budget = 7, .oldest = 1 },
          0,
          7,
          .aside = { NOW, NOW + 10, 10, 7, false } },
        { "from for ever",
          { .keep = INT64_MAX, .oldest = 1 },
          5,
          .aside = { NOW, INT64_MAX, INT64_MAX, 0, false } },
        { "lowered twice",
          { .keep = 10, .budget = SIZE, .oldest = 1, .aside = { 1, 2000, 20, 0, false } },
          5,
          .aside = { NOW, 2000, 20, 0, false } },
        { "left low",
          { .keep = 10, .oldest = 1, .aside = { 1, 2, 20, 0, false } },
          10,
          .aside = { 1, 2, 20, 0, false } },
        { "raised again",
          { .keep = 10, .oldest = 1, .aside = { 1, 2, 20, 0, false } },
          20,
          .kept_since = NOW - 10 },
        { "raised twice", { .keep = 10, .kept_since = NOW - 1 }, 20, .kept_since = NOW - 1 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct volume_points p = rows[i].before;

        print_message("  %s\n", rows[i].why);
        points_set_limits(&p, rows[i].keep, rows[i].budget, SIZE, NOW);
        assert_true(fields_equal(&points_aside_type, &p.aside, &rows[i].aside));
        assert_int_equal(p.kept_since, rows[i].kept_since);
        assert_int_equal(p.keep, rows[i].keep);
        assert_int_equal(p.budget, rows[i].keep == 0 ? 0 : rows[i].budget);
    }
}

TEST(test_the_command_has_the_wider_limits_and_protects_one_point)
{
#define KEPT        .keep = 10, .budget = 7
#define REWIND(...) .pins = { pins, 3 }, .rewind = {.target = 8, .undo_point = 9, __VA_ARGS__ }
    static struct point_pin pins[] = { { .time = 5 }, { .time = 3 }, { .time = 4 } };
    static struct point_mark marks[] = { { .time = 1, .cause = MARK_JOB },
                                         { .time = 2, .cause = MARK_DEPLOY } };
    static const struct {
        struct volume_points points;
        struct points_command command;
    } rows[] = {
        { { .mark_at = 1 }, { 0 } },
        { { .keep = 10 }, { .keep = 10, .budget = SIZE, .follows_disk = true } },
        { { .aside = { KEPT } }, { KEPT } },
        { { KEPT, .aside.keep = 5 }, { .keep = 10, .budget = SIZE, .follows_disk = true } },
        { { KEPT, .mark_at = 1, .marks = { marks, 2 } },
          { KEPT, .mark_at = 1, .is_mark_minor = true } },
        { { KEPT, .mark_at = 2, .marks = { marks, 2 } }, { KEPT, .mark_at = 2 } },
        { { KEPT, .pins = { pins, 1 } }, { KEPT, .target = 5 } },
        { { KEPT, REWIND(.step = REWIND_NONE) }, { KEPT, .target = 3 } },
        { { KEPT, REWIND(.step = REWIND_STOPPING) },
          { KEPT, .step = REWIND_STOPPING, .target = 8 } },
        { { KEPT, REWIND(.step = REWIND_WRITING, .has_no_undo = true) },
          { KEPT, .step = REWIND_WRITING, .target = 8, .undo_point = 9, .has_no_undo = true } },
        { { KEPT, REWIND(.step = REWIND_WRITING, .is_returning = true) },
          { KEPT, .step = REWIND_WRITING, .target = 9, .undo_point = 9 } },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct points_command command = points_command_of(&rows[i].points, SIZE);

        if (!fields_equal(&points_command_type, &command, &rows[i].command))
            fail_msg("row %zu", i);
    }
}

TEST(test_an_undo_needs_room_for_the_changes_but_at_most_for_the_volume)
{
    static const struct {
        wall_ns time;
        uint64_t room;
        bool may_evict;
    } rows[] = { { 30, 39, true }, { 30, 40, false }, { 29, SIZE - 1, true }, { 29, SIZE, false },
                 { 29, 0, false }, { 10, 1, false },  { 9, 1, false } };
    struct point_span spans[] = { { .since = 10 }, { 20, .changed = 40 }, { 30, .changed = 40 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_int_equal(
            points_undo_may_evict(&(struct point_spans){ { spans, 3 }, .room = rows[i].room },
                                  rows[i].time, SIZE),
            rows[i].may_evict);
}

TEST(test_a_reach_is_rounded_down_to_seconds_minutes_or_hours)
{
    static const int64_t seconds[][2] = {
        { 0, 1 }, { 59, 59 }, { 119, 60 }, { 10799, 10740 }, { 14399, 10800 }
    };

    for (size_t i = 0; i < ARRAY_LEN(seconds); i++)
        assert_int_equal(points_rounded_reach(seconds[i][0] * (int64_t)NS_PER_S + 1),
                         seconds[i][1] * (int64_t)NS_PER_S);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lower_limits_set_the_points_aside_until_they_are_raised_again),
        cmocka_unit_test(test_the_command_has_the_wider_limits_and_protects_one_point),
        cmocka_unit_test(test_an_undo_needs_room_for_the_changes_but_at_most_for_the_volume),
        cmocka_unit_test(test_a_reach_is_rounded_down_to_seconds_minutes_or_hours),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
