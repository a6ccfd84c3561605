/* chaos/sim/cluster/goal.c - What users asked for, beside what runs. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "chaos/sim/cluster/sim.h"

/* How long nothing has happened before two of a slot are a mistake. A node that was cut off and
 * given up learns only then that its tasks run elsewhere. */
#define CALM_NS (25 * NS_PER_S)

static char why[256];

static const struct sim_container *container_of_task(const struct world *w, const struct task *t)
{
    struct computer *c = computer_by_id(w, &t->node_id);

    return c == NULL ? NULL : container_find(c, t->id.text);
}

/* --- While things happen: never two of a slot, unless the service is updated start-first */

static bool may_overlap(const struct service *s)
{
    return s == NULL || s->spec.update == NULL || s->spec.update->order == ORDER_START_FIRST;
}

static void check_slot(struct world *w, const struct sim_container *k, const struct computer *at)
{
    struct daemon *leader = leading_daemon(w);
    const struct service *s =
        leader == NULL ? NULL : store_service(manager_store(manager_of(leader)), &k->service);

    if (may_overlap(s) || k->slot == 0)
        return;
    for (unsigned i = 0; i < w->computer_count; i++)
        LIST_EACH (link, &w->computers[i].containers) {
            const struct sim_container *other = CONTAINER_OF(link, struct sim_container, link);

            if (other != k && other->state == CONTAINER_RUNNING && other->slot == k->slot &&
                id_equal(&other->service, &k->service))
                world_fail(w, "%u: task %.6s starts while %.6s of the same slot runs on %u",
                           at->index, k->task.text, other->task.text, i);
        }
}

void check_container_started(struct computer *c, struct sim_container *k)
{
    struct world *w = c->world;

    w->result.starts++;
    check_volumes(c, k);
    if (w->year == NULL) /* its one-off commands share their services' volumes */
        check_one_writer(c, k);
    check_slot_writers(w);
    check_runs_once(c, k);
    if (w->clock.now > w->calm_since + CALM_NS)
        check_slot(w, k, c);
}

/* --- Planned changes lose no request */

static bool routes_to(const struct computer *c, const struct id *task)
{
    const struct omap_node *at = NULL;
    const struct id *backend;

    while ((backend = route_next(c, NULL, &at)) != NULL)
        if (id_equal(backend, task))
            return true;
    return false;
}

/* Users do not reach tasks of services that they have removed. */
void check_container_stopping(struct computer *c, const struct sim_container *k)
{
    struct world *w = c->world;
    struct daemon *leader = leading_daemon(w);

    if (k->state != CONTAINER_RUNNING || w->clock.now <= w->calm_since + CALM_NS ||
        leader == NULL || store_service(manager_store(manager_of(leader)), &k->service) == NULL)
        return;
    for (unsigned i = 0; i < w->computer_count; i++)
        if (routes_to(&w->computers[i], &k->task))
            world_fail(w, "%u: task %.6s is stopped while %u sends it requests", c->index,
                       k->task.text, i);
}

/* A service that publishes a port and has enough replicas is up during every planned change: each
 * computer has a backend whose program listens. */
enum { REPLICAS_ENOUGH = 3 };
#define SERVED_NS (20 * NS_PER_S) /* after an accident, or a new service */
#define JOINED_NS (5 * NS_PER_S)

static bool has_enough(const struct service *s)
{
    const struct replicated *r = s->spec.mode.replicated;
    const struct service_spec *previous = s->previous_spec;

    return r != NULL && *r->replicas >= REPLICAS_ENOUGH && s->endpoint.ports.count > 0 &&
           strncmp(s->spec.task.container->image, "bad", 3) != 0 &&
           (previous == NULL || strncmp(previous->task.container->image, "bad", 3) != 0);
}

bool request_is_served(const struct world *w, const struct computer *c, const struct id *service)
{
    const struct omap_node *at = NULL;
    const struct id *task;

    while ((task = route_next(c, service, &at)) != NULL)
        for (unsigned i = 0; i < w->computer_count; i++) {
            const struct sim_container *k = container_find(&w->computers[i], task->text);

            if (k != NULL && container_listens(&w->computers[i], k))
                return true;
        }
    return false;
}

