/* Explains the reports of programs that listen where their published port does not arrive. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "node/manager/explain/explain.h"
#include "node/manager/explain/node_report.h"

static bool is_on_loopback(const struct misdirected_port *p)
{
    return p->listen_port == p->port;
}

static struct errmsg describe(const struct misdirected_port *p)
{
    struct errmsg out;

    if (is_on_loopback(p))
        errmsg_set(&out, 0,
                   "its program listens on port %" PRIu32
                   " only at %s, so the published port refuses connections",
                   p->port, str_or_empty(p->address));
    else
        errmsg_set(&out, 0,
                   "a published port leads to port %" PRIu32
                   ", but its program listens on port %" PRIu32,
                   p->port, p->listen_port);
    return out;
}

static bool is_of_service(const struct misdirected_port *p, const char *name)
{
    return !p->is_standalone && strcmp(str_or_empty(p->name), str_or_empty(name)) == 0;
}

/* Searches the first `count` probes. NULL: none of them reports the service. */
static const struct misdirected_port *find_service(const struct survey *survey, size_t count,
                                                   const char *name)
{
    for (size_t i = 0; i < count; i++) {
        const struct misdirected_port_list *all = &survey->probes.items[i].report.misdirected;

        for (size_t k = 0; k < all->count; k++)
            if (is_of_service(&all->items[k], name))
                return &all->items[k];
    }
    return NULL;
}

int survey_explain_listeners(const struct survey *survey, struct service_why *out)
{
    const struct misdirected_port *p = find_service(survey, survey->probes.count, out->name);
    struct why_reason *reason = p == NULL ? NULL : LIST_ADD(&out->reasons);
    struct errmsg message;

    if (reason == NULL)
        return p == NULL ? 0 : -ENOMEM;
    reason->code = WHY_PORT_MISDIRECTED;
    errmsg_set(&message, 0, "%s; %s", describe(p).text,
               is_on_loopback(p) ? "make the program listen on 0.0.0.0" : "change one of the two");
    return str_set(&reason->message, message.text);
}

void survey_check_listeners(const struct survey *survey, struct cluster_health *out)
{
    for (size_t i = 0; i < survey->probes.count; i++) {
        const struct node_probe *probe = &survey->probes.items[i];

        for (size_t k = 0; k < probe->report.misdirected.count; k++) {
            const struct misdirected_port *p = &probe->report.misdirected.items[k];
            char port[16];

            if (!p->is_standalone && find_service(survey, i, p->name) != NULL)
                continue;
            (void)snprintf(port, sizeof(port), "%" PRIu32, p->listen_port);
            finding_add_with(
                out, is_on_loopback(p) ? FINDING_PORT_ON_LOOPBACK : FINDING_PORT_ELSEWHERE,
                &probe->node, is_on_loopback(p) ? NULL : PARTICULARS(port),
                "%s %s on node %.256s: %s", p->is_standalone ? "container" : "service",
                str_or_empty(p->name), str_or(probe->name, probe->node.text), describe(p).text);
        }
    }
}
