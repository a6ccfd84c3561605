/* What each node is told, and when it is told less than everything. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/shared/https/proxy.h"
#include "tests/support/oom.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"
#include "tests/unit/node/manager/support_dispatch.h"

/* Two nodes, with one task each of a service that publishes a port. */
struct bench {
    struct world w;
    struct dispatcher *dispatcher;
    struct dispatcher_output out; /* of the last pass */
    struct assign told[5];        /* its frames */
    struct id service, ingress;
};

static void forget_pass(struct bench *b)
{
    for (size_t i = 0; i < ARRAY_LEN(b->told); i++)
        fields_deinit(&assign_type, &b->told[i]);
    dispatcher_output_deinit(&b->out);
}

static void decode_pass(struct bench *b)
{
    assert_true(b->out.count <= ARRAY_LEN(b->told));
    for (size_t i = 0; i < b->out.count; i++)
        b->told[i] = decoded(&b->out.items[i]);
}

static void turn(struct bench *b)
{
    forget_pass(b);
    dispatcher_reset(b->dispatcher);
    assert_int_equal(dispatcher_pass(b->dispatcher, b->w.store, &b->out), 0);
    decode_pass(b);
}

static void hello(struct bench *b, size_t node)
{
    assert_int_equal(dispatcher_hello(b->dispatcher, &b->w.nodes[node], &(struct hello){ 0 }), 0);
}

static void open_bench(struct bench *b)
{
    struct port port = { .target_port = 80, .published_port = 8080 };
    struct endpoint_spec endpoint = { .ports = { .items = &port, .count = 1 } };

    *b = (struct bench){ .dispatcher = NULL };
    world_init(&b->w, 2);
    b->service = world_create(&b->w, "web", 2, (struct task_spec){ 0 }, &endpoint);
    world_agents(&b->w);
    b->ingress = world_task(&b->w, &b->service, 1)->attachments.items[0].network_id;
    assert_int_equal(dispatcher_new(&b->dispatcher), 0);
}

static void open_told(struct bench *b)
{
    open_bench(b);
    hello(b, 0);
    hello(b, 1);
    turn(b);
}

static void close_bench(struct bench *b)
{
    forget_pass(b);
    dispatcher_free(b->dispatcher);
    world_deinit(&b->w);
}

static const struct task *task_on(const struct bench *b, size_t node)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, b->w.store, &b->w.nodes[node], t)
        return t;
    fail_msg("node %zu has no task", node);
    return NULL;
}

static const struct assign *told(const struct bench *b, size_t node)
{
    for (size_t i = 0; i < b->out.count; i++)
        if (id_equal(&b->out.items[i].node, &b->w.nodes[node]))
            return &b->told[i];
    return NULL;
}

/* The row that the last pass had for a node. NULL: none. */
static const struct assigned *row_of(const struct bench *b, size_t node, const char *kind,
                                     const struct id *id, const struct id *network)
{
    const struct assign *a = told(b, node);
    char key[64];

    (void)snprintf(key, sizeof(key), "%s/%s%s%s", kind, id->text, network == NULL ? "" : "/",
                   network == NULL ? "" : network->text);
    for (size_t i = 0; a != NULL && i < a->rows.count; i++)
        if (strcmp(a->rows.items[i].key, key) == 0)
            return &a->rows.items[i];
    return NULL;
}

static const struct endpoint *endpoint_of(const struct bench *b, size_t node, const struct task *t)
{
    const struct assigned *row = row_of(b, node, "port", &t->id, &b->ingress);

    return row == NULL ? NULL : row->endpoint;
}

TEST(test_a_node_is_told_of_its_tasks_and_of_all_on_their_networks)
{
    struct bench b;

    open_told(&b);
    for (size_t i = 0; i < 2; i++) {
        assert_non_null(told(&b, i));
        assert_int_equal(told(&b, i)->base, 0);
        assert_non_null(row_of(&b, i, "task", &task_on(&b, i)->id, NULL));
        assert_null(row_of(&b, i, "task", &task_on(&b, 1 - i)->id, NULL));
        assert_non_null(row_of(&b, i, "service", &b.service, &b.ingress));
        assert_non_null(row_of(&b, i, "peer", &b.w.nodes[1 - i], NULL));
        assert_null(row_of(&b, i, "peer", &b.w.nodes[i], NULL));
        for (size_t k = 0; k < 2; k++) {
            assert_true(endpoint_of(&b, i, task_on(&b, k))->ready);
            assert_true(row_of(&b, i, "port", &b.w.nodes[k], &b.ingress)->endpoint->gateway);
        }
    }
    turn(&b);
    assert_int_equal(b.out.count, 0); /* nothing is new */
    close_bench(&b);
}

