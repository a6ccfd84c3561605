/* How claims follow what nodes list and what tasks report. */
#include "base/log.h"
#include "node/manager/claims/claims.h"
#include "tests/unit/node/manager/support_sketch.h"

#define HELD    "h2 v1.made_at=-1h .size=5 h1.is_complete" LISTS(h1, v1)
#define REMOVED " h1.list.0.is_removed "
#define UNBOUND " v1.state=abandoned .node_id= "
#define DISCARDED \
    UNBOUND       \
    "v1.standby= .drop_at=+15s .leftovers.0.copy_id=x1 .node_id=h2 .action=receive .discards"

TEST(test_a_claim_follows_the_list_of_its_holder)
{
    static const struct sketch_case cases[] = {
        { "the same list changes nothing", "", "" },
        { "a new size is noted", "h1.list.0.size=7" STANDBY, "v1.size=7" },
        { "the first holder may have emptied it", "h1.list.0.size=0", "v1.size=0" },
        { "a later holder has not measured it yet", "h1.list.0.size=0 v1.epoch=2", "" },
        { "a later holder has measured it", "h1.list.0.size=7 v1.epoch=2", "v1.size=7" },
        { "a volume that returns empty has no size", "h1.list.0.size=0 v1.epoch=2 .state=missing",
          "v1.state=held .size=0" },
        { "a new volume with data is held", "v1.state=new", "v1.state=held" },
        { "a new volume without data stays new", "v1.state=new .size=0 .made_at= h1.list.0.size=0",
          "v1.made_at=-1h" },
        { "a volume without a time counts as listed",
          "v1.made_at= h1.list.0.made_at=", "v1.made_at=1" },
        { "the first listing keeps the standby copy current", "v1.made_at=" STANDBY,
          "v1.made_at=-1h" },
        { "a volume that was made again does not overwrite the standby copy",
          "h1.list.0.made_at=-1m" STANDBY, "v1.made_at=-1m .standby.copy.epoch=0" },
        { "a volume that was made again lets no old copy expire",
          "h1.list.0.made_at=-1m v1.ancestors.0=a" LEFTOVER,
          "v1.made_at=-1m .ancestors= .leftovers.0.action=diverge" },
        { "a volume that returns does not overwrite the standby copy", "v1.state=missing" STANDBY,
          "v1.state=held .standby.copy.epoch=0" },
        { "a volume that the list lacks is missing", "h1.list=", "v1.state=missing .was_missing" },
        { "a loss is recorded only once", "h1.list= v1.state=missing", "" },
        { "an incomplete list proves no loss", "h1.list= .is_complete=", "" },
        { "a volume that was never listed is not missing", "h1.list= v1.made_at=", "" },
        { "a volume with mount options needs no claim", "h1.list.0.has_options", "-v1" },
        { "a claim that the pass has ended stays ended", "| -v1", "" },

        { "a removal ends the claim", REMOVED, "-v1" },
        { "a removal may be older than the claim", REMOVED "v1.made_at=", "" },
        { "a removal does not end an adoption", REMOVED MOVE "v1.move.source=old", "" },
        { "a removal deletes the standby copy", REMOVED STANDBY, DISCARDED },
        { "also that of a volume without a time", REMOVED ".made_at= v1.made_at=1" STANDBY,
          DISCARDED },
        { "a removal keeps the copy of a missing volume", REMOVED STANDBY "v1.state=missing",
          "-v1" },
        { "a removal keeps the copy of another epoch", REMOVED STANDBY "v1.epoch=2", "-v1" },
        { "a removal of another volume of that name keeps the copy", REMOVED ".made_at=-1m" STANDBY,
          "-v1" },
        { "a removal does not wait for a node that is down", REMOVED STANDBY "h2.state=down",
          "-v1" },
        { "a removal does not wait for a node that is gone", REMOVED STANDBY "-h2", "-v1" },
        { "a removal does not wait for a copy to be renamed", REMOVED LEFTOVER, "-v1" },
        { "a removal during a move does not wait", REMOVED STANDBY MOVE, "-v1" },

        { "a mirrored volume gets its size", "v1.mirror h1.list.0.size=7 .made_at=-1m",
          "v1.size=7" },
        { "a mirrored volume keeps its size until it is measured", "v1.mirror h1.list.0.size=0",
          "" },
        { "a mirrored volume is not missing for lack of a listing", "v1.mirror h1.list=", "" },
        { "a mirrored volume outlasts its holder", "v1.mirror -h1" LISTS(h2, v1), "" },
    };

    check_effects(HELD, cases, volumes_follow_nodes);
}

