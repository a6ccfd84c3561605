/* What a node reports of a copy's bytes. */
#include "node/worker/storage/pace.h"
#include "tests/support/unit.h"

static struct pace_meter meter;
static struct copy_pace pace;
static uint64_t done;
static mono_ns now;

static void begin(void)
{
    meter = (struct pace_meter){ 0 };
    pace = (struct copy_pace){ 0 };
    done = 0;
    now = NS_PER_S;
    pace_measure(&meter, done, 9000, now, &pace);
}

/* Returns how often the pace has changed. */
static int copy_for(int seconds, uint64_t rate)
{
    int changes = 0;

    for (int i = 0; i < seconds; i++) {
        const struct copy_pace before = pace;

        done += rate;
        now += NS_PER_S;
        pace_measure(&meter, done, 9000, now, &pace);
        changes += !fields_equal(&copy_pace_type, &before, &pace);
    }
    return changes;
}

TEST(test_a_short_copy_has_no_pace_and_a_long_one_few_changes)
{
    begin();
    assert_int_equal(copy_for(2, 100), 0);
    assert_int_equal(copy_for(28, 100), 10);
    assert_int_equal(pace.done, 3000);
    assert_int_equal(pace.total, 9000);
    assert_int_equal(pace.rate, 100);
}

TEST(test_a_copy_that_stands_still_or_has_ended_has_no_pace)
{
    begin();
    (void)copy_for(3, 100);
    assert_int_equal(copy_for(30, 0), 1);
    assert_int_equal(pace.rate, 0);
    (void)copy_for(3, 100);
    assert_int_equal(pace.rate, 100);
    pace_measure(&meter, 0, 0, now, &pace);
    assert_int_equal(pace.rate, 0);
}

TEST(test_a_burst_changes_the_rate_by_a_part)
{
    begin();
    (void)copy_for(3, 100);
    (void)copy_for(3, 500);
    assert_int_equal(pace.rate, 200);
}

TEST(test_the_next_round_counts_from_its_own_start)
{
    begin();
    (void)copy_for(30, 100);
    done = 0;
    (void)copy_for(4, 100);
    assert_int_equal(pace.done, 400);
    assert_int_equal(pace.rate, 100);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_short_copy_has_no_pace_and_a_long_one_few_changes),
        cmocka_unit_test(test_a_copy_that_stands_still_or_has_ended_has_no_pace),
        cmocka_unit_test(test_a_burst_changes_the_rate_by_a_part),
        cmocka_unit_test(test_the_next_round_counts_from_its_own_start),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
