/* chaos/sim/cluster/mirror_rules.c - Checks what must hold for every mirrored volume:
 *   - No task starts on data that lacks an acknowledged write. Only a former holder that has not yet
 *     received the news of a failover may do so, and it can acknowledge no write of its own.
 *   - No task runs on data of which a restore has replaced only a part. */
#include "base/check.h"
#include "chaos/sim/cluster/mirrors.h"

struct sim_mirrored *mirrored_of(const struct world *w, const char *volume)
{
    return &w->mirrors->volumes[volume_number(volume)];
}

bool blocks_are_complete(const struct sim_blocks *b)
{
    return b->files[0] == b->files[IMAGE_FILES - 1];
}

void check_complete(const struct sim_image *m)
{
    if (!blocks_are_complete(&m->cache))
        world_fail(m->computer->world, "%u: a task runs on a volume that is half restored",
                   m->computer->index);
}

void check_acknowledged(const struct sim_image *m)
{
    struct world *w = m->computer->world;
    struct sim_mirrored *v = mirrored_of(w, m->volume);

    if (lineage_includes(w, m->cache.content, v->acknowledged)) {
        v->acknowledged = m->cache.content;
        v->acknowledged_epoch = m->state.set.epoch;
        v->acknowledged_at = w->clock.now;
        w->result.tallies[TALLY_MIRRORED_WRITES]++;
    } else if (!lineage_includes(w, v->acknowledged, m->cache.content)) {
        world_fail(w, "%u: a write is acknowledged on data that is behind", m->computer->index);
    }
}

void check_mirrored_start(struct computer *c, const struct sim_container *k, const char *name)
{
    struct world *w = c->world;
    const struct sim_mirrored *v = mirrored_of(w, name);
    const struct sim_image *m = image_mounted_on(c, name);

    CHECK(m != NULL);
    check_complete(m);
    if (m->state.set.epoch >= v->acknowledged_epoch &&
        !lineage_includes(w, m->cache.content, v->acknowledged))
        world_fail(w, "%u: task %.6s starts on data that lacks an acknowledged write", c->index,
                   k->task.text);
}
