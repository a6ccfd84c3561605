/* Claims of volumes: who writes them, and every path that places a task. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/claims/recovery.h"
#include "node/manager/explain/health.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/storage/hooks.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define MOUNT(source, more) "{'Type':'volume','Source':'" source "','Target':'/" source "'" more "}"
#define MOUNTS(list)        "'ContainerSpec':{'Mounts':[" list "]}"
#define DATA                MOUNTS(MOUNT("data", ""))
#define READS               MOUNTS(MOUNT("data", ",'ReadOnly':true"))
#define FORCE               "'TaskTemplate':{'ForceUpdate':1}"
#define CACHE               MOUNTS(MOUNT("data", ",'VolumeOptions':{'Labels':{'shoal.volume.cache':'true'}}"))
#define ON(h)               ",'Placement':{'Constraints':['node.hostname==" h "']}"
#define SLOTS               MOUNTS(MOUNT("d{{.Task.Slot}}", ""))
#define ANY                 "'TaskTemplate':{'Placement':{'Constraints':[]}}"
#define SCALE(n)            "'Mode':{'Replicated':{'Replicas':" #n "}}"
#define LISTED(...)         (&(struct node_volume){ .name = (char[]){ "data" }, .made_at = 5, __VA_ARGS__ })

static struct id create(struct world *w, const char *name, const char *task, const char *rest)
{
    char json[1024];
    struct id id;

    (void)snprintf(json, sizeof(json), "'Name':'%s','TaskTemplate':{%s}%s", name, task, rest);
    assert_int_equal(create_from(w, json, &id), 0);
    pass(w, 2);
    return id;
}

static void change(struct world *w, const struct id *id, const char *json)
{
    assert_int_equal(update_from(w, id, json), 0);
    pass(w, 15);
}

/* On h2, which the scheduler would not choose again. */
static struct id create_on_h2(struct world *w, const char *task)
{
    char text[512];
    struct id id;

    (void)snprintf(text, sizeof(text), "%s" ON("h2"), task);
    id = create(w, "db", text, "");
    change(w, &id, ANY);
    (void)create(w, "busy", "'ContainerSpec':{}" ON("h2"), "," SCALE(3));
    return id;
}

/* Also of a job. */
static const struct task *task_of_slot(struct world *w, const struct id *id, uint64_t slot)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, w->store, id, t)
        if (t->slot == slot)
            return t;
    fail_msg("no task");
    return NULL;
}

static void assert_runs_on(struct world *w, const struct id *id, size_t node)
{
    assert_int_equal(world_task(w, id, 1)->status.state, TASK_RUNNING);
    assert_string_equal(world_task(w, id, 1)->node_id.text, w->nodes[node].text);
}

static void assert_waits(struct world *w, const struct id *id, const char *name)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, w->store, id, t)
        assert_true(id_is_none(&t->node_id) || id_equal(&t->node_id, &w->nodes[1]));
    assert_why(w, id, WHY_WAITS_FOR_VOLUME, name);
}

static int unbind(struct world *w)
{
    int rc = world_apply(w, admit_volume_unbind(world_admit(w), "data"));

    pass(w, 15);
    return rc;
}

static void lose_h2(struct world *w)
{
    control_heard(w->control, &w->nodes[1], CONTROL_UNREACHABLE, w->now);
    (void)world_settle(w);
    pass(w, 60);
}

static enum reachability is_reachable(UNUSED void *ctx, UNUSED const struct id *manager)
{
    return REACHABILITY_REACHABLE;
}

static void assert_finding(struct world *w, enum finding_kind code, size_t node, const char *name)
{
    struct cluster_health health;
    const struct finding *f;

    assert_int_equal(health_check(w->store, &(struct health_view){ .reachability = is_reachable },
                                  w->now.wall, &health),
                     0);
    f = finding_find(&health, code, &w->nodes[node]);
    assert_non_null(f);
    assert_sentence(name, f->message);
    fields_deinit(&cluster_health_type, &health);
}

