/* Autolock: a manager's state needs the unlock key after a start. */
#include <errno.h>
#include <ftw.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "node/daemon/member/member_rekey.h"
#include "node/shared/identity/unlock_key.h"
#include "support_hosts.h"
#include "tests/support/unit.h"

static struct hosts hosts;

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

static void on_unlocked(void *owner, int err, const char *why)
{
    struct host_node *n = owner;

    (void)why;
    n->is_done = true;
    n->err = err;
}

static int unlock(struct host_node *n, const char *key)
{
    n->is_done = false;
    member_unlock(n->member, key, on_unlocked, n);
    HOSTS_UNTIL(&hosts, n->is_done);
    return n->err;
}

static void read_key(const struct host_node *n, char out[UNLOCK_KEY_TEXT_LEN])
{
    const struct cluster *c = store_the_cluster(manager_store(host_manager(n)));

    assert_int_equal(c->unlock_key.len, UNLOCK_KEY_LEN);
    unlock_key_format(c->unlock_key.ptr, out);
}

static void set_auto_lock(struct host_node *n, bool is_on)
{
    struct cluster_spec spec = { .encryption = { .auto_lock = is_on } };
    static uint8_t calls;
    const uint8_t key[UNLOCK_KEY_LEN] = { ++calls };
    struct manager *m = host_manager(n);
    struct transaction t = { 0 };
    struct errmsg why = { "" };
    struct admit admit;

    manager_admit(m, &admit, &t, &why);
    assert_int_equal(
        admit_cluster_change(
            &admit, store_the_cluster(manager_store(m))->version.index,
            &(struct cluster_change){ .spec = &spec, .unlock_key = slice_of(key, sizeof(key)) }),
        0);
    host_propose(n, &t);
}

/* --- What is on the disk */

static struct {
    const uint8_t *bytes;
    size_t len;
    bool is_found;
} wanted;

static int search(const char *path, const struct stat *st, int flag, struct FTW *ftw)
{
    char *text;
    FILE *file;

    (void)ftw;
    if (flag != FTW_F || !S_ISREG(st->st_mode) || st->st_size == 0)
        return 0;
    file = fopen(path, "r");
    if (file == NULL && errno == ENOENT)
        return 0; /* a thread of the node has renamed it */
    text = malloc((size_t)st->st_size);
    assert_non_null(file);
    assert_non_null(text);
    if (memmem(text, fread(text, 1, (size_t)st->st_size, file), wanted.bytes, wanted.len) != NULL) {
        print_message("  found in %s\n", path);
        wanted.is_found = true;
    }
    free(text);
    assert_int_equal(fclose(file), 0);
    return 0;
}

static bool is_on_disk(const struct host_node *n, const uint8_t *bytes, size_t len)
{
    wanted.bytes = bytes;
    wanted.len = len;
    wanted.is_found = false;
    assert_int_equal(nftw(n->state_dir, search, 16, FTW_PHYS), 0);
    return wanted.is_found;
}

static void read_data_key(const struct host_node *n, uint8_t out[32])
{
    char path[128];
    FILE *file;

    (void)snprintf(path, sizeof(path), "%s/member/data-key", n->state_dir);
    file = fopen(path, "r");
    assert_non_null(file);
    assert_int_equal(fread(out, 1, 32, file), 32);
    assert_int_equal(fclose(file), 0);
}

static bool is_unlocked(const struct host_node *n)
{
    char path[128];

    (void)snprintf(path, sizeof(path), "%s/member/data-key", n->state_dir);
    return access(path, F_OK) == 0;
}

TEST(test_a_locked_manager_needs_the_key_after_a_start)
{
    struct host_node *n = &hosts.nodes[0];
    char key[UNLOCK_KEY_TEXT_LEN];
    uint8_t data_key[32];
    struct id id;

    assert_int_equal(host_init(n), 0);
    id = *host_id(n);
    read_data_key(n, data_key);
    assert_true(is_on_disk(n, data_key, sizeof(data_key)));
    set_auto_lock(n, true);
    assert_false(is_on_disk(n, data_key, sizeof(data_key)));
    read_key(n, key);

    host_node_stop(n);
    host_node_start(n);
    assert_int_equal(member_state(n->member), MEMBER_LOCKED);
    assert_null(host_manager(n));
    assert_int_equal(host_init(n), ERR_EXISTS);
    assert_int_equal(unlock(n, "SWMKEY-1-AQIDBAUGBwgJCgsMDQ4PEBESExQVFhcYGRobHB0eHyA"),
                     ERR_UNAUTHENTICATED);
    assert_int_equal(unlock(n, "no key"), ERR_UNAUTHENTICATED);
    assert_int_equal(unlock(n, key), 0);
    assert_true(id_equal(host_id(n), &id));
    HOSTS_UNTIL(&hosts, hosts_leader(&hosts) == n);
    assert_int_equal(unlock(n, key), ERR_CONFLICT);

    set_auto_lock(n, false);
    host_node_stop(n);
    host_node_start(n);
    assert_int_equal(member_state(n->member), MEMBER_ACTIVE);
}

