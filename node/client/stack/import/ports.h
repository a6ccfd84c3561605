/* node/client/stack/import/ports.h - Finds the ports that answer in a Compose project, and waits for them in its stack.
 *
 * A port counts if its container publishes or exposes it. Programs choose their other ports at random too often.
 * The list is an array of { "Service": its name in the stack, "Port": in the container, "Protocol",
 * "HasIpv6": it listens for TCP on IPv6 }.
 * False or NULL: the error has been printed. */
#ifndef NODE_CLIENT_STACK_IMPORT_PORTS_H
#define NODE_CLIENT_STACK_IMPORT_PORTS_H

#include "base/units.h"
#include "node/client/stack/plan/api.h"

/* Returns the list, owned. `project`: docker.h. */
json_t *import_ports_observe(struct client *docker, const json_t *project, const json_t *stack);

struct import_ports {
    struct stack_api *api;
    const json_t *list;
    const char *address; /* of this node */
    mono_ns timeout;
    bool are_tasks_here; /* so this node has the ports of host mode too */
};

/* Waits until all listen at once in the stack's tasks, which must run on this node. It works while they are closed. */
bool import_ports_await_tasks(struct import_ports p);

/* Waits until this node accepts connections for those that are published for TCP. */
bool import_ports_await_published(struct import_ports p);

#endif /* NODE_CLIENT_STACK_IMPORT_PORTS_H */
