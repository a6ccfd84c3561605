/* node/transport/driver/raft_flush.c - Decides when the Raft log is flushed to disk.
 *
 * Each flush runs on a separate thread, because a stalled disk must not block the event loop: the
 * node would no longer answer gossip, and would be declared down.
 *
 * The leader sends new entries to its followers without waiting for its own flush. When few
 * requests are pending, it even postpones the start of that flush until the entries are sent,
 * because waking the flush thread would delay the sending. */
#include "node/transport/driver/raft_priv.h"

#define FEW_REQUESTS 8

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

static void start_flush(struct raft_driver *d)
{
    struct disk_job job;

    if (raft_disk_is_busy(d->disk, QUEUE_LOG) || waits_for_appends(d) ||
        !wal_take_job(d->wal, WAL_QUEUE_LOG, &job))
        return;
    d->written_in = 0;
    d->flush_began = uv_hrtime();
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
    if (queue == WAL_QUEUE_LOG)
        d->has_flushed = true;
    list_splice_back(&d->inbound, &d->no_room); /* there may be room now */
}
