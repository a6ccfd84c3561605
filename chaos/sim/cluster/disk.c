/* chaos/sim/cluster/disk.c - What survives a process: raft_disk.h over chaos/sim/disk_mem.h,
 * and store_disk.h in memory.
 *
 * An operation of the log takes effect when its time has come, so a crash can come between any
 * two. The copy of the store changes in one step, as LMDB's transactions do.
 * A dead process changes nothing. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "chaos/sim/cluster/sim.h"
#include "node/shared/store/store_disk.h"
#include "node/transport/driver/raft_disk.h"
#include "raft/wal.h"

bool disk_fails(const struct computer *c)
{
    return c->world->clock.now < c->disk_fails_until;
}

/* --- The log */

void __real_wal_config_defaults(struct wal_config *cfg);
void __wrap_wal_config_defaults(struct wal_config *cfg);

/* Small segments: a daemon reads all of them when it starts, and runs meet more ends of segments. The
 * spare ones must have room for the largest message of entries. */
void __wrap_wal_config_defaults(struct wal_config *cfg)
{
    __real_wal_config_defaults(cfg);
    cfg->segment_bytes = 2 * 1024 * 1024;
    cfg->entry_bytes_max = 1024 * 1024;
}

struct disk_queue {
    struct raft_disk *disk;
    uv_work_t req;
    bool busy;
    struct disk_job job;
    size_t next;
    int status;
};

struct raft_disk {
    struct computer *computer;
    struct sim_loop *loop;
    struct raft_disk_events events;
    struct disk_queue queues[RAFT_DISK_QUEUES];
    void (*on_closed)(void *ctx);
    void *closed_ctx;
    uv_work_t close;
};

int raft_disk_open(uv_loop_t *loop, UNUSED const char *dir, const struct raft_disk_events *events,
                   struct raft_disk **out)
{
    struct raft_disk *d = calloc(1, sizeof(*d));

    CHECK(d != NULL);
    d->computer = computer_of_loop(loop);
    d->loop = CONTAINER_OF(loop, struct sim_loop, uv);
    d->events = *events;
    for (unsigned i = 0; i < RAFT_DISK_QUEUES; i++)
        d->queues[i].disk = d;
    *out = d;
    return 0;
}

struct disk_reader raft_disk_reader(struct raft_disk *d)
{
    return disk_mem_reader(d->computer->raft_disk);
}

int raft_disk_run(struct raft_disk *d, const struct disk_job *job)
{
    return disk_mem_run_job(d->computer->raft_disk, job);
}

static void start_op(struct disk_queue *q);

/* A write fails half way, at the end of a sector: disks write no parts of one. */
static int fail_op(struct disk_mem *disk, struct disk_op op)
{
    uint64_t end = (op.offset + op.data.len / 2) / DISK_SECTOR_BYTES * DISK_SECTOR_BYTES;

    if (op.kind != DISK_WRITE) {
        disk_mem_fail_next(disk, op.kind, -EIO);
        return disk_mem_run(disk, &op);
    }
    if (end > op.offset) {
        op.data.len = (size_t)(end - op.offset);
        IGNORE(disk_mem_run(disk, &op)); /* it fails either way */
    }
    return -EIO;
}

static void run_op(uv_work_t *req)
{
    struct disk_queue *q = CONTAINER_OF(req, struct disk_queue, req);
    const struct disk_op *op = &q->job.ops[q->next++];

    if (q->disk->loop->dead)
        q->status = 0;
    else if (disk_fails(q->disk->computer))
        q->status = fail_op(q->disk->computer->raft_disk, *op);
    else
        q->status = disk_mem_run(q->disk->computer->raft_disk, op);
}

static void after_op(uv_work_t *req, UNUSED int status)
{
    struct disk_queue *q = CONTAINER_OF(req, struct disk_queue, req);
    struct raft_disk *d = q->disk;

    if (q->status == 0 && q->next < q->job.op_count) {
        start_op(q);
        return;
    }
    q->busy = false;
    d->events.on_done(d->events.ctx, (unsigned)(q - d->queues), q->status);
}

