/* Checks the certificates that users provide for the HTTPS proxy. */
#include "node/shared/https/certificate.h"

#include <errno.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <openssl/x509v3.h>

#include "base/err.h"

/* Without it, OpenSSL asks at the terminal. */
static int no_password(UNUSED char *out, UNUSED int size, UNUSED int writes, UNUSED void *ctx)
{
    return -1;
}

static int judge(X509 *first, EVP_PKEY *key, struct errmsg *why)
{
    if (first == NULL || key == NULL)
        return errmsg_set(
            why, ERR_INVALID,
            "must contain a certificate chain and its private key, as PEM and without "
            "a password; it has no readable %s",
            first == NULL ? "certificate" : "key");
    if (X509_check_private_key(first, key) != 1)
        return errmsg_set(why, ERR_INVALID,
                          "has a private key that does not belong to its first certificate; give "
                          "the site's certificate first, and the key that it was issued for");
    if (X509_get_ext_by_NID(first, NID_subject_alt_name, -1) < 0 &&
        X509_NAME_get_index_by_NID(X509_get_subject_name(first), NID_commonName, -1) < 0)
        return errmsg_set(why, ERR_INVALID,
                          "has a certificate without a host name; give the site's certificate");
    return 0;
}

static BIO *reader_of(struct slice pem)
{
    return BIO_new_mem_buf(pem.len == 0 ? (const void *)"" : pem.ptr,
                           pem.len > INT_MAX ? 0 : (int)pem.len);
}

int https_certificate_check(struct slice pem, struct errmsg *why)
{
    BIO *chain = reader_of(pem), *keys = reader_of(pem);
    int rc = -ENOMEM;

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

bool https_certificate_has_expired(struct slice pem, wall_ns now, struct errmsg *why)
{
    BIO *chain = reader_of(pem);
    X509 *first = chain == NULL ? NULL : PEM_read_bio_X509(chain, NULL, no_password, NULL);
    const ASN1_TIME *end = first == NULL ? NULL : X509_get0_notAfter(first);
    struct tm tm;
    bool is_over = end != NULL && ASN1_TIME_to_tm(end, &tm) == 1 &&
                   ASN1_TIME_cmp_time_t(end, now / (wall_ns)NS_PER_S) <= 0;

    if (is_over)
        (void)errmsg_set(
            why, ERR_EXPIRED, "has a certificate that expired at %04d-%02d-%02dT%02d:%02d:%02dZ",
            tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday, tm.tm_hour, tm.tm_min, tm.tm_sec);
    X509_free(first);
    BIO_free(chain);
    ERR_clear_error();
    return is_over;
}

bool https_certificate_covers(struct slice pem, const char *host)
{
    BIO *chain = reader_of(pem);
    X509 *first = chain == NULL ? NULL : PEM_read_bio_X509(chain, NULL, no_password, NULL);
    const bool covers = first != NULL && X509_check_host(first, host, 0, 0, NULL) == 1;

    X509_free(first);
    BIO_free(chain);
    ERR_clear_error();
    return covers;
}
