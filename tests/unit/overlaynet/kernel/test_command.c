/* Programs that are run to their end. */
#include "overlaynet/kernel/command.h"

#include <signal.h>

#include "tests/support/unit.h"

static void on_signal(UNUSED int number)
{
}

TEST(test_a_signal_to_the_caller_does_not_stop_the_program)
{
    const char *script = "for i in 1 2 3 4 5; do kill -USR1 $PPID; sleep 0.02; done";
    struct sigaction action = { .sa_handler = on_signal };
    char *argv[] = { (char[]){ "sh" }, NULL };
    struct errmsg why;
    struct buf output;

    buf_init(&output, 256);
    assert_int_equal(sigaction(SIGUSR1, &action, NULL), 0);
    assert_int_equal(command_run(argv, script, &output, &why), 0);
    buf_deinit(&output);
}

TEST(test_an_error_names_the_program)
{
    char *argv[] = { (char[]){ "sh" }, NULL };
    struct errmsg why;
    struct buf output;

    buf_init(&output, 256);
    assert_true(command_run(argv, "kill -KILL $$", &output, &why) < 0);
    assert_string_equal(why.text, "sh was ended by signal 9 (Killed)");
    assert_true(command_run(argv, "echo one; echo two; false", &output, &why) < 0);
    assert_string_equal(why.text, "sh failed: one");
    buf_deinit(&output);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_signal_to_the_caller_does_not_stop_the_program),
        cmocka_unit_test(test_an_error_names_the_program),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
