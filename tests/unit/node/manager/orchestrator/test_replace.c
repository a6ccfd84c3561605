/* One replacement of a task, for each cause: its order, its deadline and its outcome. */
#include <stdio.h>

#include "node/manager/claims/claim.h"
#include "node/manager/explain/health.h"
#include "node/manager/plan/plan.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_volume.h"

#define MOUNT(m) "'TaskTemplate':{'ContainerSpec':{'Mounts':[{'Target':'/d'," m "}]}}"
#define VOLUME   MOUNT("'Type':'volume','Source':'data'")
#define CACHE                                                                                      \
    MOUNT("'Type':'volume','Source':'data','VolumeOptions':{'Labels':{'shoal.volume.cache':'true'" \
          "}}")
#define HOST_PATH   MOUNT("'Type':'bind','Source':'/srv'")
#define PINNED      "'TaskTemplate':{'Placement':{'Constraints':['node.hostname==h2']}}"
#define START_FIRST "'UpdateConfig':{'Parallelism':1,'Order':'start-first'}"
#define STOP_FIRST  "'UpdateConfig':{'Parallelism':1,'Order':'stop-first'}"
#define ONCE        "'TaskTemplate':{'RestartPolicy':{'Condition':'none'}}"

enum { MONITOR_S = 5, DEADLINE_S = 600 };

/* Two nodes; the service has one task, on the second. */
struct scene {
    struct world w;
    struct id service, old;
};

static void open_scene(struct scene *s, const char *json)
{
    struct store_iter it;
    struct source_report on_own_disk = { .name = (char[]){ "/srv" }, .state = SOURCE_EMPTY };
    struct node_description d;

    world_init(&s->w, 2);
    d = store_node(s->w.store, &s->w.nodes[1])->description; /* borrows */
    d.observed.sources = (struct source_report_list){ &on_own_disk, 1 };
    describe_node(&s->w, &s->w.nodes[1], &d);
    set_node(&s->w, 0, AVAILABILITY_PAUSE);
    assert_int_equal(create_from(&s->w, json, &s->service), 0);
    s->old = store_first_of_node(s->w.store, &s->w.nodes[1], &it)->id;
    world_report(&s->w, store_task(s->w.store, &s->old), TASK_RUNNING, 0);
    set_node(&s->w, 0, AVAILABILITY_ACTIVE);
}

static bool old_stays(const struct scene *s)
{
    return task_is_live(store_task(s->w.store, &s->old));
}

static const struct task *successor(const struct scene *s)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, s->w.store, &s->service, t)
        if (task_is_live(t) && t->slot == store_task(s->w.store, &s->old)->slot &&
            !id_equal(&t->id, &s->old))
            return t;
    return NULL;
}

static void hear(struct scene *s, enum control_hearing what)
{
    control_heard(s->w.control, &s->w.nodes[1], what, s->w.now);
    (void)world_settle(&s->w);
}

static enum reachability reachable(UNUSED void *ctx, UNUSED const struct id *manager)
{
    return REACHABILITY_REACHABLE;
}

static bool doctor_finds_a_blocked_move(const struct scene *s)
{
    struct cluster_health health;
    bool found;

    assert_int_equal(health_check(s->w.store, &(struct health_view){ .reachability = reachable },
                                  s->w.now.wall, &health),
                     0);
    found = finding_find(&health, FINDING_MOVE_BLOCKED, &s->w.nodes[1]) != NULL;
    fields_deinit(&cluster_health_type, &health);
    return found;
}

TEST(test_the_order_of_a_drain)
{
    static const struct {
        const char *json;
        bool starts_first;
    } rows[] = {
        { "", true },
        { STOP_FIRST, false },
        { CACHE, false },
        { CACHE "," START_FIRST, true },
        { MOUNT("'Type':'bind','Source':'/d'"), false },
        { MOUNT("'Type':'bind','Source':'/d','ReadOnly':true"), true },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct scene s;

        print_message("  %s\n", rows[i].json);
        open_scene(&s, rows[i].json);
        set_node(&s.w, 1, AVAILABILITY_DRAIN);
        assert_int_equal(old_stays(&s), rows[i].starts_first);
        assert_int_equal(successor(&s)->desired_state,
                         rows[i].starts_first ? TASK_RUNNING : TASK_READY);
        assert_int_equal(successor(&s)->sharing, TASK_SHARING_ALONE);
        world_deinit(&s.w);
    }
}

