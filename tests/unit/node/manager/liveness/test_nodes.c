/* Nodes: the version that clients update the spec with, and the part of managers in Raft. */
#include <string.h>

#include "base/err.h"
#include "base/unconst.h"
#include "base/version.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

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

static int set_role(struct world *w, const struct id *id, enum node_role role)
{
    uint64_t version = store_node(w->store, id)->version.index;
    int rc = world_apply(
        w, admit_node_update(world_admit(w), id, version, &(struct node_spec){ .role = role }));

    (void)world_settle(w);
    return rc;
}

/* A node that is admitted, and of which nothing has been heard since. */
static int join(struct world *w, uint8_t number, enum node_role role, struct id *out)
{
    const uint8_t bits[ID_RANDOM_LEN] = { number };
    struct node n = { .id = id_from_random(bits), .spec.role = role };
    int rc = world_apply(w, admit_node_join(world_admit(w), &n));

    *out = n.id;
    (void)world_settle(w);
    return rc;
}

TEST(test_the_only_running_manager_is_not_demoted)
{
    struct world w;
    struct id other;

    world_init(&w, 1);
    assert_int_equal(join(&w, 1, ROLE_MANAGER, &other), 0);
    assert_int_equal(set_role(&w, &w.nodes[0], ROLE_WORKER), ERR_INVALID);
    assert_non_null(strstr(world_error.text, "no other manager is ready"));
    control_heard(w.control, &other, CONTROL_ALIVE, w.now);
    (void)world_settle(&w);
    assert_int_equal(set_role(&w, &w.nodes[0], ROLE_WORKER), 0);
    world_deinit(&w);
}

TEST(test_the_node_of_a_failed_join_is_removed)
{
    struct id worker, manager, slow;
    struct world w;

    world_init(&w, 1);
    world_advance(&w, 3600 * SECOND);
    assert_int_equal(join(&w, 1, ROLE_WORKER, &worker), 0);
    assert_int_equal(join(&w, 2, ROLE_MANAGER, &manager), 0);
    assert_int_equal(join(&w, 3, ROLE_WORKER, &slow), 0);
    world_advance(&w, 599 * SECOND);
    (void)world_settle(&w);
    assert_non_null(store_node(w.store, &worker));
    control_heard(w.control, &slow, CONTROL_ALIVE, w.now);
    world_advance(&w, SECOND);
    (void)world_settle(&w);
    assert_null(store_node(w.store, &worker));
    assert_null(store_node(w.store, &manager));
    assert_non_null(store_removal(w.store, &manager)); /* it may have its certificate */
    assert_non_null(store_node(w.store, &slow));
    world_deinit(&w);
}

TEST(test_no_more_managers_than_raft_takes)
{
    struct world w;
    struct id id;

    world_init(&w, 2);
    for (uint8_t i = 1; i < 32; i++)
        assert_int_equal(join(&w, i, ROLE_MANAGER, &id), 0);
    assert_int_equal(join(&w, 32, ROLE_MANAGER, &id), ERR_INVALID);
    assert_int_equal(set_role(&w, &w.nodes[1], ROLE_MANAGER), ERR_INVALID);
    assert_non_null(strstr(world_error.text, "at most 32 managers"));
    assert_int_equal(join(&w, 32, ROLE_WORKER, &id), 0);
    world_deinit(&w);
}

/* One letter for each node: a manager that is [r]eachable, [u]nreachable or still a [l]earner; a voter
 * that was demoted, and is [R]eachable or [U]nreachable. */
static const char *members;

static enum admit_voter voter(void *ctx, const struct id *node)
{
    const struct world *w = ctx;
    size_t i = 0;

    while (!id_equal(&w->nodes[i], node))
        i++;
    if (members[i] == 'l')
        return VOTER_NONE;
    return members[i] == 'r' || members[i] == 'R' ? VOTER_REACHABLE : VOTER_UNREACHABLE;
}

