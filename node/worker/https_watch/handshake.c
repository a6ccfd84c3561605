/* Asks the HTTPS proxy for the certificate of a host name, as a client would. */
#include "node/worker/https_watch/handshake.h"

#include <errno.h>
#include <netinet/in.h>
#include <openssl/err.h>
#include <poll.h>
#include <stdio.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "base/err.h"
#include "base/units.h"
#include "base/utf8.h"

#define WAIT_NS (3 * NS_PER_S)

/* "Never" is written as the year 9999, beyond what wall_ns holds. */
static wall_ns time_of(const ASN1_TIME *t)
{
    struct tm tm;
    int64_t seconds = ASN1_TIME_to_tm(t, &tm) == 1 ? timegm(&tm) : 0;

    return MIN(MAX(seconds, 1), INT64_MAX / (int64_t)NS_PER_S) * (wall_ns)NS_PER_S;
}

static void read_part(X509_NAME *name, int nid, char out[HTTPS_ISSUER_LEN_MAX + 1])
{
    X509_NAME_ENTRY *entry = X509_NAME_get_entry(name, X509_NAME_get_index_by_NID(name, nid, -1));
    unsigned char *text = NULL;

    out[0] = '\0';
    if (entry != NULL && ASN1_STRING_to_UTF8(&text, X509_NAME_ENTRY_get_data(entry)) > 0)
        (void)snprintf(out, HTTPS_ISSUER_LEN_MAX + 1, "%s", (const char *)text);
    OPENSSL_free(text);
}

/* The issuer is "Let's Encrypt R11": the common name alone often says little. */
static int describe(const X509 *certificate, struct served_name *name)
{
    char owner[HTTPS_ISSUER_LEN_MAX + 1], common[sizeof(owner)], issuer[2 * sizeof(owner)];

    read_part(X509_get_issuer_name(certificate), NID_organizationName, owner);
    read_part(X509_get_issuer_name(certificate), NID_commonName, common);
    (void)snprintf(issuer, sizeof(issuer), "%s%s%s", owner,
                   owner[0] != '\0' && common[0] != '\0' ? " " : "", common);
    issuer[HTTPS_ISSUER_LEN_MAX] = '\0';
    utf8_repair(issuer);
    name->start = time_of(X509_get0_notBefore(certificate));
    name->end = time_of(X509_get0_notAfter(certificate));
    return str_set(&name->issuer, issuer);
}

static int converse(SSL *ssl, int fd, struct served_name *name)
{
    mono_ns deadline = uv_hrtime() + WAIT_NS;
    struct pollfd p = { .fd = fd, .events = POLLOUT };
    int error;

    do {
        mono_ns now = uv_hrtime();

        if (now >= deadline || poll(&p, 1, (int)((deadline - now) / NS_PER_MS)) <= 0)
            return ERR_TIMEOUT;
        ERR_clear_error();
        error = SSL_get_error(ssl, SSL_connect(ssl));
        p.events = error == SSL_ERROR_WANT_WRITE ? POLLOUT : POLLIN;
    } while (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE);
    if (error == SSL_ERROR_NONE && sk_X509_num(SSL_get_peer_cert_chain(ssl)) > 0)
        return describe(sk_X509_value(SSL_get_peer_cert_chain(ssl), 0), name);
    /* Caddy's answer when it has no certificate */
    return ERR_GET_REASON(ERR_peek_error()) == SSL_R_TLSV1_ALERT_INTERNAL_ERROR ? 0
                                                                                : ERR_UNAVAILABLE;
}

int https_handshake(SSL_CTX *tls, struct served_name *name)
{
    const struct sockaddr_in to = { .sin_family = AF_INET,
                                    .sin_port = htons(443),
                                    .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), rc;
    SSL *ssl;

    if (fd < 0)
        return -errno;
    ssl = SSL_new(tls);
    if (ssl == NULL || SSL_set_fd(ssl, fd) != 1 || SSL_set_tlsext_host_name(ssl, name->host) != 1)
        rc = -ENOMEM;
    else if (connect(fd, (const struct sockaddr *)&to, sizeof(to)) < 0 && errno != EINPROGRESS)
        rc = -errno;
    else
        rc = converse(ssl, fd, name);
    SSL_free(ssl);
    (void)close(fd);
    return rc;
}
