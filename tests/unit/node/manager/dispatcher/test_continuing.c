/* Nodes continue from what they hold, at any leader, and end up with exactly their assignment. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "node/manager/dispatcher/shared.h"
#include "tests/support/oom.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"
#include "tests/unit/node/manager/support_dispatch.h"

#define NODES     5
#define QUEUE_MAX 256

/* The frames on their way to a node. */
struct wire {
    struct dispatcher_message items[QUEUE_MAX];
    size_t count;
    bool is_down;
};

static struct world w;
static struct holder holders[NODES];
static struct wire wires[NODES];
static bool unreachable[NODES]; /* for the leader */
static size_t room;             /* in every queue */
static struct id back, web, db;
static struct prng rng;
static struct buf backup;

static size_t queued(UNUSED void *ctx, UNUSED const struct id *node)
{
    return DISPATCHER_QUEUE_LEN_MAX - room;
}

static struct dispatcher *start_manager(void)
{
    struct dispatcher *d;

    assert_int_equal(dispatcher_new(&d), 0);
    dispatcher_set_queues(d, queued, NULL);
    return d;
}

static void follow(void)
{
    while (dispatcher_follow(w.follower, w.store) == 1)
        continue;
}

static void serve(void)
{
    follow();
    holders_serve(holders, NODES, w.dispatcher, w.store);
}

static struct id create_network(const char *name, const char *subnet)
{
    char text[32], range[32];
    struct ipam_options ipam = { .configs = { &(struct subnet_config){ .subnet = range }, 1 } };
    struct id id = { "" };

    (void)snprintf(text, sizeof(text), "%s", name);
    (void)snprintf(range, sizeof(range), "%s", subnet);
    (void)world_apply(
        &w, admit_network_create(world_admit(&w),
                                 &(struct network_spec){ .name = text, .ipam = &ipam }, &id));
    return id;
}

static struct id create_on(const char *name, uint64_t replicas, struct id network)
{
    struct network_target target = { .target = network.text };

    return world_create(&w, name, replicas, (struct task_spec){ .networks = { &target, 1 } }, NULL);
}

static void create_with_secret(void)
{
    char name[] = "key", image[] = "vault:1";
    struct secret_spec data = { .name = name, .data = { (uint8_t *)name, 3 } };
    struct id secret, id;
    struct secret_ref ref = { .secret_name = name, .secret_id = secret.text };
    struct task_container container = { .image = image, .secrets = { &ref, 1 } };
    struct service_spec spec = { .name = name,
                                 .task.container = &container,
                                 .mode.global = &(struct global){ 0 } };

    assert_int_equal(
        world_apply(&w, admit_data_create(world_admit(&w), OBJECT_SECRET, &data, &secret)), 0);
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)), 0);
}

/* Its tasks share the secret with those of other services, and need a config and a login. */
static void create_with_needs(const char *name)
{
    char text[32], key[] = "key", image[] = "vault:1";
    struct secret_spec data = { .name = key, .data = { (uint8_t *)key, 3 } };
    struct id secret = store_find_name(w.store, OBJECT_SECRET, key)->id, config, id;
    struct secret_ref secret_ref = { .secret_name = key, .secret_id = secret.text };
    struct config_ref config_ref = { .config_name = key, .config_id = config.text };
    struct task_container container = { .image = image,
                                        .secrets = { &secret_ref, 1 },
                                        .configs = { &config_ref, 1 } };
    struct network_target target = { .target = back.text };
    struct service_spec spec = { .name = text,
                                 .task = { .container = &container, .networks = { &target, 1 } },
                                 .image_login = data.data,
                                 .mode.replicated = &(struct replicated){ &(uint64_t){ 3 } } };

    (void)snprintf(text, sizeof(text), "%s", name);
    if (store_find_name(w.store, OBJECT_CONFIG, key) == NULL)
        assert_int_equal(
            world_apply(&w, admit_data_create(world_admit(&w), OBJECT_CONFIG, &data, &config)), 0);
    config = store_find_name(w.store, OBJECT_CONFIG, key)->id;
    assert_int_equal(world_apply(&w, admit_service_create(world_admit(&w), &spec, &id)), 0);
}

static void forget_counts(void)
{
    for (size_t i = 0; i < NODES; i++)
        holders[i].received = holders[i].completes = 0;
}

