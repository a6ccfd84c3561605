/* The manager of two machines does not continue alone after its start, and no task starts empty beside a stray copy. */
#include "node/manager/claims/two_machines.h"
#include "node/manager/plan/successor.h"
#include "node/manager/scheduler/reason.h"
#include "tests/unit/node/manager/support_sketch.h"

#define PAIR                                                                                 \
    "h1.spec.role=manager h2 v1.mirror.size=67108864 v1.set.holder.id=x1 .node_id=h1 .key=1" \
    " v1.set.mirror.id=x2 .node_id=h2 .key=2 "
#define SWAPPED "v1.node_id=h2 v1.set.holder.node_id=h2 v1.set.mirror.node_id=h1"

static void doubt(struct plan *p)
{
    two_machines_doubt_copies(p, &sketch_get(p, "h2")->id);
}

TEST(test_only_the_copy_of_the_one_worker_is_doubted)
{
    static const struct sketch_case cases[] = {
        { "it has the mirror", "", "v1.of_mirror.is_in_doubt" },
        { "it holds the volume", SWAPPED, "v1.of_holder.is_in_doubt" },
        { "three machines", "h3", "" },
        { "it is too old to take over", "h2.engine.version=0.14.0", "" },
        { "it can take over", "h2.engine.version=0.15.0", "v1.of_mirror.is_in_doubt" },
        { "two managers", "h2.spec.role=manager", "" },
        { "the node is the manager", "h2.spec.role=manager h1.spec.role=worker", "" },
        { "it has no copy yet", "v1.set.mirror.key=", "" },
        { "the mirror was on a removed node", "v1.set.mirror.node_id=h3", "" },
        { "a plain volume", "v1.mirror=", "" },
        { "a removed volume", "| -v1", "" },
    };

    check_effects(PAIR, cases, doubt);
}

static void fence(struct plan *p)
{
    two_machines_fence(p, &sketch_get(p, "h2")->id);
}

#define FENCED "h2.has_taken_over h1.availability=pause "

TEST(test_tasks_stop_once_the_worker_has_proved_its_takeover)
{
    static const struct sketch_case cases[] = {
        { "an idle manager", "", FENCED },
        { "its task", "s1 t1.node_id=h1", FENCED "t1.desired_state=shutdown .stop_grace=0s" },
        { "a task that has ended", "s1 t1.node_id=h1 t1.state=complete", FENCED },
        { "a task of the worker", "s1 t1.node_id=h2", FENCED },
        { "a drained manager", "h1.availability=drain", FENCED },
        { "a second pass", FENCED, "" },
        { "the proof is remembered", "h1.observed.replaced_by= h2.has_taken_over",
          "h1.availability=pause" },
        { "no proof", "h1.observed.replaced_by=", "" },
        { "the proof is of a removed node", "h1.observed.replaced_by=h3", "" },
        { "only the worker says so", "h1.observed.replaced_by= h2.observed.replaced_by=h2", "" },
        { "a user has added a node", "h3", "" },
    };

    check_effects("h1.spec.role=manager h2.state=down h1.observed.replaced_by=h2", cases, fence);
}

static void has_rival(struct plan *p)
{
    say_whether(two_machines_rival(p->store) != NULL);
}

TEST(test_addresses_are_left_only_to_a_worker_that_is_down_and_awaited)
{
    static const struct sketch_case cases[] = {
        { "both", "h2.state=down v1.of_mirror.is_in_doubt", "yes" },
        { "only down", "h2.state=down", "no" },
        { "it has taken over", "h2.state=down h2.has_taken_over v1.mirror=", "yes" },
        { "it is back", "v1.of_mirror.is_in_doubt", "no" },
    };

    check_answers(PAIR, cases, has_rival);
}

static void has_successor(struct plan *p)
{
    say_whether(successor_of(p->store, &sketch_get(p, "h1")->id) != NULL);
}

