/* Growing arrays keep their elements, and stay as they were when there is no memory. */
#include <errno.h>
#include <stdint.h>
#include <stdlib.h>

#include "base/collections/array.h"

#include "tests/support/unit.h"

TEST(test_elements_survive_growth_and_growth_is_seldom)
{
    size_t *items = NULL, cap = 0, growths = 0;

    for (size_t i = 0; i < 1000; i++) {
        size_t before = cap;

        assert_int_equal(ARRAY_RESERVE(items, cap, i + 1), 0);
        growths += cap != before;
        items[i] = i;
    }
    assert_in_range(growths, 1, 10);
    assert_int_equal(ARRAY_RESERVE(items, cap, 100000), 0);
    assert_true(cap >= 100000);
    for (size_t i = 0; i < 1000; i++)
        assert_int_equal(items[i], i);
    free(items);
}

TEST(test_a_size_that_overflows_changes_nothing)
{
    uint64_t *items = NULL;
    size_t cap = 0;

    assert_int_equal(ARRAY_RESERVE(items, cap, SIZE_MAX / sizeof(*items) + 2), -ENOMEM);
    assert_null(items);
    assert_int_equal(cap, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_elements_survive_growth_and_growth_is_seldom),
        cmocka_unit_test(test_a_size_that_overflows_changes_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
