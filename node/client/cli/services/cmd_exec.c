/* Runs a command in a running container or task (`exec`, `container exec`), or in a new one (`service run`). */
#include <stdio.h>

#include "base/attr.h"
#include "base/fields/json_builder.h"
#include "node/client/cli/client/by_service.h"
#include "node/client/cli/client/upgrade.h"
#include "node/client/cli/commands.h"

#define EXIT_NOT_STARTED 125 /* as that of `docker run` */

static const struct option_def process_options[] = {
    { .name = "interactive",
      .letter = 'i',
      .kind = OPTION_FLAG,
      .help = "connect standard input to the command" },
    { .name = "tty",
      .letter = 't',
      .kind = OPTION_FLAG,
      .help = "allocate a terminal for the command" },
    { .name = "env",
      .letter = 'e',
      .kind = OPTION_LIST,
      .placeholder = "KEY=VALUE",
      .help = "set an environment variable" },
    { .name = "user", .letter = 'u', .placeholder = "USER", .help = "user that runs the command" },
    { .name = "workdir",
      .letter = 'w',
      .placeholder = "DIR",
      .help = "working directory of the command" },
    OPTIONS_END,
};

static const struct option_def exec_options[] = {
    { .name = "detach",
      .letter = 'd',
      .kind = OPTION_FLAG,
      .help = "run the command in the background" },
    { .include = process_options },
    OPTIONS_END,
};

static const struct option_def one_off_options[] = {
    { .name = "entrypoint",
      .placeholder = "PROGRAM",
      .help = "run this program with the arguments, instead of the service's entrypoint" },
    { .include = process_options },
    OPTIONS_END,
};

struct terminal {
    struct invocation *in;
    const char *id;
};

static void on_resize(void *ctx, int rows, int columns)
{
    const struct terminal *s = ctx;
    char path[256], why[256];

    (void)snprintf(path, sizeof(path), "/exec/%s/resize?h=%d&w=%d", s->id, rows, columns);
    IGNORE(client_try(s->in->client, "POST", path, NULL, NULL, why, sizeof(why))); /* it may have
                                                                                    just ended */
}

static json_t *exec_body(const struct args *a, bool is_one_off)
{
    struct json_builder b = { 0 };

    json_put_bool(&b, "AttachStdin", args_flag(a, "interactive"));
    if (is_one_off && args_given(a, "entrypoint"))
        json_put(&b, "Entrypoint", json_pack("[s]", args_text(a, "entrypoint", "")));
    if (!is_one_off) {
        json_put_bool(&b, "AttachStdout", true);
        json_put_bool(&b, "AttachStderr", true);
    }
    json_put_bool(&b, "Tty", args_flag(a, "tty"));
    json_put(&b, "Env", texts_of(args_list(a, "env")));
    json_put_text(&b, "User", args_text(a, "user", ""));
    json_put_text(&b, "WorkingDir", args_text(a, "workdir", ""));
    json_put(&b, "Cmd", positional_json(a, 1));
    return json_built(&b);
}

/* Returns the command's exit code. */
static int run_attached(struct invocation *in, const char *id, bool detach)
{
    struct terminal s = { .in = in, .id = id };
    json_auto_t *body =
        json_pack("{s:b,s:b}", "Detach", detach, "Tty", args_flag(&in->args, "tty"));
    struct upgrade u = { .socket = client_socket(in->client),
                         .body = body,
                         .input = args_flag(&in->args, "interactive"),
                         .tty = args_flag(&in->args, "tty"),
                         .on_resize = on_resize,
                         .ctx = &s };
    char path[256];
    json_auto_t *end = NULL;
    int result;

    (void)snprintf(path, sizeof(path), "/exec/%s/start", id);
    u.path = path;
    if (detach)
        result = exit_of(call(in, "POST", body, NULL, "%s", path));
    else
        result = upgrade_run(&u) < 0 ? EXIT_ERROR : EXIT_OK;
    if (result != EXIT_OK || detach)
        return result;
    end = get_json(in, "/exec/%s/json", id);
    if (end != NULL && json_is_integer(at(end, "ExitCode")))
        return (int)number_at(end, "ExitCode");
    if (end != NULL)
        (void)fputs("shoal: the connection has ended before the command, whose result is unknown\n",
                    stderr);
    return EXIT_ERROR;
}

static int run_exec(struct invocation *in)
{
    json_auto_t *body = exec_body(&in->args, /*is_one_off=*/false), *created = NULL;
    const bool detach = args_flag(&in->args, "detach");
    char container[PATH_MAX_LEN];
    int status;

    if (!by_service_container(in, in->args.positional[0], container))
        return EXIT_ERROR;
    status = call(in, "POST", body, &created, "/containers/%s/exec", in_url(in, container).text);
    if (status == 400 && text_at(body, "User")[0] != '\0' && !detach)
        return 126; /* as when the node of a task does not find the user */
    return exit_of(status) == EXIT_OK ? run_attached(in, text_at(created, "Id"), detach)
                                      : exit_of(status);
}

static int run_one_off(struct invocation *in)
{
    json_auto_t *body = exec_body(&in->args, /*is_one_off=*/true), *created = NULL;

    if (in->args.count == 1 && !args_given(&in->args, "entrypoint")) {
        (void)fputs("shoal: service run: expected a command after the service's name\n", stderr);
        return EXIT_USAGE;
    }
    if (exit_of(call(in, "POST", body, &created, "/services/%s/run",
                     in_url(in, in->args.positional[0]).text)) != EXIT_OK)
        return EXIT_NOT_STARTED;
    return run_attached(in, text_at(created, "Id"), /*detach=*/false);
}

const struct command exec_commands[] = {
    { .name = "exec",
      .usage = "SERVICE[.SLOT]|TASK|CONTAINER COMMAND [ARG..]",
      .help = "run a command in a running task on any node, or in a container on this node",
      .options = exec_options,
      .min_args = 2,
      .max_args = ARGS_ANY,
      .stop_at_first = true,
      .run = run_exec },
    { .name = "container exec",
      .usage = "CONTAINER|TASK|SERVICE COMMAND [ARG..]",
      .help = "run a command in a running container, or in a task of any node",
      .options = exec_options,
      .min_args = 2,
      .max_args = ARGS_ANY,
      .stop_at_first = true,
      .run = run_exec },
    { .name = "service run",
      .usage = "SERVICE COMMAND [ARG..]",
      .help = "run a command once, in a new container with a service's image, secrets, networks "
              "and volumes",
      .options = one_off_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .stop_at_first = true,
      .run = run_one_off },
    COMMANDS_END,
};
