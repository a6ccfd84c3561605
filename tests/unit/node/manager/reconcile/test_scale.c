/* Passes stay short in large clusters, and nothing is left undone for it. */
#include <stdio.h>

#include "node/manager/dispatcher/feed.h"
#include "node/manager/dispatcher/pace.h"
#include "node/manager/plan/plan.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"
#include "tests/unit/node/manager/support_dispatch.h"

static struct world w;

TEST(test_services_that_a_pass_has_no_time_for_come_next)
{
    struct id services[8];
    struct control_output out;

    world_init(&w, 10);
    for (size_t i = 0; i < ARRAY_LEN(services); i++) {
        char name[16];

        (void)snprintf(name, sizeof(name), "s%zu", i);
        services[i] = world_service(&w, name, 600);
    }
    assert_int_equal(control_pass(w.control, w.store, w.now, &out), 0);
    assert_in_range(out.plan.changes.count, PLAN_STEPS_MAX, 3 * 600);
    assert_int_equal(out.deadline_ns, w.now.mono);
    world_plan(&w, &out);
    (void)world_settle(&w);
    world_agents(&w);
    for (size_t i = 0; i < ARRAY_LEN(services); i++)
        assert_int_equal(world_count(&w, &services[i], TASK_RUNNING), 600);
    world_deinit(&w);
}

#define MANY (5 * PLAN_STEPS_MAX)

/* A step may stop one task and make another, and the service itself may change. */
static void settle_in_small_plans(void)
{
    struct control_output out;

    for (int turn = 0;; turn++) {
        assert_true(turn < 100);
        assert_int_equal(control_pass(w.control, w.store, w.now, &out), 0);
        assert_in_range(out.plan.changes.count, 0, 2 * PLAN_STEPS_MAX + 2);
        if (out.plan.changes.count > 0) {
            world_plan(&w, &out);
            continue;
        }
        fields_deinit(&transaction_type, &out.plan);
        if (out.deadline_ns > w.now.mono)
            return;
    }
}

static void change(const struct id *service, uint64_t replicas, const char *image)
{
    const struct service *s = store_service(w.store, service);
    struct service_spec spec;

    assert_int_equal(fields_copy(&service_spec_type, &s->spec, &spec), 0);
    assert_int_equal(str_set(&spec.task.container->image, image), 0);
    *spec.mode.replicated->replicas = replicas;
    assert_int_equal(
        world_apply(&w, admit_service_update(world_admit(&w), service, s->version.index, &spec)),
        0);
    fields_deinit(&service_spec_type, &spec);
}

static void assert_all_run(const struct id *service, size_t replicas, const char *image)
{
    struct store_iter it;

    for (int i = 0; i < 3; i++)
        world_agents(&w);
    assert_int_equal(world_live(&w, service), replicas);
    STORE_EACH_OF_SERVICE (&it, w.store, service, t) {
        if (!task_is_live(t))
            continue;
        assert_int_equal(t->status.state, TASK_RUNNING);
        assert_int_equal(store_node(w.store, &t->node_id)->status.state, NODE_READY);
        assert_string_equal(t->spec.container->image, image);
    }
}

TEST(test_a_large_service_is_made_updated_moved_and_removed_in_small_plans)
{
    struct id web;

    world_init(&w, 2);
    web = world_service(&w, "web", MANY);
    settle_in_small_plans();
    world_change(&w, &web, MANY, "web:1", &(struct update_config){ .parallelism = 0 });
    assert_all_run(&web, MANY, "web:1");

    change(&web, MANY, "web:2");
    settle_in_small_plans();
    world_fetch_all(&w);
    settle_in_small_plans();
    assert_all_run(&web, MANY, "web:2");

    control_heard(w.control, &w.nodes[1], CONTROL_LEFT, w.now);
    settle_in_small_plans();
    assert_all_run(&web, MANY, "web:2");

    change(&web, MANY / 2, "web:2");
    settle_in_small_plans();
    assert_all_run(&web, MANY / 2, "web:2");

    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &web)), 0);
    settle_in_small_plans();
    world_agents(&w);
    assert_int_equal(store_count(w.store, OBJECT_TASK), 0);
    world_deinit(&w);
}

