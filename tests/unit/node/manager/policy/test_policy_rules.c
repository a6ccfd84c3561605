/* When replaced and removed objects are deleted or restored, and what the autoscaler makes of reports. */
#include <errno.h>

#include "node/manager/policy/data_versions.h"
#include "node/manager/policy/policies.h"
#include "node/manager/policy/removed.h"
#include "tests/unit/node/manager/support_sketch.h"

#define SECRET_OF(spec, k)  " " #spec ".secrets.0.secret_id=@" #k " .secret_name=key "
#define CONFIG_OF(spec, c)  " " #spec ".configs.0.config_id=@" #c " .config_name=page "
#define NETWORK_OF(spec, n) " " #spec ".task.networks.0.target=@" #n " "
#define HAD                 " s1.previous_spec.image=web "
#define UPDATE(state)       " s1.update_status.state=" #state " "
#define OUTCOME(state)      " s1.revisions.0.number=1 .outcome=" #state " "
#define DEPLOYING                                                                       \
    " a1.good=1 .revisions.0.number=1 .state=done .content=r1 a1.revisions.1.number=2 " \
    " r1.services.0.name=kept r1.services.1.name=web .spec.image=web "

/* --- Secrets, configs and networks */

static void run_policies(struct plan *p)
{
    struct policies all = { 0 };

    policies_pass(&all, p, NULL, NULL);
    assert_true(all.knows_replaced || p->err != 0);
    policies_clear(&all);
}

TEST(test_a_replaced_version_is_deleted_when_nothing_needs_it)
{
#define TASK_HAS   "t1.image=web" SECRET_OF(t1, k1)
#define REMOVED    " k1.is_removed "
#define ROLLS_BACK HAD SECRET_OF(s1.previous_spec, k1)
    static const struct sketch_case cases[] = {
        { "an unused secret", "", "-k1" },
        { "an unused config", "c1.replaced_by=page c2", "-k1 -c1" },
        { "not the last version", "k1.replaced_by=", "" },
        { "not one that the pass has restored", "| k1.replaced_by=", "" },
        { "one that the pass has deleted", "| -k1", "" },
        { "not while a service uses it", SECRET_OF(s1, k1), "" },
        { "not while a service uses the config", "c1.replaced_by=page" CONFIG_OF(s1, c1), "-k1" },
        { "a service uses another version", SECRET_OF(s1, k2), "-k1" },
        { "the pass has removed that service", SECRET_OF(s1, k1) "| -s1", "-k1" },
        { "a service has no container", "s1.container=", "-k1" },
        { "not while an update may roll back to it", ROLLS_BACK UPDATE(updating), "" },
        { "that update is over", ROLLS_BACK UPDATE(completed), "-k1" },
        { "an update has nothing to do with it", HAD UPDATE(updating), "-k1" },
        { "not while a task runs with it", TASK_HAS, "" },
        { "not while a task waits for a node", TASK_HAS "t1.state=pending .node_id=", "" },
        { "not while a task may still start", TASK_HAS "t1.state=assigned .desired_state=shutdown",
          "" },
        { "a task runs without it", "t1", "-k1" },
        { "the task has ended", TASK_HAS "t1.state=failed", "-k1" },
        { "the task was given up before it got a node",
          TASK_HAS "t1.state=pending .desired_state=shutdown", "-k1" },
        { "the task was given up with its node", TASK_HAS "t1.desired_state=shutdown h1.state=down",
          "-k1" },

        { "a removed secret outlasts an update with failures",
          REMOVED ROLLS_BACK UPDATE(completed) OUTCOME(failed), "" },
        { "a replaced secret does not", ROLLS_BACK UPDATE(completed) OUTCOME(failed), "-k1" },
        { "a removed secret that nothing needs", REMOVED, "-k1" },
    };

    check_effects("z1 h1 s1 k1.replaced_by=key k2", cases, run_policies);
}

static void ask_policies_after_change(struct plan *p)
{
    static const char *const names[] = { "k1", "c1", "n1" };
    struct policies all = { .knows_replaced = true, .deadline = MONO_NEVER };

    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        const struct store_change c = sketch_change(p, names[i]);

        if (c.before != c.after)
            policies_changed(&all, &c);
    }
    say("%s", all.deadline <= p->now.mono ? "now, " : "");
    if (!all.knows_replaced) /* memory was short, so it searches the store, which lacks the change */
        p->err = -ENOMEM;
    policies_pass(&all, p, NULL, NULL);
    say("in %d s", (int)((all.deadline - p->now.mono) / NS_PER_S));
    policies_clear(&all);
}

