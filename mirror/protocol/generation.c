/* Notices a copy that has gone back in time, such as a disk that was put back to a snapshot.
 * replica.c defines the other terms.
 *
 * Terms:
 *   - A replica's generation is a number on its disk. The replica raises it within a second after its
 *     image has changed on disk. Its upper half is the version of the in-sync list at that time.
 *   - The shared generation is the last generation that a replica had while it was connected. The
 *     replica announces that number in each ping, and its peer records the highest one.
 *   - A replica has gone back if its peer has heard a higher shared generation than it has now.
 *   - An inquiry is a connection that a restarted holder dials only to learn what its peer has heard.
 *
 * The managers also record the generations, less often. They notice a copy that has gone back while
 * its peer is unreachable: see mirror_view_has_gone_back().
 *
 * Invariants:
 *   - A generation is on disk before it is announced, so a crash is never taken for going back.
 *   - The shared generation does not change while the replicas are apart. So a replica that has gone
 *     back cannot hide that by running alone for a while.
 *   - A holder that has gone back sends no block. A mirror that has gone back is compared in full,
 *     and refuses to serve until that is done. */
#include "base/previous/mirror_protocols.h"
#include "mirror/protocol/impl.h"

#define SAVE_EVERY_NS NS_PER_S
/* The shortest interval at which this node reports its generation (the change counter of its data)
 * to the managers. Each report costs a Raft log entry. */
#define REPORT_EVERY_NS (30 * NS_PER_S)
#define INQUIRY_NS      (3 * NS_PER_S)

void generation_init(struct replica *r)
{
    r->generations.heard = r->cfg.state.peer_generation;
    r->generations.reported = r->cfg.state.generation;
}

/* Returns whether the image is known to be the volume's present data. */
static bool is_current(const struct replica *r)
{
    return r->is_serving || r->session.stage == STAGE_CAUGHT_UP;
}

/* Returns the state to save: `next`, plus the values that have changed in memory since the last
 * save. Also raises the generation (change counter) if the local data has changed and is known to
 * be up to date. */
static struct replica_state with_changes(struct replica *r, struct replica_state next)
{
    struct generations *g = &r->generations;

    /* An image that is not current keeps its generation, or it would look newer than it is. */
    if (g->has_changed && is_current(r)) {
        next.generation = MAX(MAX(next.generation, g->least), next.set.version << 32) + 1;
        g->has_changed = false;
    }
    if (is_current(r) && is_connected(r))
        next.shared_generation = next.generation;
    next.peer_generation = g->heard;
    next.losses = r->losses;
    next.scrub = r->scrub;
    g->save_at = r->now + SAVE_EVERY_NS;
    return next;
}

/* Saves `next` synchronously, together with the changes that with_changes() adds. Returns false
 * once the disk has failed. */
bool generation_save(struct replica *r, struct replica_state next)
{
    generation_outdate_save(r);
    next = with_changes(r, next);
    return replica_save_state(r, &next);
}

static void begin_save(struct replica *r)
{
    struct generations *g = &r->generations;

    g->saving = with_changes(r, r->cfg.state);
    g->is_save_outdated = false;
    g->save.request = (struct disk_request){ .verb = VERB_SAVE_STATE, .state = &g->saving };
    queue_submit(r, &g->save);
}

/* Call this before saving the replica's state synchronously. A background save may still be
 * running, and its completion would overwrite `cfg.state` with an older state. This function makes
 * the replica discard that older state.
 *
 * If the discarded state had a new generation (change counter), this function sets `has_changed`,
 * so that a later save raises the generation again. */
void generation_outdate_save(struct replica *r)
{
    struct generations *g = &r->generations;

    if (!g->save.is_running || g->is_save_outdated)
        return;
    g->is_save_outdated = true;
    g->has_changed = g->has_changed || g->saving.generation != r->cfg.state.generation;
}

void generation_saved(struct replica *r, int err)
{
    if (replica_check(r, err) && !r->generations.is_save_outdated)
        r->cfg.state = r->generations.saving;
}

static bool has_unsaved_changes(const struct replica *r)
{
    const struct replica_state *saved = &r->cfg.state;
    const bool has_unshared = is_connected(r) && saved->shared_generation != saved->generation;

    return (is_current(r) && (r->generations.has_changed || has_unshared)) ||
           r->generations.heard != saved->peer_generation ||
           !fields_equal(&mirror_losses_type, &r->losses, &saved->losses) ||
           !fields_equal(&mirror_scrub_type, &r->scrub, &saved->scrub);
}

/* --- Serving */

/* Restarts the check of whether the local disk was rolled back, for example to a snapshot. Call
 * this when the managers change their record of the volume's holder and mirror. `next` is the state
 * that the caller is about to save. */
