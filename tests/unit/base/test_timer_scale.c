#include "base/time/timer_scale.h"
#include "tests/support/unit.h"

TEST(test_timers_are_real_until_a_scale_is_set)
{
    assert_int_equal(timer_scaled(60 * NS_PER_S + 1), 60 * NS_PER_S + 1);
    assert_int_equal(timer_scaled(MONO_NEVER), MONO_NEVER);
    assert_null(timer_scale_variable());
}

TEST(test_only_test_builds_take_a_scale)
{
    assert_true(timer_scale_set("25"));
#ifdef SHOAL_DCHECK
    assert_int_equal(timer_scaled(60 * NS_PER_S + 40), 15 * NS_PER_S + 10);
    assert_string_equal(timer_scale_variable(), "SHOAL_TEST_TIMER_PERCENT=25");
    assert_false(timer_scale_set("0"));
    assert_false(timer_scale_set("101"));
    assert_false(timer_scale_set("25%"));
    assert_int_equal(timer_scaled(100), 25);
    assert_true(timer_scale_set(NULL));
#endif
    assert_int_equal(timer_scaled(100), 100);
    assert_null(timer_scale_variable());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_timers_are_real_until_a_scale_is_set),
        cmocka_unit_test(test_only_test_builds_take_a_scale),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
