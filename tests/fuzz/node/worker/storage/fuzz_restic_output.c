/* Whatever a server makes restic print, its words are short and printable. */
#include <string.h>

#include "base/check.h"
#include "node/worker/storage/backup/restic_output.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    struct restic_output o = { 0 };
    const char *words;

    restic_output_add(&o, slice_of(data, len));
    (void)restic_output_end(&o, (int)(len % 14) - 1, &words);
    CHECK(strlen(words) <= RESTIC_WORDS_LEN);
    for (; *words != '\0'; words++)
        CHECK(*words >= ' ' && *words <= '~');
    CHECK(strlen(o.damage.files) <= RESTIC_FILES_LEN);
    for (size_t i = 0; i < o.damage.pack_count; i++) /* they become paths and arguments */
        CHECK(strspn(o.damage.packs[i], "0123456789abcdef") == RESTIC_ID_LEN);
    return 0;
}
