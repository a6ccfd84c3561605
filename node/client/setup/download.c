/* node/client/setup/download.c - Fetches a file from a web server with libcurl. */
#include "node/client/setup/download.h"

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/web/web_call.h"
#include "node/client/cli/output/meter.h"

#define SILENCE_NS    (30 * NS_PER_S)
#define REDIRECTS_MAX 10L

struct download {
    struct buf *out;
    struct meter meter;
};

bool download_is_url(const char *text)
{
    return strncmp(text, "https://", strlen("https://")) == 0 ||
           strncmp(text, "http://", strlen("http://")) == 0;
}

static size_t on_bytes(char *bytes, size_t size, size_t count, void *arg)
{
    struct download *d = arg;

    return buf_append(d->out, bytes, size * count) < 0 ? 0 : size * count;
}

static int on_progress(void *arg, curl_off_t total, curl_off_t done, UNUSED curl_off_t to_send,
                       UNUSED curl_off_t sent)
{
    struct meter *meter = &((struct download *)arg)->meter;

    meter->total = (uint64_t)total;
    meter_show(meter, clock_mono(), (uint64_t)done);
    return 0;
}

int download(const char *base, const char *name, struct buf *out, struct errmsg *why)
{
    struct path url = path_of("%s%s%s", base, base[strlen(base) - 1] == '/' ? "" : "/", name);
    char cause[CURL_ERROR_SIZE] = "";
    CURL *curl = curl_easy_init();
    struct download d = { .out = out };
    CURLcode code;

    if (curl == NULL)
        return errmsg_system(why, -ENOMEM, "%s", url.text);
    meter_begin(&d.meter, clock_mono(), "downloading %s", name);
    web_call_set_up(curl, &(struct web_call){ .url = url.text,
                                              .redirects = REDIRECTS_MAX,
                                              .connect_ns = SILENCE_NS,
                                              .silence_ns = SILENCE_NS,
                                              .on_body = on_bytes,
                                              .on_progress = on_progress,
                                              .ctx = &d });
    (void)curl_easy_setopt(curl, CURLOPT_FAILONERROR, 1L); /* these cannot fail but for memory */
    (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, cause);
    code = curl_easy_perform(curl);
    curl_easy_cleanup(curl);
    if (code == CURLE_OK)
        return 0;
    return errmsg_set(
        why, ERR_UNAVAILABLE,
        "cannot download %s: %s; the URL must be that of a folder of release files", url.text,
        code == CURLE_WRITE_ERROR ? "it is too large" : str_or(cause, curl_easy_strerror(code)));
}
