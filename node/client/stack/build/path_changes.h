/* node/client/stack/build/path_changes.h - Decides what a deploy sends of one path of a project, given
 * what the last one has sent. Pure.
 *
 * The result describes a whole version of the path: the earlier one, with the user's changes. A change
 * that is in doubt is left out, so it is found again by each deploy until the user settles it. */
#ifndef NODE_CLIENT_STACK_BUILD_PATH_CHANGES_H
#define NODE_CLIENT_STACK_BUILD_PATH_CHANGES_H

#include <jansson.h>

#include "base/units.h"
#include "runtime/spec/sent_compare.h"

/* Above this size, a folder of data is not sent whole again for the sake of one edit. */
#define PATH_RESENT_BYTES_MAX (64 * MIB)
#define PATH_SMALL_FILE_LEN   MIB

/* The sender of files that were copied from a bind mount on a node. What a checkout lacks of them stays,
 * and its other differences are in doubt, because the node's files may be the newer ones. */
#define PATH_SENDER_NODE "node"

struct path_versions {
    const json_t
        *sent; /* the answer of GET /images/NAME/files, decoded; empty if nothing was sent */
    const json_t *local; /* the project's files, in the form of its "Entries" */
    /* The keys are those of path_changes_lacking() that this checkout may never have had. */
    const json_t *ignored;
    const char *checkout; /* identifies this one */
    enum sent_caution caution;
    bool is_read_only;
};

/* Returns an owned array of the sent files that the project lacks, and that came from another checkout. */
json_t *path_changes_lacking(const struct path_versions *v);

/* Returns an owned object, or NULL without memory:
 *   - "Differs": true if a new version is needed.
 *   - "Packed": path -> true, for the local entries that its image carries.
 *   - "Fetched": path -> entry, for those that it takes from the earlier image.
 *   - "Rules": its rules, as in docs/formats/stack.md.
 *   - "Written", "Deleted", "Doubted", "Spared": arrays of paths. A spared file is another checkout's. */
json_t *path_changes_decide(const struct path_versions *v);
/* The same for the first version of a folder of data. If it is large, the rules have "Kept". */
json_t *path_changes_first(const json_t *local, const char *checkout);

/* In data, .git is compared like other files. Elsewhere it is only sent along. */
static inline bool path_is_data(enum sent_caution caution)
{
    return caution >= SENT_NEAR_DATA;
}

#endif /* NODE_CLIENT_STACK_BUILD_PATH_CHANGES_H */
