/* Prints how the loss of each machine would affect each stack, and how old the backups and rewind
 * points are. */
#include "node/client/cli/system/survival.h"

#include <stdio.h>
#include <string.h>

#include "base/time/time_text.h"
#include "node/client/cli/output/printable.h"
#include "node/shared/object/points_wish.h"

/* A node whose loss would not affect the stack normally gets its own table row. If there are more
 * such nodes than this, they share one row, labelled "any node" or "any other". */
#define NAMED_NODES_MAX 5

static bool survives(const json_t *stack)
{
    EACH_ITEM (loss, at(stack, "Losses")) {
        if (!text_is(loss.value, "Cost", "seconds"))
            return false;
    }
    return true;
}

static bool costs_nothing(const json_t *stack, const json_t *node)
{
    EACH_ITEM (loss, at(stack, "Losses")) {
        if (json_equal(at(loss.value, "Node"), node))
            return false;
    }
    return true;
}

static void add_loss(struct listing *t, const json_t *stack, const char *node, const char *cost,
                     const char *reason)
{
    listing_addf(t, "%s%s", text_at(stack, "Name"),
                 json_is_true(at(stack, "IsService")) ? " (service)" : "");
    listing_add(t, node);
    listing_add(t, cost);
    listing_add(t, reason);
}

static void add_losses(struct listing *t, const json_t *stack, const json_t *nodes)
{
    const size_t losses = json_array_size(at(stack, "Losses"));

    EACH_ITEM (loss, at(stack, "Losses"))
        add_loss(t, stack, text_at(loss.value, "Node"),
                 json_is_true(at(loss.value, "Uncertain")) ? "not known"
                                                           : text_at(loss.value, "Cost"),
                 text_at(loss.value, "Reason"));
    if (json_array_size(nodes) > losses + NAMED_NODES_MAX) {
        add_loss(t, stack, losses == 0 ? "any node" : "any other", "nothing", "");
        return;
    }
    EACH_ITEM (node, nodes) {
        if (costs_nothing(stack, node.value))
            add_loss(t, stack, text_at(node.value, ""), "nothing", "");
    }
}

/* Adds the row for the loss of all machines. There is no such row if the manager is too old to
 * report it, or if `stack` describes a standalone service. */
static void add_total_loss(struct listing *t, const json_t *stack)
{
    const json_t *all = at(stack, "AllMachines");
    char backup[64], trial[64], text[256];

    if (all == NULL || json_is_true(at(stack, "IsService")))
        return;
    if (at(all, "BackedUpAt") == NULL) {
        add_loss(t, stack, "all machines", "the stack",
                 json_is_true(at(all, "BackupFailed"))
                     ? "its first backup has failed; see `shoal doctor`"
                 : json_is_true(at(all, "HasRepository"))
                     ? "its first backup has not finished yet"
                     : "note: no stack backup is configured; add `backup` to `x-shoal`");
        return;
    }
    (void)snprintf(text, sizeof(text), "last backup: %s%s; last trial: %s%s",
                   ago(text_at(all, "BackedUpAt"), backup, sizeof(backup)),
                   json_is_true(at(all, "BackupFailed")) ? " (a later attempt failed)" : "",
                   at(all, "TriedAt") == NULL             ? "none"
                   : json_is_true(at(all, "TrialFailed")) ? "failed "
                                                          : "passed ",
                   at(all, "TriedAt") == NULL ? ""
                                              : ago(text_at(all, "TriedAt"), trial, sizeof(trial)));
    add_loss(t, stack, "all machines",
             json_array_size(at(all, "Omissions")) > 0 ? "some data" : "a restore", text);
}

static void add_points(struct listing *t, const json_t *volume)
{
    const int64_t reach = json_integer_value(at(volume, "Reach"));
    char when[64], text[DURATION_TEXT_MAX];

    duration_format(points_rounded_reach(reach), text);
    if (at(volume, "OldestPoint") == NULL)
        listing_add(t, "none");
    else if (reach <= 0)
        listing_add(t, ago(text_at(volume, "OldestPoint"), when, sizeof(when)));
    else
        listing_addf(t, "%s; room for %s", ago(text_at(volume, "OldestPoint"), when, sizeof(when)),
                     text);
}

static void add_backups(struct listing *t, const json_t *stack)
{
    char when[64];

    EACH_ITEM (b, at(stack, "Backups")) {
        listing_add(t, text_at(b.value, "Volume"));
        listing_add(t, at(b.value, "BackedUpAt") == NULL
                           ? "none"
                           : ago(text_at(b.value, "BackedUpAt"), when, sizeof(when)));
        if (at(b.value, "TriedAt") == NULL)
            listing_add(t, "none");
        else
            listing_addf(t, "%s %s", json_is_true(at(b.value, "TrialFailed")) ? "failed" : "passed",
                         ago(text_at(b.value, "TriedAt"), when, sizeof(when)));
        add_points(t, b.value);
    }
}

