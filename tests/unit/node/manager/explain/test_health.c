/* What `shoal doctor` reports, case by case. */
#include <stdio.h>
#include <string.h>

#include "node/manager/explain/health.h"
#include "node/manager/operations/operations.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_explain.h"

static const struct id *unreachable;

static enum reachability reachability(void *ctx, const struct id *manager)
{
    (void)ctx;
    return unreachable != NULL && id_equal(manager, unreachable) ? REACHABILITY_UNREACHABLE
                                                                 : REACHABILITY_REACHABLE;
}

static struct cluster_health check(struct world *w)
{
    const struct health_view view = { .reachability = reachability };
    struct operation_list all;
    struct cluster_health health;

    assert_int_equal(health_check(w->store, &view, w->now.wall, &health), 0);
    assert_int_equal(operations_list(w->store, w->now.wall, ACCESS_ADMIN, &all), 0);
    assert_int_equal(health_check_operations(w->store, w->now.wall, &all, &health), 0);
    operations_deinit(&all);
    return health;
}

static const struct finding *find(const struct cluster_health *health, enum finding_kind code)
{
    return finding_find(health, code, NULL);
}

TEST(test_a_cluster_that_works_has_no_findings)
{
    struct world w;
    struct cluster_health health;

    world_init(&w, 3);
    (void)world_create(&w, "web", 3, (struct task_spec){ 0 }, NULL);
    run_all(&w);
    health = check(&w);
    assert_true(health.is_healthy);
    assert_int_equal(health.findings.count, 0);
    assert_int_equal(health.nodes, 3);
    assert_int_equal(health.nodes_ready, 3);
    assert_int_equal(health.services_converged, 1);
    fields_deinit(&cluster_health_type, &health);
    world_deinit(&w);
}

TEST(test_a_node_that_never_became_ready_is_a_warning)
{
    struct cluster_health health;
    struct world w;
    struct node n;

    world_init(&w, 2);
    assert_int_equal(fields_copy(&node_type, store_node(w.store, &w.nodes[1]), &n), 0);
    n.status.state = NODE_UNKNOWN;
    assert_int_equal(
        world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_NODE, node_object(&n))), 0);
    w.now.wall += 60 * SECOND;
    health = check(&w);
    assert_non_null(finding_find(&health, FINDING_NODE_DOWN, &n.id));
    fields_deinit(&node_type, &n);
    fields_deinit(&cluster_health_type, &health);
    world_deinit(&w);
}

TEST(test_a_lost_node_is_a_warning_with_a_remedy)
{
    struct world w;
    struct cluster_health health;
    const struct finding *f;

    world_init(&w, 3);
    control_heard(w.control, &w.nodes[1], CONTROL_UNREACHABLE, w.now);
    (void)world_settle(&w);
    health = check(&w);
    f = find(&health, FINDING_NODE_DOWN);
    assert_non_null(f);
    assert_int_equal(f->severity, SEVERITY_WARNING);
    assert_true(id_equal(&f->subject, &w.nodes[1]));
    assert_non_null(strstr(f->remedy, "shoal node rm"));
    assert_int_equal(health.nodes_ready, 2);
    fields_deinit(&cluster_health_type, &health);
    world_deinit(&w);
}

TEST(test_tasks_of_a_lost_node_do_not_count_as_running)
{
    struct service_counts count;
    struct world w;
    struct id id;

    world_init(&w, 3);
    id = world_create_global(&w, (struct task_spec){ 0 });
    run_all(&w);
    health_count_tasks(w.store, store_service(w.store, &id), &count);
    assert_int_equal(count.running, 3);
    assert_int_equal(count.desired, 3);
    control_heard(w.control, &w.nodes[1], CONTROL_UNREACHABLE, w.now);
    (void)world_settle(&w);
    health_count_tasks(w.store, store_service(w.store, &id), &count);
    assert_int_equal(count.running, 2);
    assert_int_equal(count.desired, 2);
    world_deinit(&w);
}

static const struct task *live_task_on(struct world *w, size_t node)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, w->store, &w->nodes[node], t)
        if (task_is_live(t))
            return t;
    return NULL;
}

