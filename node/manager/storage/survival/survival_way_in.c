/* Works out how clients would reach each published port and host name of a stack after the loss of
 * a node.
 *
 * If the cluster has a floating address, its move to another node is simulated. If the user has
 * declared a load balancer, tunnel or DNS with the label LABEL_WAY_IN, the declared route is
 * assumed to work, without any check. If the cluster has neither a floating address nor that label,
 * the result is "not known". */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "node/manager/orchestrator/service.h"
#include "node/manager/policy/floating.h"
#include "node/manager/scheduler/constraint.h"
#include "node/manager/storage/survival/exposure.h"
#include "node/manager/storage/survival/survival_impl.h"
#include "node/shared/https/hosts.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/host_access.h"
#include "node/shared/object/stack.h"
#include "overlaynet/address/ip.h"

/* The most ports and host names listed for one stack. A port range may have thousands. */
#define ENTRANCES_MAX 256

struct describer {
    struct plan *p;
    const struct service *s;
    struct stack_survival *stack;
    const struct cluster *cluster;
};

static void add_row(const struct describer *d, const char *name, const char *way)
{
    struct stack_entrance *e;

    if (d->stack->entrances.count == ENTRANCES_MAX)
        return;
    if ((e = LIST_ADD(&d->stack->entrances)) == NULL || str_set(&e->service, d->s->spec.name) < 0 ||
        str_set(&e->name, name) < 0 || str_set(&e->way, way) < 0)
        d->p->err = -ENOMEM;
}

static void add_unknown(const struct describer *d, const char *name, const char *obstacle)
{
    add_row(d, name, WAY_NOT_KNOWN);
    survival_note_unknown(d->p, d->stack, "%s", obstacle);
    if (str_is_empty(d->stack->caveat) && str_set(&d->stack->caveat, obstacle) < 0)
        d->p->err = -ENOMEM;
}

/* Reports a port or host name that no floating address serves. `obstacle` says why. If the user has
 * declared a load balancer, tunnel or DNS, the report names that route. Otherwise the route is
 * reported as "not known". */
static void add_without_address(const struct describer *d, const char *name, const char *obstacle)
{
    const char *own = exposure_own_way_in(d->p->store);
    char way[64];

    if (own == NULL) {
        add_unknown(d, name, obstacle);
        return;
    }
    (void)snprintf(way, sizeof(way), "your own %s", strcmp(own, "dns") == 0 ? "DNS" : own);
    add_row(d, name, way);
}

/* Adds an entrance (a port or host name) that is open on every node. `address` is the address to
 * which it is restricted, or "". */
static void add_common_entrance(const struct describer *d, const char *name, const char *address)
{
    struct errmsg obstacle = { EXPOSURE_NO_ADDRESS }, state;

    for (size_t i = 0; i < d->cluster->floating.count; i++) {
        const struct floating_address *a = &d->cluster->floating.items[i];

        if (address[0] != '\0' && strcmp(a->address, address) != 0)
            continue;
        if (floating_outcome(d->p->store, a, &state) == OUTCOME_DONE) {
            errmsg_set(&state, 0, "the floating address %s", a->address);
            add_row(d, name, state.text);
            return;
        }
        errmsg_set(&obstacle, 0, "the floating address %s is not working: %.400s", a->address,
                   state.text);
    }
    add_without_address(d, name, obstacle.text);
}

/* Adds an entrance (a port or host name) that is open only on some nodes or addresses. `how`
 * describes that restriction for the message. */
static void add_narrow_entrance(const struct describer *d, const char *name, const char *how)
{
    struct errmsg obstacle;

    errmsg_set(&obstacle, 0,
               "service %s %s, so Shoal cannot redirect the service's clients after a node "
               "failure; " TO_DECLARE_WAY_IN,
               d->s->spec.name, how);
    add_without_address(d, name, obstacle.text);
}

static bool may_get_address(const struct cluster *c, const struct node *n)
{
    bool is_allowed = c->floating.count == 0;

    if (n == NULL || node_is_down(n) || node_is_drained(n))
        return false;
    for (size_t i = 0; i < c->floating.count; i++)
        is_allowed = is_allowed || constraints_hold(&c->floating.items[i].constraints, n);
    return is_allowed;
}

/* Whether the service is global and has a ready task on every node that may get a floating address.
 * Being global is not enough: a paused node, for example, may get the address but gets no new
 * task. */
