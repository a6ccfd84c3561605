/* Each change of a service ends, and says how. */
#include <stdio.h>
#include <string.h>

#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"

static struct id create(struct world *w, const char *image, struct service_mode mode,
                        struct task_spec task)
{
    char text[16];
    struct task_container container = { .image = text };
    struct service_spec spec = { .task = task, .mode = mode };
    struct id id;

    (void)snprintf(text, sizeof(text), "%s", image);
    spec.task.container = &container;
    assert_int_equal(world_apply(w, admit_service_create(world_admit(w), &spec, &id)), 0);
    assert_outcome(w, &id, "in_progress"); /* before the leader has looked */
    (void)world_settle(w);
    return id;
}

static struct id converged(struct world *w)
{
    struct id web;

    world_init(w, 2);
    web = world_service(w, "web", 2);
    change_run(w, 10);
    assert_outcome(w, &web, "done");
    return web;
}

TEST(test_done_comes_after_the_monitor_time_and_is_final)
{
    struct world w;
    struct id web;

    world_init(&w, 2);
    web = world_service(&w, "web", 2);
    change_run(&w, 4);
    assert_int_equal(change_outcome_of(&w, &web, 0).done, 2);
    assert_outcome(&w, &web, "in_progress");
    change_run(&w, 4);
    assert_outcome(&w, &web, "done");
    world_report(&w, world_task(&w, &web, 1), TASK_FAILED, 1);
    (void)world_settle(&w);
    assert_outcome(&w, &web, "done");
    world_change(&w, &web, 0, "web:1", NULL);
    assert_outcome(&w, &web, "done");
    world_deinit(&w);
}

TEST(test_scaling_waits_only_for_a_spec_that_no_task_has_proven)
{
    struct world w;
    struct id web = converged(&w);

    world_change(&w, &web, 4, "web:1", NULL);
    assert_outcome(&w, &web, "in_progress");
    change_run(&w, 3);
    assert_outcome(&w, &web, "done");
    world_change(&w, &web, 0, "web:1", NULL);
    change_run(&w, 3);
    world_change(&w, &web, 0, "bad", NULL);
    change_run(&w, 10);
    assert_outcome(&w, &web, "done");
    world_change(&w, &web, 2, "bad", NULL);
    change_run(&w, 40);
    assert_outcome(&w, &web, "failed");
    world_deinit(&w);
}

TEST(test_a_health_check_stands_for_the_default_monitor_time)
{
    static const char *const wanted[] = { "done", "in_progress", "in_progress" };
    char image[] = "web", cmd[] = "CMD", none[] = "NONE";

    for (size_t i = 0; i < ARRAY_LEN(wanted); i++) {
        char *test[] = { i == 1 ? none : cmd, image };
        struct health_config health = { .test = { test, i == 1 ? 1 : 2 } };
        struct task_container container = { .image = image, .health = &health };
        int64_t monitor = 5 * SECOND;
        struct update_config update = { .monitor = &monitor };
        struct service_spec spec = { .task.container = &container,
                                     .update = i == 2 ? &update : NULL };
        struct world w;
        struct id web;

        world_init(&w, 1);
        assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &web)), 0);
        (void)world_settle(&w);
        change_run(&w, 3);
        assert_outcome(&w, &web, wanted[i]);
        world_deinit(&w);
    }
}

TEST(test_a_crash_loop_at_creation_fails_and_never_looks_done)
{
    struct world w;
    struct id web;

    world_init(&w, 1);
    web = create(&w, "bad", (struct service_mode){ 0 }, (struct task_spec){ 0 });
    for (int i = 0; i < 80; i++) {
        change_run(&w, 1);
        assert_int_not_equal(change_outcome_of(&w, &web, 0).state, OUTCOME_DONE);
        if (i > 30)
            assert_outcome(&w, &web, "failed");
    }
    world_change(&w, &web, 1, "web:2", NULL); /* the failures were those of another spec */
    assert_outcome(&w, &web, "in_progress");
    change_run(&w, 15);
    assert_outcome(&w, &web, "done");
    world_deinit(&w);
}

TEST(test_what_never_starts_fails_at_the_deadline_and_may_improve)
{
    char constraint[] = "node.hostname==nobody", *list[] = { constraint };
    struct placement nowhere = { .constraints = { list, 1 } };
    struct global global = { 0 };
    struct id slow, unplaced, job;
    struct world w;

    world_init(&w, 1);
    slow = create(&w, "slow", (struct service_mode){ .global = &global }, (struct task_spec){ 0 });
    unplaced =
        create(&w, "web", (struct service_mode){ 0 }, (struct task_spec){ .placement = &nowhere });
    job = create(&w, "web", (struct service_mode){ .global_job = &global },
                 (struct task_spec){ .placement = &nowhere });
    change_run(&w, 590);
    assert_outcome(&w, &unplaced, "in_progress");
    change_run(&w, 20);
    assert_outcome(&w, &slow, "failed");
    assert_outcome(&w, &job, "failed");
    assert_outcome(&w, &unplaced, "failed");
    assert_non_null(strstr(change_outcome_of(&w, &unplaced, 0).reason, "no suitable node"));
    world_agents(&w); /* the image has come */
    change_run(&w, 6);
    assert_outcome(&w, &slow, "done");
    world_deinit(&w);
}

