/* Queues the disk requests of a replica (one copy of a mirrored volume). Many requests run in
 * parallel, but the result is the same as if they ran in order.
 *
 * To the rest of the replica, each write appears to take effect at once. A read or write is
 * submitted to the disk only after all earlier requests that conflict with it have completed. Two
 * requests conflict if their ranges overlap and at least one is a write.
 *
 * The number of bytes that wait to be written has a limit, called the window. The window adapts to
 * the disk's speed, so that a request completes within a fraction of a second. The window also
 * protects the event loop. Some of the loop's calls block on the same disk, for example to commit
 * the host's file system journal, and a long queue would delay them.
 *
 * Invariants:
 *   - When a read completes, the disk has all earlier writes to its range and none of the later
 *     ones. The later writes are still in the queue, and their data is copied into the read's
 *     buffer.
 *   - A write is submitted only after the old data that it overwrites is durable in the undo log.
 *   - A sync is submitted only after all earlier writes have completed, because a disk's sync
 *     covers only completed writes.
 *   - Nothing is submitted once the disk has failed. */
#include <string.h>

#include "base/invariant.h"
#include "mirror/protocol/impl.h"

/* A request counts as hung after this long, even if other requests complete. Linux has the same
 * timeout for a disk command. */
#define REQUEST_NS (30 * NS_PER_S)

/* While the application uses the disk, a background read of an extent (a fixed-size range of the
 * disk image) is split into this many parts. That lets the application's requests run between the
 * parts. */
#define YIELDING_PARTS 8

/* A disk request counts as slow if it takes this long. A slow request halves `queue.window`, the
 * limit on bytes queued for writing. The limit can grow again when a write takes less than half
 * this time. */
#define SLOW_REQUEST_NS (400 * NS_PER_MS)

#define BUFFER_AT(it) CONTAINER_OF(it, struct buffer, link)

void queue_begin(struct replica *r)
{
    list_init(&r->queue.unfinished);
    list_init(&r->queue.loaded);
    list_init(&r->queue.running);
    r->queue.window = r->cfg.queue_len / 8;
}

void queue_submit(struct replica *r, struct operation *o)
{
    DCHECK(!o->is_running);
    if (r->disk_error < 0)
        return;
    o->is_running = true;
    o->began_at = r->now;
    list_push_back(&r->queue.running, &o->link);
    r->cfg.io->submit(r->cfg.ctx, &o->request);
}

/* --- The order */

static bool overlap(const struct buffer *a, const struct buffer *b)
{
    return a->offset < b->offset + b->len && b->offset < a->offset + a->len;
}

static bool conflict(const struct buffer *a, const struct buffer *b)
{
    return overlap(a, b) && (a->state == BUFFER_WRITES || b->state == BUFFER_WRITES) &&
           a->state != BUFFER_FETCHES_CHECKSUMS && b->state != BUFFER_FETCHES_CHECKSUMS;
}

static size_t count_blockers(const struct queue *q, const struct buffer *b)
{
    size_t count = 0;

    for (struct list *it = q->unfinished.next; it != &b->link; it = it->next)
        count += conflict(BUFFER_AT(it), b);
    return count;
}

static void enqueue(struct queue *q, struct buffer *b)
{
    list_push_back(&q->unfinished, &b->link);
    b->blockers = count_blockers(q, b);
}

static void copy_overlap(struct buffer *load, const struct buffer *write)
{
    const uint64_t from = MAX(load->offset, write->offset);
    const uint64_t to = MIN(load->offset + load->len, write->offset + write->len);

    if (from < to)
        memcpy(load->data + (from - load->offset), write->data + (from - write->offset), to - from);
}

static void dequeue(struct queue *q, struct buffer *b)
{
    for (struct list *it = b->link.next; it != &q->unfinished; it = it->next) {
        struct buffer *later = BUFFER_AT(it);

        if (!conflict(b, later))
            continue;
        later->blockers--;
        if (b->state == BUFFER_READS)
            copy_overlap(b, later);
    }
    list_remove(&b->link);
}

/* Returns whether the write `b` and the following sync can be combined into one synchronous write.
 * This is common, because most database commits consist of one write. Combining saves a disk
 * request and an iteration of the event loop, on both the holder and the mirror. */
static bool can_replace_sync(const struct replica *r, const struct buffer *b)
{
    const struct queue *q = &r->queue;

    return r->cfg.joins_syncs && b->is_before_sync && !b->is_hole && q->writes_before_sync == 1 &&
           q->is_image_synced && !q->sync.request.with_checksums;
}

