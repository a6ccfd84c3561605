/* The client as a program of its own: this test links every command with the client's libraries alone. */
#include <stdlib.h>
#include <string.h>

#include "base/attr.h"
#include "base/unconst.h"
#include "node/client/cli/cli.h"
#include "node/client/cli/first_screen.h"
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
        { .name = "chaos lab", .help = "of node/tools", .run = run_extra },
        { .name = "chaos run", .help = "of node/tools", .run = run_extra },
        COMMANDS_END,
    };
    static const struct cli_program program = { .commit = "",
                                                .copy_commands = none,
                                                .chaos_commands = extra };
    const char *argv[] = { "shoal", first, second, third, NULL };

    return cli_main(second == NULL ? 2 : third == NULL ? 3 : 4, unconst(argv), &program);
}

static void test_the_commands_that_main_adds_are_found(UNUSED void **state)
{
    assert_int_equal(run("chaos", "try", "word"), 41);
    assert_int_equal(run("container", "cp", "--help"), EXIT_USAGE);
    assert_int_equal(run("container", "diff", "--help"), EXIT_OK);
}

/* Returns owned. */
static char *output_of(const char *word, const char *group)
{
    FILE *before = stdout;
    char *text;
    size_t len;
    int status;

    stdout = open_memstream(&text, &len);
    status = run(word, group, NULL);
    (void)fclose(stdout);
    stdout = before;
    assert_int_equal(status, EXIT_OK);
    return text;
}

TEST(test_the_first_screen_is_small_and_names_only_commands)
{
    char *all = output_of("help", NULL), *first = output_of("--help", NULL);
    size_t count = 0;

    for (const struct first_screen_row *r = first_screen_rows; r->text != NULL; r++) {
        char line[64];

        if (r->command == NULL)
            continue;
        count++;
        (void)snprintf(line, sizeof(line), "\n  %s  ", r->command);
        if (strstr(all, line) == NULL || strstr(first, line) == NULL)
            fail_msg("%s is no command, or is not shown", r->command);
    }
    assert_in_range(count, 15, 25);
    for (const char *line = first; *line != '\0'; line += strcspn(line, "\n") + 1)
        assert_in_range(strcspn(line, "\n"), 0, 80);
    assert_non_null(strstr(first, "`shoal help` lists all commands"));
    assert_true(strstr(first, "  join ") < strstr(first, "service create") &&
                strstr(first, "service create") < strstr(first, "network create") &&
                strstr(first, "network create") < strstr(first, "chaos lab") &&
                strstr(first, "chaos lab") < strstr(first, "doctor"));
    assert_non_null(strstr(first, "  join "));
    assert_non_null(strstr(first, "stack backup"));
    assert_non_null(strstr(first, "stack restore"));
    assert_null(strstr(first, "volume unbind"));
    free(all);
    free(first);
}

TEST(test_a_group_lists_the_commands_for_emergencies_last)
{
    char *volume = output_of("help", "volume"), *network = output_of("help", "network");
    const char *title = strstr(volume, "\nFor emergencies:\n");

    assert_non_null(title);
    assert_non_null(strstr(title, "volume unbind"));
    assert_non_null(strstr(volume, "volume status"));
    assert_null(strstr(title, "volume status"));
    assert_null(strstr(network, "emergencies"));
    free(volume);
    free(network);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_commands_that_main_adds_are_found),
        cmocka_unit_test(test_a_group_lists_the_commands_for_emergencies_last),
        cmocka_unit_test(test_the_first_screen_is_small_and_names_only_commands),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
