/* Sends one message to one receiver. It follows no redirect, which would pass the message to somebody else. */
#include "node/daemon/notify/delivery.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/threads/background_job.h"
#include "base/web/web_call.h"
#include "node/shared/object/text/receiver_url.h"

#define ANSWER_NS \
    (20 * NS_PER_S) /* for a web server's answer, and for connecting to a mail server */
#define HURRY_NS     (60 * NS_PER_S)
#define QUIT_NS      (2 * NS_PER_S)
#define NAME_MAX_LEN 256

/* RFC 5321, 4.5.3.2. libcurl has one limit for all replies, so each gets the longest. */
#define MAIL_GREETING_NS (300 * NS_PER_S)
#define MAIL_REPLY_S     600L

struct delivery {
    struct background_job job;
    struct receiver to;
    struct curl_slist *lines; /* headers, or the recipient of a mail */
    struct buf body;
    char sender[NAME_MAX_LEN];
    atomic_bool is_hurried;
    struct delivery_report report;
    delivery_done done;
    void *owner;

    /* Of one call */
    CURL *curl;
    size_t sent;
    struct answer answer;
    mono_ns began_at, answered_at;
    bool is_late; /* on_progress() has ended it */
};

/* --- Callbacks of libcurl */

static size_t on_body(char *bytes, size_t size, size_t count, void *ctx)
{
    struct delivery *d = ctx;

    answer_take_body(&d->answer, slice_of(bytes, size * count));
    return size * count;
}

static size_t on_line(char *bytes, size_t size, size_t count, void *ctx)
{
    struct delivery *d = ctx;

    if (d->to.format == RECEIVER_MAIL)
        answer_take_reply(&d->answer, slice_of(bytes, size * count));
    else
        answer_take_header(&d->answer, slice_of(bytes, size * count), clock_wall());
    d->answered_at = clock_mono();
    return size * count;
}

static size_t read_body(char *out, size_t size, size_t count, void *ctx)
{
    struct delivery *d = ctx;
    size_t len = MIN(size * count, d->body.len - d->sent);

    memcpy(out, d->body.ptr + d->sent, len);
    d->sent += len;
    return len;
}

static int on_progress(void *ctx, UNUSED curl_off_t a, UNUSED curl_off_t b, UNUSED curl_off_t c,
                       UNUSED curl_off_t e)
{
    struct delivery *d = ctx;
    mono_ns now = clock_mono();
    long port = 0;

    /* libcurl's limit for connecting includes the greeting, for which a mail server has minutes. */
    (void)curl_easy_getinfo(d->curl, CURLINFO_LOCAL_PORT, &port);
    d->is_late = (port <= 0 && d->answered_at == 0 && now - d->began_at > ANSWER_NS) ||
                 (d->is_hurried && now - d->began_at > HURRY_NS) ||
                 (d->answer.is_final && now - d->answered_at > QUIT_NS);
    return d->is_late || d->job.is_cancelled;
}

/* --- The greeting of a mail server */

/* Writes the address from which this host reaches `server`. Connecting a UDP socket sends nothing. */
static bool write_own_address(const struct addrinfo *server, char out[NAME_MAX_LEN])
{
    int fd = socket(server->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    struct sockaddr_storage own;
    socklen_t len = sizeof(own);
    char text[INET6_ADDRSTRLEN + 32];
    bool is_known =
        fd >= 0 && connect(fd, server->ai_addr, server->ai_addrlen) == 0 &&
        getsockname(fd, (struct sockaddr *)&own, &len) == 0 &&
        getnameinfo((struct sockaddr *)&own, len, text, sizeof(text), NULL, 0, NI_NUMERICHOST) == 0;

    if (fd >= 0)
        (void)close(fd); /* nothing was written */
    if (is_known)
        (void)snprintf(out, NAME_MAX_LEN, "[%s%.*s]", server->ai_family == AF_INET6 ? "IPv6:" : "",
                       (int)strcspn(text, "%"), text);
    return is_known;
}

/* RFC 5321, 4.1.4 asks for a full name, or else for an address in brackets. */
static void write_greeting(const struct delivery *d, const struct receiver_url *url,
                           char out[NAME_MAX_LEN])
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-";
    struct addrinfo *all;

    if (strchr(d->sender, '.') != NULL && d->sender[strspn(d->sender, allowed)] == '\0') {
        (void)snprintf(out, NAME_MAX_LEN, "%s", d->sender);
        return;
    }
    (void)snprintf(out, NAME_MAX_LEN, "%.*s", (int)url->host.len, (const char *)url->host.ptr);
    if (getaddrinfo(out, "25", &(struct addrinfo){ .ai_socktype = SOCK_DGRAM }, &all) != 0)
        all = NULL;
    (void)snprintf(out, NAME_MAX_LEN, "[127.0.0.1]");
    for (const struct addrinfo *a = all; a != NULL && !write_own_address(a, out);)
        a = a->ai_next;
    if (all != NULL)
        freeaddrinfo(all);
}

