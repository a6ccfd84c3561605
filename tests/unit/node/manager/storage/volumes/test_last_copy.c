/* What nodes may delete, the replacement of standby copies, and adoption. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/claims/needs.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/explain/health.h"
#include "node/manager/storage/volumes/findings.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_explain.h"
#include "tests/unit/node/manager/support_volume.h"

#define KEPT "a.copied-12345678"

static struct world w;
static struct id service, move;
static const struct id *holder, *second, *third;
static struct copy_report result; /* of all commands */

static const struct volume *claim(void)
{
    return claim_of(&w, "a");
}

static void obey(UNUSED void *ctx, const struct id *node, const struct copy_command *command)
{
    const struct node *n = store_node(w.store, node);
    struct copy_report r = result;

    r.command = *command;
    r.taken_at = w.now.wall;
    if (n != NULL && n->status.state == NODE_READY)
        assert_int_equal(
            control_reported(w.control, node, &(struct report){ .copies = { &r, 1 } }, w.now), 0);
}

static void work(void)
{
    for (int i = 0; i < 12; i++) {
        volume_each_command(claim(), obey, NULL);
        pass(&w, 1);
    }
}

static void list(const struct id *node, const char *name)
{
    list_volume(&w, node, &(struct node_volume){ .name = unconst(name), .made_at = 5, .size = 1 });
}

static void hear(const struct id *node, enum control_hearing what)
{
    control_heard(w.control, node, what, w.now);
    (void)world_settle(&w);
}

static void remove_node(const struct id *node)
{
    assert_int_equal(world_apply(&w, admit_node_remove(world_admit(&w), node, ADMIT_FORCE)), 0);
    work();
}

static void request(enum copy_request what, const struct id *node)
{
    assert_int_equal(world_apply(&w, admit_volume_copy(world_admit(&w), what, "a", node->text,
                                                       3600 * SECOND, &move)),
                     0);
    work();
}

static int adopt(const char *name, const char *source, const char *node)
{
    return world_apply(&w, admit_volume_adopt(world_admit(&w), name, source, node, &move));
}

/* The first node is the manager, and takes no tasks. */
static void begin(void)
{
    result = (struct copy_report){ .has_ended = true };
    world_init(&w, 4);
    set_node(&w, 0, AVAILABILITY_PAUSE);
    holder = &w.nodes[1];
    second = &w.nodes[2];
    third = &w.nodes[3];
    list(holder, "a");
    assert_int_equal(create_from(&w,
                                 "'Name':'db','TaskTemplate':{'ContainerSpec':{'Mounts':[{'Type':'"
                                 "volume','Source':'a','Target':'/a'}]}}",
                                 &service),
                     0);
    pass(&w, 3);
    assert_string_equal(claim()->node_id.text, holder->text);
}

static bool may_go(const struct id *node, const char *name, enum deletion_cause cause)
{
    struct volume_needs needs = { 0 };
    const char *refusal;

    assert_int_equal(volume_needs_of_node(w.store, node, &needs), 0);
    refusal =
        deletion_refusal(&(struct deletion){ .cause = cause, .volume = name, .needs = &needs });
    fields_deinit(&volume_needs_type, &needs);
    return refusal == NULL;
}

static bool doctor_finds(enum finding_kind kind)
{
    struct cluster_health health = { 0 };
    bool is_found;

    assert_int_equal(health_check_volumes(w.store, w.now.wall, &health), 0);
    is_found = finding_find(&health, kind, NULL) != NULL;
    fields_deinit(&cluster_health_type, &health);
    return is_found;
}

static void assert_standby_on(const struct id *node)
{
    assert_true(volume_standby_works(claim()));
    assert_string_equal(claim()->standby->copy.node_id.text, node->text);
    assert_false(doctor_finds(FINDING_STANDBY_LOST));
}

TEST(test_prune_takes_only_what_the_cluster_does_not_need)
{
    begin();
    list(third, "a");
    assert_false(may_go(holder, "a", DELETION_PRUNED));
    request(REQUEST_STANDBY, second);
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &service)), 0);
    work();
    assert_false(may_go(holder, "a", DELETION_PRUNED));
    assert_true(may_go(holder, "a", DELETION_NAMED));
    request(REQUEST_STANDBY, &(struct id){ "" });
    assert_true(may_go(holder, "a", DELETION_PRUNED));
    assert_false(may_go(third, "a", DELETION_PRUNED));
    assert_false(may_go(third, KEPT, DELETION_PRUNED));
    assert_true(may_go(third, "a.copied-by-hand", DELETION_PRUNED));
    assert_non_null(
        deletion_refusal(&(struct deletion){ .cause = DELETION_PRUNED, .volume = "b" }));
    world_deinit(&w);
}

TEST(test_moved_data_expires_only_while_a_holder_continues_it)
{
    char moved[32];

    begin();
    request(REQUEST_MOVE, second);
    (void)snprintf(moved, sizeof(moved), "a.moved-%.8s", claim()->ancestors.items[0]);
    list(holder, moved);
    request(REQUEST_MOVE, third);
    assert_false(may_go(holder, moved, DELETION_EXPIRED));
    list(third, "a");
    assert_true(may_go(holder, moved, DELETION_EXPIRED));
    assert_false(doctor_finds(FINDING_KEPT_COPY));
    hear(third, CONTROL_LEFT);
    assert_false(may_go(holder, moved, DELETION_EXPIRED));
    hear(third, CONTROL_ALIVE);
    assert_false(may_go(holder, moved, DELETION_EXPIRED));
    list(third, "a");
    assert_true(may_go(holder, moved, DELETION_EXPIRED));
    list_volume(&w, third, NULL);
    list(third, "a"); /* other data */
    assert_false(may_go(holder, moved, DELETION_EXPIRED));
    assert_true(doctor_finds(FINDING_KEPT_COPY));
    world_deinit(&w);
}

