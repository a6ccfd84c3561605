/* Which volumes a task wants, how it gets their claims, and when it waits for them. */
#include "base/err.h"
#include "node/manager/claims/claim.h"
#include "node/manager/claims/claims.h"
#include "node/manager/claims/task_group.h"
#include "tests/unit/node/manager/support_sketch.h"

#define ONE_TASK "h1 h2 t1" MOUNTS(s1, 0, v1)
#define UNBOUND  " v1.state=abandoned .node_id= "
#define MIRROR(size) \
    " .labels[" LABEL_VOLUME_MIRROR "]=" #size " " /* of the mount or service before it */

static const struct task *the_task(const struct plan *p)
{
    return object_task(sketch_get(p, "t1"));
}

static struct volume *edit_volume(struct plan *p)
{
    return plan_edit_volume(p, &sketch_get(p, "v1")->id);
}

static void ask_wanted(struct plan *p)
{
    const struct wanted_volumes all = volumes_of_task(p, the_task(p));
    bool has_mirror = false;

    for (size_t i = 0; i < all.count; i++) {
        const struct wanted_volume *w = &all.items[i];

        say("%s%s%s%s%s", i > 0 ? ", " : "", w->name, w->is_cache ? " cache" : "",
            w->is_read_only ? " read-only" : "", w->is_shared ? " shared" : "");
        if (w->mirror_size != 0 || w->is_mirrored_by_service)
            say(" %d MiB%s", (int)(w->mirror_size / MIB),
                w->is_mirrored_by_service ? " by service" : "");
        has_mirror = has_mirror || w->mirror_size != 0;
    }
    assert_int_equal(wanted_has_mirror(&all), has_mirror);
}

TEST(test_which_volumes_of_a_task_can_be_tied_to_a_node)
{
#define FIRST MOUNTS(s1, 0, v1)
#define AGAIN MOUNTS(s1, 1, v1)
#define A50   "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define A253  A50 A50 A50 A50 A50 "aaa"
    static const struct sketch_case cases[] = {
        { "a named volume", "", "v1" },
        { "two of them", MOUNTS(s1, 1, v2), "v1, v2" },
        { "not a bind mount", FIRST ".type=bind", "" },
        { "not an anonymous volume", FIRST ".source=", "" },
        { "not one with mount options", FIRST ".options[type]=nfs", "" },
        { "a driver without options is local", FIRST ".driver_config.name=local", "v1" },
        { "not of a global service", "s1.replicated= s1.global", "" },
        { "not of a service that is gone", "t1.image=web" MOUNTS(t1, 0, v1) "-s1", "" },
        { "not of a service without a container", "s1.container=", "" },
        { "a task with labels may have no mounts", "s1.mounts= s1.container.labels[a]=b", "" },
        { "the volume of a sidecar", SIDECAR_OF(s1, SIDECAR_VOLUME(v2)), "v1, v2" },
        { "a sidecar may have the only one", "s1.mounts=" SIDECAR_OF(s1, SIDECAR_VOLUME(v2)),
          "v2" },

        { "a name for each slot", FIRST ".source=v{{.Task.Slot}} s1.replicas=2 t1.slot=2", "v2" },
        { "not a name for each task", FIRST ".source=v{{.Task.ID}}", "" },
        { "not a name for each node", FIRST ".source=v{{.Node.Hostname}}", "" },
        { "not an invalid template", FIRST ".source=v{{.Nothing}}", "" },
        { "the longest name", FIRST ".source=" A253, A253 },
        { "not a longer name", FIRST ".source=a" A253, "" },

        { "two replicas share a name", "s1.replicas=2", "v1 shared" },
        { "a service without a count has one replica", "s1.replicated=", "v1" },
        { "a job has one slot by default", "s1.replicated= s1.replicated_job", "v1" },
        { "a job has a slot for each completion",
          "s1.replicated= s1.total_completions=2 .max_concurrent=1", "v1 shared" },
        { "or else for each concurrent task", "s1.replicated= s1.max_concurrent=2", "v1 shared" },

        { "a cache", FIRST AS_CACHE, "v1 cache" },
        { "a label that denies it", FIRST ".labels[" LABEL_VOLUME_CACHE "]=false", "v1" },
        { "a cache in both mounts", FIRST AS_CACHE AGAIN AS_CACHE, "v1 cache" },
        { "a cache only in the first mount", FIRST AS_CACHE AGAIN, "v1" },
        { "a cache only in the second mount", AGAIN AS_CACHE, "v1" },
        { "read-only in both mounts", FIRST ".read_only" AGAIN ".read_only", "v1 read-only" },
        { "read-only only in the first mount", FIRST ".read_only" AGAIN, "v1" },
        { "read-only only in the second mount", AGAIN ".read_only", "v1" },

        { "a mirror by the mount's label", FIRST MIRROR(64m), "v1 64 MiB" },
        { "the larger of two sizes", FIRST MIRROR(64m) AGAIN MIRROR(128m), "v1 128 MiB" },
        { "a mirror by the service's label", MOUNTS(s1, 1, v2) "s1" MIRROR(64m),
          "v1 64 MiB by service, v2 64 MiB by service" },
        { "the mount's label comes first", FIRST MIRROR(64m) "s1" MIRROR(128m), "v1 64 MiB" },
        { "the service's label skips a cache", FIRST AS_CACHE "s1" MIRROR(64m), "v1 cache" },
        { "the service's label makes one directory of a shared name", "s1.replicas=2" MIRROR(64m),
          "v1 64 MiB by service" },
    };

    check_answers(ONE_TASK, cases, ask_wanted);
}

