/* A time that a user gives is refused, or lies after 1970. */
#include <string.h>

#include "base/check.h"
#include "node/client/cli/spec/moment.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char text[64] = "";
    wall_ns time;

    if (len > 0)
        memcpy(text, data, MIN(len, sizeof(text) - 1));
    if (moment_read(text, 1800000000 * (wall_ns)NS_PER_S, &time))
        CHECK(time > 0 && moment_show(time).text[0] != '\0');
    CHECK((moment_localize(text).text[0] == '\0') == (text[0] == '\0'));
    return 0;
}
