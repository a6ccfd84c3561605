/* The single rules behind "survives": the quorum, the state of a stack, its entrances, and its volumes. */
#include "node/manager/plan/reach.h"
#include "node/manager/storage/survival/survival.h"
#include "node/shared/https/proxy.h"
#include "tests/unit/node/manager/support_sketch.h"

#define MANAGER(h, a, b)  " " #h ".spec.role=manager " #h ".direct.0=" #a " .1=" #b " "
#define CLUSTER           "z1" MANAGER(h1, h2, h3) MANAGER(h2, h1, h3) MANAGER(h3, h1, h2)
#define OF_STACK(s, name) " " #s ".spec.labels[com.docker.stack.namespace]=" name " "
#define SERVED            CLUSTER OF_STACK(s1, "a") "t1 t2.node_id=h2 .slot=2 "

static void tell_quorum(struct plan *p)
{
    static const char *const words[] = {
        [QUORUM_HOLDS] = "holds", [QUORUM_UNLINKED] = "unlinked", [QUORUM_TOO_FEW] = "too few"
    };
    const struct node *lost = object_node(sketch_get(p, "h1"));
    struct errmsg doubt;

    reach_describe_doubt(p->store, lost, &doubt);
    say("%s, %s: %.20s", words[reach_without(p->store, lost, REACH_AT_BEST).quorum],
        words[reach_without(p->store, lost, REACH_AT_WORST).quorum], doubt.text);
}

TEST(test_the_quorum_at_best_and_at_worst)
{
#define NO_DOUBT ": some nodes do not re"
#define UNSTEADY "holds, too few: the manager h3 may b"
    static const struct sketch_case cases[] = {
        { "all is well", "", "holds, holds" NO_DOUBT },
        { "another is down", "h3.state=down h3.direct=", "too few, too few" NO_DOUBT },
        { "two of four", MANAGER(h4, h2, h3) "h4.state=down", "too few, too few" NO_DOUBT },
        { "a worker has no vote", "h3.spec.role=worker", "too few, too few" NO_DOUBT },
        { "a demoted manager still has", "h3.spec.role=worker h3.manager", UNSTEADY },
        { "not ready", "h3.state=unknown", UNSTEADY },
        { "stopped", "h3.stopped", UNSTEADY },
        { "its log lags", "h3.log_lags", UNSTEADY },
        { "one word is enough", "h2.direct=", "holds, holds" NO_DOUBT },
        { "from either", "h3.direct=", "holds, holds" NO_DOUBT },
        { "none is not", "h2.direct= h3.direct=", "holds, unlinked: node h2 has not repo" },
        { "they disagree", "h2.direct= h2.relayed.0=h3", "holds, unlinked: node h2 has not repo" },
        { "one denies it", "h2.direct= h3.direct= h3.relayed.0=h2", "unlinked, unlinked" NO_DOUBT },
        { "a silent worker", "h4", "holds, holds: node h4 has not repo" },
        { "that is down", "h4.state=down", "holds, holds" NO_DOUBT },
        { "the lost node's links do not count", "h1.direct= h2.direct.0=h3 h3.direct.0=h2",
          "holds, holds" NO_DOUBT },
    };

    check_answers(CLUSTER, cases, tell_quorum);
}

static void tell(struct plan *p, enum survival_scope scope,
                 void (*describe)(const struct stack_survival *))
{
    struct survival all = { 0 };

    p->err = survival_rehearse(p->store, p->now.wall, scope, &all);
    for (size_t i = 0; i < all.stacks.count; i++)
        describe(&all.stacks.items[i]);
    fields_deinit(&survival_type, &all);
}

static void describe_state(const struct stack_survival *stack)
{
    say("%s%s%s", stack->is_service ? "service " : "", stack->name, stack->is_asked ? "!" : "");
    for (size_t i = 0; i < stack->backups.count; i++) {
        const struct stack_backup *b = &stack->backups.items[i];

        say(" %s%s%s%s", b->volume, b->backed_up_at == 0 ? "" : " saved",
            b->tried_at == 0 ? "" : " tried", b->has_trial_failed ? " in vain" : "");
    }
    for (size_t i = 0; i < stack->unknown.count; i++)
        say(" (%.*s)", (int)strcspn(stack->unknown.items[i], ";"), stack->unknown.items[i]);
    say(";");
}

static void tell_states(struct plan *p)
{
    tell(p, SURVIVAL_WITHOUT_LOSSES, describe_state);
}

#define USES(i, v) MOUNTS(s1, i, v) " " #v ".services.0=s1 "
#define MIRRORED                                                                     \
    " v1.mirror.size=67108864 .is_mounted v1.set.size=67108864 .epoch=1 .is_in_sync" \
    " v1.set.holder.id=x1 .node_id=h1 .key=1 v1.set.mirror.id=x2 .node_id=h2 .key=2 "

