/* Where a mirror goes, when it counts as protection, and which room its node keeps free. */
#include <stdio.h>

#include "base/err.h"
#include "base/unconst.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_mirrors.h"

#define DB_MOUNTS "'ContainerSpec':{'Mounts':[" MOUNT("a") "," MOUNT("b") "]}"
#define RESERVES(gib) \
    "'Resources':{'Reservations':{'MemoryBytes':" #gib "000000000}}" /* a node has 8.6 */
#define PORT_80 \
    "'EndpointSpec':{'Ports':[{'TargetPort':80,'PublishedPort':80,'PublishMode':'host'}]}"

static void set_room(size_t node, uint64_t room)
{
    struct node_description d = description_of(node);

    d.disk_room = room;
    describe_as(node, &d);
}

static void set_disk_full(size_t node, bool is_full)
{
    struct node_description d = description_of(node);

    d.problems.disk_full = is_full;
    describe_as(node, &d);
}

static void set_zone(size_t node, const char *zone)
{
    struct node n = *store_node(t.l.w.store, &t.l.w.nodes[node]); /* borrows */

    n.spec.labels =
        (struct str_map){ &(struct str_map_item){ unconst(LABEL_ZONE), unconst(zone) }, 1 };
    store_as(OBJECT_NODE, node_object(&n));
}

static void begin_with_managers(void)
{
    begin_plain();
    make_all_managers();
}

static void update_db(const char *members)
{
    assert_int_equal(update_from(&t.l.w, &t.l.service, members), 0);
    run(10);
}

/* `task` has further members of its template. */
static struct id create_on(size_t node, const char *name, const char *task, const char *more)
{
    char spec[512];
    struct id id;

    (void)snprintf(
        spec, sizeof(spec),
        "'Name':'%s','TaskTemplate':{'Placement':{'Constraints':['node.hostname==h%zu']},%s}%s",
        name, node + 1, task, more);
    assert_int_equal(create_from(&t.l.w, spec, &id), 0);
    run(3);
    return id;
}

static void create_c_on(size_t holder, const char *task)
{
    const struct id id = create_on(holder, "c", task, "");

    assert_int_equal(
        update_from(&t.l.w, &id,
                    "'TaskTemplate':{'Placement':{'Constraints':['node.role==manager']}}"),
        0);
    run(5);
}

/* --- Choosing */

struct traits {
    uint64_t room;
    bool is_full, is_only_manager, is_in_holders_zone;
};

static void give_traits(size_t node, const struct traits *traits)
{
    set_room(node, traits->room);
    set_disk_full(node, traits->is_full);
    if (traits->is_only_manager)
        set_role(node, ROLE_MANAGER);
    set_zone(node, traits->is_in_holders_zone ? "east" : "west");
}

TEST(test_a_mirror_goes_to_the_node_with_the_lesser_drawback)
{
    static const struct {
        const char *rule;
        struct traits better, worse;
    } rows[] = {
        { "room that is certain beats an unknown one", { .room = GIB }, { 0 } },
        { "an unknown room beats too little", { 0 }, { .room = 32 * MIB } },
        { "room within the margin is not certain", { .room = 84 * MIB }, { .room = 80 * MIB } },
        { "room just below the size may suffice", { .room = 56 * MIB }, { .room = 48 * MIB } },
        { "the task should start there", { 0 }, { .is_full = true } },
        { "the quorum should not need the node", { 0 }, { .is_only_manager = true } },
        { "it should be in another zone", { 0 }, { .is_in_holders_zone = true } },
        { "room comes before starting", { .room = GIB, .is_full = true }, { .room = MIB } },
        { "starting comes before the quorum", { .is_only_manager = true }, { .is_full = true } },
        { "the quorum comes before the zone",
          { .is_in_holders_zone = true },
          { .is_only_manager = true } },
    };

    for (size_t i = 0; i < 2 * ARRAY_LEN(rows); i++) {
        size_t better, worse;

        if (i > 0)
            end(NULL);
        begin_plain();
        better = i % 2 == 0 ? t.mirror : t.third;
        worse = i % 2 == 0 ? t.third : t.mirror;
        set_role(0, ROLE_WORKER);
        set_zone(t.holder, "east");
        give_traits(better, &rows[i / 2].better);
        give_traits(worse, &rows[i / 2].worse);
        assert_int_equal(ask("a", (struct mirror_request){ .size = 64 * MIB }), 0);
        if (mirror_node("a") != better)
            fail_msg("%s", rows[i / 2].rule);
    }
}