TEST(test_a_flood_of_reports_takes_turns_with_the_services)
{
    struct control_output out;
    struct store_iter it;
    struct id web, other;

    world_init(&w, 2);
    web = world_service(&w, "web", MANY);
    settle_in_small_plans();
    STORE_EACH_OF_SERVICE (&it, w.store, &web, t)
        world_report(&w, t, TASK_RUNNING, 0);
    other = world_service(&w, "other", 1);
    for (size_t turn = 1; turn <= 2; turn++) {
        assert_int_equal(control_pass(w.control, w.store, w.now, &out), 0);
        world_plan(&w, &out);
        assert_in_range(world_count(&w, &web, TASK_RUNNING), 1, MANY / 4); /* one plan's worth */
        assert_int_equal(world_live(&w, &other), turn - 1);
    }
    settle_in_small_plans();
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), MANY);
    world_deinit(&w);
}

TEST(test_many_tasks_that_fit_nowhere_all_get_their_reason_and_then_cost_no_passes)
{
    struct resources one = { .nano_cpus = SECOND };
    struct task_spec task = { .resources =
                                  &(struct resource_requirements){ .reservations = &one } };
    struct store_iter it;
    struct id web;

    world_init(&w, 3);
    web = world_create(&w, "web", MANY, task, NULL);
    assert_int_equal(world_count(&w, &web, TASK_PENDING), MANY - 3 * 4);
    control_heard(w.control, &w.nodes[1], CONTROL_LEFT, w.now);
    settle_in_small_plans();
    STORE_EACH_OF_SERVICE (&it, w.store, &web, t)
        if (t->status.state == TASK_PENDING)
            assert_string_equal(t->status.err,
                                "no suitable node (insufficient resources on 2 nodes; 1 node not "
                                "available for new tasks)");
    world_deinit(&w);
}

/* The subnet has room for few more, so a lease that was missed would be given again. */
TEST(test_a_new_leader_gives_no_address_before_it_knows_those_of_all_tasks)
{
    enum { TASKS = 16000, MORE = 300 };
    char name[] = "wide", subnet[] = "10.64.0.0/18";
    struct ipam_options ipam = { .configs = { &(struct subnet_config){ .subnet = subnet }, 1 } };
    struct network_spec spec = { .name = name, .ipam = &ipam };
    struct task_spec task = { .networks = { &(struct network_target){ .target = name }, 1 } };
    struct omap addresses;
    struct store_iter it;
    struct id network;

    world_init(&w, 10);
    assert_int_equal(world_apply(&w, admit_network_create(world_admit(&w), &spec, &network)), 0);
    for (int i = 0; i < 16; i++)
        (void)world_create(&w, (char[]){ (char)('a' + i), '\0' }, TASKS / 16, task, NULL);
    control_stop(w.control);
    control_start(w.control, w.store, w.now);
    (void)world_create(&w, "more", MORE, task, NULL);
    omap_init(&addresses);
    STORE_EACH (&it, w.store, OBJECT_TASK, struct task, t) {
        assert_int_equal(t->attachments.count, 1);
        assert_int_equal(omap_set(&addresses, slice_of_str(t->attachments.items[0].addr), &w), 0);
    }
    assert_int_equal(addresses.count, TASKS + MORE);
    omap_deinit(&addresses);
    world_deinit(&w);
}

TEST(test_a_waiting_task_gets_what_a_task_of_another_service_frees)
{
    struct resources all = { .nano_cpus = 4 * SECOND };
    struct task_spec task = { .resources =
                                  &(struct resource_requirements){ .reservations = &all } };
    struct id first, second;

    world_init(&w, 1);
    first = world_create(&w, "first", 1, task, NULL);
    world_agents(&w);
    second = world_create(&w, "second", 1, task, NULL);
    world_change(&w, &first, 0, "web:1", NULL);
    assert_int_equal(world_count(&w, &second, TASK_PENDING), 1);
    world_agents(&w);
    assert_int_equal(world_count(&w, &second, TASK_ASSIGNED), 1);
    world_deinit(&w);
}

