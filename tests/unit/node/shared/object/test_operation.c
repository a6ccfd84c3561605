/* The record of an operation, for each kind that is derived from one object, and for each outcome. */
#include <stdio.h>

#include "base/err.h"
#include "node/shared/object/operation.h"
#include "tests/support/unit.h"

#define A      "aaaaaaaaaaaaaaaaaaaaaaaaa"
#define B      "bbbbbbbbbbbbbbbbbbbbbbbbb"
#define T1     "2030-01-01T00:00:00Z"
#define T2     "2030-01-02T00:00:00Z"
#define SECOND ((int64_t)NS_PER_S)

#define SHOWN_COPY_FIELDS(X, S)                         \
    X(S, 1, ENUM, copy_phase, phase, "Phase", OPTIONAL) \
    X(S, 2, TIME, ANY, since, "Since", OPTIONAL)        \
    X(S, 3, STR, ANY, error, "Error", OPTIONAL)
FIELDS_STRUCT(shown_copy, SHOWN_COPY_FIELDS);
FIELDS_DEFINE(shown_copy, SHOWN_COPY_FIELDS);

/* `members` has ' for ". */
static void read_object(const struct fields *type, const char *base, const char *members, void *out)
{
    struct errmsg why;
    char text[2048];

    (void)snprintf(text, sizeof(text), "{'ID':'" A "',%s%s%s}", base, *members ? "," : "", members);
    for (char *at = text; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    if (fields_from_json_text(type, slice_of_str(text), FIELDS_JSON_PLAIN, out, &why) < 0)
        fail_msg("%s: %s", text, why.text);
}

/* The JSON of a copy lacks its required id, so `members` has those of the copy at its top. */
static void read_volume(const char *members, struct volume *v)
{
    struct shown_copy c;
    struct volume_copy *copy;

    read_object(&volume_type, "'Name':'v','Node':'h1'", members, v);
    read_object(&shown_copy_type, "'Name':'v'", members, &c);
    copy = v->move != NULL ? &v->move->copy : v->standby != NULL ? &v->standby->copy : NULL;
    if (copy != NULL)
        *copy = (struct volume_copy){ .phase = c.phase, .since = c.since, .error = c.error };
    else
        fields_deinit(&shown_copy_type, &c);
}

static struct operation named(const char *id)
{
    struct operation op = { 0 };

    assert_int_equal(operation_parse(&op, id, &(struct errmsg){ "" }), 0);
    return op;
}

/* Takes `op`. `wanted` is "ID STATE PHASE DONE/TOTAL: MESSAGE|DETAIL|..". */
static void expect(struct operation *op, const char *wanted)
{
    char line[2048];
    int len = snprintf(line, sizeof(line), "%s %s %s %d/%d: %s", op->id,
                       enum_text(&outcome_state_names, (int)op->state), str_or(op->phase, "-"),
                       (int)op->done, (int)op->total, op->message);

    for (size_t i = 0; i < op->details.count; i++)
        len += snprintf(line + len, sizeof(line) - (size_t)len, "|%s", op->details.items[i]);
    assert_string_equal(line, wanted);
    assert_int_equal(fields_validate(&operation_type, op, &(struct errmsg){ "" }), 0);
    fields_deinit(&operation_type, op);
}

#define UNKNOWN(id) id " unknown - 0/0: the cluster has no record of operation " id

struct row {
    const char *id, *members, *wanted;
};

TEST(test_only_a_whole_id_of_a_known_kind_is_accepted)
{
    static const char *const bad[] = {
        "",          "update",      "update:",      "update:web:", "update::3",  ":web",
        "dance:web", "update:w:3:", "update:w:3:4", "update:w:-1", "drain:\xff", ("move:v:" A A),
    };
    struct operation op = named("update:web:3");

    assert_int_equal(op.kind, OPERATION_UPDATE);
    assert_string_equal(op.target, "web");
    assert_string_equal(op.instance, "3");
    expect(&op, UNKNOWN("update:web:3"));
    for (size_t i = 0; i < ARRAY_LEN(bad); i++)
        assert_int_equal(operation_parse(&op, bad[i], &(struct errmsg){ "" }), ERR_INVALID);
}

TEST(test_the_record_keeps_its_json)
{
    struct operation op = named("deploy:shop:2");
    struct buf text;

    op.target_id = (struct id){ A };
    op.started_at = SECOND;
    op.ended_at = 2 * SECOND;
    op.deadline = 3 * SECOND;
    assert_int_equal(operation_count(&op, "p", 1, 2, "services"), 0);
    assert_int_equal(operation_say(&op, OUTCOME_FAILED, "m"), 0);
    assert_int_equal(str_list_append(&op.details, "d"), 0);
    buf_init(&text, KIB);
    assert_int_equal(fields_to_json_text(&operation_type, &op, FIELDS_JSON_PLAIN, &text), 0);
    buf_put_byte(&text, 0);
    assert_string_equal(
        (const char *)text.ptr,
        "{\"ID\":\"deploy:shop:2\",\"Kind\":\"deploy\",\"Target\":\"shop\",\"TargetID\":\"" A "\","
        "\"Instance\":\"2\",\"State\":\"failed\",\"Phase\":\"p\",\"Done\":1,\"Total\":2,"
        "\"Unit\":\"services\",\"Message\":\"m\",\"Details\":[\"d\"],"
        "\"StartedAt\":\"1970-01-01T00:00:01Z\",\"EndedAt\":\"1970-01-01T00:00:02Z\","
        "\"Deadline\":\"1970-01-01T00:00:03Z\"}");
    buf_deinit(&text);
    fields_deinit(&operation_type, &op);
}

TEST(test_a_message_that_is_cut_stays_valid)
{
    struct operation op = named("drain:h1");

    assert_int_equal(operation_say(&op, OUTCOME_FAILED, "%*s\xc3\xa4", OPERATION_TEXT_MAX - 1, ""),
                     0);
    assert_int_equal(fields_validate(&operation_type, &op, &(struct errmsg){ "" }), 0);
    fields_deinit(&operation_type, &op);
}

#define REVISIONS(last) \
    "'Revisions':[{'Revision':1,'State':'rolled_back','Reason':'bad'},{'Revision':2," last "}]"
#define STEPS "'Steps':[{'Name':'a','State':'done'},{'Name':'b','State':'waiting'}]"

TEST(test_a_deploy_is_a_revision_of_its_stack)
{
    static const struct row rows[] = {
        { "deploy:s", REVISIONS("'State':'in_progress'") ",'Deploy':{" STEPS "}",
          "deploy:s:2 in_progress - 1/2: " },
        { "deploy:s", REVISIONS("'State':'in_progress'") ",'Deploy':{'RollingBack':true}",
          "deploy:s:2 in_progress rolling back 0/0: " },
        { "deploy:s:2", REVISIONS("'State':'done'"), "deploy:s:2 done - 0/0: " },
        { "deploy:s", REVISIONS("'State':'failed','Reason':'r'"), "deploy:s:2 failed - 0/0: r" },
        { "deploy:s:1", REVISIONS("'State':'done'") ",'Deploy':{" STEPS "}",
          "deploy:s:1 rolled_back - 0/0: bad" },
        { "deploy:s:3", REVISIONS("'State':'done'"), UNKNOWN("deploy:s:3") },
        { "deploy:s:2x", REVISIONS("'State':'done'"), UNKNOWN("deploy:s:2x") },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct operation op = named(rows[i].id);
        struct stack st;

        read_object(&stack_type, "'Name':'s'", rows[i].members, &st);
        assert_int_equal(operation_of_deploy(&op, &st), 0);
        expect(&op, rows[i].wanted);
        fields_deinit(&stack_type, &st);
    }
}

static void expect_volumes(int (*derive)(struct operation *, const struct volume *),
                           const struct row *rows, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        struct operation op = named(rows[i].id);
        struct volume v;

        read_volume(rows[i].members, &v);
        assert_int_equal(derive(&op, &v), 0);
        expect(&op, rows[i].wanted);
        fields_deinit(&volume_type, &v);
    }
}