TEST(test_a_voter_hands_over_only_to_a_sound_active_manager)
{
    static const struct sketch_case cases[] = {
        { "there is one", "", "yes" },
        { "the leader is active", "h1.availability=active", "no" },
        { "both are drained", "h2.availability=drain", "no" },
        { "it is down", "h2.state=down", "no" },
        { "it is demoted", "h2.spec.role=worker", "no" },
        { "it lags", "h2.log_lags", "no" },
        { "its disk is full", "h2.disk_full", "no" },
        { "it has another version", "h2.engine.version=0.1.0", "no" },
        { "a node reaches it only by a relay", "h3.observed.relayed.0=h2", "no" },
        { "that node is down", "h3.observed.relayed.0=h2 h3.state=down", "yes" },
    };

    check_answers("h1.spec.role=manager .availability=drain h1.observed.direct.0=h2"
                  " h2.spec.role=manager h2.manager.raft_id=2",
                  cases, has_successor);
}

static void leaves_backups(struct plan *p)
{
    say_whether(successor_is_expected(p->store, &sketch_get(p, "h1")->id));
}

#define UPGRADE "m1.state=running .run=x1 .action=upgrade "

TEST(test_a_voter_leaves_backups_to_a_manager_that_will_lead)
{
    static const struct sketch_case cases[] = {
        { "it hands over", "", "yes" },
        { "the leader is active", "h1.availability=active", "no" },
        { "both are drained", "h2.availability=drain", "no" },
        { "the other cannot lead", "h2.log_lags", "no" },
        { "it hands over after an upgrade", UPGRADE "h2.engine.version=0.1.0", "yes" },
        { "an upgrade with an active leader", UPGRADE "h1.availability=active", "no" },
        { "an upgrade with both drained", UPGRADE "h2.availability=drain", "no" },
    };

    check_answers("h1.spec.role=manager .availability=drain h1.observed.direct.0=h2"
                  " h2.spec.role=manager h2.manager.raft_id=2",
                  cases, leaves_backups);
}

static void hold(struct plan *p)
{
    say_whether(schedule_hold_for_stray(p, object_task(sketch_get(p, "t1"))));
}

#define STRAY   " h2.list.0.name=v1.copied-12345678 "
#define PENDING " h2.pending.0.name=v1.copied-12345678 "

TEST(test_a_task_waits_for_a_stray_copy)
{
    static const struct sketch_case cases[] = {
        { "no copy", "", "no" },
        { "a copy", STRAY, "yes" },
        { "it is not a volume yet", PENDING, "yes" },
        { "a user has removed it", STRAY ".is_removed", "no" },
        { "a user has created the volume", STRAY LISTS(h1, v1), "no" },
        { "that may be the mount point of a pending copy", PENDING LISTS(h2, v1), "yes" },
        { "the cluster knows the volume", STRAY PENDING "v1", "no" },
        { "its adoption has failed", STRAY "v1.state=abandoned .node_id= v1.drop_at=1m", "yes" },
        { "a user has unbound the volume", STRAY "v1.state=abandoned .node_id=", "no" },
        { "a service uses the copy", STRAY "v2.name=v1.copied-12345678", "no" },
        { "a copy of another volume", "h2.list.0.name=v11.copied-12345678", "no" },
        { "the data of a removed volume", "h2.list.0.name=v1.removed-12345678", "no" },
        { "a cache", MOUNTS(s1, 0, v1) AS_CACHE STRAY, "no" },
        { "each replica has its own", STRAY "s1.replicas=2", "no" },
    };

    check_answers("h1 h2 s1" MOUNTS(s1, 0, v1) "t1", cases, hold);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_the_copy_of_the_one_worker_is_doubted),
        cmocka_unit_test(test_tasks_stop_once_the_worker_has_proved_its_takeover),
        cmocka_unit_test(test_addresses_are_left_only_to_a_worker_that_is_down_and_awaited),
        cmocka_unit_test(test_a_voter_hands_over_only_to_a_sound_active_manager),
        cmocka_unit_test(test_a_voter_leaves_backups_to_a_manager_that_will_lead),
        cmocka_unit_test(test_a_task_waits_for_a_stray_copy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
