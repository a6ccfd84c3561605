/* node/manager/explain/denied.h - Warns of a service whose devices or privileges no node allows. Pure. */
#ifndef NODE_MANAGER_EXPLAIN_DENIED_H
#define NODE_MANAGER_EXPLAIN_DENIED_H

#include "node/shared/store/store.h"

/* Appends the warning to `out`.  -ENOMEM */
NODISCARD int denied_warn(const struct store *s, const struct service_spec *spec,
                          struct str_list *out);

#endif /* NODE_MANAGER_EXPLAIN_DENIED_H */
