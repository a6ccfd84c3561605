#include <string.h>
#include <time.h>

#include "base/log.h"
#include "node/worker/host/loop_check.h"
#include "tests/support/unit.h"

static unsigned reports;

static void count_report(UNUSED void *arg, UNUSED enum log_level level, struct slice line)
{
    reports += memmem(line.ptr, line.len, "slow turn", 9) != NULL;
}

static wall_ns no_date(UNUSED void *arg)
{
    return 0;
}

static mono_ns no_time(UNUSED void *arg)
{
    return 0;
}

static int64_t computed_ms(void)
{
    struct timespec t;

    assert_int_equal(clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t), 0);
    return t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static void compute(uv_timer_t *timer)
{
    int64_t end = computed_ms() + LOOP_TURN_MS_MAX + 5;

    while (computed_ms() < end)
        continue;
    uv_close((uv_handle_t *)timer, NULL);
}

TEST(test_a_turn_that_computes_for_long_is_reported)
{
    struct loop_check check;
    uv_timer_t timer, after;
    uv_loop_t loop;

    log_setup(
        &(struct log_config){ .sink = count_report, .wall_clock = no_date, .mono_clock = no_time });
    assert_int_equal(uv_loop_init(&loop), 0);
    loop_check_open(&check, &loop);
    assert_int_equal(uv_timer_init(&loop, &timer), 0);
    assert_int_equal(uv_timer_start(&timer, compute, 0, 0), 0);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_timer_init(&loop, &after), 0);
    uv_close((uv_handle_t *)&after, NULL); /* one more turn */
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_true(reports > 0);
    loop_check_close(&check);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    log_setup(NULL);
}

TEST(test_waiting_for_events_or_a_processor_is_not_being_blocked)
{
    const struct loop_times zero = { 0 };

    assert_int_equal(
        loop_blocked_ns(
            &zero,
            &(struct loop_times){ .elapsed = 900, .computing = 10, .idle = 200, .runnable = 300 }),
        390);
    assert_int_equal(
        loop_blocked_ns(&zero,
                        &(struct loop_times){ .elapsed = 900, .idle = 800, .runnable = 700 }),
        0);
    assert_int_equal(loop_blocked_ns(&zero, &(struct loop_times){ .elapsed = 900, .runnable = -1 }),
                     0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_turn_that_computes_for_long_is_reported),
        cmocka_unit_test(test_waiting_for_events_or_a_processor_is_not_being_blocked),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
