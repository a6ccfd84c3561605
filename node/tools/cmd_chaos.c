/* `shoal chaos` breaks clusters on purpose: real ones in a lab on this machine. */
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/sys/text_file.h"
#include "base/text/encoding.h"
#include "base/text/parse.h"
#include "chaos/lab/lab.h"
#include "chaos/scenario/plan.h"
#include "chaos/scenario/report.h"
#include "chaos/scenario/sweep/sweep.h"
#include "node/client/cli/client/calls.h"
#include "node/client/cli/output/printable.h"
#include "node/tools/chaos_input.h"
#include "node/tools/chaos_search.h"
#include "node/tools/tools.h"

static const struct option_def lab_options[] = {
    { .name = "sweep",
      .kind = OPTION_FLAG,
      .help =
          "do each standard fault to each role, and print a table; SCENARIO then has no faults, "
          "and may be left out" },
    { .name = "seed",
      .kind = OPTION_TEXT,
      .placeholder = "N",
      .help = "seed of the random choices (default: from the clock)" },
    { .name = "report",
      .letter = 'o',
      .kind = OPTION_LIST,
      .placeholder = "FILE",
      .help = "write a report; the ending selects the format: .html, .json, .xml (JUnit) or .txt" },
    { .name = "logs",
      .kind = OPTION_TEXT,
      .placeholder = "FOLDER",
      .help = "copy the nodes' logs there" },
    { .name = "stack",
      .kind = OPTION_TEXT,
      .placeholder = "FILE",
      .help = "deploy a compose file, whose services the scenario names" },
    { .name = "image",
      .kind = OPTION_LIST,
      .placeholder = "FILE",
      .help = "archive of `docker save` with the images of the services" },
    { .name = "program",
      .kind = OPTION_TEXT,
      .placeholder = "FILE",
      .help = "run this shoal program on the nodes, such as another version" },
    { .name = "seeds",
      .kind = OPTION_TEXT,
      .placeholder = "N",
      .help = "try up to N seeds, one after the other, until a run fails" },
    { .name = "shrink",
      .kind = OPTION_FLAG,
      .help = "after a failure, find the smallest scenario that still fails" },
    { .name = "keep", .kind = OPTION_FLAG, .help = "keep the cluster running until Ctrl-C" },
    { .name = "quiet", .letter = 'q', .kind = OPTION_FLAG, .help = "print only the result" },
    OPTIONS_END,
};

static int run_compare(struct invocation *in)
{
    struct buf texts[2], out;
    int rc = 0;

    buf_init(&out, REPORT_MAX);
    for (size_t i = 0; i < 2; i++) {
        buf_init(&texts[i], REPORT_MAX);
        if (rc == 0)
            rc = file_read(AT_FDCWD, in->args.positional[i], &texts[i]);
    }
    if (rc == 0)
        rc = report_compare(buf_slice(&texts[0]), buf_slice(&texts[1]), &out);
    if (rc < 0)
        (void)fprintf(stderr, "shoal: cannot compare %s and %s: %s\n", in->args.positional[0],
                      in->args.positional[1],
                      rc == ERR_CONFLICT ? "they are of different scenarios" : err_text(rc));
    else
        (void)fwrite(out.ptr, 1, out.len, stdout);
    buf_deinit(&texts[0]);
    buf_deinit(&texts[1]);
    buf_deinit(&out);
    return rc < 0 ? EXIT_ERROR : EXIT_OK;
}

static uint64_t seed_of(const struct invocation *in)
{
    const char *text = args_text(&in->args, "seed", NULL);

    return text == NULL ? (uint64_t)time(NULL) : leading_uint(text);
}

static void print_progress(const char *text)
{
    printable_printf(stdout, "%s\n", text);
    (void)fflush(stdout); /* people watch it */
}

/* As a shell reads it back. NULL: nothing. */
static void put_argument(struct buf *line, const char *option, const char *value)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-+./:,=@";

    if (value == NULL)
        return;
    buf_putf(line, " %s", option);
    if (value[strspn(value, plain)] == '\0')
        buf_put_str(line, value);
    else
        text_put_shell_word(line, value);
}

