/* Checks that the points that the manual promises are offered, unless a copy has lacked room for them.
 *
 * A point is promised once two copies have had it. After the faults, each copy must go back as far as the oldest such point,
 * and must have those of the last five deploys, whichever machines were replaced meanwhile. */
#include "chaos/sim/mirror/world.h"
#include "mirror/points/impl.h"

#define LAST_DEPLOYS 5
/* A copy whose disk runs low more often counts as one without room. */
#define LOW_DISKS_MAX 2

static struct seen_point *entry_of(struct mirror_world *w, const struct point *p)
{
    const wall_ns since = points_true_time(p->since);
    struct seen_point *s = w->seen;

    while (s < w->seen + w->seen_count && s->since != since)
        s++;
    if (s == w->seen + SEEN_MAX) {
        w->has_lacked_room = true;
        return NULL;
    }
    w->seen_count += s == w->seen + w->seen_count;
    s->since = since;
    return s;
}

void retention_note(struct host *h, const struct point *p)
{
    const unsigned bit = 1u << (h - h->world->hosts);
    struct seen_point *s = entry_of(h->world, p);

    if (s == NULL)
        return;
    s->hosts |= bit;
    s->marking_hosts |= p->is_marked && p->purpose == POINT_FOR_DEPLOY ? bit : 0;
}

/* A copy learns of the room with its next command. */
static bool is_short_of_room(const struct host *h)
{
    return h->is_disk_low || (h->log != NULL && h->log->shortage.is_disk_low);
}

static bool has_all(const struct host *h)
{
    return h->replica != NULL && !is_short_of_room(h) &&
           !replica_status(h->replica).points.lacks_past;
}

/* One copy may lose points while the other says that it has them. */
bool retention_allows_loss(struct host *h)
{
    return h->world->low_disks < LOW_DISKS_MAX && h->links[LINK_PEER].connection != 0 &&
           has_all(h->links[LINK_PEER].peer);
}

/* The earlier points stay promised. A later one is discarded even if no check has seen it yet. */
void retention_note_forgoing(struct host *h, const struct point *target)
{
    const struct point_list *all = point_log_points(h->log);
    struct mirror_world *w = h->world;

    for (const struct point *p = target; p < all->items + all->count; p++)
        (void)entry_of(w, p);
    for (struct seen_point *s = w->seen; s < w->seen + w->seen_count; s++)
        s->is_forgone = s->is_forgone || s->since > points_true_time(target->since);
}

static bool serves_without_fetching(const struct host *holder)
{
    struct mirror_status s;

    if (holder->replica == NULL)
        return false;
    s = replica_status(holder->replica);
    return s.is_serving && s.set.epoch == holder->world->command.set.epoch && !s.points.lacks_past;
}

/* The managers keep a mirror until its holder has fetched what it lacks. */
bool retention_allows_replacement(struct mirror_world *w)
{
    const struct host *holder = host_with(w, &w->command.set.holder);

    return w->options.has_room == 0 || (serves_without_fetching(holder) && has_all(holder));
}

/* The managers keep a mirror until its spare has the points. The holder may have no room for them. */
bool retention_allows_exchange(struct host *spare)
{
    struct mirror_world *w = spare->world;

    return w->options.has_room == 0 ||
           (serves_without_fetching(host_with(w, &w->command.set.holder)) && has_all(spare));
}

static bool is_among_last_deploys(const struct mirror_world *w, const struct seen_point *s)
{
    size_t later = 0;

    for (size_t i = 0; i < w->seen_count; i++)
        later += w->seen[i].marking_hosts != 0 && w->seen[i].since > s->since;
    return later < LAST_DEPLOYS;
}

void retention_check(struct host *h)
{
    struct mirror_world *w = h->world;
    struct point items[2 * POINTS_MAX];
    const size_t count = points_offered(h, items);
    wall_ns oldest = INT64_MAX;

    for (size_t i = 0; i < count; i++)
        if (items[i].is_confirmed)
            oldest = MIN(oldest, points_true_time(items[i].since));
    if (w->options.has_room == 0 || w->has_lacked_room)
        return;
    for (const struct seen_point *s = w->seen; s < w->seen + w->seen_count; s++) {
        bool is_offered = false;

        if (__builtin_popcount(s->hosts) < 2 || s->is_forgone)
            continue;
        world_demand(w, oldest <= s->since, "a copy does not go back as far as promised");
        if (__builtin_popcount(s->marking_hosts) < 2 || !is_among_last_deploys(w, s))
            continue;
        for (size_t i = 0; i < count; i++)
            is_offered = is_offered ||
                         (items[i].is_confirmed && points_true_time(items[i].since) == s->since);
        world_demand(w, is_offered, "a copy lacks the point before one of the last deploys");
        w->promises_kept++;
    }
}
