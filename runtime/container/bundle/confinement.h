/* runtime/container/bundle/confinement.h - Chooses the AppArmor profile that confines a container.
 *
 * It is chosen at creation and kept in the record, so that commands that are run in the container later
 * have the same one as its first process. */
#ifndef RUNTIME_CONTAINER_BUNDLE_CONFINEMENT_H
#define RUNTIME_CONTAINER_BUNDLE_CONFINEMENT_H

#include "runtime/container/runtime_impl.h"

/* These block. */
void confinement_open(struct runtime *rt);                                    /* logs a failure */
NODISCARD int confinement_choose(struct container *c, struct errmsg *f);      /* at creation */
NODISCARD int confinement_check(const struct container *c, struct errmsg *f); /* before a start */

const char *confinement_profile(const struct container *c); /* NULL = none */

#endif /* RUNTIME_CONTAINER_BUNDLE_CONFINEMENT_H */