#define MOVE(phase, more) "'Phase':'" phase "','Move':{'ID':'" A "'" more "}"
#define MOVED(more)       "'LastMove':{'ID':'" B "','NodeID':'" A "'" more "}"
#define NO_TARGET         "'LastMove':{'ID':'" B "','Error':'no node can take it'}"
#define HANDED_OVER       " done - 0/0: volume v is on h1; handed over after a pause of 1.5s"

TEST(test_moves_and_failovers)
{
    static const struct row rows[] = {
        { "move:v", "", UNKNOWN("move:v") },
        { "move:v", MOVE("preparing", ""), "move:v:" A " in_progress preparing 0/0: preparing" },
        { "move:v:" A, MOVE("copying", ",'Progress':{'Round':2,'Sent':3000000,'Total':2000000}"),
          "move:v:" A " in_progress copying 2000000/2000000: copying, round 2: 2.0 of 2.0 MB" },
        { "move:v", MOVE("stopping", ",'Progress':{'ExpectedPause':2000000000}"),
          "move:v:" A " in_progress stopping 0/0: stopping; expected pause: 2.0s, and the restart "
          "of its tasks" },
        { "move:v", MOVED(",'Pause':1500000000"), "move:v:" B HANDED_OVER },
        { "move:v:" B, MOVE("copying", "") "," MOVED(",'Pause':1500000000"),
          "move:v:" B HANDED_OVER },
        { "move:v", "'State':'missing'," MOVED(",'Error':'e'"),
          "move:v:" B " failed - 0/0: the move of volume v failed: e; it is missing on h1" },
        { "move:v",
          "'AbandonedAt':'2026-01-02T00:00:00Z'," MOVED(
              ",'EndedAt':'2026-01-01T00:00:00Z','Error':'e'"),
          "move:v:" B
          " failed - 0/0: the move of volume v failed: e; the volume was unbound afterwards" },
        { "move:v:" A, MOVED(""),
          "move:v:" A " unknown - 0/0: the move of volume v failed: another move has followed it; "
          "it is on h1" },
        { "move:v", NO_TARGET, UNKNOWN("move:v") },
        { "move:v:" B, NO_TARGET,
          "move:v:" B " unknown - 0/0: the move of volume v failed: another move has followed it; "
          "it is on h1" },
        { "failover:v", MOVE("installing", ",'Failover':true"),
          "failover:v:" A " in_progress installing 0/0: installing" },
        { "move:v", MOVE("installing", ",'Failover':true"), UNKNOWN("move:v") },
        { "failover:v", MOVE("installing", ""), UNKNOWN("failover:v") },
        { "failover:v", MOVED(""), UNKNOWN("failover:v") },
        { "failover:v:" B, MOVED(",'Pause':1500000000"), "failover:v:" B HANDED_OVER },
    };

    expect_volumes(operation_of_move, rows, ARRAY_LEN(rows));
}

