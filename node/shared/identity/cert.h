/* node/shared/identity/cert.h - Defines and verifies the certificate by which a node proves its identity.
 *
 * A certificate states that in this cluster the holder of these two public keys is this node and
 * has this role, for a limited time. It is a msgpack map signed by a root key of the cluster
 * (node/shared/identity/ca.h); docs/formats/links.md has the bytes. Identity is the key, never the
 * address. Everything here is pure: the time is handed in.
 *
 * The role in a certificate is the one at the time of signing. A manager that was demoted since
 * still holds the old one, so every node also checks the cluster's list of members:
 * link_events.admit in node/transport/link/link.h. */
#ifndef NODE_SHARED_IDENTITY_CERT_H
#define NODE_SHARED_IDENTITY_CERT_H

#include <stddef.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/buf.h"
#include "base/fields/fields.h"
#include "base/id.h"
#include "base/slice.h"
#include "base/units.h"
#include "node/shared/object/node.h"

#define CLUSTER_KEY_LEN       32  /* every public key, secret seed and digest here */
#define CLUSTER_SIGNATURE_LEN 64  /* Ed25519 */
#define CERT_LEN_MAX          512 /* encoded */

/* The signature covers all other fields, so a node that does not know a field refuses the
 * certificate: the CA may set a new one only when every member knows it. */
#define CERT_FIELDS(X, S)                                                                      \
    X(S, 1, ID, ANY, cluster, "ClusterID", REQUIRED)                                           \
    X(S, 2, ID, ANY, node, "NodeID", REQUIRED)                                                 \
    X(S, 3, ENUM, node_role, role, "Role", REQUIRED)                                           \
    X(S, 4, FIXED, SIZE(CLUSTER_KEY_LEN), identity_key, "IdentityKey", REQUIRED) /* Ed25519 */ \
    X(S, 5, FIXED, SIZE(CLUSTER_KEY_LEN), static_key, "StaticKey", REQUIRED)     /* X25519 */  \
    X(S, 6, TIME, ANY, not_before, "NotBefore", REQUIRED)                                      \
    X(S, 7, TIME, ANY, not_after, "NotAfter", REQUIRED)                                        \
    X(S, 8, FIXED, SIZE(CLUSTER_KEY_LEN), issuer, "Issuer", REQUIRED) /* root that signed */   \
    X(S, 9, FIXED, SIZE(CLUSTER_SIGNATURE_LEN), signature, "Signature", REQUIRED)
FIELDS_STRUCT(cert, CERT_FIELDS); /* owns nothing: copy it by assignment */

/* A root key of the cluster. While roots rotate, the new one is signed by the old one, so that
 * a node which was away during the rotation can still follow. Zeros: stands alone. */
#define TRUST_ROOT_FIELDS(X, S)                                              \
    X(S, 1, FIXED, SIZE(CLUSTER_KEY_LEN), key, "Key", REQUIRED)              \
    X(S, 2, FIXED, SIZE(CLUSTER_KEY_LEN), crossed_by, "CrossedBy", OPTIONAL) \
    X(S, 3, FIXED, SIZE(CLUSTER_SIGNATURE_LEN), cross_signature, "CrossSignature", OPTIONAL)
FIELDS_STRUCT(trust_root, TRUST_ROOT_FIELDS); /* owns nothing */

/* The roots that a node trusts: one, and more only while the root rotates. */
#define TRUST_ROOTS_MAX 4
struct trust {
    struct id cluster;
    size_t root_count;
    struct trust_root roots[TRUST_ROOTS_MAX];
};

bool trust_has_root(const struct trust *t, const uint8_t root[CLUSTER_KEY_LEN]);

/* Adds to `t` each root of `shown` that a root of `t` has signed, while there is room. A peer shows
 * its roots; nothing else in `shown` is trusted. */
void trust_follow(struct trust *t, const struct trust *shown);

/* Appends the canonical bytes, at most CERT_LEN_MAX.  ERR_INVALID, ERR_TOO_LARGE, -ENOMEM */
NODISCARD int cert_encode(const struct cert *c, struct buf *out);

/* Checks only the form: call cert_check() before using it.  ERR_MALFORMED */
NODISCARD int cert_decode(struct slice bytes, struct cert *out);

/* What a root signs: a hash of every field but the signature. */
#define CERT_DIGEST_LEN 32
/* The hash of domain, NUL and bytes, which is what gets signed. The domain keeps a signature over one
 * kind of thing from passing for another. */
void cert_domain_digest(const char *domain, struct slice bytes, uint8_t out[CERT_DIGEST_LEN]);

NODISCARD int cert_digest(const struct cert *c, uint8_t out[CERT_DIGEST_LEN]);

/* What a root signs to vouch for the next one. */
void trust_cross_digest(const struct id *cluster, const uint8_t next[CLUSTER_KEY_LEN],
                        const uint8_t by[CLUSTER_KEY_LEN], uint8_t out[CERT_DIGEST_LEN]);

/* Whether a node with `trust` may accept `c` at `now`. `grace` extends both ends: 0 for members;
 * CERT_RENEWAL_GRACE_NS for a node that only wants to renew. ERR_WRONG_CLUSTER issued for another
 * cluster ERR_UNAUTHENTICATED no trusted root signed it ERR_EXPIRED expired, or not valid yet:
 * compare the clocks */
NODISCARD int cert_check(const struct cert *c, const struct trust *trust, wall_ns now,
                         wall_ns grace);
bool cert_is_in_time(const struct cert *c, wall_ns now, wall_ns grace); /* only the last check */

#define CERT_VALIDITY_NS      (INT64_C(90) * 24 * 3600 * 1000000000)
#define CERT_BACKDATE_NS      (INT64_C(3600) * 1000000000) /* clocks of a cluster may differ */
#define CERT_RENEWAL_GRACE_NS (INT64_C(365) * 24 * 3600 * 1000000000)

/* When to renew: half of the validity is over. */
wall_ns cert_renew_at(const struct cert *c);

#endif /* NODE_SHARED_IDENTITY_CERT_H */
