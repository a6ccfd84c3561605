/* Nodes: the version that clients update the spec with, and the part of managers in Raft. */
#include "base/err.h"
#include "tests/support/unit.h"
#include "tests/unit/node_control/support_cluster.h"

static int set_availability(struct world *w, uint64_t version, enum availability availability)
{
    struct node_spec spec = { .role = ROLE_MANAGER, .availability = availability };

    return world_apply(w, admit_node_update(world_admit(w), &w->nodes[0], version, &spec));
}

static uint64_t version_of(const struct world *w)
{
    return store_node(w->store, &w->nodes[0])->version.index;
}

/* `swarm init`, read the node, update it: meanwhile the managers complete the object. */
TEST(test_only_a_change_of_the_spec_outdates_a_version)
{
    struct node_description changed = { 0 };
    struct report report = { .sequence = 1, .description = &changed };
    struct world w;
    uint64_t read;

    world_init(&w, 1);
    read = version_of(&w);
    assert_int_equal(str_set(&changed.hostname, "renamed"), 0);
    assert_int_equal(control_reported(w.control, &w.nodes[0], &report, w.now), 0);
    (void)world_settle(&w);
    assert_true(version_of(&w) > read);
    assert_int_equal(set_availability(&w, read, AVAILABILITY_PAUSE), 0);
    assert_int_equal(set_availability(&w, read, AVAILABILITY_ACTIVE), ERR_STALE);
    assert_string_equal(world_error.text, "update out of sequence");
    assert_int_equal(set_availability(&w, version_of(&w) + 1, AVAILABILITY_ACTIVE), ERR_STALE);
    assert_int_equal(set_availability(&w, version_of(&w), AVAILABILITY_ACTIVE), 0);
    fields_deinit(&node_description_type, &changed);
    world_deinit(&w);
}

/* What the first release stored does not say since when the spec is the same. */
TEST(test_an_old_node_object_needs_its_exact_version)
{
    struct world w;
    struct node old;
    uint64_t read;

    world_init(&w, 1);
    assert_int_equal(fields_copy(&node_type, store_node(w.store, &w.nodes[0]), &old), 0);
    old.spec_since = 0;
    read = version_of(&w);
    assert_int_equal(transaction_update(world_admit(&w)->out, OBJECT_NODE, node_object(&old)), 0);
    assert_int_equal(world_apply(&w, 0), 0);
    assert_int_equal(set_availability(&w, read, AVAILABILITY_PAUSE), ERR_STALE);
    assert_int_equal(set_availability(&w, version_of(&w), AVAILABILITY_PAUSE), 0);
    fields_deinit(&node_type, &old);
    world_deinit(&w);
}

static void report_stopped(struct world *w, size_t node, bool stopped)
{
    struct node_description changed = { .stopped = stopped };
    struct report report = { .sequence = 1 + (uint64_t)stopped, .description = &changed };

    assert_int_equal(control_reported(w->control, &w->nodes[node], &report, w->now), 0);
    (void)world_settle(w);
}

TEST(test_a_daemon_that_is_stopped_for_a_moment_keeps_its_tasks)
{
    struct world w;
    struct id web;

    world_init(&w, 2);
    web = world_service(&w, "web", 4);
    world_agents(&w);
    report_stopped(&w, 1, true);
    control_heard(w.control, &w.nodes[1], CONTROL_UNREACHABLE, w.now);
    world_advance(&w, 29 * SECOND);
    (void)world_settle(&w);
    assert_int_equal(store_node(w.store, &w.nodes[1])->status.state, NODE_READY);
    assert_int_equal(world_live(&w, &web), 4);

    world_change(&w, &web, 6, "web:1", NULL);
    for (uint64_t slot = 5; slot <= 6; slot++)
        assert_true(id_equal(&world_task(&w, &web, slot)->node_id, &w.nodes[0]));
    world_advance(&w, 2 * SECOND);
    (void)world_settle(&w);
    assert_int_equal(store_node(w.store, &w.nodes[1])->status.state, NODE_DOWN);

    control_heard(w.control, &w.nodes[1], CONTROL_ALIVE, w.now);
    report_stopped(&w, 1, false);
    assert_int_equal(store_node(w.store, &w.nodes[1])->status.state, NODE_READY);
    world_deinit(&w);
}

static void report_lost(struct world *w, uint64_t sequence, uint64_t raft_id)
{
    struct node_description changed = { .lost_raft_id = raft_id };
    struct report report = { .sequence = sequence, .description = &changed };

    assert_int_equal(control_reported(w->control, &w->nodes[0], &report, w->now), 0);
    (void)world_settle(w);
}

static uint64_t raft_id_of(const struct world *w)
{
    return store_node(w->store, &w->nodes[0])->manager->raft_id;
}

/* It may have voted with the old id, and does not know how. */
TEST(test_a_manager_that_lost_its_log_becomes_another_member_of_raft)
{
    struct world w;
    uint64_t first, second;

    world_init(&w, 1);
    assert_int_equal(set_availability(&w, version_of(&w), AVAILABILITY_ACTIVE), 0);
    (void)world_settle(&w);
    first = raft_id_of(&w);
    report_lost(&w, 1, first);
    second = raft_id_of(&w);
    assert_int_not_equal(second, 0);
    assert_int_not_equal(second, first);
    report_lost(&w, 2, first); /* it says so for ever */
    assert_int_equal(raft_id_of(&w), second);
    world_deinit(&w);
}

static void report_problems(struct world *w, uint64_t sequence, struct node_problems problems)
{
    struct node_description changed = { .problems = problems };
    struct report report = { .sequence = sequence, .description = &changed };

    assert_int_equal(control_reported(w->control, &w->nodes[0], &report, w->now), 0);
    (void)world_settle(w);
    world_agents(w);
}

TEST(test_a_node_with_a_full_disk_keeps_its_tasks_and_gets_no_more)
{
    struct world w;
    struct id web;

    world_init(&w, 1);
    web = world_create(&w, "web", 1, (struct task_spec){ 0 }, NULL);
    world_agents(&w);
    report_problems(&w, 1000, (struct node_problems){ .disk_full = true });
    world_change(&w, &web, 2, "web:1", NULL);
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 1);
    assert_string_equal(world_task(&w, &web, 2)->status.err,
                        "no suitable node (disk full on 1 node)");
    report_problems(&w, 2000, (struct node_problems){ 0 });
    world_agents(&w);
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 2);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_change_of_the_spec_outdates_a_version),
        cmocka_unit_test(test_an_old_node_object_needs_its_exact_version),
        cmocka_unit_test(test_a_daemon_that_is_stopped_for_a_moment_keeps_its_tasks),
        cmocka_unit_test(test_a_node_with_a_full_disk_keeps_its_tasks_and_gets_no_more),
        cmocka_unit_test(test_a_manager_that_lost_its_log_becomes_another_member_of_raft),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
