/* Makes the mirror's image equal to the holder's, on the holder's side. replica.c defines the terms.
 *
 * For each extent, the holder reads it, sends the hashes of its blocks, waits for the mirror's list of differing blocks,
 * and sends those blocks. New writes travel in the same ordered stream as the hashes, so both replicas hash an extent
 * after the same writes. A window of extents is under way, so that both disks and the link work at once. The procedure
 * has two uses:
 *
 *     catching up         the extents that either replica has marked, when a connection begins; for a spare, all
 *     a full comparison   all extents, when the managers ask
 *
 * Catching up passes over the extents that are blank on both replicas. A full comparison looks for damage, which stored
 * zeros can have too. So it passes over a blank extent only if it is also unwritten: neither disk has ever stored it.
 *
 * A mirror that has left may lack the space that discards have since freed on the holder. So in a thin image, it catches
 * up in two passes. The first pass frees space: it compares only the extents that are blank on the holder. New writes
 * might need space, so none is sent during that pass. The second pass also compares their extents, which `recent` names.
 *
 * A full comparison compares an extent a second time after it has sent blocks of it, and after both disks
 * have flushed them. Only the blocks that are equal then count as mended.
 *
 * Invariant: the holder sends no damaged sector. It first tries to repair the sector from the mirror,
 * and sends a tombstone only if that has failed. */
#include <string.h>

#include <sodium.h>

#include "base/byte_order.h"
#include "base/check.h"
#include "base/previous/mirror_protocols.h"
#include "mirror/protocol/impl.h"

/* Hashes each block of the extent (a fixed-size range of the volume) in `load`, and writes the
 * hashes to `out_hashes`. Returns a bit mask of the blocks that have a damaged sector. The hashes
 * are keyed with the connection's secret salt, so an application cannot craft two different blocks
 * with the same hash. */
uint64_t compare_hash_extent(struct replica *r, const struct session *s, const struct buffer *load,
                             uint8_t *out_hashes)
{
    const size_t len = block_len(r);
    uint64_t damaged = 0;
    const bool is_intact =
        (is_all_zeros(load->data, load->len) && checksums_are_blank(r, load->offset, load->len)) ||
        checksums_is_intact(r, load);

    for (size_t i = 0; i < r->cfg.extent_blocks; i++) {
        const uint8_t *block = is_intact ? load->data + i * len : r->block;
        uint8_t *hash = out_hashes + i * BLOCK_HASH_LEN;

        if (!is_intact && checksums_read(r, load, load->offset + i * len, r->block, len) != 0)
            damaged |= UINT64_C(1) << i;
        /* A block of zeros, such as unused space, gets a hash of zeros without being hashed. */
        if (is_all_zeros(block, len))
            memset(hash, 0, BLOCK_HASH_LEN);
        else
            (void)crypto_shorthash_siphashx24(hash, block, len, s->salt); /* always 0 */
    }
    return damaged;
}

static bool is_to_compare(const struct replica *r, const struct session *s, uint64_t extent)
{
    return s != &r->session || has_bit(r->to_compare, extent);
}

/* Starts to compare the extents of `to_compare`, from `extent` on. */
void compare_begin(struct replica *r, struct session *s, uint64_t extent)
{
    struct comparison *c = &s->comparison;

    *c = (struct comparison){ .next = extent,
                              .end = extent_count(r),
                              .is_full = s->stage == STAGE_CAUGHT_UP };
    for (uint64_t i = extent; i < c->end; i++) {
        c->remaining += is_to_compare(r, s, i);
        c->used_left += is_to_compare(r, s, i) && thin_is_used(r, i);
    }
}

static void count_as_compared(const struct replica *r, struct comparison *c, uint64_t extent)
{
    c->remaining--;
    c->used_left -= !c->is_freeing && c->used_left > 0 && thin_is_used(r, extent);
}

