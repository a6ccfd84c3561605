/* Sets up a machine as a manager, so that a backup can be restored on it. The settings for
 * connecting to the machine are saved as a client context.
 *
 * If a saved context has the same cluster ID as the machine, that context is updated. Otherwise the
 * new context gets an unused name, such as "restored", so that the user keeps the contexts of other
 * clusters. */
#include "node/client/cli/cluster/bare_machine.h"

#include <stdio.h>
#include <string.h>

#include "node/client/cli/client/destination.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/setup/run.h"

const struct option_def bare_machine_options[] = {
    { .name = "advertise-addr",
      .placeholder = "ADDR",
      .help = "address other nodes use to reach this one (required if the host has several)" },
    { .include = package_options },
    OPTIONS_END,
};

bool bare_machine_options_are_unused(const struct invocation *in)
{
    for (const struct option_def *o = package_options; o->name != NULL; o++) {
        if (!args_given(&in->args, o->name))
            continue;
        (void)fprintf(stderr, "shoal: %s: --%s needs a machine; add ssh://USER@HOST\n",
                      in->command->name, o->name);
        return false;
    }
    return true;
}

/* Finds the saved client context for the cluster with this ID, selects it and loads it into *out.
 * Returns false if there is none. */
static bool select_known(const char *cluster, struct cli_context *out)
{
    struct str_map saved = { 0 };
    bool is_found = false;

    /* Ignore a failure to list the contexts. At worst, the caller then saves a second context for
     * the same cluster. */
    IGNORE(cli_context_list(&saved));
    for (size_t i = 0; i < saved.count && !is_found; i++) {
        is_found = saved.items[i].value[0] != '\0' && cli_context_select(saved.items[i].key) &&
                   cli_context_load(out) == 0 && strcmp(str_or_empty(out->cluster), cluster) == 0;
        if (!is_found)
            fields_deinit(&cli_context_type, out);
    }
    str_map_clear(&saved);
    return is_found;
}

static void select_free(const char *wanted)
{
    char name[32] = "restored";

    (void)cli_context_select(wanted);
    for (unsigned n = 2; cli_context_exists(); n++) {
        (void)cli_context_select(name);
        (void)snprintf(name, sizeof(name), "restored-%u", n);
    }
}

/* Saves `made`, the client context for the machine, and makes it current.
 *
 * The machine may belong to a cluster that already has a saved context. `made` then replaces that
 * context and inherits its list of managers. The list is not inherited if the whole cluster was
 * restored from a backup (cluster->id is set), because those managers are gone. */
static int remember(struct cli_context *made, const struct bare_cluster *cluster)
{
    struct cli_context known = { 0 };
    char wanted[256];
    int rc = 0;

    (void)snprintf(wanted, sizeof(wanted), "%s", cli_context_name());
    if (!select_known(made->cluster, &known))
        select_free(wanted);
    for (size_t i = 0; rc == 0 && cluster->id == NULL && i < known.managers.count; i++)
        rc = cli_context_add(made, known.managers.items[i]);
    fields_deinit(&cli_context_type, &known);
    if (rc < 0 || cli_context_save(made) < 0 || cli_context_use() < 0)
        return EXIT_ERROR;
    printable_printf(stdout, "Commands now go to cluster %s.\n", cli_context_name());
    destination_warn_of_variable();
    return EXIT_OK;
}

int bare_machine_prepare(struct invocation *in, char *url, const struct bare_cluster *cluster)
{
    json_auto_t *init = json_pack("{s:s, s:{}}", "ListenAddr", "", "Spec");
    const struct setup_request setup = { .goal = SETUP_FIRST_MANAGER,
                                         .urls = &url,
                                         .count = 1,
                                         .package = args_text(&in->args, "package", NULL),
                                         .keeps_firewall = args_flag(&in->args, "keep-firewall"),
                                         .advertise = args_text(&in->args, "advertise-addr", ""),
                                         .init = init,
                                         .create = cluster->create,
                                         .ctx = cluster->ctx };
    struct cli_context made = { 0 };
    int status = destination_select_new(NULL);

    if (status == EXIT_OK)
        status = setup_run(&setup, in->client, &made);
    if (status == EXIT_OK && cluster->id != NULL && strcmp(made.cluster, cluster->id) != 0) {
        printable_printf(stderr,
                         "shoal: %s is a manager of another cluster; choose a machine that is not "
                         "in a cluster, or first run `shoal --host %s leave --force`\n",
                         url, url);
        status = EXIT_ERROR;
    }
    if (status == EXIT_OK)
        status = remember(&made, cluster);
    fields_deinit(&cli_context_type, &made);
    return status;
}
