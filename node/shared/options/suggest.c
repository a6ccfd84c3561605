/* Compares what was typed with the names of all commands. */
#include "node/shared/options/suggest.h"

#include <string.h>

#include "base/text/distance.h"

#define TYPOS_MAX 2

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
    char both[DISTANCE_LEN_MAX];

    (void)snprintf(both, sizeof(both), "%s %s", first, usual_verb(second));
    for (size_t g = 0; g < groups->count; g++)
        for (const struct command *c = groups->items[g]; c->name != NULL; c++) {
            const char *space = strchr(c->name, ' ');
            size_t typos = text_distance(slice_of_str(space == NULL ? first : both), c->name);

            if (space != NULL && strcmp(space + 1, first) == 0) /* a verb without its group */
                typos = 1;
            if (typos < least && 2 * typos < strlen(space == NULL ? c->name : space)) {
                least = typos;
                best = c->name;
            }
        }
    return best;
}
