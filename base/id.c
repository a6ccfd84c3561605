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

int id_parse(struct slice text, struct id *out)
{
    int valid = 0; /* counted: branches on random characters would be mispredicted */

    if (text.len != ID_LEN)
        return ERR_MALFORMED;
    for (size_t i = 0; i < ID_LEN; i++)
        valid += ((uint8_t)(text.ptr[i] - '0') < 10) + ((uint8_t)(text.ptr[i] - 'a') < 26);
    if (valid != ID_LEN)
        return ERR_MALFORMED;
    memcpy(out->text, text.ptr, ID_LEN);
    out->text[ID_LEN] = '\0';
    return 0;
}
