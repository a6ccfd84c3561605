/* What a node says about its engine. */
#include <stdio.h>
#include <string.h>

#include "node/worker/host/description.h"
#include "tests/support/unit.h"

/* A leader of 0.16 stops the database of a node that lacks one of these. */
TEST(test_a_node_announces_what_the_last_release_does)
{
    static const char expected[] =
        "generic-resources readiness sidecars heartbeat volumes paths canaries parent-targets "
        "raft-settings ip-range log-options stacks schedule-forms host-access exec-start "
        "maintenance grants network-rules api-access fetch-ahead adoption volume-sets history "
        "mirrors floating-addresses primary protection skipped-runs identity scoped-grants "
        "followed-tags online-mirrors auxiliary-addresses points undo-installation "
        "compose-reading write-delay pins lean-points stack-backups mirror-spares thin-images "
        "direct-fill ";
    struct node_description d = { 0 };
    char names[1024] = "";

    assert_int_equal(describe_engine(&d), 0);
    for (size_t i = 0; i < d.engine.plugins.count; i++)
        if (strcmp(d.engine.plugins.items[i].type, "Task") == 0)
            (void)snprintf(names + strlen(names), sizeof(names) - strlen(names), "%s ",
                           d.engine.plugins.items[i].name);
    assert_string_equal(names, expected);
    assert_true(d.has_policies);
    fields_deinit(&node_description_type, &d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_node_announces_what_the_last_release_does),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
