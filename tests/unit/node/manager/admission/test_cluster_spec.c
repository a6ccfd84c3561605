/* Settings of the cluster: what is kept, and what is refused. */
#include "base/err.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_cluster.h"

static int update(struct world *w, const struct cluster_spec *spec)
{
    uint64_t version = store_the_cluster(w->store)->version.index;

    return world_apply(
        w, admit_cluster_change(world_admit(w), version, &(struct cluster_change){ .spec = spec }));
}

/* A client sends the whole spec that it read: false means off. */
TEST(test_autolock_follows_the_request)
{
    struct cluster_spec spec = { .encryption = { .auto_lock = true } };
    struct world w;

    world_init(&w, 1);
    assert_int_equal(update(&w, &spec), 0);
    assert_true(store_the_cluster(w.store)->spec.encryption.auto_lock);
    spec.encryption.auto_lock = false;
    assert_int_equal(update(&w, &spec), 0);
    assert_false(store_the_cluster(w.store)->spec.encryption.auto_lock);
    world_deinit(&w);
}

TEST(test_a_validity_below_an_hour_is_refused)
{
    struct cluster_spec spec = { .ca = { .node_cert_expiry = 3600 * SECOND - 1 } };
    struct world w;

    world_init(&w, 1);
    assert_int_equal(update(&w, &spec), ERR_INVALID);
    spec.ca.node_cert_expiry++;
    assert_int_equal(update(&w, &spec), 0);
    world_deinit(&w);
}

TEST(test_settings_are_kept_until_they_are_given_again)
{
    const struct cluster_spec first = { .raft = { .snapshot_interval = 100 } },
                              second = { .raft = { .election_tick = 10 } },
                              slow = { .dispatcher = { .heartbeat_period = 9 * SECOND * 3600 } };
    struct world w;

    world_init(&w, 1);
    assert_int_equal(update(&w, &first), 0);
    assert_int_equal(update(&w, &second), 0);
    assert_int_equal(store_the_cluster(w.store)->spec.raft.snapshot_interval, 100);
    assert_int_equal(store_the_cluster(w.store)->spec.raft.election_tick, 10);
    assert_int_equal(update(&w, &slow), ERR_INVALID);
    assert_non_null(strstr(world_error.text, "heartbeat"));
    world_deinit(&w);
}

/* Docker's rule: what a request leaves out, or gives as 0, stays as it is. */
TEST(test_a_request_keeps_what_it_leaves_out)
{
    int64_t three = 3;
    char key[] = "a", value[] = "b";
    struct str_map_item label = { .key = key, .value = value };
    const struct cluster_spec *stored;
    struct cluster_spec spec = { .labels = { &label, 1 },
                                 .orchestration = { .task_history = &three } };
    struct cluster_spec expiry = { .ca = { .node_cert_expiry = 7200 * SECOND } };
    struct world w;

    world_init(&w, 1);
    assert_int_equal(update(&w, &spec), 0);
    assert_int_equal(update(&w, &expiry), 0);
    assert_int_equal(update(&w, &(struct cluster_spec){ 0 }), 0);
    stored = &store_the_cluster(w.store)->spec;
    assert_int_equal(*stored->orchestration.task_history, 3);
    assert_string_equal(str_map_get(&stored->labels, "a"), "b");
    assert_int_equal(stored->ca.node_cert_expiry, 7200 * SECOND);
    world_deinit(&w);
}

/* docker-py rotates a token with a request that has no settings. */
TEST(test_settings_and_tokens_change_together)
{
    struct cluster_spec expiry = { .ca = { .node_cert_expiry = 7200 * SECOND } };
    struct cluster_change change = { .spec = &expiry,
                                     .worker_token = slice_of("0123456789abcdef", 16),
                                     .manager_token = slice_of("fedcba9876543210", 16) };
    const struct cluster *c;
    struct world w;
    uint64_t version;

    world_init(&w, 1);
    version = store_the_cluster(w.store)->version.index;
    assert_int_equal(world_apply(&w, admit_cluster_change(world_admit(&w), version, &change)), 0);
    c = store_the_cluster(w.store);
    assert_memory_equal(c->join.worker.ptr, "0123456789abcdef", 16);
    assert_memory_equal(c->join.manager.ptr, "fedcba9876543210", 16);
    assert_int_equal(c->spec.ca.node_cert_expiry, 7200 * SECOND);
    assert_int_equal(world_apply(&w, admit_cluster_change(world_admit(&w), version, &change)),
                     ERR_STALE);
    world_deinit(&w);
}

TEST(test_a_node_is_down_after_three_heartbeat_periods)
{
    const struct cluster_spec spec = { .dispatcher = { .heartbeat_period = 20 * SECOND } };
    struct world w;

    world_init(&w, 2);
    assert_int_equal(update(&w, &spec), 0);
    assert_int_equal(update(&w, &(struct cluster_spec){ 0 }), 0);
    control_heard(w.control, &w.nodes[1], CONTROL_UNREACHABLE, w.now);
    world_advance(&w, 60 * SECOND - 1);
    (void)world_settle(&w);
    assert_int_equal(store_node(w.store, &w.nodes[1])->status.state, NODE_READY);
    world_advance(&w, 1);
    (void)world_settle(&w);
    assert_int_equal(store_node(w.store, &w.nodes[1])->status.state, NODE_DOWN);
    world_deinit(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_autolock_follows_the_request),
        cmocka_unit_test(test_a_validity_below_an_hour_is_refused),
        cmocka_unit_test(test_settings_are_kept_until_they_are_given_again),
        cmocka_unit_test(test_a_request_keeps_what_it_leaves_out),
        cmocka_unit_test(test_settings_and_tokens_change_together),
        cmocka_unit_test(test_a_node_is_down_after_three_heartbeat_periods),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
