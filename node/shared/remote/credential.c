/* node/shared/remote/credential.c - Reads, writes and hashes access tokens and SSH keys. */
#include "node/shared/remote/credential.h"

#include <sodium.h>
#include <string.h>

#include "base/err.h"

#define PREFIX_LEN         (sizeof(ACCESS_TOKEN_PREFIX) - 1)
#define FINGERPRINT_PREFIX "SHA256:"
#define FINGERPRINT_AT     (sizeof(FINGERPRINT_PREFIX) - 1)

static void digest_of(struct slice bytes, uint8_t out[CREDENTIAL_DIGEST_LEN])
{
    (void)crypto_hash_sha256(out, bytes.ptr, bytes.len); /* cannot fail */
}

void access_token_format(const uint8_t random[ACCESS_TOKEN_RANDOM_LEN], char out[ACCESS_TOKEN_MAX])
{
    memcpy(out, ACCESS_TOKEN_PREFIX, sizeof(ACCESS_TOKEN_PREFIX));
    sodium_bin2hex(out + PREFIX_LEN, ACCESS_TOKEN_MAX - PREFIX_LEN, random,
                   ACCESS_TOKEN_RANDOM_LEN);
}

bool access_token_is_meant(const char *text)
{
    return strncmp(text, ACCESS_TOKEN_PREFIX, PREFIX_LEN) == 0;
}

bool access_token_is_whole(const char *text)
{
    return access_token_is_meant(text) && strlen(text) == ACCESS_TOKEN_MAX - 1 &&
           text[PREFIX_LEN + strspn(text + PREFIX_LEN, "0123456789abcdef")] == '\0';
}

void access_token_digest(const char *text, uint8_t out[CREDENTIAL_DIGEST_LEN])
{
    digest_of(slice_of_str(text), out);
}

/* libsodium 1.0.18 takes bytes above 127 for "/". */
static size_t base64_len(const char *text)
{
    return strspn(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/=");
}

/* The blob begins with the key's type again, after its length: RFC 4253 s. 6.6. */
static bool has_type(struct slice blob, struct slice type)
{
    const uint8_t len[4] = { 0, 0, 0, (uint8_t)type.len };

    return type.len > 0 && type.len <= UINT8_MAX && blob.len > sizeof(len) + type.len &&
           memcmp(blob.ptr, len, sizeof(len)) == 0 &&
           memcmp(blob.ptr + sizeof(len), type.ptr, type.len) == 0;
}

int ssh_key_parse(const char *text, struct ssh_key *out)
{
    size_t type_len = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789-@."), len, blob_len;
    const char *line_end = text + strcspn(text, "\r\n"), *base64;
    uint8_t blob[SSH_KEY_BLOB_MAX];

    if (text[type_len] != ' ' || line_end[strspn(line_end, "\r\n")] != '\0')
        return ERR_MALFORMED;
    base64 = text + type_len + 1;
    len = strcspn(base64, " \r\n");
    if (len != base64_len(base64) ||
        sodium_base642bin(blob, sizeof(blob), base64, len, NULL, &blob_len, NULL,
                          sodium_base64_VARIANT_ORIGINAL) < 0 ||
        !has_type(slice_of(blob, blob_len), slice_of(text, type_len)))
        return ERR_MALFORMED;
    out->words = slice_of(text, type_len + 1 + len);
    digest_of(slice_of(blob, blob_len), out->digest);
    return 0;
}

void ssh_fingerprint_format(const uint8_t digest[CREDENTIAL_DIGEST_LEN],
                            char out[SSH_FINGERPRINT_MAX])
{
    memcpy(out, FINGERPRINT_PREFIX, sizeof(FINGERPRINT_PREFIX));
    sodium_bin2base64(out + FINGERPRINT_AT, SSH_FINGERPRINT_MAX - FINGERPRINT_AT, digest,
                      CREDENTIAL_DIGEST_LEN, sodium_base64_VARIANT_ORIGINAL_NO_PADDING);
}

int ssh_fingerprint_parse(const char *text, uint8_t out[CREDENTIAL_DIGEST_LEN])
{
    size_t len = 0;

    if (strncmp(text, FINGERPRINT_PREFIX, FINGERPRINT_AT) != 0)
        return ERR_MALFORMED;
    text += FINGERPRINT_AT;
    if (text[base64_len(text)] != '\0' ||
        sodium_base642bin(out, CREDENTIAL_DIGEST_LEN, text, strlen(text), NULL, &len, NULL,
                          sodium_base64_VARIANT_ORIGINAL_NO_PADDING) < 0)
        return ERR_MALFORMED;
    return len == CREDENTIAL_DIGEST_LEN ? 0 : ERR_MALFORMED;
}
