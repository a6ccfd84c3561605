/* runtime/build/buildah.h - Runs one command of buildah, the program that builds images.
 *
 * It is confined (confine.h) to `storage` and `work`. When it exits or is killed, or the daemon is, the
 * kernel removes all its processes and mounts. */
#ifndef RUNTIME_BUILD_BUILDAH_H
#define RUNTIME_BUILD_BUILDAH_H

#include <stdatomic.h>

#include "base/errmsg.h"
#include "base/sys/file.h"
#include "runtime/build/confine.h"

struct buildah {
    struct path storage;              /* its images: the build cache */
    struct path work;                 /* its working directory, for everything temporary */
    const atomic_bool *cancel;        /* or NULL */
    int output_fd;                    /* a socket for what it prints; -1 = none */
    const struct confinement *extras; /* what else it gets; or NULL */
};

/* *out_minor is N of version 1.N.  ERR_UNSUPPORTED: it is missing or too old */
NODISCARD int buildah_check_installed(unsigned *out_minor, struct errmsg *f);

/* `args` is NULL-terminated. With `result`, its standard output goes to that file of `work`.
 *   ERR_INVALID (it failed; `f` has its own words), ERR_CLOSED (cancelled), errno */
NODISCARD int buildah_run(const struct buildah *b, const char *const *args, const char *result,
                          struct errmsg *f);

/* Writes to output_fd; gives up when cancelled or when the reader has gone. */
void buildah_print(const struct buildah *b, struct slice text);

/* Files of `work`. */
NODISCARD int buildah_read(const struct buildah *b, const char *name, struct buf *out,
                           struct errmsg *f);
NODISCARD int buildah_write(const struct buildah *b, const char *name, struct slice bytes,
                            struct errmsg *f);

#endif /* RUNTIME_BUILD_BUILDAH_H */