/* Returns how many nodes got all their rows. */
static size_t dispatch(void)
{
    struct dispatcher_output out;
    size_t count = 0;

    assert_int_equal(dispatcher_pass(w.dispatcher, w.store, &out), 0);
    for (size_t i = 0; i < out.count; i++)
        count += out.items[i].version != 0;
    dispatcher_output_deinit(&out);
    return count;
}

TEST(test_nodes_that_connect_at_once_are_served_in_several_passes)
{
    size_t served;

    world_init(&w, 400);
    assert_int_equal(dispatcher_new(&w.dispatcher), 0);
    for (size_t i = 0; i < w.node_count; i++)
        assert_int_equal(dispatcher_hello(w.dispatcher, &w.nodes[i], &(struct hello){ 0 }), 0);
    served = dispatch();
    assert_in_range(served, 1, w.node_count / 2);
    assert_int_equal(dispatcher_routed(w.dispatcher, w.store), 0);
    for (int turn = 0; turn < 10 && dispatcher_is_due(w.dispatcher); turn++)
        served += dispatch();
    assert_int_equal(served, w.node_count);
    for (size_t i = 0; i < w.node_count; i++)
        dispatcher_confirmed(w.dispatcher, &w.nodes[i], w.index);
    assert_int_equal(dispatcher_routed(w.dispatcher, w.store), w.index);
    dispatcher_free(w.dispatcher);
    world_deinit(&w);
}

TEST(test_the_change_of_one_task_derives_one_row)
{
    struct dispatcher_output out = { 0 };
    struct shared_rows shared;
    struct feed_pass pass = { .shared = &shared, .out = &out };
    size_t budget = SIZE_MAX;
    const struct task *t;
    struct id service;
    struct feed f;

    world_init(&w, 1);
    service = world_create(&w, "web", 100, (struct task_spec){ 0 }, NULL);
    world_agents(&w);
    shared_init(&shared);
    assert_int_equal(shared_update(&shared, w.store, &budget), 0);
    pass.store = w.store;
    buf_init(&pass.frame, FRAME_LEN_MAX);
    feed_init(&f, &w.nodes[0]);
    feed_hello(&f, &(struct hello){ 0 });
    assert_int_equal(feed_serve(&f, &pass, SIZE_MAX), 0);
    assert_true(pass.rows > 100);
    pass.rows = 0;
    t = world_task(&w, &service, 1);
    feed_task_changed(&f, t, t);
    assert_int_equal(feed_serve(&f, &pass, SIZE_MAX), 0);
    assert_int_equal(pass.rows, 1);
    feed_deinit(&f);
    shared_free_excerpts(&pass.excerpts);
    buf_deinit(&pass.frame);
    dispatcher_output_deinit(&out);
    shared_deinit(&shared);
    world_deinit(&w);
}

TEST(test_frames_for_many_nodes_share_their_rows)
{
    struct dispatcher_output out;
    size_t sent = 0, held = 0;

    world_init(&w, 400);
    assert_int_equal(dispatcher_new(&w.dispatcher), 0);
    for (size_t i = 0; i < w.node_count; i++)
        assert_int_equal(dispatcher_hello(w.dispatcher, &w.nodes[i], &(struct hello){ 0 }), 0);
    assert_int_equal(dispatcher_pass(w.dispatcher, w.store, &out), 0);
    for (size_t i = 0; i < out.count; i++) {
        const struct rope *frame = &out.items[i].frame;

        sent += frame->len;
        for (size_t k = 0; k < frame->count; k++)
            held += frame->chunks[k]->len / frame->chunks[k]->owners;
    }
    assert_in_range(held, 1, sent / 4);
    dispatcher_output_deinit(&out);
    dispatcher_free(w.dispatcher);
    world_deinit(&w);
}