static void begin(struct scene *s, bool is_update)
{
    open_scene(s, START_FIRST);
    if (is_update)
        assert_int_equal(update_from(&s->w, &s->service, "'TaskTemplate':{'ForceUpdate':1}"), 0);
    else
        set_node(&s->w, 1, AVAILABILITY_DRAIN);
    world_agents(&s->w);
    assert_int_equal(successor(s)->status.state, TASK_RUNNING);
}

TEST(test_the_old_task_stays_until_a_new_one_has_passed_the_monitor_time)
{
    for (int is_update = 0; is_update < 2; is_update++) {
        struct scene s;

        begin(&s, is_update);
        pass(&s.w, MONITOR_S - 1);
        world_report(&s.w, successor(&s), TASK_FAILED, 1);
        (void)world_settle(&s.w);
        change_leader(&s.w);
        assert_int_equal(doctor_finds_a_blocked_move(&s), !is_update);
        for (int i = 0; successor(&s)->status.state != TASK_RUNNING; i++) {
            assert_true(i < 60);
            pass(&s.w, 1);
        }
        assert_int_equal(successor(&s)->sharing,
                         is_update ? TASK_SHARING_BESIDE : TASK_SHARING_ALONE);
        pass(&s.w, MONITOR_S - 1);
        assert_true(old_stays(&s));
        pass(&s.w, 1);
        assert_false(old_stays(&s));
        world_deinit(&s.w);
    }
}

TEST(test_a_second_update_keeps_the_task_that_has_proved_itself)
{
    struct scene s;

    begin(&s, /*is_update=*/true);
    assert_int_equal(update_from(&s.w, &s.service, "'TaskTemplate':{'ForceUpdate':2}"), 0);
    assert_true(old_stays(&s));
    assert_int_equal(world_live(&s.w, &s.service), 2);
    assert_int_equal(successor(&s)->spec.force_update, 2);
    world_deinit(&s.w);
}

TEST(test_a_move_is_undone_when_its_cause_is_gone)
{
    struct scene s;

    begin(&s, /*is_update=*/false);
    set_node(&s.w, 1, AVAILABILITY_ACTIVE);
    pass(&s.w, 2 * MONITOR_S);
    assert_true(old_stays(&s));
    assert_converged(&s.w, &s.service);
    assert_int_equal(store_count(s.w.store, OBJECT_TASK), 1);
    world_deinit(&s.w);
}

TEST(test_a_drain_without_a_place_says_so_and_ends_at_its_deadline)
{
    struct scene s;

    open_scene(&s, PINNED);
    set_node(&s.w, 1, AVAILABILITY_DRAIN);
    assert_true(why_says(&s.w, &s.service, "finds no node; it is stopped in 10m5s"));
    assert_true(doctor_finds_a_blocked_move(&s));
    pass(&s.w, DEADLINE_S + MONITOR_S - 1);
    assert_true(old_stays(&s));
    pass(&s.w, 1);
    assert_false(old_stays(&s));
    assert_false(doctor_finds_a_blocked_move(&s));
    world_deinit(&s.w);
}

TEST(test_a_task_that_fits_nowhere_else_survives_an_outage)
{
    for (int has_claim = 0; has_claim < 2; has_claim++) {
        struct scene s;

        open_scene(&s, has_claim ? VOLUME : PINNED);
        hear(&s, CONTROL_UNREACHABLE);
        pass(&s.w, 2 * DEADLINE_S);
        assert_true(why_says(&s.w, &s.service, "continues if the node returns"));
        change_leader(&s.w); /* who hears the node */
        pass(&s.w, 2);
        assert_true(old_stays(&s));
        assert_converged(&s.w, &s.service);
        assert_int_equal(store_count(s.w.store, OBJECT_TASK), 1);
        world_deinit(&s.w);
    }
}

