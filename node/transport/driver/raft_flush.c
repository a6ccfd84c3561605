/* node/transport/driver/raft_flush.c - Decides when the Raft log is flushed to disk, and whether on the event
 * loop or on a thread.
 *
 *     leader    on a thread, at the same time as its followers. With few requests under way the
 *               flush starts only after the appends were sent, because waking the thread first
 *               would delay them.
 *     follower  The leader waits for the flush. A small one runs on the loop, which saves two
 *               changes of thread; a large one runs on a thread.
 *
 * A flush on the loop delays heartbeats and everything else. So after a slow one, all run on the
 * thread until none was slow for ten seconds. */
#include "node/transport/driver/raft_priv.h"

#define FEW_REQUESTS      8
#define SMALL_FLUSH_BYTES ((size_t)(4 * KIB))
#define QUICK_FLUSH_NS    NS_PER_MS
#define SLOW_DISK_NS      (10 * NS_PER_S) /* after a slow flush no other runs on the loop so long */

void raft_flush_note(struct raft_driver *d)
{
    if (d->written_in == 0)
        d->written_in = d->pass;
}

/* Sockets are written after the pump: one pass later the appends have been sent. */
static bool waits_for_appends(const struct raft_driver *d)
{
    return d->written_in == d->pass && d->was_leader && d->open_count <= FEW_REQUESTS &&
           d->state == DRIVER_RUNNING;
}

bool raft_flush_is_due(const struct raft_driver *d)
{
    return d->failed == 0 && d->written_in != 0 && d->written_in == d->pass &&
           !raft_disk_is_busy(d->disk, QUEUE_LOG);
}

static bool runs_here(const struct raft_driver *d, const struct disk_job *job)
{
    size_t bytes = 0;

    if (d->was_leader || uv_hrtime() < d->disk_is_slow_until)
        return false;
    for (size_t i = 0; i < job->op_count; i++) {
        if (job->ops[i].kind != DISK_WRITE && job->ops[i].kind != DISK_SYNC)
            return false;
        bytes += job->ops[i].data.len;
    }
    return bytes <= SMALL_FLUSH_BYTES;
}

static void start_flush(struct raft_driver *d)
{
    struct disk_job job;

    if (raft_disk_is_busy(d->disk, QUEUE_LOG) || waits_for_appends(d) ||
        !wal_take_job(d->wal, WAL_QUEUE_LOG, &job))
        return;
    d->written_in = 0;
    d->flush_began = uv_hrtime();
    if (runs_here(d, &job))
        raft_flush_done(d, WAL_QUEUE_LOG, raft_disk_run(d->disk, &job));
    else
        raft_disk_submit(d->disk, QUEUE_LOG, &job);
}

void raft_flush_start(struct raft_driver *d)
{
    struct disk_job job;

    start_flush(d);
    if (!raft_disk_is_busy(d->disk, QUEUE_SPARE) && wal_take_job(d->wal, WAL_QUEUE_SPARE, &job))
        raft_disk_submit(d->disk, QUEUE_SPARE, &job);
    if (wal_error(d->wal) != 0)
        raft_pump_fail(d, wal_error(d->wal), "cannot write the raft log");
}

void raft_flush_done(struct raft_driver *d, enum wal_queue queue, int status)
{
    wal_job_done(d->wal, queue, status);
    if (queue == WAL_QUEUE_LOG) {
        if (uv_hrtime() - d->flush_began >= QUICK_FLUSH_NS)
            d->disk_is_slow_until = mono_after(uv_hrtime(), SLOW_DISK_NS);
        d->has_flushed = true;
    }
    list_splice_back(&d->inbound, &d->no_room); /* there may be room now */
}
