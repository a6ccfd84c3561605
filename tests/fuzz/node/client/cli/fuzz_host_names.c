/* The host names in a container's labels and variables: each can stand in a URL as it is. */
#include <string.h>

#include "base/check.h"
#include "base/fields/json_each.h"
#include "node/client/stack/import/host_names.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    json_auto_t *text = json_stringn((const char *)data, len), *names = json_object();
    json_auto_t *container = json_pack("{s:{s:{s:O,s:O},s:[O]}}", "Config", "Labels", "caddy", text,
                                       "traefik.rule", text, "Env", text);

    import_add_host_names(container, names);
    EACH_FIELD (name, names)
        CHECK(name.key[0] != '\0' && strpbrk(name.key, "/:@?#\\ \r\n") == NULL);
    return 0;
}
