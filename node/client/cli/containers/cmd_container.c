/* Implements the commands for containers of this node, whether a service's or on their own. */
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "node/client/cli/client/logs.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/container_tar.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/container_options.h"
#include "node/client/cli/spec/list.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/cli/spec/value.h"

/* POST /containers/NAME/<action>?<query>; what it answers, or NULL. */
static int act_on(struct invocation *in, const char *name, const char *action, const char *query,
                  json_t **out)
{
    return exit_of(
        call(in, "POST", NULL, out, "/containers/%s/%s%s", in_url(in, name).text, action, query));
}

/* --- Logs, also without a daemon */

static const struct option_def container_logs_options[] = {
    { .include = logs_options },
    { .name = "offline",
      .kind = OPTION_FLAG,
      .help = "print the log files as they are, when the daemon is not running" },
    { .name = "state-dir",
      .placeholder = "DIR",
      .help = "with --offline: state directory of the daemon (default /var/lib/shoal)" },
    OPTIONS_END,
};

static int run_logs(struct invocation *in)
{
    return args_flag(&in->args, "offline") ? in->program->offline_logs(in)
                                           : logs_run(in, "/containers");
}

/* --- Files */

static int run_diff(struct invocation *in)
{
    json_auto_t *changes =
        get_json(in, "/containers/%s/changes", in_url(in, in->args.positional[0]).text);

    if (changes == NULL)
        return EXIT_ERROR;
    if (args_given(&in->args, "format"))
        return print_inspected(changes);
    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);

        (void)printf("%c ", "CAD?"[MIN((size_t)number_at(change, "Kind"), (size_t)3)]);
        printable_put(text_at(change, "Path"), stdout);
        (void)putchar('\n');
    }
    return EXIT_OK;
}

static const struct option_def export_options[] = {
    { .name = "output",
      .letter = 'o',
      .placeholder = "FILE",
      .help = "write to a file instead of the standard output" },
    OPTIONS_END,
};

static int export_to(struct invocation *in, const char *url, const char *file)
{
    struct stat st;

    if (lstat(file, &st) == 0 && !S_ISREG(st.st_mode)) {
        (void)fprintf(stderr, "shoal: --output %s: must be a regular file\n", file);
        return EXIT_ERROR;
    }
    return container_tar_save_as(in->client, url, file, 0600);
}

static int run_export(struct invocation *in)
{
    const char *file = args_text(&in->args, "output", NULL);
    char url[URL_CAP];

    (void)snprintf(url, sizeof(url), "/containers/%s/export",
                   in_url(in, in->args.positional[0]).text);
    return file != NULL ? export_to(in, url, file)
                        : container_tar_save(in->client, url, STDOUT_FILENO);
}

/* --- The others */

static int act_on_each(struct invocation *in, const char *action, const char *query)
{
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++) {
        if (act_on(in, in->args.positional[i], action, query, NULL) == EXIT_OK)
            (void)puts(in->args.positional[i]);
        else
            result = EXIT_ERROR;
    }
    return result;
}

static const struct option_def stop_options[] = {
    { .name = "time",
      .letter = 't',
      .kind = OPTION_COUNT,
      .placeholder = "SECONDS",
      .help = "seconds to wait before the container is killed (default: the container's own, else "
              "10)" },
    OPTIONS_END,
};

static int run_stop(struct invocation *in)
{
    char query[64];

    (void)snprintf(query, sizeof(query), "?t=%.20s", args_text(&in->args, "time", ""));
    return act_on_each(in, "stop", query);
}

static int run_restart(struct invocation *in)
{
    char query[64];

    (void)snprintf(query, sizeof(query), "?t=%.20s", args_text(&in->args, "time", ""));
    return act_on_each(in, "restart", query);
}

static const struct option_def kill_options[] = {
    { .name = "signal",
      .letter = 's',
      .placeholder = "SIGNAL",
      .help = "signal to send (default KILL)" },
    OPTIONS_END,
};

static int run_kill(struct invocation *in)
{
    char query[64];

    (void)snprintf(query, sizeof(query), "?signal=%.32s", args_text(&in->args, "signal", "KILL"));
    return act_on_each(in, "kill", query);
}

static int run_pause(struct invocation *in)
{
    return act_on_each(in, "pause", "");
}

static int run_unpause(struct invocation *in)
{
    return act_on_each(in, "unpause", "");
}

static int run_rename(struct invocation *in)
{
    return act_on(in, in->args.positional[0],
                  "rename?name=", in_url(in, in->args.positional[1]).text, NULL);
}

static int update_each(struct invocation *in, json_t *limits)
{
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++) {
        json_auto_t *answer = NULL;
        const char *warning;

        if (exit_of(call(in, "POST", limits, &answer, "/containers/%s/update",
                         in_url(in, in->args.positional[i]).text)) == EXIT_OK)
            (void)puts(in->args.positional[i]);
        else
            result = EXIT_ERROR;
        warning = json_string_value(json_array_get(at(answer, "Warnings"), 0));
        if (warning != NULL)
            printable_printf(stderr, "shoal: warning: %s\n", warning);
    }
    return result;
}

static int run_update(struct invocation *in)
{
    json_auto_t *body = json_object();

    return spec_options_apply(NULL, &in->args, body) < 0
               ? EXIT_USAGE
               : update_each(in, spec_object(body, "HostConfig"));
}

static int run_wait(struct invocation *in)
{
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++) {
        json_auto_t *end = NULL;

        if (act_on(in, in->args.positional[i], "wait", "", &end) == EXIT_OK)
            (void)printf("%d\n", (int)number_at(end, "StatusCode"));
        else
            result = EXIT_ERROR;
    }
    return result;
}