#define STANDBY(phase, more) "'Standby':{'TakenAt':'" T1 "'},'Phase':'" phase "'" more

TEST(test_a_standby_copy_is_done_only_after_the_refresh_that_was_asked_for)
{
    static const struct row rows[] = {
        { "standby:v", "",
          "standby:v unknown - 0/0: the standby copy of volume v failed: it was ended" },
        { "standby:v", STANDBY("idle", ""), "standby:v in_progress due 0/0: " },
        { "standby:v", STANDBY("copying", ",'Error':'old'"),
          "standby:v failed - 0/0: the standby copy of volume v failed: old" },
        { "standby:v", STANDBY("copying", ""), "standby:v in_progress copying 0/0: " },
        { "standby:v", STANDBY("idle", ",'Since':'" T1 "'"),
          "standby:v done - 0/0: volume v has a standby copy" },
        { "standby:v", STANDBY("idle", ",'Since':'" T1 "','Error':'e'"),
          "standby:v failed - 0/0: the standby copy of volume v failed: e" },
    };

    expect_volumes(operation_of_standby, rows, ARRAY_LEN(rows));
}

#define MIRRORED(more) "'Mirror':{'Set':{'Size':4000000,'InSync':true}" more "}"
#define VERIFIED(more) MIRRORED(",'VerifiedAt':'" T1 "'" more)
#define VERIFY         "mirror:v:verify"
#define NOT_MIRRORED   " failed - 0/0: volume v is not mirrored, so it has no checksums to verify"

