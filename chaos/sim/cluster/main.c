/* chaos/sim/cluster/main.c - sim_cluster: runs seeds of whole clusters. Arguments:
 * chaos/sim/program.h. */
#include <inttypes.h>

#include "base/attr.h"
#include "base/sys/text_file.h"
#include "chaos/scenario/scenario.h"
#include "chaos/sim/cluster/sim.h"
#include "chaos/sim/program.h"

static struct cluster_options options;
static struct cluster_result result;
static struct {
    uint64_t events, entries, acknowledged, refused, unknown, starts, moves, kills, elections;
    uint64_t joins, failed_joins, leaves, shutdowns, renewals, volume_starts, unbinds;
    uint64_t tallies[TALLIES];
    mono_ns slowest;
} sum;

static struct scenario scenario;
static bool has_scenario;

static void draw(uint64_t seed)
{
    cluster_options_draw(&options, seed);
    if (!has_scenario)
        return;
    options.scenario = &scenario;
    options.joiners = 0;
    options.managers = scenario.managers;
    options.computers = scenario.managers + scenario.workers;
    options.duration_ms = scenario_length(&scenario, seed) / NS_PER_MS;
}

static bool read_scenario(const char *path)
{
    [[gnu::cleanup(buf_deinit)]] struct buf text = {};
    struct errmsg why = { "" };

    buf_init(&text, TEXT_FILE_LEN_MAX);
    if (text_file_read(path, &text, &why) < 0) {
        (void)fprintf(stderr, "sim_cluster: %s\n", why.text);
        return false;
    }
    if (scenario_parse(buf_slice(&text), &scenario, &why) < 0 ||
        scenario_check_simulated(&scenario, &why) < 0) {
        (void)fprintf(stderr, "sim_cluster: %s: %s\n", path, why.text);
        return false;
    }
    has_scenario = true;
    return true;
}

static void print(FILE *f)
{
    struct cluster_options drawn;

    cluster_options_draw(&drawn, options.seed);
    sim_print_columns(cluster_columns, options.seed, &options, &drawn, f);
}

static void tell(struct sim_outcome *out)
{
    *out = (struct sim_outcome){ .failed = result.failed,
                                 .violation = result.violation,
                                 .failed_at = result.failed_at,
                                 .simulated = result.simulated,
                                 .hash = result.hash };
}

static void run(FILE *text, struct sim_outcome *out)
{
    options.text = text;
    cluster_world_run(&options, &result);
    tell(out);
}

static void minimise(unsigned runs, struct sim_outcome *out)
{
    options.text = NULL;
    cluster_minimise(&options, &result, runs);
    tell(out);
}

static void count(void)
{
    sum.events += result.events;
    sum.entries += result.entries;
    sum.acknowledged += result.acknowledged;
    sum.refused += result.refused;
    sum.unknown += result.unknown;
    sum.starts += result.starts;
    sum.moves += result.moves;
    sum.kills += result.kills;
    sum.elections += result.elections;
    sum.joins += result.joins;
    sum.failed_joins += result.failed_joins;
    sum.leaves += result.leaves;
    sum.shutdowns += result.shutdowns;
    sum.renewals += result.renewals;
    sum.volume_starts += result.volume_starts;
    sum.unbinds += result.unbinds;
    for (size_t i = 0; i < TALLIES; i++)
        sum.tallies[i] += result.tallies[i];
    sum.slowest = MAX(sum.slowest, result.healed_in);
}

static void totals(void)
{
    if (options.story != 0) {
        printf("no rule was broken\n");
        return;
    }
    printf("%" PRIu64 " events; %" PRIu64 " entries applied, %" PRIu64
           " requests acknowledged, %" PRIu64 " refused, %" PRIu64 " of unknown outcome, %" PRIu64
           " containers started, %" PRIu64 " rebalanced, %" PRIu64 " kills, %" PRIu64
           " elections, %" PRIu64 " joins, %" PRIu64 " failed joins, %" PRIu64 " leaves, %" PRIu64
           " shutdowns, %" PRIu64 " renewals, %" PRIu64 " starts with a volume, %" PRIu64
           " volumes abandoned; healed within %" PRIu64 " s\n",
           sum.events, sum.entries, sum.acknowledged, sum.refused, sum.unknown, sum.starts,
           sum.moves, sum.kills, sum.elections, sum.joins, sum.failed_joins, sum.leaves,
           sum.shutdowns, sum.renewals, sum.volume_starts, sum.unbinds, sum.slowest / NS_PER_S);
    for (size_t i = 0; i < TALLIES; i++)
        printf("%" PRIu64 " %s%s", sum.tallies[i], tally_names[i], i + 1 < TALLIES ? ", " : "\n");
}

int main(int argc, char **argv)
{
    static const struct sim_program program = {
        .name = "sim_cluster",
        .draw = draw,
        .options = &options,
        .columns = cluster_columns,
        .scenario = read_scenario,
        .print = print,
        .run = run,
        .minimise = minimise,
        .count = count,
        .totals = totals,
    };

    return sim_main(&program, argc, argv);
}