/* A node that connects now is not told of a removal. Those that had the row read the same slots in the same pass. */
TEST(test_nodes_that_know_different_things_share_only_what_suits_each)
{
    for (size_t first_new = 0; first_new < 2; first_new++) {
        struct holder holders[10];
        struct dispatcher *fresh;

        world_init(&w, 100);
        assert_int_equal(dispatcher_new(&w.dispatcher), 0);
        assert_int_equal(dispatcher_new(&fresh), 0);
        for (size_t i = 0; i < ARRAY_LEN(holders); i++)
            holder_init(&holders[i], &w.nodes[i]);
        for (size_t i = 1 - first_new; i < ARRAY_LEN(holders); i += 2)
            holder_hello(&holders[i], w.dispatcher);
        holders_serve(holders, ARRAY_LEN(holders), w.dispatcher, w.store);
        for (size_t i = 20; i < 99; i++) {
            dispatcher_reachable(w.dispatcher, &w.nodes[i], CONTROL_UNREACHABLE);
            dispatcher_reachable(fresh, &w.nodes[i], CONTROL_UNREACHABLE);
        }
        assert_int_equal(dispatcher_follow(w.dispatcher, w.store), 0);
        assert_int_equal(
            world_apply(&w, admit_node_remove(world_admit(&w), &w.nodes[99], ADMIT_FORCE)), 0);
        for (size_t i = first_new; i < ARRAY_LEN(holders); i += 2)
            holder_hello(&holders[i], w.dispatcher);
        holders_serve(holders, ARRAY_LEN(holders), w.dispatcher, w.store);
        for (size_t i = 0; i < ARRAY_LEN(holders); i++) {
            assert_string_equal(str_or_empty(holder_differs(&holders[i], fresh, w.store)), "");
            holder_deinit(&holders[i]);
        }
        dispatcher_free(fresh);
        dispatcher_free(w.dispatcher);
        world_deinit(&w);
    }
}

TEST(test_the_dispatcher_goes_at_the_pace_of_most_nodes)
{
    struct dispatcher_pace pace = { 0 };

    dispatcher_pace_sent(&pace, PACE_NODES_MIN - 1, /*has_joins=*/false, NS_PER_S);
    assert_int_equal(pace.next_pass, 0);
    dispatcher_pace_sent(&pace, 100, /*has_joins=*/false, NS_PER_S);
    for (int i = 0; i < 74; i++)
        dispatcher_pace_confirmed(&pace, NS_PER_S + NS_PER_MS);
    assert_int_equal(pace.next_pass, NS_PER_S + PACE_WAIT_MAX_NS);
    dispatcher_pace_confirmed(&pace, NS_PER_S + 10 * NS_PER_MS);
    dispatcher_pace_confirmed(&pace, NS_PER_S + 30 * NS_PER_MS); /* a slow node changes nothing */
    assert_int_equal(pace.next_pass, NS_PER_S + 40 * NS_PER_MS);
}

TEST(test_only_joins_wait_longer_after_a_join)
{
    struct dispatcher_pace pace = { 0 };

    dispatcher_pace_sent(&pace, PACE_NODES_MIN - 1, /*has_joins=*/true, NS_PER_S);
    assert_int_equal(dispatcher_pace_next(&pace, /*is_pressing=*/false), 0);
    dispatcher_pace_sent(&pace, 100, /*has_joins=*/true, NS_PER_S);
    for (int i = 0; i < 100; i++)
        dispatcher_pace_confirmed(&pace, NS_PER_S);
    assert_int_equal(dispatcher_pace_next(&pace, /*is_pressing=*/true), NS_PER_S);
    assert_int_equal(dispatcher_pace_next(&pace, /*is_pressing=*/false), NS_PER_S + PACE_JOINS_NS);
}

