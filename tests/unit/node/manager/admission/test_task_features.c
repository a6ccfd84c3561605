/* What managers do about generic resources, readiness, primaries, sidecars and access to the API. */
#include <stdio.h>

#include "base/err.h"
#include "base/unconst.h"
#include "node/shared/object/api_access.h"
#include "node/shared/object/generic.h"
#include "node/shared/object/host_access.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_explain.h"

#define TEXTS(...)       ((const char *const[]){ __VA_ARGS__, NULL })
#define NOTHING          ((const char *const[]){ NULL })
#define SIDECAR(members) "[{\"Name\":\"a\",\"ContainerSpec\":{\"Image\":\"a\"" members "}}]"

/* Node "i" gets these generic resources. */
static void upgrade(struct world *w, size_t i, const char *const *offered)
{
    struct node_description d;
    struct str_list texts = { 0 };

    assert_int_equal(
        fields_copy(&node_description_type, &store_node(w->store, &w->nodes[i])->description, &d),
        0);
    for (; *offered != NULL; offered++)
        assert_int_equal(str_list_append(&texts, *offered), 0);
    assert_int_equal(generic_parse(&texts, &d.resources.generic, &world_error), 0);
    assert_int_equal(control_reported(w->control, &w->nodes[i],
                                      &(struct report){ .sequence = 1, .description = &d }, w->now),
                     0);
    (void)world_settle(w);
    fields_deinit(&node_description_type, &d);
    str_list_clear(&texts);
}

static struct id reserve_gpus(struct world *w, const char *name, uint64_t replicas, int64_t each)
{
    char kind[] = "gpu";
    struct generic_resource gpu = { .discrete = &(struct discrete_resource){ kind, each } };
    struct resource_requirements r = { .reservations =
                                           &(struct resources){ .generic = { &gpu, 1 } } };

    return world_create(w, name, replicas, (struct task_spec){ .resources = &r }, NULL);
}

/* A global service with one container label. */
static int create_labelled(struct world *w, const char *key, const char *value, struct id *out)
{
    char image[] = "web:1";
    struct task_container c = { .image = image };
    struct service_spec spec = { .task.container = &c, .mode.global = &(struct global){ 0 } };
    int rc;

    assert_int_equal(str_map_set(&c.labels, key, value), 0);
    rc = world_apply(w, admit_service_create(world_admit(w), &spec, out));
    str_map_clear(&c.labels);
    (void)world_settle(w);
    return rc;
}

static void assert_error(int rc, const char *part)
{
    if (rc != ERR_INVALID || strstr(world_error.text, part) == NULL)
        fail_msg("expected '%s', got %d: %s", part, rc, world_error.text);
}

/* --- Generic resources */

TEST(test_a_name_is_assigned_to_one_task)
{
    unsigned seen = 0;
    struct world w;
    struct id id;

    world_init(&w, 2);
    upgrade(&w, 0, TEXTS("gpu=a", "ssd=9", "gpu=b", "gpu=c", "gpu=d"));
    upgrade(&w, 1, TEXTS("gpu=e"));
    id = reserve_gpus(&w, "train", 3, 2);
    world_agents(&w);
    assert_int_equal(world_count(&w, &id, TASK_RUNNING), 2);
    for (uint64_t slot = 1; slot <= 3; slot++) {
        const struct generic_resource_list *has = &world_task(&w, &id, slot)->assigned_generic;

        for (size_t i = 0; i < has->count; i++)
            seen += 1u << 4 * (has->items[i].named->value[0] - 'a');
    }
    assert_int_equal(seen, 0x1111);
    assert_why(&w, &id, WHY_NO_SUITABLE_NODE, "generic resource");
    world_deinit(&w);
}

