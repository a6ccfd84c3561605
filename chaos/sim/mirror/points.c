/* Checks that each point that a copy offers reads back as the volume was. The check reads the files as
 * another process would, and knows nothing of the undo log's memory. */
#include <inttypes.h>
#include <string.h>

#include "chaos/sim/mirror/world.h"

#define FIRST_TIME (10 * CLOCK_ERROR_UNIT)

wall_ns world_wall_time(const struct mirror_world *w)
{
    return FIRST_TIME + (wall_ns)w->now;
}

/* A wrong clock is off by whole units. */
wall_ns points_true_time(wall_ns name)
{
    return FIRST_TIME + name % CLOCK_ERROR_UNIT;
}

void points_note_state(struct host *h)
{
    struct mirror_world *w = h->world;

    if (w->options.interval_ms == 0 || w->state_count == ARRAY_LEN(w->states))
        return;
    w->states[w->state_count] =
        (struct past_state){ h->view, h->state == NULL ? h->began_at : world_wall_time(w),
                             INT64_MAX };
    if (h->state != NULL)
        h->state->until = world_wall_time(w);
    h->state = &w->states[w->state_count++];
}

/* A sector that was damaged when it was overwritten is lost to the points, and must read as an error. */
static bool matches(const struct mirror_world *w, const struct image *found,
                    const struct image *expected)
{
    for (size_t i = 0; i < SECTORS; i++)
        if (found->sectors[i] != expected->sectors[i] &&
            (w->damages == 0 ||
             !replica_is_tombstone(i * SECTOR_LEN, slice_of(&found->sectors[i], SECTOR_LEN))))
            return false;
    return true;
}

/* Around a failover two holders may have had the volume mounted, and either one's state counts. */
static bool had_state(const struct mirror_world *w, const struct image *image, wall_ns time)
{
    if (w->options.long_steps != 0)
        time = points_true_time(time);
    for (size_t i = w->state_count; i-- > 0;)
        if (w->states[i].from <= time && time <= w->states[i].until &&
            matches(w, image, &w->states[i].image))
            return true;
    return false;
}

static int read_point(struct host *h, const struct point_store *store, const struct point *p,
                      struct image *out)
{
    uint8_t buffer[POINT_RECORD_HEAD_LEN + POINT_RECORD_SECTORS * SECTOR_LEN];
    struct point_reader reader = { .store = *store, .buffer = buffer };
    bool has_record[SECTORS] = { false };
    struct point_record r;
    int rc = point_reader_start(&reader, p->number);

    *out = h->cache.image;
    while (rc >= 0 && (rc = point_reader_next(&reader, &r)) > 0) {
        for (size_t i = 0; i < r.count; i++) {
            if (!has_record[r.sector + i])
                memcpy(&out->sectors[r.sector + i],
                       r.data == NULL ? (uint8_t[SECTOR_LEN]){ 0 } : r.data + i * SECTOR_LEN,
                       SECTOR_LEN);
            has_record[r.sector + i] = true;
        }
    }
    return rc;
}

size_t points_offered(struct host *h, struct point items[2 * POINTS_MAX])
{
    struct point_list all = { .items = items, .cap = 2 * POINTS_MAX };

    world_demand(h->world,
                 points_list(&(struct point_store){ &point_disk_io, h, SECTOR_LEN }, &all) == 0,
                 "the points cannot be listed");
    return all.count;
}

void points_check(struct host *h)
{
    struct mirror_world *w = h->world;
    struct point items[2 * POINTS_MAX];
    const size_t count = h->log == NULL || w->is_drilling ? 0 : points_offered(h, items);
    struct image image;

    for (const struct point *p = items; p < items + count && w->violation == NULL; p++) {
        if (!p->is_confirmed)
            continue;
        w->points_read++;
        retention_note(h, p);
        sim_trace_line(&w->trace, w->now,
                       "host %td reads point %" PRIu64 " of epoch %" PRIu64 ", from %" PRId64
                       " to %" PRId64,
                       h - w->hosts, p->number, p->epoch, p->since - FIRST_TIME,
                       MAX(p->until - FIRST_TIME, 0));
        world_demand(
            w,
            read_point(h, &(struct point_store){ &point_disk_io, h, SECTOR_LEN }, p, &image) == 0,
            "a listed point cannot be read");
        world_demand(w, had_state(w, &image, p->since),
                     "a point differs from the volume at its first time");
        world_demand(w, p->until == 0 || had_state(w, &image, p->until),
                     "a point differs from the volume at its last time");
    }
}

/* The present state of an idle volume must be a point of both copies, or a failover would lose it. */
void points_check_settled(struct host *holder, struct host *mirror)
{
    const struct point *own, *other;

    if (holder->log == NULL)
        return;
    points_check(holder);
    points_check(mirror);
    retention_check(holder);
    retention_check(mirror);
    own = point_log_current(holder->log);
    other = point_log_current(mirror->log);
    world_demand(holder->world,
                 own != NULL && other != NULL && own->is_confirmed && other->is_confirmed &&
                     own->since == other->since,
                 "the state of an idle volume is not a point of both copies");
    world_demand(holder->world,
                 !replica_status(holder->replica).points.lacks_past &&
                     !replica_status(mirror->replica).points.lacks_past,
                 "a copy fetches points for ever");
}
