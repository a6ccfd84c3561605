/* A node's list of the standalone containers that have failed. */
#include <stdio.h>

#include "node/shared/report/report.h"
#include "tests/support/unit.h"

TEST(test_a_full_list_forgets_the_container_that_has_been_quiet_for_longest)
{
    const wall_ns minute = 60 * (int64_t)NS_PER_S;
    struct node_report r = { 0 };
    char name[16];

    for (int i = 0; i < REPORT_CRASHED_MAX; i++) {
        (void)snprintf(name, sizeof(name), "c%d", i);
        assert_int_equal(crashed_containers_add(&r.crashed, name, (1 + i) * minute, 137, true), 0);
    }
    assert_int_equal(crashed_containers_add(&r.crashed, "c0", 100 * minute, 2, false), 0);
    assert_int_equal(crashed_containers_add(&r.crashed, "new", 101 * minute, 3, false), 0);
    assert_int_equal(r.crashed.count, REPORT_CRASHED_MAX);
    assert_int_equal(r.crashed.items[0].times.previous, minute);
    assert_int_equal(r.crashed.items[0].exit_code, 2);
    assert_string_equal(r.crashed.items[1].name, "new");
    assert_memory_equal(&r.crashed.items[1].times, &(struct crash_times){ .last = 101 * minute },
                        sizeof(struct crash_times));
    fields_deinit(&node_report_type, &r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_full_list_forgets_the_container_that_has_been_quiet_for_longest),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
