/* Nodes fetch the images of an update while the old tasks still serve. */
#include "base/unconst.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_volume.h"

#define IMAGE(name) "'TaskTemplate': {'ContainerSpec': {'Image': '" name "'}}"
#define THREE       "'Mode': {'Replicated': {'Replicas': 3}}"
#define NO_IMAGE    "No such image: web:2"

/* A service that has converged with the image web:1. */
static struct id begin(struct world *w, size_t nodes, const char *json)
{
    struct id web;

    world_init(w, nodes);
    w->fetches_slowly = true;
    assert_int_equal(create_from(w, json, &web), 0);
    pass(w, 10);
    return web;
}

static void update(struct world *w, const struct id *web, const char *json)
{
    assert_int_equal(update_from(w, web, json), 0);
}

/* NULL: the node has no command. */
static const struct task *fetcher_on(struct world *w, const struct id *node)
{
    const struct task *found = NULL;
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, w->store, node, t) {
        if (t->prepull == NULL || !task_is_live(t))
            continue;
        assert_null(found);
        found = t;
    }
    return found;
}

static size_t count_commands(struct world *w)
{
    size_t count = 0;

    for (size_t i = 0; i < w->node_count; i++)
        count += fetcher_on(w, &w->nodes[i]) != NULL;
    return count;
}

static void answer(struct world *w, struct id node, struct fetch_status status)
{
    const struct task *t = fetcher_on(w, &node);

    assert_non_null(t);
    world_report_fetch(w, t, status);
    (void)world_settle(w);
}

static void fetched(struct world *w, struct id node)
{
    answer(w, node, (struct fetch_status){ .has_ended = true });
}

static void not_found(struct world *w, struct id node)
{
    answer(w, node, (struct fetch_status){ .has_ended = true, .err = unconst(NO_IMAGE) });
}

static struct id node_of(struct world *w, const struct id *web, uint64_t slot)
{
    return world_task(w, web, slot)->node_id;
}

static void assert_reason(struct world *w, const struct id *web, uint64_t revision,
                          const char *text)
{
    assert_string_equal(change_outcome_of(w, web, revision).reason, text);
}

TEST(test_all_nodes_fetch_at_once_and_no_task_stops_before_its_node_has_the_image)
{
    struct world w;
    struct id web = begin(&w, 3, "'Mode': {'Replicated': {'Replicas': 6}}");

    update(&w, &web, IMAGE("web:2"));
    assert_int_equal(count_commands(&w), 3);
    assert_string_equal(fetcher_on(&w, &w.nodes[0])->prepull->images.items[0], "web:2");
    pass(&w, 20);
    assert_int_equal(change_running(&w, &web, "web:1"), 6);
    answer(&w, node_of(&w, &web, 1), (struct fetch_status){ .message = unconst("half of it") });
    assert_why(&w, &web, WHY_WAITS_FOR_NODE, "prepulling");
    fetched(&w, node_of(&w, &web, 1));
    pass(&w, 20);
    assert_int_equal(change_running(&w, &web, "web:2"), 1);
    assert_int_equal(change_running(&w, &web, "web:1"), 5);
    fetched(&w, node_of(&w, &web, 2));
    fetched(&w, node_of(&w, &web, 3));
    pass(&w, 30);
    assert_int_equal(change_running(&w, &web, "web:2"), 6);
    assert_outcome(&w, &web, "done");
    world_deinit(&w);
}

TEST(test_more_nodes_than_one_pass_has_steps_for_all_get_their_command)
{
    struct world w;
    struct id web = begin(&w, PLAN_STEPS_MAX + 10, "'Mode': {'Global': {}}");

    update(&w, &web, IMAGE("web:2"));
    assert_int_equal(count_commands(&w), w.node_count);
    assert_int_equal(change_running(&w, &web, "web:1"), w.node_count);
    world_deinit(&w);
}

TEST(test_every_kind_of_service_waits_for_its_image)
{
    static const char *const specs[] = {
        "'Mode': {'Global': {}}",
        "'UpdateConfig': {'Parallelism': 1, 'Order': 'start-first'}",
        "'EndpointSpec': {'Ports': [{'TargetPort': 80, 'PublishedPort': 80, 'PublishMode': "
        "'host'}]}",
        "'TaskTemplate': {'ContainerSpec': {'Image': 'web:1', 'Mounts': [{'Type': 'volume', "
        "'Source': 'data', 'Target': '/d'}]}}",
    };

    for (size_t i = 0; i < ARRAY_LEN(specs); i++) {
        struct world w;
        struct id web = begin(&w, 1, specs[i]);

        update(&w, &web, IMAGE("web:2"));
        pass(&w, 20);
        assert_int_equal(store_count(w.store, OBJECT_TASK), 1);
        assert_int_equal(change_running(&w, &web, "web:1"), 1);
        fetched(&w, w.nodes[0]);
        pass(&w, 20);
        assert_int_equal(change_running(&w, &web, "web:2"), 1);
        assert_outcome(&w, &web, "done");
        world_deinit(&w);
    }
}

