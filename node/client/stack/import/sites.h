/* node/client/stack/import/sites.h - Asks the web servers of a Compose project for each host name, and waits until
 * the imported stack gives the same answers. A proxy that listens and finds nothing would otherwise pass.
 *
 * The list is a JSON array of objects:
 *
 *     "Service", "Port"   in the stack, and inside its container
 *     "Host", "IsHttps"   of the question
 *     "Status"            of the answer inside the container
 *     "Published", "PublishedStatus"   the port of the machine, if it has answered too
 *
 * False or NULL: the error has been printed. */
#ifndef NODE_CLIENT_STACK_IMPORT_SITES_H
#define NODE_CLIENT_STACK_IMPORT_SITES_H

#include "node/client/stack/import/ports.h"

/* Returns an owned array of the default rules of a Traefik in `container`, from its arguments, variables and file. */
json_t *import_sites_default_rules(const json_t *container);

/* Returns the list, owned. `names` has the host names as its keys; `address` is this machine's. */
json_t *import_sites_observe(struct client *docker, const json_t *project, const json_t *stack,
                             const json_t *names, const char *address);

/* `p.list` is that list. The first asks inside the tasks of this node, whose ports may be closed. */
bool import_sites_await_tasks(struct import_ports p);
bool import_sites_await_published(struct import_ports p);

#endif /* NODE_CLIENT_STACK_IMPORT_SITES_H */
