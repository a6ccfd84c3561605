/* Capabilities are sent and read in the forms of 0.1.0. */
#include "node/shared/object/capability.h"
#include "node/shared/object/dispatch.h"
#include "tests/support/unit.h"

TEST(test_the_early_build_has_nothing_and_this_version_everything)
{
    struct hello h = { 0 };

    assert_int_equal(str_set(&h.description.engine.version, "0.1.0"), 0);
    for (enum capability c = 0; c < CAPABILITY_COUNT; c++) {
        assert_false(node_has(&h.description, c));
        assert_false(hello_has(&h, c));
    }
    assert_int_equal(capabilities_announce(&h.description), 0);
    capabilities_announce_in_hello(&h);
    for (enum capability c = 0; c < CAPABILITY_COUNT; c++) {
        assert_true(node_has(&h.description, c));
        assert_true(hello_has(&h, c));
    }
    fields_deinit(&hello_type, &h);
}

TEST(test_older_managers_find_what_they_look_for)
{
    static const char *const names[] = { "generic-resources", "readiness", "sidecars" };
    struct hello h = { 0 };

    assert_int_equal(capabilities_announce(&h.description), 0);
    capabilities_announce_in_hello(&h);
    assert_true(h.confirms);
    assert_true(h.description.has_policies);
    assert_true(h.description.engine.plugins.count >= ARRAY_LEN(names));
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        assert_string_equal(h.description.engine.plugins.items[i].type, "Task");
        assert_string_equal(h.description.engine.plugins.items[i].name, names[i]);
    }
    fields_deinit(&hello_type, &h);
}

TEST(test_a_node_without_a_description_is_assumed_to_have_only_policies)
{
    const struct node_description none = { 0 };

    for (enum capability c = 0; c < CAPABILITY_COUNT; c++)
        assert_int_equal(node_has(&none, c), c == CAPABILITY_POLICIES);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_early_build_has_nothing_and_this_version_everything),
        cmocka_unit_test(test_older_managers_find_what_they_look_for),
        cmocka_unit_test(test_a_node_without_a_description_is_assumed_to_have_only_policies),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
