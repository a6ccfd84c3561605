/* base/byte_order.h - Reads and writes unsigned numbers as bytes, at any alignment.
 *
 * `be` is big-endian, the order of network protocols; `le` is little-endian. `len` is at most 8, and
 * the bits of a value that do not fit are dropped. A function that writes returns the byte behind. */
#ifndef BASE_BYTE_ORDER_H
#define BASE_BYTE_ORDER_H

#include <stddef.h>
#include <stdint.h>

static inline uint64_t be_get(const uint8_t *p, size_t len)
{
    uint64_t value = 0;

    for (size_t i = 0; i < len; i++)
        value = value << 8 | p[i];
    return value;
}

static inline uint8_t *be_put(uint8_t *p, uint64_t value, size_t len)
{
    for (size_t i = 0; i < len; i++)
        p[i] = (uint8_t)(value >> (8 * (len - 1 - i)));
    return p + len;
}

static inline uint64_t le_get(const uint8_t *p, size_t len)
{
    uint64_t value = 0;

    for (size_t i = len; i-- > 0;)
        value = value << 8 | p[i];
    return value;
}

static inline uint8_t *le_put(uint8_t *p, uint64_t value, size_t len)
{
    for (size_t i = 0; i < len; i++)
        p[i] = (uint8_t)(value >> (8 * i));
    return p + len;
}

/* These two have no loop, because the data path reads them from every packet. */
static inline uint16_t be_get16(const uint8_t *p)
{
    return (uint16_t)(p[0] << 8 | p[1]);
}

static inline uint32_t be_get32(const uint8_t *p)
{
    return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

#endif /* BASE_BYTE_ORDER_H */