TEST(test_the_images_of_sidecars_are_fetched_too)
{
    struct world w;
    struct id web = begin(&w, 1, "");
    struct service_spec spec = change_spec(&w, &web);

    assert_int_equal(
        str_map_set(&spec.task.container->labels, "shoal.sidecars",
                    "[{\"Name\": \"proxy\", \"ContainerSpec\": {\"Image\": \"proxy:1\"}}]"),
        0);
    assert_int_equal(change_submit(&w, &web, &spec), 0);
    assert_int_equal(fetcher_on(&w, &w.nodes[0])->prepull->images.count, 2);
    assert_string_equal(fetcher_on(&w, &w.nodes[0])->prepull->images.items[1], "proxy:1");
    world_deinit(&w);
}

TEST(test_the_new_task_stays_with_its_image_although_another_node_has_less_to_do)
{
    struct world w;
    struct id web = begin(&w, 2, ""), home = node_of(&w, &web, 1);

    set_node(&w, id_equal(&home, &w.nodes[0]), AVAILABILITY_PAUSE);
    (void)world_service(&w, "other", 3);
    pass(&w, 10);
    set_node(&w, id_equal(&home, &w.nodes[0]), AVAILABILITY_ACTIVE);
    update(&w, &web, IMAGE("web:2"));
    fetched(&w, home);
    pass(&w, 10);
    assert_int_equal(change_running(&w, &web, "web:2"), 1);
    assert_true(id_equal(&world_task(&w, &web, 1)->node_id, &home));
    world_deinit(&w);
}

/* --- What does not wait */

TEST(test_an_update_with_the_same_image_does_not_wait)
{
    struct world w;
    struct id web = begin(&w, 1, "");

    update(&w, &web, "'TaskTemplate': {'ForceUpdate': 1}");
    assert_int_equal(count_commands(&w), 0);
    assert_int_equal(change_running(&w, &web, "web:1"), 0);
    world_deinit(&w);
}

TEST(test_a_node_that_will_not_get_the_new_task_is_not_asked)
{
    struct world w;
    struct id web =
        begin(&w, 2, "'TaskTemplate': {'Placement': {'Constraints': ['node.hostname==h1']}}");

    update(&w, &web,
           "'TaskTemplate': {'ContainerSpec': {'Image': 'web:2'}, 'Placement': {'Constraints': "
           "['node.hostname==h2']}}");
    assert_int_equal(count_commands(&w), 0);
    pass(&w, 10);
    assert_int_equal(change_running(&w, &web, "web:2"), 1);
    world_deinit(&w);
}

TEST(test_a_task_that_serves_nobody_is_replaced_at_once)
{
    struct world w;
    struct id web = begin(&w, 1, "");

    report_cause(&w, world_task(&w, &web, 1), TASK_RUNNING, "not ready", TASK_CAUSE_READINESS);
    update(&w, &web, IMAGE("web:2"));
    assert_string_equal(world_task(&w, &web, 1)->spec.container->image, "web:2");
    world_deinit(&w);
}

/* --- Failures */

TEST(test_a_failed_fetch_pauses_the_update_and_all_old_tasks_continue)
{
    struct world w;
    struct id web = begin(&w, 1, THREE);

    update(&w, &web, IMAGE("web:2"));
    not_found(&w, w.nodes[0]);
    pass(&w, 20);
    assert_outcome(&w, &web, "paused");
    assert_reason(&w, &web, 0,
                  "update paused due to failure or early termination of task (3 of 3): " NO_IMAGE);
    assert_why(&w, &web, WHY_IMAGE_MISSING, "prepull_failed");
    assert_int_equal(world_count(&w, &web, TASK_REJECTED), 1);
    assert_int_equal(change_running(&w, &web, "web:1"), 3);

    update(&w, &web, ""); /* tries again */
    assert_outcome(&w, &web, "in_progress");
    fetched(&w, w.nodes[0]);
    pass(&w, 30);
    assert_int_equal(change_running(&w, &web, "web:2"), 3);
    world_deinit(&w);
}