TEST(test_mirrors_spread_over_the_nodes_but_a_task_keeps_its_own_together)
{
    begin_with_managers();
    mirror_volumes(2);
    assert_int_equal(mirror_node("b"), t.mirror);
    create_c_on(t.holder, "'ContainerSpec':{'Mounts':[" MOUNT("c") "]}");
    assert_int_equal(ask("c", (struct mirror_request){ .size = GIB }), 0);
    assert_int_equal(mirror_node("c"), t.third);
}

TEST(test_an_image_that_is_not_made_yet_takes_room)
{
    begin_with_managers();
    set_room(t.mirror, 1100 * MIB);
    set_room(t.third, 10 * MIB);
    assert_int_equal(ask("a", (struct mirror_request){ .size = 900 * MIB }), 0);
    assert_int_equal(mirror_node("a"), t.mirror);
    set_room(t.third, GIB);         /* doubtful for 1G */
    set_room(t.mirror, 1300 * MIB); /* certain for 1G alone */
    t.is_silent[t.mirror] = true;
    create_c_on(t.holder, "'ContainerSpec':{'Mounts':[" MOUNT("c") "]}");
    assert_int_equal(ask("c", (struct mirror_request){ .size = GIB }), 0);
    assert_int_equal(mirror_node("c"), t.third);
}

TEST(test_a_label_takes_its_task_to_a_holder_with_room_that_the_quorum_can_spare)
{
    const char *spec = "'Name':'c','TaskTemplate':{'ContainerSpec':{'Mounts':[" LABELLED "]}}";

    /* The holder of the other volumes has a task, so it would be the last choice. */
    for (size_t i = 0; i < 2; i++) {
        if (i > 0)
            end(NULL);
        begin_plain();
        set_role(0, ROLE_WORKER);
        set_role(t.mirror, ROLE_MANAGER);
        set_room(t.third, MIB);
        set_room(t.holder, i == 0 ? 2 * GIB : MIB);
        assert_int_equal(create_from(&t.l.w, spec, &(struct id){ "" }), 0);
        run(2);
        assert_int_equal(number_of(&t.l, &claim_of(&t.l.w, "c")->node_id),
                         i == 0 ? t.holder : t.mirror);
    }
}

/* --- Replacing */

TEST(test_a_node_that_cannot_make_the_image_gives_way_at_once_only_to_one_with_more_room)
{
    begin_with_managers();
    t.errors[t.mirror] = "no space";
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(ask(names[i], (struct mirror_request){ .node = t.l.w.nodes[t.mirror].text,
                                                                .size = 64 * MIB }),
                         0);
    run(30);
    assert_int_equal(mirror_node("a"), t.mirror);
    set_room(t.third, GIB);
    run(10);
    assert_int_equal(mirror_node("a"), t.third);
    assert_true(is_protected());
}

TEST(test_a_mirror_that_has_the_data_keeps_its_time_to_recover)
{
    begin_with_managers();
    mirror_volumes(2);
    set_room(t.third, GIB);
    t.errors[t.mirror] = "its disk has failed";
    run(30);
    assert_int_equal(mirror_node("a"), t.mirror);
    assert_false(is_protected());
}

TEST(test_the_delay_before_a_replacement_is_a_setting)
{
    struct cluster c;

    begin_with_managers();
    mirror_volumes(2);
    c = *store_the_cluster(t.l.w.store); /* borrows */
    c.spec.labels = (struct str_map){
        &(struct str_map_item){ unconst(LABEL_MIRROR_REPLACE_DELAY), unconst("30s") }, 1
    };
    store_as(OBJECT_CLUSTER, cluster_object(&c));
    set_down(&t.l, t.mirror, true);
    run(28);
    assert_int_equal(mirror_node("a"), t.mirror);
    run(4);
    assert_int_equal(mirror_node("a"), t.third);
}

TEST(test_a_hindered_mirror_is_replaced_only_by_one_that_is_not)
{
    begin_with_managers();
    mirror_volumes(2);
    set_disk_full(t.mirror, true);
    set_disk_full(t.third, true);
    run(700);
    assert_int_equal(mirror_node("a"), t.mirror);
    set_disk_full(t.third, false);
    run(10);
    assert_int_equal(mirror_node("a"), t.third);
    assert_true(is_protected());
}

TEST(test_a_hindered_node_is_better_than_a_mirror_that_is_down)
{
    begin_with_managers();
    mirror_volumes(2);
    set_disk_full(t.third, true);
    set_down(&t.l, t.mirror, true);
    run(700);
    assert_int_equal(mirror_node("a"), t.third);
}

/* --- Protection */

static void fill_disk(void)
{
    set_disk_full(t.mirror, true);
}

static void take_port(void)
{
    update_db(PORT_80);
    (void)create_on(t.mirror, "web", "'ForceUpdate':1", "," PORT_80);
}

