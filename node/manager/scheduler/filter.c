/* Decides whether a node can take a task and, if not, which filter excludes the node. schedule.c
 * chooses among the nodes that pass.
 *
 * A candidate is a node together with the scheduler's running totals for it, which include the
 * tasks placed earlier in the same pass. A filter is one condition that a candidate must meet.
 *
 * Only the first filter that fails is returned, and users see it as the reason why a task is
 * pending. So the order of the filters affects the explanation, but not which nodes pass. */
#include <stdio.h>
#include <string.h>

#include "node/manager/scheduler/constraint.h"
#include "node/manager/scheduler/impl.h"
#include "node/shared/object/host_access.h"

/* Returns whether `architecture` is the 32-bit variant of the node's own: amd64 runs programs for
 * 386, and arm64 runs programs for arm. */
static bool runs_32_bit(const struct node *n, const char *architecture)
{
    struct constraint c = { .key = "node.platform.arch", .equal = true };

    if (strcmp(architecture, "386") != 0 && strcmp(architecture, "arm") != 0)
        return false;
    (void)snprintf(c.value, sizeof(c.value), "%s", architecture[0] == 'a' ? "arm64" : "amd64");
    return constraint_holds(&c, n);
}

bool node_has_platform(const struct node *n, const struct placement *placement)
{
    if (placement == NULL || placement->platforms.count == 0)
        return true;
    for (size_t i = 0; i < placement->platforms.count; i++) {
        const struct platform *wanted = &placement->platforms.items[i];
        struct constraint c = { .key = "node.platform.arch", .equal = true };

        if (str_is_empty(wanted->architecture))
            return true;
        (void)snprintf(c.value, sizeof(c.value), "%s", wanted->architecture);
        if (constraint_holds(&c, n) || runs_32_bit(n, wanted->architecture))
            return true;
    }
    return false;
}

enum filter filter_misfit(const struct placement *placement, const struct node *n)
{
    if (placement != NULL && !constraints_hold(&placement->constraints, n))
        return FILTER_CONSTRAINT;
    return node_has_platform(n, placement) ? FILTER_COUNT : FILTER_PLATFORM;
}

static bool has_resources(const struct task *t, const struct candidate *c)
{
    const struct resources *r = reservations(t);
    struct reserved left;

    if (r == NULL)
        return true;
    left = failover_room_left(c, t);
    return r->nano_cpus <= left.cpus && r->memory_bytes <= left.memory &&
           generic_pool_lacks(&c->generic, t) == NULL;
}

static bool wants_host_ports(const struct task *t)
{
    for (size_t i = 0; i < t->ports.count; i++)
        if (t->ports.items[i].publish_mode == PUBLISH_HOST && t->ports.items[i].published_port != 0)
            return true;
    return false;
}

/* Returns a task on the candidate that occupies a host port that `t` needs, and sets *port to that
 * port; returns NULL if there is no such task. A task that is stopping still has its ports. With
 * AFTER_STOPS such tasks are ignored, to find out whether waiting for them would help. */
static const struct task *port_holder(struct plan *p, const struct task *t,
                                      const struct candidate *c, enum moment when,
                                      const struct port **port)
{
    struct node_iter it;

    if (!wants_host_ports(t))
        return NULL;
    for (const struct task *other = candidate_first_task(p, c, &it); other != NULL;
         other = candidate_next_task(p, &it)) {
        if (!task_holds_resources(other) || id_equal(&other->id, &t->id) ||
            (when == AFTER_STOPS && !task_is_live(other)))
            continue;
        *port = task_ports_find_clash(&t->ports, &other->ports);
        if (*port != NULL)
            return other;
    }
    return NULL;
}

const struct task *schedule_port_holder(struct plan *p, const struct task *t, const struct node *n,
                                        const struct port **port)
{
    return port_holder(p, t, &(struct candidate){ .node = n }, NOW, port);
}

/* Returns whether the drain is the only reason why the node takes no tasks. */
static bool is_only_drained(const struct node *n)
{
    return n->spec.availability == AVAILABILITY_DRAIN && n->status.state == NODE_READY &&
           !n->description.stopped && !n->description.is_departing;
}

/* Returns the first temporary filter that excludes the node, or FILTER_COUNT if there is none.
 * These filters exclude a node only until another task ends, or a user frees some space. */
static enum filter passing_refusal(struct plan *p, const struct task *t, const struct candidate *c,
                                   enum moment when)
{
    const struct placement *placement = t->spec.placement;
    const struct port *port;

    if (port_holder(p, t, c, when, &port) != NULL)
        return FILTER_HOST_PORT;
    if (placement != NULL && placement->max_replicas != 0 &&
        c->service_tasks >= placement->max_replicas)
        return FILTER_MAX_REPLICAS;
    return c->node->description.problems.disk_full ? FILTER_DISK : FILTER_COUNT;
}

enum filter filter_refusal(struct plan *p, const struct task *t, const struct candidate *c,
                           enum moment when)
{
    enum filter passing;
    char option[ALLOW_OPTION_MAX];

    /* A drain is ignored for a task whose volume could not be moved off the node. That task would
     * otherwise run nowhere. */
    if (!node_takes_tasks(c->node) && !(c->ignores_drain && is_only_drained(c->node)))
        return FILTER_READY;
    if (!has_resources(t, c))
        return FILTER_RESOURCES;
    /* Constraints and platform are the same for all tasks of a spec, and were checked in
     * advance. */
    if (c->misfit != FILTER_COUNT)
        return c->misfit;
    if (!c->ignores_passing && (passing = passing_refusal(p, t, c, when)) != FILTER_COUNT)
        return passing;
    /* A node with a serious fault is still ready, but new tasks would fail there. */
    if (node_has_effect(c->node, EFFECT_REFUSE))
        return FILTER_CONDITION;
    /* The task needs access to the host that the node's daemon does not allow, so the node would
     * reject the task. */
    if (c->checks_access && host_access_is_denied(&t->spec, &c->node->description, option))
        return FILTER_ACCESS;
    return FILTER_COUNT;
}