TEST(test_a_global_service_is_counted_against_the_nodes_that_should_run_it)
{
    int64_t hour = 3600 * SECOND;
    struct {
        struct restart_policy restart;
        enum task_state end; /* of the task on one of two nodes */
        uint64_t due;
    } rows[] = {
        { { .condition = RESTART_ANY }, TASK_FAILED, 2 },
        { { .condition = RESTART_ANY }, TASK_COMPLETE, 2 },
        { { .condition = RESTART_NONE }, TASK_FAILED, 2 },
        { { .condition = RESTART_NONE }, TASK_COMPLETE, 1 },
        { { .condition = RESTART_ANY, .delay = &hour }, TASK_FAILED, 2 },
        { { .condition = RESTART_ANY, .delay = &hour }, TASK_COMPLETE, 1 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct service_counts count;
        struct world w;
        struct id id;

        world_init(&w, 2);
        id = world_create_global(&w, (struct task_spec){ .restart = &rows[i].restart });
        run_all(&w);
        world_report(&w, live_task_on(&w, 1), rows[i].end, rows[i].end == TASK_FAILED);
        (void)world_settle(&w);
        health_count_tasks(w.store, store_service(w.store, &id), &count);
        assert_int_equal(count.running, 1);
        assert_int_equal(count.desired, 2);
        assert_int_equal(count.due, rows[i].due);
        for (size_t k = 0; k < 2; k++)
            control_heard(w.control, &w.nodes[k], CONTROL_UNREACHABLE, w.now);
        (void)world_settle(&w);
        health_count_tasks(w.store, store_service(w.store, &id), &count);
        assert_int_equal(count.running, 0);
        assert_int_equal(count.due, 2); /* it runs nowhere, which must not look like 0 of 0 */
        world_deinit(&w);
    }
}

TEST(test_a_service_that_cannot_run_is_named_with_the_reason)
{
    char nowhere[] = "node.labels.zone==nowhere", *constraints[] = { nowhere };
    struct placement placement = { .constraints = { constraints, 1 } };
    struct world w;
    struct cluster_health health;
    const struct finding *f;

    world_init(&w, 2);
    (void)world_create(&w, "web", 1, (struct task_spec){ .placement = &placement }, NULL);
    health = check(&w);
    f = find(&health, FINDING_SERVICE_NOT_CONVERGED);
    assert_non_null(f);
    assert_non_null(strstr(f->message, "web"));
    assert_non_null(strstr(f->message, "zone==nowhere"));
    assert_int_equal(health.services, 1);
    assert_int_equal(health.services_converged, 0);
    fields_deinit(&cluster_health_type, &health);
    world_deinit(&w);
}

static bool is_unreachable(struct world *w)
{
    struct cluster_health health = check(w);
    bool is_found = find(&health, FINDING_NONE_READY) != NULL;

    fields_deinit(&cluster_health_type, &health);
    return is_found;
}

static void report_ready(struct world *w, const struct id *service, bool is_ready)
{
    const struct task *t = world_task(w, service, 1);
    struct reported status = {
        .task_id = t->id,
        .status = { .state = TASK_RUNNING, .timestamp = w->now.wall, .healthy = is_ready },
    };
    const struct report sent = { .sequence = 1, .tasks = { &status, 1 } };

    assert_int_equal(control_reported(w->control, &t->node_id, &sent, w->now), 0);
    (void)world_settle(w);
}

TEST(test_a_service_is_unreachable_only_after_its_start)
{
    struct world w;
    struct id id;

    world_init(&w, 1);
    id = world_create(&w, "web", 1, (struct task_spec){ 0 }, NULL);
    report_ready(&w, &id, false);
    assert_false(is_unreachable(&w));
    report_ready(&w, &id, true);
    world_advance(&w, 10 * SECOND);
    (void)world_settle(&w);
    report_ready(&w, &id, false);
    assert_true(is_unreachable(&w));
    world_deinit(&w);
}

TEST(test_a_service_is_unreachable_while_no_task_can_start)
{
    struct world w;
    struct id id;

    world_init(&w, 2);
    id = world_create(&w, "web", 1, (struct task_spec){ 0 }, NULL);
    report_ready(&w, &id, true);
    world_advance(&w, 10 * SECOND);
    (void)world_settle(&w);
    for (size_t lost = 1; lost <= 2; lost++) {
        control_heard(w.control, &world_task(&w, &id, 1)->node_id, CONTROL_UNREACHABLE, w.now);
        world_accept_successors(&w);
        assert_int_equal(is_unreachable(&w), lost == 2); /* at first its successor starts */
    }
    world_deinit(&w);
}

TEST(test_a_task_that_has_run_once_with_success_is_no_longer_due)
{
    struct restart_policy once = { .condition = RESTART_NONE };
    struct service_counts count;
    struct world w;
    struct id id;

    world_init(&w, 1);
    id = world_create(&w, "migrate", 2, (struct task_spec){ .restart = &once }, NULL);
    run_all(&w);
    world_report(&w, world_task(&w, &id, 1), TASK_COMPLETE, 0);
    world_report(&w, world_task(&w, &id, 2), TASK_FAILED, 1);
    (void)world_settle(&w);
    health_count_tasks(w.store, store_service(w.store, &id), &count);
    assert_int_equal(count.desired, 2);
    assert_int_equal(count.due, 1);
    world_deinit(&w);
}

static void make_manager(struct world *w, size_t i)
{
    const struct node *n = store_node(w->store, &w->nodes[i]);
    struct node_spec spec = { .role = ROLE_MANAGER };

    assert_int_equal(
        world_apply(w, admit_node_update(world_admit(w), &n->id, n->version.index, &spec)), 0);
}

/* With three managers the loss of one leaves no spare one. */
TEST(test_an_unreachable_manager_is_an_error_when_no_spare_one_is_left)
{
    struct world w;
    struct cluster_health health;

    world_init(&w, 3);
    for (size_t i = 0; i < 3; i++)
        make_manager(&w, i);
    health = check(&w);
    assert_int_equal(health.managers, 3);
    assert_null(find(&health, FINDING_NO_SPARE_MANAGER));
    fields_deinit(&cluster_health_type, &health);
    unreachable = &w.nodes[2];
    health = check(&w);
    assert_non_null(find(&health, FINDING_MANAGER_UNREACHABLE));
    assert_non_null(find(&health, FINDING_NO_SPARE_MANAGER));
    assert_false(health.is_healthy);
    unreachable = NULL;
    fields_deinit(&cluster_health_type, &health);
    world_deinit(&w);
}

TEST(test_a_mount_of_the_full_socket_is_a_note)
{
    struct {
        char source[32];
        bool is_noted;
    } rows[] = {
        { "/var/run/docker.sock", true },
        { "/run/shoal/shoal.sock", true },
        { "/var/run/", true },
        { "/run/shoal", true },
        { "/run/postgresql", false },
        { "/my-docker.sock", false },
    };
    char image[] = "web:1", target[] = "/a";

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct mount m = { .type = MOUNT_BIND, .source = rows[i].source, .target = target };
        struct task_container c = { .image = image, .mounts = { &m, 1 } };
        struct service_spec spec = { .task.container = &c, .mode.global = &(struct global){ 0 } };
        struct cluster_health health;
        const struct finding *f;
        struct world w;
        struct id id;

        world_init(&w, 1);
        assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)), 0);
        health = check(&w);
        f = finding_find(&health, FINDING_FULL_SOCKET, &id);
        assert_int_equal(f != NULL, rows[i].is_noted);
        assert_true(f == NULL || f->severity == SEVERITY_NOTE);
        assert_true(health.is_healthy);
        fields_deinit(&cluster_health_type, &health);
        world_deinit(&w);
    }
}