static void take_memory(void)
{
    (void)create_on(t.mirror, "web", RESERVES(5), "");
    update_db("'TaskTemplate':{" DB_MOUNTS "," RESERVES(5) "}");
}

static void lose_other_manager(void)
{
    set_down(&t.l, t.third, true);
}

static void demote_third(void)
{
    set_role(t.third, ROLE_WORKER);
}

TEST(test_a_volume_is_not_protected_if_its_task_would_not_start_at_the_mirror)
{
    static const struct {
        void (*change)(void);
        const char *obstacle;
        bool allows_move;
    } rows[] = {
        { fill_disk, "because of a full disk", false },
        { take_port, "because of a host port", false },
        { take_memory, "because of its reservations", false },
        { lose_other_manager, "while another manager is down", true },
        { demote_third, "use three managers", true },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        if (i > 0)
            end(NULL);
        begin_with_managers();
        mirror_volumes(2);
        assert_true(is_protected());
        rows[i].change();
        run(2);
        if (is_protected() || !doctor_says(rows[i].obstacle))
            fail_msg("%s", rows[i].obstacle);
        assert_int_equal(request(&t.l, REQUEST_MOVE, "a", t.mirror),
                         rows[i].allows_move ? 0 : ERR_CONFLICT);
    }
}

TEST(test_a_mirror_on_a_node_that_the_quorum_needs_is_a_warning)
{
    begin_with_managers();
    run_current_processes();
    for (size_t i = 0; i < NODES; i++)
        t.says[i].spare.is_supported = true;
    mirror_volumes(2);
    set_role(t.holder, ROLE_WORKER);
    run(2);
    assert_true(is_protected());
    assert_true(doctor_says("takes no writes while"));
    set_role(t.mirror, ROLE_WORKER);
    run(2);
    assert_false(doctor_says("volume"));
}

TEST(test_a_hindered_mirror_takes_over_and_gives_way_to_a_holder_that_returns)
{
    struct id fenced;

    begin_with_managers();
    mirror_volumes(2);
    fenced = db_task();
    fill_disk();
    set_down(&t.l, t.holder, true);
    assert_held_by(t.mirror);
    assert_int_equal(world_count(&t.l.w, &t.l.service, TASK_PENDING), 1);
    set_down(&t.l, t.holder, false);
    world_report(&t.l.w, store_task(t.l.w.store, &fenced), TASK_FAILED, 137);
    run(10);
    assert_held_by(t.holder);
    assert_true(db_still_runs(db_task()));
}

TEST(test_a_volume_leaves_its_holder_only_for_a_task_that_waits_and_can_start_at_the_mirror)
{
    begin_with_managers();
    mirror_volumes(2);
    set_disk_full(t.holder, true);
    assert_held_by(t.holder);
    set_disk_full(t.mirror, true);
    update_db("'TaskTemplate':{" DB_MOUNTS ",'ForceUpdate':1}");
    assert_held_by(t.holder);
    t.is_cut[1] = true;
    run(2);
    set_disk_full(t.mirror, false);
    assert_held_by(t.holder);
    assert_null(claim_of(&t.l.w, "a")->move);
    t.is_cut[1] = false;
    run(10);
    assert_held_by(t.mirror);
    assert_true(db_still_runs(db_task()));
}

/* --- Room */

static void begin_with_reservation(void)
{
    begin_with_managers();
    update_db("'TaskTemplate':{" DB_MOUNTS "," RESERVES(5) "}");
    mirror_volumes(2);
}

static bool runs(const struct id *service)
{
    return world_count(&t.l.w, service, TASK_RUNNING) > 0;
}

TEST(test_a_new_task_cannot_take_the_room_of_a_failover)
{
    struct id large, small, cpus;

    begin_with_reservation();
    large = create_on(t.mirror, "large", RESERVES(4), "");
    small = create_on(t.mirror, "small", RESERVES(3), "");
    cpus = create_on(t.mirror, "cpus", "'Resources':{'Reservations':{'NanoCPUs':4000000000}}", "");
    assert_false(runs(&large));
    assert_true(runs(&small) && runs(&cpus) && is_protected());
    assert_int_equal(ask("a", (struct mirror_request){ .node = t.l.w.nodes[t.third].text }), 0);
    run(3);
    assert_true(runs(&large));
}

TEST(test_a_job_and_a_global_service_may_take_that_room)
{
    struct id id;

    begin_with_reservation();
    id = create_on(t.mirror, "job", RESERVES(4), ",'Mode':{'ReplicatedJob':{}}");
    assert_int_equal(world_count(&t.l.w, &id, TASK_COMPLETE), 1);
    end(NULL);
    begin_with_reservation();
    id = create_on(t.mirror, "all", RESERVES(4), ",'Mode':{'Global':{}}");
    assert_true(runs(&id));
    assert_false(is_protected());
}

