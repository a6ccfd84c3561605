#include "base/text/digest.h"

#include "base/err.h"

int digest_parse(struct slice text, struct digest *out)
{
    if (text.len != DIGEST_TEXT_LEN || memcmp(text.ptr, "sha256:", 7) != 0)
        return ERR_MALFORMED;
    for (size_t i = 7; i < text.len; i++) {
        uint8_t c = text.ptr[i];

        if (!(c >= '0' && c <= '9') && !(c >= 'a' && c <= 'f'))
            return ERR_MALFORMED;
    }
    memcpy(out->text, text.ptr, text.len);
    out->text[text.len] = '\0';
    return 0;
}
