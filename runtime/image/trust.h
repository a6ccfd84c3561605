/* runtime/image/trust.h - Makes libcurl trust the system's CAs and a registry's private ones. */
#ifndef RUNTIME_IMAGE_TRUST_H
#define RUNTIME_IMAGE_TRUST_H

#include <curl/curl.h>

#include "base/buf.h"

/* Trusts the system's CAs. libcurl knows only where the system that built it keeps them. */
void trust_system_roots(CURL *curl);

/* Trusts the certificates in `pem` in addition to the system's. Borrows `pem` for the transfer. */
void trust_add_roots(CURL *curl, const struct buf *pem);

#endif /* RUNTIME_IMAGE_TRUST_H */
