/* GET /tasks as the docker client reads it while it waits for a service, and placements. */
#include <jansson.h>
#include <stdio.h>

#include "node/manager/scheduler/schedule.h"
#include "tests/unit/node/daemon/api/support_api.h"

static void add_task(struct world *w, const struct service *s, uint8_t number, uint64_t slot)
{
    struct transaction t = { 0 };
    struct task task = { .id = id_from_random((const uint8_t[ID_RANDOM_LEN]){ 9, number }),
                         .service_id = s->id,
                         .node_id = w->node_id,
                         .slot = slot,
                         .spec_version = s->spec_version,
                         .desired_state = TASK_RUNNING };

    task.status.state = TASK_RUNNING;
    if (s->job_status != NULL) {
        task.job_iteration = calloc(1, sizeof(*task.job_iteration));
        assert_non_null(task.job_iteration);
        task.job_iteration->index = s->job_status->iteration.index;
    }
    assert_int_equal(fields_copy(&task_spec_type, &s->spec.task, &task.spec), 0);
    assert_int_equal(transaction_create(&t, OBJECT_TASK, task_object(&task)), 0);
    assert_int_equal(world_apply(w, &t), 0);
    fields_deinit(&task_type, &task);
}

static const struct service *find(struct world *w, const char *name)
{
    return object_service(store_find_name(w->store, OBJECT_SERVICE, name));
}

static size_t count(struct world *w, const char *filters)
{
    char path[256];
    json_t *list;
    size_t n;

    (void)snprintf(path, sizeof(path), "/tasks?filters=%s", filters);
    list = ask_json(w, "GET", path, NULL, 200);
    n = json_array_size(list);
    json_decref(list);
    return n;
}

static void update(struct world *w, const char *spec)
{
    char path[128];

    (void)snprintf(path, sizeof(path), "/services/web/update?version=%llu",
                   (unsigned long long)find(w, "web")->version.index);
    json_decref(ask_json(w, "POST", path, spec, 200));
}

#define SPEC(image, replicas, labels)                                                           \
    "{\"Name\":\"web\",\"Labels\":{" labels "},\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":" \
    "\"" image "\"}},\"Mode\":{\"Replicated\":{\"Replicas\":" replicas "}}}"

TEST(test_a_task_is_up_to_date_until_a_change_concerns_it)
{
    struct world w;

    world_open_member(&w);
    json_decref(ask_json(&w, "POST", "/services/create", SPEC("a:1", "1", ""), 201));
    add_task(&w, find(&w, "web"), 1, 1);
    update(&w, SPEC("a:1", "2", ""));
    update(&w, SPEC("a:1", "2", "\"tier\":\"front\""));
    assert_int_equal(count(&w, "{\"_up-to-date\":{\"true\":true}}"), 1);
    assert_int_equal(count(&w, "{\"_up-to-date\":{\"false\":true}}"), 0);
    update(&w, SPEC("a:2", "2", ""));
    assert_int_equal(count(&w, "{\"_up-to-date\":{\"true\":true}}"), 0);
    assert_int_equal(count(&w, "{\"_up-to-date\":{\"false\":true}}"), 1);
    world_close(&w);
}

static size_t count_of(struct world *w, const char *key, const char *value)
{
    char filters[128];

    (void)snprintf(filters, sizeof(filters), "{\"%s\":[\"%s\"]}", key, value);
    return count(w, filters);
}

/* IDs are random, so sooner or later one begins with a short name such as "db". */
TEST(test_the_name_of_a_service_is_no_prefix_of_an_id)
{
    char name[3], spec[128];
    struct world w;

    world_open_member(&w);
    json_decref(ask_json(&w, "POST", "/services/create", SPEC("a:1", "2", ""), 201));
    add_task(&w, find(&w, "web"), 1, 1);
    add_task(&w, find(&w, "web"), 2, 2);
    (void)snprintf(name, sizeof(name), "%.2s", find(&w, "web")->id.text);
    assert_int_equal(count_of(&w, "service", name), 2);

    (void)snprintf(spec, sizeof(spec),
                   "{\"Name\":\"%s\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"a\"}}}",
                   name);
    json_decref(ask_json(&w, "POST", "/services/create", spec, 201));
    add_task(&w, find(&w, name), 3, 1);
    assert_int_equal(count_of(&w, "service", name), 1);
    assert_int_equal(count_of(&w, "service", find(&w, "web")->id.text), 2);
    world_close(&w);
}