static int open_cluster(UNUSED void **state)
{
    struct port port = { .target_port = 80, .published_port = 8080 };

    world_init(&w, NODES);
    w.dispatcher = start_manager();
    w.follower = start_manager();
    room = DISPATCHER_QUEUE_LEN_MAX;
    buf_init(&backup, 64 * MIB);
    back = create_network("back", "10.8.0.0/16");
    web = world_create(&w, "web", 3, (struct task_spec){ 0 },
                       &(struct endpoint_spec){ .ports = { &port, 1 } });
    db = create_on("db", 2, back);
    create_with_secret();
    (void)world_settle(&w);
    world_agents(&w);
    for (size_t i = 0; i < NODES; i++) {
        holder_init(&holders[i], &w.nodes[i]);
        holder_hello(&holders[i], w.dispatcher);
        wires[i].is_down = unreachable[i] = false;
    }
    serve();
    forget_counts();
    return 0;
}

static void cut(size_t node)
{
    while (wires[node].count > 0)
        rope_deinit(&wires[node].items[--wires[node].count].frame);
    wires[node].is_down = true;
    dispatcher_gone(w.dispatcher, &w.nodes[node]);
}

static int close_cluster(UNUSED void **state)
{
    for (size_t i = 0; i < NODES; i++) {
        cut(i);
        holder_deinit(&holders[i]);
    }
    buf_deinit(&backup);
    dispatcher_free(w.dispatcher);
    dispatcher_free(w.follower);
    world_deinit(&w);
    return 0;
}

static void reconnect(size_t node)
{
    wires[node].is_down = false;
    holder_hello(&holders[node], w.dispatcher);
}

static void reconnect_all(void)
{
    for (size_t i = 0; i < NODES; i++)
        if (wires[i].is_down)
            reconnect(i);
}

static void change_leader(void)
{
    struct dispatcher *former = w.dispatcher;

    for (size_t i = 0; i < NODES; i++) {
        cut(i);
        unreachable[i] = false;
    }
    dispatcher_clear(former);
    w.dispatcher = w.follower;
    w.follower = former;
    store_set_applied(w.store, ++w.index); /* the first entry of its term */
}

static void restart_follower(void)
{
    dispatcher_free(w.follower);
    w.follower = start_manager();
}

static void restore_backup(void)
{
    assert_int_equal(store_restore(w.store, buf_slice(&backup)), 0);
    w.index = store_applied(w.store);
    control_stop(w.control);
    control_start(w.control, w.store, w.now);
    (void)control_routed(w.control, UINT64_MAX);
    restart_follower();
    change_leader();
    restart_follower();
}

static const char *first_difference(void)
{
    struct dispatcher *fresh;
    const char *key = NULL;

    assert_int_equal(dispatcher_new(&fresh), 0);
    for (size_t i = 0; i < NODES; i++)
        if (unreachable[i])
            dispatcher_reachable(fresh, &w.nodes[i], CONTROL_UNREACHABLE);
    for (size_t i = 0; i < NODES && key == NULL; i++)
        key = holder_differs(&holders[i], fresh, w.store);
    dispatcher_free(fresh);
    return key;
}

static void serve_exactly(void)
{
    reconnect_all();
    serve();
    assert_string_equal(str_or_empty(first_difference()), "");
}

/* Behind the back of its version. */
static void drop_row(struct holder *h, const char *prefix)
{
    const struct omap_node *n = omap_lower_bound(&h->rows.by_key, slice_of_str(prefix));
    struct assigned *row;

    if (n == NULL || !omap_has_prefix(n, slice_of_str(prefix)))
        return;
    row = omap_value(n);
    (void)omap_remove(&h->rows.by_key, slice_of_str(row->key));
    fields_deinit(&assigned_type, row);
    free(row);
}

/* --- Cases */

TEST(test_a_new_leader_sends_nothing_that_nodes_hold)
{
    for (int has_restarted = 0; has_restarted < 2; has_restarted++) {
        if (has_restarted)
            restart_follower();
        change_leader();
        serve_exactly();
        for (size_t i = 0; i < NODES; i++) {
            assert_int_equal(holders[i].received, 0);
            assert_int_equal(holders[i].rows.version, w.index);
        }
    }
}

