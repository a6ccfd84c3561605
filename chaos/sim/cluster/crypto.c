/* chaos/sim/cluster/crypto.c - Charges daemons for signatures and key exchanges, which are most of
 * their work when a large cluster starts. */
#include <sodium.h>

#include "chaos/sim/cluster/uv.h"
#include "chaos/sim/trace.h"

#define VERIFY_COST_NS   (70 * NS_PER_US)
#define EXCHANGE_COST_NS (50 * NS_PER_US)

enum { REMEMBERED = 1 << 16 };

typeof(crypto_sign_verify_detached) __real_crypto_sign_verify_detached,
    __wrap_crypto_sign_verify_detached;

/* All daemons check the same signatures, so the simulator remembers the hashes of valid ones. */
int __wrap_crypto_sign_verify_detached(const unsigned char *signature, const unsigned char *message,
                                       unsigned long long len, const unsigned char *key)
{
    static uint64_t valid[REMEMBERED];
    uint64_t hash = sim_hash(0, slice_of(signature, crypto_sign_BYTES));

    hash = sim_hash(hash, slice_of(key, crypto_sign_PUBLICKEYBYTES));
    hash = sim_hash(hash, slice_of(message, (size_t)len));
    loop_spend(VERIFY_COST_NS);
    if (valid[hash % REMEMBERED] != hash &&
        __real_crypto_sign_verify_detached(signature, message, len, key) != 0)
        return -1;
    valid[hash % REMEMBERED] = hash;
    return 0;
}

typeof(crypto_scalarmult) __real_crypto_scalarmult, __wrap_crypto_scalarmult;

int __wrap_crypto_scalarmult(unsigned char *shared, const unsigned char *secret,
                             const unsigned char *key)
{
    loop_spend(EXCHANGE_COST_NS);
    return __real_crypto_scalarmult(shared, secret, key);
}