TEST(test_a_version_is_watched_from_the_moment_it_is_replaced)
{
    /* The two minutes are the rebalancer's. */
    static const struct sketch_case cases[] = {
        { "a replaced secret", "| k1.replaced_by=key", "now, in 5 s" },
        { "a replaced config", "| c1.replaced_by=page", "now, in 5 s" },
        { "another change of a secret", "| k1.labels[a]=b", "in 120 s" },
        { "a deleted secret", "| -k1", "in 120 s" },
        { "a removed network", "| n1.pending_delete .former_name=net", "in 120 s" },
        { "the store is searched only once", "k1.replaced_by=key", "in 120 s" },
    };

    check_answers("z1 k1 c1 n1", cases, ask_policies_after_change);
}

static void ask_needed(struct plan *p)
{
    const struct id network = sketch_id("n1"), secret = sketch_id("k1");

    say("%s%s", removed_network_is_needed(p->store, &network) ? "network" : "",
        rollback_needs(p->store, OBJECT_SECRET, &secret) ? "secret" : "");
}

TEST(test_what_a_rollback_may_need)
{
#define HAD_NETWORK        NETWORK_OF(s1.previous_spec, n1)
#define GOOD_NETWORK(name) DEPLOYING "r1.services.1.spec.task.networks.0.target=" #name " "
#define GOOD_SECRET(name) \
    DEPLOYING "r1.services.1.spec.secrets.0.secret_id=- .secret_name=" #name " "
    static const struct sketch_case cases[] = {
        { "nothing", "", "" },
        { "a network that a service uses", NETWORK_OF(s1, n1), "network" },
        { "the network from before an update", HAD_NETWORK UPDATE(updating), "network" },
        { "the secret from before an update", HAD SECRET_OF(s1.previous_spec, k1) UPDATE(paused),
          "secret" },
        { "not in an update without a previous spec", UPDATE(updating), "" },
        { "not after an update that is done", HAD_NETWORK UPDATE(completed) OUTCOME(done), "" },
        { "after an update that has tolerated failures",
          HAD_NETWORK UPDATE(completed) OUTCOME(failed), "network" },
        { "not after an update without a history", HAD_NETWORK UPDATE(completed), "" },
        { "not after a change that replaced no task", HAD_NETWORK OUTCOME(failed), "" },
        { "the network of a stack's good revision", GOOD_NETWORK(net), "network" },
        { "the secret of a stack's good revision", GOOD_SECRET(key), "secret" },
        { "also before it is removed", GOOD_SECRET(k1) "k1.rotation=", "secret" },
        { "not a network of another name", GOOD_NETWORK(other), "" },
        { "not a secret of another name", GOOD_SECRET(other), "" },
        { "not after the deploy", GOOD_NETWORK(net) "a1.revisions.1.state=done", "" },
        { "not in a stack's first deploy", GOOD_NETWORK(net) "a1.good=", "" },
        { "not what is deleted already", GOOD_NETWORK(net) "-n1", "" },
    };

    check_answers("s1 n1.pending_delete .former_name=net k1.is_removed .replaced_by=key", cases,
                  ask_needed);
}

static void ask_removed(struct plan *p)
{
    for (unsigned kind = OBJECT_TASK; kind <= OBJECT_CONFIG; kind++) {
        const struct object *o = removed_find_name(p->store, kind, "key");

        say("%.2s", o == NULL ? "" : o->id.text + 1);
    }
}

TEST(test_a_name_finds_the_newest_removed_object_that_had_it)
{
#define GONE(o, name, time) " " #o ".is_removed .replaced_by=" #name " .created_at=" time " "
    static const struct sketch_case cases[] = {
        { "a secret", GONE(k1, key, "-1h"), "k1" },
        { "a config", GONE(c1, key, "-1h"), "c1" },
        { "a network", "n1.pending_delete .former_name=key", "n1" },
        { "not one of another name", GONE(k1, other, "-1h"), "" },
        { "not one that is present", "k1.name=key n1.name=key", "" },
        { "not one that was only replaced", "k1.replaced_by=key", "" },
        { "the newer one is later", GONE(k1, key, "-1h") GONE(k2, key, "-1m"), "k2" },
        { "the newer one is earlier", GONE(k1, key, "-1m") GONE(k2, key, "-1h"), "k1" },
        { "the first of two of one age", GONE(k1, key, "-1h") GONE(k2, key, "-1h"), "k1" },
    };

    check_answers("t1", cases, ask_removed);
}

