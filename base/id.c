#include "base/id.h"

#include "base/err.h"

static const char digits[] = "0123456789abcdefghijklmnopqrstuvwxyz";

/* Long division by 36, least digit first: 36^25 > 2^128, so nothing is left over. */
struct id id_from_random(const uint8_t random[ID_RANDOM_LEN])
{
    uint32_t n[ID_RANDOM_LEN / 4] = { 0 };
    struct id id;

    for (size_t i = 0; i < ID_RANDOM_LEN; i++)
        n[i / 4] = n[i / 4] << 8 | random[i];
    for (size_t at = ID_LEN; at > 0; at--) {
        uint64_t rest = 0;

        for (size_t i = 0; i < ARRAY_LEN(n); i++) {
            rest = rest << 32 | n[i];
            n[i] = (uint32_t)(rest / 36);
            rest %= 36;
        }
        id.text[at - 1] = digits[rest];
    }
    id.text[ID_LEN] = '\0';
    return id;
}

#define EACH_BYTE(b) (UINT64_C(0x0101010101010101) * (b))

/* The high bit of each byte tells whether it is in the range; for bytes below 0x80. */
static uint64_t bytes_within(uint64_t word, unsigned first, unsigned last)
{
    return (word + EACH_BYTE(0x80 - first)) & ~(word + EACH_BYTE(0x7f - last));
}

static inline bool are_eight_digits(const uint8_t *text)
{
    uint64_t word, valid;

    memcpy(&word, text, sizeof(word));
    valid = (bytes_within(word, '0', '9') | bytes_within(word, 'a', 'z')) & ~word;
    return (valid & EACH_BYTE(0x80)) == EACH_BYTE(0x80);
}

int id_parse(struct slice text, struct id *out)
{
    if (text.len != ID_LEN)
        return ERR_MALFORMED;
    for (size_t i = 0; i < ID_LEN; i += 8)
        if (!are_eight_digits(text.ptr + MIN(i, (size_t)ID_LEN - 8)))
            return ERR_MALFORMED;
    memcpy(out->text, text.ptr, ID_LEN);
    out->text[ID_LEN] = '\0';
    return 0;
}