TEST(test_no_demotion_removal_or_leave_costs_the_reachable_majority)
{
    static const struct {
        const char *members; /* the second one goes */
        int result;
    } rows[] = {
        { "rru", ERR_INVALID },
        { "rRu", ERR_INVALID },
        { "rrul", ERR_INVALID },
        { "rruR", ERR_INVALID },
        { "rr", 0 },
        { "rrr", 0 },
        { "rur", 0 },
        { "rrU", 0 },
        { "rrl", 0 },
        { "rrur", 0 },
        { "uru", 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const struct node *n;
        struct admit *a;
        struct world w;
        int rc;

        members = rows[i].members;
        world_init(&w, strlen(members));
        for (size_t j = 1; j < w.node_count; j++)
            if (strchr("rul", members[j]) != NULL)
                assert_int_equal(set_role(&w, &w.nodes[j], ROLE_MANAGER), 0);
        n = store_node(w.store, &w.nodes[1]);
        a = world_admit(&w);
        a->voter = voter;
        a->voter_ctx = &w;
        assert_int_equal(admit_node_absence(a, &n->id, "leave the cluster"), rows[i].result);
        if (n->spec.role == ROLE_WORKER)
            rc = admit_node_remove(a, &n->id, ADMIT_FORCE);
        else
            rc = admit_node_update(a, &n->id, n->version.index,
                                   &(struct node_spec){ .role = ROLE_WORKER });
        assert_int_equal(world_apply(&w, rc), rows[i].result);
        if (rc < 0)
            assert_non_null(strstr(world_error.text, "`shoal node demote h3` first"));
        world_deinit(&w);
    }
}

static void hear(struct world *w, size_t first, size_t count, enum control_hearing what)
{
    for (size_t i = first; i < first + count; i++)
        control_heard(w->control, &w->nodes[i], what, w->now);
    (void)world_settle(w);
}

static size_t down_after(struct world *w, int64_t time)
{
    size_t count = 0;

    world_advance(w, time);
    (void)world_settle(w);
    for (size_t i = 0; i < w->node_count; i++)
        count += store_node(w->store, &w->nodes[i])->status.state == NODE_DOWN;
    return count;
}

TEST(test_the_loss_of_a_smaller_part_of_the_cluster_is_not_delayed)
{
    struct world w;

    world_init(&w, 30);
    hear(&w, 1, 15, CONTROL_UNREACHABLE);
    assert_int_equal(down_after(&w, 0), 15);
    world_deinit(&w);
}

TEST(test_when_most_nodes_are_missing_the_leader_waits_while_they_come_back)
{
    struct world w;

    world_init(&w, 30);
    hear(&w, 1, 20, CONTROL_UNREACHABLE);
    for (size_t i = 1; i <= 18; i += 6) {
        assert_int_equal(down_after(&w, 29 * SECOND), 0);
        hear(&w, i, 6, CONTROL_ALIVE);
    }
    assert_int_equal(down_after(&w, 29 * SECOND), 0);
    assert_int_equal(down_after(&w, 2 * SECOND), 2);
    world_deinit(&w);
}

TEST(test_a_new_leader_waits_while_the_nodes_that_it_misses_come_back)
{
    struct world w;

    world_init(&w, 30);
    control_start(w.control, w.store, w.now);
    hear(&w, 1, 19, CONTROL_ALIVE);
    assert_int_equal(down_after(&w, 9 * SECOND), 0);
    hear(&w, 20, 1, CONTROL_ALIVE);
    assert_int_equal(down_after(&w, 29 * SECOND), 0);
    assert_int_equal(down_after(&w, 2 * SECOND), 9);
    world_deinit(&w);
}

TEST(test_a_node_that_comes_and_goes_does_not_shield_lost_ones_for_ever)
{
    struct world w;

    world_init(&w, 30);
    hear(&w, 1, 20, CONTROL_UNREACHABLE);
    for (unsigned i = 0; i < 15; i++) {
        hear(&w, 29, 1, CONTROL_UNREACHABLE);
        hear(&w, 29, 1, CONTROL_ALIVE);
        assert_int_equal(down_after(&w, 20 * SECOND), i < 14 ? 0 : 20);
    }
    world_deinit(&w);
}

TEST(test_a_starved_leader_waits_for_a_daemon_that_restarts_but_not_for_a_lost_node)
{
    struct world w;

    world_init(&w, 3);
    report_stopped(&w, 1, true);
    control_starved(w.control, w.now);
    hear(&w, 1, 2, CONTROL_UNREACHABLE);
    for (unsigned i = 0; i < 20; i++) {
        control_starved(w.control, w.now);
        assert_int_equal(down_after(&w, 5 * SECOND), 1);
    }
    assert_int_equal(down_after(&w, 6 * SECOND), 2);
    world_deinit(&w);
}

TEST(test_a_node_that_comes_and_goes_does_not_prolong_the_wait_for_a_crowd_that_is_back)
{
    struct world w;

    world_init(&w, 30);
    hear(&w, 1, 20, CONTROL_UNREACHABLE);
    hear(&w, 1, 20, CONTROL_ALIVE);
    for (unsigned i = 0; i < 3; i++) {
        assert_int_equal(down_after(&w, 20 * SECOND), 0);
        hear(&w, 29, 1, CONTROL_UNREACHABLE);
        hear(&w, 29, 1, CONTROL_ALIVE);
    }
    hear(&w, 1, 1, CONTROL_UNREACHABLE);
    assert_int_equal(down_after(&w, 0), 1);
    world_deinit(&w);
}

static void report_version(struct world *w, const char *version)
{
    struct node_description d = store_node(w->store, &w->nodes[1])->description; /* borrows */

    d.engine.version = unconst(version);
    assert_int_equal(
        control_reported(w->control, &w->nodes[1], &(struct report){ .description = &d }, w->now),
        0);
    control_heard(w->control, &w->nodes[1], CONTROL_ALIVE, w->now);
    (void)world_settle(w);
}

TEST(test_a_node_that_is_too_old_counts_as_down_although_it_answers)
{
    struct world w;

    world_init(&w, 2);
    report_version(&w, "0.15.0");
    /* The stored version may be from before an offline upgrade, so a new leader waits. */
    assert_int_equal(store_node(w.store, &w.nodes[1])->status.state, NODE_READY);
    world_advance(&w, 60 * SECOND);
    report_version(&w, "0.15.0");
    assert_int_equal(store_node(w.store, &w.nodes[1])->status.state, NODE_DOWN);
    assert_non_null(strstr(store_node(w.store, &w.nodes[1])->status.message, "too old"));
    report_version(&w, shoal_version);
    assert_int_equal(store_node(w.store, &w.nodes[1])->status.state, NODE_READY);
    world_deinit(&w);
}

TEST(test_a_node_that_is_too_old_cannot_join)
{
    struct node n = { .id = { "0000000000000000000000009" },
                      .description.engine.version = (char[]){ "0.16.0" } };
    struct world w;

    world_init(&w, 1);
    assert_int_equal(world_apply(&w, admit_node_join(world_admit(&w), &n)), ERR_CONFLICT);
    assert_non_null(strstr(world_error.text, "this machine has Shoal 0.16.0"));
    assert_non_null(strstr(world_error.text, shoal_version));
    n.description.engine.version = unconst(shoal_version);
    assert_int_equal(world_apply(&w, admit_node_join(world_admit(&w), &n)), 0);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_change_of_the_spec_outdates_a_version),
        cmocka_unit_test(test_an_old_node_object_needs_its_exact_version),
        cmocka_unit_test(test_a_daemon_that_is_stopped_for_a_moment_keeps_its_tasks),
        cmocka_unit_test(test_the_loss_of_a_smaller_part_of_the_cluster_is_not_delayed),
        cmocka_unit_test(test_when_most_nodes_are_missing_the_leader_waits_while_they_come_back),
        cmocka_unit_test(test_a_new_leader_waits_while_the_nodes_that_it_misses_come_back),
        cmocka_unit_test(test_a_node_that_comes_and_goes_does_not_shield_lost_ones_for_ever),
        cmocka_unit_test(
            test_a_starved_leader_waits_for_a_daemon_that_restarts_but_not_for_a_lost_node),
        cmocka_unit_test(test_a_node_with_a_full_disk_keeps_its_tasks_and_gets_no_more),
        cmocka_unit_test(test_a_manager_that_lost_its_log_becomes_another_member_of_raft),
        cmocka_unit_test(test_the_only_running_manager_is_not_demoted),
        cmocka_unit_test(test_the_node_of_a_failed_join_is_removed),
        cmocka_unit_test(test_no_more_managers_than_raft_takes),
        cmocka_unit_test(test_no_demotion_removal_or_leave_costs_the_reachable_majority),
        cmocka_unit_test(
            test_a_node_that_comes_and_goes_does_not_prolong_the_wait_for_a_crowd_that_is_back),
        cmocka_unit_test(test_a_node_that_is_too_old_counts_as_down_although_it_answers),
        cmocka_unit_test(test_a_node_that_is_too_old_cannot_join),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