/* Users may drain or pause every node: then tasks have nowhere to go. */
static bool has_active_node(const struct store *s)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (n->status.state == NODE_READY && n->spec.availability == AVAILABILITY_ACTIVE)
            return true;
    return false;
}

/* Notes since when the service has to be up. */
static void watch_service(struct world *w, const struct store *store, const struct service *s,
                          mono_ns **since)
{
    size_t i = (size_t)(s->spec.name[1] - '0') % SERVICES_MAX; /* "s0" */

    if (!has_enough(s) || !has_active_node(store) || !id_equal(&w->served[i].id, &s->id) ||
        w->clock.now <= MAX(w->calm_since, w->accident) + CALM_NS) {
        w->served[i].id = s->id;
        w->served[i].since = w->clock.now;
    }
    *since = &w->served[i].since;
}

/* It may be without its first assignment. */
static bool is_new(const struct computer *c)
{
    return c->is_outside || c->world->clock.now < c->joined_at + JOINED_NS;
}

void check_requests(struct computer *c)
{
    struct world *w = c->world;
    struct daemon *leader = leading_daemon(w);
    struct store_iter it;
    mono_ns *since;

    if (leader == NULL || w->over || is_new(c))
        return;
    STORE_EACH (&it, manager_store(manager_of(leader)), OBJECT_SERVICE, struct service, s) {
        if (s->endpoint.ports.count == 0 || strcmp(s->spec.name, MIX_SERVICE) == 0)
            continue;
        watch_service(w, manager_store(manager_of(leader)), s, &since);
        if (w->clock.now > *since + SERVED_NS && !request_is_served(w, c, &s->id))
            world_fail(w, "%u: a request to %s finds no backend", c->index, s->spec.name);
    }
}

/* --- At the end */

static bool node_may_run(const struct node *n)
{
    return n->status.state == NODE_READY && n->spec.availability != AVAILABILITY_DRAIN;
}

static uint64_t wanted_replicas(const struct store *s, const struct service *service)
{
    const struct replicated *r = service->spec.mode.replicated;
    struct store_iter it;
    uint64_t count = 0;

    if (service->spec.mode.global == NULL)
        return r == NULL || r->replicas == NULL ? 1 : *r->replicas;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        count += node_may_run(n);
    return count;
}

static const char *service_is_off(const struct world *w, const struct store *s,
                                  const struct service *service)
{
    const char *image = service->spec.task.container->image;
    uint64_t running = 0, wanted = wanted_replicas(s, service);
    struct store_iter it;

    if (service->update_status != NULL &&
        (service->update_status->state == UPDATE_UPDATING ||
         service->update_status->state == UPDATE_ROLLBACK_STARTED)) {
        (void)snprintf(why, sizeof(why), "the update of %s does not end", service->spec.name);
        return why;
    }
    STORE_EACH_OF_SERVICE (&it, s, &service->id, t) {
        const struct sim_container *k = container_of_task(w, t);
        bool runs = k != NULL && k->state == CONTAINER_RUNNING;

        if (t->desired_state == TASK_RUNNING && t->status.state == TASK_RUNNING) {
            if (!runs) {
                (void)snprintf(why, sizeof(why), "task %.6s is said to run but does not",
                               t->id.text);
                return why;
            }
            if (strcmp(k->spec.image, image) != 0) {
                (void)snprintf(why, sizeof(why), "task %.6s of %s has the previous image",
                               t->id.text, service->spec.name);
                return why;
            }
            running++;
        } else if (runs) {
            (void)snprintf(why, sizeof(why), "task %.6s runs but is %s, wanted %s", t->id.text,
                           enum_text(&task_state_names, (int)t->status.state),
                           enum_text(&task_state_names, (int)t->desired_state));
            return why;
        }
    }
    /* The tasks of a bad image run for a moment, until their user repairs the service. */
    if (running == wanted && (wanted == 0 || strncmp(image, "bad", 3) != 0))
        return NULL;
    (void)snprintf(why, sizeof(why), "%s has %llu of %llu replicas of %.40s", service->spec.name,
                   (unsigned long long)running, (unsigned long long)wanted, image);
    return why;
}

