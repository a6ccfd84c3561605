/* How tasks look to a program that mounts docker.sock, and what it may do with them. */
#include <stdio.h>
#include <stdlib.h>

#include "base/err.h"
#include "node/shared/object/compose_view.h"
#include "node/shared/object/stack.h"
#include "tests/support/unit.h"

#define SOCKET \
    "\"Mounts\":[{\"Type\":\"bind\",\"Source\":\"/var/run/docker.sock\",\"Target\":\"/s\"}]"

static const struct id node = { "nnnnnnnnnnnnnnnnnnnnnnnnn" };
static struct task tasks[2];

/* Service `db` of the stack. `container` has further members of its ContainerSpec. */
static struct task *make(size_t index, const char *stack, const char *container)
{
    struct task *t = &tasks[index];
    char text[1024];

    fields_deinit(&task_type, t);
    (void)snprintf(text, sizeof(text), "{\"ContainerSpec\":{\"Image\":\"a:1\"%s%s}}",
                   container[0] == '\0' ? "" : ",", container);
    assert_int_equal(fields_from_json_text(&task_spec_type, slice_of_str(text), 0, &t->spec, NULL),
                     0);
    (void)snprintf(text, sizeof(text), "%s_db", stack);
    assert_int_equal(str_set(&t->service_name, text), 0);
    assert_int_equal(str_map_set(&t->labels, STACK_LABEL, stack), 0);
    assert_int_equal(str_map_set(&t->labels, LABEL_SURVIVE, "true"), 0);
    t->id = (struct id){ "ttttttttttttttttttttttttt" };
    t->node_id = node;
    t->slot = 1;
    t->desired_state = t->status.state = TASK_RUNNING;
    t->status.healthy = true;
    t->running_since = 1;
    return t;
}

static struct view_container seen;

static const struct network *network_of(UNUSED void *ctx, const struct id *id)
{
    static char name[] = "proxy";
    static const struct network ingress = { .spec.ingress = true }, plain = { .spec.name = name };

    return id->text[0] == 'i' ? &ingress : &plain;
}

static int describe(const struct task *t, unsigned number, enum view_access access)
{
    fields_deinit(&view_container_type, &seen);
    return view_describe(&(struct view_source){ .task = t,
                                                .number = number,
                                                .access = access,
                                                .long_id = "0",
                                                .exposed = "80/tcp,53/udp",
                                                .node_addr = "192.0.2.1",
                                                .network = network_of },
                         &seen);
}

static int end(UNUSED void **state)
{
    fields_deinit(&view_container_type, &seen);
    for (size_t i = 0; i < ARRAY_LEN(tasks); i++)
        fields_deinit(&task_type, &tasks[i]);
    return 0;
}

TEST(test_only_a_replica_of_a_surviving_stack_with_the_socket_is_a_viewer)
{
    struct task *t = make(0, "edge", SOCKET);

    assert_true(view_is_granted(t, &node));
    assert_true(view_replaces_mount(t, t->spec.container->mounts.items));
    assert_false(view_is_granted(t, &t->id));
    assert_false(view_is_granted(NULL, &node));
    t->desired_state = TASK_SHUTDOWN;
    assert_false(view_is_granted(t, &node));
    make(0, "edge", SOCKET)->slot = 0;
    assert_false(view_is_granted(t, &node));
    assert_false(view_replaces_mount(t, t->spec.container->mounts.items));
    str_map_remove(&make(0, "edge", SOCKET)->labels, LABEL_SURVIVE);
    assert_false(view_is_granted(t, &node));
    assert_false(view_is_granted(make(0, "edge", ""), &node));
}

