/* A drain replaces the mirrors and standby copies of its node, and waits for the new ones. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/maintenance/request.h"
#include "node/manager/operations/operations.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_mirrors.h"

static void set_availability(size_t node, enum availability availability)
{
    struct node n = *store_node(t.l.w.store, &t.l.w.nodes[node]); /* borrows */

    n.spec.availability = availability;
    store_as(OBJECT_NODE, node_object(&n));
}

static void drain(size_t node)
{
    set_availability(node, AVAILABILITY_DRAIN);
}

static void assert_drain(size_t node, enum outcome_state state, const char *text)
{
    struct operation op = { 0 };
    char id[64];

    (void)snprintf(id, sizeof(id), "drain:%s", t.l.w.nodes[node].text);
    assert_int_equal(
        operations_get(t.l.w.store, t.l.w.now.wall, ACCESS_READ, id, &op, &world_error), 0);
    if (op.state != state || strstr(op.message, text) == NULL)
        fail_msg("%s: %s", enum_text(&outcome_state_names, (int)op.state), op.message);
    fields_deinit(&operation_type, &op);
}

static const struct volume_standby *standby(void)
{
    return claim_of(&t.l.w, "a")->standby;
}

static void begin_with_standby(void)
{
    begin_plain();
    for (size_t i = 0; i < ARRAY_LEN(names); i++)
        assert_int_equal(request(&t.l, REQUEST_STANDBY, names[i], t.mirror), 0);
    run(4);
    assert_int_not_equal(standby()->taken_at, 0);
}

/* Stores a reboot of all nodes that is draining `node`. Only `done` has had its turn; NODES: none. */
static void drain_for_reboot(size_t node, size_t done)
{
    struct node_step steps[NODES];
    const struct maintenance m = { .id = store_the_cluster(t.l.w.store)->id,
                                   .run = t.l.service,
                                   .action = MAINTENANCE_REBOOT,
                                   .state = MAINTENANCE_RUNNING,
                                   .steps = { steps, NODES } };

    for (size_t i = 0; i < NODES; i++)
        steps[i] = (struct node_step){ .node_id = t.l.w.nodes[i],
                                       .phase = i == node   ? NODE_STEP_DRAINING
                                                : i == done ? NODE_STEP_DONE
                                                            : NODE_STEP_WAITING };
    assert_int_equal(
        world_apply(&t.l.w, transaction_create(world_admit(&t.l.w)->out, OBJECT_MAINTENANCE,
                                               maintenance_object(&m))),
        0);
    drain(node);
}

TEST(test_a_drain_shows_the_pace_of_the_copy_that_it_waits_for)
{
    struct volume v;

    begin(2);
    t.is_cut[1] = true;
    drain(t.mirror);
    run(10);
    v = *claim_of(&t.l.w, "b");
    v.copying.action = COPY_MIRROR;
    v.copying.pace = (struct copy_pace){ .done = 30000000, .rate = 2000000 };
    v.copying.advanced_at = t.l.w.now.wall;
    store_as(OBJECT_VOLUME, volume_object(&v));
    assert_drain(t.mirror, OUTCOME_IN_PROGRESS, "mirror of volume b: 30 MB, 2.0 MB/s");
}

TEST(test_a_drain_replaces_a_mirror_and_waits_until_the_new_one_is_in_sync)
{
    begin(2);
    t.is_cut[1] = true;
    drain(t.mirror);
    run(10);
    assert_int_equal(mirror_node("a"), t.third);
    assert_int_equal(mirror_node("b"), t.third);
    assert_drain(t.mirror, OUTCOME_IN_PROGRESS, "waiting for the new mirror of volume b");
    t.errors[t.third] = "the disk fails";
    run(1);
    assert_drain(t.mirror, OUTCOME_FAILED, "the disk fails");
    t.errors[t.third] = NULL;
    t.is_cut[1] = false;
    run(3);
    assert_drain(t.mirror, OUTCOME_DONE, "");
}

/* As if the old holder had only begun to catch up: a partial copy is not kept. */
static void forget_former_mirrors(void)
{
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        struct volume v = *claim_of(&t.l.w, names[i]); /* borrows */
        struct volume_mirror m = *v.mirror;

        m.former = (struct mirror_copy){ 0 };
        v.mirror = &m;
        store_as(OBJECT_VOLUME, volume_object(&v));
    }
}