/* Submits a disk request for one part of the buffer. `offset` is a position in the disk image. */
static void submit_part(struct replica *r, struct buffer *b, uint64_t offset, size_t len)
{
    DCHECK(count_blockers(&r->queue, b) == 0);
    DCHECK(r->disk_error < 0 || b->hold == 0 || point_log_has_synced(r->cfg.points, b->hold));
    b->operation.request = (struct disk_request){
        .verb = b->is_hole                  ? VERB_PUNCH
                : b->state == BUFFER_WRITES ? VERB_WRITE
                                            : VERB_READ,
        .offset = offset,
        .len = len,
        .data = b->state == BUFFER_FETCHES_CHECKSUMS ? NULL : b->data + (offset - b->offset),
        .is_durable = can_replace_sync(r, b),
        .measures_unwritten = b->measures_unwritten,
    };
    queue_submit(r, &b->operation);
}

/* Returns the maximum length of the buffer's next disk request, which starts at `offset` in the
 * disk image. */
static size_t longest_part(const struct replica *r, const struct buffer *b, uint64_t offset)
{
    const size_t rest = b->offset + b->len - offset;
    const bool is_extent = b->offset % extent_len(r) == 0 && b->len == extent_len(r);
    const size_t blocks = is_in_use(r) ? r->cfg.extent_blocks / YIELDING_PARTS
                                       : r->queue.window / COMPARE_WINDOW / block_len(r);

    if (b->state != BUFFER_READS || b->pool == POOL_READS || !is_extent)
        return rest;
    return MIN(rest, MAX(blocks, 1u) * block_len(r));
}

static void submit_if_free(struct replica *r, struct buffer *b)
{
    if (!b->operation.is_running && b->blockers == 0 &&
        (b->hold == 0 || point_log_has_synced(r->cfg.points, b->hold)))
        submit_part(r, b, b->offset, longest_part(r, b, b->offset));
}

/* --- Loads */

enum load_kind { LOAD_DATA, LOAD_CHECKSUMS, LOAD_UNWRITTEN };

static struct buffer *begin_load(struct replica *r, enum pool_name pool, uint64_t offset,
                                 size_t len, enum load_kind kind)
{
    const bool has_data = kind == LOAD_DATA;
    struct buffer *b = buffer_new(r, pool, has_data ? len : 0);

    if (b == NULL)
        return NULL;
    b->state = has_data ? BUFFER_READS : BUFFER_FETCHES_CHECKSUMS;
    b->measures_unwritten = kind == LOAD_UNWRITTEN;
    b->offset = offset;
    b->len = len;
    enqueue(&r->queue, b);
    submit_if_free(r, b);
    return b;
}

bool load_range(struct replica *r, enum pool_name pool, struct buffer **load, uint64_t offset,
                size_t len)
{
    if (*load == NULL)
        *load = begin_load(r, pool, offset, len, LOAD_DATA);
    if (*load == NULL)
        return false;
    DCHECK((*load)->offset == offset && (*load)->len == len);
    return (*load)->state == BUFFER_LOADED;
}

bool load_checksums(struct replica *r, enum pool_name pool, struct buffer **load, uint64_t offset,
                    size_t len)
{
    if (*load == NULL && checksums_are_cached(r, offset, len))
        return true;
    if (*load == NULL)
        *load = begin_load(r, pool, offset, len, LOAD_CHECKSUMS);
    if (*load == NULL || (*load)->state != BUFFER_IDLE)
        return false;
    load_release(r, load);
    return true;
}

bool load_unwritten(struct replica *r, enum pool_name pool, struct buffer **load, uint64_t offset,
                    size_t *len)
{
    if (*load == NULL)
        *load = begin_load(r, pool, offset, *len, LOAD_UNWRITTEN);
    if (*load == NULL || (*load)->state != BUFFER_IDLE)
        return false;
    DCHECK((*load)->offset == offset);
    *len = MIN(*len, (*load)->operation.request.unwritten_len);
    load_release(r, load);
    return true;
}

void load_release(struct replica *r, struct buffer **load)
{
    struct buffer *b = *load;

    *load = NULL;
    if (b != NULL && (b->state == BUFFER_IDLE || b->state == BUFFER_LOADED))
        buffer_free(r, b);
    else if (b != NULL)
        b->is_released = true;
}

/* Submits the next part of a read, or returns false if none is left.
 *
 * A single bad sector makes a whole disk request fail. After an error, the range is therefore read
 * again, one block at a time. If a block fails too, its sectors are read one at a time. */