TEST(test_a_waiting_task_gets_what_another_service_releases)
{
    struct id first, second;
    struct world w;

    world_init(&w, 1);
    upgrade(&w, 0, TEXTS("gpu=5"));
    first = reserve_gpus(&w, "first", 2, 2);
    second = reserve_gpus(&w, "second", 1, 3);
    world_agents(&w);
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &first)), 0);
    (void)world_settle(&w);
    assert_int_equal(world_count(&w, &second, TASK_PENDING), 1); /* they have not stopped yet */
    world_agents(&w);
    assert_int_equal(world_count(&w, &second, TASK_ASSIGNED), 1);
    assert_int_equal(world_task(&w, &second, 1)->assigned_generic.items[0].discrete->value, 3);
    world_deinit(&w);
}

TEST(test_bad_resources_of_a_node_are_refused)
{
    static const char *const rows[][2] = {
        { "ssd", "KIND=COUNT or KIND=NAME" },
        { "ssd=", "KIND=COUNT or KIND=NAME" },
        { "s d=1", "the kind must be" },
        { "ssd=-1", "a count must be" },
        { "ssd=9223372036854775808", "a count must be" },
        { "ssd=a,b", "comma" },
        { "gpu=a", "only once" },
        { "gpu=1", "either one count or names" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct str_list texts = { 0 };
        struct resources r = { 0 };

        assert_int_equal(str_list_append(&texts, "gpu=a"), 0);
        assert_int_equal(str_list_append(&texts, rows[i][0]), 0);
        assert_error(generic_parse(&texts, &r.generic, &world_error), rows[i][1]);
        fields_deinit(&resources_type, &r);
        str_list_clear(&texts);
    }
}

/* --- Labels */

TEST(test_bad_labels_are_refused)
{
    static const char *const rows[][3] = {
        { "shoal.privileged", "yes", "must be true or false" },
        { "shoal.devices", "/dev/tty/../sda", "without \"..\"" },
        { "shoal.publish.80.tcp", "127.0.0.1", "must name a published port" },
        { "shoal.sidecars", SIDECAR(",\"Privileges\":{\"Seccomp\":{\"Mode\":\"custom\"}}"),
          "needs a Profile" },
        { LABEL_PRE_STOP, "flush", "shoal.pre-stop: must be a JSON array" },
        { LABEL_PRE_STOP, "[{\"Command\":[\"a\"]},{}]", "hook 2: needs a command" },
        { LABEL_POST_START, "[{\"Command\":[\"a\"],\"Dir\":\"d\"}]", "absolute path" },
        { "shoal.sidecars", SIDECAR(",\"Labels\":{\"shoal.pre-stop\":\"[{}]\"}"),
          "needs a command" },
        { "shoal.sidecars", "proxy", "must be a JSON array" },
        { "shoal.sidecars", "[1,2,3,4,5,6,7,8,9]", "at most 8" },
        { "shoal.sidecars", "[{\"Name\":\"a\"}]", "ContainerSpec" },
        { "shoal.sidecars", "[{\"Name\":\"a.b\",\"ContainerSpec\":{\"Image\":\"a\"}}]",
          "must be letters" },
        { "shoal.sidecars", SIDECAR("}},{\"Name\":\"a\",\"ContainerSpec\":{\"Image\":\"b\""),
          "unique" },
        { "shoal.sidecars", SIDECAR(",\"Colour\":1"), "Colour" },
        { "shoal.sidecars", SIDECAR(",\"Secrets\":[{\"SecretID\":\"x\"}]"), "sidecar:a:PATH" },
        { "shoal.sidecars", SIDECAR("},\"Limits\":{\"MemoryBytes\":1"),
          "sidecar a: invalid memory" },
        { "shoal.sidecars", SIDECAR(",\"Labels\":{\"shoal.readiness.cmd\":\"x\"}"),
          "main container" },
        { "shoal.sidecars", SIDECAR(",\"Labels\":{\"shoal.api-access\":\"discover\"}"),
          "main container" },
        { "shoal.api-access", "admin", "must be discover" },
        { "shoal.readiness.cmd", "", "must be a command" },
        { "shoal.readiness.cmd", "[\"a\",1]", "JSON array" },
        { "shoal.readiness.interval", "1ms", "at least 10ms" },
        { "shoal.readiness.timeout", "1s", "needs shoal.readiness.cmd" },
        { "shoal.readiness.retries", "0", "from 1 to" },
        { "shoal.readiness.path", "/", "unknown setting" },
        { "shoal.primary.cmd", "", "must be a command" },
        { "shoal.sidecars", SIDECAR(",\"Labels\":{\"shoal.primary.cmd\":\"x\"}"),
          "main container" },
    };
    struct world w;
    struct id id;

    world_init(&w, 1);
    upgrade(&w, 0, NOTHING);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_error(create_labelled(&w, rows[i][0], rows[i][1], &id), rows[i][2]);
    world_deinit(&w);
}

/* --- Readiness */

static void set_unready(struct world *w, const struct id *service, uint64_t slot)
{
    report_cause(w, world_task(w, service, slot), TASK_RUNNING, "readiness check fails: busy",
                 TASK_CAUSE_READINESS);
}

static const char *image_in(struct world *w, const struct id *service, uint64_t slot)
{
    return world_task(w, service, slot)->spec.container->image;
}

TEST(test_an_update_begins_with_unready_tasks_and_waits_for_readiness)
{
    struct world w;
    struct id id;

    world_init(&w, 1);
    id = world_service(&w, "web", 2);
    run_all(&w);
    set_unready(&w, &id, 2);
    assert_why(&w, &id, WHY_NOT_READY, "not ready");
    world_change(&w, &id, 2, "web:2", &(struct update_config){ .parallelism = 1, .delay = SECOND });
    assert_string_equal(image_in(&w, &id, 2), "web:2");
    run_all(&w);
    set_unready(&w, &id, 2);
    world_advance(&w, 6 * SECOND);
    (void)world_settle(&w);
    assert_string_equal(image_in(&w, &id, 1), "web:1");
    world_report(&w, world_task(&w, &id, 2), TASK_RUNNING, 0);
    (void)world_settle(&w);
    assert_string_equal(image_in(&w, &id, 1), "web:2");
    world_deinit(&w);
}

TEST(test_scaling_down_keeps_the_ready_task)
{
    struct world w;
    struct id id;

    world_init(&w, 1);
    id = world_service(&w, "web", 2);
    run_all(&w);
    set_unready(&w, &id, 1);
    world_change(&w, &id, 1, "web:1", NULL);
    run_all(&w);
    assert_converged(&w, &id);
    world_deinit(&w);
}

TEST(test_a_privileged_sidecar_needs_a_node_that_allows_it)
{
    struct world w;
    struct id id;

    world_init(&w, 1);
    upgrade(&w, 0, NOTHING);
    assert_int_equal(create_labelled(&w, "shoal.sidecars",
                                     SIDECAR(",\"Labels\":{\"shoal.privileged\":\"true\"}"), &id),
                     0);
    assert_int_equal(world_count(&w, &id, TASK_PENDING), 1);
    assert_true(host_access_is_used(&store_service(w.store, &id)->spec.task));
    world_deinit(&w);
}

TEST(test_a_privileged_hook_needs_a_node_that_allows_it)
{
    static const char *const rows[][2] = {
        { LABEL_PRE_STOP, "[{\"Command\":[\"a\"],\"Privileged\":true}]" },
        { LABEL_SIDECARS, SIDECAR(",\"Labels\":{\"shoal.post-start\":\"[{\\\"Command\\\":["
                                  "\\\"a\\\"],\\\"Privileged\\\":true}]\"}") },
    };
    struct world w;
    struct id id;

    world_init(&w, 1);
    upgrade(&w, 0, NOTHING);
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        assert_int_equal(create_labelled(&w, rows[i][0], rows[i][1], &id), 0);
        assert_int_equal(world_count(&w, &id, TASK_PENDING), 1);
    }
    assert_int_equal(create_labelled(&w, LABEL_PRE_STOP, "[{\"Command\":[\"a\"]}]", &id), 0);
    assert_int_equal(world_count(&w, &id, TASK_ASSIGNED), 1);
    world_deinit(&w);
}

