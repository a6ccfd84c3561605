/* runtime/image/web.h - Downloads a file by HTTP or HTTPS, in the host's network but without any of
 * its credentials. Blocks. */
#ifndef RUNTIME_IMAGE_WEB_H
#define RUNTIME_IMAGE_WEB_H

#include <stdatomic.h>

#include "base/errmsg.h"
#include "runtime/host/digest.h"

/* Borrows `fd`, which gets the server's time of modification.
 *   ERR_INVALID: the URL; ERR_NOT_FOUND; ERR_UNAVAILABLE */
NODISCARD int web_download(const char *url, int fd, const atomic_bool *cancel, struct digest *out,
                           struct errmsg *f);

#endif /* RUNTIME_IMAGE_WEB_H */
