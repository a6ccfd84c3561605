/* What is dropped comes back unchanged. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "base/sys/file.h"
#include "node/worker/host/memory.h"
#include "tests/support/unit.h"

/* Resident pages of files, from /proc/self/statm: "size resident shared ..". */
static long file_pages(void)
{
    long size, resident, shared;
    FILE *f = fopen("/proc/self/statm", "re");

    assert_non_null(f);
    assert_int_equal(fscanf(f, "%ld %ld %ld", &size, &resident, &shared), 3);
    assert_int_equal(fclose(f), 0);
    return shared;
}

static uint64_t locked_kib(void)
{
    char status[4096];
    const char *line;

    assert_true(file_read_text("/proc/self/status", status, sizeof(status)) >= 0);
    line = strstr(status, "VmLck:");
    assert_non_null(line);
    return strtoull(line + strlen("VmLck:"), NULL, 10);
}

TEST(test_fewer_pages_are_resident_and_code_runs_on_and_stays_locked)
{
    uint8_t before[32], after[32];
    uint64_t locked;
    long resident;

    memory_lock_code();
    locked = locked_kib();
    assert_true(locked > 0);
    (void)crypto_hash_sha256(before, (const uint8_t *)"abc", 3);
    resident = file_pages();
    memory_drop_start_pages();
    assert_true(file_pages() < resident * 9 / 10);
    assert_int_equal(locked_kib(), locked);
    (void)crypto_hash_sha256(after, (const uint8_t *)"abc", 3);
    assert_memory_equal(before, after, sizeof(before));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_fewer_pages_are_resident_and_code_runs_on_and_stays_locked),
    };

    assert_true(sodium_init() >= 0);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