static void claim(struct plan *p)
{
    const struct wanted_volumes all = volumes_of_task(p, the_task(p));
    const struct volume *v =
        all.count == 0 ? NULL : volume_claim_for(p, &the_task(p)->id, &all.items[0]);

    if (p->err == 0)
        assert_ptr_equal(v, sketch_get(p, "h1") == NULL ? NULL : volume_named(p, "v1"));
}

TEST(test_a_task_gets_the_claim_for_its_node)
{
#define NOTED     "v1.services.0=s1" CLAIMS(t1, v1)
#define NEW_EPOCH "v1.services= " NOTED ".epoch=2 v1.node_id=h1 .epoch=2 .state=new "
#define CACHE     " s1.mounts.0.type=volume" AS_CACHE
    static const struct sketch_case cases[] = {
        { "the claim and the task note each other", "", NOTED },
        { "a volume that was listed must exist", "v1.made_at=-1h", NOTED ".must_exist" },
        { "a service is noted once", "v1.services.0=s0 .1=s1", CLAIMS(t1, v1) },
        { "a second service is added", "v1.services.0=s0", "v1.services.1=s1" CLAIMS(t1, v1) },
        { "a claim that the task has is renewed", CLAIMS(t1, v1) "v1.epoch=2", NOTED ".epoch=2" },
        { "the task keeps its other claims", CLAIMS(t1, v2),
          "v1.services.0=s1 t1.volumes.1.id=v1 .name=v1 .epoch=1" },
        { "the first task creates the claim", "-v1", NOTED ".id=* v1.id=* .state=new" },
        { "a task without a node gets none", "-h1", "" },
        { "abandoned data is not abandoned again", UNBOUND ".unbound_at=-1h", NEW_EPOCH },
        { "missing data is abandoned",
          "v1.state=missing .made_at=-1h .size=5 .services.0=s0" LEFTOVER,
          NEW_EPOCH ".unbound_at=0s .made_at= .size= .leftovers.0.action=diverge" },
        { "a cache need not exist", CACHE "v1.made_at=-1h", NOTED ".is_cache" },
        { "a cache follows its task", CACHE "v1.node_id=h2",
          NEW_EPOCH ".unbound_at=0s t1.volumes.0.is_cache" },
        { "a mirrored volume is no cache", CACHE "v1.mirror", NOTED },
        { "the data of another service is no cache", CACHE MOUNTS(s2, 0, v1), NOTED },
        { "two services may share a cache", CACHE MOUNTS(s2, 0, v1) AS_CACHE, NOTED ".is_cache" },
        { "a service without the volume has no say", CACHE "s2", NOTED ".is_cache" },
        { "the task's own spec decides during an update",
          "t1.service_name=s1 .image=web" MOUNTS(t1, 0, v1) AS_CACHE, NOTED ".is_cache" },
    };

    check_effects(ONE_TASK "v1", cases, claim);
}

