/* A path, and after its line the rules. No exception brings back a file of a directory that is skipped. */
#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "runtime/dockerfile/ignore.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    const uint8_t *end = len == 0 ? NULL : memchr(data, '\n', len);
    struct str_list rules = { 0 };
    char dir[256], file[sizeof(dir) + 2];

    if (end == NULL)
        return 0;
    (void)snprintf(dir, sizeof(dir), "%.*s", (int)(end - data), (const char *)data);
    (void)snprintf(file, sizeof(file), "%s/a", dir);
    CHECK(ignore_parse(slice_of(end + 1, len - (size_t)(end + 1 - data)), &rules) == 0);
    IGNORE(ignore_check("file", slice_of(data, len), &(struct errmsg){ "" })); /* either is right */
    if (ignore_excludes(&rules, dir) && !ignore_may_except_below(&rules, dir))
        CHECK(ignore_excludes(&rules, file));
    str_list_clear(&rules);
    return 0;
}
