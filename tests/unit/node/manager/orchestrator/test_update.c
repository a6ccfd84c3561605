/* Which tasks an update replaces, and in which order. */
#include <stdlib.h>

#include "base/err.h"
#include "node/manager/orchestrator/update.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

/* A copy of the service's spec to change; update_service() takes it. */
static struct service_spec spec_of(struct world *w, const struct id *service)
{
    struct service_spec spec;

    assert_int_equal(
        fields_copy(&service_spec_type, &store_service(w->store, service)->spec, &spec), 0);
    return spec;
}

static void update_service(struct world *w, const struct id *service, struct service_spec *spec)
{
    uint64_t version = store_service(w->store, service)->version.index;

    if (world_apply(w, admit_service_update(world_admit(w), service, version, spec)) < 0)
        fail_msg("%s", world_error.text);
    fields_deinit(&service_spec_type, spec);
    (void)world_settle(w);
}

static void run_all(struct world *w)
{
    for (int i = 0; i < 12; i++)
        world_agents(w);
}

static enum update_state state_of(struct world *w, const struct id *service)
{
    const struct update_status *u = store_service(w->store, service)->update_status;

    return u == NULL ? UPDATE_NONE : u->state;
}

static void *new (size_t size)
{
    void *memory = calloc(1, size);

    assert_non_null(memory);
    return memory;
}

/* --- What makes no difference */

static void fill_in_defaults(struct task_spec *t)
{
    int64_t *grace = new (sizeof(*grace)), *delay = new (sizeof(*delay));

    *grace = 10 * SECOND;
    *delay = 5 * SECOND;
    t->container->stop_grace_period = grace;
    t->container->init = new (sizeof(bool));
    t->container->dns = new (sizeof(*t->container->dns));
    t->resources = new (sizeof(*t->resources));
    t->resources->limits = new (sizeof(*t->resources->limits));
    t->resources->reservations = new (sizeof(*t->resources->reservations));
    t->restart = new (sizeof(*t->restart));
    t->restart->delay = delay;
    t->restart->max_attempts = new (sizeof(uint64_t));
    t->placement = new (sizeof(*t->placement));
    assert_int_equal(str_set(&t->container->isolation, "default"), 0);
    assert_int_equal(str_set(&t->runtime, "container"), 0);
}

/* docker-py sends the spec back with every default in it when it scales a service. */
TEST(test_defaults_written_out_replace_no_task)
{
    struct service_spec spec;
    struct world w;
    struct id web, task;

    world_init(&w, 1);
    web = world_service(&w, "web", 1);
    run_all(&w);
    task = world_task(&w, &web, 1)->id;
    spec = spec_of(&w, &web);
    fill_in_defaults(&spec.task);
    *spec.mode.replicated->replicas = 2;
    update_service(&w, &web, &spec);
    run_all(&w);
    assert_true(id_equal(&world_task(&w, &web, 1)->id, &task));
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 2);
    spec = spec_of(&w, &web);
    *spec.task.container->stop_grace_period = 11 * SECOND;
    update_service(&w, &web, &spec);
    run_all(&w);
    assert_false(id_equal(&world_task(&w, &web, 1)->id, &task));
    world_deinit(&w);
}

static void constrain(struct world *w, const struct id *service, const char *constraint)
{
    struct service_spec spec = spec_of(w, service);

    if (spec.task.placement == NULL)
        spec.task.placement = new (sizeof(*spec.task.placement));
    assert_int_equal(str_list_append(&spec.task.placement->constraints, constraint), 0);
    update_service(w, service, &spec);
}