/* For its copy of a volume; "": none. */
static const char *advice_for(struct world *w, size_t node)
{
    static char text[1024];
    struct cluster_health health;
    const struct finding *f;

    assert_int_equal(health_check(w->store, &(struct health_view){ .reachability = is_reachable },
                                  w->now.wall, &health),
                     0);
    f = finding_find(&health, FINDING_VOLUME_COPY, &w->nodes[node]);
    (void)snprintf(text, sizeof(text), "%s", f == NULL ? "" : f->remedy);
    fields_deinit(&cluster_health_type, &health);
    return text;
}

static void remove_service(struct world *w, const struct id *id)
{
    assert_int_equal(world_apply(w, admit_service_remove(world_admit(w), id)), 0);
    pass(w, 15);
}

static void remove_h2(struct world *w)
{
    assert_int_equal(world_apply(w, admit_node_remove(world_admit(w), &w->nodes[1], ADMIT_FORCE)),
                     0);
    pass(w, 30);
}

/* As an upgrade finds them: `a` holds the name on h1, and `b` runs on its own copy on h2. */
static void create_on_two_copies(struct world *w, struct id *a, struct id *b)
{
    world_init(w, 3);
    withhold_claim(w);
    *a = create(w, "a", DATA ON("h1"), "");
    *b = create(w, "b", DATA ON("h2"), "");
    list_volume(w, &w->nodes[1], LISTED(.size = 7));
    list_volume(w, &w->nodes[0], LISTED(.size = 9));
    assert_string_equal(claim_of(w, "data")->node_id.text, w->nodes[0].text);
}

TEST(test_the_plan_that_places_a_task_claims_its_volumes)
{
    static const struct {
        const char *task, *rest, *claimed;
        size_t count;
    } rows[] = {
        { DATA, "", "data", 1 },
        { DATA, ",'Mode':{'ReplicatedJob':{}}", "data", 1 },
        { SLOTS, "," SCALE(3), "d3", 3 },
        { MOUNTS(MOUNT("{{.Service.Name}}-x", "")), "", "db-x", 1 },
        { "'ContainerSpec':{'Labels':{'shoal.sidecars':'[{\\'Name\\':\\'s\\',\\'ContainerSpec\\':{"
          "\\'Image\\':\\'web:1\\',\\'Mounts\\':[{\\'Type\\':\\'volume\\',\\'Source\\':\\'side\\',"
          "\\'Target\\':\\'/s\\'}]}}]'}}",
          "", "side", 1 },
        { DATA, "," SCALE(2), NULL, 0 },
        { DATA, ",'Mode':{'Global':{}}", NULL, 0 },
        { MOUNTS(MOUNT("{{.Node.Hostname}}", "") "," MOUNT("{{.Task.ID}}",
                                                           "") ",{'Type':'volume','Target':'/a'}"),
          "", NULL, 0 },
        { MOUNTS(MOUNT("data", ",'VolumeOptions':{'DriverConfig':{'Options':{'type':'nfs'}}}")), "",
          NULL, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        char json[1024];
        struct world w;
        struct id id;

        world_init(&w, 3);
        (void)snprintf(json, sizeof(json), "'Name':'db','TaskTemplate':{%s}%s", rows[i].task,
                       rows[i].rest);
        print_message("  %s\n", json);
        assert_int_equal(create_from(&w, json, &id), 0);
        assert_int_equal(store_count(w.store, OBJECT_VOLUME), rows[i].count);
        if (rows[i].claimed != NULL) {
            const struct task *t = task_of_slot(&w, &id, rows[i].count);
            const struct volume *v = claim_of(&w, rows[i].claimed);

            assert_non_null(v);
            assert_string_equal(v->node_id.text, t->node_id.text);
            assert_int_equal(v->version.index, t->version.index);
            assert_int_equal(t->volumes.items[0].epoch, 1);
        }
        pass(&w, 2);
        assert_int_equal(store_count(w.store, OBJECT_VOLUME), rows[i].count);
        world_deinit(&w);
    }
}

TEST(test_a_claim_outlives_tasks_services_and_leaders)
{
    struct world w;
    struct id id;

    world_init(&w, 3);
    id = create_on_h2(&w, DATA);
    change(&w, &id, SCALE(0));
    change_leader(&w);
    change(&w, &id, SCALE(1));
    assert_runs_on(&w, &id, 1);
    change(&w, &id, SCALE(3));
    change(&w, &id, "'TaskTemplate':{'ForceUpdate':1}");
    change(&w, &id, SCALE(1));
    assert_runs_on(&w, &id, 1);
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &id)), 0);
    pass(&w, 15);
    id = create(&w, "again", DATA, "");
    assert_runs_on(&w, &id, 1);
    id = create(&w, "shares", DATA, "");
    assert_runs_on(&w, &id, 1);
    assert_int_equal(claim_of(&w, "data")->epoch, 1);
    world_deinit(&w);
}

