/* A mark that is accepted reads back the same. */
#include "base/check.h"
#include "node/shared/remote/log_position.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char text[LOG_MARK_LEN_MAX];
    struct log_mark m, again;

    if (!log_mark_parse(slice_of(data, len), &m))
        return 0;
    CHECK(log_mark_parse(slice_of(text, log_mark_format(&m, text)), &again));
    CHECK(m.time == again.time);
    CHECK(id_equal(&m.container, &again.container));
    return 0;
}
