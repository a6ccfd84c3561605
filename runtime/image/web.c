#include "runtime/image/web.h"

#include <errno.h>
#include <sys/stat.h>

#include "base/err.h"
#include "runtime/image/transfer.h"
#include "runtime/image/trust.h"

#define STALL_S       300L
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

    transfer_set_protocols(c, /*is_http=*/true);
    trust_system_roots(c);
    (void)curl_easy_setopt(c, CURLOPT_URL, url);
    (void)curl_easy_setopt(c, CURLOPT_USERAGENT, "shoal");
    (void)curl_easy_setopt(c, CURLOPT_PROXY, "");
    (void)curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(c, CURLOPT_FOLLOWLOCATION, 1L);
    (void)curl_easy_setopt(c, CURLOPT_MAXREDIRS, REDIRECTS_MAX);
    (void)curl_easy_setopt(c, CURLOPT_FAILONERROR, 1L);
    (void)curl_easy_setopt(c, CURLOPT_FILETIME, 1L);
    (void)curl_easy_setopt(c, CURLOPT_LOW_SPEED_LIMIT, 1L);
    (void)curl_easy_setopt(c, CURLOPT_LOW_SPEED_TIME, STALL_S);
    (void)curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, on_bytes);
    (void)curl_easy_setopt(c, CURLOPT_WRITEDATA, d);
    (void)curl_easy_setopt(c, CURLOPT_XFERINFOFUNCTION, on_progress);
    (void)curl_easy_setopt(c, CURLOPT_XFERINFODATA, d);
    (void)curl_easy_setopt(c, CURLOPT_NOPROGRESS, 0L);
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
