/* Where tasks go, and what is said of one that fits nowhere: Docker's words. */
#include <stdlib.h>

#include "base/err.h"
#include "node/manager/scheduler/schedule.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"
#include "tests/unit/node/manager/support_explain.h"

static int64_t all_memory(void)
{
    return INT64_C(8) << 30;
}

static void set_node(struct world *w, size_t i, enum availability availability, const char *zone)
{
    const struct node *n = store_node(w->store, &w->nodes[i]);
    struct node_spec spec = { .availability = availability, .role = n->spec.role };

    if (zone != NULL)
        assert_int_equal(str_map_set(&spec.labels, "zone", zone), 0);
    assert_int_equal(
        world_apply(w, admit_node_update(world_admit(w), &n->id, n->version.index, &spec)), 0);
    str_map_clear(&spec.labels);
    (void)world_settle(w);
}

/* Of the one task that is pending. */
static const char *reason(struct world *w, const struct id *service)
{
    const char *text = NULL;
    struct store_iter it;

    assert_int_equal(world_count(w, service, TASK_PENDING), 1);
    STORE_EACH_OF_SERVICE (&it, w->store, service, t)
        if (t->status.state == TASK_PENDING) {
            assert_string_equal(t->status.message, "pending task scheduling");
            text = t->status.err;
        }
    return text;
}

TEST(test_each_refusal_has_its_words)
{
    char nowhere[] = "node.labels.zone==nowhere", *constraints[] = { nowhere };
    char arch[] = "pdp11";
    struct platform platform = { .architecture = arch };
    struct resources much = { .memory_bytes = all_memory() + 1 };
    struct resource_requirements resources = { .reservations = &much };
    struct placement constrained = { .constraints = { constraints, 1 } };
    struct placement foreign = { .platforms = { &platform, 1 } };
    const struct {
        struct task_spec task;
        const char *reason;
    } rows[] = {
        { { .resources = &resources }, "no suitable node (insufficient resources on 2 nodes)" },
        { { .placement = &constrained },
          "no suitable node (scheduling constraints not satisfied on 2 nodes)" },
        { { .placement = &foreign }, "no suitable node (unsupported platform on 2 nodes)" },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct world w;
        struct id id;

        world_init(&w, 2);
        id = world_create(&w, "lost", 1, rows[i].task, NULL);
        assert_string_equal(reason(&w, &id), rows[i].reason);
        world_deinit(&w);
    }
}

TEST(test_32_bit_images_run_on_64_bit_nodes)
{
    char i386[] = "386", arm[] = "arm", x86_64[] = "x86_64", aarch64[] = "aarch64";
    struct platform platform = { .architecture = i386 };
    const struct placement placement = { .platforms = { &platform, 1 } };
    struct node n = { .description = { .platform = { .architecture = x86_64 } } };

    assert_true(node_has_platform(&n, &placement));
    platform.architecture = arm;
    assert_false(node_has_platform(&n, &placement));
    n.description.platform.architecture = aarch64;
    assert_true(node_has_platform(&n, &placement));
}

TEST(test_what_refuses_most_nodes_is_said_first)
{
    char there[] = "node.labels.zone==there", *constraints[] = { there };
    struct resources much = { .memory_bytes = all_memory() + 1 };
    struct resource_requirements resources = { .reservations = &much };
    struct placement constrained = { .constraints = { constraints, 1 } };
    struct world w;
    struct id id;

    world_init(&w, 4);
    set_node(&w, 1, AVAILABILITY_PAUSE, NULL);
    id = world_create(&w, "lost", 1, (struct task_spec){ .placement = &constrained }, NULL);
    assert_string_equal(reason(&w, &id),
                        "no suitable node (scheduling constraints not satisfied on 3 nodes; "
                        "1 node not available for new tasks)");
    set_node(&w, 2, AVAILABILITY_DRAIN, NULL); /* the reason follows what changes */
    set_node(&w, 3, AVAILABILITY_PAUSE, NULL);
    assert_string_equal(reason(&w, &id), "no suitable node (3 nodes not available for new tasks; "
                                         "scheduling constraints not satisfied on 1 node)");
    set_node(&w, 0, AVAILABILITY_ACTIVE, "there");
    assert_int_equal(world_count(&w, &id, TASK_ASSIGNED), 1);
    assert_true(
        str_is_empty(world_task(&w, &id, 1)->status.err)); /* and goes when it no longer holds */

    id = world_create(&w, "large", 1,
                      (struct task_spec){ .placement = &constrained, .resources = &resources },
                      NULL);
    assert_string_equal(reason(&w, &id), "no suitable node (3 nodes not available for new tasks; "
                                         "insufficient resources on 1 node)");
    world_deinit(&w);
}

