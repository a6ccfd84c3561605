/* Which steps of the wall clock the clock of the points follows, and when. */
#include "mirror/points/clock.h"
#include "tests/support/unit.h"

#define SECOND   ((int64_t)NS_PER_S)
#define START    (1000000 * SECOND)
#define PATIENCE (300 * NS_PER_S)

static struct point_clock points_clock;
static unsigned steps, returns;

/* Returns by how many seconds the clock is ahead, after the wall clock was `ahead` from second `from` to second `to`. */
static int64_t run(int64_t from, int64_t to, int64_t ahead)
{
    for (int64_t s = from; s <= to; s++) {
        const mono_ns now = (mono_ns)(s * SECOND);

        point_clock_advance(&points_clock, START + (s + ahead) * SECOND, now);
        if (point_clock_has_lasting_step(&points_clock, now, PATIENCE)) {
            steps++;
            returns += point_clock_follow(&points_clock, now);
        }
    }
    return (points_clock.now - START) / SECOND - to;
}

static int reset(UNUSED void **state)
{
    points_clock = (struct point_clock){ 0 };
    steps = returns = 0;
    return 0;
}

TEST(test_a_step_is_followed_when_it_has_lasted)
{
    assert_int_equal(run(0, 999, 0), 0);
    assert_int_equal(run(1000, 1299, -3600), 0);
    assert_int_equal(run(1300, 1300, -3600), -3600);
    assert_int_equal(steps, 1);
}

TEST(test_each_new_step_begins_the_wait_again)
{
    assert_int_equal(run(0, 999, 0), 0);
    assert_int_equal(run(1000, 1200, 60), 0);
    assert_int_equal(run(1201, 1400, 63), 0);
    assert_int_equal(run(1401, 1401, 0), 0);
    assert_int_equal(run(1402, 1701, 63), 0);
    assert_int_equal(steps, 0);
}

TEST(test_the_correction_after_a_boot_is_followed_soon)
{
    assert_int_equal(run(0, 19, 0), 0);
    assert_int_equal(run(20, 39, 7200), 0);
    assert_int_equal(run(40, 40, 7200), 7200);
}

TEST(test_a_step_that_is_taken_back_is_followed_at_once_but_not_its_repetition)
{
    assert_int_equal(run(0, 999, 0), 0);
    assert_int_equal(run(1000, 1400, 3600), 3600);
    assert_int_equal(run(1401, 1401, 1), 1);
    assert_int_equal(returns, 1);
    assert_int_equal(run(1402, 1600, 3600), 1);
    assert_int_equal(steps, 2);
}

TEST(test_a_small_step_back_never_repeats_a_time)
{
    wall_ns before;

    assert_int_equal(run(0, 9, 0), 0);
    before = points_clock.now;
    (void)run(10, 10, -2);
    assert_true(points_clock.now > before + 1);
    assert_int_equal(run(11, 12, -2), -2);
    assert_int_equal(run(13, 13, 0), 0);
    assert_int_equal(steps, 0);
}

TEST(test_a_second_step_waits_as_long_as_the_first_had_lasted)
{
    assert_int_equal(run(1000, 1019, 0), 0);
    assert_int_equal(run(1020, 1069, 60), 60);
    assert_int_equal(run(1070, 1119, 600), 60);
    assert_int_equal(run(1120, 1120, 600), 600);
    assert_int_equal(returns, 0);
}

TEST(test_the_clock_stands_within_an_instant_and_creeps_while_it_is_ahead)
{
    for (int64_t back = 0; back <= 1; back++) {
        point_clock_advance(&points_clock, START, 0);
        point_clock_advance(&points_clock, START - back, 0);
        assert_int_equal(points_clock.now, START + 2 * back);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_step_is_followed_when_it_has_lasted, reset),
        cmocka_unit_test_teardown(test_each_new_step_begins_the_wait_again, reset),
        cmocka_unit_test_teardown(test_the_correction_after_a_boot_is_followed_soon, reset),
        cmocka_unit_test_teardown(
            test_a_step_that_is_taken_back_is_followed_at_once_but_not_its_repetition, reset),
        cmocka_unit_test_teardown(test_a_small_step_back_never_repeats_a_time, reset),
        cmocka_unit_test_teardown(test_a_second_step_waits_as_long_as_the_first_had_lasted, reset),
        cmocka_unit_test_teardown(
            test_the_clock_stands_within_an_instant_and_creeps_while_it_is_ahead, reset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