static bool read_on(struct replica *r, struct buffer *b, int err)
{
    const struct disk_request *last = &b->operation.request;
    const size_t sector_len = r->cfg.sector_len;
    const uint64_t end = b->offset + b->len;
    const bool repeats = err < 0 && last->len > sector_len;
    const uint64_t next = repeats ? last->offset : last->offset + last->len;
    const size_t to_block_end = MIN(block_len(r) - next % block_len(r), end - next);
    const bool is_in_bad_block = repeats ? last->len <= to_block_end : next % block_len(r) != 0;

    if (err < 0 && !repeats)
        checksums_put_tombstone(r, last->offset, last->data);
    if (next == end || b->is_released)
        return false;
    b->has_failed = b->has_failed || err < 0;
    if (b->has_failed)
        submit_part(r, b, next, is_in_bad_block ? sector_len : to_block_end);
    else
        submit_part(r, b, next, longest_part(r, b, next));
    return true;
}

static void end_read(struct replica *r, struct buffer *b, int err)
{
    const bool has_data = b->state == BUFFER_READS;

    /* An error in prefetching checksums is ignored here; it shows up again when they are read. */
    if (has_data && read_on(r, b, err))
        return;
    dequeue(&r->queue, b);
    b->state = has_data ? BUFFER_LOADED : BUFFER_IDLE;
    if (b->is_released)
        buffer_free(r, b);
    else if (has_data)
        list_push_back(&r->queue.loaded, &b->link);
}

/* --- Writes and syncs */

/* Tries to merge the write `b` into the last queued write, and returns whether it did. Among other
 * conditions, that write must end where `b` starts, and must not have been submitted yet. The
 * mirror receives a long write in pieces, and merging saves disk requests. */
static bool join_last_write(struct replica *r, const struct buffer *b)
{
    struct list *link = list_last(&r->queue.unfinished);
    struct buffer *last = link == NULL ? NULL : BUFFER_AT(link);

    if (last == NULL || last->state != BUFFER_WRITES || last->operation.is_running ||
        last->is_before_sync || last->is_hole != b->is_hole || last->hold != b->hold ||
        last->offset + last->len != b->offset || last->len + b->len > extent_len(r) / 2 ||
        !buffer_absorb(r, last, b))
        return false;
    last->len += b->len;
    list_remove(&last->link);
    enqueue(&r->queue, last);
    return true;
}

bool queue_takes_writes(const struct replica *r)
{
    return r->queue.unwritten < r->queue.window;
}

bool queue_has_hole(const struct replica *r, uint64_t offset, size_t len)
{
    LIST_EACH (it, &r->queue.unfinished) {
        const struct buffer *b = BUFFER_AT(it);

        if (b->is_hole && b->offset < offset + len && offset < b->offset + b->len)
            return true;
    }
    return false;
}

void queue_write(struct replica *r, struct buffer *b, uint64_t offset, size_t len)
{
    DCHECK(len == b->sectors * r->cfg.sector_len);
    list_remove(&b->link);
    b->state = BUFFER_WRITES;
    b->offset = offset;
    b->len = len;
    r->queue.unwritten += len;
    b->hold = r->cfg.points == NULL ? 0 : point_log_hold(r->cfg.points);
    LIST_EACH (it, &r->queue.loaded)
        copy_overlap(BUFFER_AT(it), b);
    if (!join_last_write(r, b))
        enqueue(&r->queue, b);
}

static void end_write(struct replica *r, struct buffer *b, int err)
{
    struct queue *q = &r->queue;
    const bool replaces_sync = b->operation.request.is_durable;

    q->unwritten -= b->len;
    q->writes_before_sync -= b->is_before_sync;
    dequeue(q, b);
    buffer_free(r, b);
    if (replaces_sync) {
        q->is_sync_waiting = false;
        replica_synced(r, err);
    } else {
        q->is_image_synced = false;
        (void)replica_check(r, err);
    }
}

void queue_sync(struct replica *r, bool with_checksums)
{
    struct queue *q = &r->queue;

    q->sync.request = (struct disk_request){ .verb = VERB_SYNC, .with_checksums = with_checksums };
    q->is_sync_waiting = true;
    LIST_EACH (it, &q->unfinished) {
        BUFFER_AT(it)->is_before_sync = BUFFER_AT(it)->state == BUFFER_WRITES;
        q->writes_before_sync += BUFFER_AT(it)->is_before_sync;
    }
}

static void submit_points_syncs(struct replica *r)
{
    for (size_t i = 0; i < ARRAY_LEN(r->queue.points_syncs); i++) {
        struct operation *o = &r->queue.points_syncs[i];
        struct point_sync which;

        if (o->is_running || !point_log_next_sync(r->cfg.points, &which))
            continue;
        o->request = (struct disk_request){ .verb = VERB_SYNC_POINTS, .points = which };
        queue_submit(r, o);
    }
}

