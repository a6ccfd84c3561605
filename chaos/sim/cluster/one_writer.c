/* chaos/sim/cluster/one_writer.c - One writer, whatever the faults. Two tasks of a slot, or with one
 * claimed volume, never run on one computer unless the service asked for start-first. Even then, two tasks
 * of a slot never run on one claimed volume. A claimed volume is never in use on two computers unless a user
 * has unbound it.
 *
 * No slot has two tasks that write its data. On a share that holds at every moment. A failover of a mirror waits
 * for no lease, so a former holder that learns of it only from the silence of its mirror may serve for that long. */
#include <string.h>

#include "chaos/sim/cluster/sim.h"

#define MIRROR_OVERLAP_NS (3 * NS_PER_S)

/* By any manager that knows the service: users never change the order. */
static bool stops_first(const struct world *w, const struct id *service)
{
    for (unsigned i = 0; i < w->computer_count; i++) {
        struct manager *m = manager_of(w->computers[i].daemon);
        const struct store *store = m == NULL ? NULL : manager_store(m);
        const struct service *s = store == NULL ? NULL : store_service(store, service);

        if (s != NULL)
            return s->spec.update == NULL || s->spec.update->order == ORDER_STOP_FIRST;
    }
    return false;
}

/* A task has at most one volume. NULL: none that is claimed. */
static const char *claimed_by(const struct sim_container *k)
{
    return k->epoch == 0 || k->spec.mounts.count == 0 ? NULL : k->spec.mounts.items[0].source;
}

static void check_writers_on(const struct computer *at, struct computer *c,
                             const struct sim_container *k, const char *name)
{
    LIST_EACH (link, &at->containers) {
        const struct sim_container *other = CONTAINER_OF(link, struct sim_container, link);
        const char *its = claimed_by(other);

        if (other == k || other->state != CONTAINER_RUNNING || its == NULL ||
            strcmp(its, name) != 0)
            continue;
        if (at != c && (c->world->recovery != NULL || c->world->is_split))
            continue; /* its user goes on without waiting for the holder */
        if (at != c && c->world->mirrors != NULL)
            continue; /* a former holder can acknowledge no write, which mirror_user.c checks */
        if (at == c ? other->slot == k->slot || stops_first(c->world, &k->service)
                    : !volumes_were_unbound(c->world, name, MIN(k->epoch, other->epoch)))
            world_fail(c->world, "%u: two writers of %s: task %.6s starts while %.6s runs on %u",
                       c->index, name, k->task.text, other->task.text, at->index);
    }
}

void check_one_writer(struct computer *c, const struct sim_container *k)
{
    const char *name = claimed_by(k);

    for (unsigned i = 0; name != NULL && i < c->world->computer_count; i++)
        check_writers_on(&c->world->computers[i], c, k, name);
    LIST_EACH (link, &c->containers) {
        const struct sim_container *other = CONTAINER_OF(link, struct sim_container, link);

        if (other != k && other->state == CONTAINER_RUNNING && other->slot == k->slot &&
            id_equal(&other->service, &k->service) && stops_first(c->world, &k->service))
            world_fail(c->world, "%u: two writers: task %.6s starts beside %.6s of the same slot",
                       c->index, k->task.text, other->task.text);
    }
}

/* --- The data of a slot */

enum written { WRITES_NOTHING, WRITES_MIRROR, WRITES_SHARE };

static enum written written_by(const struct computer *c, const struct sim_container *k)
{
    const struct container_mount *m = k->spec.mounts.items;

    if (k->spec.mounts.count == 0 || k->is_job || !container_works(c, k))
        return WRITES_NOTHING;
    if (m->kind == CONTAINER_MOUNT_BIND && strncmp(m->source, SIM_SHARE, strlen(SIM_SHARE)) == 0)
        return WRITES_SHARE;
    return volume_of_mount(m) != NULL && mirror_is_mounted(c, m->source) ? WRITES_MIRROR
                                                                         : WRITES_NOTHING;
}

/* Returns a task of the same slot that writes the same data, or NULL. */
static const struct sim_container *find_rival(const struct world *w, const struct sim_container *k,
                                              enum written data)
{
    for (unsigned i = 0; i < w->computer_count; i++)
        LIST_EACH (link, &w->computers[i].containers) {
            const struct sim_container *other = CONTAINER_OF(link, struct sim_container, link);

            if (other != k && other->slot == k->slot && id_equal(&other->service, &k->service) &&
                written_by(&w->computers[i], other) == data)
                return other;
        }
    return NULL;
}

void check_slot_writers(struct world *w)
{
    bool mirrors_overlap = false;

    for (unsigned i = 0; i < w->computer_count && !w->is_split; i++)
        LIST_EACH (link, &w->computers[i].containers) {
            const struct sim_container *k = CONTAINER_OF(link, struct sim_container, link);
            const enum written data = written_by(&w->computers[i], k);
            const struct sim_container *rival =
                data == WRITES_NOTHING ? NULL : find_rival(w, k, data);

            if (rival == NULL)
                continue;
            if (data == WRITES_MIRROR && w->overlap_since == 0)
                w->overlap_since = w->clock.now;
            mirrors_overlap = mirrors_overlap || data == WRITES_MIRROR;
            if (data == WRITES_SHARE || w->allows_no_overlap ||
                w->clock.now > w->overlap_since + MIRROR_OVERLAP_NS)
                world_fail(w, "%u: tasks %.6s and %.6s of one slot both write its %s", i,
                           k->task.text, rival->task.text,
                           data == WRITES_SHARE ? "share" : "mirrored volume");
        }
    if (!mirrors_overlap)
        w->overlap_since = 0;
}
