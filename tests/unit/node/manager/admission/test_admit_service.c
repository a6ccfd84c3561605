/* What a service asks for and cannot get is refused when it is asked for. */
#include <stdio.h>

#include "base/err.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

static void assert_refused(struct task_spec task, const char *part)
{
    char image[] = "web:1", name[] = "web";
    struct task_container container = { .image = image };
    uint64_t replicas = 1;
    struct replicated replicated = { .replicas = &replicas };
    struct service_spec spec = { .name = name,
                                 .task = task,
                                 .mode = { .replicated = &replicated } };
    struct world w;
    struct id id;

    spec.task.container = &container;
    world_init(&w, 1);
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)),
                     ERR_INVALID);
    if (strstr(world_error.text, part) == NULL)
        fail_msg("'%s' is not in: %s", part, world_error.text);
    world_deinit(&w);
}

TEST(test_logs_that_nobody_writes_are_refused)
{
    char splunk[] = "splunk", size[] = "max-size", value[] = "much";
    struct driver driver = { .name = splunk };
    struct str_map_item option = { .key = size, .value = value };

    assert_refused((struct task_spec){ .log_driver = &driver }, "log driver 'splunk'");
    driver = (struct driver){ .options = { &option, 1 } };
    assert_refused((struct task_spec){ .log_driver = &driver }, "max-size 'much'");
}

TEST(test_a_generic_resource_cannot_be_reserved_by_name)
{
    char kind[] = "gpu", name[] = "first";
    struct generic_resource gpu = { .named = &(struct named_resource){ kind, name } };
    struct resources reservations = { .generic = { &gpu, 1 } };
    struct resource_requirements resources = { .reservations = &reservations };

    assert_refused((struct task_spec){ .resources = &resources }, "'gpu': must be a count");
}

/* --- Defaults that clients expect in the stored spec */

TEST(test_a_service_without_a_mode_has_one_replica)
{
    char image[] = "web:1", name[] = "web";
    struct task_container container = { .image = image };
    struct replicated unset = { 0 };
    struct service_spec spec = { .name = name, .task.container = &container };
    const struct replicated *stored;
    struct world w;
    struct id id;

    world_init(&w, 1);
    for (int with_mode = 0; with_mode < 2; with_mode++) {
        spec.mode.replicated = with_mode ? &unset : NULL;
        assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)), 0);
        stored = store_service(w.store, &id)->spec.mode.replicated;
        assert_non_null(stored);
        assert_non_null(stored->replicas);
        assert_int_equal(*stored->replicas, 1);
        assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &id)), 0);
    }
    world_deinit(&w);
}

/* --- Limits */

TEST(test_more_ports_than_nodes_can_publish_are_refused)
{
    static struct port ports[SERVICE_PORTS_MAX + 1];
    struct endpoint_spec endpoint = { .ports = { ports, ARRAY_LEN(ports) } };
    char image[] = "web:1", name[] = "web";
    struct task_container container = { .image = image };
    struct service_spec spec = { .name = name, .endpoint = &endpoint };
    struct world w;
    struct id id;

    spec.task.container = &container;
    for (size_t i = 0; i < ARRAY_LEN(ports); i++)
        ports[i] = (struct port){ .target_port = (uint32_t)i + 1 };
    world_init(&w, 1);
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)),
                     ERR_INVALID);
    assert_non_null(strstr(world_error.text, "1024 ports"));
    endpoint.ports.count--;
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)), 0);
    world_deinit(&w);
}

TEST(test_a_variable_longer_than_the_kernel_takes_is_refused)
{
    static char value[TASK_ARGUMENT_LEN_MAX + 2];
    char image[] = "web:1", *env[] = { value };
    struct task_container container = { .image = image, .env = { env, 1 } };
    struct service_spec spec = { .name = image, .task.container = &container };
    char name[] = "web";
    struct world w;
    struct id id;

    spec.name = name;
    memset(value, 'x', sizeof(value) - 1);
    memcpy(value, "KEY=", 4);
    world_init(&w, 1);
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)),
                     ERR_INVALID);
    assert_non_null(strstr(world_error.text, "Env: KEY"));
    assert_non_null(strstr(world_error.text, "131071 bytes"));
    value[TASK_ARGUMENT_LEN_MAX] = '\0';
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)), 0);
    world_deinit(&w);
}

