/* node/worker/local/interface.h - Checks the MAC address and the name that a request gives to a standalone
 * container's network interface. Pure. */
#ifndef NODE_WORKER_LOCAL_INTERFACE_H
#define NODE_WORKER_LOCAL_INTERFACE_H

#include "node/worker/local/record.h"
#include "overlaynet/overlay.h"

/* "02:42:ac:11:00:02", also with dashes. False: it is none, or not one that an interface can have. */
bool interface_parse_mac(const char *text, uint8_t out[OVERLAY_MAC_LEN]);

bool interface_is_named(const struct local_endpoint *e);
void interface_name(const struct local_endpoint *e, char out[OVERLAY_IFNAME_MAX]);

/* Checks both for a new endpoint of `r` on `n` (NULL: unknown), and sets e->interface if it is
 * named. An address that is only repeated from an inspection is dropped.
 *   ERR_INVALID, ERR_UNSUPPORTED */
NODISCARD int interface_admit(const struct local_record *r, const struct network *n,
                              struct local_endpoint *e, struct errmsg *why);

#endif /* NODE_WORKER_LOCAL_INTERFACE_H */
