/* Which task the rebalancer moves, where to, and when it looks again. */
#include <errno.h>

#include "node/manager/policy/best_move.h"
#include "node/manager/policy/rebalance.h"
#include "tests/unit/node/manager/support_sketch.h"

#define UNEVEN    "z1 h1 h2 s1.replicas=2 t1 t2.slot=2 "
#define MOVES     "t2 to h2, 2s"
#define SPREAD(i) " s1.preferences." #i ".descriptor=node.labels.zone "

static void ask_obstacle(struct plan *p)
{
    (void)oom_has_failed(); /* it counts as an obstacle */
    say("%s", str_or_empty(rebalance_obstacle(&object_service(sketch_get(p, "s1"))->spec)));
}

TEST(test_why_the_tasks_of_a_service_never_move)
{
    static const struct sketch_case cases[] = {
        { "a plain service", "", "" },
        { "a service without a container", "s1.container=", "" },
        { "a global service", "s1.replicated= s1.global", "its mode is not replicated" },
        { "a job", "s1.replicated= s1.replicated_job", "its mode is not replicated" },
        { "a volume", MOUNTS(s1, 0, v1), "it mounts a volume" },
        { "a bind mount", "s1.mounts.0.type=bind", "it has a writable bind mount" },
        { "a read-only bind mount", "s1.mounts.0.type=bind .read_only", "" },
        { "a tmpfs", "s1.mounts.0.type=tmpfs", "" },
        { "a sidecar's volume", SIDECAR_OF(s1, SIDECAR_VOLUME(v1)), "it mounts a volume" },
        { "a sidecar without one", SIDECAR_OF(s1, "\"Image\":\"a\""), "" },
        { "a volume beside such a sidecar", SIDECAR_OF(s1, "\"Image\":\"a\"") MOUNTS(s1, 0, v1),
          "it mounts a volume" },
        { "invalid sidecars", SIDECAR_OF(s1, "?"), "its sidecars cannot be read" },
        { "a port on every node", "s1.spec.ports.0.target_port=80", "" },
        { "a port on its own node", "s1.spec.ports.0.target_port=80 .publish_mode=host",
          "it publishes a port in host mode" },
        { "four preferences", SPREAD(0) SPREAD(1) SPREAD(2) SPREAD(3), "" },
        { "five preferences", SPREAD(0) SPREAD(1) SPREAD(2) SPREAD(3) SPREAD(4),
          "it has too many placement preferences" },
        { "the host's network", "s1.task.networks.0.target=host", "it uses the host's network" },
    };

    check_answers("s1", cases, ask_obstacle);
}

/* Says the moves that one pass begins, and how long the rebalancer then waits. */
static void say_pass(struct rebalancer *r, struct plan *p)
{
    struct schedule *schedule = NULL;
    struct allocator *a = NULL;
    char wait[DURATION_TEXT_MAX] = "rests";
    struct objects_view tasks;
    mono_ns at = MONO_NEVER;

    if (allocator_new(1, &a) < 0) {
        p->err = -ENOMEM;
        return;
    }
    allocator_start(a);
    if (allocator_begin(a, p))
        at = rebalancer_pass(r, p, a, &schedule);
    allocator_free(a);
    tasks = plan_all(p, OBJECT_TASK);
    for (size_t i = 0; i < tasks.count; i++) {
        const struct task *t = object_task(tasks.items[i]);

        if (t->rebalanced && t->version.index == 0)
            say("%.2s to %.2s%s, ", t->succession.old_id.text + 1, t->node_id.text + 1,
                t->status.state == TASK_ASSIGNED ? "" : "be placed");
    }
    if (at != MONO_NEVER)
        duration_format((int64_t)(at - p->now.mono), wait);
    say("%s", wait);
}

static void ask_move(struct plan *p)
{
    struct rebalancer r = { .started = 1 };

    say_pass(&r, p);
    rebalancer_clear(&r);
}

