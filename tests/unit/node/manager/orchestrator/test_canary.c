/* The held phase of an update. The leader changes at each step. */
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/shared/object/sidecar.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_policy.h"

struct trial {
    struct world w;
    struct id web, old[3];
};

static void run(struct trial *t, unsigned seconds)
{
    for (unsigned i = 0; i < seconds; i++) {
        change_leader(&t->w);
        change_run(&t->w, 1);
    }
}

static struct service_spec canary_spec(struct trial *t, const char *image, const char *check)
{
    struct service_spec spec = change_spec(&t->w, &t->web);

    assert_int_equal(str_set(&spec.task.container->image, image), 0);
    assert_int_equal(str_map_set(&spec.labels, LABEL_CANARY, "2"), 0);
    if (check != NULL)
        assert_int_equal(str_map_set(&spec.labels, LABEL_CANARY_CHECK, check), 0);
    return spec;
}

static void deploy(struct trial *t, const char *image, const char *check)
{
    struct service_spec spec = canary_spec(t, image, check);

    if (change_submit(&t->w, &t->web, &spec) < 0)
        fail_msg("%s", world_error.text);
}

static void start(struct trial *t)
{
    world_init(&t->w, 3);
    t->web = world_service(&t->w, "web", 3);
    run(t, 10);
    for (uint64_t i = 0; i < 3; i++)
        t->old[i] = world_task(&t->w, &t->web, i + 1)->id;
}

static int promote(struct trial *t)
{
    uint64_t version = store_service(t->w.store, &t->web)->version.index;

    return world_apply(&t->w, admit_service_promote(world_admit(&t->w), &t->web, version));
}

static void assert_only_old_tasks_run(struct trial *t)
{
    for (size_t i = 0; i < 3; i++) {
        const struct task *task = store_task(t->w.store, &t->old[i]);

        assert_true(task != NULL && task_is_live(task));
    }
    assert_int_equal(world_count(&t->w, &t->web, TASK_RUNNING), 3);
}

static const struct service *check_of(struct trial *t)
{
    struct store_iter it;

    STORE_EACH (&it, t->w.store, OBJECT_SERVICE, struct service, s)
        if (id_equal(&s->checks, &t->web))
            return s;
    return NULL;
}

TEST(test_canaries_hold_for_ever_and_count_after_the_promotion)
{
    struct trial t;
    struct id canary;

    start(&t);
    assert_int_equal(promote(&t), ERR_CONFLICT);
    deploy(&t, "web:2", NULL);
    assert_int_equal(promote(&t), ERR_CONFLICT);
    run(&t, 10);
    world_advance(&t.w, 7200 * SECOND);
    run(&t, 2);
    assert_outcome(&t.w, &t.web, "held");
    assert_int_equal(change_running(&t.w, &t.web, "web:1"), 3);
    assert_int_equal(change_running(&t.w, &t.web, "web:2"), 2);
    canary = world_task(&t.w, &t.web, 4)->id;
    assert_int_equal(promote(&t), 0);
    assert_outcome(&t.w, &t.web, "in_progress");
    run(&t, 15);
    assert_outcome(&t.w, &t.web, "done");
    assert_int_equal(change_running(&t.w, &t.web, "web:2"), 3);
    assert_int_equal(world_count(&t.w, &t.web, TASK_RUNNING), 3);
    assert_true(task_is_live(store_task(t.w.store, &canary)));
    world_deinit(&t.w);
}

TEST(test_a_rollback_removes_only_the_canaries_also_of_a_second_update)
{
    struct trial t;

    start(&t);
    deploy(&t, "bad", NULL);
    run(&t, 10);
    assert_outcome(&t.w, &t.web, "paused");
    assert_int_equal(promote(&t), ERR_CONFLICT);
    deploy(&t, "web:3", NULL);
    run(&t, 12);
    assert_outcome(&t.w, &t.web, "held");
    assert_int_equal(change_running(&t.w, &t.web, "web:3"), 2);
    assert_int_equal(change_roll_back(&t.w, &t.web, 0), 0);
    run(&t, 3);
    assert_outcome(&t.w, &t.web, "done");
    assert_only_old_tasks_run(&t);
    world_deinit(&t.w);
}