TEST(test_a_node_that_returns_waits_a_moment_for_the_others)
{
    for (int follows = 0; follows < 2; follows++) {
        struct scene s;

        open_scene(&s, START_FIRST);
        control_heard(s.w.control, &s.w.nodes[0], CONTROL_UNREACHABLE, s.w.now);
        hear(&s, CONTROL_UNREACHABLE);
        pass(&s.w, 60);
        control_heard(s.w.control, &s.w.nodes[0], CONTROL_ALIVE, s.w.now);
        (void)world_settle(&s.w);
        world_report(&s.w, successor(&s), TASK_RUNNING, 0);
        pass(&s.w, 9);
        assert_true(old_stays(&s));
        if (follows)
            hear(&s, CONTROL_ALIVE);
        pass(&s.w, 3);
        assert_int_equal(old_stays(&s), follows);
        assert_int_equal(successor(&s) == NULL, follows);
        world_deinit(&s.w);
    }
}

TEST(test_a_task_is_given_up_only_for_a_node_that_answers)
{
    static const char *const specs[] = {
        "'TaskTemplate':{'Placement':{'Constraints':['node.hostname!=h9']}}", STOP_FIRST, HOST_PATH
    };

    for (size_t i = 0; i < ARRAY_LEN(specs); i++) {
        struct scene s;

        open_scene(&s, specs[i]);
        hear(&s, CONTROL_UNREACHABLE);
        assert_int_equal(successor(&s)->status.state, TASK_ASSIGNED);
        assert_true(old_stays(&s));
        world_report(&s.w, successor(&s), TASK_PREPARING, 0);
        (void)world_settle(&s.w);
        assert_false(old_stays(&s));
        assert_int_equal(successor(&s)->desired_state, TASK_RUNNING);
        world_deinit(&s.w);
    }
}

TEST(test_tasks_outlast_an_outage_whose_nodes_go_and_return_one_by_one)
{
    for (int i = 0; i < 4; i++) {
        const bool writes = i / 2 == 1, follows = i % 2 == 1;
        struct scene s;

        open_scene(&s, writes ? HOST_PATH : STOP_FIRST);
        hear(&s, CONTROL_UNREACHABLE);
        control_heard(s.w.control, &s.w.nodes[0], CONTROL_UNREACHABLE, s.w.now);
        (void)world_settle(&s.w);
        pass(&s.w, 60);
        control_heard(s.w.control, &s.w.nodes[0], CONTROL_ALIVE, s.w.now);
        (void)world_settle(&s.w);
        world_report(&s.w, successor(&s), TASK_READY, 0);
        pass(&s.w, 9);
        assert_true(old_stays(&s));
        assert_int_equal(successor(&s)->desired_state, writes ? TASK_READY : TASK_RUNNING);
        if (follows)
            hear(&s, CONTROL_ALIVE);
        pass(&s.w, 3);
        assert_int_equal(old_stays(&s), follows);
        assert_true(follows ? successor(&s) == NULL : successor(&s)->desired_state == TASK_RUNNING);
        world_deinit(&s.w);
    }
}

TEST(test_a_lost_task_is_given_up_when_another_node_suits)
{
    struct scene s;

    open_scene(&s, START_FIRST);
    set_node(&s.w, 0, AVAILABILITY_PAUSE);
    hear(&s, CONTROL_UNREACHABLE);
    assert_true(old_stays(&s));
    set_node(&s.w, 0, AVAILABILITY_ACTIVE);
    world_report(&s.w, successor(&s), TASK_PREPARING, 0);
    (void)world_settle(&s.w);
    assert_false(old_stays(&s));
    assert_int_equal(successor(&s)->sharing, TASK_SHARING_ALONE);
    world_deinit(&s.w);
}

TEST(test_an_update_stops_first_where_a_node_may_have_only_one_task)
{
    struct scene s;

    open_scene(&s, START_FIRST ",'TaskTemplate':{'Placement':{'MaxReplicas':1}}");
    set_node(&s.w, 0, AVAILABILITY_PAUSE);
    assert_int_equal(update_from(&s.w, &s.service, "'TaskTemplate':{'ForceUpdate':1}"), 0);
    assert_false(old_stays(&s));
    assert_int_equal(successor(&s)->sharing, TASK_SHARING_ALONE);
    pass(&s.w, 2 * MONITOR_S);
    assert_converged(&s.w, &s.service);
    world_deinit(&s.w);
}