TEST(test_the_same_machine_with_a_new_id_inherits_the_claim)
{
#define INHERITED "v1.node_id=h2 .node_name=h2 .epoch=2"
    static const struct sketch_case cases[] = {
        { "the holder was removed", "", INHERITED },
        { "the heir has not measured it yet", "h2.list.0.size=0", INHERITED " .size=0" },
        { "the holder is down and has the heir's name", "h1.state=down .hostname=h2", INHERITED },
        { "a node of another name may be a clone", "h1.state=down", "" },
        { "the holder is up", "h1.hostname=h2", "" },
        { "the claim was abandoned", UNBOUND, "" },
        { "the holder never listed the volume", "v1.made_at= h2.list.0.made_at=", "" },
        { "a restore was rewriting the volume", JOB ".step=installing", "" },
        { "the node has another volume of that name", "h2.list.0.made_at=-1m", "" },
        { "the node has removed the volume", "h2.list.0.is_removed", "" },
        { "the node mounts the volume from elsewhere", "h2.list.0.has_options", "" },
        { "the node is down", "h2.state=down", "" },
        { "the node is being removed", "| -h2", "" },
        { "two nodes have the volume", LISTS(h3, v1), "" },
        { "a node without the volume is no rival", "h3", INHERITED },
        { "nothing that was set aside expires afterwards", "v1.ancestors.0=a v1.expiring=x1",
          INHERITED " .ancestors= .expiring=" },
    };

    check_effects("v1.made_at=-1h .size=5" LISTS(h2, v1), cases, volumes_follow_nodes);
}

TEST(test_an_abandoned_claim_is_forgotten_when_nothing_is_left)
{
    static const struct sketch_case cases[] = {
        { "after a day", "", "-v1" },
        { "not before a day is over", "v1.unbound_at=-23h59m59s", "" },
        { "not before the time that a job has set", "v1.drop_at=+1s", "" },
        { "not the claim of a removed holder", "v1.state=held .node_id=h1", "" },
        { "not with a standby copy", STANDBY, "" },
        { "not during a move", MOVE, "" },
        { "not during a job", JOB, "" },
        { "not with a command for an old copy", LEFTOVER, "" },
        { "not while a node has a copy", LISTS(h2, v1), "" },
    };

    check_effects("h2 v1.unbound_at=-24h" UNBOUND, cases, volumes_follow_nodes);
}

static void follow_tasks(struct plan *p)
{
    const struct id service = sketch_id("s1");

    volumes_follow_tasks(p, &service);
}

TEST(test_a_new_claim_follows_its_first_task)
{
#define REJECTED  " t1.state=rejected "
#define NO_SOURCE "t1.state=failed .status.cause=23"
    static const struct sketch_case cases[] = {
        { "a task that runs binds it", "", "v1.state=held" },
        { "also if its service is gone", "-s1", "v1.state=held" },
        { "a task that is starting does not", "t1.state=starting", "" },
        { "a task of a silent node may have run", "t1.state=starting h1.state=down",
          "v1.state=held" },
        { "a task that has failed may have run", "t1.state=failed", "v1.state=held" },
        { "a task that was stopped with a container may have run",
          "t1.state=shutdown .status.container", "v1.state=held" },
        { "a task that was seen running has run", REJECTED ".running_since=-1s", "v1.state=held" },
        { "a task of another epoch says nothing", "v1.epoch=2", "" },
        { "a task of another node says nothing", "v1.node_id=h2", "" },
        { "a missing volume stays missing", "v1.state=missing", "" },
        { "a claim that has ended stays ended", "-v1 v2 t1.state=failed", "" },
        { "a task that the pass has removed says nothing", "| -t1", "" },
        { "a rejected task ends it", REJECTED, "-v1" },
        { "so does one whose node lacks the source of a bind", NO_SOURCE, "-v1" },
        { "also in the words of the last release",
          "t1.state=failed .status.err='bind source path does not exist: /a'", "-v1" },
        { "unless a sidecar may have run",
          NO_SOURCE " t1.spec.container.image=a .labels[" LABEL_SIDECARS "]=[]", "v1.state=held" },
        { "a task that was stopped without a container ends it", "t1.state=shutdown", "-v1" },
        { "a later epoch has a history to keep", REJECTED "v1.epoch=2 t1.volumes.0.epoch=2", "" },
        { "another task on the node may write", REJECTED "t2.state=starting" CLAIMS(t2, v1), "" },
        { "a task that the pass has placed may write",
          REJECTED "| t2.state=assigned" CLAIMS(t2, v1), "" },
        { "a task without the volume does not write",
          REJECTED "t2.state=starting | t3.state=assigned", "-v1" },
        { "a task that the pass has removed does not write",
          REJECTED "t2.state=starting" CLAIMS(t2, v1) "| -t2", "-v1" },
    };

    check_effects("h1 h2 v1.state=new" MOUNTS(s1, 0, v1) CLAIMS(t1, v1), cases, follow_tasks);
}

