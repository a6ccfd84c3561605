/* node/client/stack/build/checkout.h - Reads what this copy of a project has at one path, and asks Git
 * which files it cannot be expected to have. */
#ifndef NODE_CLIENT_STACK_BUILD_CHECKOUT_H
#define NODE_CLIENT_STACK_BUILD_CHECKOUT_H

#include <jansson.h>

#include "base/errmsg.h"
#include "node/client/stack/build/context.h"

struct checkout_query {
    const char *source;
    const json_t *hollow; /* as for context_read_path() */
    const json_t *sent;   /* the answer of GET /images/NAME/files */
    bool
        is_data; /* .git is listed too, and a large file of the same size and time counts as unchanged */
    struct copy_lines *lines; /* counts the bytes that are read; may be NULL */
};

/* Returns the entries at `source` in the form of that answer's "Entries", with "IsOwn" for those of this
 * user. The caller owns them. NULL: `why` says what could not be read. */
json_t *checkout_list(const struct checkout_query *q, struct errmsg *why);

/* Differs between computers, between folders, and between two clones in the same folder. */
struct fingerprint checkout_id(const char *source);

/* Returns an owned object whose keys are those of `paths`, such as "/a/b" below `source`, that Git ignores.
 * If the project has rules for Git, but Git does not answer, that is all of them. */
json_t *checkout_ignored(const char *source, const json_t *paths);

#endif /* NODE_CLIENT_STACK_BUILD_CHECKOUT_H */