TEST(test_an_update_that_fits_nowhere_stops_nothing)
{
    struct scene s;

    open_scene(&s, START_FIRST ",'TaskTemplate':{'Placement':{'MaxReplicas':1}}");
    assert_int_equal(
        update_from(&s.w, &s.service,
                    "'TaskTemplate':{'Placement':{'Constraints':['node.hostname==h9']}}"),
        0);
    pass(&s.w, 2 * DEADLINE_S);
    assert_true(old_stays(&s));
    assert_int_equal(store_service(s.w.store, &s.service)->update_status->state, UPDATE_PAUSED);
    world_deinit(&s.w);
}

TEST(test_a_job_that_must_not_restart_runs_once)
{
    static const char *const jobs[] = { "'Mode':{'ReplicatedJob':{}}," ONCE,
                                        "'Mode':{'GlobalJob':{}}," ONCE };

    for (size_t i = 0; i < ARRAY_LEN(jobs); i++) {
        struct scene s;
        size_t tasks;

        open_scene(&s, jobs[i]);
        tasks = store_count(s.w.store, OBJECT_TASK);
        set_node(&s.w, 1, AVAILABILITY_DRAIN);
        assert_true(why_says(&s.w, &s.service, "left to finish"));
        hear(&s, CONTROL_UNREACHABLE);
        hear(&s, CONTROL_ALIVE);
        assert_true(old_stays(&s));
        world_report(&s.w, store_task(s.w.store, &s.old), TASK_SHUTDOWN, 0);
        (void)world_settle(&s.w);
        set_node(&s.w, 1, AVAILABILITY_ACTIVE);
        assert_int_equal(store_count(s.w.store, OBJECT_TASK), tasks);
        world_deinit(&s.w);
    }
}

static void commit(struct scene *s, struct plan *p)
{
    struct control_output out = { 0 };

    assert_int_equal(plan_finish(p, &out.plan), 0);
    plan_deinit(p);
    world_plan(&s->w, &out);
    (void)world_settle(&s->w);
}

TEST(test_a_drain_waits_for_a_claimed_volume_and_then_stops_first)
{
    struct scene s;
    struct id volume;
    struct plan p;

    open_scene(&s, VOLUME "," START_FIRST);
    volume = store_task(s.w.store, &s.old)->volumes.items[0].id;
    for (size_t i = 0; i < s.w.node_count; i++) /* no node can take the volume */
        set_node(&s.w, i, AVAILABILITY_PAUSE);
    set_node(&s.w, 1, AVAILABILITY_DRAIN);
    pass(&s.w, 2 * DEADLINE_S);
    assert_true(old_stays(&s));
    assert_null(successor(&s));
    assert_true(doctor_finds_a_blocked_move(&s));
    set_node(&s.w, 0, AVAILABILITY_ACTIVE);
    plan_init(&p, s.w.store, s.w.now, &s.w.ids);
    volume_hand_over(&p, plan_edit_volume(&p, &volume), store_node(s.w.store, &s.w.nodes[0]));
    commit(&s, &p);
    assert_false(old_stays(&s));
    assert_true(id_equal(&successor(&s)->node_id, &s.w.nodes[0]));
    assert_int_equal(successor(&s)->desired_state, TASK_READY);
    world_deinit(&s.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_order_of_a_drain),
        cmocka_unit_test(test_the_old_task_stays_until_a_new_one_has_passed_the_monitor_time),
        cmocka_unit_test(test_a_second_update_keeps_the_task_that_has_proved_itself),
        cmocka_unit_test(test_a_move_is_undone_when_its_cause_is_gone),
        cmocka_unit_test(test_a_drain_without_a_place_says_so_and_ends_at_its_deadline),
        cmocka_unit_test(test_a_task_that_fits_nowhere_else_survives_an_outage),
        cmocka_unit_test(test_a_node_that_returns_waits_a_moment_for_the_others),
        cmocka_unit_test(test_a_task_is_given_up_only_for_a_node_that_answers),
        cmocka_unit_test(test_tasks_outlast_an_outage_whose_nodes_go_and_return_one_by_one),
        cmocka_unit_test(test_a_lost_task_is_given_up_when_another_node_suits),
        cmocka_unit_test(test_an_update_stops_first_where_a_node_may_have_only_one_task),
        cmocka_unit_test(test_an_update_that_fits_nowhere_stops_nothing),
        cmocka_unit_test(test_a_job_that_must_not_restart_runs_once),
        cmocka_unit_test(test_a_drain_waits_for_a_claimed_volume_and_then_stops_first),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
