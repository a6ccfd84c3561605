#include "node/remote/tls.h"

#include <errno.h>
#include <limits.h>
#include <openssl/err.h>
#include <stdio.h>
#include <unistd.h>

#include "base/err.h"

const char *tls_failure(const SSL *ssl)
{
    unsigned long code = ERR_peek_error();
    const char *text = ERR_reason_error_string(code);

    ERR_clear_error();
    if (ssl != NULL && SSL_get_verify_result(ssl) != X509_V_OK)
        return X509_verify_cert_error_string(SSL_get_verify_result(ssl));
    if (ERR_GET_LIB(code) == ERR_LIB_SYS)
        return err_text(-ERR_GET_REASON(code));
    return code != 0 && text != NULL ? text : "the connection closed or timed out";
}

static int load_ca(SSL_CTX *ctx, const char *path)
{
    return SSL_CTX_load_verify_locations(ctx, path, NULL);
}

static int load_key(SSL_CTX *ctx, const char *path)
{
    return SSL_CTX_use_PrivateKey_file(ctx, path, SSL_FILETYPE_PEM) == 1 &&
           SSL_CTX_check_private_key(ctx) == 1;
}

static int load_revoked(SSL_CTX *ctx, const char *path)
{
    if (access(path, F_OK) < 0 && errno == ENOENT)
        return 1;
    X509_STORE *store = SSL_CTX_get_cert_store(ctx);
    X509_LOOKUP *lookup = X509_STORE_add_lookup(store, X509_LOOKUP_file());

    return lookup != NULL && X509_load_crl_file(lookup, path, X509_FILETYPE_PEM) > 0 &&
           X509_STORE_set_flags(store, X509_V_FLAG_CRL_CHECK) == 1;
}

static int load_files(SSL_CTX *ctx, const char *dir, struct fault *why)
{
    static const struct {
        const char *name;
        int (*load)(SSL_CTX *ctx, const char *path); /* 1: success */
    } files[] = {
        { "ca.pem", load_ca },
        { "cert.pem", SSL_CTX_use_certificate_chain_file },
        { "key.pem", load_key },
        { "crl.pem", load_revoked },
    };
    char path[PATH_MAX];

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", dir, files[i].name);
        ERR_clear_error();
        if (files[i].load(ctx, path) != 1)
            return fault_set(why, ERR_INVALID, "cannot load %s: %s", path, tls_failure(NULL));
    }
    return 0;
}

int tls_context(const char *dir, SSL_CTX **out, struct fault *why)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_method());
    int rc;

    if (ctx == NULL || SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION) != 1 ||
        SSL_CTX_set_cipher_list(ctx, "ECDHE+AESGCM:ECDHE+CHACHA20") != 1 ||
        SSL_CTX_set_num_tickets(ctx, 0) != 1)
        rc = fault_system(why, -ENOMEM, "cannot set up TLS");
    else
        rc = load_files(ctx, dir, why);
    if (rc < 0) {
        SSL_CTX_free(ctx);
        return rc;
    }
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, NULL);
    /* No session is resumed, so every connection shows a certificate that is valid now. */
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
    *out = ctx;
    return 0;
}

void tls_subject(const SSL *ssl, char out[TLS_SUBJECT_MAX])
{
    X509 *peer = SSL_get_peer_certificate(ssl);

    if (X509_NAME_oneline(X509_get_subject_name(peer), out, TLS_SUBJECT_MAX) == NULL)
        out[0] = '\0';
    X509_free(peer);
}