/* The space that a thin image has never used takes no time, so it is left out. A first pass does not lower the figure,
 * because the managers take only a new minimum for progress. */
uint64_t compare_bytes_left(const struct replica *r, const struct session *s)
{
    const struct comparison *c = &s->comparison;

    return MIN(c->is_freeing ? c->end : c->remaining, MAX(c->used_left, 1u)) * extent_len(r);
}

/* Releases the comparison's buffers when the connection closes. */
void compare_abandon(struct replica *r, struct session *s)
{
    struct comparison *c = &s->comparison;

    for (size_t i = 0; i < c->count; i++)
        load_release(r, &c->window[i].load);
    load_release(r, &c->checksums_load);
    load_release(r, &c->unwritten_load);
}

/* Ends a full comparison once the extents that are under way are done. */
void compare_end_early(struct replica *r, struct session *s)
{
    load_release(r, &s->comparison.checksums_load);
    load_release(r, &s->comparison.unwritten_load);
    s->comparison.end = s->comparison.next;
    s->comparison.remaining = s->comparison.count;
    s->comparison.is_full = false;
}

static uint64_t first_unfinished(const struct comparison *c)
{
    return c->count > 0 ? c->window[0].extent : c->next;
}

/* Returns whether the mirror has the holder's data at `offset`, once it has applied what was sent. */
bool compare_is_equal(const struct replica *r, uint64_t offset)
{
    const struct comparison *c = &r->session.comparison;
    const uint64_t extent = offset / extent_len(r);

    if (c->is_freeing)
        return !has_bit(r->to_compare, extent) && !has_bit(r->recent, extent);
    return r->session.stage == STAGE_CAUGHT_UP || extent < first_unfinished(c) ||
           !has_bit(r->to_compare, extent);
}

static struct compared_extent *find_extent(struct comparison *c, uint64_t extent)
{
    for (size_t i = 0; i < c->count; i++)
        if (c->window[i].extent == extent)
            return &c->window[i];
    return NULL;
}

void compare_note_unrepaired(struct replica *r, uint64_t block)
{
    for (enum replica_link link = 0; link < LINK_COUNT; link++) {
        struct compared_extent *x =
            find_extent(&session_of(r, link)->comparison, block / extent_len(r));

        if (x != NULL)
            x->unrepaired |= UINT64_C(1) << block % extent_len(r) / block_len(r);
    }
}

/* --- One extent */

static bool load_extent(struct replica *r, struct compared_extent *x)
{
    return load_range(r, POOL_BACKGROUND, &x->load, x->extent * extent_len(r), extent_len(r));
}

static void end_extent(struct replica *r, struct compared_extent *x)
{
    x->state = EXTENT_IS_DONE;
    load_release(r, &x->load);
}

/* Starts to repair the next damaged block of extent `x`, or returns false if none is left.
 * `damaged` has a bit for each damaged block. Blocks whose repair has already failed are skipped.
 * After the repair, the extent is read again, because the damage may have been transient. */
static bool must_repair(struct replica *r, struct session *s, struct compared_extent *x,
                        uint64_t damaged)
{
    const uint64_t untried = damaged & ~x->unrepaired;

    if (untried == 0)
        return false;
    repair_begin(r, x->extent * extent_len(r) + (uint64_t)__builtin_ctzll(untried) * block_len(r));
    /* A spare waits for the repair as a read does, so it is filled even if the mirror stays away. */
    r->repair.has_reader = r->repair.has_reader || s != &r->session;
    load_release(r, &x->load);
    return true;
}

static void send_hashes(struct replica *r, struct session *s, struct compared_extent *x)
{
    uint8_t hashes[EXTENT_BLOCKS_MAX * BLOCK_HASH_LEN];
    const uint64_t damaged = compare_hash_extent(r, s, x->load, hashes);

    if (!session_is_open(s) || must_repair(r, s, x, damaged))
        return;
    session_send(
        r, s,
        (struct message){ .kind = MESSAGE_COMPARE,
                          .at = x->extent,
                          .value = s == &r->session && has_bit(r->checksums.unproven, x->extent) &&
                                   !has_bit(r->recent, x->extent),
                          .data = slice_of(hashes, r->cfg.extent_blocks * BLOCK_HASH_LEN) });
    x->state = EXTENT_AWAITS_ANSWER;
}

