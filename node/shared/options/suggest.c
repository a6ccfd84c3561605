/* Compares what was typed with other tools' words, and with the names of all commands. */
#include "node/shared/options/suggest.h"

#include <string.h>

#include "base/attr.h"
#include "base/text/distance.h"

#define TYPOS_MAX 2

/* What other tools call a command: one word, whatever follows it, or two. */
static const struct {
    const char *typed, *command;
} synonyms[] = {
    { "snapshot", "stack points" },
    { "snapshots", "stack points" },
    { "stack snapshot", "stack points" },
    { "stack snapshots", "stack points" },
    { "volume snapshot", "volume points" },
    { "volume snapshots", "volume points" },
    { "pitr", "stack rewind" },
    { "undo", "stack rollback" },
    { "replicate", "volume mirror" },
    { "volume replicate", "volume mirror" },
    { "volume migrate", "volume move" },
    { "up", "stack deploy" },
    { "apply", "stack deploy" },
    { "stack up", "stack deploy" },
    { "compose up", "stack deploy" },
    { "down", "stack rm" },
    { "stack down", "stack rm" },
    { "compose down", "stack rm" },
    { "drain", "node update" },
    { "node drain", "node update" },
    { "port-forward", "service forward" },
    { "dashboard", "ui" },
    { "health", "doctor" },
    { "status", "doctor" },
    { "alert", "notify add" },
};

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
    for (size_t i = 0; i < ARRAY_LEN(synonyms); i++)
        if (strcmp(synonyms[i].typed, first) == 0 || strcmp(synonyms[i].typed, both) == 0)
            return synonyms[i].command;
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