TEST(test_a_failover_from_a_removed_node_gets_a_new_standby_node_or_a_finding)
{
    begin();
    request(REQUEST_STANDBY, second);
    remove_node(holder);
    request(REQUEST_FAILOVER, second);
    assert_standby_on(third);
    remove_node(third);
    assert_false(volume_standby_works(claim()));
    assert_true(doctor_finds(FINDING_STANDBY_LOST));
    set_node(&w, 0, AVAILABILITY_ACTIVE);
    work();
    assert_standby_on(&w.nodes[0]);
    world_deinit(&w);
}

TEST(test_a_standby_node_that_stays_down_is_replaced_only_if_the_holder_has_its_data)
{
    for (int has_data = 0; has_data < 2; has_data++) {
        begin();
        request(REQUEST_STANDBY, second);
        hear(second, CONTROL_LEFT);
        if (!has_data)
            list_volume(&w, holder, NULL);
        list(holder, "a");
        pass(&w, 1700);
        assert_string_equal(claim()->standby->copy.node_id.text, second->text);
        pass(&w, 100);
        work();
        assert_string_equal(claim()->standby->copy.node_id.text, (has_data ? third : second)->text);
        world_deinit(&w);
    }
}

TEST(test_no_failover_is_advised_to_a_copy_that_its_node_lacks)
{
    char ways[RECOVERY_TEXT_MAX];

    begin();
    request(REQUEST_STANDBY, second);
    hear(holder, CONTROL_LEFT);
    work();
    volume_recovery_text(w.store, claim(), 0, ways);
    assert_non_null(strstr(ways, "failover"));
    result.lacks_copy = true;
    work();
    volume_recovery_text(w.store, claim(), 0, ways);
    assert_string_equal(ways, "");
    result.lacks_copy = false;
    hear(holder, CONTROL_ALIVE);
    work();
    assert_standby_on(second);
    world_deinit(&w);
}

TEST(test_an_adoption_waits_for_its_node_and_keeps_the_former_data)
{
    begin();
    request(REQUEST_STANDBY, second);
    assert_int_equal(adopt("a", KEPT, ""), ERR_CONFLICT);
    assert_int_equal(adopt("b", "a", ""), ERR_CONFLICT);
    list(second, KEPT);
    list(third, KEPT);
    assert_int_equal(adopt("a", KEPT, ""), ERR_CONFLICT);
    assert_int_equal(adopt("../a", KEPT, third->text), ERR_INVALID);
    assert_int_equal(adopt("a", KEPT, third->text), 0);
    (void)world_settle(&w);
    assert_int_equal(claim()->move->copy.phase, PHASE_STOPPING);
    pass(&w, 5);
    hear(third, CONTROL_LEFT);
    hear(holder, CONTROL_LEFT);
    pass(&w, 1000);
    assert_int_equal(claim()->move->copy.phase, PHASE_INSTALLING);
    assert_int_equal(world_apply(&w, admit_volume_unbind(world_admit(&w), "a")), ERR_CONFLICT);
    hear(third, CONTROL_ALIVE);
    work();
    assert_string_equal(claim()->node_id.text, third->text);
    assert_int_equal(claim()->leftovers.items[0].action, COPY_DIVERGE);
    assert_non_null(strstr(claim()->standby->copy.error, "keeps the data from before"));
    world_deinit(&w);
}

TEST(test_a_failed_adoption_leaves_no_claim)
{
    begin();
    list(second, KEPT);
    assert_int_equal(adopt("b", KEPT, ""), 0);
    pass(&w, 2);
    result.error = unconst("it is in use");
    volume_each_command(claim_of(&w, "b"), obey, NULL);
    pass(&w, 2);
    assert_non_null(strstr(claim_of(&w, "b")->last_move.error, "it is in use"));
    pass(&w, 20);
    assert_null(claim_of(&w, "b"));
    world_deinit(&w);
}

TEST(test_a_task_from_a_backup_counts_once_its_node_has_reported)
{
    struct service_counts count;
    struct node restored;

    begin();
    control_stop(w.control);
    control_start(w.control, w.store, w.now);
    restored = *store_node(w.store, holder); /* borrows */
    restored.status.message = unconst("it has not reported");
    assert_int_equal(world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_NODE,
                                                        node_object(&restored))),
                     0);
    (void)world_settle(&w);
    health_count_tasks(w.store, store_service(w.store, &service), &count);
    assert_int_equal(count.running, 0);
    assert_why(&w, &service, WHY_WAITS_FOR_NODE, "node_unconfirmed");
    hear(holder, CONTROL_ALIVE);
    health_count_tasks(w.store, store_service(w.store, &service), &count);
    assert_int_equal(count.running, 1);
    assert_converged(&w, &service);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_prune_takes_only_what_the_cluster_does_not_need),
        cmocka_unit_test(test_moved_data_expires_only_while_a_holder_continues_it),
        cmocka_unit_test(test_a_failover_from_a_removed_node_gets_a_new_standby_node_or_a_finding),
        cmocka_unit_test(
            test_a_standby_node_that_stays_down_is_replaced_only_if_the_holder_has_its_data),
        cmocka_unit_test(test_no_failover_is_advised_to_a_copy_that_its_node_lacks),
        cmocka_unit_test(test_an_adoption_waits_for_its_node_and_keeps_the_former_data),
        cmocka_unit_test(test_a_failed_adoption_leaves_no_claim),
        cmocka_unit_test(test_a_task_from_a_backup_counts_once_its_node_has_reported),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
