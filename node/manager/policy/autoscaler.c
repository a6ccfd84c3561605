/* Collects the load of tasks, and changes the replicas of their services to match it. */
#include "node/manager/policy/autoscaler.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/collections/omap_records.h"
#include "node/manager/orchestrator/replica_count.h"
#include "node/manager/orchestrator/service.h"

#define SAMPLE_LIFE_NS (3 * LOAD_INTERVAL_NS)
/* "limited" stays set this long, and "unmeasured" is set only after this long, so that the
 * status does not flip with every measurement. */
#define NOTICE_NS (10 * LOAD_INTERVAL_NS)

struct sample {
    struct task_load counters;
    double rate[LOAD_KINDS];        /* between the last two reports */
    mono_ns expires;                /* when `rate` becomes too old to use */
    mono_ns counted_at, rate_since; /* when the last two reports came */
};

struct watch {
    struct autoscale_trend trend;
    mono_ns complete_at; /* when all running tasks last had a measurement */
    mono_ns limited_until;
};

void autoscaler_clear(struct autoscaler *a)
{
    omap_free_records(&a->samples);
    omap_free_records(&a->watches);
    timers_clear(&a->due);
}

/* --- Measurements */

void autoscaler_changed(struct autoscaler *a, const struct store_change *c)
{
    if (c->kind == OBJECT_TASK && c->after == NULL)
        free(omap_remove(&a->samples, id_slice(&c->before->id)));
}

void autoscaler_measured(struct autoscaler *a, const struct store *s, const struct id *node,
                         const struct task_load *load, mono_ns now)
{
    const struct task *t = store_task(s, &load->task_id);
    struct sample *sample;
    struct task_load old;
    mono_ns since;
    double ns;

    if (t == NULL || !t->measured || !id_equal(&t->node_id, node) ||
        t->status.state != TASK_RUNNING)
        return;
    sample = omap_open_record(&a->samples, id_slice(&t->id), sizeof(*sample));
    if (sample == NULL)
        return; /* the task counts as not measured */
    old = sample->counters;
    sample->counters = *load;
    since = sample->counted_at;
    sample->counted_at = now;
    if (old.read_at == 0 || load->read_at <= old.read_at || load->cpu_ns < old.cpu_ns ||
        load->connections < old.connections)
        return;
    ns = (double)(load->read_at - old.read_at);
    sample->rate[LOAD_CPU] = (double)(load->cpu_ns - old.cpu_ns) / ns;
    sample->rate[LOAD_REQUESTS] = (double)(load->connections - old.connections) * 1e9 / ns;
    sample->rate_since = since;
    sample->expires = now + SAMPLE_LIFE_NS;
}

static void set_measured(struct plan *p, const struct id *service, bool measured)
{
    struct tasks_view tasks = plan_tasks_of_service(p, service);

    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *seen = tasks.items[i];
        struct task *t =
            task_is_live(seen) && seen->measured != measured ? plan_edit_task(p, &seen->id) : NULL;

        if (t != NULL)
            t->measured = measured;
    }
}

static void toggle_status(struct plan *p, const struct id *service)
{
    struct service *s = plan_edit_service(p, service);

    if (s == NULL)
        return;
    if (s->autoscale != NULL) {
        fields_deinit(&autoscale_status_type, s->autoscale);
        free(s->autoscale);
        s->autoscale = NULL;
        return;
    }
    s->autoscale = calloc(1, sizeof(*s->autoscale));
    if (s->autoscale == NULL)
        p->err = -ENOMEM;
}

/* Returns the time of the next decision. All services get the same time, so that one reconcile
 * pass serves them all. */
static mono_ns next_decision(const struct plan *p)
{
    return (p->now.mono / LOAD_INTERVAL_NS + 1) * LOAD_INTERVAL_NS;
}

void autoscaler_reconcile(struct autoscaler *a, struct plan *p, const struct service *s)
{
    bool wanted = autoscale_is_wanted(&s->spec);

    if (!wanted && s->autoscale == NULL)
        return;
    set_measured(p, &s->id, wanted);
    if (wanted != (s->autoscale != NULL))
        toggle_status(p, &s->id);
    if (p->err == 0 && !timers_has(&a->due, &s->id))
        p->err = timers_set(&a->due, &s->id, next_decision(p));
}