TEST(test_a_verification_says_intact_only_if_checksums_decided_each_difference)
{
    static const struct row rows[] = {
        { VERIFY, MIRRORED(",'Verifying':true,'Remaining':1000000,'Undecided':1"),
          VERIFY " in_progress verifying 3000000/4000000: verifying: 1 MB to read" },
        { VERIFY, MIRRORED(""), UNKNOWN(VERIFY) },
        { VERIFY, "", VERIFY NOT_MIRRORED },
        { VERIFY, VERIFIED(",'Phase':'off'"), VERIFY NOT_MIRRORED },
        { VERIFY, VERIFIED(""), VERIFY " done - 0/0: both copies of volume v are intact" },
        { VERIFY, VERIFIED(",'Repaired':4000,'Mended':8000"),
          VERIFY " done - 0/0: both copies of volume v are intact now; 4 kB were repaired on its "
                 "holder, and 8 kB on its mirror" },
        { VERIFY, VERIFIED(",'Mended':8000,'Undecided':2000"),
          VERIFY
          " failed - 0/0: the copies of volume v differed in 2 kB, and no checksum showed which "
          "was right; both now have the holder's data; check it with the application's own tools" },
        { VERIFY, VERIFIED(",'LostFiles':'a','Undecided':2000"),
          VERIFY " failed - 0/0: volume v has damaged blocks that neither copy can supply, in a; "
                 "replace those files, or restore a backup" },
    };

    expect_volumes(operation_of_mirror, rows, ARRAY_LEN(rows));
}

#define JOB(step)   "'Backup':{'Job':{'ID':'" A "','NodeID':'" B "','Step':'" step "'}}"
#define ENDED(more) "'Backup':{'LastJob':'" A "'" more "}"

TEST(test_backups_and_restores)
{
    static const struct row rows[] = {
        { "backup:v", "", UNKNOWN("backup:v") },
        { "backup:v", JOB("saving"), "backup:v:" A " in_progress saving 0/0: " },
        { "restore:v", JOB("saving"), UNKNOWN("restore:v") },
        { "restore:v", JOB("fetching"), "restore:v:" A " in_progress fetching 0/0: " },
        { "backup:v", JOB("fetching"), UNKNOWN("backup:v") },
        { "backup:v", JOB("listing"), UNKNOWN("backup:v") },
        { "backup:v:" A, JOB("listing"), "backup:v:" A " in_progress listing 0/0: " },
        { "backup:v:" A, ENDED(",'GoodAt':'" T1 "','NextAt':'" T2 "'"),
          "backup:v:" A " done - 0/0: volume v is backed up as of " T1
          "|the next backup is at " T2 },
        { "backup:v", ENDED(",'GoodAt':'" T1 "'"),
          "backup:v done - 0/0: volume v is backed up as of " T1 },
        { "backup:v:" A, ENDED(""),
          "backup:v:" A " done - 0/0: the backups of volume v are listed" },
        { "backup:v", ENDED(",'GoodAt':'" T1 "','Error':'e'"),
          "backup:v failed - 0/0: the backup of volume v failed: e" },
        { "backup:v", ENDED(",'LastJobError':'e'"),
          "backup:v failed - 0/0: a restore of volume v, or a listing of its backups, failed: e" },
        { "backup:v:" B, ENDED(",'GoodAt':'" T1 "'"),
          "backup:v:" B " unknown - 0/0: the backup of volume v failed: it was cancelled, or "
          "a later request has overwritten its result" },
        { "restore:v:" A, ENDED(",'RestoredFrom':'" T1 "'"),
          "restore:v:" A " done - 0/0: volume v is restored on h1, as of " T1
          "|any previous data is set aside as volume v.diverged-*"
          "|`shoal volume adopt v.diverged-aaaaaaaa` brings that data back" },
        { "restore:v:" A, ENDED(",'GoodAt':'" T1 "'"), UNKNOWN("restore:v:" A) },
        { "restore:v:" A, ENDED(",'LastJobError':'e'"),
          "restore:v:" A " failed - 0/0: the restore of volume v failed: e" },
        { "restore:v", ENDED(",'RestoredFrom':'" T1 "'"), UNKNOWN("restore:v") },
    };

    expect_volumes(operation_of_backup, rows, ARRAY_LEN(rows));
}

