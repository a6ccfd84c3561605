/* node/manager/allocator/port.h - Allocates the published ports of services. Pure.
 *
 * A port that the user left open is chosen here, in host mode too.
 * A port is in use while a service in the store has it. */
#ifndef NODE_MANAGER_ALLOCATOR_PORT_H
#define NODE_MANAGER_ALLOCATOR_PORT_H

#include "node/manager/plan/plan.h"

#define PORT_FIRST 30000 /* published ports that the user left open */
#define PORT_LAST  32767

/* Gives the service the ports of its spec; ports that it had are kept. False: none is free, as `why`
 * says. Out of memory: p->err */
bool allocate_ports(struct plan *p, struct service *s, struct errmsg *why);

/* Whether the leader has yet to choose its number. In the host's network, host mode needs none. */
bool port_lacks_number(const struct service *s, const struct port *port);

#endif /* NODE_MANAGER_ALLOCATOR_PORT_H */
