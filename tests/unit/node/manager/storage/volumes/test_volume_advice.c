/* What users are told about a lost volume, and what nodes are told before they delete one. */
#include "base/err.h"
#include "node/manager/claims/needs.h"
#include "node/manager/claims/recovery.h"
#include "tests/unit/node/manager/support_sketch.h"

#define FAILOVER           ": `shoal volume failover v1`, or "
#define USE_STANDBY        "use the standby copy of 10m0s ago" FAILOVER
#define USE_BACKUP(option) "use the backup of 1h0m0s ago: `shoal volume restore " option "v1`, or "
#define GOOD_BACKUP        BACKUPS "v1.good_at=-1h "
#define MIRROR             " v1.mirror.set.mirror.node_id=h2 "
#define BEHIND(since)      MIRROR "v1.mirror.of_mirror.is_whole v1.mirror.alone_since=" since " "

static const struct volume *the_volume(const struct plan *p)
{
    return object_volume(sketch_get(p, "v1"));
}

static void say_recovery(const struct plan *p, wall_ns now)
{
    char text[RECOVERY_TEXT_MAX];

    (void)oom_has_failed(); /* advice has no way to report it */
    volume_recovery_text(p->store, the_volume(p), now, text);
    say("%s", text);
}

static void ask_recovery(struct plan *p)
{
    say_recovery(p, STATE_NOW);
}

static void ask_stored_recovery(struct plan *p)
{
    say_recovery(p, 0);
}

TEST(test_a_lost_volume_names_each_way_back)
{
#define GIVE_UP                                                                                  \
    "give up the restore or adoption that it was installing with `shoal node rm h1` and repeat " \
    "that on another node, or "
#define ADOPTION MOVE ".node_id=h1 .phase=installing v1.move.source=old "
#define SET      STANDBY MOUNTS(s1, 0, v1) MOUNTS(s1, 1, v2) "v2 "
#define PARTIAL                                                                              \
    "use the standby copy of 10m0s ago as docs/reference/volume-copies.md describes for an " \
    "incomplete set, or "
#define SECOND_ON(node) "v2.standby.taken_at=-10m .copy.id=x5 .node_id=" #node
#define HALF_MADE       "-h1 v1.state=missing "
    static const struct sketch_case cases[] = {
        { "a volume without copies has none", "", "" },
        { "a standby copy", STANDBY, USE_STANDBY },
        { "a volume whose holder is up is not lost", STANDBY "h1.state=ready", "" },
        { "unless it is missing there", STANDBY "h1.state=ready v1.state=missing", USE_STANDBY },
        { "a volume whose holder is gone is lost", STANDBY "-h1", USE_STANDBY },
        { "an abandoned volume is not lost", STANDBY "v1.state=abandoned .node_id=", "" },
        { "not a copy on a node that is down", STANDBY "h2.state=down", "" },
        { "not a copy on a node that is gone", STANDBY "-h2", "" },
        { "not a copy on the holder", STANDBY "v1.node_id=h2 .state=missing", "" },
        { "not before the first copy is complete", STANDBY "v1.standby.taken_at=", "" },
        { "the former copy serves until then",
          STANDBY ".node_id=h3 v1.standby.taken_at= .former.node_id=h2 .taken_at=-10m",
          USE_STANDBY },

        { "a set with all copies on one node", SET SECOND_ON(h2), USE_STANDBY },
        { "a set with a volume without a copy", SET, PARTIAL },
        { "a set with copies on two nodes", SET SECOND_ON(h3), PARTIAL },
        { "a later volume does not complete the set",
          SET MOUNTS(s1, 2, v3) "v3.standby.taken_at=-10m .copy.id=x5 .node_id=h2", PARTIAL },
        { "an incomplete set whose node is down", SET "h2.state=down", "" },
        { "a claim that is only planned is in no set",
          "-v1 v2" MOUNTS(s1, 0, v1) MOUNTS(s1, 1, v2) "|" STANDBY, USE_STANDBY },

        { "a mirror in sync", MIRROR "v1.mirror.is_in_sync" STANDBY, "use its mirror" FAILOVER },
        { "not a mirror that is down", MIRROR "v1.mirror.is_in_sync h2.state=down", "" },
        { "not a mirror that is gone", MIRROR "v1.mirror.is_in_sync -h2", "" },
        { "a mirror that is newer than the standby copy", BEHIND("-5m") STANDBY,
          "use its mirror, losing the commits since 5m0s ago" FAILOVER },
        { "not a mirror that is only as new", BEHIND("-10m") STANDBY, USE_STANDBY },
        { "not a mirror that is half copied", BEHIND("-5m") ".of_mirror.is_whole=", "" },

        { "a backup replaces the data of a holder that is down", GOOD_BACKUP,
          USE_BACKUP("--replace ") },
        { "there is nothing to replace on a removed holder", GOOD_BACKUP "-h1", USE_BACKUP("") },
        { "there is nothing to replace if it is missing", GOOD_BACKUP "v1.state=missing",
          USE_BACKUP("") },
        { "a copy and a backup", GOOD_BACKUP STANDBY, USE_STANDBY USE_BACKUP("--replace ") },
        { "not before a backup has succeeded", BACKUPS, "" },
        { "not after backups were switched off", "v1.good_at=-1h", "" },

        { "a restore was installing", STANDBY JOB ".step=installing", GIVE_UP },
        { "also without a holder", JOB ".step=installing v1.node_id=", GIVE_UP },
        { "a restore was only fetching", STANDBY JOB ".step=fetching", USE_STANDBY },
        { "a restore was installing on another node", JOB ".step=installing .node_id=h2", "" },
        { "an adoption was installing", ADOPTION, GIVE_UP },
        { "an adoption had not begun to install", ADOPTION ".copy.phase=stopping", "" },
        { "a move is no adoption", ADOPTION ".source=", "" },

        { "the node was removed while it installed", HALF_MADE,
          "use a backup: `shoal volume restore v1` with --repository and --password-secret, or " },
        { "a volume that was listed was complete", HALF_MADE ".made_at=-1h", "" },
        { "a mirrored volume is never listed first", HALF_MADE ".mirror", "" },
        { "the node is still there", "v1.state=missing", "" },
        { "a removed holder alone proves nothing", "-h1", "" },
    };
    static const struct sketch_case stored[] = {
        { "a stored text has times", STANDBY,
          "use the standby copy of 2023-11-14T22:03:20Z" FAILOVER },
    };

    check_answers("v1 h1.state=down h2", cases, ask_recovery);
    check_answers("v1 h1.state=down h2", stored, ask_stored_recovery);
}

