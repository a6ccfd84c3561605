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
    json_auto_t *rules = json_array();

    import_add_host_names(container, names);
    import_find_default_rules(text == NULL ? "" : json_string_value(text), rules);
    EACH_ITEM (rule, rules)
        import_add_default_names(json_string_value(rule.value), container, names);
    EACH_FIELD (name, names)
        CHECK(name.key[0] != '\0' && strpbrk(name.key, "/:@?#\\ \r\n") == NULL);
    return 0;
}
