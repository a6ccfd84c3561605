/* Updates, canaries, drains and scaling of a service with members. */
#include <string.h>

#include "node/manager/scheduler/successor.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_policy.h"

#define IMAGE(name)  "'TaskTemplate':{'ContainerSpec':{'Image':'" name "'}}"
#define LABELS(more) "'Labels':{'shoal.self-replicating':'true'" more "}"
#define REPLICAS(n)  "'Mode':{'Replicated':{'Replicas':" #n "}}"
#define ONE_PER_NODE "'TaskTemplate':{'Placement':{'MaxReplicas':1}}"
#define ALL_AT_ONCE \
    "'UpdateConfig':{'Parallelism':0,'FailureAction':'continue','ProgressDeadline':60000000000}"
#define THREE_MEMBERS LABELS("") "," REPLICAS(3) "," ONE_PER_NODE "," ALL_AT_ONCE

static struct world w;
static struct id db;

static void start(size_t nodes, const char *json)
{
    world_init(&w, nodes);
    assert_int_equal(create_from(&w, json, &db), 0);
    change_run(&w, 10);
}

static size_t serving(void)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_SERVICE (&it, w.store, &db, t)
        count += task_is_live(t) && t->status.state == TASK_RUNNING;
    return count;
}

/* Returns the fewest members that serve in that time. */
static size_t fewest(unsigned seconds)
{
    size_t least = serving();

    for (unsigned i = 0; i < seconds; i++) {
        change_run(&w, 1);
        least = MIN(least, serving());
    }
    return least;
}

static size_t node_of(uint64_t slot)
{
    size_t i = 0;

    while (!id_equal(&w.nodes[i], &world_task(&w, &db, slot)->node_id))
        i++;
    return i;
}

/* Its successor has no node. */
static void lose_member(uint64_t slot)
{
    set_node(&w, node_of(slot), AVAILABILITY_PAUSE);
    world_report(&w, world_task(&w, &db, slot), TASK_FAILED, 1);
    change_run(&w, 10);
    assert_int_equal(serving(), 2);
}

TEST(test_an_update_takes_one_member_at_a_time_and_a_broken_one_only_the_first)
{
    start(3, THREE_MEMBERS);
    assert_int_equal(update_from(&w, &db, IMAGE("web:2")), 0);
    assert_int_equal(fewest(40), 2);
    assert_int_equal(change_running(&w, &db, "web:2"), 3);
    assert_int_equal(update_from(&w, &db, IMAGE("bad")), 0);
    assert_int_equal(fewest(90), 2);
    assert_int_equal(change_running(&w, &db, "web:2"), 2);
    assert_true(why_says(&w, &db, "no progress within the deadline: member "));
    assert_int_equal(store_service(w.store, &db)->update_status->state, UPDATE_PAUSED);
    world_deinit(&w);
}

TEST(test_an_update_waits_for_a_missing_member_unless_it_is_forced_once)
{
    start(3, THREE_MEMBERS);
    lose_member(2);
    assert_int_equal(update_from(&w, &db, IMAGE("web:2")), 0);
    assert_int_equal(fewest(20), 2);
    assert_true(why_says(&w, &db, ".2 does not serve, and one more stop could cost the majority"));
    assert_int_equal(update_from(&w, &db, LABELS(",'shoal.ignore-quorum':'once'")), 0);
    assert_int_equal(fewest(20), 1);
    assert_int_equal(change_running(&w, &db, "web:2"), 2);
    for (size_t i = 0; i < w.node_count; i++)
        set_node(&w, i, AVAILABILITY_ACTIVE);
    change_run(&w, 20);
    assert_null(str_map_get(&store_service(w.store, &db)->spec.labels, LABEL_IGNORE_QUORUM));
    assert_int_equal(update_from(&w, &db, LABELS(",'shoal.ignore-quorum':'once'")), 0);
    assert_null(str_map_get(&store_service(w.store, &db)->spec.labels, LABEL_IGNORE_QUORUM));
    world_deinit(&w);
}

TEST(test_members_without_a_majority_are_replaced_together)
{
    struct store_iter it;

    start(3, LABELS("") "," REPLICAS(3) "," IMAGE("slow"));
    assert_int_equal(update_from(&w, &db, "'TaskTemplate':{'ForceUpdate':1}"), 0);
    change_run(&w, 5);
    STORE_EACH_OF_SERVICE (&it, w.store, &db, t)
        assert_int_equal(task_is_live(t), t->spec_version == 2);
    world_deinit(&w);
}

TEST(test_a_drain_waits_for_a_missing_member_and_is_blocked_at_the_deadline)
{
    size_t drained;

    start(4, THREE_MEMBERS);
    drained = node_of(1);
    set_node(&w, 6 - node_of(1) - node_of(2) - node_of(3), AVAILABILITY_PAUSE);
    lose_member(2);
    set_node(&w, drained, AVAILABILITY_DRAIN);
    assert_int_equal(fewest(20), 2);
    assert_true(why_says(&w, &db, "which is drained: member "));
    assert_false(change_doctor_says(&w, "a task is still on"));
    assert_int_equal(fewest(60), 2);
    assert_true(change_doctor_says(&w, "a task is still on"));
    world_deinit(&w);
}

