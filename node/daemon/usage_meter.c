/* node/daemon/usage_meter.c - Samples the CPU and memory use of this node and its containers.
 *
 * A round reads one container after the other, so it takes one thread of the pool at most. Without
 * memory a sample is missing, and nothing else depends on it. */
#include "node/daemon/usage_meter.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/sys/clock.h"
#include "base/utf8.h"
#include "node/daemon/member/member.h"
#include "node/worker/agent/agent_driver.h"
#include "node/worker/host/memory.h"
#include "node/worker/local/local.h"

#define TASK_ID_LABEL "com.docker.swarm.task.id"

/* NOLINTNEXTLINE(misc-redundant-expression): the two are defined apart */
static_assert(USAGE_INTERVAL_NS == TIMELINE_SLOT_S * NS_PER_S, "one round serves both");

struct usage_round {
    struct usage_meter *meter; /* NULL: it is gone */
    struct runtime *runtime;
    struct member *member; /* only while the containers are listed */
    wall_ns previous_at;   /* of the round before; 0: none */
    mono_ns elapsed;       /* since then */
    uint32_t source;       /* 0: the node is in no cluster */
    char hostname[TIMELINE_NAME_LEN_MAX + 1];
    struct container_reading *containers;
    size_t count, next;
};

static const struct task *task_of(struct member *member, const struct container_info *info)
{
    const struct agent_driver *agent = member_agent(member);
    const char *id = str_map_get(&info->spec->labels, TASK_ID_LABEL);

    return agent == NULL || id == NULL ? NULL : agent_driver_task(agent, id);
}

static struct container_reading describe(const struct container_info *info, const struct task *t)
{
    struct container_reading c = { .started_at = info->started };

    (void)snprintf(c.id, sizeof(c.id), "%s", info->spec->id);
    (void)snprintf(c.name, sizeof(c.name), "%s", str_or(info->spec->name, info->spec->id));
    if (t != NULL) {
        (void)snprintf(c.service, sizeof(c.service), "%s", str_or_empty(t->service_name));
        c.task_id = t->id;
        c.service_id = t->service_id;
        c.slot = t->slot;
    }
    return c;
}

/* Adds the figures of `row` to the container's service, or to the container itself. */
static void add_for(struct timeline_rows *rows, const struct container_reading *c,
                    struct timeline_row row)
{
    char name[TIMELINE_NAME_LEN_MAX + 1];

    (void)snprintf(name, sizeof(name), "%.*s", TIMELINE_NAME_LEN_MAX, str_or(c->service, c->name));
    row.kind = c->service[0] != '\0' ? TIMELINE_SERVICE : TIMELINE_CONTAINER;
    row.name = name;
    IGNORE(timeline_rows_add(rows, &row));
}

/* A task's restart is a new task, whose main container has its id. */
void usage_meter_on_container(struct usage_meter *m, struct member *member,
                              enum container_event_kind kind, const struct container_info *info)
{
    const char *id = info->spec->id;
    const struct task *t = kind == CONTAINER_EVENT_STARTED ? task_of(member, info) : NULL;
    bool is_restart = t != NULL ? t->restart_count > 0 && strcmp(id, t->id.text) == 0
                                : str_map_get(&m->started, id) != NULL;

    if (kind == CONTAINER_EVENT_STARTED && is_restart) {
        const struct container_reading c = describe(info, t);

        add_for(&m->restarts, &c, (struct timeline_row){ .restarts = 1 });
    } else if (kind == CONTAINER_EVENT_EXITED &&
               str_map_get(&info->spec->labels, TASK_ID_LABEL) == NULL) {
        IGNORE(str_map_set(&m->started, id, ""));
    } else if (kind == CONTAINER_EVENT_REMOVED) {
        str_map_remove(&m->started, id);
    }
}

/* Returns the last round's reading of the same run of the container, or NULL. */
static const struct container_reading *previous_of(const struct usage_meter *m,
                                                   const struct container_reading *c)
{
    for (size_t i = 0; i < m->readings.container_count; i++) {
        const struct container_reading *old = &m->readings.containers[i];

        if (old->read_at != 0 && old->started_at == c->started_at && strcmp(old->id, c->id) == 0)
            return old;
    }
    return NULL;
}

