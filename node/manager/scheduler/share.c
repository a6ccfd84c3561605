/* Defers the tasks that compete for room, and places them in the rounds of share.h. */
#include "node/manager/scheduler/share.h"

#include <errno.h>

#include "node/manager/plan/leave.h"
#include "node/manager/scheduler/impl.h"
#include "node/manager/scheduler/reason.h"
#include "node/shared/object/work.h"

#define DEFERRED_MAX 255 /* tasks of one service */

struct deferred {
    struct id task_id;
    struct deferred *next;
};

/* The deferred tasks of one service, in their order. */
struct contender {
    struct id service_id;
    bool comes_last;
    size_t waiting; /* of its tasks, that have found no node before */
    struct deferred *first, *last;
    struct contender *next;
};

static bool competes(const struct task_spec *spec, const struct port_list *ports)
{
    const struct resources *r =
        spec->resources == nullptr ? nullptr : spec->resources->reservations;

    return (r != nullptr && (r->nano_cpus > 0 || r->memory_bytes > 0 || r->generic.count > 0)) ||
           task_ports_find_clash(ports, ports) != nullptr;
}

static bool is_large(const struct service *s)
{
    const struct replicated_job *job = s->spec.mode.replicated_job;

    return (job != nullptr && job->max_concurrent != nullptr
                ? *job->max_concurrent
                : service_replicas(&s->spec)) > DEFERRED_MAX;
}

static bool has_its_place(struct plan *p, const struct task *t)
{
    return t != nullptr && task_is_live(t) && task_holds_resources(t) && !task_is_dead(p, t);
}

bool share_comes_last(struct plan *p, const struct service *s)
{
    struct store_iter it;

    if (s == nullptr || !is_large(s) || !competes(&s->spec.task, &s->endpoint.ports))
        return false;
    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t)
        if (has_its_place(p, plan_get_task(p, &t->id)))
            return true;
    return false;
}

static bool has_better_right(struct plan *p, const struct task *t)
{
    const struct task *old = plan_get_task(p, &t->succession.old_id);
    const struct wanted_volumes volumes = volumes_of_task(p, t);

    for (size_t i = 0; i < volumes.count; i++)
        if (volume_named(p, volumes.items[i].name) != nullptr)
            return true;
    return !id_is_none(&t->node_id) || t->rebalanced || schedule_is_waiting(t) ||
           (old != nullptr && old->spec_version != t->spec_version && !schedule_found_no_node(t));
}

/* Returns NULL if memory runs out. */
static struct contender *contender_of(struct schedule *s, struct plan *p, const struct id *service)
{
    struct contender *c = s->last_contender;

    if (c != nullptr && id_equal(&c->service_id, service))
        return c;
    c = arena_alloc(&p->arena, 1, sizeof(*c));
    if (c == nullptr)
        return nullptr;
    c->service_id = *service;
    c->comes_last = share_comes_last(p, plan_get_service(p, service));
    *(s->last_contender == nullptr ? &s->contenders : &s->last_contender->next) = c;
    s->last_contender = c;
    p->effort += s->candidate_count; /* that of its rounds */
    return c;
}

bool share_defer(struct schedule *s, struct plan *p, const struct task *t)
{
    struct contender *c;
    struct deferred *d;

    if (t->status.state != TASK_PENDING || !competes(&t->spec, &t->ports) || has_better_right(p, t))
        return false;
    c = contender_of(s, p, &t->service_id);
    if (c != nullptr && c->comes_last)
        return false;
    /* Tasks that have been waiting cost no steps, so only this limits the size of the plan. */
    if (c != nullptr && schedule_found_no_node(t) && c->waiting++ >= DEFERRED_MAX)
        return true;
    d = c == nullptr ? nullptr : arena_alloc(&p->arena, 1, sizeof(*d));
    if (d == nullptr) {
        p->err = -ENOMEM;
        return true;
    }
    d->task_id = t->id;
    *(c->last == nullptr ? &c->first : &c->last->next) = d;
    c->last = d;
    return true;
}

/* --- The rounds */

static bool has_task_on_a_node(struct plan *p, const struct id *service)
{
    const struct tasks_view tasks = plan_tasks_of_service(p, service);

    for (size_t i = 0; i < tasks.count; i++)
        if (has_its_place(p, tasks.items[i]))
            return true;
    return false;
}

/* If the node on which the slot has run can take the task, this makes it the task's home. */
static bool can_return(struct schedule *s, struct plan *p, const struct task *t)
{
    const struct task *old;
    struct candidate *c;
    struct home *h;

    schedule_prepare(s, p, t);
    h = home_of(s, t);
    old = h == nullptr ? nullptr : plan_get_task(p, &h->predecessor_id);
    if (old == nullptr || old->running_since == 0 || !task_state_is_terminal(old->status.state))
        return false;
    c = schedule_candidate(s, &old->node_id);
    if (c == nullptr || candidate_keeps_failing(c))
        return false;
    home_set_kept(s, h, /*is_kept=*/false);
    if (refusal(p, t, c) != FILTER_COUNT)
        return false;
    h->candidate = c;
    h->returns = true;
    return true;
}

struct round {
    bool is_for_first_tasks, is_for_returns;
};

static void serve(struct schedule *s, struct plan *p, const struct contender *c, struct round round,
                  const struct share_host *host)
{
    const bool is_last = !round.is_for_first_tasks && !round.is_for_returns;
    bool has_asked = false, yields = false;

    if (round.is_for_first_tasks && has_task_on_a_node(p, &c->service_id))
        return;
    for (const struct deferred *d = c->first; d != nullptr && p->err == 0; d = d->next) {
        const struct task *t = plan_get_task(p, &d->task_id);

        if (t == nullptr || t->status.state != TASK_PENDING || !task_is_live(t) ||
            (round.is_for_returns && !can_return(s, p, t)))
            continue;
        if (is_last && schedule_found_no_node(t)) {
            yields = has_asked ? yields : host->yields(host->ctx, &c->service_id);
            has_asked = true;
            if (yields)
                continue;
        }
        schedule_task(s, p, &d->task_id);
        t = plan_get_task(p, &d->task_id);
        if (t->status.state == TASK_PENDING)
            continue;
        host->on_placed(p, t);
        if (round.is_for_first_tasks)
            return;
    }
}

void share_out(struct schedule *s, struct plan *p, const struct share_host *host)
{
    static constexpr struct round rounds[] = {
        { .is_for_first_tasks = true, .is_for_returns = true },
        { .is_for_first_tasks = true },
        { .is_for_returns = true },
        {},
    };

    if (s == nullptr || s->contenders == nullptr)
        return;
    schedule_forget_service(s); /* its tasks may have changed since they were counted */
    for (size_t i = 0; i < ARRAY_LEN(rounds); i++)
        for (const struct contender *c = s->contenders; c != nullptr; c = c->next) {
            const struct service *service = plan_get_service(p, &c->service_id);

            /* A service that is alone takes no room from another, so the ranking decides. */
            if (service == nullptr || c->first == nullptr ||
                (rounds[i].is_for_returns && s->contenders->next == nullptr))
                continue;
            if (work_begin(WORK_CONTROL, &service->id, service->spec_version))
                serve(s, p, c, rounds[i], host);
            work_end();
        }
    s->contenders = s->last_contender = nullptr;
    schedule_forget_service(s);
}
