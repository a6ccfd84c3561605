/* node/worker/agent/agent_driver_ports.c - Gathers the published ports of this node's assignment and the
 * ports on which programs of the host listen, so that ports.h can decide which ones this node
 * serves. */
#include <errno.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/log.h"
#include "base/text/endpoint.h"
#include "base/text/parse.h"
#include "node/shared/object/host_access.h"
#include "node/worker/agent/agent_driver_impl.h"

/* --- The ports of a row */

struct port_wish publish_wish_of_service(const struct service_record *s, const struct port *port)
{
    return (struct port_wish){ .service_id = s->service_id,
                               .service = s->name,
                               .port = port,
                               .address = port->address,
                               .is_overridden = s->takes_ports };
}

struct port_wish publish_wish_of_task(const struct task *t, const struct port *port)
{
    struct port_wish w = { .service_id = t->service_id,
                           .service = t->service_name,
                           .port = port,
                           .is_overridden = port_conflict_is_overridden(&t->spec) };

    /* The ports of a new task can be older than its spec; one that is quarantined has no spec. */
    w.address = str_or(host_access_port_address(&t->spec, port), port->address);
    return w;
}

/* Reads the next one from *at on. False: there are no more. */
static bool next_wish(const struct assigned *row, size_t *at, struct port_wish *out)
{
    const struct service_record *s = row->service;
    const struct task *t = row->task;

    while (s != NULL && *at < s->ports.count + s->bound_ports.count) {
        size_t i = (*at)++;

        *out = publish_wish_of_service(
            s, i < s->ports.count ? &s->ports.items[i] : &s->bound_ports.items[i - s->ports.count]);
        if (out->port->published_port != 0)
            return true;
    }
    while (t != NULL && *at < t->ports.count) {
        const struct port *p = &t->ports.items[(*at)++];

        if (p->publish_mode == PUBLISH_HOST && p->published_port != 0 && !wants_host_network(t)) {
            *out = publish_wish_of_task(t, p);
            return true;
        }
    }
    return false;
}

static bool has_ended(const struct assigned *row)
{
    return row->task != NULL && task_state_is_terminal(row->task->status.state);
}

/* The rows of services and then those of tasks are the last ones. */
static const struct assigned *next_row(const struct agent_driver *d, const struct assigned *row)
{
    return agent_next_row(d->agent, row == NULL ? "service/" : row->key);
}

enum which_tasks { TASKS_THAT_LAST, ALL_TASKS };

static int want_ports(struct agent_driver *d, enum which_tasks which, mono_ns now)
{
    ports_begin(d->ports, now);
    for (const struct assigned *row = next_row(d, NULL); row != NULL; row = next_row(d, row)) {
        struct port_wish wish;

        for (size_t at = 0; (which == ALL_TASKS || !has_ended(row)) && next_wish(row, &at, &wish);)
            if (ports_want(d->ports, &wish, now) < 0)
                return -ENOMEM;
    }
    return 0;
}

static bool has_ingress(const struct agent_driver *d)
{
    const struct assigned *row = agent_next_row(d->agent, "network/");

    for (; row != NULL && row->network != NULL; row = agent_next_row(d->agent, row->key))
        if (row->network->spec.ingress)
            return true;
    return false;
}

/* --- Deciding */

static uint16_t port_of(const char *text)
{
    struct endpoint_text e;

    return !str_is_empty(text) && endpoint_split(text, &e) && e.port != NULL
               ? (uint16_t)leading_uint(e.port)
               : 0;
}

static struct cluster_ports own_ports(const struct agent_driver *d)
{
    const struct node_description *node = d->cfg.description;
    const struct assigned *row = agent_next_row(d->agent, "cluster/");
    struct cluster_ports own = { .gossip = port_of(node->gossip_addr) };

    if (node->link_addrs.count > 0)
        own.link = port_of(node->link_addrs.items[0]);
    if (node->data_addrs.count > 0)
        own.data = port_of(node->data_addrs.items[0]);
    if (row != NULL && row->cluster != NULL && row->cluster->data_port != 0)
        own.data = (uint16_t)row->cluster->data_port;
    return own;
}

/* 1: there is something new to save. */
static int check(const struct agent_driver *d, struct ports *p, mono_ns now)
{
    const struct cluster_ports own = own_ports(d);
    struct overlay_listeners found = { 0 };
    struct overlay_port_set numbers = { 0 };
    enum overlay_naming naming;
    bool has_changed;
    int rc = 0;

    if (ports_to_check(p, &numbers, &naming))
        rc = overlay_listeners_read(d->cfg.overlay, &numbers, naming, &found);
    has_changed = ports_check(p, rc < 0 ? NULL : &found, &own, now);
    free(found.all.items);
    free(found.addresses.items);
    return rc < 0 ? rc : has_changed;
}

