/* The only writer of a share is replaced only when it is known to have stopped writing. */
#include "node/manager/orchestrator/leases.h"

#include "base/err.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_policy.h"
#include "tests/unit/node/manager/support_volume.h"

#define MOUNT(members, more) \
    "'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Target':'/d'," members "}]}" more "}"
#define NFS_AT(device)                                                                            \
    "'Type':'volume','Source':'v','VolumeOptions':{'DriverConfig':{'Options':{'type':'nfs','o':'" \
    "addr=10.0.0.9','device':'" device "'}}}"
#define ON_WORKERS        ",'Placement':{'Constraints':['node.role==worker']}"
#define NFS               MOUNT(NFS_AT(":/a"), ON_WORKERS)
#define REPLICAS(count)   ",'Mode':{'Replicated':{'Replicas':" #count "}}"
#define LABEL(key, value) ",'Labels':{'" key "':'" value "'}"

enum { NODES = 6 };

static struct world w;
static struct id service;

/* The nodes that are up report what an agent would, including the leases. */
static void obey(void)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, w.store, &service, t) {
        const struct node *n = store_node(w.store, &t->node_id);
        struct reported r = { .task_id = t->id,
                              .status = { .state = MIN(t->desired_state, TASK_SHUTDOWN),
                                          .healthy = t->desired_state == TASK_RUNNING,
                                          .timestamp = w.now.wall,
                                          .lease = t->lease.number } };

        if (n != NULL && n->status.state == NODE_READY && !n->description.stopped &&
            (r.status.state > t->status.state || r.status.lease != t->status.lease))
            assert_int_equal(
                control_reported(w.control, &n->id, &(struct report){ .tasks = { &r, 1 } }, w.now),
                0);
    }
    (void)world_settle(&w);
}

static void wait_for(int seconds)
{
    while (seconds-- > 0) {
        world_advance(&w, SECOND);
        obey();
        obey();
    }
}

/* Returns the task of the first slot. */
static struct id run(size_t managers, const char *json)
{
    world_init(&w, NODES);
    for (size_t i = 1; i < managers; i++) {
        const struct node *n = store_node(w.store, &w.nodes[i]);
        struct node_spec spec = n->spec;

        spec.role = ROLE_MANAGER;
        assert_int_equal(
            world_apply(&w, admit_node_update(world_admit(&w), &n->id, n->version.index, &spec)),
            0);
    }
    assert_int_equal(create_from(&w, json, &service), 0);
    wait_for(10);
    return world_task(&w, &service, 1)->id;
}

static void hear(const struct id *node, enum control_hearing what)
{
    control_heard(w.control, node, what, w.now);
    (void)world_settle(&w);
}

static struct id lose_node_of(const struct id *task)
{
    const struct id node = store_task(w.store, task)->node_id;

    hear(&node, CONTROL_UNREACHABLE);
    return node;
}

static bool has_successor(const struct id *old)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, w.store, &service, t)
        if (t->slot == 1 && !id_equal(&t->id, old) && t->desired_state == TASK_RUNNING)
            return true;
    return false;
}

static bool slot_says(const char *text)
{
    struct service_why why = explain(&w, &service);
    const bool says = why.slots.count > 0 && strstr(why.slots.items[0].message, text) != NULL;

    fields_deinit(&service_why_type, &why);
    return says;
}

