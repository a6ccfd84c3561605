/* Implements the backlog, a queue that keeps the event loop from blocking on the disk. On the
 * holder, the entries are the application's writes. On the mirror, they are the received messages.
 *
 * An entry may need disk I/O before it can be applied: reading checksums, saving bitmaps, or
 * reading the data to be overwritten. Each pass of the event loop applies the entries that are
 * ready. It then starts this I/O for the waiting entries in parallel.
 *
 * Invariants:
 * - Entries are applied in order, with one exception. A request to compare an extent (a fixed-size
 *   range of the disk image) needs a long read. Later entries may overtake that request, unless
 *   they write to the extent.
 * - An entry is checked for readiness immediately before it is applied. An earlier check is not
 *   enough: after a new rewind point or a cleared bitmap, the entry may need more I/O.
 * - If the first entry cannot get a read buffer, later entries give up theirs. They wait for the
 *   first entry, so keeping their buffers would cause a deadlock. */
#include <string.h>

#include "base/check.h"
#include "mirror/protocol/impl.h"

static struct entry *entry_at(const struct replica *r, size_t i)
{
    return &r->backlog.entries[(r->backlog.first + i) % r->cfg.queue_depth];
}

bool backlog_has_room(const struct replica *r)
{
    return r->backlog.count < r->cfg.queue_depth &&
           pool_has_room(r, POOL_WRITES, r->cfg.write_len_max);
}

/* Appends a copy of the message to the backlog; MESSAGE_ZEROS becomes a write. Returns false if there is
 * no room for it. */
bool backlog_append(struct replica *r, const struct message *m)
{
    const uint64_t len = m->kind == MESSAGE_ZEROS ? m->value : m->data.len;
    struct entry e = { .message = *m };

    if (r->backlog.count == r->cfg.queue_depth || len > r->cfg.write_len_max)
        return false;
    if (len > 0) {
        e.data = buffer_new(r, POOL_WRITES, (size_t)len);
        if (e.data == NULL)
            return false;
        e.message.data =
            slice_of(m->kind == MESSAGE_ZEROS ? memset(e.data->data, 0, (size_t)len)
                                              : memcpy(e.data->data, m->data.ptr, (size_t)len),
                     (size_t)len);
    }
    if (m->kind == MESSAGE_ZEROS) {
        e.message.kind = MESSAGE_WRITE;
        e.is_hole = is_thin(r);
    } else if (m->kind == MESSAGE_WRITE) {
        e.stream_len = streams_follow(r, m->at, m->data.len);
        thin_note_use(r, m->at, m->data.len);
    }
    *entry_at(r, r->backlog.count++) = e;
    return true;
}

static struct entry take_first(struct replica *r)
{
    const struct entry e = *entry_at(r, 0);

    r->backlog.first = (r->backlog.first + 1) % r->cfg.queue_depth;
    r->backlog.count--;
    return e;
}

static void free_entry(struct replica *r, struct entry *e)
{
    load_release(r, &e->load);
    if (e->data != NULL)
        buffer_free(r, e->data);
}

void backlog_clear(struct replica *r)
{
    while (r->backlog.count > 0) {
        struct entry e = take_first(r);

        free_entry(r, &e);
    }
    while (r->backlog.passed_count > 0)
        free_entry(r, &r->backlog.passed[--r->backlog.passed_count]);
}

/* --- Preparing */

/* Reads a range of the disk image into `e->load` without blocking. Returns READY once the data
 * is there. */
enum readiness entry_load(struct replica *r, struct entry *e, uint64_t offset, size_t len)
{
    if (load_range(r, POOL_BACKLOG, &e->load, offset, len))
        return READY;
    return e->load == NULL ? LACKS_MEMORY : AWAITS_DISK;
}

enum readiness entry_load_checksums(struct replica *r, struct entry *e, uint64_t offset, size_t len)
{
    e->has_checksums = e->has_checksums || load_checksums(r, POOL_BACKLOG, &e->load, offset, len);
    if (e->has_checksums)
        return READY;
    return e->load == NULL ? LACKS_MEMORY : NOT_YET_KNOWN;
}

/* Starts the disk I/O that must precede the write `e`: allocating space, saving the bitmaps, reading the checksums,
 * and reading the old content for the undo log.
 *
 * Writes ahead of `e` in the queue may be reading old content too. `earlier` is the buffer of the
 * last such read, or NULL. */
