/* node/shared/identity/single_use.c - Makes and checks the secrets of join tokens that admit only one
 * node.
 *
 * A secret is: the low 16 bits of its expiry in seconds, the nonce, and 80 bits of a keyed hash of
 * the whole expiry and the nonce. The checker completes the expiry to the time nearest to its
 * own. */
#include "node/shared/identity/single_use.h"

#include <sodium.h>
#include <string.h>

#include "base/err.h"

#define EXPIRY_LEN 2
#define TAG_AT     (EXPIRY_LEN + SINGLE_USE_NONCE_LEN)
#define DOMAIN     "shoal single use 1"

static void build(const uint8_t *lasting, const uint8_t *nonce, int64_t expiry_s, uint8_t *out)
{
    uint8_t text[sizeof(DOMAIN) + sizeof(expiry_s) + SINGLE_USE_NONCE_LEN] = DOMAIN;
    uint8_t *expiry = text + sizeof(DOMAIN), tag[crypto_generichash_BYTES_MIN];

    for (size_t i = 0; i < sizeof(expiry_s); i++)
        expiry[i] = (uint8_t)((uint64_t)expiry_s >> (56 - 8 * i));
    memcpy(expiry + sizeof(expiry_s), nonce, SINGLE_USE_NONCE_LEN);
    (void)crypto_generichash(tag, sizeof(tag), text, sizeof(text), lasting,
                             TOKEN_SECRET_LEN); /* fails only for wrong lengths */
    memcpy(out, text + sizeof(text) - TAG_AT, TAG_AT);
    memcpy(out + TAG_AT, tag, TOKEN_SECRET_LEN - TAG_AT);
    sodium_memzero(tag, sizeof(tag));
}

wall_ns single_use_make(const uint8_t lasting[TOKEN_SECRET_LEN],
                        const uint8_t nonce[SINGLE_USE_NONCE_LEN], wall_ns now,
                        uint8_t out[TOKEN_SECRET_LEN])
{
    int64_t expiry_s = (now + SINGLE_USE_LIFE_NS) / (wall_ns)NS_PER_S;

    build(lasting, nonce, expiry_s, out);
    return expiry_s * (wall_ns)NS_PER_S;
}

int single_use_check(const uint8_t lasting[TOKEN_SECRET_LEN],
                     const uint8_t secret[TOKEN_SECRET_LEN], wall_ns now)
{
    int64_t now_s = now / (wall_ns)NS_PER_S;
    int64_t ahead_s = (uint16_t)((secret[0] << 8 | secret[1]) - now_s);
    uint8_t expected[TOKEN_SECRET_LEN];
    bool is_genuine;

    if (ahead_s > INT16_MAX)
        ahead_s -= UINT16_MAX + 1;
    build(lasting, secret + EXPIRY_LEN, now_s + ahead_s, expected);
    is_genuine = token_secret_equal(secret, expected);
    sodium_memzero(expected, sizeof(expected));
    if (!is_genuine)
        return ERR_UNAUTHENTICATED;
    return ahead_s > 0 ? 0 : ERR_EXPIRED;
}

struct id single_use_node(const uint8_t secret[TOKEN_SECRET_LEN])
{
    uint8_t bits[ID_RANDOM_LEN];

    (void)crypto_generichash(bits, sizeof(bits), (const uint8_t *)DOMAIN, sizeof(DOMAIN), secret,
                             TOKEN_SECRET_LEN); /* fails only for wrong lengths */
    return id_from_random(bits);
}