TEST(test_what_is_known_of_a_stack_before_any_loss)
{
#define IDLE   "a (service s1 is not running);"
#define FAILED " t2.state=failed "
    static const struct sketch_case cases[] = {
        { "it runs", "", "a;" },
        { "stacks by name, then services",
          "s2.replicas=0 s3=s2 s4=s2 s3.spec.name=s3 s4.spec.name=a" OF_STACK(s2, "0")
              OF_STACK(s3, "a"),
          "0;a;service a;" },
        { "one service asks",
          "s1.spec.labels[" LABEL_SURVIVE "]=true s2.replicas=0" OF_STACK(s2, "a"), "a!;" },
        { "a service that goes", "s1.pending_delete", "" },
        { "or only checks another", "s1.checks=x1", "" },
        { "no task", "-t1 -t2", IDLE },
        { "none is wanted", "-t1 -t2 s1.replicas=0", "a;" },
        { "a global service wants one", "-t1 -t2 s1.replicated= s1.global", IDLE },
        { "a job needs none", "-t1 -t2 s1.replicated= s1.replicated_job", "a;" },
        { "not ready", "-t2 t1.state=starting", IDLE },
        { "told to stop", "-t2 t1.desired_state=shutdown", IDLE },
        { "its node is down", "-t2 h1.state=down", IDLE },
        { "its node is removed", "-t2 -h1", IDLE },
        { "it has just started", "-t2 t1.running_since=+0s .updated_at=+0s", "a;" },
        { "after a failure", FAILED "t1.running_since=-4s .updated_at=-4s", IDLE },
        { "and has kept running", FAILED "t1.running_since=-5s .updated_at=+0s", "a;" },
        { "the newest has done its work",
          "t1.state=complete t1.created_at=-1s" FAILED "t2.created_at=-2s", "a;" },
        { "an older one has", "t1.state=complete t1.created_at=-2s" FAILED "t2.created_at=-1s",
          IDLE },
        { "only the old version runs", "t1.image=old t1.spec_version=0 t2.state=starting",
          "a (the newest version of service s1 is not running);" },
        { "the new one is told to stop", "t1.image=old t1.spec_version=0 t2.desired_state=shutdown",
          "a (the newest version of service s1 is not running);" },
        { "a job may finish in its old version",
          "-t2 t1.image=old t1.spec_version=0 s1.replicated= s1.replicated_job", "a;" },
        { "an earlier task has failed", "t1.state=failed t2.running_since=+0s .updated_at=+0s",
          IDLE },
        { "the last run has failed", "s1.schedule.runs.0.state=failed",
          "a (the last run of scheduled job s1 failed);" },
        { "a server has no work to finish",
          "-t2 t1.state=complete s1.spec.endpoint.ports.0.target_port=1", IDLE },
        { "no run yet", "s1.schedule", "a;" },
        { "the trial of a backup", "a1.name=a a1.revisions.0.number=1 .is_trial", "" },
        { "both run", "t1.image=old t1.spec_version=0", "a;" },

        { "volumes by name", USES(0, v1) USES(1, v2) "v1.name=v3 s1.mounts.0.source=v3",
          "a v2 v3;" },
        { "each once",
          USES(0, v1) "v1.services.1=s2 s2.replicas=0" OF_STACK(s2, "a") MOUNTS(s2, 0, v1),
          "a v1;" },
        { "with its backup", USES(0, v1) "v1.good_at=-1h v1.trial.ended_at=-1m .error=a",
          "a v1 saved tried in vain;" },
        { "no cache", MOUNTS(s1, 0, v1) AS_CACHE "v1.services.0=s1", "a;" },
        { "unless it is mirrored", MOUNTS(s1, 0, v1) AS_CACHE "v1.services.0=s1" MIRRORED,
          "a v1;" },
        { "one that only a task has", "v1.services.0=s1" CLAIMS(t1, v1), "a v1;" },
        { "as a cache", "v1.services.0=s1" CLAIMS(t1, v1) ".is_cache", "a;" },
        { "or a former task", "v1.services.0=s1" CLAIMS(t1, v1) "t1.desired_state=shutdown", "a;" },
        { "of a service that is gone", "v1.services.0=s7", "a;" },
        { "writes need both copies", USES(0, v1) MIRRORED "v1.needs_both", "a v1;" },
        { "or go on alone", USES(0, v1) MIRRORED "v1.is_in_sync=", "a v1;" },
        { "they wait, which is said once",
          USES(0, v1) MIRRORED "v1.needs_both .is_in_sync= v1.services.1=s2 s2.replicas=0" OF_STACK(
              s2, "a") MOUNTS(s2, 0, v1),
          "a v1 (writes to volume v1 are blocked until the volume has a mirror that is in sync);" },
#define CRAMPED USES(0, v1) MIRRORED "v1.used_percent=60 h2.disk_room=1 "
#define ASKS    " s1.spec.labels[" LABEL_SURVIVE "]=true "
        { "it cannot grow", CRAMPED ASKS,
          "a! v1 (volume v1 is 60 % full and cannot grow, because node h2 has too little free disk "
          "space);" },
        { "it has a fixed size", CRAMPED ASKS "s1.mounts.0.labels[" LABEL_VOLUME_MIRROR "]=64M",
          "a! v1;" },
        { "nearly full", USES(0, v1) MIRRORED "v1.used_percent=94", "a v1;" },
        { "full", USES(0, v1) MIRRORED "v1.used_percent=95", "a v1 (volume v1 is full);" },
    };

    check_answers(SERVED, cases, tell_states);
}