TEST(test_a_task_waits_for_a_holder_that_is_away)
{
    struct world w;
    struct id id;

    world_init(&w, 3);
    id = create_on_h2(&w, DATA);
    set_node(&w, 1, AVAILABILITY_DRAIN);
    change(&w, &id, "'TaskTemplate':{'ForceUpdate':1}");
    assert_runs_on(&w, &id, 1); /* the update is held */
    world_report(&w, world_task(&w, &id, 1), TASK_FAILED, 1);
    pass(&w, 10);
    assert_waits(&w, &id, "volume_drained");
    set_node(&w, 1, AVAILABILITY_ACTIVE);
    pass(&w, 15);
    assert_runs_on(&w, &id, 1);
    lose_h2(&w);
    assert_waits(&w, &id, "volume_down");
    assert_finding(&w, FINDING_NODE_DOWN, 1, "volume_down_finding");
    assert_int_equal(world_apply(&w, admit_node_remove(world_admit(&w), &w.nodes[1], ADMIT_FORCE)),
                     0);
    pass(&w, 30);
    assert_waits(&w, &id, "volume_node_removed");
    assert_finding(&w, FINDING_VOLUME_LOST, 1, "volume_node_removed_finding");
    assert_int_equal(unbind(&w), 0);
    assert_int_equal(world_task(&w, &id, 1)->status.state, TASK_RUNNING);
    assert_int_equal(world_task(&w, &id, 1)->volumes.items[0].epoch, 2);
    assert_false(world_task(&w, &id, 1)->volumes.items[0].must_exist);
    world_deinit(&w);
}

TEST(test_a_service_that_waits_for_its_volume_is_an_error)
{
    struct cluster_health health;
    struct world w;
    struct id id;

    world_init(&w, 3);
    id = create_on_h2(&w, DATA);
    lose_h2(&w);
    assert_int_equal(health_check(w.store, &(struct health_view){ .reachability = is_reachable },
                                  w.now.wall, &health),
                     0);
    assert_non_null(finding_find(&health, FINDING_NONE_READY, &id));
    assert_false(health.is_healthy);
    fields_deinit(&cluster_health_type, &health);
    world_deinit(&w);
}

TEST(test_a_task_that_may_have_started_keeps_its_claim)
{
    struct world w;
    struct id id;

    world_init(&w, 2);
    set_node(&w, 0, AVAILABILITY_PAUSE);
    assert_int_equal(create_from(&w, "'Name':'db','TaskTemplate':{" DATA "}", &id), 0);
    set_node(&w, 0, AVAILABILITY_ACTIVE);
    lose_h2(&w);
    assert_waits(&w, &id, "volume_down");
    world_deinit(&w);
}

TEST(test_a_rejected_first_task_gives_its_empty_volume_up)
{
    for (uint64_t size = 0; size < 2; size++) {
        struct id id, node;
        struct world w;

        world_init(&w, 2);
        assert_int_equal(create_from(&w, "'Name':'db','TaskTemplate':{" DATA "}", &id), 0);
        node = world_task(&w, &id, 1)->node_id;
        list_volume(&w, &node, LISTED(.size = size));
        world_report(&w, world_task(&w, &id, 1), TASK_REJECTED, 0);
        (void)world_settle(&w);
        pass(&w, 15);
        assert_int_equal(world_task(&w, &id, 1)->status.state, TASK_RUNNING);
        assert_int_equal(id_equal(&world_task(&w, &id, 1)->node_id, &node), size > 0);
        world_deinit(&w);
    }
}

