/* Which order a request gives a task, what follows the task, and when the request is answered. */
#include <errno.h>

#include "base/err.h"
#include "node/manager/admission/order.h"
#include "node/manager/orchestrator/service.h"
#include "node/shared/object/stack.h"
#include "tests/unit/node/manager/support_sketch.h"

#define BASELINE  "h1 s1 t1"
#define ENDED     " t1.state=shutdown "
#define NO_POLICY " s1.restart.condition=none "
#define REPLACED  " t1.order=2 .state=shutdown .desired_state=shutdown "

static enum order_verb verb;

static void say_order(struct plan *p)
{
    const struct task *t = object_task(sketch_get(p, "t1"));
    struct transaction out = { 0 };
    struct errmsg why = { "" };
    const int rc = admit_task_order(&(struct admit){ .store = p->store, .out = &out, .err = &why },
                                    t, (struct order_request){ .verb = verb, .grace_ns = -1 });

    if (rc == -ENOMEM)
        p->err = rc;
    say("%s%s",
        rc < 0                  ? "refused"
        : out.changes.count > 0 ? "stored"
                                : "nothing",
        order_is_needless(t, verb) ? ", 304" : "");
    fields_deinit(&transaction_type, &out);
}

TEST(test_a_stop_is_stored_unless_the_task_stays_down_anyway)
{
    static const struct sketch_case cases[] = {
        { "it runs", "", "stored" },
        { "it is stopping", "t1.order=1", "nothing" },
        { "its policy would restart it", ENDED, "stored, 304" },
        { "its policy would not", ENDED NO_POLICY, "nothing, 304" },
        { "its successor would run on", "t2", "refused" },
        { "another slot does not matter", "t2.slot=2", "stored" },
        { "it is no longer its slot's task", "t1.desired_state=shutdown", "refused" },
    };

    verb = ORDER_STOP;
    check_answers(BASELINE, cases, say_order);
}

TEST(test_a_start_is_stored_for_a_task_that_ends)
{
    static const struct sketch_case cases[] = {
        { "it runs", "", "nothing, 304" },
        { "it is on its way", "t1.state=preparing", "nothing" },
        { "it is stopping", "t1.order=1", "stored" },
        { "it has ended by itself", ENDED NO_POLICY, "stored" },
    };

    verb = ORDER_START;
    check_answers(BASELINE, cases, say_order);
}

static void say_parts(struct plan *p)
{
    const struct order_request asked = { ORDER_STOP, object_task(sketch_get(p, "t2")), -1, 9, 1 };
    const struct task *t = object_task(sketch_get(p, "t1"));
    struct transaction out = { 0 };
    struct errmsg why = { "" };

    p->err =
        admit_task_order(&(struct admit){ .store = p->store, .out = &out, .err = &why }, t, asked);
    if (p->err == 0 && out.changes.count > 0) {
        struct task stored = { 0 };

        p->err =
            fields_decode(&task_type, bytes_slice(&out.changes.items[0].object), &stored, &why);
        say("%#x", stored.order);
        fields_deinit(&task_type, &stored);
    }
    fields_deinit(&transaction_type, &out);
}

TEST(test_a_stop_records_its_signal_and_whether_it_has_a_grant)
{
    static const struct sketch_case cases[] = {
        { "from a worker", "", "0x1090101" },
        { "from a manager", "h1.spec.role=manager", "0x1090001" },
        { "with the label", "s2.container.labels[" LABEL_SOCKET_CONTROL "]=true", "0x1090001" },
        { "a grant makes a stop last", "h1.spec.role=manager t1.order=257", "0x1" },
        { "a worker does not shorten one", "t1.order=1", "" },
    };

    check_answers(BASELINE " h1.spec.role=worker s2 t2.service_id=s2 .labels[" STACK_LABEL
                           "]=tools",
                  cases, say_parts);
}

static void say_restart(struct plan *p)
{
    const struct restart r =
        restart_decide(p, object_service(sketch_get(p, "s1")), object_task(sketch_get(p, "t1")));

    say("%s", !r.allowed ? "never" : r.at <= p->now.wall ? "now" : "later");
}

