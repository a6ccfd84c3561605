/* GET /tasks as the docker client reads it while it waits for a service. */
#include <jansson.h>
#include <stdio.h>

#include "tests/unit/node_api/support_api.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_task_is_up_to_date_until_a_change_concerns_it),
        cmocka_unit_test(test_slots_of_jobs_begin_at_0),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
