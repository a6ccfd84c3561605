/* Any answer of an outside service gives a bounded wait, and words that are safe to print. */
#include <string.h>

#include "base/check.h"
#include "base/outside.h"
#include "base/utf8.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char words[24];

    CHECK(outside_retry_after(slice_of(data, len), INT64_C(1800000000) * 1000000000) <=
          OUTSIDE_WAIT_MAX_NS);
    (void)outside_words(slice_of(data, len), words, sizeof(words));
    CHECK(utf8_is_valid(slice_of(words, strlen(words))));
    for (const char *at = words; *at != '\0'; at++)
        CHECK((uint8_t)*at >= ' ');
    return 0;
}
