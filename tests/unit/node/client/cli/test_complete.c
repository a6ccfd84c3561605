/* What a shell offers while a command line is typed. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/shared/options/complete.h"
#include "tests/support/unit.h"

static const struct option_def create_options[] = {
    { .name = "name", .letter = 'n', .placeholder = "NAME", .help = "its name" },
    { .name = "force", .kind = OPTION_FLAG, .help = "ask no questions" },
    OPTIONS_END,
};
static const struct command boats[] = {
    { .name = "boat create", .usage = "PLACE", .help = "build one", .options = create_options },
    { .name = "boat run",
      .usage = "PROGRAM",
      .help = "use one",
      .options = create_options,
      .stop_at_first = true },
    COMMANDS_END,
};
static const struct command rest[] = {
    { .name = "boatswain", .help = "another word" },
    { .name = "boat ls", .help = "list them" },
    COMMANDS_END,
};
static const struct command *const tables[] = { boats, rest };
static const struct command_groups groups = { tables, ARRAY_LEN(tables) };

#define WORDS_MAX 8

TEST(test_candidates_of_a_command_line)
{
    static const struct {
        const char *why;
        const char *words[WORDS_MAX]; /* after `shoal`; the last is being typed */
        const char *candidates;
    } cases[] = {
        { "a group is one candidate", { "boa" }, "boat\t\nboatswain\tanother word\n" },
        { "what is no command of the tables", { "da" }, "daemon\trun a node\n" },
        { "all commands of a group, from all tables",
          { "boat", "" },
          "create\tbuild one\nrun\tuse one\nls\tlist them\n" },
        { "the beginning of one", { "boat", "c" }, "create\tbuild one\n" },
        { "a group is a word, not a prefix", { "boa", "" }, "" },
        { "a command without a group has no second word", { "boatswain", "" }, "" },
        { "options",
          { "boat", "create", "-" },
          "--name\tits name\n--force\task no questions\n--help\tshow the options\n" },
        { "the beginning of one", { "boat", "create", "--fo" }, "--force\task no questions\n" },
        { "arguments are not in the tables", { "boat", "create", "" }, "" },
        { "options after an argument", { "boat", "create", "here", "--n" }, "--name\tits name\n" },
        { "a value is not an option", { "boat", "create", "--name", "-" }, "" },
        { "nor after the short name", { "boat", "create", "-n", "-" }, "" },
        { "after the value", { "boat", "create", "-n", "x", "--n" }, "--name\tits name\n" },
        { "a flag has no value", { "boat", "create", "--force", "--n" }, "--name\tits name\n" },
        { "none after --", { "boat", "create", "--", "--n" }, "" },
        { "options of the program that is run are its own", { "boat", "run", "sh", "--n" }, "" },
        { "but those before it are ours", { "boat", "run", "--n" }, "--name\tits name\n" },
        { "another socket", { "--socket", "/x", "boat", "l" }, "ls\tlist them\n" },
        { "help of a command", { "help", "boat", "l" }, "ls\tlist them\n" },
        { "an unknown command", { "ship", "sink", "--n" }, "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char *words[WORDS_MAX], *text = NULL;
        size_t count = 0, text_len = 0;
        FILE *out = open_memstream(&text, &text_len);

        print_message("  %s\n", cases[i].why);
        assert_non_null(out);
        for (; count < WORDS_MAX && cases[i].words[count] != NULL; count++)
            assert_non_null(words[count] = strdup(cases[i].words[count]));
        complete_words(&groups, count, words, out);
        assert_int_equal(fclose(out), 0);
        assert_string_equal(text, cases[i].candidates);
        free(text);
        while (count > 0)
            free(words[--count]);
    }
}

TEST(test_nothing_typed_yet)
{
    char *text = NULL;
    size_t text_len = 0;
    FILE *out = open_memstream(&text, &text_len);

    assert_non_null(out);
    complete_words(&groups, 0, NULL, out);
    assert_int_equal(fclose(out), 0);
    assert_non_null(strstr(text, "boat\t\n"));
    assert_null(strstr(text, "create"));
    free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_candidates_of_a_command_line),
        cmocka_unit_test(test_nothing_typed_yet),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
