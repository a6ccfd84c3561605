/* runtime/serve/route.h - Parses what a request to the built-in registry refers to, by the paths of
 * the OCI distribution API. Pure. */
#ifndef RUNTIME_SERVE_ROUTE_H
#define RUNTIME_SERVE_ROUTE_H

#include <stdint.h>

enum resource_kind {
    RESOURCE_ROOT,     /* /v2/ */
    RESOURCE_TAGS,     /* /v2/NAME/tags/list */
    RESOURCE_MANIFEST, /* /v2/NAME/manifests/ITEM */
    RESOURCE_BLOB,     /* /v2/NAME/blobs/ITEM */
    RESOURCE_UPLOADS,  /* /v2/NAME/blobs/uploads/ */
    RESOURCE_UPLOAD,   /* /v2/NAME/blobs/uploads/ITEM */
};

/* Both texts have only characters that are safe in URLs and headers. */
struct resource {
    enum resource_kind kind;
    char name[256], item[256];
};

bool resource_parse(const char *path, struct resource *out);

struct byte_range {
    uint64_t offset, len;
};
/* "bytes=5-9" or "bytes=5-" within `size`. False: send everything, as RFC 9110 14.2 allows. */
bool byte_range_parse(const char *header, uint64_t size, struct byte_range *out);

#endif /* RUNTIME_SERVE_ROUTE_H */
