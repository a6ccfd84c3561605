/* This file words the conflicts between published ports and the programs of a node. */
#include "node/shared/object/port_conflict.h"

#include <inttypes.h>
#include <stdio.h>

FIELDS_DEFINE(port_conflict, PORT_CONFLICT_FIELDS);
FIELDS_DEFINE(port_range, PORT_RANGE_FIELDS);
FIELDS_DEFINE(port_question, PORT_QUESTION_FIELDS);

bool port_conflict_is_overridden(const struct task_spec *spec)
{
    return spec->container != NULL && label_is_true(&spec->container->labels, LABEL_TAKE_PORTS);
}

bool port_conflict_is_served(const struct port_conflict *c)
{
    return c->use == PORT_HIDING || c->use == PORT_LEFT_ON_LOOPBACK;
}

const char *port_conflict_text(const struct port_conflict *c, char out[PORT_CONFLICT_TEXT_MAX])
{
    const char *program = str_or(c->program, "a program");
    char ports[64], others[32] = "";

    if (c->others > 0)
        (void)snprintf(others, sizeof(others), " (and %" PRIu32 " more)", c->others);
    (void)snprintf(ports, sizeof(ports), "port %" PRIu32 "/%s%s", c->port,
                   enum_text(&port_protocol_names, (int)c->protocol), others);
    if (c->use == PORT_RESERVED)
        (void)snprintf(out, PORT_CONFLICT_TEXT_MAX,
                       "%s is left to Shoal, which needs it for the cluster", ports);
    else if (c->use == PORT_HIDING)
        (void)snprintf(out, PORT_CONFLICT_TEXT_MAX,
                       "%s is served, and hides %s from the node's own processes", ports, program);
    else if (c->use == PORT_LEFT_ON_LOOPBACK)
        (void)snprintf(out, PORT_CONFLICT_TEXT_MAX,
                       "%s is served, except on loopback, where it is left to %s", ports, program);
    else
        (void)snprintf(out, PORT_CONFLICT_TEXT_MAX, "%s is left to %s, which %s on it", ports,
                       program, c->has_stopped ? "has stopped listening" : "listens");
    return out;
}

const char *port_conflict_remedy(const struct port_conflict *c, char out[PORT_CONFLICT_TEXT_MAX])
{
    if (c->use == PORT_RESERVED)
        (void)snprintf(out, PORT_CONFLICT_TEXT_MAX, "publish another port");
    else if (c->use == PORT_HIDING)
        (void)snprintf(out, PORT_CONFLICT_TEXT_MAX,
                       "publish another port, or this one on one address; if it is intended, set "
                       "the container label " LABEL_TAKE_PORTS "=true");
    else if (c->use == PORT_LEFT_ON_LOOPBACK)
        (void)snprintf(out, PORT_CONFLICT_TEXT_MAX,
                       "reach the service at another address of the node, or take loopback too "
                       "with the container label " LABEL_TAKE_PORTS "=true");
    else
        (void)snprintf(out, PORT_CONFLICT_TEXT_MAX,
                       "publish another port; or move the program, and the service gets the port "
                       "%d minutes later; or take it at once, on all nodes, with the container "
                       "label " LABEL_TAKE_PORTS "=true",
                       PORT_RELEASE_MINUTES);
    return out;
}