int publish_loaded(struct agent_driver *d, mono_ns now)
{
    int rc;

    d->are_ports_stale = true;
    if (d->ports->is_loaded)
        return 0;
    rc = want_ports(d, ALL_TASKS, now);
    ports_adopt(d->ports);
    return rc;
}

int publish_decide(struct agent_driver *d, mono_ns now)
{
    int rc;

    if (d->are_ports_stale) {
        if (want_ports(d, TASKS_THAT_LAST, now) < 0)
            return -ENOMEM;
        ports_end(d->ports, has_ingress(d), now);
        d->are_ports_stale = false;
    }
    rc = now < d->ports->check_at ? 0 : check(d, d->ports, now);
    if (rc < 0)
        log_error("agent",
                  "cannot list the ports that programs listen on: %s; new published "
                  "ports stay closed until that works",
                  err_text(rc));
    d->row_changed = d->row_changed || rc > 0;
    return 0;
}

/* --- Opening a port that its program has given up */

static bool has_released_port(const struct agent_driver *d, const struct assigned *row)
{
    struct port_wish wish;

    for (size_t at = 0; !has_ended(row) && next_wish(row, &at, &wish);)
        if (ports_is_released(d->ports, &wish))
            return true;
    return false;
}

static void on_reopened(UNUSED void *ctx, int err, const char *why)
{
    if (err < 0)
        log_error("agent",
                  "cannot open the ports of a task: %s; `shoal service update --force` "
                  "replaces it",
                  why);
}

/* False: later. Only while its container runs is it certain that the task has a sandbox, and keeps it. */
static bool reopen_task(struct agent_driver *d, const struct task *t)
{
    const struct container_info *info = runtime_container_inspect(d->cfg.runtime, t->id.text);
    struct task_sandbox wanted;
    struct errmsg why = { "" };

    if (info == NULL || info->state != CONTAINER_RUNNING ||
        sandbox_of_task(d, t, &wanted, &why) < 0)
        return false;
    overlay_sandbox_create(d->cfg.overlay, &wanted.sandbox, on_reopened, NULL);
    return true;
}

mono_ns publish_pass(struct agent_driver *d, mono_ns now)
{
    bool are_open = true;

    if (!d->ports->has_released)
        return d->ports->check_at;
    if (now < d->reopen_at)
        return MIN(d->ports->check_at, d->reopen_at);
    for (const struct assigned *row = next_row(d, NULL); row != NULL; row = next_row(d, row)) {
        if (!has_released_port(d, row))
            continue;
        if (row->task != NULL)
            are_open = reopen_task(d, row->task) && are_open;
        else
            network_row(d, &(struct agent_operation){ .kind = AGENT_NETWORK_SET, .row = row });
    }
    if (are_open)
        ports_released_are_open(d->ports);
    d->reopen_at = are_open ? 0 : mono_after(now, PORT_CHECK_NS);
    return are_open ? d->ports->check_at : MIN(d->ports->check_at, d->reopen_at);
}

/* --- Answers */

static int want_range(struct ports *p, const struct port_range *r, mono_ns now)
{
    struct port port = r->first;
    const struct port_wish wish = { .service_id = r->service_id,
                                    .service = r->service,
                                    .port = &port,
                                    .address = port.address,
                                    .is_overridden = r->is_overridden };
    int rc = 0;

    for (uint32_t i = 0; i <= r->others && port.published_port <= UINT16_MAX && rc == 0; i++) {
        rc = ports_want(p, &wish, now);
        port.published_port++;
    }
    return rc;
}

int agent_driver_port_conflicts(const struct agent_driver *d, const struct port_question *q,
                                struct port_conflict_list *out)
{
    mono_ns now = uv_hrtime();
    struct ports asked;
    int rc = 0;

    if (q == NULL)
        return ports_conflicts(d->ports, out);
    ports_init(&asked);
    for (size_t i = 0; i < q->ranges.count && rc == 0; i++)
        rc = want_range(&asked, &q->ranges.items[i], now);
    ports_inherit(&asked, d->ports);
    if (rc == 0)
        rc = check(d, &asked, now);
    if (rc >= 0)
        rc = ports_conflicts(&asked, out);
    ports_deinit(&asked);
    return rc;
}
