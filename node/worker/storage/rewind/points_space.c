/* Decides how much of this node's disk each mirrored volume may use for its points (saved past
 * states). These budgets are reduced when a volume needs the space to grow. */
#include <stdlib.h>

#include "node/worker/storage/replication/mirror.h"
#include "node/worker/storage/reserve.h"

struct sharing {
    uint64_t room;
    /* `budget` is how many bytes the job's volume may use for rewind points.
     *
     * `surplus` is how many bytes could be freed by deleting rewind points. Each volume without a
     * fixed limit is guaranteed a minimum of space for them. `surplus` adds up what those volumes
     * use above their minimums. */
    uint64_t budget, surplus;
};

static const struct points_command *command_if_sharing(const struct copy *c)
{
    const struct mirror_command *m = c->is_wanted ? c->wanted.mirror : NULL;

    return m != NULL && m->points.follows_disk ? &m->points : NULL;
}

/* Computes how many bytes the job's volume may use for rewind points. The disk is divided among the
 * volumes that have no fixed limit.
 *
 * Until each of those volumes has reported its usage, the budget is unlimited. The reason is that
 * partial figures could give too low a budget, which would cause rewind points to be deleted. */
static void share_out(struct background_job *bg, void *sharing)
{
    const struct copy *own = copy_of(bg);
    struct sharing *s = sharing;
    int64_t room = (int64_t)s->room;
    size_t count = 1;
    bool is_complete = true;
    uint64_t *used;

    LIST_EACH (link, &own->copier->copies)
        count++;
    used = calloc(count, sizeof(*used));
    count = 1;
    LIST_EACH (link, &own->copier->copies) {
        const struct copy *c = CONTAINER_OF(link, struct copy, link);
        const struct points_command *points = command_if_sharing(c);

        room -= (int64_t)c->awaited_room;
        if (points == NULL)
            continue;
        is_complete = is_complete && c->has_reported;
        s->surplus += c->points_used - MIN(c->points_used, points->budget);
        if (used != NULL)
            used[c == own ? 0 : count++] = c->points_used;
    }
    s->budget = used == NULL || !is_complete ? UINT64_MAX : points_share_of_disk(room, used, count);
    free(used);
    background_job_return(bg, 0);
}

static struct sharing share(struct copy *c)
{
    struct sharing s = { .room = reserve_room(mirror_dir(c).text, &c->copier->cfg.min_free) };

    if (background_job_call(&c->job, share_out, &s) < 0)
        s.budget = UINT64_MAX;
    return s;
}

/* Returns how many bytes the volume may use for rewind points. If the user has set a limit, that is
 * `points->budget`. Otherwise (`follows_disk`), the volume gets its share of the disk, and
 * `points->budget` is only the minimum. */
uint64_t mirror_points_budget(struct copy *c, const struct points_command *points)
{
    const uint64_t budget = points->follows_disk ? share(c).budget : 0;

    return MAX(MIN(budget, (uint64_t)INT64_MAX), points->budget);
}

static void set_awaited_room(struct background_job *bg, void *bytes)
{
    copy_of(bg)->awaited_room = *(uint64_t *)bytes;
    background_job_return(bg, 0);
}

bool mirror_await_room(struct copy *c, uint64_t bytes)
{
    const struct sharing s = bytes == 0 ? (struct sharing){ 0 } : share(c);

    if (bytes <= s.room || bytes > s.room + s.surplus)
        bytes = 0;
    if (bytes != c->awaited_room)
        (void)background_job_call(&c->job, set_awaited_room, &bytes);
    return bytes != 0;
}