static bool runs_everywhere(const struct describer *d, const struct service *s)
{
    size_t nodes = 0, tasks = 0;
    struct store_iter it;

    if (!service_is_global(&s->spec))
        return false;
    STORE_EACH (&it, d->p->store, OBJECT_NODE, struct node, n)
        nodes += may_get_address(d->cluster, n);
    STORE_EACH_OF_SERVICE (&it, d->p->store, &s->id, t)
        tasks += task_is_live(t) && task_is_ready(t) &&
                 may_get_address(d->cluster, store_node(d->p->store, &t->node_id));
    return tasks >= nodes;
}

/* Whether `address` is a literal IP address, rather than an interface name or a subnet. */
static bool is_literal(const char *address)
{
    return ip_parse(slice_of_str(address), &(struct ip_addr){ 0 }) == 0;
}

static bool is_any_address(const char *address)
{
    return address[0] == '\0' || strcmp(address, "0.0.0.0") == 0 || strcmp(address, "::") == 0;
}

static bool is_loopback(const char *address)
{
    return strncmp(address, "127.", 4) == 0 || strcmp(address, "::1") == 0 ||
           strcmp(address, "lo") == 0;
}

static bool is_floating(const struct cluster *c, const char *address)
{
    for (size_t i = 0; i < c->floating.count; i++)
        if (strcmp(c->floating.items[i].address, address) == 0)
            return true;
    return false;
}

static bool is_of_a_node(const struct store *s, const char *address)
{
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_NODE, struct node, n)
        if (node_has_address(n, address))
            return true;
    return false;
}

/* Reports a port that is bound to an IP address that no node has reported as its own. The address
 * may belong to a node all the same, because nodes do not report their IPv6 addresses. Shoal thus
 * cannot tell whether the loss of a node would make the port unreachable. The result is "not
 * known", even if the user has declared a load balancer, tunnel or DNS. */
static void add_unowned_entrance(const struct describer *d, const char *name, const char *address)
{
    struct errmsg obstacle;

    errmsg_set(&obstacle, 0,
               "service %s binds a port only to %.64s, an address that may belong to a single "
               "machine. If that machine failed, the port would be unreachable. Publish the port "
               "on all addresses, or on a floating address",
               d->s->spec.name, address);
    add_unknown(d, name, obstacle.text);
}

/* Whether a service of the stack has a host name or a port that other machines can reach. */
static bool has_outer_entrance(const struct describer *d)
{
    struct store_iter it;

    STORE_EACH (&it, d->p->store, OBJECT_SERVICE, struct service, s) {
        if (s != d->s && (d->stack->is_service || strcmp(stack_of(&s->spec), d->stack->name) != 0))
            continue;
        if (!str_is_empty(str_map_get(&s->spec.labels, LABEL_HTTPS_HOSTS)))
            return true;
        for (size_t i = 0; i < s->endpoint.ports.count; i++)
            if (!is_loopback(host_access_port_address(&s->spec.task, &s->endpoint.ports.items[i])))
                return true;
    }
    return false;
}

/* Reports how clients reach a published port.
 *
 * Shoal has to guess the purpose of a port on a loopback address. If the stack also has a public
 * port or host name, the loopback port presumably serves local tools. Otherwise it presumably
 * serves a proxy on the host, which Shoal cannot check. */
static void describe_port(const struct describer *d, const struct port *port)
{
    const char *address = host_access_port_address(&d->s->spec.task, port);
    char name[128], how[128];

    (void)snprintf(name, sizeof(name), "%.64s%s%u/%s", is_any_address(address) ? "" : address,
                   is_any_address(address) ? "" : ":",
                   port->published_port != 0 ? port->published_port : port->target_port,
                   enum_text(&port_protocol_names, (int)port->protocol));
    (void)snprintf(how, sizeof(how), "binds a port only to %.64s", address);
    if (is_loopback(address) && has_outer_entrance(d))
        add_row(d, name, "any node, from localhost only");
    else if (port->publish_mode == PUBLISH_HOST &&
             !(runs_everywhere(d, d->s) && port->published_port != 0))
        add_narrow_entrance(d, name, "publishes a port in host mode");
    else if (is_any_address(address) || is_floating(d->cluster, address))
        add_common_entrance(d, name, is_any_address(address) ? "" : address);
    else if (is_literal(address) && !is_loopback(address) && !is_of_a_node(d->p->store, address))
        add_unowned_entrance(d, name, address);
    else
        add_narrow_entrance(d, name, how);
}

