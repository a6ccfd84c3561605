/* Old stored forms of the managers' objects become today's. A table's effect lists all changes, so each row
 * also shows that the spec, its version and the task stay as they are. */
#include "node/manager/versions/migrate.h"
#include "tests/unit/node/manager/support_sketch.h"

#define RUNNING "z1 h1 s1 t1 "

TEST(test_placeholders_of_subnets_are_dropped)
{
    static const struct sketch_case cases[] = {
        { "a network has none", "n1.subnets.0.subnet=10.0.0.0/24", "" },
        { "it has only one", "n1.subnets.0.subnet=-", "n1.subnets=" },
        { "the real subnets keep their order",
          "n1.subnets.0.subnet=- n1.subnets.1.subnet=10.0.0.0/24 n1.subnets.2.subnet=- "
          "n1.subnets.3.subnet=fd00::/64",
          "n1.subnets= n1.subnets.0.subnet=10.0.0.0/24 n1.subnets.1.subnet=fd00::/64" },
    };

    check_effects(RUNNING, cases, objects_migrate);
}

TEST(test_a_job_that_ignored_its_schedule_begins_to_follow_it)
{
#define JOB_RAN   " s1.replicated= s1.replicated_job s1.job_status.iteration.index=3 "
#define SCHEDULED " s1.spec.labels[" LABEL_SCHEDULE "]='@every 1h' "
    static const struct sketch_case cases[] = {
        { "it has no status of a schedule", JOB_RAN SCHEDULED,
          "s1.job_status.iteration.index=4 s1.schedule.next_run=+1h .planned_at=+0s" },
        { "it has one", JOB_RAN SCHEDULED "s1.schedule.next_run=+5m", "" },
        { "a job has no schedule", JOB_RAN, "" },
        { "a service is no job", SCHEDULED, "" },
    };

    check_effects(RUNNING, cases, objects_migrate);
}

TEST(test_the_obstacle_of_a_held_update_is_located)
{
#define HELD                                                                                     \
    " s1.update_status.message='x; the old tasks keep running, because a new one would have no " \
    "node' "
    static const struct sketch_case cases[] = {
        { "only the message names it", HELD, "s1.update_status.obstacle_at=60" },
        { "it is located", HELD "s1.update_status.obstacle_at=60", "" },
        { "the update is not held", "s1.update_status.message='update in progress'", "" },
    };

    check_effects(RUNNING, cases, objects_migrate);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_placeholders_of_subnets_are_dropped),
        cmocka_unit_test(test_a_job_that_ignored_its_schedule_begins_to_follow_it),
        cmocka_unit_test(test_the_obstacle_of_a_held_update_is_located),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