TEST(test_old_tasks_fail_move_and_scale_with_the_old_spec)
{
    struct trial t;

    start(&t);
    deploy(&t, "web:2", NULL);
    run(&t, 10);
    world_report(&t.w, store_task(t.w.store, &t.old[0]), TASK_FAILED, 1);
    (void)world_settle(&t.w);
    set_node(&t.w, 1, AVAILABILITY_DRAIN);
    world_change(&t.w, &t.web, 4, "web:2", NULL);
    run(&t, 30);
    assert_outcome(&t.w, &t.web, "held");
    assert_int_equal(change_running(&t.w, &t.web, "web:1"), 4);
    assert_int_equal(change_running(&t.w, &t.web, "web:2"), 2);
    assert_false(task_is_live(store_task(t.w.store, &t.old[1])));
    world_deinit(&t.w);
}

TEST(test_a_task_whose_node_returns_is_not_stopped_for_one_that_only_has_a_node)
{
    struct control_output out;
    struct store_iter it;
    struct trial t;
    struct id node;
    bool is_placed = false;

    start(&t);
    deploy(&t, "web:2", NULL);
    run(&t, 10);
    node = store_task(t.w.store, &t.old[0])->node_id;
    control_heard(t.w.control, &node, CONTROL_UNREACHABLE, t.w.now);
    assert_int_equal(control_pass(t.w.control, t.w.store, t.w.now, &out), 0);
    world_plan(&t.w, &out); /* only one */
    STORE_EACH_OF_SERVICE (&it, t.w.store, &t.web, task)
        is_placed |= task->slot == 1 && task->status.state == TASK_ASSIGNED;
    assert_true(is_placed);
    control_heard(t.w.control, &node, CONTROL_ALIVE, t.w.now);
    (void)world_settle(&t.w);
    run(&t, 10);
    assert_true(task_is_live(store_task(t.w.store, &t.old[0])));
    assert_int_equal(change_running(&t.w, &t.web, "web:1"), 3);
    assert_int_equal(change_running(&t.w, &t.web, "web:2"), 2);
    world_deinit(&t.w);
}

TEST(test_canaries_that_never_start_pause_the_update)
{
    struct trial t;

    start(&t);
    deploy(&t, "slow", NULL);
    world_advance(&t.w, 610 * SECOND);
    run(&t, 1);
    assert_outcome(&t.w, &t.web, "paused");
    assert_only_old_tasks_run(&t);
    world_deinit(&t.w);
}

TEST(test_a_check_that_passes_promotes)
{
    struct trial t;

    start(&t);
    deploy(&t, "web:2", "true");
    for (int i = 0; i < 30; i++) {
        run(&t, 1);
        assert_int_not_equal(change_outcome_of(&t.w, &t.web, 0).state, OUTCOME_AWAITING_PROMOTION);
    }
    assert_outcome(&t.w, &t.web, "done");
    assert_int_equal(change_running(&t.w, &t.web, "web:2"), 3);
    assert_null(check_of(&t));
    world_deinit(&t.w);
}

TEST(test_a_check_that_fails_or_hangs_rolls_back)
{
    for (int hangs = 0; hangs < 2; hangs++) {
        struct store_iter it;
        struct trial t;

        start(&t);
        deploy(&t, "endless", "false");
        run(&t, 15);
        assert_outcome(&t.w, &t.web, "in_progress");
        assert_string_equal(check_of(&t)->spec.task.container->command.items[2], "false");
        STORE_EACH_OF_SERVICE (&it, t.w.store, &check_of(&t)->id, task)
            if (hangs)
                world_advance(&t.w, 600 * SECOND);
            else
                world_report(&t.w, task, TASK_FAILED, 1);
        change_run(&t.w, 5);
        assert_outcome(&t.w, &t.web, "rolled_back");
        assert_non_null(strstr(change_outcome_of(&t.w, &t.web, 0).reason, check_of(&t)->spec.name));
        assert_only_old_tasks_run(&t);
        assert_false(change_doctor_says(&t.w, "service web-check-"));
        if (hangs)
            assert_int_equal(world_apply(&t.w, admit_service_remove(world_admit(&t.w), &t.web)), 0);
        else
            world_advance(&t.w, 3600 * SECOND);
        (void)world_settle(&t.w);
        assert_null(check_of(&t));
        world_deinit(&t.w);
    }
}

