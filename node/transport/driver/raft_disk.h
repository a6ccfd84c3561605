/* node/transport/driver/raft_disk.h - Carries out disk jobs (raft/disk.h) on threads of their own.
 *
 *     raft_disk_open(loop, dir, &events, &d)
 *     raft_disk_run(d, &job)             at start, or when blocking is fine
 *     raft_disk_submit(d, queue, &job)    later: events.on_done(ctx, queue, status), exactly once
 *     raft_disk_close(d, on_closed, ctx) when no queue is busy
 *
 * Each queue has one thread and one job at a time, so a flush never waits for a long job (a segment
 * of zeros). on_done is called on the loop's thread.
 *
 * Files are opened once and kept open until renamed or removed, since a flush is one write and one
 * fdatasync. Not thread-safe apart from its own threads. */
#ifndef NODE_TRANSPORT_DRIVER_RAFT_DISK_H
#define NODE_TRANSPORT_DRIVER_RAFT_DISK_H

#include <uv.h>

#include "base/attr.h"
#include "raft/disk.h"

#define RAFT_DISK_QUEUES 3

struct raft_disk;

struct raft_disk_events {
    void *ctx;
    /* A submitted job is done: 0 or the error of the operation that failed. */
    void (*on_done)(void *ctx, unsigned queue, int status);
};

/* Opens the directory, which is made with mode 0700 if it is missing, and locks it against a
 * second process.
 *   -EWOULDBLOCK (another process has it), -ENOMEM, errno */
NODISCARD int raft_disk_open(uv_loop_t *loop, const char *dir,
                             const struct raft_disk_events *events, struct raft_disk **out);

/* Blocking reads of the directory. Borrows `d`. */
struct disk_reader raft_disk_reader(struct raft_disk *d);

/* Runs a job of queue 0 in the calling thread: 0 or the error of the operation that failed. The
 * queue must be idle. Before the first raft_disk_submit() the job may be of any queue. */
NODISCARD int raft_disk_run(struct raft_disk *d, const struct disk_job *job);

/* Gives a job to an idle queue, which borrows it until on_done. */
void raft_disk_submit(struct raft_disk *d, unsigned queue, const struct disk_job *job);
bool raft_disk_is_busy(const struct raft_disk *d, unsigned queue);

/* Stops the threads and frees, then calls on_closed. CHECKs that no queue is busy. */
void raft_disk_close(struct raft_disk *d, void (*on_closed)(void *ctx), void *ctx);

#endif /* NODE_TRANSPORT_DRIVER_RAFT_DISK_H */
