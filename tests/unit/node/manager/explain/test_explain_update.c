/* What `service why` answers while a service changes: fewer replicas, updates and their ends. */
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_explain.h"

TEST(test_scaled_to_zero)
{
    struct world w;
    struct service_why why;
    struct id web;

    world_init(&w, 1);
    web = world_create(&w, "web", 2, (struct task_spec){ 0 }, NULL);
    run_all(&w);
    world_change(&w, &web, 0, "web:1", NULL);
    why = explain(&w, &web);
    assert_false(why.as_desired);
    assert_int_equal(why.reasons.items[1].code, WHY_STOPPING);
    assert_sentence("stopping", why.reasons.items[1].message);
    fields_deinit(&service_why_type, &why);
    run_all(&w);
    why = explain(&w, &web);
    assert_true(why.as_desired);
    assert_int_equal(why.reasons.count, 1);
    assert_int_equal(why.reasons.items[0].code, WHY_SCALED_TO_ZERO);
    fields_deinit(&service_why_type, &why);
    world_deinit(&w);
}

TEST(test_an_update_on_its_way)
{
    struct world w;
    struct id web;
    struct service_why why;

    world_init(&w, 1);
    web = world_create(&w, "web", 2, (struct task_spec){ 0 }, NULL);
    run_all(&w);
    world_change(&w, &web, 2, "web:2", NULL);
    why = explain(&w, &web);
    assert_int_equal(why.reasons.items[0].code, WHY_UPDATING);
    assert_sentence("updating", why.reasons.items[0].message);
    assert_int_equal(why.slots.count, 2);
    assert_int_equal(why.slots.items[0].code, WHY_WAITS_FOR_PREDECESSOR);
    assert_int_equal(why.slots.items[1].code, WHY_OUTDATED);
    assert_sentence("queued for update", why.slots.items[1].message);
    fields_deinit(&service_why_type, &why);
    run_all(&w);
    world_advance(&w, 6 * SECOND); /* the last old task has waited for that */
    for (int i = 0; i < 8; i++)
        world_agents(&w);
    assert_why(&w, &web, WHY_UPDATE_MONITORED, "monitored");
    world_advance(&w, 6 * SECOND);
    (void)world_settle(&w);
    assert_converged(&w, &web);
    world_deinit(&w);
}

/* The new spec's tasks fail until the update gives up and all is at rest. */
static void fail_update(struct world *w, const struct id *web, enum failure_action action)
{
    const struct update_config update = { .parallelism = 1, .failure_action = action };

    world_change(w, web, 2, "broken:1", &update);
    for (int round = 0; round < 30; round++) {
        struct store_iter it;

        STORE_EACH_OF_SERVICE (&it, w->store, web, t)
            if (strcmp(t->spec.container->image, "broken:1") == 0 &&
                t->status.state >= TASK_ASSIGNED && t->status.state < TASK_FAILED &&
                t->desired_state == TASK_RUNNING) {
                report(w, t, TASK_FAILED, "it is broken");
                break;
            }
        world_agents(w);
        world_advance(w, SECOND);
        (void)world_settle(w);
    }
}

TEST(test_an_update_that_is_rolled_back)
{
    struct world w;
    struct service_why why;
    struct id web;

    world_init(&w, 1);
    web = world_create(&w, "web", 2, (struct task_spec){ 0 }, NULL);
    run_all(&w);
    fail_update(&w, &web, FAILURE_ROLLBACK);
    why = explain(&w, &web);
    assert_true(why.as_desired);
    assert_int_equal(why.reasons.count, 1);
    assert_int_equal(why.reasons.items[0].code, WHY_ROLLED_BACK);
    assert_sentence("rolled back", why.reasons.items[0].message);
    fields_deinit(&service_why_type, &why);
    world_deinit(&w);
}

TEST(test_an_update_that_is_paused)
{
    struct world w;
    struct service_why why;
    struct id web;

    world_init(&w, 1);
    web = world_create(&w, "web", 2, (struct task_spec){ 0 }, NULL);
    run_all(&w);
    fail_update(&w, &web, FAILURE_PAUSE);
    why = explain(&w, &web);
    assert_false(why.as_desired);
    assert_int_equal(why.reasons.items[0].code, WHY_UPDATE_PAUSED);
    assert_sentence("update paused", why.reasons.items[0].message);
    assert_int_equal(why.slots.items[why.slots.count - 1].code, WHY_OUTDATED);
    fields_deinit(&service_why_type, &why);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_scaled_to_zero),
        cmocka_unit_test(test_an_update_on_its_way),
        cmocka_unit_test(test_an_update_that_is_rolled_back),
        cmocka_unit_test(test_an_update_that_is_paused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
