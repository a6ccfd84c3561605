/* node/translate/placeholders.h - The templates in a service's spec, checked before it is stored. Pure. */
#ifndef NODE_TRANSLATE_PLACEHOLDERS_H
#define NODE_TRANSLATE_PLACEHOLDERS_H

#include "node/object/service.h"

/* ERR_INVALID: `err` names the member and the placeholder that no node could expand; -ENOMEM */
NODISCARD int placeholders_check(const struct service_spec *spec, struct fault *err);

#endif /* NODE_TRANSLATE_PLACEHOLDERS_H */
