/* These commands go back in time with mirrored volumes, or look at their past. */
#include <string.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "base/time/time_text.h"
#include "node/client/cli/client/answers.h"
#include "node/client/cli/client/wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/container_tar.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/prompt.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/cli/stacks/rewind.h"
#include "node/client/cli/stacks/stack_cloning.h"
#include "node/client/stack/file/stack.h"

static const struct option_def rewind_options[] = {
    { .name = "to", .placeholder = "TIME", .help = MOMENT_FORMS },
    { .name = "undo",
      .kind = OPTION_FLAG,
      .help = "return to the data from just before the last rewind" },
    { .name = "dry-run", .kind = OPTION_FLAG, .help = "only show what would happen" },
    { .name = "yes", .letter = 'y', .kind = OPTION_FLAG, .help = "do not ask for confirmation" },
    { .include = detach_options },
    OPTIONS_END,
};

static const struct option_def points_options[] = {
    { .name = "free",
      .kind = OPTION_FLAG,
      .help = "delete the points that were set aside when a label was lowered or removed" },
    { .include = list_options },
    OPTIONS_END,
};

static const struct option_def at_options[] = {
    { .name = "at", .placeholder = "TIME", .help = MOMENT_FORMS " (default: the last point)" },
    OPTIONS_END,
};

static const struct option_def extract_options[] = {
    { .include = at_options },
    { .name = "output",
      .letter = 'o',
      .placeholder = "FILE",
      .help = "write to this file instead of standard output" },
    OPTIONS_END,
};

static const struct option_def clone_options[] = {
    { .include = at_options },
    { .name = "egress",
      .kind = OPTION_FLAG,
      .help =
          "let the new stack connect to outside servers; it can then send real mail, for example" },
    { .name = "schedules",
      .kind = OPTION_FLAG,
      .help = "run the scheduled jobs in the new stack too" },
    OPTIONS_END,
};

/* --- Going back */

static int rewind_as_asked(struct invocation *in, struct rewind_plan *plan, const char *undo)
{
    const bool undoes = args_flag(&in->args, "undo");
    wall_ns time;

    if (undoes == args_given(&in->args, "to")) {
        (void)stack_report("%s needs either --to TIME or --undo", in->command->name);
        return EXIT_USAGE;
    }
    if (!moment_of_option(&in->args, "to", &time))
        return EXIT_USAGE;
    if (!(undoes ? rewind_plan_aim_at_undo(in, plan) : rewind_plan_aim(in, plan, time)))
        return EXIT_ERROR;
    rewind_plan_print(plan);
    if (args_flag(&in->args, "dry-run"))
        return EXIT_OK;
    return prompt_confirm(in, "Go back?") ? rewind_plan_run(in, plan, undo) : EXIT_ERROR;
}

static int run_rewind(struct invocation *in)
{
    const char *name = in->args.positional[0];
    const bool is_stack = strcmp(in->command->name, "stack rewind") == 0;
    struct rewind_plan plan = { 0 };
    int result = EXIT_ERROR;

    if (is_stack ? rewind_plan_add_stack(in, &plan, name) : rewind_plan_add(&plan, name))
        result = rewind_as_asked(in, &plan, path_of("%s %.300s", in->command->name, name).text);
    rewind_plan_deinit(&plan);
    return result;
}

/* --- Listing */

/* Returns the last point of the row that begins with `first`. Points that follow each other by the
 * minute share a row, but a marked point begins a new one. */
static const struct point_span *end_of_row(const struct point_span *first,
                                           const struct point_span *end)
{
    const struct point_span *last = first;

    while (last + 1 < end && !last[1].is_marked &&
           last[1].since - last->until <= POINTS_INTERVAL_NS)
        last++;
    return last;
}

