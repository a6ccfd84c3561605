/* Lets a holder fill a third copy, the spare, while its mirror stays in sync, and then gives the spare the
 * mirror's place. replica.c defines the other terms.
 *
 * The spare runs as any mirror does, and holder.c and compare.c treat its connection like the mirror's. But
 * the holder keeps no marks for it, so each connection to a spare compares all extents.
 *
 * Invariants:
 *   - A flush waits for a spare that may be in the in-sync list, by the rule for the mirror (holder.c).
 *   - A spare is in that list only for one connection. The holder dials again once the spare is off it.
 *   - While a spare is connected and has caught up, the holder's marks cover each extent in which the two
 *     may differ. Only then does it become the mirror without a comparison of all extents. */
#include "mirror/points/transfer.h"
#include "mirror/protocol/impl.h"

bool spare_may_count(const struct replica *r)
{
    const struct mirror_set *s = &r->cfg.state.set;

    return s->is_spare_in_sync || r->spare.offered_in == s->version;
}

bool spare_wants_to_dial(const struct replica *r)
{
    return r->is_serving && !r->cfg.state.went_back &&
           mirror_copy_is_made(&r->cfg.state.set.spare) && !r->spare.is_forgotten &&
           r->spare.session.stage == STAGE_ALONE && r->now >= r->spare.dial_at &&
           !spare_may_count(r);
}

/* Returns the newest flush that may succeed as far as the spare is concerned. */
uint64_t spare_limit_flushes(struct replica *r)
{
    const struct session *s = &r->spare.session;

    if (session_is_whole(s)) {
        r->spare.offered_in = r->cfg.state.set.version;
        return s->common;
    }
    if (s->stage == STAGE_CAUGHT_UP || (spare_may_count(r) && !r->spare.has_left))
        return 0;
    return UINT64_MAX;
}

static bool has_key(const struct mirror_copy *a, const struct mirror_copy *b)
{
    return memcmp(a->key, b->key, MIRROR_KEY_LEN) == 0;
}

static void exchange(struct replica *r)
{
    const struct session of_mirror = r->session;

    past_relay_cancel(r);
    if (r->cfg.points != NULL) {
        point_fetch_cancel(r->cfg.points);
        point_log_note_new_peer(r->cfg.points);
    }
    r->session = r->spare.session;
    /* If this copy was the mirror before, its last sweep says nothing about the writes since. */
    r->session.sweep_flush = 0;
    r->spare = (struct spare){ .session = of_mirror, .has_left = r->has_mirror_left };
    r->has_mirror_left = false;
    r->cfg.io->exchange_links(r->cfg.ctx);
    /* The answer to a repair's question would come from the spare now. */
    if (of_mirror.stage != STAGE_CAUGHT_UP || of_mirror.fetch != FETCH_NONE)
        replica_disconnect(r, LINK_SPARE);
    else
        compare_end_early(r, &r->spare.session);
}

/* Prepares the connections for the newer set `next`. Returns true if the spare has become the mirror on its
 * open connection, so that the marks hold for it. */
bool spare_follow_set(struct replica *r, const struct mirror_set *next)
{
    const struct mirror_set *now = &r->cfg.state.set;
    const bool exchanges = r->is_serving && r->spare.session.stage == STAGE_CAUGHT_UP &&
                           has_key(&next->mirror, &now->spare);

    if (exchanges)
        exchange(r);
    if (!has_key(&next->spare, exchanges ? &now->mirror : &now->spare)) {
        replica_disconnect(r, LINK_SPARE);
        r->spare = (struct spare){ 0 };
    }
    r->spare.is_forgotten = false;
    return exchanges;
}

static enum mirror_wish wish(const struct replica *r)
{
    if (!r->is_serving || !spare_may_count(r))
        return WISH_NONE;
    if (!session_is_whole(&r->spare.session))
        return WISH_DROP;
    return r->cfg.state.set.is_spare_in_sync ? WISH_NONE : WISH_ADD;
}

struct spare_status spare_status(const struct replica *r)
{
    const struct session *s = &r->spare.session;

    return (struct spare_status){ .is_supported = true,
                                  .wish = wish(r),
                                  .is_connected = session_is_open(s),
                                  .remaining = compare_bytes_left(r, s) };
}
