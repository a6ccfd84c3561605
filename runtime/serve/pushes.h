/* runtime/serve/pushes.h - Keeps what unfinished pushes to the built-in registry need between their
 * requests. Any thread may call it. */
#ifndef RUNTIME_SERVE_PUSHES_H
#define RUNTIME_SERVE_PUSHES_H

#include "base/id.h"
#include "runtime/image/blob.h"

#define PUSH_UPLOADS_MAX    128
#define PUSH_LEASES_MAX     64
#define PUSH_UPLOAD_IDLE_NS (600 * NS_PER_S)
#define PUSH_LEASE_NS       (3600 * NS_PER_S)

struct blob_upload {
    struct id id; /* none: the slot is free */
    bool is_taken;
    mono_ns expires;
    struct blob_writer writer; /* belongs to the request that has taken it */
};

/* Keeps the blobs of a push from pruning until its manifest has a name. */
struct push_lease {
    char repository[256]; /* "": the slot is free */
    mono_ns expires;
    struct blob_use use;
};

struct pushes {
    struct blob_store *blobs;
    uv_mutex_t mutex; /* guards what follows */
    struct blob_upload uploads[PUSH_UPLOADS_MAX];
    struct push_lease leases[PUSH_LEASES_MAX];
};

void pushes_init(struct pushes *p, struct blob_store *blobs);
void pushes_deinit(struct pushes *p); /* no upload is taken */
void pushes_expire(struct pushes *p, mono_ns now);

/* Both take the upload until pushes_return().  ERR_FULL, errno; ERR_NOT_FOUND, ERR_IN_USE */
NODISCARD int pushes_begin(struct pushes *p, struct blob_upload **out);
NODISCARD int pushes_take(struct pushes *p, const char *id, struct blob_upload **out);
/* Frees it if its writer was committed or aborted. */
void pushes_return(struct pushes *p, struct blob_upload *upload, mono_ns now);

/* Begins or renews one. If none is free, those of other repositories cover the blobs. */
void pushes_lease(struct pushes *p, const char *repository, mono_ns now);
void pushes_end_lease(struct pushes *p, const char *repository);

#endif /* RUNTIME_SERVE_PUSHES_H */
