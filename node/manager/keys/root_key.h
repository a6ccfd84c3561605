/* node/manager/keys/root_key.h - Completes rotations of the root CA key. Private to control. Pure.
 *
 *     [old]  ->  [new, cross-signed by old; old]  ->  [new]
 *        a request                  every node has a certificate signed by the new key
 *
 * The request adds the new key (node/manager/admission/admit.h: admit_cluster_change). From then on managers sign
 * with it, and every node that learns of it renews its certificate.
 *
 * Invariants:
 *   - An old key stays until every node has renewed. A node that is away delays the end, because it could
 *     not connect afterwards: it has to return or be removed.
 *   - If another rotation begins before the end, all older keys are removed together.
 *   - The secrets of the join tokens change in the log entry that ends the rotation. */
#ifndef NODE_MANAGER_KEYS_ROOT_KEY_H
#define NODE_MANAGER_KEYS_ROOT_KEY_H

#include "node/manager/plan/plan.h"

void roots_reconcile(struct plan *p);

#endif /* NODE_MANAGER_KEYS_ROOT_KEY_H */
