/* overlaynet/control/succession.h - Ensures that only one process at a time carries the container
 * traffic of a node.
 *
 * That is the daemon, or the child that it leaves behind when it stops (overlay_services_linger()).
 * The next daemon announces itself by a new number in the file `epoch`; the child sees that and ends,
 * which releases the lock that the daemon waits for. */
#ifndef OVERLAYNET_CONTROL_SUCCESSION_H
#define OVERLAYNET_CONTROL_SUCCESSION_H

#include <stdint.h>

#include "base/attr.h"
#include "base/errmsg.h"

#define SUCCESSION_WAIT_MS 30000 /* for the process before; milliseconds unless the host is busy */

/* Writes a number that is higher at every start, on disk before it is used: peers refuse handshakes
 * that are older than one they have seen. If the file was lost, the clock replaces it.
 *   ERR_CORRUPT, errors of writing a file */
NODISCARD int succession_announce(const char *state_dir, uint32_t *out, struct errmsg *why);

/* The lock, which a child process inherits; free when all copies of the descriptor are closed.
 *   ERR_IN_USE: the process before does not end */
NODISCARD int succession_take(const char *state_dir, int *out, struct errmsg *why);

/* Ends the process that carries the traffic, if there is one, and waits for it.  ERR_IN_USE as above */
NODISCARD int succession_end(const char *state_dir, struct errmsg *why);

/* Whether a later start than `boot` has been announced. */
bool succession_is_over(const char *state_dir, uint32_t boot);

#endif /* OVERLAYNET_CONTROL_SUCCESSION_H */
