/* What runs here, and what this node is. */
#include <stdio.h>
#include <string.h>

#include "node/cli/command.h"
#include "node/cli/doctor.h"
#include "node/cli/logs.h"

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
    json_t *all = get_json(in, "/containers/json%s", args_flag(&in->args, "all") ? "?all=1" : "");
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
    listing_print(&t, format_of(in));
    listing_deinit(&t);
    json_decref(all);
    return EXIT_OK;
}

static int run_info(struct invocation *in)
{
    json_t *info = get_json(in, "/info");
    int result;

    if (info == NULL)
        return EXIT_ERROR;
    result = print_inspected(info);
    json_decref(info);
    return result;
}

static int run_version(struct invocation *in)
{
    json_t *version = get_json(in, "/version");

    if (version == NULL)
        return EXIT_ERROR;
    (void)printf("shoal %s (API %s)\n", text_at(version, "Version"),
                 text_at(version, "ApiVersion"));
    json_decref(version);
    return EXIT_OK;
}

static int run_logs(struct invocation *in)
{
    return logs_run(in, "/containers");
}

static bool print_line(void *ctx, const uint8_t *bytes, size_t len)
{
    (void)ctx;
    (void)fwrite(bytes, 1, len, stdout);
    (void)fflush(stdout);
    return true;
}

static int run_events(struct invocation *in)
{
    return exit_of(client_stream(in->client, "/events", print_line, NULL));
}

static const struct option_def doctor_options[] = {
    { .name = "format",
      .kind = OPTION_TEXT,
      .placeholder = "FORMAT",
      .help = "output format: table or json" },
    OPTIONS_END,
};

const struct command system_commands[] = {
    { .name = "ps",
      .help = "list the containers of this node",
      .options = ps_options,
      .run = run_ps },
    { .name = "logs",
      .usage = "CONTAINER",
      .help = "show the logs of a container of this node",
      .options = logs_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_logs },
    { .name = "events",
      .help = "stream events of the cluster and of this node's containers",
      .run = run_events },
    { .name = "doctor",
      .help = "list problems of the cluster and of this node, with remedies",
      .options = doctor_options,
      .run = doctor_run },
    { .name = "info", .help = "show details of this node", .run = run_info },
    { .name = "version", .help = "show the versions of the node and its API", .run = run_version },
    COMMANDS_END,
};
