/* Implements the commands about the clusters that this client remembers. */
#include "base/err.h"
#include "node/client/cli/client/cli_context.h"
#include "node/client/cli/client/destination.h"
#include "node/client/cli/client/docker_context.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"

static void add_cluster(struct listing *t, const char *name, const char *source, const char *url)
{
    listing_add(t, name);
    listing_add(t, strcmp(name, cli_context_name()) == 0 ? "*" : "");
    listing_add(t, source);
    listing_add(t, str_or(url, "(its file is damaged)"));
}

static int run_list(struct invocation *in)
{
    static const char *const titles[] = { "NAME", "CURRENT", "SOURCE", "ENDPOINT", NULL };
    struct str_map saved = { 0 }, dockers = { 0 };
    struct listing t;
    int rc = cli_context_list(&saved);

    if (rc == 0)
        rc = docker_context_list(&dockers);
    listing_init(&t, titles);
    if (str_map_get(&saved, CLI_CONTEXT_DEFAULT) == NULL)
        add_cluster(&t, CLI_CONTEXT_DEFAULT, "shoal", "unix://" DESTINATION_LOCAL_SOCKET);
    for (size_t i = 0; i < saved.count; i++)
        add_cluster(&t, saved.items[i].key, "shoal", saved.items[i].value);
    for (size_t i = 0; i < dockers.count; i++)
        if (str_map_get(&saved, dockers.items[i].key) == NULL)
            add_cluster(&t, dockers.items[i].key, "docker", dockers.items[i].value);
    (void)print_listing(in, &t);
    str_map_clear(&saved);
    str_map_clear(&dockers);
    destination_warn_of_variable();
    if (rc < 0)
        (void)fprintf(stderr,
                      "shoal: the list is incomplete: %s; check ~/.config/shoal and ~/.docker\n",
                      err_text(rc));
    return rc < 0 ? EXIT_ERROR : EXIT_OK;
}

static int run_use(struct invocation *in)
{
    const char *name = in->args.positional[0];

    if (!cli_context_select(name))
        return EXIT_USAGE;
    if (!destination_is_known() || cli_context_use() < 0)
        return EXIT_ERROR;
    (void)printf("Commands now go to cluster %s.\n", name);
    if (!cli_context_exists() && docker_context_host(name).text[0] != '\0' &&
        strcmp(docker_context_current().text, name) != 0)
        (void)printf("`docker context use %s` sends docker's commands there too.\n", name);
    destination_warn_of_variable();
    return EXIT_OK;
}

/* If not, that has been printed. "default" counts as saved, at worst without managers. */
static bool is_saved(void)
{
    if (cli_context_exists() || strcmp(cli_context_name(), CLI_CONTEXT_DEFAULT) == 0)
        return true;
    if (destination_is_known())
        (void)fprintf(stderr, "shoal: %s is a context of Docker; use `docker context`\n",
                      cli_context_name());
    return false;
}

static int run_show(struct invocation *in)
{
    static const char *const titles[] = { "MANAGER", "CLUSTER", NULL };
    struct cli_context known = { 0 };
    struct listing t;
    int rc = !is_saved() ? ERR_NOT_FOUND : cli_context_load(&known);

    listing_init(&t, titles);
    for (size_t i = 0; rc == 0 && i < known.managers.count; i++) {
        listing_add(&t, known.managers.items[i]);
        listing_add(&t, known.cluster);
    }
    if (rc == 0)
        listing_print(&t, format_of(in));
    if (rc == 0 && known.managers.count > 0)
        destination_warn_of_variable();
    listing_deinit(&t);
    fields_deinit(&cli_context_type, &known);
    return rc < 0 ? EXIT_ERROR : EXIT_OK;
}

static void report_forgotten(const char *name)
{
    struct path dockers = docker_context_host(name);

    (void)printf("This client has forgotten the cluster %s. No machine was changed.\n", name);
    if (dockers.text[0] != '\0')
        printable_printf(stderr,
                         "shoal: %s is also the name of a Docker context, and now leads to %s\n",
                         name, dockers.text);
}

static int run_forget(struct invocation *in)
{
    struct cli_context known = { 0 };
    int rc = !is_saved() ? ERR_NOT_FOUND : in->args.count == 0 ? 0 : cli_context_load(&known);

    for (size_t i = 0; i < in->args.count && rc == 0; i++)
        if (!cli_context_drop(&known, in->args.positional[i])) {
            (void)fprintf(stderr, "shoal: %s: not a manager that `shoal cluster show` lists\n",
                          in->args.positional[i]);
            rc = ERR_NOT_FOUND;
        }
    if (rc == 0)
        rc = cli_context_save(&known);
    if (rc == 0 && known.managers.count == 0)
        report_forgotten(cli_context_name());
    fields_deinit(&cli_context_type, &known);
    return rc < 0 ? EXIT_ERROR : EXIT_OK;
}

const struct command context_commands[] = {
    { .name = "cluster ls",
      .help = "list the clusters that this client remembers, and Docker's contexts",
      .options = list_options,
      .run = run_list },
    { .name = "cluster use",
      .usage = "NAME",
      .help = "send further commands to this cluster",
      .min_args = 1,
      .max_args = 1,
      .run = run_use },
    { .name = "cluster show",
      .help = "list the managers that this client remembers, in the order it tries them",
      .options = list_options,
      .run = run_show },
    { .name = "cluster forget",
      .usage = "[MANAGER..]",
      .help = "remove the saved cluster from this client, or only the named managers",
      .max_args = ARGS_ANY,
      .run = run_forget },
    COMMANDS_END,
};