TEST(test_a_job_completes_fails_or_is_at_work)
{
    struct restart_policy never = { .condition = RESTART_NONE };
    struct replicated_job job = { 0 };
    struct service_mode mode = { .replicated_job = &job };
    struct id good, bad, endless;
    struct world w;

    world_init(&w, 1);
    good = create(&w, "web", mode, (struct task_spec){ 0 });
    bad = create(&w, "bad", mode, (struct task_spec){ .restart = &never });
    endless = create(&w, "endless", mode, (struct task_spec){ 0 });
    change_run(&w, 4);
    assert_outcome(&w, &good, "done");
    assert_outcome(&w, &bad, "failed");
    world_advance(&w, 3600 * SECOND);
    assert_outcome(&w, &endless, "in_progress");
    world_deinit(&w);
}

TEST(test_each_failure_action_has_its_outcome_also_when_repeated)
{
    static const char *const wanted[] = { [FAILURE_PAUSE] = "paused",
                                          [FAILURE_CONTINUE] = "failed",
                                          [FAILURE_ROLLBACK] = "rolled_back" };

    for (size_t i = 0; i < 2 * ARRAY_LEN(wanted); i++) {
        struct update_config config = { .parallelism = 1,
                                        .failure_action = (enum failure_action)(i / 2),
                                        .order = (enum update_order)(i % 2) };
        struct world w;
        struct id web = converged(&w);

        world_change(&w, &web, 2, "bad", &config);
        change_run(&w, 60);
        assert_outcome(&w, &web, wanted[i / 2]);
        world_change(&w, &web, 2, "bad", &config);
        change_run(&w, 120);
        assert_true(outcome_is_bad(change_outcome_of(&w, &web, 0).state));
        if (config.failure_action != FAILURE_ROLLBACK)
            assert_int_equal(change_roll_back(&w, &web, 0), 0);
        change_run(&w, 30);
        assert_int_equal(change_running(&w, &web, "web:1"), 2);
        assert_outcome(&w, &web,
                       config.failure_action == FAILURE_ROLLBACK ? "rolled_back" : "done");
        world_deinit(&w);
    }
}

TEST(test_a_change_does_not_get_the_outcome_of_another)
{
    struct world w;
    struct id web = converged(&w);

    world_change(&w, &web, 2, "slow", NULL);
    assert_int_equal(change_roll_back(&w, &web, 0), 0);
    world_change(&w, &web, 2, "web:4", NULL);
    world_change(&w, &web, 2, "web:5", NULL);
    world_change(&w, &web, 3, "web:5", NULL);
    assert_int_equal(change_outcome_of(&w, &web, 5).state, OUTCOME_IN_PROGRESS);
    change_run(&w, 30);
    assert_int_equal(change_outcome_of(&w, &web, 1).state, OUTCOME_DONE);
    assert_int_equal(change_outcome_of(&w, &web, 2).state, OUTCOME_ROLLED_BACK);
    assert_int_equal(change_outcome_of(&w, &web, 4).state, OUTCOME_REPLACED);
    assert_int_equal(change_outcome_of(&w, &web, 5).state, OUTCOME_DONE);
    world_deinit(&w);
}

TEST(test_a_change_that_has_left_the_history_has_an_unknown_outcome)
{
    struct world w;
    struct id web = converged(&w);

    world_change(&w, &web, 2, "slow", NULL);
    world_change(&w, &web, 2, "web:3", NULL);
    assert_int_equal(change_outcome_of(&w, &web, 2).state, OUTCOME_REPLACED);
    for (uint64_t i = 0; i < REVISIONS_MAX; i++) {
        world_change(&w, &web, 3 + i % 2, "web:3", NULL);
        change_run(&w, 30);
    }
    assert_outcome(&w, &web, "done");
    assert_int_equal(change_outcome_of(&w, &web, 2).state, OUTCOME_UNKNOWN);
    assert_non_null(strstr(change_outcome_of(&w, &web, 2).reason, "revision 2"));
    assert_true(outcome_is_bad(OUTCOME_UNKNOWN));
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_done_comes_after_the_monitor_time_and_is_final),
        cmocka_unit_test(test_scaling_waits_only_for_a_spec_that_no_task_has_proven),
        cmocka_unit_test(test_a_health_check_stands_for_the_default_monitor_time),
        cmocka_unit_test(test_a_crash_loop_at_creation_fails_and_never_looks_done),
        cmocka_unit_test(test_what_never_starts_fails_at_the_deadline_and_may_improve),
        cmocka_unit_test(test_a_job_completes_fails_or_is_at_work),
        cmocka_unit_test(test_each_failure_action_has_its_outcome_also_when_repeated),
        cmocka_unit_test(test_a_change_does_not_get_the_outcome_of_another),
        cmocka_unit_test(test_a_change_that_has_left_the_history_has_an_unknown_outcome),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
