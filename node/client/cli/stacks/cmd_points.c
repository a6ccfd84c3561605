/* These commands rewind mirrored volumes, or inspect their earlier states (points). */
#include <limits.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/sys/file.h"
#include "node/client/cli/client/answers.h"
#include "node/client/cli/client/wait.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/container_tar.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/prompt.h"
#include "node/client/cli/spec/moment.h"
#include "node/client/cli/stacks/point_list.h"
#include "node/client/cli/stacks/rewind.h"
#include "node/client/cli/stacks/stack_cloning.h"
#include "node/client/cli/stacks/way_out.h"
#include "node/client/stack/file/stack.h"

static const struct option_def rewind_options[] = {
    { .name = "to", .placeholder = "TIME", .help = MOMENT_FORMS },
    { .name = "undo",
      .kind = OPTION_FLAG,
      .help = "return to the data from just before the last rewind" },
    { .name = "present",
      .kind = OPTION_FLAG,
      .help = "undo a series of rewinds: return to the data from before the first one" },
    { .name = "no-undo",
      .kind = OPTION_FLAG,
      .help = "rewind even if the disk is too full to keep the current data; that data and all "
              "points after the target time are lost" },
    { .name = "dry-run", .kind = OPTION_FLAG, .help = "only show what would happen" },
    { .name = "yes", .letter = 'y', .kind = OPTION_FLAG, .help = "do not ask for confirmation" },
    { .include = detach_options },
    OPTIONS_END,
};

