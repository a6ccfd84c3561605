/* Applies the scheduler's filters to the tasks of a group of volumes, for one node. */
#include "node/manager/control/schedule/fit.h"

#include "node/manager/control/schedule/impl.h"
#include "node/manager/control/volumes/claim.h"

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

/* Applies the filters to the next task of the service, and counts that task on the candidate. */
static enum filter try_service(struct plan *p, struct candidate *c, const struct group *g,
                               const struct service *s)
{
    struct task probe = { .service_id = s->id, /* borrows */
                          .slot = 1,
                          .spec = s->spec.task,
                          .labels = s->spec.labels,
                          .ports = s->endpoint.ports };
    struct node_iter it;
    enum filter filter;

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
    filter = filter_refusal(p, &probe, c, AFTER_STOPS);
    if (filter == FILTER_COUNT)
        candidate_count_task(c, &probe);
    return filter;
}

struct fit schedule_fit(struct plan *p, const struct node *n, const struct group *g,
                        enum fit_question question)
{
    struct candidate c = { .node = n,
                           .cpus_left = n->description.resources.nano_cpus,
                           .memory_left = n->description.resources.memory_bytes,
                           .may_lack = true,
                           .ignores_passing = question == FIT_AT_ALL };
    struct fit fit = { .filter = FILTER_COUNT };
    struct node_iter it;

    generic_pool_init(&c.generic, p, n);
    for (const struct task *t = candidate_first_task(p, &c, &it); t != NULL;
         t = candidate_next_task(p, &it))
        if (keeps_running(t) && !mounts_group(p, t, g))
            candidate_count_task(&c, t);
    if (question == FIT_AFTER_LOSS)
        failover_room_count_others(p, &c, g);
    for (size_t i = 0; i < g->service_count && fit.filter == FILTER_COUNT; i++) {
        fit.service = store_service(p->store, &g->services[i]);
        fit.filter = try_service(p, &c, g, fit.service);
    }
    return fit;
}
