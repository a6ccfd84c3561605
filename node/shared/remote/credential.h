/* node/shared/remote/credential.h - Reads and writes access tokens and SSH keys as text, and computes the
 * digests by which grants know them. Pure. */
#ifndef NODE_SHARED_REMOTE_CREDENTIAL_H
#define NODE_SHARED_REMOTE_CREDENTIAL_H

#include <stdint.h>

#include "base/attr.h"
#include "base/slice.h"

#define CREDENTIAL_DIGEST_LEN 32 /* SHA-256 */

/* --- Tokens: the prefix, and the random bytes in hex */

#define ACCESS_TOKEN_VARIABLE   "SHOAL_ACCESS_TOKEN"
#define ACCESS_TOKEN_PREFIX     "shoal_"
#define ACCESS_TOKEN_RANDOM_LEN 32
#define ACCESS_TOKEN_MAX        (sizeof(ACCESS_TOKEN_PREFIX) + 2 * (size_t)ACCESS_TOKEN_RANDOM_LEN)

void access_token_format(const uint8_t random[ACCESS_TOKEN_RANDOM_LEN], char out[ACCESS_TOKEN_MAX]);
bool access_token_is_meant(const char *text); /* it has the prefix */
bool access_token_is_whole(const char *text);
void access_token_digest(const char *text, uint8_t out[CREDENTIAL_DIGEST_LEN]);

/* --- SSH keys */

#define SSH_KEY_BLOB_MAX    4096
#define SSH_FINGERPRINT_MAX 51 /* "SHA256:" and base64, as `ssh-keygen -l` prints it */

struct ssh_key {
    struct slice words; /* its type and its base64, without the comment; borrowed */
    uint8_t digest[CREDENTIAL_DIGEST_LEN];
};

/* The one line of a ".pub" file.  ERR_MALFORMED */
NODISCARD int ssh_key_parse(const char *text, struct ssh_key *out);

void ssh_fingerprint_format(const uint8_t digest[CREDENTIAL_DIGEST_LEN],
                            char out[SSH_FINGERPRINT_MAX]);
/*   ERR_MALFORMED */
NODISCARD int ssh_fingerprint_parse(const char *text, uint8_t out[CREDENTIAL_DIGEST_LEN]);

#endif /* NODE_SHARED_REMOTE_CREDENTIAL_H */
