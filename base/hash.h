/* base/hash.h - Computes a keyed hash, SipHash-2-4, for tables that outsiders can fill. */
#ifndef BASE_HASH_H
#define BASE_HASH_H

#include <stdint.h>

#include "base/slice.h"

/* Random in production: an attacker who does not know the seed cannot choose keys that collide. */
struct hash_seed {
    uint8_t key[16];
};

/* The same on every machine, independent of its byte order. */
uint64_t hash_bytes(const struct hash_seed *seed, struct slice bytes);

#endif /* BASE_HASH_H */
