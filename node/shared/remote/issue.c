/* node/shared/remote/issue.c - Makes the certificates for access to the API over TLS. Keys are P-256,
 * which every Docker client accepts. */
#include "node/shared/remote/issue.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "node/shared/remote/tls.h"

#define SERIAL_BITS   127
#define CLOCK_SLACK_S 3600 /* valid from so long before, for machines whose clock is behind */
#define HOSTS_LEN_MAX 8192

struct pair {
    X509 *cert;
    EVP_PKEY *key;
};

static void pair_deinit(struct pair *p)
{
    X509_free(p->cert);
    EVP_PKEY_free(p->key);
}

/* --- Files */

static X509 *read_certificate(const char *path)
{
    BIO *in = BIO_new_file(path, "r");
    X509 *cert = in == NULL ? NULL : PEM_read_bio_X509(in, NULL, NULL, NULL);

    BIO_free(in);
    return cert;
}

static int read_ca(const char *dir, struct pair *out, struct errmsg *why)
{
    BIO *in;

    out->cert = read_certificate(path_of("%s/cert.pem", dir).text);
    in = out->cert == NULL ? NULL : BIO_new_file(path_of("%s/key.pem", dir).text, "r");
    out->key = in == NULL ? NULL : PEM_read_bio_PrivateKey(in, NULL, NULL, NULL);
    BIO_free(in);
    if (out->key == NULL || X509_check_private_key(out->cert, out->key) != 1)
        return errmsg_set(why, ERR_INVALID, "cannot load cert.pem and key.pem of the CA in %s: %s",
                          dir, tls_failure(NULL));
    if (X509_check_ca(out->cert) == 0)
        return errmsg_set(why, ERR_INVALID, "%s/cert.pem is not the certificate of a CA", dir);
    if (X509_cmp_current_time(X509_get0_notAfter(out->cert)) <= 0)
        return errmsg_set(why, ERR_INVALID, "the CA in %s has expired; name a new one with --ca",
                          dir);
    return 0;
}

/* One of `cert` and `key` is NULL. */
static int write_pem(const char *dir, const char *name, X509 *cert, EVP_PKEY *key)
{
    BIO *pem = BIO_new(BIO_s_secmem());
    char *bytes = NULL;
    int rc = -ENOMEM;

    if (pem != NULL &&
        (cert != NULL ? PEM_write_bio_X509(pem, cert)
                      : PEM_write_bio_PrivateKey(pem, key, NULL, NULL, 0, NULL, NULL))) {
        size_t len = (size_t)BIO_get_mem_data(pem, &bytes);

        rc = file_replace_in(dir, name, slice_of(bytes, len), cert != NULL ? 0644 : 0600,
                             FILE_SYNCED);
    }
    BIO_free(pem);
    return rc;
}

static int write_files(const char *dir, const struct pair *made, X509 *ca, struct errmsg *why)
{
    int rc;

    if (mkdir(dir, 0700) < 0)
        return errmsg_system(why, err_errno(), "cannot create the directory %s", dir);
    rc = write_pem(dir, "ca.pem", ca, NULL);
    if (rc == 0)
        rc = write_pem(dir, "cert.pem", made->cert, NULL);
    if (rc == 0)
        rc = write_pem(dir, "key.pem", NULL, made->key);
    if (rc == 0)
        return 0;
    issue_undo(dir);
    return errmsg_system(why, rc, "cannot write into %s", dir);
}

void issue_undo(const char *dir)
{
    static const char *const names[] = { "ca.pem", "cert.pem", "key.pem" };

    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        (void)unlink(path_of("%s/%s", dir, names[i]).text); /* it may not have been written */
    (void)rmdir(dir);                                       /* what stays is of no use to anyone */
}

/* --- The certificate. False: OpenSSL has the cause. */

static bool make_key(EVP_PKEY **out)
{
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_id(EVP_PKEY_EC, NULL);
    bool ok = ctx != NULL && EVP_PKEY_keygen_init(ctx) == 1 &&
              EVP_PKEY_CTX_set_ec_paramgen_curve_nid(ctx, NID_X9_62_prime256v1) == 1 &&
              EVP_PKEY_keygen(ctx, out) == 1;

    EVP_PKEY_CTX_free(ctx);
    return ok;
}

