/* node/client/setup/download.c - Fetches a file from a web server with libcurl. */
#include "node/client/setup/download.h"

#include <curl/curl.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/roots.h"
#include "node/client/cli/output/meter.h"

#define SILENCE_S     30L
#define REDIRECTS_MAX 10L

static bool is_https(const char *text)
{
    return strncmp(text, "https://", strlen("https://")) == 0;
}

bool download_is_url(const char *text)
{
    return is_https(text) || strncmp(text, "http://", strlen("http://")) == 0;
}

static size_t on_bytes(char *bytes, size_t size, size_t count, void *out)
{
    return buf_append(out, bytes, size * count) < 0 ? 0 : size * count;
}

static int on_progress(void *arg, curl_off_t total, curl_off_t done, UNUSED curl_off_t to_send,
                       UNUSED curl_off_t sent)
{
    struct meter *meter = arg;

    meter->total = (uint64_t)total;
    meter_show(meter, clock_mono(), (uint64_t)done);
    return 0;
}

/* Never from HTTPS to HTTP. */
static void follow_redirects(CURL *curl, const char *url)
{
    (void)curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_MAXREDIRS, REDIRECTS_MAX);
#if CURL_AT_LEAST_VERSION(7, 85, 0)
    (void)curl_easy_setopt(curl, CURLOPT_REDIR_PROTOCOLS_STR,
                           is_https(url) ? "https" : "http,https");
#else
    (void)curl_easy_setopt(curl, CURLOPT_REDIR_PROTOCOLS,
                           (long)(CURLPROTO_HTTPS | (is_https(url) ? 0 : CURLPROTO_HTTP)));
#endif
}

int download(const char *base, const char *name, struct buf *out, struct errmsg *why)
{
    struct path url = path_of("%s%s%s", base, base[strlen(base) - 1] == '/' ? "" : "/", name);
    const char *roots = system_roots_file();
    char cause[CURL_ERROR_SIZE] = "";
    CURL *curl = curl_easy_init();
    struct meter meter;
    CURLcode code;

    if (curl == NULL)
        return errmsg_system(why, -ENOMEM, "%s", url.text);
    meter_begin(&meter, clock_mono(), "downloading %s", name);
    (void)curl_easy_setopt(curl, CURLOPT_URL, url.text); /* these cannot fail but for memory */
    (void)curl_easy_setopt(curl, CURLOPT_FAILONERROR, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, cause);
    (void)curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, SILENCE_S);
    (void)curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, SILENCE_S);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_bytes);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, out);
    (void)curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    (void)curl_easy_setopt(curl, CURLOPT_XFERINFODATA, &meter);
    (void)curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    if (roots != NULL)
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, roots);
    follow_redirects(curl, url.text);
    code = curl_easy_perform(curl);
    curl_easy_cleanup(curl);
    if (code == CURLE_OK)
        return 0;
    return errmsg_set(
        why, ERR_UNAVAILABLE,
        "cannot download %s: %s; the URL must be that of a folder of release files", url.text,
        code == CURLE_WRITE_ERROR ? "it is too large" : str_or(cause, curl_easy_strerror(code)));
}
