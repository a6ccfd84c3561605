/* What the commands say of themselves. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/shared/options/help.h"
#include "tests/support/unit.h"

static const struct option_def create_options[] = {
    { .name = "name", .letter = 'n', .placeholder = "NAME", .help = "name of the boat" },
    { .name = "force", .kind = OPTION_FLAG, .help = ".dots, a \\ and a hy-phen" },
    OPTIONS_END,
};
static const struct command boats[] = {
    { .name = "boat create", .usage = "PLACE", .help = "build a boat", .options = create_options },
    { .name = "boat ls", .help = "list the boats" },
    COMMANDS_END,
};
static const struct command rest[] = {
    { .name = "boatswain", .help = "another word" },
    COMMANDS_END,
};
static const struct command *const tables[] = { boats, rest };
static const struct command_groups groups = { tables, ARRAY_LEN(tables) };

static char *text;
static size_t text_len;
static FILE *stream;

static void begin(void)
{
    stream = open_memstream(&text, &text_len);
    assert_non_null(stream);
}

static void end(void)
{
    assert_int_equal(fclose(stream), 0);
}

TEST(test_a_group_is_a_word_not_a_prefix)
{
    begin();
    assert_true(help_group(&groups, "boat", stream));
    end();
    assert_string_equal(text, "usage: shoal boat COMMAND\n\n"
                              "  boat create           build a boat\n"
                              "  boat ls               list the boats\n");
    free(text);
}

TEST(test_a_word_that_no_command_begins_with)
{
    static const char *const words[] = { "", "boa", "boatswain", "create", "boat create" };

    for (size_t i = 0; i < ARRAY_LEN(words); i++) {
        begin();
        assert_false(help_group(&groups, words[i], stream));
        end();
        assert_string_equal(text, "");
        free(text);
    }
}

TEST(test_the_manual_has_each_command_and_option_as_text)
{
    begin();
    help_manual(&groups, stream);
    end();
    assert_non_null(strstr(text, ".SS shoal \\&boat create\n"));
    assert_non_null(strstr(text, ".SS shoal \\&boat ls\n"));
    assert_non_null(strstr(text, ".SS shoal \\&boatswain\n"));
    assert_non_null(strstr(text,
                           ".TP\n\\fB\\-n\\fR, \\fB\\-\\-\\fR\\fB\\&name\\fR \\fI\\&NAME\\fR\n"
                           "\\&name of the boat\n"));
    assert_non_null(strstr(text, "\n\\&.dots, a \\e and a hy\\-phen\n"));
    free(text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_group_is_a_word_not_a_prefix),
        cmocka_unit_test(test_a_word_that_no_command_begins_with),
        cmocka_unit_test(test_the_manual_has_each_command_and_option_as_text),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
