/* node/worker/agent/agent_driver_load.c - Reports the usage counters of this node's autoscaled tasks to
 * the leader, which computes the rates. A round reads one task after the other and sends one
 * report. A node without such tasks has no rounds. */
#include <stdio.h>
#include <stdlib.h>

#include "node/worker/agent/agent_driver_impl.h"

struct load_round {
    struct agent_driver *driver; /* NULL: closed */
    struct id task_id;           /* being read; none at first */
    struct report report;
};

static void read_next(struct load_round *r);

static bool is_measured(const struct task *t)
{
    return t != NULL && t->measured && task_is_live(t);
}

static const struct task *next_measured(const struct agent_driver *d, const struct id *after)
{
    const struct assigned *row;
    char key[64];

    (void)snprintf(key, sizeof(key), "task/%s", after->text);
    row = agent_next_row(d->agent, key);
    while (row != NULL && !is_measured(row->task))
        row = agent_next_row(d->agent, row->key);
    return row == NULL ? NULL : row->task;
}

static void on_stats(void *owner, int err, const char *message, const struct container_stats *stats)
{
    struct load_round *r = owner;
    struct task_load *load = err < 0 ? NULL : LIST_ADD(&r->report.loads);

    (void)message; /* it does not run */
    if (load != NULL)
        *load = (struct task_load){ .task_id = r->task_id,
                                    .read_at = uv_hrtime(),
                                    .cpu_ns = stats->cpu_ns,
                                    .connections = stats->tcp_accepted };
    read_next(r);
}

static void read_next(struct load_round *r)
{
    struct agent_driver *d = r->driver;
    const struct task *t = d == NULL ? NULL : next_measured(d, &r->task_id);

    if (t != NULL && r->report.loads.count < ASSIGNED_MAX) {
        r->task_id = t->id;
        runtime_container_stats(d->cfg.runtime, r->task_id.text, on_stats, r);
        return;
    }
    if (d != NULL) {
        d->load_round = NULL;
        if (r->report.loads.count > 0 && d->phase == AGENT_RUNNING && agent_is_connected(d->agent))
            d->cfg.send(d->cfg.ctx,
                        &(struct dispatch){ .kind = DISPATCH_REPORT, .report = &r->report });
    }
    fields_deinit(&report_type, &r->report);
    free(r);
}

void load_note(struct agent_driver *d, const struct assign *rows)
{
    for (size_t i = 0; i < rows->rows.count && d->load_at == MONO_NEVER; i++)
        if (is_measured(rows->rows.items[i].task))
            d->load_at = mono_after(uv_hrtime(), LOAD_INTERVAL_NS);
}

mono_ns load_pass(struct agent_driver *d, mono_ns now)
{
    if (now < d->load_at)
        return d->load_at;
    d->load_at = next_measured(d, &(struct id){ "" }) == NULL ? MONO_NEVER : now + LOAD_INTERVAL_NS;
    if (d->load_at == MONO_NEVER || d->load_round != NULL)
        return d->load_at;
    d->load_round = calloc(1, sizeof(*d->load_round));
    if (d->load_round != NULL) {
        d->load_round->driver = d;
        read_next(d->load_round);
    }
    return d->load_at;
}

void load_close(struct agent_driver *d)
{
    if (d->load_round != NULL)
        d->load_round->driver = NULL;
}
