/* What managers do with a service that is quarantined, and with what nodes report of theirs. */
#include "node/shared/object/work.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_dispatch.h"
#include "tests/unit/node/manager/support_policy.h"

static struct world w;
static struct work_history history;
static struct id web;

static void quarantine(enum work_area area)
{
    for (int i = 0; i < WORK_CRASHES_MAX; i++) {
        assert_true(work_begin(area, &web, store_service(w.store, &web)->spec_version));
        assert_true(work_count_crash(0));
    }
    work_end();
}

TEST(test_control_skips_it_but_removes_it)
{
    struct id other = world_service(&w, "other", 1);

    (void)world_settle(&w);
    world_agents(&w);
    quarantine(WORK_CONTROL);
    world_report(&w, world_task(&w, &web, 1), TASK_FAILED, 1);
    world_report(&w, world_task(&w, &other, 1), TASK_FAILED, 1);
    pass(&w, 10);
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 1);
    assert_int_equal(world_count(&w, &other, TASK_RUNNING), 1);
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &web)), 0);
    pass(&w, 3);
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 0);
}

TEST(test_the_dispatcher_keeps_its_running_tasks_and_starts_none)
{
    struct dispatcher_output out;
    struct dispatcher *d;
    struct assign told;
    size_t tasks = 0;

    (void)world_settle(&w);
    world_report(&w, world_task(&w, &web, 1), TASK_RUNNING, 0);
    (void)world_settle(&w);
    quarantine(WORK_DISPATCH);
    assert_int_equal(dispatcher_new(&d), 0);
    assert_int_equal(dispatcher_hello(d, &w.nodes[0], &(struct hello){ 0 }), 0);
    assert_int_equal(dispatcher_pass(d, w.store, &out), 0);
    told = decoded(&out.items[0]);
    for (size_t i = 0; i < told.rows.count; i++) {
        const struct task *t = told.rows.items[i].task;

        tasks += t != NULL;
        assert_true(t == NULL || (t->slot == 1 && t->spec.container == NULL));
    }
    assert_int_equal(tasks, 1);
    fields_deinit(&assign_type, &told);
    dispatcher_output_deinit(&out);
    dispatcher_free(d);
}

TEST(test_nodes_learn_of_it_again_with_its_next_version)
{
    struct port port = { .target_port = 80, .published_port = 8080 };
    struct dispatcher *fresh;
    struct holder node;

    web = world_create(&w, "site", 1, (struct task_spec){ 0 },
                       &(struct endpoint_spec){ .ports = { &port, 1 } });
    (void)world_settle(&w);
    quarantine(WORK_DISPATCH);
    assert_int_equal(dispatcher_new(&w.dispatcher), 0);
    holder_init(&node, &w.nodes[0]);
    holder_hello(&node, w.dispatcher);
    holders_serve(&node, 1, w.dispatcher, w.store);
    world_change(&w, &web, 1, "web:2", NULL);
    holders_serve(&node, 1, w.dispatcher, w.store);
    assert_int_equal(dispatcher_new(&fresh), 0);
    assert_string_equal(str_or_empty(holder_differs(&node, fresh, w.store)), "");
    dispatcher_free(fresh);
    dispatcher_free(w.dispatcher);
    holder_deinit(&node);
}

TEST(test_why_answers_without_explaining_it)
{
    struct service_why why;

    quarantine(WORK_EXPLAIN);
    why = explain(&w, &web);
    assert_false(why.as_desired);
    assert_string_equal(why.message, work_quarantine_text(WORK_EXPLAIN));
    assert_false(change_doctor_says(&w, "its last change"));
    fields_deinit(&service_why_type, &why);
}

TEST(test_a_refused_name_reaches_why)
{
    char message[] = "cannot set up its names";
    struct service_problem problem = { .service_id = web, .message = message };
    struct node_description description = store_node(w.store, &w.nodes[0])->description;

    description.problems.services = (struct service_problem_list){ &problem, 1 };
    assert_int_equal(control_reported(w.control, &w.nodes[0],
                                      &(struct report){ .description = &description }, w.now),
                     0);
    pass(&w, 2);
    assert_true(why_says(&w, &web, "on h1: cannot set up its names"));
}

static int open_world(UNUSED void **state)
{
    history = (struct work_history){ 0 };
    work_setup(&history);
    world_init(&w, 1);
    web = world_service(&w, "web", 2);
    return 0;
}

static int close_world(UNUSED void **state)
{
    world_deinit(&w);
    return 0;
}

#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, open_world, close_world)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_WORLD(test_control_skips_it_but_removes_it),
        IN_WORLD(test_the_dispatcher_keeps_its_running_tasks_and_starts_none),
        IN_WORLD(test_nodes_learn_of_it_again_with_its_next_version),
        IN_WORLD(test_why_answers_without_explaining_it),
        IN_WORLD(test_a_refused_name_reaches_why),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
