/* The texts of the latest events come back whole and in order, from compressed batches too. */
#include <stdio.h>

#include "node/daemon/api/http/past_events.h"
#include "tests/support/unit.h"

static void expect_next(void *next, const char *text)
{
    char expected[16];

    (void)snprintf(expected, sizeof(expected), "%08u", (*(unsigned *)next)++);
    assert_string_equal(text, expected);
}

static void check_keeps(unsigned count_max, size_t len_max)
{
    struct past_events p = { 0 };

    for (unsigned count = 1; count <= 2 * API_EVENTS_KEPT + 100; count++) {
        unsigned next = count - MIN(count, count_max);
        char text[16];

        (void)snprintf(text, sizeof(text), "%08u", count - 1);
        past_events_add(&p, text, len_max);
        past_events_each(&p, expect_next, &next);
        assert_int_equal(next, count);
    }
    past_events_deinit(&p);
}

TEST(test_the_last_ones_are_kept)
{
    check_keeps(API_EVENTS_KEPT, SIZE_MAX);
}

TEST(test_fewer_are_kept_if_they_are_large)
{
    check_keeps(50, 509); /* each is sent as ten bytes */
    check_keeps(1, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_last_ones_are_kept),
        cmocka_unit_test(test_fewer_are_kept_if_they_are_large),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