/* False also when a plan was first, or when the leader has stepped down because the other was away. */
static bool demotes(const struct id *id)
{
    struct host_node *leader = hosts_leader(&hosts);

    return leader != NULL && host_set_role(leader, id, ROLE_WORKER) == 0;
}

TEST(test_every_manager_is_locked_and_a_demoted_one_is_not)
{
    struct host_node *a = &hosts.nodes[0], *b = &hosts.nodes[1];
    struct cluster_spec spec = { .encryption = { .auto_lock = true } };
    char key[UNLOCK_KEY_TEXT_LEN];
    struct id id;

    assert_int_equal(host_init_as(a, &spec), 0);
    read_key(a, key);
    assert_int_equal(host_join(b, a, ROLE_MANAGER), 0);
    id = *host_id(b);
    host_node_stop(b);
    host_node_start(b);
    assert_int_equal(member_state(b->member), MEMBER_LOCKED);
    assert_int_equal(unlock(b, key), 0);
    HOSTS_UNTIL(&hosts, demotes(&id));
    HOSTS_UNTIL(&hosts, host_manager(b) == NULL && host_count_managers(a) == 1);
    HOSTS_UNTIL(&hosts, is_unlocked(b));
    host_node_stop(b);
    host_node_start(b);
    assert_int_equal(member_state(b->member), MEMBER_ACTIVE);
}

TEST(test_a_node_whose_key_is_lost_can_leave)
{
    struct host_node *n = &hosts.nodes[0];
    struct cluster_spec spec = { .encryption = { .auto_lock = true } };

    assert_int_equal(host_init_as(n, &spec), 0);
    host_node_stop(n);
    host_node_start(n);
    assert_int_equal(host_leave(n, LEAVE_CAREFULLY), ERR_NOT_FOUND);
    assert_int_equal(host_leave(n, LEAVE_FORCED), 0);
    assert_int_equal(member_state(n->member), MEMBER_NONE);
    assert_int_equal(host_init(n), 0);
}

/* --- A new data key */

static bool has_file(const struct host_node *n, const char *name)
{
    return access(path_of("%s/%s", n->state_dir, name).text, F_OK) == 0;
}

static void restart(struct host_node *n)
{
    host_node_stop(n);
    host_node_start(n);
}

/* The manager has all that it had, and nothing counted as damaged. */
static void unlock_whole(struct host_node *n, const char *key)
{
    char again[UNLOCK_KEY_TEXT_LEN];

    assert_int_equal(unlock(n, key), 0);
    HOSTS_UNTIL(&hosts, hosts_leader(&hosts) == n);
    read_key(n, again);
    assert_string_equal(again, key);
    assert_false(has_file(n, "store.damaged"));
    assert_false(has_file(n, "agent/assignment.corrupt"));
    assert_false(has_file(n, REKEY_DIR));
}

static void init_and_lock(struct host_node *n, char key[UNLOCK_KEY_TEXT_LEN], uint8_t old[32])
{
    assert_int_equal(host_init(n), 0);
    read_data_key(n, old);
    set_auto_lock(n, true);
    read_key(n, key);
    HOSTS_UNTIL(&hosts, has_file(n, "agent/assignment"));
}

TEST(test_a_full_disk_only_delays_the_new_data_key)
{
    struct host_node *n = &hosts.nodes[0];
    struct rlimit usual, small;
    char key[UNLOCK_KEY_TEXT_LEN];
    uint8_t old[32], raw[UNLOCK_KEY_LEN];
    struct member *m;
    int rc;

    init_and_lock(n, key, old);
    restart(n);
    m = n->member;
    assert_int_equal(unlock_key_parse(key, raw), 0);
    assert_int_equal(member_read_file(m), 0);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &usual), 0);
    small = (struct rlimit){ .rlim_cur = 8 << 20, .rlim_max = usual.rlim_max }; /* half a segment */
    assert_true(signal(SIGXFSZ, SIG_IGN) != SIG_ERR);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &small), 0);
    rc = rekey_run(m, raw);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &usual), 0);
    assert_int_equal(rc, 0);
    assert_memory_equal(m->data_key, old, 32);
    assert_false(has_file(n, REKEY_DIR));

    restart(n);
    unlock_whole(n, key);
    assert_memory_not_equal(n->member->data_key, old, 32);
    memcpy(old, n->member->data_key, 32);
    restart(n);
    unlock_whole(n, key);
    assert_memory_equal(n->member->data_key, old, 32); /* once is enough */
}

