/* What counts as a full disk, measured on a real file system. */
#include "node/worker/storage/reserve.h"
#include "tests/support/unit.h"

/* A limit of so many percent of the space that is free now. */
static struct disk_limit limit_of(uint64_t percent)
{
    return (struct disk_limit){ .bytes = reserve_room("/tmp", NULL) / 100 * percent,
                                .percent = 100 };
}

TEST(test_a_full_disk_stays_full_until_a_quarter_more_than_the_limit_is_free)
{
    const struct disk_limit near = limit_of(90), far = limit_of(50);

    assert_true(reserve_has_room("/tmp", 1, &near));
    assert_true(reserve_is_still_full("/tmp", &near));
    assert_false(reserve_is_still_full("/tmp", &far));
}

TEST(test_a_disk_that_cannot_be_measured_does_not_count_as_full)
{
    const struct disk_limit above = limit_of(200);

    assert_true(reserve_is_still_full("/tmp", &above));
    assert_false(reserve_is_still_full("/nonexistent", &above));
}

TEST(test_a_raised_limit_adds_to_the_smaller_of_bytes_and_percent)
{
    const struct disk_limit none = { .bytes = UINT64_MAX / 2, .percent = 0 };
    const uint64_t room = reserve_room("/tmp", &none);
    const struct disk_limit raised = reserve_raised("/tmp", &none, room / 2);

    assert_true(reserve_has_room("/tmp", room / 4, &raised));
    assert_false(reserve_has_room("/tmp", room / 4 * 3, &raised));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_full_disk_stays_full_until_a_quarter_more_than_the_limit_is_free),
        cmocka_unit_test(test_a_disk_that_cannot_be_measured_does_not_count_as_full),
        cmocka_unit_test(test_a_raised_limit_adds_to_the_smaller_of_bytes_and_percent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
