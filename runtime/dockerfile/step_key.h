/* runtime/dockerfile/step_key.h - Computes the cache key of a build step. Pure.
 *
 * Invariant: two steps have the same key only if one's result may stand for the other's. Anything
 * that is missing from the key makes builds reuse stale layers without an error. The key covers:
 *   - the whole action, except for the location of its sources;
 *   - the identity of the parent, which has the files that the step builds on;
 *   - the contents of the files that the step copies or mounts;
 *   - the options of the build that a command can observe.
 *
 * The key leaves out what Docker's cache rules also ignore: the values of secrets, proxy settings,
 * the contents of cache mounts, the times of files, and whatever a command fetches from the
 * network. */
#ifndef RUNTIME_DOCKERFILE_STEP_KEY_H
#define RUNTIME_DOCKERFILE_STEP_KEY_H

#include "base/text/digest.h"
#include "runtime/dockerfile/action.h"

/* Copies of a context's files belong to root, and those of a stage's files keep their owners. */
enum step_origin {
    STEP_ORIGIN_NAMED, /* no files were hashed, so the input's place and path count */
    STEP_ORIGIN_CONTEXT,
    STEP_ORIGIN_STAGE,
};

struct step_source {
    enum step_origin origin;
    struct digest contents; /* of the selected files, or of a Git commit; "": none */
};

struct step_key_parts {
    const struct step_action *action;
    const struct step_source *sources; /* one for each input of the action */
    struct slice run_options;          /* encoded */
    struct digest parent;              /* the identity of the files that the step builds on */
};

/* Both functions borrow their arguments, and return ERR_TOO_LARGE or -ENOMEM if they cannot encode them. */
NODISCARD int step_key(const struct step_key_parts *parts, struct digest *out, struct errmsg *f);

/* Computes the key under which the cache remembers the digest of the files that input `index` selects in `tree`. */
NODISCARD int step_selection_key(const struct step_action *action, size_t index,
                                 const struct digest *tree, struct digest *out, struct errmsg *f);

#endif /* RUNTIME_DOCKERFILE_STEP_KEY_H */
