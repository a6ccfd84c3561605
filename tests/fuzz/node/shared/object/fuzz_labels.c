/* Any text is within the limits of a label that accepts it, and as a key it gets a valid warning or none. */
#include <string.h>

#include "base/check.h"
#include "base/utf8.h"
#include "node/shared/object/labels.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char text[256] = "";
    struct errmsg warning;

    if (len > 0)
        memcpy(text, data, MIN(len, sizeof(text) - 1));
    for (const struct label_def *d = label_defs; d->key != NULL; d++) {
        struct str_map labels = { 0 };
        double value;

        CHECK(str_map_set(&labels, d->key, text) == 0);
        value = d->type == LABEL_AMOUNT ? label_amount(&labels, d->key)
                                        : (double)label_number(&labels, d->key);
        if (d->max > 0 && (label_protects(d) ? label_accepts(d, text)
                                             : labels_check(&labels, d->places, &warning) == 0))
            CHECK(value >= d->min && value <= d->max && (value > 0 || d->min <= 0));
        str_map_clear(&labels);
    }
    if (label_warning(text, LABEL_ON_SERVICE, &warning))
        CHECK(utf8_is_valid(slice_of_str(warning.text)));
    return 0;
}