#define RUN(action, state) "'Action':'" action "','State':'" state "'"
#define VISIT(name, phase) "{'NodeID':'" B "','Node':'" name "','Phase':'" phase "','Message':'m'}"

TEST(test_upgrades_and_reboots)
{
    static const struct row rows[] = {
        { "upgrade:cluster", RUN("upgrade", "checking"),
          "upgrade:cluster:" A " in_progress checking 0/0: " },
        { "reboot:cluster:" A,
          RUN("reboot", "running") ",'Nodes':[" VISIT("a", "done") "," VISIT(
              "b", "failed") "," VISIT("c", "waiting") "]",
          "reboot:cluster:" A " in_progress running 1/3: |a: done: m|b: failed" },
        { "upgrade:cluster", RUN("upgrade", "done"),
          "upgrade:cluster:" A " done done 0/0: all nodes run 9" },
        { "reboot:cluster", RUN("reboot", "done"),
          "reboot:cluster:" A " done done 0/0: the nodes have rebooted and are ready" },
        { "reboot:cluster", RUN("reboot", "stopped"),
          "reboot:cluster:" A " failed stopped 0/0: the reboot has stopped: why" },
        { "upgrade:cluster", RUN("upgrade", "refused"),
          "upgrade:cluster:" A " failed refused 0/0: no node was changed: why" },
        { "upgrade:cluster", RUN("upgrade", "incomplete"),
          "upgrade:cluster:" A " failed incomplete 0/0: the upgrade is incomplete: why; run it "
          "again when those nodes can take part" },
        { "upgrade:cluster", RUN("reboot", "done"), UNKNOWN("upgrade:cluster") },
        { "reboot:cluster:" B, RUN("reboot", "done"),
          "reboot:cluster:" B
          " unknown - 0/0: another run has begun since, so the outcome of this run is unknown" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct operation op = named(rows[i].id);
        struct maintenance m;

        read_object(&maintenance_type, "'Run':'" A "','Message':'why','TargetVersion':'9'",
                    rows[i].members, &m);
        assert_int_equal(operation_of_maintenance(&op, &m), 0);
        expect(&op, rows[i].wanted);
        fields_deinit(&maintenance_type, &m);
    }
}

static void expect_drain(const struct node *n, const struct drain_remains *left, int seconds,
                         const char *wanted)
{
    struct operation op = named("drain:h1");

    assert_int_equal(operation_of_drain(&op, n, left, seconds * SECOND), 0);
    expect(&op, wanted);
}

TEST(test_a_drain_waits_for_tasks_that_can_leave)
{
    struct node n = { .spec.availability = AVAILABILITY_DRAIN, .status.state = NODE_READY };
    char *lines[] = { (char[]){ "one" }, (char[]){ "two" } };
    struct drain_remains left = { .tasks = 2 }, nothing = { 0 };

    expect_drain(&n, &left, 0,
                 "drain:h1 in_progress moving tasks 0/0: waiting for 2 tasks to leave h1");
    left.blocked = (struct str_list){ lines, 2 };
    n.description.engine.version = (char[]){ "0.17.0" };
    n.drained_at = SECOND; /* its report may block further services */
    expect_drain(&n, &left, 0,
                 "drain:h1 in_progress moving tasks 0/0: waiting for 2 tasks to leave h1");
    n.description.observed.searched_for = SECOND;
    expect_drain(&n, &left, 0, "drain:h1 failed moving tasks 0/0: one|two");
    n.status.state = NODE_DOWN;
    expect_drain(&n, &left, 0,
                 "drain:h1 failed - 0/0: node h1 is down, so its tasks may still run there");
    expect_drain(&n, &nothing, 0,
                 "drain:h1 done - 0/0: h1 runs no task and holds no claimed volume");
    n.spec.availability = AVAILABILITY_ACTIVE;
    expect_drain(&n, &nothing, 0, "drain:h1 unknown - 0/0: node h1 is not drained");
}

#define WAITS "drain:h1 in_progress moving volumes 0/0: |waiting for volume v to leave h1"
#define STAYS "drain:h1 failed moving volumes 0/0: volume v is still on h1"

TEST(test_a_drain_waits_for_volumes_that_can_leave)
{
    static const struct {
        const char *members;
        int seconds; /* since the drain began */
        const char *wanted;
    } rows[] = {
        { "", 14, WAITS },
        { "", 15,
          STAYS ": the drain does not move this volume, for example because it is a cache; move or "
                "abandon it" },
        { MOVE("copying", "") "," MOVED(",'Error':'e'"), 1000, WAITS },
        { MOVED(",'Error':'e'"), 2, WAITS },
        { MOVED(",'Error':'e'"), 3, STAYS ": e" },
        { "'State':'missing'", 3, STAYS ": its data is missing; restore or abandon it" },
        { MOVE("waiting", ""), 0,
          STAYS ": its move would pause the tasks for too long; to accept the pause, run `shoal "
                "volume move`" },
    };
    struct node n = { .spec.availability = AVAILABILITY_DRAIN };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct volume v;
        const struct drain_remains left = { .volumes = &v, .volume_count = 1 };

        read_volume(rows[i].members, &v);
        n.status.state = NODE_READY;
        expect_drain(&n, &left, rows[i].seconds, rows[i].wanted);
        n.status.state = NODE_DOWN;
        expect_drain(&n, &left, rows[i].seconds, STAYS ", which is down");
        fields_deinit(&volume_type, &v);
    }
}