static void describe_entrances(const struct stack_survival *stack)
{
    for (size_t i = 0; i < stack->entrances.count; i++)
        say("%s: %.9s; ", stack->entrances.items[i].name, stack->entrances.items[i].way);
    if (!str_is_empty(stack->caveat))
        say("%.27s",
            strcmp(stack->caveat, stack->unknown.items[0]) == 0 ? stack->caveat : "another caveat");
}

static void tell_entrances(struct plan *p)
{
    tell(p, SURVIVAL_WITHOUT_LOSSES, describe_entrances);
}

TEST(test_each_entrance_has_its_way_and_the_first_obstacle_is_the_caveat)
{
#define PORT(s, i, n)  " " #s ".endpoint.ports." #i ".target_port=1 .published_port=" #n " "
#define ON(n, address) " s1.container.labels[shoal.publish." #n ".tcp]=" address " "
#define OWN(way)       " z1.spec.labels[" LABEL_WAY_IN "]=" way " "
#define IN_HOST_MODE   " .publish_mode=host "
#define GLOBAL         " s1.replicated= s1.global "
#define NO_ADDRESS     "the cluster has no floating"
#define HOST_MODE      "service s1 publishes a port"
#define ONLY_ON        "service s1 binds a port onl"
#define PROXY                                                                    \
    " s1.spec.labels[" LABEL_HTTPS_HOSTS "]=a.example s2.spec.name=" HTTPS_PROXY \
    " .labels[" LABEL_HTTPS_ACME                                                 \
    "]=a s2.replicated= s2.global t3.service_id=s2 t4.service_id=s2 .node_id=h2 "
#define ON_HOST   " s1.spec.task.networks.0.target=host "
#define FOR_TOOLS ": any node,; "
    static const struct sketch_case cases[] = {
        { "none", "", "" },
        { "no address", PORT(s1, 0, 80), "80/tcp: not known; " NO_ADDRESS },
        { "the owner's word", PORT(s1, 0, 80) OWN("dns"), "80/tcp: your own ; " },
        { "any address", PORT(s1, 0, 80) ON(80, "0.0.0.0"), "80/tcp: not known; " NO_ADDRESS },
        { "any of IPv6", PORT(s1, 0, 80) ON(80, "::"), "80/tcp: not known; " NO_ADDRESS },
        { "one address", PORT(s1, 0, 80) ON(80, "10.0.0.1"),
          "10.0.0.1:80/tcp: not known; " ONLY_ON },
        { "host mode, and a second obstacle", PORT(s1, 0, 80) IN_HOST_MODE PORT(s1, 1, 81),
          "80/tcp: not known; 81/tcp: not known; " HOST_MODE },
        { "one node has no task", PORT(s1, 0, 80) IN_HOST_MODE GLOBAL,
          "80/tcp: not known; " HOST_MODE },
        { "which is drained", PORT(s1, 0, 80) IN_HOST_MODE GLOBAL "h3.spec.availability=drain",
          "80/tcp: not known; " NO_ADDRESS },
        { "on every node", PORT(s1, 0, 80) IN_HOST_MODE GLOBAL "t5.node_id=h3",
          "80/tcp: not known; " NO_ADDRESS },
        { "which is down", PORT(s1, 0, 80) IN_HOST_MODE GLOBAL "h3.state=down t5.node_id=h7",
          "80/tcp: not known; " NO_ADDRESS },
        { "its task is not ready",
          PORT(s1, 0, 80) IN_HOST_MODE GLOBAL
          "t5.node_id=h3 .state=starting t6.node_id=h3 .desired_state=shutdown t7.node_id=h7",
          "80/tcp: not known; " HOST_MODE },
        { "on every node by chance", PORT(s1, 0, 80) IN_HOST_MODE "t5.node_id=h3",
          "80/tcp: not known; " HOST_MODE },
        { "on every node with another port", PORT(s1, 0, 0) IN_HOST_MODE GLOBAL "t5.node_id=h3",
          "1/tcp: not known; " HOST_MODE },
        { "no cluster yet", PORT(s1, 0, 80) "-z1", "" },
        { "an interface", PORT(s1, 0, 80) ON(80, "eth1") OWN("dns"), "eth1:80/tcp: your own ; " },
        { "a lone service",
          "s1.spec.labels=" PORT(s1, 0, 80) ON(80, "lo") PORT(s1, 1, 81) OWN("dns"),
          "lo:80/tcp" FOR_TOOLS "81/tcp: your own ; " },
        { "without constraints", PORT(s1, 0, 80) IN_HOST_MODE GLOBAL "t5.node_id=h3 s1.placement",
          "80/tcp: not known; " NO_ADDRESS },
        { "on some", PORT(s1, 0, 80) IN_HOST_MODE GLOBAL "s1.constraints.0=node.role==manager",
          "80/tcp: not known; " HOST_MODE },
        { "on ports that differ", PORT(s1, 0, 0) IN_HOST_MODE GLOBAL,
          "1/tcp: not known; " HOST_MODE },
        { "loopback alone", PORT(s1, 0, 80) ON(80, "127.0.0.1"),
          "127.0.0.1:80/tcp: not known; " ONLY_ON },
        { "beside a public port", PORT(s1, 0, 80) ON(80, "::1") PORT(s1, 1, 81) OWN("dns"),
          "::1:80/tcp" FOR_TOOLS "81/tcp: your own ; " },
        { "of the stack", PORT(s1, 0, 80) ON(80, "lo") OF_STACK(s2, "a") PORT(s2, 0, 81) OWN("dns"),
          "lo:80/tcp" FOR_TOOLS "81/tcp: your own ; " },
        { "of another stack",
          PORT(s1, 0, 80) ON(80, "lo") OF_STACK(s2, "b") PORT(s2, 0, 81) OWN("dns"),
          "lo:80/tcp: your own ; 81/tcp: your own ; " },
        { "beside a host name, which needs the proxy",
          PORT(s1, 0, 80) ON(80, "lo") "s1.spec.labels[" LABEL_HTTPS_HOSTS "]=a.example" OWN("dns"),
          "lo:80/tcp" FOR_TOOLS "a.example: not known; " },
        { "the host's network", ON_HOST,
          "the host's network: not known; service s1 uses the network" },
        { "on every node", ON_HOST GLOBAL "t5.node_id=h3",
          "the host's network: not known; " NO_ADDRESS },
        { "of a job", ON_HOST "s1.replicated= s1.replicated_job", "" },
        { "the proxy", PROXY "t5.service_id=s2 .node_id=h3", "a.example: not known; " NO_ADDRESS },
        { "on some nodes", PROXY "s2.constraints.0=node.role==manager",
          "a.example: not known; service s1 is behind an HTT" },
        { "on one", PROXY "t4.state=starting", "a.example: not known; " },
        { "the other is told to stop", PROXY "t4.desired_state=shutdown",
          "a.example: not known; " },
        { "which is all", PROXY "-t4 -t2 -h2 -h3", "a.example: not known; " NO_ADDRESS },
    };

    check_answers(SERVED, cases, tell_entrances);
}

