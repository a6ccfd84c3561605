/* Hands published ports and HTTPS host names from one service of a stack to another during a
 * deploy.
 *
 * Admission gives each port and host name to one service only. Normally the service that gives one
 * up is updated first. That is impossible if it depends on the service that takes over, or if two
 * services swap their ports. The deploy then updates the present holder in advance, and removes
 * only the contested ports and host names from its spec.
 *
 * Invariant: a service loses in advance only what the same deploy would take from it anyway. */
#include <errno.h>
#include <string.h>

#include "base/buf.h"
#include "node/manager/stacks/impl.h"
#include "node/shared/https/hosts.h"
#include "node/shared/object/host_access.h"

#define LABEL_LEN_MAX (4 * MIB)

/* Returns whether `e`, which may be NULL, publishes a port that conflicts with `p`. Two ports in
 * host mode do not conflict here, because the scheduler can put their tasks on different nodes. */
static bool has_port(const struct endpoint_spec *e, const struct port *p)
{
    for (size_t i = 0; e != NULL && p->published_port != 0 && i < e->ports.count; i++) {
        const struct port *other = &e->ports.items[i];

        if (other->published_port == p->published_port && other->protocol == p->protocol &&
            (other->publish_mode == PUBLISH_INGRESS || p->publish_mode == PUBLISH_INGRESS))
            return true;
    }
    return false;
}

static bool next_host(const char **at, struct https_host *out)
{
    struct errmsg ignored; /* admission reports a bad label */

    return https_hosts_next(at, out, &ignored) > 0;
}

static bool has_host(const struct service_spec *spec, const char *name)
{
    struct https_host host;

    for (const char *at = str_map_get(&spec->labels, LABEL_HTTPS_HOSTS); next_host(&at, &host);)
        if (strcmp(host.name, name) == 0)
            return true;
    return false;
}

static bool collide(const struct service_spec *a, const struct service_spec *b)
{
    struct https_host host;

    for (size_t i = 0; a->endpoint != NULL && i < a->endpoint->ports.count; i++)
        if (has_port(b->endpoint, &a->endpoint->ports.items[i]))
            return true;
    for (const char *at = str_map_get(&a->labels, LABEL_HTTPS_HOSTS); next_host(&at, &host);)
        if (has_host(b, host.name))
            return true;
    return false;
}

const struct service *handover_holder(const struct store *s, const struct stack *st,
                                      const struct stack_content *wanted,
                                      const struct service_spec *spec)
{
    if ((spec->endpoint == NULL || spec->endpoint->ports.count == 0) &&
        str_map_get(&spec->labels, LABEL_HTTPS_HOSTS) == NULL)
        return NULL;
    for (size_t i = 0; i < st->deploy.steps.count; i++) {
        const struct stack_step *step = &st->deploy.steps.items[i];
        const struct service *live =
            step->state == STEP_BLOCKED && !step->is_new && strcmp(step->name, spec->name) != 0
                ? service_named(s, step->name)
                : NULL;
        const struct stack_service *next;

        if (live == NULL || !collide(spec, &live->spec))
            continue;
        next = content_find(wanted, step->name);
        /* The present holder gives the port or host name up only if its new spec no longer asks for
         * it. If both new specs ask for it, the stack file is wrong, and admission refuses the
         * spec. */
        if (next != NULL && next->spec != NULL && !collide(spec, next->spec))
            return live;
    }
    return NULL;
}

/* Also removes the label that binds the port to an address, because admission refuses such a label
 * for a port that the service does not publish. */
static void drop_port(struct service_spec *spec, struct port *p)
{
    const char *protocol = enum_text(&port_protocol_names, (int)p->protocol);
    char key[PUBLISH_LABEL_MAX];

    if (spec->task.container != NULL)
        str_map_remove(&spec->task.container->labels,
                       host_access_port_label(p->published_port, protocol, key));
    fields_deinit(&port_type, p);
}

static void drop_ports(struct service_spec *spec, const struct endpoint_spec *taken)
{
    struct endpoint_spec *e = spec->endpoint;
    size_t kept = 0;

    if (e == NULL)
        return;
    for (size_t i = 0; i < e->ports.count; i++)
        if (has_port(taken, &e->ports.items[i]))
            drop_port(spec, &e->ports.items[i]);
        else
            e->ports.items[kept++] = e->ports.items[i];
    e->ports.count = kept;
}

/* Removes the host names that `taker` needs. The label stays even if it becomes empty: without the
 * label the service would leave the proxy's network, which would replace all its tasks. */
static int drop_hosts(struct service_spec *spec, const struct service_spec *taker)
{
    const char *at = str_map_get(&spec->labels, LABEL_HTTPS_HOSTS);
    struct https_host host;
    struct buf kept;
    int rc;

    if (at == NULL)
        return 0;
    buf_init(&kept, LABEL_LEN_MAX);
    while (next_host(&at, &host))
        if (!has_host(taker, host.name))
            buf_putf(&kept, "%s%s:%u", kept.len == 0 ? "" : ",", host.name, host.port);
    buf_put_byte(&kept, '\0');
    rc = buf_error(&kept);
    if (rc == 0)
        rc = str_map_set(&spec->labels, LABEL_HTTPS_HOSTS, (const char *)kept.ptr);
    buf_deinit(&kept);
    return rc;
}

int handover_release(struct admit *a, const struct service *holder, const struct service_spec *spec)
{
    struct service_spec rest;
    int rc = fields_copy(&service_spec_type, &holder->spec, &rest);

    if (rc < 0)
        return rc;
    drop_ports(&rest, spec->endpoint);
    rc = drop_hosts(&rest, spec);
    if (rc == 0)
        rc = admit_service_update(a, &holder->id, holder->version.index, &rest);
    fields_deinit(&service_spec_type, &rest);
    return rc;
}

bool handover_is_pending(const struct store *s, const struct service_spec *spec)
{
    struct store_iter it;

    if (spec->endpoint == NULL || spec->endpoint->ports.count == 0)
        return false;
    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, other)
        for (size_t i = 0; i < other->endpoint.ports.count; i++) {
            const struct port *held = &other->endpoint.ports.items[i];

            if (has_port(spec->endpoint, held) && !has_port(other->spec.endpoint, held) &&
                strcmp(other->spec.name, spec->name) != 0)
                return true;
        }
    return false;
}
