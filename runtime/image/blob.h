/* runtime/image/blob.h - Stores the blobs of images by their digest. A file STATE/blobs/sha256/HEX
 * is complete and verified, or absent.
 *
 * A blob is written to STATE/blobs/tmp/ while it is hashed, flushed, and renamed to its name.
 * Pruning removes blobs that no image refers to, except those added or touched since the oldest
 * unfinished use began: a use touches each blob that it finds, so that none is removed before the
 * use has stored its reference. All functions may be called from any
 * thread. */
#ifndef RUNTIME_IMAGE_BLOB_H
#define RUNTIME_IMAGE_BLOB_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

#include <uv.h>

#include "base/buf.h"
#include "base/collections/list.h"
#include "base/errmsg.h"
#include "base/sys/file.h"
#include "base/units.h"
#include "runtime/host/digest.h"
#include "runtime/limits.h"

struct blob_store {
    struct path dir;   /* STATE/blobs */
    uv_mutex_t mutex;  /* guards what follows, and touch against removal */
    struct list uses;  /* oldest first */
    uint64_t next_tmp; /* names of temporary files */
};

/* From before the first blob is looked for until the reference to the image is stored. */
struct blob_use {
    struct list link;
    wall_ns since;
};

/* Makes the directories and removes unfinished files of a crash. */
NODISCARD int blob_store_init(struct blob_store *store, const char *state_dir, struct errmsg *f);
void blob_store_deinit(struct blob_store *store);

void blob_use_begin(struct blob_store *store, struct blob_use *use);
void blob_use_end(struct blob_store *store, struct blob_use *use);
/* Whether something modified then may be relied on by an open use. */
bool blob_use_covers(struct blob_store *store, const struct timespec *modified);

/* Its size, and keeps it from pruning for the uses that are open.  ERR_NOT_FOUND */
NODISCARD int blob_find(struct blob_store *store, const struct digest *digest, uint64_t *out_size);
NODISCARD int blob_open(struct blob_store *store, const struct digest *digest, int *out_fd,
                        uint64_t *out_size);
/* Appends the whole blob; the buffer's limit bounds it; the digest is verified again, because
 * what is read whole is what decides (manifests, configs).
 *   ERR_NOT_FOUND, ERR_TOO_LARGE, ERR_CORRUPT */
NODISCARD int blob_read(struct blob_store *store, const struct digest *digest, struct buf *out,
                        struct errmsg *f);
struct path blob_path(const struct blob_store *store, const struct digest *digest);
/* An unused name for a temporary file or tree. What is left there is removed at the next start. */
struct path blob_scratch_path(struct blob_store *store);

/* Is told, on the writer's thread, how many bytes the file has, and once how it has ended: with the
 * digest of those bytes, which is the expected one, or with NULL. */
struct blob_watcher {
    void (*on_written)(struct blob_watcher *watcher, uint64_t len);
    void (*on_end)(struct blob_watcher *watcher, const struct digest *digest);
};

/* One being written. */
struct blob_writer {
    int fd; /* 0 = not begun */
    uint64_t number;
    struct digest_state hash;
    struct blob_watcher *watcher; /* may be set once it is begun; borrowed until on_end */
};
NODISCARD int blob_write_begin(struct blob_store *store, struct blob_writer *w);
NODISCARD int blob_write(struct blob_writer *w, struct slice bytes);
NODISCARD int blob_write_restart(struct blob_writer *w); /* empty again, and without its watcher */
/* Publishes under the digest of what was written, which must be `expected` unless that is NULL;
 * ends the writer in any case.  ERR_CORRUPT: it is not */
NODISCARD int blob_write_commit(struct blob_store *store, struct blob_writer *w,
                                const struct digest *expected, struct digest *out);
void blob_write_abort(struct blob_store *store, struct blob_writer *w); /* a zeroed one too */

NODISCARD int blob_put(struct blob_store *store, struct slice bytes, struct digest *out);

/* Removes those for which `keep` returns false; adds what was removed to *out. */
struct blob_prune {
    uint64_t count, bytes;
};
NODISCARD int blob_prune(struct blob_store *store,
                         bool (*keep)(void *arg, const struct digest *digest), void *arg,
                         struct blob_prune *out);

#endif /* RUNTIME_IMAGE_BLOB_H */