static void describe_losses(const struct stack_survival *stack)
{
    for (size_t i = 0; i < stack->losses.count; i++) {
        const struct stack_loss *loss = &stack->losses.items[i];

        say("%s %s: %.50s; ", loss->node,
            loss->is_uncertain ? "not known" : enum_text(&loss_cost_names, (int)loss->cost),
            loss->reason);
    }
}

static void tell_losses(struct plan *p)
{
    tell(p, SURVIVAL_OF_ALL, describe_losses);
}

TEST(test_what_a_volume_adds_to_a_loss)
{
#define WITH_V1 USES(0, v1) "-t1 -t2 " /* so that the tasks add nothing */
    static const struct sketch_case cases[] = {
        { "two tasks cover each other", "", "" },
        { "no cluster yet", "-z1", "" },
        { "no copy", WITH_V1, "h1 data: volume v1 has no mirror, and no backup; " },
        { "a backup", WITH_V1 "v1.good_at=-1h",
          "h1 data: volume v1 has no mirror, so only its last backup w; " },
        { "a standby copy", WITH_V1 STANDBY,
          "h1 data: volume v1 has no mirror, so only its last standby ; " },
        { "a mirror that is behind",
          WITH_V1 MIRRORED "v1.is_in_sync=", "h1 data: the mirror of volume v1 is not in sync; " },
        { "no node has the mirror", WITH_V1 MIRRORED "v1.is_in_sync= v1.set.mirror.node_id=",
          "h1 data: volume v1 has no mirror yet; " },
        { "no quorum", WITH_V1 MIRRORED "h3.state=down",
          "h1 outage: the managers would have no quorum, so volume v1 co; "
          "h2 outage: the managers would have no quorum, so writes to vo; " },
        { "a holder that is cut off keeps its data",
          WITH_V1 "v1.node_id=h4 h4.direct.0=h1 h4.relayed.0=h2 .1=h3",
          "h1 outage: node h4 reaches the managers only through node h1.; "
          "h4 data: volume v1 has no mirror, and no backup; " },
        { "one that may be", WITH_V1 "v1.node_id=h4 h4.direct.0=h1",
          "h1 not known: node h4 has not reported if it reaches manager h2 ; "
          "h4 data: volume v1 has no mirror, and no backup; " },
    };

    check_answers(SERVED, cases, tell_losses);
}