static void ask_arguments(struct plan *p)
{
    char text[STANDBY_ARGUMENTS_MAX];

    standby_arguments(p->store, object_volume(sketch_get(p, "v2")), the_volume(p), text);
    say("%s", text);
}

TEST(test_the_command_that_puts_a_copy_beside_another)
{
    static const struct sketch_case cases[] = {
        { "it takes the other's node and interval", "", "--every 5m0s v2 h2" },
        { "it keeps its own interval", "v2.standby.interval=1m .copy.id=x5 .node_id=h3",
          "--every 1m0s v2 h2" },
        { "that node is gone", "-h2", "--every 5m0s v2 NODE" },
        { "that node is its holder", "v2.node_id=h2", "--every 5m0s v2 NODE" },
    };

    check_answers("h2 v2" STANDBY "v1.standby.interval=5m", cases, ask_arguments);
}

static void ask_needs(struct plan *p)
{
    const struct id node = sketch_id("h2");
    struct volume_needs needs = { 0 };
    int rc = volume_needs_of_node(p->store, &node, &needs);

    if (rc == ERR_UNAVAILABLE)
        say("no answer");
    else
        p->err = rc;
    for (size_t i = 0; i < needs.list.count; i++) {
        const struct volume_need *n = &needs.list.items[i];

        say("%s%.2s%s%s%s%s%s%s", i > 0 ? ", " : "", n->name, n->has_service ? " service" : "",
            n->has_standby ? " standby" : "", n->has_backups ? " backups" : "",
            n->has_mirror ? " mirror" : "", n->may_be_last ? " last" : "",
            n->is_superseded ? " superseded" : "");
    }
    fields_deinit(&volume_needs_type, &needs);
}

