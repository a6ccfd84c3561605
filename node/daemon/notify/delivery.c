/* Sends one message to one receiver. It follows no redirect, which would pass the message to somebody else. */
#include "node/daemon/notify/delivery.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/worker/volumes/background_job.h"
#include "runtime/image/trust.h"

#define TIMEOUT_S 20L

struct delivery {
    struct background_job job;
    struct receiver to;
    struct curl_slist *lines; /* headers, or the recipient of a mail */
    struct buf body;
    size_t sent;
    delivery_done done;
    void *owner;
};

static size_t discard(UNUSED char *bytes, size_t size, size_t count, UNUSED void *ctx)
{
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
                       UNUSED curl_off_t d)
{
    return ((struct delivery *)ctx)->job.is_cancelled;
}

/* An option that cannot be set makes the transfer fail. */
static void set_options(CURL *curl, struct delivery *d)
{
    char url[4096 + 16];

    /* Without that, Discord reports success before it has the message. */
    (void)snprintf(url, sizeof(url), "%s%s", d->to.url,
                   d->to.format != RECEIVER_DISCORD ? ""
                   : strchr(d->to.url, '?') != NULL ? "&wait=true"
                                                    : "?wait=true");
    trust_system_roots(curl);
    (void)curl_easy_setopt(curl, CURLOPT_URL, url);
    (void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT, TIMEOUT_S);
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT, "shoal");
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, discard);
    (void)curl_easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
    (void)curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, on_progress);
    (void)curl_easy_setopt(curl, CURLOPT_XFERINFODATA, d);
    if (d->to.format == RECEIVER_MAIL) {
        /* A password is never sent in the clear. A relay without one rarely has a valid certificate. */
        (void)curl_easy_setopt(
            curl, CURLOPT_USE_SSL,
            (long)(strchr(d->to.url, '@') != NULL ? CURLUSESSL_ALL : CURLUSESSL_NONE));
        (void)curl_easy_setopt(curl, CURLOPT_MAIL_FROM, d->to.from);
        (void)curl_easy_setopt(curl, CURLOPT_MAIL_RCPT, d->lines);
        (void)curl_easy_setopt(curl, CURLOPT_UPLOAD, 1L);
        (void)curl_easy_setopt(curl, CURLOPT_READFUNCTION, read_body);
        (void)curl_easy_setopt(curl, CURLOPT_READDATA, d);
    } else if (d->to.format != RECEIVER_HEARTBEAT) {
        (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, d->lines);
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDS, d->body.ptr);
        (void)curl_easy_setopt(curl, CURLOPT_POSTFIELDSIZE, (long)d->body.len);
    }
}

static int run(struct background_job *bg)
{
    CURL *curl = curl_easy_init();
    CURLcode result = CURLE_OUT_OF_MEMORY;
    long status = 0;

    if (curl != NULL) {
        set_options(curl, CONTAINER_OF(bg, struct delivery, job));
        result = curl_easy_perform(curl);
        (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status); /* else it stays 0 */
        curl_easy_cleanup(curl);
    }
    if (status >= 400 || (result == CURLE_OK && status >= 300))
        return errmsg_set(&bg->errmsg, ERR_UNAVAILABLE,
                          "the receiver's server answers with the status %ld", status);
    return result == CURLE_OK
               ? 0
               : errmsg_set(&bg->errmsg, ERR_UNAVAILABLE, "%s", curl_easy_strerror(result));
}

static void delivery_free(struct delivery *d)
{
    fields_deinit(&receiver_type, &d->to);
    curl_slist_free_all(d->lines);
    buf_deinit(&d->body);
    free(d);
}

static void on_done(struct background_job *bg, int err)
{
    struct delivery *d = CONTAINER_OF(bg, struct delivery, job);

    d->done(d->owner, err, bg->errmsg.text);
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

void delivery_cancel(struct delivery *d)
{
    d->job.is_cancelled = true;
}
