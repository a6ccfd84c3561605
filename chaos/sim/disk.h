/* chaos/sim/disk.h - Simulates a disk with latency, by running the disk of chaos/sim/disk_mem.h in
 * virtual time.
 *
 * Jobs of one queue of the log run one operation at a time, each after its own latency, so
 * that a crash can happen between any two. */
#ifndef SIM_DISK_H
#define SIM_DISK_H

#include "base/prng.h"
#include "chaos/sim/disk_mem.h"
#include "chaos/sim/process.h"

enum { SIM_DISK_QUEUES = 2 };

typedef void sim_disk_done(void *ctx, unsigned queue, int status);

struct sim_disk {
    struct sim_process *process;
    struct prng prng;
    struct disk_mem *mem; /* owned */
    mono_ns latency_min, latency_mean;
    sim_disk_done *done;
    void *ctx;
    struct {
        bool busy;
        struct disk_job job;
        size_t next;
    } queues[SIM_DISK_QUEUES];
};

void sim_disk_init(struct sim_disk *d, struct sim_process *process, struct prng prng,
                   uint64_t capacity, sim_disk_done *done, void *ctx);
void sim_disk_deinit(struct sim_disk *d);

/* Starts a job on an idle queue; calls done(ctx, queue, status) unless the process crashes. */
void sim_disk_submit(struct sim_disk *d, unsigned queue, const struct disk_job *job);

/* The process crashed: jobs stop, and `mode` decides about data that was not synced. */
void sim_disk_crash(struct sim_disk *d, enum disk_mem_crash_mode mode);

#endif /* SIM_DISK_H */
