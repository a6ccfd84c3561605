/* Decides before a change of a service which nodes are asked about its ports, and what their answers mean. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/explain/node_report.h"
#include "node/manager/scheduler/constraint.h"
#include "node/shared/object/host_access.h"

#define WARNINGS_MAX    16
#define NODES_NAMED_MAX 4 /* in one warning */

/* --- The questions */

static bool has_complaint(const struct store *s, const struct id *service)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        for (size_t i = 0; i < n->description.problems.services.count; i++)
            if (id_equal(&n->description.problems.services.items[i].service_id, service))
                return true;
    return false;
}

static bool has_same_ports(const struct service_spec *a, const struct service_spec *b)
{
    if (a->endpoint == NULL || !fields_equal(&endpoint_spec_type, a->endpoint, b->endpoint) ||
        port_conflict_is_overridden(&a->task) != port_conflict_is_overridden(&b->task))
        return false;
    for (size_t i = 0; i < b->endpoint->ports.count; i++) {
        const struct port *p = &b->endpoint->ports.items[i];

        if (strcmp(host_access_port_address(&a->task, p), host_access_port_address(&b->task, p)) !=
            0)
            return false;
    }
    return true;
}

/* On the host's network a task is itself the program that listens. */
static bool may_open(const struct service_spec *spec, const struct port *p, const struct node *n)
{
    const struct network_target_list *targets = service_networks(spec);

    for (size_t i = 0; i < targets->count; i++)
        if (strcmp(str_or_empty(targets->items[i].target), "host") == 0)
            return false;
    return p->published_port != 0 &&
           (p->publish_mode == PUBLISH_INGRESS || spec->task.placement == NULL ||
            constraints_hold(&spec->task.placement->constraints, n));
}

static bool continues(const struct port_range *r, const struct port_range *next)
{
    return r->others + 1 < SERVICE_PORTS_MAX &&
           r->first.published_port + r->others + 1 == next->first.published_port &&
           r->first.protocol == next->first.protocol &&
           r->first.publish_mode == next->first.publish_mode &&
           strcmp(str_or_empty(r->first.address), str_or_empty(next->first.address)) == 0 &&
           strcmp(str_or_empty(r->service), str_or_empty(next->service)) == 0;
}

static int add_range(struct port_question *q, const struct port_range *next)
{
    struct port_range *r = q->ranges.count == 0 ? NULL : &q->ranges.items[q->ranges.count - 1];

    if (r != NULL && continues(r, next)) {
        r->others++;
        return 0;
    }
    if (q->ranges.count == PORT_RANGES_MAX)
        return 0;
    r = LIST_ADD(&q->ranges);
    return r == NULL ? -ENOMEM : fields_copy(&port_range_type, next, r);
}

/* NULL: no memory. */
static struct port_question *question_for(const struct node *n, struct survey *survey)
{
    struct node_probe *p;

    for (size_t i = 0; i < survey->probes.count; i++)
        if (id_equal(&survey->probes.items[i].node, &n->id))
            return survey->probes.items[i].wants_ports;
    p = LIST_ADD(&survey->probes);
    if (p == NULL || str_set(&p->name, n->description.hostname) < 0)
        return NULL;
    p->node = n->id;
    p->wants_ports = calloc(1, sizeof(*p->wants_ports));
    return p->wants_ports;
}

/* Whether the change adds the port, and the user has not said who is to have it in a conflict. */
static bool is_demanded(const struct service *now, const struct service_spec *spec,
                        const struct port *p)
{
    const struct task_container *c = spec->task.container;

    for (size_t i = 0;
         now != NULL && now->spec.endpoint != NULL && i < now->spec.endpoint->ports.count; i++)
        if (now->spec.endpoint->ports.items[i].published_port == p->published_port &&
            now->spec.endpoint->ports.items[i].protocol == p->protocol &&
            strcmp(host_access_port_address(&now->spec.task, &now->spec.endpoint->ports.items[i]),
                   host_access_port_address(&spec->task, p)) == 0)
            return false;
    return p->published_port != 0 && c != NULL && str_map_get(&c->labels, LABEL_TAKE_PORTS) == NULL;
}

/* A node's answer lumps a service's ports together. So if any is demanded, the question has only such ports. */
static int plan_node(const struct node *n, const struct service *now,
                     const struct service_spec *spec, struct survey *out)
{
    struct port_question *q = NULL;
    bool demands = false;

    for (size_t i = 0; i < spec->endpoint->ports.count; i++)
        demands = demands || is_demanded(now, spec, &spec->endpoint->ports.items[i]);
    for (size_t i = 0; i < spec->endpoint->ports.count; i++) {
        const struct port *p = &spec->endpoint->ports.items[i];
        struct port_range r = { .service = spec->name,
                                .first = *p,
                                .is_demanded = demands,
                                .is_overridden = port_conflict_is_overridden(&spec->task) };
        char address[65];

        if (!may_open(spec, p, n) || (demands && !is_demanded(now, spec, p)))
            continue;
        (void)snprintf(address, sizeof(address), "%s", host_access_port_address(&spec->task, p));
        r.first.address = address;
        r.first.name = NULL;
        if (now != NULL)
            r.service_id = now->id;
        q = q != NULL ? q : question_for(n, out);
        if (q == NULL || add_range(q, &r) == -ENOMEM) /* admission refuses an invalid address */
            return -ENOMEM;
    }
    return 0;
}

