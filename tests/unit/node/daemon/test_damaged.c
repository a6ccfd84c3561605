/* A manager whose state on disk is damaged has it again after a start: from its log, or from the other
 * managers. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/prng.h"
#include "base/sys/state_file.h"
#include "node/daemon/member/member_impl.h"
#include "support_hosts.h"
#include "tests/support/flushes.h"

static struct hosts hosts;

static int open_three(UNUSED void **state)
{
    hosts_open(&hosts, 3);
    return 0;
}

static int close_hosts(UNUSED void **state)
{
    hosts_close(&hosts);
    return 0;
}

static void path_in(const struct host_node *n, const char *name, char out[160])
{
    (void)snprintf(out, 160, "%s/%s", n->state_dir, name);
}

static bool exists(const struct host_node *n, const char *name)
{
    char path[160];

    path_in(n, name, path);
    return access(path, F_OK) == 0;
}

static void overwrite_store(const struct host_node *n)
{
    uint8_t noise[4096];
    char path[160];
    struct stat st;
    int fd;

    path_in(n, "store/data.mdb", path);
    fd = open(path, O_WRONLY | O_CLOEXEC);
    assert_true(fd >= 0);
    assert_int_equal(fstat(fd, &st), 0);
    memset(noise, 0x5a, sizeof(noise));
    for (off_t at = 0; at < st.st_size; at += (off_t)sizeof(noise))
        assert_int_equal(pwrite(fd, noise, sizeof(noise), at), sizeof(noise));
    assert_int_equal(close(fd), 0);
}

static void cut_store(const struct host_node *n)
{
    char path[160];

    path_in(n, "store/data.mdb", path);
    assert_int_equal(truncate(path, 8192), 0); /* the two pages that say where the others are */
}

/* As when the log no longer has what the store lacks. */
static void lose_log(const struct host_node *n)
{
    char path[160], elsewhere[160];

    path_in(n, "raft", path);
    path_in(n, "elsewhere", elsewhere);
    assert_int_equal(rename(path, elsewhere), 0);
}

TEST(test_a_damaged_store_is_made_again_from_the_log)
{
    struct host_node *n = &hosts.nodes[0];
    struct id id;

    assert_int_equal(host_init(n), 0);
    id = *host_id(n);
    for (int round = 0; round < 2; round++) {
        host_node_stop(n);
        if (round == 0)
            overwrite_store(n);
        else
            cut_store(n);
        host_node_start(n);
        assert_int_equal(member_state(n->member), MEMBER_ACTIVE);
        HOSTS_UNTIL(&hosts, hosts_leader(&hosts) == n);
        assert_non_null(store_node(manager_store(host_manager(n)), &id));
        assert_true(exists(n, "store.damaged"));
    }
}

static uint64_t raft_id_of(const struct host_node *by, const struct id *node)
{
    const struct node *n = store_node(manager_store(host_manager(by)), node);

    return n->manager == NULL ? 0 : n->manager->raft_id;
}

TEST(test_without_its_log_a_manager_gets_everything_from_the_others)
{
    struct host_node *a = &hosts.nodes[0], *b = &hosts.nodes[1], *c = &hosts.nodes[2];
    uint64_t raft_id;
    struct id id;

    assert_int_equal(host_init(a), 0);
    assert_int_equal(host_join(b, a, ROLE_MANAGER), 0);
    assert_int_equal(host_join(c, a, ROLE_MANAGER), 0);
    id = *host_id(c);
    raft_id = raft_id_of(a, &id);
    host_node_stop(c);
    overwrite_store(c);
    lose_log(c);
    host_node_start(c);
    assert_int_equal(member_state(c->member), MEMBER_ACTIVE);
    assert_false(exists(c, "store.damaged")); /* The others have not answered yet. */
    HOSTS_UNTIL(&hosts,
                host_manager(c) != NULL && store_node(manager_store(host_manager(c)), &id) != NULL);
    assert_int_not_equal(raft_id_of(a, &id), raft_id); /* the old member may have voted */
    HOSTS_UNTIL(&hosts, manager_voter_count(host_manager(a)) == 3);
    assert_true(exists(c, "store.damaged"));
}

/* Nobody else has what it had: its files stay for who can repair them. */
TEST(test_the_only_manager_does_not_give_up_its_log)
{
    struct host_node *n = &hosts.nodes[0];

    assert_int_equal(host_init(n), 0);
    host_node_stop(n);
    overwrite_store(n);
    lose_log(n);
    host_node_start(n);
    assert_true(n->has_failed);
    assert_int_equal(member_state(n->member), MEMBER_ERROR);
    assert_non_null(strstr(member_error(n->member), "the log cannot replace it"));
    assert_true(exists(n, "store/data.mdb"));
    assert_false(exists(n, "store.damaged"));
}

/* --- Sound stores */

static void set_aside(const struct host_node *n, const char *name)
{
    char path[160];

    path_in(n, name, path);
    assert_int_equal(state_dir_set_aside(path), 0);
}

/* As versions up to 0.6 did with a file that ended early. */
static void discard_store(const struct host_node *n)
{
    char path[160];

    set_aside(n, "store");
    path_in(n, "store", path);
    assert_int_equal(state_dir_make(path), 0);
}

static size_t count_configs(const struct host_node *n)
{
    return store_count(manager_store(host_manager(n)), OBJECT_CONFIG);
}

