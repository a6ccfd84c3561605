/* Implements `init ssh://..` and `node add`. */
#include <arpa/inet.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/text/endpoint.h"
#include "base/text/parse.h"
#include "node/client/cli/client/destination.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/labels.h"
#include "node/client/setup/run.h"

const struct option_def package_options[] = {
    { .name = "package",
      .placeholder = "PATH|URL",
      .help = "release file to install over SSH, or a folder or URL of them (default: "
              "$SHOAL_RELEASES, or where this program came from)" },
    { .name = "keep-firewall",
      .kind = OPTION_FLAG,
      .help = "do not open the cluster's port in a new manager's ufw or firewalld" },
    OPTIONS_END,
};

static const struct option_def add_options[] = {
    { .name = "manager", .kind = OPTION_FLAG, .help = "add managers instead of workers" },
    { .name = "voter",
      .kind = OPTION_FLAG,
      .help = "add the machines as managers that vote in leader elections and do not run tasks" },
    { .name = "advertise-addr",
      .placeholder = "ADDR",
      .help = "interface through which other nodes reach each machine; may be an address if you "
              "add only one machine" },
    { .name = "label",
      .kind = OPTION_LIST,
      .placeholder = "KEY=VALUE",
      .help = "label with which each new node joins" },
    { .include = package_options },
    OPTIONS_END,
};

static struct setup_request request_of(const struct args *a, enum setup_goal goal)
{
    return (struct setup_request){ .goal = goal,
                                   .urls = a->positional,
                                   .count = a->count,
                                   .package = args_text(a, "package", NULL),
                                   .keeps_firewall = args_flag(a, "keep-firewall"),
                                   .advertise = args_text(a, "advertise-addr", "") };
}

int init_over_ssh(struct invocation *in, json_t *request)
{
    struct setup_request setup = request_of(&in->args, SETUP_FIRST_MANAGER);
    struct cli_context known;
    int status = EXIT_ERROR;

    setup.init = request;
    if (cli_context_load(&known) == 0)
        status = setup_run(&setup, in->client, &known);
    if (status == EXIT_OK && (cli_context_save(&known) < 0 || cli_context_use() < 0))
        status = EXIT_ERROR;
    if (status == EXIT_OK) {
        printable_printf(stdout,
                         "\nCommands now go to cluster %s. To add machines:\n\n"
                         "    shoal node add [--manager] ssh://USER@HOST..\n\n",
                         cli_context_name());
        destination_warn_of_variable();
    }
    fields_deinit(&cli_context_type, &known);
    return status;
}

/* --- node add */

/* Where the node that answers is joined. NULL: it cannot admit machines, which has been printed. */
static const char *entrance_of(const json_t *info)
{
    const json_t *managers = at(info, "Swarm.RemoteManagers");
    const char *version = text_at(info, "ServerVersion");

    if (version[0] == '0' && version[1] == '.' && leading_uint(version + 2) < 4) {
        printable_printf(stderr,
                         "shoal: node add: the manager has Shoal %.32s, which cannot make "
                         "single-use join tokens; upgrade it, or use `shoal join`\n",
                         version);
        return NULL;
    }
    for (size_t i = 0; i < json_array_size(managers); i++) {
        const json_t *m = json_array_get(managers, i);

        if (strcmp(text_at(m, "NodeID"), text_at(info, "Swarm.NodeID")) == 0)
            return text_at(m, "Addr");
    }
    (void)fputs("shoal: node add: this node is not a manager; name one with --host, or create a "
                "cluster with `shoal init`\n",
                stderr);
    return NULL;
}

/* With or without a port. A host name cannot be told from the name of an interface. */
static bool is_address(const char *text)
{
    char host[INET6_ADDRSTRLEN];
    struct endpoint_text e;
    struct in6_addr addr;

    return endpoint_split(text, &e) && endpoint_host(&e, host, sizeof(host)) &&
           (inet_pton(AF_INET, host, &addr) == 1 || inet_pton(AF_INET6, host, &addr) == 1);
}

/* A client that names its node does not begin to remember by this. */
static int run_add(struct invocation *in)
{
    const bool only_votes = args_flag(&in->args, "voter");
    struct setup_request setup = request_of(
        &in->args, only_votes || args_flag(&in->args, "manager") ? SETUP_MANAGERS : SETUP_WORKERS);
    json_auto_t *info = NULL;
    struct cli_context known = { 0 };
    int status = EXIT_ERROR;

    if (setup.count > 1 && is_address(setup.advertise)) {
        (void)fprintf(stderr,
                      "shoal: node add: --advertise-addr %s: several machines cannot have one "
                      "address; name an interface, such as eth1, or add them one by one\n",
                      setup.advertise);
        return EXIT_USAGE;
    }
    info = get_json(in, "/info");
    setup.only_votes = only_votes;
    setup.labels = args_list(&in->args, "label");
    spec_labels_warn(setup.labels, LABEL_ON_NODE);
    setup.info = info;
    setup.manager = info == NULL ? NULL : entrance_of(info);
    if (setup.manager != NULL && cli_context_load(&known) == 0) {
        size_t before = known.managers.count;

        client_announce_change(in->client);
        status = setup_run(&setup, in->client, &known);
        if (before > 0 && known.managers.count > before &&
            strcmp(known.cluster, text_at(info, "Swarm.Cluster.ID")) == 0 &&
            cli_context_save(&known) < 0)
            status = EXIT_ERROR;
    }
    fields_deinit(&cli_context_type, &known);
    return status;
}

const struct command machine_commands[] = {
    { .name = "node add",
      .usage = "ssh://[USER@]HOST[:PORT]..",
      .help = "install Shoal on machines over SSH, and join them to the cluster",
      .options = add_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_add },
    COMMANDS_END,
};