TEST(test_what_differs_is_told_alone)
{
    struct bench b;
    uint64_t version;

    open_told(&b);
    version = told(&b, 1)->version;
    assert_int_equal(world_apply(&b.w, admit_service_remove(world_admit(&b.w), &b.service)), 0);
    turn(&b);
    assert_true(told(&b, 1)->base == version);
    assert_true(row_of(&b, 1, "service", &b.service, &b.ingress)->gone);
    assert_null(row_of(&b, 1, "peer", &b.w.nodes[0], NULL));
    close_bench(&b);
}

/* Gossip is quick to doubt and may be wrong. Others avoid the node meanwhile; that it has heard
 * this shows that it is there, and what runs on it is the nearest for its own clients. */
TEST(test_a_node_in_doubt_goes_on_serving_its_own_clients)
{
    struct bench b;
    const struct task *t;

    open_told(&b);
    t = task_on(&b, 1);
    dispatcher_reachable(b.dispatcher, &b.w.nodes[1], CONTROL_UNREACHABLE);
    turn(&b);
    assert_false(endpoint_of(&b, 0, t)->ready);
    assert_false(row_of(&b, 0, "peer", &b.w.nodes[1], NULL)->peer->reachable);
    assert_null(told(&b, 1)); /* no news */
    dispatcher_reachable(b.dispatcher, &b.w.nodes[1], CONTROL_ALIVE);
    turn(&b);
    assert_true(endpoint_of(&b, 0, t)->ready);
    close_bench(&b);
}

TEST(test_an_older_node_takes_a_replica_for_a_starting_task)
{
    const struct endpoint *e;
    struct bench b;

    open_bench(&b);
    assert_int_equal(
        str_map_set(&task_on(&b, 1)->spec.container->labels, "shoal.primary.cmd", "true"), 0);
    hello(&b, 0);
    turn(&b);
    e = endpoint_of(&b, 0, task_on(&b, 1));
    assert_true(e->replica && e->replica_ready);
    assert_true(e->starting && !e->ready);
    close_bench(&b);
}

TEST(test_the_address_of_a_replaced_task_on_a_lost_node_is_withdrawn)
{
    struct bench b;
    struct id task;

    open_told(&b);
    task = task_on(&b, 1)->id;
    control_heard(b.w.control, &b.w.nodes[1], CONTROL_LEFT, b.w.now);
    world_accept_successors(&b.w);
    assert_non_null(store_task(b.w.store, &task));
    turn(&b);
    assert_true(row_of(&b, 0, "port", &task, &b.ingress)->gone);
    close_bench(&b);
}

/* Its containers still answer: see docs/decisions/draining.md. */
TEST(test_others_send_requests_to_a_node_whose_daemon_is_stopped)
{
    struct node_description stopped = { .stopped = true };
    struct report report = { .sequence = 1, .description = &stopped };
    struct bench b;
    const struct task *t;

    open_told(&b);
    t = task_on(&b, 1);
    assert_int_equal(control_reported(b.w.control, &b.w.nodes[1], &report, b.w.now), 0);
    (void)world_settle(&b.w);
    dispatcher_reset(b.dispatcher);
    dispatcher_reachable(b.dispatcher, &b.w.nodes[1], CONTROL_UNREACHABLE);
    turn(&b);
    assert_null(endpoint_of(&b, 0, t)); /* as it was: ready */
    assert_true(row_of(&b, 0, "peer", &b.w.nodes[1], NULL)->peer->stopped);
    close_bench(&b);
}

