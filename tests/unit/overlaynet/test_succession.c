/* A new daemon takes the traffic over from the process before it. */
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "overlaynet/control/succession.h"
#include "tests/support/unit.h"

TEST(test_a_process_that_is_slow_to_exit_is_waited_for)
{
    char dir[] = "/tmp/shoal-succession.XXXXXX", path[64];
    struct fault why;
    pid_t before;
    int lock, rc;

    assert_non_null(mkdtemp(dir));
    assert_int_equal(succession_take(dir, &lock, &why), 0);
    before = fork();
    if (before == 0)
        _exit((int)sleep(4)); /* as on an overloaded host */
    (void)close(lock);
    rc = succession_take(dir, &lock, &why);
    (void)snprintf(path, sizeof(path), "%s/lock", dir);
    (void)unlink(path);
    (void)rmdir(dir);
    assert_int_equal(waitpid(before, NULL, 0), before);
    assert_int_equal(rc, 0);
    (void)close(lock);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_process_that_is_slow_to_exit_is_waited_for),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
