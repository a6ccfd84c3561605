/* `shoal recover` makes a working cluster of one surviving manager. */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/time/time_text.h"
#include "node/client/cli/cluster/takeover.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/prompt.h"
#include "node/shared/backup/state_summary.h"

static const struct option_def recover_options[] = {
    { .name = "yes", .letter = 'y', .kind = OPTION_FLAG, .help = "do not ask for confirmation" },
    { .name = "take-over",
      .kind = OPTION_FLAG,
      .help = "if a two-node cluster has lost its other machine, continue on this machine alone, "
              "using its copies of the volumes" },
    OPTIONS_END,
};

static void print_state(const struct state_summary *s, const char *self)
{
    const char *separator = "";
    char changed[TIME_TEXT_MAX], when[64];

    time_format(s->last_change, changed);
    (void)printf("This manager has %" PRIu64 " nodes, %" PRIu64 " services, %" PRIu64
                 " networks, %" PRIu64 " secrets and %" PRIu64 " configs.\n"
                 "Its last change is from %s (log index %" PRIu64 ").\n\n"
                 "Recovery makes it the only manager. These are given up: ",
                 s->nodes, s->services, s->networks, s->secrets, s->configs,
                 ago(changed, when, sizeof(when)), s->index);
    for (size_t i = 0; i < s->managers.count; i++) {
        const char *name = s->managers.items[i];

        if (strcmp(name, self) == 0)
            continue;
        printable_printf(stdout, "%s%s", separator, name);
        separator = ", ";
    }
    (void)puts(*separator == '\0' ? "none" : "");
    (void)puts(
        "Changes that only those managers had are lost. If one of them still runs, `shoal recover` "
        "there\nshows its log index; recover the manager with the highest index.\n");
    if (s->nodes == 2)
        (void)puts("This command does not recover the volumes of the other machine. If that "
                   "machine is permanently lost,\n"
                   "run `shoal recover --take-over` instead. That also removes the lost machine "
                   "from the cluster,\n"
                   "and switches its volumes to the copies on this machine.\n");
}

static int recover_manager(struct invocation *in)
{
    json_auto_t *state = get_json(in, "/swarm/recovery"), *info = NULL, *body = NULL;
    struct state_summary summary;
    struct errmsg why;
    int status;

    if (state == NULL)
        return EXIT_ERROR;
    if (fields_from_json(&state_summary_type, state, FIELDS_JSON_PLAIN, &summary, &why) < 0) {
        (void)fprintf(stderr, "shoal: cannot read the node's answer: %s\n", why.text);
        return EXIT_ERROR;
    }
    info = get_json(in, "/info");
    print_state(&summary, text_at(info, "Name"));
    fields_deinit(&state_summary_type, &summary);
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

static int run_recover(struct invocation *in)
{
    return args_flag(&in->args, "take-over") ? takeover_run(in) : recover_manager(in);
}

const struct command recover_commands[] = {
    { .name = "recover",
      .help = "continue the cluster with this manager alone, when most managers are lost for good",
      .options = recover_options,
      .run = run_recover },
    COMMANDS_END,
};
