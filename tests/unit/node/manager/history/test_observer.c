/* What the leader records in the history, and which of it receivers get. */
#include <stdio.h>

#include "base/unconst.h"
#include "node/manager/history/observer.h"
#include "tests/support/unit.h"

#define SECOND   ((int64_t)NS_PER_S)
#define HOUR     (3600 * SECOND)
#define NOW      (1700000000 * SECOND) /* the time of every change in the store */
#define RECEIVER 7

enum { SELF = 1, OTHER = 2, SERVICE = 10, VOLUME = 20 }; /* the numbers of ids */

static struct store *store;
static struct history history;
static struct observer observer;
static struct observation seen;
static struct cluster_health health;

/* Ids sort as their numbers do. */
static struct id id_of(unsigned number)
{
    struct id id = { "" };

    (void)snprintf(id.text, sizeof(id.text), "%025u", number);
    return id;
}

/* Copies the object into the store. */
static void add(unsigned kind, const struct object *o)
{
    struct transaction t = { .at = NOW };
    struct store_changes changes;
    struct errmsg why = { "" };

    assert_int_equal(transaction_create(&t, kind, o), 0);
    if (store_apply(store, store_applied(store) + 1, &t, &changes, &why) < 0)
        fail_msg("the store refuses the %s: %s", object_kind_text(kind), why.text);
    fields_deinit(&transaction_type, &t);
}

static void begin(const char *why)
{
    struct receiver receivers[] = {
        { unconst("pulse"), RECEIVER_HEARTBEAT, unconst("http://a.test"), .number = RECEIVER + 1 },
        { unconst("chat"), RECEIVER_SLACK, unconst("http://a.test"), .number = RECEIVER },
    };
    struct cluster c = { .id = id_of(100), .subnet_size = 24, .receivers = { receivers, 2 } };
    struct service s = { .id = id_of(SERVICE), .spec.name = unconst("web") };
    struct node self = { .id = id_of(SELF), .description.hostname = unconst("h1") };

    print_message("  %s\n", why);
    assert_int_equal(store_new(&store), 0);
    add(OBJECT_CLUSTER, cluster_object(&c));
    add(OBJECT_SERVICE, service_object(&s));
    add(OBJECT_NODE, node_object(&self));
    history = (struct history){ 0 };
    health = (struct cluster_health){ .is_unlimited = true };
    observer = (struct observer){ .history = &history };
    prng_init(&observer.random, 1);
    seen =
        (struct observation){ store, id_of(SELF), NOW, NS_PER_S, .leads = true, .health = &health };
}

static void clear_findings(void)
{
    fields_deinit(&cluster_health_type, &health);
    health = (struct cluster_health){ .is_unlimited = true };
}

static void end(void)
{
    clear_findings();
    observer_deinit(&observer);
    fields_deinit(&history_type, &history);
    store_free(store);
}

static void observe(int seconds)
{
    for (int i = 0; i < seconds; i++) {
        observer_step(&observer, &seen);
        seen.now += SECOND;
        seen.mono += NS_PER_S;
    }
}

static void find(enum finding_kind kind, unsigned subject)
{
    const struct id id = id_of(subject);

    finding_add_with(&health, kind, &id, PARTICULARS("a", "b", "c"), "problem");
}

/* `wanted` has "KIND:SEVERITY" for each notice of that subject, then "xN" if repeats are merged, and "!" if it is sent. */
static void assert_history(unsigned subject, const char *wanted)
{
    const struct id id = id_of(subject);
    struct buf text;

    buf_init(&text, KIB);
    for (size_t i = 0; i < history.notices.count; i++) {
        const struct notice *n = &history.notices.items[i];

        if (!id_equal(&n->subject, &id))
            continue;
        buf_putf(&text, "%s%s:%s", text.len > 0 ? " " : "", n->kind, n->severity);
        if (n->count != 1)
            buf_putf(&text, "x%u", (unsigned)n->count);
        buf_put_str(&text, notice_is_owed(n, RECEIVER) ? "!" : "");
        assert_false(notice_is_owed(n, RECEIVER + 1));
    }
    if (!slice_equal(buf_slice(&text), slice_of_str(wanted)))
        fail_msg("the history has \"%.*s\", not \"%s\"", (int)text.len,
                 (const char *)buf_slice(&text).ptr, wanted);
    buf_deinit(&text);
}