/* One task with a secret, on the node that is returned. */
static size_t create_with_secret(struct bench *b, struct id *secret)
{
    char name[] = "key", service[] = "vault", image[] = "vault:1";
    uint64_t replicas = 1;
    struct replicated replicated = { .replicas = &replicas };
    struct secret_spec data = { .name = name };
    struct secret_ref ref = { .secret_name = name };
    struct task_container container = { .image = image, .secrets = { .items = &ref, .count = 1 } };
    struct service_spec spec = { .name = service,
                                 .task = { .container = &container },
                                 .mode.replicated = &replicated };

    assert_int_equal(bytes_set(&data.data, slice_of_str("s3")), 0);
    assert_int_equal(
        world_apply(&b->w, admit_data_create(world_admit(&b->w), OBJECT_SECRET, &data, secret)), 0);
    bytes_clear(&data.data);
    ref.secret_id = secret->text;
    assert_int_equal(
        world_apply(&b->w, admit_service_create(world_admit(&b->w), &spec, &b->service)), 0);
    (void)world_settle(&b->w);
    return id_equal(&world_task(&b->w, &b->service, 1)->node_id, &b->w.nodes[1]);
}

/* As a secret of the service, to the nodes that run its tasks. */
TEST(test_credentials_for_a_registry_go_where_the_tasks_are)
{
    char name[] = "private", image[] = "registry.lan/web:1";
    uint64_t replicas = 1;
    struct replicated replicated = { .replicas = &replicas };
    struct task_container container = { .image = image };
    struct service_spec spec = { .name = name,
                                 .task = { .container = &container },
                                 .mode.replicated = &replicated };
    const struct assigned *row;
    struct bench b;
    struct id task;
    size_t node;

    open_told(&b);
    assert_int_equal(bytes_set(&spec.image_login, slice_of_str("login")), 0);
    assert_int_equal(world_apply(&b.w, admit_service_create(world_admit(&b.w), &spec, &b.service)),
                     0);
    bytes_clear(&spec.image_login);
    (void)world_settle(&b.w);
    task = world_task(&b.w, &b.service, 1)->id;
    node = id_equal(&world_task(&b.w, &b.service, 1)->node_id, &b.w.nodes[1]);
    turn(&b);
    row = row_of(&b, node, "secret", &b.service, NULL);
    assert_true(slice_equal(bytes_slice(&row->secret->spec.data), slice_of_str("login")));
    assert_true(row_of(&b, node, "task", &task, NULL)->has_image_login);
    assert_null(row_of(&b, 1 - node, "secret", &b.service, NULL));
    close_bench(&b);
}

TEST(test_a_secret_is_withdrawn_with_its_last_task)
{
    struct bench b;
    struct id secret, task;
    size_t node;

    open_told(&b);
    node = create_with_secret(&b, &secret);
    task = world_task(&b.w, &b.service, 1)->id;
    turn(&b);
    assert_non_null(row_of(&b, node, "secret", &secret, NULL)->secret);
    assert_null(row_of(&b, 1 - node, "secret", &secret, NULL));
    world_agents(&b.w);
    turn(&b);
    assert_null(row_of(&b, node, "secret", &secret, NULL)); /* as it was */
    assert_int_equal(world_apply(&b.w, admit_service_remove(world_admit(&b.w), &b.service)), 0);
    (void)world_settle(&b.w);
    turn(&b);
    assert_non_null(row_of(&b, node, "task", &task, NULL)->task); /* it is stopping */
    assert_true(row_of(&b, node, "secret", &secret, NULL)->gone);
    close_bench(&b);
}

TEST(test_after_memory_ran_out_everything_is_told_again)
{
    bool failed = true;

    for (unsigned n = 1; failed; n++) {
        struct bench b;
        int rc;

        open_bench(&b);
        hello(&b, 0);
        oom_fail_at(n);
        rc = dispatcher_pass(b.dispatcher, b.w.store, &b.out);
        failed = oom_has_failed();
        assert_int_equal(rc, failed ? -ENOMEM : 0);
        decode_pass(&b);
        if (failed) {
            assert_int_equal(b.out.count, 0);
            turn(&b);
        }
        assert_int_equal(told(&b, 0)->base, 0);
        assert_non_null(row_of(&b, 0, "task", &task_on(&b, 0)->id, NULL));
        close_bench(&b);
    }
}

