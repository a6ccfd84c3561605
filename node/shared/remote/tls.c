/* node/shared/remote/tls.c - Sets up TLS for remote access to the API, from a directory of
 * certificates. */
#include "node/shared/remote/tls.h"

#include <errno.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/x509v3.h>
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

static int load_files(SSL_CTX *ctx, const char *dir, bool is_guest, struct errmsg *why)
{
    static const struct {
        const char *name;
        int (*load)(SSL_CTX *ctx, const char *path); /* 1: success */
        bool is_own;
    } files[] = {
        { "ca.pem", load_ca, false },
        { "cert.pem", SSL_CTX_use_certificate_chain_file, true },
        { "key.pem", load_key, true },
        { "crl.pem", load_revoked, false },
    };
    char path[PATH_MAX];

    for (size_t i = 0; i < ARRAY_LEN(files); i++) {
        (void)snprintf(path, sizeof(path), "%s/%s", dir, files[i].name);
        if (is_guest && files[i].is_own && access(path, F_OK) < 0)
            continue;
        ERR_clear_error();
        if (files[i].load(ctx, path) != 1)
            return errmsg_set(why, ERR_INVALID, "cannot load %s: %s", path, tls_failure(NULL));
    }
    return 0;
}

static bool is_grant_mark(X509_EXTENSION *extension)
{
    ASN1_IA5STRING *text;
    bool is_mark;

    if (OBJ_obj2nid(X509_EXTENSION_get_object(extension)) != NID_netscape_comment)
        return false;
    text = X509V3_EXT_d2i(extension);
    is_mark = text != NULL &&
              slice_equal(slice_of(ASN1_STRING_get0_data(text), (size_t)ASN1_STRING_length(text)),
                          slice_of_str(TLS_GRANT_MARK));
    ASN1_IA5STRING_free(text);
    return is_mark;
}

/* It does not read the text, so that nothing that can fail makes an admin. on_verify() has read it. */
bool tls_needs_grant(const X509 *cert)
{
    for (int i = -1; (i = X509_get_ext_by_NID(cert, NID_netscape_comment, i)) >= 0;)
        if (X509_EXTENSION_get_critical(X509_get_ext(cert, i)))
            return true;
    return false;
}

/* Of all that OpenSSL refuses, the mark on the peer's own certificate is accepted. */
static int on_verify(int is_good, X509_STORE_CTX *store)
{
    const X509 *cert = X509_STORE_CTX_get_current_cert(store);

    if (is_good || X509_STORE_CTX_get_error(store) != X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION ||
        X509_STORE_CTX_get_error_depth(store) != 0)
        return is_good;
    for (int i = 0; i < X509_get_ext_count(cert); i++) {
        X509_EXTENSION *e = X509_get_ext(cert, i);

        if (X509_EXTENSION_get_critical(e) && !X509_supported_extension(e) && !is_grant_mark(e))
            return 0;
    }
    X509_STORE_CTX_set_error(store, X509_V_OK);
    return 1;
}

static int open_context(const char *dir, bool is_guest, SSL_CTX **out, struct errmsg *why)
{
    SSL_CTX *ctx = SSL_CTX_new(TLS_method());
    int rc;

    if (ctx == NULL || SSL_CTX_set_min_proto_version(ctx, TLS1_2_VERSION) != 1 ||
        SSL_CTX_set_cipher_list(ctx, "ECDHE+AESGCM:ECDHE+CHACHA20") != 1 ||
        SSL_CTX_set_num_tickets(ctx, 0) != 1)
        rc = errmsg_system(why, -ENOMEM, "cannot set up TLS");
    else
        rc = load_files(ctx, dir, is_guest, why);
    if (rc < 0) {
        SSL_CTX_free(ctx);
        return rc;
    }
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT, on_verify);
    /* No session is resumed, so every connection shows a certificate that is valid now. */
    SSL_CTX_set_session_cache_mode(ctx, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_options(ctx, SSL_OP_NO_TICKET | SSL_OP_NO_RENEGOTIATION);
    *out = ctx;
    return 0;
}

int tls_context(const char *dir, SSL_CTX **out, struct errmsg *why)
{
    return open_context(dir, /*is_guest=*/false, out, why);
}

int tls_guest_context(const char *dir, SSL_CTX **out, struct errmsg *why)
{
    return open_context(dir, /*is_guest=*/true, out, why);
}

void tls_allow_guests(SSL_CTX *ctx)
{
    SSL_CTX_set_verify(ctx, SSL_VERIFY_PEER, on_verify);
}

int tls_describe_peer(const SSL *ssl, struct tls_peer *out)
{
    X509 *cert = SSL_get_peer_certificate(ssl);
    int rc = 0;

    *out = (struct tls_peer){ .has_certificate = cert != NULL };
    if (cert == NULL)
        return 0;
    out->needs_grant = tls_needs_grant(cert);
    if (X509_NAME_oneline(X509_get_subject_name(cert), out->subject, TLS_SUBJECT_MAX) == NULL)
        out->subject[0] = '\0';
    if (X509_digest(cert, EVP_sha256(), out->digest, NULL) != 1)
        rc = -ENOMEM;
    X509_free(cert);
    return rc;
}
