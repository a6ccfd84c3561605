/* A new daemon takes the traffic over from the process before it. */
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "overlaynet/control/succession.h"
#include "tests/support/unit.h"

TEST(test_a_process_that_is_slow_to_exit_is_waited_for)
{
    char dir[] = "/tmp/shoal-succession.XXXXXX", path[64];
    struct errmsg why;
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

/* As on a full disk. */
static int end_without_writing(const char *dir)
{
    struct rlimit before;
    struct errmsg why;
    int rc;

    (void)signal(SIGXFSZ, SIG_IGN);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &before), 0);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){ 0, before.rlim_max }), 0);
    rc = succession_end(dir, &why);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &before), 0);
    return rc;
}

TEST(test_the_traffic_process_is_ended_also_if_no_epoch_can_be_written)
{
    char dir[] = "/tmp/shoal-succession.XXXXXX";
    struct errmsg why;
    uint32_t boot;
    pid_t traffic;
    int lock, rc;

    assert_non_null(mkdtemp(dir));
    assert_int_equal(succession_end(dir, &why), 0); /* there never was one */
    assert_int_equal(succession_announce(dir, &boot, &why), 0);
    assert_int_equal(succession_take(dir, &lock, &why), 0);
    traffic = fork();
    if (traffic == 0) {
        (void)alarm(60); /* if the test fails */
        while (!succession_is_over(dir, boot))
            (void)usleep(1000);
        _exit(0);
    }
    (void)close(lock);
    rc = end_without_writing(dir);
    (void)unlink(path_of("%s/epoch", dir).text);
    (void)unlink(path_of("%s/lock", dir).text);
    (void)rmdir(dir);
    assert_int_equal(waitpid(traffic, NULL, 0), traffic);
    assert_int_equal(rc, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_process_that_is_slow_to_exit_is_waited_for),
        cmocka_unit_test(test_the_traffic_process_is_ended_also_if_no_epoch_can_be_written),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
