/* Damages sectors, puts disks back to snapshots, and shuts mirrors down. Each fault happens only while the
 * other copy has all the data, so the world's rules allow no loss. */
#include <string.h>

#include "chaos/sim/mirror/world.h"

/* The copies need a moment to learn each other's generation: to save it, to send it, and to save it again. */
#define WITNESS_NS (4 * NS_PER_S)

bool has_damage(const struct host *h, size_t at, size_t count)
{
    for (size_t i = at; i < at + count; i++)
        if (h->disk.damage[i] != DAMAGE_NONE)
            return true;
    return false;
}

static bool is_unhindered(const struct host *h)
{
    if (h == NULL || h->replica == NULL || h->links[LINK_PEER].connection == 0 || h->is_departing ||
        h->has_gone_back)
        return false;
    for (size_t i = 0; i < STALL_COUNT; i++)
        if (h->is_stalled[i])
            return false;
    return true;
}

/* Returns whether both copies run, are connected, and know that they are in sync. */
static bool is_calm(struct mirror_world *w)
{
    const struct mirror_set *s = &w->command.set;
    const struct host *holder = host_with(w, &s->holder), *mirror = host_with(w, &s->mirror);

    return s->is_in_sync && is_unhindered(holder) && is_unhindered(mirror) &&
           holder->epoch == s->epoch &&
           holder->links[LINK_PEER].connection == mirror->links[LINK_PEER].connection &&
           holder->disk.state.set.version == s->version && !mirror->disk.state.is_behind &&
           !mirror->disk.state.is_partial;
}

bool host_is_in_pair(const struct host *h)
{
    const struct mirror_set *s = &h->world->command.set;

    return h == host_with(h->world, &s->holder) || h == host_with(h->world, &s->mirror);
}

/* A snapshot may be restored once a later flush has succeeded, and the copies have had time to record it. */
void watch_calm(struct mirror_world *w)
{
    const bool calm = is_calm(w);

    for (struct host *h = w->hosts; h < w->hosts + HOSTS; h++) {
        if (!h->has_snapshot || !calm || world_is_current(w, &h->snapshot.files.image))
            h->calm_since = w->now;
        h->may_restore = h->may_restore || w->now - h->calm_since >= WITNESS_NS;
        if (h->has_gone_back && h->replica != NULL && !h->disk.state.is_behind &&
            h->disk.state.generation > h->snapshot.state.generation &&
            world_is_current(w, &h->disk.files.image))
            h->has_gone_back = false;
    }
}

void restore_snapshot(struct host *h)
{
    host_stop_replica(h, /*loses_power=*/false);
    h->disk = h->snapshot;
    h->cache = h->disk.files;
    if (h->world->options.interval_ms != 0)
        point_disk_lose_power(h);
    h->has_gone_back = true;
    h->has_snapshot = h->may_restore = false;
    h->world->restores++;
}