/* Returns the bytes that this adds to the log. */
static size_t create_or_remove(struct host_node *n, struct prng *prng)
{
    static uint8_t zeros[400000];
    const uint8_t bits[ID_RANDOM_LEN] = { (uint8_t)prng_below(prng, 4), 1 };
    struct config c = { .id = id_from_random(bits) };
    const struct object *old = store_get(manager_store(host_manager(n)), OBJECT_CONFIG, &c.id);
    size_t len = old != NULL ? 0 : prng_range(prng, 20000, sizeof(zeros));
    struct transaction t = { 0 };

    c.spec = (struct config_spec){ .name = c.id.text, .data = { .ptr = zeros, .len = len } };
    assert_int_equal(old != NULL ? transaction_remove(&t, OBJECT_CONFIG, old)
                                 : transaction_create(&t, OBJECT_CONFIG, config_object(&c)),
                     0);
    host_propose(n, &t);
    return len;
}

static void count_down(void *open, UNUSED int err, UNUSED const struct errmsg *why)
{
    --*(int *)open;
}

/* The log is compacted once it has 32 MiB, but keeps 5000 entries. Refused ones count too. */
static void add_many_entries(struct host_node *n)
{
    struct config absent = { .id = *host_id(n) };
    int open = 5000;

    for (int i = open; i > 0; i--) {
        struct transaction t = { 0 };

        assert_int_equal(transaction_remove(&t, OBJECT_CONFIG, config_object(&absent)), 0);
        manager_propose(host_manager(n), &t, count_down, &open);
    }
    HOSTS_UNTIL(&hosts, open == 0);
}

TEST(test_the_only_manager_always_starts_again_with_a_sound_store)
{
    struct host_node *n = &hosts.nodes[0];
    struct prng prng;

    prng_init(&prng, 1);
    assert_int_equal(host_init(n), 0);
    for (int round = 0; round < 4; round++) {
        size_t configs;

        for (size_t logged = 0; logged < (round == 0 ? 32 : 1) * MIB;)
            logged += create_or_remove(n, &prng);
        if (round == 0)
            add_many_entries(n);
        (void)create_or_remove(n, &prng);
        configs = count_configs(n);
        host_node_stop(n);
        if (round % 2 == 1)
            discard_store(n);
        host_node_start(n);
        assert_int_equal(member_state(n->member), MEMBER_ACTIVE);
        HOSTS_UNTIL(&hosts, hosts_leader(&hosts) == n);
        assert_int_equal(count_configs(n), configs);
        assert_false(exists(n, "store.damaged"));
    }
    host_node_stop(n);
    cut_store(n);
    host_node_start(n);
    assert_int_equal(member_state(n->member), MEMBER_ERROR); /* So the log was compacted. */
    assert_false(exists(n, "store.damaged"));
}

TEST(test_managers_that_all_gave_up_sound_files_take_them_back)
{
    struct host_node *all = hosts.nodes;

    assert_int_equal(host_init(all), 0);
    assert_int_equal(host_join(&all[1], all, ROLE_MANAGER), 0);
    assert_int_equal(host_join(&all[2], all, ROLE_MANAGER), 0);
    for (struct host_node *n = all; n < all + 3; n++) {
        struct member stopped = { .cfg.options = &n->options };

        host_node_stop(n);
        discard_store(n);
        set_aside(n, "raft");
        assert_int_equal(member_read_file(&stopped), 0);
        stopped.file.lost_raft_id = stopped.file.raft_id;
        stopped.file.raft_id = 0;
        assert_int_equal(member_save_file(&stopped), 0);
        fields_deinit(&member_file_type, &stopped.file);
    }
    for (struct host_node *n = all; n < all + 3; n++) {
        flushes_watch();
        host_node_start(n);
        assert_non_null(host_manager(n));
        expect_flush("rename */raft.damaged *", path_of("flush %s", n->state_dir).text,
                     path_of("rename * %s/member/member", n->state_dir).text);
    }
    HOSTS_UNTIL(&hosts, hosts_leader(&hosts) != NULL);
    assert_int_equal(host_count_managers(hosts_leader(&hosts)), 3);
}

TEST(test_an_older_store_is_not_taken_back)
{
    struct host_node *n = &hosts.nodes[0];
    char copy[160], aside[160];
    struct prng prng;

    prng_init(&prng, 1);
    assert_int_equal(host_init(n), 0);
    assert_int_equal(
        manager_write_store(hosts.dir, n->member->data_key, manager_store(host_manager(n))), 0);
    (void)create_or_remove(n, &prng);
    host_node_stop(n);
    (void)snprintf(copy, sizeof(copy), "%s/store", hosts.dir);
    path_in(n, "store.damaged", aside);
    assert_int_equal(rename(copy, aside), 0);
    host_node_start(n);
    assert_int_equal(count_configs(n), 1);
    assert_true(exists(n, "store.damaged"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_damaged_store_is_made_again_from_the_log, open_three,
                                        close_hosts),
        cmocka_unit_test_setup_teardown(
            test_without_its_log_a_manager_gets_everything_from_the_others, open_three,
            close_hosts),
        cmocka_unit_test_setup_teardown(test_the_only_manager_does_not_give_up_its_log, open_three,
                                        close_hosts),
        cmocka_unit_test_setup_teardown(
            test_the_only_manager_always_starts_again_with_a_sound_store, open_three, close_hosts),
        cmocka_unit_test_setup_teardown(test_managers_that_all_gave_up_sound_files_take_them_back,
                                        open_three, close_hosts),
        cmocka_unit_test_setup_teardown(test_an_older_store_is_not_taken_back, open_three,
                                        close_hosts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