TEST(test_a_constraint_does_not_part_a_task_from_its_volume)
{
    struct world w;
    struct id id;

    world_init(&w, 3);
    id = create_on_h2(&w, DATA);
    assert_int_equal(unbind(&w), ERR_IN_USE);
    change(&w, &id, "'TaskTemplate':{'ForceUpdate':1" ON("h3") "}");
    assert_waits(&w, &id, "volume_constraint");
    assert_int_equal(unbind(&w), 0);
    assert_runs_on(&w, &id, 2);
    world_deinit(&w);
}

TEST(test_volumes_on_two_nodes_start_nothing)
{
    struct world w;
    struct id id;

    world_init(&w, 3);
    (void)create_on_h2(&w, DATA);
    (void)create(&w, "other", MOUNTS(MOUNT("logs", "")) ON("h3"), "");
    id = create(&w, "both", MOUNTS(MOUNT("data", "") "," MOUNT("logs", "")), "");
    assert_waits(&w, &id, "volume_apart");
    world_deinit(&w);
}

TEST(test_services_that_share_a_volume_leave_an_abandoned_copy_together)
{
    struct id db, other;
    struct world w;

    world_init(&w, 3);
    db = create_on_h2(&w, DATA);
    other = create(&w, "other", DATA, "");
    set_node(&w, 1, AVAILABILITY_PAUSE);
    assert_int_equal(unbind(&w), 0);
    change(&w, &db, "'TaskTemplate':{'ForceUpdate':1" ON("h3") "}");
    assert_runs_on(&w, &db, 2);
    assert_runs_on(&w, &other, 2);
    assert_int_equal(world_task(&w, &other, 1)->succession.cause, REPLACE_VOLUME);
    world_deinit(&w);
}

TEST(test_a_cache_is_left_behind_unless_another_service_needs_it)
{
    for (int is_needed = 0; is_needed < 2; is_needed++) {
        struct world w;
        struct id id;

        world_init(&w, 2);
        id = create_on_h2(&w, CACHE);
        if (is_needed)
            (void)create(&w, "other", DATA, "," SCALE(0));
        change(&w, &id, "'TaskTemplate':{'ForceUpdate':1}");
        assert_runs_on(&w, &id, 1);
        lose_h2(&w);
        if (is_needed)
            assert_waits(&w, &id, "volume_down");
        else
            assert_runs_on(&w, &id, 0);
        assert_int_equal(claim_of(&w, "data")->unbound_at != 0, !is_needed);
        world_deinit(&w);
    }
}

TEST(test_a_removed_volume_ends_its_claim_and_a_missing_one_does_not)
{
    struct world w;
    struct id id;

    world_init(&w, 2);
    id = create_on_h2(&w, DATA);
    list_volume(&w, &w.nodes[1], NULL); /* older than the task */
    assert_int_equal(claim_of(&w, "data")->state, VOLUME_BOUND);
    list_volume(&w, &w.nodes[1], LISTED(.size = 7));
    assert_int_equal(claim_of(&w, "data")->size, 7);
    change(&w, &id, "'TaskTemplate':{'ForceUpdate':1}");
    assert_true(world_task(&w, &id, 1)->volumes.items[0].must_exist);
    change(&w, &id, SCALE(0));
    list_volume(&w, &w.nodes[1], NULL);
    change(&w, &id, SCALE(1));
    assert_waits(&w, &id, "volume_missing");
    list_volume(&w, &w.nodes[1], LISTED(.size = 7));
    pass(&w, 2);
    assert_runs_on(&w, &id, 1);
    change(&w, &id, SCALE(0));
    list_volume(&w, &w.nodes[1], LISTED(.is_removed = true));
    assert_null(claim_of(&w, "data"));
    set_node(&w, 1, AVAILABILITY_PAUSE);
    change(&w, &id, SCALE(1));
    assert_runs_on(&w, &id, 0);
    world_deinit(&w);
}