static void follow_label(struct plan *p)
{
    const struct wanted_volumes all = volumes_of_task(p, the_task(p));

    if (all.count > 0)
        volume_follow_label(p, &all.items[0], object_node(sketch_get(p, "h1")));
}

TEST(test_a_label_creates_or_grows_a_mirror)
{
#define M32 "33554432"
#define M64 "67108864"
#define BEGUN                                                                \
    " v1.mirror.size=" M64 " .phase=stopping .compared_at=0s .set.size=" M64 \
    " .holder.id=* .node_id=h1 "
#define MIRRORED(size) " v1.mirror.holder.id=x1 v1.mirror.size=" size " "
#define GROWN          " v1.mirror.size=" M64 " "
#define GIVEN_UP       " v1.mirror.phase=off .failure=why "
#define BY_SERVICE     " s1.mounts.0.volume_options= s1" MIRROR(64m)
#define OWNED          " v1.protection.mirror=labels "
    static const struct sketch_case cases[] = {
        { "a plain volume is converted, in whole extents", "", BEGUN },
        { "a new volume is claimed first", "-v1", BEGUN "v1.id=*" },
        { "not without a label", "s1.mounts.0.volume_options=", "" },
        { "not during a move", MOVE, "" },
        { "a smaller mirror grows", MIRRORED(M32), GROWN },
        { "a mirror of that size stays", MIRRORED("66060288"), "" },
        { "a larger mirror stays", MIRRORED("134217728"), "" },
        { "a refused size is not requested again", MIRRORED(M32) ".refused_size=" M64, "" },
        { "a mirror that was given up is tried again", GIVEN_UP, BEGUN "v1.mirror.failure=" },
        { "not while the node lacks rsync", GIVEN_UP "h1.lacks_rsync", "" },
        { "not while the node cannot mount it", GIVEN_UP "h1.mirror_failure=why", "" },
        { "the first attempt is made in any case", "h1.lacks_rsync", BEGUN },
        { "growing needs no rsync", MIRRORED(M32) "h1.lacks_rsync", GROWN },
        { "a service's label owns the mirror that it begins", BY_SERVICE, BEGUN OWNED },
        { "also one that was being made plain", BY_SERVICE MIRRORED("0"), GROWN OWNED },
        { "but not one that it only grows", BY_SERVICE MIRRORED(M32), GROWN },
    };

    check_effects("v1 " ONE_TASK MIRROR(63m), cases, follow_label);
}

static void end_copies(struct plan *p)
{
    struct volume *v = edit_volume(p);

    if (v == NULL)
        return;
    volume_end_mirror(p, v);
    volume_discard_standby(p, v);
}

TEST(test_each_copy_that_is_given_up_gets_one_command)
{
#define DISCARDS(i, copy, node) \
    " v1.leftovers." #i ".copy_id=" #copy " .node_id=" #node " .action=receive .discards "
    static const struct sketch_case cases[] = {
        { "a plain volume has none", "", "" },
        { "a standby copy", STANDBY, DISCARDS(0, x1, h2) },
        { "also the former one", STANDBY "v1.standby.former.id=x2 .node_id=h3",
          DISCARDS(0, x1, h2) DISCARDS(1, x2, h3) },
        { "a copy that has a command keeps it", STANDBY LEFTOVER ".copy_id=x1", "" },
        { "a command for another copy does not count", STANDBY LEFTOVER, DISCARDS(1, x1, h2) },
        { "a command for another node does not count", STANDBY LEFTOVER ".copy_id=x1 .node_id=h3",
          DISCARDS(1, x1, h2) },
        { "all images of a mirror",
          "v1.mirror.set.holder.id=x1 .node_id=h1 v1.mirror.set.mirror.id=x2 .node_id=h2 "
          "v1.mirror.former.id=x3 .node_id=h3",
          "v1.mirror=" DISCARDS(0, x1, h1) DISCARDS(1, x2, h2) DISCARDS(2, x3, h3) },
    };

    check_effects("v1", cases, end_copies);
}

