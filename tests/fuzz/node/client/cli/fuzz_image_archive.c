/* Any archive is refused or thinned. */
#include <stdio.h>

#include "base/check.h"
#include "base/sys/file.h"
#include "node/client/cli/images/image_archive.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    json_auto_t *known = json_pack("{s:b}", "known", 1);
    FILE *from = tmpfile(), *to = fopen("/dev/null", "we");
    struct thinned_archive thin;
    struct errmsg why = { "" };

    CHECK(from != NULL && to != NULL);
    CHECK(file_write_all(fileno(from), slice_of(data, len)) == 0);
    if (image_archive_thin(fileno(from), known, fileno(to), &thin, &why) < 0)
        CHECK(why.text[0] != '\0');
    (void)fclose(from);
    (void)fclose(to);
    return 0;
}