TEST(test_a_wrong_image_does_not_keep_the_right_one_from_a_node)
{
    struct world w;
    struct id web = begin(&w, 3, THREE), before[3];

    for (uint64_t i = 0; i < 3; i++)
        before[i] = node_of(&w, &web, i + 1);
    update(&w, &web, IMAGE("web:typo"));
    not_found(&w, w.nodes[0]);
    pass(&w, 20);
    assert_outcome(&w, &web, "paused");
    update(&w, &web, IMAGE("web:2"));
    for (size_t i = 0; i < 3; i++)
        fetched(&w, w.nodes[i]);
    pass(&w, 30);
    assert_int_equal(change_running(&w, &web, "web:2"), 3);
    for (uint64_t i = 0; i < 3; i++)
        assert_string_equal(world_task(&w, &web, i + 1)->node_id.text, before[i].text);
    world_deinit(&w);
}

TEST(test_a_failed_fetch_is_rolled_back_without_replacing_a_task)
{
    struct world w;
    struct id web = begin(&w, 1, "'UpdateConfig': {'Parallelism': 1, 'FailureAction': 'rollback'}");
    struct id task = world_task(&w, &web, 1)->id;

    update(&w, &web, IMAGE("web:2"));
    not_found(&w, w.nodes[0]);
    pass(&w, 20);
    assert_outcome(&w, &web, "rolled_back");
    assert_true(why_says(&w, &web, NO_IMAGE));
    assert_true(id_equal(&world_task(&w, &web, 1)->id, &task));
    assert_int_equal(count_commands(&w), 0);
    world_deinit(&w);
}

TEST(test_a_failure_is_tolerated_only_when_all_nodes_have_answered)
{
    struct world w;
    struct id web = begin(&w, 3, THREE), failing = node_of(&w, &web, 1);

    update(&w, &web, IMAGE("web:2") ", 'UpdateConfig': {'Parallelism': 1, 'MaxFailureRatio': 0.5}");
    not_found(&w, failing);
    fetched(&w, node_of(&w, &web, 2));
    pass(&w, 20);
    assert_int_equal(change_running(&w, &web, "web:1"), 3);
    fetched(&w, node_of(&w, &web, 3));
    pass(&w, 30);
    assert_int_equal(change_running(&w, &web, "web:2"), 3);
    assert_false(id_equal(&world_task(&w, &web, 1)->node_id, &failing));
    assert_int_equal(world_count(&w, &web, TASK_REJECTED), 1);
    world_deinit(&w);
}