TEST(test_a_check_that_fails_without_a_canary_names_that_canary)
{
    struct store_iter it;
    struct trial t;
    struct id check = { "" };
    const struct task *canary;

    start(&t);
    deploy(&t, "endless", "false");
    run(&t, 15);
    STORE_EACH_OF_SERVICE (&it, t.w.store, &check_of(&t)->id, task)
        check = task->id;
    canary = world_task(&t.w, &t.web, 4);
    if (id_equal(&canary->node_id, &store_task(t.w.store, &check)->node_id))
        canary = world_task(&t.w, &t.web, 5);
    control_heard(t.w.control, &canary->node_id, CONTROL_UNREACHABLE, t.w.now);
    (void)world_settle(&t.w);
    world_report(&t.w, store_task(t.w.store, &check), TASK_FAILED, 1);
    (void)world_settle(&t.w);
    world_advance(&t.w, SECOND); /* change_run() would report for the lost node too */
    (void)world_settle(&t.w);
    change_run(&t.w, 5);
    assert_outcome(&t.w, &t.web, "rolled_back");
    assert_non_null(strstr(change_outcome_of(&t.w, &t.web, 0).reason, "because the canary web."));
    world_deinit(&t.w);
}

TEST(test_a_check_gets_no_secret_of_a_sidecar)
{
    const struct secret_spec key = { .name = (char[]){ "key" }, .data = { (uint8_t[]){ "k" }, 1 } };
    static const char *const targets[] = { "sidecar:proxy:tls", "own" };
    const struct task_container *c;
    struct service_spec spec;
    struct trial t;
    struct id id;

    start(&t);
    assert_int_equal(
        world_apply(&t.w, admit_data_create(world_admit(&t.w), OBJECT_SECRET, &key, &id)), 0);
    spec = canary_spec(&t, "endless", "true");
    assert_int_equal(str_map_set(&spec.task.container->labels, LABEL_SIDECARS,
                                 "[{\"Name\":\"proxy\",\"ContainerSpec\":{\"Image\":\"p\"}}]"),
                     0);
    for (size_t i = 0; i < ARRAY_LEN(targets); i++) {
        struct secret_ref *ref = LIST_ADD(&spec.task.container->secrets);

        assert_non_null(ref);
        ref->file = calloc(1, sizeof(*ref->file));
        assert_non_null(ref->file);
        assert_int_equal(str_set(&ref->file->name, targets[i]) + str_set(&ref->secret_id, id.text) +
                             str_set(&ref->secret_name, "key"),
                         0);
    }
    assert_int_equal(change_submit(&t.w, &t.web, &spec), 0);
    run(&t, 15);
    c = check_of(&t)->spec.task.container;
    assert_int_equal(c->secrets.count, 1);
    assert_string_equal(c->secrets.items[0].file->name, "own");
    world_deinit(&t.w);
}

static void assert_refused(struct trial *t, struct service_spec *spec, const char *text)
{
    assert_int_equal(change_submit(&t->w, &t->web, spec), ERR_INVALID);
    assert_non_null(strstr(world_error.text, text));
}

