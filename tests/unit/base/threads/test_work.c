/* The order of work on one thread, and what pausing, closing and cancelling do to it. */
#include <poll.h>
#include <string.h>

#include "base/threads/work.h"
#include "tests/support/unit.h"

struct piece {
    struct work work;
    char name;
    struct piece *next; /* its `done` submits that */
};

static struct world {
    uv_loop_t loop;
    struct work_pools *pools;
    uv_sem_t begun;
    struct piece pieces[3];
    char ran[8];
    char reported[8]; /* a capital for cancelled work, and "." for the end of the pools */
} w;

static void run(struct work *work)
{
    w.ran[strlen(w.ran)] = CONTAINER_OF(work, struct piece, work)->name;
    uv_sem_post(&w.begun);
}

static void done(struct work *work)
{
    struct piece *p = CONTAINER_OF(work, struct piece, work);

    w.reported[strlen(w.reported)] = (char)(work->is_cancelled ? p->name - 'a' + 'A' : p->name);
    if (p->next != NULL)
        work_submit(w.pools, POOL_QUICK, &p->next->work);
}

static void on_closed(UNUSED void *owner)
{
    w.reported[strlen(w.reported)] = '.';
}

static int start(UNUSED void **state)
{
    w = (struct world){ 0 };
    for (size_t i = 0; i < ARRAY_LEN(w.pieces); i++)
        w.pieces[i] = (struct piece){ { .run = run, .done = done }, .name = (char)('a' + i) };
    assert_int_equal(uv_loop_init(&w.loop), 0);
    assert_int_equal(uv_sem_init(&w.begun, 0), 0);
    return work_pools_new(&w.loop, &(struct work_config){ .threads[POOL_QUICK] = 1 }, &w.pools);
}

static void expect_end(const char *ran, const char *reported)
{
    assert_int_equal(uv_run(&w.loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&w.loop), 0);
    uv_sem_destroy(&w.begun);
    assert_string_equal(w.ran, ran);
    assert_string_equal(w.reported, reported);
}

TEST(test_closing_finishes_all_work_in_order)
{
    w.pieces[0].next = &w.pieces[2];
    work_submit(w.pools, POOL_QUICK, &w.pieces[0].work);
    work_submit(w.pools, POOL_QUICK, &w.pieces[1].work);
    work_pools_close(w.pools, on_closed, NULL);
    expect_end("abc", "abc.");
}

TEST(test_cancelling_reports_finished_work_first_and_runs_no_more)
{
    w.pieces[0].next = &w.pieces[2];
    work_submit(w.pools, POOL_QUICK, &w.pieces[0].work);
    uv_sem_wait(&w.begun);
    work_pools_pause(w.pools);
    work_submit(w.pools, POOL_QUICK, &w.pieces[1].work);
    work_pools_cancel(w.pools, on_closed, NULL);
    expect_end("a", "aBC.");
}

TEST(test_patient_work_from_a_pause_is_reported_once_the_queue_is_empty)
{
    work_pools_pause(w.pools);
    (void)uv_run(&w.loop, UV_RUN_NOWAIT); /* takes the wake-up of the pause */
    for (size_t i = 0; i < ARRAY_LEN(w.pieces); i++) {
        w.pieces[i].work.is_patient = true;
        work_submit(w.pools, POOL_QUICK, &w.pieces[i].work);
    }
    assert_int_equal(work_pools_resume(w.pools), 0);
    (void)uv_run(&w.loop, UV_RUN_ONCE);
    assert_string_equal(w.reported, "abc");
    work_pools_cancel(w.pools, on_closed, NULL);
    expect_end("abc", "abc.");
}

/* A test cannot hold a thread between two pieces of work, where a pause would strand a patient one. */
TEST(test_a_pause_wakes_the_loop)
{
    struct pollfd loop = { .fd = uv_backend_fd(&w.loop), .events = POLLIN };

    (void)uv_run(&w.loop, UV_RUN_NOWAIT);
    assert_int_equal(poll(&loop, 1, 0), 0);
    work_pools_pause(w.pools);
    assert_int_equal(poll(&loop, 1, 0), 1);
    work_pools_cancel(w.pools, on_closed, NULL);
    expect_end("", ".");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_closing_finishes_all_work_in_order, start),
        cmocka_unit_test_setup(test_cancelling_reports_finished_work_first_and_runs_no_more, start),
        cmocka_unit_test_setup(test_patient_work_from_a_pause_is_reported_once_the_queue_is_empty,
                               start),
        cmocka_unit_test_setup(test_a_pause_wakes_the_loop, start),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
