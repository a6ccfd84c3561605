/* These commands build or change the spec of a service, send it, and wait for the result. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"
#include "node/client/cli/client/docker_login.h"
#include "node/client/cli/client/logs.h"
#include "node/client/cli/client/service_progress.h"
#include "node/client/cli/client/wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/output/shortfall.h"
#include "node/client/cli/services/service_forward.h"
#include "node/client/cli/services/service_history.h"
#include "node/client/cli/services/service_listing.h"
#include "node/client/cli/services/service_why.h"
#include "node/client/cli/spec/service.h"

static const struct option_def why_options[] = {
    { .name = "format",
      .placeholder = "FORMAT",
      .help = "output format: table or json (default table)" },
    OPTIONS_END,
};
static const struct option_def rollback_options[] = {
    { .include = detach_options },
    { .name = "to",
      .placeholder = "REVISION",
      .help = "a revision that `service history` lists (default: the previous spec)" },
    OPTIONS_END,
};

/* --- Commands */

static json_t *find_named(void *ctx, const char *collection, const char *name)
{
    struct invocation *in = ctx;

    return get_json(in, "/%s/%s", collection, in_url(in, name).text);
}

/* The exit status for an error of spec/service.h. */
static int exit_of_spec(int rc)
{
    return rc == 0 ? EXIT_OK : rc == ERR_INVALID ? EXIT_USAGE : EXIT_ERROR;
}

static json_t *new_spec(const struct args *a)
{
    json_t *container = json_pack("{s:s}", "Image", a->positional[0]);
    json_auto_t *words = positional_json(a, 1);

    if (json_array_size(words) > 0)
        (void)json_object_set(container, "Args", words);
    return json_pack("{s:s, s:{s:o}}", "Name", args_text(a, "name", ""), "TaskTemplate",
                     "ContainerSpec", container);
}

/* `*held` must outlive the command's requests. */
static int use_login(struct invocation *in, const json_t *spec, json_t **held)
{
    if (!docker_login_for_service(&in->args, text_at(spec, "TaskTemplate.ContainerSpec.Image"),
                                  held))
        return EXIT_ERROR;
    client_set_header(in->client, json_string_value(*held));
    return EXIT_OK;
}

static int run_create(struct invocation *in)
{
    struct spec_names names = { find_named, in };
    json_auto_t *spec = new_spec(&in->args), *answer = NULL, *login = NULL;
    int result = exit_of_spec(service_spec_create(&in->args, &names, spec));

    if (result == EXIT_OK)
        result = use_login(in, spec, &login);
    if (result == EXIT_OK)
        result = exit_of(call(in, "POST", spec, &answer, "/services/create"));
    if (result == EXIT_OK) {
        print_warnings(answer);
        shortfall_note(text_at(answer, "Unchecked"));
        printable_printf(stdout, "%s\n", text_at(answer, "ID"));
        result = service_progress_wait(in, text_at(answer, "ID"), 1);
    }
    return result;
}

/* `query` continues "?version=N". */
static int change(struct invocation *in, const json_t *service, const json_t *body,
                  const char *action, const char *query)
{
    json_auto_t *answer = NULL;
    int status =
        call(in, "POST", body, &answer, "/services/%s/%s?version=%lld%s", text_at(service, "ID"),
             action, (long long)number_at(service, "Version.Index"), query);

    print_warnings(answer);
    shortfall_note(text_at(answer, "Unchecked"));
    if (exit_of(status) != EXIT_OK)
        return EXIT_ERROR;
    printable_printf(stdout, "%s\n", text_at(service, "Spec.Name"));
    return service_progress_wait(in, text_at(service, "ID"), number_at(answer, "Revision"));
}

static int put_service(struct invocation *in, const json_t *service, const char *query)
{
    return change(in, service, at(service, "Spec"), "update", query);
}

static int roll_back(struct invocation *in, const char *to)
{
    json_auto_t *service = NULL;
    int64_t revision = 0;
    char query[40];

    if (to != NULL && !parse_int(to, 1, INT64_MAX, &revision)) {
        (void)fprintf(stderr, "shoal: --to %s: must be a revision of `shoal service history`\n",
                      to);
        return EXIT_USAGE;
    }
    service = service_get(in, in->args.positional[0]);
    if (service == NULL)
        return EXIT_ERROR;
    if (to == NULL)
        return put_service(in, service, "&rollback=previous");
    (void)snprintf(query, sizeof(query), "&revision=%lld", (long long)revision);
    return change(in, service, NULL, "rollback", query);
}

static int run_rollback(struct invocation *in)
{
    return roll_back(in, args_text(&in->args, "to", NULL));
}

static int run_promote(struct invocation *in)
{
    json_auto_t *service = service_get(in, in->args.positional[0]);

    return service == NULL ? EXIT_ERROR : change(in, service, NULL, "promote", "");
}

static int run_restart(struct invocation *in)
{
    json_auto_t *answer = NULL;

    if (exit_of(call(in, "POST", NULL, &answer, "/services/%s/restart",
                     in_url(in, in->args.positional[0]).text)) != EXIT_OK)
        return EXIT_ERROR;
    printable_printf(stdout, "%s\n", in->args.positional[0]);
    return service_progress_wait(in, text_at(answer, "ID"), number_at(answer, "Revision"));
}

/* One request, because the role `refresh` has no other. */
static int run_refresh(struct invocation *in)
{
    return exit_of(call(in, "POST", NULL, NULL, "/services/%s/refresh",
                        in_url(in, in->args.positional[0]).text));
}

