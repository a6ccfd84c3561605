/* Prints how the loss of each machine would affect each stack, and how old the backups and rewind
 * points are. */
#include "node/client/cli/system/survival.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/time/time_text.h"
#include "node/client/cli/output/alike.h"
#include "node/client/cli/output/printable.h"
#include "node/shared/object/points_wish.h"

/* A node whose loss would not affect the stack normally gets its own table row. If there are more
 * such nodes than this, they share one row, labelled "any node" or "any other". */
#define NAMED_NODES_MAX 5
/* More stacks would not fit a screen, so what is alike is then told once. */
#define STACKS_IN_FULL 5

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

/* Adds the row for the loss of all machines. There is no such row if `stack`
 * describes a standalone service. */
static void add_total_loss(struct listing *t, const json_t *stack)
{
    const json_t *all = at(stack, "AllMachines");
    char backup[64], trial[64], text[256];

    if (json_is_true(at(stack, "IsService")))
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

static void add_backup(struct listing *t, const json_t *volume)
{
    char when[64];

    listing_add(t, text_at(volume, "Volume"));
    listing_add(t, at(volume, "BackedUpAt") == NULL
                       ? "none"
                       : ago(text_at(volume, "BackedUpAt"), when, sizeof(when)));
    if (at(volume, "TriedAt") == NULL)
        listing_add(t, "none");
    else
        listing_addf(t, "%s %s", json_is_true(at(volume, "TrialFailed")) ? "failed" : "passed",
                     ago(text_at(volume, "TriedAt"), when, sizeof(when)));
    add_points(t, volume);
}

static void add_entrance(struct listing *t, const json_t *entrance)
{
    listing_add(t, text_at(entrance, "Service"));
    listing_add(t, text_at(entrance, "Name"));
    listing_add(t, text_at(entrance, "Way"));
}

/* Sorts by the time at `path`, oldest first, so that a folded row shows the oldest backup among those
 * that it stands for. */
static void sort_by_time(json_t *items, const char *path)
{
    for (size_t i = 1; i < json_array_size(items); i++) {
        json_t *item = json_array_get(items, i);
        size_t to = i;

        while (to > 0 &&
               strcmp(text_at(json_array_get(items, to - 1), path), text_at(item, path)) > 0)
            to--;
        if (to < i && json_array_insert(items, to, item) == 0)
            (void)json_array_remove(items, i + 1);
    }
}

/* Returns, owned, the items of every stack's array named `list`. */
static json_t *gather(json_t *stacks, const char *list)
{
    json_t *all = json_array();

    for (size_t i = 0; i < json_array_size(stacks); i++)
        (void)json_array_extend(all, json_object_get(json_array_get(stacks, i), list));
    return all;
}

/* Prints a row for each item, or nothing if there is none. Rows that are alike from the column `fold_from`
 * on are folded, unless that is 0. */
static void print_table(const json_t *items, const char *const *titles,
                        void (*add)(struct listing *t, const json_t *item), size_t fold_from)
{
    struct listing table;

    if (json_array_size(items) == 0)
        return;
    listing_init(&table, titles);
    EACH_ITEM (item, items)
        add(&table, item.value);
    if (fold_from > 0)
        alike_fold_rows(&table, fold_from);
    (void)putchar('\n');
    listing_print(&table, LISTING_ALIGNED);
    listing_deinit(&table);
}

/* Returns, owned, an object whose keys are the stack's remedies and caveats. Each is there once, even if it
 * applies to several machines. */
static json_t *advice_for(const json_t *stack)
{
    json_t *texts = json_object();

    EACH_ITEM (reason, at(stack, "Unknown"))
        (void)json_object_set_new(texts, text_at(reason.value, ""), json_true());
    EACH_ITEM (loss, at(stack, "Losses"))
        (void)json_object_set_new(texts, text_at(loss.value, "Remedy"), json_true());
    (void)json_object_set_new(texts, text_at(stack, "Caveat"), json_true());
    EACH_ITEM (omission, at(stack, "AllMachines.Omissions"))
        (void)json_object_set_new(texts, text_at(omission.value, ""), json_true());
    (void)json_object_del(texts, "");
    return texts;
}

static struct errmsg verdict_on(const json_t *stack)
{
    const char *name = text_at(stack, "Name");
    struct errmsg text;

    if (!survives(stack))
        errmsg_set(&text, 0, "%s depends on a single machine", name);
    else if (json_array_size(at(stack, "Unknown")) > 0)
        errmsg_set(&text, 0, "it is not known whether %s would survive the loss of a machine",
                   name);
    else
        errmsg_set(&text, 0, "%s survives the loss of any one machine", name);
    return text;
}

static void join_alike(struct alike *alike, const json_t *stack)
{
    json_auto_t *advice = advice_for(stack);
    const char **texts = calloc(json_object_size(advice) + 2, sizeof(*texts));
    const struct errmsg verdict = verdict_on(stack);
    size_t count = 0;

    if (texts != NULL) {
        texts[count++] = verdict.text;
        EACH_FIELD (text, advice)
            texts[count++] = text.key;
    }
    alike_add(alike, text_at(stack, "Name"), texts);
    free(texts);
}

static void print_verdicts(const json_t *stacks, bool folds)
{
    struct alike alike;

    alike_init(&alike);
    for (size_t i = 0; folds && i < json_array_size(stacks); i++)
        join_alike(&alike, json_array_get(stacks, i));
    for (size_t i = 0; i < json_array_size(stacks); i++) {
        const json_t *stack = json_array_get(stacks, i);
        json_auto_t *advice = advice_for(stack);

        if (alike_is_repetition(&alike, i))
            continue;
        printable_printf(stdout, "\n%s\n", verdict_on(stack).text);
        EACH_FIELD (text, advice)
            printable_printf(stdout, "    %s\n", text.key);
        alike_print_others(&alike, i, stdout);
    }
    alike_deinit(&alike);
}

void survival_print(json_t *answer, bool lists_all)
{
    static const char *const loss_titles[] = { "STACK", "LOSS OF", "COSTS", "WHY", NULL };
    static const char *const backup_titles[] = { "VOLUME", "LAST BACKUP", "LAST TRIAL",
                                                 "OLDEST POINT", NULL };
    static const char *const entrance_titles[] = { "SERVICE", "REACHED AT", "AFTER A LOSS, THROUGH",
                                                   NULL };
    json_t *stacks = json_object_get(answer, "Stacks");
    json_auto_t *entrances = gather(stacks, "Entrances"), *volumes = gather(stacks, "Backups");
    const bool folds = !lists_all && json_array_size(stacks) > STACKS_IN_FULL;
    struct listing losses;

    listing_init(&losses, loss_titles);
    if (folds) {
        sort_by_time(stacks, "AllMachines.BackedUpAt");
        sort_by_time(volumes, "BackedUpAt");
    }
    EACH_ITEM (stack, stacks) {
        add_losses(&losses, stack.value, at(answer, "Nodes"));
        if (!folds)
            add_total_loss(&losses, stack.value);
    }
    for (size_t i = 0; folds && i < json_array_size(stacks); i++)
        add_total_loss(&losses, json_array_get(stacks, i));
    if (folds)
        alike_fold_rows(&losses, 1);
    listing_print(&losses, LISTING_ALIGNED);
    listing_deinit(&losses);
    print_table(entrances, entrance_titles, add_entrance, folds ? 2 : 0);
    print_table(volumes, backup_titles, add_backup, folds ? 1 : 0);
    print_verdicts(stacks, folds);
    if (folds)
        (void)puts(
            "\n`shoal survival STACK` shows one stack in full, and `shoal survival --all` each");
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
        survival_print(answer, args_flag(&in->args, "all"));
    return is_promise_kept(at(answer, "Stacks")) ? EXIT_OK : EXIT_ERROR;
}
