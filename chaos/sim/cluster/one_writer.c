/* chaos/sim/cluster/one_writer.c - One writer on a node: two tasks of a slot never run on one computer,
 * whatever the faults, unless the service asked for start-first. */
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

void check_one_writer(struct computer *c, const struct sim_container *k)
{
    LIST_EACH (link, &c->containers) {
        const struct sim_container *other = CONTAINER_OF(link, struct sim_container, link);

        if (other != k && other->state == CONTAINER_RUNNING && other->slot == k->slot &&
            id_equal(&other->service, &k->service) && stops_first(c->world, &k->service))
            world_fail(c->world, "%u: two writers: task %.6s starts beside %.6s of the same slot",
                       c->index, k->task.text, other->task.text);
    }
}
