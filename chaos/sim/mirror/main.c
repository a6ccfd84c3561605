/* Runs seeds of the simulated mirrored volume. The options are those of chaos/sim/program.h. */
#include <inttypes.h>
#include <string.h>

#include "chaos/sim/mirror/world.h"

#define COLUMN(name)                                 \
    {                                                \
#name, offsetof(struct mirror_options, name) \
    }

static const struct sim_column columns[] = {
    COLUMN(steps),      COLUMN(needs_both), COLUMN(interval_ms), COLUMN(budget),   COLUMN(has_room),
    COLUMN(long_steps), COLUMN(disk_pace),  COLUMN(cold),        COLUMN(writes),   COLUMN(power),
    COLUMN(kill),       COLUMN(disk_error), COLUMN(stall),       COLUMN(reset),    COLUMN(promote),
    COLUMN(replace),    COLUMN(leap),       COLUMN(damage),      COLUMN(snapshot), COLUMN(depart),
    COLUMN(grow),       COLUMN(full),       COLUMN(mark),        COLUMN(clock),    COLUMN(low),
    COLUMN(forgo),      COLUMN(spare),      COLUMN(thin),        COLUMN(cramp),    { NULL, 0 },
};

static struct mirror_options options, drawn;
static struct mirror_world world;
static uint64_t current_seed, acknowledged, promotions, restores, damages, departures, points_read,
    thinnings, promises_kept, exchanges, discards, refusals;

static void draw(uint64_t seed)
{
    struct prng p;

    prng_init(&p, ~seed);
    current_seed = seed;
    options.steps = STEPS_MAX;
    options.needs_both = prng_chance(&p, 0.2);
    options.writes = UINT64_C(10) << prng_below(&p, 9);
    for (const struct sim_column *c = columns + 9;
         c->offset <= offsetof(struct mirror_options, clock); c++)
        *sim_column_in(&options, c) = sim_maybe(&p, 0.6, 1, UINT64_C(2) << prng_below(&p, 6));
    options.interval_ms = prng_chance(&p, 0.3) ? 0 : UINT64_C(20) << prng_below(&p, 8);
    options.budget = UINT64_C(512) << prng_below(&p, 8);
    options.disk_pace = UINT64_C(100) >> prng_below(&p, 4);
    options.cold = sim_maybe(&p, 0.5, 1, 50);
    options.stall *= 4;
    options.leap *= 4;
    options.long_steps = prng_chance(&p, 0.5);
    options.has_room = options.interval_ms != 0 && prng_chance(&p, 0.4);
    if (options.has_room != 0) {
        options.interval_ms = UINT64_C(1280) << prng_below(&p, 2);
        options.budget = UINT64_C(12288) << prng_below(&p, 2);
        options.mark = prng_range(&p, 4, 32);
        options.full = options.disk_error = options.snapshot = 0;
    }
    options.low = sim_maybe(&p, 0.4, 1, 32);
    options.forgo = sim_maybe(&p, 0.3, 1, 16);
    options.spare = sim_maybe(&p, 0.6, 1, 64);
    options.thin = prng_chance(&p, 0.5) ? 0 : prng_chance(&p, 0.7) ? 7 : prng_below(&p, 7);
    options.cramp = sim_maybe(&p, 0.7, 1, 64);
    drawn = options;
}

static void print(FILE *f)
{
    sim_print_columns(columns, current_seed, &options, &drawn, f);
}

static void run(FILE *text, struct sim_outcome *out)
{
    memset(&world, 0, sizeof(world));
    world.options = options;
    mirror_world_run(&world, current_seed, text);
    *out = (struct sim_outcome){ world.violation != NULL, world.violation, world.now, world.now,
                                 world.trace.hash };
}

/* Leaves out each kind of fault that the failure does not need. */
static void minimise(UNUSED unsigned runs, struct sim_outcome *out)
{
    for (const struct sim_column *c = columns + 1; c->name != NULL; c++) {
        const struct mirror_options before = options;

        *sim_column_in(&options, c) = 0;
        run(NULL, out);
        if (!out->failed)
            options = before;
    }
    run(NULL, out);
}

static void count(void)
{
    acknowledged += world.acknowledged;
    promotions += world.promotions;
    restores += world.restores;
    damages += world.damages;
    exchanges += world.exchanges;
    discards += world.discards;
    refusals += world.refusals;
    departures += world.departures;
    points_read += world.points_read;
    thinnings += world.thinnings;
    promises_kept += world.promises_kept;
}

static void totals(void)
{
    printf("%" PRIu64 " flushes, %" PRIu64 " failovers, %" PRIu64 " exchanged mirrors, %" PRIu64
           " disks put back, %" PRIu64 " damaged sectors, %" PRIu64 " shutdowns, %" PRIu64
           " points read, %" PRIu64 " syncs of merged or fetched points, %" PRIu64
           " promised points found, %" PRIu64 " discards, %" PRIu64 " refusals of space\n",
           acknowledged, promotions, exchanges, restores, damages, departures, points_read,
           thinnings, promises_kept, discards, refusals);
}

int main(int argc, char **argv)
{
    static const struct sim_program program = {
        .name = "sim_mirror",
        .draw = draw,
        .options = &options,
        .columns = columns,
        .print = print,
        .run = run,
        .minimise = minimise,
        .count = count,
        .totals = totals,
    };

    return sim_main(&program, argc, argv);
}
