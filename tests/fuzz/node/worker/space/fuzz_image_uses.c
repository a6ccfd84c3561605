/* The file of image uses: every image that was decoded can be found. */
#include "base/check.h"
#include "node/worker/space/image_uses.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct image_uses uses = { 0 };

    if (fields_decode(&image_uses_type, slice_of(data, len), &uses, NULL) < 0)
        return 0;
    for (size_t i = 0; i < uses.by_id.count; i++)
        CHECK(image_uses_find(&uses, uses.by_id.items[i].key) == &uses.by_id.items[i].value);
    fields_deinit(&image_uses_type, &uses);
    return 0;
}