static void ask_other_user(struct plan *p)
{
    const struct task *t = volume_other_user(p, the_task(p), "v1");

    say("%.2s", t == NULL ? "" : t->id.text + 1);
}

TEST(test_which_task_of_another_service_most_likely_has_the_data)
{
#define THIRD " t3.service_id=s3 .node_id=h3 h3" MOUNTS(s3, 0, v1)
    static const struct sketch_case cases[] = {
        { "the only one", "", "t2" },
        { "not one that is being stopped", "t2.desired_state=shutdown", "" },
        { "not one without a node", "t2.node_id=", "" },
        { "not one on a node that is down", "h2.state=down", "" },
        { "not one whose slots share the name", "s2.replicas=2", "" },
        { "not one from before the volume was added", "t2.image=old", "" },
        { "not one whose service has dropped the volume",
          "s2.mounts= t2.image=old" MOUNTS(t2, 0, v1), "" },
        { "the first of two equal ones", THIRD, "t2" },
        { "the later one with a larger copy", THIRD LISTS(h3, v1), "t3" },
        { "the earlier one with a larger copy", THIRD LISTS(h2, v1), "t2" },
        { "a writer before a reader with a larger copy",
          THIRD LISTS(h2, v1) "s2.mounts.0.read_only", "t3" },
        { "a running one before one that starts", THIRD LISTS(h3, v1) "t3.state=starting", "t2" },
    };

    check_answers(ONE_TASK "t2.service_id=s2 .node_id=h2" MOUNTS(s2, 0, v1), cases, ask_other_user);
}

static void ask_ties(struct plan *p)
{
    say("%s%s%s", task_is_tied(p, the_task(p)) ? "tied " : "",
        task_is_settled(p->store, the_task(p)) ? "settled " : "",
        volume_serves(object_volume(sketch_get(p, "v1")), "s1") ? "served" : "");
}

TEST(test_what_binds_a_task_to_its_node)
{
    static const struct sketch_case cases[] = {
        { "it runs on the holder", "", "tied settled served" },
        { "its volume is a cache", "t1.volumes.0.is_cache", "settled served" },
        { "its volume has moved", "v1.node_id=h2", "settled served" },
        { "its claim has ended", "t1.volumes.0.id=v2", "settled served" },
        { "its volume was abandoned", UNBOUND, "settled " },
        { "its node is gone", "-h1", "tied served" },
        { "its node is paused", "h1.availability=pause", "tied served" },
        { "it is being stopped", "t1.desired_state=shutdown", "tied served" },
        { "it has failed", "t1.state=failed", "tied served" },
        { "another task waits for a node", "t2.node_id=", "tied served" },
        { "a task without a node was given up", "t2.node_id= .desired_state=shutdown",
          "tied settled served" },
        { "the claim lists its service", "v1.services.0=s0 .1=s1", "tied settled served" },
        { "the claim lists only another service", "v1.services.0=s0", "tied settled " },
    };

    check_answers(ONE_TASK "v1" CLAIMS(t1, v1), cases, ask_ties);
}

static void claim_with_full_list(struct plan *p)
{
    struct volume *v;

    (void)oom_has_failed(); /* the list must be full */
    v = edit_volume(p);
    while (v->services.count < VOLUME_SERVICES_MAX)
        assert_int_equal(str_list_append(&v->services, "other"), 0);
    claim(p);
    assert_int_equal(v->services.count, VOLUME_SERVICES_MAX);
    say_whether(volume_serves(v, "s1"));
}