/* `docker service update --constraint-add` */
TEST(test_a_constraint_replaces_only_tasks_that_do_not_suit)
{
    struct id before[3];
    struct world w;
    struct id web;

    world_init(&w, 3);
    web = world_service(&w, "web", 3);
    run_all(&w);
    for (uint64_t slot = 1; slot <= 3; slot++)
        before[slot - 1] = world_task(&w, &web, slot)->id;
    constrain(&w, &web, "node.hostname!=h3");
    run_all(&w);
    for (uint64_t slot = 1; slot <= 3; slot++) {
        const struct task *t = world_task(&w, &web, slot);
        const struct task *old = store_task(w.store, &before[slot - 1]);
        bool was_on_h3 = id_equal(&old->node_id, &w.nodes[2]);

        assert_int_equal(t->status.state, TASK_RUNNING);
        assert_false(id_equal(&t->node_id, &w.nodes[2]));
        assert_int_equal(id_equal(&t->id, &old->id), !was_on_h3);
        assert_false(
            update_is_dirty(store_service(w.store, &web), t, store_node(w.store, &t->node_id)));
    }
    world_deinit(&w);
}

/* A task that waits for a node gets the new placement. */
TEST(test_a_pending_task_gets_the_new_placement)
{
    char nowhere[] = "node.hostname==h9", *constraints[] = { nowhere };
    struct placement placement = { .constraints = { constraints, 1 } };
    struct service_spec spec;
    struct world w;
    struct id web;

    world_init(&w, 1);
    web = world_create(&w, "web", 1, (struct task_spec){ .placement = &placement }, NULL);
    assert_int_equal(world_count(&w, &web, TASK_PENDING), 1);
    spec = spec_of(&w, &web);
    fields_deinit(&placement_type, spec.task.placement);
    free(spec.task.placement);
    spec.task.placement = NULL;
    update_service(&w, &web, &spec);
    run_all(&w);
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 1);
    world_deinit(&w);
}

/* --- Global services */

static struct id create_global(struct world *w, const struct update_config *update)
{
    struct global global = { 0 };
    char image[] = "agent:1", name[] = "agent";
    struct task_container container = { .image = image };
    struct update_config copy = *update;
    struct service_spec spec = { .name = name, .mode.global = &global, .update = &copy };
    struct id id;

    spec.task.container = &container;
    assert_int_equal(world_apply(w, admit_service_create(world_admit(w), &spec, &id)), 0);
    run_all(w);
    return id;
}

static void set_image(struct world *w, const struct id *service, const char *image)
{
    struct service_spec spec = spec_of(w, service);

    assert_int_equal(str_set(&spec.task.container->image, image), 0);
    update_service(w, service, &spec);
}

static size_t count_on(struct world *w, const struct id *service, size_t node, const char *image)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_SERVICE (&it, w->store, service, t)
        count += id_equal(&t->node_id, &w->nodes[node]) && t->status.state == TASK_RUNNING &&
                 t->desired_state == TASK_RUNNING && strcmp(t->spec.container->image, image) == 0;
    return count;
}

/* The other nodes are updated, the one that was down catches up, and nothing is rolled back. */
TEST(test_a_global_update_does_not_wait_for_a_node_that_is_down)
{
    const struct update_config update = { .parallelism = 1, .failure_action = FAILURE_ROLLBACK };
    struct world w;
    struct id agent;

    world_init(&w, 3);
    agent = create_global(&w, &update);
    control_heard(w.control, &w.nodes[2], CONTROL_LEFT, w.now);
    (void)world_settle(&w);
    set_image(&w, &agent, "agent:2");
    for (int i = 0; i < 10; i++) {
        run_all(&w);
        world_advance(&w, 6 * SECOND);
        (void)world_settle(&w);
    }
    assert_int_equal(state_of(&w, &agent), UPDATE_COMPLETED);
    world_advance(&w, 3600 * SECOND);
    (void)world_settle(&w);
    assert_int_equal(count_on(&w, &agent, 0, "agent:2") + count_on(&w, &agent, 1, "agent:2"), 2);
    control_heard(w.control, &w.nodes[2], CONTROL_ALIVE, w.now);
    (void)world_settle(&w);
    run_all(&w);
    assert_int_equal(count_on(&w, &agent, 2, "agent:2"), 1);
    assert_int_equal(state_of(&w, &agent), UPDATE_COMPLETED);
    world_deinit(&w);
}

