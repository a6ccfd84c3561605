/* The input as the manifest of a stack's backup. */
#include <string.h>

#include "base/check.h"
#include "node/shared/object/catalog.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct errmsg why = { "" };
    struct stack_manifest m;
    const int rc = stack_manifest_read(slice_of(data, len), &m, &why);

    CHECK(rc == 0 || why.text[0] != '\0');
    for (size_t i = 0; rc == 0 && i < m.volumes.count; i++)
        CHECK(strchr(m.volumes.items[i].name, '/') == NULL &&
              m.volumes.items[i].snapshot[0] != '-');
    fields_deinit(&stack_manifest_type, &m);
    return 0;
}