TEST(test_hooks_are_refused_while_a_node_of_the_last_release_may_run)
{
    struct world w;
    struct cluster c; /* borrows */
    struct id id;

    world_init(&w, 1);
    c = *store_the_cluster(w.store);
    c.oldest_release = unconst("0.16");
    assert_int_equal(world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_CLUSTER,
                                                        cluster_object(&c))),
                     0);
    assert_error(create_labelled(&w, LABEL_PRE_STOP, "[{\"Command\":[\"a\"]}]", &id),
                 "until all nodes are upgraded");
    world_deinit(&w);
}

/* --- The API */

TEST(test_access_to_the_api_is_for_its_node_while_its_task_should_run)
{
    struct world w;
    struct task t; /* borrows */
    struct id id;

    world_init(&w, 2);
    upgrade(&w, 0, NOTHING);
    assert_int_equal(create_labelled(&w, LABEL_API_ACCESS, "discover", &id), 0);
    assert_int_equal(world_count(&w, &id, TASK_ASSIGNED), 2);
    t = (struct task){ .node_id = w.nodes[0],
                       .spec = store_service(w.store, &id)->spec.task,
                       .desired_state = TASK_RUNNING,
                       .status.state = TASK_STARTING };
    assert_true(api_access_is_granted(&t, &w.nodes[0]));
    assert_false(api_access_is_granted(&t, &w.nodes[1]));
    assert_false(api_access_is_granted(NULL, &w.nodes[0]));
    t.desired_state = TASK_SHUTDOWN;
    assert_false(api_access_is_granted(&t, &w.nodes[0]));
    t.desired_state = TASK_COMPLETE; /* of a job */
    assert_true(api_access_is_granted(&t, &w.nodes[0]));
    t.status.state = TASK_COMPLETE;
    assert_false(api_access_is_granted(&t, &w.nodes[0]));
    t.status.state = TASK_RUNNING;
    t.spec.container = &(struct task_container){ 0 };
    assert_false(api_access_is_granted(&t, &w.nodes[0]));
    world_deinit(&w);
}

