#include "base/time/backoff.h"
#include "tests/support/unit.h"

TEST(test_a_wait_grows_up_to_its_limit_and_never_overflows)
{
    const struct {
        uint64_t failures;
        mono_ns doubling, linear;
    } cases[] = { { 0, 5, 5 },    { 1, 5, 5 },           { 2, 10, 10 },  { 4, 40, 20 },
                  { 5, 52, 25 },  { 10, 52, 50 },        { 11, 52, 52 }, { 64, 52, 52 },
                  { 65, 52, 52 }, { UINT64_MAX, 52, 52 } };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(backoff_doubling(5, 52, cases[i].failures), cases[i].doubling);
        assert_int_equal(backoff_linear(5, 52, cases[i].failures), cases[i].linear);
        assert_int_equal(backoff_doubling(0, 52, cases[i].failures), 0);
        assert_int_equal(backoff_doubling(60, 52, cases[i].failures), 52);
    }
}

TEST(test_slow_work_is_repeated_less_often_but_not_never)
{
    const mono_ns min = 2 * NS_PER_S, max = 120 * NS_PER_S;

    assert_int_equal(backoff_for_share(min, max, 20, 0), min);
    assert_int_equal(backoff_for_share(min, max, 20, NS_PER_MS), min);
    assert_int_equal(backoff_for_share(min, max, 20, 3 * NS_PER_S), 60 * NS_PER_S);
    assert_int_equal(backoff_for_share(min, max, 20, 3600 * NS_PER_S), max);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_wait_grows_up_to_its_limit_and_never_overflows),
        cmocka_unit_test(test_slow_work_is_repeated_less_often_but_not_never),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