TEST(test_a_new_leader_sends_what_the_former_one_did_not)
{
    const struct task *t = world_task(&w, &web, 1);
    struct id node = t->node_id;

    world_report(&w, t, TASK_FAILED, 1);
    (void)world_settle(&w);
    follow();
    change_leader();
    serve_exactly();
    for (size_t i = 0; i < NODES; i++) {
        assert_int_equal(holders[i].completes, 0);
        assert_in_range(holders[i].received, 1, id_equal(&node, &w.nodes[i]) ? 4 : 3);
    }
}

TEST(test_routing_counts_only_once_nodes_have_checked_their_rows)
{
    change_leader();
    serve_exactly();
    assert_int_equal(dispatcher_routed(w.dispatcher, w.store), 0);
    for (size_t i = 0; i < NODES; i++)
        assert_true(dispatcher_confirmed(w.dispatcher, &w.nodes[i], holders[i].rows.version));
    assert_int_equal(dispatcher_routed(w.dispatcher, w.store), w.index);
}

TEST(test_a_node_that_has_restarted_gets_only_its_secrets)
{
    cut(1);
    drop_row(&holders[1], "secret/");
    serve_exactly();
    assert_int_equal(holders[1].received, 1);
}

TEST(test_a_node_whose_shared_rows_differ_gets_everything)
{
    cut(1);
    drop_row(&holders[1], "peer/");
    serve_exactly();
    assert_int_equal(holders[1].completes, 1);
}

TEST(test_what_only_the_former_leader_has_heard_does_not_stay)
{
    dispatcher_reachable(w.dispatcher, &w.nodes[2], CONTROL_UNREACHABLE);
    serve();
    change_leader();
    serve_exactly();
}

TEST(test_rows_of_a_log_that_a_backup_has_replaced_do_not_stay)
{
    assert_int_equal(store_snapshot(w.store, &backup), 0);
    world_change(&w, &web, 5, "web:1", NULL);
    serve();
    restore_backup();
    while (w.index < holders[0].rows.version) /* the same number, with another history */
        store_set_applied(w.store, ++w.index);
    serve_exactly();
}

TEST(test_a_lost_frame_is_noticed_although_the_version_is_the_same)
{
    struct dispatcher_output out;

    dispatcher_reachable(w.dispatcher, &w.nodes[2], CONTROL_UNREACHABLE);
    unreachable[2] = true;
    assert_int_equal(dispatcher_pass(w.dispatcher, w.store, &out), 0);
    dispatcher_output_deinit(&out);
    for (size_t i = 0; i < NODES; i++)
        cut(i);
    serve_exactly();
}

TEST(test_a_node_that_reads_nothing_is_sent_nothing_more)
{
    struct dispatcher_output out;

    room = 0;
    world_change(&w, &web, 50, "web:1", NULL);
    assert_int_equal(dispatcher_pass(w.dispatcher, w.store, &out), 0);
    assert_int_equal(out.count, 0);
    assert_false(dispatcher_is_due(w.dispatcher));
    assert_true(dispatcher_awaits_queues(w.dispatcher));
    room = 1000;
    assert_int_equal(dispatcher_pass(w.dispatcher, w.store, &out), 0);
    assert_int_equal(out.count, NODES);
    for (size_t i = 0; i < out.count; i++) {
        assert_in_range(out.items[i].frame.len, room, 2 * room);
        assert_int_equal(out.items[i].version, 0);
    }
    dispatcher_output_deinit(&out);
    serve_exactly(); /* and they notice that these are missing */
}

TEST(test_a_node_that_missed_forgotten_removals_gets_everything)
{
    struct id many = create_on("many", SHARED_GONE_MIN + 100, back);

    (void)create_on("few", NODES, back);
    serve();
    forget_counts();
    cut(0);
    cut(1);
    assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &many)), 0);
    (void)world_settle(&w);
    for (int round = 0; round < 2; round++)
        world_agents(&w);
    serve();
    serve_exactly();
    for (size_t i = 0; i < NODES; i++)
        assert_int_equal(holders[i].completes, i < 2);
}

