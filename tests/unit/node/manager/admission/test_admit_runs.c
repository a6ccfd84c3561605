/* What no node could run is refused; what only a node can judge is not. */
#include <stdio.h>

#include "base/err.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_policy.h"

#define CONTAINER(members) "'TaskTemplate':{'ContainerSpec':{" members "}}"

static struct world w;

static int open_world(UNUSED void **state)
{
    char name[] = "net";
    struct id id;

    world_init(&w, 1);
    return world_apply(
        &w, admit_network_create(world_admit(&w), &(struct network_spec){ .name = name }, &id));
}

static int close_world(UNUSED void **state)
{
    world_deinit(&w);
    return 0;
}

static void assert_refused(const char *json, const char *beginning)
{
    struct id id;

    assert_int_equal(create_from(&w, json, &id), ERR_INVALID);
    if (strncmp(world_error.text, beginning, strlen(beginning)) != 0)
        fail_msg("%s: %s", json, world_error.text);
}

static void assert_admitted(const char *json)
{
    struct id id;

    if (create_from(&w, json, &id) < 0)
        fail_msg("%s: %s", json, world_error.text);
}

TEST(test_errors_name_the_member_of_the_request)
{
    assert_refused(CONTAINER("'Env':['A=1','']"), "ContainerSpec.Env[1]: ");
    assert_refused(CONTAINER("'Env':['A={{.Nothing}}']"), "ContainerSpec.Env: A: the {{ in line 1");
    assert_refused(CONTAINER("'Dir':'here'"), "ContainerSpec.Dir: ");
    assert_refused(CONTAINER("'Hostname':'{{.Service.Name}} x'"), "ContainerSpec.Hostname: ");
    assert_refused(CONTAINER("'CapabilityAdd':['FLY']"), "ContainerSpec.CapabilityAdd");
    assert_refused(CONTAINER("'DNSConfig':{'Search':['']}"), "ContainerSpec.DNSConfig.Search[0]: ");
    assert_refused(CONTAINER("'DNSConfig':{'Nameservers':['dns']}"),
                   "ContainerSpec.DNSConfig.Nameservers[0]: ");
    assert_refused(
        CONTAINER("'Mounts':[{'Type':'volume','Target':'/v','VolumeOptions':{'Subpath':'..'}}]"),
        "ContainerSpec.Mounts[0].VolumeOptions.Subpath: ");
    assert_refused("'Mode':{'GlobalJob':{}}," CONTAINER("'StopSignal':'NO'"),
                   "ContainerSpec.StopSignal: ");
    assert_refused(CONTAINER("'Labels':{'shoal.sidecars':'[{\\'Name\\':\\'s\\',\\'ContainerSpec\\':"
                             "{\\'Image\\':\\'s\\',\\'Dir\\':\\'here\\'}}]'}"),
                   "sidecar s: ContainerSpec.Dir: ");
    assert_refused("'TaskTemplate':{'Networks':[{'Target':'net','Aliases':['db','my db']}]}",
                   "TaskTemplate.Networks[0].Aliases[1]: ");
    assert_refused("'Name':'a..b','TaskTemplate':{'Networks':[{'Target':'net'}]}", "Name: ");
}

static const char *with_config(const char *name, const char *template, const char *target)
{
    static char json[512];
    char golang[] = "golang";
    struct driver templating = { .name = golang };
    struct config_spec spec = { 0 };
    struct id id;

    assert_int_equal(str_set(&spec.name, name), 0);
    assert_int_equal(bytes_set(&spec.data, slice_of_str(template)), 0);
    spec.templating = &templating;
    assert_int_equal(world_apply(&w, admit_data_create(world_admit(&w), OBJECT_CONFIG, &spec, &id)),
                     0);
    spec.templating = NULL;
    fields_deinit(&config_spec_type, &spec);
    (void)snprintf(
        json, sizeof(json),
        CONTAINER("'Configs':[{'ConfigID':'%s','ConfigName':'%s','File':{'Name':'%s'}}]"), id.text,
        name, target);
    return json;
}