static const struct notice *newest(void)
{
    return &history.notices.items[history.notices.count - 1];
}

/* --- Findings */

TEST(test_a_finding_is_sent_once_it_has_lasted_and_again_when_it_worsens_or_ends)
{
    enum {
        NOTE = 1,
        WARNING = 2,
        ERROR = 4,
        ELSEWHERE = 8 /* another subject, and another code */
    };
    static const struct {
        const char *why;
        struct {
            unsigned findings;
            int observations; /* a second apart */
        } phases[3];
        const char *history;
    } cases[] = {
        { "a warning of nine seconds", { { WARNING, 10 } }, "" },
        { "a warning of ten seconds", { { WARNING, 11 } }, "began:warning!" },
        { "a lasting error is sent once", { { ERROR, 60 } }, "began:error!" },
        { "a note is not recorded", { { NOTE, 60 } }, "" },
        { "an interruption restarts the wait", { { WARNING, 8 }, { 0, 1 }, { WARNING, 8 } }, "" },
        { "the most severe finding counts", { { WARNING | ERROR, 30 } }, "began:error!" },
        { "a warning turns into an error",
          { { WARNING, 11 }, { ERROR, 11 } },
          "began:warning! began:error!" },
        { "an error turns into a warning", { { ERROR, 11 }, { WARNING, 30 } }, "began:error!" },
        { "it is gone for nine seconds",
          { { ERROR, 11 }, { 0, 10 }, { ERROR, 30 } },
          "began:error!" },
        { "it is gone for ten seconds", { { ERROR, 11 }, { 0, 11 } }, "began:error! ended:note!" },
        { "an end is sent once", { { ERROR, 11 }, { 0, 60 } }, "began:error! ended:note!" },
        { "it turns into a note", { { ERROR, 11 }, { NOTE, 11 } }, "began:error! ended:note!" },
        { "other findings do not keep it open",
          { { ERROR, 11 }, { ELSEWHERE, 11 } },
          "began:error! ended:note! began:warning!" },
        { "it returns",
          { { ERROR, 11 }, { 0, 11 }, { WARNING, 11 } },
          "began:error! ended:note! began:warning!" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].why);
        for (size_t k = 0; k < ARRAY_LEN(cases[i].phases); k++) {
            const unsigned findings = cases[i].phases[k].findings;

            clear_findings();
            if (findings & NOTE)
                find(FINDING_NODE_RECOVERS, OTHER);
            if (findings & WARNING)
                find(FINDING_NODE_IMPAIRED, OTHER);
            if (findings & ERROR)
                find(FINDING_NODE_UNFIT, OTHER);
            if (findings & ELSEWHERE) {
                find(FINDING_NODE_UNFIT, SELF);
                observe(1);
                find(FINDING_NODE_DOWN, OTHER);
            }
            observe(cases[i].phases[k].observations);
        }
        assert_history(OTHER, cases[i].history);
        end();
    }
}

TEST(test_a_notice_has_the_texts_of_its_finding_and_the_time_of_the_change)
{
    begin("a node is down");
    find(FINDING_NODE_DOWN, OTHER);
    observe(15);
    assert_string_equal(newest()->message, "problem");
    assert_string_equal(newest()->remedy, health.findings.items[0].remedy);
    assert_int_equal(newest()->at, NOW);
    clear_findings();
    observe(15);
    assert_string_equal(newest()->message, "problem");
    assert_int_equal(newest()->at, NOW + 15 * SECOND);
    end();
}

TEST(test_two_leaders_that_record_the_same_change_make_one_notice)
{
    struct history of_first;

    begin("the first leader is cut off before the others have copied its notices");
    find(FINDING_NODE_DOWN, OTHER);
    observe(11);
    of_first = history;
    history = (struct history){ 0 };
    observe(11);
    for (size_t i = 0; i < of_first.notices.count; i++)
        assert_int_equal(history_merge(&history, &of_first.notices.items[i]), 0);
    assert_history(OTHER, "began:warning!");
    fields_deinit(&history_type, &of_first);
    end();
}

static size_t count_notices(const char *kind, enum finding_kind code)
{
    size_t count = 0;

    for (size_t i = 0; i < history.notices.count; i++)
        count +=
            notice_is(&history.notices.items[i], kind) &&
            strcmp(history.notices.items[i].code, enum_text(&finding_kind_names, (int)code)) == 0;
    return count;
}

