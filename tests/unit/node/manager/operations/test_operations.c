/* The operations that a manager computes from its store, and which role sees them. */
#include <stdio.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/manager/operations/operations.h"
#include "tests/support/oom.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_change.h"
#include "tests/unit/node/manager/support_volume.h"

#define RUN      "aaaaaaaaaaaaaaaaaaaaaaaaa"
#define PASSWORD "hunter22"

static struct world w;
static struct operation op; /* the last that get() has returned */

static int set_up(UNUSED void **state)
{
    world_init(&w, 2);
    return 0;
}

static int tear_down(UNUSED void **state)
{
    fields_deinit(&operation_type, &op);
    world_deinit(&w);
    return 0;
}

static int get(enum access_role role, const char *id)
{
    fields_deinit(&operation_type, &op);
    return operations_get(w.store, w.now.wall, role, id, &op, &(struct errmsg){ "" });
}

static void expect(const char *id, const char *state, const char *part)
{
    assert_int_equal(get(ACCESS_ADMIN, id), 0);
    if (strcmp(enum_text(&outcome_state_names, (int)op.state), state) != 0 ||
        strstr(op.message, part) == NULL)
        fail_msg("%s is %s: %s", id, enum_text(&outcome_state_names, (int)op.state), op.message);
}

/* Each listed ID must lead to the same record, and no list may have the password. */
static void expect_list(enum access_role role, const char *wanted)
{
    struct operation_list all;
    char text[1024] = "";

    assert_int_equal(operations_list(w.store, w.now.wall, role, &all), 0);
    for (size_t i = 0, len = 0; i < all.count; i++) {
        const struct operation *o = &all.items[i];

        len += (size_t)snprintf(text + len, sizeof(text) - len, "%s:%s=%s ",
                                enum_text(&operation_kind_names, (int)o->kind), o->target,
                                enum_text(&outcome_state_names, (int)o->state));
        assert_null(strstr(o->message, PASSWORD));
        assert_int_equal(get(o->kind == OPERATION_BACKUP ? ACCESS_READ : role, o->id), 0);
        assert_true(fields_equal(&operation_type, o, &op));
    }
    assert_string_equal(text, wanted);
    operations_deinit(&all);
}

/* Stores the object as it is, without a pass of the leader. */
static void put(unsigned kind, const void *object)
{
    const struct object *o = object;
    struct transaction *t = world_admit(&w)->out;

    assert_int_equal(world_apply(&w, o->version.index == 0 ? transaction_create(t, kind, o)
                                                           : transaction_update(t, kind, o)),
                     0);
}

static void drain_node_of(const struct id *service, char id[64])
{
    const struct id node = world_task(&w, service, 1)->node_id;

    (void)snprintf(id, 64, "drain:%s", node.text);
    set_node(&w, id_equal(&node, &w.nodes[0]) ? 0 : 1, AVAILABILITY_DRAIN);
}

TEST(test_every_kind_answers_and_a_new_cluster_has_no_operation)
{
    for (size_t i = 0; i < operation_kind_names.count; i++) {
        char id[64];

        (void)snprintf(id, sizeof(id), "%s:absent", operation_kind_names.rows[i].text);
        expect(id, "unknown", "absent not found");
    }
    expect("reboot:cluster", "unknown", "no record");
    expect("ca-rotation:cluster", "unknown", "no record");
    assert_int_equal(get(ACCESS_ADMIN, "update"), ERR_INVALID);
    expect_list(ACCESS_ADMIN, "");
}

TEST(test_an_update_has_the_outcome_of_its_revision)
{
    const struct id web = world_service(&w, "web", 2);

    expect("update:web", "in_progress", "0 of 2");
    assert_string_equal(op.id, "update:web:1");
    change_run(&w, 10);
    expect("update:web:1", "done", "");
    assert_int_equal(op.done, 2);
    assert_int_equal(op.total, 2);
    world_change(&w, &web, 2, "bad", NULL);
    expect("update:web:2", "in_progress", "");
    assert_string_equal(op.phase, "updating");
    assert_int_equal(op.deadline, w.now.wall + 600 * SECOND);
    change_run(&w, 30);
    expect("update:web", "paused", "");
    assert_int_equal(op.deadline, 0);
    expect("update:web:1", "done", "");
    expect("update:web:3", "unknown", "no record");
    expect_list(ACCESS_READ, "update:web=paused ");
}