static void put_command(char out[RECORD_COMMAND_MAX], const char *command, const char *path,
                        const struct lab_options *o)
{
    [[gnu::cleanup(buf_deinit)]] struct buf line;

    buf_init(&line, RECORD_COMMAND_MAX - 1);
    buf_put_str(&line, "shoal");
    put_argument(&line, "--socket ", o->attach);
    buf_putf(&line, " chaos %s%s --seed %llu", command, o->majority ? " --majority" : "",
             (unsigned long long)o->seed);
    put_argument(&line, "--stack ", o->stack);
    for (size_t i = 0; i < o->images.count; i++)
        put_argument(&line, "--image ", o->images.items[i]);
    put_argument(&line, "--program ", o->program);
    put_argument(&line, "", path);
    if (line.len > 0)
        memcpy(out, line.ptr, line.len);
}

/* "leader-killed" of "chaos/scenarios/managers/leader-killed.txt" */
static void name_run(struct record *r, const char *command, const char *path,
                     const struct lab_options *o)
{
    const char *file = str_or(path, o->stack), *slash = strrchr(file, '/');

    (void)snprintf(r->name, sizeof(r->name), "%s", slash == NULL ? file : slash + 1);
    r->name[strcspn(r->name, ".")] = '\0';
    put_command(r->command, command, path, o);
    if (r->sweep != NULL)
        put_command(r->sweep->command, "lab", "again.txt", o);
}

/* What is going to happen, before anything does. */
static void print_plan(const struct scenario *s, uint64_t seed)
{
    struct fault_plan plan;

    if (fault_plan_make(s, seed, &plan) == 0)
        for (size_t i = 0; i < plan.count; i++)
            (void)printf("phase %u, after %.1f s: %s\n", plan.events[i].phase + 1,
                         (double)plan.events[i].at / 1e9, s->faults[plan.events[i].fault].text);
    fault_plan_deinit(&plan);
}

static void print_report(const struct record *r)
{
    struct buf text;

    buf_init(&text, REPORT_MAX);
    if (report_text(r, &text) < 0)
        (void)fprintf(stderr, "shoal: out of memory for the report\n");
    if (text.len > 0)
        printable_printf(stdout, "%.*s", (int)text.len, (const char *)text.ptr);
    buf_deinit(&text);
}

/* Writes the report whose format the file's name tells. */
static int write_report(const struct record *r, const char *path)
{
    static const struct {
        const char *ending;
        int (*write)(const struct record *r, struct buf *out);
    } formats[] = {
        { ".html", report_html },
        { ".json", report_json },
        { ".xml", report_junit },
        { ".txt", report_text },
    };
    const char *ending = strrchr(path, '.');
    struct buf text;
    size_t i = 0;
    FILE *f;
    int rc;

    while (i < ARRAY_LEN(formats) && (ending == NULL || strcmp(ending, formats[i].ending) != 0))
        i++;
    if (i == ARRAY_LEN(formats)) {
        (void)fprintf(stderr, "shoal: --report %s: must end in .html, .json, .xml or .txt\n", path);
        return ERR_INVALID;
    }
    if (r == NULL) /* only the name is checked */
        return 0;
    buf_init(&text, REPORT_MAX);
    rc = formats[i].write(r, &text);
    f = rc < 0 ? NULL : fopen(path, "we");
    if (f != NULL && fwrite(text.ptr, 1, text.len, f) != text.len)
        rc = -EIO;
    if (f != NULL ? fclose(f) != 0 : rc == 0)
        rc = err_errno();
    if (rc < 0)
        (void)fprintf(stderr, "shoal: cannot write %s: %s\n", path, err_text(rc));
    buf_deinit(&text);
    return rc;
}

static int write_reports(const struct record *r, const struct str_list *paths)
{
    int rc = 0;

    for (size_t i = 0; i < paths->count; i++)
        rc = write_report(r, paths->items[i]) < 0 ? -EIO : rc;
    return rc;
}

