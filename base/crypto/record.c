/* base/crypto/record.c - Encrypts and decrypts the records of a link between nodes.
 *
 * libcrypto has ChaCha20-Poly1305 for more vector units than libsodium, but takes longer to begin a
 * message. So it gets only long records. A context serves one record, so that no copy of a key
 * outlives a rekeying. */
#include "base/crypto/record.h"

#include <openssl/err.h>
#include <openssl/evp.h>

#include "base/err.h"
#include "base/units.h"

#define LONG_RECORD_LEN (8 * KIB)

/* NULL: the record is for libsodium, as all are where libcrypto is set to FIPS. */
static EVP_CIPHER_CTX *begin(const struct noise_cipher *c, size_t len, bool is_sealing)
{
    uint8_t nonce[12] = { 0 };
    EVP_CIPHER_CTX *ctx;

    if (len < LONG_RECORD_LEN || c->nonce > NOISE_NONCE_MAX)
        return NULL;
    for (size_t i = 0; i < 8; i++) /* [Noise] 12.3 */
        nonce[4 + i] = (uint8_t)(c->nonce >> (8 * i));
    ctx = EVP_CIPHER_CTX_new();
    if (ctx != NULL &&
        EVP_CipherInit_ex(ctx, EVP_chacha20_poly1305(), NULL, c->key, nonce, is_sealing) == 1)
        return ctx;
    EVP_CIPHER_CTX_free(ctx);
    ERR_clear_error(); /* TLS on this thread would take it for its own */
    return NULL;
}

static bool transform(EVP_CIPHER_CTX *ctx, uint8_t *bytes, size_t len)
{
    int written;

    return EVP_CipherUpdate(ctx, bytes, &written, bytes, (int)len) == 1 &&
           EVP_CipherFinal_ex(ctx, bytes + written, &written) == 1;
}

/* Returns `err`. */
static int end(struct noise_cipher *c, EVP_CIPHER_CTX *ctx, int err)
{
    EVP_CIPHER_CTX_free(ctx);
    if (err < 0)
        ERR_clear_error();
    else
        c->nonce++;
    return err;
}

int record_seal(struct noise_cipher *c, uint8_t *bytes, size_t len)
{
    EVP_CIPHER_CTX *ctx = begin(c, len, true);
    bool is_sealed;

    if (ctx == NULL)
        return noise_seal(c, slice_of(NULL, 0), slice_of(bytes, len), bytes);
    is_sealed = transform(ctx, bytes, len) &&
                EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_GET_TAG, NOISE_TAG_LEN, bytes + len) == 1;
    return end(c, ctx, is_sealed ? 0 : ERR_UNAVAILABLE);
}

int record_open(struct noise_cipher *c, uint8_t *bytes, size_t len)
{
    EVP_CIPHER_CTX *ctx = begin(c, len, false);
    bool is_open;

    if (ctx == NULL)
        return noise_open(c, slice_of(NULL, 0), slice_of(bytes, len), bytes);
    len -= NOISE_TAG_LEN;
    is_open = EVP_CIPHER_CTX_ctrl(ctx, EVP_CTRL_AEAD_SET_TAG, NOISE_TAG_LEN, bytes + len) == 1 &&
              transform(ctx, bytes, len);
    return end(c, ctx, is_open ? 0 : ERR_UNAUTHENTICATED);
}