TEST(test_an_upgrade_adopts_the_copy_that_is_in_use)
{
    struct world w;
    struct id id;

    world_init(&w, 3);
    withhold_claim(&w);
    id = create_on_h2(&w, DATA);
    list_volume(&w, &w.nodes[1], LISTED(.size = 1));
    list_volume(&w, &w.nodes[2], LISTED(.size = 1000));
    assert_null(claim_of(&w, "data"));
    list_volume(&w, &w.nodes[0], NULL);
    assert_string_equal(claim_of(&w, "data")->node_id.text, w.nodes[1].text);
    assert_int_equal(world_task(&w, &id, 1)->volumes.count, 1);
    assert_finding(&w, FINDING_VOLUME_COPY, 2, "volume_copy_finding");
    world_deinit(&w);
}

TEST(test_services_that_ran_on_two_copies_keep_them)
{
    struct id ids[2];
    struct world w;

    world_init(&w, 3);
    withhold_claim(&w);
    ids[0] = create(&w, "a", DATA ON("h2"), "");
    ids[1] = create(&w, "b", DATA ON("h3"), "");
    list_volume(&w, &w.nodes[0], NULL);
    for (size_t i = 0; i < 2; i++) {
        change(&w, &ids[i], ANY);
        change(&w, &ids[i], "'TaskTemplate':{'ForceUpdate':1}");
        assert_runs_on(&w, &ids[i], i + 1);
    }
    world_deinit(&w);
}

TEST(test_a_first_task_goes_to_the_largest_copy_unless_it_is_mounted)
{
    for (int is_mounted = 0; is_mounted < 2; is_mounted++) {
        struct world w;
        struct id id;

        world_init(&w, 3);
        (void)create(&w, "busy", "'ContainerSpec':{}" ON("h3"), "");
        list_volume(&w, &w.nodes[1], LISTED(.has_options = is_mounted));
        list_volume(&w, &w.nodes[2], LISTED(.size = 9, .has_options = is_mounted));
        id = create(&w, "db", DATA, "");
        if (is_mounted)
            assert_null(claim_of(&w, "data"));
        else
            assert_runs_on(&w, &id, 2);
        world_deinit(&w);
    }
}

TEST(test_a_parallel_start_first_update_that_needs_more_room_stays)
{
    struct world w;
    struct id id;

    world_init(&w, 2);
    set_node(&w, 1, AVAILABILITY_PAUSE);
    id = create(&w, "db", SLOTS ",'Resources':{'Reservations':{'MemoryBytes':2000000000}}",
                "," SCALE(3) ",'UpdateConfig':{'Parallelism':3,'Order':'start-first'}");
    set_node(&w, 1, AVAILABILITY_ACTIVE);
    change(&w, &id, "'TaskTemplate':{'Resources':{'Reservations':{'MemoryBytes':2800000000}}}");
    pass(&w, 30);
    for (uint64_t slot = 1; slot <= 3; slot++)
        assert_string_equal(world_task(&w, &id, slot)->node_id.text, w.nodes[0].text);
    assert_converged(&w, &id);
    world_deinit(&w);
}

