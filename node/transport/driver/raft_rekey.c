/* node/transport/driver/raft_rekey.c - Copies a Raft log under another data key. Records are bound to their
 * position and predecessor, so the copy is a new log with the same contents. */
#include "node/transport/driver/raft_rekey.h"

#include <sodium.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/transport/driver/raft_priv.h"

struct closed_log {
    struct wal_config cfg;
    struct raft_disk *disk;
    struct wal *wal;
    struct wal_recovery found;
};

static int open_log(const struct raft_driver_config *cfg, const char *dir, const uint8_t *key,
                    struct closed_log *l)
{
    struct disk_reader reader;
    int rc = raft_disk_open(cfg->loop, dir, &(struct raft_disk_events){ 0 }, &l->disk);

    if (rc < 0)
        return rc;
    raft_driver_wal_config(cfg, key, &l->cfg);
    l->cfg.spare_count = 1; /* a start makes the others, when the old log is gone */
    reader = raft_disk_reader(l->disk);
    return wal_open(&l->cfg, &reader, &l->wal, &l->found);
}

static void close_log(struct closed_log *l)
{
    wal_recovery_deinit(&l->found);
    wal_free(l->wal);
    if (l->disk != NULL)
        raft_disk_close(l->disk, NULL, NULL);
    sodium_memzero(l, sizeof(*l));
}

/* Until all that was appended is durable and no job is left. */
static int run_jobs(struct closed_log *l)
{
    struct disk_job job;
    int rc = 0;

    while (rc == 0) {
        enum wal_queue queue = WAL_QUEUE_LOG;

        if (!wal_take_job(l->wal, queue, &job)) {
            queue = WAL_QUEUE_SPARE;
            if (!wal_take_job(l->wal, queue, &job))
                return wal_error(l->wal);
        }
        rc = raft_disk_run(l->disk, &job);
        wal_job_done(l->wal, queue, rc);
    }
    return rc;
}

static int append(struct closed_log *l, struct raft_write_op op)
{
    int rc = wal_append(l->wal, &op, 1);

    if (rc != ERR_FULL)
        return rc;
    rc = run_jobs(l);
    return rc < 0 ? rc : wal_append(l->wal, &op, 1);
}

static int copy_records(const struct wal_recovery *r, struct closed_log *to)
{
    struct raft_write_op state = { .type = RAFT_WRITE_HARD_STATE, .hard_state = r->hard_state };
    struct raft_write_op term = state;
    int rc;

    term.hard_state.commit = 0; /* no record names a commit beyond its entries */
    rc = append(to, term);
    if (rc == 0 && (r->base.last.index > 0 || r->base.conf.len > 0))
        rc = append(to, (struct raft_write_op){ .type = RAFT_WRITE_RESET, .base = r->base });
    for (size_t i = 0; rc == 0 && i < r->entry_count; i++)
        rc = append(to, (struct raft_write_op){ .type = RAFT_WRITE_APPEND,
                                                .entries = &r->entries[i],
                                                .entry_count = 1 });
    if (rc == 0)
        rc = append(to, state);
    if (rc == 0)
        rc = run_jobs(to);
    if (rc < 0)
        return rc;
    wal_witness(to->wal);
    return run_jobs(to);
}

static int copy_snapshot(const struct closed_log *from, const struct closed_log *to)
{
    struct disk_reader reader = raft_disk_reader(from->disk);
    struct wal_snapshot_found found = { 0 };
    struct wal_snapshot *copy = NULL;
    struct wal_config cfg;
    int rc = wal_snapshot_read(&from->cfg, &reader, &found);

    if (rc < 0) /* a start does without a damaged one, too */
        return rc == ERR_NOT_FOUND || rc == ERR_CORRUPT ? 0 : rc;
    cfg = to->cfg;
    randombytes_buf(cfg.nonce_prefix, sizeof(cfg.nonce_prefix));
    rc = wal_snapshot_new(&cfg, &found.snapshot, found.bytes, &copy);
    if (rc == 0) {
        struct disk_job job = wal_snapshot_job(copy);

        rc = raft_disk_run(to->disk, &job);
    }
    wal_snapshot_free(copy);
    free(found.memory);
    sodium_memzero(&cfg, sizeof(cfg));
    return rc;
}

static bool is_whole(const struct wal_recovery *r)
{
    return !r->is_new && r->acknowledged.term == 0 && r->acknowledged.index == 0;
}

static bool is_same(const struct wal_recovery *a, const struct wal_recovery *b)
{
    return a->hard_state.term == b->hard_state.term && a->hard_state.vote == b->hard_state.vote &&
           raft_entry_id_cmp(a->base.last, b->base.last) == 0 &&
           slice_equal(a->base.conf, b->base.conf) && a->entry_count == b->entry_count;
}

int raft_rekey(const struct raft_driver_config *from, const char *dir,
               const uint8_t key[RAFT_DRIVER_KEY_LEN])
{
    struct closed_log old = { 0 }, copy = { 0 };
    int rc = open_log(from, from->dir, from->key, &old);

    if (rc == 0 && !is_whole(&old.found))
        rc = ERR_CORRUPT;
    if (rc == 0)
        rc = open_log(from, dir, key, &copy);
    if (rc == 0)
        rc = copy_records(&old.found, &copy);
    if (rc == 0)
        rc = copy_snapshot(&old, &copy);
    close_log(&copy);
    if (rc == 0)
        rc = open_log(from, dir, key, &copy);
    if (rc == 0 && !(is_whole(&copy.found) && is_same(&old.found, &copy.found)))
        rc = ERR_CORRUPT;
    close_log(&copy);
    close_log(&old);
    return rc;
}
