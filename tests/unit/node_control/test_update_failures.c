/* What fails an update, and what does not. */
#include <stdio.h>
#include <string.h>

#include "node/shared/object/labels.h"
#include "tests/support/unit.h"
#include "tests/unit/node_control/support_change.h"
#include "tests/unit/node_control/support_policy.h"

#define IMAGE(name) "'TaskTemplate':{'ContainerSpec':{'Image':'" name "'}}"
#define ON_FAILURE  "'RestartPolicy':{'Condition':'on-failure'}"

static struct world w;
static struct id web;

/* Three replicas. The arguments are members of the task template and of the update settings. */
static void start(size_t nodes, const char *task, const char *update)
{
    char json[512];

    world_init(&w, nodes);
    world_upgrade(&w);
    (void)snprintf(json, sizeof(json),
                   "'Mode':{'Replicated':{'Replicas':3}},'TaskTemplate':{%s},"
                   "'UpdateConfig':{'Parallelism':1,%s}",
                   task, update);
    assert_int_equal(create_from(&w, json, &web), 0);
    change_run(&w, 10);
}

static void update(const char *json, unsigned seconds)
{
    assert_int_equal(update_from(&w, &web, json), 0);
    change_run(&w, seconds);
}

static void keep_no_history(void)
{
    int64_t none = 0;
    const struct cluster_spec spec = { .orchestration.task_history = &none };

    assert_int_equal(world_apply(&w, admit_cluster_change(
                                         world_admit(&w), store_the_cluster(w.store)->version.index,
                                         &(struct cluster_change){ .spec = &spec })),
                     0);
}

TEST(test_a_server_that_exits_with_0_is_rolled_back)
{
    static const char *const changes[] = {
        IMAGE("brief"),
        IMAGE("brief") ",'UpdateConfig':{'Parallelism':0}",
        IMAGE("brief") ",'UpdateConfig':{'Order':'start-first'}",
        IMAGE("brief") ",'UpdateConfig':{'Monitor':60000000000}",
        IMAGE("brief") ",'Labels':{'" LABEL_CANARY "':'1'}",
    };

    for (size_t i = 0; i < 2 * ARRAY_LEN(changes); i++) {
        start(1, i % 2 == 0 ? ON_FAILURE : "", "'FailureAction':'rollback'");
        keep_no_history();
        update(changes[i / 2], 30);
        assert_outcome(&w, &web, "rolled_back");
        assert_non_null(strstr(change_outcome_of(&w, &web, 0).reason, "status 0"));
        assert_int_equal(change_running(&w, &web, "web:1"), 3);
        assert_int_equal(store_count(w.store, OBJECT_TASK), 3);
        world_deinit(&w);
    }
}

TEST(test_servers_that_exit_with_0_are_not_done_when_the_update_continues)
{
    start(1, ON_FAILURE, "'FailureAction':'continue'");
    update(IMAGE("brief"), 30);
    assert_outcome(&w, &web, "failed");
    world_deinit(&w);
}

TEST(test_a_one_shot_service_is_updated_at_any_moment)
{
    for (unsigned seconds = 0; seconds < 10; seconds++) {
        start(1, ON_FAILURE ",'ContainerSpec':{'Image':'brief'}", "'FailureAction':'pause'");
        update("'TaskTemplate':{'ForceUpdate':1}", seconds);
        update("'TaskTemplate':{'ForceUpdate':2}", 30);
        assert_outcome(&w, &web, "done");
        world_deinit(&w);
    }
}

TEST(test_a_change_of_ports_is_in_progress_before_the_leader_has_seen_it)
{
    struct port port = { .published_port = 8080 };
    struct endpoint_spec endpoint = { .ports = { &port, 1 } };

    start(1, "", "'FailureAction':'pause'");
    for (port.target_port = 80; port.target_port <= 81; port.target_port++) {
        const struct service *s = store_service(w.store, &web);
        struct service_spec spec = s->spec; /* borrows */

        spec.endpoint = &endpoint;
        assert_int_equal(
            world_apply(&w, admit_service_update(world_admit(&w), &web, s->version.index, &spec)),
            0);
        assert_outcome(&w, &web, "in_progress");
        change_run(&w, 30);
        assert_outcome(&w, &web, "done");
    }
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_server_that_exits_with_0_is_rolled_back),
        cmocka_unit_test(test_servers_that_exit_with_0_are_not_done_when_the_update_continues),
        cmocka_unit_test(test_a_one_shot_service_is_updated_at_any_moment),
        cmocka_unit_test(test_a_change_of_ports_is_in_progress_before_the_leader_has_seen_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
