/* node/client/stack/build/context.h - Computes the fingerprint of a build's context, the files that an
 * image is built from, and packs them into an archive.
 *
 * The fingerprint covers the Dockerfile, the settings, and the names, contents and modes of the files
 * that are not ignored. It leaves out what differs between two checkouts of one commit: times, owners,
 * the group's right to write, and all of .git. */
#ifndef NODE_CLIENT_STACK_BUILD_CONTEXT_H
#define NODE_CLIENT_STACK_BUILD_CONTEXT_H

#include <jansson.h>

#include "base/buf.h"
#include "base/errmsg.h"
#include "base/fields/fields.h"

#define CONTEXT_DOCKERFILE ".shoal.Dockerfile" /* in the archive; COPY does not see it */

struct copy_lines;

struct context {
    const char *dir;       /* borrowed */
    const char *settings;  /* borrowed: all else that decides what the image is */
    struct buf dockerfile; /* ends with a NUL */
    struct str_list ignored;
    struct errmsg warning; /* about a line of those rules; "": none */
};

struct fingerprint {
    char text[17];
};

/* Reads the Dockerfile, unless its `text` is given, and the rules of FILE.dockerignore or else
 * .dockerignore. `dir` is set by the caller. context_deinit() in any case. */
NODISCARD int context_open(struct context *c, const char *file, const char *text, struct errmsg *f);
void context_deinit(struct context *c);

/* Replaces the images that the Dockerfile uses by what `new_name` returns for them, unless that is NULL.
 * `query` has the "buildargs" and the "target". Mistakes are left for the builder to report. */
NODISCARD int context_rename_bases(struct context *c, const json_t *query,
                                   const char *(*new_name)(void *arg, const char *image), void *arg,
                                   struct errmsg *f);

/* Also writes the archive, unless `tar_fd` is -1. */
NODISCARD int context_read(const struct context *c, int tar_fd, struct fingerprint *out,
                           struct errmsg *f);

/* The members of `struct context_path` other than `path` may be NULL. */
struct context_path {
    const char *path;
    const json_t *hollow; /* an array of subfolders, which are packed as empty folders */
    /* Only the entries that are keys of this object, such as "/a/b", are packed. NULL: all are. */
    const json_t *packed;
    bool packs_git; /* .git is packed, whether `packed` has it or not */
    /* More entries, in the form of GET /images/NAME/files. A file has its bytes as the string "Bytes". */
    const json_t *added;
    /* Packed as SENT_RULES_ENTRY. They count for the fingerprint only together with `packed`. */
    const json_t *rules;
    struct copy_lines *lines; /* counts the bytes of the files */
};

/* Packs a bind-mounted file or folder as a build context, and writes it to `tar_fd`, which
 * must be empty. If `tar_fd` is -1, only the fingerprint is computed. In the container image built
 * from that context, the path appears as PROJECT_FILES_ENTRY. Files keep their owners, and
 * .dockerignore does not apply. */
NODISCARD int context_read_path(const struct context_path *p, int tar_fd, struct fingerprint *out,
                                struct errmsg *f);

/* The same for the archive of one file or folder in `from_fd`, as a container's files are read.
 * Fails with ERR_INVALID if `is_file` does not say which of the two it has. */
NODISCARD int context_read_archive(int from_fd, bool is_file, int tar_fd, struct fingerprint *out,
                                   struct errmsg *f);

#endif /* NODE_CLIENT_STACK_BUILD_CONTEXT_H */
