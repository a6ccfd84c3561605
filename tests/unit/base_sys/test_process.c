/* The two time limits of a program that is run to its end. */
#include "base/sys/process.h"

#include <errno.h>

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_output_does_not_extend_a_total_limit),
        cmocka_unit_test(test_output_extends_an_idle_limit),
        cmocka_unit_test(test_a_silent_program_is_killed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
