/* When a node asks for tokens. This file stands in for the clock, the runtime and the leader. */
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/shared/object/labels.h"
#include "node/worker/peer/requests.h"
#include "node/worker/task_tokens/task_tokens.h"
#include "runtime/host/tree.h"
#include "runtime/runtime.h"
#include "tests/support/unit.h"

#define TASKS 70

static struct fixture {
    char dir[32];
    struct task_tokens *tokens;
    struct task_container container;
    struct task task;
    struct id leader;
    mono_ns now;
    peer_answered reply;
    void *questions[4 * TASKS];
    size_t asked, answered, started;
} f;

uint64_t uv_hrtime(void)
{
    return f.now;
}

const struct container_info *runtime_container_inspect(UNUSED struct runtime *rt,
                                                       UNUSED const char *id)
{
    static const struct container_info running;

    return &running;
}

int peer_ask(UNUSED struct links *links, UNUSED const struct id *node,
             UNUSED enum peer_request kind, UNUSED const void *request, peer_answered done,
             void *owner, struct peer_stream **out)
{
    assert_true(f.asked < ARRAY_LEN(f.questions));
    f.reply = done;
    *out = f.questions[f.asked++] = owner;
    return 0;
}

void peer_stream_abort(struct peer_stream *s, int err)
{
    f.reply(s, &f.leader, err, NULL);
}

static struct id leader(UNUSED void *ctx)
{
    return f.leader;
}

static const struct task *find_task(UNUSED void *ctx, UNUSED const char *id)
{
    return &f.task;
}

static void on_fetched(UNUSED void *owner, int err, UNUSED const char *why)
{
    f.started += err == 0;
}

static struct id id_of(uint8_t n)
{
    return id_from_random((const uint8_t[ID_RANDOM_LEN]){ 1, n });
}

static void start(uint8_t n)
{
    const struct id task = id_of(n);

    task_tokens_fetch(f.tokens, &task, on_fetched, NULL);
}

static void answer_all(void)
{
    struct issued_tokens issued = { .lifetime = 3600 * NS_PER_S };

    assert_int_equal(str_map_set(&issued.tokens, "a", "token"), 0);
    for (; f.answered < f.asked; f.now++)
        f.reply(f.questions[f.answered++], &f.leader, 0, &issued);
    str_map_clear(&issued.tokens);
}

static void tick_after(unsigned seconds)
{
    f.now += seconds * NS_PER_S;
    task_tokens_tick(f.tokens);
}

static int set_up(UNUSED void **state)
{
    const struct task_tokens_config cfg = { .leader = leader, .find_task = find_task };

    f = (struct fixture){ .dir = "/tmp/shoal-tokens-XXXXXX", .leader = id_of(0) };
    f.task.spec.container = &f.container;
    assert_int_equal(str_map_set(&f.container.labels, LABEL_IDENTITY, "a=b"), 0);
    assert_non_null(mkdtemp(f.dir));
    assert_int_equal(task_tokens_open(&cfg, f.dir, &f.tokens), 0);
    for (uint8_t n = TASKS; n > 0; n--)
        start(n);
    answer_all();
    assert_int_equal(f.started, TASKS);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    task_tokens_free(f.tokens);
    tree_remove_leftover(f.dir);
    str_map_clear(&f.container.labels);
    return 0;
}

TEST(test_the_earliest_is_renewed_first_and_an_answer_makes_room)
{
    tick_after(1800);
    assert_int_equal(f.asked - f.answered, 32);
    answer_all();
    assert_int_equal(f.asked, 2 * TASKS);
    assert_memory_equal(f.questions, f.questions + TASKS, TASKS * sizeof(void *));
}

TEST(test_only_a_task_with_tokens_starts_a_container_without_a_leader)
{
    f.leader = (struct id){ 0 };
    tick_after(1800);
    start(TASKS + 1);
    assert_int_equal(f.started, TASKS);
    start(1);
    assert_int_equal(f.started, TASKS + 1);
}

TEST(test_a_missing_leader_is_one_problem_of_a_service_and_delays_no_renewal)
{
    struct node_problems problems = { 0 };

    f.leader = (struct id){ 0 };
    for (int i = 0; i < 5; i++)
        tick_after(1800);
    assert_int_equal(task_tokens_problems(f.tokens, &problems.services), 0);
    assert_int_equal(problems.services.count, 1);
    fields_deinit(&node_problems_type, &problems);
    f.leader = id_of(0);
    tick_after(2);
    assert_true(f.asked > f.answered);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_the_earliest_is_renewed_first_and_an_answer_makes_room,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_only_a_task_with_tokens_starts_a_container_without_a_leader, set_up, tear_down),
        cmocka_unit_test_setup_teardown(
            test_a_missing_leader_is_one_problem_of_a_service_and_delays_no_renewal, set_up,
            tear_down),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