/* --- Which nodes route by the latest endpoints */

/* Takes the frames of one pass; true: one asks node `i` to confirm `*version`. */
static bool is_asked(struct world *w, struct dispatcher *d, size_t i, uint64_t *version)
{
    struct dispatcher_output out;
    bool asked = false;

    assert_int_equal(dispatcher_pass(d, w->store, &out), 0);
    for (size_t j = 0; j < out.count; j++)
        if (id_equal(&out.items[j].node, &w->nodes[i]) && out.items[j].confirm) {
            *version = out.items[j].version;
            asked = true;
        }
    dispatcher_output_deinit(&out);
    return asked;
}

TEST(test_the_slowest_node_says_how_far_routing_is)
{
    struct hello hello = { 0 };
    struct dispatcher *d;
    struct world w;
    uint64_t first, second;

    world_init(&w, 2);
    assert_int_equal(dispatcher_new(&d), 0);
    assert_int_equal(dispatcher_routed(d, w.store), 0); /* nobody is connected */
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(dispatcher_hello(d, &w.nodes[i], &hello), 0);
    assert_true(is_asked(&w, d, 0, &first)); /* both have addresses on the ingress network */
    assert_int_equal(dispatcher_routed(d, w.store), 0);
    dispatcher_confirmed(d, &w.nodes[0], first);
    assert_int_equal(dispatcher_routed(d, w.store), 0);
    dispatcher_confirmed(d, &w.nodes[1], first);
    assert_int_equal(dispatcher_routed(d, w.store), first);

    (void)world_create(
        &w, "web", 2, (struct task_spec){ 0 },
        &(struct endpoint_spec){ .ports = { &(struct port){ .target_port = 80 }, 1 } });
    dispatcher_reset(d);
    assert_true(is_asked(&w, d, 0, &second));
    assert_true(second > first);
    dispatcher_confirmed(d, &w.nodes[1], second);
    assert_int_equal(dispatcher_routed(d, w.store), first);
    dispatcher_gone(d, &w.nodes[0]);
    assert_int_equal(dispatcher_routed(d, w.store), 0); /* it may still send requests */
    control_heard(w.control, &w.nodes[0], CONTROL_LEFT, w.now);
    (void)world_settle(&w);
    dispatcher_reset(d);
    assert_int_equal(dispatcher_routed(d, w.store), second);
    dispatcher_free(d);
    world_deinit(&w);
}

TEST(test_an_entry_that_changes_nothing_leaves_no_work)
{
    struct hello hello = { 0 };
    struct dispatcher *d;
    struct world w;
    uint64_t version;

    world_init(&w, 1);
    assert_int_equal(dispatcher_new(&d), 0);
    assert_int_equal(dispatcher_hello(d, &w.nodes[0], &hello), 0);
    assert_false(dispatcher_is_settled(d, w.store));
    assert_true(is_asked(&w, d, 0, &version));
    store_set_applied(w.store, store_applied(w.store) + 1);
    assert_false(dispatcher_is_settled(d, w.store));
    dispatcher_confirmed(d, &w.nodes[0], version);
    assert_true(dispatcher_is_settled(d, w.store));
    dispatcher_reset(d);
    assert_false(dispatcher_is_settled(d, w.store));
    dispatcher_free(d);
    world_deinit(&w);
}

/* --- Changes of tasks and nodes cost only their rows */

static void report_at_random(struct world *w, struct prng *rng)
{
    struct store_iter it;

    STORE_EACH (&it, w->store, OBJECT_TASK, struct task, t)
        if (t->status.state >= TASK_ASSIGNED && prng_chance(rng, 0.3))
            world_report(w, t,
                         prng_chance(rng, 0.3) ? TASK_FAILED : MIN(t->desired_state, TASK_SHUTDOWN),
                         0);
}

