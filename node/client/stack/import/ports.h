/* node/client/stack/import/ports.h - Finds the ports on which a Compose project listens under
 * Docker, and waits until the imported stack listens on the same ports.
 *
 * Only ports that a container publishes or exposes are considered, because programs often choose
 * their other ports at random. The list of ports is a JSON array of objects with these keys:
 *
 *     "Service"   the service's name in the stack
 *     "Port"      the port number inside the container
 *     "Protocol"  such as "tcp"
 *     "HasIpv6"   whether the container listens for TCP on IPv6
 *
 * A function that returns false or NULL has already printed the error. */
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

/* Waits until each listed port has a task that listens on it. The function reads the tasks' socket
 * tables in /proc. The tasks must therefore run on this node, but the published ports may still be
 * closed to clients. */
bool import_ports_await_tasks(struct import_ports p);

/* Waits until this node accepts connections for each listed TCP port that is published. Skips ports
 * that cannot be tested from here; see address_of() in ports.c. */
bool import_ports_await_published(struct import_ports p);

#endif /* NODE_CLIENT_STACK_IMPORT_PORTS_H */
