/* Keys of the address table; the limit of a relay. */
#include "overlaynet/datapath/fabric.h"

#include <assert.h>
#include <sodium.h>

#include "base/sys/clock.h"

#define RELAY_BURST_NS (100 * NS_PER_MS)

static_assert(PATH_MESSAGE_LEN_MAX >= SESSION_HELLO_LEN, "a note holds either");
static_assert(PATH_THREADS_MAX == OVERLAY_THREADS_MAX, "one bit for each");

bool fabric_may_relay(struct fabric *f, enum packet_type type, size_t len)
{
    mono_ns now, at;

    if (!f->relays || f->relay_rate == 0 || type != PACKET_DATA)
        return f->relays;
    now = clock_mono();
    at = atomic_load_explicit(&f->relay_at, memory_order_relaxed);
    do {
        if (at > now + RELAY_BURST_NS)
            return false;
    } while (!atomic_compare_exchange_weak(&f->relay_at, &at,
                                           MAX(at, now) + len * NS_PER_S / f->relay_rate));
    return true;
}

uint64_t fabric_ip_key(const struct fabric *f, const struct ip_addr *a)
{
    uint64_t hash;

    static_assert(sizeof(hash) == crypto_shorthash_BYTES && sizeof(f->ip_secret) == 16,
                  "SipHash-2-4: 64 bits under a 128-bit key");
    if (a->len == IP4_LEN)
        return UINT64_C(1) << 32 | ip4_to_u32(a);
    (void)crypto_shorthash((uint8_t *)&hash, a->bytes, IP6_LEN, (const uint8_t *)f->ip_secret);
    return hash | UINT64_C(1) << 63;
}