TEST(test_traffic_through_a_relay_needs_a_quorum)
{
#define RELAYED " h3.state=down t2.attachments.0.network_id=x1 h2.needs_relay "
    static const struct sketch_case cases[] = {
        { "without one", RELAYED,
          "h1 not known: node h2 needs another node to relay its container ; " },
        { "with one", RELAYED "h3.state=ready", "" },
        { "no network", RELAYED "t2.attachments=", "" },
        { "no relay", RELAYED "h2.needs_relay=", "" },
    };

    check_answers(SERVED, cases, tell_losses);
}

/* The tasks of s1 prove that the nodes have the image of s2. */
TEST(test_what_a_service_needs_from_other_nodes)
{
#define ON_H1         " t4.service_id=s2 "
#define NOT_H3        " s2.constraints.0=node.hostname!=h3 "
#define SCHEDULED     " s2.replicated= s2.replicated_job s2.spec.labels[" LABEL_SCHEDULE "]=@daily "
#define READS_F       " s2.mounts.0.type=bind .source=/f .target=/f .read_only "
#define LACKS_F(h)    " " #h ".sources.0.name=/f "
#define HAS_F(h)      LACKS_F(h) ".state=2 "
#define OPTIONS_ON(h) LISTS(h, o) ".has_options "
#define RESTARTS      "h1 seconds: service s2 restarts on h2; "
    static const struct sketch_case cases[] = {
        { "nothing", ON_H1 NOT_H3, RESTARTS },
        { "the image from a third node", ON_H1 NOT_H3 "-t2", RESTARTS },
        { "that is cut off",
          ON_H1 NOT_H3
          "-t2 t3.node_id=h4 h4.direct.0=h1 h4.relayed.0=h2 .1=h3 h4.availability=pause",
          "h1 not known: image web may be on node h3, which has not listed ; " },
        { "its own node", ON_H1 "s2.constraints.0=node.hostname==h1",
          "h1 outage: service s2 could run nowhere else: no suitable nod; " },
        { "a global service", ON_H1 "s2.replicated= s2.global",
          "h1 outage: the global service s2 runs on no other node; " },
        { "a job needs nothing", ON_H1 "s2.replicated= s2.replicated_job", "" },
        { "nor a task that has ended", ON_H1 "t4.state=complete", "" },
        { "a quorum", ON_H1 "h3.state=down",
          "h1 outage: the managers would have no quorum, so service s2 w; " },
        { "a volume with options", ON_H1 NOT_H3 MOUNTS(s2, 0, o) OPTIONS_ON(h1),
          "h1 data: service s2 would start on h2 with an empty volume ; " },
        { "which the service gives",
          ON_H1 NOT_H3 MOUNTS(s2, 0,
                              o) ".volume_options.driver_config.options[type]=nfs " OPTIONS_ON(h1),
          RESTARTS },
        { "on both", ON_H1 NOT_H3 MOUNTS(s2, 0, o) OPTIONS_ON(h1) OPTIONS_ON(h2),
          "h1 not known: volume o may have different data on another node, ; " },
        { "plain on the other", ON_H1 NOT_H3 MOUNTS(s2, 0, o) OPTIONS_ON(h1) LISTS(h2, o),
          "h1 data: service s2 would start on h2 with an empty volume ; " },
        { "a schedule runs anywhere", SCHEDULED, "" },
        { "also on every node", SCHEDULED "s2.replicated_job= s2.global_job", "" },
        { "all nodes have its files", SCHEDULED READS_F HAS_F(h1) HAS_F(h2) HAS_F(h3), "" },
        { "the other has an empty folder",
          SCHEDULED NOT_H3 READS_F HAS_F(h2) LACKS_F(h1) ".state=1",
          "h2 data: service s2 would start on h1 without the files tha; h3 data: service s2 would "
          "start on h1 without the files tha; " },
        { "or none", SCHEDULED NOT_H3 READS_F HAS_F(h1) LACKS_F(h2),
          "h1 outage: service s2 needs /f, which h2 lacks; h3 not known: "
          "the scheduler might choose an unsuitable node: ser; " },
    };

    check_answers(SERVED "t3.node_id=h3 .slot=3" OF_STACK(s2, "a"), cases, tell_losses);
}

struct loss_row {
    const char *why, *change;
    const char *cost;   /* of the loss of h1, for the first stack */
    const char *phrase; /* of the reason or the remedy */
};

static struct survival rehearse(const char *baseline, const char *change)
{
    struct sketch sk = { 0 };
    struct store *s = sketch_store(&sk, baseline, change);
    struct survival all = { 0 };

    assert_int_equal(survival_rehearse(s, STATE_NOW, SURVIVAL_OF_ALL, &all), 0);
    sketch_clear(&sk);
    store_free(s);
    return all;
}

