/* A request is tried until it succeeds, fails for good, or has failed `attempts` times:
 *
 *     2xx                      done
 *     401                      get a token as the challenge says (registry_auth.c), once per token,
 *                              and again
 *     408 429 5xx, transport   wait (Retry-After, else 0.5 s doubling, with jitter), and again
 *     other                    for good
 *
 * How one try goes is in transfer.c. */
#include "runtime/image/registry_request.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/text/cluster_registry.h"
#include "runtime/image/registry_auth.h"
#include "runtime/image/transfer.h"

/* HOST[:PORT] at the start of `text`, without the port that the protocol has anyway. */
static struct slice authority_of(const char *text, bool is_http)
{
    const char *port = is_http ? ":80" : ":443";
    size_t len = strcspn(text, "/?"), port_len = strlen(port);

    if (len > port_len && strncmp(text + len - port_len, port, port_len) == 0)
        len -= port_len;
    return slice_of(text, len);
}

/* An upload may go to a URL of another host, which must not see the credentials. */
static bool is_of_registry(struct registry *r, const char *path)
{
    const char *host = strstr(path, "://");
    bool is_http = registry_is_http(r); /* else write_url() turns http into https */

    return host == NULL ||
           slice_equal(authority_of(host + 3, is_http && strncmp(path, "http:", 5) == 0),
                       authority_of(r->host, is_http));
}

static struct curl_slist *headers_of(struct registry *r, const struct registry_request *q,
                                     uint64_t *out_authorization)
{
    struct curl_slist *list = NULL, *more;
    bool is_own = is_of_registry(r, q->path);

    for (size_t i = 0; q->headers != NULL && q->headers[i] != NULL; i++) {
        more = curl_slist_append(list, q->headers[i]);
        list = more == NULL ? list : more;
    }
    uv_mutex_lock(&r->mutex);
    *out_authorization = r->authorization_number;
    if (r->authorization[0] != '\0' && is_own) {
        more = curl_slist_append(list, r->authorization);
        list = more == NULL ? list : more;
    }
    uv_mutex_unlock(&r->mutex);
    return list;
}

/* A path that begins with "/" is the registry's own. */
static void write_url(struct registry *r, const char *path, char *out, size_t cap)
{
    const char *protocol = registry_is_http(r) ? "http" : "https";

    /* Behind a proxy, a registry may believe that it is reached without TLS. */
    if (strncmp(path, "http://", 7) == 0 && !registry_is_http(r))
        (void)snprintf(out, cap, "https%s", path + 4);
    else if (strstr(path, "://") != NULL)
        (void)snprintf(out, cap, "%s", path);
    else if (path[0] == '/')
        (void)snprintf(out, cap, "%s://%s%s", protocol, r->host, path);
    else
        (void)snprintf(out, cap, "%s://%s/v2/%s", protocol, r->host, path);
}

static size_t on_upload(char *out, size_t size, size_t count, void *arg)
{
    struct transfer *t = arg;
    ssize_t n = blob_next(t->upload, out, size * count);

    if (n < 0)
        return CURL_READFUNC_ABORT;
    if (t->blob != NULL && t->blob->on_bytes != NULL)
        t->blob->on_bytes(t->blob->arg, t->upload->offset);
    return (size_t)n;
}

/* After a redirect, libcurl sends the body again. */
static int on_rewind(void *arg, curl_off_t offset, int origin)
{
    struct transfer *t = arg;

    if (origin != SEEK_SET)
        return CURL_SEEKFUNC_FAIL;
    t->upload->offset = (uint64_t)offset;
    return CURL_SEEKFUNC_OK;
}

/* Again from the beginning with every try. */
static void set_method(struct transfer *t, const struct registry_request *q)
{
    CURL *c = t->curl;

    if (q->method == REGISTRY_HEAD) {
        (void)curl_easy_setopt(c, CURLOPT_NOBODY, 1L);
    } else if (q->method == REGISTRY_POST || (q->method == REGISTRY_PUT && q->upload == NULL)) {
        (void)curl_easy_setopt(c, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)q->body.len);
        (void)curl_easy_setopt(c, CURLOPT_POSTFIELDS,
                               q->body.len == 0 ? "" : (const char *)q->body.ptr);
        (void)curl_easy_setopt(c, CURLOPT_POSTREDIR, (long)CURL_REDIR_POST_ALL);
        if (q->method == REGISTRY_PUT)
            (void)curl_easy_setopt(c, CURLOPT_CUSTOMREQUEST, "PUT");
    } else if (q->method == REGISTRY_PUT) {
        t->upload = q->upload;
        t->upload->offset = 0;
        (void)curl_easy_setopt(c, CURLOPT_UPLOAD, 1L);
        (void)curl_easy_setopt(c, CURLOPT_INFILESIZE_LARGE, (curl_off_t)q->blob->size);
        (void)curl_easy_setopt(c, CURLOPT_READFUNCTION, on_upload);
        (void)curl_easy_setopt(c, CURLOPT_READDATA, t);
        (void)curl_easy_setopt(c, CURLOPT_SEEKFUNCTION, on_rewind);
        (void)curl_easy_setopt(c, CURLOPT_SEEKDATA, t);
    }
}

