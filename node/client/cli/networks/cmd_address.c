/* Implements the commands for floating addresses. */
#include <stdio.h>
#include <string.h>

#include "base/fields/json_each.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/commands.h"

static const struct option_def create_options[] = {
    { .name = "constraint",
      .kind = OPTION_LIST,
      .placeholder = "EXPR",
      .help = "let only nodes that match hold the address, such as node.role==worker" },
    { .name = "hook",
      .kind = OPTION_FLAG,
      .help = "move the address by running the daemon's --address-hook script, which can tell a "
              "cloud provider or update DNS" },
    { .include = detach_options },
    OPTIONS_END,
};

/* An address that is in use would be taken as soon as its owner is away. */
static void remove_if_failed(struct invocation *in, const char *name)
{
    json_auto_t *all = get_json(in, "/addresses");

    EACH_ITEM (a, all)
        if (strcmp(text_at(a.value, "Name"), name) == 0 &&
            strcmp(text_at(a.value, "State"), "failed") == 0 &&
            exit_of(call(in, "DELETE", NULL, NULL, "/addresses/%s", in_url(in, name).text)) ==
                EXIT_OK)
            (void)fputs("shoal: the address was not created\n", stderr);
}

static int run_create(struct invocation *in)
{
    const struct str_list *constraints = args_list(&in->args, "constraint");
    const char *name = in->args.positional[0];
    json_auto_t *body =
        json_pack("{s:s,s:s,s:b,s:[]}", "Name", name, "Address", in->args.positional[1], "Hook",
                  args_flag(&in->args, "hook"), "Constraints");
    int result;

    for (size_t i = 0; i < constraints->count; i++) {
        if (json_array_append_new(json_object_get(body, "Constraints"),
                                  json_string(constraints->items[i])) < 0) {
            (void)fputs("shoal: the arguments must be UTF-8\n", stderr);
            return EXIT_USAGE;
        }
    }
    if (exit_of(call(in, "POST", body, NULL, "/addresses")) != EXIT_OK)
        return EXIT_ERROR;
    result = operation_wait(in, SHOWS_PROGRESS, args_flag(&in->args, "detach"),
                            "address:" OPERATION_CLUSTER ":%s", name);
    if (result != EXIT_OK)
        remove_if_failed(in, name);
    return result;
}

static int run_ls(struct invocation *in)
{
    static const char *const titles[] = { "NAME", "ADDRESS", "STATUS", NULL };
    json_auto_t *all = get_json(in, "/addresses");
    struct listing t;

    if (all == NULL)
        return EXIT_ERROR;
    listing_init(&t, titles);
    EACH_ITEM (a, all) {
        listing_add(&t, text_at(a.value, "Name"));
        listing_add(&t, text_at(a.value, "Address"));
        listing_add(&t, text_at(a.value, "Message"));
    }
    return print_listing(in, &t);
}

static int run_rm(struct invocation *in)
{
    return remove_each(in, "/addresses", "");
}

const struct command address_commands[] = {
    { .name = "address create",
      .usage = "NAME ADDRESS",
      .help = "add an address for published ports that moves to a healthy node",
      .options = create_options,
      .min_args = 2,
      .max_args = 2,
      .run = run_create },
    { .name = "address ls",
      .help = "list the floating addresses, and who holds them",
      .options = list_options,
      .run = run_ls },
    { .name = "address rm",
      .usage = "NAME..",
      .help = "remove floating addresses",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_rm },
    COMMANDS_END,
};
