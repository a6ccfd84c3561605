/* node/transport/link/probe.h - Finds out whether a node listens for links at one of several addresses,
 * without opening a link. */
#ifndef NODE_TRANSPORT_LINK_PROBE_H
#define NODE_TRANSPORT_LINK_PROBE_H

#include <stddef.h>

#define LINK_PROBES_MAX 64

/* Connects to all addresses at once and sends nothing. Blocks for up to 1.5 s after the last refusal.
 * Returns the index of one that accepts the connection; ERR_NOT_FOUND: none does. */
int link_probe(const char *const *addresses, size_t count);

#endif /* NODE_TRANSPORT_LINK_PROBE_H */