TEST(test_a_worker_controls_only_confined_tasks_of_its_own_stack)
{
    static const struct {
        const char *stack, *container;
        enum view_access access;
    } rows[] = {
        { "shop", "", VIEW_DISCOVER },
        { "edge", "", VIEW_CONTROL },
        { "edge",
          "\"Mounts\":[{\"Type\":\"bind\",\"Source\":\"/etc/localtime\",\"Target\":\"/"
          "t\",\"ReadOnly\":true}]",
          VIEW_CONTROL },
        { "edge",
          "\"Mounts\":[{\"Type\":\"bind\",\"Source\":\"/etc/localtime\",\"Target\":\"/t\"}]",
          VIEW_INSPECT },
        { "edge",
          "\"Mounts\":[{\"Type\":\"volume\",\"Target\":\"/"
          "t\",\"VolumeOptions\":{\"DriverConfig\":{\"Options\":{\"device\":\"/\"}}}}]",
          VIEW_INSPECT },
        { "edge", SOCKET, VIEW_INSPECT },
        { "edge", "\"CapabilityAdd\":[\"CAP_SYS_ADMIN\"]", VIEW_INSPECT },
        { "edge", "\"Labels\":{\"" LABEL_PRIVILEGED "\":\"true\"}", VIEW_INSPECT },
        { "edge", "\"Labels\":{\"" LABEL_API_ACCESS "\":\"discover\"}", VIEW_INSPECT },
        { "edge",
          "\"Labels\":{\"" LABEL_SIDECARS
          "\":\"[{\\\"Name\\\":\\\"s\\\",\\\"ContainerSpec\\\":{\\\"Image\\\":\\\"a\\\","
          "\\\"CapabilityAdd\\\":[\\\"ALL\\\"]}}]\"}",
          VIEW_INSPECT },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct task *viewer = make(0, "edge", SOCKET);
        const struct task *target = make(1, rows[i].stack, rows[i].container);

        assert_int_equal(view_access_of(viewer, /*is_on_manager=*/false, target), rows[i].access);
        assert_int_equal(view_access_of(viewer, /*is_on_manager=*/true, target), VIEW_CONTROL);
        assert_int_equal(str_map_set(&viewer->spec.container->labels, LABEL_SOCKET_CONTROL, "true"),
                         0);
        assert_int_equal(view_access_of(viewer, /*is_on_manager=*/false, target), VIEW_CONTROL);
    }
}

TEST(test_a_container_has_composes_name_and_keeps_its_secrets)
{
    struct task *t = make(
        0, "shop",
        "\"Env\":[\"A=1\"],\"Labels\":{\"traefik.enable\":\"true\",\"" LABEL_SIDECARS
        "\":\"[{\\\"Name\\\":\\\"vpn\\\",\\\"ContainerSpec\\\":{\\\"Image\\\":\\\"b\\\"}}]\"}");

    assert_int_equal(describe(t, 0, VIEW_DISCOVER), 0);
    assert_string_equal(seen.name, "shop-db-1");
    assert_string_equal(str_map_get(&seen.labels, "com.docker.compose.service"), "db");
    assert_string_equal(str_map_get(&seen.labels, "traefik.enable"), "true");
    assert_null(str_map_get(&seen.labels, LABEL_SIDECARS));
    assert_int_equal(seen.env.count, 0);
    assert_int_equal(str_map_set(&t->labels, COMPOSE_NAME_LABEL "db", "postgres"), 0);
    assert_int_equal(describe(t, 0, VIEW_INSPECT), 0);
    assert_string_equal(seen.name, "postgres");
    assert_int_equal(seen.env.count, 1);
    assert_int_equal(describe(t, 1, VIEW_INSPECT), 0);
    assert_string_equal(seen.name, "shop-vpn-1");
    assert_null(str_map_get(&seen.labels, "traefik.enable"));
    assert_int_equal(describe(t, 2, VIEW_INSPECT), ERR_NOT_FOUND);
    t->slot = 2;
    assert_int_equal(describe(t, 0, VIEW_INSPECT), 0);
    assert_string_equal(seen.name, "shop-db-2");
}

TEST(test_a_proxy_sees_only_addresses_that_lead_to_the_container)
{
    struct task *t = make(0, "shop", "");
    struct network_target *host;

    for (const char *kind = "ip"; *kind != '\0'; kind++) {
        struct attachment *a = LIST_ADD(&t->attachments);

        a->network_id.text[0] = *kind;
        assert_int_equal(str_set(&a->addr, *kind == 'i' ? "10.255.0.2/16" : "10.0.1.2/24"), 0);
    }
    assert_int_equal(str_map_set(&t->labels, COMPOSE_EXPOSE_LABEL "db", "9000"), 0);
    assert_int_equal(describe(t, 0, VIEW_DISCOVER), 0);
    assert_int_equal(seen.endpoints.count, 1);
    assert_string_equal(seen.endpoints.items[0].addr, "10.0.1.2/24");
    assert_int_equal(seen.ports.count, 3);
    assert_non_null(str_map_get(&seen.ports, "9000/tcp"));
    host = LIST_ADD(&t->spec.networks);
    assert_int_equal(str_set(&host->target, "host"), 0);
    assert_int_equal(describe(t, 0, VIEW_DISCOVER), 0);
    assert_string_equal(seen.endpoints.items[0].addr, "192.0.2.1");
}