static void check_invariants(const struct replica *r)
{
    const struct queue *q = &r->queue;
    size_t unwritten = 0, before_sync = 0;

    if (!DCHECK_IS_ON || r->disk_error < 0)
        return;
    LIST_EACH (it, &q->unfinished) {
        const struct buffer *b = BUFFER_AT(it);

        unwritten += b->state == BUFFER_WRITES ? b->len : 0;
        before_sync += b->is_before_sync;
    }
    CHECK(q->unwritten == unwritten);
    CHECK(q->writes_before_sync == before_sync);
    CHECK(IMPLIES(q->sync.is_running, before_sync == 0));
}

void queue_step(struct replica *r)
{
    struct queue *q = &r->queue;

    if (q->has_ended_any)
        q->ended_at = r->now;
    q->has_ended_any = false;
    if (r->cfg.points != NULL && r->disk_error == 0)
        submit_points_syncs(r);
    LIST_EACH (it, &q->unfinished)
        submit_if_free(r, BUFFER_AT(it));
    if (q->is_sync_waiting && q->writes_before_sync == 0) {
        q->is_sync_waiting = false;
        q->is_image_synced = true;
        queue_submit(r, &q->sync);
    }
    check_invariants(r);
}

/* --- Ends */

static bool has_overdue_request(const struct replica *r)
{
    struct list *oldest = list_first(&r->queue.running);

    return oldest != NULL &&
           r->now - CONTAINER_OF(oldest, const struct operation, link)->began_at >= REQUEST_NS;
}

/* Returns whether the disk is hung, which means one of the following:
 *   - A request of any kind has been running for REQUEST_NS.
 *   - A request to read data, save a bitmap or allocate space has been running for `patience`, and no other
 *     request has completed in that time.
 *
 * The timeout `patience` does not apply to writes and syncs. Instead, holder.c detects stalled
 * writes and syncs by comparing the progress of the two copies. */
bool queue_hangs(const struct replica *r, mono_ns patience)
{
    const struct queue *q = &r->queue;

    if (has_overdue_request(r))
        return true;
    if (q->has_ended_any || r->now - q->ended_at < patience)
        return false;
    LIST_EACH (it, &q->running) {
        const struct operation *o = CONTAINER_OF(it, const struct operation, link);

        if (o->request.verb == VERB_READ || o->request.verb == VERB_SAVE_BITS ||
            o->request.verb == VERB_ALLOCATE)
            return r->now - o->began_at >= patience;
    }
    return false;
}

/* Returns whether the completion of the disk request `o` counts as progress towards a flush. A read
 * counts only if a queued write or message waits for it (POOL_BACKLOG). Other reads prove nothing,
 * because they can succeed while all writes hang, for example on a frozen host file system. */
static bool brings_flush_nearer(struct operation *o, int err)
{
    if (o->request.verb == VERB_ALLOCATE)
        return err == 0;
    if (o->request.verb == VERB_READ)
        return CONTAINER_OF(o, const struct buffer, operation)->pool == POOL_BACKLOG;
    return o->request.verb != VERB_SAVE_STATE;
}

/* Adapts the window (the limit on queued write bytes) to the time that a request took. A slow
 * request halves the window. Slow requests that were in flight at the same time count as one. */
static void adjust_window(struct replica *r, const struct operation *o)
{
    struct queue *q = &r->queue;
    const mono_ns took = r->now - o->began_at;

    if (took >= SLOW_REQUEST_NS && o->began_at >= q->narrowed_at) {
        q->window = MAX(q->window / 2, r->cfg.queue_len / 64);
        q->narrowed_at = r->now;
    } else if (took < SLOW_REQUEST_NS / 2 && o->request.verb == VERB_WRITE &&
               q->unwritten >= q->window / 2) {
        q->window = MIN(q->window + o->request.len / 2, r->cfg.queue_len);
    }
}

void replica_end_request(struct replica *r, struct disk_request *request, int err)
{
    struct operation *o = CONTAINER_OF(request, struct operation, request);

    CHECK(o->is_running);
    o->is_running = false;
    list_remove(&o->link);
    r->queue.has_ended_any = true;
    adjust_window(r, o);
    r->queue.progress += brings_flush_nearer(o, err) && !has_overdue_request(r);
    switch (request->verb) {
    case VERB_READ:
        end_read(r, CONTAINER_OF(o, struct buffer, operation), err);
        break;
    case VERB_WRITE:
    case VERB_PUNCH:
        end_write(r, CONTAINER_OF(o, struct buffer, operation), err);
        break;
    case VERB_SYNC:
        replica_synced(r, err);
        break;
    case VERB_SYNC_POINTS:
        if (r->disk_error == 0)
            (void)replica_check(r, point_log_synced(r->cfg.points, request->points, err));
        break;
    case VERB_SAVE_BITS:
        bits_saved(r, request->bitmap, err);
        break;
    case VERB_SAVE_STATE:
        generation_saved(r, err);
        break;
    case VERB_ALLOCATE:
        thin_allocated(r, err);
        break;
    }
}