static enum readiness prepare_write(struct replica *r, struct entry *e,
                                    const struct buffer *earlier)
{
    const uint64_t offset = e->message.at;
    const size_t len = e->message.data.len;
    const bool has_space = thin_prepare(r, e);
    const bool has_bits = replica_prepare_bits(r, offset, len);
    enum readiness is = entry_load_checksums(r, e, offset, len);

    /* If an earlier write is already reading the old content of this whole range for the undo log,
     * do not read it a second time. */
    if (is == READY && e->load == NULL && earlier != NULL && earlier->offset <= offset &&
        offset + len <= earlier->offset + earlier->len)
        return NOT_YET_KNOWN;
    if (is == READY)
        is = points_prepare(r, e);
    if (!has_space && is != LACKS_MEMORY)
        return NOT_YET_KNOWN;
    return is == READY && !has_bits ? AWAITS_DISK : is;
}

static enum readiness prepare(struct replica *r, struct entry *e, const struct buffer *earlier)
{
    return e->message.kind == MESSAGE_WRITE ? prepare_write(r, e, earlier) : mirror_prepare(r, e);
}

static void prepare_later_entries(struct replica *r)
{
    const struct buffer *earlier = NULL;

    for (size_t i = 0, len = 0; i < r->backlog.count && len < r->queue.window; i++) {
        struct entry *e = entry_at(r, i);

        len += e->message.data.len;
        if (i > 0 && !e->has_asked) {
            const enum readiness is = prepare(r, e, earlier);

            if (is == LACKS_MEMORY || r->disk_error < 0)
                return;
            e->has_asked = is != NOT_YET_KNOWN;
        }
        if (e->message.kind == MESSAGE_WRITE && e->has_checksums && e->load != NULL)
            earlier = e->load;
    }
}

static void ask_again(struct replica *r, bool releases_loads)
{
    for (size_t i = 1; i < r->backlog.count; i++) {
        entry_at(r, i)->has_asked = false;
        if (releases_loads)
            load_release(r, &entry_at(r, i)->load);
    }
}

/* --- Applying */

static bool disturbs_comparison(const struct replica *r, const struct message *m)
{
    for (size_t i = 0; i < r->backlog.passed_count && m->kind == MESSAGE_WRITE; i++) {
        const struct buffer *extent = r->backlog.passed[i].load;

        if (m->at < extent->offset + extent->len && extent->offset < m->at + m->data.len)
            return true;
    }
    return false;
}

static void answer_passed_comparisons(struct replica *r)
{
    struct backlog *b = &r->backlog;

    while (b->passed_count > 0 && b->passed[0].load->state == BUFFER_LOADED) {
        struct entry e = b->passed[0];

        memmove(b->passed, b->passed + 1, --b->passed_count * sizeof(e));
        /* The entry is a request to compare data with the holder. Applying it cannot fail. */
        (void)mirror_apply(r, &e);
        free_entry(r, &e);
    }
}

/* Applies the first entry of the backlog if possible. Returns READY if the entry was removed from
 * the queue. Any other result means that the entry must wait. Here, AWAITS_DISK also covers a wait
 * for room in the send buffer. */
static enum readiness apply_first(struct replica *r)
{
    struct entry *first = entry_at(r, 0), e;
    const bool had_load = first->load != NULL;
    const wall_ns now = r->is_serving ? points_take_due(r) : 0;
    const enum readiness is = r->disk_error < 0 ? AWAITS_DISK : prepare(r, first, NULL);

    if (r->disk_error < 0)
        return AWAITS_DISK;
    /* Prepare the later entries again in two cases:
     *   - The first entry cannot get a read buffer. The later entries must release theirs.
     *   - The first entry was fully prepared, yet has just started another read. The cause is a new
     *     rewind point: after each one, the first write to a sector must save the sector's old
     *     content. The later entries probably need such a read too. */
    if (is == LACKS_MEMORY || (first->has_asked && !had_load && first->load != NULL))
        ask_again(r, /*releases_loads=*/is == LACKS_MEMORY);
    if (is == AWAITS_DISK && first->message.kind == MESSAGE_COMPARE &&
        r->backlog.passed_count < ARRAY_LEN(r->backlog.passed)) {
        r->backlog.passed[r->backlog.passed_count++] = take_first(r);
        return READY;
    }
    if (is != READY)
        return is;
    if (first->message.kind == MESSAGE_WRITE && !queue_takes_writes(r))
        return AWAITS_DISK;
    if (r->is_serving ? !holder_can_send_write(r) : disturbs_comparison(r, &first->message))
        return AWAITS_DISK;
    e = take_first(r);
    if (r->is_serving)
        r->applied += holder_apply_write(r, &e, now);
    else if (!mirror_apply(r, &e))
        replica_disconnect(r, LINK_PEER);
    free_entry(r, &e);
    return READY;
}

void backlog_step(struct replica *r)
{
    enum readiness is = READY;

    if (points_await_marker(r))
        return;
    answer_passed_comparisons(r);
    while (r->backlog.count > 0 && is == READY)
        is = apply_first(r);
    if (is != LACKS_MEMORY)
        prepare_later_entries(r);
}