TEST(test_the_data_key_changes_despite_a_crash_after_any_step)
{
    struct host_node *n = &hosts.nodes[0];
    char key[UNLOCK_KEY_TEXT_LEN];
    uint8_t old[32], raw[UNLOCK_KEY_LEN];

    init_and_lock(n, key, old);
    assert_int_equal(unlock_key_parse(key, raw), 0);
    for (unsigned last = 2; last < REKEY_STEPS; last++) { /* the first three do the same */
        struct rekey r = { .unlock_key = raw, .key = { (uint8_t)last } };

        restart(n);
        r.m = n->member;
        assert_int_equal(
            identity_unlock(path_of("%s/node", n->state_dir).text, raw, old, &r.m->identity), 0);
        memcpy(r.m->data_key, old, 32);
        assert_int_equal(member_read_file(r.m), 0);
        assert_int_equal(rekey_mark(r.m), 0);
        for (unsigned step = 0; step <= last; step++)
            assert_int_equal(rekey_step(&r, step), 0);
        restart(n);
        unlock_whole(n, key);
        assert_memory_not_equal(n->member->data_key, old, 32);
    }
}

/* --- A store that is behind the keys */

/* Turns autolock on or rotates its key, and crashes before the store on disk has the change. */
static void change_key_and_crash(struct host_node *n, char key[UNLOCK_KEY_TEXT_LEN])
{
    assert_int_equal(
        manager_write_store(hosts.dir, n->member->data_key, manager_store(host_manager(n))), 0);
    set_auto_lock(n, true);
    read_key(n, key);
    host_node_stop(n);
    assert_int_equal(file_rename(path_of("%s/store/data.mdb", hosts.dir).text,
                                 path_of("%s/store/data.mdb", n->state_dir).text),
                     0);
    host_node_start(n);
}

static bool is_locked_with(const struct host_node *n, const char *key)
{
    uint8_t raw[UNLOCK_KEY_LEN], data_key[32];
    struct identity self = { 0 };
    int rc = unlock_key_parse(key, raw);

    if (rc == 0)
        rc = identity_unlock(path_of("%s/node", n->state_dir).text, raw, data_key, &self);
    identity_deinit(&self);
    return rc == 0 && !is_unlocked(n);
}

TEST(test_an_older_store_undoes_neither_autolock_nor_a_rotation)
{
    struct host_node *n = &hosts.nodes[0];
    char key[UNLOCK_KEY_TEXT_LEN];

    assert_int_equal(host_init(n), 0);
    for (int round = 0; round < 2; round++) {
        change_key_and_crash(n, key);
        member_unlock(n->member, key, on_unlocked, n); /* The log is replayed only afterwards. */
        assert_int_equal(n->err, 0);
        assert_true(is_locked_with(n, key));
        HOSTS_UNTIL(&hosts, hosts_leader(&hosts) == n);
    }
}

TEST(test_a_data_key_that_a_crash_left_is_removed_before_the_unlock)
{
    struct host_node *n = &hosts.nodes[0];
    char key[UNLOCK_KEY_TEXT_LEN];
    uint8_t old[32];

    init_and_lock(n, key, old);
    assert_int_equal(member_save_data_key(n->member), 0);
    restart(n);
    assert_false(is_on_disk(n, old, sizeof(old)));
    unlock_whole(n, key);
}

static void check_no_first_key(void *ctx, UNUSED const struct store_changes *changes)
{
    const struct member *m = ((struct host_node *)ctx)->member;

    if (m->has_unlock_key)
        assert_memory_equal(m->unlock_key, hosts.nodes[0].member->unlock_key, UNLOCK_KEY_LEN);
}

TEST(test_a_new_manager_never_locks_with_a_discarded_key)
{
    struct host_node *a = &hosts.nodes[0], *b = &hosts.nodes[1];
    char key[UNLOCK_KEY_TEXT_LEN];

    assert_int_equal(host_init(a), 0);
    set_auto_lock(a, true);
    set_auto_lock(a, true);
    read_key(a, key);
    b->member->cfg.on_changed = check_no_first_key;
    assert_int_equal(host_join(b, a, ROLE_MANAGER), 0);
    assert_true(is_locked_with(b, key));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_a_locked_manager_needs_the_key_after_a_start, open_two,
                                        close_hosts),
        cmocka_unit_test_setup_teardown(test_every_manager_is_locked_and_a_demoted_one_is_not,
                                        open_two, close_hosts),
        cmocka_unit_test_setup_teardown(test_a_node_whose_key_is_lost_can_leave, open_two,
                                        close_hosts),
        cmocka_unit_test_setup_teardown(test_a_full_disk_only_delays_the_new_data_key, open_two,
                                        close_hosts),
        cmocka_unit_test_setup_teardown(test_the_data_key_changes_despite_a_crash_after_any_step,
                                        open_two, close_hosts),
        cmocka_unit_test_setup_teardown(test_an_older_store_undoes_neither_autolock_nor_a_rotation,
                                        open_two, close_hosts),
        cmocka_unit_test_setup_teardown(
            test_a_data_key_that_a_crash_left_is_removed_before_the_unlock, open_two, close_hosts),
        cmocka_unit_test_setup_teardown(test_a_new_manager_never_locks_with_a_discarded_key,
                                        open_two, close_hosts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
