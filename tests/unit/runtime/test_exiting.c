/* Calls for a container whose process has ended, made before the runtime has seen that. */
#include <signal.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/process.h"
#include "runtime/change.h"
#include "support_runtime.h"
#include "tests/support/unit.h"

static struct fixture fx;

/* The loop does not turn after the kill, so the next call finds the container running. */
static void start_and_end_unseen(const char *oci_runtime, const char *id)
{
    int fd;

    fixture_init_with(&fx, oci_runtime);
    fixture_import_busybox(&fx);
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
    start_and_end_unseen(NULL, "paused");
    runtime_container_pause(fx.rt, "paused", on_waited, &w);
    assert_int_equal(wait_call(&w), ERR_CONFLICT);
    assert_string_equal(w.message, "container paused is not running");
    assert_int_equal(wait_exited(&fx, "paused")->exit_code, 128 + SIGKILL);
    fixture_deinit(&fx);
}

/* runc refuses them; crun does not. */
TEST(test_limits_are_kept_for_the_next_start)
{
    struct waited w = { .fixture = &fx };

    NEED_CONTAINERS();
    if (access("/usr/sbin/runc", X_OK) < 0 && access("/usr/bin/runc", X_OK) < 0)
        SKIP("%s", "needs runc");
    start_and_end_unseen("runc", "updated");
    runtime_container_update(fx.rt, "updated", &(struct container_limits){ .pids = 77 }, NULL,
                             on_waited, &w);
    assert_int_equal(wait_call(&w), 0);
    assert_int_equal(wait_exited(&fx, "updated")->spec->limits.pids, 77);
    fixture_deinit(&fx);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_pause_is_a_conflict),
        cmocka_unit_test(test_limits_are_kept_for_the_next_start),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