/* Sends only the undamaged sectors of a block. This is for a mirror of an older release, which
 * would serve a tombstone as data, and which may still have a good copy of the damaged sector. */
static void send_intact_sectors(struct replica *r, struct session *s, uint64_t offset,
                                uint64_t damaged)
{
    const size_t len = r->cfg.sector_len;

    for (size_t i = 0; i < r->cfg.block_sectors; i++)
        if ((damaged >> i & 1) == 0)
            holder_send_write(r, s, offset + i * len, slice_of(r->block + i * len, len));
}

static void send_differing_block(struct replica *r, struct session *s, struct compared_extent *x)
{
    const int index = __builtin_ctzll(x->differing);
    const uint64_t offset = x->extent * extent_len(r) + (uint64_t)index * block_len(r);
    const uint64_t damaged = checksums_read(r, x->load, offset, r->block, block_len(r));

    if (!session_is_open(s) || (damaged != 0 && must_repair(r, s, x, UINT64_C(1) << index)))
        return;
    if (damaged != 0 && previous_mirror_lacks_checksums(s->protocol))
        send_intact_sectors(r, s, offset, damaged);
    else if (is_thin(r) && is_all_zeros(r->block, block_len(r)))
        holder_send_hole(r, s, offset, slice_of(r->block, block_len(r)));
    else
        holder_send_write(r, s, offset, slice_of(r->block, block_len(r)));
    if (s->comparison.is_full) {
        x->sent |= UINT64_C(1) << index;
        r->scrub.mended += block_len(r);
        r->scrub.undecided += (x->undecided >> index & 1) * block_len(r);
    }
    x->differing &= x->differing - 1;
    if (x->differing != 0)
        return;
    end_extent(r, x);
    if (s->comparison.is_full) {
        x->sent_flush = holder_request_flush(r);
        x->state = EXTENT_NEEDS_HASHES;
    }
}

/* Corrects the statistics for blocks that were sent to the mirror but still differ. A comparison of
 * the whole volume counts a block as `mended` when it sends the block, and then compares the block
 * again. If the block still differs, it counts as `unmended` instead, and is not sent again. */
static void count_unmended(struct replica *r, const struct compared_extent *x, uint64_t differing)
{
    const uint64_t len = (uint64_t)__builtin_popcountll(differing & x->sent) * block_len(r);

    r->scrub.mended -= len;
    r->scrub.unmended += len;
}

static bool receive_differences(struct replica *r, struct session *s, const struct message *m)
{
    struct compared_extent *x = find_extent(&s->comparison, m->at);

    /* Reject an answer that was not expected, or that names a block beyond the extent. */
    if (x == NULL || x->state != EXTENT_AWAITS_ANSWER || m->value >> (r->cfg.extent_blocks - 1) > 1)
        return false;
    if (x->sent_flush != 0)
        count_unmended(r, x, m->value);
    if (x->sent_flush != 0 || m->value == 0) {
        end_extent(r, x);
        return true;
    }
    x->state = EXTENT_DIFFERS;
    x->differing = m->value;
    x->undecided = m->data.len == sizeof(x->undecided) ? be_get(m->data.ptr, m->data.len) : 0;
    return true;
}

/* --- The window */

static bool is_leisurely(const struct replica *r, const struct session *s)
{
    return s->comparison.is_full && !r->is_comparison_urgent;
}

static void skip_extents(struct replica *r, struct session *s, uint64_t count)
{
    struct comparison *c = &s->comparison;

    for (; count > 0; count--, c->next++)
        if (is_to_compare(r, s, c->next))
            count_as_compared(r, c, c->next);
}