TEST(test_a_canary_is_one_of_the_members)
{
    for (int promotes = 0; promotes <= 1; promotes++) {
        start(3, LABELS(",'shoal.canary':'1'") "," REPLICAS(3) "," ONE_PER_NODE);
        assert_int_equal(update_from(&w, &db, IMAGE("web:2")), 0);
        assert_int_equal(fewest(20), 2);
        assert_int_equal(world_live(&w, &db), 3);
        assert_int_equal(change_running(&w, &db, "web:2"), 1);
        assert_int_equal(change_outcome_of(&w, &db, 0).state, OUTCOME_AWAITING_PROMOTION);
        assert_int_equal(update_from(&w, &db, IMAGE("web:3")), 0);
        assert_int_equal(fewest(20), 2);
        assert_int_equal(change_running(&w, &db, "web:3"), 1);
        assert_int_equal(change_running(&w, &db, "web:2"), 0);
        assert_int_equal(promotes ? world_apply(&w, admit_service_promote(
                                                        world_admit(&w), &db,
                                                        store_service(w.store, &db)->version.index))
                                  : change_roll_back(&w, &db, 0),
                         0);
        assert_int_equal(fewest(30), 2);
        assert_int_equal(serving(), 3);
        assert_int_equal(change_running(&w, &db, "web:3"), promotes ? 3 : 0);
        world_deinit(&w);
    }
}

TEST(test_scaling_down_removes_the_highest_slot_if_a_name_has_its_number)
{
    start(3, REPLICAS(4) ",'TaskTemplate':{'ContainerSpec':{'Hostname':'n-{{.Task.Slot}}'}}");
    world_report(&w, world_task(&w, &db, 2), TASK_FAILED, 1);
    assert_int_equal(update_from(&w, &db, REPLICAS(3)), 0);
    change_run(&w, 10);
    for (uint64_t slot = 1; slot <= 3; slot++)
        assert_int_equal(world_task(&w, &db, slot)->status.state, TASK_RUNNING);
    assert_int_equal(world_live(&w, &db), 3);
    world_deinit(&w);
}

TEST(test_scaling_down_removes_the_highest_member_even_if_it_is_the_canary)
{
    start(3, LABELS(",'shoal.canary':'1'") "," REPLICAS(
                 3) ",'TaskTemplate':{'ContainerSpec':{'Hostname':'n{{.Task.Slot}}'}}");
    assert_int_equal(update_from(&w, &db, IMAGE("web:2")), 0);
    change_run(&w, 20);
    assert_int_equal(update_from(&w, &db, REPLICAS(2)), 0);
    change_run(&w, 20);
    assert_int_equal(world_live(&w, &db), 2);
    assert_string_equal(world_task(&w, &db, 2)->spec.container->image, "web:2");
    world_deinit(&w);
}

TEST(test_members_get_a_machine_each_before_any_preference)
{
    struct str_map_item zone = { (char[]){ "zone" }, (char[]){ "a" } };

    world_init(&w, 4);
    assert_int_equal(
        world_apply(&w, admit_node_update(world_admit(&w), &w.nodes[2],
                                          store_node(w.store, &w.nodes[2])->version.index,
                                          &(struct node_spec){ .labels = { &zone, 1 } })),
        0);
    assert_int_equal(create_from(&w,
                                 LABELS("") "," REPLICAS(
                                     4) ",'TaskTemplate':{'Placement':{'Preferences':[{'Spread':{'"
                                        "SpreadDescriptor':'node.labels.zone'}}]}}",
                                 &db),
                     0);
    assert_int_equal(1 << node_of(1) | 1 << node_of(2) | 1 << node_of(3) | 1 << node_of(4), 0xf);
    world_deinit(&w);
}

TEST(test_doctor_names_members_that_share_a_machine)
{
    start(2, "'Name':'web'," LABELS("") "," REPLICAS(3));
    assert_true(change_doctor_says(&w, "share node"));
    assert_int_equal(update_from(&w, &db, REPLICAS(2)), 0);
    change_run(&w, 10);
    assert_false(change_doctor_says(&w, "share node"));
    assert_int_equal(update_from(&w, &db, REPLICAS(5)), 0);
    change_run(&w, 10);
    assert_true(change_doctor_says(&w, ", web.")); /* three names, of the fuller node */
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_an_update_takes_one_member_at_a_time_and_a_broken_one_only_the_first),
        cmocka_unit_test(test_an_update_waits_for_a_missing_member_unless_it_is_forced_once),
        cmocka_unit_test(test_members_without_a_majority_are_replaced_together),
        cmocka_unit_test(test_a_drain_waits_for_a_missing_member_and_is_blocked_at_the_deadline),
        cmocka_unit_test(test_a_canary_is_one_of_the_members),
        cmocka_unit_test(test_scaling_down_removes_the_highest_slot_if_a_name_has_its_number),
        cmocka_unit_test(test_scaling_down_removes_the_highest_member_even_if_it_is_the_canary),
        cmocka_unit_test(test_members_get_a_machine_each_before_any_preference),
        cmocka_unit_test(test_doctor_names_members_that_share_a_machine),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