TEST(test_an_upgrade_prefers_a_writer_and_then_the_largest_copy)
{
    static const struct {
        const char *tasks[2];
        uint64_t sizes[2];
        size_t holder;
    } rows[] = {
        { { DATA ON("h2"), READS ON("h3") }, { 1, 9 }, 1 },
        { { READS ON("h2"), DATA ON("h3") }, { 9, 1 }, 2 },
        { { DATA ON("h2"), DATA ON("h3") }, { 9, 1 }, 1 },
        { { DATA ON("h2"), DATA ON("h3") }, { 1, 9 }, 2 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct world w;

        world_init(&w, 3);
        withhold_claim(&w);
        for (size_t k = 0; k < 2; k++) {
            (void)create(&w, k == 0 ? "a" : "b", rows[i].tasks[k], "");
            list_volume(&w, &w.nodes[k + 1], LISTED(.size = rows[i].sizes[k]));
        }
        list_volume(&w, &w.nodes[0], NULL);
        assert_string_equal(claim_of(&w, "data")->node_id.text, w.nodes[rows[i].holder].text);
        world_deinit(&w);
    }
}

TEST(test_a_reader_creates_no_claim_and_follows_one)
{
    struct id reader, db;
    struct world w;

    world_init(&w, 3);
    reader = create_on_h2(&w, READS);
    assert_null(claim_of(&w, "data"));
    db = create(&w, "writer", DATA, "");
    assert_runs_on(&w, &db, 1);
    remove_service(&w, &reader);
    reader = create(&w, "reader", READS, "");
    assert_runs_on(&w, &reader, 1);
    world_deinit(&w);
}

TEST(test_a_service_waits_for_its_own_copy)
{
    struct world w;
    struct id a, b;

    create_on_two_copies(&w, &a, &b);
    change(&w, &b, ANY);
    set_node(&w, 1, AVAILABILITY_DRAIN);
    pass(&w, 30);
    assert_waits(&w, &b, "volume_own_drained");
    set_node(&w, 1, AVAILABILITY_ACTIVE);
    pass(&w, 15);
    assert_runs_on(&w, &b, 1);
    lose_h2(&w);
    assert_waits(&w, &b, "volume_own_down");
    remove_h2(&w);
    assert_waits(&w, &b, "volume_own_removed");
    list_volume(&w, &w.nodes[2], LISTED(.size = 7));
    change(&w, &b, "'TaskTemplate':{'ForceUpdate':1" ON("h3") "}");
    assert_runs_on(&w, &b, 2);
    world_deinit(&w);
}

TEST(test_a_pinned_service_that_is_created_again_finds_its_own_copy)
{
    struct world w;
    struct id a, b;

    create_on_two_copies(&w, &a, &b);
    remove_service(&w, &a);
    remove_service(&w, &b);
    b = create(&w, "b", DATA ON("h2"), "");
    assert_runs_on(&w, &b, 1);
    a = create(&w, "a", DATA ON("h2"), ""); /* its data is on h1 */
    assert_true(id_is_none(&world_task(&w, &a, 1)->node_id));
    change(&w, &a, ANY);
    assert_runs_on(&w, &a, 0);
    world_deinit(&w);
}

TEST(test_new_services_that_are_pinned_apart_each_get_a_volume)
{
    struct id a, b, c;
    struct world w;

    world_init(&w, 3);
    a = create(&w, "a", DATA ON("h2"), "");
    b = create(&w, "b", DATA ON("h3"), "");
    c = create(&w, "c", DATA, "");
    assert_runs_on(&w, &a, 1);
    assert_runs_on(&w, &b, 2);
    assert_runs_on(&w, &c, 1);
    remove_service(&w, &c);
    c = create(&w, "c", DATA ON("h3"), "");
    assert_waits(&w, &c, "volume_constraint");
    remove_service(&w, &a);
    remove_service(&w, &c);
    a = create(&w, "renamed", DATA ON("h1"), "");
    assert_waits(&w, &a, "volume_constraint_renamed");
    world_deinit(&w);
}

TEST(test_doctor_advises_to_remove_a_copy_only_while_the_holder_has_the_data)
{
    struct world w;
    struct id id;

    world_init(&w, 3);
    id = create_on_h2(&w, DATA);
    change(&w, &id, SCALE(0));
    list_volume(&w, &w.nodes[1], LISTED(.size = 7));
    list_volume(&w, &w.nodes[2],
                &(struct node_volume){ .name = (char[]){ "data" }, .made_at = 6, .size = 3 });
    assert_non_null(strstr(advice_for(&w, 2), "volume rm"));
    list_volume(&w, &w.nodes[1], NULL);
    assert_sentence("volume_only_copy", advice_for(&w, 2));
    list_volume(&w, &w.nodes[1], LISTED(.size = 7));
    lose_h2(&w);
    assert_sentence("volume_only_copy", advice_for(&w, 2));
    remove_h2(&w);
    assert_sentence("volume_only_copy", advice_for(&w, 2));
    list_volume(&w, &w.nodes[2], &(struct node_volume){ .name = (char[]){ "data" }, .made_at = 6 });
    assert_non_null(strstr(advice_for(&w, 2), "do not use that volume"));
    world_deinit(&w);
}

TEST(test_failover_and_restore_are_named_once_the_holder_is_lost)
{
    const wall_ns second = (wall_ns)NS_PER_S;
    struct volume_standby standby = { .taken_at = 95 * second };
    struct backup_settings settings = { 0 };
    char text[RECOVERY_TEXT_MAX];
    struct volume v;
    struct world w;

    world_init(&w, 3);
    (void)create_on_h2(&w, DATA);
    standby.copy.node_id = w.nodes[2];
    v = (struct volume){ .name = (char[]){ "data" },
                         .node_id = w.nodes[1],
                         .state = VOLUME_BOUND,
                         .standby = &standby,
                         .backup = { .settings = &settings, .good_at = 70 * second } };
    volume_recovery_text(w.store, &v, 100 * second, text);
    assert_string_equal(text, "");
    lose_h2(&w);
    volume_recovery_text(w.store, &v, 100 * second, text);
    assert_string_equal(text,
                        "use the standby copy of 5s ago: `shoal volume failover data`, or "
                        "use the backup of 30s ago: `shoal volume restore --replace data`, or ");
    standby.taken_at = 0;
    volume_recovery_text(w.store, &v, 0, text);
    assert_null(strstr(text, "failover"));
    assert_non_null(strstr(text, "backup of 1970-01-01T00:01:10"));
    world_deinit(&w);
}

TEST(test_a_claim_follows_its_volume_to_a_node_that_has_joined_again)
{
    for (int keeps_name = 0; keeps_name < 2; keeps_name++) {
        struct node again;
        struct world w;
        struct id id;

        world_init(&w, 3);
        id = create_on_h2(&w, DATA);
        list_volume(&w, &w.nodes[1], LISTED(.size = 7));
        change(&w, &id, SCALE(2));
        lose_h2(&w);
        again = *store_node(w.store, &w.nodes[2]); /* borrows */
        again.description.hostname = keeps_name ? (char[]){ "h2" } : (char[]){ "h3" };
        assert_int_equal(world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_NODE,
                                                            node_object(&again))),
                         0);
        list_volume(&w, &w.nodes[2], LISTED(.size = 7));
        if (!keeps_name) { /* it may be a clone of a machine that comes back */
            assert_string_equal(claim_of(&w, "data")->node_id.text, w.nodes[1].text);
            remove_h2(&w);
        }
        pass(&w, 15);
        assert_runs_on(&w, &id, 2);
        assert_int_equal(world_task(&w, &id, 1)->volumes.count, 1);
        assert_true(world_task(&w, &id, 1)->volumes.items[0].must_exist);
        assert_int_equal(claim_of(&w, "data")->unbound_at, 0);
        assert_string_equal(advice_for(&w, 1), "");
        list_volume(&w, &w.nodes[2], LISTED(.size = 0)); /* not measured yet */
        assert_int_equal(claim_of(&w, "data")->size, 7);
        world_deinit(&w);
    }
}

