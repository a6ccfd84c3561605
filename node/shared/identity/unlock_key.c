/* node/shared/identity/unlock_key.c - Prints and parses the key that unlocks a manager under autolock. */
#include "node/shared/identity/unlock_key.h"

#include <assert.h>
#include <string.h>

#include <sodium.h>

#include "base/err.h"

#define VARIANT sodium_base64_VARIANT_ORIGINAL_NO_PADDING

static const char prefix[] = "SWMKEY-1-";

static_assert(sizeof(prefix) - 1 + sodium_base64_ENCODED_LEN(UNLOCK_KEY_LEN, VARIANT) ==
                  UNLOCK_KEY_TEXT_LEN,
              "the text's length");

void unlock_key_format(const uint8_t key[UNLOCK_KEY_LEN], char out[UNLOCK_KEY_TEXT_LEN])
{
    size_t used = sizeof(prefix) - 1;

    memcpy(out, prefix, used);
    (void)sodium_bin2base64(out + used, UNLOCK_KEY_TEXT_LEN - used, key, UNLOCK_KEY_LEN, VARIANT);
}

int unlock_key_parse(const char *text, uint8_t out[UNLOCK_KEY_LEN])
{
    static const char spaces[] = " \t\r\n";
    const char *end;
    size_t len;

    text += strspn(text, spaces);
    if (strncmp(text, prefix, sizeof(prefix) - 1) != 0)
        return ERR_MALFORMED;
    text += sizeof(prefix) - 1;
    if (sodium_base642bin(out, UNLOCK_KEY_LEN, text, strlen(text), NULL, &len, &end, VARIANT) !=
            0 ||
        len != UNLOCK_KEY_LEN || end[strspn(end, spaces)] != '\0')
        return ERR_MALFORMED;
    return 0;
}
