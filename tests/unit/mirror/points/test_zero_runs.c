/* Packed bytes read back as they were, and no other bytes are taken for packed ones. */
#include <string.h>

#include "mirror/points/zero_runs.h"
#include "tests/support/unit.h"

static uint8_t plain[1 << 17], packed[sizeof(plain)];

static size_t round_trip(size_t len)
{
    size_t packed_len;

    memset(packed, 0xee, len + 1);
    packed_len = zero_runs_pack(slice_of(plain, len), packed);
    assert_int_equal(packed[len], 0xee);
    if (packed_len != 0) {
        assert_in_range(packed_len, 4, len - 1);
        assert_true(zero_runs_unpack(packed, packed_len, len));
        assert_memory_equal(packed, plain, len);
    }
    return packed_len;
}

TEST(test_each_mixture_of_bytes_and_zeros_reads_back)
{
    for (size_t width = 1; width <= 9; width++) {
        for (unsigned pattern = 0; pattern < 1024; pattern++) {
            for (size_t i = 0; i < 10 * width; i++)
                plain[i] = (pattern >> (i / width) & 1) != 0 ? (uint8_t)(i + 1) : 0;
            (void)round_trip(10 * width);
        }
    }
}

TEST(test_only_what_gets_shorter_is_packed)
{
    memset(plain, 0, sizeof(plain));
    memset(plain + 4099, 1, 20);
    assert_int_equal(round_trip(32768), 4 + 20 + 4);
    assert_int_equal(round_trip(65535), 4 + 20 + 4);
    assert_int_equal(round_trip(65536), 0);
    memset(plain, 1, sizeof(plain));
    assert_int_equal(round_trip(4096), 0);
}

TEST(test_wrong_lengths_are_refused)
{
    static const struct {
        uint8_t bytes[16];
        size_t packed_len;
        bool is_good;
    } rows[] = {
        { { 7, 0, 1, 0, 15 }, 5, true },  { { 7, 0, 1, 0, 14 }, 5, false },
        { { 7, 0, 1, 0, 16 }, 5, false }, { { 7, 0, 2, 0, 14 }, 5, false },
        { { 7, 0, 0, 0, 15 }, 5, false }, { { 0, 0, 16 }, 3, false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        uint8_t bytes[16];

        memcpy(bytes, rows[i].bytes, sizeof(bytes));
        assert_int_equal(zero_runs_unpack(bytes, rows[i].packed_len, sizeof(bytes)),
                         rows[i].is_good);
    }
}

TEST(test_a_run_at_the_end_counts_from_eight_zeros_on)
{
    memset(plain, 0, 64);
    memset(plain + 16, 1, 8);
    assert_int_equal(round_trip(32), 4 + 8 + 4);
    assert_int_equal(round_trip(31), 4 + 15 + 4);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_mixture_of_bytes_and_zeros_reads_back),
        cmocka_unit_test(test_only_what_gets_shorter_is_packed),
        cmocka_unit_test(test_wrong_lengths_are_refused),
        cmocka_unit_test(test_a_run_at_the_end_counts_from_eight_zeros_on),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