/* --- Labels */

static void set_node(struct world *w, const char *label, const char *version)
{
    struct node n;

    assert_int_equal(fields_copy(&node_type, store_node(w->store, &w->nodes[0]), &n), 0);
    assert_int_equal(str_map_set(&n.spec.labels, label, "x"), 0);
    assert_int_equal(str_set(&n.description.engine.version, version), 0);
    assert_int_equal(
        world_apply(w, transaction_update(world_admit(w)->out, OBJECT_NODE, node_object(&n))), 0);
    fields_deinit(&node_type, &n);
}

TEST(test_a_label_without_effect_is_a_warning_and_the_cluster_stays_healthy)
{
    struct cluster_health health;
    struct service_spec spec;
    const struct finding *f;
    struct world w;
    struct id web;

    world_init(&w, 1);
    web = world_service(&w, "web", 0);
    spec = change_spec(&w, &web);
    assert_int_equal(str_map_set(&spec.labels, "shoal.canry", "1"), 0);
    assert_int_equal(str_map_set(&spec.labels, "com.example.canry", "1"), 0);
    assert_int_equal(change_submit(&w, &web, &spec), 0);
    set_node(&w, "shoal.schedule", "9.1.0");
    health = check(&w);
    assert_true(health.is_healthy);
    assert_int_equal(health.findings.count, 2);
    assert_non_null(f = finding_find(&health, FINDING_LABEL, &web));
    assert_int_equal(f->severity, SEVERITY_WARNING);
    assert_non_null(strstr(f->message, "service web: label shoal.canry"));
    assert_non_null(strstr(f->message, "shoal.canary"));
    assert_non_null(f = finding_find(&health, FINDING_LABEL, &w.nodes[0]));
    assert_non_null(strstr(f->message, "shoal.schedule"));
    fields_deinit(&cluster_health_type, &health);
    world_deinit(&w);
}

