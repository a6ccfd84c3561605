/* What `service why` answers, case by case. */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/err.h"
#include "tests/support/oom.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_explain.h"

#define ALL_MEMORY (INT64_C(8) << 30) /* of a node of the world */

static void set_node(struct world *w, size_t i, enum availability availability)
{
    const struct node *n = store_node(w->store, &w->nodes[i]);
    struct node_spec spec = { .availability = availability, .role = n->spec.role };

    assert_int_equal(
        world_apply(w, admit_node_update(world_admit(w), &n->id, n->version.index, &spec)), 0);
    (void)world_settle(w);
}

static void lose_node(struct world *w, size_t i)
{
    control_heard(w->control, &w->nodes[i], CONTROL_UNREACHABLE, w->now);
    (void)world_settle(w);
}

/* --- Placement */

TEST(test_a_service_that_runs)
{
    struct world w;
    struct id web, nobody = { "" };
    struct service_why why;

    world_init(&w, 2);
    web = world_create(&w, "web", 3, (struct task_spec){ 0 }, NULL);
    run_all(&w);
    assert_converged(&w, &web);
    assert_int_equal(explain_service(w.store, w.now.wall, &nobody, &why), ERR_NOT_FOUND);
    world_deinit(&w);
}

TEST(test_each_filter_says_what_it_refuses)
{
    char nowhere[] = "node.labels.zone==nowhere", *constraints[] = { nowhere };
    char arch[] = "pdp11";
    struct platform platform = { .architecture = arch };
    struct resources much = { .memory_bytes = ALL_MEMORY + (INT64_C(1) << 29) };
    struct resources many = { .nano_cpus = 900 * SECOND };
    struct resource_requirements memory = { .reservations = &much },
                                 cpus = { .reservations = &many };
    struct placement constrained = { .constraints = { constraints, 1 } };
    struct placement foreign = { .platforms = { &platform, 1 } };
    const struct {
        struct task_spec task;
        enum why_filter_kind kind;
        const char *sentence;
    } rows[] = {
        { { .resources = &memory }, WHY_FILTER_MEMORY, "memory" },
        { { .resources = &cpus }, WHY_FILTER_CPU, "cpus" },
        { { .placement = &constrained }, WHY_FILTER_CONSTRAINT, "constraint" },
        { { .placement = &foreign }, WHY_FILTER_PLATFORM, "platform" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct world w;
        struct service_why why;
        struct id id;

        world_init(&w, 1);
        id = world_create(&w, "lost", 1, rows[i].task, NULL);
        assert_why(&w, &id, WHY_NO_SUITABLE_NODE, rows[i].sentence);
        why = explain(&w, &id);
        assert_false(why.as_desired);
        assert_sentence("one task", why.message);
        assert_int_equal(why.slots.count, 1);
        assert_int_equal(why.slots.items[0].slot, 1);
        assert_int_equal(why.slots.items[0].filters.count, 1);
        assert_int_equal(why.slots.items[0].filters.items[0].kind, rows[i].kind);
        assert_int_equal(why.slots.items[0].filters.items[0].nodes, 1);
        fields_deinit(&service_why_type, &why);
        world_deinit(&w);
    }
}

TEST(test_nodes_that_take_no_tasks)
{
    struct world w;
    struct service_why why;
    const struct why_filter_list *filters;
    struct id id;

    world_init(&w, 4);
    set_node(&w, 0, AVAILABILITY_DRAIN);
    set_node(&w, 1, AVAILABILITY_DRAIN);
    set_node(&w, 2, AVAILABILITY_PAUSE);
    lose_node(&w, 3);
    id = world_create(&w, "lost", 1, (struct task_spec){ 0 }, NULL);
    why = explain(&w, &id);
    filters = &why.slots.items[0].filters;
    assert_int_equal(filters->count, 3); /* what refuses most comes first */
    assert_int_equal(filters->items[0].kind, WHY_FILTER_DRAINED);
    assert_int_equal(filters->items[0].nodes, 2);
    assert_int_equal(filters->items[1].kind, WHY_FILTER_DOWN);
    assert_string_equal(filters->items[1].node, "h4");
    assert_sentence("down", filters->items[1].message);
    assert_int_equal(filters->items[2].kind, WHY_FILTER_PAUSED);
    assert_string_equal(filters->items[2].node, "h3");
    assert_sentence("paused node", filters->items[2].message);
    fields_deinit(&service_why_type, &why);
    world_deinit(&w);
}

TEST(test_the_node_with_most_memory_is_the_example)
{
    struct resources half = { .memory_bytes = ALL_MEMORY / 2 },
                     all = { .memory_bytes = ALL_MEMORY };
    struct resource_requirements first = { .reservations = &half },
                                 second = { .reservations = &all };
    const struct why_filter *f;
    struct service_why why;
    struct world w;
    struct id id, filler;

    world_init(&w, 2);
    filler = world_create(&w, "filler", 3, (struct task_spec){ .resources = &first }, NULL);
    assert_int_equal(world_count(&w, &filler, TASK_ASSIGNED), 3);
    id = world_create(&w, "large", 1, (struct task_spec){ .resources = &second }, NULL);
    why = explain(&w, &id);
    f = &why.slots.items[0].filters.items[0];
    assert_int_equal(f->wanted, ALL_MEMORY);
    assert_int_equal(f->left, ALL_MEMORY / 2);
    assert_int_equal(f->nodes, 2);
    fields_deinit(&service_why_type, &why);
    world_deinit(&w);
}

TEST(test_ports_and_replicas_per_node)
{
    struct placement one = { .max_replicas = 1 };
    struct port port = { .target_port = 80, .published_port = 8080, .publish_mode = PUBLISH_HOST };
    struct endpoint_spec endpoint = { .ports = { &port, 1 } };
    struct world w;
    struct id spread, late;

    world_init(&w, 1);
    spread = world_create(&w, "spread", 2, (struct task_spec){ .placement = &one }, NULL);
    (void)world_create(&w, "open", 1, (struct task_spec){ 0 }, &endpoint);
    late = world_create(&w, "late", 1, (struct task_spec){ 0 }, &endpoint);
    run_all(&w);
    assert_why(&w, &spread, WHY_NO_SUITABLE_NODE, "maximum per node");
    assert_why(&w, &late, WHY_NO_SUITABLE_NODE, "host port");
    world_deinit(&w);
}

TEST(test_a_global_service_that_no_node_suits)
{
    char nowhere[] = "node.hostname==h9", *constraints[] = { nowhere };
    struct placement constrained = { .constraints = { constraints, 1 } };
    struct world w;
    struct id id;

    world_init(&w, 1);
    id = world_create_global(&w, (struct task_spec){ .placement = &constrained });
    assert_why(&w, &id, WHY_NO_SUITABLE_NODE, "global service without a node");
    world_deinit(&w);
}

TEST(test_many_slots_are_counted)
{
    struct resources much = { .memory_bytes = ALL_MEMORY + 1 };
    struct resource_requirements memory = { .reservations = &much };
    struct world w;
    struct service_why why;
    struct id id;

    world_init(&w, 2);
    id = world_create(&w, "many", WHY_SLOTS_MAX + 7, (struct task_spec){ .resources = &memory },
                      NULL);
    why = explain(&w, &id);
    assert_int_equal(why.slots.count, WHY_SLOTS_MAX);
    assert_int_equal(why.slots_left_out, 7);
    for (size_t i = 1; i < why.slots.count; i++) { /* all say the same */
        assert_int_equal(why.slots.items[i].code, WHY_NO_SUITABLE_NODE);
        assert_int_equal(why.slots.items[i].filters.count, 1);
        assert_string_equal(why.slots.items[i].message, why.slots.items[0].message);
    }
    fields_deinit(&service_why_type, &why);
    world_deinit(&w);
}

/* --- What ended */

TEST(test_a_failed_task_waits)
{
    uint64_t attempts = 5;
    struct restart_policy policy = { .condition = RESTART_ANY, .max_attempts = &attempts };
    struct world w;
    struct service_why why;
    struct id web;

    world_init(&w, 1);
    web = world_create(&w, "web", 1, (struct task_spec){ .restart = &policy }, NULL);
    run_all(&w);
    report(&w, world_task(&w, &web, 1), TASK_FAILED, "non-zero exit (3)");
    run_all(&w); /* its successor is prepared */
    world_advance(&w, 2 * SECOND);
    assert_why(&w, &web, WHY_BACKS_OFF, "limited attempts");
    why = explain(&w, &web);
    assert_int_equal(why.slots.items[0].until, w.now.wall + 3 * SECOND);
    assert_int_equal(*why.slots.items[0].attempts_left, 4);
    fields_deinit(&service_why_type, &why);
    world_advance(&w, 3 * SECOND);
    (void)world_settle(&w);
    run_all(&w);
    assert_converged(&w, &web);
    world_deinit(&w);
}

TEST(test_a_missing_image)
{
    struct world w;
    struct id web;

    world_init(&w, 1);
    web = world_create(&w, "web", 1, (struct task_spec){ 0 }, NULL);
    report_cause(&w, world_task(&w, &web, 1), TASK_REJECTED, "pull web:1: access denied",
                 TASK_CAUSE_IMAGE);
    assert_why(&w, &web, WHY_IMAGE_MISSING, "no image");
    world_advance(&w, 5 * SECOND);
    (void)world_settle(&w);
    report(&w, world_task(&w, &web, 1), TASK_PREPARING, NULL);
    world_advance(&w, 7 * SECOND);
    assert_why(&w, &web, WHY_WAITS_FOR_NODE, "preparing after a failure");
    world_deinit(&w);
}

TEST(test_a_download_says_how_far_it_is)
{
    struct task_status status = { .state = TASK_PREPARING,
                                  .message = (char[]){ "downloading the image: 12.3 of 80.0 MB" } };
    struct reported row = { .status = status };
    struct report r = { .sequence = 1, .tasks = { .items = &row, .count = 1 } };
    struct world w;
    struct id web;

    world_init(&w, 1);
    web = world_create(&w, "web", 1, (struct task_spec){ 0 }, NULL);
    row.task_id = world_task(&w, &web, 1)->id;
    row.status.timestamp = w.now.wall;
    assert_int_equal(control_reported(w.control, &w.nodes[0], &r, w.now), 0);
    (void)world_settle(&w);
    world_advance(&w, 7 * SECOND);
    assert_why(&w, &web, WHY_WAITS_FOR_NODE, "downloading");
    world_deinit(&w);
}

/* A node retries a temporary error before it rejects the task, and reports the error. */
TEST(test_a_node_that_retries_reports_the_error)
{
    struct world w;
    struct id web;

    world_init(&w, 1);
    web = world_create(&w, "web", 1, (struct task_spec){ 0 }, NULL);
    report_cause(&w, world_task(&w, &web, 1), TASK_PREPARING, "registry unreachable",
                 TASK_CAUSE_IMAGE);
    world_advance(&w, 7 * SECOND);
    assert_why(&w, &web, WHY_IMAGE_MISSING, "retrying for the image");
    report(&w, world_task(&w, &web, 1), TASK_PREPARING, "disk full");
    assert_why(&w, &web, WHY_WAITS_FOR_NODE, "retrying");
    world_deinit(&w);
}

TEST(test_what_is_given_up)
{
    uint64_t attempts = 1;
    struct restart_policy none = { .condition = RESTART_NONE };
    struct restart_policy once = { .condition = RESTART_ON_FAILURE, .max_attempts = &attempts };
    struct world w;
    struct id id;

    world_init(&w, 1);
    id = world_create(&w, "none", 1, (struct task_spec){ .restart = &none }, NULL);
    run_all(&w);
    report(&w, world_task(&w, &id, 1), TASK_FAILED, "killed");
    assert_why(&w, &id, WHY_GIVEN_UP, "no restart");
    id = world_create(&w, "once", 1, (struct task_spec){ .restart = &once }, NULL);
    for (int i = 0; i < 2; i++) {
        world_advance(&w, 5 * SECOND);
        (void)world_settle(&w);
        run_all(&w);
        report(&w, world_task(&w, &id, 1), TASK_FAILED, "killed");
    }
    assert_why(&w, &id, WHY_GIVEN_UP, "restart limit");
    world_deinit(&w);
}

TEST(test_a_task_that_is_lost_with_its_node)
{
    struct world w;
    struct service_why why;
    struct id web, all;
    size_t lost;

    world_init(&w, 2);
    web = world_create(&w, "web", 1, (struct task_spec){ 0 }, NULL);
    all = world_create_global(&w, (struct task_spec){ 0 });
    run_all(&w);
    lost = id_equal(&world_task(&w, &web, 1)->node_id, &w.nodes[1]) ? 1 : 0;
    lose_node(&w, lost);
    world_advance(&w, 4 * SECOND);
    why = explain(&w, &web);
    assert_int_equal(why.slots.count, 1);
    assert_int_equal(why.slots.items[0].code, WHY_NODE_LOST);
    assert_sentence(lost == 1 ? "replaced after h2 was lost" : "replaced after h1 was lost",
                    why.slots.items[0].message);
    fields_deinit(&service_why_type, &why);
    assert_why(&w, &all, WHY_NODE_LOST, lost == 1 ? "waits for h2" : "waits for h1");
    world_deinit(&w);
}

/* --- Addresses */

TEST(test_a_network_that_is_full)
{
    char name[] = "small", subnet[] = "10.9.0.0/29";
    struct subnet_config config = { .subnet = subnet };
    struct ipam_options ipam = { .configs = { &config, 1 } };
    struct network_spec spec = { .name = name, .ipam = &ipam };
    struct network_target target = { .target = name };
    struct world w;
    struct service_why why;
    struct id network, id;

    world_init(&w, 1);
    assert_int_equal(world_apply(&w, admit_network_create(world_admit(&w), &spec, &network)), 0);
    (void)world_settle(&w);
    id = world_create(&w, "crowd", 6, (struct task_spec){ .networks = { &target, 1 } }, NULL);
    run_all(&w);
    why = explain(&w, &id);
    assert_true(why.slots.count > 0 && why.slots.count < 6);
    assert_int_equal(why.slots.items[0].code, WHY_NO_FREE_ADDRESS);
    assert_false(str_is_empty(why.slots.items[0].err));
    fields_deinit(&service_why_type, &why);
    world_deinit(&w);
}

TEST(test_no_port_is_left_to_publish)
{
    static struct port ports[SERVICE_PORTS_MAX];
    struct endpoint_spec endpoint = { .ports = { ports, ARRAY_LEN(ports) } };
    size_t services = 2768 / ARRAY_LEN(ports); /* that find enough ports */
    struct world w;
    struct id id;

    for (size_t i = 0; i < ARRAY_LEN(ports); i++)
        ports[i] = (struct port){ .target_port = (uint32_t)i + 1 };
    world_init(&w, 1);
    for (size_t i = 0; i < services; i++) {
        char name[] = "a";

        name[0] = (char)('a' + i);
        (void)world_create(&w, name, 1, (struct task_spec){ 0 }, &endpoint);
    }
    id = world_create(&w, "late", 1, (struct task_spec){ 0 }, &endpoint);
    assert_why(&w, &id, WHY_NO_FREE_PORT, "no free port");
    world_deinit(&w);
}

/* --- The rest */

TEST(test_memory_that_runs_out_is_an_error)
{
    char nowhere[] = "node.labels.zone==nowhere", *constraints[] = { nowhere };
    struct placement constrained = { .constraints = { constraints, 1 } };
    struct service_why why;
    struct world w;
    struct id id;
    unsigned n = 0;
    bool failed;

    world_init(&w, 2);
    id = world_create(&w, "lost", 2, (struct task_spec){ .placement = &constrained }, NULL);
    do {
        int rc;

        oom_fail_at(++n);
        rc = explain_service(w.store, w.now.wall, &id, &why);
        failed = oom_has_failed();
        assert_int_equal(rc, failed ? -ENOMEM : 0);
    } while (failed);
    fields_deinit(&service_why_type, &why);
    assert_true(n > 10);
    world_deinit(&w);
}

/* A node's own words are cut between characters: the answer is JSON. */
TEST(test_long_errors_stay_text)
{
    char err[2 * 1024];
    struct world w;
    struct service_why why;
    json_t *json;
    struct id web;

    world_init(&w, 1);
    web = world_create(&w, "web", 1, (struct task_spec){ 0 }, NULL);
    for (size_t offset = 0; offset < 3; offset++) {
        memset(err, 'x', sizeof(err));
        for (size_t i = offset; i + 3 < sizeof(err); i += 3)
            memcpy(err + i, "\xe2\x82\xac", 3);
        err[offset + 3 * 600] = '\0';
        report(&w, world_task(&w, &web, 1), TASK_REJECTED, err);
        why = explain(&w, &web);
        assert_int_equal(fields_to_json(&service_why_type, &why, FIELDS_JSON_PLAIN, &json), 0);
        json_decref(json);
        fields_deinit(&service_why_type, &why);
        world_advance(&w, 400 * SECOND);
        (void)world_settle(&w);
    }
    world_deinit(&w);
}

TEST(test_a_task_that_has_run_once_with_success_has_converged)
{
    struct restart_policy none = { .condition = RESTART_NONE };
    struct service_why why;
    struct world w;
    struct id id;

    world_init(&w, 1);
    id = world_create(&w, "migrate", 1, (struct task_spec){ .restart = &none }, NULL);
    run_all(&w);
    world_report(&w, world_task(&w, &id, 1), TASK_COMPLETE, 0);
    (void)world_settle(&w);
    assert_int_equal(explain_service(w.store, w.now.wall, &id, &why), 0);
    assert_true(why.as_desired);
    assert_int_equal(why.reasons.count, 1);
    assert_string_equal(why.reasons.items[0].message,
                        "1 task ended with exit status 0; the restart condition is none");
    fields_deinit(&service_why_type, &why);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_service_that_runs),
        cmocka_unit_test(test_each_filter_says_what_it_refuses),
        cmocka_unit_test(test_nodes_that_take_no_tasks),
        cmocka_unit_test(test_the_node_with_most_memory_is_the_example),
        cmocka_unit_test(test_ports_and_replicas_per_node),
        cmocka_unit_test(test_a_global_service_that_no_node_suits),
        cmocka_unit_test(test_many_slots_are_counted),
        cmocka_unit_test(test_a_failed_task_waits),
        cmocka_unit_test(test_a_missing_image),
        cmocka_unit_test(test_a_download_says_how_far_it_is),
        cmocka_unit_test(test_a_node_that_retries_reports_the_error),
        cmocka_unit_test(test_what_is_given_up),
        cmocka_unit_test(test_a_task_that_has_run_once_with_success_has_converged),
        cmocka_unit_test(test_a_task_that_is_lost_with_its_node),
        cmocka_unit_test(test_a_network_that_is_full),
        cmocka_unit_test(test_no_port_is_left_to_publish),
        cmocka_unit_test(test_memory_that_runs_out_is_an_error),
        cmocka_unit_test(test_long_errors_stay_text),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
