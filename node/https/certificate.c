#include "node/https/certificate.h"

#include <errno.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>

#include "base/err.h"

/* Without it, OpenSSL asks at the terminal. */
static int no_password(UNUSED char *out, UNUSED int size, UNUSED int writes, UNUSED void *ctx)
{
    return -1;
}

static int judge(X509 *first, EVP_PKEY *key, struct fault *why)
{
    if (first == NULL || key == NULL)
        return fault_set(why, ERR_INVALID,
                         "must contain a certificate chain and its private key, as PEM and without "
                         "a password; it has no readable %s",
                         first == NULL ? "certificate" : "key");
    if (X509_check_private_key(first, key) != 1)
        return fault_set(why, ERR_INVALID,
                         "has a private key that does not belong to its first certificate; give "
                         "the site's certificate first, and the key that it was issued for");
    if (X509_get_ext_by_NID(first, NID_subject_alt_name, -1) < 0 &&
        X509_NAME_get_index_by_NID(X509_get_subject_name(first), NID_commonName, -1) < 0)
        return fault_set(why, ERR_INVALID,
                         "has a certificate without a host name; give the site's certificate");
    return 0;
}

int https_certificate_check(struct slice pem, struct fault *why)
{
    const void *bytes = pem.len == 0 ? (const void *)"" : pem.ptr;
    int len = pem.len > INT_MAX ? 0 : (int)pem.len, rc = -ENOMEM;
    BIO *chain = BIO_new_mem_buf(bytes, len), *keys = BIO_new_mem_buf(bytes, len);

    if (chain != NULL && keys != NULL) {
        X509 *first = PEM_read_bio_X509(chain, NULL, no_password, NULL);
        EVP_PKEY *key = PEM_read_bio_PrivateKey(keys, NULL, no_password, NULL);

        rc = judge(first, key, why);
        X509_free(first);
        EVP_PKEY_free(key);
    }
    BIO_free(chain);
    BIO_free(keys);
    ERR_clear_error(); /* the API's TLS connections share this thread's queue */
    return rc;
}
