/* What a release build does with a plan that breaks an invariant. Test builds abort before that. */
#include <errno.h>

#include "node/manager/plan/invariants.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

static struct world w;

TEST(test_a_refused_plan_changes_nothing)
{
    struct transaction t = { 0 };
    struct plan p;

    world_init(&w, 1);
    plan_init(&p, w.store, w.now, &w.ids);
    plan_remove(&p, OBJECT_NODE, &w.nodes[0]);
    plan_refuse(&p, "data", "a condition");
    assert_int_equal(plan_finish(&p, &t), -ECANCELED);
    assert_int_equal(t.changes.count, 0);
    plan_deinit(&p);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_refused_plan_changes_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
