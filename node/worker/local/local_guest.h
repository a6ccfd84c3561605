/* node/worker/local/local_guest.h - Gives a build, which is not a container, a sandbox on a
 * network of this host, or on an attachable one of the cluster.
 *
 * It is not saved: the next daemon removes a sandbox that no container keeps. */
#ifndef NODE_WORKER_LOCAL_LOCAL_GUEST_H
#define NODE_WORKER_LOCAL_LOCAL_GUEST_H

#include "node/worker/local/local.h"

#define LOCAL_GATEWAY_TEXT_MAX 64

struct local_guest;

/* Sets *out, which is NULL without memory, and then calls `done`, perhaps before it returns. `network` is a
 * name or an ID; empty: the default network. */
void local_guest_open(struct local *l, const char *network, struct local_guest **out,
                      runtime_done done, void *owner);
/* Call it at least once a second. It looks for the managers' answer, which a network of the cluster needs. */
void local_guest_turn(struct local_guest *g, bool is_cancelled);
const char *local_guest_netns(const struct local_guest *g);
const char *local_guest_name_server(void);
/* The host's address on the default network. False: there is no such network. */
bool local_guest_gateway(struct local *l, char out[LOCAL_GATEWAY_TEXT_MAX]);
/* After `done`, also if that had an error. Accepts NULL. */
void local_guest_close(struct local_guest *g);

#endif /* NODE_WORKER_LOCAL_LOCAL_GUEST_H */
