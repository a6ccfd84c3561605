/* A table of sockets, or a map of IDs. A socket that is reached at one address is reached at some. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "node/client/stack/import/proc_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const uint8_t called[4] = { 10, 0, 0, 5 };
    char *map = len == 0 ? NULL : strndup((const char *)data, len);

    if (map == NULL)
        return 0;
    if (proc_has_listener(slice_of(data, len), false, 80, called))
        CHECK(proc_has_listener(slice_of(data, len), false, 80, NULL));
    CHECK(proc_id_inside(map, 200033) != UINT32_MAX); /* chown takes that for "no change" */
    CHECK(proc_count_mounts_below(slice_of(data, len), "/a b") <= len);
    free(map);
    return 0;
}
