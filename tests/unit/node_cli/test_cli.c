/* The client as a program of its own: this test links every command with the client's libraries alone. */
#include "base/attr.h"
#include "base/unconst.h"
#include "node/client/cli/cli.h"
#include "tests/support/unit.h"

static int run_extra(struct invocation *in)
{
    return in->args.count == 1 ? 41 : 42;
}

static int run(const char *first, const char *second, const char *third)
{
    static const struct command none[] = { COMMANDS_END };
    static const struct command extra[] = {
        { .name = "chaos try", .usage = "WORD", .help = "try", .max_args = 1, .run = run_extra },
        COMMANDS_END,
    };
    static const struct cli_program program = { .commit = "",
                                                .copy_commands = none,
                                                .chaos_commands = extra };
    const char *argv[] = { "shoal", first, second, third, NULL };

    return cli_main(4, unconst(argv), &program);
}

static void test_the_commands_that_main_adds_are_found(UNUSED void **state)
{
    assert_int_equal(run("chaos", "try", "word"), 41);
    assert_int_equal(run("container", "cp", "--help"), EXIT_USAGE);
    assert_int_equal(run("container", "diff", "--help"), EXIT_OK);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_commands_that_main_adds_are_found),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