/* A container's processor time in this slot. What it has used before the daemon's first round is left out. */
static uint64_t cpu_ms_of(const struct usage_round *r, const struct container_reading *c)
{
    const struct container_reading *old = previous_of(r->meter, c);

    if (old != NULL)
        return timeline_cpu_per_slot(
            c->cpu_ns / NS_PER_MS - MIN(old->cpu_ns, c->cpu_ns) / NS_PER_MS, r->elapsed);
    if (r->previous_at == 0 || c->started_at < r->previous_at)
        return 0;
    return timeline_cpu_per_slot(c->cpu_ns / NS_PER_MS, (mono_ns)MAX(c->read_at - c->started_at,
                                                                     (wall_ns)USAGE_INTERVAL_NS));
}

static struct timeline_row sample(uint64_t memory_bytes, uint64_t cpu_ms)
{
    return (struct timeline_row){ .samples = 1,
                                  .sum_kib = memory_bytes / KIB,
                                  .peak_kib = memory_bytes / KIB,
                                  .cpu_ms = cpu_ms };
}

static void record(struct usage_round *r)
{
    struct usage_meter *m = r->meter;
    struct timeline_rows rows = m->restarts;
    uint64_t total = memory_total(), busy_ms = processors_busy_ms();
    int64_t now = m->round_at / (wall_ns)NS_PER_S;
    struct timeline_row node = sample(
        total - MIN(memory_available(), total),
        m->busy_ms == 0 ? 0
                        : timeline_cpu_per_slot(busy_ms - MIN(m->busy_ms, busy_ms), r->elapsed));

    m->restarts = (struct timeline_rows){ 0 };
    m->busy_ms = busy_ms;
    node.kind = TIMELINE_NODE;
    node.name = r->hostname;
    node.source = r->source;
    for (size_t i = 0; i < rows.list.count; i++)
        node.restarts += rows.list.items[i].restarts;
    IGNORE(timeline_rows_add(&rows, &node));
    for (size_t i = 0; i < r->count; i++)
        if (r->containers[i].read_at != 0)
            add_for(&rows, &r->containers[i],
                    sample(r->containers[i].memory_bytes, cpu_ms_of(r, &r->containers[i])));
    if (m->source != r->source) /* the next cluster must not learn the last one's services */
        fields_deinit(&timeline_type, &m->readings.own);
    m->source = r->source;
    /* Managers that have asked the daemon before this one go on from its count. */
    if (m->readings.own.change == 0)
        m->readings.own.change = (uint64_t)m->round_at;
    timeline_drop_from(&m->readings.own, now); /* they would be kept in place of new samples */
    if (r->source != 0)
        IGNORE(timeline_record(&m->readings.own, r->source, &rows, now));
    IGNORE(timeline_age(&m->readings.own, now, TIMELINE_OWN_KEPT_S));
    fields_deinit(&timeline_rows_type, &rows);
}

/* The name of a task's container changes with each restart, so a task is named by its service and slot. */
static void report_oom_kill(struct local *local, const struct container_reading *c)
{
    char name[sizeof(c->name)];

    if (c->slot != 0)
        (void)snprintf(name, sizeof(name), "%.230s.%" PRIu64, c->service, c->slot);
    else
        (void)snprintf(name, sizeof(name), "%s", str_or(c->service, c->name));
    local_report_oom_kill(local, name, c->read_at);
}

/* A kill is reported one round after it was seen, because the container may be about to exit of it, and
 * then its exit tells it. Kills from before the first round are left out, because the previous daemon
 * may have told them. */
