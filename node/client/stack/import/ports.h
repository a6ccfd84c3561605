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

/* Returns the list of ports on which the project's containers listen; the caller owns it. See
 * docker.h for `project`. */
json_t *import_ports_observe(struct client *docker, const json_t *project, const json_t *stack);

struct import_ports {
    struct stack_api *api;
    const json_t *list;
    const char *address; /* this node's address */
    mono_ns timeout;
    bool are_tasks_here; /* the tasks run on this node, so their host-mode ports are here too */
};

/* Waits until the stack's tasks listen on all ports at once. The tasks must run on this node;
 * the ports may still be closed to clients. */
bool import_ports_await_tasks(struct import_ports p);

/* Waits until this node accepts connections on the published TCP ports. */
bool import_ports_await_published(struct import_ports p);

#endif /* NODE_CLIENT_STACK_IMPORT_PORTS_H */