TEST(test_an_order_overrides_the_restart_policy)
{
    static const struct sketch_case cases[] = {
        { "stopped", ENDED "t1.order=1", "never" },
        { "stopped, and its node is lost", "t1.order=1 h1.state=down", "never" },
        { "stopped without a grant", ENDED "t1.order=257", "never" },
        { "and its node is lost", ENDED NO_POLICY "t1.order=257 h1.state=down", "now" },
        { "or drained", ENDED "t1.order=257 h1.availability=drain", "now" },
        { "or removed", ENDED "t1.order=257 -h1", "now" },
        { "restarted", ENDED NO_POLICY "t1.order=2", "now" },
        { "without a back-off", "t1.state=failed .timestamp=-1s .restart_count=5 .order=2", "now" },
    };

    check_answers(BASELINE, cases, say_restart);
}

static void say_node(struct plan *p)
{
    const struct id id = sketch_id("t2");
    struct schedule *s = schedule_new(p);

    if (s != NULL)
        schedule_task(s, p, &id);
    say("%.2s", str_or(plan_get_task(p, &id)->node_id.text + 1, "no"));
}

TEST(test_a_started_task_returns_to_its_writable_binds)
{
    static const struct sketch_case cases[] = {
        { "although another node has less to do", "", "h1" },
        { "also after an update", "t2.spec_version=2", "h1" },
        { "it waits for a paused node", "h1.availability=pause", "no" },
        { "but not for a lost one", "h1.state=down", "h2" },
        { "or a drained one", "h1.availability=drain", "h2" },
        { "a read-only bind does not hold it", "s1.mounts.0.read_only", "h2" },
        { "nor does a socket", "s1.mounts.0.source=/run/docker.sock", "h2" },
    };

    check_answers(BASELINE REPLACED
                  "t1.running_since=-1h s1.mounts.0.type=bind .source=/srv .target=/a "
                  "h2 s2 t3.service_id=s2 t2.node_id= t2.state=pending",
                  cases, say_node);
}

static void say_outcome(struct plan *p)
{
    const struct task asked = { .id = sketch_id("t1"), .service_id = sketch_id("s1"), .slot = 1 };
    const int rc = order_outcome(p->store, &asked, verb, &(struct errmsg){ "" });

    say("%s", rc == 0 ? "done" : rc == ERR_UNAVAILABLE ? "waits" : "failed");
}

TEST(test_a_stop_is_done_when_the_node_says_so)
{
    static const struct sketch_case cases[] = {
        { "it still runs", "t1.order=1", "waits" },
        { "a lost node may still run it", "t1.order=1 h1.state=down", "waits" },
        { "it has ended", ENDED "t1.order=1", "done" },
        { "an update has replaced it", ENDED "t1.order=1 .desired_state=shutdown t2", "failed" },
    };

    verb = ORDER_STOP;
    check_answers(BASELINE, cases, say_outcome);
}

TEST(test_a_restart_is_done_when_the_successor_runs)
{
    static const struct sketch_case cases[] = {
        { "the old one still runs", "t1.order=2", "waits" },
        { "the new one is prepared", REPLACED "t2.state=preparing", "waits" },
        { "another slot runs", REPLACED "t2.slot=2", "waits" },
        { "it runs", REPLACED "t2", "done" },
        { "the history keeps no task", "-t1 t2", "done" },
        { "it has run already", REPLACED "t2.state=complete", "done" },
        { "it cannot start", REPLACED "t2.state=rejected", "failed" },
        { "it was stopped again", "t1.order=1", "failed" },
    };

    verb = ORDER_RESTART;
    check_answers(BASELINE, cases, say_outcome);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_stop_is_stored_unless_the_task_stays_down_anyway),
        cmocka_unit_test(test_a_start_is_stored_for_a_task_that_ends),
        cmocka_unit_test(test_a_stop_records_its_signal_and_whether_it_has_a_grant),
        cmocka_unit_test(test_a_started_task_returns_to_its_writable_binds),
        cmocka_unit_test(test_an_order_overrides_the_restart_policy),
        cmocka_unit_test(test_a_stop_is_done_when_the_node_says_so),
        cmocka_unit_test(test_a_restart_is_done_when_the_successor_runs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
