/* Implements `shoal operation`, which lists, waits for and cancels long-running operations such as
 * deploys. */
#include "base/sys/clock.h"
#include "node/client/cli/client/operation_wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"

/* An error may end by itself, as when the managers elect a leader. A worker and a locked node answer
 * with the same status, but waiting for them would be in vain. */
static json_t *get_operations(struct invocation *in, bool waits)
{
    const mono_ns began = clock_mono();
    json_t *all = NULL;
    char why[1024];
    int status;

    do
        status = client_try(in->client, "GET", "/operations", NULL, &all, why, sizeof(why));
    while (waits && status >= 500 && !client_lacks_manager(in->client) &&
           wait_to_repeat(status, began, /*may_reboot=*/false));
    if (status >= 400)
        printable_printf(stderr, "shoal: %s\n", why);
    return all;
}

static int run_list(struct invocation *in)
{
    static const char *const titles[] = { "ID",      "STATE",   "PHASE", "PROGRESS",
                                          "STARTED", "MESSAGE", NULL };
    json_auto_t *all = get_operations(in, /*waits=*/false);
    struct listing t;
    char text[96];

    if (all == NULL)
        return EXIT_ERROR;
    listing_init(&t, titles);
    EACH_ITEM (op, all) {
        listing_add(&t, text_at(op.value, "ID"));
        listing_add(&t, text_at(op.value, "State"));
        listing_add(&t, text_at(op.value, "Phase"));
        listing_add(&t, operation_progress(op.value, text, sizeof(text)));
        listing_add(&t, ago(text_at(op.value, "StartedAt"), text, sizeof(text)));
        listing_add(&t, text_at(op.value, "Message"));
    }
    return print_listing(in, &t);
}

/* The list comes first, so that a daemon that is absent is not waited for. */
static int run_wait(struct invocation *in)
{
    const char *id = in->args.positional[0];
    json_auto_t *all = get_operations(in, /*waits=*/true);

    /* An empty ID would ask for the list. The manager refuses "-", and says what an ID looks like. */
    return all == NULL ? EXIT_ERROR
                       : operation_wait(in, SHOWS_RECORD, false, "%s", str_or(id, "-"));
}

static int run_cancel(struct invocation *in)
{
    const char *id = str_or(in->args.positional[0], "-");
    json_auto_t *answer = NULL;
    int end;

    if (exit_of(call(in, "POST", NULL, &answer, "/operations/%.1024s/cancel",
                     in_url(in, id).text)) != EXIT_OK)
        return EXIT_ERROR;
    if (enum_parse(&outcome_state_names, text_at(answer, "EndsAs"), &end) < 0)
        end = OUTCOME_FAILED;
    if (json_is_true(at(answer, "Returning")))
        return operation_await_return(in, id, (enum outcome_state)end,
                                      args_flag(&in->args, "detach"));
    printable_printf(stdout, "operation %s is cancelled\n", id);
    return EXIT_OK;
}

const struct command operation_commands[] = {
    { .name = "operation ls",
      .help = "list updates, deploys, moves, backups, drains and other long operations",
      .options = list_options,
      .run = run_list },
    { .name = "operation wait",
      .usage = "ID",
      .help = "follow a long operation to its end, and fail if it fails",
      .min_args = 1,
      .max_args = 1,
      .run = run_wait },
    { .name = "operation cancel",
      .usage = "ID",
      .help =
          "cancel an operation on a volume or on a stack's data, and undo what it has done so far",
      .options = detach_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_cancel },
    COMMANDS_END,
};