TEST(test_a_full_list_of_services_rules_none_out)
{
    static const struct sketch_case cases[] = { { "one more service", "", "yes" } };

    check_answers(ONE_TASK "v1", cases, claim_with_full_list);
}

static void ask_wait(struct plan *p)
{
    if (task_wait_for_move(p, the_task(p)))
        say("%.56s", str_or(the_task(p)->status.err, "no reason"));
}

TEST(test_a_task_waits_while_its_volume_changes_hands)
{
#define WAITS    "waiting for volume v1"
#define ASIDE    WAITS ": a node must first set its old cop"
#define MOVING   MOVE ".phase=stopping "
#define DELETING LEFTOVER ".discards" UNBOUND ".drop_at=+1s "
    static const struct sketch_case cases[] = {
        { "a held volume", "", "" },
        { "a volume without a claim", "-v1 v2", "" },
        { "a move that still copies", MOVE ".phase=copying", "" },
        { "a move that has stopped the tasks", MOVING, WAITS ", which is being moved" },
        { "the second volume counts too", MOVING "s1.mounts.0.source=v2" MOUNTS(s1, 1, v1),
          WAITS ", which is being moved" },
        { "a restore", JOB ".step=stopping", WAITS ", which is being restored" },
        { "a mirror that is not mounted", "v1.mirror",
          WAITS " to be mounted on h1; see `shoal vo" },
        { "a mirror that moves", "v1.mirror" MOVING, WAITS ", which is being moved" },
        { "the copy of a removed volume", DELETING, WAITS ", whose standby copy is being delet" },
        { "a move is named before a deletion", DELETING MOVING, WAITS ", which is being moved" },
        { "a restore is named before a deletion", DELETING JOB ".step=fetching",
          WAITS ", which is being restored" },
        { "a claim that was made for a restore", UNBOUND ".drop_at=+1s",
          WAITS ", which is being restored" },
        { "an old copy on the holder", LEFTOVER ".node_id=h1", ASIDE },
        { "an old copy on another node", LEFTOVER, "" },
        { "an old copy where the task could go", LEFTOVER UNBOUND, ASIDE },
        { "an old copy on a node that is down", LEFTOVER UNBOUND "h2.state=down", "" },
        { "an old copy on a node that is gone", LEFTOVER UNBOUND "-h2", "" },
    };

    check_answers(ONE_TASK "v1 t1.node_id=", cases, ask_wait);
}

static void say_group(struct group g)
{
    for (size_t i = 0; i < g.count; i++)
        say("%.2s ", g.volumes[i].text + 1);
    for (size_t i = 0; i < g.service_count; i++)
        say("%.2s ", g.services[i].text + 1);
}

static void ask_groups(struct plan *p)
{
    say_group(group_by_tasks(p, object_volume(sketch_get(p, "v1"))));
    say("or ");
    say_group(group_by_tasks_anywhere(p, object_volume(sketch_get(p, "v1"))));
}

TEST(test_volumes_that_tasks_mount_together_form_a_group)
{
#define BOTH(group) group " or " group " "
#define BY_SLOT                                                                                    \
    "s1.mounts.0.source=a{{.Task.Slot}} s1.mounts.1.source=b{{.Task.Slot}} v1.name=a2 v2.name=b2 " \
    "t1.slot=2 "
    static const struct sketch_case cases[] = {
        { "two volumes of a service", "", BOTH("v1 v2 s1") },
        { "not those of another service", "v3" MOUNTS(s2, 0, v3), BOTH("v1 v2 s1") },
        { "a shared volume joins two services", "v3" MOUNTS(s2, 0, v3) MOUNTS(s2, 1, v2),
          BOTH("v1 v2 v3 s1 s2") },
        { "not a cache", MOUNTS(s1, 1, v2) AS_CACHE, BOTH("v1 s1") },
        { "not one without a claim", "-v2", BOTH("v1 s1") },
        { "not one whose claim is only planned", "-v2 | v2", BOTH("v1 s1") },
        { "one on another node only on request", "v2.node_id=h2", "v1 s1 or v1 v2 s1 " },
        { "a later slot is found by its task", BY_SLOT CLAIMS(t1, v1) ".name=a2",
          BOTH("v1 v2 s1") },
        { "not by a task without the claim", BY_SLOT, BOTH("v1") },
        { "not by a task whose service is gone", BY_SLOT CLAIMS(t1, v1) ".name=a2 -s1",
          BOTH("v1") },
    };

    check_answers(ONE_TASK "v1 v2" MOUNTS(s1, 1, v2), cases, ask_groups);
}

