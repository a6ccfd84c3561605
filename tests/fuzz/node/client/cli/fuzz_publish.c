/* --publish: text that is accepted publishes at least one port. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/client/cli/spec/container_network.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = strndup(len == 0 ? "" : (const char *)data, len);
    json_t *bindings = json_object();

    CHECK(text != NULL);
    if (container_network_publish(text, bindings))
        CHECK(json_object_size(bindings) > 0);
    json_decref(bindings);
    free(text);
    return 0;
}
