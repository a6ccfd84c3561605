/* libcurl calls back with the lines of the header, then with pieces of the body. A redirect begins
 * a new header. A transfer that was asked to go on where the last one broke off looks at the
 * answer's status first: a server may send everything again.
 *
 * Final are answers that another try would get again (401 403 404, a certificate that is not
 * trusted, too many bytes); worth a try are 408 425 429 5xx and whatever broke on the way. */
#include "runtime/image/transfer.h"
#include "base/attr.h"
#include "base/slice.h"
#include "base/text/parse.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>
#include <unistd.h>

#include <jansson.h>
#include <sodium.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/time/backoff.h"
#include "base/web/web_call.h"
#include "runtime/image/trust.h"

#define BACKOFF_NS        (500 * NS_PER_MS)
#define BACKOFF_MAX_NS    (8 * NS_PER_S)
#define REDIRECTS_MAX     5
#define RETRY_AFTER_S_MAX 10 /* a registry that wants to be left alone for longer has refused */
#define CONNECT_NS        (15 * NS_PER_S)
#define STALL_NS          (30 * NS_PER_S)
#define FIRST_BYTE_NS     (300 * NS_PER_S) /* caches first fetch a layer themselves */

/* --- Callbacks of libcurl */

static size_t on_header(char *bytes, size_t size, size_t count, void *arg)
{
    struct transfer *t = arg;
    size_t len = size * count;
    struct slice line = slice_of(bytes, len);

    while (line.len > 0 && (line.ptr[line.len - 1] == '\n' || line.ptr[line.len - 1] == '\r'))
        line.len--;
    if (line.len > 5 && memcmp(line.ptr, "HTTP/", 5) == 0) { /* a new answer, after a redirect */
        t->challenge = (struct auth_challenge){ 0 };
        t->retry_after_s = 0;
        t->location[0] = '\0';
    } else if (line.len > 17 && strncasecmp((const char *)line.ptr, "www-authenticate:", 17) == 0) {
        registry_parse_challenge(slice_of(line.ptr + 17, line.len - 17), &t->challenge);
    } else if (line.len > 9 && strncasecmp((const char *)line.ptr, "location:", 9) == 0) {
        size_t blank = 9 + (line.ptr[9] == ' ');

        (void)snprintf(t->location, sizeof(t->location), "%.*s", (int)(line.len - blank),
                       (const char *)line.ptr + blank);
    } else if (line.len > 12 && strncasecmp((const char *)line.ptr, "retry-after:", 12) == 0) {
        t->retry_after_s =
            (long)(outside_retry_after(slice_of(line.ptr + 12, line.len - 12), clock_wall()) /
                   NS_PER_S);
    } else if (line.len > 22 &&
               strncasecmp((const char *)line.ptr, "docker-content-digest:", 22) == 0) {
        struct slice value = slice_of(line.ptr + 22, line.len - 22);

        while (value.len > 0 && value.ptr[0] == ' ') {
            value.ptr++;
            value.len--;
        }
        IGNORE(digest_parse(value, &t->content_digest)); /* another algorithm says nothing to us */
    }
    return len;
}

/* A server that ignores the range sends everything again: so it is taken from the start. */
static int check_answer(struct transfer *t)
{
    long status = 0;
    int rc;

    t->checked = true;
    (void)curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
    if (t->offset > 0 && status == 206)
        return 0;
    rc = t->offset > 0 ? blob_write_restart(t->writer) : 0;
    if (rc == 0 && t->blob->on_begin != NULL)
        t->blob->on_begin(t->blob->arg, t->writer);
    return rc;
}

static size_t on_body(char *bytes, size_t size, size_t count, void *arg)
{
    struct transfer *t = arg;
    size_t len = size * count, known = strlen(t->refusal);
    long status = 0;

    (void)curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
    if (status >= 400) {
        (void)snprintf(t->refusal + known, sizeof(t->refusal) - known, "%.*s",
                       (int)MIN(len, sizeof(t->refusal)), bytes);
        return len;
    }
    if (t->text != NULL) {
        t->write_err = buf_append(t->text, bytes, len);
        return t->write_err < 0 ? 0 : len;
    }
    if (!t->checked)
        t->write_err = check_answer(t);
    if (t->write_err == 0 && len > t->blob->size - MIN(t->writer->hash.len, t->blob->size))
        t->write_err = ERR_TOO_LARGE;
    if (t->write_err == 0)
        t->write_err = blob_write(t->writer, slice_of(bytes, len));
    if (t->write_err < 0)
        return 0;
    if (t->blob->on_bytes != NULL)
        t->blob->on_bytes(t->blob->arg, t->writer->hash.len);
    return len;
}