void generation_change_set(struct replica *r, struct replica_state *next, bool has_new_peer)
{
    struct generations *g = &r->generations;

    /* Ask the peer again whether the local disk was rolled back. The previous answer may be out of
     * date, or may have come from a different peer. */
    g->has_inquired = false;
    g->inquiry_ends_at = 0;
    g->has_refused_holder = false;
    if (!has_new_peer)
        return;
    /* Forget what the old peer has reported, and clear the flags that mark the local data as
     * outdated. A holder that is behind gets here only after a user has chosen to keep its data;
     * see replica_command(). From then on, that data counts as current. */
    next->peer_generation = g->heard = 0;
    next->is_behind = next->went_back = false;
}

/* Returns whether this node may start to serve the volume. `s` is the managers' decision that names
 * this node as the holder for a new term (epoch). Call this before storing `s` in
 * `r->cfg.state`. */
bool generation_may_serve(const struct replica *r, const struct mirror_set *s)
{
    const struct generations *g = &r->generations;
    /* A higher epoch in `s` than on disk does not prove that `s` is current, because the disk may
     * have been restored from an old snapshot. So a restarted holder first asks its peer whether
     * the disk was rolled back, and then asks the managers for a new epoch. `is_granted` is true if
     * `s` answers that request. */
    const bool is_granted = g->wished_restart_in != 0 && s->version == g->wished_restart_in + 1;
    const bool is_first_epoch = r->cfg.state.set.epoch == 0 && s->epoch == 1;

    return g->is_trusted || is_granted || is_first_epoch;
}

static bool is_idle_holder(const struct replica *r)
{
    return replica_is_holder(r) && !r->is_serving && r->disk_error == 0 &&
           !r->cfg.state.is_behind && !r->cfg.state.went_back;
}

bool generation_must_inquire(const struct replica *r)
{
    return is_idle_holder(r) && !r->generations.is_trusted && !r->generations.has_inquired &&
           mirror_copy_is_made(replica_peer(r, LINK_PEER));
}

/* --- When the replicas meet */

/* Returns false if the holder's own disk was rolled back to an older state. Runs on the holder.
 * `heard_by_peer` is the highest generation (change counter) that the holder has announced to the
 * mirror. Each value is saved before it is announced, so a lower value on disk proves a
 * rollback. */
bool generation_check_own(struct replica *r, uint64_t heard_by_peer)
{
    struct replica_state next = r->cfg.state;

    r->generations.has_inquired = true;
    if (heard_by_peer <= next.shared_generation)
        return true;
    next.went_back = true;
    r->generations.least = heard_by_peer;
    /* Stop serving only if the mirror may be in sync. A holder that has served alone has
     * acknowledged writes that the mirror lacks, which a failover would lose. Such a holder
     * continues, and the managers set the mirror's copy aside. */
    if (holder_may_count_mirror(r))
        replica_stop_serving(r);
    (void)replica_save_state(r, &next);
    return false;
}

/* Runs on the holder, and schedules a comparison of all data if the mirror's disk was rolled back.
 * `shared` is the generation (change counter) that the mirror has just announced. If the mirror
 * announced a higher one earlier, its disk was rolled back. Returns false once the holder's disk
 * has failed. */
bool generation_check_mirror(struct replica *r, uint64_t shared)
{
    struct generations *g = &r->generations;

    if (shared >= g->heard)
        return true;
    /* The mirror was rolled back, so it may also differ in extents that are not marked for
     * comparison. Compare all extents. */
    if (!replica_mark_all(r))
        return false;
    /* A mirror of a release without generations will never announce one. Forget the last
     * generation heard, or every connection would cause a full comparison. */
    if (previous_mirror_lacks_generations(r->session.protocol))
        g->heard = 0;
    else
        replica_send(r, (struct message){ .kind = MESSAGE_BEHIND, .at = g->heard });
    return true;
}

/* Returns whether the mirror accepts a holder with this protocol version. It refuses a holder that
 * speaks version 1 after having spoken a later version. That holder's disk may have been rolled
 * back to before an upgrade, and its old data would overwrite the mirror's. The holder may also
 * just have been downgraded, but version 1 gives the mirror no way to tell the two cases apart. */
bool generation_accepts_holder(struct replica *r, unsigned protocol)
{
    r->generations.has_refused_holder =
        previous_mirror_lacks_generations(protocol) && r->generations.heard != 0;
    return !r->generations.has_refused_holder;
}

/* --- Steps */

static void inquire(struct replica *r)
{
    struct generations *g = &r->generations;

    if (g->inquiry_ends_at == 0)
        g->inquiry_ends_at = r->now + INQUIRY_NS;
    /* Stop waiting for the peer's answer after a time limit, because a peer that is lost for good
     * must not keep the volume down. */
    if (r->now >= g->inquiry_ends_at)
        g->has_inquired = true;
}

void generation_step(struct replica *r)
{
    struct generations *g = &r->generations;

    if (generation_must_inquire(r))
        inquire(r);
    if (r->disk_error == 0 && r->now >= g->save_at && !g->save.is_running && has_unsaved_changes(r))
        begin_save(r);
    if (g->reported != r->cfg.state.generation && r->now >= g->report_at) {
        g->reported = r->cfg.state.generation;
        g->report_at = r->now + REPORT_EVERY_NS;
    }
}