/* --- The call. An option that cannot be set makes it fail. */

static void set_mail_options(struct delivery *d, curl_usessl tls)
{
    (void)curl_easy_setopt(d->curl, CURLOPT_USE_SSL, (long)tls);
    if (tls == CURLUSESSL_TRY) {
        (void)curl_easy_setopt(d->curl, CURLOPT_SSL_VERIFYPEER, 0L);
        (void)curl_easy_setopt(d->curl, CURLOPT_SSL_VERIFYHOST, 0L);
    }
    (void)curl_easy_setopt(d->curl, CURLOPT_SERVER_RESPONSE_TIMEOUT, MAIL_REPLY_S);
    /* Otherwise QUIT is sent during the clean-up, which on_progress() cannot end. */
    (void)curl_easy_setopt(d->curl, CURLOPT_FORBID_REUSE, 1L);
    (void)curl_easy_setopt(d->curl, CURLOPT_MAIL_FROM, d->to.from);
    (void)curl_easy_setopt(d->curl, CURLOPT_MAIL_RCPT, d->lines);
    (void)curl_easy_setopt(d->curl, CURLOPT_UPLOAD, 1L);
    (void)curl_easy_setopt(d->curl, CURLOPT_READFUNCTION, read_body);
    (void)curl_easy_setopt(d->curl, CURLOPT_READDATA, d);
}

