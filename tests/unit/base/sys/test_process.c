/* What a child starts with, and the two time limits of a program that is run to its end. */
#include "base/sys/process.h"

#include <errno.h>
#include <sys/wait.h>

#include "tests/support/unit.h"

TEST(test_output_does_not_extend_a_total_limit)
{
    const char *argv[] = { "sh", "-c", "while echo; do sleep 0.02; done", NULL };
    struct buf output;
    int status;

    buf_init(&output, 256);
    assert_int_equal(process_run(argv, NULL, -1, 200, &output, &status), -ETIMEDOUT);
    buf_deinit(&output);
}

TEST(test_output_extends_an_idle_limit)
{
    const char *argv[] = { "sh", "-c", "for i in $(seq 32); do echo; sleep 0.1; done", NULL };
    struct buf output;
    int status;

    buf_init(&output, 256);
    assert_int_equal(process_run_until_idle(argv, NULL, -1, 3000, &output, &status), 0);
    assert_int_equal(status, 0);
    assert_int_equal(output.len, 32);
    buf_deinit(&output);
}

TEST(test_a_silent_program_is_killed)
{
    const char *argv[] = { "sleep", "600", NULL };
    struct buf output;
    int status;

    buf_init(&output, 256);
    assert_int_equal(process_run_until_idle(argv, NULL, -1, 50, &output, &status), -ETIMEDOUT);
    buf_deinit(&output);
}

static void expect_score(int asked, const char *expected)
{
    const char *argv[] = { "sh", "-c", "[ $(cat /proc/self/oom_score_adj) = $0 ]", expected, NULL };
    int status;
    pid_t pid;

    assert_int_equal(asked == 0 ? process_spawn(argv, NULL, NULL, NULL, 0, &pid)
                                : process_spawn_scored(asked, argv, NULL, NULL, NULL, 0, &pid),
                     0);
    assert_int_equal(process_wait(pid, 60000, &status), 0);
    assert_int_equal(status, 0);
}

/* A negative score would need CAP_SYS_RESOURCE. */
TEST(test_a_child_inherits_the_oom_score_only_on_request)
{
    uint64_t ours;

    assert_int_equal(file_write("/proc/self/oom_score_adj", slice_of_str("700"), 0), 0);
    expect_score(0, "0");
    expect_score(300, "300");
    expect_score(PROCESS_OOM_INHERIT, "700");
    assert_int_equal(file_read_number("/proc/self/oom_score_adj", &ours), 0);
    assert_int_equal(ours, 700);
}

TEST(test_a_failed_start_names_its_cause_and_leaves_no_child)
{
    static const struct {
        const char *program, *dir;
        int err;
    } cases[] = {
        { "no-such-program", NULL, -ENOENT },
        { "/no/such/program", NULL, -ENOENT },
        { "/etc/passwd", NULL, -EACCES },
        { "true", "/etc/passwd", -ENOTDIR },
    };
    pid_t pid;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++)
        assert_int_equal(process_spawn((const char *[]){ cases[i].program, NULL }, cases[i].dir,
                                       NULL, NULL, 0, &pid),
                         cases[i].err);
    assert_int_equal(waitpid(-1, NULL, WNOHANG), -1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_output_does_not_extend_a_total_limit),
        cmocka_unit_test(test_output_extends_an_idle_limit),
        cmocka_unit_test(test_a_silent_program_is_killed),
        cmocka_unit_test(test_a_child_inherits_the_oom_score_only_on_request),
        cmocka_unit_test(test_a_failed_start_names_its_cause_and_leaves_no_child),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
