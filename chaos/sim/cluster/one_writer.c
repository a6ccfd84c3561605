/* chaos/sim/cluster/one_writer.c - One writer, whatever the faults. Two tasks of a slot, or with one
 * claimed volume, never run on one computer unless the service asked for start-first. Even then, two tasks
 * of a slot never run on one claimed volume. A claimed volume is never in use on two computers unless a user
 * has unbound it. */
#include <string.h>

#include "chaos/sim/cluster/sim.h"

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
