/* node/client/setup/packages.h - Finds the release files, all of one version, that the client can send to
 * the machines that it sets up. */
#ifndef NODE_CLIENT_SETUP_PACKAGES_H
#define NODE_CLIENT_SETUP_PACKAGES_H

#include "base/errmsg.h"
#include "node/shared/release/release.h"

#define PACKAGES_MAX 16

struct packages {
    char version[RELEASE_WORD_CAP];
    size_t count;
    const char *names[PACKAGES_MAX]; /* owned */
    struct {
        int fd;
        char sum[RELEASE_SUM_CAP];
    } files[PACKAGES_MAX];
};

/* Opens the file or the files of the directory that `path` names; with NULL, those of this program's
 * version beside it, which may be none. Of several versions in a directory it takes this program's.
 * A SHA256SUMS beside a file must agree with it. packages_close() in any case. */
NODISCARD int packages_open(struct packages *p, const char *path, struct errmsg *why);

/* Adds a release file made from this computer's installation. */
NODISCARD int packages_add_own(struct packages *p, struct errmsg *why);

void packages_close(struct packages *p);

#endif /* NODE_CLIENT_SETUP_PACKAGES_H */
