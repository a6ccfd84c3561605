/* Implements the commands that show what runs here, and what this node is. */
#include <stdio.h>
#include <string.h>

#include "base/sys/clock.h"
#include "base/version.h"
#include "node/client/cli/client/dial_stdio.h"
#include "node/client/cli/client/logs.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/cli/system/doctor.h"
#include "node/client/cli/system/survival.h"
#include "node/client/cli/system/ui.h"
#include "node/shared/options/help.h"

const struct option_def ps_options[] = {
    { .name = "all", .letter = 'a', .kind = OPTION_FLAG, .help = "include stopped containers" },
    { .include = list_options },
    OPTIONS_END,
};

/* The published ones, as many as fit a column. */
static void add_ports(struct listing *t, const json_t *ports)
{
    enum { SHOWN_LEN = 60 };
    char text[SHOWN_LEN + 100] = "";

    for (size_t i = 0; i < json_array_size(ports); i++) {
        const json_t *p = json_array_get(ports, i);
        size_t len = strlen(text);

        if (number_at(p, "PublicPort") == 0)
            continue;
        if (i > 0 && text_is(p, "IP", "::") && /* the twin of 0.0.0.0 */
            number_at(p, "PublicPort") == number_at(json_array_get(ports, i - 1), "PublicPort"))
            continue;
        if (len > SHOWN_LEN) {
            listing_addf(t, "%s, ..", text);
            return;
        }
        (void)snprintf(text + len, sizeof(text) - len, "%s%s:%d->%d/%s", len > 0 ? ", " : "",
                       text_at(p, "IP"), (int)number_at(p, "PublicPort"),
                       (int)number_at(p, "PrivatePort"), text_at(p, "Type"));
    }
    listing_add(t, text);
}

int run_ps(struct invocation *in)
{
    static const char *const titles[] = { "ID", "NAME", "IMAGE", "STATUS", "PORTS", NULL };
    json_auto_t *all =
        get_json(in, "/containers/json%s", args_flag(&in->args, "all") ? "?all=1" : "");
    struct listing t;

    if (all == NULL)
        return EXIT_ERROR;
    listing_init(&t, titles);
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *c = json_array_get(all, i);
        const char *name = json_string_value(json_array_get(at(c, "Names"), 0));

        listing_addf(&t, "%.12s", text_at(c, "Id"));
        listing_add(&t, name == NULL ? "" : name[0] == '/' ? name + 1 : name);
        listing_add(&t, text_at(c, "Image"));
        listing_add(&t, text_at(c, "Status"));
        add_ports(&t, at(c, "Ports"));
    }
    return print_listing(in, &t);
}

static int run_info(struct invocation *in)
{
    json_auto_t *info = get_json(in, "/info");

    if (info == NULL)
        return EXIT_ERROR;
    return print_inspected(info);
}

/* Scripts read the daemon's version in the first line, and wait for a daemon by the exit status. */
static int run_version(struct invocation *in)
{
    client_accept_any_version(in->client);

    json_auto_t *daemon = get_json(in, "/version");
    const char *commit = text_at(daemon, "GitCommit");
    int result = daemon == NULL ? EXIT_ERROR : EXIT_OK;

    if (args_given(&in->args, "format")) {
        json_auto_t *both = json_pack("{s:{s:s, s:s}}", "Client", "Version", shoal_version,
                                      "GitCommit", str_or_empty(in->program->commit));

        (void)json_object_update(both, daemon); /* if it has answered */
        return print_inspected(both) == EXIT_OK ? result : EXIT_ERROR;
    }
    if (daemon != NULL)
        printable_printf(stdout, "shoal %s (API %s)\n", text_at(daemon, "Version"),
                         text_at(daemon, "ApiVersion"));
    if (commit[0] != '\0')
        printable_printf(stdout, "daemon: commit %s\n", commit);
    (void)fputs("client: ", stdout);
    help_version(in->program->commit, stdout);
    return result;
}

static int run_logs(struct invocation *in)
{
    return logs_run(in, "/containers");
}

static bool print_line(UNUSED void *ctx, const uint8_t *bytes, size_t len)
{
    return fwrite(bytes, 1, len, stdout) == len && fflush(stdout) == 0;
}

static const struct option_def events_options[] = {
    { .name = "since",
      .placeholder = "TIME",
      .help = "first show past events since this time or this long ago, such as 10m" },
    { .name = "until", .placeholder = "TIME", .help = "stop at this time; 0s is now" },
    OPTIONS_END,
};

static int run_events(struct invocation *in)
{
    char path[PATH_MAX_LEN];

    (void)snprintf(
        path, sizeof(path), "/events?since=%.1024s&until=%.1024s",
        in_url(in, moment_for_api(args_text(&in->args, "since", ""), clock_wall()).text).text,
        in_url(in, moment_for_api(args_text(&in->args, "until", ""), clock_wall()).text).text);
    return exit_of(client_follow(in->client, path, print_line, NULL));
}

static int run_log_level(struct invocation *in)
{
    json_auto_t *answer = NULL;

    if (in->args.count == 0) {
        answer = get_json(in, "/log-level");
    } else {
        (void)call(in, "POST", NULL, &answer, "/log-level?level=%s",
                   in_url(in, in->args.positional[0]).text);
    }
    if (answer == NULL)
        return EXIT_ERROR;
    printable_printf(stdout, "%s\n", text_at(answer, "Level"));
    return EXIT_OK;
}

static const struct option_def survival_options[] = {
    { .name = "all",
      .kind = OPTION_FLAG,
      .help = "list each stack and volume, also if there are many" },
    { .name = "format",
      .kind = OPTION_TEXT,
      .placeholder = "FORMAT",
      .help = "output format: table or json" },
    OPTIONS_END,
};
static const struct option_def doctor_options[] = {
    { .name = "all", .kind = OPTION_FLAG, .help = "list each finding, also if many are alike" },
    { .name = "format",
      .kind = OPTION_TEXT,
      .placeholder = "FORMAT",
      .help = "output format: table or json" },
    { .name = "nodes",
      .kind = OPTION_FLAG,
      .help = "also list load, free space and certificate expiry of each node" },
    OPTIONS_END,
};

const struct command system_commands[] = {
    { .name = "ps",
      .help = "list the containers of this node",
      .options = ps_options,
      .run = run_ps },
    { .name = "logs",
      .usage = "SERVICE|CONTAINER",
      .help = "show the logs of a service, or of a container of this node",
      .options = logs_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_logs },
    { .name = "events",
      .help = "stream events of the cluster and of this node's containers",
      .options = events_options,
      .run = run_events },
    { .name = "log-level",
      .usage = "[debug|info|warn|error]",
      .help = "show this daemon's log level, or change it until the daemon restarts",
      .max_args = 1,
      .run = run_log_level },
    { .name = "system dial-stdio",
      .help = "connect standard input and output to the API, for clients that use SSH",
      .options = dial_stdio_options,
      .run = dial_stdio_run },
    { .name = "doctor",
      .help = "list problems of the cluster and of this node, with remedies",
      .options = doctor_options,
      .run = doctor_run },
    { .name = "survival",
      .usage = "[STACK]",
      .help = "show what the loss of each machine would cost each stack",
      .options = survival_options,
      .max_args = 1,
      .run = survival_run },
    { .name = "ui",
      .help = "serve a read-only web page of the cluster",
      .options = ui_options,
      .run = ui_run },
    { .name = "info",
      .help = "show details of this node",
      .options = inspect_options,
      .run = run_info },
    { .name = "version",
      .help = "show the versions of the node, its API and this client",
      .options = inspect_options,
      .run = run_version },
    COMMANDS_END,
};