static void start_op(struct disk_queue *q)
{
    struct world *w = q->disk->computer->world;
    mono_ns mean = w->options.disk_us * NS_PER_US;

    loop_work(q->disk->loop, 10 * NS_PER_US + prng_below(&q->disk->loop->prng, 2 * mean + 1),
              &q->req, run_op, after_op);
}

void raft_disk_submit(struct raft_disk *d, unsigned queue, const struct disk_job *job)
{
    struct disk_queue *q = &d->queues[queue];

    CHECK(!q->busy && job->op_count > 0);
    q->busy = true;
    q->job = *job;
    q->next = 0;
    start_op(q);
}

bool raft_disk_is_busy(const struct raft_disk *d, unsigned queue)
{
    return d->queues[queue].busy;
}

static void nothing(UNUSED uv_work_t *req)
{
}

static void after_close(uv_work_t *req, UNUSED int status)
{
    struct raft_disk *d = CONTAINER_OF(req, struct raft_disk, close);
    void (*on_closed)(void *ctx) = d->on_closed;
    void *ctx = d->closed_ctx;

    free(d);
    if (on_closed != NULL)
        on_closed(ctx);
}

void raft_disk_close(struct raft_disk *d, void (*on_closed)(void *ctx), void *ctx)
{
    for (unsigned i = 0; i < RAFT_DISK_QUEUES; i++)
        CHECK(!d->queues[i].busy);
    d->on_closed = on_closed;
    d->closed_ctx = ctx;
    loop_work(d->loop, 10 * NS_PER_US, &d->close, nothing, after_close);
}

/* --- The copy of the store */

struct store_disk {
    struct computer *computer;
    struct sim_loop *loop;
};

struct batch_row {
    struct list link;
    unsigned kind;
    struct id id;
    struct buf bytes; /* empty: removed */
};

struct store_batch {
    struct list rows;
    uint64_t applied;
    bool replaces;
};

#define ROW_KEY_LEN (1 + ID_LEN)

static struct slice row_key(unsigned kind, const struct id *id, char out[ROW_KEY_LEN])
{
    out[0] = (char)('a' + kind);
    memcpy(out + 1, id->text, ID_LEN);
    return slice_of(out, ROW_KEY_LEN);
}

/* The path does not matter: the loop that runs says whose disk it is. */
int store_disk_open(UNUSED const char *path, UNUSED const uint8_t key[STORE_DISK_KEY_LEN],
                    struct store_disk **out, UNUSED struct errmsg *why)
{
    struct store_disk *d = calloc(1, sizeof(*d));
    struct sim_loop *q = loop_enter(NULL);

    loop_leave(q);
    CHECK(d != NULL && q != NULL);
    running_daemon()->store_hash = 0;
    d->loop = q;
    d->computer = computer_of_loop(&q->uv);
    *out = d;
    return 0;
}

void store_disk_close(struct store_disk *d)
{
    free(d);
}

int store_disk_load(struct store_disk *d, struct store *s, UNUSED struct errmsg *why)
{
    for (const struct omap_node *n = omap_first(&d->computer->stored); n != NULL;
         n = omap_next(n)) {
        const struct buf *bytes = omap_value(n);
        int rc = store_load_object(s, (unsigned)(omap_key(n).ptr[0] - 'a'), buf_slice(bytes));

        if (rc < 0)
            return rc;
    }
    store_set_applied(s, d->computer->stored_applied);
    return 0;
}

int store_batch_new(struct store_batch **out)
{
    struct store_batch *b = calloc(1, sizeof(*b));

    CHECK(b != NULL);
    list_init(&b->rows);
    *out = b;
    return 0;
}

