/* node/daemon/usage_meter.c - Samples the CPU and memory use of this node's tasks.
 *
 * A round reads one container after the other, so it takes one thread of the pool at most. Without
 * memory a sample is missing, and nothing else depends on it. */
#include "node/daemon/usage_meter.h"

#include <stdlib.h>

#include "base/sys/clock.h"
#include "node/worker/agent/agent_driver.h"

struct usage_round {
    struct usage_meter *meter; /* NULL: it is gone */
    struct runtime *runtime;
    size_t count; /* left to read, from the end */
    struct usage_sample samples[];
};

struct listing {
    const struct agent_driver *agent;
    struct usage_sample *samples; /* NULL: only count */
    size_t count;
};

static void list_task(void *owner, const struct container_info *info)
{
    struct listing *l = owner;
    const struct task *t = info->pid == 0 ? NULL : agent_driver_task(l->agent, info->spec->id);

    if (t == NULL || l->count == USAGE_TASKS_MAX)
        return;
    if (l->samples != NULL)
        l->samples[l->count] = (struct usage_sample){ .task_id = t->id,
                                                      .service_id = t->service_id,
                                                      .started_at = info->started };
    l->count++;
}

static void read_next(struct usage_round *r);

static void on_stats(void *owner, int err, const char *message, const struct container_stats *stats)
{
    struct usage_round *r = owner;
    struct usage_sample *s = &r->samples[--r->count];

    (void)message; /* it has ended meanwhile */
    if (err == 0 && r->meter != NULL) {
        s->read_at = stats->read_at;
        s->cpu_ns = stats->cpu_ns;
        s->memory_bytes = stats->memory_bytes - MIN(stats->memory_cache_bytes, stats->memory_bytes);
        IGNORE(usage_add(&r->meter->usage, s));
    }
    read_next(r);
}

static void read_next(struct usage_round *r)
{
    if (r->meter != NULL && r->count > 0) {
        runtime_container_stats(r->runtime, r->samples[r->count - 1].task_id.text, on_stats, r);
        return;
    }
    if (r->meter != NULL)
        r->meter->round = NULL;
    free(r);
}

void usage_meter_tick(struct usage_meter *m, struct runtime *runtime,
                      const struct agent_driver *agent)
{
    struct listing found = { .agent = agent };
    mono_ns now = clock_mono();

    if (now < m->due || m->round != NULL)
        return;
    /* Counted from when it was due, so that the length of ticks does not stretch the interval. */
    m->due = (now - m->due < USAGE_INTERVAL_NS ? m->due : now) + USAGE_INTERVAL_NS;
    usage_expire(&m->usage, clock_wall());
    if (agent == NULL)
        return;
    runtime_container_list(runtime, list_task, &found);
    m->round = calloc(1, sizeof(*m->round) + found.count * sizeof(struct usage_sample));
    if (m->round == NULL)
        return;
    found = (struct listing){ .agent = agent, .samples = m->round->samples };
    runtime_container_list(runtime, list_task, &found);
    m->round->meter = m;
    m->round->runtime = runtime;
    m->round->count = found.count;
    read_next(m->round);
}

void usage_meter_deinit(struct usage_meter *m)
{
    if (m->round != NULL)
        m->round->meter = NULL;
    fields_deinit(&node_usage_type, &m->usage);
}
