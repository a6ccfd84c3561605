/* node/shared/identity/token.h - Prints and parses the tokens with which nodes join a cluster:
 * SHTKN-1-<digest of the root key>-<secret>.
 *
 * The digest lets a joiner recognise the cluster over a link that it cannot trust yet; the
 * secret lets the cluster recognise the joiner, and which of the two secrets it is decides
 * the role. 256 bits and 128 bits in base 36, as in Docker's tokens. Pure. */
#ifndef NODE_SHARED_IDENTITY_TOKEN_H
#define NODE_SHARED_IDENTITY_TOKEN_H

#include <stdint.h>

#include "base/attr.h"
#include "base/slice.h"
#include "node/shared/identity/cert.h"

#define TOKEN_SECRET_LEN 16
#define TOKEN_LEN        84 /* 8 + 50 + 1 + 25, without the NUL */

/* Secret: wipe after use. */
struct join_token {
    uint8_t root_digest[CLUSTER_KEY_LEN];
    uint8_t secret[TOKEN_SECRET_LEN];
};

/* The token for a cluster with this root. */
void token_init(struct join_token *t, const uint8_t root[CLUSTER_KEY_LEN],
                const uint8_t secret[TOKEN_SECRET_LEN]);

void token_format(const struct join_token *t, char out[TOKEN_LEN + 1]);

/*   ERR_MALFORMED; writes *out only on success */
NODISCARD int token_parse(struct slice text, struct join_token *out);

/* Whether the token was made for this root. */
bool token_is_for_root(const struct join_token *t, const uint8_t root[CLUSTER_KEY_LEN]);

/* Labels decide which secrets a node gets, so a worker may join with labels only by this secret, which is made
 * for exactly these labels from the secrets of both roles. A worker cannot make it, and either rotation revokes it. */
void token_secret_for_labels(const uint8_t manager[TOKEN_SECRET_LEN],
                             const uint8_t worker[TOKEN_SECRET_LEN], const struct str_map *labels,
                             uint8_t out[TOKEN_SECRET_LEN]);

/* In constant time. */
bool token_secret_equal(const uint8_t a[TOKEN_SECRET_LEN], const uint8_t b[TOKEN_SECRET_LEN]);

#endif /* NODE_SHARED_IDENTITY_TOKEN_H */
