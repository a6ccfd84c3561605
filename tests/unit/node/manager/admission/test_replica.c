/* The names of replicas, and their restarts. */
#include <stdio.h>

#include "base/err.h"
#include "node/manager/admission/replica.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_policy.h"

static struct world w;
static struct id web, old[3];

static void start(void)
{
    world_init(&w, 3);
    web = world_service(&w, "web", 3);
    change_run(&w, 10);
    for (uint64_t i = 0; i < 3; i++)
        old[i] = world_task(&w, &web, i + 1)->id;
}

static int restart(const char *name)
{
    struct replicas which;
    int rc = replicas_resolve(w.store, name, &which, &world_error);

    if (rc == 0)
        rc = world_apply(&w, admit_service_restart(world_admit(&w), &which));
    (void)world_settle(&w);
    return rc;
}

/* Such as "101": the first and the third replica have new tasks. */
static const char *replaced(void)
{
    static char text[4];

    for (uint64_t i = 0; i < 3; i++)
        text[i] = id_equal(&world_task(&w, &web, i + 1)->id, &old[i]) ? '0' : '1';
    return text;
}

TEST(test_a_name_means_a_service_or_one_replica)
{
    static const struct {
        const char *name;
        int64_t slot; /* -1: not found */
    } rows[] = {
        { "web", 0 },   { "web.2", 2 },  { "web.3", 0 }, { "web.3.1", 1 }, { "web.0", -1 },
        { "web.", -1 }, { "web.x", -1 }, { "we.1", -1 }, { ".1", -1 },     { "web.2.1", -1 },
    };
    struct replicas found;

    start();
    (void)world_service(&w, "web.3", 1);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        const int rc = replicas_resolve(w.store, rows[i].name, &found, &world_error);

        print_message("  %s\n", rows[i].name);
        assert_int_equal(rc == ERR_NOT_FOUND ? -1 : (int64_t)found.slot, rows[i].slot);
    }
    world_deinit(&w);
}

TEST(test_a_rollback_withdraws_a_restart_that_waits)
{
    start();
    for (size_t i = 0; i < w.node_count; i++)
        set_node(&w, i, AVAILABILITY_PAUSE);
    assert_int_equal(restart("web.2"), 0);
    change_run(&w, 5);
    assert_int_equal(change_roll_back(&w, &web, 0), 0);
    set_node(&w, 0, AVAILABILITY_ACTIVE);
    change_run(&w, 20);
    assert_string_equal(replaced(), "000");
    world_deinit(&w);
}

TEST(test_a_restart_replaces_only_its_replica_and_ends_when_that_serves)
{
    start();
    assert_int_equal(restart("web.4"), ERR_NOT_FOUND);
    assert_int_equal(restart("web.2"), 0);
    assert_outcome(&w, &web, "in_progress");
    change_run(&w, 20);
    assert_outcome(&w, &web, "done");
    assert_string_equal(replaced(), "010");
    world_deinit(&w);
}

TEST(test_restarts_take_turns)
{
    start();
    assert_int_equal(restart("web.3"), 0);
    assert_int_equal(restart("web.1"), 0);
    assert_string_equal(replaced(), "001");
    change_run(&w, 30);
    assert_string_equal(replaced(), "101");
    assert_outcome(&w, &web, "done");
    world_deinit(&w);
}

TEST(test_a_restart_of_the_service_replaces_all)
{
    start();
    assert_int_equal(restart("web"), 0);
    assert_int_equal(restart("web.3"), ERR_CONFLICT);
    change_run(&w, 40);
    assert_string_equal(replaced(), "111");
    assert_outcome(&w, &web, "done");
    world_deinit(&w);
}

TEST(test_a_replica_of_a_global_service_is_named_by_its_node)
{
    struct store_iter it;
    struct id agent;
    char name[200];

    start();
    agent = world_create_global(&w, (struct task_spec){});
    change_run(&w, 10);
    (void)snprintf(name, sizeof(name), "%s.%s", store_service(w.store, &agent)->spec.name,
                   w.nodes[1].text);
    assert_int_equal(restart(name), 0);
    change_run(&w, 20);
    STORE_EACH_OF_SERVICE (&it, w.store, &agent, t)
        assert_true(!task_is_live(t) ||
                    (t->spec_version == 2) == id_equal(&t->node_id, &w.nodes[1]));
    world_deinit(&w);
}

TEST(test_a_restart_does_not_resume_a_paused_update)
{
    start();
    world_change(&w, &web, 3, "bad", nullptr);
    change_run(&w, 20);
    assert_outcome(&w, &web, "paused");
    assert_int_equal(restart("web.1"), ERR_CONFLICT);
    assert_int_equal(restart("web"), ERR_CONFLICT);
    world_deinit(&w);
}

TEST(test_a_replica_that_crashes_does_not_hold_up_the_restart_of_another)
{
    start();
    world_report(&w, world_task(&w, &web, 1), TASK_FAILED, 1);
    (void)world_settle(&w);
    world_agents(&w);
    assert_int_equal(restart("web.2"), 0);
    assert_string_equal(replaced(), "110");
    for (int i = 0; i < 20; i++) {
        change_run(&w, 1);
        if (world_task(&w, &web, 1)->status.state == TASK_RUNNING)
            world_report(&w, world_task(&w, &web, 1), TASK_FAILED, 1);
    }
    assert_outcome(&w, &web, "done");
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_rollback_withdraws_a_restart_that_waits),
        cmocka_unit_test(test_a_name_means_a_service_or_one_replica),
        cmocka_unit_test(test_a_restart_replaces_only_its_replica_and_ends_when_that_serves),
        cmocka_unit_test(test_restarts_take_turns),
        cmocka_unit_test(test_a_restart_of_the_service_replaces_all),
        cmocka_unit_test(test_a_replica_of_a_global_service_is_named_by_its_node),
        cmocka_unit_test(test_a_restart_does_not_resume_a_paused_update),
        cmocka_unit_test(test_a_replica_that_crashes_does_not_hold_up_the_restart_of_another),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
