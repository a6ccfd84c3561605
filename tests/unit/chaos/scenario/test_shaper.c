/* What a bad link does to many packets, against what was asked for. */
#include "chaos/scenario/shaper.h"

#include "tests/support/unit.h"

enum { PACKETS = 20000, LEN = 1000 };

struct tally {
    size_t arrived, twice, damaged, overtaking;
    mono_ns soonest, latest, sum, last_at;
};

/* One packet per ms. */
static struct tally run(const int64_t *options)
{
    struct tally t = { .soonest = MONO_NEVER };
    struct shaped out[2];
    struct shaper s;

    shaper_init(&s, options, 5);
    for (mono_ns i = 0; i < PACKETS; i++) {
        mono_ns now = i * NS_PER_MS;
        size_t count = shaper_pass(&s, now, LEN, out);

        if (count == 0)
            continue;
        assert_true(out[0].at >= now);
        t.arrived++;
        t.twice += count == 2;
        t.damaged += out[0].damaged_bit >= 0;
        t.overtaking += out[0].at < t.last_at;
        t.last_at = MAX(t.last_at, out[0].at);
        t.soonest = MIN(t.soonest, out[0].at - now);
        t.latest = MAX(t.latest, out[0].at - now);
        t.sum += out[0].at - now;
    }
    return t;
}

TEST(test_nothing_happens_unless_asked_for)
{
    const int64_t options[FAULT_OPTION_COUNT] = { 0 };
    struct tally t = run(options);

    assert_int_equal(t.arrived, PACKETS);
    assert_int_equal(t.twice + t.damaged + t.overtaking + t.latest, 0);
}

TEST(test_shares_are_kept)
{
    const int64_t options[FAULT_OPTION_COUNT] = {
        [OPTION_LOSS] = 200000, [OPTION_DUPLICATE] = 100000, [OPTION_CORRUPT] = 50000
    };
    struct tally t = run(options);

    assert_in_range(t.arrived, PACKETS * 78 / 100, PACKETS * 82 / 100);
    assert_in_range(t.twice, t.arrived * 9 / 100, t.arrived * 11 / 100);
    assert_in_range(t.damaged, t.arrived * 4 / 100, t.arrived * 6 / 100);
}

TEST(test_delay_keeps_the_order_unless_reordering_is_asked_for)
{
    int64_t options[FAULT_OPTION_COUNT] = { [OPTION_DELAY] = 50000000, [OPTION_JITTER] = 10000000 };
    struct tally t = run(options);

    assert_int_equal(t.overtaking, 0);
    assert_true(t.soonest >= 40 * NS_PER_MS && t.latest <= 60 * NS_PER_MS);
    options[OPTION_REORDER] = 100000;
    t = run(options);
    assert_in_range(t.overtaking, PACKETS * 8 / 100, PACKETS * 12 / 100);
}

TEST(test_bandwidth_and_size)
{
    int64_t options[FAULT_OPTION_COUNT] = { [OPTION_BANDWIDTH] =
                                                500 * 1000 }; /* half of the load */
    struct tally t = run(options);

    assert_in_range(t.arrived, PACKETS * 48 / 100, PACKETS * 54 / 100);
    assert_true(t.latest < 510 * NS_PER_MS);
    options[OPTION_BANDWIDTH] = 0;
    options[OPTION_MTU] = LEN - 15;
    assert_int_equal(run(options).arrived, 0);
    options[OPTION_MTU] = LEN - 14;
    assert_int_equal(run(options).arrived, PACKETS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nothing_happens_unless_asked_for),
        cmocka_unit_test(test_shares_are_kept),
        cmocka_unit_test(test_delay_keeps_the_order_unless_reordering_is_asked_for),
        cmocka_unit_test(test_bandwidth_and_size),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