static const struct service *find_proxy(const struct store *s)
{
    const struct service *proxy = object_service(store_find_name(s, OBJECT_SERVICE, HTTPS_PROXY));

    return proxy != NULL && https_is_proxy(&proxy->spec) ? proxy : NULL;
}

static size_t count_ready(const struct store *s, const struct service *service)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_SERVICE (&it, s, &service->id, t)
        count += task_is_live(t) && task_is_ready(t);
    return count;
}

static void describe_host_name(const struct describer *d, const char *name)
{
    const struct service *proxy = find_proxy(d->p->store);

    if (proxy == NULL ||
        count_ready(d->p->store, proxy) < MIN(store_count(d->p->store, OBJECT_NODE), 2)) {
        add_row(d, name, "not known");
        survival_note_unknown(
            d->p, d->stack,
            "the HTTPS proxy runs on fewer than two nodes; `shoal service why " HTTPS_PROXY
            "` shows the cause");
    } else if (runs_everywhere(d, proxy)) {
        add_common_entrance(d, name, "");
    } else {
        add_narrow_entrance(d, name, "is behind an HTTPS proxy that runs only on some nodes");
    }
}

void way_in_describe(struct plan *p, const struct service *s, struct stack_survival *stack)
{
    const struct describer d = { p, s, stack, store_the_cluster(p->store) };
    const char *hosts = str_map_get(&s->spec.labels, LABEL_HTTPS_HOSTS);
    struct https_host host;

    if (d.cluster == NULL)
        return;
    for (size_t i = 0; i < s->endpoint.ports.count; i++)
        describe_port(&d, &s->endpoint.ports.items[i]);
    while (https_hosts_next(&hosts, &host, &(struct errmsg){ "" }) > 0)
        describe_host_name(&d, host.name);
    if (!service_uses_host_network(&s->spec) || service_is_job(&s->spec))
        return;
    if (runs_everywhere(&d, s))
        add_common_entrance(&d, "the host's network", "");
    else
        add_narrow_entrance(&d, "the host's network", "uses the network of its host");
}

/* Returns what `v`, the verdict for the floating address `a`, means for service `s`. That depends
 * on whether the service's clients use `a`:
 *   - If a port of the service is bound to `a`, they do. The result is `v`.
 *   - If the service listens only on other IP addresses, they do not. The result is COST_NOTHING.
 *   - Otherwise they are assumed to use the cluster's first working floating address. If that is
 *     `a`, the result is `v`. If `a` is a later address, it may have no clients. The result is
 *     still `v`, except that an outage becomes "not known". */
struct verdict way_in_by_address(const struct rehearsal *r, const struct service *s,
                                 const struct floating_address *a, struct verdict v)
{
    const struct floating_address *first = store_the_cluster(r->p.store)->floating.items;
    bool is_open_on_all = !str_is_empty(str_map_get(&s->spec.labels, LABEL_HTTPS_HOSTS)) ||
                          s->endpoint.ports.count == 0;

    for (size_t i = 0; i < s->endpoint.ports.count; i++) {
        const char *address = host_access_port_address(&s->spec.task, &s->endpoint.ports.items[i]);

        if (strcmp(address, a->address) == 0)
            return v;
        is_open_on_all = is_open_on_all || !is_literal(address) || is_any_address(address);
    }
    if (!is_open_on_all)
        return (struct verdict){ .cost = COST_NOTHING };
    while (first != a &&
           floating_outcome(r->p.store, first, &(struct errmsg){ "" }) != OUTCOME_DONE)
        first++;
    return first == a || v.cost < COST_OUTAGE
               ? v
               : verdict_not_known("clients that use the address %s would be cut off, because "
                                   "%.400s. To avoid this, %.200s",
                                   a->address, v.reason.text, v.remedy.text);
}

struct verdict way_in_on_lost_node(const struct rehearsal *r, const struct service *s)
{
    const struct cluster *c = store_the_cluster(r->p.store);

    for (size_t i = 0; c != NULL && i < s->endpoint.ports.count; i++) {
        const struct port *port = &s->endpoint.ports.items[i];
        const char *address = host_access_port_address(&s->spec.task, port);

        if (!is_loopback(address) && !is_floating(c, address) && node_has_address(r->lost, address))
            return verdict_costing(COST_OUTAGE,
                                   "publish the port on all addresses, or on a floating address",
                                   "port %u of service %s is open only on the address %s, which "
                                   "belongs to the lost node",
                                   port->published_port, s->spec.name, address);
    }
    return (struct verdict){ .cost = COST_NOTHING };
}