TEST(test_a_mount_in_the_place_of_the_task_s_socket_is_refused)
{
    char targets[][32] = { "/var/run/docker.sock", "/run//docker.sock" };
    char image[] = "web:1", source[] = "/a";
    struct mount m = { .type = MOUNT_BIND, .source = source };
    struct task_container c = { .image = image, .mounts = { &m, 1 } };
    struct service_spec spec = { .task.container = &c, .mode.global = &(struct global){ 0 } };
    struct world w;
    struct id id;

    world_init(&w, 1);
    upgrade(&w, 0, NOTHING);
    assert_int_equal(str_map_set(&c.labels, LABEL_API_ACCESS, "discover"), 0);
    for (size_t i = 0; i < ARRAY_LEN(targets); i++) {
        m.target = targets[i];
        assert_error(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)),
                     "remove the mount");
    }
    str_map_clear(&c.labels);
    world_deinit(&w);
}

/* --- Primaries */

static int create_database(struct world *w, enum endpoint_mode mode, struct id *out)
{
    char image[] = "db:1", name[] = "db";
    struct task_container c = { .image = image };
    struct service_spec spec = { .name = name,
                                 .task.container = &c,
                                 .mode.replicated =
                                     &(struct replicated){ .replicas = &(uint64_t){ 3 } },
                                 .endpoint = &(struct endpoint_spec){ .mode = mode } };
    int rc;

    assert_int_equal(str_map_set(&c.labels, "shoal.primary.cmd", "true"), 0);
    rc = world_apply(w, admit_service_create(world_admit(w), &spec, out));
    str_map_clear(&c.labels);
    (void)world_settle(w);
    run_all(w);
    return rc;
}

static struct id open_database(struct world *w, size_t nodes)
{
    struct id id;