static void restore(struct plan *p)
{
    removed_restore(p, object_service(sketch_get(p, "s1")));
}

TEST(test_a_rollback_restores_what_the_service_uses)
{
#define KEY_IS_GONE SECRET_OF(s1, k1) "k1.is_removed .replaced_by=key "
    static const struct sketch_case cases[] = {
        { "a secret", KEY_IS_GONE, "k1.rotation= .name=key" },
        { "a config", CONFIG_OF(s1, c1) "c1.is_removed .replaced_by=page",
          "c1.rotation= .name=page" },
        { "a network", NETWORK_OF(s1, n1) "n1.pending_delete .former_name=net",
          "n1.pending_delete= .former_name= .name=net" },
        { "without its name if that is taken", KEY_IS_GONE "k2.name=key", "k1.is_removed=" },
        { "also if the pass has taken it", KEY_IS_GONE "k2 | k2.name=key", "k1.is_removed=" },
        { "a network without a former name keeps its name", NETWORK_OF(s1, n1) "n1.pending_delete",
          "n1.pending_delete=" },
        { "not a version that was only replaced", KEY_IS_GONE ".is_removed=", "" },
        { "not what is deleted already", SECRET_OF(s1, k1), "" },
        { "not the host's network", "s1.task.networks.0.target=host", "" },
        { "nothing for a service that is gone", KEY_IS_GONE "-s1", "" },
    };

    check_effects("s1", cases, restore);
}

static void catch_up(struct plan *p)
{
    struct service *s = plan_edit_service(p, &sketch_get(p, "s1")->id);

    if (s != NULL)
        p->err = data_catch_up(p->store, OBJECT_SECRET, &s->spec.task, &s->previous_spec->task);
}

TEST(test_an_earlier_spec_gets_the_versions_of_later_rotations)
{
    static const struct sketch_case cases[] = {
        { "the version that the service has", SECRET_OF(s1, k2), SECRET_OF(s1.previous_spec, k2) },
        { "the last one, if the service has none", "", SECRET_OF(s1.previous_spec, k3) },
        { "another secret of the service does not count", "k4.rotation.count=9" SECRET_OF(s1, k4),
          SECRET_OF(s1.previous_spec, k3) },
        { "nor does one that is deleted", SECRET_OF(s1, k4), SECRET_OF(s1.previous_spec, k3) },
        { "its own, if the service still has that too",
          SECRET_OF(s1, k2) "s1.secrets.1.secret_id=@k1", "" },
        { "not a new secret of that name", "k3.rotation.count=0", "" },
        { "none, if the name is gone", "-k3", "" },
        { "none, if its own is deleted", "-k1", "" },
    };

    check_effects(
        "k1.replaced_by=key k2.replaced_by=key .count=1 k3.name=key .count=2" HAD SECRET_OF(
            s1.previous_spec, k1) ".secret_name=old",
        cases, catch_up);
}

/* --- Autoscaling */

#define SCALING(label, value) " s1.labels[" LABEL_AUTOSCALE_##label "]=" #value " "
#define SCALED \
    "h1 s1.replicas=2 t1 t2.slot=2" SCALING(MAX, 6) SCALING(REQUESTS, 10) SCALING(DOWN_DELAY, 6s)

static void reconcile(struct plan *p)
{
    const struct id service = sketch_id("s1");
    struct policies all = { 0 };

    policies_reconcile(&all, p, &service);
    policies_clear(&all);
}

TEST(test_the_live_tasks_of_an_autoscaled_service_are_measured)
{
#define MEASURED " s1.autoscale t1.measured t2.measured "
    static const struct sketch_case cases[] = {
        { "from the start", "", MEASURED },
        { "also a later task", MEASURED "t3.slot=3", "t3.measured" },
        { "not a task that stops", "t2.desired_state=shutdown", "s1.autoscale t1.measured" },
        { "until the labels are removed",
          MEASURED "s1.labels=", "s1.autoscale= t1.measured= t2.measured=" },
        { "not without labels", "s1.labels=", "" },
        { "not of a service that is gone", "-s1", "" },
    };

    check_effects(SCALED, cases, reconcile);
}