TEST(test_a_drained_holder_does_not_stay_as_the_mirror)
{
    begin(2);
    drain(t.holder);
    for (int i = 0; i < 10 && holder(&t.l) != t.mirror; i++)
        run(1);
    t.is_cut[0] = t.is_cut[1] = true;
    t.is_unmounted[0] = t.is_unmounted[1] = true;
    run(3);
    assert_int_equal(mirror_node("a"), t.holder); /* until the new holder has mounted the volume */
    t.is_unmounted[0] = t.is_unmounted[1] = false;
    assert_held_by(t.mirror);
    forget_former_mirrors();
    assert_drain(t.holder, OUTCOME_IN_PROGRESS, "waiting for the new mirror");
    t.is_cut[0] = t.is_cut[1] = false;
    run(5);
    assert_int_equal(mirror_node("a"), t.third);
    assert_drain(t.holder, OUTCOME_DONE, "");
}

static void assert_mirror_stays(const char *why)
{
    drain(t.mirror);
    run(5);
    assert_int_equal(mirror_node("a"), t.mirror);
    assert_true(mirror_of("a")->set.is_in_sync);
    assert_drain(t.mirror, OUTCOME_FAILED, "the mirror of volume ");
    assert_drain(t.mirror, OUTCOME_FAILED, why);
}

TEST(test_a_mirror_stays_until_another_node_suits)
{
    begin(2);
    set_availability(t.third, AVAILABILITY_PAUSE);
    assert_mirror_stays("takes no tasks");
    set_availability(t.third, AVAILABILITY_ACTIVE);
    run(5);
    assert_drain(t.mirror, OUTCOME_DONE, "");
}

TEST(test_a_mirror_in_sync_is_never_given_up_for_a_node_without_room)
{
    struct node_description d;

    begin(2);
    d = description_of(t.third);
    d.disk_room = MIB;
    describe_as(t.third, &d);
    assert_mirror_stays("has room");
    world_advance(&t.l.w, 24 * 3600 * SECOND);
    assert_mirror_stays("has room");
}

TEST(test_a_drain_does_not_make_writes_wait)
{
    begin(2);
    assert_int_equal(ask("b", (struct mirror_request){ .min_copies = 2 }), 0);
    assert_mirror_stays("--min-copies 2");
}

TEST(test_a_drain_replaces_a_standby_copy_and_keeps_the_old_one_meanwhile)
{
    begin_with_standby();
    drain(t.mirror);
    assert_int_equal(number_of(&t.l, &standby()->former.node_id), t.mirror);
    assert_drain(t.mirror, OUTCOME_IN_PROGRESS, "waiting for the new standby copy of volume");
    run(4);
    assert_int_equal(number_of(&t.l, &standby()->copy.node_id), t.third);
    assert_drain(t.mirror, OUTCOME_DONE, "");
}

TEST(test_a_standby_copy_without_another_node_is_named)
{
    begin_with_standby();
    set_availability(t.third, AVAILABILITY_PAUSE);
    drain(t.mirror);
    run(4);
    assert_drain(t.mirror, OUTCOME_FAILED, "no other node can take it");
}

TEST(test_a_reboot_leaves_a_mirror_in_place)
{
    begin(2);
    drain_for_reboot(t.mirror, NODES);
    run(10);
    assert_int_equal(mirror_node("a"), t.mirror);
    assert_drain(t.mirror, OUTCOME_DONE, "");
}

TEST(test_in_a_reboot_a_volume_goes_to_a_node_that_has_had_its_turn)
{
    for (size_t mirrored = 0; mirrored <= 2; mirrored += 2)
        for (size_t distance = 1; distance < NODES; distance++) {
            size_t done;

            begin_plain();
            if (mirrored > 0)
                mirror_volumes(mirrored);
            done = (t.holder + distance) % NODES;
            drain_for_reboot(t.holder, done);
            run(10);
            assert_held_by(done);
            world_deinit(&t.l.w);
        }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(
            test_a_drain_replaces_a_mirror_and_waits_until_the_new_one_is_in_sync, end),
        cmocka_unit_test_teardown(test_a_drain_shows_the_pace_of_the_copy_that_it_waits_for, end),
        cmocka_unit_test_teardown(test_a_drained_holder_does_not_stay_as_the_mirror, end),
        cmocka_unit_test_teardown(test_a_mirror_stays_until_another_node_suits, end),
        cmocka_unit_test_teardown(test_a_mirror_in_sync_is_never_given_up_for_a_node_without_room,
                                  end),
        cmocka_unit_test_teardown(test_a_drain_does_not_make_writes_wait, end),
        cmocka_unit_test_teardown(
            test_a_drain_replaces_a_standby_copy_and_keeps_the_old_one_meanwhile, end),
        cmocka_unit_test_teardown(test_a_standby_copy_without_another_node_is_named, end),
        cmocka_unit_test_teardown(test_a_reboot_leaves_a_mirror_in_place, end),
        cmocka_unit_test(test_in_a_reboot_a_volume_goes_to_a_node_that_has_had_its_turn),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