TEST(test_too_many_for_a_node)
{
    struct placement one = { .max_replicas = 1 };
    struct port port = { .target_port = 80, .published_port = 8080, .publish_mode = PUBLISH_HOST };
    struct endpoint_spec endpoint = { .ports = { &port, 1 } };
    struct world w;
    struct id id;

    world_init(&w, 2);
    id = world_create(&w, "spread", 3, (struct task_spec){ .placement = &one }, NULL);
    assert_int_equal(world_count(&w, &id, TASK_ASSIGNED), 2);
    assert_string_equal(reason(&w, &id), "no suitable node (max replicas per node limit exceed)");
    id = world_create(&w, "open", 3, (struct task_spec){ 0 }, &endpoint);
    assert_int_equal(world_count(&w, &id, TASK_ASSIGNED), 2);
    assert_string_equal(reason(&w, &id),
                        "no suitable node (host-mode port already in use on 2 nodes)");
    world_deinit(&w);
}

/* What is reserved is counted, and free again once its task has ended. */
TEST(test_reservations_are_held_while_a_task_runs)
{
    struct resources half = { .memory_bytes = all_memory() / 2 };
    struct resource_requirements resources = { .reservations = &half };
    struct world w;
    struct id first, second;

    world_init(&w, 1);
    first = world_create(&w, "first", 2, (struct task_spec){ .resources = &resources }, NULL);
    second = world_create(&w, "second", 1, (struct task_spec){ .resources = &resources }, NULL);
    assert_string_equal(reason(&w, &second), "no suitable node (insufficient resources on 1 node)");
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &first)), 0);
    (void)world_settle(&w);
    world_agents(&w);
    assert_int_equal(
        world_count(&w, &second, TASK_RUNNING) + world_count(&w, &second, TASK_ASSIGNED), 1);
    world_deinit(&w);
}

static size_t running_on(struct world *w, const struct id *service, const struct id *node)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_SERVICE (&it, w->store, service, t)
        count += t->desired_state == TASK_RUNNING && id_equal(&t->node_id, node);
    return count;
}

/* With start-first the old task runs until the new one does; it must not push the new one aside,
 * to a node that has less to do otherwise. */
TEST(test_an_update_keeps_the_spread)
{
    char west[] = "node.labels.zone==west", *constraints[] = { west };
    struct placement in_west = { .constraints = { constraints, 1 } };
    struct update_config start_first = { .parallelism = 1, .order = ORDER_START_FIRST };
    char descriptor[] = "node.labels.zone";
    struct spread zone = { .descriptor = descriptor };
    struct placement_preference preference = { .spread = &zone };
    struct placement placement = { .preferences = { &preference, 1 } };

    for (size_t i = 0; i < 2; i++) { /* by a preference, and without */
        struct task_spec task = { .placement = i == 0 ? &placement : NULL };
        struct world w;
        struct id id;

        world_init(&w, 2);
        set_node(&w, 0, AVAILABILITY_ACTIVE, "east");
        set_node(&w, 1, AVAILABILITY_ACTIVE, "west");
        (void)world_create(&w, "busy", 3, (struct task_spec){ .placement = &in_west }, NULL);
        id = world_create(&w, "web", 2, task, NULL);
        world_agents(&w);
        for (char image[] = "web:2"; image[4] < '5'; image[4]++) {
            world_change(&w, &id, 2, image, &start_first);
            for (int turn = 0; turn < 20; turn++) {
                world_agents(&w);
                world_advance(&w, SECOND);
            }
            assert_int_equal(world_live(&w, &id), 2);
            assert_int_equal(running_on(&w, &id, &w.nodes[0]), 1);
            assert_int_equal(running_on(&w, &id, &w.nodes[1]), 1);
        }
        world_deinit(&w);
    }
}

/* A full disk, say: it is not the node with the least to do that matters then. */
static void assert_runs_elsewhere_after(enum task_state state, const char *error,
                                        enum task_cause cause)
{
    char west[] = "node.labels.zone==west", *constraints[] = { west };
    struct placement in_west = { .constraints = { constraints, 1 } };
    struct world w;
    struct id id;

    world_init(&w, 2);
    set_node(&w, 0, AVAILABILITY_ACTIVE, "east");
    set_node(&w, 1, AVAILABILITY_ACTIVE, "west");
    (void)world_create(&w, "busy", 3, (struct task_spec){ .placement = &in_west }, NULL);
    id = world_create(&w, "web", 1, (struct task_spec){ 0 }, NULL);
    assert_true(id_equal(&world_task(&w, &id, 1)->node_id, &w.nodes[0]));
    report_cause(&w, world_task(&w, &id, 1), state, error, cause);
    world_advance(&w, 10 * SECOND); /* longer than the pause before the next attempt */
    world_agents(&w);
    assert_int_equal(running_on(&w, &id, &w.nodes[0]), 0);
    assert_int_equal(running_on(&w, &id, &w.nodes[1]), 1);
    world_deinit(&w);
}