bool compare_receive(struct replica *r, struct session *s, const struct message *m)
{
    struct comparison *c = &s->comparison;

    if (m->kind == MESSAGE_DIFFER)
        return receive_differences(r, s, m);
    if (m->kind != MESSAGE_BLANK || c->blank_run == 0 || m->at != c->next ||
        m->value > c->blank_run)
        return false;
    if (c->next < c->end) /* else it has ended early */
        skip_extents(r, s, m->value);
    if (m->value > 0 && is_leisurely(r, s))
        c->continue_at = r->now + EXTENT_PAUSE_NS;
    c->is_peer_written = m->value < c->blank_run && is_to_compare(r, s, c->next);
    c->blank_run = 0;
    return true;
}

/* Tries to compare the next extents without reading their data. If the holder's checksums show only
 * zeros there, the mirror just has to confirm the same from its own checksums. Returns false if the
 * next extent must be read and hashed instead. */
static bool ask_about_blanks(struct replica *r, struct session *s)
{
    struct comparison *c = &s->comparison;
    const uint64_t offset = c->next * extent_len(r);
    const uint64_t most = MIN(
        c->end - c->next, previous_mirror_lacks_holes(s->protocol) ? BLANK_RUN_MAX : UINT64_MAX);
    size_t len = thin_longest_run(r, c->next, most) * extent_len(r);

    if (c->is_peer_written || previous_mirror_lacks_checksums(s->protocol))
        return false;
    if (!load_checksums(r, POOL_BACKGROUND, &c->checksums_load, offset, extent_len(r)))
        return true;
    if (!checksums_are_blank(r, offset, extent_len(r))) {
        load_release(r, &c->unwritten_load); /* a write may have come meanwhile */
        return false;
    }
    if (c->is_full ? !load_unwritten(r, POOL_BACKGROUND, &c->unwritten_load, offset, &len)
                   : !load_checksums(r, POOL_BACKGROUND, &c->checksums_load, offset, len))
        return true;
    c->blank_run = checksums_blank_run(r, c->next, len / extent_len(r));
    if (c->blank_run > 0)
        session_send(
            r, s, (struct message){ .kind = MESSAGE_BLANK, .at = c->next, .value = c->blank_run });
    return c->blank_run > 0 || !c->is_full;
}

static void fill_window(struct replica *r, struct session *s)
{
    struct comparison *c = &s->comparison;
    const size_t width = is_leisurely(r, s) ? 1
                         : is_in_use(r)     ? COMPARE_WINDOW / 2
                                            : COMPARE_WINDOW;

    while (c->count < width && c->remaining > c->count && c->blank_run == 0) {
        if (r->now < c->continue_at) {
            replica_wake_at(r, c->continue_at);
            return;
        }
        while (!is_to_compare(r, s, c->next))
            c->next++;
        if (ask_about_blanks(r, s))
            return;
        if (c->is_freeing && !c->is_peer_written) {
            skip_extents(r, s, 1);
            replica_wake_at(r, r->now); /* the application's requests come in between */
            return;
        }
        c->window[c->count] = (struct compared_extent){ .extent = c->next++ };
        (void)load_extent(r, &c->window[c->count++]);
        c->is_peer_written = false;
        /* If the comparison is not urgent, pause after each extent to leave disk time to the
         * application. */
        if (is_leisurely(r, s))
            c->continue_at = r->now + EXTENT_PAUSE_NS;
    }
}

/* Advances each extent that is being compared. At most one is hashed per call, because hashing
 * delays the application's requests. */
