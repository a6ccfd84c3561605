/* A manager whose state on disk is damaged has it again after a start: from its log, or from the other
 * managers. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "support_hosts.h"
#include "tests/support/unit.h"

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

static void path_of(const struct host_node *n, const char *name, char out[160])
{
    (void)snprintf(out, 160, "%s/%s", n->state_dir, name);
}

static bool exists(const struct host_node *n, const char *name)
{
    char path[160];

    path_of(n, name, path);
    return access(path, F_OK) == 0;
}

static void overwrite_store(const struct host_node *n)
{
    uint8_t noise[4096];
    char path[160];
    struct stat st;
    int fd;

    path_of(n, "store/data.mdb", path);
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

    path_of(n, "store/data.mdb", path);
    assert_int_equal(truncate(path, 8192), 0); /* the two pages that say where the others are */
}

/* As when the log no longer has what the store lacks. */
static void lose_log(const struct host_node *n)
{
    char path[160], elsewhere[160];

    path_of(n, "raft", path);
    path_of(n, "elsewhere", elsewhere);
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
    HOSTS_UNTIL(&hosts,
                host_manager(c) != NULL && store_node(manager_store(host_manager(c)), &id) != NULL);
    assert_int_not_equal(raft_id_of(a, &id), raft_id); /* the old member may have voted */
    HOSTS_UNTIL(&hosts, manager_voter_count(host_manager(a)) == 3);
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
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