TEST(test_a_claim_names_a_dead_namesake_as_such_and_still_follows_its_volume)
{
    const uint8_t bits[ID_RANDOM_LEN] = { 77 };
    struct node again = { .id = id_from_random(bits), .description.hostname = (char[]){ "h2" } };
    char former[NODE_FORMER_NAME_MAX];
    struct world w;
    struct id id;

    world_init(&w, 3);
    id = create_on_h2(&w, DATA);
    list_volume(&w, &w.nodes[1], LISTED(.size = 7));
    lose_h2(&w);
    assert_int_equal(world_apply(&w, admit_node_join(world_admit(&w), &again)), 0);
    (void)world_settle(&w);
    (void)snprintf(former, sizeof(former), "h2-old-%.5s", w.nodes[1].text);
    assert_string_equal(claim_of(&w, "data")->node_name, former);

    again = *store_node(w.store, &w.nodes[2]); /* borrows; this one is ready, and has the data */
    again.description.hostname = (char[]){ "h2" };
    assert_int_equal(
        world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_NODE, node_object(&again))),
        0);
    list_volume(&w, &w.nodes[2], LISTED(.size = 7));
    pass(&w, 15);
    assert_runs_on(&w, &id, 2);
    assert_string_equal(claim_of(&w, "data")->node_name, "h2");
    world_deinit(&w);
}

