/* node/shared/remote/tls.h - Sets up TLS 1.2 and newer for remote access to the API, with certificates on
 * both sides.
 *
 * Both sides read a directory with Docker's file names: ca.pem (the only CAs that are trusted),
 * cert.pem, key.pem, and crl.pem (revoked certificates) if it exists. */
#ifndef NODE_SHARED_REMOTE_TLS_H
#define NODE_SHARED_REMOTE_TLS_H

#include <openssl/ssl.h>

#include "base/attr.h"
#include "base/errmsg.h"
#include "node/shared/remote/credential.h"

#define TLS_SUBJECT_MAX 256

/* A certificate with this text as a critical "Netscape comment" counts only with a grant. Programs that
 * do not know of grants, such as older versions, refuse it for that extension: RFC 5280 s. 4.2. */
#define TLS_GRANT_MARK "needs a Shoal grant"

struct tls_peer {
    bool has_certificate; /* verified; without one the rest is zero */
    bool needs_grant;
    char subject[TLS_SUBJECT_MAX]; /* "/O=ops/CN=alice" */
    uint8_t digest[CREDENTIAL_DIGEST_LEN];
};

/* The caller owns *out: SSL_CTX_free().  ERR_INVALID, -ENOMEM */
NODISCARD int tls_context(const char *dir, SSL_CTX **out, struct errmsg *why);

/* The same for a client with a token, which needs only ca.pem. */
NODISCARD int tls_guest_context(const char *dir, SSL_CTX **out, struct errmsg *why);

/* For a server: clients may also come without a certificate. */
void tls_allow_guests(SSL_CTX *ctx);

/* Why the last call failed; static text. `ssl` may be NULL. Clears OpenSSL's errors. */
const char *tls_failure(const SSL *ssl);

bool tls_needs_grant(const X509 *cert);

/* After the handshake.  -ENOMEM */
NODISCARD int tls_describe_peer(const SSL *ssl, struct tls_peer *out);

#endif /* NODE_SHARED_REMOTE_TLS_H */
