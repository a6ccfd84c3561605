/* node/manager/admission/issuer.h - Admits changes of the issuer of tasks' tokens, as admit.h does.
 *
 *     [old]  --rotate-->  [old, new]  --finish-->  [old retired, new]
 *                         old signs                new signs
 *
 * A user takes both steps, because only the user knows when the new key is published. */
#ifndef NODE_MANAGER_ADMISSION_ISSUER_H
#define NODE_MANAGER_ADMISSION_ISSUER_H

#include "node/manager/admission/admit.h"

/* Sets the URL, and the lifetime unless that is 0. `fresh` is used only if there is no issuer yet. */
NODISCARD int admit_issuer_enable(struct admit *a, const struct issuer *asked,
                                  const struct issuer_key *fresh);
NODISCARD int admit_issuer_disable(struct admit *a);
NODISCARD int admit_issuer_rotate(struct admit *a, const struct issuer_key *fresh);
NODISCARD int admit_issuer_finish(struct admit *a);

/* Only checks a service's request for tokens. */
NODISCARD int admit_audiences(struct admit *a, const struct service_spec *spec);

#endif /* NODE_MANAGER_ADMISSION_ISSUER_H */
