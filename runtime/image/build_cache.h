/* runtime/image/build_cache.h - Keeps what builds can use again: the layers of steps, cache mounts, and clients' contexts.
 *
 * Each entry is a directory of the layer store, so an image shares the layers of its steps. An entry is known
 * only in memory until build_cache_save(); a crash before that leaves a layer without a name. The records
 * are read at the first use. Any thread; all functions block. */
#ifndef RUNTIME_IMAGE_BUILD_CACHE_H
#define RUNTIME_IMAGE_BUILD_CACHE_H

#include "runtime/build.h"
#include "runtime/image/layer.h"

#define CACHE_KINDS(E)          \
    E(CACHE_STEP, 0, "regular") \
    E(CACHE_MOUNT, 1, "exec.cachemount") E(CACHE_CONTEXT, 2, "source.local")
FIELDS_ENUM(cache_kind, CACHE_KINDS);

/* A step that is repeated may give other files under the same key. So later steps depend on `id`. */
#define CACHE_RECORD_FIELDS(X, S)                                            \
    X(S, 1, STR, LEN(DIGEST_TEXT_LEN, DIGEST_TEXT_LEN), key, NULL, REQUIRED) \
    X(S, 2, ID, ANY, id, NULL, REQUIRED)                                     \
    X(S, 3, ENUM, cache_kind, kind, NULL, OPTIONAL)                          \
    X(S, 4, STR, LEN(256), description, NULL, OPTIONAL)                      \
    X(S, 5, TIME, ANY, created, NULL, OPTIONAL)                              \
    X(S, 6, U64, ANY, bytes, NULL, OPTIONAL)                                 \
    X(S, 7, STR, LEN(DIGEST_TEXT_LEN), diff_id, NULL, OPTIONAL) /* once it was packed */
FIELDS_STRUCT(cache_record, CACHE_RECORD_FIELDS);

/* Its users may read `number`, and the record's `id` and `created`. */
struct cache_entry {
    struct list link;
    struct cache_record record;
    uint64_t number;     /* of its layer */
    uint64_t completion; /* in the order of all entries; 0: it is being made */
    wall_ns used;
    unsigned users;
    bool is_locked, is_saved, needs_measuring;
};

#define CACHE_NOTES 1024

struct build_cache {
    struct layer_store *layers;
    uv_mutex_t mutex;
    uv_cond_t unlocked;
    struct list entries;
    struct omap by_key; /* without those that have failed or were replaced */
    uint64_t completions, flushed;
    struct {
        struct digest question, answer;
    } * notes; /* NULL: the records are not read yet */
};

void build_cache_init(struct build_cache *c, struct layer_store *layers);
void build_cache_deinit(struct build_cache *c);

enum cache_access {
    CACHE_SHARED,  /* waits while it is locked */
    CACHE_LOCKED,  /* the same, and locks it */
    CACHE_PRIVATE, /* locks the first entry of that key that is free */
    CACHE_FRESH,   /* replaces it */
};

struct cache_request {
    struct digest key;
    enum cache_kind kind;
    enum cache_access access;
    const char *description;
    const atomic_bool *cancel;
};

/* 1: it is new, empty and locked. *out is held until build_cache_release().  ERR_CLOSED, -ENOSPC .. */
NODISCARD int build_cache_take(struct build_cache *c, const struct cache_request *request,
                               struct cache_entry **out);
NODISCARD int build_cache_complete(struct build_cache *c, struct cache_entry *e); /* a new one */
void build_cache_unlock(struct build_cache *c,
                        struct cache_entry *e); /* forgets one that is not complete */
void build_cache_release(struct build_cache *c, struct cache_entry *e);
/* No later build finds it, and the next prune or trim removes it. An image keeps the layer. */
void build_cache_forget(struct build_cache *c, const struct cache_entry *e);

struct digest build_cache_diff_id(struct build_cache *c,
                                  const struct cache_entry *e); /* "": none */
void build_cache_set_diff_id(struct build_cache *c, struct cache_entry *e, const struct digest *id);

/* Digests of files that cannot change. They are kept in memory, and some are forgotten. */
bool build_cache_recall(struct build_cache *c, const struct digest *question, struct digest *out);
void build_cache_note(struct build_cache *c, const struct digest *question,
                      const struct digest *answer);

/* Brings the layers of all complete steps to the disk, and then writes the records. */
NODISCARD int build_cache_save(struct build_cache *c, struct errmsg *f);

/* As runtime_build_cache(). Appends to `out`, unless that is NULL. */
NODISCARD int build_cache_prune(struct build_cache *c, const struct build_prune *prune,
                                const atomic_bool *cancel, struct build_record_list *out);
/* After a build: prunes it to its limits. */
void build_cache_trim(struct build_cache *c, const atomic_bool *cancel);

#endif /* RUNTIME_IMAGE_BUILD_CACHE_H */
