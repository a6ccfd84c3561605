/* node/worker/agent/agent_driver_refusals.c - Collects the names and published ports that are not in force
 * on this node. They belong to no task, so they reach the managers with the node's description. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "node/worker/agent/agent_driver_impl.h"

void refusal_note(struct agent_driver *d, const struct assigned *row, const char *why)
{
    if (why[0] == '\0')
        str_map_remove(&d->refusals, row->key);
    else if (str_map_set(&d->refusals, row->key, why) < 0)
        log_warn("agent", "cannot report to the managers: %s: %s", row->key, why);
}

static int add_port(const struct port_conflict *c, struct service_problem_list *out)
{
    char text[PORT_CONFLICT_TEXT_MAX], message[PORT_CONFLICT_TEXT_MAX + 64];
    struct port_conflict lasting = *c;
    struct service_problem *p;

    if (port_conflict_is_served(c) || out->count >= SERVICE_PROBLEMS_MAX)
        return 0;
    lasting.has_stopped = false; /* a program that restarts is not worth an entry of the log */
    (void)snprintf(message, sizeof(message), "%s; `shoal doctor` lists the remedies",
                   port_conflict_text(&lasting, text));
    p = LIST_ADD(out);
    if (p == NULL)
        return -ENOMEM;
    p->service_id = c->service_id;
    return str_set(&p->message, message);
}

static int add_ports(const struct agent_driver *d, struct service_problem_list *out)
{
    struct port_conflict_list all = { 0 };
    int rc = ports_conflicts(d->ports, &all);

    for (size_t i = 0; i < all.count; i++) {
        if (rc == 0)
            rc = add_port(&all.items[i], out);
        fields_deinit(&port_conflict_type, &all.items[i]);
    }
    free(all.items);
    return rc;
}

int agent_driver_refusals(const struct agent_driver *d, struct service_problem_list *out)
{
    for (size_t i = 0; i < d->refusals.count && out->count < SERVICE_PROBLEMS_MAX; i++) {
        const struct assigned *row = agent_row(d->agent, d->refusals.items[i].key);
        struct service_problem *p;

        if (row == NULL)
            continue; /* the next pass removes it */
        p = LIST_ADD(out);
        if (p == NULL || str_set(&p->message, d->refusals.items[i].value) < 0)
            return -ENOMEM;
        p->service_id = row->service != NULL ? row->service->service_id : row->endpoint->service_id;
    }
    return add_ports(d, out);
}
