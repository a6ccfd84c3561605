/* Runs one of the two copies of a mirrored volume: gives it the role that the managers have
 * assigned, and manages its connection to the other copy. holder.c and mirror.c implement the two
 * roles.
 *
 * Terms:
 *   - A replica is one copy: a block image with its saved state and its marks. The holder is the
 *     replica that serves reads and writes. The mirror receives the holder's writes.
 *   - The set (struct mirror_set) is the managers' record of which replica has which role, and of
 *     whether the mirror is in the in-sync set, that is, has every acknowledged write. Only a
 *     mirror in the in-sync set is promoted automatically.
 *   - The set's version grows with every change. Its epoch grows whenever a holder begins to serve:
 *     after a failover, and after a restart of the holder.
 *   - A wish is a change of the set that the holder asks the managers for.
 *   - An extent is a fixed range of the image. Its mark is a bit on disk that says that the two
 *     images may differ in that extent.
 *
 * Invariants:
 *   - A replica saves a set before it acts on the set, so a crash cannot take it back to an earlier
 *     role.
 *   - A holder serves only an epoch that began while its process was running. After a crash it may
 *     have lost writes that the mirror has, so it needs a new epoch.
 *   - A connection belongs to one epoch. So once the mirror is promoted, the former holder can get
 *     no flush confirmed, and can acknowledge no further writes.
 *   - Each extent in which the two images may differ, also after a loss of power, is marked on the
 *     disk of at least one replica. A new image is all zeros apart from its marked extents.
 *   - After a disk error the replica does nothing more. A failed sync is never retried: the kernel
 *     may have dropped the unwritten pages, and would report success the second time. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include <sodium.h>

#include "base/byte_order.h"
#include "node/worker/mirror/protocol/impl.h"

FIELDS_DEFINE(replica_state, REPLICA_STATE_FIELDS);

int replica_new(const struct replica_config *cfg, struct replica **out)
{
    struct replica *r = calloc(1, sizeof(*r) + cfg->block_len + 2 * cfg->marks_len);

    if (r == NULL)
        return -ENOMEM;
    r->cfg = *cfg;
    r->block = (uint8_t *)(r + 1);
    r->recent = r->block + cfg->block_len;
    r->to_compare = r->recent + cfg->marks_len;
    *out = r;
    return 0;
}

void replica_free(struct replica *r)
{
    free(r);
}

/* --- The disk */

void replica_stop_serving(struct replica *r)
{
    replica_disconnect(r);
    if (r->is_serving)
        r->cfg.io->detach(r->cfg.ctx);
    r->is_serving = false;
}

static int mark_all(struct replica *r)
{
    memset(r->cfg.marks, 0xff, marks_used(r));
    return r->cfg.io->save_marks(r->cfg.ctx, 0, slice_of(r->cfg.marks, marks_used(r)));
}

/* Takes the result of a disk operation, and returns whether the disk is still usable. The first
 * error stops the replica for good. */
bool replica_check(struct replica *r, int err)
{
    if (err < 0 && r->disk_error == 0) {
        r->disk_error = err;
        replica_stop_serving(r);
        (void)mark_all(r); /* only a precaution: unflushed extents are marked already */
    }
    return r->disk_error == 0;
}

bool replica_save_state(struct replica *r, struct replica_state state)
{
    if (!replica_check(r, r->cfg.io->save_state(r->cfg.ctx, &state)))
        return false;
    r->cfg.state = state;
    return true;
}

bool replica_save_marks(struct replica *r, size_t offset, size_t len)
{
    return replica_check(
        r, r->cfg.io->save_marks(r->cfg.ctx, offset, slice_of(r->cfg.marks + offset, len)));
}

bool replica_covers(const struct replica *r, uint64_t offset, size_t len)
{
    return len > 0 && len <= r->cfg.state.set.size && offset <= r->cfg.state.set.size - len;
}