TEST(test_a_displaced_task_takes_standby_room_but_not_that_of_a_failover_in_progress)
{
    for (size_t i = 0; i < 2; i++) {
        const bool loses_holder = i == 1;
        struct id web;

        if (i > 0)
            end(NULL);
        begin_with_reservation();
        (void)create_on(t.mirror, "small", RESERVES(1), "");
        set_node(&t.l.w, loses_holder ? t.third : t.holder, AVAILABILITY_PAUSE);
        assert_int_equal(create_from(&t.l.w, "'Name':'web','TaskTemplate':{" RESERVES(3) "}", &web),
                         0);
        run(3);
        assert_true(runs(&web));
        set_down(&t.l, loses_holder ? t.holder : t.third, true);
        run(20);
        assert_true(db_still_runs(db_task()));
        assert_int_equal(world_task(&t.l.w, &web, 1)->status.state,
                         loses_holder ? TASK_PENDING : TASK_RUNNING);
    }
}

static void mirror_c_from(size_t holder, const char *task)
{
    create_c_on(holder, task);
    assert_int_equal(
        ask("c", (struct mirror_request){ .node = t.l.w.nodes[t.mirror].text, .size = 64 * MIB }),
        0);
    run(5);
}

TEST(test_a_node_keeps_room_for_all_tasks_of_one_holder_but_not_of_two)
{
    for (size_t i = 0; i < 2; i++) {
        const bool has_same_holder = i == 1;
        struct id web;

        if (i > 0)
            end(NULL);
        begin_with_reservation();
        mirror_c_from(has_same_holder ? t.holder : t.third,
                      "'ContainerSpec':{'Mounts':[" MOUNT("c") "]}," RESERVES(3));
        web = create_on(t.mirror, "web", RESERVES(2), "");
        assert_int_equal(runs(&web), !has_same_holder);
        assert_true(is_protected());
        (void)create_on(t.mirror, "all", RESERVES(1), ",'Mode':{'Global':{}}");
        assert_int_equal(is_protected(), !has_same_holder);
    }
}

TEST(test_a_node_that_seems_to_lack_room_is_better_than_a_mirror_that_is_behind)
{
    begin_with_managers();
    mirror_volumes(2);
    set_room(t.third, MIB);
    set_down(&t.l, t.mirror, true);
    run(700);
    assert_int_equal(mirror_node("a"), t.third);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(test_a_mirror_goes_to_the_node_with_the_lesser_drawback, end),
        cmocka_unit_test_teardown(
            test_mirrors_spread_over_the_nodes_but_a_task_keeps_its_own_together, end),
        cmocka_unit_test_teardown(test_an_image_that_is_not_made_yet_takes_room, end),
        cmocka_unit_test_teardown(
            test_a_label_takes_its_task_to_a_holder_with_room_that_the_quorum_can_spare, end),
        cmocka_unit_test_teardown(
            test_a_node_that_cannot_make_the_image_gives_way_at_once_only_to_one_with_more_room,
            end),
        cmocka_unit_test_teardown(test_a_mirror_that_has_the_data_keeps_its_time_to_recover, end),
        cmocka_unit_test_teardown(test_the_delay_before_a_replacement_is_a_setting, end),
        cmocka_unit_test_teardown(test_a_hindered_mirror_is_replaced_only_by_one_that_is_not, end),
        cmocka_unit_test_teardown(test_a_hindered_node_is_better_than_a_mirror_that_is_down, end),
        cmocka_unit_test_teardown(
            test_a_volume_is_not_protected_if_its_task_would_not_start_at_the_mirror, end),
        cmocka_unit_test_teardown(test_a_mirror_on_a_node_that_the_quorum_needs_is_a_warning, end),
        cmocka_unit_test_teardown(
            test_a_hindered_mirror_takes_over_and_gives_way_to_a_holder_that_returns, end),
        cmocka_unit_test_teardown(
            test_a_volume_leaves_its_holder_only_for_a_task_that_waits_and_can_start_at_the_mirror,
            end),
        cmocka_unit_test_teardown(test_a_new_task_cannot_take_the_room_of_a_failover, end),
        cmocka_unit_test_teardown(test_a_job_and_a_global_service_may_take_that_room, end),
        cmocka_unit_test_teardown(
            test_a_displaced_task_takes_standby_room_but_not_that_of_a_failover_in_progress, end),
        cmocka_unit_test_teardown(test_a_node_keeps_room_for_all_tasks_of_one_holder_but_not_of_two,
                                  end),
        cmocka_unit_test_teardown(
            test_a_node_that_seems_to_lack_room_is_better_than_a_mirror_that_is_behind, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