struct verdict {
    const struct invocation *in;
    const char *command, *path;
    const struct lab_options *options;
    struct record *record;
    const struct errmsg *why;
    bool is_given, has_passed;
};

/* Prints and writes the reports, once. `rc` is the result of the run. */
static void conclude(void *ctx, int rc)
{
    struct verdict *v = ctx;

    if (v->is_given)
        return;
    v->is_given = true;
    name_run(v->record, v->command, v->path, v->options);
    if (rc < 0 && rc != -EINTR) {
        printable_printf(stderr, "shoal: %s\n", v->why->text);
        return;
    }
    print_report(v->record);
    v->has_passed = write_reports(v->record, args_list(&v->in->args, "report")) == 0 && rc == 0 &&
                    record_passed(v->record);
    (void)fflush(stdout); /* the lab may stay */
}

/* What `chaos lab` and `chaos run` have in common; `options` says which it is. */
static int run_scenario(struct invocation *in, const char *command, struct lab_options *options,
                        uint64_t seeds)
{
    const char *path = in->args.count == 0 ? NULL : in->args.positional[0];
    const struct str_list *reports = args_list(&in->args, "report");
    struct scenario *scenario = calloc(1, sizeof(*scenario));
    struct record record = { 0 };
    struct errmsg why = { "" };
    struct verdict verdict = { .in = in,
                               .command = command,
                               .path = path,
                               .options = options,
                               .record = &record,
                               .why = &why };
    const char *slash = strrchr(str_or_empty(path), '/');
    const bool sweeps = options->attach == NULL && args_flag(&in->args, "sweep");
    struct slice source;
    static char folder[PATH_MAX_LEN];
    struct buf text;
    int result, rc;

    if (scenario == NULL)
        return EXIT_ERROR;
    buf_init(&text, TEXT_FILE_LEN_MAX);
    result = chaos_input_read(path, options, sweeps, &text, scenario);
    if (result == EXIT_OK && write_reports(NULL, reports) < 0)
        result = EXIT_USAGE;
    if (result != EXIT_OK)
        goto out;
    (void)snprintf(folder, sizeof(folder), "%.*s.", slash == NULL ? 0 : (int)(slash - path) + 1,
                   str_or_empty(path));
    source = buf_slice(&text);
    options->sweep = sweeps ? &source : NULL;
    options->folder = folder;
    options->scenario = scenario;
    options->seed = seed_of(in);
    options->progress = args_flag(&in->args, "quiet") ? NULL : print_progress;
    if (options->attach != NULL)
        print_plan(scenario, options->seed);
    options->on_kept = conclude;
    options->ctx = &verdict;
    rc = chaos_try_seeds(options, seeds, &record, &why);
    conclude(&verdict, rc);
    options->ctx = NULL;
    options->sweep = NULL;
    result = verdict.has_passed                         ? EXIT_OK
             : rc == ERR_INVALID || rc == ERR_TOO_LARGE ? EXIT_USAGE
                                                        : EXIT_ERROR;
    if (rc == 0 && !record_passed(&record) && options->attach == NULL &&
        args_flag(&in->args, "shrink"))
        rc = chaos_shrink(options, buf_slice(&text), &record);
    if (rc == -EINTR)
        result = 130;
out:
    buf_deinit(&text);
    record_deinit(&record);
    free(scenario);
    return result;
}