TEST(test_a_drain_ends_when_its_tasks_have_left)
{
    const struct id web = world_service(&w, "web", 1);
    char id[64];

    pass(&w, 10);
    drain_node_of(&web, id);
    expect(id, "in_progress", "waiting for 1 task to leave");
    pass(&w, 30);
    expect(id, "done", "runs no task");
    set_node(&w, 0, AVAILABILITY_ACTIVE);
    set_node(&w, 1, AVAILABILITY_ACTIVE);
    expect(id, "unknown", "not drained");
    expect_list(ACCESS_READ, "update:web=done ");
}

TEST(test_a_drain_fails_while_a_task_has_nowhere_to_go)
{
    struct id web;
    char id[64];

    set_node(&w, 1, AVAILABILITY_PAUSE);
    assert_int_equal(create_from(&w, "'Name':'web','UpdateConfig':{'Order':'start-first'}", &web),
                     0);
    pass(&w, 10);
    drain_node_of(&web, id);
    pass(&w, 2);
    expect(id, "failed", "its replacement finds no node");
    set_node(&w, 1, AVAILABILITY_ACTIVE);
    pass(&w, 30);
    expect(id, "done", "runs no task");
}

TEST(test_a_drain_waits_only_for_the_volumes_of_its_node)
{
    set_node(&w, 0, AVAILABILITY_DRAIN);
    set_node(&w, 1, AVAILABILITY_DRAIN);
    put(OBJECT_VOLUME,
        &(struct volume){
            .id = { RUN }, .name = unconst("data"), .node_id = w.nodes[1], .state = VOLUME_BOUND });
    expect("drain:h1", "done", "runs no task");
    expect("drain:h2", "in_progress", "");
    assert_string_equal(op.details.items[0], "waiting for volume data to leave h2");
    w.now.wall += 15 * SECOND;
    expect("drain:h2", "failed", "volume data is still on h2");
    expect("move:a", "unknown", "volume a not found"); /* though its id begins so */
}

TEST(test_rotations_last_while_the_cluster_has_two_keys)
{
    uint8_t key[32] = { 0 };
    struct ca_root roots[] = { { .public_key = { 2 } }, { .public_key = { 1 } } };
    struct gossip_secret keys[] = { { 1, { key, 32 } }, { 2, { key, 32 } } };
    struct node n = *store_node(w.store, &w.nodes[0]); /* borrows, as does `c` */
    struct cluster c = *store_the_cluster(w.store);

    n.description.issuer[0] = 2;
    put(OBJECT_NODE, &n);
    c.roots = (struct ca_root_list){ roots, 2 };
    c.gossip_keys = (struct gossip_secret_list){ keys, 2 };
    c.spec.ca.force_rotate = 1;
    c.gossip_key_rotated_at = 1;
    put(OBJECT_CLUSTER, &c);
    expect("ca-rotation:cluster", "in_progress",
           "1 of 2 nodes have a certificate signed by the new root; waiting for h2 (ready)");
    expect("key-rotation:cluster", "in_progress", "");
    assert_string_equal(op.phase, "distributing");
    c = *store_the_cluster(w.store);
    c.roots.count = c.gossip_keys.count = 1;
    put(OBJECT_CLUSTER, &c);
    expect("key-rotation:cluster", "unknown", "no record"); /* the first key */
    c = *store_the_cluster(w.store);
    c.gossip_keys = (struct gossip_secret_list){ &keys[1], 1 };
    put(OBJECT_CLUSTER, &c);
    expect_list(ACCESS_ADMIN, "ca-rotation:cluster=done key-rotation:cluster=done ");
    expect_list(ACCESS_READ, "ca-rotation:cluster=done ");
}

static void put_failures(void)
{
    put(OBJECT_MAINTENANCE, &(struct maintenance){ .id = store_the_cluster(w.store)->id,
                                                   .run = { RUN },
                                                   .action = MAINTENANCE_REBOOT,
                                                   .state = MAINTENANCE_STOPPED,
                                                   .message = unconst("h2 did not return") });
    put(OBJECT_VOLUME,
        &(struct volume){ .id = { RUN },
                          .name = unconst("data"),
                          .node_id = w.nodes[0],
                          .backup = { .last_job = { RUN },
                                      .last_job_error = unconst("node h1: " PASSWORD),
                                      .error = unconst("node h1: " PASSWORD) } });
}