TEST(test_a_grown_service_keeps_its_claim_without_a_history)
{
    struct cluster_spec spec = { .orchestration.task_history = &(int64_t){ 0 } };
    struct store_iter it;
    struct world w;
    struct id id;

    world_init(&w, 3);
    assert_int_equal(world_apply(&w, admit_cluster_change(
                                         world_admit(&w), store_the_cluster(w.store)->version.index,
                                         &(struct cluster_change){ .spec = &spec })),
                     0);
    id = create_on_h2(&w, DATA);
    change(&w, &id, SCALE(2));
    set_node(&w, 1, AVAILABILITY_PAUSE);
    world_report(&w, world_task(&w, &id, 1), TASK_FAILED, 1);
    pass(&w, 10);
    assert_true(id_is_none(&world_task(&w, &id, 1)->node_id));
    set_node(&w, 1, AVAILABILITY_ACTIVE);
    pass(&w, 30);
    assert_runs_on(&w, &id, 1);
    STORE_EACH_OF_SERVICE (&it, w.store, &id, t)
        assert_int_equal(t->status.state, TASK_RUNNING);
    world_deinit(&w);
}

TEST(test_a_new_size_alone_is_told_from_other_changes_of_a_node)
{
    struct node before = { .description.volumes.list = { .items = LISTED(.size = 1), .count = 1 } };
    struct node after = { .version.index = 2,
                          .updated_at = 2,
                          .description.volumes.list = { .items = LISTED(.size = 2), .count = 1 } };

    assert_true(volumes_only_resized(&before, &after));
    after.status.state = NODE_READY;
    assert_false(volumes_only_resized(&before, &after));
    before.status.state = NODE_READY;
    after.description.volumes.list.items[0].is_removed = true;
    assert_false(volumes_only_resized(&before, &after));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_plan_that_places_a_task_claims_its_volumes),
        cmocka_unit_test(test_a_claim_outlives_tasks_services_and_leaders),
        cmocka_unit_test(test_a_task_waits_for_a_holder_that_is_away),
        cmocka_unit_test(test_a_service_that_waits_for_its_volume_is_an_error),
        cmocka_unit_test(test_failover_and_restore_are_named_once_the_holder_is_lost),
        cmocka_unit_test(test_a_task_that_may_have_started_keeps_its_claim),
        cmocka_unit_test(test_a_rejected_first_task_gives_its_empty_volume_up),
        cmocka_unit_test(test_a_constraint_does_not_part_a_task_from_its_volume),
        cmocka_unit_test(test_volumes_on_two_nodes_start_nothing),
        cmocka_unit_test(test_services_that_share_a_volume_leave_an_abandoned_copy_together),
        cmocka_unit_test(test_a_cache_is_left_behind_unless_another_service_needs_it),
        cmocka_unit_test(test_a_removed_volume_ends_its_claim_and_a_missing_one_does_not),
        cmocka_unit_test(test_an_upgrade_adopts_the_copy_that_is_in_use),
        cmocka_unit_test(test_services_that_ran_on_two_copies_keep_them),
        cmocka_unit_test(test_a_first_task_goes_to_the_largest_copy_unless_it_is_mounted),
        cmocka_unit_test(test_a_parallel_start_first_update_that_needs_more_room_stays),
        cmocka_unit_test(test_an_upgrade_prefers_a_writer_and_then_the_largest_copy),
        cmocka_unit_test(test_a_reader_creates_no_claim_and_follows_one),
        cmocka_unit_test(test_a_service_waits_for_its_own_copy),
        cmocka_unit_test(test_a_pinned_service_that_is_created_again_finds_its_own_copy),
        cmocka_unit_test(test_new_services_that_are_pinned_apart_each_get_a_volume),
        cmocka_unit_test(test_doctor_advises_to_remove_a_copy_only_while_the_holder_has_the_data),
        cmocka_unit_test(test_a_claim_follows_its_volume_to_a_node_that_has_joined_again),
        cmocka_unit_test(test_a_claim_names_a_dead_namesake_as_such_and_still_follows_its_volume),
        cmocka_unit_test(test_a_grown_service_keeps_its_claim_without_a_history),
        cmocka_unit_test(test_a_new_size_alone_is_told_from_other_changes_of_a_node),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