static int on_progress(void *arg, UNUSED curl_off_t total, curl_off_t count,
                       UNUSED curl_off_t upload_total, curl_off_t uploaded)
{
    struct transfer *t = arg;
    uint64_t now = uv_hrtime(), moved = (uint64_t)count + (uint64_t)uploaded;

    if (moved != t->last_count || t->last_time == 0) {
        t->last_count = moved;
        t->last_time = now;
    }
    t->is_stalled = now - t->last_time > (count == 0 ? FIRST_BYTE_NS : STALL_NS);
    return t->is_stalled || (t->r->cancel != NULL && atomic_load(t->r->cancel));
}

/* --- One try */

/* Without a configured one, the environment decides: https_proxy, no_proxy. */
static void set_proxy(const struct transfer *t, const char *url)
{
    const struct registry_proxies *p = t->r->config->proxies;
    const char *proxy = p == NULL ? NULL : strncmp(url, "https:", 6) == 0 ? p->https : p->http;

    if (p == NULL)
        return;
    (void)curl_easy_setopt(t->curl, CURLOPT_PROXY, str_or_empty(proxy));
    (void)curl_easy_setopt(t->curl, CURLOPT_NOPROXY, str_or_empty(p->except));
}

static void set_certificates(const struct transfer *t)
{
    const struct registry_certificates *certificates = &t->r->certificates;

    if (certificates->roots.len > 0)
        trust_add_roots(t->curl, &certificates->roots);
    if (certificates->client[0] != '\0') {
        (void)curl_easy_setopt(t->curl, CURLOPT_SSLCERT, certificates->client);
        (void)curl_easy_setopt(t->curl, CURLOPT_SSLKEY, certificates->key);
    }
    if (t->r->is_insecure) {
        (void)curl_easy_setopt(t->curl, CURLOPT_SSL_VERIFYPEER, 0L);
        (void)curl_easy_setopt(t->curl, CURLOPT_SSL_VERIFYHOST, 0L);
    }
}

void transfer_set_up(struct transfer *t, const char *url)
{
    CURL *c = t->curl;

    t->refusal[0] = '\0';
    t->last_count = t->last_time = 0;
    t->is_stalled = false;

    web_call_set_up(c, &(struct web_call){ .url = url,
                                           .redirects = REDIRECTS_MAX,
                                           .connect_ns = CONNECT_NS,
                                           .on_body = on_body,
                                           .on_progress = on_progress,
                                           .ctx = t });
    /* These cannot fail unless memory runs out, and then the transfer fails. */
    (void)curl_easy_setopt(c, CURLOPT_HEADERFUNCTION, on_header);
    (void)curl_easy_setopt(c, CURLOPT_HEADERDATA, t);
    set_proxy(t, url);
    set_certificates(t);
}

CURLcode transfer_perform(struct transfer *t)
{
    CURLcode code = curl_easy_perform(t->curl);
    long status = 0;

    (void)curl_easy_getinfo(t->curl, CURLINFO_RESPONSE_CODE, &status);
    return code == CURLE_OK && status >= 400 ? CURLE_HTTP_RETURNED_ERROR : code;
}

/* What the registry says about an error, ": " before it; else "". */
static const char *words_of(const struct transfer *t, char out[640])
{
    json_t *json = json_loads(t->refusal, 0, NULL);
    const json_t *first = json_array_get(json_object_get(json, "errors"), 0);
    const char *text = json_string_value(json_object_get(first, "message"));

    if (text == NULL)
        text = json_string_value(json_object_get(json, "details")); /* of Docker's token server */
    (void)snprintf(out, 640, "%s%.600s", text == NULL ? "" : ": ", str_or_empty(text));
    json_decref(json);
    return out;
}

