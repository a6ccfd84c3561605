/* The label of a service's devices: reading ends, and a node that allows nothing denies any device. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/shared/object/host_access.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct task_container c = { 0 };
    const struct task_spec spec = { .container = &c };
    char *text = calloc(1, len + 1), option[ALLOW_OPTION_MAX];

    CHECK(text != NULL);
    if (len > 0)
        memcpy(text, data, len);
    CHECK(str_map_set(&c.labels, LABEL_DEVICES, text) == 0);
    IGNORE(host_access_check(&c, &(struct errmsg){ "" }));
    CHECK(host_access_is_denied(&spec, &(struct node_description){ 0 }, option) == (*text != '\0'));
    str_map_clear(&c.labels);
    free(text);
    return 0;
}