static void clear_batch(struct store_batch *b)
{
    struct list *link;

    while ((link = list_pop_front(&b->rows)) != NULL) {
        struct batch_row *row = CONTAINER_OF(link, struct batch_row, link);

        buf_deinit(&row->bytes);
        free(row);
    }
}

void store_batch_free(struct store_batch *b)
{
    if (b == NULL)
        return;
    clear_batch(b);
    free(b);
}

/* Returns the hash of the object; 0 for none. */
static uint64_t add_row(struct store_batch *b, unsigned kind, const struct id *id,
                        const struct object *o)
{
    struct batch_row *row = calloc(1, sizeof(*row));

    CHECK(row != NULL);
    row->kind = kind;
    row->id = *id;
    buf_init(&row->bytes, 16 * MIB);
    list_push_back(&b->rows, &row->link);
    if (o == NULL)
        return 0;
    CHECK(buf_reserve(&row->bytes, KIB) == 0); /* enough for most */
    CHECK(fields_encode(object_kind_type(kind), o, &row->bytes, NULL) == 0);
    return sim_hash(kind, buf_slice(&row->bytes));
}

int store_batch_add(struct store_batch *b, const struct store_changes *changes, uint64_t applied)
{
    struct daemon *d = running_daemon();

    d->added_hash = 0;
    for (size_t i = 0; i < changes->count; i++) {
        const struct store_change *c = &changes->items[i];

        d->added_hash ^=
            add_row(b, c->kind, c->after != NULL ? &c->after->id : &c->before->id, c->after);
    }
    b->applied = applied;
    return 0;
}

int store_batch_replace(struct store_batch *b, const struct store *s)
{
    struct store_iter it;

    clear_batch(b);
    b->replaces = true;
    check_reset(running_daemon(), s);
    for (unsigned kind = 1; kind <= OBJECT_KIND_MAX; kind++)
        for (const struct object *o = store_first_stored(s, kind, &it); o != NULL;
             o = store_next(&it))
            (void)add_row(b, kind, &o->id, o);
    b->applied = store_applied(s);
    return 0;
}

bool store_batch_is_empty(const struct store_batch *b)
{
    return b->applied == 0;
}

uint64_t store_batch_applied(const struct store_batch *b)
{
    return b->applied;
}

static void free_stored(struct computer *c)
{
    for (const struct omap_node *n = omap_first(&c->stored); n != NULL; n = omap_next(n)) {
        buf_deinit(omap_value(n));
        free(omap_value(n));
    }
    omap_deinit(&c->stored);
    omap_init(&c->stored);
}

int store_disk_commit(struct store_disk *d, const struct store_batch *b)
{
    struct computer *c = d->computer;

    if (d->loop->dead)
        return 0;
    if (disk_fails(c))
        return -EIO;
    if (b->replaces)
        free_stored(c);
    LIST_EACH (link, &b->rows) {
        const struct batch_row *row = CONTAINER_OF(link, struct batch_row, link);
        char text[ROW_KEY_LEN];
        struct slice key = row_key(row->kind, &row->id, text);
        struct buf *bytes = omap_get(&c->stored, key);

        if (row->bytes.len == 0) {
            (void)omap_remove(&c->stored, key);
            if (bytes != NULL)
                buf_deinit(bytes);
            free(bytes);
            continue;
        }
        if (bytes == NULL) {
            bytes = calloc(1, sizeof(*bytes));
            CHECK(bytes != NULL);
            buf_init(bytes, 16 * MIB);
            CHECK(omap_set(&c->stored, key, bytes) == 0);
        }
        buf_clear(bytes);
        CHECK(buf_append_slice(bytes, buf_slice(&row->bytes)) == 0);
    }
    c->stored_applied = b->applied;
    return 0;
}

void store_wipe(struct computer *c)
{
    free_stored(c);
    c->stored_applied = 0;
}

void disks_deinit(struct computer *c)
{
    files_remove(c, "");
    omap_deinit(&c->files);
    free_stored(c);
    disk_mem_free(c->raft_disk);
}
