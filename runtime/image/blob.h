/* runtime/image/blob.h - Stores the blobs of images by their digest. A file STATE/blobs/sha256/HEX
 * is complete and verified, or absent.
 *
 * A blob is written to STATE/blobs/tmp/ while it is hashed, flushed, and renamed to its name.
 * A large plain layer is kept as its outline (outline.h) once it is unpacked. If it is unpacked while
 * it arrives, it is *pending* until then: it can be found and read, but is not flushed.
 *
 *     tmp/N  ->  tmp/HEX, pending  ->  sha256/HEX  ->  outlines/HEX     a blob may skip steps
 *
 * Pruning removes blobs that no image refers to, except those added or touched since the oldest
 * unfinished use began: a use touches each blob that it finds, so that none is removed before the
 * use has stored its reference. All functions may be called from any
 * thread. */
#ifndef RUNTIME_IMAGE_BLOB_H
#define RUNTIME_IMAGE_BLOB_H

#include <stdint.h>
#include <time.h>

#include <uv.h>

#include "base/buf.h"
#include "base/collections/list.h"
#include "base/errmsg.h"
#include "base/sys/file.h"
#include "base/units.h"
#include "runtime/host/digest.h"
#include "runtime/image/outline.h"
#include "runtime/image/unpack.h"
#include "runtime/limits.h"

struct blob_store {
    struct path dir;     /* STATE/blobs */
    uv_mutex_t settling; /* held while a blob changes its form; taken before `mutex` */
    uv_mutex_t mutex;    /* guards what follows, and touch against removal */
    struct list uses;    /* oldest first */
    unsigned collections;
    wall_ns ended_since; /* of the oldest use that has ended during them; 0: none has */
    uint64_t next_tmp;   /* names of temporary files */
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
/* From before a collection reads the references until it has pruned. It has not seen the reference of a use
 * that ends meanwhile, so that use counts as open until then. */
void blob_collection_begin(struct blob_store *store);
void blob_collection_end(struct blob_store *store);
/* Whether something modified then may be relied on by an open use. */
bool blob_use_covers(struct blob_store *store, const struct timespec *modified);

/* Its size, and keeps it from pruning for the uses that are open.  ERR_NOT_FOUND */
NODISCARD int blob_find(struct blob_store *store, const struct digest *digest, uint64_t *out_size);

/* One being read. Reading an outline fails once its layer is pruned. */
struct blob_reader {
    uint64_t size;
    uint64_t offset, end; /* what is left to read; the caller may set them, up to `size` */
    int err;              /* of the first read that failed; then all fail */
    struct errmsg errmsg;
    struct unpack_source source;   /* reads with blob_next() */
    struct outline_reader outline; /* its file is NULL if source.fd has the whole blob */
};
/* Returns it owned; it does not need the store.  ERR_NOT_FOUND */
NODISCARD int blob_open(struct blob_store *store, const struct digest *digest,
                        struct blob_reader **out);
/* How many bytes, or 0 at the end. Those of an outline reach `end` only if the whole blob has its
 * digest.  ERR_CORRUPT */
NODISCARD ssize_t blob_next(struct blob_reader *r, void *bytes, size_t len);
void blob_close(struct blob_reader *r); /* accepts NULL */

/* For one that cannot be read back: the blob then counts as absent, and is fetched again. */
void blob_drop_outline(struct blob_store *store, const struct digest *digest);

/* Appends the whole blob; the buffer's limit bounds it; the digest is verified again, because
 * what is read whole is what decides (manifests, configs).
 *   ERR_NOT_FOUND, ERR_TOO_LARGE, ERR_CORRUPT */
NODISCARD int blob_read(struct blob_store *store, const struct digest *digest, struct buf *out,
                        struct errmsg *f);
/* An unused name for a temporary file or tree. What is left there is removed at the next start. */
struct path blob_scratch_path(struct blob_store *store);

/* Is told, on the writer's thread, how many bytes the file has, and once how it has ended: with the
 * digest of those bytes, which is the expected one, or with NULL. Its owner calls
 * blob_flush() in the end, because the blob may be pending. */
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

/* --- Layers that are unpacked */

/* Keeps the blob of the published layer `chain` for good: as an outline, or else whole. */
NODISCARD int blob_settle(struct blob_store *store, const struct digest *digest,
                          const struct digest *chain);
/* Keeps it whole if it is pending. After an error it is gone. */
NODISCARD int blob_flush(struct blob_store *store, const struct digest *digest);

/* The flush of new layers would write their pending blobs too, so these go before it. blob_draft()
 * outlines a pending blob against the tree `root`, and returns the draft's number, or 0. The caller
 * holds `settling` from blob_draft_use() until that tree is published as `chain`. */
uint64_t blob_draft(struct blob_store *store, const struct digest *digest,
                    const struct digest *chain, const char *root);
void blob_draft_use(struct blob_store *store, const struct digest *digest, uint64_t draft);
void blob_draft_end(struct blob_store *store, uint64_t draft); /* used or not; accepts 0 */

/* --- Pruning */

/* Calls `each` for the layers that outlines need; a negative result ends it. */
NODISCARD int blob_each_layer(struct blob_store *store,
                              int (*each)(void *arg, const struct digest *chain), void *arg);

/* Removes those for which `keep` returns false; adds what was removed to *out. */
struct blob_prune {
    uint64_t count, bytes;
};
NODISCARD int blob_prune(struct blob_store *store,
                         bool (*keep)(void *arg, const struct digest *digest), void *arg,
                         struct blob_prune *out);

#endif /* RUNTIME_IMAGE_BLOB_H */
