/* runtime/host/digest.h - Computes content digests.
 *
 * OpenSSL uses the processor's SHA instructions and is five times as fast as libsodium; loading an
 * image mostly consists of hashing. Its older interface has a state that needs no freeing. */
#ifndef RUNTIME_HOST_DIGEST_H
#define RUNTIME_HOST_DIGEST_H

#define OPENSSL_API_COMPAT 0x10101000L
#include <openssl/sha.h>
#include <sodium.h>

#include "base/attr.h"
#include "base/slice.h"
#include "base/text/digest.h"
#include "runtime/limits.h"

struct digest_state {
    SHA256_CTX sha256;
    uint64_t len; /* bytes hashed */
};
void digest_begin(struct digest_state *s);
void digest_update(struct digest_state *s, struct slice bytes);
/* With its length, so that no other sequence of parts gives the same bytes. */
void digest_add_part(struct digest_state *s, struct slice part);
struct digest digest_end(struct digest_state *s);
struct digest digest_of(struct slice bytes);

/* Identity of a stack of layers: of the lowest its diff id, above it sha256("chain diff_id"). */
struct digest digest_chain(const struct digest *parent, const struct digest *diff_id);

#endif /* RUNTIME_HOST_DIGEST_H */
