/* The images of an update are fetched beside the task that still runs. */
#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "tests/unit/node/worker/agent/support_agent.h"

static void add_command(struct task *t, uint64_t version, size_t images)
{
    t->prepull = calloc(1, sizeof(*t->prepull));
    assert_non_null(t->prepull);
    t->prepull->spec_version = version;
    for (size_t i = 0; i < images; i++)
        assert_int_equal(str_list_append(&t->prepull->images, "web:2"), 0);
}

/* For task 1. Returns the token of the first fetch. */
static uint64_t command(struct bench *b, uint64_t version, size_t images)
{
    struct assign f = { 0 };

    add_command(frame_task(&f, 1, TASK_RUNNING), version, images);
    assert_int_equal(bench_assign(b, &f), 0);
    bench_pass_later(b);
    assert_int_equal(b->count, 1);
    assert_int_equal(b->seen[0].kind, AGENT_IMAGE_PREPULL);
    return b->seen[0].token;
}

static void open_with_task(struct bench *b)
{
    bench_open(b);
    bench_start_task(b, 1);
}

static const struct fetch_status *next_answer(struct bench *b)
{
    bench_pass_later(b);
    assert_int_equal(bench_state(b, 1), TASK_RUNNING);
    assert_true(bench_status(b, 1)->healthy);
    return bench_status(b, 1)->prepull;
}

static void succeed(struct bench *b, uint64_t token)
{
    agent_result(b->agent, &(struct agent_result){ .token = token }, b->now, b->wall);
}

TEST(test_the_answer_follows_the_last_image)
{
    const struct fetch_status *answer;
    struct bench b;

    open_with_task(&b);
    succeed(&b, command(&b, 7, 2));
    bench_pass_later(&b);
    assert_null(b.report);
    assert_int_equal(b.count, 1);
    assert_int_equal(b.seen[0].container, 1);
    succeed(&b, b.seen[0].token);
    answer = next_answer(&b);
    assert_int_equal(answer->spec_version, 7);
    assert_true(answer->has_ended);
    assert_true(str_is_empty(answer->err));
    assert_int_equal(b.count, 0);
    bench_close(&b);
}

TEST(test_progress_is_reported_beside_the_status_of_the_task)
{
    struct bench b;

    open_with_task(&b);
    agent_progress(b.agent, command(&b, 7, 1), "half of it");
    assert_string_equal(next_answer(&b)->message, "half of it");
    assert_string_equal(bench_status(&b, 1)->message, "started");
    bench_close(&b);
}

TEST(test_a_fetch_waits_as_the_registry_asks_and_still_ends_within_minutes)
{
    struct agent_result limited = { .err = ERR_UNAVAILABLE, .retry_after = 3600 * NS_PER_S };
    struct bench b;

    open_with_task(&b);
    (void)command(&b, 7, 1);
    limited.token = b.seen[0].token;
    agent_result(b.agent, &limited, b.now, b.wall);
    assert_false(next_answer(&b)->has_ended);
    b.now += 299 * NS_PER_S;
    bench_pass(&b);
    assert_int_equal(b.count, 0);
    b.now += NS_PER_S;
    bench_pass(&b);
    assert_int_equal(b.count, 1);
    bench_answer(&b, 0, ERR_UNAVAILABLE);
    assert_true(next_answer(&b)->has_ended);
    bench_close(&b);
}

TEST(test_a_fetch_is_repeated_like_that_of_a_task_and_never_fails_the_task)
{
    const struct fetch_status *answer;
    struct bench b;

    open_with_task(&b);
    (void)command(&b, 7, 1);
    bench_answer(&b, 0, ERR_UNAVAILABLE);
    answer = next_answer(&b);
    assert_false(answer->has_ended);
    assert_string_equal(answer->err, "as the test wants");
    assert_int_equal(b.count, 0);
    assert_true(b.deadline < b.now + NS_PER_S);
    b.now = b.deadline;
    bench_pass(&b);
    assert_int_equal(b.count, 1);
    bench_answer(&b, 0, -ENOSPC);
    answer = next_answer(&b);
    assert_true(answer->has_ended);
    assert_string_equal(answer->err, "as the test wants");
    b.now += 60 * NS_PER_S;
    assert_int_equal(bench_settle(&b), 0);
    bench_close(&b);
}

TEST(test_the_result_of_an_earlier_command_does_not_answer_a_later_one)
{
    uint64_t first, second;
    struct bench b;

    open_with_task(&b);
    first = command(&b, 7, 1);
    second = command(&b, 8, 1);
    succeed(&b, first);
    bench_pass_later(&b);
    assert_null(b.report);
    succeed(&b, second);
    assert_int_equal(next_answer(&b)->spec_version, 8);
    bench_close(&b);
}

TEST(test_a_withdrawn_command_is_not_tried_again)
{
    struct bench b;

    open_with_task(&b);
    (void)command(&b, 7, 1);
    bench_answer(&b, 0, ERR_UNAVAILABLE);
    bench_task(&b, 1, TASK_RUNNING);
    assert_null(next_answer(&b));
    b.now += 60 * NS_PER_S;
    assert_int_equal(bench_settle(&b), 0);
    bench_close(&b);
}

TEST(test_a_fetch_that_hangs_does_not_keep_the_task)
{
    struct assign f = { 0 };
    struct bench b;
    uint64_t token;

    open_with_task(&b);
    token = command(&b, 7, 1);
    frame_gone(&f, "task", 1);
    assert_int_equal(bench_assign(&b, &f), 0);
    assert_int_equal(bench_settle(&b), 3); /* stop, remove, destroy */
    agent_progress(b.agent, token, "too late");
    succeed(&b, token);
    assert_int_equal(bench_settle(&b), 0);
    bench_close(&b);
}

TEST(test_after_a_restart_the_fetch_waits_for_a_manager_and_its_credentials)
{
    const struct agent_observed found = { .task_id = id_of(1), .running = true, .started = true };
    struct assign f = { .version = 1 };
    struct bench b;

    bench_open_stopped(&b);
    add_command(frame_task(&f, 1, TASK_RUNNING), 7, 1);
    assert_int_equal(agent_load(b.agent, &f), 0);
    fields_deinit(&assign_type, &f);
    assert_int_equal(agent_observe(b.agent, &found, b.wall), 0);
    agent_started(b.agent, b.now);
    assert_int_equal(bench_settle(&b), 1); /* its sandbox */
    b.version = 1;
    (void)command(&b, 7, 1);
    bench_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_answer_follows_the_last_image),
        cmocka_unit_test(test_progress_is_reported_beside_the_status_of_the_task),
        cmocka_unit_test(test_a_fetch_waits_as_the_registry_asks_and_still_ends_within_minutes),
        cmocka_unit_test(test_a_fetch_is_repeated_like_that_of_a_task_and_never_fails_the_task),
        cmocka_unit_test(test_the_result_of_an_earlier_command_does_not_answer_a_later_one),
        cmocka_unit_test(test_a_withdrawn_command_is_not_tried_again),
        cmocka_unit_test(test_a_fetch_that_hangs_does_not_keep_the_task),
        cmocka_unit_test(test_after_a_restart_the_fetch_waits_for_a_manager_and_its_credentials),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
