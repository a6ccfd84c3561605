/* An option fails only if memory runs out, and then the transfer fails. */
#include "runtime/image/trust.h"

#if CURL_AT_LEAST_VERSION(7, 77, 0)

void trust_add_roots(CURL *curl, const struct buf *pem)
{
    struct curl_blob roots = { .data = pem->ptr, .len = pem->len, .flags = CURL_BLOB_COPY };

    (void)curl_easy_setopt(curl, CURLOPT_CAPATH, "/etc/ssl/certs"); /* the system's, too */
    (void)curl_easy_setopt(curl, CURLOPT_CAINFO_BLOB, &roots);
}

#else /* as in RHEL 9 */

#include <openssl/err.h>
#include <openssl/ssl.h>

static CURLcode on_tls_context(UNUSED CURL *curl, void *tls, void *ctx)
{
    const struct buf *pem = ctx;
    BIO *in = BIO_new_mem_buf(pem->ptr, (int)pem->len);
    int added = 0;
    X509 *root;

    if (in == NULL)
        return CURLE_OUT_OF_MEMORY;
    while ((root = PEM_read_bio_X509(in, NULL, NULL, NULL)) != NULL) {
        added += X509_STORE_add_cert(SSL_CTX_get_cert_store(tls), root);
        X509_free(root);
    }
    ERR_clear_error(); /* the end of the text counts as an error */
    BIO_free(in);
    return added > 0 ? CURLE_OK : CURLE_SSL_CACERT_BADFILE;
}

void trust_add_roots(CURL *curl, const struct buf *pem)
{
    (void)curl_easy_setopt(curl, CURLOPT_SSL_CTX_FUNCTION, on_tls_context);
    (void)curl_easy_setopt(curl, CURLOPT_SSL_CTX_DATA, pem);
}

#endif