TEST(test_what_cannot_run_twice_is_refused)
{
    struct service_spec spec;
    struct mount *m;
    struct trial t;

    world_init(&t.w, 1);
    t.web = world_service(&t.w, "web", 1);
    spec = canary_spec(&t, "web:2", NULL);
    m = LIST_ADD(&spec.task.container->mounts);
    assert_non_null(m);
    m->type = MOUNT_VOLUME;
    assert_int_equal(str_set(&m->source, "data") + str_set(&m->target, "/data"), 0);
    assert_refused(&t, &spec, "named volume");
    for (int host = 0; host < 2; host++) {
        struct port port = { .target_port = 80,
                             .publish_mode = host ? PUBLISH_HOST : PUBLISH_INGRESS };
        struct endpoint_spec endpoint = { .ports = { &port, 1 } };
        struct service_spec own = canary_spec(&t, "web:2", NULL), borrowed = own;

        borrowed.endpoint = &endpoint;
        assert_int_equal(fields_copy(&service_spec_type, &borrowed, &spec), 0);
        fields_deinit(&service_spec_type, &own);
        assert_refused(&t, &spec, host ? "host mode" : "other ports");
    }
    spec = canary_spec(&t, "web:2", "for a in $SHOAL_CANARIES; do false; done");
    assert_refused(&t, &spec, "has no network");
    spec = canary_spec(&t, "web:2", "");
    assert_refused(&t, &spec, "must be a shell command");
    spec = canary_spec(&t, "web:2", NULL);
    assert_int_equal(str_map_set(&spec.labels, LABEL_CANARY, "many"), 0);
    assert_refused(&t, &spec, "must be a number");
    world_deinit(&t.w);
}

TEST(test_a_check_gets_the_addresses_of_all_canaries)
{
    struct subnet_config subnet = { .subnet = (char[]){ "10.200.128.0/20" } };
    const struct network_spec network = { .name = (char[]){ "wide" },
                                          .ipam =
                                              &(struct ipam_options){ .configs = { &subnet, 1 } } };
    const struct str_list *env;
    struct network_target *target;
    struct service_spec spec;
    struct trial t;
    struct id id;
    size_t count = 1;

    start(&t);
    assert_int_equal(world_apply(&t.w, admit_network_create(world_admit(&t.w), &network, &id)), 0);
    spec = change_spec(&t.w, &t.web);
    target = LIST_ADD(&spec.task.networks);
    assert_non_null(target);
    assert_int_equal(str_set(&target->target, id.text), 0);
    assert_int_equal(change_submit(&t.w, &t.web, &spec), 0);
    change_run(&t.w, 40);
    spec = canary_spec(&t, "endless", "true");
    assert_int_equal(str_map_set(&spec.labels, LABEL_CANARY, "2001"), 0);
    assert_refused(&t, &spec, "at most 2000");
    spec = canary_spec(&t, "endless", "true");
    assert_int_equal(str_map_set(&spec.labels, LABEL_CANARY, "320"), 0);
    *spec.mode.replicated->replicas = 320;
    assert_int_equal(change_submit(&t.w, &t.web, &spec), 0);
    change_run(&t.w, 15);
    env = &check_of(&t)->spec.task.container->env;
    for (const char *c = env->items[env->count - 1]; *c != '\0'; c++)
        count += *c == ' ';
    assert_int_equal(count, 320);
    world_deinit(&t.w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_canaries_hold_for_ever_and_count_after_the_promotion),
        cmocka_unit_test(test_a_rollback_removes_only_the_canaries_also_of_a_second_update),
        cmocka_unit_test(test_old_tasks_fail_move_and_scale_with_the_old_spec),
        cmocka_unit_test(
            test_a_task_whose_node_returns_is_not_stopped_for_one_that_only_has_a_node),
        cmocka_unit_test(test_canaries_that_never_start_pause_the_update),
        cmocka_unit_test(test_a_check_that_passes_promotes),
        cmocka_unit_test(test_a_check_that_fails_or_hangs_rolls_back),
        cmocka_unit_test(test_a_check_that_fails_without_a_canary_names_that_canary),
        cmocka_unit_test(test_a_check_gets_no_secret_of_a_sidecar),
        cmocka_unit_test(test_a_check_gets_the_addresses_of_all_canaries),
        cmocka_unit_test(test_what_cannot_run_twice_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