/* A node's leg on an ingress network is a sandbox with the network's id. */
static const char *sandboxes_are_off(const struct computer *c, const struct store *s)
{
    for (const struct omap_node *n = omap_first(&c->sandboxes); n != NULL; n = omap_next(n)) {
        const struct sim_container *k;
        struct id id;

        CHECK(id_parse(omap_key(n), &id) == 0);
        k = container_find(c, id.text);
        if (store_network(s, &id) != NULL || (k != NULL && k->state == CONTAINER_RUNNING))
            continue;
        (void)snprintf(why, sizeof(why), "%u: sandbox %.6s is left over", c->index, id.text);
        return why;
    }
    return NULL;
}

static const char *computer_is_off(const struct computer *c, const struct store *s)
{
    const struct node *n = store_node(s, &c->cert.node);

    if (n == NULL || n->status.state != NODE_READY || c->daemon == NULL || c->daemon->stopping) {
        (void)snprintf(why, sizeof(why), "node %u is not ready", c->index);
        return why;
    }
    if (c->world->clock.now > c->cert_ends) {
        (void)snprintf(why, sizeof(why), "%u: its certificate has expired", c->index);
        return why;
    }
    LIST_EACH (link, &c->containers) {
        const struct sim_container *k = CONTAINER_OF(link, struct sim_container, link);
        const struct task *t = store_task(s, &k->task);

        if (t == NULL || !id_equal(&t->node_id, &c->cert.node)) {
            (void)snprintf(why, sizeof(why), "%u: container %.6s is orphaned", c->index,
                           k->spec.id);
            return why;
        }
        if (k->state == CONTAINER_RUNNING && n->spec.availability == AVAILABILITY_DRAIN) {
            (void)snprintf(why, sizeof(why), "%u: container %.6s runs on a drained node", c->index,
                           k->spec.id);
            return why;
        }
    }
    return sandboxes_are_off(c, s);
}

static const char *managers_are_off(const struct world *w, const struct daemon *leader)
{
    const struct store *s = manager_store(manager_of(leader));
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n) {
        struct computer *c = computer_by_id(w, &n->id);
        struct daemon *d = c == NULL ? NULL : c->daemon;
        bool manages = manager_of(d) != NULL;

        if (manages != (n->spec.role == ROLE_MANAGER)) {
            (void)snprintf(why, sizeof(why), "node %u is %s manager but should%s be",
                           c == NULL ? 99 : c->index, manages ? "a" : "no", manages ? " not" : "");
            return why;
        }
        if (manages && store_applied(manager_store(manager_of(d))) != store_applied(s)) {
            (void)snprintf(why, sizeof(why), "manager %u lags behind", c->index);
            return why;
        }
    }
    return NULL;
}

const char *check_unsettled(struct world *w)
{
    struct daemon *leader = leading_daemon(w);
    const struct store *s;
    const char *off;
    struct store_iter it;

    if (leader == NULL)
        return "there is no leader";
    s = manager_store(manager_of(leader));
    off = joins_unsettled(w, s);
    for (unsigned i = 0; i < w->computer_count && off == NULL; i++)
        if (!w->computers[i].is_outside)
            off = computer_is_off(&w->computers[i], s);
    if (off == NULL && w->mix != NULL)
        off = outcomes_unsettled(leader);
    if (off == NULL)
        off = mix_unsettled(s);
    if (off == NULL)
        off = volumes_unsettled(s);
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, service)
        if (off == NULL && !service_is_job(&service->spec))
            off = service_is_off(w, s, service);
    if (off == NULL)
        off = managers_are_off(w, leader);
    if (off == NULL)
        off = assignments_unsettled(w, leader);
    return off;
}
