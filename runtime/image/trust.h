/* runtime/image/trust.h - Makes libcurl trust a registry's private CAs. */
#ifndef RUNTIME_IMAGE_TRUST_H
#define RUNTIME_IMAGE_TRUST_H

#include <curl/curl.h>

#include "base/buf.h"

/* Trusts the certificates in `pem` in addition to the system's. Borrows `pem` for the transfer. */
void trust_add_roots(CURL *curl, const struct buf *pem);

#endif /* RUNTIME_IMAGE_TRUST_H */