#define CLAIMED_BY(t, s) "v1.id=* .services.0=" #s " " #t ".volumes.0.id=* .name=v1 .epoch=1 "

TEST(test_a_running_writer_claims_a_volume_without_a_claim)
{
#define RIVAL    " t2.service_id=s2 .node_id=h2" MOUNTS(s2, 0, v1) LISTS(h2, v1)
#define BY_RIVAL CLAIMED_BY(t2, s2) "v1.node_id=h2 .node_name=h2"
    static const struct sketch_case cases[] = {
        { "on its node", "", CLAIMED_BY(t1, s1) },
        { "not a reader", "s1.mounts.0.read_only", "" },
        { "not before it runs", "t1.state=starting", "" },
        { "not while it is being stopped", "t1.desired_state=shutdown", "" },
        { "not on a node that is down", "h1.state=down", "" },
        { "not if all slots share the name", "s1.replicas=2", "" },
        { "not a shared name beside one of its own",
          "s1.replicas=2" MOUNTS(s1, 1, v1) ".source=v{{.Task.Slot}} s1.mounts.0.source=all",
          CLAIMED_BY(t1, s1) },
        { "not if a node mounts that name from elsewhere", LISTS(h2, v1) ".has_options", "" },
        { "a writer with a larger copy comes first", RIVAL, BY_RIVAL },
        { "a writer with an equal copy does not", RIVAL LISTS(h1, v1), CLAIMED_BY(t1, s1) },
        { "a reader with a larger copy does not", RIVAL "s2.mounts.0.read_only",
          CLAIMED_BY(t1, s1) },
    };
    static const struct sketch_case at_upgrade[] = {
        { "the first pass lets running tasks choose", "", CLAIMED_BY(t1, s1) },
        { "later passes leave that to the services", "v2", "" },
    };

    check_effects("h1 h2 t1" MOUNTS(s1, 0, v1), cases, follow_tasks);
    check_effects("h1 t1" MOUNTS(s1, 0, v1), at_upgrade, volumes_follow_nodes);
}

TEST(test_a_running_task_joins_a_claim_that_it_lacks)
{
#define JOINED  "v1.services.0=s1" CLAIMS(t1, v1)
#define REBOUND JOINED ".epoch=2 v1.node_id=h1 .epoch=2 .state=held"
    static const struct sketch_case cases[] = {
        { "on the holder", "", JOINED },
        { "also a reader", "s1.mounts.0.read_only", JOINED },
        { "it binds a new claim", "v1.state=new", JOINED "v1.state=held" },
        { "not on another node", "v1.node_id=h2", "" },
        { "not if the volume is missing", "v1.state=missing", "" },
        { "not after its service has dropped the volume",
          "s1.mounts= t1.image=old" MOUNTS(t1, 0, v1) CLAIMS(t1, v2), "" },
        { "not twice", CLAIMS(t1, v1), "" },
        { "in place of an earlier claim of that name", CLAIMS(t1, v1) ".id=v2", JOINED },
        { "it takes an abandoned claim", UNBOUND, REBOUND },
        { "also one that it has had", UNBOUND CLAIMS(t1, v1), REBOUND },
        { "a reader takes no abandoned claim", UNBOUND "s1.mounts.0.read_only", "" },
        { "a task that is to leave takes no abandoned claim", UNBOUND "h1.availability=drain", "" },
    };

    check_effects("h1 h2 v1 t1" MOUNTS(s1, 0, v1), cases, follow_tasks);
}

