/* Any secret is accepted, or refused with a reason. */
#include <stdint.h>

#include "base/check.h"
#include "base/err.h"
#include "node/shared/https/certificate.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct errmsg why = { "" };
    int rc = https_certificate_check(slice_of(data, len), &why);

    CHECK(rc == 0 || (rc == ERR_INVALID && why.text[0] != '\0'));
    return 0;
}