/* --- Rollback */

/* The new version never becomes healthy: the old task goes on, with its connections. */
TEST(test_a_rollback_keeps_the_old_task_of_a_start_first_update)
{
    const struct update_config update = { .parallelism = 1,
                                          .failure_action = FAILURE_ROLLBACK,
                                          .order = ORDER_START_FIRST };
    struct world w;
    struct id web, old;

    world_init(&w, 2);
    web = world_service(&w, "web", 1);
    run_all(&w);
    old = world_task(&w, &web, 1)->id;
    world_change(&w, &web, 1, "broken:1", &update);
    assert_int_equal(world_live(&w, &web), 2);
    for (int round = 0; round < 10 && state_of(&w, &web) != UPDATE_ROLLBACK_COMPLETED; round++) {
        struct store_iter it;

        STORE_EACH_OF_SERVICE (&it, w.store, &web, t)
            if (strcmp(t->spec.container->image, "broken:1") == 0 &&
                t->status.state >= TASK_ASSIGNED && t->status.state < TASK_FAILED)
                world_report(&w, t, TASK_FAILED, 1);
        (void)world_settle(&w);
        world_advance(&w, 6 * SECOND);
        (void)world_settle(&w);
    }
    assert_int_equal(state_of(&w, &web), UPDATE_ROLLBACK_COMPLETED);
    assert_int_equal(world_live(&w, &web), 1);
    assert_true(id_equal(&world_task(&w, &web, 1)->id, &old));
    assert_int_equal(store_task(w.store, &old)->status.state, TASK_RUNNING);
    world_deinit(&w);
}

/* Both tasks cannot have the port: start-first would wait for ever. */
TEST(test_a_host_port_is_free_before_the_new_task_starts)
{
    const struct update_config update = { .parallelism = 1, .order = ORDER_START_FIRST };
    struct port port = { .target_port = 80, .published_port = 8080, .publish_mode = PUBLISH_HOST };
    struct endpoint_spec endpoint = { .ports = { &port, 1 } };
    struct world w;
    struct id web;

    world_init(&w, 1);
    web = world_create(&w, "web", 1, (struct task_spec){ 0 }, &endpoint);
    run_all(&w);
    world_change(&w, &web, 1, "web:2", &update);
    run_all(&w);
    assert_int_equal(count_on(&w, &web, 0, "web:2"), 1);
    world_deinit(&w);
}

/* A monitor time of 0 is Docker's way to say 5 s. */
TEST(test_a_monitor_time_of_zero_is_the_default)
{
    int64_t zero = 0;
    const struct update_config update = { .parallelism = 1, .monitor = &zero };
    struct service_spec spec;
    struct world w;
    struct id web;

    world_init(&w, 1);
    web = world_service(&w, "web", 1);
    run_all(&w);
    spec = spec_of(&w, &web);
    spec.update = new (sizeof(*spec.update));
    assert_int_equal(fields_copy(&update_config_type, &update, spec.update), 0);
    assert_int_equal(str_set(&spec.task.container->image, "web:2"), 0);
    update_service(&w, &web, &spec);
    run_all(&w);
    assert_int_equal(state_of(&w, &web), UPDATE_UPDATING);
    world_advance(&w, 5 * SECOND);
    (void)world_settle(&w);
    assert_int_equal(state_of(&w, &web), UPDATE_COMPLETED);
    world_deinit(&w);
}

/* --- Stopping and restarting */

TEST(test_a_new_grace_period_applies_to_tasks_that_the_update_stops)
{
    struct service_spec spec;
    struct store_iter it;
    struct world w;
    struct id web;
    size_t stopping = 0;

    world_init(&w, 1);
    web = world_service(&w, "web", 2);
    run_all(&w);
    spec = spec_of(&w, &web);
    spec.task.container->stop_grace_period = new (sizeof(int64_t));
    *spec.task.container->stop_grace_period = 30 * SECOND;
    *spec.mode.replicated->replicas = 1;
    update_service(&w, &web, &spec);
    STORE_EACH_OF_SERVICE (&it, w.store, &web, t)
        if (t->desired_state > TASK_RUNNING) {
            assert_non_null(t->stop_grace);
            assert_int_equal(*t->stop_grace, 30 * SECOND);
            stopping++;
        }
    assert_true(stopping > 0);
    world_deinit(&w);
}