TEST(test_which_services_are_rebalanced)
{
#define CONSENTS " s1.labels[" LABEL_REBALANCE "]=true "
    static const struct sketch_case cases[] = {
        { "an uneven one", "", MOVES },
        { "not an even one", "t2.node_id=h2", "rests" },
        { "not if the cluster forbids it", "z1.labels[" LABEL_REBALANCE "]=false", "rests" },
        { "not if the cluster's delay is invalid", "z1.labels[" LABEL_REBALANCE_DELAY "]=soon",
          "rests" },
        { "not if the service forbids it", "s1.labels[" LABEL_REBALANCE "]=false", "rests" },
        { "not a single replica", "s1.replicas=1 -t2 t1.state=starting", "rests" },
        { "not with an obstacle, even on request", "s1.mounts.0.type=bind" CONSENTS, "rests" },
        { "one without a container", "s1.container=", MOVES },
        { "members", "s1.container.labels[" LABEL_PRIMARY_CMD "]=true s1.update.order=stop-first",
          MOVES },
        { "not the primary", "s1.container.labels[" LABEL_PRIMARY_CMD "]=true t2.primary",
          "t1 to h2, 2s" },
        { "not with sidecars", SIDECAR_OF(s1, "\"Image\":\"a\""), "rests" },
        { "not if it stops first", "s1.update.order=stop-first", "rests" },
        { "but if it starts first", "s1.update.order=start-first", MOVES },
        { "not if clients keep addresses", "s1.spec.endpoint.mode=dnsrr", "rests" },
        { "but behind a virtual address", "s1.spec.endpoint.mode=vip", MOVES },
        { "not if it is never restarted", "s1.restart.condition=none", "rests" },
        { "but if it is restarted", "s1.restart.condition=on-failure", MOVES },
        { "a label gives the consent", "s1.restart.condition=none" CONSENTS, MOVES },
        { "not if the pass has removed it", "| -s1", "rests" },
        { "one move in a pass", "s2.replicas=2 t3.service_id=s2 t4.service_id=s2 .slot=2",
          "t2 to h2, 500ms" },
        { "an even service does not hold up the next",
          "s0.replicas=2 t3.service_id=s0 t4.service_id=s0 .slot=2 .node_id=h2", MOVES },
    };

    check_answers(UNEVEN, cases, ask_move);
}

TEST(test_only_a_steady_service_is_rebalanced)
{
    static const struct sketch_case cases[] = {
        { "a failed move pauses it", "s1.move_failed_at=-9m", "1m0s" },
        { "for ten minutes", "s1.move_failed_at=-10m", MOVES },
        { "the end of that pause does not override an update",
          "s1.move_failed_at=-10m s1.update_status.state=updating", "10s" },
        { "a replica is missing", "s1.replicas=3", "10s" },
        { "a replica waits for a node", "s1.replicas=3 t3.slot=3 .state=pending .node_id=", "10s" },
        { "a replica has just got a node", "t1.state=assigned", "2s" },
        { "a replica is not healthy", "t1.healthy=", "2s" },
        { "a task is stopping", "t3.desired_state=shutdown", "2s" },
        { "a task that has ended does not count", "t3.desired_state=shutdown .state=shutdown",
          MOVES },
        { "a replica is still monitored", "t1.running_since=-4s .updated_at=-4s", "2s" },
        { "its monitor time is over", "t1.running_since=-5s .updated_at=-5s", MOVES },
        { "its node's clock is ahead", "t1.running_since=+1h .updated_at=-5s", MOVES },
        { "its node's clock is behind", "t1.running_since=-1h .created_at=-4s .updated_at=-4s",
          "2s" },
        { "its image declares volumes", "t1.status.container.has_volumes", "rests" },
        { "its image declares none", "t1.status.container", MOVES },
    };

    check_answers(UNEVEN, cases, ask_move);
}