static CURLcode try_once(struct transfer *t, const struct registry_request *q,
                         uint64_t *out_authorization)
{
    struct curl_slist *headers = headers_of(t->r, q, out_authorization);
    char range[64], url[REGISTRY_URL_MAX];
    CURLcode code;

    t->checked = false;
    t->write_err = 0;
    t->offset = q->writer == NULL ? 0 : q->writer->hash.len;
    if (q->text != NULL)
        buf_clear(q->text);
    curl_easy_reset(t->curl);
    write_url(t->r, q->path, url, sizeof(url));
    transfer_set_up(t, url);
    set_method(t, q);
    (void)curl_easy_setopt(t->curl, CURLOPT_HTTPHEADER, headers);
    if (t->offset > 0) {
        (void)snprintf(range, sizeof(range), "%llu-", (unsigned long long)t->offset);
        (void)curl_easy_setopt(t->curl, CURLOPT_RANGE, range);
    }
    code = transfer_perform(t);
    curl_slist_free_all(headers);
    return code;
}

/* A relative location refers to the server that has answered, which a redirect may have changed. */
static void write_location(const struct transfer *t, char out[REGISTRY_URL_MAX])
{
    char *base = NULL, *whole = NULL;
    CURLU *url = curl_url();
    long redirects = 0;

    (void)curl_easy_getinfo(t->curl, CURLINFO_REDIRECT_COUNT, &redirects);
    (void)curl_easy_getinfo(t->curl, CURLINFO_EFFECTIVE_URL, &base);
    if (redirects > 0 && t->location[0] != '\0' &&
        curl_url_set(url, CURLUPART_URL, base, 0) == CURLUE_OK &&
        curl_url_set(url, CURLUPART_URL, t->location, 0) == CURLUE_OK)
        (void)curl_url_get(url, CURLUPART_URL, &whole, 0);
    (void)snprintf(out, REGISTRY_URL_MAX, "%s", str_or(whole, t->location));
    curl_free(whole);
    curl_url_cleanup(url);
}

int registry_perform(struct registry *r, const struct registry_request *q,
                     struct digest *out_content_digest, struct errmsg *f)
{
    struct transfer t = { .r = r, .text = q->text, .writer = q->writer, .blob = q->blob };
    int attempt = 0, logins = 0, rc = 0;

    if (strcmp(registry_host(r), CLUSTER_REGISTRY) == 0)
        return errmsg_set(f, ERR_NOT_FOUND,
                          "no registry has images of " CLUSTER_REGISTRY
                          "; `shoal stack deploy` builds them");
    t.curl = curl_easy_init();
    if (t.curl == NULL)
        return errmsg_system(f, -ENOMEM, "registry %s", registry_host(r));
    for (;;) {
        uint64_t authorization;
        CURLcode code = try_once(&t, q, &authorization);
        long status = 0;

        (void)curl_easy_getinfo(t.curl, CURLINFO_RESPONSE_CODE, &status);
        atomic_store(&r->status, status);
        if (code == CURLE_OK)
            break;
        if (status == 401 && logins++ < 2) { /* the second: a token that expired meanwhile */
            rc = registry_authorize(r, &t.challenge, authorization, f);
            if (rc < 0)
                break;
            continue;
        }
        if (status == 416 && t.writer != NULL && t.offset > 0) { /* all there, or never was */
            rc = 0;
            break;
        }
        rc = transfer_judge(&t, code, status, f);
        if (rc == 0 && r->is_inquiry && code == CURLE_HTTP_RETURNED_ERROR)
            rc = ERR_UNAVAILABLE;
        if (rc < 0)
            break;
        if (++attempt == r->attempts) {
            rc = attempt == 1
                     ? ERR_UNAVAILABLE
                     : errmsg_prefix(f, ERR_UNAVAILABLE, "given up after %d tries", attempt);
            break;
        }
        transfer_back_off(r, attempt - 1, t.retry_after_s);
    }
    if (rc == 0 && out_content_digest != NULL)
        *out_content_digest = t.content_digest;
    if (rc == 0 && q->out_location != NULL)
        write_location(&t, q->out_location);
    curl_easy_cleanup(t.curl);
    return rc;
}
