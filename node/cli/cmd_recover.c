/* recover: a working cluster of one surviving manager. */
#include <stdio.h>
#include <string.h>

#include "node/cli/commands.h"
#include "node/cli/prompt.h"

static const struct option_def recover_options[] = {
    { .name = "yes", .letter = 'y', .kind = OPTION_FLAG, .help = "do not ask for confirmation" },
    OPTIONS_END,
};

static void print_state(const json_t *state, const char *self)
{
    const json_t *managers = at(state, "Managers");
    const char *separator = "";
    char when[64];

    (void)printf("This manager has %lld nodes, %lld services, %lld networks, %lld secrets and %lld "
                 "configs.\nIts last change is from %s (log index %lld).\n\n"
                 "Recovery makes it the only manager. These are given up: ",
                 (long long)number_at(state, "Nodes"), (long long)number_at(state, "Services"),
                 (long long)number_at(state, "Networks"), (long long)number_at(state, "Secrets"),
                 (long long)number_at(state, "Configs"),
                 ago(text_at(state, "LastChange"), when, sizeof(when)),
                 (long long)number_at(state, "Index"));
    for (size_t i = 0; i < json_array_size(managers); i++) {
        const char *name = json_string_value(json_array_get(managers, i));

        if (name == NULL || strcmp(name, self) == 0)
            continue;
        (void)printf("%s%s", separator, name);
        separator = ", ";
    }
    (void)puts(*separator == '\0' ? "none" : "");
    (void)puts(
        "Changes that only they had are lost. If one of them still runs, compare its log "
        "index with\n`shoal recover` there, and recover the manager with the highest one.\n");
}

static int run_recover(struct invocation *in)
{
    json_auto_t *state = get_json(in, "/swarm/recovery"), *info = NULL, *body = NULL;
    int status;

    if (state == NULL)
        return EXIT_ERROR;
    info = get_json(in, "/info");
    print_state(state, text_at(info, "Name"));
    if (!prompt_confirm(in, "Recover the cluster from this manager?"))
        return EXIT_ERROR;
    body = json_pack("{s:b, s:{}}", "ForceNewCluster", 1, "Spec");
    status = call(in, "POST", body, NULL, "/swarm/init");
    if (exit_of(status) == EXIT_OK)
        (void)puts("Recovered. Add managers with `shoal node promote` or `shoal token manager`.\n"
                   "A former manager that starts again still has its old state: run `shoal leave "
                   "--force` there,\nthen let it join again.");
    return exit_of(status);
}

const struct command recover_commands[] = {
    { .name = "recover",
      .help = "continue the cluster with this manager alone, when most managers are lost for good",
      .options = recover_options,
      .run = run_recover },
    COMMANDS_END,
};
