/* Lets a stack behind another stack's proxy survive only what that proxy survives.
 *
 * A proxy is a service that clients can reach, and that either serves HTTP's ports or discovers containers. A
 * service is behind it if the two share a network, and the service has a proxy's labels or its stack has no
 * entrance of its own. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/utf8.h"
#include "node/manager/claims/claim.h"
#include "node/manager/orchestrator/allow.h"
#include "node/manager/orchestrator/service.h"
#include "node/manager/storage/survival/survival_impl.h"
#include "node/shared/https/proxy.h"
#include "node/shared/object/api_access.h"
#include "node/shared/object/compose_view.h"
#include "node/shared/object/stack.h"

static bool is_http(uint32_t port)
{
    return port == 80 || port == 443;
}

/* Such a one may lack ports, behind a tunnel. */
static bool is_known_proxy(const struct task_container *c)
{
    return c != NULL && (strstr(c->image, "traefik") != NULL || strstr(c->image, "caddy") != NULL ||
                         strstr(c->image, "nginx-proxy") != NULL);
}

bool proxy_is_one(const struct service *s)
{
    const struct port_list *ports = &s->endpoint.ports;

    if (https_is_proxy(&s->spec))
        return false;
    for (size_t i = 0; i < ports->count; i++)
        if (is_http(ports->items[i].published_port))
            return true;
    return (ports->count > 0 || is_known_proxy(s->spec.task.container)) &&
           (view_is_wanted(&s->spec.task) || api_access_is_used(&s->spec.task));
}

static bool has_proxy_label(const struct str_map *labels)
{
    if (strcmp(str_or_empty(str_map_get(labels, "traefik.enable")), "false") == 0)
        return false;
    for (size_t i = 0; i < labels->count; i++)
        if (strncmp(labels->items[i].key, "traefik.", strlen("traefik.")) == 0 ||
            strncmp(labels->items[i].key, "caddy", strlen("caddy")) == 0)
            return true;
    return false;
}

static bool asks_for_route(const struct task_container *c)
{
    for (size_t i = 0; i < c->env.count; i++)
        if (strncmp(c->env.items[i], "VIRTUAL_HOST=", strlen("VIRTUAL_HOST=")) == 0)
            return true;
    return has_proxy_label(&c->labels);
}

/* Whether a container of the service expects a proxy to find it. */
static bool is_to_be_found(const struct service *s)
{
    struct sidecar_list sidecars;
    bool is = asks_for_route(s->spec.task.container);

    IGNORE(sidecars_read(&s->spec.task, &sidecars, &(struct errmsg){ "" })); /* then it has none */
    for (size_t i = 0; i < sidecars.count; i++)
        is = is || asks_for_route(&sidecars.items[i].container);
    sidecars_clear(&sidecars);
    return is;
}

/* Returns the service through which the proxy reads docker.sock, or NULL. A socket proxy may be in another stack; unlike a
 * viewer of logs, it has neither a route nor a port. */
static const struct service *find_viewer(const struct store *store, const struct service *proxy)
{
    const char *stack = stack_of(&proxy->spec);
    const struct service *outside = NULL;
    struct store_iter it;

    if (view_is_wanted(&proxy->spec.task))
        return proxy;
    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, s) {
        if (!allow_share_network(&s->spec.task, &proxy->spec.task) ||
            !view_is_wanted(&s->spec.task))
            continue;
        if (stack[0] != '\0' && strcmp(stack_of(&s->spec), stack) == 0)
            return s;
        if (s->endpoint.ports.count == 0 && !is_to_be_found(s))
            outside = s;
    }
    return outside;
}

struct front {
    const struct service *proxy, *viewer;
    const struct stack_survival *row, *row_of_viewer;
};

static void check_discovery(struct plan *p, const struct front *f, const struct service *s,
                            struct stack_survival *stack)
{
    if (f->viewer != NULL &&
        (!service_is_to_survive(&s->spec) || service_is_global(&f->viewer->spec) ||
         !service_is_to_survive(&f->viewer->spec)))
        survival_note_unknown(
            p, stack,
            "the proxy %s finds service %s only while both run on one node; deploy both with "
            "`survive`, and %s without `mode: global`",
            f->proxy->spec.name, s->spec.name, f->viewer->spec.name);
}

static int compare_losses(const void *a, const void *b)
{
    return strcmp(((const struct stack_loss *)a)->node, ((const struct stack_loss *)b)->node);
}

/* The data of the proxy is not the stack's. */
static int share_loss(const struct front *f, const struct stack_loss *of_proxy,
                      struct stack_survival *stack)
{
    const enum loss_cost cost = MIN(of_proxy->cost, COST_OUTAGE);
    struct stack_loss *loss = stack->losses.items, *end = loss + stack->losses.count;
    struct errmsg reason;

    while (loss != end && !id_equal(&loss->node_id, &of_proxy->node_id))
        loss++;
    if (loss != end &&
        cost_rank(loss->cost, loss->is_uncertain) >= cost_rank(cost, of_proxy->is_uncertain))
        return 0;
    if (loss == end && (loss = LIST_ADD(&stack->losses)) == NULL)
        return -ENOMEM;
    errmsg_set(&reason, 0, "it is behind the proxy %s: %s", f->proxy->spec.name, of_proxy->reason);
    utf8_repair(reason.text);
    loss->node_id = of_proxy->node_id;
    loss->cost = cost;
    loss->is_uncertain = of_proxy->is_uncertain;
    if (str_set(&loss->node, of_proxy->node) < 0 || str_set(&loss->reason, reason.text) < 0 ||
        str_set(&loss->remedy, of_proxy->remedy) < 0)
        return -ENOMEM;
    qsort(stack->losses.items, stack->losses.count, sizeof(*loss), compare_losses);
    return 0;
}

static void follow_proxy(struct plan *p, const struct front *f, struct survival *all)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s) {
        struct stack_survival *stack = survival_row_of(all, s);

        if (stack == NULL || s == f->proxy ||
            !allow_share_network(&s->spec.task, &f->proxy->spec.task))
            continue;
        if (is_to_be_found(s))
            check_discovery(p, f, s, stack);
        if (stack == f->row ||
            !(is_to_be_found(s) || has_proxy_label(&s->spec.labels) || stack->entrances.count == 0))
            continue;
        for (size_t i = 0; i < f->row->losses.count && p->err == 0; i++)
            p->err = share_loss(f, &f->row->losses.items[i], stack);
        if (is_to_be_found(s) && f->row_of_viewer != NULL && f->row_of_viewer != f->row &&
            f->row_of_viewer != stack)
            for (size_t i = 0; i < f->row_of_viewer->losses.count && p->err == 0; i++)
                p->err = share_loss(&(struct front){ .proxy = f->viewer },
                                    &f->row_of_viewer->losses.items[i], stack);
        if (f->row->unknown.count > 0)
            survival_note_unknown(p, stack, "it is behind the proxy %s: %s", f->proxy->spec.name,
                                  f->row->unknown.items[0]);
    }
}

void proxies_follow(struct plan *p, struct survival *all)
{
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_SERVICE, struct service, s) {
        const struct stack_survival *row = survival_row_of(all, s);
        const struct service *viewer;

        if (row == NULL || !proxy_is_one(s))
            continue;
        viewer = find_viewer(p->store, s);
        follow_proxy(
            p,
            &(struct front){ s, viewer, row, viewer == NULL ? NULL : survival_row_of(all, viewer) },
            all);
    }
}
