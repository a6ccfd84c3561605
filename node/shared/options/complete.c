/* node/shared/options/complete.c - Computes a shell's completions from the tables of the commands. */
#include "node/shared/options/complete.h"

#include <string.h>

static bool begins_with(const char *text, const char *start)
{
    return strncmp(text, start, strlen(start)) == 0;
}

static void put_candidate(const char *text, size_t len, const char *description, FILE *out)
{
    (void)fprintf(out, "%.*s\t%s\n", (int)len, text, description);
}

/* --- The words of a command's name */

static size_t first_len(const struct command *c)
{
    return strcspn(c->name, " ");
}

static bool is_in_group(const struct command *c, const char *word)
{
    return strlen(word) == first_len(c) && begins_with(c->name, word) &&
           c->name[strlen(word)] == ' ';
}

static bool is_same_first_word(const struct command *a, const struct command *b)
{
    return first_len(a) == first_len(b) && strncmp(a->name, b->name, first_len(a)) == 0;
}

/* The first command with the same first word: a group is one candidate. */
static const struct command *first_of_group(const struct command_groups *groups,
                                            const struct command *c)
{
    for (size_t g = 0; g < groups->count; g++)
        for (const struct command *other = groups->items[g]; other->name != NULL; other++)
            if (is_same_first_word(other, c))
                return other;
    return c;
}

static void put_first_words(const struct command_groups *groups, const char *start, FILE *out)
{
    static const char *const others[][2] = { { "daemon", "run a node" },
                                             { "help", "show the commands" },
                                             { "--context", "a cluster by its name" },
                                             { "--host", "a node on another machine" },
                                             { "--socket", "the daemon's socket" },
                                             { "--version", "show the version" } };

    for (size_t i = 0; i < ARRAY_LEN(others); i++)
        if (begins_with(others[i][0], start))
            put_candidate(others[i][0], strlen(others[i][0]), others[i][1], out);
    for (size_t g = 0; g < groups->count; g++)
        for (const struct command *c = groups->items[g]; c->name != NULL; c++)
            if (begins_with(c->name, start) && first_of_group(groups, c) == c)
                put_candidate(c->name, first_len(c), strchr(c->name, ' ') == NULL ? c->help : "",
                              out);
}

static void put_second_words(const struct command_groups *groups, const char *first,
                             const char *start, FILE *out)
{
    for (size_t g = 0; g < groups->count; g++)
        for (const struct command *c = groups->items[g]; c->name != NULL; c++) {
            const char *second = strchr(c->name, ' ');

            if (is_in_group(c, first) && begins_with(second + 1, start))
                put_candidate(second + 1, strlen(second + 1), c->help, out);
        }
}

/* --- Options */

static bool is_named(const struct option *o, const char *word)
{
    char name[OPTION_NAME_MAX];

    option_name(o, name);
    return (begins_with(word, "--") && strcmp(word + 2, name) == 0) ||
           (o->def->letter != 0 && o->form == OPTION_ITSELF && word[0] == '-' &&
            word[1] == o->def->letter && word[2] == '\0');
}

static const struct option *find_option(const struct options *options, const char *word)
{
    for (size_t i = 0; i < options->count; i++)
        if (is_named(&options->items[i], word))
            return &options->items[i];
    return NULL;
}

/* Whether the word after these may be an option. */
static bool may_be_option(const struct command *c, const struct options *options, size_t count,
                          char *const *words)
{
    for (size_t i = 0; i < count; i++) {
        const struct option *o = find_option(options, words[i]);

        if (o != NULL && o->def->kind != OPTION_FLAG)
            i++; /* its value */
        if (i == count || strcmp(words[i], "--") == 0)
            return false;
        if (o == NULL && words[i][0] != '-' && c->stop_at_first)
            return false;
    }
    return true;
}

static void put_options(const struct options *options, const char *start, FILE *out)
{
    for (size_t i = 0; i < options->count; i++) {
        char name[OPTION_NAME_MAX + 2] = "--";

        option_name(&options->items[i], name + 2);
        if (begins_with(name, start))
            put_candidate(name, strlen(name), option_help(&options->items[i]), out);
    }
    if (begins_with("--help", start))
        put_candidate("--help", strlen("--help"), "show the options", out);
}

/* --- */

static const struct command *find(const struct command_groups *groups, size_t count,
                                  char *const *words, size_t *used)
{
    for (size_t g = 0; g < groups->count; g++)
        for (const struct command *c = groups->items[g]; c->name != NULL; c++) {
            const char *space = strchr(c->name, ' ');

            *used = space == NULL ? 1 : 2;
            if (count < *used)
                continue;
            if (space == NULL ? strcmp(c->name, words[0]) == 0
                              : is_in_group(c, words[0]) && strcmp(space + 1, words[1]) == 0)
                return c;
        }
    return NULL;
}

void complete_words(const struct command_groups *groups, size_t count, char *const *words,
                    FILE *out)
{
    const struct command *c;
    struct options options;
    const char *last;
    size_t used = 0;

    if (count > 2 && (strcmp(words[0], "--socket") == 0 || strcmp(words[0], "--host") == 0 ||
                      strcmp(words[0], "-H") == 0 || strcmp(words[0], "--context") == 0)) {
        count -= 2;
        words += 2;
    }
    if (count > 1 && strcmp(words[0], "help") == 0) {
        count--;
        words++;
    }
    last = count == 0 ? "" : words[count - 1];
    count -= count > 0;
    c = find(groups, count, words, &used);
    options_expand(c == NULL ? NULL : c->options, &options);
    if (c == NULL && count == 0)
        put_first_words(groups, last, out);
    else if (c == NULL && count == 1)
        put_second_words(groups, words[0], last, out);
    else if (c != NULL && last[0] == '-' && may_be_option(c, &options, count - used, words + used))
        put_options(&options, last, out);
}
