/* The record of what a volume's points were taken for stays short, and follows the holder. */
#include <string.h>

#include "node/shared/object/point_marks.h"
#include "tests/support/unit.h"

#define SECOND ((wall_ns)NS_PER_S)
#define HOUR   (3600 * SECOND)

static struct volume_points p;

static int set_up(UNUSED void **state)
{
    p = (struct volume_points){ .keep = 24 * HOUR, .confirms_marks = true };
    return 0;
}

static int tear_down(UNUSED void **state)
{
    fields_deinit(&volume_points_type, &p);
    return 0;
}

static void ask(wall_ns time, enum mark_cause cause)
{
    assert_int_equal(marks_ask(&p, &(struct point_mark){ .time = time, .cause = cause }), 0);
}

static void serve(wall_ns asked, wall_ns own, wall_ns now)
{
    marks_follow_holder(
        &p,
        &(struct points_status){ .confirms_marks = true, .mark_served = asked, .mark_time = own },
        now);
}

TEST(test_only_the_first_confirmation_of_the_last_request_counts)
{
    ask(HOUR, MARK_DEPLOY);
    assert_false(points_command_of(&p, 1).is_mark_minor);
    ask(HOUR + 1, MARK_JOB);
    assert_true(points_command_of(&p, 1).is_mark_minor);
    serve(HOUR, 5, HOUR);
    assert_true(marks_are_awaited(&p));
    serve(HOUR + 1, 7, HOUR);
    assert_false(marks_are_awaited(&p));
    assert_int_equal(points_command_of(&p, 1).mark_at, 0);
    serve(HOUR + 1, 9, HOUR);
    assert_int_equal(marks_holder_time(&p, HOUR), 7);
    assert_int_equal(marks_holder_time(&p, HOUR + 1), 7);
    assert_int_equal(marks_holder_time(&p, HOUR + 2), HOUR + 2);
}

TEST(test_a_point_that_comes_after_the_wait_is_not_that_of_the_mark)
{
    p.confirms_marks = false;
    ask(HOUR, MARK_DEPLOY);
    assert_false(marks_are_awaited(&p));
    serve(HOUR, 2 * HOUR, 2 * HOUR); /* the holder was upgraded */
    ask(3 * HOUR, MARK_DEPLOY);
    marks_give_up(&p);
    serve(3 * HOUR, 4 * HOUR, 4 * HOUR);
    assert_int_equal(p.marks.items[0].state, MARK_ASKED);
    assert_int_equal(p.marks.items[1].state, MARK_MISSED);
    assert_int_equal(p.marks.items[0].holder_time + p.marks.items[1].holder_time, 0);
}

TEST(test_backups_and_jobs_go_before_deploys_and_a_pinned_mark_stays)
{
    struct point_pin *pin = LIST_ADD(&p.pins);

    assert_non_null(pin);
    pin->time = 1;
    ask(1, MARK_JOB);
    ask(2, MARK_DEPLOY);
    for (wall_ns i = 0; i < POINT_MARKS_MAX; i++)
        ask(HOUR + i, i % 2 == 0 ? MARK_BACKUP : MARK_JOB);
    assert_int_equal(p.marks.count, POINT_MARKS_MAX);
    assert_int_equal(p.marks.items[1].time, 2);
    assert_int_equal(p.marks.items[2].time, HOUR + 2);
    ask(26 * HOUR, MARK_DEPLOY);
    assert_non_null(marks_find(&p, 1));
    pin->time = 26 * HOUR;
    ask(27 * HOUR, MARK_DEPLOY);
    assert_int_equal(p.marks.count, 2);
}