TEST(test_only_the_only_writer_of_a_share_waits)
{
    static const struct {
        const char *json;
        bool waits;
    } rows[] = {
        { NFS, true },
        { MOUNT(NFS_AT(":/a/{{.Task.Slot}}"), ON_WORKERS) REPLICAS(2), true },
        { MOUNT("'Type':'bind','Source':'/srv'", ON_WORKERS) LABEL(LABEL_MOUNTS, "/d=share"),
          true },
        { NFS REPLICAS(3), false },
        { NFS LABEL(LABEL_VOLUME_TWO_WRITERS, "true"), false },
        { MOUNT(NFS_AT(":/a") ",'ReadOnly':true", ON_WORKERS), false },
        { MOUNT(NFS_AT(":/a/{{.Task.ID}}"), ON_WORKERS), false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct id old = run(3, rows[i].json);

        print_message("  %s\n", rows[i].json);
        assert_int_equal(store_task(w.store, &old)->lease.guards_share, rows[i].waits);
        (void)lose_node_of(&old);
        wait_for(19);
        assert_int_equal(has_successor(&old), !rows[i].waits);
        assert_int_equal(slot_says("until its lease ends"), rows[i].waits);
        wait_for(2);
        assert_true(has_successor(&old));
        world_deinit(&w);
    }
}

TEST(test_with_one_manager_the_successor_waits_until_the_node_is_removed)
{
    const struct id old = run(1, NFS);
    struct id node;

    assert_false(store_task(w.store, &old)->lease.guards_share);
    node = lose_node_of(&old);
    wait_for(100);
    assert_false(has_successor(&old));
    assert_true(slot_says("fewer than three managers"));
    assert_true(slot_says("shoal node rm"));
    assert_int_equal(world_apply(&w, admit_node_remove(world_admit(&w), &node, ADMIT_CAREFUL)), 0);
    wait_for(1);
    assert_true(has_successor(&old));
    world_deinit(&w);
}

TEST(test_the_node_of_a_writer_is_removed_only_by_force_if_just_its_daemon_has_stopped)
{
    const struct id old = run(1, NFS), node = store_task(w.store, &old)->node_id;
    struct node_description d = store_node(w.store, &node)->description; /* borrows */

    d.stopped = true;
    describe_node(&w, &node, &d);
    hear(&node, CONTROL_UNREACHABLE);
    wait_for(100);
    assert_int_equal(world_apply(&w, admit_node_remove(world_admit(&w), &node, ADMIT_CAREFUL)),
                     ERR_IN_USE);
    assert_non_null(strstr(world_error.text, "may still write to its share"));
    assert_int_equal(world_apply(&w, admit_node_remove(world_admit(&w), &node, ADMIT_FORCE)), 0);
    world_deinit(&w);
}

TEST(test_a_task_whose_node_returns_in_time_goes_on)
{
    const struct id old = run(1, NFS), node = lose_node_of(&old);

    wait_for(100);
    hear(&node, CONTROL_ALIVE);
    wait_for(10);
    assert_false(has_successor(&old));
    assert_true(task_is_live(store_task(w.store, &old)));
    world_deinit(&w);
}

TEST(test_a_task_that_fits_on_no_other_node_has_no_lease)
{
    const struct id old =
        run(3, MOUNT(NFS_AT(":/a"), ",'Placement':{'Constraints':['node.hostname==h4']}"));

    assert_int_equal(store_task(w.store, &old)->status.state, TASK_RUNNING);
    assert_false(store_task(w.store, &old)->lease.guards_share);
    world_deinit(&w);
}

TEST(test_a_node_that_is_lost_at_the_same_time_may_be_a_witness)
{
    const struct id old = run(3, NFS);

    (void)lose_node_of(&old);
    wait_for(5);
    hear(&w.nodes[1], CONTROL_UNREACHABLE);
    wait_for(100);
    assert_true(slot_says("the other nodes that are down"));
    hear(&w.nodes[1], CONTROL_ALIVE);
    wait_for(19);
    assert_false(has_successor(&old));
    wait_for(2);
    assert_true(has_successor(&old));
    world_deinit(&w);
}

TEST(test_nodes_that_were_lost_earlier_are_no_witnesses)
{
    const struct id old = run(3, NFS);

    hear(&w.nodes[1], CONTROL_UNREACHABLE);
    hear(&w.nodes[2], CONTROL_UNREACHABLE);
    wait_for(21);
    (void)lose_node_of(&old);
    wait_for(21);
    assert_true(has_successor(&old));
    world_deinit(&w);
}

TEST(test_a_folder_may_be_a_share_until_a_node_has_reported_on_it)
{
    const struct id old = run(3, MOUNT("'Type':'bind','Source':'/srv'", ON_WORKERS));
    struct source_report local = { .name = (char[]){ "/srv" }, .state = SOURCE_EMPTY };
    struct node_description d;

    (void)lose_node_of(&old);
    wait_for(100);
    assert_false(has_successor(&old));
    d = store_node(w.store, &w.nodes[1])->description; /* borrows */
    d.observed.sources = (struct source_report_list){ &local, 1 };
    assert_int_equal(
        control_reported(w.control, &w.nodes[1], &(struct report){ .description = &d }, w.now), 0);
    wait_for(1);
    assert_true(has_successor(&old));
    world_deinit(&w);
}

TEST(test_a_slot_that_is_closed_and_opened_again_still_waits)
{
    const struct id old = run(1, NFS);

    (void)lose_node_of(&old);
    assert_int_equal(update_from(&w, &service, "'Mode':{'Replicated':{'Replicas':0}}"), 0);
    wait_for(10);
    assert_int_equal(update_from(&w, &service, "'Mode':{'Replicated':{'Replicas':1}}"), 0);
    wait_for(100);
    assert_false(has_successor(&old));
    assert_int_equal(update_from(&w, &service, "'Labels':{'" LABEL_VOLUME_TWO_WRITERS "':'true'}"),
                     0);
    wait_for(1);
    assert_true(has_successor(&old));
    world_deinit(&w);
}

TEST(test_a_service_that_is_created_again_waits_for_the_task_of_the_removed_one)
{
    static const struct {
        size_t managers;
        const char *next;
        int waits_s; /* 0: not at all; 100: until the node is removed */
    } rows[] = { { 3, NFS, 19 }, { 1, NFS, 100 }, { 1, MOUNT(NFS_AT(":/b"), ON_WORKERS), 0 } };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct id old = run(rows[i].managers, NFS), node = lose_node_of(&old);

        assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &service)), 0);
        assert_int_equal(create_from(&w, rows[i].next, &service), 0);
        wait_for(rows[i].waits_s);
        assert_false(has_successor(&old));
        assert_int_equal(slot_says("may still write to its share"), rows[i].waits_s > 0);
        if (rows[i].waits_s == 100)
            assert_int_equal(
                world_apply(&w, admit_node_remove(world_admit(&w), &node, ADMIT_CAREFUL)), 0);
        wait_for(3);
        assert_true(has_successor(&old));
        assert_int_equal(store_task(w.store, &old) != NULL, rows[i].waits_s == 0);
        world_deinit(&w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_only_writer_of_a_share_waits),
        cmocka_unit_test(test_with_one_manager_the_successor_waits_until_the_node_is_removed),
        cmocka_unit_test(
            test_the_node_of_a_writer_is_removed_only_by_force_if_just_its_daemon_has_stopped),
        cmocka_unit_test(test_a_task_whose_node_returns_in_time_goes_on),
        cmocka_unit_test(test_a_task_that_fits_on_no_other_node_has_no_lease),
        cmocka_unit_test(test_a_node_that_is_lost_at_the_same_time_may_be_a_witness),
        cmocka_unit_test(test_nodes_that_were_lost_earlier_are_no_witnesses),
        cmocka_unit_test(test_a_folder_may_be_a_share_until_a_node_has_reported_on_it),
        cmocka_unit_test(test_a_slot_that_is_closed_and_opened_again_still_waits),
        cmocka_unit_test(
            test_a_service_that_is_created_again_waits_for_the_task_of_the_removed_one),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
