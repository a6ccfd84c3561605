/* Compares what was typed with the names of all commands. */
#include "node/shared/options/suggest.h"

#include <string.h>

#define TYPED_MAX 64
#define TYPOS_MAX 2

/* Levenshtein's: the characters that must be added, removed or replaced. */
static size_t distance(const char *typed, const char *name)
{
    size_t row[TYPED_MAX + 1], len = strnlen(typed, TYPED_MAX);

    for (size_t i = 0; i < ARRAY_LEN(row); i++)
        row[i] = i;
    for (; *name != '\0'; name++) {
        size_t diagonal = row[0]++;

        for (size_t i = 1; i <= len; i++) {
            size_t replaced = diagonal + (typed[i - 1] != *name), shorter = MIN(row[i], row[i - 1]);

            diagonal = row[i];
            row[i] = MIN(replaced, shorter + 1);
        }
    }
    return row[len];
}

static const char *usual_verb(const char *word)
{
    if (strcmp(word, "remove") == 0 || strcmp(word, "delete") == 0)
        return "rm";
    return strcmp(word, "list") == 0 || word[0] == '\0' ? "ls" : word;
}

const char *suggest_command(const struct command_groups *groups, const char *first,
                            const char *second)
{
    size_t least = TYPOS_MAX + 1;
    const char *best = NULL;
    char both[TYPED_MAX];

    (void)snprintf(both, sizeof(both), "%s %s", first, usual_verb(second));
    for (size_t g = 0; g < groups->count; g++)
        for (const struct command *c = groups->items[g]; c->name != NULL; c++) {
            const char *space = strchr(c->name, ' ');
            size_t typos = distance(space == NULL ? first : both, c->name);

            if (space != NULL && strcmp(space + 1, first) == 0) /* a verb without its group */
                typos = 1;
            if (typos < least && 2 * typos < strlen(space == NULL ? c->name : space)) {
                least = typos;
                best = c->name;
            }
        }
    return best;
}
