/* runtime/dockerfile/action.h - Describes what one step of a build does to the files of its stage. Pure.
 *
 * The builder gets nothing else from the Dockerfile, and a step's cache key has the encoding of these tables.
 * So a new field is part of the key by itself. A text that is not given is NULL or "". */
#ifndef RUNTIME_DOCKERFILE_ACTION_H
#define RUNTIME_DOCKERFILE_ACTION_H

#include "base/fields/fields.h"

/* Files come from a place: "" for the build's context, one of these prefixes, or a URL. */
#define PLACE_STAGE "stage:" /* its index */
#define PLACE_IMAGE "docker-image://"
#define PLACE_LOCAL "local:"

#define STEP_INPUT_KINDS(E)                                                      \
    E(INPUT_FILES, 0, "bind")  /* `path` in `place` */                           \
    E(INPUT_CACHE, 1, "cache") /* `id`; with a place it begins as those files */ \
    E(INPUT_TMPFS, 2, "tmpfs")                                                   \
    E(INPUT_SECRET, 3, "secret")                                                 \
    E(INPUT_SSH, 4, "ssh")                                                       \
    E(INPUT_TEXT, 5, "text")         /* the file `path`, with `text` */          \
    E(INPUT_DOWNLOAD, 6, "download") /* the file `path`, from the URL `place` */ \
    E(INPUT_GIT, 7, "git")
FIELDS_ENUM(step_input_kind, STEP_INPUT_KINDS);

#define CACHE_SHARINGS(E) \
    E(SHARING_SHARED, 0, "shared") E(SHARING_PRIVATE, 1, "private") E(SHARING_LOCKED, 2, "locked")
FIELDS_ENUM(cache_sharing, CACHE_SHARINGS);

/* A source of COPY or ADD, or a mount of RUN. */
#define STEP_INPUT_FIELDS(X, S)                                                                 \
    X(S, 1, ENUM, step_input_kind, kind, NULL, OPTIONAL)                                        \
    X(S, 2, STR, ANY, place, NULL, OPTIONAL)                                                    \
    X(S, 3, STR, ANY, path, NULL, OPTIONAL) /* absolute; that of a source may have wildcards */ \
    X(S, 4, BYTES, ANY, text, NULL, OPTIONAL)                                                   \
    /* of a source */                                                                           \
    X(S, 10, STR, ANY, pattern, NULL, OPTIONAL) /* --parents: only this, below `path` */        \
    X(S, 11, STR, ANY, checksum, NULL, OPTIONAL)                                                \
    X(S, 12, BOOL, ANY, unpacks, NULL, OPTIONAL)                                                \
    X(S, 13, BOOL, ANY, keeps_git_dir, NULL, OPTIONAL)                                          \
    /* of a mount */                                                                            \
    X(S, 20, STR, ANY, target, NULL, OPTIONAL)                                                  \
    X(S, 21, STR, ANY, id, NULL, OPTIONAL)                                                      \
    X(S, 22, STR, ANY, variable, NULL, OPTIONAL) /* that gets the secret */                     \
    X(S, 23, BOOL, ANY, is_writable, NULL, OPTIONAL)                                            \
    X(S, 24, BOOL, ANY, is_required, NULL, OPTIONAL)                                            \
    X(S, 25, ENUM, cache_sharing, sharing, NULL, OPTIONAL)                                      \
    X(S, 26, U32, ANY, uid, NULL, OPTIONAL)                                                     \
    X(S, 27, U32, ANY, gid, NULL, OPTIONAL)                                                     \
    X(S, 28, U32, ANY, mode, NULL, OPTIONAL)                                                    \
    X(S, 29, U64, ANY, size, NULL, OPTIONAL)
FIELDS_STRUCT(step_input, STEP_INPUT_FIELDS);

#define STEP_INPUTS_MAX 4096

#define STEP_KINDS(E)                                    \
    E(STEP_SETS, 0, "settings") /* it changes no file */ \
    E(STEP_RUNS, 1, "run")                               \
    E(STEP_COPIES, 2, "copy") /* without sources it only makes the directory */
FIELDS_ENUM(step_kind, STEP_KINDS);

#define STEP_ACTION_FIELDS(X, S)                                                                \
    X(S, 1, ENUM, step_kind, kind, NULL, OPTIONAL)                                              \
    X(S, 2, LIST, OF(step_input, STEP_INPUTS_MAX), inputs, NULL, OPTIONAL)                      \
    X(S, 3, STR, ANY, user, NULL, OPTIONAL) /* that runs it, or owns the copies */              \
    X(S, 4, STR, ANY, path, NULL, OPTIONAL) /* where it runs, or copies to: "/dir/", "/name" */ \
    /* of RUN */                                                                                \
    X(S, 10, LIST_STR, COUNT(4096), argv, NULL, OPTIONAL)                                       \
    X(S, 11, LIST_STR, COUNT(65536), env, NULL, OPTIONAL)                                       \
    X(S, 12, STR, ANY, network, NULL, OPTIONAL)              /* "none" or "host" */             \
    X(S, 13, LIST_STR, COUNT(4096), volumes, NULL, OPTIONAL) /* directories that it needs */    \
    /* of COPY */                                                                               \
    X(S, 20, STR, ANY, mode, NULL, OPTIONAL) /* see mode.h */                                   \
    X(S, 21, LIST_STR, COUNT(4096), excludes, NULL, OPTIONAL)
FIELDS_STRUCT(step_action, STEP_ACTION_FIELDS);

bool input_reads_place(const struct step_input *in);
bool place_is_web(const char *place);
bool place_is_git(const char *place);
bool path_has_wildcard(const char *path);

#endif /* RUNTIME_DOCKERFILE_ACTION_H */