static bool is_any_damaged(const struct mirror_world *w)
{
    for (const struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
        if (has_damage(h, 0, SECTORS))
            return true;
    return false;
}

/* If the only current copy left then, a user would have to choose between the two. */
static bool has_any_gone_back(const struct mirror_world *w)
{
    for (const struct host *h = w->hosts; h < w->hosts + HOSTS; h++)
        if (h->has_gone_back)
            return true;
    return false;
}

/* Connected copies may still differ by a write that is on its way, or that a catch-up has yet to send. */
static bool is_on_both_disks(const struct host *h, size_t sector)
{
    const uint32_t write = host_image(h).sectors[sector];

    return h->disk.files.image.sectors[sector] == write &&
           h->cache.image.sectors[sector] == write &&
           host_image(h->links[LINK_PEER].peer).sectors[sector] == write &&
           h->links[LINK_PEER].peer->cache.image.sectors[sector] == write &&
           h->links[LINK_PEER].peer->disk.files.image.sectors[sector] == write;
}

/* A copy follows a step that lasts for five intervals, or for as long as its process had run. */
static void disturb_points(struct mirror_world *w, struct host *h)
{
    const struct mirror_options *o = &w->options;
    const mono_ns interval = o->interval_ms * NS_PER_MS;

    if (world_happens(h, o->mark, "is asked for a point")) {
        w->command.points.mark_at = world_wall_time(w) + (wall_ns)prng_below(&w->random, NS_PER_S);
        w->command.points.is_mark_minor = prng_chance(&w->random, 0.3);
    }
    if (w->now >
            MAX(h->started_at + NS_PER_S, h->clock_wrong_until) + 6 * interval + 4 * NS_PER_S &&
        world_happens(h, o->clock, "has a wrong clock")) {
        h->clock_error = ((int64_t)prng_below(&w->random, 7) - 3) * CLOCK_ERROR_UNIT;
        h->clock_wrong_until =
            w->now + prng_below(&w->random, o->long_steps != 0 ? 30 * NS_PER_S : 4 * interval);
    }
}

/* A sector is too short here for the marker of a rewind, so the log is told directly. Whatever is written next stands for the
 * rewind's writes, and the other copy is one that has missed the marker. */
static void forgo_points(struct host *h)
{
    const struct point_list *all = point_log_points(h->log);
    const struct point *target =
        all->count == 0
            ? NULL
            : points_find(all, all->items[prng_below(&h->world->random, all->count)].since);

    if (target == NULL || point_log_current(h->log) != NULL)
        return;
    retention_note_forgoing(h, target);
    IGNORE(point_log_forgo_after(h->log, target->since)); /* the next step has the error */
}

static void take_points_away(struct mirror_world *w, struct host *h)
{
    const struct mirror_options *o = &w->options;

    if (h->is_disk_low && world_happens(h, 100, "has no low disk any more"))
        h->is_disk_low = false;
    if (h->log == NULL || o->low + o->forgo == 0 ||
        (o->has_room != 0 && !(is_calm(w) && retention_allows_loss(h))))
        return;
    if (world_happens(h, o->low, "has a low disk")) {
        h->is_disk_low = true;
        w->low_disks++;
    } else if (world_happens(h, o->forgo, "is rewound without an undo")) {
        forgo_points(h);
    }
}

void add_disk_faults(struct mirror_world *w, struct host *h)
{
    const struct mirror_options *o = &w->options;
    const size_t sector = prng_below(&w->random, SECTORS);

    if (h->replica != NULL && !h->is_departing && !has_any_gone_back(w) &&
        world_happens(h, o->depart, "begins to shut down")) {
        h->is_departing = true;
        w->departures++;
        replica_depart(h->replica);
    }
    if (h->is_disk_full ? world_happens(h, 500, "has room again")
                        : world_happens(h, o->full, "has a full disk"))
        h->is_disk_full = !h->is_disk_full;
    if (host_is_thin(h) &&
        (h->is_cramped ? world_happens(h, 30, "has space for its image again")
                       : world_happens(h, o->cramp, "has no space for its image")))
        h->is_cramped = !h->is_cramped;
    if (o->interval_ms != 0)
        disturb_points(w, h);
    take_points_away(w, h);
    if (!is_calm(w) || h->links[LINK_PEER].connection == 0 || is_any_damaged(w) ||
        !host_is_in_pair(h))
        return;
    /* After a crash, a damaged sector has no checksum that could expose it, or confirm the mirror's, until it is summed. */
    if (is_on_both_disks(h, sector) && host_has_summed(h, sector) &&
        world_happens(h, 20 * o->damage, "has a damaged sector")) {
        h->disk.damage[sector] = prng_chance(&w->random, 0.5) ? DAMAGE_ROT : DAMAGE_UNREADABLE;
        w->damages++;
    } else if (!h->has_snapshot && world_happens(h, 100 * o->snapshot, "gets a snapshot")) {
        h->snapshot = h->disk;
        h->has_snapshot = true;
    } else if (h->may_restore && world_happens(h, o->snapshot, "goes back to its snapshot")) {
        restore_snapshot(h);
    }
}