static void advance_window(struct replica *r, struct session *s)
{
    struct comparison *c = &s->comparison;
    bool has_hashed = false;

    for (size_t i = 0; i < c->count && !r->repair.is_running; i++) {
        struct compared_extent *x = &c->window[i];

        while (x->state == EXTENT_DIFFERS && !r->repair.is_running && holder_can_send_to(r, s) &&
               load_extent(r, x))
            send_differing_block(r, s, x);
        if (!session_is_open(s) || x->state != EXTENT_NEEDS_HASHES || s->common < x->sent_flush ||
            !load_extent(r, x))
            continue;
        if (has_hashed)
            replica_wake_at(r, r->now);
        else
            send_hashes(r, s, x);
        has_hashed = true;
    }
    while (c->count > 0 && c->window[0].state == EXTENT_IS_DONE) {
        count_as_compared(r, c, c->window[0].extent);
        memmove(c->window, c->window + 1, --c->count * sizeof(*c->window));
    }
    if (c->is_full)
        r->scrub.next_extent = first_unfinished(c);
}

static void begin_second_pass(struct replica *r)
{
    for (size_t i = 0; i < bitmap_used(r); i++)
        r->to_compare[i] |= r->recent[i];
    compare_abandon(r, &r->session);
    compare_begin(r, &r->session, 0);
    replica_wake_at(r, r->now);
}

/* --- Full comparisons */

/* Returns whether to start a requested comparison of the whole disk image.
 *
 * The comparison is postponed while the mirror speaks protocol version 1. Such a mirror cannot send
 * sectors back for a repair. If the holder found a damaged sector, it would declare the sector
 * lost, although the mirror may have it intact. */
static bool is_full_comparison_due(const struct replica *r)
{
    return holder_has_whole_mirror(r) && !previous_mirror_lacks_checksums(r->session.protocol) &&
           r->comparison_due != 0 && r->comparison_due != r->comparison_done;
}

static void begin_full_comparison(struct replica *r)
{
    /* A comparison that a broken connection or a restart has interrupted continues where it was. */
    if (r->scrub.number != r->comparison_due) {
        r->scrub = (struct mirror_scrub){ .number = r->comparison_due };
        r->repair.repaired = 0;
        substitutes_remove_refused(r);
    }
    memset(r->to_compare, 0xff, bitmap_used(r));
    compare_begin(r, &r->session, r->scrub.next_extent);
    past_begin_check(r);
    replica_wake_at(r, r->now);
}

static void end_full_comparison(struct replica *r)
{
    r->comparison_done = r->scrub.number;
    r->mended = r->scrub.mended;
    r->undecided = r->scrub.undecided;
    r->unmended = r->scrub.unmended;
    r->session.comparison.is_full = false;
}

void compare_step(struct replica *r, struct session *s)
{
    struct comparison *c = &s->comparison;

    advance_window(r, s);
    if (c->remaining > 0) {
        if (!r->repair.is_running)
            fill_window(r, s);
    } else if (c->is_freeing) {
        begin_second_pass(r);
    } else if (s->stage == STAGE_CATCHING_UP && r->synced >= r->first_flush) {
        /* All differences have been sent. Once the mirror confirms the flush below, the managers
         * may promote it to holder. So from now on, every flush must wait for the mirror, even if
         * the mirror had earlier announced a shutdown (`has_mirror_left`). */
        s->stage = STAGE_CAUGHT_UP;
        if (s == &r->session) {
            r->has_mirror_left = false;
            memset(r->checksums.unproven, 0, bitmap_used(r));
        } else {
            r->spare.has_left = false;
        }
        /* Save a rewind point now on both nodes, so that the mirror can fetch the older points that
         * it has missed. Each point is stored as differences from the next newer one, so fetching
         * must start from a point that both nodes have. */
        if (past_is_exchanged(r, s))
            points_take_now(r);
        points_send_current(r, s);
        past_send_deploys(r, s);
        s->first_whole = holder_request_flush(r);
    } else if (c->is_full) {
        if (substitutes_are_checked(r) && past_end_check(r))
            end_full_comparison(r);
    } else if (s == &r->session && is_full_comparison_due(r)) {
        begin_full_comparison(r);
    }
}