/* --- Decisions */

/* Returns whether the sample is from the task's start-up. The CPU time of a start must not count
 * as load: Shoal would add tasks, whose starts would add more load. */
static bool is_warming_up(const struct plan *p, const struct autoscale_rule *rule,
                          const struct task *t, const struct sample *sample)
{
    wall_ns measured_from = p->now.wall - (wall_ns)(p->now.mono - sample->rate_since);

    return rule->target[LOAD_CPU] > 0 && measured_from - t->running_since < (wall_ns)rule->warm_up;
}

static struct autoscale_load sum_load(const struct autoscaler *a, const struct plan *p,
                                      const struct service *s, const struct autoscale_rule *rule,
                                      struct watch *w)
{
    struct autoscale_load load = { .replicas = service_replicas(&s->spec) };
    struct store_iter it;
    bool complete = true;

    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, t) {
        const struct sample *sample = omap_get(&a->samples, id_slice(&t->id));

        if (!task_is_live(t) || t->status.state != TASK_RUNNING)
            continue;
        if (sample == NULL || sample->expires <= p->now.mono) {
            complete = false;
            continue;
        }
        load.sum[LOAD_REQUESTS] += sample->rate[LOAD_REQUESTS];
        if (is_warming_up(p, rule, t, sample))
            continue;
        load.sum[LOAD_CPU] += sample->rate[LOAD_CPU];
        /* A task that is not ready gets no requests, and would lower the average. */
        load.measured += task_is_ready(t);
    }
    if (complete || w->complete_at == 0)
        w->complete_at = p->now.mono;
    return load;
}

/* Sets the number of replicas. The spec's version stays the same, so the change starts no update
 * and cannot be rolled back. */
static void scale(struct plan *p, struct service *s, const struct autoscale_rule *rule,
                  const struct autoscale_load *load, const struct autoscale_decision *d)
{
    char text[200];

    (void)snprintf(text, sizeof(text),
                   "scaled from %" PRIu64 " to %" PRIu64
                   " replicas at %.2f %s per task (target %g)",
                   load->replicas, d->replicas, load->sum[d->by] / (double)MAX(load->measured, 1U),
                   d->by == LOAD_CPU ? "CPUs" : "requests/s", rule->target[d->by]);
    *s->spec.mode.replicated->replicas = d->replicas;
    s->autoscale->scaled_at = p->now.wall;
    if (str_set(&s->autoscale->message, text) < 0)
        p->err = -ENOMEM;
}

static void decide(struct autoscaler *a, struct plan *p, const struct id *id,
                   const struct autoscale_rule *rule)
{
    struct watch *w = omap_open_record(&a->watches, id_slice(id), sizeof(*w));
    struct service *s = plan_edit_service(p, id);
    struct autoscale_decision d;
    struct autoscale_load load;

    if (w == NULL || s == NULL) {
        p->err = -ENOMEM;
        return;
    }
    load = sum_load(a, p, s, rule, w);
    if (update_is_unfinished(p, s))
        w->trend.lower = 0; /* the delay of a scale-down starts after the update */
    d = autoscale_decide(rule, &load, &w->trend, p->now.mono);
    if (d.limited)
        w->limited_until = p->now.mono + NOTICE_NS;
    if (d.replicas != load.replicas)
        scale(p, s, rule, &load, &d);
    s->autoscale->limited = d.replicas == rule->max && p->now.mono < w->limited_until;
    s->autoscale->unmeasured = p->now.mono >= w->complete_at + NOTICE_NS;
}

mono_ns autoscaler_pass(struct autoscaler *a, struct plan *p)
{
    struct id id;

    while (p->err == 0 && timers_due(&a->due, p->now.mono, &id)) {
        const struct service *s = plan_get_service(p, &id);
        struct autoscale_rule rule;
        struct errmsg why; /* unused here; `service why` reports invalid labels */

        if (s == NULL || s->autoscale == NULL || autoscale_read(&s->spec, &rule, &why) < 0) {
            timers_cancel(&a->due, &id);
            free(omap_remove(&a->watches, id_slice(&id)));
            continue;
        }
        p->err = timers_set(&a->due, &id, next_decision(p));
        decide(a, p, &id, &rule);
    }
    return timers_next(&a->due);
}
