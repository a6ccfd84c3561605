/* A member's files are on disk before it relies on them, also while its keys change. */
#include <unistd.h>

#include "base/previous/previous.h"
#include "base/sys/state_file.h"
#include "node/daemon/member/member_rekey.h"
#include "node/daemon/member/migrate/format.h"
#include "node/daemon/member/migrate/migrate.h"
#include "support_hosts.h"
#include "tests/support/flushes.h"

static const uint8_t unlock_key[UNLOCK_KEY_LEN] = { 1 };
static struct hosts hosts;

static int open_one(UNUSED void **state)
{
    hosts_open(&hosts, 1);
    return 0;
}

static int open_two(UNUSED void **state)
{
    hosts_open(&hosts, 2);
    return 0;
}

static int close_hosts(UNUSED void **state)
{
    hosts_close(&hosts);
    return 0;
}

static void turn_on_auto_lock(struct host_node *n)
{
    struct cluster_spec spec = { .encryption = { .auto_lock = true } };
    const struct cluster_change change = { .spec = &spec,
                                           .unlock_key = slice_of(unlock_key, sizeof(unlock_key)) };
    struct manager *m = host_manager(n);
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    struct admit admit;

    manager_admit(m, &admit, &t, &why);
    assert_int_equal(
        admit_cluster_change(&admit, store_the_cluster(manager_store(m))->version.index, &change),
        0);
    host_propose(n, &t);
}

/* As a crash during the locking leaves it. */
static void leave_data_key(const struct host_node *n)
{
    assert_int_equal(
        file_write(path_of("%s/member/data-key", n->state_dir).text, slice_of_str(""), 0600), 0);
    flushes_watch();
}

TEST(test_each_key_is_on_disk_before_the_former_one_is_removed)
{
    struct host_node *n = &hosts.nodes[0];
    const struct path flush_state = path_of("flush %s", n->state_dir);

    flushes_watch();
    assert_int_equal(host_init(n), 0);
    turn_on_auto_lock(n);
    HOSTS_UNTIL(&hosts, n->member->has_unlock_key);
    expect_flush("remove */data-key", "flush */member", NULL);
    HOSTS_UNTIL(&hosts, access(path_of("%s/agent/assignment", n->state_dir).text, F_OK) == 0);
    host_node_stop(n);
    expect_saved("node", "membership");
    expect_saved("member", "member");
    expect_saved("member", "data-key");
    expect_saved("member", "rekey-due");
    expect_saved("agent", "assignment");

    leave_data_key(n);
    host_node_start(n);
    expect_flush(NULL, "flush */node", "remove */data-key");
    expect_flush("remove */data-key", "flush */member", NULL);

    leave_data_key(n);
    assert_int_equal(member_read_file(n->member), 0);
    assert_int_equal(rekey_run(n->member, unlock_key), 0);
    expect_flush("write */rekey/store/*", "flush */rekey/store", "rename * */key-hash");
    expect_flush("create */rekey", flush_state.text, "rename * */key-hash");
    expect_saved("rekey", "key-hash");
    expect_flush("rename */rekey/store *", flush_state.text, "remove */rekey-due");
    expect_flush("rename */rekey/agent/assignment */agent/assignment", "flush */agent",
                 "remove */rekey-due");
    expect_flush("remove */data-key", "flush */member", "remove */rekey-due");
    expect_flush("remove */rekey-due", "flush */member", NULL);

    assert_int_equal(
        identity_save_membership(path_of("%s/node", n->state_dir).text, &(struct identity){ 0 }),
        0);
    expect_flush("remove */membership", "flush */node", NULL);
}

TEST(test_a_join_can_be_repeated_after_a_power_cut)
{
    assert_int_equal(host_init(&hosts.nodes[0]), 0);
    flushes_watch();
    assert_int_equal(host_join(&hosts.nodes[1], &hosts.nodes[0], ROLE_WORKER), 0);
    expect_saved("node", "keys-for");
}