TEST(test_the_hostname_of_a_node_is_no_prefix_of_an_id)
{
    char name[3];
    struct node other = { .id = id_from_random((const uint8_t[ID_RANDOM_LEN]){ 9 }),
                          .description.hostname = name };
    struct transaction t = { 0 };
    struct world w;

    world_open_member(&w);
    json_decref(ask_json(&w, "POST", "/services/create", SPEC("a:1", "1", ""), 201));
    add_task(&w, find(&w, "web"), 1, 1);
    (void)snprintf(name, sizeof(name), "%.2s", w.node_id.text);
    assert_int_equal(count_of(&w, "node", name), 1);

    assert_int_equal(transaction_create(&t, OBJECT_NODE, node_object(&other)), 0);
    assert_int_equal(world_apply(&w, &t), 0);
    assert_int_equal(count_of(&w, "node", name), 0);
    assert_int_equal(count_of(&w, "node", w.node_id.text), 1);
    world_close(&w);
}

/* The client draws slots 0 to TotalCompletions - 1, and waits until each has completed. */
TEST(test_slots_of_jobs_begin_at_0)
{
    struct world w;
    json_t *list;

    world_open_member(&w);
    json_decref(ask_json(&w, "POST", "/services/create",
                         "{\"Name\":\"job\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"a\"}},"
                         "\"Mode\":{\"ReplicatedJob\":{\"TotalCompletions\":2}}}",
                         201));
    add_task(&w, find(&w, "job"), 1, 1);
    add_task(&w, find(&w, "job"), 2, 2);
    list = ask_json(&w, "GET", "/tasks", NULL, 200);
    assert_int_equal(json_array_size(list), 2);
    assert_null(json_object_get(json_array_get(list, 0), "Slot"));
    assert_int_equal(json_integer_value(json_object_get(json_array_get(list, 1), "Slot")), 1);
    json_decref(list);
    world_close(&w);
}

TEST(test_a_task_shows_its_container_once_it_starts)
{
    char id[] = "c";
    struct container_status container = { .container_id = id };
    struct world w;

    world_open_member(&w);
    for (uint8_t starts = 0; starts <= 1; starts++) {
        struct task task = { .id = id_from_random((const uint8_t[ID_RANDOM_LEN]){ 9, starts }),
                             .status = { .state = starts ? TASK_STARTING : TASK_READY,
                                         .container = &container } };
        struct transaction t = { 0 };
        json_auto_t *json = NULL;
        char path[64];

        assert_int_equal(transaction_create(&t, OBJECT_TASK, task_object(&task)), 0);
        assert_int_equal(world_apply(&w, &t), 0);
        (void)snprintf(path, sizeof(path), "/tasks/%s", task.id.text);
        json = ask_json(&w, "GET", path, NULL, 200);
        assert_int_equal(
            json_object_get(json_object_get(json, "Status"), "ContainerStatus") != NULL, starts);
    }
    world_close(&w);
}

/* --- Placements */

#define PLACED(image, placement) \
    "{\"Name\":\"web\",\"TaskTemplate\":{\"ContainerSpec\":{\"Image\":\"" image "\"}" placement "}}"
#define ONLY_ARM "{\"Platforms\":[{\"Architecture\":\"arm\",\"OS\":\"linux\"}]}"

static void assert_placement(const json_t *task_spec, const char *expected)
{
    char *text = json_dumps(json_object_get(task_spec, "Placement"), JSON_COMPACT);

    assert_non_null(task_spec);
    assert_string_equal(text == NULL ? "none" : text, expected);
    free(text);
}

static void assert_shown(struct world *w, const char *member, const char *expected)
{
    json_t *service = ask_json(w, "GET", "/services/web", NULL, 200);

    assert_placement(json_object_get(json_object_get(service, member), "TaskTemplate"), expected);
    json_decref(service);
}

static bool runs_on(struct world *w, const char *architecture)
{
    struct node n = { 0 };
    bool is_suited;

    assert_int_equal(str_set(&n.description.platform.architecture, architecture), 0);
    is_suited = node_has_platform(&n, find(w, "web")->spec.task.placement);
    fields_deinit(&node_type, &n);
    return is_suited;
}

