/* Answers of the user's service: any bytes are a list, and hold each value at most as often as fits. */
#include "base/check.h"
#include "chaos/scenario/ledger.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct ledger l = { 0 };

    CHECK(ledger_begin(&l, 0, 1) == LEDGER_FIRST);
    ledger_list(&l, 2, 3, slice_of(data, len));
    CHECK(l.values[0].copies <= len / 7);
    ledger_deinit(&l);
    return 0;
}
