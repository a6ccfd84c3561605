/* Any value of a label is refused, or within its range. */
#include <string.h>

#include "base/check.h"
#include "node/control/plan/settings.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char key[] = "k", text[64] = "";
    struct str_map_item item = { key, text };
    const struct str_map labels = { &item, 1 };
    uint64_t replicas = 0;
    mono_ns delay = 0;
    double amount = 0;
    struct fault why;

    if (len > 0)
        memcpy(text, data, MIN(len, sizeof(text) - 1));
    CHECK(setting_replicas(&labels, key, &replicas, &why) < 0 || replicas > 0);
    CHECK(setting_amount(&labels, key, &amount, &why) < 0 || (amount > 0 && amount <= 1e6));
    CHECK(setting_delay(&labels, key, &delay, &why) < 0 || delay >= NS_PER_S);
    return 0;
}