static void check_losses(const char *baseline, const struct loss_row *rows, size_t count)
{
    size_t failures = 0;

    for (const struct loss_row *row = rows; row < rows + count; row++) {
        struct survival all = rehearse(baseline, row->change);
        const struct stack_survival *stack = all.stacks.items;
        const struct stack_loss *loss = stack->losses.items;
        const char *cost = "nothing";
        struct errmsg text = { "" };

        if (stack->losses.count > 0 && strcmp(loss->node, "h1") == 0) {
            cost = loss->is_uncertain ? "not known" : enum_text(&loss_cost_names, (int)loss->cost);
            errmsg_set(&text, 0, "%s; %s", loss->reason, str_or_empty(loss->remedy));
            assert_true(loss->cost < COST_OUTAGE || stack->verdict == VERDICT_DEPENDS);
        }
        if (strcmp(cost, row->cost) != 0 || strstr(text.text, row->phrase) == NULL) {
            print_error("%s: %s: %s\n", row->why, cost, text.text);
            failures++;
        }
        fields_deinit(&survival_type, &all);
    }
    assert_int_equal(failures, 0);
}

TEST(test_the_loss_of_a_copy_costs_what_its_failover_does)
{
#define SWAPPED     " v1.node_id=h2 v1.set.holder.node_id=h2 v1.set.mirror.node_id=h1 "
#define TWO_VOLUMES MOUNTS(s1, 1, v2) "v2=v1 v2.name=v2 "
    static const struct loss_row rows[] = {
        { "the holder", "", "seconds", "v1 fails over to h2;" },
        { "the mirror", SWAPPED, "seconds", "pause" },
        { "writes need both", "v1.needs_both", "outage", "--min-copies 1 v1" },
        { "also without the mirror", SWAPPED "v1.needs_both", "outage", "--min-copies 1 v1" },
        { "in doubt", "v1.of_mirror.is_in_doubt", "outage", "could not fail over" },
        { "hindered", "v1.is_hindered", "outage", "could not restart" },
        { "mirroring has failed", "v1.mirror.phase=off", "data", "volume status v1" },
        { "delayed writes", "v1.write_delay_s=30 v1.of_holder.lag_s=35", "seconds", "last 35 s" },
        { "the longest delay is named", TWO_VOLUMES "v1.write_delay_s=5 v2.write_delay_s=9",
          "seconds", "last 9 s" },
        { "a worse loss is", TWO_VOLUMES "v1.write_delay_s=5 v2.is_in_sync=", "data",
          "v2 is not in sync" },
        { "it links the other managers", "h2.direct= h3.direct= h3.relayed.0=h2", "outage",
          "each other only through h1" },
        { "or may do so", "h2.direct= h3.direct=", "not known", "has not reported" },
        { "a doubt that costs nothing", "h4", "seconds", "fails over" },
        { "a holder that is cut off",
          "v1.mirror= v1.node_id=h4 h4.direct.0=h1 h4.relayed.0=h2 .1=h3", "outage",
          "because volume v1 has no mirror" },
        { "a holder that is down anyway", "v1.mirror= v1.node_id=h4 h4.state=down", "nothing", "" },
        { "or removed", "v1.mirror= v1.node_id=h4", "nothing", "" },
    };

    check_losses(SERVED WITH_V1 MIRRORED "v1.of_mirror.is_whole .is_connected", rows,
                 ARRAY_LEN(rows));
}

TEST(test_the_loss_of_an_address_counts_for_the_services_that_use_it)
{
#define FLOATS(i, h) " z1.floating." #i ".name=f" #i " .address=10.0.0.1" #i " .node_id=" #h " "
#define PUBLIC(i, n) \
    PORT(s1, i, n) "s1.spec.endpoint.ports." #i ".target_port=1 .published_port=" #n " "
#define STUCK "outage", "10.0.0.10 could not move"
    static const struct loss_row rows[] = {
        { "no port", "", "nothing", "" },
        { "no other node has the subnet", PUBLIC(0, 80), STUCK },
        { "no quorum", PUBLIC(0, 80) "h3.state=down", "outage", "no quorum, so the address" },
        { "another node has it", PUBLIC(0, 80) FLOATS(0, h2), "nothing", "" },
        { "the first address does not work", PUBLIC(0, 80) FLOATS(0, h2) FLOATS(1, h1), "outage",
          "10.0.0.11" },
        { "a port on it", PUBLIC(0, 80) ON(80, "10.0.0.10"), STUCK },
        { "on any address", PUBLIC(0, 80) ON(80, "0.0.0.0"), STUCK },
        { "on an interface", PUBLIC(0, 80) ON(80, "eth1"), STUCK },
        { "on another address", PUBLIC(0, 80) ON(80, "10.0.0.7"), "nothing", "" },
        { "after an open port", PUBLIC(0, 81) PUBLIC(1, 80) ON(80, "10.0.0.7"), STUCK },
        { "beside a host name", PUBLIC(0, 80) ON(80, "10.0.0.7") PROXY, STUCK },
        { "on the node's own", PUBLIC(0, 80) ON(80, "10.0.0.7") "h1.status.addr=10.0.0.7", "outage",
          "open only on" },
    };

    check_losses(SERVED FLOATS(0, h1), rows, ARRAY_LEN(rows));
}

