/* node/worker/host/host_address.h - Finds addresses of this machine: the one that a user means by an
 * address, an interface or a host name, and where the machine's neighbours are. */
#ifndef NODE_WORKER_HOST_HOST_ADDRESS_H
#define NODE_WORKER_HOST_HOST_ADDRESS_H

#include <stddef.h>

#include "base/attr.h"
#include "overlaynet/address/ip.h"

#define HOST_ADDRESS_LEN 64 /* "10.0.0.1", "fd00::1", and a NUL */

/* An address, an interface ("eth0": its first IPv4 address, else its first global IPv6 one) or a host
 * name, to an address. A port at the end is ignored. A host name is looked up, which may block.
 *   ERR_NOT_FOUND (no such interface or name, or it has no address) */
NODISCARD int host_address_resolve(const char *text, char out[HOST_ADDRESS_LEN]);

/* `address` with the port that `text` ends with, or else `port`: "10.0.0.1:2377", "[fd00::1]:2377". */
void host_address_with_port(const char *address, const char *text, unsigned port,
                            char out[HOST_ADDRESS_LEN]);

/* The only address of this machine that is neither loopback, link-local nor on a network of containers,
 * for when none was given; IPv6 only if there is no IPv4. `out` has `len` bytes.
 *   ERR_NOT_FOUND (none), ERR_CONFLICT (several: `out` lists them) */
NODISCARD int host_address_only(char *out, size_t len);

/* Whether other machines could reach this one by IPv6. */
bool host_address_has_ip6(void);

bool host_leads_to_containers(const char *name);

/* Whether an interface has it; also true if that cannot be found out. Quick. */
bool host_address_is_own(const char *address);

/* The broadcast address of the network that `address` of this machine is on.  ERR_NOT_FOUND */
NODISCARD int host_address_broadcast(const char *address, char out[HOST_ADDRESS_LEN]);

struct sockaddr;
struct ip_addr host_address_of(const struct sockaddr *a); /* none for NULL and other families */

#endif /* NODE_WORKER_HOST_HOST_ADDRESS_H */