int survey_plan_ports(const struct store *s, const struct service *now,
                      const struct service_spec *spec, struct survey *out)
{
    struct store_iter it;

    if (spec->endpoint == NULL || spec->endpoint->ports.count == 0 ||
        (now != NULL && has_same_ports(&now->spec, spec) && !has_complaint(s, &now->id)))
        return 0;
    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (n->status.state == NODE_READY && out->probes.count < SURVEY_NODES_MAX &&
            plan_node(n, now, spec, out) < 0)
            return -ENOMEM;
    return 0;
}

int survey_plan_listeners(const struct store *s, const struct service *service, struct survey *out)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, s, &service->id, t) {
        const struct node *n = store_node(s, &t->node_id);

        if (t->ports.count > 0 && t->desired_state == TASK_RUNNING && n != NULL &&
            n->status.state == NODE_READY &&
            (t->status.state == TASK_RUNNING || t->status.state == TASK_STARTING))
            return question_for(n, out) == NULL ? -ENOMEM : 0;
    }
    return 0;
}

/* --- The answers. Most conflicts are the same on all nodes, and get one warning. */

static bool has_conflict(const struct node_probe *p, const struct port_conflict *c)
{
    for (size_t i = 0; i < p->report.ports.count; i++)
        if (fields_equal(&port_conflict_type, &p->report.ports.items[i], c))
            return true;
    return false;
}

/* Only for the first probe that has it. */
static int warn(const struct survey *survey, size_t probe, const struct port_conflict *c,
                struct str_list *out)
{
    char text[PORT_CONFLICT_TEXT_MAX], remedy[PORT_CONFLICT_TEXT_MAX], warning[2048];
    char nodes[NODES_NAMED_MAX * 260 + 32];
    size_t count = 0, len = 0;

    for (size_t i = 0; i < survey->probes.count; i++) {
        const struct node_probe *p = &survey->probes.items[i];

        if (!has_conflict(p, c))
            continue;
        if (i < probe)
            return 0;
        if (++count <= NODES_NAMED_MAX)
            len += (size_t)snprintf(nodes + len, sizeof(nodes) - len, "%s%.256s",
                                    count > 1 ? ", " : "", str_or(p->name, p->node.text));
    }
    nodes[len] = '\0';
    if (count > NODES_NAMED_MAX)
        (void)snprintf(nodes + len, sizeof(nodes) - len, " and %zu more", count - NODES_NAMED_MAX);
    (void)snprintf(warning, sizeof(warning), "%s%s%son node%s %s: %s; %s",
                   str_is_empty(c->service) ? "" : "service ", str_or_empty(c->service),
                   str_is_empty(c->service) ? "" : " ", count > 1 ? "s" : "", nodes,
                   port_conflict_text(c, text), port_conflict_remedy(c, remedy));
    return str_list_append(out, warning);
}

/* An installer in a standalone container may hand its port in host mode over to the service that it has created. */
static bool is_refused(const struct port_range *r, const struct port_conflict *c)
{
    return r->is_demanded && strcmp(str_or_empty(r->service), str_or_empty(c->service)) == 0 &&
           (r->first.publish_mode != PUBLISH_HOST ||
            strcmp(str_or_empty(c->program), PORT_PROGRAM_CONTAINER) != 0);
}

int survey_check_ports(const struct survey *survey, struct errmsg *why)
{
    char text[PORT_CONFLICT_TEXT_MAX];

    for (size_t i = 0; i < survey->probes.count; i++) {
        const struct node_probe *p = &survey->probes.items[i];

        for (size_t k = 0; p->wants_ports != NULL && k < p->report.ports.count; k++) {
            const struct port_conflict *c = &p->report.ports.items[k];

            for (size_t r = 0; r < p->wants_ports->ranges.count && !port_conflict_is_served(c); r++)
                if (is_refused(&p->wants_ports->ranges.items[r], c))
                    return errmsg_set(
                        why, ERR_INVALID,
                        "service %s would get no connections on node %.256s, where %s. Publish "
                        "another port%s",
                        str_or_empty(c->service), str_or(p->name, p->node.text),
                        port_conflict_text(c, text),
                        c->use == PORT_RESERVED
                            ? ""
                            : ", or stop that program. The container label " LABEL_TAKE_PORTS
                              "=true takes the port on all nodes, and =false leaves it to such "
                              "programs");
        }
    }
    return 0;
}

int survey_warn_of_ports(const struct survey *survey, struct str_list *out)
{
    for (size_t i = 0; i < survey->probes.count; i++) {
        const struct port_conflict_list *found = &survey->probes.items[i].report.ports;

        for (size_t k = 0; k < found->count && out->count < WARNINGS_MAX; k++)
            if (warn(survey, i, &found->items[k], out) < 0)
                return -ENOMEM;
    }
    return 0;
}