static void add_entrances(struct listing *t, const json_t *stack)
{
    EACH_ITEM (e, at(stack, "Entrances")) {
        listing_add(t, text_at(e.value, "Service"));
        listing_add(t, text_at(e.value, "Name"));
        listing_add(t, text_at(e.value, "Way"));
    }
}

/* Prints one table that covers all stacks. The callback add() appends the rows of one stack, based
 * on the stack's JSON array named `list`. Prints nothing if that array is empty in every stack. */
static void print_table(const json_t *stacks, const char *list, const char *const *titles,
                        void (*add)(struct listing *t, const json_t *stack))
{
    struct listing table;
    size_t rows = 0;

    listing_init(&table, titles);
    EACH_ITEM (stack, stacks) {
        add(&table, stack.value);
        rows += json_array_size(at(stack.value, list));
    }
    if (rows > 0) {
        (void)putchar('\n');
        listing_print(&table, LISTING_ALIGNED);
    }
    listing_deinit(&table);
}

/* Prints whether the stack would survive the loss of a machine, followed by remedies and caveats.
 * Each remedy is printed once, even if it applies to several machines. */
static void print_verdict(const json_t *stack)
{
    const char *name = text_at(stack, "Name");
    json_auto_t *texts = json_object();

    EACH_ITEM (reason, at(stack, "Unknown"))
        (void)json_object_set_new(texts, text_at(reason.value, ""), json_true());
    EACH_ITEM (loss, at(stack, "Losses"))
        (void)json_object_set_new(texts, text_at(loss.value, "Remedy"), json_true());
    (void)json_object_set_new(texts, text_at(stack, "Caveat"), json_true());
    EACH_ITEM (omission, at(stack, "AllMachines.Omissions"))
        (void)json_object_set_new(texts, text_at(omission.value, ""), json_true());
    (void)json_object_del(texts, "");
    if (!survives(stack))
        printable_printf(stdout, "\n%s depends on a single machine\n", name);
    else if (json_array_size(at(stack, "Unknown")) > 0)
        printable_printf(
            stdout, "\nit is not known whether %s would survive the loss of a machine\n", name);
    else
        printable_printf(stdout, "\n%s survives the loss of any one machine\n", name);
    EACH_FIELD (text, texts)
        printable_printf(stdout, "    %s\n", text.key);
}

static void print_report(const json_t *answer)
{
    static const char *const loss_titles[] = { "STACK", "LOSS OF", "COSTS", "WHY", NULL };
    static const char *const backup_titles[] = { "VOLUME", "LAST BACKUP", "LAST TRIAL",
                                                 "OLDEST POINT", NULL };
    static const char *const entrance_titles[] = { "SERVICE", "REACHED AT", "AFTER A LOSS, THROUGH",
                                                   NULL };
    struct listing losses;

    listing_init(&losses, loss_titles);
    EACH_ITEM (stack, at(answer, "Stacks")) {
        add_losses(&losses, stack.value, at(answer, "Nodes"));
        add_total_loss(&losses, stack.value);
    }
    listing_print(&losses, LISTING_ALIGNED);
    listing_deinit(&losses);
    print_table(at(answer, "Stacks"), "Entrances", entrance_titles, add_entrances);
    print_table(at(answer, "Stacks"), "Backups", backup_titles, add_backups);
    EACH_ITEM (stack, at(answer, "Stacks"))
        print_verdict(stack.value);
}

/* Removes every stack from `stacks` except the one called `name`. Returns whether that stack was
 * found. */
static bool keep_only(json_t *stacks, const char *name)
{
    for (size_t i = json_array_size(stacks); i-- > 0;)
        if (!text_is(json_array_get(stacks, i), "Name", name))
            (void)json_array_remove(stacks, i);
    return json_array_size(stacks) > 0;
}

static bool is_promise_kept(const json_t *stacks)
{
    EACH_ITEM (stack, stacks) {
        if (json_is_true(at(stack.value, "Asked")) && !survives(stack.value))
            return false;
    }
    return true;
}

int survival_run(struct invocation *in)
{
    const char *format = args_text(&in->args, "format", "table");
    json_auto_t *answer = NULL;

    if (strcmp(format, "table") != 0 && strcmp(format, "json") != 0) {
        printable_printf(stderr, "shoal: --format %s: must be table or json\n", format);
        return EXIT_USAGE;
    }
    if ((answer = get_json(in, "/survival")) == NULL)
        return EXIT_ERROR;
    if (in->args.count > 0 &&
        !keep_only(json_object_get(answer, "Stacks"), in->args.positional[0])) {
        printable_printf(stderr, "shoal: stack %s not found; `shoal stack ls` lists the stacks\n",
                         in->args.positional[0]);
        return EXIT_ERROR;
    }
    if (strcmp(format, "json") == 0)
        (void)print_inspected(answer);
    else
        print_report(answer);
    return is_promise_kept(at(answer, "Stacks")) ? EXIT_OK : EXIT_ERROR;
}