TEST(test_a_replacement_is_judged_on_each_node_that_it_may_try)
{
#define ONLY_H3_HAS_F ON_H1 READS_F HAS_F(h1) LACKS_F(h2) HAS_F(h3)
#define ONLY_H2_HAS_F ON_H1 READS_F HAS_F(h1) HAS_F(h2) LACKS_F(h3)
#define DEVICE                                                                       \
    MOUNTS(s2, 0, o)                                                                 \
    ".volume_options.driver_config.options[device]=/dev/f h1.sources.0.name=/dev/f " \
    "h2.sources.0.name=/dev/f h3.sources.0.name=/dev/f "
#define SHARE \
    MOUNTS(s2, 0, o) ".volume_options.driver_config.options[type]=nfs .options[device]=nas:/ "
#define SEES_NAS(h, state) " " #h ".sources.0.name='2049 nas' .state=" #state " "
#define EVERYWHERE         SCHEDULED "s2.replicated_job= s2.global_job "
#define WRITES_F           SCHEDULED READS_F ".read_only=" HAS_F(h1) HAS_F(h2) HAS_F(h3)
#define RAN_ON(h) \
    ON_H1 ".node_id=" #h " .state=complete t5.service_id=s2 .node_id= .desired_state=shutdown "
#define RESERVES(s) " " #s ".reservations.memory_bytes=8 "
    static const struct loss_row rows[] = {
        { "a second task starts",
          ON_H1 NOT_H3 "t5.service_id=s2 .slot=2 .node_id=h2 .state=starting", "seconds", "on h2" },
        { "or stops", ON_H1 NOT_H3 "t5.service_id=s2 .slot=2 .node_id=h2 .desired_state=shutdown",
          "seconds", "on h2" },
        { "or has lost its node", ON_H1 NOT_H3 "t5.service_id=s2 .slot=2 .node_id=h7", "seconds",
          "on h2" },
        { "the task stops anyway", ON_H1 ".desired_state=shutdown", "nothing", "" },
        { "room for one of two", ON_H1 "t5.service_id=s2 .slot=2 h2.memory_bytes=8" RESERVES(s2),
          "seconds", "on h2" },
        { "another service takes the room", ON_H1 "h2.memory_bytes=16" RESERVES(s1) RESERVES(s2),
          "outage", "nowhere else" },
        { "the second try has the path", ONLY_H3_HAS_F, "seconds", "on h3" },
        { "the first has", ONLY_H2_HAS_F, "seconds", "on h2" },
        { "with a restart policy", ONLY_H2_HAS_F "s2.restart.condition=any", "seconds", "on h2" },
        { "there is no second try", ONLY_H2_HAS_F "s2.restart.condition=none", "not known",
          "h3 lacks" },
        { "or there are few", ONLY_H2_HAS_F "s2.restart.condition=any .max_attempts=1", "not known",
          "h3 lacks" },
        { "the only try fails", ONLY_H3_HAS_F "s2.restart.condition=none", "outage",
          "copy that path" },
        { "the second finds an empty folder", ONLY_H3_HAS_F ".state=1", "data", "on h3 without" },
        { "a node without the device is tried again", ONLY_H3_HAS_F DEVICE, "not known",
          "h2 lacks" },
        { "also the second", ONLY_H2_HAS_F DEVICE, "not known", "h3 lacks" },
        { "none has it", ONLY_H3_HAS_F ".state=0" DEVICE, "outage", "h2 lacks; make that device" },
        { "what is only read may come from another server", ONLY_H2_HAS_F "h2.sources.0.server=a",
          "seconds", "on h2" },
        { "but not from the lost node",
          READS_F HAS_F(h2) ".server=10.0.0.7 h1.status.addr=10.0.0.7", "outage",
          "file server is node h1" },
        { "an unknown file server", SHARE, "not known", "server nas. Shoal cannot tell" },
        { "one node knows it", SHARE SEES_NAS(h2, 2), "nothing", "" },
        { "its only writer has no lease", ON_H1 NOT_H3 SHARE SEES_NAS(h2, 2), "outage",
          "only writer of a share" },
        { "only the next node reaches it",
          ON_H1 ".lease.guards_share " NOT_H3 SHARE SEES_NAS(h1, 0) SEES_NAS(h2, 2), "seconds",
          "on h2" },
        { "a driver without options",
          ON_H1 NOT_H3 MOUNTS(s2, 0, o) ".volume_options.driver_config " OPTIONS_ON(h1), "data",
          "empty volume o" },
        { "no driver", ON_H1 NOT_H3 MOUNTS(s2, 0, o) ".volume_options " OPTIONS_ON(h1), "data",
          "empty volume o" },
        { "the first of two paths is named",
          ON_H1 NOT_H3 READS_F "s2.mounts.1.type=bind .source=/g .target=/g .read_only",
          "not known", "can access /f" },
        { "a path needs no server", READS_F, "nothing", "" },
        { "a schedule needs a quorum", SCHEDULED "h3.state=down", "outage", "would start no run" },
        { "a global one needs a node", EVERYWHERE NOT_H3 "h2.availability=pause h4.state=down",
          "outage", "no other node" },
        { "it has written there", WRITES_F RAN_ON(h1), "data", "/f" },
        { "it may", WRITES_F, "data", "/f" },
        { "it has run elsewhere", WRITES_F RAN_ON(h2), "nothing", "" },
        { "it must", WRITES_F "s2.constraints.0=node.hostname!=h1", "nothing", "" },
    };

    /* h3 has more tasks, so the scheduler tries h2 first. */
    check_losses(SERVED "t3.node_id=h3 .slot=3 t9.node_id=h3 .slot=4" OF_STACK(s2, "a"), rows,
                 ARRAY_LEN(rows));
}

