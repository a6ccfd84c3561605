/* node/worker/storage/backup/links.h - Saves and restores what restic 0.14 loses of symbolic links: a target that is
 * not UTF-8, and xattrs. They go into a snapshot's file `labels`, under a tag that older versions skip. Blocks.
 *
 * `dir` has the two entries of a snapshot, data/ and `labels`. */
#ifndef NODE_WORKER_STORAGE_BACKUP_LINKS_H
#define NODE_WORKER_STORAGE_BACKUP_LINKS_H

#include <stdatomic.h>

#include "node/worker/peer/requests.h"

#define LABELS_LEN_MAX MIB /* that every version reads */

#define SAVED_LINK_FIELDS(X, S)                                       \
    X(S, 1, BYTES, LEN(1, 4095), path, NULL, REQUIRED) /* in data/ */ \
    X(S, 2, BYTES, LEN(1, 4095), target, NULL, REQUIRED)              \
    X(S, 3, LIST_BYTES, COUNT(64), xattrs, NULL, OPTIONAL) /* name, NUL, value */
FIELDS_STRUCT(saved_link, SAVED_LINK_FIELDS);

#define SAVED_LABELS_FIELDS(X, S) \
    VOLUME_SYNC_FIELDS(X, S)      \
    X(S, 100, LIST, OF(saved_link, 65536), links, NULL, OPTIONAL)
FIELDS_STRUCT(saved_labels, SAVED_LABELS_FIELDS);

/* Adds such links to `labels`, up to half of its limit. Only xattrs named trusted.* count, because a node's security
 * module labels every file itself. Returns LINKS_LEFT_OUT if not all have fitted. */
enum { LINKS_LEFT_OUT = 1 };
NODISCARD int links_save(const char *dir, const atomic_bool *is_cancelled);

/* Mends the restored links. Changes nothing but links that exist in data/, whatever `labels` says. */
NODISCARD int links_restore(const char *dir);

#endif /* NODE_WORKER_STORAGE_BACKUP_LINKS_H */
