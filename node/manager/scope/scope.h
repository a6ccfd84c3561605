/* node/manager/scope/scope.h - Decides what a grant with a scope may see and change:
 * docs/reference/deploy-role.md. Pure.
 *
 * It checks the transaction that admission has made, and not the request, so no route can go around it.
 * Kinds of objects, members of specs and Shoal's labels are refused unless a list here has them.
 *
 * Checks return ERR_FORBIDDEN, with the thing and the way out in `why`, or -ENOMEM. */
#ifndef NODE_MANAGER_SCOPE_SCOPE_H
#define NODE_MANAGER_SCOPE_SCOPE_H

#include "node/shared/store/store.h"

#define SCOPE_LACKS \
    "grant %s does not have `--%s %.200s`; ask an admin for a grant with that option"

#define SCOPE_AUTHOR "grant:" /* before a grant's name, as the author of a revision */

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
/* Two requests at once could each stay within a limit, and together exceed it. So if a transaction that has
 * passed the check raises a limited sum, this adds a change that lets only the first of them apply.
 *   ERR_FULL, -ENOMEM */
NODISCARD int scope_guard_limits(const struct store *s, const struct grant *g,
                                 struct transaction *t);

/* --- Images that were built in the cluster. `g` is NULL for an admin. */

/* Names a grant to the builder, which keeps its cache and records its images apart. "": an admin. */
struct tenant {
    char text[64];
};
struct tenant scope_tenant(const struct grant *g);

struct named_image {
    const char *name;
    uint64_t namer; /* who has built or tagged it, as the nodes have recorded; 0: unknown */
    uint64_t (*namer_of)(const char *tenant); /* the runtime's number for a tenant */
};

/* Returns whether a deploy must build the image again, because another grant may have named it. */
bool scope_distrusts_image(const struct store *s, const struct grant *g, struct named_image image);

/* If the transaction is a user's rollback, finds the images that it would bring back and that need the check
 * below: image -> service. The caller clears *out, also after an error.  -ENOMEM */
NODISCARD int scope_find_restored_images(const struct store *s, const struct transaction *t,
                                         struct str_map *out);
/* ERR_CONFLICT: a grant that was revoked has named the image. */
NODISCARD int scope_check_restored_image(const struct store *s, const char *service,
                                         struct named_image image, struct errmsg *why);

#endif /* NODE_MANAGER_SCOPE_SCOPE_H */