TEST(test_a_fetch_that_hangs_ends_the_update_at_its_deadline)
{
    static const struct {
        const char *update, *outcome, *reason;
    } cases[] = {
        { IMAGE("web:2"), "paused",
          "update paused due to no progress within the deadline: h1 is fetching the new image" },
        { IMAGE("web:2") ", 'UpdateConfig': {'Parallelism': 1, 'FailureAction': 'continue'}",
          "failed", "no progress within the deadline: h1 is fetching the new image" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w;
        struct id web = begin(&w, 1, "");

        update(&w, &web, cases[i].update);
        pass(&w, 590);
        assert_outcome(&w, &web, "in_progress");
        pass(&w, 20);
        assert_outcome(&w, &web, cases[i].outcome);
        assert_reason(&w, &web, 0, cases[i].reason);
        assert_int_equal(change_running(&w, &web, "web:1"), 1);
        world_deinit(&w);
    }
}

/* All nodes share the registry's line, so the first one may need as long as all of them together. */
TEST(test_a_fetch_that_advances_is_progress)
{
    struct world w;
    struct id web = begin(&w, 1, "");

    update(&w, &web, IMAGE("web:2"));
    pass(&w, 300);
    answer(&w, w.nodes[0], (struct fetch_status){ .message = unconst("half of it") });
    pass(&w, 590);
    assert_outcome(&w, &web, "in_progress");
    pass(&w, 20);
    assert_outcome(&w, &web, "paused");
    world_deinit(&w);
}

/* --- Changes meanwhile */

/* Without it the node could remove the image. */
TEST(test_a_node_keeps_its_command_while_it_takes_no_tasks)
{
    struct world w;
    struct id web = begin(&w, 1, THREE);

    update(&w, &web, IMAGE("web:2") ", 'UpdateConfig': {'Parallelism': 1, 'Delay': 3600000000000}");
    fetched(&w, w.nodes[0]);
    pass(&w, 10);
    set_node(&w, 0, AVAILABILITY_PAUSE);
    pass(&w, 10);
    assert_int_equal(count_commands(&w), 1);
    world_deinit(&w);
}

TEST(test_a_later_update_replaces_the_command_and_a_rollback_withdraws_it)
{
    struct world w;
    struct id web = begin(&w, 1, "");
    struct task earlier;

    update(&w, &web, IMAGE("web:2"));
    assert_int_equal(change_roll_back(&w, &web, 0), 0);
    assert_int_equal(count_commands(&w), 0);
    update(&w, &web, IMAGE("web:2"));
    assert_int_equal(fields_copy(&task_type, fetcher_on(&w, &w.nodes[0]), &earlier), 0);
    update(&w, &web, IMAGE("web:3"));
    assert_string_equal(fetcher_on(&w, &w.nodes[0])->prepull->images.items[0], "web:3");
    world_report_fetch(&w, &earlier, (struct fetch_status){ .has_ended = true });
    pass(&w, 10);
    assert_int_equal(change_running(&w, &web, "web:1"), 1);
    fields_deinit(&task_type, &earlier);
    world_deinit(&w);
}

TEST(test_a_rollback_prepulls_the_earlier_image)
{
    struct world w;
    struct id web = begin(&w, 1, "");

    update(&w, &web, IMAGE("web:2"));
    fetched(&w, w.nodes[0]);
    pass(&w, 10);
    assert_int_equal(change_roll_back(&w, &web, 0), 0);
    pass(&w, 10);
    assert_int_equal(change_running(&w, &web, "web:2"), 1);
    fetched(&w, w.nodes[0]);
    pass(&w, 10);
    assert_int_equal(change_running(&w, &web, "web:1"), 1);
    world_deinit(&w);
}

TEST(test_a_new_leader_knows_what_has_been_fetched)
{
    struct world w;
    struct id web = begin(&w, 3, THREE);

    update(&w, &web, IMAGE("web:2"));
    fetched(&w, node_of(&w, &web, 2));
    change_leader(&w);
    pass(&w, 3);
    assert_int_equal(change_running(&w, &web, "web:1"), 3);
    fetched(&w, node_of(&w, &web, 1));
    pass(&w, 20);
    assert_int_equal(change_running(&w, &web, "web:2"), 2);
    world_deinit(&w);
}

TEST(test_another_task_takes_the_command_of_one_that_fails)
{
    struct world w;
    struct id web = begin(&w, 1, THREE), first;

    update(&w, &web, IMAGE("web:2"));
    first = fetcher_on(&w, &w.nodes[0])->id;
    report(&w, fetcher_on(&w, &w.nodes[0]), TASK_FAILED, "non-zero exit (1)");
    assert_false(id_equal(&fetcher_on(&w, &w.nodes[0])->id, &first));
    assert_int_equal(change_running(&w, &web, "web:1"), 2);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            test_all_nodes_fetch_at_once_and_no_task_stops_before_its_node_has_the_image),
        cmocka_unit_test(test_more_nodes_than_one_pass_has_steps_for_all_get_their_command),
        cmocka_unit_test(test_every_kind_of_service_waits_for_its_image),
        cmocka_unit_test(test_the_images_of_sidecars_are_fetched_too),
        cmocka_unit_test(
            test_the_new_task_stays_with_its_image_although_another_node_has_less_to_do),
        cmocka_unit_test(test_an_update_with_the_same_image_does_not_wait),
        cmocka_unit_test(test_a_node_that_will_not_get_the_new_task_is_not_asked),
        cmocka_unit_test(test_a_task_that_serves_nobody_is_replaced_at_once),
        cmocka_unit_test(test_a_failed_fetch_pauses_the_update_and_all_old_tasks_continue),
        cmocka_unit_test(test_a_wrong_image_does_not_keep_the_right_one_from_a_node),
        cmocka_unit_test(test_a_failed_fetch_is_rolled_back_without_replacing_a_task),
        cmocka_unit_test(test_a_failure_is_tolerated_only_when_all_nodes_have_answered),
        cmocka_unit_test(test_a_fetch_that_hangs_ends_the_update_at_its_deadline),
        cmocka_unit_test(test_a_fetch_that_advances_is_progress),
        cmocka_unit_test(test_a_node_keeps_its_command_while_it_takes_no_tasks),
        cmocka_unit_test(test_a_later_update_replaces_the_command_and_a_rollback_withdraws_it),
        cmocka_unit_test(test_a_rollback_prepulls_the_earlier_image),
        cmocka_unit_test(test_a_new_leader_knows_what_has_been_fetched),
        cmocka_unit_test(test_another_task_takes_the_command_of_one_that_fails),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
