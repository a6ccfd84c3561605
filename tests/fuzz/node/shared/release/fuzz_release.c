/* What is read from any name, report of a machine or list of checksums is safe to give to a shell. */
#include <string.h>

#include "base/check.h"
#include "node/shared/release/release.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len);

static void check_word(const char *word)
{
    CHECK(strpbrk(word, " \t\n'\"\\$`;&|<>()*?/") == NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    char name[RELEASE_NAME_CAP] = "", sum[RELEASE_SUM_CAP];
    struct release_machine m;
    struct release_file f;

    if (len > 0)
        memcpy(name, data, MIN(len, sizeof(name) - 1));
    if (release_file_parse(name, &f)) {
        check_word(f.version);
        check_word(f.system);
        check_word(f.arch);
    }
    if (release_machine_parse(slice_of(data, len), &m)) {
        check_word(m.version);
        check_word(m.system);
        check_word(m.arch);
    }
    if (release_sum(slice_of(data, len), "a.deb", sum))
        check_word(sum);
    for (struct slice sums = slice_of(data, len); release_sums_next(&sums, name, sum);)
        if (release_file_parse(name, &f))
            check_word(name);
    return 0;
}
