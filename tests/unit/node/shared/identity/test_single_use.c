/* Secrets of tokens for one node. */
#include "base/err.h"
#include "node/shared/identity/single_use.h"
#include "tests/support/unit.h"

#define SECOND ((wall_ns)NS_PER_S)

static const uint8_t lasting[TOKEN_SECRET_LEN] = { 1 }, rotated[TOKEN_SECRET_LEN] = { 2 };
static const uint8_t nonce[SINGLE_USE_NONCE_LEN] = { 3, 4, 5, 6 };

TEST(test_a_secret_is_valid_until_it_expires_and_never_again)
{
    uint8_t secret[TOKEN_SECRET_LEN];

    for (wall_ns now = 130000 * SECOND; now < 132000 * SECOND; now += 97 * SECOND) { /* 2^17 */
        wall_ns expiry = single_use_make(lasting, nonce, now, secret);

        assert_int_equal(expiry, now + SINGLE_USE_LIFE_NS);
        assert_int_equal(single_use_check(lasting, secret, now), 0);
        assert_int_equal(single_use_check(lasting, secret, expiry - 1), 0);
        assert_int_equal(single_use_check(lasting, secret, expiry), ERR_EXPIRED);
        assert_int_equal(single_use_check(lasting, secret, now + 65536 * SECOND),
                         ERR_UNAUTHENTICATED);
    }
}

TEST(test_a_changed_secret_and_one_from_before_a_rotation_are_refused)
{
    uint8_t secret[TOKEN_SECRET_LEN];

    (void)single_use_make(lasting, nonce, SECOND, secret);
    assert_int_equal(single_use_check(rotated, secret, SECOND), ERR_UNAUTHENTICATED);
    for (size_t bit = 0; bit < 8 * sizeof(secret); bit++) {
        secret[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_int_equal(single_use_check(lasting, secret, SECOND), ERR_UNAUTHENTICATED);
        secret[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
}

TEST(test_secrets_of_one_second_admit_different_nodes)
{
    static const uint8_t other_nonce[SINGLE_USE_NONCE_LEN] = { 7 };
    uint8_t a[TOKEN_SECRET_LEN], b[TOKEN_SECRET_LEN];

    (void)single_use_make(lasting, nonce, SECOND, a);
    (void)single_use_make(lasting, other_nonce, SECOND, b);
    assert_string_not_equal(single_use_node(a).text, single_use_node(b).text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_secret_is_valid_until_it_expires_and_never_again),
        cmocka_unit_test(test_a_changed_secret_and_one_from_before_a_rotation_are_refused),
        cmocka_unit_test(test_secrets_of_one_second_admit_different_nodes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
