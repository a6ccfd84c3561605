/* node/manager/explain/names.h - Finds names that mean different services to different tasks. Pure.
 *
 * Two services collide if they have the same name or alias, and either belong to different stacks on
 * one network, or are on different networks that some service joins. Services of one stack that
 * share an alias on one network mean to share it. */
#ifndef NODE_MANAGER_EXPLAIN_NAMES_H
#define NODE_MANAGER_EXPLAIN_NAMES_H

#include "node/shared/object/stack.h"
#include "node/shared/store/store.h"

/* Appends a warning for each name on which these services will collide, once their specs have
 * replaced the stored ones.  -ENOMEM */
NODISCARD int names_warn(const struct store *s, const struct stack_service_list *changed,
                         struct str_list *out);

#endif /* NODE_MANAGER_EXPLAIN_NAMES_H */
