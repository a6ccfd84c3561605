/* Makes RSA keys, and signs with PKCS #1 v1.5 and SHA-256. */
#include "node/shared/oidc/rs256.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>
#include <string.h>

#include "base/err.h"
#include "node/shared/oidc/issuer.h"

/* A public key of this size in PKCS #1: two heads and a zero, the modulus, then the exponent 65537.
 * OpenSSL 1.1 and 3 share no function that returns the modulus. */
#define MODULUS_AT     9
#define PUBLIC_KEY_LEN (MODULUS_AT + ISSUER_MODULUS_LEN + 5)

static int export_key(EVP_PKEY *key, struct issuer_key *out)
{
    uint8_t *secret = NULL, *public = NULL;
    int len = i2d_PrivateKey(key, &secret), rc = -EIO;

    if (len <= 0)
        return rc;
    if (i2d_PublicKey(key, &public) == PUBLIC_KEY_LEN) {
        memcpy(out->modulus, public + MODULUS_AT, ISSUER_MODULUS_LEN);
        rc = bytes_set(&out->secret_key, slice_of(secret, (size_t)len));
    }
    OPENSSL_clear_free(secret, (size_t)len);
    OPENSSL_free(public);
    return rc;
}

int rs256_generate(struct issuer_key *out)
{
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_id(EVP_PKEY_RSA, NULL);
    EVP_PKEY *key = NULL;
    int rc = -EIO;

    if (ctx != NULL && EVP_PKEY_keygen_init(ctx) == 1 &&
        EVP_PKEY_CTX_set_rsa_keygen_bits(ctx, ISSUER_MODULUS_LEN * 8) > 0 &&
        EVP_PKEY_keygen(ctx, &key) == 1)
        rc = export_key(key, out);
    EVP_PKEY_free(key);
    EVP_PKEY_CTX_free(ctx);
    ERR_clear_error();
    return rc;
}

static int sign_one(EVP_PKEY *key, char **text)
{
    EVP_MD_CTX *ctx = EVP_MD_CTX_new();
    uint8_t signature[ISSUER_MODULUS_LEN];
    size_t len = sizeof(signature);
    struct buf token;
    int rc;

    buf_init(&token, ISSUER_TOKEN_LEN_MAX);
    rc = ctx == NULL ? -ENOMEM : buf_append_slice(&token, slice_of_str(*text));
    if (rc == 0 && (EVP_DigestSignInit(ctx, NULL, EVP_sha256(), NULL, key) != 1 ||
                    EVP_DigestSign(ctx, signature, &len, token.ptr, token.len) != 1))
        rc = -EIO;
    if (rc == 0)
        rc = issuer_append_part(&token, slice_of(signature, len));
    if (rc == 0)
        rc = str_set(text, (const char *)token.ptr);
    buf_wipe(&token);
    EVP_MD_CTX_free(ctx);
    return rc;
}

int rs256_sign(const struct issuer_key *key, struct str_map *tokens)
{
    const uint8_t *der = key->secret_key.ptr;
    EVP_PKEY *parsed = d2i_PrivateKey(EVP_PKEY_RSA, NULL, &der, (long)key->secret_key.len);
    int rc = parsed == NULL ? ERR_CORRUPT : 0;

    for (size_t i = 0; rc == 0 && i < tokens->count; i++)
        rc = sign_one(parsed, &tokens->items[i].value);
    EVP_PKEY_free(parsed);
    ERR_clear_error();
    return rc;
}