TEST(test_a_drain_stays_failed_while_it_repeats_a_move)
{
    const struct node n = { .spec.availability = AVAILABILITY_DRAIN, .status.state = NODE_READY };
    struct volume v;
    struct drain_remains left = { .tasks = 1, .volumes = &v, .volume_count = 1 };

    read_volume(MOVE("copying", ",'Drain':true") "," MOVED(",'Error':'e'"), &v);
    v.last_move.ended_at = SECOND;
    expect_drain(&n, &left, 1, "drain:h1 failed moving tasks 0/0: volume v is still on h1: e");
    left.tasks = 0;
    expect_drain(&n, &left, 1, STAYS ": e");
    v.last_move.is_past = true;
    expect_drain(&n, &left, 1, WAITS);
    v.last_move.is_past = v.move->is_drain = false;
    expect_drain(&n, &left, 1, WAITS);
    fields_deinit(&volume_type, &v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_a_whole_id_of_a_known_kind_is_accepted),
        cmocka_unit_test(test_the_record_keeps_its_json),
        cmocka_unit_test(test_a_message_that_is_cut_stays_valid),
        cmocka_unit_test(test_a_deploy_is_a_revision_of_its_stack),
        cmocka_unit_test(test_moves_and_failovers),
        cmocka_unit_test(test_a_standby_copy_is_done_only_after_the_refresh_that_was_asked_for),
        cmocka_unit_test(test_a_verification_says_intact_only_if_checksums_decided_each_difference),
        cmocka_unit_test(test_backups_and_restores),
        cmocka_unit_test(test_upgrades_and_reboots),
        cmocka_unit_test(test_a_drain_waits_for_tasks_that_can_leave),
        cmocka_unit_test(test_a_drain_waits_for_volumes_that_can_leave),
        cmocka_unit_test(test_a_drain_stays_failed_while_it_repeats_a_move),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