static const struct option_def points_options[] = {
    { .name = "free",
      .kind = OPTION_FLAG,
      .help = "delete the points that are left over from an earlier, longer retention period, "
              "without waiting for them to expire" },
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

static const struct option_def diff_options[] = {
    { .name = "from", .placeholder = "TIME", .help = MOMENT_FORMS },
    { .name = "to",
      .placeholder = "TIME",
      .help = "the time to compare with (default: the files as they are now)" },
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
    const bool undoes = args_flag(&in->args, "undo"), returns = args_flag(&in->args, "present");
    wall_ns time;

    if (undoes + returns + args_given(&in->args, "to") != 1) {
        (void)stack_report("%s needs exactly one of --to TIME, --undo and --present",
                           in->command->name);
        return EXIT_USAGE;
    }
    if (!moment_of_option(&in->args, "to", &time))
        return EXIT_USAGE;
    plan->request.has_no_undo = args_flag(&in->args, "no-undo");
    if (!(undoes    ? rewind_plan_aim_at_undo(in, plan)
          : returns ? rewind_plan_aim_at_present(in, plan)
                    : rewind_plan_aim(in, plan, time)))
        return EXIT_ERROR;
    rewind_plan_print(in, plan);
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

static int list_points(struct invocation *in)
{
    const char *name = in->args.positional[0];
    const bool is_stack = strcmp(in->command->name, "stack points") == 0;
    struct rewind_plan plan = { 0 };
    int result = EXIT_ERROR;

    if (is_stack ? rewind_plan_add_stack(in, &plan, name) : rewind_plan_add(&plan, name))
        result = point_list_print(in, &plan, is_stack);
    rewind_plan_deinit(&plan);
    return result;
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
    if (!has_any) {
        printable_printf(stdout,
                         "nothing to delete: volume %s has no points left over from an earlier, "
                         "longer retention period\n",
                         volume);
        return EXIT_OK;
    }
    if (exit_of(call(in, "POST", body, NULL, "/volumes/%s/mirror", in_url(in, volume).text)) !=
        EXIT_OK)
        return EXIT_ERROR;
    printable_printf(stdout,
                     "volume %s now keeps only the points within its configured retention period\n",
                     volume);
    return EXIT_OK;
}

static int run_points(struct invocation *in)
{
    return args_flag(&in->args, "free") ? free_points(in) : list_points(in);
}

/* --- Looking */

struct found_point {
    wall_ns time, name; /* for the request, and for people */
};

/* Finds the volume's newest point (saved state) at or before `asked`. */
static bool find_point(struct invocation *in, wall_ns asked, struct found_point *out)
{
    struct rewind_plan plan = { 0 };
    const bool is_found =
        rewind_plan_add(&plan, in->args.positional[0]) && rewind_plan_aim(in, &plan, asked);

    if (is_found)
        *out = (struct found_point){ plan.request.targets.items[0].time, plan.name };
    rewind_plan_deinit(&plan);
    return is_found;
}

/* Returns whether stderr and stdout are different files. After `2>&1` they are the same, and a
 * message on stderr would corrupt the data written to stdout. */
static bool is_stderr_apart(void)
{
    struct stat out, err;

    return fstat(STDOUT_FILENO, &out) == 0 && fstat(STDERR_FILENO, &err) == 0 &&
           (out.st_dev != err.st_dev || out.st_ino != err.st_ino);
}

static int run_extract(struct invocation *in)
{
    const char *volume = in->args.positional[0], *output = args_text(&in->args, "output", NULL);
    const bool may_speak = output != NULL || is_stderr_apart();
    char url[3 * PATH_MAX_LEN];
    struct found_point point;
    wall_ns time;
    int result;

    if (!moment_of_option(&in->args, "at", &time))
        return EXIT_USAGE;
    if ((!args_given(&in->args, "at") &&
         !way_out_await_last_point(in, volume, !may_speak, &time)) ||
        !find_point(in, time, &point))
        return EXIT_ERROR;
    (void)snprintf(url, sizeof(url), "/cluster/volumes/%s/points/file?time=%s&path=%s",
                   in_url(in, volume).text, exact_time(point.time).text,
                   in_url(in, in->args.positional[1]).text);
    result = output == NULL ? container_tar_save(in->client, url, STDOUT_FILENO)
                            : container_tar_save_as(in->client, url, output, 0600);
    if (result == EXIT_OK && may_speak)
        (void)stack_report("extracted from volume %s as of %s", volume,
                           moment_show_exactly(point.name).text);
    return result;
}

struct change_line {
    char text[PATH_MAX + 3];
    size_t len;
};

/* Prints a stream of file changes, one per line. In the stream each change ends with a NUL, because
 * a file name may contain any other byte. */
static bool print_changes(void *ctx, const uint8_t *bytes, size_t len)
{
    struct change_line *line = ctx;

    for (size_t i = 0; i < len; i++) {
        line->text[line->len] = (char)bytes[i];
        if (bytes[i] != 0) {
            line->len = MIN(line->len + 1, sizeof(line->text) - 1);
            continue;
        }
        printable_put(line->text, stdout);
        (void)putchar('\n');
        line->len = 0;
    }
    return true;
}

static int run_diff(struct invocation *in)
{
    const bool has_to = args_given(&in->args, "to");
    char url[3 * PATH_MAX_LEN];
    struct found_point first, last = { 0 };
    wall_ns from, to;

    if (!args_given(&in->args, "from")) {
        (void)stack_report("volume diff needs --from TIME");
        return EXIT_USAGE;
    }
    if (!moment_of_option(&in->args, "from", &from) || !moment_of_option(&in->args, "to", &to))
        return EXIT_USAGE;
    if (!find_point(in, from, &first) || (has_to && !find_point(in, to, &last)))
        return EXIT_ERROR;
    (void)stack_report("showing the changes from %s to %s", moment_show_exactly(first.name).text,
                       has_to ? moment_show_exactly(last.name).text : "now");
    (void)snprintf(url, sizeof(url), "/cluster/volumes/%s/points/changes?from=%s%s%s&path=%s",
                   in_url(in, in->args.positional[0]).text, exact_time(first.time).text,
                   has_to ? "&to=" : "", exact_time(last.time).text,
                   in_url(in, in->args.count > 1 ? in->args.positional[1] : "/").text);
    return exit_of(
        client_follow(in->client, url, print_changes, &(struct change_line){ .len = 0 }));
}

const struct command point_commands[] = {
    { .name = "stack rewind",
      .usage = "STACK",
      .help = "return the data of a stack to an earlier time",
      .options = rewind_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_rewind },
    { .name = "stack points",
      .usage = "STACK",
      .help =
          "list the times to which a stack can be rewound, and how much data changed after each",
      .options = list_options,
      .min_args = 1,
      .max_args = 1,
      .run = list_points },
    { .name = "stack clone",
      .usage = "STACK NEW",
      .help = "run an isolated copy of a stack, with its data from an earlier time",
      .options = clone_options,
      .min_args = 2,
      .max_args = 2,
      .run = stack_clone_run },
    { .name = "volume rewind",
      .is_for_emergencies = true,
      .usage = "VOLUME",
      .help = "return one mirrored volume to an earlier time",
      .options = rewind_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_rewind },
    { .name = "volume points",
      .usage = "VOLUME",
      .help = "list the times to which a mirrored volume can be rewound",
      .options = points_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_points },
    { .name = "volume extract",
      .usage = "VOLUME PATH",
      .help = "copy an earlier version of a file or directory from a mirrored volume; a directory "
              "becomes a tar archive",
      .options = extract_options,
      .min_args = 2,
      .max_args = 2,
      .run = run_extract },
    { .name = "volume diff",
      .usage = "VOLUME [PATH]",
      .help = "list the files of a mirrored volume that were added, changed or deleted between two "
              "times",
      .options = diff_options,
      .min_args = 1,
      .max_args = 2,
      .run = run_diff },
    COMMANDS_END,
};
