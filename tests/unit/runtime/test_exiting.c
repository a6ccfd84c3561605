/* Calls for a container whose process has ended, made before the runtime has seen that. */
#include <signal.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/process.h"
#include "runtime/change.h"
#include "support_runtime.h"
#include "tests/support/unit.h"

static struct fixture fx;

static int set_up(UNUSED void **state)
{
    if (fixture_missing() == NULL) {
        fixture_init(&fx);
        fixture_import_busybox(&fx);
    }
    return 0;
}

static int tear_down(UNUSED void **state)
{
    if (fixture_missing() == NULL)
        fixture_deinit(&fx);
    return 0;
}

/* The loop does not turn after the kill, so the next call finds the container running. */
static void start_and_end_unseen(const char *id)
{
    int fd;

    start_forever(&fx, id);
    fd = process_open_child(runtime_container_inspect(fx.rt, id)->pid);
    assert_int_equal(process_signal(fd, SIGKILL), 0);
    assert_int_equal(process_wait_fd(fd, 60000), 0);
    close(fd);
    assert_int_equal(runtime_container_inspect(fx.rt, id)->state, CONTAINER_RUNNING);
}

/* A commit goes on after this error, and after no other. */
TEST(test_a_pause_is_a_conflict)
{
    struct waited w = { .fixture = &fx };

    NEED_CONTAINERS();
    start_and_end_unseen("paused");
    runtime_container_pause(fx.rt, "paused", on_waited, &w);
    assert_int_equal(wait_call(&w), ERR_CONFLICT);
    assert_string_equal(w.message, "container paused is not running");
    assert_int_equal(wait_exited(&fx, "paused")->exit_code, 128 + SIGKILL);
}

TEST(test_limits_are_kept_for_the_next_start)
{
    struct waited w = { .fixture = &fx };

    NEED_CONTAINERS();
    start_and_end_unseen("updated");
    runtime_container_update(fx.rt, "updated", &(struct container_limits){ .pids = 77 }, on_waited,
                             &w);
    assert_int_equal(wait_call(&w), 0);
    assert_int_equal(wait_exited(&fx, "updated")->spec->limits.pids, 77);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_pause_is_a_conflict),
        cmocka_unit_test(test_limits_are_kept_for_the_next_start),
    };

    return cmocka_run_group_tests(tests, set_up, tear_down);
}