TEST(test_a_storm_of_problems_is_counted_and_hides_no_other_code)
{
    static const enum finding_kind storms[] = { FINDING_JOB_FAILED,     FINDING_LABEL,
                                                FINDING_AWAITS_RESTORE, FINDING_MIRROR_FULL,
                                                FINDING_TRIAL_LATE,     FINDING_REPLACED_DATA };

    begin("250 problems of one code, and then of six codes");
    for (unsigned k = 0; k < ARRAY_LEN(storms); k++) {
        for (unsigned i = 0; i < 250; i++)
            find(storms[k], 1000 + i);
        if (k > 0)
            continue;
        observe(22);
        assert_int_equal(count_notices(NOTICE_BEGAN, storms[0]), 200);
        assert_string_equal(newest()->message,
                            "50 more problems of the code job_run are not recorded one by one");
    }
    observe(11);
    find(FINDING_BACKUP_FAILS, VOLUME);
    observe(11);
    assert_history(VOLUME, "began:error!");
    assert_int_equal(count_notices(NOTICE_BEGAN, FINDING_MANY_PROBLEMS), ARRAY_LEN(storms));
    assert_in_range(history.notices.count, NOTICES_MAX / 2, NOTICES_MAX / 2 + 20);
    clear_findings();
    observe(11);
    assert_int_equal(count_notices(NOTICE_ENDED, storms[0]), 200);
    assert_int_equal(count_notices(NOTICE_ENDED, FINDING_MANY_PROBLEMS), ARRAY_LEN(storms));
    end();
}

TEST(test_a_problem_that_comes_and_goes_is_not_told_each_time)
{
    static const struct {
        const char *why;
        enum finding_kind kind;
        int present, absent; /* seconds */
        const char *history; /* after four rounds */
    } cases[] = {
        { "it returns soon", FINDING_NODE_IMPAIRED, 20, 60,
          "began:warning! ended:note! began:warning!" },
        { "it never lasts", FINDING_NODE_IMPAIRED, 3, 60, "began:warning!" },
        { "it never lasts, and is rare", FINDING_NODE_IMPAIRED, 3, 1000, "" },
        { "tasks are often missing for a moment", FINDING_SERVICE_NOT_CONVERGED, 3, 60, "" },
        { "it returns late", FINDING_NODE_IMPAIRED, 20, 1000,
          "began:warning! ended:note! began:warning! ended:note! began:warning! ended:note! "
          "began:warning! ended:note!" },
        { "doctor shows failing deliveries until their end", FINDING_NOT_DELIVERED, 20, 60,
          "began:warning! ended:note! began:warning! ended:note! began:warning! ended:note! "
          "began:warning! ended:note!" },
        { "each outage of a node is told", FINDING_NODE_DOWN, 20, 60,
          "began:warning! ended:note! began:warning! ended:note! began:warning! ended:note! "
          "began:warning! ended:note!" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].why);
        for (int round = 0; round < 4; round++) {
            find(cases[i].kind, OTHER);
            observe(cases[i].present);
            clear_findings();
            observe(cases[i].absent);
        }
        assert_history(OTHER, cases[i].history);
        observe(15 * 60);
        assert_int_equal(count_notices(NOTICE_ENDED, cases[i].kind),
                         count_notices(NOTICE_BEGAN, cases[i].kind));
        end();
    }
}

TEST(test_what_only_a_node_knows_is_over_only_when_that_node_says_so)
{
    struct node_probe probe = { .node = id_of(SELF) };

    begin("a certificate expires");
    find(FINDING_CERTIFICATE_EXPIRES, SELF);
    seen.reported_to = 1;
    observe(20);
    assert_history(SELF, "");
    observe(1);
    assert_history(SELF, "began:warning!");
    clear_findings();
    seen.reported_to = 0;
    observe(60); /* a new leader has not asked yet */
    seen.survey = &(struct survey){ { &probe, 1 } };
    observe(60); /* the node does not answer */
    assert_history(SELF, "began:warning!");
    probe.result = PROBE_ANSWERED;
    observe(11);
    assert_history(SELF, "began:warning! ended:note!");
    end();
}

