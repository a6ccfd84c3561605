/* node/manager/control/scope/scope.h - Decides what a grant with a scope may see and change:
 * docs/reference/deploy-role.md. Pure.
 *
 * It checks the transaction that admission has made, and not the request, so no route can go around it.
 * Kinds of objects, members of specs and Shoal's labels are refused unless a list here has them.
 *
 * Checks return ERR_FORBIDDEN, with the thing and the way out in `why`, or -ENOMEM. */
#ifndef NODE_MANAGER_CONTROL_SCOPE_SCOPE_H
#define NODE_MANAGER_CONTROL_SCOPE_SCOPE_H

#include "node/shared/store/store.h"

#define SCOPE_LACKS \
    "grant %s does not have `--%s %.200s`; ask an admin for a grant with that option"

/* Whether the names suit the role.  ERR_INVALID */
NODISCARD int scope_check_grant(const struct grant *g, struct errmsg *why);

bool scope_has_stack(const struct grant *g, const char *stack);
bool scope_sees(const struct store *s, const struct grant *g, unsigned kind,
                const struct object *o);

enum image_use { IMAGE_TO_RUN /* or to look up, or to build on */, IMAGE_TO_BUILD };
NODISCARD int scope_check_image(const struct store *s, const struct grant *g, const char *image,
                                enum image_use use, struct errmsg *why);

/* What the grant's stacks ask for now, in the terms of its limits.  -ENOMEM */
NODISCARD int scope_add_up(const struct store *s, const struct grant *g, struct grant_limits *out);

NODISCARD int scope_check_changes(const struct store *s, const struct grant *g,
                                  const struct transaction *t, struct errmsg *why);

#endif /* NODE_MANAGER_CONTROL_SCOPE_SCOPE_H */
