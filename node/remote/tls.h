/* node/remote/tls.h - TLS 1.2 and newer, with certificates on both sides.
 *
 * Both sides read a directory with Docker's file names: ca.pem (the only CAs that are trusted),
 * cert.pem, key.pem, and crl.pem (revoked certificates) if it exists. */
#ifndef NODE_REMOTE_TLS_H
#define NODE_REMOTE_TLS_H

#include <openssl/ssl.h>

#include "base/attr.h"
#include "base/fault.h"

#define TLS_SUBJECT_MAX 256

/* The caller owns *out: SSL_CTX_free().  ERR_INVALID, -ENOMEM */
NODISCARD int tls_context(const char *dir, SSL_CTX **out, struct fault *why);

/* Why the last call failed; static text. `ssl` may be NULL. Clears OpenSSL's errors. */
const char *tls_failure(const SSL *ssl);

/* Of the peer's certificate, after the handshake: "/O=ops/CN=alice". */
void tls_subject(const SSL *ssl, char out[TLS_SUBJECT_MAX]);

#endif /* NODE_REMOTE_TLS_H */
