/* node/shared/https/certificate.h - These functions check the certificates that users provide for the HTTPS proxy.
 * Pure. */
#ifndef NODE_SHARED_HTTPS_CERTIFICATE_H
#define NODE_SHARED_HTTPS_CERTIFICATE_H

#include "base/errmsg.h"
#include "base/slice.h"
#include "base/units.h"

/* Whether the proxy could load it: PEM with a key, and a chain that begins with that key's certificate.
 *   ERR_INVALID: `why` continues the sentence "secret NAME .."  -ENOMEM */
NODISCARD int https_certificate_check(struct slice pem, struct errmsg *why);

/* Whether its first certificate has expired. If so, `why` continues the same sentence. */
bool https_certificate_has_expired(struct slice pem, wall_ns now, struct errmsg *why);

/* Whether the first certificate in `pem` matches `host`, exactly or by a wildcard. */
bool https_certificate_covers(struct slice pem, const char *host);

#endif /* NODE_SHARED_HTTPS_CERTIFICATE_H */
