/* chaos/sim/disk.c - Runs operations one after the other, each after its own latency. */
#include "chaos/sim/disk.h"

#include "base/check.h"

void sim_disk_init(struct sim_disk *d, struct sim_process *process, struct prng prng,
                   uint64_t capacity, sim_disk_done *done, void *ctx)
{
    *d = (struct sim_disk){ .process = process, .prng = prng, .done = done, .ctx = ctx };
    d->mem = disk_mem_new(capacity);
    CHECK(d->mem != NULL);
    d->latency_min = 20 * NS_PER_US;
    d->latency_mean = 100 * NS_PER_US;
}

void sim_disk_deinit(struct sim_disk *d)
{
    disk_mem_free(d->mem);
}

static void run_next(void *ctx, uint64_t queue);

/* arg carries queue and generation, so that an operation of a dead process never runs. */
static void on_latency_over(void *ctx, uint64_t arg)
{
    struct sim_disk *d = ctx;

    sim_process_run(d->process, (uint32_t)(arg >> 8), run_next, d, arg & 0xff);
}

static void schedule_next(struct sim_disk *d, unsigned queue)
{
    mono_ns latency =
        d->latency_min + prng_below(&d->prng, 2 * (d->latency_mean - d->latency_min) + 1);

    sim_clock_after(d->process->clock, latency, on_latency_over, d,
                    (uint64_t)d->process->generation << 8 | queue);
}

static void run_next(void *ctx, uint64_t queue)
{
    struct sim_disk *d = ctx;
    int rc = disk_mem_run(d->mem, &d->queues[queue].job.ops[d->queues[queue].next++]);

    if (rc >= 0 && d->queues[queue].next < d->queues[queue].job.op_count) {
        schedule_next(d, (unsigned)queue);
        return;
    }
    d->queues[queue].busy = false;
    d->done(d->ctx, (unsigned)queue, rc < 0 ? rc : 0);
}

void sim_disk_submit(struct sim_disk *d, unsigned queue, const struct disk_job *job)
{
    CHECK(!d->queues[queue].busy);
    CHECK(job->op_count > 0);
    d->queues[queue].busy = true;
    d->queues[queue].job = *job;
    d->queues[queue].next = 0;
    schedule_next(d, queue);
}

static uint64_t draw(void *ctx)
{
    return prng_u64(ctx);
}

void sim_disk_crash(struct sim_disk *d, enum disk_mem_crash_mode mode)
{
    for (unsigned queue = 0; queue < SIM_DISK_QUEUES; queue++)
        d->queues[queue].busy = false;
    disk_mem_crash(d->mem, mode, draw, &d->prng);
}
