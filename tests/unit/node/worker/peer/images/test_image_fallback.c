/* When the nodes may say what a tag means. */
#include "base/err.h"
#include "node/worker/peer/images/image_fallback.h"
#include "tests/support/unit.h"

#define ALLOWED(...) image_fallback_is_allowed(&(struct image_fallback){ __VA_ARGS__ })
#define USUAL(...)   image_fallback_is_usual(&(struct image_fallback){ __VA_ARGS__ })

TEST(test_names_that_are_only_local_need_no_registry)
{
    assert_true(USUAL(.err = ERR_NOT_FOUND));
    assert_true(USUAL(.err = ERR_TIMEOUT, .is_hub = true));
    assert_true(USUAL(.err = ERR_UNAUTHENTICATED, .is_hub = true));
    assert_true(ALLOWED(.err = ERR_UNAUTHENTICATED, .is_hub = true, .has_login = true));
    assert_true(ALLOWED(.err = ERR_UNAVAILABLE));
    assert_true(ALLOWED(.err = ERR_UNAUTHENTICATED));
}

TEST(test_a_registry_that_refuses_or_fails_is_not_replaced)
{
    assert_false(ALLOWED(.err = -EREMOTEIO, .is_hub = true));
    assert_false(ALLOWED(.err = ERR_CORRUPT));
    assert_false(ALLOWED(.err = ERR_UNAUTHENTICATED, .has_login = true));
    assert_false(
        ALLOWED(.err = ERR_UNAUTHENTICATED, .is_hub = true, .has_login = true, .is_pulled = true));
    assert_false(ALLOWED(.err = ERR_TIMEOUT, .is_hub = true, .is_pulled = true));
    assert_false(USUAL(.err = -EREMOTEIO, .is_hub = true));
    assert_false(USUAL(.err = ERR_UNAUTHENTICATED, .is_hub = true, .has_login = true));
}

TEST(test_a_digest_means_the_same_everywhere)
{
    assert_true(ALLOWED(.err = -EREMOTEIO, .is_pulled = true, .has_digest = true));
}

TEST(test_a_worker_does_not_replace_a_digest_from_a_registry)
{
    assert_false(ALLOWED(.err = ERR_UNAVAILABLE, .is_present_pulled = true));
    assert_false(ALLOWED(.err = ERR_UNAUTHENTICATED, .is_hub = true, .is_present_pulled = true));
    assert_true(ALLOWED(.err = ERR_NOT_FOUND, .is_present_pulled = true));
    assert_true(ALLOWED(.err = ERR_UNAVAILABLE, .is_present_pulled = true, .is_trusted = true));
}

TEST(test_a_manager_stands_in_for_a_registry_that_is_out_of_reach)
{
    assert_true(ALLOWED(.err = ERR_TIMEOUT, .is_pulled = true, .is_trusted = true));
    assert_false(USUAL(.err = ERR_TIMEOUT, .is_hub = true, .is_pulled = true, .is_trusted = true));
    assert_false(ALLOWED(.err = -EREMOTEIO, .is_trusted = true));
    assert_false(ALLOWED(.err = ERR_FORBIDDEN, .is_pulled = true, .is_trusted = true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_names_that_are_only_local_need_no_registry),
        cmocka_unit_test(test_a_registry_that_refuses_or_fails_is_not_replaced),
        cmocka_unit_test(test_a_digest_means_the_same_everywhere),
        cmocka_unit_test(test_a_worker_does_not_replace_a_digest_from_a_registry),
        cmocka_unit_test(test_a_manager_stands_in_for_a_registry_that_is_out_of_reach),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
