/* chaos/sim/cluster/volumes.c - Volumes without files, and their rule: no task starts without the data
 * that its predecessors have written, unless a user has abandoned it. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "chaos/sim/cluster/sim.h"
#include "runtime/volume/retired.h"

#define LISTING_NS (2 * NS_PER_MS)

/* Names are "v" and one digit. */
static unsigned number_of(const char *name)
{
    CHECK(name[0] == 'v' && name[1] >= '0' && name[1] < '0' + VOLUMES_MAX);
    return (unsigned)(name[1] - '0');
}

int volumes_attach(struct computer *c, const struct container_spec *spec)
{
    for (size_t i = 0; i < spec->mounts.count; i++) {
        const struct container_mount *m = &spec->mounts.items[i];
        wall_ns *made_at = &c->volumes[number_of(m->source)];

        if (*made_at != 0)
            continue;
        if (m->must_exist)
            return ERR_NOT_FOUND;
        *made_at = (wall_ns)c->world->clock.now;
        if (c->daemon != NULL && c->daemon->on_volumes != NULL)
            c->daemon->on_volumes(c->daemon->volumes_owner);
    }
    return 0;
}

/* --- The rule */

void volumes_abandoned(struct world *w, const struct volume *v)
{
    struct sim_data *data = &w->data[number_of(v->name)];

    data->abandoned_epoch = MAX(data->abandoned_epoch, v->epoch);
}

static bool is_abandoned(const struct sim_data *data, uint64_t epoch)
{
    return epoch != 0 && epoch <= data->abandoned_epoch;
}

bool volumes_were_abandoned(const struct world *w, const char *name, uint64_t epoch)
{
    return is_abandoned(&w->data[number_of(name)], epoch);
}

void check_volumes(struct computer *c, const struct sim_container *k)
{
    for (size_t i = 0; i < k->spec.mounts.count; i++) {
        const char *name = k->spec.mounts.items[i].source;
        struct sim_data *data = &c->world->data[number_of(name)];

        if (k->epoch < data->epoch && is_abandoned(data, k->epoch))
            continue; /* its node was cut off, and has not heard of it */
        if (data->at != NULL && data->at != c && !is_abandoned(data, data->epoch))
            world_fail(c->world, "%u: task %.6s starts without the data of %s, which is on %u",
                       c->index, k->task.text, name, data->at->index);
        data->at = c;
        data->epoch = k->epoch;
        c->world->result.volume_starts++;
    }
}

/* --- runtime.h */

struct listing {
    uv_work_t req;
    wall_ns volumes[VOLUMES_MAX];
    void (*each)(void *owner, const struct volume_info *volume);
    runtime_done done;
    void *owner;
};

static void nothing(UNUSED uv_work_t *req)
{
}

static void on_listed(uv_work_t *req, UNUSED int status)
{
    struct listing *l = CONTAINER_OF(req, struct listing, req);

    for (unsigned i = 0; i < VOLUMES_MAX; i++) {
        const char name[] = { 'v', (char)('0' + i), '\0' };

        if (l->volumes[i] != 0)
            l->each(l->owner, &(struct volume_info){ .name = name, .created = l->volumes[i] });
    }
    l->done(l->owner, 0, "");
    free(l);
}

/* The real one would look at this machine's files. */
bool retired_is_vacant(UNUSED const char *mountpoint)
{
    return false;
}

void runtime_volume_list(struct runtime *rt,
                         void (*each)(void *owner, const struct volume_info *volume),
                         runtime_done done, void *owner)
{
    struct daemon *d = daemon_of_runtime(rt);
    struct listing *l = calloc(1, sizeof(*l));

    CHECK(l != NULL);
    *l = (struct listing){ .each = each, .done = done, .owner = owner };
    memcpy(l->volumes, d->computer->volumes, sizeof(l->volumes));
    loop_work(&d->loop, LISTING_NS, &l->req, nothing, on_listed);
}

void runtime_volume_sizes(UNUSED struct runtime *rt,
                          UNUSED void (*each)(void *owner, const char *name, uint64_t bytes),
                          runtime_done done, void *owner)
{
    done(owner, 0, "");
}

void runtime_volume_watch(struct runtime *rt, void (*changed)(void *owner), void *owner)
{
    daemon_of_runtime(rt)->on_volumes = changed;
    daemon_of_runtime(rt)->volumes_owner = owner;
}