struct load_case {
    const char *why, *change;
    int requests, cpus; /* of each task, per second */
    const char *log;    /* of the service's status, with the second of each change */
    int idle_from, silent_from;
    bool is_from_other_node, has_stopped_clock;
};

static void report_load(struct autoscaler *a, const struct store *s, const struct load_case *c,
                        int second)
{
    const int busy = c->idle_from == 0 ? second : MIN(second, c->idle_from);
    const struct id node = sketch_id(c->is_from_other_node ? "h2" : "h1");

    for (char name[] = "t1"; name[1] <= '3'; name[1]++) {
        const struct task_load load = {
            .task_id = sketch_id(name),
            .read_at = (uint64_t)(c->has_stopped_clock ? 1 : 1 + second) * NS_PER_S,
            .cpu_ns = (uint64_t)(1000 + c->cpus * busy) * NS_PER_S,
            .connections = (uint64_t)(1000 + c->requests * busy)
        };

        autoscaler_measured(a, s, &node, &load, SKETCH_MONO + (mono_ns)second * NS_PER_S);
    }
}

static void say_status(const struct service *before, const struct service *after, int second)
{
    const struct autoscale_status *was = before->autoscale, *is = after->autoscale;

    if (is->scaled_at != was->scaled_at)
        say("%d: %s; ", second, is->message + strlen("scaled from "));
    if (is->limited != was->limited)
        say("%d: %s; ", second, is->limited ? "limited" : "not limited");
    if (is->unmeasured != was->unmeasured)
        say("%d: %s; ", second, is->unmeasured ? "unmeasured" : "measured");
}

static void run_autoscaler(struct autoscaler *a, struct store *s, int second)
{
    const struct id id = sketch_id("s1");
    struct transaction t = { 0 };
    struct store_changes changes;
    struct plan p;

    plan_init(&p, s,
              (struct control_time){ .mono = SKETCH_MONO + (mono_ns)second * NS_PER_S,
                                     .wall = STATE_NOW + second * (wall_ns)NS_PER_S },
              NULL);
    if (second == 0)
        autoscaler_reconcile(a, &p, store_service(s, &id));
    assert_int_equal(autoscaler_pass(a, &p),
                     SKETCH_MONO + (mono_ns)(second / 3 + 1) * LOAD_INTERVAL_NS);
    say_status(store_service(s, &id), plan_get_service(&p, &id), second);
    assert_int_equal(plan_finish(&p, &t), 0);
    plan_deinit(&p);
    assert_int_equal(store_apply(s, store_applied(s) + 1, &t, &changes, NULL), 0);
    fields_deinit(&transaction_type, &t);
}

