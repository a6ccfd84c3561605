/* The labels of a snapshot: those that are accepted can be written again, and older versions read them. */
#include "base/check.h"
#include "node/worker/storage/backup/links.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct saved_labels all;
    struct volume_sync as_before;
    struct buf bytes;

    if (fields_decode(&saved_labels_type, slice_of(data, len), &all, NULL) < 0)
        return 0;
    buf_init(&bytes, len + KIB);
    CHECK(fields_encode(&saved_labels_type, &all, &bytes, NULL) == 0);
    CHECK(fields_decode(&volume_sync_type, buf_slice(&bytes), &as_before, NULL) == 0);
    CHECK(as_before.labels.count == all.labels.count);
    fields_deinit(&volume_sync_type, &as_before);
    fields_deinit(&saved_labels_type, &all);
    buf_deinit(&bytes);
    return 0;
}
