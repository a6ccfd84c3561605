/* node/shared/oidc/issuer.h - Writes what the cluster says as an issuer of OIDC tokens. Pure.
 *
 * Its keys are, in this order: retired ones, the one that signs, and during a rotation the next. */
#ifndef NODE_SHARED_OIDC_ISSUER_H
#define NODE_SHARED_OIDC_ISSUER_H

#include <jansson.h>

#include "base/buf.h"
#include "node/shared/store/store.h"

#define ISSUER_LIFETIME_MIN_NS (10 * (int64_t)NS_PER_S)
#define ISSUER_LIFETIME_MAX_NS (3600 * (int64_t)NS_PER_S) /* also the default */
#define ISSUER_TOKEN_LEN_MAX   (4 * KIB)
#define ISSUER_IS_OFF          "task identity is not enabled; run `shoal identity enable URL`"

/* Begins the message of a service_problem. Managers know the problem by it, so it never changes. */
#define ISSUER_CANNOT_RENEW "cannot renew the token"

const struct issuer *issuer_of(const struct store *s);                /* NULL: it is not enabled */
const struct issuer_key *issuer_signing_key(const struct issuer *is); /* NULL: none; accepts NULL */
bool issuer_key_is_needed(const struct issuer_key *key, wall_ns now); /* by verifiers */

/* The documents to publish. Both return owned; NULL: no memory. */
json_t *issuer_discovery(const struct issuer *is);
json_t *issuer_key_set(const struct issuer *is, wall_ns now);

/* Whether a service can have tokens.  ERR_INVALID */
NODISCARD int issuer_check_service(const struct store *s, const struct service_spec *spec,
                                   struct errmsg *why);

struct token_order {
    struct id task;
    struct id node;   /* that asks, as its link has proved */
    struct id serial; /* random */
    wall_ns now;
};

/* Adds the task's tokens to `out`, by their names and without their signatures.
 *   ERR_FORBIDDEN, ERR_INVALID: `why` has the reason.  -ENOMEM */
NODISCARD int issuer_draft(const struct store *s, const struct token_order *order,
                           struct str_map *out, struct errmsg *why);

/* Appends one part of a token: a dot unless it is the first, then the bytes in base64url. The text ends
 * with a NUL that does not count.  ERR_TOO_LARGE, -ENOMEM */
NODISCARD int issuer_append_part(struct buf *token, struct slice bytes);

#endif /* NODE_SHARED_OIDC_ISSUER_H */
