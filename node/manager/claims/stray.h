/* node/manager/claims/stray.h - Finds copies of volumes unknown to the cluster. Pure.
 *
 * The cluster can lose its record of a volume, for example when the only manager is lost. A mirror
 * or standby copy of that volume is then called stray. It may be the last copy of the data. Tasks
 * therefore wait for the user's decision, instead of starting with an empty volume. */
#ifndef NODE_MANAGER_CLAIMS_STRAY_H
#define NODE_MANAGER_CLAIMS_STRAY_H

#include "node/manager/claims/claims.h"

/* Returns whether `name` is a stray copy. It must have the form NAME.copied-ID, and both NAME and
 * NAME.copied-ID must be unknown to the store. */
bool copy_is_stray(const struct store *s, const char *name);

#endif /* NODE_MANAGER_CLAIMS_STRAY_H */