static int list_points(struct invocation *in)
{
    static const char *const titles[] = { "FROM", "TO", "POINTS", "NOTE", NULL };
    struct point_spans all;
    struct listing t;
    const bool is_good = points_fetch(in, in->args.positional[0], &all);

    listing_init(&t, titles);
    for (size_t i = 0; i < all.spans.count;) {
        const struct point_span *first = &all.spans.items[i],
                                *last = end_of_row(first, all.spans.items + all.spans.count);
        char exact[TIME_TEXT_MAX];

        time_format(first->since, exact);
        listing_add(&t, exact);
        time_format(last->until, exact);
        listing_add(&t, last->until == 0 ? "now" : exact);
        listing_addf(&t, "%td", last - first + 1);
        listing_add(&t, first->is_marked ? "before a deploy, job, backup, restore or rewind" : "");
        i += (size_t)(last - first) + 1;
    }
    fields_deinit(&point_spans_type, &all);
    if (is_good)
        return print_listing(in, &t);
    listing_deinit(&t);
    return EXIT_ERROR;
}

static int free_points(struct invocation *in)
{
    const char *volume = in->args.positional[0];
    json_auto_t *body = json_pack("{s:b}", "FreePoints", 1);
    struct volume claim;
    const bool is_read = get_claim(in, volume, &claim),
               has_any = claim.mirror != NULL && claim.mirror->points.aside.keep != 0;

    fields_deinit(&volume_type, &claim);
    if (!is_read)
        return EXIT_ERROR;
    /* An older manager sets none aside, and would take the request for another. */
    if (!has_any) {
        printable_printf(stdout, "volume %s has no points that are set aside\n", volume);
        return EXIT_OK;
    }
    if (exit_of(call(in, "POST", body, NULL, "/volumes/%s/mirror", in_url(in, volume).text)) !=
        EXIT_OK)
        return EXIT_ERROR;
    printable_printf(stdout, "volume %s keeps only what its labels ask for\n", volume);
    return EXIT_OK;
}

static int run_points(struct invocation *in)
{
    return args_flag(&in->args, "free") ? free_points(in) : list_points(in);
}

/* --- Looking */

static int run_extract(struct invocation *in)
{
    const char *volume = in->args.positional[0], *output = args_text(&in->args, "output", NULL);
    struct rewind_plan plan = { 0 };
    char exact[TIME_TEXT_MAX], url[3 * PATH_MAX_LEN];
    int result = EXIT_ERROR;
    wall_ns time;

    if (!moment_of_option(&in->args, "at", &time))
        return EXIT_USAGE;
    if (rewind_plan_add(&plan, volume) && rewind_plan_aim(in, &plan, time)) {
        time_format(plan.request.targets.items[0].time, exact);
        (void)snprintf(url, sizeof(url), "/cluster/volumes/%s/points/file?time=%s&path=%s",
                       in_url(in, volume).text, exact, in_url(in, in->args.positional[1]).text);
        result = output == NULL ? container_tar_save(in->client, url, STDOUT_FILENO)
                                : container_tar_save_as(in->client, url, output, 0600);
    }
    rewind_plan_deinit(&plan);
    return result;
}

const struct command point_commands[] = {
    { .name = "stack rewind",
      .usage = "STACK",
      .help = "take the data of a stack back to a minute of the past",
      .options = rewind_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_rewind },
    { .name = "stack clone",
      .usage = "STACK NEW",
      .help = "run a second, isolated stack on a copy of the data of a past minute",
      .options = clone_options,
      .min_args = 2,
      .max_args = 2,
      .run = stack_clone_run },
    { .name = "volume rewind",
      .usage = "VOLUME",
      .help = "take one mirrored volume back to a minute of the past",
      .options = rewind_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_rewind },
    { .name = "volume points",
      .usage = "VOLUME",
      .help = "list the times to which a mirrored volume can go back",
      .options = points_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_points },
    { .name = "volume extract",
      .usage = "VOLUME PATH",
      .help = "copy a file out of a mirrored volume's past, or a directory as a tar archive",
      .options = extract_options,
      .min_args = 2,
      .max_args = 2,
      .run = run_extract },
    COMMANDS_END,
};
