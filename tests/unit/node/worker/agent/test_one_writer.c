/* A node starts no task beside another one of its slot, or while a writer of its volume stops. */
#include <string.h>

#include "tests/unit/node/worker/agent/support_agent.h"

enum { OLD = 1, NEW = 2 };

struct shape {
    unsigned service, slot;
    const char *volume; /* or a host path; NULL: none */
    bool read_only;
    enum task_sharing sharing;
};

static void add(struct assign *f, unsigned n, enum task_state desired, struct shape shape)
{
    struct task *t = frame_task(f, n, desired);
    struct mount *m;

    t->service_id = id_of(100 + shape.service);
    t->service_id.text[0] = (char)('a' + shape.service % 10); /* 10 is 0 after a rollback */
    t->slot = shape.slot;
    t->sharing = shape.sharing;
    if (shape.volume == NULL)
        return;
    m = LIST_ADD(&t->spec.container->mounts);
    assert_non_null(m);
    m->type = shape.volume[0] == '/' ? MOUNT_BIND : MOUNT_VOLUME;
    m->read_only = shape.read_only;
    assert_int_equal(str_set(&m->source, shape.volume), 0);
    assert_int_equal(str_set(&m->target, "/data"), 0);
}

/* Answers everything but the stop, whose token it notes. Returns whether NEW was started. */
static bool starts(struct bench *b, uint64_t *stop)
{
    struct id id = id_of(NEW);
    bool started = false;

    for (int turn = 0; turn < 8; turn++) {
        bench_pass(b);
        for (size_t i = 0; i < b->count; i++) {
            if (b->seen[i].kind == AGENT_CONTAINER_STOP) {
                *stop = b->seen[i].token;
                continue;
            }
            started |=
                b->seen[i].kind == AGENT_CONTAINER_START && id_equal(&b->seen[i].task_id, &id);
            bench_answer(b, i, 0);
        }
    }
    return started;
}

static void assert_starts_after_the_stop(struct bench *b, uint64_t stop)
{
    bench_pass_later(b);
    assert_int_equal(bench_state(b, NEW), TASK_READY);
    assert_int_equal(bench_status(b, NEW)->cause, TASK_CAUSE_RIVAL);
    assert_non_null(strstr(bench_status(b, NEW)->message, "to stop"));
    agent_result(b->agent, &(struct agent_result){ .token = stop }, b->now, b->wall);
    assert_true(starts(b, &stop));
    bench_pass_later(b);
    assert_true(bench_status(b, NEW)->healthy);
}

TEST(test_which_tasks_wait)
{
    static const struct {
        struct shape old;
        enum task_state old_desired; /* TASK_REMOVE: its row is gone */
        struct shape next;
        bool waits;
    } rows[] = {
        { { .slot = 1 }, TASK_SHUTDOWN, { .slot = 1, .sharing = TASK_SHARING_ALONE }, true },
        { { .slot = 1 }, TASK_SHUTDOWN, { .slot = 1 }, true },
        { { .slot = 1 }, TASK_REMOVE, { .slot = 1 }, true },
        { { .slot = 1 }, TASK_RUNNING, { .slot = 1, .sharing = TASK_SHARING_ALONE }, true },
        { { .slot = 1 }, TASK_RUNNING, { .slot = 1 }, false }, /* start-first of an old leader */
        { { .slot = 1 }, TASK_SHUTDOWN, { .slot = 1, .sharing = TASK_SHARING_BESIDE }, false },
        { { .slot = 1 }, TASK_SHUTDOWN, { .slot = 2 }, false },
        { { .slot = 1 }, TASK_REMOVE, { .service = 1, .slot = 1 }, false },
        { { .slot = 1 }, TASK_REMOVE, { .service = 10, .slot = 1 }, true },
        { { .volume = "a" }, TASK_REMOVE, { .service = 1, .volume = "a" }, true },
        { { .volume = "a" }, TASK_REMOVE, { .service = 1, .volume = "b" }, false },
        { { .volume = "a" }, TASK_RUNNING, { .service = 1, .volume = "a" }, false },
        { { .volume = "/srv" }, TASK_REMOVE, { .service = 1, .volume = "/srv" }, true },
        { { .volume = "/srv" }, TASK_REMOVE, { .slot = 1, .volume = "/srv" }, false },
        { { .volume = "/run/a" }, TASK_REMOVE, { .service = 1, .volume = "/run/a" }, false },
        { { .volume = "a", .read_only = true },
          TASK_REMOVE,
          { .service = 1, .volume = "a" },
          false },
        { { .slot = 1, .volume = "a{{.Task.Slot}}" }, TASK_REMOVE, { .volume = "a1" }, true },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct assign first = { 0 }, second = { 0 };
        uint64_t stop = 0;
        struct bench b;

        print_message("  row %zu\n", i);
        bench_open(&b);
        add(&first, OLD, TASK_RUNNING, rows[i].old);
        assert_int_equal(bench_assign_all(&b, &first), 0);
        (void)bench_settle(&b);
        if (rows[i].old_desired != TASK_REMOVE)
            add(&second, OLD, rows[i].old_desired, rows[i].old);
        add(&second, NEW, TASK_RUNNING, rows[i].next);
        assert_int_equal(bench_assign_all(&b, &second), 0);
        assert_int_equal(starts(&b, &stop), !rows[i].waits);
        if (rows[i].waits && rows[i].old_desired != TASK_RUNNING)
            assert_starts_after_the_stop(&b, stop);
        bench_close(&b);
    }
}

TEST(test_a_new_daemon_waits_for_a_container_that_it_knows_nothing_of)
{
    struct agent_observed old = { .task_id = id_of(OLD), .running = true };
    struct assign f = { .version = 1 };
    uint64_t stop = 0;
    struct bench b;

    bench_open_stopped(&b);
    add(&f, NEW, TASK_RUNNING, (struct shape){ .slot = 1, .sharing = TASK_SHARING_ALONE });
    assert_int_equal(agent_load(b.agent, &f), 0);
    assert_int_equal(agent_observe(b.agent, &old, b.wall), 0);
    agent_started(b.agent, b.now);
    agent_connected(b.agent, b.now);
    assert_false(starts(&b, &stop));
    assert_int_equal(bench_assign_all(&b, &f), 0); /* the managers do not know it either */
    assert_false(starts(&b, &stop));
    assert_starts_after_the_stop(&b, stop);
    bench_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_which_tasks_wait),
        cmocka_unit_test(test_a_new_daemon_waits_for_a_container_that_it_knows_nothing_of),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
