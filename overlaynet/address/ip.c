/* Addresses and prefixes of both families, as bytes and as text. */
#include "overlaynet/address/ip.h"

#include <arpa/inet.h>
#include <stdio.h>
#include <string.h>

#include "base/byte_order.h"
#include "base/check.h"
#include "base/err.h"
#include "base/text/parse.h"

struct ip_addr ip4_of_u32(uint32_t host_order)
{
    struct ip_addr a = { .len = IP4_LEN };

    be_put(a.bytes, host_order, IP4_LEN);
    return a;
}

uint32_t ip4_to_u32(const struct ip_addr *a)
{
    CHECK(a->len == IP4_LEN);
    return be_get32(a->bytes);
}

int ip_cmp(const struct ip_addr *a, const struct ip_addr *b)
{
    if (a->len != b->len)
        return a->len < b->len ? -1 : 1;
    return memcmp(a->bytes, b->bytes, sizeof(a->bytes));
}

bool ip_is_unspecified(const struct ip_addr *a)
{
    return ip_equal(a, &(struct ip_addr){ .len = a->len });
}

bool ip_equal(const struct ip_addr *a, const struct ip_addr *b)
{
    return ip_cmp(a, b) == 0;
}

bool ip_is_loopback(const struct ip_addr *a)
{
    static const struct ip_addr six = { .len = IP6_LEN, .bytes[IP6_LEN - 1] = 1 };

    return a->len == IP4_LEN ? a->bytes[0] == 127 : ip_equal(a, &six);
}

static bool same_bits(const uint8_t *a, const uint8_t *b, unsigned bits)
{
    unsigned whole = bits / 8, rest = bits % 8;

    if (memcmp(a, b, whole) != 0)
        return false;
    return rest == 0 || (a[whole] ^ b[whole]) >> (8 - rest) == 0;
}

bool ip_prefix_has(const struct ip_prefix *p, const struct ip_addr *a)
{
    return p->addr.len != 0 && p->addr.len == a->len && same_bits(p->addr.bytes, a->bytes, p->bits);
}

bool ip_prefix_overlap(const struct ip_prefix *a, const struct ip_prefix *b)
{
    return a->addr.len != 0 && a->addr.len == b->addr.len &&
           same_bits(a->addr.bytes, b->addr.bytes, MIN(a->bits, b->bits));
}

bool ip_prefix_equal(const struct ip_prefix *a, const struct ip_prefix *b)
{
    return a->bits == b->bits && ip_equal(&a->addr, &b->addr);
}

uint64_t ip_prefix_size(const struct ip_prefix *p)
{
    unsigned host_bits = 8U * p->addr.len - p->bits;

    if (p->addr.len == 0)
        return 0;
    return host_bits >= 64 ? UINT64_MAX : UINT64_C(1) << host_bits;
}

struct ip_addr ip_prefix_at(const struct ip_prefix *p, uint64_t offset)
{
    struct ip_addr a = p->addr;

    if (p->addr.len == 0 || (offset >= ip_prefix_size(p) && offset != UINT64_MAX))
        return (struct ip_addr){ 0 };
    for (unsigned i = a.len; i-- > 0 && offset != 0;) {
        a.bytes[i] |= (uint8_t)offset; /* host bits of a prefix are zero */
        offset >>= 8;
    }
    return a;
}

uint64_t ip_prefix_offset(const struct ip_prefix *p, const struct ip_addr *a)
{
    unsigned first = p->bits / 8;
    uint64_t offset = 0;

    CHECK(ip_prefix_has(p, a));
    for (unsigned i = first; i < a->len; i++) {
        uint8_t byte = a->bytes[i] & (uint8_t)~p->addr.bytes[i];

        if (offset >> 56 != 0)
            return UINT64_MAX;
        offset = offset << 8 | byte;
    }
    return offset;
}

/* --- Text ------------------------------------------------------------------------------------ */

/* Digits of a decimal number up to `max` without leading zeros; returns how many, 0 = none. */
static size_t parse_decimal(struct slice text, unsigned max, unsigned *out)
{
    uint64_t value;
    size_t n = leading_digits(text, 10, &value);

    if (value > max || (n > 1 && text.ptr[0] == '0'))
        return 0;
    *out = (unsigned)value;
    return n;
}

int ip_parse(struct slice text, struct ip_addr *out)
{
    struct ip_addr a = {};
    char copy[IP_TEXT_MAX] = "";

    if (text.len == 0 || text.len >= sizeof(copy) || memchr(text.ptr, '\0', text.len) != NULL)
        return ERR_MALFORMED;
    memcpy(copy, text.ptr, text.len);
    a.len = strchr(copy, ':') == NULL ? IP4_LEN : IP6_LEN;
    if (inet_pton(a.len == IP4_LEN ? AF_INET : AF_INET6, copy, a.bytes) != 1)
        return ERR_MALFORMED;
    *out = a;
    return 0;
}

int ip_prefix_parse(struct slice text, struct ip_prefix *out)
{
    const uint8_t *cut = text.len == 0 ? NULL : memchr(text.ptr, '/', text.len);
    struct ip_prefix p;
    struct slice digits;
    unsigned bits = 0;

    if (cut == NULL)
        return ERR_MALFORMED;
    if (ip_parse(slice_of(text.ptr, (size_t)(cut - text.ptr)), &p.addr) < 0)
        return ERR_MALFORMED;
    digits = slice_of(cut + 1, text.len - (size_t)(cut + 1 - text.ptr));
    if (digits.len == 0 || parse_decimal(digits, 8U * p.addr.len, &bits) != digits.len)
        return ERR_MALFORMED;
    p.bits = (uint8_t)bits;
    for (unsigned i = bits; i < 8U * p.addr.len; i++)
        if ((p.addr.bytes[i / 8] >> (7 - i % 8) & 1) != 0)
            return ERR_MALFORMED;
    *out = p;
    return 0;
}

const char *ip_format(const struct ip_addr *a, char out[IP_TEXT_MAX])
{
    static_assert(IP_TEXT_MAX >= INET6_ADDRSTRLEN);
    if (a->len == 0)
        return memcpy(out, "-", sizeof("-"));
    (void)inet_ntop(a->len == IP4_LEN ? AF_INET : AF_INET6, a->bytes, out,
                    IP_TEXT_MAX); /* it fits */
    return out;
}

const char *ip_prefix_format(const struct ip_prefix *p, char out[IP_PREFIX_TEXT_MAX])
{
    char addr[IP_TEXT_MAX];

    if (p->addr.len == 0)
        (void)snprintf(out, IP_PREFIX_TEXT_MAX, "-");
    else
        (void)snprintf(out, IP_PREFIX_TEXT_MAX, "%s/%u", ip_format(&p->addr, addr), p->bits);
    return out;
}
