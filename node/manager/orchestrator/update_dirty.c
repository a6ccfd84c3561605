/* Decides whether a task is dirty, that is, whether an update of its service must replace it.
 * update.h states the rules.
 *
 * Clients differ in whether they write out default values, and such a difference must not restart
 * any task. So specs are compared as views: shallow copies from which the defaults are removed.
 * Nothing is allocated, so the answer does not depend on free memory. */
#include <string.h>

#include "node/manager/orchestrator/service.h"
#include "node/manager/orchestrator/update.h"
#include "node/manager/scheduler/constraint.h"
#include "node/manager/scheduler/schedule.h"

/* A task's spec without defaults and without its placement. It borrows all texts and lists from
 * that spec. */
struct view {
    struct task_spec spec;
    struct task_container container;
    struct resource_requirements resources;
    struct restart_policy restart;
};

/* A struct whose fields are all zero means the same as an absent struct. */
#define DROP_EMPTY(type, member)                                                                 \
    do {                                                                                         \
        if ((member) != NULL && fields_equal(&type##_type, (member), &(const struct type){ 0 })) \
            (member) = NULL;                                                                     \
    } while (0)

#define DROP_VALUE(value, member)                     \
    do {                                              \
        if ((member) != NULL && *(member) == (value)) \
            (member) = NULL;                          \
    } while (0)

static void drop_text(char **member, const char *value)
{
    if (strcmp(str_or(*member, value), value) == 0)
        *member = NULL;
}

static void view_container(struct task_container *c)
{
    DROP_VALUE(STOP_GRACE_DEFAULT_NS, c->stop_grace_period);
    DROP_VALUE(false, c->init);
    DROP_EMPTY(dns_config, c->dns);
    DROP_EMPTY(privileges, c->privileges);
    DROP_EMPTY(health_config, c->health);
    drop_text(&c->isolation, "default");
}

static void view_restart(struct restart_policy *r)
{
    DROP_VALUE(RESTART_DELAY_DEFAULT_NS, r->delay);
    DROP_VALUE(0, r->max_attempts);
    DROP_VALUE(0, r->window);
}

/* The view's spec points into the view itself, so `v` must not be moved or copied afterwards. */
static void view_init(struct view *v, const struct task_spec *of)
{
    v->spec = *of;
    v->spec.placement = NULL;
    if (of->container != NULL) {
        v->container = *of->container;
        view_container(&v->container);
        v->spec.container = &v->container;
    }
    if (of->resources != NULL) {
        v->resources = *of->resources;
        DROP_EMPTY(limit, v->resources.limits);
        DROP_EMPTY(resources, v->resources.reservations);
        v->spec.resources = &v->resources;
        DROP_EMPTY(resource_requirements, v->spec.resources);
    }
    if (of->restart != NULL) {
        v->restart = *of->restart;
        view_restart(&v->restart);
        v->spec.restart = &v->restart;
        DROP_EMPTY(restart_policy, v->spec.restart);
    }
    if (of->log_driver != NULL && of->log_driver->options.count == 0 &&
        (str_is_empty(of->log_driver->name) || strcmp(of->log_driver->name, "json-file") == 0))
        v->spec.log_driver = NULL;
    DROP_EMPTY(disconnect, v->spec.disconnect);
    drop_text(&v->spec.runtime, "container");
}

bool update_specs_differ(const struct task_spec *a, const struct task_spec *b)
{
    struct view x, y;

    view_init(&x, a);
    view_init(&y, b);
    return !fields_equal(&task_spec_type, &x.spec, &y.spec);
}

static bool ports_differ(const struct service *s, const struct task *t)
{
    const struct port_list *now = &s->endpoint.ports;

    if (now->count != t->ports.count || !service_ports_follow_spec(s))
        return true;
    for (size_t i = 0; i < now->count; i++)
        if (!fields_equal(&port_type, &now->items[i], &t->ports.items[i]))
            return true;
    return false;
}

/* --- Placement */

static uint64_t max_replicas(const struct placement *p)
{
    return p == NULL || p->max_replicas == 0 ? UINT64_MAX : p->max_replicas;
}

static bool placements_equal(const struct placement *a, const struct placement *b)
{
    static const struct placement none;

    return fields_equal(&placement_type, a == NULL ? &none : a, b == NULL ? &none : b);
}

/* Returns whether a change of the placement requires replacing the task, which runs on node `n`. */
static bool is_misplaced(const struct service *s, const struct task *t, const struct node *n)
{
    const struct placement *now = s->spec.task.placement;

    if (placements_equal(now, t->spec.placement))
        return false;
    /* A task without a node would keep waiting for a node that suits its old placement. A lower
     * limit of replicas per node cannot be checked for one task alone, so all tasks are
     * replaced. */
    if (n == NULL || max_replicas(now) < max_replicas(t->spec.placement))
        return true;
    return now != NULL && (!constraints_hold(&now->constraints, n) || !node_has_platform(n, now));
}

bool update_is_dirty(const struct service *s, const struct task *t, const struct node *n)
{
    return t->spec_version != s->spec_version &&
           (t->is_restart_wanted || update_specs_differ(&t->spec, &s->spec.task) ||
            ports_differ(s, t) || is_misplaced(s, t, n));
}
