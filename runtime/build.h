/* runtime/build.h - Makes new images from Dockerfiles and from containers. The rules of runtime.h
 * apply.
 *
 * A build runs on threads of its own. It asks its owner for what only the daemon or the client has, and
 * tells it of each step:
 *
 *     runtime_build_start -> on_need, runtime_build_answer; on_event; .. -> on_end
 *
 * Builds run side by side, and share one cache. */
#ifndef RUNTIME_BUILD_H
#define RUNTIME_BUILD_H

#include "runtime/runtime.h"

#define BUILD_COUNT_MAX        32 /* at once */
#define BUILD_CACHE_IMAGES_MAX 64

/* In the config of an image that a deploy has built: the IDs of the images that its other stages have used. */
#define BUILD_INPUTS_MEMBER "shoal_build_inputs"

#define BUILD_OUTPUT_LIST(E)                                               \
    E(BUILD_TO_IMAGE, 0, "image")                                          \
    E(BUILD_TO_FILES, 1, "files") /* see BUILD_NEEDS_EXPORT */             \
    E(BUILD_TO_CACHE, 2, "cache")                                          \
    E(BUILD_TO_TAR, 3, "tar") /* of its files; see BUILD_NEEDS_DELIVERY */ \
    E(BUILD_TO_OCI, 4, "oci") /* an archive of the image, which the store does not keep */
FIELDS_ENUM(build_output, BUILD_OUTPUT_LIST);

#define BUILD_NETWORK_LIST(E)              \
    E(BUILD_NETWORK_DEFAULT, 0, "default") \
    E(BUILD_NETWORK_NONE, 1, "none")       \
    E(BUILD_NETWORK_HOST, 2, "host")
FIELDS_ENUM(build_network, BUILD_NETWORK_LIST);

/* Messages use the names, which are those of Docker's POST /build where it has one.
 *
 * A context's place is "local:NAME" (BUILD_NEEDS_FILES), "docker-image://NAME", or the URL of a Git
 * repository or an archive. */
#define BUILD_OPTIONS_FIELDS(X, S)                                                                 \
    X(S, 1, STR, LEN(1024), dockerfile, "dockerfile", OPTIONAL) /* "": Dockerfile */               \
    X(S, 2, STR, LEN(2048), context, "remote", OPTIONAL)        /* its place; "": the archive */   \
    X(S, 3, STR, LEN(2048), dockerfile_context, "dockerfilekey", OPTIONAL) /* "": the same */      \
    X(S, 4, MAP_STR, COUNT(256), contexts, "build-context", OPTIONAL)      /* name -> place */     \
    X(S, 5, STR, LEN(1024), client_key, "session", OPTIONAL) /* names the client's directory */    \
    X(S, 6, LIST_STR, COUNT(64), names, "t", OPTIONAL)                                             \
    X(S, 7, ENUM, build_output, output, "outputs", OPTIONAL)                                       \
    X(S, 8, MAP_STR, COUNT(1024), args, "buildargs", OPTIONAL)                                     \
    X(S, 9, MAP_STR, COUNT(1024), labels, "labels", OPTIONAL)                                      \
    X(S, 10, STR, LEN(256), target, "target", OPTIONAL)                                            \
    X(S, 11, STR, LEN(256), platform, "platform", OPTIONAL) /* "": the host's */                   \
    X(S, 12, BOOL, ANY, no_cache, "nocache", OPTIONAL)                                             \
    X(S, 13, LIST_STR, COUNT(256), uncached_stages, "no-cache-filter", OPTIONAL)                   \
    X(S, 14, BOOL, ANY, is_classic, NULL, OPTIONAL)             /* see docs/reference/builds.md */ \
    X(S, 15, MAP_STR, COUNT(1024), directories, NULL, OPTIONAL) /* of each local:NAME, if known */ \
    /* A tenant has a cache of its own, and gets nothing through the host's network. "": none */   \
    X(S, 16, STR, LEN(256), tenant, NULL, OPTIONAL)                                                \
    X(S, 17, LIST_STR, COUNT(BUILD_CACHE_IMAGES_MAX), cache_images, "cachefrom", OPTIONAL)         \
    X(S, 18, BOOL, ANY, writes_inline_cache, NULL, OPTIONAL) /* the image can be one of those */   \
    /* of RUN */                                                                                   \
    X(S, 20, ENUM, build_network, network, "networkmode", OPTIONAL)                                \
    X(S, 21, BOOL, ANY, allows_host_network, NULL, OPTIONAL)      /* RUN --network=host */         \
    X(S, 22, LIST_STR, COUNT(256), hosts, "extrahosts", OPTIONAL) /* "NAME:IP" */                  \
    X(S, 23, STRUCT, container_limits, limits, "limits", OPTIONAL)                                 \
    X(S, 24, LIST, OF(container_ulimit, 64), ulimits, "ulimits", OPTIONAL)                         \
    X(S, 25, U64, ANY, shm_bytes, "shmsize", OPTIONAL)                                             \
    X(S, 26, STR, LEN(100), cgroup_parent, "cgroupparent", OPTIONAL)                               \
    X(S, 27, STR, LEN(256), network_name, "network", OPTIONAL) /* in place of the default one */
FIELDS_STRUCT(build_options, BUILD_OPTIONS_FIELDS);

