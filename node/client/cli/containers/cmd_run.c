/* This file has the commands that create, start and attach to a container. In the foreground, the
 * container's exit code becomes the command's. */
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/slice.h"
#include "node/client/cli/client/exit_wait.h"
#include "node/client/cli/client/upgrade.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/container.h"
#include "node/client/cli/spec/labels.h"

#define EXIT_NOT_STARTED 125 /* as Docker's: not an exit code of the command */
#define DETACH_GRACE_MS  500 /* between the end of the output and the exit of the container */

/* The connection between our terminal and a container. */
struct terminal {
    struct invocation *in;
    const char *id;
    bool start; /* start the container once attached */
    bool rm;    /* it is removed when it stops */
    bool tty, input, proxy;
    int wait; /* of exit_wait_begin; < 0: none */
    bool failed;
};

/* POST /containers/ID/<action>, ignoring errors: the container may have just stopped. */
static int post(const struct terminal *s, const char *action)
{
    char path[256], why[256];

    (void)snprintf(path, sizeof(path), "/containers/%.100s/%s", s->id, action);
    return client_try(s->in->client, "POST", path, NULL, NULL, why, sizeof(why));
}

static void on_resize(void *ctx, int rows, int columns)
{
    char action[64];

    (void)snprintf(action, sizeof(action), "resize?h=%d&w=%d", rows, columns);
    (void)post(ctx, action);
}

static void on_signal(void *ctx, int signal)
{
    char action[64];

    (void)snprintf(action, sizeof(action), "kill?signal=%d", signal);
    (void)post(ctx, action);
}

static bool on_open(void *ctx)
{
    struct terminal *s = ctx;

    s->wait = exit_wait_begin(client_socket(s->in->client), s->id, s->rm);
    s->failed = s->wait < 0;
    if (s->start && !s->failed)
        s->failed =
            exit_of(call(s->in, "POST", NULL, NULL, "/containers/%s/start", s->id)) != EXIT_OK;
    return !s->failed;
}

/* The exit status of this program. */
static int finish(struct terminal *s)
{
    int code;

    if (s->wait < 0)
        return EXIT_OK;
    /* After the detach keys the output ends as well, but the container keeps running. */
    if (s->tty && s->input && !exit_wait_is_over(s->wait, DETACH_GRACE_MS)) {
        close(s->wait);
        return EXIT_OK;
    }
    code = exit_wait_end(s->wait);
    return code < 0 ? EXIT_NOT_STARTED : code;
}

static int run_attached(struct terminal *s)
{
    struct upgrade u = { .socket = client_socket(s->in->client),
                         .input = s->input,
                         .tty = s->tty,
                         .on_resize = on_resize,
                         .on_open = on_open,
                         .on_signal = s->proxy ? on_signal : NULL,
                         .ctx = s };
    char path[URL_CAP];
    int rc;

    (void)snprintf(path, sizeof(path),
                   "/containers/%s/attach?stream=1&stdout=1&stderr=1&stdin=%d&detachKeys=%s", s->id,
                   s->input, in_url(s->in, args_text(&s->in->args, "detach-keys", "")).text);
    u.path = path;
    s->wait = -1;
    rc = upgrade_run(&u);
    if (s->failed) {
        if (s->wait >= 0)
            close(s->wait);
        return EXIT_NOT_STARTED;
    }
    return rc < 0 ? EXIT_ERROR : finish(s);
}

/* --- Commands */

static int create(struct invocation *in, json_t **out)
{
    json_t *body = container_spec_of(&in->args);
    int status = 0;

    spec_labels_warn(args_list(&in->args, "label"), LABEL_ON_LOCAL);
    if (body != NULL)
        status = call(in, "POST", body, out, "/containers/create?name=%s",
                      in_url(in, args_text(&in->args, "name", "")).text);
    json_decref(body);
    return body == NULL ? EXIT_USAGE : exit_of(status);
}

static int run_create(struct invocation *in)
{
    json_auto_t *created = NULL;
    int result = create(in, &created);

    if (result == EXIT_OK)
        printable_printf(stdout, "%s\n", text_at(created, "Id"));
    return result;
}

