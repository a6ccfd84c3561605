/* runtime/build.h - Makes new images from Dockerfiles and from containers. The rules of runtime.h
 * apply.
 *
 *     runtime_build_open     unpacks the context; reports the images that the Dockerfile uses
 *                            (the caller gets those into the store)
 *     runtime_build_run      builds, stores and names the image
 *     runtime_build_close    at any time, exactly once
 *
 * Builds share one cache and run one at a time, in the order of opening. */
#ifndef RUNTIME_BUILD_H
#define RUNTIME_BUILD_H

#include "runtime/runtime.h"

#define BUILD_COUNT_MAX 32 /* open at once */

/* The names are those of the parameters of Docker's POST /build. Limits concern RUN; 0 = none. */
#define BUILD_OPTIONS_FIELDS(X, S)                                                   \
    X(S, 1, STR, LEN(1024), dockerfile, "dockerfile", OPTIONAL) /* in the context */ \
    X(S, 2, LIST_STR, COUNT(64), names, "t", OPTIONAL)                               \
    X(S, 3, MAP_STR, COUNT(1024), args, "buildargs", OPTIONAL)                       \
    X(S, 4, MAP_STR, COUNT(1024), labels, "labels", OPTIONAL)                        \
    X(S, 5, STR, LEN(256), target, "target", OPTIONAL)                               \
    X(S, 6, LIST_STR, COUNT(256), hosts, "extrahosts", OPTIONAL) /* "NAME:IP" */     \
    X(S, 7, BOOL, ANY, no_cache, "nocache", OPTIONAL)                                \
    X(S, 8, BOOL, ANY, no_network, "-", OPTIONAL)                                    \
    X(S, 9, U64, ANY, memory, "memory", OPTIONAL)                                    \
    X(S, 10, U64, ANY, cpu_shares, "cpushares", OPTIONAL)                            \
    X(S, 11, U64, ANY, cpu_period_us, "cpuperiod", OPTIONAL)                         \
    X(S, 12, U64, ANY, cpu_quota_us, "cpuquota", OPTIONAL)                           \
    X(S, 13, U64, ANY, shm_bytes, "shmsize", OPTIONAL)
FIELDS_STRUCT(build_options, BUILD_OPTIONS_FIELDS);

struct runtime_build;

/* `images` is borrowed until runtime_build_close(). */
typedef void (*runtime_build_opened)(void *owner, int err, const char *message,
                                     const struct str_list *images);
typedef void (*runtime_image_made)(void *owner, int err, const char *message, const char *image_id);

/* Takes `context_fd`: a tar, plain or compressed; it may be a pipe.
 *   ERR_UNSUPPORTED (buildah is not installed), ERR_INVALID, ERR_MALFORMED, ERR_FULL */
struct runtime_build *runtime_build_open(struct runtime *rt, const struct build_options *options,
                                         int context_fd, runtime_build_opened done, void *owner);

/* Before runtime_build_run(), or RUN has the host's network; not with `no_network`. Copies the path of
 * the namespace; borrows the address of its name server. */
void runtime_build_set_network(struct runtime_build *b, const char *netns, const char *name_server);

/* Once, after a successful opening. Takes `output_fd`, a stream socket, for the text that the builder
 * prints; it is closed before `done`. The build pauses while the socket is full. */
void runtime_build_run(struct runtime_build *b, int output_fd, runtime_image_made done);

/* Kills the build's processes and removes its files. A pending `done` still comes. May be called
 * after runtime_close(). */
void runtime_build_close(struct runtime_build *b);

/* Removes the cache as a whole, unless it is in use, was used after `until`, or fits `keep_bytes`. */
void runtime_build_prune(struct runtime *rt, wall_ns until, uint64_t keep_bytes,
                         void (*done)(void *owner, int err, const char *message,
                                      uint64_t freed_bytes),
                         void *owner);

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
