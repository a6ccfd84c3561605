/* runtime/build/selection.h - Finds and visits the files that a source of COPY, or a mount of RUN, stands for.
 *
 * The cache key and the copy both come from this one walk, so they cannot differ in what they cover.
 * Nothing changes the tree meanwhile. Every path is resolved inside its root. Blocks. */
#ifndef RUNTIME_BUILD_SELECTION_H
#define RUNTIME_BUILD_SELECTION_H

#include <stdatomic.h>
#include <sys/stat.h>

#include "base/collections/omap.h"
#include "base/errmsg.h"
#include "base/sys/file.h"
#include "runtime/dockerfile/action.h"
#include "runtime/host/digest.h"

struct selected {
    struct selected *parent; /* NULL: it is what the source names */
    int dir_fd;
    const char *name; /* in `dir_fd` */
    struct stat st;
    const char *path; /* from the top: "a/b". Of the top, its name before links were followed */
    int target_fd;    /* the visitor's, for a directory; the walk closes it */
    bool is_entered;
};

struct selection {
    int root_fd;
    const struct step_input *input;
    struct str_list excludes;
    const atomic_bool *cancel;

    int (*enter)(void *arg, struct selected *file);      /* in the order of names, parents first */
    int (*leave)(void *arg, const struct selected *dir); /* or NULL */
    void *arg;
};

/* ERR_NOT_FOUND: a path without wildcards. Unless the visitor has explained its error, `f` names the file. */
NODISCARD int selection_walk(const struct selection *s, struct errmsg *f);

/* Covers all but times. With `remembers`, each file keeps its digest in an attribute, for the next time. */
NODISCARD int selection_digest(const struct selection *s, bool remembers, struct digest *out,
                               struct errmsg *f);

/* The extended attributes that are copied. */
NODISCARD int xattrs_each(int fd, int (*each)(void *arg, const char *name, struct slice value),
                          void *arg);

/* Of a file with several names: *out borrows the `path` with which it was given first; NULL: this is the first. */
NODISCARD int hard_links_note(struct omap *links, const struct stat *st, const char *path,
                              const char **out);
void hard_links_clear(struct omap *links);

/* `path` with its links followed, also where they lead to nothing yet; "" is the root.  -ELOOP, -ENAMETOOLONG */
NODISCARD int path_resolve_in_root(int root_fd, const char *path, struct path *out);

/* Removes what the rules of ignore.h exclude. */
NODISCARD int tree_remove_ignored(const char *dir, const struct str_list *rules);

#endif /* RUNTIME_BUILD_SELECTION_H */
