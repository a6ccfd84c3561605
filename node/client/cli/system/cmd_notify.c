/* Implements the commands for notifications and for the cluster's history. */
#include <stdio.h>
#include <string.h>

#include "base/fields/json_each.h"
#include "base/sys/clock.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/prompt.h"
#include "node/client/cli/spec/moment.h"

#define RECEIVERS "/notify/receivers"

static const struct option_def add_options[] = {
    { .name = "type",
      .placeholder = "TYPE",
      .help =
          "webhook, slack, discord, ntfy, mail or heartbeat (default: by the URL, else webhook)" },
    { .name = "from", .placeholder = "ADDRESS", .help = "sender of a mail" },
    { .name = "to", .placeholder = "ADDRESS", .help = "recipient of a mail" },
    OPTIONS_END,
};

static const struct option_def history_options[] = {
    { .name = "since",
      .placeholder = "TIME",
      .help = "show only entries since this date or this long ago, such as 12h (default 24h)" },
    { .include = list_options },
    OPTIONS_END,
};

static const char *type_of(const char *url)
{
    static const char *const known[][2] = { { "smtp", "mail" },
                                            { "https://hooks.slack.com/", "slack" },
                                            { "https://discord.com/", "discord" },
                                            { "https://discordapp.com/", "discord" },
                                            { "https://ntfy.sh/", "ntfy" },
                                            { "https://hc-ping.com/", "heartbeat" } };

    for (size_t i = 0; i < ARRAY_LEN(known); i++)
        if (strncmp(url, known[i][0], strlen(known[i][0])) == 0)
            return known[i][1];
    return "webhook";
}

static int run_add(struct invocation *in)
{
    char line[8192];
    const char *name = in->args.positional[0];
    const char *url = strcmp(in->args.positional[1], "-") != 0 ? in->args.positional[1]
                      : prompt_read_key(line, sizeof(line))    ? line
                                                               : "";
    const char *type = args_text(&in->args, "type", type_of(url));
    json_auto_t *body =
        json_pack("{s:s,s:s,s:s,s:s,s:s}", "Name", name, "URL", url, "Type", type, "From",
                  args_text(&in->args, "from", ""), "To", args_text(&in->args, "to", ""));
    json_auto_t *added = NULL;

    if (exit_of(call(in, "POST", body, &added, RECEIVERS)) != EXIT_OK)
        return EXIT_ERROR;
    printable_printf(stdout,
                     "receiver %s is added, of the type %s; try it with `shoal notify test %s`\n",
                     name, type, name);
    if (at(added, "Secret") != NULL)
        printable_printf(
            stdout, "its messages are signed with this secret, which is not shown again:\n%s\n",
            text_at(added, "Secret"));
    return EXIT_OK;
}

static int run_ls(struct invocation *in)
{
    static const char *const titles[] = { "NAME", "TYPE", "WAITING", "ERROR", NULL };
    json_auto_t *all = get_json(in, RECEIVERS);
    struct listing t;

    if (all == NULL)
        return EXIT_ERROR;
    listing_init(&t, titles);
    EACH_ITEM (r, all) {
        char count[24];

        (void)snprintf(count, sizeof(count), "%d", (int)number_at(r.value, "Waiting"));
        listing_add(&t, text_at(r.value, "Name"));
        listing_add(&t, text_at(r.value, "Type"));
        listing_add(&t, count);
        listing_add(&t, text_at(r.value, "Error"));
    }
    return print_listing(in, &t);
}

static int run_rm(struct invocation *in)
{
    return remove_each(in, RECEIVERS, "");
}

static int test_one(struct invocation *in, const char *name)
{
    int result = exit_of(call(in, "POST", NULL, NULL, RECEIVERS "/%s/test", in_url(in, name).text));

    printable_printf(stdout, "%s: %s\n", name, result == EXIT_OK ? "delivered" : "failed");
    return result;
}

static int run_test(struct invocation *in)
{
    json_auto_t *all = in->args.count > 0 ? NULL : get_json(in, RECEIVERS);
    int result = json_array_size(all) == 0 ? EXIT_ERROR : EXIT_OK;

    if (in->args.count > 0)
        return test_one(in, in->args.positional[0]);
    if (all != NULL && result != EXIT_OK)
        (void)fputs("shoal: there is no receiver; add one with `shoal notify add`\n", stderr);
    EACH_ITEM (r, all)
        if (test_one(in, text_at(r.value, "Name")) != EXIT_OK)
            result = EXIT_ERROR;
    return result;
}

static int run_history(struct invocation *in)
{
    static const char *const titles[] = { "TIME", "KIND", "MESSAGE", NULL };
    json_auto_t *all = get_json(
        in, "/history?since=%s",
        in_url(in, moment_for_api(args_text(&in->args, "since", "24h"), clock_wall()).text).text);
    struct listing t;

    if (all == NULL)
        return EXIT_ERROR;
    listing_init(&t, titles);
    EACH_ITEM (n, all) {
        char time[24], message[1024];

        (void)snprintf(time, sizeof(time), "%.19sZ", text_at(n.value, "Time"));
        (void)snprintf(message, sizeof(message), "%s (the last of %d, at %.19sZ)",
                       text_at(n.value, "Message"), (int)number_at(n.value, "Count"),
                       text_at(n.value, "LastTime"));
        listing_add(&t, time);
        listing_add(&t, text_at(n.value, "Kind"));
        listing_add(&t, number_at(n.value, "Count") > 1 ? message : text_at(n.value, "Message"));
    }
    return print_listing(in, &t);
}

const struct command notify_commands[] = {
    { .name = "history",
      .help = "show what has happened in the cluster",
      .options = history_options,
      .run = run_history },
    { .name = "notify add",
      .usage = "NAME URL|-",
      .help =
          "add a receiver that gets a message when a problem begins or ends, or gets heartbeats",
      .options = add_options,
      .min_args = 2,
      .max_args = 2,
      .run = run_add },
    { .name = "notify ls",
      .help = "list the receivers, and how many notices wait for each",
      .options = list_options,
      .run = run_ls },
    { .name = "notify rm",
      .usage = "NAME..",
      .help = "remove receivers",
      .min_args = 1,
      .max_args = ARGS_ANY,
      .run = run_rm },
    { .name = "notify test",
      .usage = "[NAME]",
      .help = "send a test message to a receiver, or to all",
      .max_args = 1,
      .run = run_test },
    COMMANDS_END,
};