TEST(test_a_node_learns_which_of_its_volumes_are_needed)
{
#define HOLDS   " v1.node_id=h2 "
#define BY_SLOT MOUNTS(s1, 0, v1) ".source=a{{.Task.Slot}} "
    static const struct sketch_case cases[] = {
        { "a claim elsewhere does not concern it", "", "" },
        { "a node that is gone", "-h2", "no answer" },
        { "a list from before an outage", "h2.is_stale", "no answer" },
        { "a node that has listed nothing yet", "h2.is_complete=", "no answer" },
        { "an incomplete list may hide any volume", "h2.is_complete=" LISTS(h2, v2), "v1 last" },
        { "its copy of a volume that is claimed elsewhere", LISTS(h2, v1), "v1 last" },
        { "each of them", "h2.is_complete= v2" LISTS(h2, v3), "v1 last, v2 last" },
        { "a copy that it is to put away", LEFTOVER, "v1 last" },
        { "any volume that moves", MOVE, "v1 last" },
        { "any volume with a job", JOB, "v1 last" },
        { "its own volume that nothing uses", HOLDS LISTS(h2, v1), "" },
        { "its own volume during a job", HOLDS JOB, "v1 last" },
        { "its own protected volume", HOLDS ".mirror" STANDBY BACKUPS,
          "v1 standby backups mirror" },
        { "the protection is the holder's", LISTS(h2, v1) "v1.mirror" STANDBY BACKUPS, "v1 last" },
        { "a volume that a service mounts", HOLDS MOUNTS(s1, 0, v1), "v1 service" },
        { "also without a claim", LISTS(h2, v2) "h2.list.1.name=v3" MOUNTS(s1, 0, v3),
          "v3 service" },
        { "it is named once", HOLDS LISTS(h2, v1) MOUNTS(s1, 0, v1), "v1 service" },
        { "the volume of a later slot", HOLDS ".services.0=s1" BY_SLOT, "v1 service" },
        { "not if the claim lists another service", HOLDS ".services.0=s2" BY_SLOT, "" },
        { "not if the claim lists no service", HOLDS BY_SLOT, "" },
        { "not if the service has dropped its volumes", HOLDS ".services.0=s1 s1", "" },
    };

    check_answers("h1 v1 h2.is_complete", cases, ask_needs);
}

TEST(test_data_that_was_set_aside_is_superseded_only_on_evidence)
{
#define DIVERGED "h2.list.0.name=v1.diverged-0x100000 "
    static const struct sketch_case cases[] = {
        { "the holder's data descends from it", "", "v1 superseded" },
        { "it is no ancestor", "v1.ancestors.1=@x2", "" },
        { "the claim has ended", "-v1", "" },
        { "the holder is gone", "-h1", "" },
        { "the holder is down", "h1.state=down", "" },
        { "the holder's disk fails", "h1.conditions.0.kind='disk fails'", "" },
        { "the holder's list is from before an outage", "h1.is_stale", "" },
        { "the holder does not list the volume", "h1.list=", "" },
        { "the claim is new", "v1.state=new", "" },
        { "the volume moves", MOVE, "v1 last" },
        { "the volume is being restored", JOB ".step=fetching", "v1 last" },
        { "a copy that a user has made stays", "h2.list.0.name=v1.copied-0x100000", "" },
        { "diverged data stays", DIVERGED, "" },
        { "unless the user has let it expire", DIVERGED "v1.expiring=x1", "v1 superseded" },
        { "the data of another restore may expire", DIVERGED "v1.expiring=x2", "" },
    };

    check_answers(
        "v1.ancestors.0=@x3 .1=@x1 h2.is_complete .list.0.name=v1.moved-0x100000" LISTS(h1, v1),
        cases, ask_needs);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_lost_volume_names_each_way_back),
        cmocka_unit_test(test_the_command_that_puts_a_copy_beside_another),
        cmocka_unit_test(test_a_node_learns_which_of_its_volumes_are_needed),
        cmocka_unit_test(test_data_that_was_set_aside_is_superseded_only_on_evidence),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
