/* node/shared/oidc/rs256.h - Makes the issuer's keys and signs tokens. Both take too long for the loop,
 * and may run on any thread. */
#ifndef NODE_SHARED_OIDC_RS256_H
#define NODE_SHARED_OIDC_RS256_H

#include "node/shared/object/cluster.h"

/* *out comes zeroed; the caller owns it (issuer_key_type).  -EIO: libcrypto has failed, -ENOMEM */
NODISCARD int rs256_generate(struct issuer_key *out);

/* Completes the tokens of issuer_draft().  ERR_CORRUPT: the key, -EIO, -ENOMEM */
NODISCARD int rs256_sign(const struct issuer_key *key, struct str_map *tokens);

#endif /* NODE_SHARED_OIDC_RS256_H */
