/* The ID of an operation: one that is accepted gives a valid record with the same ID. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/shared/object/operation.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = strndup((const char *)data, len);
    struct operation op = { 0 };
    struct errmsg why;

    CHECK(text != NULL);
    if (operation_parse(&op, text, &why) == 0) {
        CHECK(strcmp(op.id, text) == 0);
        CHECK(fields_validate(&operation_type, &op, &why) == 0);
    }
    fields_deinit(&operation_type, &op);
    free(text);
    return 0;
}