TEST(test_more_networks_than_a_task_can_have_are_refused)
{
    static char names[TASK_NETWORKS_MAX + 1][8];
    static struct network_target targets[TASK_NETWORKS_MAX + 1];
    char image[] = "web:1", name[] = "web";
    struct task_container container = { .image = image };
    struct service_spec spec = { .name = name, .task = { .container = &container } };
    struct port port = { .target_port = 80 };
    struct endpoint_spec endpoint = { .ports = { &port, 1 } };
    struct world w;
    struct id id;

    world_init(&w, 1);
    for (size_t i = 0; i < ARRAY_LEN(names); i++) {
        struct network_spec network = { .name = names[i] };

        (void)snprintf(names[i], sizeof(names[i]), "n%zu", i);
        targets[i].target = names[i];
        assert_int_equal(world_apply(&w, admit_network_create(world_admit(&w), &network, &id)), 0);
    }
    spec.task.networks = (struct network_target_list){ targets, ARRAY_LEN(targets) };
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)),
                     ERR_INVALID);
    assert_non_null(strstr(world_error.text, "64 networks"));
    spec.task.networks.count--;
    spec.endpoint = &endpoint; /* published ports need the ingress network */
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)),
                     ERR_INVALID);
    spec.endpoint = NULL;
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)), 0);
    world_deinit(&w);
}

/* --- What nodes would ignore */

TEST(test_volume_drivers_are_refused)
{
    char driver_name[] = "rclone", local[] = "local", target[] = "/data", source[] = "data";
    struct driver driver = { .name = driver_name };
    struct volume_options options = { .driver_config = &driver };
    struct mount mount = {
        .type = MOUNT_VOLUME, .source = source, .target = target, .volume_options = &options
    };
    char image[] = "web:1", name[] = "web";
    struct task_container container = { .image = image, .mounts = { &mount, 1 } };
    struct service_spec spec = { .name = name, .task.container = &container };
    struct world w;
    struct id id;

    world_init(&w, 1);
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)),
                     ERR_INVALID);
    assert_non_null(strstr(world_error.text, "rclone"));
    driver.name = local;
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)), 0);
    world_deinit(&w);
}

/* Who has read a service may change it, unless somebody else has changed its spec meanwhile. */
TEST(test_changes_of_the_managers_do_not_outdate_a_client)
{
    struct service_spec spec;
    struct world w;
    struct id id;
    uint64_t read;

    world_init(&w, 1);
    id = world_service(&w, "web", 1);
    read = store_service(w.store, &id)->version.index;
    assert_int_equal(fields_copy(&service_spec_type, &store_service(w.store, &id)->spec, &spec), 0);
    (void)world_settle(&w); /* the managers store something of their own */
    world_change(&w, &id, 1, "web:2", NULL);
    world_agents(&w);
    assert_int_equal(world_apply(&w, admit_service_update(world_admit(&w), &id, read, &spec)),
                     ERR_STALE);
    read = store_service(w.store, &id)->version.index;
    for (int second = 0; second < 10; second++) {
        world_agents(&w);
        world_advance(&w, SECOND);
    }
    assert_true(store_service(w.store, &id)->version.index > read); /* its update is complete */
    assert_int_equal(world_apply(&w, admit_service_update(world_admit(&w), &id, read, &spec)), 0);
    assert_int_equal(world_apply(&w, admit_service_update(world_admit(&w), &id, read, &spec)),
                     ERR_STALE);
    fields_deinit(&service_spec_type, &spec);
    world_deinit(&w);
}

/* --- Empty texts */

TEST(test_a_network_without_a_target_is_refused)
{
    struct network_target empty = { 0 };

    assert_refused((struct task_spec){ .networks = { &empty, 1 } }, "Networks: Target must be");
}

TEST(test_empty_mount_targets_are_compared_like_others)
{
    char image[] = "web:1", name[] = "web", data[] = "/data";
    struct mount mounts[3] = { [1] = { .target = data } };
    struct task_container container = { .image = image, .mounts = { mounts, 3 } };
    struct service_spec spec = { .name = name, .task.container = &container };
    struct world w;
    struct id id;

    world_init(&w, 1);
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)),
                     ERR_INVALID);
    assert_string_equal(world_error.text, "ContainerSpec: duplicate mount point: ");
    container.mounts.count = 2;
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)),
                     ERR_INVALID);
    assert_non_null(strstr(world_error.text, "ContainerSpec.Mounts[0].Target: "));
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_logs_that_nobody_writes_are_refused),
        cmocka_unit_test(test_a_generic_resource_cannot_be_reserved_by_name),
        cmocka_unit_test(test_a_service_without_a_mode_has_one_replica),
        cmocka_unit_test(test_more_ports_than_nodes_can_publish_are_refused),
        cmocka_unit_test(test_a_variable_longer_than_the_kernel_takes_is_refused),
        cmocka_unit_test(test_more_networks_than_a_task_can_have_are_refused),
        cmocka_unit_test(test_changes_of_the_managers_do_not_outdate_a_client),
        cmocka_unit_test(test_volume_drivers_are_refused),
        cmocka_unit_test(test_a_network_without_a_target_is_refused),
        cmocka_unit_test(test_empty_mount_targets_are_compared_like_others),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