TEST(test_which_nodes_give_and_take_a_task)
{
#define ENDED(state) \
    " t3.node_id=h2 .desired_state=shutdown .updated_at=-1m .running_since=-2m .state=" #state " "
#define ARRIVES(t)   " " #t ".service_id=s2 .node_id=h2 .rebalanced .state=starting "
#define THREE_ARRIVE ARRIVES(t3) ARRIVES(t4) ARRIVES(t5)
    static const struct sketch_case cases[] = {
        { "a paused node gives none", "h1.availability=pause", "rests" },
        { "a paused node takes none", "h2.availability=pause", "rests" },
        { "nor one that returns in this pass", "h2.state=down | h2.state=ready", "rests" },
        { "nor one that a constraint excludes", "s1.constraints.0=node.hostname==h1", "rests" },
        { "the task comes from the fullest node", "h3 s1.replicas=3 t3.slot=3 .node_id=h3", MOVES },
        { "a preference is evened out first",
          SPREAD(0) "h1.labels[zone]=a h2.labels[zone]=a h3.labels[zone]=b s1.replicas=3 t3.slot=3 "
                    ".node_id=h3",
          MOVES },
        { "even between nodes that are even",
          SPREAD(0) "h1.labels[zone]=a h3.labels[zone]=a h2.labels[zone]=b t1.node_id=h3 "
                    "h1.availability=pause",
          "t1 to h2, 2s" },
        { "a slot that is being replaced stays",
          "s1.replicas=3 t3.slot=2 .created_at=-1m .succession.old_id=t2", "t1 to h2, 2s" },
        { "a task on a node that is gone does not count", ENDED(rejected) ".node_id=h3", MOVES },

        { "the node has rejected a task", ENDED(rejected), "rests" },
        { "that was an hour ago", ENDED(rejected) ".updated_at=-1h", MOVES },
        { "a task has failed there once", ENDED(failed) ".restart_count=1", MOVES },
        { "a task has failed there repeatedly", ENDED(failed) ".restart_count=2", "rests" },
        { "a restarted task was only stopped there", ENDED(shutdown) ".restart_count=2", MOVES },
        { "a moved task never ran there",
          ENDED(shutdown) ".rebalanced .running_since= .timestamp=-1m", "rests" },
        { "a moved task ended within its monitor time",
          ENDED(failed) ".rebalanced .timestamp=-1m55s", "rests" },
        { "a moved task ended later", ENDED(failed) ".rebalanced .timestamp=-1m54s", MOVES },

        { "three moved tasks are starting there", THREE_ARRIVE, MOVES },
        { "four are too many", THREE_ARRIVE ARRIVES(t6), "2s" },
        { "one of them runs already", THREE_ARRIVE ARRIVES(t6) ".state=running", MOVES },
        { "one of them was given up", THREE_ARRIVE ARRIVES(t6) ".desired_state=shutdown", MOVES },
        { "one of them is no moved task", THREE_ARRIVE ARRIVES(t6) ".rebalanced=", MOVES },
        { "a task that waits for an address is tied to no node", "n1 s1.task.networks.0.target=@n1",
          "t2 to be placed, 2s" },
    };

    check_answers(UNEVEN, cases, ask_move);
}

static void ask_move_without_time(struct plan *p)
{
    p->effort = PLAN_EFFORT_MAX;
    ask_move(p);
}

TEST(test_a_pass_without_time_examines_one_service)
{
    static const struct sketch_case cases[] = {
        { "the first one", "", MOVES },
        { "the next one waits", "s0.replicas=2", "500ms" },
    };

    check_answers(UNEVEN, cases, ask_move_without_time);
}

/* The rebalancer is at rest when the planned changes arrive. */
static void ask_after_change(struct plan *p)
{
    static const char *const names[] = { "h2", "s1", "t1" };
    struct rebalancer r = { .started = 1, .has_queued_all = true };

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const struct store_change c = sketch_change(p, names[i]);

        if (c.before != c.after)
            rebalancer_changed(&r, &c);
    }
    if (r.started == 0) /* memory was short, so it begins like a new leader */
        p->err = -ENOMEM;
    else
        say_pass(&r, p);
    rebalancer_clear(&r);
}

