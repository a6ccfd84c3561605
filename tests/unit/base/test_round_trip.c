#include "base/time/round_trip.h"
#include "tests/support/unit.h"

TEST(test_it_rises_after_three_samples_and_falls_at_once)
{
    const struct {
        mono_ns sample_ms, expected_ms;
    } steps[] = { { 10, 10 }, { 1900, 10 }, { 800, 10 }, { 900, 800 }, { 20, 20 } };
    struct round_trip r = { 0 };

    assert_int_equal(round_trip_get(&r), 0);
    for (size_t i = 0; i < ARRAY_LEN(steps); i++) {
        round_trip_add(&r, steps[i].sample_ms * NS_PER_MS);
        assert_int_equal(round_trip_get(&r), steps[i].expected_ms * NS_PER_MS);
        assert_int_equal(round_trip_is_confirmed(&r), i > 0);
    }
}

TEST(test_a_wait_has_a_floor_and_a_ceiling)
{
    struct round_trip r = { 0 };

    round_trip_add(&r, 3600 * NS_PER_S);
    assert_int_equal(round_trip_get(&r), ROUND_TRIP_MAX_NS);
    assert_int_equal(round_trip_wait(NS_PER_S, 4, 0), NS_PER_S);
    assert_int_equal(round_trip_wait(NS_PER_S, 4, 500 * NS_PER_MS), 2 * NS_PER_S);
    assert_int_equal(round_trip_wait(NS_PER_S, 4, MONO_NEVER), 4 * ROUND_TRIP_MAX_NS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_it_rises_after_three_samples_and_falls_at_once),
        cmocka_unit_test(test_a_wait_has_a_floor_and_a_ceiling),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