enum build_need_kind {
    BUILD_NEEDS_IMAGE, /* the image `name` in the store */
    /* The client's directory `name` in `dir_fd`, without what `excludes` leave out. With `paths`, only these and
     * what their links lead to. `dir_fd` may have the files of an earlier build. Never change one of those,
     * not even its mode: remove it, and make another. */
    BUILD_NEEDS_FILES,
    BUILD_NEEDS_SECRET, /* `bytes` of the secret `name`.  ERR_NOT_FOUND */
    /* The client's SSH agent `name`, for each connection to the listening socket `fd`, which the owner
     * takes, and closes by on_end.  ERR_NOT_FOUND */
    BUILD_NEEDS_AGENT,
    BUILD_NEEDS_NETWORK, /* `netns` and `name_server`, until on_end; NULL: the host's. At most once */
    BUILD_NEEDS_EXPORT,   /* the result's files in `dir_fd`, at the client */
    BUILD_NEEDS_DELIVERY, /* the contents of the regular file `fd`, at the client */
};

/* Borrowed until it is answered. */
struct build_need {
    enum build_need_kind kind;
    const char *name;
    int dir_fd, fd;
    struct str_list paths;    /* they may have wildcards */
    struct str_list excludes; /* patterns of .dockerignore */
};

struct build_answer {
    int err;
    const char *message;
    struct slice bytes;
    const char *netns, *name_server;
};

enum build_event_kind {
    BUILD_STEP_BEGINS,
    BUILD_STEP_HAS_CONTAINER, /* of a RUN; the text of this and the next is its id */
    BUILD_STEP_DROPS_CONTAINER,
    BUILD_STEP_PRINTS,
    BUILD_STEP_IS_CACHED, /* this and the next two end a step */
    BUILD_STEP_IS_DONE,
    BUILD_STEP_FAILS,
    BUILD_WARNS, /* of no step */
};

struct build_event {
    enum build_event_kind kind;
    unsigned step, step_count;     /* each instruction of the build, from 1 */
    unsigned number, number_count; /* in its stage, of FROM and those that change files; else 0 */
    const char *stage;             /* "" if the Dockerfile has only one, without a name */
    const char *instruction;
    struct slice text; /* output, which may be any bytes; an error or a warning */
};

struct build_result {
    const char *image_id, *manifest_digest; /* "" without an image or its archive */
    const char *config;                     /* the image's, as JSON */
    int exit_code;                          /* of a RUN that has failed */
};

struct build_callbacks {
    void *owner;
    /* One at a time. Each must be answered, also after a cancellation; that may be from within the call. */
    void (*on_need)(void *owner, const struct build_need *need);
    void (*on_event)(void *owner, const struct build_event *event);
    /* The last call; the build is freed on return. An error names its line of the Dockerfile. */
    void (*on_end)(void *owner, int err, const char *message, const struct build_result *result);
};

struct runtime_build;

/* Takes `archive_fd`: the context as a tar, plain or compressed, perhaps from a pipe; or -1.
 *   ERR_INVALID, ERR_MALFORMED, ERR_UNSUPPORTED, ERR_FULL, ERR_CLOSED (cancelled), an answer's error */
struct runtime_build *runtime_build_start(struct runtime *rt, const struct build_options *options,
                                          int archive_fd, const struct build_callbacks *callbacks);
void runtime_build_answer(struct runtime_build *b, const struct build_answer *answer); /* copies */
/* Back-pressure: while it is held no event comes, and the steps block. */
void runtime_build_hold(struct runtime_build *b, bool is_held);
void runtime_build_cancel(struct runtime_build *b); /* kills its steps; on_end follows */

/* --- The cache */

/* `type` is "regular" (a step), "exec.cachemount" or "source.local", as in Docker. */
#define BUILD_RECORD_FIELDS(X, S)                                       \
    X(S, 1, STR, ANY, id, "ID", ALWAYS)                                 \
    X(S, 2, STR, ANY, type, "Type", ALWAYS)                             \
    X(S, 3, STR, ANY, description, "Description", SENSITIVE(ALWAYS))    \
    X(S, 4, BOOL, ANY, is_in_use, "InUse", ALWAYS)                      \
    X(S, 5, BOOL, ANY, is_shared, "Shared", ALWAYS) /* with an image */ \
    X(S, 6, U64, ANY, size, "Size", ALWAYS)                             \
    X(S, 7, TIME, ANY, created, "CreatedAt", ALWAYS)                    \
    X(S, 8, TIME, ANY, used, "LastUsedAt", ALWAYS)
FIELDS_STRUCT(build_record, BUILD_RECORD_FIELDS);

/* Selects records that are not in use, the least recently used first, while the cache exceeds `keep_bytes`. */
struct build_prune {
    wall_ns until; /* of their last use */
    uint64_t keep_bytes;
    char id[32], type[32]; /* "": any */
};

typedef void (*runtime_build_records)(void *owner, int err, const char *message,
                                      const struct build_record_list *records);

/* Reports the records that it has removed; with `prune` NULL it removes none, and reports all. */
void runtime_build_cache(struct runtime *rt, const struct build_prune *prune,
                         runtime_build_records done, void *owner);

/* --- Commits */

typedef void (*runtime_image_made)(void *owner, int err, const char *message, const char *image_id);

struct commit_options {
    const char *name, *author, *comment; /* each may be NULL */
    const char *config;                  /* JSON text of the image config's "config" object */
};

/* The container's image plus one layer with what the container has written, outside its mounts. Pause
 * it for a consistent state.  ERR_NOT_FOUND, ERR_INVALID, ERR_TOO_LARGE */
void runtime_container_commit(struct runtime *rt, const char *id,
                              const struct commit_options *options, runtime_image_made done,
                              void *owner);

#endif /* RUNTIME_BUILD_H */
