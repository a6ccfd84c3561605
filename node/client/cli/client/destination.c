/* Points a command's client at a node or a cluster, and says which where that may be in doubt. */
#include "node/client/cli/client/destination.h"

#include <stdlib.h>
#include <unistd.h>

#include "node/client/cli/client/cli_context.h"
#include "node/client/cli/client/docker_context.h"

static bool is_saved_cluster;

static const char *value_of(const char *variable)
{
    return variable == NULL ? NULL : str_or(getenv(variable), NULL);
}

static const char *host_variable(void)
{
    return value_of("SHOAL_HOST") != NULL    ? "SHOAL_HOST"
           : value_of("DOCKER_HOST") != NULL ? "DOCKER_HOST"
                                             : NULL;
}

/* To Docker, "default" means that no context is used. */
static const char *context_variable(void)
{
    if (value_of("SHOAL_CONTEXT") != NULL)
        return "SHOAL_CONTEXT";
    return strcmp(str_or(getenv("DOCKER_CONTEXT"), "default"), "default") != 0 ? "DOCKER_CONTEXT"
                                                                               : NULL;
}

void destination_warn_of_variable(void)
{
    const char *variable = str_or(host_variable(), context_variable());

    if (variable != NULL && strcmp(str_or_empty(value_of(variable)), cli_context_name()) != 0)
        (void)fprintf(stderr, "shoal: %s is set, and takes priority over the saved context\n",
                      variable);
}

static bool is_default(void)
{
    return strcmp(cli_context_name(), CLI_CONTEXT_DEFAULT) == 0;
}

static bool is_dockers(void)
{
    return !cli_context_exists() && docker_context_host(cli_context_name()).text[0] != '\0';
}

bool destination_is_known(void)
{
    if (is_default() || cli_context_exists() || is_dockers())
        return true;
    (void)fprintf(stderr,
                  "shoal: no saved cluster or Docker context is named %s: `shoal cluster ls` lists "
                  "them, and `shoal cluster use` chooses one\n",
                  cli_context_name());
    return false;
}

int destination_select_new(const char *name)
{
    if (name == NULL && is_dockers()) /* which it would hide */
        name = CLI_CONTEXT_DEFAULT;
    return name == NULL || cli_context_select(name) ? EXIT_OK : EXIT_USAGE;
}

/* A chooser, because commands that send no request must work with an unknown name. */
static bool choose_dockers(struct client *c, UNUSED bool is_quiet)
{
    struct path certificates = docker_context_certificates(cli_context_name());

    if (access(certificates.text, F_OK) == 0)
        (void)setenv("SHOAL_CERT_PATH", certificates.text, 1); /* else the node refuses */
    return destination_is_known() &&
           client_point_at(c, docker_context_host(cli_context_name()).text) == 0;
}

/* Whether the user could have meant another cluster. */
static bool has_rival(void)
{
    struct path dockers = docker_context_host(docker_context_current().text);
    struct str_map saved = { 0 };
    bool has_others = cli_context_list(&saved) < 0 || saved.count > (cli_context_exists() ? 1 : 0);

    str_map_clear(&saved);
    return has_others || is_dockers() ||
           (dockers.text[0] != '\0' &&
            (cli_context_exists() ||
             strcmp(dockers.text, "unix://" DESTINATION_LOCAL_SOCKET) != 0));
}

static void name_cluster(void)
{
    if (has_rival())
        (void)fprintf(stderr, "shoal: using the cluster %s\n", cli_context_name());
}

static void name_this_machine(void)
{
    if (has_rival() || context_variable() != NULL)
        (void)fputs("shoal: using this machine's daemon, and no context\n", stderr);
}

/* These concern the machine that they run on, so they use no context. */
static bool is_about_this_machine(const struct command *c)
{
    static const char *const words[] = { "init",    "join",    "leave", "unlock",
                                         "recover", "restore", "chaos" };
    size_t len = strcspn(c->name, " ");

    for (size_t i = 0; i < ARRAY_LEN(words); i++)
        if (strlen(words[i]) == len && strncmp(c->name, words[i], len) == 0)
            return true;
    return strcmp(c->name, "system dial-stdio") == 0;
}

static void follow_context(struct client *c)
{
    if (is_default() && !cli_context_exists()) {
        client_before_change(c, name_this_machine);
        client_set_advice(c, "for a cluster on other machines, create one with `shoal init "
                             "ssh://USER@HOST`, or name its manager with --host");
    } else {
        client_before_change(c, name_cluster);
        is_saved_cluster = cli_context_exists();
        client_set_chooser(c, is_saved_cluster ? cli_context_choose : choose_dockers);
    }
}

bool destination_is_saved_cluster(void)
{
    return is_saved_cluster;
}

char *destination_new_machine(const struct invocation *in)
{
    const char *name = in->command->name;
    char *last = in->args.count == 0 ? NULL : in->args.positional[in->args.count - 1];

    if (strcmp(name, "stack restore") == 0 || strcmp(name, "stack backups") == 0)
        return last != NULL && (in->args.count == 2 || strpbrk(last, ":@") != NULL) ? last : NULL;
    return strcmp(name, "init") == 0 || (strcmp(name, "restore") == 0 && in->args.count == 2)
               ? last
               : NULL;
}

int destination_open(struct destination given, struct invocation *in)
{
    bool is_setup = destination_new_machine(in) != NULL;
    bool is_local = !is_setup && is_about_this_machine(in->command);
    const char *host =
        given.host != NULL || given.context != NULL ? given.host : value_of(host_variable());
    const char *name = given.context != NULL ? given.context : value_of(context_variable());

    if (given.context != NULL && (host != NULL || is_local)) {
        (void)fprintf(
            stderr, "shoal: %s: %s\n", in->command->name,
            is_local
                ? "this command acts on a single machine: name it with --host, not with --context"
                : "give either --host or --context");
        return EXIT_USAGE;
    }
    if (!cli_context_select(name))
        return EXIT_USAGE;
    if (client_open(host == NULL ? DESTINATION_LOCAL_SOCKET : host, &in->client) < 0)
        return EXIT_ERROR;
    if (host == NULL && is_local)
        client_before_change(in->client, name_this_machine);
    else if (host == NULL && !is_setup)
        follow_context(in->client);
    return EXIT_OK;
}