static void on_taken_over(void *result, int err, UNUSED const char *why,
                          UNUSED const struct takeover *t)
{
    *(int *)result = err;
}

/* Returns the worker of a cluster whose only manager has stopped. */
static struct host_node *lose_manager(void)
{
    struct host_node *n = &hosts.nodes[1];

    assert_int_equal(host_init(&hosts.nodes[0]), 0);
    assert_int_equal(host_join(n, &hosts.nodes[0], ROLE_WORKER), 0);
    host_node_stop(&hosts.nodes[0]);
    return n;
}

TEST(test_a_takeover_is_on_disk_before_the_worker_leaves)
{
    struct host_node *n = lose_manager();
    const struct node_keys keys = n->member->identity.keys;
    int result = 1;

    HOSTS_UNTIL(&hosts, n->member->is_searching);
    flushes_watch();
    member_take_over(n->member, /*is_dry_run=*/false, on_taken_over, &result);
    HOSTS_UNTIL(&hosts, result <= 0);
    assert_int_equal(result, 0);
    expect_flush("write */takeover*", "flush */takeover*", "remove */membership");
    assert_memory_equal(&n->member->identity.keys, &keys, sizeof(keys));
    expect_flush("remove */takeover", path_of("flush %s", n->state_dir).text, NULL);
}

TEST(test_a_stored_takeover_without_a_choice_gives_its_keys_to_the_next_init)
{
    struct host_node *n = lose_manager();
    const struct node_keys keys = n->member->identity.keys;
    struct takeover_file file = { .cluster = n->member->identity.cert.cluster,
                                  .awaits_init = true,
                                  .former = n->member->file };
    struct buf bytes;

    memcpy(file.keys, &keys, sizeof(keys));
    buf_init(&bytes, MIB);
    assert_int_equal(fields_encode(&takeover_file_type, &file, &bytes, NULL), 0);
    assert_int_equal(host_leave(n, LEAVE_FORCED), 0);
    host_node_stop(n);
    assert_int_equal(state_file_write(n->state_dir, "takeover", buf_slice(&bytes)), 0);
    buf_deinit(&bytes);

    host_node_start(n);
    assert_int_equal(host_init(n), 0);
    assert_memory_equal(&n->member->identity.keys, &keys, sizeof(keys));
    HOSTS_UNTIL(&hosts, access(path_of("%s/takeover", n->state_dir).text, F_OK) < 0);
}

TEST(test_the_format_is_saved_after_the_migration_and_never_falls)
{
    const char *dir = hosts.nodes[0].state_dir;
    const struct path cache = path_of("%s/runtime/build-cache", dir);
    release_number format;
    struct errmsg why;

    assert_int_equal(state_dir_make(cache.text), 0);
    flushes_watch();
    migrate_state_dir(dir);
    expect_saved(strrchr(dir, '/') + 1, "format");
    assert_int_equal(access(cache.text, F_OK), -1);
    assert_int_equal(format_check(dir, &format, &why), 0);
    assert_int_equal(format, RELEASE_PREVIOUS);

    assert_int_equal(format_raise(dir, release_current(), &why), 0);
    migrate_state_dir(dir);
    assert_int_equal(format_check(dir, &format, &why), 0);
    assert_int_equal(format, release_current());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            test_the_format_is_saved_after_the_migration_and_never_falls, open_one, close_hosts),
        cmocka_unit_test_setup_teardown(test_each_key_is_on_disk_before_the_former_one_is_removed,
                                        open_one, close_hosts),
        cmocka_unit_test_setup_teardown(test_a_join_can_be_repeated_after_a_power_cut, open_two,
                                        close_hosts),
        cmocka_unit_test_setup_teardown(test_a_takeover_is_on_disk_before_the_worker_leaves,
                                        open_two, close_hosts),
        cmocka_unit_test_setup_teardown(
            test_a_stored_takeover_without_a_choice_gives_its_keys_to_the_next_init, open_two,
            close_hosts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