/* As clients update: they send back what they have read, with one field set. */
static void change(struct world *w, const char *member, const char *value)
{
    json_t *service = ask_json(w, "GET", "/services/web", NULL, 200);
    json_t *spec = json_object_get(service, "Spec"), *task = json_object_get(spec, "TaskTemplate");
    char *text;

    assert_int_equal(
        json_object_set_new(json_object_get(task, "ContainerSpec"), member, json_string(value)), 0);
    text = json_dumps(spec, 0);
    update(w, text);
    free(text);
    json_decref(service);
}

TEST(test_a_placement_comes_back_as_it_was_sent)
{
    static const char *const cases[][2] = {
        { PLACED("for:s390x", ""), "none" },
        { PLACED("for:s390x", ",\"Placement\":{}"), "{}" },
        { PLACED("for:s390x", ",\"Placement\":{\"MaxReplicas\":1}"), "{\"MaxReplicas\":1}" },
        { PLACED("for:s390x", ",\"Placement\":" ONLY_ARM), ONLY_ARM },
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct world w;
        json_t *tasks;

        world_open_member(&w);
        json_decref(ask_json(&w, "POST", "/services/create", cases[i][0], 201));
        add_task(&w, find(&w, "web"), 1, 1);
        change(&w, "User", "web");
        assert_shown(&w, "Spec", cases[i][1]);
        assert_shown(&w, "PreviousSpec", cases[i][1]);
        tasks = ask_json(&w, "GET", "/tasks", NULL, 200);
        assert_placement(json_object_get(json_array_get(tasks, 0), "Spec"), cases[i][1]);
        json_decref(tasks);
        world_close(&w);
    }
}

TEST(test_the_platforms_of_the_image_restrict_nodes_through_updates)
{
    struct world w;
    char first[128];

    world_open_member(&w);
    json_decref(ask_json(&w, "POST", "/services/create", PLACED("for:s390x", ""), 201));
    assert_true(runs_on(&w, "s390x") && !runs_on(&w, "riscv64"));
    (void)snprintf(first, sizeof(first), "%s", find(&w, "web")->spec.task.container->image);
    change(&w, "Image", first); /* no change */
    assert_true(runs_on(&w, "s390x") && !runs_on(&w, "riscv64"));
    change(&w, "User", "web");
    assert_true(runs_on(&w, "s390x") && !runs_on(&w, "riscv64"));
    change(&w, "Image", "for:riscv64");
    assert_true(!runs_on(&w, "s390x") && runs_on(&w, "riscv64"));
    change(&w, "Image", first); /* a rollback by the client */
    assert_true(runs_on(&w, "s390x") && !runs_on(&w, "riscv64"));
    change(&w, "Image", "unknown");
    assert_true(runs_on(&w, "s390x") && runs_on(&w, "riscv64"));
    world_close(&w);
}

/* Shoal 0.1 stored the image's platforms as if the client had sent them. */
TEST(test_stored_platforms_replace_no_task_and_follow_the_image)
{
    struct world w;
    char image[128];

    world_open_member(&w);
    json_decref(ask_json(&w, "POST", "/services/create",
                         PLACED("for:arm", ",\"Placement\":" ONLY_ARM), 201));
    add_task(&w, find(&w, "web"), 1, 1);
    (void)snprintf(image, sizeof(image), "%s", find(&w, "web")->spec.task.container->image);
    change(&w, "Image", image);
    assert_int_equal(count(&w, "{\"_up-to-date\":{\"true\":true}}"), 1);
    change(&w, "Image", "for:s390x");
    assert_true(runs_on(&w, "s390x") && !runs_on(&w, "arm"));
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_task_is_up_to_date_until_a_change_concerns_it),
        cmocka_unit_test(test_the_name_of_a_service_is_no_prefix_of_an_id),
        cmocka_unit_test(test_the_hostname_of_a_node_is_no_prefix_of_an_id),
        cmocka_unit_test(test_slots_of_jobs_begin_at_0),
        cmocka_unit_test(test_a_task_shows_its_container_once_it_starts),
        cmocka_unit_test(test_a_placement_comes_back_as_it_was_sent),
        cmocka_unit_test(test_the_platforms_of_the_image_restrict_nodes_through_updates),
        cmocka_unit_test(test_stored_platforms_replace_no_task_and_follow_the_image),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