TEST(test_which_changes_wake_the_rebalancer)
{
#define FORBIDS " s1.labels[" LABEL_REBALANCE "]=false "
    static const struct sketch_case cases[] = {
        { "none", "", "rests" },
        { "a node joins", "-h2 | h2", "2m0s" },
        { "a node returns", "h2.state=down | h2.state=ready", "2m0s" },
        { "a node has disk space again", "h2.disk_full | h2.disk_full=", "2m0s" },
        { "a node is no longer avoided",
          "h2.conditions.0.kind='memory low' .effect=1 | h2.conditions=", "2m0s" },
        { "a node gets a label", "| h2.labels[a]=b", "2m0s" },
        { "not a node that is paused", "| h2.availability=pause", "rests" },
        { "not a node that only reports", "| h2.addr=10.0.0.2", "rests" },
        { "not a node that is removed", "| -h2", "rests" },
        { "a service allows it", FORBIDS "| s1.labels=", MOVES },
        { "not a service that has allowed it before", "| s1.labels[a]=b", "rests" },
        { "not a service that still forbids it", FORBIDS "| s1.labels[a]=b", "rests" },
        { "not a new service", "-s1 | s1.replicas=2", "rests" },
        { "not a task", "| t1.restart_count=1", "rests" },
    };

    check_answers(UNEVEN, cases, ask_after_change);
}

TEST(test_when_a_pass_begins_a_move)
{
    static const struct {
        const char *why, *change;
        unsigned joins_at_ms, passes_at_ms[4]; /* the first pass is that of a new leader */
        const char *passes;
    } cases[] = {
        { "a new leader waits for the delay",
          "",
          0,
          { 1000, 120999, 121000 },
          "2m0s; 1ms; " MOVES "; " },
        { "a node waits for the delay",
          "",
          61000,
          { 1000, 61000, 121000, 181000 },
          "2m0s; 1m0s; 1m0s; " MOVES "; " },
        { "also just after the machine's start",
          "",
          1000,
          { 1000, 2000, 121000 },
          "2m0s; 1m59s; " MOVES "; " },
        { "it rests between passes",
          "t1.healthy=",
          0,
          { 1000, 121000, 121499, 121500 },
          "2m0s; 2s; 1ms; 1.5s; " },
        { "a service that waits keeps its time",
          "s1.replicas=3",
          5000,
          { 1000, 5000, 121000, 125000 },
          "2m0s; 1m56s; 4s; 6s; " },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct sketch sk = { 0 };
        struct store *s = sketch_store(&sk, UNEVEN, cases[i].change);
        struct rebalancer r = { 0 };
        struct prng rng;

        print_message("  %s\n", cases[i].why);
        prng_init(&rng, 1);
        sketch_answer[0] = '\0';
        for (size_t k = 0; k < 4 && cases[i].passes_at_ms[k] != 0; k++) {
            struct plan p;

            plan_init(&p, s,
                      (struct control_time){ .mono = cases[i].passes_at_ms[k] * NS_PER_MS,
                                             .wall = STATE_NOW },
                      &rng);
            if (cases[i].passes_at_ms[k] == cases[i].joins_at_ms)
                rebalancer_changed(&r, &(struct store_change){ .kind = OBJECT_NODE,
                                                               .after = sketch_get(&p, "h2") });
            say_pass(&r, &p);
            say("; ");
            plan_deinit(&p);
        }
        assert_string_equal(sketch_answer, cases[i].passes);
        rebalancer_clear(&r);
        sketch_clear(&sk);
        store_free(s);
    }
}

