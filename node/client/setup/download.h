/* node/client/setup/download.h - Fetches a file from a web server, and shows the progress. It blocks. */
#ifndef NODE_CLIENT_SETUP_DOWNLOAD_H
#define NODE_CLIENT_SETUP_DOWNLOAD_H

#include "base/buf.h"
#include "base/errmsg.h"

bool download_is_url(const char *text);

/* Appends BASE/NAME to `out`, whose limit bounds it.  ERR_UNAVAILABLE, -ENOMEM */
NODISCARD int download(const char *base, const char *name, struct buf *out, struct errmsg *why);

#endif /* NODE_CLIENT_SETUP_DOWNLOAD_H */