static void change_node_at_random(struct world *w, struct prng *rng)
{
    const struct node *n = store_node(w->store, &w->nodes[prng_range(rng, 1, w->node_count - 1)]);
    enum control_hearing heard = prng_chance(rng, 0.6) ? CONTROL_ALIVE : CONTROL_UNREACHABLE;
    struct node_spec spec = { .role = prng_chance(rng, 0.3) ? ROLE_MANAGER : ROLE_WORKER };

    if (n == NULL)
        return;
    if (prng_chance(rng, 0.6)) {
        dispatcher_reachable(w->dispatcher, &n->id, heard);
        if (prng_chance(rng, 0.5))
            control_heard(w->control, &n->id, heard, w->now);
    } else if (prng_chance(rng, 0.9)) {
        spec.availability = prng_chance(rng, 0.3) ? AVAILABILITY_DRAIN : AVAILABILITY_ACTIVE;
        (void)world_apply(w, admit_node_update(world_admit(w), &n->id, n->version.index, &spec));
    } else {
        (void)world_apply(w, admit_node_remove(world_admit(w), &n->id, ADMIT_FORCE));
    }
}

/* Five nodes, and services with a published port, with a network and with a secret. */
static void open_mixed(struct bench *b)
{
    char name[] = "back";
    struct port port = { .target_port = 80, .published_port = 8080 };
    struct network_target target = { .target = name };
    struct id id;

    *b = (struct bench){ .dispatcher = NULL };
    world_init(&b->w, 5);
    assert_int_equal(dispatcher_new(&b->dispatcher), 0);
    b->w.dispatcher = b->dispatcher;
    assert_int_equal(
        world_apply(&b->w, admit_network_create(world_admit(&b->w),
                                                &(struct network_spec){ .name = name }, &id)),
        0);
    (void)world_create(&b->w, "web", 3, (struct task_spec){ 0 },
                       &(struct endpoint_spec){ .ports = { .items = &port, .count = 1 } });
    (void)world_create(&b->w, "db", 2,
                       (struct task_spec){ .networks = { .items = &target, .count = 1 } }, NULL);
    (void)create_with_secret(b, &id);
    for (size_t i = 0; i < b->w.node_count; i++)
        hello(b, i);
}

TEST(test_deriving_all_rows_finds_nothing_that_the_changes_missed)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct bench b;
        struct prng rng;

        prng_init(&rng, seed);
        open_mixed(&b);
        for (int step = 0; step < 100; step++) {
            (prng_chance(&rng, 0.5) ? report_at_random : change_node_at_random)(&b.w, &rng);
            world_advance(&b.w, 3 * SECOND);
            (void)world_settle(&b.w);
            if (prng_chance(&rng, 0.3))
                continue; /* several changes in one pass */
            forget_pass(&b);
            assert_int_equal(dispatcher_pass(b.dispatcher, b.w.store, &b.out), 0);
            turn(&b);
            if (b.out.count > 0)
                fail_msg("seed %d, step %d: %s was missed", (int)seed, step,
                         b.told[0].rows.items[0].key);
        }
        close_bench(&b);
    }
}

TEST(test_a_port_on_one_address_is_hidden_from_older_nodes)
{
    struct port ports[] = { { .target_port = 80, .published_port = 1 },
                            { .target_port = 80, .published_port = 2 } };
    char image[] = "web:1";
    struct task_container c = { .image = image };
    struct service_spec spec = { .task.container = &c,
                                 .mode.global = &(struct global){ 0 },
                                 .endpoint = &(struct endpoint_spec){ .ports = { ports, 2 } } };
    const struct service_record *r;
    struct bench b;
    struct id id;

    open_bench(&b);
    assert_int_equal(str_map_set(&c.labels, "shoal.publish.1.tcp", "eth1"), 0);
    assert_int_equal(world_apply(&b.w, admit_service_create(world_admit(&b.w), &spec, &id)), 0);
    (void)world_settle(&b.w);
    hello(&b, 0);
    turn(&b);
    r = row_of(&b, 0, "service", &id, &b.ingress)->service;
    assert_int_equal(r->ports.count, 1);
    assert_int_equal(r->ports.items[0].published_port, 2);
    assert_int_equal(r->bound_ports.count, 1);
    assert_string_equal(r->bound_ports.items[0].address, "eth1");
    str_map_clear(&c.labels);
    close_bench(&b);
}