    world_init(w, nodes);
    upgrade(w, 0, NOTHING);
    assert_int_equal(create_database(w, ENDPOINT_VIP, &id), 0);
    return id;
}

static void set_primary(struct world *w, const struct id *service, uint64_t slot)
{
    const struct task *t = world_task(w, service, slot);
    struct reported row = { .task_id = t->id, .status = t->status };

    row.status.primary = true;
    assert_int_equal(control_reported(w->control, &t->node_id,
                                      &(struct report){ .sequence = 1, .tasks = { &row, 1 } },
                                      w->now),
                     0);
    (void)world_settle(w);
}

TEST(test_no_primary_and_two_are_explained)
{
    struct world w;
    struct id id = open_database(&w, 1);

    assert_why(&w, &id, WHY_NO_PRIMARY, "no primary");
    set_primary(&w, &id, 2);
    assert_why(&w, &id, WHY_PRIMARY, "one primary");
    set_primary(&w, &id, 3);
    assert_why(&w, &id, WHY_SEVERAL_PRIMARIES, "two primaries");
    world_deinit(&w);
}

TEST(test_an_update_takes_the_primary_last_and_alone)
{
    struct world w;
    struct id id = open_database(&w, 1);

    set_primary(&w, &id, 1);
    world_change(&w, &id, 3, "db:2", &(struct update_config){ .parallelism = 0, .delay = SECOND });
    for (int i = 0; i < 30 && strcmp(image_in(&w, &id, 3), "db:2") != 0; i++) {
        world_advance(&w, SECOND);
        run_all(&w);
    }
    run_all(&w);
    assert_string_equal(image_in(&w, &id, 1), "db:1");
    assert_string_equal(image_in(&w, &id, 2), "db:2");
    assert_string_equal(image_in(&w, &id, 3), "db:2");
    world_advance(&w, 6 * SECOND);
    (void)world_settle(&w);
    assert_string_equal(image_in(&w, &id, 1), "db:2");
    world_deinit(&w);
}

TEST(test_scaling_down_keeps_the_primary)
{
    struct world w;
    struct id id = open_database(&w, 1);

    set_primary(&w, &id, 2);
    world_change(&w, &id, 1, "db:1", NULL);
    run_all(&w);
    assert_int_equal(world_live(&w, &id), 1);
    assert_why(&w, &id, WHY_PRIMARY, "one primary");
    world_deinit(&w);
}

TEST(test_a_primary_check_needs_a_virtual_ip)
{
    struct world w;
    struct id id;

    world_init(&w, 2);
    upgrade(&w, 0, NOTHING);
    assert_error(create_database(&w, ENDPOINT_DNSRR, &id), "endpoint mode vip");
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_name_is_assigned_to_one_task),
        cmocka_unit_test(test_a_waiting_task_gets_what_another_service_releases),
        cmocka_unit_test(test_bad_resources_of_a_node_are_refused),
        cmocka_unit_test(test_bad_labels_are_refused),
        cmocka_unit_test(test_an_update_begins_with_unready_tasks_and_waits_for_readiness),
        cmocka_unit_test(test_scaling_down_keeps_the_ready_task),
        cmocka_unit_test(test_a_privileged_sidecar_needs_a_node_that_allows_it),
        cmocka_unit_test(test_a_privileged_hook_needs_a_node_that_allows_it),
        cmocka_unit_test(test_hooks_are_refused_while_a_node_of_the_last_release_may_run),
        cmocka_unit_test(test_access_to_the_api_is_for_its_node_while_its_task_should_run),
        cmocka_unit_test(test_a_mount_in_the_place_of_the_task_s_socket_is_refused),
        cmocka_unit_test(test_no_primary_and_two_are_explained),
        cmocka_unit_test(test_an_update_takes_the_primary_last_and_alone),
        cmocka_unit_test(test_scaling_down_keeps_the_primary),
        cmocka_unit_test(test_a_primary_check_needs_a_virtual_ip),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