static void note_oom_kills(const struct usage_round *r, struct container_reading *c)
{
    const struct usage_meter *m = r->meter;
    const struct container_info *info = runtime_container_inspect(r->runtime, c->id);
    const struct container_reading *old;

    if (c->oom_kills == 0 || info == NULL || info->pid == 0 || info->started != c->started_at)
        return;
    old = previous_of(m, c);
    if (old != NULL && old->oom_kills > old->oom_kills_told)
        report_oom_kill(m->local, c);
    if (old != NULL)
        c->oom_kills_told = old->oom_kills;
    else if (c->started_at < m->first_round_at)
        c->oom_kills_told = c->oom_kills;
    local_set_oom_kills_told(m->local, c->id, c->oom_kills_told);
}

static void read_next(struct usage_round *r);

static void on_stats(void *owner, int err, const char *message, const struct container_stats *stats)
{
    struct usage_round *r = owner;
    struct container_reading *c = &r->containers[r->next++];

    (void)message; /* it has ended meanwhile */
    if (err == 0 && r->meter != NULL) {
        c->read_at = stats->read_at;
        c->cpu_ns = stats->cpu_ns;
        c->throttled_ns = stats->throttled_ns;
        c->memory_bytes = stats->memory_bytes - MIN(stats->memory_cache_bytes, stats->memory_bytes);
        c->memory_limit_bytes = stats->memory_limit_bytes;
        c->processes = stats->pids;
        c->received_bytes = stats->net_rx_bytes;
        c->sent_bytes = stats->net_tx_bytes;
        c->read_bytes = stats->block_read_bytes;
        c->written_bytes = stats->block_write_bytes;
        c->oom_kills = stats->oom_kills;
        note_oom_kills(r, c);
        if (strcmp(c->id, c->task_id.text) == 0)
            IGNORE(usage_add(&r->meter->usage,
                             &(struct usage_sample){ c->task_id, c->service_id, c->started_at,
                                                     c->read_at, c->cpu_ns, c->memory_bytes }));
    }
    read_next(r);
}

static void read_next(struct usage_round *r)
{
    struct usage_meter *m = r->meter;

    if (m != NULL && r->next < r->count) {
        runtime_container_stats(r->runtime, r->containers[r->next].id, on_stats, r);
        return;
    }
    if (m != NULL) {
        record(r);
        free(m->readings.containers);
        m->readings.containers = r->containers;
        m->readings.container_count = r->count;
        m->round = NULL;
    } else {
        free(r->containers);
    }
    free(r);
}

static void list_container(void *owner, const struct container_info *info)
{
    struct usage_round *r = owner;
    struct container_reading *c;

    if (info->pid == 0 || r->count == USAGE_TASKS_MAX)
        return;
    c = fields_list_add(&r->containers, &r->count, sizeof(*c));
    if (c != NULL)
        *c = describe(info, task_of(r->member, info));
}

void usage_meter_tick(struct usage_meter *m, struct runtime *runtime, struct member *member)
{
    const wall_ns now = clock_wall(), slot = (wall_ns)USAGE_INTERVAL_NS;
    const struct id *node = member_node_id(member);
    struct usage_round *r;

    if (now / slot == m->round_at / slot || m->round != NULL || (r = calloc(1, sizeof(*r))) == NULL)
        return;
    *r = (struct usage_round){ m,
                               runtime,
                               member,
                               m->round_at,
                               clock_mono() - m->round_mono,
                               .source = node == NULL ? 0 : timeline_source(node) };
    (void)snprintf(r->hostname, sizeof(r->hostname), "%s",
                   str_or_empty(member_description(member)->hostname));
    utf8_repair(r->hostname);
    m->round = r;
    if (m->first_round_at == 0)
        m->first_round_at = now;
    m->round_at = now;
    m->round_mono += r->elapsed;
    usage_expire(&m->usage, now);
    runtime_container_list(runtime, list_container, r);
    read_next(r);
}

void usage_meter_deinit(struct usage_meter *m)
{
    if (m->round != NULL)
        m->round->meter = NULL;
    fields_deinit(&node_usage_type, &m->usage);
    fields_deinit(&timeline_rows_type, &m->restarts);
    fields_deinit(&timeline_type, &m->readings.own);
    fields_deinit(&timeline_type, &m->readings.cluster);
    str_map_clear(&m->started);
    free(m->readings.containers);
}
