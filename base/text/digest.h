/* base/text/digest.h - Holds and parses content digests as text: "sha256:" and 64 lower-case hex
 * digits. */
#ifndef BASE_TEXT_DIGEST_H
#define BASE_TEXT_DIGEST_H

#include "base/attr.h"
#include "base/slice.h"

#define DIGEST_HEX_LEN  64
#define DIGEST_TEXT_LEN (7 + DIGEST_HEX_LEN) /* "sha256:" before it */

struct digest {
    char text[DIGEST_TEXT_LEN + 1]; /* "" = none */
};

/* The only algorithm accepted, because others cannot be verified here.  ERR_MALFORMED */
NODISCARD int digest_parse(struct slice text, struct digest *out);

static inline bool digest_equal(const struct digest *a, const struct digest *b)
{
    return memcmp(a->text, b->text, sizeof(a->text)) == 0;
}

static inline const char *digest_hex(const struct digest *d)
{
    return d->text + 7;
}

#endif /* BASE_TEXT_DIGEST_H */