/* Only tasks change here. Most other changes make the dispatcher derive all rows, which would hide a miscount. */
TEST(test_nodes_gain_and_lose_what_their_tasks_need)
{
    struct store_iter it;

    create_with_needs("one");
    create_with_needs("two");
    prng_init(&rng, 1);
    for (int round = 0; round < 60; round++) {
        STORE_EACH (&it, w.store, OBJECT_TASK, struct task, t)
            if (t->status.state >= TASK_ASSIGNED && prng_chance(&rng, 0.5))
                world_report(&w, t, prng_chance(&rng, 0.6) ? TASK_FAILED : TASK_RUNNING, 0);
        world_advance(&w, 3 * SECOND);
        (void)world_settle(&w);
        room = round % 2 == 0 ? DISPATCHER_QUEUE_LEN_MAX : 300;
        serve();
        assert_string_equal(str_or_empty(first_difference()), "");
    }
}

TEST(test_nodes_get_their_rows_wherever_memory_runs_out)
{
    bool has_failed = true;

    for (unsigned n = 1; has_failed; n++) {
        struct dispatcher_output out;

        world_change(&w, &db, 1 + n % 2, "web:1", NULL);
        world_agents(&w);
        oom_fail_at(n);
        IGNORE(dispatcher_pass(w.dispatcher, w.store, &out)); /* its frames tell */
        has_failed = oom_has_failed();
        for (size_t i = 0; i < out.count; i++)
            for (size_t k = 0; k < NODES; k++)
                if (id_equal(&out.items[i].node, &w.nodes[k]))
                    holder_take(&holders[k], w.dispatcher, &out.items[i]);
        dispatcher_output_deinit(&out);
        serve_exactly();
    }
}

/* --- Anything, in any order */

static size_t any_node(void)
{
    return (size_t)prng_range(&rng, 0, NODES - 1);
}

static void report(void)
{
    struct store_iter it;

    STORE_EACH (&it, w.store, OBJECT_TASK, struct task, t)
        if (t->status.state >= TASK_ASSIGNED && prng_chance(&rng, 0.4))
            world_report(
                &w, t, prng_chance(&rng, 0.2) ? TASK_FAILED : MIN(t->desired_state, TASK_SHUTDOWN),
                0);
}

static void hear(void)
{
    size_t i = any_node();
    enum control_hearing heard = prng_chance(&rng, 0.6) ? CONTROL_ALIVE : CONTROL_UNREACHABLE;

    unreachable[i] = heard != CONTROL_ALIVE;
    dispatcher_reachable(w.dispatcher, &w.nodes[i], heard);
    if (prng_chance(&rng, 0.5))
        control_heard(w.control, &w.nodes[i], heard, w.now);
}

static void change_node(void)
{
    const struct node *n = store_node(w.store, &w.nodes[prng_range(&rng, 1, NODES - 1)]);
    struct node_spec spec = { .availability = prng_chance(&rng, 0.3) ? AVAILABILITY_DRAIN
                                                                     : AVAILABILITY_ACTIVE };

    if (n != NULL && prng_chance(&rng, 0.9))
        (void)world_apply(&w, admit_node_update(world_admit(&w), &n->id, n->version.index, &spec));
    else if (n != NULL)
        (void)world_apply(&w, admit_node_remove(world_admit(&w), &n->id, ADMIT_FORCE));
}

/* Nodes join and leave networks with their tasks. */
static void change_service(void)
{
    const struct object *extra = store_find_name(w.store, OBJECT_SERVICE, "extra");

    if (prng_chance(&rng, 0.6))
        world_change(&w, prng_chance(&rng, 0.5) ? &web : &db, prng_range(&rng, 0, 6), "web:1",
                     NULL);
    else if (extra == NULL)
        create_with_needs("extra");
    else
        assert_int_equal(world_apply(&w, admit_service_remove(world_admit(&w), &extra->id)), 0);
}

static void turn(void)
{
    struct dispatcher_output out;

    room = prng_chance(&rng, 0.5) ? DISPATCHER_QUEUE_LEN_MAX : (size_t)prng_range(&rng, 0, 900);
    assert_int_equal(dispatcher_pass(w.dispatcher, w.store, &out), 0);
    for (size_t i = 0; i < out.count; i++)
        for (size_t k = 0; k < NODES; k++)
            if (id_equal(&out.items[i].node, &w.nodes[k])) {
                assert_true(wires[k].count < QUEUE_MAX && !wires[k].is_down);
                wires[k].items[wires[k].count++] = out.items[i];
            }
    free(out.items);
}