/* Describes the task anew, and joins the events since the last time. */
static void assert_events(const struct task *t, const char *expected)
{
    struct view_container old = seen;
    const char *actions[VIEW_ACTIONS_MAX];
    char text[128] = "";
    size_t count;

    seen = (struct view_container){ 0 };
    if (t != NULL)
        assert_int_equal(describe(t, 0, VIEW_DISCOVER), 0);
    count = view_actions(old.name == NULL ? NULL : &old, t == NULL ? NULL : &seen, actions);
    for (size_t i = 0; i < count; i++)
        (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s,", actions[i]);
    fields_deinit(&view_container_type, &old);
    assert_string_equal(text, expected);
}

TEST(test_each_change_of_a_task_is_an_event)
{
    struct task *t = make(0, "shop", "\"Healthcheck\":{\"Test\":[\"CMD\",\"true\"]}");

    t->status.state = TASK_PREPARING;
    assert_events(t, "create,");
    t->status.state = TASK_STARTING;
    t->status.container = calloc(1, sizeof(*t->status.container));
    assert_non_null(t->status.container);
    t->status.container->pid = 1;
    assert_events(t, "start,");
    assert_int_equal(seen.health, VIEW_STARTING);
    t->status.state = TASK_RUNNING;
    assert_events(t, "health_status: healthy,");
    assert_events(t, "");
    t->status.healthy = false;
    assert_events(t, "health_status: unhealthy,");
    assert_events(NULL, "die,destroy,");
    t->status.state = TASK_FAILED;
    assert_events(t, "create,start,die,");
    assert_events(NULL, "destroy,");
}

TEST(test_a_name_means_the_container_that_runs)
{
    char name[] = "web", first[] = "0123456789abcdef", second[] = "fedcba9876543210";
    struct view_container all[] = {
        { .name = name, .long_id = first, .state = VIEW_RUNNING, .created = 1 },
        { .name = name, .long_id = second, .state = VIEW_CREATED, .created = 2 },
    };
    const struct compose_view v = { .containers = { all, ARRAY_LEN(all) } };

    assert_ptr_equal(view_find_name(&v, "web"), &all[0]);
    all[1].state = VIEW_RUNNING;
    assert_ptr_equal(view_find_name(&v, "web"), &all[1]);
    assert_null(view_find_name(&v, "we"));
    assert_ptr_equal(view_find_id(&v, "fedcba987654"), &all[1]);
    assert_null(view_find_id(&v, "fedcba98765"));
}

TEST(test_mounts_are_shown_without_their_options)
{
    const struct task *t =
        make(0, "shop",
             "\"Mounts\":[{\"Type\":\"tmpfs\",\"Target\":\"/t\"},"
             "{\"Type\":\"volume\",\"Source\":\"shop_data\",\"Target\":\"/d\"}]");

    assert_int_equal(describe(t, MAIN_CONTAINER, VIEW_DISCOVER), 0);
    assert_int_equal(seen.mounts.count, 1);
    assert_true(seen.mounts.items[0].is_volume);
    assert_string_equal(seen.mounts.items[0].source, "shop_data");
}

TEST(test_an_image_is_named_with_or_without_its_digest)
{
    static char image[] = "docker.io/library/nginx:latest@sha256:0a";
    const struct view_container c = { .image = image };

    assert_true(view_has_image(&c, "nginx"));
    assert_true(view_has_image(&c, "nginx:latest"));
    assert_true(view_has_image(&c, image));
    assert_false(view_has_image(&c, "ngin"));
    assert_false(view_has_image(&c, "nginx:1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_mounts_are_shown_without_their_options),
        cmocka_unit_test(test_an_image_is_named_with_or_without_its_digest),
        cmocka_unit_test_teardown(
            test_only_a_replica_of_a_surviving_stack_with_the_socket_is_a_viewer, end),
        cmocka_unit_test_teardown(test_a_worker_controls_only_confined_tasks_of_its_own_stack, end),
        cmocka_unit_test_teardown(test_a_container_has_composes_name_and_keeps_its_secrets, end),
        cmocka_unit_test_teardown(test_a_proxy_sees_only_addresses_that_lead_to_the_container, end),
        cmocka_unit_test_teardown(test_each_change_of_a_task_is_an_event, end),
        cmocka_unit_test(test_a_name_means_the_container_that_runs),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