static int run_lab(struct invocation *in)
{
    struct lab_options options = { .stack = args_text(&in->args, "stack", NULL),
                                   .images = *args_list(&in->args, "image"),
                                   .program = args_text(&in->args, "program", NULL),
                                   .logs = args_text(&in->args, "logs", NULL),
                                   .keep = args_flag(&in->args, "keep") };
    const bool sweeps = args_flag(&in->args, "sweep");
    uint64_t seeds = 1;

    if (!parse_uint(args_text(&in->args, "seeds", "1"), 1, UINT32_MAX, &seeds)) {
        (void)fprintf(stderr, "shoal: --seeds must be a number, 1 or greater\n");
        return EXIT_USAGE;
    }
    if (options.keep && (seeds > 1 || args_flag(&in->args, "shrink"))) {
        (void)fprintf(
            stderr,
            "shoal: --keep cannot be combined with --seeds or --shrink, which run several labs\n");
        return EXIT_USAGE;
    }
    if (sweeps && args_flag(&in->args, "shrink")) {
        (void)fprintf(stderr,
                      "shoal: --sweep needs no --shrink: each failed cell has its scenario\n");
        return EXIT_USAGE;
    }
    if (in->args.count == 0 && (!sweeps || options.stack == NULL)) {
        (void)fprintf(stderr, "shoal: chaos lab needs a SCENARIO, or --sweep and --stack FILE\n");
        return EXIT_USAGE;
    }
    return run_scenario(in, sweeps ? "lab --sweep" : "lab", &options, seeds);
}

static int run_attached(struct invocation *in)
{
    struct lab_options options = { .attach = client_socket(in->client),
                                   .majority = args_flag(&in->args, "majority") };

    if (!args_flag(&in->args, "break-this-cluster")) {
        (void)fprintf(stderr,
                      "shoal: chaos run breaks the cluster of the node at %s: confirm with "
                      "--break-this-cluster\n",
                      options.attach);
        return EXIT_USAGE;
    }
    return run_scenario(in, "run --break-this-cluster", &options, 1);
}

static const struct option_def attached_options[] = {
    { .name = "break-this-cluster",
      .kind = OPTION_FLAG,
      .help = "confirm that the cluster may be broken; never use it in production" },
    { .name = "majority",
      .kind = OPTION_FLAG,
      .help = "permit faults that leave less than a majority of the managers" },
    { .name = "seed",
      .kind = OPTION_TEXT,
      .placeholder = "N",
      .help = "seed of the random choices (default: from the clock)" },
    { .name = "report",
      .letter = 'o',
      .kind = OPTION_LIST,
      .placeholder = "FILE",
      .help = "write a report; the ending selects the format: .html, .json, .xml (JUnit) or .txt" },
    { .name = "quiet", .letter = 'q', .kind = OPTION_FLAG, .help = "print only the result" },
    OPTIONS_END,
};

/* The simulator defines its own clocks, disks and links, so it is a program of its own. */
static int run_sim(struct invocation *in)
{
    const char *seed = args_text(&in->args, "seed", "1"),
               *count = args_text(&in->args, "count", "5");
    const char *scenario = in->args.positional[0];

    (void)execl(process_companion("sim_cluster").text, "sim_cluster", "--scenario", scenario,
                "--seed", seed, "--count", count,
                args_flag(&in->args, "text") ? "--text" : (char *)NULL, (char *)NULL);
    (void)fprintf(stderr, "shoal: the simulator is not installed: build it with `./dev build`\n");
    return EXIT_ERROR;
}

static const struct option_def sim_options[] = {
    { .name = "seed", .kind = OPTION_TEXT, .placeholder = "N", .help = "first seed (1)" },
    { .name = "count", .kind = OPTION_TEXT, .placeholder = "N", .help = "number of seeds (5)" },
    { .name = "text", .kind = OPTION_FLAG, .help = "print what happens" },
    OPTIONS_END,
};

const struct command chaos_commands[] = {
    { .name = "chaos lab",
      .usage = "[SCENARIO]",
      .help =
          "inject faults into a cluster of real nodes on this machine, and check its guarantees",
      .options = lab_options,
      .max_args = 1,
      .run = run_lab },
    { .name = "chaos run",
      .usage = "SCENARIO",
      .help = "inject the faults that need no lab into this node's cluster, and revert them",
      .options = attached_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_attached },
    { .name = "chaos compare",
      .usage = "BEFORE.json AFTER.json",
      .help = "compare two reports of the same scenario",
      .min_args = 2,
      .max_args = 2,
      .run = run_compare },
    { .name = "chaos sim",
      .usage = "SCENARIO",
      .help = "inject faults into simulated clusters, one per seed",
      .options = sim_options,
      .min_args = 1,
      .max_args = 1,
      .run = run_sim },
    COMMANDS_END,
};
