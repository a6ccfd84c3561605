/* Decides whether the tasks that mount a group of volumes could run on a given node, such as the
 * target of a move or the node of a mirror. It applies the scheduler's filters to imaginary
 * tasks. */
#include "node/manager/scheduler/fit.h"

#include "node/manager/claims/claims.h"
#include "node/manager/scheduler/impl.h"
#include "node/manager/scheduler/successor.h"

static bool mounts_group(const struct plan *p, const struct task *t, const struct group *g)
{
    for (size_t i = 0; i < t->volumes.count; i++) {
        const struct volume *v = plan_get_volume(p, &t->volumes.items[i].id);

        if (v != NULL && group_has(g, v))
            return true;
    }
    return false;
}

static bool keeps_running(const struct task *t)
{
    return task_is_live(t) && task_holds_resources(t);
}

/* Returns how many of the service's tasks would follow the group, which is at least one.
 * Replicas that do not run now are left out: the node need not fit more tasks than the holder
 * does. */
static size_t count_followers(struct plan *p, const struct group *g, const struct service *s)
{
    const struct tasks_view tasks = plan_tasks_of_service(p, &s->id);
    const uint64_t *replicas =
        s->spec.mode.replicated == NULL ? NULL : s->spec.mode.replicated->replicas;
    size_t count = 0;

    for (size_t i = 0; i < tasks.count; i++)
        count += keeps_running(tasks.items[i]) && mounts_group(p, tasks.items[i], g);
    /* During a start-first update, a slot has two tasks. */
    return MAX(MIN(count, replicas == NULL ? 1 : *replicas), 1u);
}

/* Returns a task whose spec the service's next task keeps, or NULL. */
static const struct task *find_unreached(struct plan *p, const struct service *s)
{
    const struct tasks_view tasks =
        update_is_halted(s) ? plan_tasks_of_service(p, &s->id) : (struct tasks_view){ 0 };

    for (size_t i = 0; i < tasks.count; i++)
        if (task_is_live(tasks.items[i]) && tasks.items[i]->spec_version < s->spec_version)
            return tasks.items[i];
    return NULL;
}

/* Applies the filters to `count` next tasks of the service, and counts them on the candidate. */
static enum filter try_service(struct plan *p, struct candidate *c, const struct group *g,
                               const struct service *s, size_t count)
{
    const struct service next = service_for_repair(s, find_unreached(p, s));
    struct task probe = { .service_id = s->id, /* borrows */
                          .slot = 1,
                          .spec = next.spec.task,
                          .labels = s->spec.labels,
                          .ports = next.endpoint.ports };
    struct node_iter it;
    enum filter filter = FILTER_COUNT;

    c->misfit = filter_misfit(probe.spec.placement, c->node);
    c->service_tasks = 0;
    for (const struct task *t = candidate_first_task(p, c, &it); t != NULL;
         t = candidate_next_task(p, &it)) {
        if (!keeps_running(t) || !id_equal(&t->service_id, &s->id))
            continue;
        /* On the holder, the probe stands for the task that runs there, and must not clash with its ports. */
        if (mounts_group(p, t, g))
            probe.id = t->id;
        else
            c->service_tasks++;
    }
    for (; count > 0 && (filter = filter_refusal(p, &probe, c, AFTER_STOPS)) == FILTER_COUNT;
         count--) {
        candidate_count_task(c, &probe);
        c->service_tasks++;
    }
    return filter;
}

struct fit schedule_fit(struct plan *p, const struct node *n, const struct group *g,
                        enum fit_question question)
{
    struct candidate c = { .node = n,
                           .cpus_left = n->description.resources.nano_cpus,
                           .memory_left = n->description.resources.memory_bytes,
                           .checks_access = true,
                           .ignores_passing = question == FIT_AT_ALL };
    struct fit fit = { .filter = FILTER_COUNT };
    struct node_iter it;

    generic_pool_init(&c.generic, p, n);
    for (const struct task *t = candidate_first_task(p, &c, &it); t != NULL;
         t = candidate_next_task(p, &it))
        if (keeps_running(t) && !mounts_group(p, t, g))
            candidate_count_task(&c, t);
    /* Tasks that already wait for their volumes on this node would get its room first. */
    if (question != FIT_AT_ALL && g->count > 0)
        failover_room_count_others(
            p, &c, g,
            question == FIT_AFTER_LOSS ? &plan_get_volume(p, &g->volumes[0])->node_id : NULL);
    for (size_t i = 0; i < g->service_count && fit.filter == FILTER_COUNT; i++) {
        fit.service = store_service(p->store, &g->services[i]);
        /* A failover is worth it even if only one replica fits. */
        fit.filter = try_service(p, &c, g, fit.service,
                                 question == FIT_AT_ALL ? 1 : count_followers(p, g, fit.service));
    }
    return fit;
}

bool schedule_allows(const struct placement *placement, const struct node *n)
{
    return filter_misfit(placement, n) == FILTER_COUNT;
}
