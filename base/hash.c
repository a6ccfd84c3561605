#include "base/hash.h"

#include <assert.h>

#include <sodium.h>

#include "base/byte_order.h"

static_assert(sizeof((struct hash_seed *)NULL)->key == crypto_shorthash_KEYBYTES, "key length");

uint64_t hash_bytes(const struct hash_seed *seed, struct slice bytes)
{
    uint8_t out[crypto_shorthash_BYTES];

    (void)crypto_shorthash(out, bytes.ptr, bytes.len, seed->key); /* cannot fail */
    return le_get(out, sizeof(out));
}
