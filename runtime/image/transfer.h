/* runtime/image/transfer.h - Carries out one HTTP transfer from a registry, over libcurl.
 *
 *     t.curl = curl_easy_init(), then for each try:
 *         transfer_set_up, further options, curl_easy_perform
 *         transfer_judge says whether a failure is final; transfer_back_off waits before the next
 *
 * A body goes to `text`, or to `writer` and then at most blob->size bytes of it, from `offset` on.
 * Everything blocks, for as long as the registry's `cancel` is not set. */
#ifndef RUNTIME_IMAGE_TRANSFER_H
#define RUNTIME_IMAGE_TRANSFER_H

#include <curl/curl.h>

#include "runtime/image/registry.h"

#define REGISTRY_LOGIN_ADVICE \
    "set credentials with `docker login`; services need --with-registry-auth"

/* One transfer under way. */
struct transfer {
    struct registry *r;
    CURL *curl;
    uint64_t offset;                /* asked to begin there */
    bool checked;                   /* the status of the answer has been looked at */
    uint64_t last_count, last_time; /* of the last byte that came, by uv_hrtime() */
    bool is_stalled;
    char refusal[1024]; /* the beginning of the body of an error */

    struct buf *text; /* where the body goes, or else .. */
    struct blob_writer *writer;
    const struct registry_blob *blob;
    int write_err;

    struct blob_reader *upload;

    char location[8192];          /* header Location */
    struct digest content_digest; /* header Docker-Content-Digest */
    struct auth_challenge challenge;
    long retry_after_s;
};

/* Sets all options that every request has; callers may set more afterwards. */
void transfer_set_up(struct transfer *t, const char *url);
/* CURLE_HTTP_RETURNED_ERROR for a status of 400 or more. */
CURLcode transfer_perform(struct transfer *t);

/* Finds out whether an insecure registry speaks HTTPS, the first time. Any thread. */
NODISCARD bool registry_is_http(struct registry *r);

/* What a failed try means. 0: another one may help; `f` is set all the same. */
NODISCARD int transfer_judge(const struct transfer *t, CURLcode code, long status,
                             struct errmsg *f);

/* Sleeps before try `attempt` + 1, as long as the server asked for if it did (0: it did not). */
void transfer_back_off(const struct registry *r, int attempt, long retry_after_s);

#endif /* RUNTIME_IMAGE_TRANSFER_H */