static int run_run(struct invocation *in)
{
    struct terminal s = { .in = in,
                          .start = true,
                          .rm = args_flag(&in->args, "rm"),
                          .tty = args_flag(&in->args, "tty"),
                          .input = args_flag(&in->args, "interactive"),
                          .proxy = !args_flag(&in->args, "tty") };
    json_auto_t *created = NULL;
    int result = create(in, &created);

    if (result != EXIT_OK)
        return result == EXIT_USAGE ? EXIT_USAGE : EXIT_NOT_STARTED;
    s.id = text_at(created, "Id");
    if (!args_flag(&in->args, "detach")) {
        result = run_attached(&s);
    } else if (exit_of(call(in, "POST", NULL, NULL, "/containers/%s/start", s.id)) == EXIT_OK) {
        printable_printf(stdout, "%s\n", s.id);
    } else {
        result = EXIT_NOT_STARTED;
    }
    return result;
}

static const struct option_def attach_options[] = {
    { .name = "no-stdin", .kind = OPTION_FLAG, .help = "do not connect standard input" },
    { .name = "detach-keys",
      .placeholder = "KEYS",
      .help = "key sequence that detaches from a terminal (default ctrl-p,ctrl-q)" },
    OPTIONS_END,
};

static const struct option_def start_options[] = {
    { .name = "attach",
      .letter = 'a',
      .kind = OPTION_FLAG,
      .help = "show the container's output and exit with its exit code" },
    { .name = "interactive",
      .letter = 'i',
      .kind = OPTION_FLAG,
      .help = "connect standard input to the container" },
    { .name = "detach-keys",
      .placeholder = "KEYS",
      .help = "key sequence that detaches from a terminal (default ctrl-p,ctrl-q)" },
    OPTIONS_END,
};

/* NULL: the reason has been printed. */
static json_t *inspect(struct invocation *in, const char *name)
{
    return get_json(in, "/containers/%s/json", in_url(in, name).text);
}

static bool is_set(const json_t *object, const char *path)
{
    return json_is_true(at(object, path));
}

static int attach_to(struct invocation *in, const json_t *container, bool input, bool start)
{
    struct terminal s = { .in = in,
                          .id = text_at(container, "Id"),
                          .start = start,
                          .rm = false,
                          .tty = is_set(container, "Config.Tty"),
                          .input = input && is_set(container, "Config.OpenStdin"),
                          .proxy = !is_set(container, "Config.Tty") };

    return run_attached(&s);
}

static int run_attach(struct invocation *in)
{
    json_auto_t *container = inspect(in, in->args.positional[0]);
    int result = EXIT_ERROR;

    if (container != NULL && !is_set(container, "State.Running"))
        (void)fprintf(
            stderr,
            "shoal: container %s is not running: `shoal container start -a` starts it and "
            "attaches\n",
            in->args.positional[0]);
    else if (container != NULL)
        result = attach_to(in, container, !args_flag(&in->args, "no-stdin"), /*start=*/false);
    return result;
}

static int start_each(struct invocation *in)
{
    int result = EXIT_OK;

    for (size_t i = 0; i < in->args.count; i++) {
        int status = call(in, "POST", NULL, NULL, "/containers/%s/start",
                          in_url(in, in->args.positional[i]).text);

        if (exit_of(status) == EXIT_OK)
            (void)puts(in->args.positional[i]);
        else
            result = EXIT_ERROR;
    }
    return result;
}

static int run_start(struct invocation *in)
{
    bool input = args_flag(&in->args, "interactive");
    json_auto_t *container = NULL;

    if (!input && !args_flag(&in->args, "attach"))
        return start_each(in);
    if (in->args.count > 1) {
        (void)fprintf(
            stderr,
            "shoal: container start: --attach and --interactive support only one container\n");
        return EXIT_USAGE;
    }
    container = inspect(in, in->args.positional[0]);
    if (container == NULL)
        return EXIT_ERROR;
    return attach_to(in, container, input, !is_set(container, "State.Running"));
}

const struct command run_commands[] = {
    { .name = "container run",
      .usage = "IMAGE [COMMAND [ARG..]]",
      .help = "run a standalone container",
      .options = container_run_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .stop_at_first = true,
      .run = run_run },
    { .name = "run",
      .usage = "IMAGE [COMMAND [ARG..]]",
      .help = "run a standalone container (short for container run)",
      .options = container_run_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .stop_at_first = true,
      .run = run_run },
    { .name = "container create",
      .usage = "IMAGE [COMMAND [ARG..]]",
      .help = "create a standalone container without starting it",
      .options = container_run_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .stop_at_first = true,
      .run = run_create },
    { .name = "container start",
      .usage = "CONTAINER..",
      .help = "start stopped containers",
      .options = start_options,
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_start },
    { .name = "container attach",
      .usage = "CONTAINER",
      .help = "connect to the input and output of a running container",
      .options = attach_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_attach },
    COMMANDS_END,
};