/* The delay before a start is no part of the window in which attempts count. */
TEST(test_a_window_as_short_as_the_delay_limits_attempts)
{
    uint64_t attempts = 2;
    int64_t delay = 2 * SECOND, window = 2 * SECOND;
    struct restart_policy policy = {
        .condition = RESTART_ANY, .delay = &delay, .max_attempts = &attempts, .window = &window
    };
    struct world w;
    struct id web;
    size_t starts = 0;

    world_init(&w, 1);
    web = world_create(&w, "web", 1, (struct task_spec){ .restart = &policy }, NULL);
    for (int round = 0; round < 40; round++) {
        const struct task *t = world_task(&w, &web, 1);

        run_all(&w);
        if (t != NULL && t->status.state == TASK_RUNNING) {
            starts++;
            world_report(&w, t, TASK_FAILED, 1);
            (void)world_settle(&w);
        }
        world_advance(&w, SECOND);
        (void)world_settle(&w);
    }
    assert_int_equal(starts, 3); /* the first, and two restarts */
    world_deinit(&w);
}

TEST(test_a_deploy_without_changes_does_not_hurry_an_update)
{
    struct world w;
    struct id id;

    world_init(&w, 2);
    id = world_create(&w, "web", 3, (struct task_spec){ 0 }, NULL);
    run_all(&w);
    for (int i = 0; i < 3; i++)
        world_change(&w, &id, 3, "web:2", NULL);
    assert_int_equal(world_count(&w, &id, TASK_ASSIGNED), 1);
    run_all(&w);
    world_advance(&w, 5 * SECOND);
    run_all(&w);
    assert_string_equal(world_task(&w, &id, 3)->spec.container->image, "web:2");
    world_deinit(&w);
}

TEST(test_scaling_down_keeps_the_old_task_that_still_serves)
{
    const struct update_config all_at_once = { .order = ORDER_START_FIRST };
    struct id web, first, second;
    struct world w;

    world_init(&w, 1);
    web = world_service(&w, "web", 2);
    run_all(&w);
    first = world_task(&w, &web, 1)->id;
    second = world_task(&w, &web, 2)->id;
    world_change(&w, &web, 2, "web:2", &all_at_once); /* the new tasks do not start */
    world_report(&w, store_task(w.store, &first), TASK_FAILED, 1);
    (void)world_settle(&w);
    assert_true(task_is_live(store_task(w.store, &second)));
    world_change(&w, &web, 1, "web:2", NULL);
    assert_true(task_is_live(store_task(w.store, &second)));
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_defaults_written_out_replace_no_task),
        cmocka_unit_test(test_a_constraint_replaces_only_tasks_that_do_not_suit),
        cmocka_unit_test(test_a_pending_task_gets_the_new_placement),
        cmocka_unit_test(test_a_global_update_does_not_wait_for_a_node_that_is_down),
        cmocka_unit_test(test_a_rollback_keeps_the_old_task_of_a_start_first_update),
        cmocka_unit_test(test_a_host_port_is_free_before_the_new_task_starts),
        cmocka_unit_test(test_a_monitor_time_of_zero_is_the_default),
        cmocka_unit_test(test_a_new_grace_period_applies_to_tasks_that_the_update_stops),
        cmocka_unit_test(test_a_window_as_short_as_the_delay_limits_attempts),
        cmocka_unit_test(test_a_deploy_without_changes_does_not_hurry_an_update),
        cmocka_unit_test(test_scaling_down_keeps_the_old_task_that_still_serves),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