static void deliver(size_t node, size_t count)
{
    struct wire *wire = &wires[node];

    for (size_t i = 0; i < count; i++) {
        holder_take(&holders[node], w.dispatcher, &wire->items[i]);
        rope_deinit(&wire->items[i].frame);
    }
    wire->count -= count;
    memmove(wire->items, wire->items + count, wire->count * sizeof(*wire->items));
}

static void deliver_some(void)
{
    for (size_t i = 0; i < NODES; i++)
        deliver(i, (size_t)prng_range(&rng, 0, wires[i].count));
}

static void cut_any(void)
{
    cut(any_node());
}

/* Also while frames are on their way, as when its description has changed. */
static void hello_any(void)
{
    reconnect(any_node());
}

static void damage_any(void)
{
    static const char *const kinds[] = { "secret/", "task/",    "port/",
                                         "peer/",   "network/", "service/" };
    size_t i = any_node();

    cut(i);
    drop_row(&holders[i], kinds[prng_range(&rng, 0, ARRAY_LEN(kinds) - 1)]);
}

static void back_up_or_restore(void)
{
    if (backup.len == 0)
        assert_int_equal(store_snapshot(w.store, &backup), 0);
    else
        restore_backup();
}

static void decide(void)
{
    world_advance(&w, 3 * SECOND);
    (void)world_settle(&w);
}

static void do_anything(void)
{
    static const struct {
        void (*step)(void);
        unsigned weight;
    } steps[] = { { report, 8 },
                  { hear, 4 },
                  { change_node, 2 },
                  { change_service, 6 },
                  { decide, 12 },
                  { turn, 24 },
                  { deliver_some, 16 },
                  { follow, 10 },
                  { cut_any, 2 },
                  { hello_any, 4 },
                  { reconnect_all, 6 },
                  { damage_any, 1 },
                  { change_leader, 3 },
                  { restart_follower, 1 },
                  { back_up_or_restore, 1 } };
    uint64_t lot = prng_range(&rng, 0, 99);
    size_t i = 0;

    for (; lot >= steps[i].weight; i++)
        lot -= steps[i].weight;
    steps[i].step();
}

TEST(test_after_anything_nodes_hold_what_a_complete_assignment_has)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        prng_init(&rng, seed);
        (void)open_cluster(NULL);
        for (int round = 0; round < 20; round++) {
            const char *key;

            for (uint64_t n = prng_range(&rng, 1, 40); n > 0; n--)
                do_anything();
            for (size_t i = 0; i < NODES; i++)
                deliver(i, wires[i].count);
            reconnect_all();
            room = DISPATCHER_QUEUE_LEN_MAX;
            serve();
            key = first_difference();
            if (key != NULL)
                fail_msg("seed %d, round %d: %s differs", (int)seed, round, key);
        }
        (void)close_cluster(NULL);
    }
}

#define IN_CLUSTER(test) cmocka_unit_test_setup_teardown(test, open_cluster, close_cluster)

int main(void)
{
    const struct CMUnitTest tests[] = {
        IN_CLUSTER(test_a_new_leader_sends_nothing_that_nodes_hold),
        IN_CLUSTER(test_a_new_leader_sends_what_the_former_one_did_not),
        IN_CLUSTER(test_routing_counts_only_once_nodes_have_checked_their_rows),
        IN_CLUSTER(test_a_node_that_has_restarted_gets_only_its_secrets),
        IN_CLUSTER(test_a_node_whose_shared_rows_differ_gets_everything),
        IN_CLUSTER(test_what_only_the_former_leader_has_heard_does_not_stay),
        IN_CLUSTER(test_rows_of_a_log_that_a_backup_has_replaced_do_not_stay),
        IN_CLUSTER(test_a_lost_frame_is_noticed_although_the_version_is_the_same),
        IN_CLUSTER(test_a_node_that_reads_nothing_is_sent_nothing_more),
        IN_CLUSTER(test_a_node_that_missed_forgotten_removals_gets_everything),
        IN_CLUSTER(test_nodes_gain_and_lose_what_their_tasks_need),
        IN_CLUSTER(test_nodes_get_their_rows_wherever_memory_runs_out),
        cmocka_unit_test(test_after_anything_nodes_hold_what_a_complete_assignment_has),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
