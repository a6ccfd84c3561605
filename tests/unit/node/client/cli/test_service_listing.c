/* The table of `service ps`: the order of its rows, and its images. */
#include "node/client/cli/services/service_listing.h"

#include <string.h>

#include "tests/support/unit.h"

#define DIGEST "@sha256:0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef"

TEST(test_a_digest_is_dropped_only_after_a_tag)
{
    assert_int_equal(service_image_short_len("web:1" DIGEST), strlen("web:1"));
    assert_int_equal(service_image_short_len("host:5000/web:1" DIGEST), strlen("host:5000/web:1"));
    assert_int_equal(service_image_short_len("host:5000/web" DIGEST),
                     strlen("host:5000/web" DIGEST));
    assert_int_equal(service_image_short_len("web" DIGEST), strlen("web" DIGEST));
    assert_int_equal(service_image_short_len("web:1"), strlen("web:1"));
    assert_int_equal(service_image_short_len(""), 0);
}

static json_t *task(const char *id, int slot, const char *node, const char *seconds)
{
    return json_pack("{s:s,s:o*,s:s,s:o}", "ID", id, "Slot", slot > 0 ? json_integer(slot) : NULL,
                     "NodeID", node, "CreatedAt", json_sprintf("2024-01-01T00:00:%sZ", seconds));
}

static void assert_order(json_t *tasks, const char *ids)
{
    assert_true(service_tasks_sort(tasks));
    assert_int_equal(json_array_size(tasks), strlen(ids));
    for (size_t i = 0; ids[i] != '\0'; i++)
        assert_int_equal(text_at(json_array_get(tasks, i), "ID")[0], ids[i]);
    json_decref(tasks);
}

TEST(test_the_history_of_a_slot_is_newest_first)
{
    assert_order(json_pack("[oooo]", task("a", 10, "n1", "09"), task("b", 2, "n1", "01"),
                           task("c", 2, "n2", "01.5"), task("d", 2, "n1", "03")),
                 "dcba");
}

TEST(test_the_slot_of_a_global_service_is_its_node)
{
    assert_order(json_pack("[ooo]", task("a", 0, "n1", "01"), task("b", 0, "n2", "02"),
                           task("c", 0, "n1", "03")),
                 "cab");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_digest_is_dropped_only_after_a_tag),
        cmocka_unit_test(test_the_history_of_a_slot_is_newest_first),
        cmocka_unit_test(test_the_slot_of_a_global_service_is_its_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