TEST(test_a_stack_shows_its_backup_and_each_volume_its_past)
{
#define SAVED                                                                                      \
    SERVED USES(0, v1) MIRRORED "a1.name=a a1.revisions.0.number=1 a1.backups.good_at=1 .error=e " \
                                "a1.backups.trial.ended_at=2 .error=e v1.oldest=3 .reach=4"
    struct survival
        on = rehearse(
            SAVED, "a1.backups.settings.repository=/r .password=p "
                   "v1.is_saved_with_stack v1.backup.good_at=1 v1.created_at=1 v1.points.keep=1h"),
        off = rehearse(SAVED, "");
    const struct total_loss *total = &on.stacks.items[0].total_loss;
    const struct stack_backup *volume = on.stacks.items[0].backups.items;

    assert_true(total->has_repository && total->has_backup_failed && total->has_trial_failed);
    assert_int_equal(total->backed_up_at, 1);
    assert_int_equal(volume->tried_at, 2);
    assert_true(volume->has_trial_failed);
    assert_int_equal(volume->oldest_point, 3);
    assert_int_equal(volume->reach, 4);
    assert_false(off.stacks.items[0].total_loss.has_repository);
    assert_int_equal(off.stacks.items[0].backups.items[0].oldest_point, 0);
    fields_deinit(&survival_type, &on);
    fields_deinit(&survival_type, &off);
}

TEST(test_a_trial_proves_only_the_volumes_that_its_backup_had)
{
    static const struct {
        const char *change;
        bool is_proved;
    } rows[] = {
        { "a1.backups.trial.volumes.0=a .1=v1", true },
        { "a1.backups.trial.volumes.0=a .1=v2", false },
        { "a1.backups.trial.volumes.0=a", false },
        /* Earlier releases have stored no list. */
        { "", true },
        { "v1.created_at=3", false },
        { "v1.backup.good_at=", false },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct survival all =
            rehearse(SAVED " a1.backups.settings.repository=/r .password=p v1.is_saved_with_stack "
                           "v1.backup.good_at=1 v1.created_at=1",
                     rows[i].change);

        assert_int_equal(all.stacks.items[0].backups.items[0].tried_at != 0, rows[i].is_proved);
        assert_int_equal(all.stacks.items[0].total_loss.unproved.count, !rows[i].is_proved);
        fields_deinit(&survival_type, &all);
    }
}

TEST(test_the_trial_of_an_old_backup_does_not_prove_a_new_anonymous_volume)
{
    for (size_t is_new = 0; is_new < 2; is_new++) {
        struct survival all =
            rehearse(SAVED " a1.backups.settings.repository=/r .password=p "
                           "a1.backups.trial.ended_at=9 .taken_at=4 v1.name=s1.1.x7k2m9qa-d "
                           "s1.mounts.0.source=s1.1.x7k2m9qa-d",
                     is_new ? "v1.created_at=5" : "v1.created_at=3");

        assert_int_equal(all.stacks.items[0].total_loss.unproved.count, is_new);
        fields_deinit(&survival_type, &all);
    }
}

TEST(test_the_nodes_are_listed_by_name_even_without_a_stack)
{
    struct survival all = rehearse("z1 h1.hostname=b h2.hostname=a", "");

    assert_int_equal(all.nodes.count, 2);
    assert_string_equal(all.nodes.items[0], "a");
    fields_deinit(&survival_type, &all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_quorum_at_best_and_at_worst),
        cmocka_unit_test(test_what_is_known_of_a_stack_before_any_loss),
        cmocka_unit_test(test_each_entrance_has_its_way_and_the_first_obstacle_is_the_caveat),
        cmocka_unit_test(test_what_a_volume_adds_to_a_loss),
        cmocka_unit_test(test_traffic_through_a_relay_needs_a_quorum),
        cmocka_unit_test(test_what_a_service_needs_from_other_nodes),
        cmocka_unit_test(test_the_loss_of_a_copy_costs_what_its_failover_does),
        cmocka_unit_test(test_the_loss_of_an_address_counts_for_the_services_that_use_it),
        cmocka_unit_test(test_a_replacement_is_judged_on_each_node_that_it_may_try),
        cmocka_unit_test(test_a_stack_shows_its_backup_and_each_volume_its_past),
        cmocka_unit_test(test_a_trial_proves_only_the_volumes_that_its_backup_had),
        cmocka_unit_test(test_the_trial_of_an_old_backup_does_not_prove_a_new_anonymous_volume),
        cmocka_unit_test(test_the_nodes_are_listed_by_name_even_without_a_stack),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
