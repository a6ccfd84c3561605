#include "runtime/image/web.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/web/web_call.h"
#include "runtime/image/blob.h"

#define STALL_NS      (300 * NS_PER_S)
#define REDIRECTS_MAX 10L

struct download {
    const atomic_bool *cancel;
    struct digest_state hash;
    int fd, err;
};

static size_t on_bytes(char *bytes, UNUSED size_t one, size_t len, void *download)
{
    struct download *d = download;

    digest_update(&d->hash, slice_of(bytes, len));
    d->err = d->hash.len > BLOB_BYTES_MAX ? -EFBIG : file_write_all(d->fd, slice_of(bytes, len));
    return d->err < 0 ? 0 : len;
}

static int on_progress(void *download, UNUSED curl_off_t a, UNUSED curl_off_t b,
                       UNUSED curl_off_t c, UNUSED curl_off_t d)
{
    return atomic_load(((struct download *)download)->cancel);
}

static int perform(CURL *c, const char *url, struct download *d, struct errmsg *f)
{
    long modified = 0, status = 0;
    CURLcode code;

    web_call_set_up(c, &(struct web_call){ .url = url,
                                           .protocols = WEB_HTTP_OR_HTTPS,
                                           .redirects = REDIRECTS_MAX,
                                           .avoids_proxy = true,
                                           .silence_ns = STALL_NS,
                                           .on_body = on_bytes,
                                           .on_progress = on_progress,
                                           .ctx = d });
    (void)curl_easy_setopt(c, CURLOPT_FAILONERROR, 1L);
    (void)curl_easy_setopt(c, CURLOPT_FILETIME, 1L);
    code = curl_easy_perform(c);
    (void)curl_easy_getinfo(c, CURLINFO_RESPONSE_CODE, &status);
    (void)curl_easy_getinfo(c, CURLINFO_FILETIME, &modified);
    (void)futimens(
        d->fd, (struct timespec[]){ { .tv_nsec = UTIME_OMIT }, { .tv_sec = MAX(modified, 0) } });
    if (d->err < 0)
        return errmsg_system(f, d->err, "cannot store the download");
    if (code == CURLE_HTTP_RETURNED_ERROR)
        return errmsg_set(f, status == 404 ? ERR_NOT_FOUND : ERR_UNAVAILABLE,
                          "the download has failed with status %ld", status);
    if (code == CURLE_URL_MALFORMAT || code == CURLE_UNSUPPORTED_PROTOCOL)
        return errmsg_set(f, ERR_INVALID, "the URL must be like https://HOST/PATH");
    return code == CURLE_OK ? 0
                            : errmsg_set(f, ERR_UNAVAILABLE, "the download has failed: %s",
                                         curl_easy_strerror(code));
}

int web_download(const char *url, int fd, const atomic_bool *cancel, struct digest *out,
                 struct errmsg *f)
{
    struct download d = { .cancel = cancel, .fd = fd };
    CURL *c = curl_easy_init();
    int rc;

    digest_begin(&d.hash);
    rc = c == NULL ? errmsg_system(f, -ENOMEM, "download") : perform(c, url, &d, f);
    curl_easy_cleanup(c);
    *out = digest_end(&d.hash);
    return rc;
}