static void open_served(size_t nodes)
{
    world_init(&w, nodes);
    assert_int_equal(dispatcher_new(&w.dispatcher), 0);
    for (size_t i = 0; i < nodes; i++)
        assert_int_equal(dispatcher_hello(w.dispatcher, &w.nodes[i], &(struct hello){ 0 }), 0);
    assert_int_equal(dispatch(), nodes);
}

/* Returns how many frames go out before the next pass. */
static size_t join(void)
{
    struct id *id = &w.nodes[w.node_count++];
    struct node n = *store_node(w.store, &w.nodes[1]); /* borrows */
    struct dispatcher_output out;
    size_t count;

    *id = id_from_random((uint8_t[ID_RANDOM_LEN]){ 1, (uint8_t)w.node_count });
    n = (struct node){ .id = *id, .spec = n.spec, .description = n.description };
    n.identity_key[1] = n.static_key[1] = (uint8_t)w.node_count;
    assert_int_equal(world_apply(&w, admit_node_join(world_admit(&w), &n)), 0);
    control_heard(w.control, id, CONTROL_ALIVE, w.now);
    dispatcher_reachable(w.dispatcher, id, CONTROL_ALIVE);
    (void)world_settle(&w);
    assert_int_equal(dispatcher_hello(w.dispatcher, id, &(struct hello){ 0 }), 0);
    assert_int_equal(dispatcher_welcome(w.dispatcher, w.store, &out), 0);
    count = out.count;
    assert_true(count == 0 || id_equal(&out.items[0].node, id));
    dispatcher_output_deinit(&out);
    return count;
}

TEST(test_joins_in_a_row_cost_one_frame_each_and_one_for_every_other_node)
{
    struct dispatcher_output out;

    open_served(20);
    for (int i = 0; i < 5; i++)
        assert_int_equal(join(), 1);
    assert_false(dispatcher_is_pressing(w.dispatcher));
    assert_int_equal(dispatcher_pass(w.dispatcher, w.store, &out), 0);
    assert_true(out.has_joins);
    assert_int_equal(out.count, 24);
    dispatcher_output_deinit(&out);
    dispatcher_free(w.dispatcher);
    world_deinit(&w);
}

TEST(test_failures_and_tasks_do_not_wait_for_further_joins)
{
    open_served(20);
    dispatcher_reachable(w.dispatcher, &w.nodes[1], CONTROL_UNREACHABLE);
    assert_true(dispatcher_is_pressing(w.dispatcher));
    (void)world_create_global(&w, (struct task_spec){ 0 });
    (void)dispatch();
    assert_false(dispatcher_is_pressing(w.dispatcher));
    assert_int_equal(join(), 0); /* it gets its task when the others hear of it */
    assert_true(dispatcher_is_pressing(w.dispatcher));
    dispatcher_free(w.dispatcher);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_services_that_a_pass_has_no_time_for_come_next),
        cmocka_unit_test(test_a_large_service_is_made_updated_moved_and_removed_in_small_plans),
        cmocka_unit_test(test_a_flood_of_reports_takes_turns_with_the_services),
        cmocka_unit_test(
            test_many_tasks_that_fit_nowhere_all_get_their_reason_and_then_cost_no_passes),
        cmocka_unit_test(test_a_new_leader_gives_no_address_before_it_knows_those_of_all_tasks),
        cmocka_unit_test(test_a_waiting_task_gets_what_a_task_of_another_service_frees),
        cmocka_unit_test(test_nodes_that_connect_at_once_are_served_in_several_passes),
        cmocka_unit_test(test_the_change_of_one_task_derives_one_row),
        cmocka_unit_test(test_frames_for_many_nodes_share_their_rows),
        cmocka_unit_test(test_nodes_that_know_different_things_share_only_what_suits_each),
        cmocka_unit_test(test_the_dispatcher_goes_at_the_pace_of_most_nodes),
        cmocka_unit_test(test_only_joins_wait_longer_after_a_join),
        cmocka_unit_test(test_joins_in_a_row_cost_one_frame_each_and_one_for_every_other_node),
        cmocka_unit_test(test_failures_and_tasks_do_not_wait_for_further_joins),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