/* `tls` matters only to mail. */
static CURLcode call(struct delivery *d, const struct buf *url, curl_usessl tls)
{
    bool is_mail = d->to.format == RECEIVER_MAIL;
    curl_off_t uploaded = 0;
    CURLcode code;

    d->curl = buf_error(url) < 0 ? NULL : curl_easy_init();
    d->sent = 0;
    d->answer = (struct answer){ 0 };
    d->began_at = clock_mono();
    d->answered_at = 0;
    code = CURLE_OUT_OF_MEMORY;
    if (d->curl != NULL) {
        web_call_set_up(d->curl,
                        &(struct web_call){ .url = (const char *)url->ptr,
                                            .protocols = is_mail ? WEB_MAIL : WEB_NO_DOWNGRADE,
                                            .connect_ns = is_mail ? MAIL_GREETING_NS : 0,
                                            .silence_ns = is_mail ? MAIL_REPLY_S * NS_PER_S : 0,
                                            .total_ns = is_mail ? 0 : ANSWER_NS,
                                            .on_body = on_body,
                                            .on_progress = on_progress,
                                            .ctx = d });
        (void)curl_easy_setopt(d->curl, CURLOPT_HEADERFUNCTION, on_line);
        (void)curl_easy_setopt(d->curl, CURLOPT_HEADERDATA, d);
        /* A proxy's 200 is not the receiver's. */
        (void)curl_easy_setopt(d->curl, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
        if (is_mail) {
            set_mail_options(d, tls);
        } else if (d->to.format != RECEIVER_HEARTBEAT) {
            (void)curl_easy_setopt(d->curl, CURLOPT_HTTPHEADER, d->lines);
            (void)curl_easy_setopt(d->curl, CURLOPT_POSTFIELDS, d->body.ptr);
            (void)curl_easy_setopt(d->curl, CURLOPT_POSTFIELDSIZE, (long)d->body.len);
        }
        code = curl_easy_perform(d->curl);
        (void)curl_easy_getinfo(d->curl, CURLINFO_SIZE_UPLOAD_T, &uploaded);
        curl_easy_cleanup(d->curl);
    }
    if (code == CURLE_ABORTED_BY_CALLBACK && d->is_late)
        code = CURLE_OPERATION_TIMEDOUT;
    d->report =
        answer_judge(&d->answer, &d->to,
                     web_call_silence(code, d->body.len > 0 && (size_t)uploaded >= d->body.len),
                     curl_easy_strerror(code));
    return code;
}

/* A password is never sent in the clear. A relay without one rarely has a valid certificate, so it gets
 * what it offers, as in RFC 7435: unchecked TLS, or none if that fails. */
static void send_mail(struct delivery *d, struct buf *text)
{
    char greeting[NAME_MAX_LEN];
    struct receiver_url url;

    if (!receiver_url_parse(d->to.url,
                            &url)) { /* a stored URL may be one that is no longer admitted */
        d->report = answer_judge(&d->answer, &d->to, OUTSIDE_UNUSABLE,
                                 "the URL has no host, or a wrong port");
        return;
    }
    write_greeting(d, &url, greeting);
    receiver_url_put_mail(text, &url, greeting);
    if (url.has_login || url.has_tls)
        (void)call(d, text, CURLUSESSL_ALL); /* the report has the result */
    else if (call(d, text, CURLUSESSL_TRY) == CURLE_SSL_CONNECT_ERROR)
        (void)call(d, text, CURLUSESSL_NONE);
}

static int run(struct background_job *bg)
{
    struct delivery *d = CONTAINER_OF(bg, struct delivery, job);
    struct buf url;

    buf_init(&url, 16 * KIB);
    if (d->to.format == RECEIVER_MAIL) {
        send_mail(d, &url);
    } else {
        buf_put_str(&url, d->to.url);
        /* Without that, Discord reports success before it has the message. */
        if (d->to.format == RECEIVER_DISCORD)
            buf_put_str(&url, strchr(d->to.url, '?') != NULL ? "&wait=true" : "?wait=true");
        buf_put_byte(&url, '\0');
        (void)call(d, &url, CURLUSESSL_NONE); /* the report has the result */
    }
    buf_wipe(&url);
    return 0;
}

/* --- Life */

static void delivery_free(struct delivery *d)
{
    fields_deinit(&receiver_type, &d->to);
    curl_slist_free_all(d->lines);
    buf_deinit(&d->body);
    free(d);
}

static void on_done(struct background_job *bg, UNUSED int err)
{
    struct delivery *d = CONTAINER_OF(bg, struct delivery, job);

    d->done(d->owner, &d->report);
    delivery_free(d);
}

static int write_message(struct delivery *d, const struct message_content *content)
{
    struct str_list lines = { 0 };
    int rc = message_write(&d->to, content, &lines, &d->body);

    if (rc == 0 && d->to.format == RECEIVER_MAIL)
        rc = str_list_append(&lines, d->to.to);
    for (size_t i = 0; i < lines.count && rc == 0; i++) {
        struct curl_slist *longer = curl_slist_append(d->lines, lines.items[i]);

        rc = longer == NULL ? -ENOMEM : 0;
        d->lines = longer == NULL ? d->lines : longer;
    }
    str_list_clear(&lines);
    return rc;
}

int delivery_start(uv_loop_t *loop, const struct receiver *to,
                   const struct message_content *content, delivery_done done, void *owner,
                   struct delivery **out)
{
    struct delivery *d = calloc(1, sizeof(*d));
    int rc;

    if (d == NULL)
        return -ENOMEM;
    d->job.run = run;
    d->job.done = on_done;
    d->done = done;
    d->owner = owner;
    (void)snprintf(d->sender, sizeof(d->sender), "%s", content->sender);
    buf_init(&d->body, 4 * MIB);
    rc = fields_copy(&receiver_type, to, &d->to);
    if (rc == 0)
        rc = write_message(d, content);
    if (rc == 0)
        rc = background_job_start(&d->job, loop);
    if (rc < 0)
        delivery_free(d);
    else
        *out = d;
    return rc;
}

void delivery_hurry(struct delivery *d)
{
    d->is_hurried = true;
}

void delivery_cancel(struct delivery *d)
{
    d->job.is_cancelled = true;
}