TEST(test_a_task_that_its_node_rejects_runs_elsewhere)
{
    assert_runs_elsewhere_after(TASK_REJECTED, NULL, TASK_CAUSE_UNKNOWN);
    assert_runs_elsewhere_after(TASK_FAILED, "words", TASK_CAUSE_BIND_SOURCE);
    assert_runs_elsewhere_after(TASK_FAILED, "bind source path does not exist: /srv",
                                TASK_CAUSE_UNKNOWN);
}

/* Also of one service, and none that the service asks for by number. */
TEST(test_host_ports_without_a_number_get_different_ones)
{
    struct port ports[] = {
        { .target_port = 80, .publish_mode = PUBLISH_HOST },
        { .target_port = 81, .published_port = 8081, .publish_mode = PUBLISH_HOST },
    };
    struct world w;
    struct id id;

    world_init(&w, 1);
    (void)world_create(&w, "one", 1, (struct task_spec){ 0 },
                       &(struct endpoint_spec){ .ports = { ports, 1 } });
    id = world_create(&w, "two", 1, (struct task_spec){ 0 },
                      &(struct endpoint_spec){ .ports = { ports, 2 } });
    assert_int_equal(world_count(&w, &id, TASK_ASSIGNED), 1);
    assert_int_equal(world_task(&w, &id, 1)->ports.items[0].published_port, 30001);
    world_deinit(&w);
}

TEST(test_open_ports_are_all_different)
{
    struct port ports[] = { { .target_port = 80 },
                            { .target_port = 81 },
                            { .target_port = 82, .published_port = 30001 } };
    struct endpoint_spec endpoint = { .ports = { ports, ARRAY_LEN(ports) } };
    struct world w;
    struct id id;

    world_init(&w, 1);
    for (uint32_t first = 30000; first < 30004; first += 3) {
        const struct port_list *given;

        ports[2].published_port = first + 1;
        id =
            world_create(&w, first == 30000 ? "one" : "two", 1, (struct task_spec){ 0 }, &endpoint);
        given = &store_service(w.store, &id)->endpoint.ports;
        assert_int_equal(given->items[0].published_port, first);
        assert_int_equal(given->items[1].published_port, first + 2);
        assert_int_equal(given->items[2].published_port, first + 1);
    }
    world_deinit(&w);
}

/* A port that comes first in the list is not given one that the service has for another. */
TEST(test_a_port_that_is_added_leaves_the_others_theirs)
{
    struct port port = { .target_port = 80 };
    struct endpoint_spec endpoint = { .ports = { &port, 1 } };
    struct service_spec spec;
    const struct service *s;
    struct port *added;
    struct world w;
    struct id id;

    world_init(&w, 1);
    id = world_create(&w, "one", 1, (struct task_spec){ 0 }, &endpoint);
    s = store_service(w.store, &id);
    assert_int_equal(fields_copy(&service_spec_type, &s->spec, &spec), 0);
    added = LIST_ADD(&spec.endpoint->ports);
    assert_non_null(added);
    *added = spec.endpoint->ports.items[0];
    spec.endpoint->ports.items[0].target_port = 79;
    assert_int_equal(
        world_apply(&w, admit_service_update(world_admit(&w), &id, s->version.index, &spec)), 0);
    fields_deinit(&service_spec_type, &spec);
    (void)world_settle(&w);
    s = store_service(w.store, &id);
    assert_int_equal(s->endpoint.ports.items[0].published_port, 30001);
    assert_int_equal(s->endpoint.ports.items[1].published_port, 30000);
    world_deinit(&w);
}

