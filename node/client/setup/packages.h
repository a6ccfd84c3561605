/* node/client/setup/packages.h - Finds the release files, all of one version, that the client can send to
 * the machines that it sets up. */
#ifndef NODE_CLIENT_SETUP_PACKAGES_H
#define NODE_CLIENT_SETUP_PACKAGES_H

#include "base/errmsg.h"
#include "node/shared/release/release.h"

#define PACKAGES_MAX       16
#define PACKAGES_PLACE_CAP 2048

/* It starts as zeros, and ends with packages_close(). */
struct packages {
    char version[RELEASE_WORD_CAP]; /* the caller sets the one that it prefers, or none */
    bool keeps_version;             /* set by the caller: no other will do */

    char folder[PACKAGES_PLACE_CAP]; /* a path or a URL */
    bool is_one_file;
    size_t count;
    const char *names[PACKAGES_MAX]; /* owned */
    struct {
        int fd; /* these three are valid after packages_fetch() */
        uint64_t size;
        char sum[RELEASE_SUM_CAP];
    } files[PACKAGES_MAX];
};

/* Lists a file, the files of a folder, or those in the SHA256SUMS below a URL. Without files of the
 * preferred version it takes the newest. */
NODISCARD int packages_open(struct packages *p, const char *place, struct errmsg *why);

/* The same for $SHOAL_RELEASES, or else the line in ../share/shoal/releases from this program's
 * folder, or else that folder. It may find none. */
NODISCARD int packages_open_default(struct packages *p, struct errmsg *why);

/* Opens or downloads a file, once. A SHA256SUMS beside it must agree. */
NODISCARD int packages_fetch(struct packages *p, size_t index, struct errmsg *why);

bool packages_is_folder(const char *place); /* or a URL */

/* Adds a release file for the machine, made from this computer's installation. */
NODISCARD int packages_add_own(struct packages *p, const struct release_machine *m,
                               struct errmsg *why);

void packages_close(struct packages *p);

#endif /* NODE_CLIENT_SETUP_PACKAGES_H */