TEST(test_many_labels_are_counted_and_leave_room_for_other_findings)
{
    struct cluster_health health;
    struct world w;
    char key[32];

    world_init(&w, 1);
    for (int i = 0; i < 20; i++) {
        (void)snprintf(key, sizeof(key), "shoal.wrong%d", i);
        set_node(&w, key, "9.1.0");
    }
    health = check(&w);
    assert_int_equal(health.findings.count, 16);
    assert_int_equal(health.findings_left_out, 4);
    fields_deinit(&cluster_health_type, &health);
    world_deinit(&w);
}

/* --- Long operations */

TEST(test_a_stopped_run_is_a_warning_while_it_needs_a_person)
{
    static const struct {
        enum maintenance_action action;
        enum maintenance_state state;
        const char *version; /* of the node; the target is 0.10.0 */
        int64_t days;
        size_t count;
    } rows[] = {
        { MAINTENANCE_REBOOT, MAINTENANCE_STOPPED, "9.10.0", 6, 1 },
        { MAINTENANCE_REBOOT, MAINTENANCE_STOPPED, "9.10.0", 8, 0 },
        { MAINTENANCE_REBOOT, MAINTENANCE_INCOMPLETE, "9.10.0", 0, 1 },
        { MAINTENANCE_REBOOT, MAINTENANCE_REFUSED, "9.10.0", 0, 0 },
        { MAINTENANCE_REBOOT, MAINTENANCE_RUNNING, "9.10.0", 0, 0 },
        { MAINTENANCE_REBOOT, MAINTENANCE_DONE, "9.10.0", 0, 0 },
        { MAINTENANCE_UPGRADE, MAINTENANCE_STOPPED, "9.9.0", 0, 1 },
        { MAINTENANCE_UPGRADE, MAINTENANCE_STOPPED, "9.10.0", 0, 0 },
        { MAINTENANCE_UPGRADE, MAINTENANCE_STOPPED, "9.11.0", 0, 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct maintenance m = { .action = rows[i].action,
                                 .state = rows[i].state,
                                 .target = (char[]){ "9.10.0" },
                                 .message = (char[]){ "for admins" } };
        struct cluster_health health;
        struct world w;

        world_init(&w, 1);
        set_node(&w, "own", rows[i].version);
        m.id = m.run = store_the_cluster(w.store)->id;
        assert_int_equal(
            world_apply(&w, transaction_create(world_admit(&w)->out, OBJECT_MAINTENANCE,
                                               maintenance_object(&m))),
            0);
        w.now.wall += rows[i].days * 24 * 3600 * SECOND;
        health = check(&w);
        assert_true(health.is_healthy);
        assert_int_equal(health.findings.count, rows[i].count);
        if (rows[i].count > 0) {
            assert_int_equal(health.findings.items[0].kind, FINDING_RUN_STOPPED);
            assert_null(strstr(health.findings.items[0].message, m.message));
        }
        fields_deinit(&cluster_health_type, &health);
        world_deinit(&w);
    }
}

TEST(test_a_failed_operation_is_reported_unless_another_finding_covers_it)
{
    static const struct {
        enum operation_kind kind;
        enum outcome_state state;
        enum finding_kind before, added; /* the same: nothing is added */
    } rows[] = {
        { OPERATION_DRAIN, OUTCOME_FAILED, FINDING_DISK_FULL, FINDING_OPERATION_FAILED },
        { OPERATION_DRAIN, OUTCOME_IN_PROGRESS, FINDING_DISK_FULL, FINDING_DISK_FULL },
        { OPERATION_DRAIN, OUTCOME_FAILED, FINDING_MOVE_BLOCKED, FINDING_MOVE_BLOCKED },
        { OPERATION_DRAIN, OUTCOME_FAILED, FINDING_VOLUME_LOST, FINDING_VOLUME_LOST },
        { OPERATION_BACKUP, OUTCOME_FAILED, FINDING_BACKUP_FAILS, FINDING_BACKUP_FAILS },
        { OPERATION_STANDBY, OUTCOME_FAILED, FINDING_VOLUME_STANDBY, FINDING_VOLUME_STANDBY },
        { OPERATION_DEPLOY, OUTCOME_FAILED, FINDING_STACK_DEPLOY, FINDING_STACK_DEPLOY },
        { OPERATION_CA_ROTATION, OUTCOME_FAILED, FINDING_DISK_FULL, FINDING_OPERATION_FAILED },
        { OPERATION_UPDATE, OUTCOME_PAUSED, FINDING_DISK_FULL, FINDING_CHANGE_FAILED },
        { OPERATION_UPDATE, OUTCOME_FAILED, FINDING_DISK_FULL, FINDING_CHANGE_FAILED },
        { OPERATION_UPDATE, OUTCOME_AWAITING_PROMOTION, FINDING_DISK_FULL,
          FINDING_CHANGE_AWAITS_PROMOTION },
        { OPERATION_UPDATE, OUTCOME_ROLLED_BACK, FINDING_DISK_FULL, FINDING_CHANGE_UNDONE },
    };
    struct world w;

    world_init(&w, 1);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct operation op = { .target_id = w.nodes[0] };
        struct cluster_health h = { 0 };

        assert_int_equal(operation_init(&op, rows[i].kind, "t", ""), 0);
        op.state = rows[i].state;
        finding_add_with(&h, rows[i].before, &w.nodes[0], PARTICULARS("", "", ""), "m");
        assert_int_equal(
            health_check_operations(w.store, w.now.wall, &(struct operation_list){ &op, 1 }, &h),
            0);
        assert_int_equal(h.findings.items[h.findings.count - 1].kind, rows[i].added);
        assert_int_equal(h.findings.count, 1 + (rows[i].added != rows[i].before));
        fields_deinit(&cluster_health_type, &h);
        fields_deinit(&operation_type, &op);
    }
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_cluster_that_works_has_no_findings),
        cmocka_unit_test(test_a_node_that_never_became_ready_is_a_warning),
        cmocka_unit_test(test_a_service_is_unreachable_only_after_its_start),
        cmocka_unit_test(test_a_service_is_unreachable_while_no_task_can_start),
        cmocka_unit_test(test_a_task_that_has_run_once_with_success_is_no_longer_due),
        cmocka_unit_test(test_a_lost_node_is_a_warning_with_a_remedy),
        cmocka_unit_test(test_tasks_of_a_lost_node_do_not_count_as_running),
        cmocka_unit_test(test_a_global_service_is_counted_against_the_nodes_that_should_run_it),
        cmocka_unit_test(test_a_service_that_cannot_run_is_named_with_the_reason),
        cmocka_unit_test(test_an_unreachable_manager_is_an_error_when_no_spare_one_is_left),
        cmocka_unit_test(test_a_mount_of_the_full_socket_is_a_note),
        cmocka_unit_test(test_a_label_without_effect_is_a_warning_and_the_cluster_stays_healthy),
        cmocka_unit_test(test_many_labels_are_counted_and_leave_room_for_other_findings),
        cmocka_unit_test(test_a_stopped_run_is_a_warning_while_it_needs_a_person),
        cmocka_unit_test(test_a_failed_operation_is_reported_unless_another_finding_covers_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