TEST(test_which_reports_change_the_replicas)
{
#define TO_4(load)   "2 to 4 replicas at " load " requests/s per task (target 10); "
#define TO_3         "6: 2 to 3 replicas at 20.00 requests/s per task (target 10); 6: limited; "
#define TO_1(from)   from " to 1 replicas at 0.00 requests/s per task (target 10); "
#define TO_4_BY_CPU  "2 to 4 replicas at 1.00 CPUs per task (target 0.5); "
#define JUST_STARTED " t1.running_since=0s t2.running_since=0s "
#define LOAD(r, c)   .requests = (r), .cpus = (c)
    static const struct load_case cases[] = {
        { "a load at the target", "", LOAD(10, 0), .log = "" },
        { "twice that, in two decisions", "", LOAD(20, 0), .log = "6: " TO_4("20.00") },
        { "no load, after the delay", "", LOAD(0, 0), .log = "9: " TO_1("2") },
        { "no load during an update", UPDATE(updating), LOAD(0, 0), .log = "" },
        { "an unhealthy task is not counted as a server", "t2.healthy=", LOAD(20, 0),
          .log = "6: " TO_4("40.00") },
        { "the load of a task that stops", "t2.desired_state=shutdown", LOAD(20, 0), .log = "" },
        { "a task that starts owes no report", "t2.state=starting", LOAD(20, 0), .log = "" },
        { "reports of another node", "", LOAD(20, 0), .is_from_other_node = true,
          .log = "33: unmeasured; " },
        { "one report gives no rate", "", LOAD(20, 0), .silent_from = 1,
          .log = "33: unmeasured; " },
        { "a rate lasts for three intervals", "", LOAD(10, 0), .silent_from = 4,
          .log = "39: unmeasured; " },
        { "a clock that stands still", "", LOAD(20, 0), .has_stopped_clock = true,
          .log = "33: unmeasured; " },
        { "requests that go back", "", LOAD(-1, 0), .log = "33: unmeasured; " },
        { "CPU time that goes back", "", LOAD(20, -1), .log = "33: unmeasured; " },
        { "the maximum is reported while it limits", SCALING(MAX, 3), LOAD(20, 0), .log = TO_3 },
        { "and for ten intervals afterwards", SCALING(MAX, 3) SCALING(DOWN_DELAY, 1h), LOAD(20, 0),
          .idle_from = 6, .log = TO_3 "36: not limited; " },
        { "but not below the maximum", SCALING(MAX, 3), LOAD(20, 0), .idle_from = 6,
          .log = TO_3 "15: " TO_1("3") "15: not limited; " },
        { "CPU", SCALING(CPU, 0.5), LOAD(0, 1), .log = "6: " TO_4_BY_CPU },
        { "CPU after the warm-up", SCALING(CPU, 0.5) JUST_STARTED, LOAD(0, 1),
          .log = "36: " TO_4_BY_CPU },
        { "requests need no warm-up", JUST_STARTED, LOAD(20, 0), .log = "6: " TO_4("20.00") },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct sketch sk = { 0 };
        struct store *s = sketch_store(&sk, SCALED MEASURED, cases[i].change);
        struct autoscaler a = { 0 };

        print_message("  %s\n", cases[i].why);
        sketch_answer[0] = '\0';
        for (int second = 0; second < 45; second++) {
            if (second % 3 == 0 && (cases[i].silent_from == 0 || second < cases[i].silent_from))
                report_load(&a, s, &cases[i], second);
            run_autoscaler(&a, s, second);
        }
        assert_string_equal(sketch_answer, cases[i].log);
        autoscaler_clear(&a);
        assert_int_equal(a.samples.count + a.watches.count, 0);
        sketch_clear(&sk);
        store_free(s);
    }
}

/* The planned changes arrive after the reports, and before the decision. */
static void ask_remembered(struct plan *p)
{
    const struct store_change task = sketch_change(p, "t1");
    const struct id service = sketch_id("s1");
    struct policies all = { 0 };

    (void)oom_has_failed(); /* a task would count as not measured */
    report_load(&all.autoscaler, p->store, &(struct load_case){ 0 }, 0);
    policies_changed(&all, &task);
    assert_int_equal(timers_set(&all.autoscaler.due, &service, p->now.mono), 0);
    say("%s", autoscaler_pass(&all.autoscaler, p) == MONO_NEVER ? "ends" : "goes on");
    say(" with %zu", all.autoscaler.samples.count);
    policies_clear(&all);
}

TEST(test_the_autoscaler_keeps_only_what_it_can_use)
{
    static const struct sketch_case cases[] = {
        { "a sample for each task", "", "goes on with 2" },
        { "none for a task that is not measured", "t1.measured=", "goes on with 1" },
        { "none for a task that does not run", "t1.state=failed", "goes on with 1" },
        { "none for a task that is deleted", "| -t1", "goes on with 1" },
        { "no timer for a service that is gone", "| -s1", "ends with 2" },
        { "no timer for a service without a status", "s1.autoscale=", "ends with 2" },
        { "no timer for invalid labels", SCALING(MAX, many), "ends with 2" },
    };

    check_answers(SCALED MEASURED, cases, ask_remembered);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_replaced_version_is_deleted_when_nothing_needs_it),
        cmocka_unit_test(test_a_version_is_watched_from_the_moment_it_is_replaced),
        cmocka_unit_test(test_what_a_rollback_may_need),
        cmocka_unit_test(test_a_name_finds_the_newest_removed_object_that_had_it),
        cmocka_unit_test(test_a_rollback_restores_what_the_service_uses),
        cmocka_unit_test(test_an_earlier_spec_gets_the_versions_of_later_rotations),
        cmocka_unit_test(test_the_live_tasks_of_an_autoscaled_service_are_measured),
        cmocka_unit_test(test_which_reports_change_the_replicas),
        cmocka_unit_test(test_the_autoscaler_keeps_only_what_it_can_use),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
