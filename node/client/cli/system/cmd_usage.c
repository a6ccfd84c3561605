/* Implements `shoal usage`, which shows who used memory and processor time in the last week. */
#include <stdio.h>

#include "base/sys/clock.h"
#include "base/time/time_text.h"
#include "node/client/cli/commands.h"
#include "node/client/cli/output/printable.h"
#include "node/client/cli/spec/moment.h"

static const struct option_def usage_options[] = {
    { .name = "since",
      .placeholder = "TIME",
      .help = "start of the period: a date, or an age such as 12h (default 24h)" },
    { .name = "until", .placeholder = "TIME", .help = "end of the period (default: now)" },
    { .include = list_options },
    OPTIONS_END,
};

static void add_figures(struct listing *t, const json_t *figures)
{
    char cpu[DURATION_TEXT_MAX];
    json_int_t ms = MIN(number_at(figures, "CPUMilliseconds"), INT64_MAX / (int64_t)NS_PER_MS);

    duration_format((ms - ms % (ms < 60000 ? 10 : 1000)) * (int64_t)NS_PER_MS, cpu);
    listing_addf(t, "%.1f MiB", (double)number_at(figures, "MemoryPeakBytes") / (double)MIB);
    listing_addf(t, "%.1f MiB", (double)number_at(figures, "MemoryMeanBytes") / (double)MIB);
    listing_add(t, cpu);
    listing_addf(t, "%.1f%%", (double)number_at(figures, "MeanMilliCPUs") / 10);
    listing_addf(t, "%lld", (long long)number_at(figures, "Restarts"));
}

static int print_totals(struct invocation *in, const json_t *all)
{
    static const char *const titles[] = { "NAME",        "KIND",        "PEAK AT",
                                          "PEAK MEMORY", "MEAN MEMORY", "CPU TIME",
                                          "MEAN CPU",    "RESTARTS",    NULL };
    struct listing t;

    listing_init(&t, titles);
    EACH_ITEM (s, all) {
        listing_add(&t, text_at(s.value, "Name"));
        listing_add(&t, text_at(s.value, "Kind"));
        listing_addf(&t, "%.19sZ", text_at(s.value, "MemoryPeakTime"));
        add_figures(&t, s.value);
    }
    return print_listing(in, &t);
}

static int print_steps(struct invocation *in, const json_t *all)
{
    static const char *const titles[] = { "TIME",        "LENGTH",      "KIND",
                                          "PEAK MEMORY", "MEAN MEMORY", "CPU TIME",
                                          "MEAN CPU",    "RESTARTS",    NULL };
    struct listing t;

    listing_init(&t, titles);
    EACH_ITEM (s, all)
        EACH_ITEM (step, at(s.value, "Steps")) {
            listing_addf(&t, "%.19sZ", text_at(step.value, "Time"));
            listing_addf(&t, "%llds", (long long)number_at(step.value, "Seconds"));
            listing_add(&t, text_at(s.value, "Kind"));
            add_figures(&t, step.value);
        }
    return print_listing(in, &t);
}

/* JSON has the numbers of the API, since scripts compute with them. */
static int run_usage(struct invocation *in)
{
    const char *name = in->args.count > 0 ? in->args.positional[0] : "";
    json_auto_t *report = get_json(
        in, "/usage?since=%s&until=%s&name=%s&steps=%d",
        in_url(in, moment_for_api(args_text(&in->args, "since", "24h"), clock_wall()).text).text,
        in_url(in, moment_for_api(args_text(&in->args, "until", ""), clock_wall()).text).text,
        in_url(in, name).text, name[0] == '\0' ? 0 : 16);
    const json_t *all = at(report, "Series");

    if (report == NULL)
        return EXIT_ERROR;
    if (name[0] != '\0' && json_array_size(all) == 0) {
        printable_printf(stderr,
                         "shoal: there are no figures for %s in that period; `shoal usage` lists "
                         "the names\n",
                         name);
        return EXIT_ERROR;
    }
    if (format_of(in) != LISTING_JSON)
        return name[0] == '\0' ? print_totals(in, all) : print_steps(in, all);
    EACH_ITEM (s, all)
        if (json_dumpf(s.value, stdout, JSON_COMPACT | JSON_ENSURE_ASCII) < 0 || putchar('\n') < 0)
            return EXIT_ERROR;
    return EXIT_OK;
}

const struct command usage_commands[] = {
    { .name = "usage",
      .usage = "[NAME]",
      .help = "show the memory and CPU use in a period, or that of one service, container or node "
              "over time",
      .options = usage_options,
      .max_args = 1,
      .run = run_usage },
    COMMANDS_END,
};