TEST(test_a_rebalancer_that_was_switched_off_begins_again)
{
    struct sketch sk = { 0 };
    struct store *s = sketch_store(&sk, UNEVEN, "z1.labels[" LABEL_REBALANCE "]=false");
    const struct id node = sketch_id("h2");
    struct rebalancer r = { .started = 1, .has_queued_all = true };
    struct plan p;

    assert_int_equal(timers_set(&r.queue, &node, 1), 0);
    plan_init(&p, s, (struct control_time){ .mono = SKETCH_MONO }, NULL);
    assert_true(rebalancer_pass(&r, &p, NULL, NULL) == MONO_NEVER);
    assert_true(r.started == 0 && !r.has_queued_all && !timers_has(&r.queue, &node));
    plan_deinit(&p);
    sketch_clear(&sk);
    store_free(s);
}

TEST(test_the_move_that_helps_most_comes_first)
{
    static const struct {
        const char *why;
        const char
            *nodes; /* each has a zone, a rack and its tasks; the earlier has the lower rank */
        size_t from, to;
    } cases[] = {
        { "from the fullest to the emptiest node", "aa3 aa5 aa1 aa0", 1, 3 },
        { "among equals the lowest rank takes, and the highest gives", "aa0 aa0 aa3 aa3", 3, 0 },
        { "the widest gap, if it is found first", "aa1 ba3 ca0 da6", 3, 2 },
        { "the widest gap, if it is found last", "aa0 ba6 ca1 da3", 1, 0 },
        { "of equal gaps the first that is found", "aa0 ba0 ca3 da3", 3, 1 },
        { "zones before racks, if found first", "aa9 ab0 ba3 bb3", 0, 3 },
        { "zones before racks, if found last", "aa3 ab3 ba0 bb9", 3, 1 },
        { "racks before nodes", "aa4 aa0 ab1 ab1", 0, 2 },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        static const char *const names[] = { "a", "b", "c", "d" };
        struct balance_node n[4] = { 0 };
        struct balance_move m;

        print_message("  %s\n", cases[i].why);
        for (size_t k = 0; k < ARRAY_LEN(n); k++) {
            const char *text = cases[i].nodes + 4 * k;

            n[ARRAY_LEN(n) - 1 - k] =
                (struct balance_node){ .values = { names[text[0] - 'a'], names[text[1] - 'a'] },
                                       .tasks = (size_t)(text[2] - '0'),
                                       .gives = true,
                                       .takes = true,
                                       .rank = k };
        }
        assert_true(balance_choose(n, ARRAY_LEN(n), &m));
        assert_int_equal(m.from->rank, cases[i].from);
        assert_int_equal(m.to->rank, cases[i].to);
    }
}

TEST(test_each_of_four_preferences_counts)
{
    for (size_t level = 0; level < BALANCE_LEVELS_MAX; level++) {
        struct balance_node n[3];
        struct balance_move m;

        /* The nodes differ by one task at most, but their groups differ by two. */
        for (size_t i = 0; i < ARRAY_LEN(n); i++)
            n[i] = (struct balance_node){
                .values = { "a", "a", "a", "a" }, .tasks = i > 0, .gives = true, .takes = true
            };
        n[0].values[level] = "b";
        assert_true(balance_choose(n, ARRAY_LEN(n), &m));
        assert_string_equal(m.to->values[level], "b");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_why_the_tasks_of_a_service_never_move),
        cmocka_unit_test(test_which_services_are_rebalanced),
        cmocka_unit_test(test_only_a_steady_service_is_rebalanced),
        cmocka_unit_test(test_which_nodes_give_and_take_a_task),
        cmocka_unit_test(test_a_pass_without_time_examines_one_service),
        cmocka_unit_test(test_which_changes_wake_the_rebalancer),
        cmocka_unit_test(test_when_a_pass_begins_a_move),
        cmocka_unit_test(test_a_rebalancer_that_was_switched_off_begins_again),
        cmocka_unit_test(test_the_move_that_helps_most_comes_first),
        cmocka_unit_test(test_each_of_four_preferences_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