TEST(test_a_mark_owns_its_name_and_lasts_as_long_as_points_do)
{
    struct volume_points own = { .keep = HOUR };
    char name[POINT_MARK_NAME_MAX + 2] = "";

    memset(name, 'a', sizeof(name) - 1);
    assert_int_equal(marks_add(&own, &(struct point_mark){ .time = HOUR, .name = name }), 0);
    assert_string_equal(own.marks.items[0].name, name + 1);
    assert_int_equal(marks_add(&own, &(struct point_mark){ .time = 2 * HOUR }), 0);
    assert_non_null(marks_find(&own, HOUR));
    assert_int_equal(marks_add(&own, &(struct point_mark){ .time = 2 * HOUR + 1 }), 0);
    assert_null(marks_find(&own, HOUR));
    fields_deinit(&volume_points_type, &own);
}

TEST(test_only_an_open_and_recent_request_is_awaited)
{
    static const struct {
        wall_ns mark_at;
        enum mark_state state;
        bool is_awaited;
    } rows[] = { { HOUR + MARK_WAIT_NS - 1, MARK_ASKED, true },
                 { HOUR + MARK_WAIT_NS, MARK_ASKED, false },
                 { 0, MARK_ASKED, false },
                 { HOUR, MARK_TAKEN, false } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct point_mark mark = { .time = HOUR, .state = rows[i].state };
        const struct volume_points own = { .confirms_marks = true,
                                           .mark_at = rows[i].mark_at,
                                           .marks = { &mark, 1 } };

        assert_int_equal(marks_are_awaited(&own), rows[i].is_awaited);
    }
}

TEST(test_only_an_upgrade_of_the_holder_cancels_an_overdue_request)
{
    static const struct {
        bool confirmed, confirms;
        wall_ns now, mark_at;
    } rows[] = { { false, true, HOUR + 1, 0 },
                 { false, true, HOUR, HOUR },
                 { true, true, HOUR + 1, HOUR },
                 { false, false, HOUR + 1, HOUR } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct volume_points own = { .confirms_marks = rows[i].confirmed, .mark_at = HOUR };

        marks_follow_holder(&own, &(struct points_status){ .confirms_marks = rows[i].confirms },
                            rows[i].now);
        assert_int_equal(own.mark_at, rows[i].mark_at);
    }
}

TEST(test_a_replacement_stops_the_points_and_its_times_stand_for_the_one_before)
{
    assert_int_equal(marks_ask(&p, &(struct point_mark){ .time = HOUR, .is_replacing = true }), 0);
    assert_false(points_command_of(&p, 1).is_replaced);
    serve(HOUR, 5, HOUR);
    assert_true(points_command_of(&p, 1).is_replaced);
    assert_int_equal(marks_resolve(&p, HOUR - 1), HOUR - 1);
    assert_int_equal(marks_resolve(&p, 3 * HOUR), 5);
    p.marks.items[0].is_replacing = false;
    p.marks.items[0].replaced_at = 2 * HOUR;
    assert_false(points_command_of(&p, 1).is_replaced);
    assert_int_equal(marks_resolve(&p, 2 * HOUR), 2 * HOUR);
    p.undo_to = HOUR + 1;
    assert_int_equal(marks_resolve(&p, HOUR + 1), HOUR + 1);
    for (wall_ns i = 0; i < POINT_MARKS_MAX; i++)
        ask(3 * HOUR + i, MARK_DEPLOY);
    assert_int_equal(marks_resolve(&p, 2 * HOUR - 1), 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_only_the_first_confirmation_of_the_last_request_counts,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_point_that_comes_after_the_wait_is_not_that_of_the_mark, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_backups_and_jobs_go_before_deploys_and_a_pinned_mark_stays, set_up, tear_down),
        cmocka_unit_test(test_a_mark_owns_its_name_and_lasts_as_long_as_points_do),
        cmocka_unit_test(test_only_an_open_and_recent_request_is_awaited),
        cmocka_unit_test(test_only_an_upgrade_of_the_holder_cancels_an_overdue_request),
        cmocka_unit_test_setup_teardown(
            test_a_replacement_stops_the_points_and_its_times_stand_for_the_one_before, set_up,
            tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
