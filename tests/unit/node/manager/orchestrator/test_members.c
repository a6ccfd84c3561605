/* The budget for planned stops, and the operations that ask it. sim_cluster mixes them at random. */
#include "node/manager/orchestrator/members.h"

#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_sketch.h"

#define THREE                                                                                     \
    "z1 h1 h2 h3 s1.replicas=3"                                                                   \
    " s1.mounts.0.type=volume .target=/d .source=v{{.Task.Slot}} "                                \
    "v1 v2.node_id=h2 v3.node_id=h3 "                                                             \
    "t1.running_since=-1h .updated_at=-1h" CLAIMS(                                                \
        t1, v1) "t2.slot=2 .node_id=h2 .running_since=-1h "                                       \
                ".updated_at=-1h" CLAIMS(                                                         \
                    t2, v2) "t3.slot=3 .node_id=h3 .running_since=-1h .updated_at=-1h" CLAIMS(t3, \
                                                                                              v3)
#define MISSING_FOR(state, way)   \
    "refused: member s1.2 " state \
    ", and one more stop could cost the majority; bring it back, or to accept that risk, " way
#define MISSING(state) MISSING_FOR(state, "run `shoal service update --ignore-quorum s1`")
#define NEVER_RAN      "t2.running_since=0 t2.status.state=pending t2.node_id= "
#define REBOOTS(h)                                                                                 \
#h ".availability=drain m1.id=z1 .run=x1 .action=reboot .state=running m1.steps.0.node_id=" #h \
       " .phase=draining "
#define MOVES(v) #v ".move.id=x2 .copy.id=x2 .node_id=h4 .phase=copying "

static void ask_for_t1(struct plan *p)
{
    static const char *const words[] = { "allowed", "soon: ", "waits: ", "refused: " };
    struct errmsg why = {};
    const enum stop_answer answer = members_allow_stop(p, object_task(sketch_get(p, "t1")), &why);

    say("%s%s", words[answer], why.text);
}

TEST(test_a_member_stops_only_while_all_others_serve)
{
    static const struct sketch_case cases[] = {
        { "all serve", "", "allowed" },
        { "a node is down", "h2.state=down", MISSING("is on h2, which is down") },
        { "one is not ready", "t2.healthy=", MISSING("does not serve") },
        { "one has crashed", "t2.status.state=failed", MISSING("does not serve") },
        { "its own task does not serve", "t1.healthy= h2.state=down", "allowed" },
        { "one has never run", NEVER_RAN "-v2", "allowed" },
        { "its volume shows that it has run", NEVER_RAN, MISSING("does not serve") },
        { "its record shows that it has run", NEVER_RAN "t2.follows_run -v2",
          MISSING("does not serve") },
        { "one is on its way",
          "t2.running_since=0 t2.status.state=starting t2.succession.cause=1 .since=-5s",
          "waits: member s1.2 is being replaced" },
        { "for too long",
          "t2.running_since=0 t2.status.state=starting t2.succession.cause=1 .since=-5m",
          MISSING("does not serve") },
        { "a drain", "t2.healthy= h1.availability=drain",
          MISSING_FOR("does not serve", "run `shoal node update --ignore-quorum h1`") },
        { "a reboot", "t2.healthy= " REBOOTS(h1),
          MISSING_FOR("does not serve", "stop this run, and repeat it with --force") },
        { "one has just started", "t2.running_since=-1s t2.updated_at=-1s",
          "soon: member s1.2 has only just started" },
        { "one shuts down", "h2.is_departing", "waits: member s1.2 is being stopped or replaced" },
        { "this pass stops one", "| v2.move.id=x2 .copy.id=x2 .phase=stopping",
          "waits: member s1.2 is being stopped or replaced" },
        { "one is about to reboot", REBOOTS(h2),
          "waits: member s1.2 is on a node that is being rebooted" },
        { "the primary moves last", "t1.primary " MOVES(v1) MOVES(v2),
          "soon: member s1.2 goes before the primary" },
        { "but does not wait for a pause", "t1.primary " MOVES(v1) MOVES(v2) ".phase=waiting",
          "allowed" },
        { "the service's label", "h2.state=down s1.spec.labels[shoal.ignore-quorum]=true",
          "allowed" },
        { "the node's label", "h2.state=down h1.spec.labels[shoal.ignore-quorum]=true", "allowed" },
        { "once is only for updates",
          "h2.state=down s1.update_status.state=updating s1.spec.labels[shoal.ignore-quorum]=once",
          MISSING("is on h2, which is down") },
        { "the node's label waives no other stop",
          "h2.is_departing h1.spec.labels[shoal.ignore-quorum]=true",
          "waits: member s1.2 is being stopped or replaced" },
        { "two members", "s1.replicas=2 -t3", "allowed" },
        { "one volume for all", "h2.state=down s1.mounts.0.source=v1", "allowed" },
        { "caches", "h2.state=down s1.mounts.0.volume_options.labels[shoal.volume.cache]=true",
          "allowed" },
        { "it replicates itself",
          "h2.state=down s1.mounts= s1.spec.labels[shoal.self-replicating]=true",
          MISSING("is on h2, which is down") },
        { "a primary check", "h2.state=down s1.mounts= s1.container.labels[shoal.primary.cmd]=true",
          MISSING("is on h2, which is down") },
    };

    check_answers(THREE, cases, ask_for_t1);
}

static void ask_who_stays(struct plan *p)
{
    say("%d%d", task_reboots_in_place(p, object_task(sketch_get(p, "t1"))),
        task_reboots_in_place(p, object_task(sketch_get(p, "t2"))));
}

TEST(test_one_member_of_a_node_is_rebooted_in_place)
{
    static const struct sketch_case cases[] = {
        { "a reboot", REBOOTS(h1), "10" },
        { "a drain", "h1.availability=drain", "00" },
        { "two on the node", REBOOTS(h1) "t2.node_id=h1 v2.node_id=h1", "10" },
        { "a single replica", REBOOTS(h1) "s1.replicas=1", "00" },
    };

    check_answers(THREE, cases, ask_who_stays);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_member_stops_only_while_all_others_serve),
        cmocka_unit_test(test_one_member_of_a_node_is_rebooted_in_place),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