/* Zone a has one node; zone b has rack 1 with one node and rack 2 with three. */
TEST(test_preferences_spread_level_by_level)
{
    static const struct {
        const char *zone, *rack;
        size_t tasks;
    } nodes[] = {
        { "a", "1", 12 }, { "b", "1", 6 }, { "b", "2", 2 }, { "b", "2", 2 }, { "b", "2", 2 }
    };
    char zone[] = "node.labels.zone", rack[] = "node.labels.rack";
    struct placement_preference preferences[] = {
        { .spread = &(struct spread){ .descriptor = zone } },
        { .spread = &(struct spread){ .descriptor = rack } }
    };
    struct placement placement = { .preferences = { .items = preferences, .count = 2 } };
    struct world w;

    world_init(&w, ARRAY_LEN(nodes));
    for (size_t i = 0; i < ARRAY_LEN(nodes); i++) {
        const struct node *n = store_node(w.store, &w.nodes[i]);
        struct node_spec spec = { .role = n->spec.role };

        assert_int_equal(str_map_set(&spec.labels, "zone", nodes[i].zone), 0);
        assert_int_equal(str_map_set(&spec.labels, "rack", nodes[i].rack), 0);
        assert_int_equal(
            world_apply(&w, admit_node_update(world_admit(&w), &n->id, n->version.index, &spec)),
            0);
        fields_deinit(&node_spec_type, &spec);
    }
    (void)world_create(&w, "web", 24, (struct task_spec){ .placement = &placement }, NULL);
    for (size_t i = 0; i < ARRAY_LEN(nodes); i++) {
        struct store_iter it;
        size_t count = 0;

        STORE_EACH_OF_NODE (&it, w.store, &w.nodes[i], t)
            count++;
        assert_int_equal(count, nodes[i].tasks);
    }
    world_deinit(&w);
}

TEST(test_an_empty_preference_is_ignored)
{
    struct placement_preference preference = { .spread = &(struct spread){ 0 } };
    struct placement placement = { .preferences = { &preference, 1 } };
    struct world w;
    struct id id;

    world_init(&w, 2);
    id = world_create(&w, "web", 2, (struct task_spec){ .placement = &placement }, NULL);
    assert_int_equal(world_count(&w, &id, TASK_ASSIGNED), 2);
    world_deinit(&w);
}

/* The first node is in one zone, the other two are in another. */
static struct id create_in_zones(struct world *w, uint64_t replicas)
{
    char zone[] = "node.labels.zone";
    struct spread spread = { .descriptor = zone };
    struct placement_preference preference = { .spread = &spread };
    struct placement placement = { .preferences = { &preference, 1 } };

    world_init(w, 3);
    for (size_t i = 0; i < 3; i++)
        set_node(w, i, AVAILABILITY_ACTIVE, i == 0 ? "west" : "east");
    return world_create(w, "web", replicas, (struct task_spec){ .placement = &placement }, NULL);
}

static size_t live_on(struct world *w, size_t node)
{
    struct store_iter it;
    size_t count = 0;

    STORE_EACH_OF_NODE (&it, w->store, &w->nodes[node], t)
        count += task_is_live(t);
    return count;
}

TEST(test_failures_rank_before_zones_in_placing_and_scaling_down)
{
    struct store_iter it;
    struct world w;
    struct id web = create_in_zones(&w, 4);

    world_report(&w, store_first_of_node(w.store, &w.nodes[0], &it), TASK_REJECTED, 0);
    for (int i = 0; i < 5; i++) {
        world_advance(&w, 5 * SECOND);
        world_agents(&w);
    }
    assert_int_equal(world_count(&w, &web, TASK_RUNNING), 4);
    assert_int_equal(live_on(&w, 0), 1);
    world_change(&w, &web, 3, "web:1", NULL);
    assert_int_equal(live_on(&w, 0), 0);
    world_deinit(&w);
}

TEST(test_scaling_down_keeps_zones_and_their_nodes_even)
{
    struct world w;
    struct id web = create_in_zones(&w, 12);

    for (uint64_t replicas = 8; replicas > 0; replicas -= 4) {
        world_agents(&w);
        world_change(&w, &web, replicas, "web:1", NULL);
        assert_int_equal(live_on(&w, 0), replicas / 2);
        assert_int_equal(live_on(&w, 1), replicas / 4);
    }
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_each_refusal_has_its_words),
        cmocka_unit_test(test_32_bit_images_run_on_64_bit_nodes),
        cmocka_unit_test(test_what_refuses_most_nodes_is_said_first),
        cmocka_unit_test(test_too_many_for_a_node),
        cmocka_unit_test(test_reservations_are_held_while_a_task_runs),
        cmocka_unit_test(test_an_update_keeps_the_spread),
        cmocka_unit_test(test_preferences_spread_level_by_level),
        cmocka_unit_test(test_an_empty_preference_is_ignored),
        cmocka_unit_test(test_a_task_that_its_node_rejects_runs_elsewhere),
        cmocka_unit_test(test_host_ports_without_a_number_get_different_ones),
        cmocka_unit_test(test_open_ports_are_all_different),
        cmocka_unit_test(test_a_port_that_is_added_leaves_the_others_theirs),
        cmocka_unit_test(test_failures_rank_before_zones_in_placing_and_scaling_down),
        cmocka_unit_test(test_scaling_down_keeps_zones_and_their_nodes_even),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
