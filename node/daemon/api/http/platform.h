/* node/daemon/api/http/platform.h - Names the platform of this host as Docker does, and checks whether a
 * request asks for another one. */
#ifndef NODE_DAEMON_API_HTTP_PLATFORM_H
#define NODE_DAEMON_API_HTTP_PLATFORM_H

#include "base/errmsg.h"

/* Docker's name of an architecture of uname(2): "x86_64" is "amd64". */
const char *platform_architecture(const char *machine);

/* "linux/amd64", "amd64", or the same as JSON; NULL and "" are this host's.  ERR_INVALID,
 * ERR_UNSUPPORTED: another platform */
NODISCARD int platform_check(const char *text, struct errmsg *err);

/* The same for the image `name`.  ERR_INVALID, ERR_NOT_FOUND: it has another platform */
NODISCARD int platform_check_image(const char *text, const char *name, const char *architecture,
                                   struct errmsg *err);

#endif /* NODE_DAEMON_API_HTTP_PLATFORM_H */
