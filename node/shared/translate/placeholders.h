/* node/shared/translate/placeholders.h - Checks the templates in a service's spec before it is stored, so
 * that every node can expand them. Pure. */
#ifndef NODE_SHARED_TRANSLATE_PLACEHOLDERS_H
#define NODE_SHARED_TRANSLATE_PLACEHOLDERS_H

#include "node/shared/object/service.h"

/* ERR_INVALID: `err` names the field and the placeholder that no node could expand; -ENOMEM */
NODISCARD int placeholders_check(const struct service_spec *spec, struct errmsg *err);

#endif /* NODE_SHARED_TRANSLATE_PLACEHOLDERS_H */