TEST(test_only_its_manager_calls_a_missing_leader_over)
{
    static const struct {
        const char *why;
        enum finding_kind kind;
        unsigned subject;
        bool leads, is_member, is_manager;
        const char *history;
    } cases[] = {
        { "its own finding", FINDING_NO_LEADER, SELF, false, true, true,
          "began:error! ended:note!" },
        { "that of another manager", FINDING_NO_LEADER, OTHER, true, true, true, "began:error!" },
        { "that of a demoted manager", FINDING_NO_LEADER, OTHER, true, true, false,
          "began:error! ended:note" },
        { "that of a removed manager", FINDING_NO_LEADER, OTHER, true, false, false,
          "began:error! ended:note" },
        { "a follower leaves that to the leader", FINDING_NO_LEADER, OTHER, false, false, false,
          "began:error!" },
        { "a follower ends no other finding", FINDING_NODE_UNFIT, SELF, false, true, true,
          "began:error!" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct node other = { .id = id_of(OTHER),
                              .manager =
                                  cases[i].is_manager ? &(struct manager_status){ 0 } : NULL };

        begin(cases[i].why);
        if (cases[i].is_member)
            add(OBJECT_NODE, node_object(&other));
        find(cases[i].kind, cases[i].subject);
        observe(11);
        clear_findings();
        seen.leads = cases[i].leads;
        observe(11);
        assert_history(cases[i].subject, cases[i].history);
        end();
    }
}

static void add_task(unsigned number, struct task_status status)
{
    struct task t = { .id = id_of(30 + number),
                      .service_id = id_of(SERVICE),
                      .node_id = id_of(SELF),
                      .desired_state = TASK_RUNNING,
                      .status = status };

    add(OBJECT_TASK, task_object(&t));
}

TEST(test_an_update_hides_missing_tasks_unless_it_takes_all_of_them_down)
{
    static const struct {
        const char *why;
        enum operation_kind kind;
        enum outcome_state state;
        unsigned target;
        const char *revision;
        bool has_ready_task;
        const char *history; /* after the finding has come and gone */
    } cases[] = {
        { "a task still serves", OPERATION_UPDATE, OUTCOME_IN_PROGRESS, SERVICE, "2", true, "" },
        { "the service is being created", OPERATION_UPDATE, OUTCOME_IN_PROGRESS, SERVICE, "1",
          false, "" },
        { "all tasks are down, which is over only after the update", OPERATION_UPDATE,
          OUTCOME_IN_PROGRESS, SERVICE, "2", false, "began:warning!" },
        { "the update has ended", OPERATION_UPDATE, OUTCOME_DONE, SERVICE, "2", true,
          "began:warning! ended:note!" },
        { "another service is updated", OPERATION_UPDATE, OUTCOME_IN_PROGRESS, OTHER, "2", true,
          "began:warning! ended:note!" },
        { "a deploy is under way", OPERATION_DEPLOY, OUTCOME_IN_PROGRESS, OTHER, "2", true, "" },
        { "the operation is no update", OPERATION_BACKUP, OUTCOME_IN_PROGRESS, SERVICE, "2", true,
          "began:warning! ended:note!" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct operation op = { unconst("id"),
                                cases[i].kind,
                                unconst("web"),
                                id_of(cases[i].target),
                                unconst(cases[i].revision),
                                .state = cases[i].state };

        begin(cases[i].why);
        add_task(0,
                 (struct task_status){ .state = TASK_RUNNING, .healthy = cases[i].has_ready_task });
        seen.operations = (struct operation_list){ &op, 1 };
        find(FINDING_SERVICE_NOT_CONVERGED, SERVICE);
        observe(20);
        clear_findings();
        observe(20);
        assert_history(SERVICE, cases[i].history);
        end();
    }
}

/* --- Events */

static void observe_operation(enum operation_kind kind, enum outcome_state state, wall_ns ended_at)
{
    struct operation op = { unconst("id"),       kind,           unconst("a"),
                            id_of(VOLUME),       .state = state, .message = unconst("cause"),
                            .ended_at = ended_at };

    seen.operations = (struct operation_list){ &op, 1 };
    observe(2);
    seen.operations = (struct operation_list){ 0 };
}

TEST(test_a_failed_operation_is_sent_unless_a_finding_reports_it)
{
    static const struct {
        const char *why;
        enum operation_kind kind;
        enum outcome_state state;
        enum finding_kind finding; /* FINDING_NODE_DOWN is unrelated */
        int64_t age;
        const char *history;
    } cases[] = {
        { "a failover has succeeded", OPERATION_FAILOVER, OUTCOME_DONE, FINDING_NODE_DOWN, 0,
          "operation:note!" },
        { "it has failed", OPERATION_MOVE, OUTCOME_FAILED, FINDING_NODE_DOWN, 0,
          "operation:warning!" },
        { "it is rolled back", OPERATION_UPDATE, OUTCOME_ROLLED_BACK, FINDING_NODE_DOWN, 0,
          "operation:warning!" },
        { "it is paused", OPERATION_UPDATE, OUTCOME_PAUSED, FINDING_NODE_DOWN, 0,
          "operation:warning!" },
        { "it has succeeded", OPERATION_MOVE, OUTCOME_DONE, FINDING_NODE_DOWN, 0,
          "operation:note" },
        { "it is in progress", OPERATION_MOVE, OUTCOME_IN_PROGRESS, FINDING_NODE_DOWN, 0, "" },
        { "an update has a finding", OPERATION_UPDATE, OUTCOME_FAILED, FINDING_CHANGE_FAILED, 0,
          "began:warning! operation:warning" },
        { "a deploy has a finding", OPERATION_DEPLOY, OUTCOME_FAILED, FINDING_STACK_DEPLOY, 0,
          "began:warning! operation:warning" },
        { "a standby copy", OPERATION_STANDBY, OUTCOME_FAILED, FINDING_NODE_DOWN, 0, "" },
        { "a mirror", OPERATION_MIRROR, OUTCOME_FAILED, FINDING_NODE_DOWN, 0, "" },
        { "a trial", OPERATION_TRIAL, OUTCOME_FAILED, FINDING_NODE_DOWN, 0, "" },
        { "a rotation of the gossip key", OPERATION_KEY_ROTATION, OUTCOME_DONE, FINDING_NODE_DOWN,
          0, "" },
        { "it is a day old", OPERATION_MOVE, OUTCOME_FAILED, FINDING_NODE_DOWN, 24 * HOUR,
          "operation:warning!" },
        { "it is older", OPERATION_MOVE, OUTCOME_FAILED, FINDING_NODE_DOWN, 24 * HOUR + 1, "" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].why);
        find(cases[i].finding, VOLUME);
        if (cases[i].finding != FINDING_NODE_DOWN) {
            observe_operation(cases[i].kind, cases[i].state, NOW);
            assert_history(VOLUME, ""); /* the finding may still go before it is recorded */
            observe(10);
        }
        observe_operation(cases[i].kind, cases[i].state, NOW - cases[i].age);
        assert_history(VOLUME, cases[i].history);
        end();
    }
}

TEST(test_only_good_backups_and_failed_moves_are_merged)
{
    static const struct {
        const char *why;
        enum operation_kind kind;
        enum outcome_state first, second;
        int64_t gap;
        const char *history;
    } cases[] = {
        { "good backups within a day", OPERATION_BACKUP, OUTCOME_DONE, OUTCOME_DONE, 23 * HOUR,
          "operation:notex2" },
        { "good backups a day apart", OPERATION_BACKUP, OUTCOME_DONE, OUTCOME_DONE, 24 * HOUR,
          "operation:note operation:note" },
        { "failed backups", OPERATION_BACKUP, OUTCOME_FAILED, OUTCOME_FAILED, 9,
          "operation:warning! operation:warning!" },
        { "a good backup after a failed one", OPERATION_BACKUP, OUTCOME_FAILED, OUTCOME_DONE, 9,
          "operation:warning! operation:note" },
        { "failed moves within an hour", OPERATION_MOVE, OUTCOME_FAILED, OUTCOME_FAILED, HOUR - 1,
          "operation:warningx2!" },
        { "failed moves an hour apart", OPERATION_MOVE, OUTCOME_FAILED, OUTCOME_FAILED, HOUR,
          "operation:warning! operation:warning!" },
        { "good moves", OPERATION_MOVE, OUTCOME_DONE, OUTCOME_DONE, 9,
          "operation:note operation:note" },
        { "the clock has gone back", OPERATION_MOVE, OUTCOME_DONE, OUTCOME_DONE, -9,
          "operation:note operation:note" },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(cases[i].why);
        observe_operation(cases[i].kind, cases[i].first, NOW);
        seen.now += cases[i].gap;
        observe_operation(cases[i].kind, cases[i].second, NOW + cases[i].gap);
        assert_history(VOLUME, cases[i].history);
        end();
    }
}

TEST(test_a_restore_is_dated_by_its_volume_while_it_is_the_last_job)
{
    static const struct {
        const char *why;
        enum operation_kind kind;
        unsigned last_job;
        const char *message; /* NULL: it is not recorded */
    } cases[] = {
        { "the restore is the last job", OPERATION_RESTORE, 1, "restore of a: failed: cause" },
        { "another job has followed", OPERATION_RESTORE, 2, NULL },
        { "the operation is no restore", OPERATION_MOVE, 1, NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct volume v = { .id = id_of(VOLUME),
                            .name = unconst("a"),
                            .backup = { .last_job = id_of(cases[i].last_job),
                                        .last_restore = id_of(1) } };

        begin(cases[i].why);
        add(OBJECT_VOLUME, volume_object(&v));
        observe_operation(cases[i].kind, OUTCOME_FAILED, 0);
        assert_history(VOLUME, cases[i].message != NULL ? "operation:warning!" : "");
        if (cases[i].message != NULL) {
            assert_string_equal(newest()->message, cases[i].message);
            assert_string_equal(newest()->remedy, "`shoal operation wait id` shows more");
        }
        end();
    }
}

TEST(test_the_leader_records_the_state_of_a_node_once_and_sends_nothing)
{
    static const struct {
        const char *why;
        enum node_state state;
        bool leads;
        const char *history, *last_message;
    } cases[] = {
        { "it is ready", NODE_READY, true, "node:note", "node h2 is ready" },
        { "it is down", NODE_DOWN, true, "node:warning", "node h2 is down" },
        { "it has left", NODE_DISCONNECTED, true, "node:warning", "node h2 is down" },
        { "its state is unknown", NODE_UNKNOWN, true, "", "manager h1 is the leader" },
        { "this manager follows", NODE_DOWN, false, "", NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct node n = { .id = id_of(OTHER),
                          .description.hostname = unconst("h2"),
                          .status = { .state = cases[i].state, .since = NOW } };

        begin(cases[i].why);
        add(OBJECT_NODE, node_object(&n));
        seen.leads = cases[i].leads;
        observe(3);
        assert_history(OTHER, cases[i].history);
        assert_int_equal(history.notices.count, cases[i].leads + !str_is_empty(cases[i].history));
        if (cases[i].leads)
            assert_string_equal(newest()->message, cases[i].last_message);
        end();
    }
}

TEST(test_a_new_leader_is_recorded_last_even_if_its_clock_is_behind)
{
    begin("the leader changes");
    observe(2);
    seen.self = id_of(OTHER);
    seen.now -= HOUR;
    observe(2);
    assert_int_equal(history.notices.count, 2);
    assert_non_null(strstr(newest()->message, seen.self.text));
    seen.now += 2 * HISTORY_KEPT_NS;
    seen.self = id_of(SELF);
    observe(1);
    assert_int_equal(history.notices.count, 1); /* the first two have expired */
    end();
}

TEST(test_a_failed_task_is_recorded_without_its_error_text)
{
    static const struct {
        const char *why;
        enum task_state state;
        int exit_code; /* -1: it has no container */
        const char *error;
        enum task_cause cause;
        const char *how; /* NULL: it is not recorded */
    } cases[] = {
        { "it has exited", TASK_FAILED, 3, "secret", 0, "exited with 3" },
        { "it has failed a check", TASK_FAILED, 0, "secret", 0,
          "could not start or failed a check" },
        { "it has no container", TASK_FAILED, -1, "secret", 0,
          "could not start or failed a check" },
        { "it is rejected", TASK_REJECTED, 3, "secret", 0, "could not start or failed a check" },
        { "it is out of memory", TASK_FAILED, 137, "", TASK_CAUSE_MEMORY, "ran out of memory" },
        { "the last release says so", TASK_FAILED, 137, "out of memory", 0, "ran out of memory" },
        { "its machine has failed", TASK_FAILED, 3, "", TASK_CAUSE_MACHINE, "was lost" },
        { "it has quit at once", TASK_COMPLETE, 0, "", 0, "exited with 0 within a minute" },
        { "it was stopped", TASK_SHUTDOWN, 0, "", 0, NULL },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct container_status container = { .exit_code = cases[i].exit_code };
        char message[128];

        begin(cases[i].why);
        add_task(0, (struct task_status){ .timestamp = NOW,
                                          .state = cases[i].state,
                                          .err = unconst(cases[i].error),
                                          .container = cases[i].exit_code < 0 ? NULL : &container,
                                          .cause = cases[i].cause });
        observe(3);
        assert_history(SERVICE, cases[i].how != NULL ? "task:warning" : "");
        (void)snprintf(message, sizeof(message), "a task of service web on h1 %s",
                       str_or_empty(cases[i].how));
        if (cases[i].how != NULL)
            assert_string_equal(newest()->message, message);
        end();
    }
}

TEST(test_the_recent_failures_of_a_service_are_counted_once_each)
{
    static const int64_t ages[] = { 3 * SECOND, SECOND, 2 * SECOND, 25 * HOUR };

    begin("four tasks have failed, and then another fails");
    for (unsigned i = 0; i < ARRAY_LEN(ages); i++)
        add_task(i, (struct task_status){ .timestamp = NOW - ages[i], .state = TASK_FAILED });
    observe(3);
    assert_history(SERVICE, "task:warningx3");
    add_task(9, (struct task_status){ .timestamp = seen.now, .state = TASK_FAILED });
    observe(3);
    assert_history(SERVICE, "task:warningx4");
    end();
}

TEST(test_a_full_history_records_no_event_that_it_may_have_dropped)
{
    begin("the history is full");
    for (unsigned i = 0; i < NOTICES_MAX; i++) {
        const struct notice n = { .id = id_of(1000 + i),
                                  .kind = unconst(NOTICE_TASK),
                                  .code = unconst(NOTICE_TASK),
                                  .last_at = NOW,
                                  .order = (uint64_t)(NOW - HOUR) + i };

        assert_int_equal(history_merge(&history, &n), 0);
    }
    seen.operations =
        (struct operation_list){ &(struct operation){ unconst("id"), OPERATION_MOVE, unconst("a"),
                                                      id_of(VOLUME), .state = OUTCOME_FAILED,
                                                      .ended_at = NOW - 2 * HOUR },
                                 1 };
    observe(1);
    assert_history(VOLUME, "");
    observe_operation(OPERATION_MOVE, OUTCOME_FAILED, NOW - HOUR / 2);
    assert_history(VOLUME, "operation:warning!");
    end();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            test_a_finding_is_sent_once_it_has_lasted_and_again_when_it_worsens_or_ends),
        cmocka_unit_test(test_a_notice_has_the_texts_of_its_finding_and_the_time_of_the_change),
        cmocka_unit_test(test_two_leaders_that_record_the_same_change_make_one_notice),
        cmocka_unit_test(test_a_storm_of_problems_is_counted_and_hides_no_other_code),
        cmocka_unit_test(test_a_problem_that_comes_and_goes_is_not_told_each_time),
        cmocka_unit_test(test_what_only_a_node_knows_is_over_only_when_that_node_says_so),
        cmocka_unit_test(test_only_its_manager_calls_a_missing_leader_over),
        cmocka_unit_test(test_an_update_hides_missing_tasks_unless_it_takes_all_of_them_down),
        cmocka_unit_test(test_a_failed_operation_is_sent_unless_a_finding_reports_it),
        cmocka_unit_test(test_only_good_backups_and_failed_moves_are_merged),
        cmocka_unit_test(test_a_restore_is_dated_by_its_volume_while_it_is_the_last_job),
        cmocka_unit_test(test_the_leader_records_the_state_of_a_node_once_and_sends_nothing),
        cmocka_unit_test(test_a_new_leader_is_recorded_last_even_if_its_clock_is_behind),
        cmocka_unit_test(test_a_failed_task_is_recorded_without_its_error_text),
        cmocka_unit_test(test_the_recent_failures_of_a_service_are_counted_once_each),
        cmocka_unit_test(test_a_full_history_records_no_event_that_it_may_have_dropped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