int transfer_judge(const struct transfer *t, CURLcode code, long status, struct errmsg *f)
{
    const struct registry *r = t->r;
    char words[640];

    if (t->r->cancel != NULL && atomic_load(t->r->cancel))
        return errmsg_set(f, ERR_CLOSED, "the runtime is closing");
    if (t->upload != NULL && t->upload->err < 0)
        return errmsg_set(f, t->upload->err, "%s", t->upload->errmsg.text);
    if (t->write_err == ERR_TOO_LARGE)
        return errmsg_set(f, ERR_CORRUPT, "registry %s: sent more bytes than it announced",
                          registry_host(r));
    if (t->write_err < 0)
        return errmsg_system(f, t->write_err, "image store");
    if (code == CURLE_TOO_MANY_REDIRECTS)
        return errmsg_set(f, ERR_UNAVAILABLE, "registry %s: too many redirects", registry_host(r));
    if (code == CURLE_PEER_FAILED_VERIFICATION || code == CURLE_SSL_CACERT_BADFILE)
        return errmsg_set(f, ERR_FORBIDDEN,
                          "registry %s: its certificate is not trusted; put its CA's certificate "
                          "into /etc/docker/certs.d/%s/ca.crt on every node",
                          registry_host(r), registry_host(r));
    if (t->is_stalled) {
        errmsg_set(f, ERR_UNAVAILABLE, "registry %s: sends no data; the transfer has stalled",
                   registry_host(r));
        return 0;
    }
    if (code == CURLE_UNSUPPORTED_PROTOCOL)
        return errmsg_set(f, ERR_FORBIDDEN, "registry %s: redirects from https to plain http",
                          registry_host(r));
    if (code == CURLE_COULDNT_RESOLVE_HOST && t->writer == NULL) /* of the first request: a typo */
        return errmsg_set(f, ERR_UNAVAILABLE,
                          "registry %s: its name cannot be resolved; check the name, and the name "
                          "servers of this host",
                          registry_host(r));
    if (code != CURLE_HTTP_RETURNED_ERROR) {
        errmsg_set(f, ERR_UNAVAILABLE, "registry %s: %s", registry_host(r),
                   curl_easy_strerror(code));
        return 0;
    }
    atomic_store(&t->r->retry_after_s,
                 status == 429 && t->retry_after_s <= 0 ? 60 : t->retry_after_s);
    switch (status) {
    case 401:
        return errmsg_set(f, ERR_UNAUTHENTICATED, "registry %s: %s", registry_host(r),
                          r->username == NULL && r->identity_token == NULL
                              ? "wants a login, or has no such repository; " REGISTRY_LOGIN_ADVICE
                              : "refuses the credentials; " REGISTRY_LOGIN_ADVICE);
    case 403:
        return errmsg_set(f, ERR_FORBIDDEN, "registry %s: not permitted%s", registry_host(r),
                          words_of(t, words));
    case 404:
        return errmsg_set(f, ERR_NOT_FOUND, "registry %s: has no such image; check name and tag",
                          registry_host(r));
    case 429:
        errmsg_set(f, ERR_UNAVAILABLE,
                   "registry %s: too many requests%s; log in or try again later", registry_host(r),
                   words_of(t, words));
        return t->retry_after_s > 0 && t->retry_after_s <= RETRY_AFTER_S_MAX ? 0 : ERR_UNAVAILABLE;
    case 408:
    case 425:
        errmsg_set(f, ERR_UNAVAILABLE, "registry %s: asks to try again (HTTP %ld)",
                   registry_host(r), status);
        return 0;
    default:
        errmsg_set(f, ERR_UNAVAILABLE, "registry %s: answered HTTP %ld%s", registry_host(r), status,
                   words_of(t, words));
        return outside_sort(OUTSIDE_HTTP, status, 0).kind == OUTSIDE_REFUSED ? ERR_UNAVAILABLE : 0;
    }
}

/* Sleeps in pieces, so that closing need not wait. */
void transfer_back_off(const struct registry *r, int attempt, long retry_after_s)
{
    uint64_t ms = backoff_doubling(BACKOFF_NS, BACKOFF_MAX_NS, (uint64_t)attempt + 1) / NS_PER_MS;

    ms = ms / 2 + randombytes_uniform((uint32_t)ms / 2 + 1);
    if (retry_after_s > 0)
        ms = (uint64_t)MIN(retry_after_s, RETRY_AFTER_S_MAX) * 1000;
    for (uint64_t slept = 0; slept < ms; slept += 50) {
        if (r->cancel != NULL && atomic_load(r->cancel))
            return;
        (void)nanosleep(&(struct timespec){ .tv_nsec = 50 * 1000000 }, NULL);
    }
}