TEST(test_files_are_checked)
{
    assert_refused(with_config("a", "text", "../key"), "config a: target \"../key\": ");
    assert_refused(with_config("up", "text", "a/b/.."), "config up: target \"a/b/..\": ");
    assert_admitted(with_config("beside", "text", "/etc/a/../key"));
    assert_refused(with_config("b", "{{secret \"none\"}}", "key"), "config b: {{secret \"none\"}}");
    assert_admitted(with_config(
        "c", "{{if eq .Node.Hostname \"h1\"}}{{else}}{{secret \"none\"}}{{end}}", "key"));
}

TEST(test_a_relative_mount_target_is_below_the_root)
{
    assert_refused(CONTAINER("'Mounts':[{'Type':'tmpfs','Target':'a'},"
                             "{'Type':'tmpfs','Target':'/a'}]"),
                   "ContainerSpec.Mounts[1].Target: Duplicate mount point: /a");
    assert_refused(CONTAINER("'Mounts':[{'Type':'tmpfs','Target':'../a'}]"),
                   "ContainerSpec.Mounts[0].Target: ");
    assert_admitted(CONTAINER("'Mounts':[{'Type':'volume','Target':'data'}]"));
}

TEST(test_what_depends_on_node_task_or_image_is_admitted)
{
    assert_admitted(
        CONTAINER("'Mounts':[{'Source':'{{if eq .Node.Hostname `h1`}}/a{{end}}','Target':'/a'},"
                  "{'Type':'volume','Source':'{{.Node.Hostname}}','Target':'/{{.Node.Hostname}}'},"
                  "{'Type':'tmpfs','Target':'/{{.Node.Platform.OS}}'}]"));
    assert_admitted(CONTAINER("'Env':['{{.Node.Hostname}}=1'],'User':'nobody-has-this'"));
    assert_admitted("'Name':'a..b'");
    assert_admitted(
        "'TaskTemplate':{'ContainerSpec':{'DNSConfig':{'Nameservers':['fe80::1%eth0']}},"
        "'Networks':[{'Target':'host','Aliases':['my db']}]}");
}

/* As an earlier release admitted it. */
static struct id store_bad_service(void)
{
    struct id id = world_service(&w, "old", 1);
    struct service s;

    assert_int_equal(fields_copy(&service_type, store_service(w.store, &id), &s), 0);
    assert_int_equal(str_list_append(&s.spec.task.container->env, ""), 0);
    assert_int_equal(str_set(&s.spec.task.container->dir, "here"), 0);
    assert_int_equal(world_apply(&w, transaction_update(world_admit(&w)->out, OBJECT_SERVICE,
                                                        service_object(&s))),
                     0);
    fields_deinit(&service_type, &s);
    return id;
}

TEST(test_a_stored_bad_service_can_be_scaled_repaired_and_removed)
{
    struct id id = store_bad_service();

    assert_int_equal(update_from(&w, &id, "'Mode':{'Replicated':{'Replicas':0}}"), 0);
    assert_int_equal(update_from(&w, &id, CONTAINER("'Dir':'/here'")), 0);
    assert_int_equal(update_from(&w, &id, CONTAINER("'Env':[]")), 0);
    assert_int_equal(update_from(&w, &id, CONTAINER("'Env':['']")), ERR_INVALID);
    assert_int_equal(
        world_apply(&w, admit_service_rollback(world_admit(&w), &id,
                                               store_service(w.store, &id)->version.index)),
        0);
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &id)), 0);
}

#define IN_WORLD(test) cmocka_unit_test_setup_teardown(test, open_world, close_world)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_WORLD(test_errors_name_the_member_of_the_request),
        IN_WORLD(test_files_are_checked),
        IN_WORLD(test_a_relative_mount_target_is_below_the_root),
        IN_WORLD(test_what_depends_on_node_task_or_image_is_admitted),
        IN_WORLD(test_a_stored_bad_service_can_be_scaled_repaired_and_removed),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
