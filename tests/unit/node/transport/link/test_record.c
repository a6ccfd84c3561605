#include <string.h>

#include <sodium.h>

#include "base/crypto/record.h"
#include "base/err.h"
#include "node/transport/link/limits.h"
#include "tests/support/unit.h"

static const struct noise_cipher start = { .key = { 1, 2, 3 }, .nonce = 0x0102030405060708 };
static uint8_t plain[RECORD_LEN_MAX], ours[RECORD_LEN_MAX], twins[RECORD_LEN_MAX];

static void test_records_of_any_length_are_those_of_noise(UNUSED void **state)
{
    struct noise_cipher sender = start, receiver = start, twin = start;

    randombytes_buf_deterministic(plain, sizeof(plain), start.key);
    for (size_t len = FRAME_LEN_MAX % 13; len <= FRAME_LEN_MAX; len += 13) {
        memcpy(ours, plain, len);
        assert_int_equal(record_seal(&sender, ours, len), 0);
        assert_int_equal(noise_seal(&twin, slice_of(NULL, 0), slice_of(plain, len), twins), 0);
        assert_memory_equal(ours, twins, len + NOISE_TAG_LEN);
        assert_int_equal(record_open(&receiver, ours, len + NOISE_TAG_LEN), 0);
        assert_memory_equal(ours, plain, len);
    }
}

static void test_a_changed_record_is_refused_and_uses_no_nonce(UNUSED void **state)
{
    const size_t places[] = { 0, FRAME_LEN_MAX - 1, FRAME_LEN_MAX, RECORD_LEN_MAX - 1 };

    for (size_t i = 0; i < ARRAY_LEN(places); i++) {
        struct noise_cipher sender = start, receiver = start;

        assert_int_equal(record_seal(&sender, ours, FRAME_LEN_MAX), 0);
        ours[places[i]] ^= 1;
        assert_int_equal(record_open(&receiver, ours, RECORD_LEN_MAX), ERR_UNAUTHENTICATED);
        assert_int_equal(receiver.nonce, start.nonce);
    }
}

static void test_the_last_nonce_is_not_used(UNUSED void **state)
{
    struct noise_cipher c = { .nonce = NOISE_NONCE_MAX };

    assert_int_equal(record_seal(&c, ours, FRAME_LEN_MAX), 0);
    assert_int_equal(record_seal(&c, ours, FRAME_LEN_MAX), ERR_EXHAUSTED);
    assert_int_equal(record_open(&c, ours, RECORD_LEN_MAX), ERR_EXHAUSTED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_records_of_any_length_are_those_of_noise),
        cmocka_unit_test(test_a_changed_record_is_refused_and_uses_no_nonce),
        cmocka_unit_test(test_the_last_nonce_is_not_used),
    };

    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