TEST(test_the_https_proxy_prefers_local_tasks_unless_its_label_says_no)
{
    for (int says_no = 0; says_no < 2; says_no++) {
        struct port port = { .target_port = 443, .published_port = 443 };
        char name[] = HTTPS_PROXY, image[] = "caddy:2";
        struct service_spec spec = { .name = name,
                                     .task.container = &(struct task_container){ .image = image },
                                     .mode.global = &(struct global){ 0 },
                                     .endpoint = &(struct endpoint_spec){ .ports = { &port, 1 } } };
        struct bench b;
        struct id id;

        open_bench(&b);
        assert_int_equal(str_map_set(&spec.labels, LABEL_HTTPS_ACME, "off"), 0);
        if (says_no)
            assert_int_equal(str_map_set(&spec.labels, LABEL_PREFER_LOCAL, "false"), 0);
        assert_int_equal(world_apply(&b.w, admit_service_create(world_admit(&b.w), &spec, &id)), 0);
        (void)world_settle(&b.w);
        hello(&b, 0);
        turn(&b);
        assert_int_equal(row_of(&b, 0, "service", &id, &b.ingress)->service->prefers_local,
                         !says_no);
        assert_false(row_of(&b, 0, "service", &b.service, &b.ingress)->service->prefers_local);
        str_map_clear(&spec.labels);
        close_bench(&b);
    }
}

TEST(test_a_port_in_host_mode_is_not_opened_by_ingress)
{
    struct port ports[] = {
        { .target_port = 80, .published_port = 1, .publish_mode = PUBLISH_HOST },
        { .target_port = 80, .published_port = 2 }
    };
    const struct service_record *r;
    struct bench b;
    struct id id;

    open_bench(&b);
    id = world_create(&b.w, "mixed", 1, (struct task_spec){ 0 },
                      &(struct endpoint_spec){ .ports = { ports, 2 } });
    hello(&b, 0);
    turn(&b);
    r = row_of(&b, 0, "service", &id, &b.ingress)->service;
    assert_int_equal(r->ports.count, 1);
    assert_int_equal(r->ports.items[0].published_port, 2);
    close_bench(&b);
}

TEST(test_nodes_that_have_left_take_no_room_from_new_ones)
{
    struct bench b;

    open_told(&b);
    for (uint32_t i = 0; i < 20000; i++) {
        uint8_t random[ID_RANDOM_LEN] = { 0 };
        struct id node;

        memcpy(random, &i, sizeof(i));
        node = id_from_random(random);
        assert_int_equal(dispatcher_hello(b.dispatcher, &node, &(struct hello){ 0 }), 0);
        dispatcher_gone(b.dispatcher, &node);
        if (i % 1000 == 0)
            turn(&b);
    }
    close_bench(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_nodes_that_have_left_take_no_room_from_new_ones),
        cmocka_unit_test(test_a_node_is_told_of_its_tasks_and_of_all_on_their_networks),
        cmocka_unit_test(test_what_differs_is_told_alone),
        cmocka_unit_test(test_a_node_in_doubt_goes_on_serving_its_own_clients),
        cmocka_unit_test(test_an_older_node_takes_a_replica_for_a_starting_task),
        cmocka_unit_test(test_the_address_of_a_replaced_task_on_a_lost_node_is_withdrawn),
        cmocka_unit_test(test_others_send_requests_to_a_node_whose_daemon_is_stopped),
        cmocka_unit_test(test_credentials_for_a_registry_go_where_the_tasks_are),
        cmocka_unit_test(test_a_secret_is_withdrawn_with_its_last_task),
        cmocka_unit_test(test_after_memory_ran_out_everything_is_told_again),
        cmocka_unit_test(test_the_slowest_node_says_how_far_routing_is),
        cmocka_unit_test(test_an_entry_that_changes_nothing_leaves_no_work),
        cmocka_unit_test(test_deriving_all_rows_finds_nothing_that_the_changes_missed),
        cmocka_unit_test(test_a_port_on_one_address_is_hidden_from_older_nodes),
        cmocka_unit_test(test_the_https_proxy_prefers_local_tasks_unless_its_label_says_no),
        cmocka_unit_test(test_a_port_in_host_mode_is_not_opened_by_ingress),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
