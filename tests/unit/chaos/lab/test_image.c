/* The archive of a lab's image, read back block by block. */
#include "chaos/lab/image.h"

#include <stdlib.h>

#include "base/err.h"
#include "tests/support/skip.h"
#include "tests/support/unit.h"

enum {
    BLOCK = 512,
    SIZE_AT = 124,
    CHECKSUM_AT = 148,
    TYPE_AT = 156,
    LINK_AT = 157,
    MAGIC_AT = 257
};

static unsigned long octal(const uint8_t *at)
{
    return strtoul((const char *)at, NULL, 8);
}

static unsigned long sum_of(const uint8_t *block)
{
    unsigned long sum = 0;

    for (size_t i = 0; i < BLOCK; i++)
        sum += i >= CHECKSUM_AT && i < CHECKSUM_AT + 8 ? ' ' : block[i];
    return sum;
}

TEST(test_every_entry_can_be_read)
{
    size_t files = 0, links = 0, at = 0;
    struct errmsg why = { "" };
    struct buf tar;
    int rc;

    buf_init(&tar, 64 << 20);
    rc = image_make(&tar, &why);
    if (rc == ERR_UNSUPPORTED) { /* no busybox here: the reason says what to install */
        assert_non_null(strstr(why.text, "busybox-static"));
        buf_deinit(&tar);
        SKIP("%s", why.text);
    }
    assert_int_equal(rc, 0);
    assert_int_equal(tar.len % BLOCK, 0);
    while (tar.ptr[at] != 0) {
        const uint8_t *block = tar.ptr + at;

        assert_memory_equal(block + MAGIC_AT, "ustar\00000", 8);
        assert_int_equal(octal(block + CHECKSUM_AT), sum_of(block));
        if (block[TYPE_AT] == '2')
            assert_string_equal((const char *)block + LINK_AT, "busybox");
        files += block[TYPE_AT] == '0';
        links += block[TYPE_AT] == '2';
        at += BLOCK + (octal(block + SIZE_AT) + BLOCK - 1) / BLOCK * BLOCK;
        assert_true(at < tar.len);
    }
    assert_int_equal(files, 2); /* busybox and a page */
    assert_true(links >= 5);
    assert_int_equal(tar.len - at, 2 * BLOCK); /* the end of an archive */
    buf_deinit(&tar);
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(test_every_entry_can_be_read) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
