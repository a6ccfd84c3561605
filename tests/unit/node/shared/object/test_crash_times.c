/* When failures count as repeated, and when as over. */
#include "node/shared/object/crash_times.h"
#include "tests/support/unit.h"

static wall_ns at(int second)
{
    return (1700000000 + (int64_t)second) * (int64_t)NS_PER_S;
}

TEST(test_the_gaps_between_failures_decide_the_quiet_time)
{
    static const struct {
        const char *why;
        int seconds[4]; /* 0 ends the list */
        bool repeats;
        int quiet_at;
    } cases[] = {
        { "one failure", { 1 }, false, 3601 },
        { "two failures", { 1, 20 }, false, 3620 },
        { "three quick failures", { 1, 20, 40 }, true, 940 },
        { "in another order", { 40, 1, 20 }, true, 940 },
        { "lives of ten minutes", { 1, 601, 1201 }, true, 3001 },
        { "a long life before a short one", { 1, 601, 611 }, true, 2411 },
        { "a short life before a long one", { 1, 11, 611 }, true, 2411 },
        { "just within an hour", { 1, 1800, 3600 }, true, 7200 },
        { "an hour apart", { 1, 1800, 3601 }, false, 7201 },
        { "an old failure is forgotten", { 1, 5000, 5010, 5020 }, true, 5920 },
        { "three replicas at one moment", { 2, 1, 4 }, false, 3602 },
        { "four seconds apart", { 1, 5, 9 }, true, 909 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct crash_times c = { 0 };

        print_message("  %s\n", cases[i].why);
        for (size_t k = 0; k < ARRAY_LEN(cases[i].seconds) && cases[i].seconds[k] != 0; k++)
            crash_times_add(&c, at(cases[i].seconds[k]), /*is_out_of_memory=*/false);
        assert_int_equal(crash_times_repeat(&c, 0), cases[i].repeats);
        assert_false(crash_times_repeat(&c, c.third));
        assert_int_equal(crash_times_quiet_at(&c), at(cases[i].quiet_at));
        assert_int_equal(c.out_of_memory, 0);
    }
}

TEST(test_a_kill_is_kept_even_at_the_moment_of_another_failure)
{
    struct crash_times c = { 0 };

    crash_times_add(&c, at(1), /*is_out_of_memory=*/false);
    crash_times_add(&c, at(2), /*is_out_of_memory=*/true);
    crash_times_add(&c, at(-9), /*is_out_of_memory=*/true);
    assert_int_equal(c.out_of_memory, at(2));
}

TEST(test_no_time_of_another_node_overflows)
{
    struct crash_times c = { INT64_MAX, INT64_MIN, 1, 0 };

    assert_false(crash_times_repeat(&c, 0));
    assert_int_equal(crash_times_quiet_at(&c), INT64_MAX);
    crash_times_add(&c, INT64_MIN, /*is_out_of_memory=*/true);
    assert_int_equal(c.previous, INT64_MIN);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_gaps_between_failures_decide_the_quiet_time),
        cmocka_unit_test(test_a_kill_is_kept_even_at_the_moment_of_another_failure),
        cmocka_unit_test(test_no_time_of_another_node_overflows),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
