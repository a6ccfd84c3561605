/* Scheduled jobs: once for each time, never two runs at once. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/orchestrator/periodic.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_policy.h"

#define MINUTELY "'Labels':{'shoal.schedule':'* * * * *'}"
#define JOB      MINUTELY ",'Mode':{'ReplicatedJob':{}}"

static const struct job_run_list *runs_of(const struct world *w, const struct id *id)
{
    return &store_service(w->store, id)->schedule->runs;
}

/* A second in which tasks start, and with that chance exit. All on nodes are of one run. */
static void work(struct world *w, struct prng *p, double chance, enum task_state exit)
{
    const struct task *first = NULL;
    struct store_iter it;

    STORE_EACH (&it, w->store, OBJECT_TASK, struct task, t) {
        if (t->desired_state == TASK_READY || task_state_is_terminal(t->status.state))
            continue;
        if (t->status.state < TASK_RUNNING) {
            world_report(w, t, task_is_live(t) ? TASK_RUNNING : TASK_SHUTDOWN, 0);
            continue;
        }
        first = first == NULL ? t : first;
        assert_int_equal(t->job_iteration->index, first->job_iteration->index);
        if (prng_chance(p, chance))
            world_report(w, t, exit, exit == TASK_FAILED);
    }
    world_advance(w, SECOND);
    (void)world_settle(w);
}

TEST(test_each_time_is_run_or_skipped_once_and_runs_never_overlap)
{
    for (uint64_t seed = 0; seed < 60; seed++) {
        uint64_t forced = 0, counted = 0;
        struct world w;
        struct prng p;
        struct id id;

        prng_init(&p, seed);
        world_init(&w, 3);
        assert_int_equal(
            create_from(&w,
                        seed % 2 ? MINUTELY ",'Mode':{'GlobalJob':{}}"
                                 : MINUTELY
                            ",'Mode':{'ReplicatedJob':{'MaxConcurrent':2,'TotalCompletions':3}}",
                        &id),
            0);
        assert_int_equal(store_count(w.store, OBJECT_TASK), 0);
        for (int i = 0; i < 600; i++) {
            char json[64];

            work(&w, &p, 0.04, prng_chance(&p, 0.2) ? TASK_FAILED : TASK_COMPLETE);
            if (prng_chance(&p, 0.02))
                change_leader(&w);
            if (!prng_chance(&p, 0.01))
                continue;
            forced += prng_chance(&p, 0.3);
            (void)snprintf(json, sizeof(json), "'TaskTemplate':{'ForceUpdate':%d}", (int)forced);
            assert_int_equal(update_from(&w, &id, json), 0);
        }
        for (size_t i = 0; i < runs_of(&w, &id)->count; i++)
            counted += 1 + runs_of(&w, &id)->items[i].skipped;
        assert_int_equal(counted, 10 + forced);
        world_deinit(&w);
    }
}

TEST(test_missed_times_are_one_run_and_the_history_is_bounded)
{
    struct world w;
    struct id id;

    world_init(&w, 1);
    assert_int_equal(create_from(&w, JOB, &id), 0);
    world_advance(&w, 3600 * SECOND);
    pass(&w, 10);
    assert_int_equal(runs_of(&w, &id)->count, 1);
    assert_true(why_says(&w, &id, "completed after"));
    w.now.wall -= 120 * SECOND; /* repeats nothing */
    pass(&w, 120);
    assert_int_equal(runs_of(&w, &id)->count, 1);
    w.now.wall -= 86400 * SECOND; /* the clock was wrong */
    pass(&w, 1800);
    assert_int_equal(runs_of(&w, &id)->count, JOB_RUNS_MAX);
    world_deinit(&w);
}

TEST(test_a_run_that_keeps_failing_gives_way_to_the_next)
{
    struct world w;
    struct id id;

    world_init(&w, 1);
    assert_int_equal(create_from(&w, JOB, &id), 0);
    for (int i = 0; i < 120; i++)
        work(&w, &w.ids, 1, TASK_FAILED);
    assert_int_equal(runs_of(&w, &id)->count, 2);
    assert_int_equal(runs_of(&w, &id)->items[1].state, RUN_FAILED);
    world_deinit(&w);
}

TEST(test_the_last_success_outlasts_the_list_of_runs)
{
    struct periodic_summary first, last;
    struct world w;
    struct prng p;
    struct id id;

    prng_init(&p, 0);
    world_init(&w, 1);
    assert_int_equal(
        create_from(&w, JOB ",'TaskTemplate':{'RestartPolicy':{'Condition':'none'}}", &id), 0);
    while (runs_of(&w, &id)->count == 0 || runs_of(&w, &id)->items[0].state == RUN_ACTIVE)
        work(&w, &p, 1, TASK_COMPLETE);
    first = periodic_summarize(store_service(w.store, &id)->schedule);
    assert_true(first.succeeded_at > 0 && !first.has_failed);
    for (int i = 0; i < 60 * (JOB_RUNS_MAX + 2); i++)
        work(&w, &p, 1, TASK_FAILED);
    last = periodic_summarize(store_service(w.store, &id)->schedule);
    assert_true(last.has_failed);
    assert_int_equal(last.succeeded_at, first.succeeded_at);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_last_success_outlasts_the_list_of_runs),
        cmocka_unit_test(test_each_time_is_run_or_skipped_once_and_runs_never_overlap),
        cmocka_unit_test(test_missed_times_are_one_run_and_the_history_is_bounded),
        cmocka_unit_test(test_a_run_that_keeps_failing_gives_way_to_the_next),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