TEST(test_the_role_read_sees_neither_a_reboot_nor_what_a_backup_quotes)
{
    put_failures();
    expect("reboot:cluster:" RUN, "failed", "the reboot has stopped: h2 did not return");
    expect("backup:data", "failed", PASSWORD);
    expect_list(ACCESS_ADMIN, "backup:data=failed reboot:cluster=failed ");
    expect_list(ACCESS_READ, "backup:data=failed ");
    expect_list(ACCESS_DISCOVER, "");
    assert_int_equal(get(ACCESS_READ, "reboot:cluster"), ERR_FORBIDDEN);
    assert_int_equal(get(ACCESS_READ, "restore:data:" RUN), 0);
    assert_int_equal(op.state, OUTCOME_FAILED);
    assert_null(strstr(op.message, PASSWORD));
}

TEST(test_a_list_is_whole_or_fails_without_memory)
{
    unsigned n = 0;
    bool has_failed;

    (void)world_service(&w, "web", 2);
    pass(&w, 10);
    set_node(&w, 0, AVAILABILITY_DRAIN);
    put_failures();
    do {
        struct operation_list all;
        int rc;

        oom_fail_at(++n);
        rc = operations_list(w.store, w.now.wall, ACCESS_ADMIN, &all);
        has_failed = oom_has_failed();
        assert_true(rc == 0 ? all.count == 4 : has_failed && rc == -ENOMEM);
        operations_deinit(&all);
    } while (has_failed);
}

TEST(test_an_update_and_its_deploy_name_the_obstacle)
{
    struct stack_step step = { .name = unconst("web"), .state = STEP_WAITING };
    struct stack_revision revision = { .number = 1, .state = OUTCOME_IN_PROGRESS };

    set_node(&w, 0, AVAILABILITY_PAUSE);
    set_node(&w, 1, AVAILABILITY_PAUSE);
    (void)world_service(&w, "web", 1);
    pass(&w, 1);
    put(OBJECT_STACK, &(struct stack){ .id = { RUN },
                                       .name = unconst("shop"),
                                       .revisions = { &revision, 1 },
                                       .deploy.steps = { &step, 1 } });
    expect("update:web", "in_progress", "web.1: no suitable node");
    expect("deploy:shop", "in_progress", "waiting for web (");
    expect("deploy:shop", "in_progress", "web.1: no suitable node");
}

TEST(test_a_restore_and_a_failover_keep_their_kind_after_their_end)
{
    struct volume v = { .id = { RUN },
                        .name = unconst("data"),
                        .node_id = w.nodes[0],
                        .last_move = { .id = { RUN }, .node_id = w.nodes[0], .is_failover = true },
                        .backup = { .last_job = { RUN },
                                    .last_restore = { RUN },
                                    .last_job_error = unconst("node h1: " PASSWORD) } };

    put(OBJECT_VOLUME, &v);
    expect_list(ACCESS_READ, "failover:data=done restore:data=failed ");
    expect("move:data", "done", "handed over");
    v = *store_volume(w.store, &v.id);
    v.backup.last_job = w.nodes[0]; /* A listing has failed after a good restore. */
    put(OBJECT_VOLUME, &v);
    expect("restore:data", "done", "is restored");
    expect("restore:data:" RUN, "done", "is restored");
}

int main(void)
{
#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        IN_WORLD(test_every_kind_answers_and_a_new_cluster_has_no_operation),
        IN_WORLD(test_an_update_has_the_outcome_of_its_revision),
        IN_WORLD(test_a_drain_ends_when_its_tasks_have_left),
        IN_WORLD(test_a_drain_fails_while_a_task_has_nowhere_to_go),
        IN_WORLD(test_a_drain_waits_only_for_the_volumes_of_its_node),
        IN_WORLD(test_rotations_last_while_the_cluster_has_two_keys),
        IN_WORLD(test_the_role_read_sees_neither_a_reboot_nor_what_a_backup_quotes),
        IN_WORLD(test_a_list_is_whole_or_fails_without_memory),
        IN_WORLD(test_an_update_and_its_deploy_name_the_obstacle),
        IN_WORLD(test_a_restore_and_a_failover_keep_their_kind_after_their_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
