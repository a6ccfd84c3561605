/* Packed data is a series of pieces. Each piece has three parts, in this order:
 *   - some bytes, copied unchanged from the input
 *   - the length of those bytes
 *   - the length of the run of zeros that followed them in the input
 *
 * The lengths come last so that the data can be unpacked in place, starting from the end. */
#include "mirror/points/zero_runs.h"

#include <string.h>

#include "base/byte_order.h"

#define NUMBER_LEN ((size_t)2)
#define TAIL_LEN   (2 * NUMBER_LEN)
#define WORD_LEN   sizeof(uint64_t)

static bool is_zero_word(const uint8_t *at)
{
    uint64_t word;

    memcpy(&word, at, sizeof(word));
    return word == 0;
}

/* Returns the offset of the next run of at least WORD_LEN zero bytes, or `in.len` if none is found.
 * For speed, the search steps a word at a time, so it can miss a short run. */
static size_t find_run(struct slice in, size_t from)
{
    size_t at = from;

    while (at + WORD_LEN <= in.len && !is_zero_word(in.ptr + at))
        at += WORD_LEN;
    if (at + WORD_LEN > in.len)
        return in.len;
    while (at > from && in.ptr[at - 1] == 0)
        at--;
    return at;
}

static size_t skip_zeros(struct slice in, size_t at)
{
    while (at + WORD_LEN <= in.len && is_zero_word(in.ptr + at))
        at += WORD_LEN;
    while (at < in.len && in.ptr[at] == 0)
        at++;
    return at;
}

size_t zero_runs_pack(struct slice in, uint8_t *out)
{
    size_t len = 0;

    for (size_t at = 0, end; at < in.len && in.len <= UINT16_MAX; at = end) {
        const size_t run = find_run(in, at), kept = run - at;

        if (len + kept + TAIL_LEN >= in.len)
            return 0;
        end = skip_zeros(in, run);
        memcpy(out + len, in.ptr + at, kept);
        (void)be_put(be_put(out + len + kept, kept, NUMBER_LEN), end - run, NUMBER_LEN);
        len += kept + TAIL_LEN;
    }
    return len;
}

bool zero_runs_unpack(uint8_t *bytes, size_t packed_len, size_t len)
{
    while (packed_len >= TAIL_LEN && packed_len <= len) {
        const size_t kept = be_get(bytes + packed_len - TAIL_LEN, NUMBER_LEN),
                     zeros = be_get(bytes + packed_len - NUMBER_LEN, NUMBER_LEN);

        packed_len -= TAIL_LEN;
        if (kept > packed_len || zeros > len - packed_len)
            return false;
        packed_len -= kept;
        len -= kept + zeros;
        memmove(bytes + len, bytes + packed_len, kept);
        memset(bytes + len + kept, 0, zeros);
    }
    return packed_len == 0 && len == 0;
}