static const struct option_def prune_options[] = {
    { .name = "until",
      .placeholder = "TIME",
      .help = "only containers that stopped before this time or this long ago, such as 24h" },
    OPTIONS_END,
};
static const struct option_def remove_options[] = {
    { .name = "force",
      .letter = 'f',
      .kind = OPTION_FLAG,
      .help = "kill the container if it is running" },
    { .name = "volumes",
      .letter = 'v',
      .kind = OPTION_FLAG,
      .help = "also remove the container's anonymous volumes" },
    OPTIONS_END,
};

static int run_remove(struct invocation *in)
{
    char query[64];

    (void)snprintf(query, sizeof(query), "?force=%d&v=%d", args_flag(&in->args, "force"),
                   args_flag(&in->args, "volumes"));
    return remove_each(in, "/containers", query);
}

static int run_prune(struct invocation *in)
{
    const char *until = args_text(&in->args, "until", NULL);

    return prune(in, "/containers/prune", "ContainersDeleted", until == NULL ? NULL : "until",
                 moment_for_api(str_or_empty(until), clock_wall()).text);
}

static int run_inspect(struct invocation *in)
{
    json_auto_t *all = json_array();
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++) {
        json_t *one = get_json(in, "/containers/%s/json", in_url(in, in->args.positional[i]).text);

        if (one == NULL || json_array_append_new(all, one) < 0)
            result = EXIT_ERROR;
    }
    (void)print_inspected(all);
    return result;
}

static void add_stats(struct listing *t, const json_t *c, const json_t *s)
{
    const json_t *net = at(at(s, "networks"), "eth0");

    listing_addf(t, "%.12s", text_at(c, "Id"));
    listing_add(t, text_at(s, "name")[0] == '/' ? text_at(s, "name") + 1 : text_at(s, "name"));
    listing_addf(t, "%.2f s", (double)number_at(s, "cpu_stats.cpu_usage.total_usage") / 1e9);
    listing_addf(t, "%.1f MiB", (double)number_at(s, "memory_stats.usage") / (double)MIB);
    listing_addf(t, "%.1f / %.1f kB", (double)number_at(net, "rx_bytes") / 1e3,
                 (double)number_at(net, "tx_bytes") / 1e3);
    listing_addf(t, "%d", (int)number_at(s, "pids_stats.current"));
}

/* Of all that run, or of those that are named; one reading. */
static int run_stats(struct invocation *in)
{
    static const char *const titles[] = { "ID",      "NAME",      "CPU TIME", "MEMORY",
                                          "NET I/O", "PROCESSES", NULL };
    json_auto_t *all = in->args.count > 0 ? json_array() : get_json(in, "/containers/json");
    int result = all == NULL ? EXIT_ERROR : EXIT_OK;
    struct listing t;

    for (size_t i = 0; i < in->args.count; i++)
        (void)json_array_append_new(all, json_pack("{s:s}", "Id", in->args.positional[i]));
    listing_init(&t, titles);
    for (size_t i = 0; i < json_array_size(all); i++) {
        const json_t *c = json_array_get(all, i);
        json_auto_t *s = get_json(in, "/containers/%s/stats?stream=false&one-shot=true",
                                  in_url(in, text_at(c, "Id")).text);

        if (s == NULL)
            result = EXIT_ERROR;
        else
            add_stats(&t, c, s);
    }
    listing_print(&t, format_of(in));
    listing_deinit(&t);
    return result;
}

const struct command container_commands[] = {
    { .name = "container ps",
      .help = "list the containers of this node",
      .options = ps_options,
      .run = run_ps },
    { .name = "container ls",
      .help = "list the containers of this node",
      .options = ps_options,
      .run = run_ps },
    { .name = "container inspect",
      .usage = "CONTAINER..",
      .help = "show details of one or more containers",
      .options = inspect_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_inspect },
    { .name = "container logs",
      .usage = "CONTAINER",
      .help = "show the logs of a container",
      .options = container_logs_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_logs },
    { .name = "container diff",
      .usage = "CONTAINER",
      .help = "list the files that a container has added, changed or deleted",
      .options = inspect_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_diff },
    { .name = "container export",
      .usage = "CONTAINER",
      .help = "write the root file system of a container as a tar archive",
      .options = export_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_export },
    { .name = "container stats",
      .usage = "[CONTAINER..]",
      .help = "show CPU, memory and network use of containers",
      .options = list_options,
      .max_args = ARGS_ANY,
      .run = run_stats },
    { .name = "container stop",
      .usage = "CONTAINER..",
      .help = "stop containers; kill them if they do not stop in time",
      .options = stop_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_stop },
    { .name = "container restart",
      .usage = "CONTAINER..",
      .help = "stop containers and start them again",
      .options = stop_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_restart },
    { .name = "container kill",
      .usage = "CONTAINER..",
      .help = "send a signal to containers",
      .options = kill_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_kill },
    { .name = "container pause",
      .usage = "CONTAINER..",
      .help = "suspend all processes of containers",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_pause },
    { .name = "container unpause",
      .usage = "CONTAINER..",
      .help = "resume paused containers",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_unpause },
    { .name = "container rename",
      .usage = "CONTAINER NAME",
      .help = "rename a container",
      .min_args = 2,
      .max_args = 2,
      .run = run_rename },
    { .name = "container update",
      .usage = "CONTAINER..",
      .help = "change the limits of containers",
      .options = container_limit_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_update },
    { .name = "container wait",
      .usage = "CONTAINER..",
      .help = "wait until containers stop and print their exit codes",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_wait },
    { .name = "container rm",
      .usage = "CONTAINER..",
      .help = "remove containers",
      .options = remove_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_remove },
    { .name = "container prune",
      .help = "remove stopped containers, including those of ended tasks",
      .options = prune_options,
      .run = run_prune },
    COMMANDS_END,
};
