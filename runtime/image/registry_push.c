/* A blob in three steps: HEAD, is it there; POST, where to send it; PUT, the bytes with their digest.
 * A broken upload begins again with a new POST. */
#include "runtime/image/registry_push.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "runtime/image/registry_request.h"

#define UPLOADS_MAX 3 /* of one blob */

static int find_blob(struct registry *r, const struct digest *digest, struct errmsg *f)
{
    char path[sizeof(r->reference.repository) + 100];
    struct buf text;
    const struct registry_request q = { .method = REGISTRY_HEAD, .path = path, .text = &text };
    int rc;

    buf_init(&text, 4096);
    (void)snprintf(path, sizeof(path), "%s/blobs/%s", r->reference.repository, digest->text);
    rc = registry_perform(r, &q, NULL, f);
    buf_deinit(&text);
    return rc;
}

static int upload(struct registry *r, const struct registry_blob *blob, struct blob_reader *reader,
                  struct errmsg *f)
{
    char path[sizeof(r->reference.repository) + 100], location[REGISTRY_URL_MAX] = "";
    char target[REGISTRY_URL_MAX + 100];
    struct buf text;
    const struct registry_request begin = {
        .method = REGISTRY_POST, .path = path, .text = &text, .out_location = location
    };
    static const char *const headers[] = { "Content-Type: application/octet-stream",
                                           "Expect:", NULL };
    const struct registry_request put = { .method = REGISTRY_PUT,
                                          .path = target,
                                          .headers = headers,
                                          .text = &text,
                                          .blob = blob,
                                          .upload = reader };
    int rc;

    buf_init(&text, 64 * KIB);
    (void)snprintf(path, sizeof(path), "%s/blobs/uploads/", r->reference.repository);
    rc = registry_perform(r, &begin, NULL, f);
    if (rc == 0 && location[0] == '\0')
        rc = errmsg_set(f, ERR_MALFORMED, "registry %s: does not say where to upload to",
                        registry_host(r));
    if (rc == 0) {
        (void)snprintf(target, sizeof(target), "%s%cdigest=%s", location,
                       strchr(location, '?') == NULL ? '?' : '&', blob->digest.text);
        rc = registry_perform(r, &put, NULL, f);
    }
    buf_deinit(&text);
    return rc;
}

int registry_push_blob(struct registry *r, struct blob_store *store,
                       const struct registry_blob *blob, bool *out_was_there, struct errmsg *f)
{
    struct blob_reader *reader;
    int rc = find_blob(r, &blob->digest, f);

    *out_was_there = rc == 0;
    if (rc != ERR_NOT_FOUND)
        return rc;
    rc = blob_open(store, &blob->digest, &reader);
    if (rc < 0)
        return errmsg_system(f, rc, "blob %s", blob->digest.text);
    for (int i = 0; i < UPLOADS_MAX; i++) {
        rc = upload(r, blob, reader, f);
        if (rc != ERR_UNAVAILABLE && rc != ERR_NOT_FOUND)
            break;
    }
    blob_close(reader);
    return rc < 0 ? errmsg_prefix(f, rc, "blob %s", blob->digest.text) : 0;
}

int registry_push_manifest(struct registry *r, const char *tag, const char *media_type,
                           struct slice bytes, struct errmsg *f)
{
    char path[sizeof(r->reference.repository) + 200], type[300];
    const char *const headers[] = { type, "Expect:", NULL };
    struct buf text;
    const struct registry_request q = {
        .method = REGISTRY_PUT, .path = path, .headers = headers, .text = &text, .body = bytes
    };
    int rc;

    buf_init(&text, 64 * KIB);
    (void)snprintf(path, sizeof(path), "%s/manifests/%.150s", r->reference.repository, tag);
    (void)snprintf(type, sizeof(type), "Content-Type: %.256s", media_type);
    rc = registry_perform(r, &q, NULL, f);
    buf_deinit(&text);
    return rc;
}