static void ask_only_resized(struct plan *p)
{
    const struct store_change c = sketch_change(p, "h1");

    say_whether(volumes_only_resized(object_node(c.before), object_node(c.after)));
}

TEST(test_new_sizes_alone_move_no_task)
{
    static const struct sketch_case cases[] = {
        { "the first volume has grown", "| h1.list.0.size=7 h1.index=2 .updated_at=-1s", "yes" },
        { "the last volume has grown", "| h1.list.1.size=7", "yes" },
        { "no size has changed", "| h1.index=2", "no" },
        { "a volume was also removed", "| h1.list.0.size=7 h1.list.1.is_removed", "no" },
        { "a volume was also added", "| h1.list.0.size=7 h1.list.2.name=v3", "no" },
        { "the node has also gone down", "| h1.list.0.size=7 h1.state=down", "no" },
        { "the node is new", "-h1 | h1", "no" },
        { "the node is gone", "| -h1", "no" },
    };

    check_answers(LISTS(h1, v1) "h1.list.1.name=v2", cases, ask_only_resized);
}

static void say_warning(UNUSED void *arg, UNUSED enum log_level level, struct slice line)
{
    const char *text = memmem(line.ptr, line.len, "its data", strlen("its data"));

    assert_non_null(text);
    say("%.*s: ", (int)strcspn(text, ";"), text);
}

static wall_ns wall_clock(UNUSED void *arg)
{
    return STATE_NOW;
}

static mono_ns mono_clock(UNUSED void *arg)
{
    return SKETCH_MONO;
}

static void ask_changed(struct plan *p)
{
    const struct store_change c = sketch_change(p, "v1");

    log_setup(&(struct log_config){
        .sink = say_warning, .wall_clock = wall_clock, .mono_clock = mono_clock });
    say_whether(volume_changed(object_volume(c.before), object_volume(c.after)));
    log_setup(NULL);
}

TEST(test_which_changes_of_a_claim_are_logged_and_may_move_tasks)
{
    static const struct sketch_case cases[] = {
        { "a new size", "| v1.size=7", "no" },
        { "a new claim", "-v1 | v1", "no" },
        { "the end of a claim", "| -v1", "yes" },
        { "a new holder", "| v1.node_id=h2", "yes" },
        { "abandoned data", "|" UNBOUND ".unbound_at=0s", "its data on h1 is abandoned: yes" },
        { "lost data", "| v1.state=missing", "its data is missing on h1: yes" },
        { "data that is still lost", "v1.state=missing | v1.size=7", "no" },
        { "data that has returned", "v1.state=missing | v1.state=held", "yes" },
        { "an old copy of abandoned data is put away", UNBOUND LEFTOVER "| v1.leftovers=", "yes" },
        { "an old copy of abandoned data stays", UNBOUND LEFTOVER "| v1.size=7", "no" },
        { "an old copy of held data is put away", LEFTOVER "| v1.leftovers=", "no" },
    };

    check_answers("v1", cases, ask_changed);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_claim_follows_the_list_of_its_holder),
        cmocka_unit_test(test_the_same_machine_with_a_new_id_inherits_the_claim),
        cmocka_unit_test(test_an_abandoned_claim_is_forgotten_when_nothing_is_left),
        cmocka_unit_test(test_a_new_claim_follows_its_first_task),
        cmocka_unit_test(test_a_running_writer_claims_a_volume_without_a_claim),
        cmocka_unit_test(test_a_running_task_joins_a_claim_that_it_lacks),
        cmocka_unit_test(test_new_sizes_alone_move_no_task),
        cmocka_unit_test(test_which_changes_of_a_claim_are_logged_and_may_move_tasks),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
