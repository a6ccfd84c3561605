/* Any text as a path, as a range and as a file of passwords. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "runtime/serve/htpasswd.h"
#include "runtime/serve/route.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char *text = strndup((const char *)data, len), hash[HTPASSWD_HASH_MAX];
    struct byte_range range;
    struct resource r;

    CHECK(text != NULL);
    if (resource_parse(text, &r)) {
        CHECK((r.kind == RESOURCE_ROOT) == (r.name[0] == '\0'));
        CHECK(strpbrk(r.name, "\r\n<>?:@") == NULL);
        CHECK(strpbrk(r.item, "\r\n<>?/@") == NULL);
    }
    if (byte_range_parse(text, 100, &range))
        CHECK(range.offset < 100 && range.len > 0 && range.len <= 100 - range.offset);
    if (htpasswd_find(text, "ann", hash))
        CHECK(hash[0] == '$' && strchr(hash, '\n') == NULL);
    free(text);
    return 0;
}