/* Writes the hash of each block of the extent to `out`. Returns false after a disk error. The
 * hashes are keyed with the connection's secret salt, so an application cannot craft two different
 * blocks with the same hash. */
bool replica_hash_extent(struct replica *r, uint64_t extent, uint8_t *out)
{
    const size_t len = r->cfg.block_len;

    for (size_t i = 0; i < r->cfg.extent_blocks; i++, out += BLOCK_HASH_LEN) {
        if (!replica_check(
                r, r->cfg.io->read(r->cfg.ctx, extent * extent_len(r) + i * len, r->block, len)))
            return false;
        /* A block of zeros, such as unused space, gets a hash of zeros without being hashed. */
        if (r->block[0] == 0 && memcmp(r->block, r->block + 1, len - 1) == 0)
            memset(out, 0, BLOCK_HASH_LEN);
        else
            (void)crypto_shorthash_siphashx24(out, r->block, len, r->session.salt); /* always 0 */
    }
    return true;
}

void replica_synced(struct replica *r, int err)
{
    r->is_syncing = false;
    if (replica_check(r, err))
        r->synced = r->syncing;
}

/* --- Roles */

static bool is_own(const struct replica *r, const struct mirror_copy *c)
{
    return memcmp(c->key, r->cfg.key, MIRROR_KEY_LEN) == 0;
}

static const struct mirror_copy *peer_in(const struct replica *r, const struct mirror_set *s)
{
    return is_own(r, &s->holder) ? &s->mirror : &s->holder;
}

const struct mirror_copy *replica_peer(const struct replica *r)
{
    return peer_in(r, &r->cfg.state.set);
}

void replica_command(struct replica *r, const struct mirror_command *command)
{
    const struct mirror_set *s = &command->set;
    bool holds = is_own(r, &s->holder), is_new_epoch = s->epoch != r->cfg.state.set.epoch;

    r->comparison_due = command->comparison;
    /* Ignore a set that is not newer, since a delayed command must not undo a failover. Also ignore
     * a set that does not name this replica, or whose size exceeds what the marks can cover. */
    if (r->disk_error < 0 || s->version <= r->cfg.state.set.version ||
        !(holds || is_own(r, &s->mirror)) || s->size > 8 * r->cfg.marks_len * extent_len(r))
        return;
    /* Stop before the new set is saved, so that no flush of the old epoch succeeds afterwards. */
    if (is_new_epoch)
        replica_stop_serving(r);
    if (memcmp(replica_peer(r)->key, peer_in(r, s)->key, MIRROR_KEY_LEN) != 0) {
        replica_disconnect(r);
        /* The marks record differences from the previous peer, and say nothing about the new peer,
         * so every extent must be compared. If the previous peer was never created, no mark has
         * been cleared on its account, and the marks already cover all data. */
        if (mirror_copy_is_made(replica_peer(r)) && !replica_check(r, mark_all(r)))
            return;
    }
    /* A holder's image is the reference for both copies, so it never counts as partial. */
    if (replica_save_state(r, (struct replica_state){ *s, r->cfg.state.is_partial && !holds }) &&
        holds && is_new_epoch)
        holder_begin(r);
}

static enum mirror_wish wish(const struct replica *r)
{
    if (r->is_serving)
        return holder_wish(r);
    if (!is_own(r, &r->cfg.state.set.holder))
        return WISH_NONE;
    /* The set names this replica as the holder, but it does not serve. With a failed disk it asks
     * for a failover. Otherwise it has restarted or was refused by its peer, and needs a new
     * epoch. */
    return r->disk_error < 0 ? WISH_RESIGN : WISH_RESTART;
}

struct mirror_status replica_status(const struct replica *r)
{
    struct mirror_status s = { .set = r->cfg.state.set,
                               .wish = wish(r),
                               .is_serving = r->is_serving,
                               .is_connected = r->session.stage >= STAGE_CATCHING_UP,
                               .is_partial = r->cfg.state.is_partial,
                               .disk_error = r->disk_error,
                               .remaining = r->session.remaining * extent_len(r),
                               .comparison = r->comparison_done,
                               .mended = r->mended };