static bool set_serial(X509 *cert)
{
    BIGNUM *n = BN_new();
    bool ok = n != NULL && BN_rand(n, SERIAL_BITS, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
              BN_to_ASN1_INTEGER(n, X509_get_serialNumber(cert)) != NULL;

    BN_free(n);
    return ok;
}

static bool extend(X509 *cert, X509 *issuer, int nid, const char *value)
{
    X509_EXTENSION *extension;
    X509V3_CTX ctx = { 0 };
    bool ok;

    X509V3_set_ctx(&ctx, issuer, cert, NULL, NULL, 0);
    extension = X509V3_EXT_nconf_nid(NULL, &ctx, nid, value);
    ok = extension != NULL && X509_add_ext(cert, extension, -1) == 1;
    X509_EXTENSION_free(extension);
    return ok;
}

static bool add_hosts(X509 *cert, X509 *issuer, const struct str_list *hosts)
{
    struct in6_addr addr;
    struct buf text;
    bool ok;

    buf_init(&text, HOSTS_LEN_MAX);
    for (size_t i = 0; i < hosts->count; i++) {
        const char *host = hosts->items[i];
        bool is_ip = inet_pton(AF_INET, host, &addr) == 1 || inet_pton(AF_INET6, host, &addr) == 1;

        buf_putf(&text, "%s%s:%s", i == 0 ? "" : ",", is_ip ? "IP" : "DNS", host);
    }
    buf_put_byte(&text, '\0');
    ok =
        buf_error(&text) == 0 && extend(cert, issuer, NID_subject_alt_name, (const char *)text.ptr);
    buf_deinit(&text);
    return ok;
}

/* A node's certificate must not pass for a client's, and neither may sign others. */
static bool add_use(X509 *cert, X509 *issuer, const struct issue_order *o)
{
    if (!extend(cert, issuer, NID_subject_key_identifier, "hash"))
        return false;
    if (o->use == ISSUE_CA)
        return extend(cert, issuer, NID_basic_constraints, "critical,CA:true") &&
               extend(cert, issuer, NID_key_usage, "critical,keyCertSign,cRLSign");
    if (!extend(cert, issuer, NID_basic_constraints, "critical,CA:false") ||
        !extend(cert, issuer, NID_key_usage, "critical,digitalSignature") ||
        !extend(cert, issuer, NID_authority_key_identifier, "keyid,issuer") ||
        !extend(cert, issuer, NID_ext_key_usage,
                o->use == ISSUE_NODE ? "serverAuth" : "clientAuth"))
        return false;
    if (o->use == ISSUE_NODE)
        return add_hosts(cert, issuer, o->hosts);
    return o->use == ISSUE_CLIENT ||
           extend(cert, issuer, NID_netscape_comment, "critical," TLS_GRANT_MARK);
}

static time_t seconds_of(wall_ns t)
{
    return (time_t)(t / (wall_ns)NS_PER_S);
}

/* `ca` may be `out`. */
static bool make_pair(const struct issue_order *o, const struct pair *ca, struct pair *out)
{
    X509 *cert = out->cert = X509_new();

    return cert != NULL && make_key(&out->key) && X509_set_version(cert, 2) == 1 &&
           set_serial(cert) && X509_set_pubkey(cert, out->key) == 1 &&
           X509_NAME_add_entry_by_txt(X509_get_subject_name(cert), "CN", MBSTRING_UTF8,
                                      (const unsigned char *)o->name, -1, -1, 0) == 1 &&
           X509_set_issuer_name(cert, X509_get_subject_name(ca->cert)) == 1 &&
           ASN1_TIME_set(X509_getm_notBefore(cert), seconds_of(o->from) - CLOCK_SLACK_S) != NULL &&
           ASN1_TIME_set(X509_getm_notAfter(cert), seconds_of(o->until)) != NULL &&
           add_use(cert, ca->cert, o) &&
           X509_sign(cert, ca->key,
                     EVP_PKEY_id(ca->key) == EVP_PKEY_ED25519 ? NULL : EVP_sha256()) > 0;
}

int issue_certificate(const struct issue_order *order, const char *dir, struct errmsg *why)
{
    struct pair loaded = { 0 }, made = { 0 };
    const struct pair *ca = order->use == ISSUE_CA ? &made : &loaded;
    int rc = order->use == ISSUE_CA ? 0 : read_ca(order->ca_dir, &loaded, why);

    if (rc == 0 && !make_pair(order, ca, &made))
        rc = errmsg_set(why, ERR_INVALID, "cannot make the certificate of %s: %s", order->name,
                        tls_failure(NULL));
    if (rc == 0)
        rc = write_files(dir, &made, ca->cert, why);
    pair_deinit(&made);
    pair_deinit(&loaded);
    return rc;
}

int issue_read_grantee(const char *path, uint8_t out_digest[CREDENTIAL_DIGEST_LEN],
                       wall_ns *out_until, struct errmsg *why)
{
    X509 *cert = read_certificate(path);
    struct tm end;
    int rc = 0;

    if (cert == NULL || X509_digest(cert, EVP_sha256(), out_digest, NULL) != 1 ||
        ASN1_TIME_to_tm(X509_get0_notAfter(cert), &end) != 1)
        rc = errmsg_set(why, ERR_INVALID, "cannot load %s: %s", path, tls_failure(NULL));
    else if (!tls_needs_grant(cert))
        rc =
            errmsg_set(why, ERR_INVALID,
                       "%s is an admin's certificate on every node that trusts its CA, and a grant "
                       "cannot change that; make another with `shoal access cert`",
                       path);
    else /* wall_ns ends in the year 2262 */
        *out_until = MIN(timegm(&end), seconds_of(INT64_MAX)) * (wall_ns)NS_PER_S;
    X509_free(cert);
    return rc;
}