static int rollback_alone(struct invocation *in)
{
    for (size_t i = 0; i < in->args.options.count; i++) {
        const struct option *o = &in->args.options.items[i];
        char name[OPTION_NAME_MAX];

        option_name(o, name);
        if (o->values.count > 0 && strcmp(name, "rollback") != 0 && strcmp(name, "detach") != 0) {
            (void)fprintf(stderr, "shoal: --rollback cannot be combined with --%s\n", name);
            return EXIT_USAGE;
        }
    }
    return roll_back(in, NULL);
}

static int run_update(struct invocation *in)
{
    struct spec_names names = { find_named, in };
    json_auto_t *login = NULL;
    json_t *service, *spec;
    int result;

    if (args_flag(&in->args, "rollback"))
        return rollback_alone(in);
    service = service_get(in, in->args.positional[0]);
    spec = json_object_get(service, "Spec");
    result = spec == NULL ? EXIT_ERROR : exit_of_spec(service_spec_update(&in->args, &names, spec));
    if (result == EXIT_OK)
        result = use_login(in, spec, &login);
    if (result == EXIT_OK)
        result =
            put_service(in, service, args_flag(&in->args, "start-empty") ? "&startEmpty=1" : "");
    json_decref(service);
    return result;
}

static int scale_one(struct invocation *in, const char *text)
{
    const char *equals = strchr(text, '=');
    char name[128];
    json_auto_t *service = NULL;
    json_t *mode, *replicated, *job;
    int64_t replicas = 0;

    if (equals == NULL || !parse_int(equals + 1, 0, INT64_MAX, &replicas) ||
        (size_t)(equals - text) >= sizeof(name)) {
        (void)fprintf(stderr, "shoal: scale %s: must be SERVICE=REPLICAS\n", text);
        return EXIT_USAGE;
    }
    (void)snprintf(name, sizeof(name), "%.*s", (int)(equals - text), text);
    service = service_get(in, name);
    if (service == NULL)
        return EXIT_ERROR;
    mode = json_object_get(json_object_get(service, "Spec"), "Mode");
    replicated = json_object_get(mode, "Replicated");
    job = json_object_get(mode, "ReplicatedJob");
    if (replicated == NULL && job == NULL) {
        (void)fprintf(stderr,
                      "shoal: %s: only services of mode replicated or replicated-job can be "
                      "scaled\n",
                      name);
        return EXIT_ERROR;
    }
    (void)json_object_set_new(job != NULL ? job : replicated,
                              job != NULL ? "TotalCompletions" : "Replicas",
                              json_integer(replicas));
    return put_service(in, service, "");
}

static int run_scale(struct invocation *in)
{
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++) {
        int one = scale_one(in, in->args.positional[i]);

        result = MAX(result, one);
    }
    return result;
}

static int run_inspect(struct invocation *in)
{
    return inspect_each(in, "/services");
}

static int run_remove(struct invocation *in)
{
    return remove_each(in, "/services", "");
}

static int run_logs(struct invocation *in)
{
    return logs_run(in, "/services");
}

const struct command service_commands[] = {
    { .name = "service create",
      .usage = "IMAGE [COMMAND..]",
      .help = "create a service",
      .options = service_create_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .stop_at_first = true,
      .run = run_create },
    { .name = "service ls",
      .help = "list the services",
      .options = list_options,
      .run = service_listing_run_list },
    { .name = "service ps",
      .usage = "SERVICE..",
      .help = "list the tasks of one or more services",
      .options = task_list_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = service_listing_run_tasks },
    { .name = "service why",
      .usage = "SERVICE",
      .help = "explain why a service's tasks are not running",
      .options = why_options,
      .min_args = 1,
      .max_args = 1,
      .run = service_why_run },
    { .name = "service inspect",
      .usage = "SERVICE..",
      .help = "show details of one or more services",
      .options = inspect_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_inspect },
    { .name = "service update",
      .usage = "SERVICE",
      .help = "change a service; its tasks are replaced step by step",
      .options = service_update_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_update },
    { .name = "service scale",
      .usage = "SERVICE=N..",
      .help = "change the number of tasks of one or more services",
      .options = detach_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_scale },
    { .name = "service restart",
      .usage = "SERVICE[.SLOT]",
      .help = "replace the tasks of a service step by step, or that of one replica, and wait until "
              "they serve",
      .options = detach_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_restart },
    { .name = "service rollback",
      .usage = "SERVICE",
      .help = "revert a service to its previous configuration",
      .options = rollback_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_rollback },
    { .name = "service promote",
      .usage = "SERVICE",
      .help = "let an update continue after its canaries",
      .options = detach_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_promote },
    { .name = "service refresh",
      .usage = "SERVICE",
      .help = "check now whether the service's image tag points to a new image; does not wait for "
              "the result",
      .min_args = 1,
      .max_args = 1,
      .run = run_refresh },
    { .name = "service history",
      .usage = "SERVICE",
      .help = "list the last changes of a service, and how they ended",
      .options = list_options,
      .min_args = 1,
      .max_args = 1,
      .run = service_history_run },
    { .name = "service logs",
      .usage = "SERVICE[.SLOT]",
      .help = "show the logs of a service's tasks, or of one replica's",
      .options = logs_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_logs },
    { .name = "service forward",
      .usage = "SERVICE [LOCAL:]PORT",
      .help = "connect a port of this machine to a TCP port of a service, without publishing it",
      .options = service_forward_options,
      .min_args = 2,
      .max_args = 2,
      .run = service_forward_run },
    { .name = "service rm",
      .usage = "SERVICE..",
      .help = "remove services and their tasks",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_remove },
    COMMANDS_END,
};