    memcpy(s.key, r->cfg.key, sizeof(s.key));
    return s;
}

/* --- The connection */

static void put_head(uint8_t out[REPLICA_HEAD_LEN], const struct message *m)
{
    (void)be_put(be_put(be_put(out, m->kind, 1), m->at, 8), m->value, 8);
}

void replica_send(struct replica *r, struct message m)
{
    uint8_t head[REPLICA_HEAD_LEN];

    put_head(head, &m);
    r->cfg.io->send(r->cfg.ctx, head, m.data);
}

void replica_disconnect(struct replica *r)
{
    r->cfg.io->disconnect(r->cfg.ctx);
    r->session = (struct session){ .stage = STAGE_ALONE };
}

bool replica_wants_to_dial(const struct replica *r)
{
    return r->is_serving && r->session.stage == STAGE_ALONE && mirror_copy_is_made(replica_peer(r));
}

static void begin_session(struct replica *r, const uint8_t salt[REPLICA_SALT_LEN])
{
    r->session = (struct session){ .stage = STAGE_GREETED, .was_heard = true };
    memcpy(r->session.salt, salt, REPLICA_SALT_LEN);
}

void replica_greet(struct replica *r, const uint8_t salt[REPLICA_SALT_LEN],
                   uint8_t out_hello[REPLICA_HELLO_LEN])
{
    begin_session(r, salt);
    memset(r->to_compare, 0, marks_used(r));
    memcpy(be_put(out_hello, r->cfg.state.set.epoch, 8), salt, REPLICA_SALT_LEN);
}

bool replica_accept(struct replica *r, const uint8_t hello[REPLICA_HELLO_LEN],
                    uint8_t out_refusal[REPLICA_HEAD_LEN])
{
    const struct mirror_set *s = &r->cfg.state.set;

    put_head(out_refusal, &(struct message){ .kind = MESSAGE_REFUSED, .at = s->epoch });
    /* This check fences a former holder: its epoch is older, so it gets no connection. The refusal
     * carries this replica's epoch, which tells the former holder to stop serving. */
    if (r->disk_error < 0 || be_get(hello, 8) != s->epoch || !is_own(r, &s->mirror))
        return false;
    replica_disconnect(r);
    begin_session(r, hello + 8);
    return true;
}

void replica_receive(struct replica *r, struct slice message)
{
    struct message m;

    if (r->session.stage == STAGE_ALONE || message.len < REPLICA_HEAD_LEN) {
        replica_disconnect(r);
        return;
    }
    m = (struct message){ message.ptr[0], be_get(message.ptr + 1, 8), be_get(message.ptr + 9, 8),
                          slice_of(message.ptr + REPLICA_HEAD_LEN,
                                   message.len - REPLICA_HEAD_LEN) };
    r->session.was_heard = true;
    if (m.kind != MESSAGE_PING && !(r->is_serving ? holder_receive(r, &m) : mirror_receive(r, &m)))
        replica_disconnect(r);
}

void replica_step(struct replica *r, mono_ns now)
{
    struct session *s = &r->session;

    r->now = now;
    if (s->was_heard)
        s->heard_at = now;
    s->was_heard = false;
    /* A connection that has caught up or is catching up carries a ping at every tick, so silence
     * means that the peer or the network has failed. */
    if (s->stage != STAGE_ALONE && now - s->heard_at >= SILENCE_NS)
        replica_disconnect(r);
    if (r->is_serving)
        holder_step(r);
    else if (s->stage != STAGE_ALONE)
        mirror_step(r);
    if (s->stage >= STAGE_CATCHING_UP && now >= s->ping_at && r->cfg.io->can_send(r->cfg.ctx)) {
        replica_send(r, (struct message){ .kind = MESSAGE_PING });
        s->ping_at = now + REPLICA_TICK_NS;
    }
}
