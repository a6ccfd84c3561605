/* runtime/image/registry_request.h - Makes one request to a registry, with its retries. Private to
 * registry*.c. */
#ifndef RUNTIME_IMAGE_REGISTRY_REQUEST_H
#define RUNTIME_IMAGE_REGISTRY_REQUEST_H

#include "runtime/image/registry.h"

#define REGISTRY_URL_MAX 8192

enum registry_method { REGISTRY_GET, REGISTRY_HEAD, REGISTRY_POST, REGISTRY_PUT };

struct registry_request {
    enum registry_method method;
    const char *path;           /* below "/v2/"; or a path or URL that the registry has given */
    const char *const *headers; /* NULL-terminated, or NULL */

    /* The body of the answer goes to one of them; `blob` goes with the writer. */
    struct buf *text;
    struct blob_writer *writer;
    const struct registry_blob *blob;

    /* Of POST and PUT: `body`, or for PUT `upload` (or NULL), which reads `blob`. */
    struct slice body;
    struct blob_reader *upload;
    char *out_location; /* REGISTRY_URL_MAX bytes for the header Location, or NULL */
};

/* Tries until it succeeds, fails for good, or has failed r->attempts times. */
NODISCARD int registry_perform(struct registry *r, const struct registry_request *q,
                               struct digest *out_content_digest, struct errmsg *f);

#endif /* RUNTIME_IMAGE_REGISTRY_REQUEST_H */
