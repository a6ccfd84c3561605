/* node/shared/identity/single_use.h - Makes and checks the secrets of join tokens that admit only one
 * node, for a short time. Pure.
 *
 * Nothing is stored for such a secret. It is authenticated by the lasting secret of its role, so a
 * rotation revokes it. It also determines the id of the node that it admits, and the cluster refuses
 * an id that it has or has removed: that is what makes a second use fail. */
#ifndef NODE_SHARED_IDENTITY_SINGLE_USE_H
#define NODE_SHARED_IDENTITY_SINGLE_USE_H

#include "base/id.h"
#include "base/units.h"
#include "node/shared/identity/token.h"

#define SINGLE_USE_MINUTES   10
#define SINGLE_USE_LIFE_NS   ((wall_ns)NS_PER_S * 60 * SINGLE_USE_MINUTES)
#define SINGLE_USE_NONCE_LEN 4

/* `nonce` is random. Returns when the secret expires. */
wall_ns single_use_make(const uint8_t lasting[TOKEN_SECRET_LEN],
                        const uint8_t nonce[SINGLE_USE_NONCE_LEN], wall_ns now,
                        uint8_t out[TOKEN_SECRET_LEN]);

/*   ERR_EXPIRED, ERR_UNAUTHENTICATED (not made from `lasting`, or expired many hours ago) */
NODISCARD int single_use_check(const uint8_t lasting[TOKEN_SECRET_LEN],
                               const uint8_t secret[TOKEN_SECRET_LEN], wall_ns now);

struct id single_use_node(const uint8_t secret[TOKEN_SECRET_LEN]);

#endif /* NODE_SHARED_IDENTITY_SINGLE_USE_H */