static void ask_mirror_checks(struct plan *p)
{
    const struct node *n = object_node(sketch_get(p, "h1"));
    struct errmsg why;

    say("%s%s", check_mounts_mirrors(n, &why) == ERR_CONFLICT ? "no mount, " : "",
        check_converts_to_mirror(n, &why) == ERR_CONFLICT ? "no conversion" : "");
}

TEST(test_which_nodes_can_hold_a_mirrored_volume)
{
    static const struct sketch_case cases[] = {
        { "one without a problem", "", "" },
        { "one that is gone is not refused for this", "-h1", "" },
        { "one that has failed its test", "h1.mirror_failure=why", "no mount, no conversion" },
        { "one without rsync", "h1.lacks_rsync", "no conversion" },
    };

    check_answers("h1", cases, ask_mirror_checks);
}

static void ask_count_with_most_mounts(struct plan *p)
{
    struct task *t;

    (void)oom_has_failed(); /* the list must be full */
    t = plan_edit_task(p, &the_task(p)->id);
    for (unsigned i = 1; i < OBJECT_LIST_MAX; i++) {
        struct mount *m = LIST_ADD(&t->spec.container->mounts);

        m->type = MOUNT_VOLUME;
        assert_int_equal(str_set(&m->source, state_id(i).text), 0);
    }
    say_whether(volumes_of_task(p, t).count == OBJECT_LIST_MAX);
}

TEST(test_a_task_wants_no_more_claims_than_it_can_store)
{
    static const struct sketch_case cases[] = {
        { "one more in a sidecar", SIDECAR_OF(s1, SIDECAR_VOLUME(v2)), "yes" },
    };

    check_answers(ONE_TASK, cases, ask_count_with_most_mounts);
}

TEST(test_each_copy_gets_an_id_of_its_own)
{
    struct prng rng;
    struct plan p = { .rng = &rng };
    struct id ids[2];

    prng_init(&rng, 1);
    for (size_t i = 0; i < ARRAY_LEN(ids); i++)
        ids[i] = fresh_id(&p);
    assert_string_not_equal(ids[0].text, ids[1].text);
    prng_init(&rng, 1);
    assert_string_equal(fresh_id(&p).text, ids[0].text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_which_volumes_of_a_task_can_be_tied_to_a_node),
        cmocka_unit_test(test_a_task_gets_the_claim_for_its_node),
        cmocka_unit_test(test_a_label_creates_or_grows_a_mirror),
        cmocka_unit_test(test_each_copy_that_is_given_up_gets_one_command),
        cmocka_unit_test(test_which_task_of_another_service_most_likely_has_the_data),
        cmocka_unit_test(test_what_binds_a_task_to_its_node),
        cmocka_unit_test(test_a_full_list_of_services_rules_none_out),
        cmocka_unit_test(test_a_task_waits_while_its_volume_changes_hands),
        cmocka_unit_test(test_volumes_that_tasks_mount_together_form_a_group),
        cmocka_unit_test(test_which_nodes_can_hold_a_mirrored_volume),
        cmocka_unit_test(test_a_task_wants_no_more_claims_than_it_can_store),
        cmocka_unit_test(test_each_copy_gets_an_id_of_its_own),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
