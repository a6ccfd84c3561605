/* The format of backups, what a restore changes, and retention. */
#include <fcntl.h>
#include <sodium.h>
#include <source_dir.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "node/shared/backup/backup_dir.h"
#include "node/shared/backup/backup_file.h"
#include "node/shared/backup/restore.h"
#include "tests/support/flushes.h"

#define HOUR (INT64_C(3600) * 1000000000)
#define NOW  (500000 * HOUR) /* 2027-01-15T08:00:00Z */

static const struct id self = { "aaaaaaaaaaaaaaaaaaaaaaaaa" },
                       other = { "bbbbbbbbbbbbbbbbbbbbbbbbb" };

static const struct join_secrets join = { 0 };

/* A cluster of two managers. */
static struct store *store;
static struct backup_draft draft;
static struct buf file;
static struct errmsg why;

static int set_up(UNUSED void **state)
{
    uint8_t seed[NODE_KEYS_SEED_LEN] = { 1 };
    struct ca_root root = { .public_key = { 1 }, .secret_key = { seed, CLUSTER_KEY_LEN } };
    struct cluster cluster = { .id = other, .roots = { &root, 1 } };
    struct manager_status manager = { .raft_id = 3 };
    struct node node = { .id = self, .spec.role = ROLE_MANAGER, .manager = &manager };
    struct identity identity = { .cert.node = self };
    struct transaction t = { .at = NOW };
    struct store_changes changes;

    node_keys_init(&identity.keys, seed);
    assert_int_equal(transaction_create(&t, OBJECT_CLUSTER, cluster_object(&cluster)), 0);
    memcpy(node.identity_key, identity.keys.identity_key, CLUSTER_KEY_LEN);
    assert_int_equal(transaction_create(&t, OBJECT_NODE, node_object(&node)), 0);
    node.id = other;
    node.identity_key[0]++;
    assert_int_equal(transaction_create(&t, OBJECT_NODE, node_object(&node)), 0);
    assert_int_equal(store_new(&store), 0);
    assert_int_equal(store_apply(store, 7, &t, &changes, NULL), 0);
    fields_deinit(&transaction_type, &t);
    assert_int_equal(backup_draft_init(&draft, store, &identity, 5, NOW, &why), 0);
    buf_init(&file, BACKUP_LEN_MAX);
    return backup_encode(&draft, &file);
}

static int tear_down(UNUSED void **state)
{
    store_free(store);
    backup_draft_deinit(&draft);
    buf_deinit(&file);
    return 0;
}

/* Takes `b`. */
static void assert_is_the_original(struct backup *b)
{
    assert_int_equal(b->created_at, NOW);
    assert_int_equal(b->boot_epoch, 5);
    assert_true(id_equal(&b->node, &self));
    assert_int_equal(store_applied(b->store), 7);
    assert_true(fields_equal(&cluster_type, store_the_cluster(b->store), store_the_cluster(store)));
    assert_true(fields_equal(&node_type, store_node(b->store, &other), store_node(store, &other)));
    backup_deinit(b);
}

TEST(test_a_backup_is_encrypted_and_has_all_objects)
{
    const uint8_t *incompressible = store_node(store, &self)->identity_key;
    struct backup b;

    assert_null(memmem(file.ptr, file.len, incompressible + 8, 8));
    assert_int_equal(backup_decode(buf_slice(&file), draft.key, &b, &why), 0);
    assert_is_the_original(&b);
}

TEST(test_format_1_and_its_derived_key_stay_readable)
{
    int fd =
        open(SOURCE_DIR "/tests/fuzz/node/shared/backup/corpus/backup/file", O_RDONLY | O_CLOEXEC);
    struct backup b;

    assert_int_equal(backup_file_read(fd, draft.key, &b, &why), 0);
    assert_int_equal(close(fd), 0);
    assert_is_the_original(&b);
}

TEST(test_any_changed_or_missing_byte_is_detected)
{
    struct backup b;

    for (size_t i = 0; i < file.len; i++) {
        int expected = i == 8 ? ERR_UNSUPPORTED : i > 8 && i < 17 ? ERR_INVALID : ERR_MALFORMED;

        assert_int_equal(backup_decode(slice_of(file.ptr, i), draft.key, &b, &why), ERR_MALFORMED);
        file.ptr[i] ^= 2;
        assert_int_equal(backup_decode(buf_slice(&file), draft.key, &b, &why), expected);
        file.ptr[i] ^= 2;
    }
}

TEST(test_the_keys_must_be_those_of_the_node)
{
    struct backup b;

    draft.record.node = other;
    buf_clear(&file);
    assert_int_equal(backup_encode(&draft, &file), 0);
    assert_int_equal(backup_decode(buf_slice(&file), draft.key, &b, &why), ERR_MALFORMED);
}

TEST(test_a_restore_leaves_one_manager_and_never_repeats_a_version)
{
    struct node ready = *store_node(store, &other); /* borrows */
    struct transaction t = { .at = NOW };
    struct store_changes changes;

    ready.status.state = NODE_READY;
    assert_int_equal(transaction_update(&t, OBJECT_NODE, node_object(&ready)), 0);
    assert_int_equal(store_apply(store, 8, &t, &changes, NULL), 0);
    fields_deinit(&transaction_type, &t);
    assert_int_equal(restore_prepare(store, &self, 9, &join, NOW), 0);
    assert_int_equal(store_node(store, &self)->manager->raft_id, 9);
    assert_int_equal(store_node(store, &other)->spec.role, ROLE_WORKER);
    assert_null(store_node(store, &other)->manager);
    assert_non_null(strstr(store_node(store, &other)->status.message, "has not reported"));
    assert_int_equal(store_applied(store), NOW / 1000);
    assert_int_equal(restore_prepare(store, &self, 11, &join, NOW - HOUR),
                     0); /* a clock that is behind */
    assert_int_equal(store_applied(store), NOW / 1000 + 1);
}

TEST(test_a_restore_ends_an_upgrade_or_reboot)
{
    const struct cluster *cluster = store_the_cluster(store);
    const struct maintenance run = {
        .id = cluster->id, .run = self, .action = MAINTENANCE_REBOOT, .epoch = cluster->epoch
    };
    struct transaction t = { .at = NOW };
    struct store_changes changes;

    assert_int_equal(transaction_create(&t, OBJECT_MAINTENANCE, maintenance_object(&run)), 0);
    assert_int_equal(store_apply(store, store_applied(store) + 1, &t, &changes, NULL), 0);
    fields_deinit(&transaction_type, &t);
    assert_int_equal(restore_prepare(store, &self, 9, &join, NOW), 0);
    assert_int_not_equal(store_the_cluster(store)->epoch, run.epoch);
}

static void add_at(const char *dir, wall_ns time)
{
    draft.record.created_at = time;
    flushes_watch();
    assert_int_equal(backup_dir_add(dir, &draft, 2, &why), 0);
    expect_flush("write *", path_of("flush %s/*", dir).text, "rename *");
    expect_flush("rename *", path_of("flush %s", dir).text, NULL);
}

TEST(test_retention_removes_only_the_oldest_backups_of_this_node)
{
    static const char *const foreign[] = {
        "notes",
        "shoal-bbbbbbbbbbbbbbbbbbbbbbbbb-20200101T000000Z.backup",
        "shoal-aaaaaaaaaaaaaaaaaaaaaaaaa-20200101T000000Z.backup.keep",
    };
    char dir[] = "/tmp/shoal-backup.XXXXXX";
    int fd;

    assert_non_null(mkdtemp(dir));
    fd = open(dir, O_RDONLY | O_CLOEXEC);
    for (size_t i = 0; i < ARRAY_LEN(foreign); i++)
        assert_int_equal(close(openat(fd, foreign[i], O_CREAT | O_CLOEXEC, 0600)), 0);
    assert_int_equal(backup_dir_newest(dir, &self, NOW), 0);
    for (wall_ns i = 1; i <= 3; i++)
        add_at(dir, NOW + i * HOUR);
    assert_int_equal(backup_dir_newest(dir, &self, NOW + 9 * HOUR), NOW + 3 * HOUR);

    assert_int_equal(backup_dir_newest(dir, &self, NOW), 0); /* the clock was set back */
    add_at(dir, NOW);
    assert_int_equal(unlinkat(fd, "shoal-aaaaaaaaaaaaaaaaaaaaaaaaa-20270115T080000Z.backup", 0), 0);
    assert_int_equal(unlinkat(fd, "shoal-aaaaaaaaaaaaaaaaaaaaaaaaa-20270115T110000Z.backup", 0), 0);
    for (size_t i = 0; i < ARRAY_LEN(foreign); i++)
        assert_int_equal(unlinkat(fd, foreign[i], 0), 0);
    assert_int_equal(close(fd), 0);
    assert_int_equal(rmdir(dir), 0);
}

#define WITH_BACKUP(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

TEST(test_a_restore_withdraws_moves_and_deletions)
{
    struct volume_leftover discard = {
        .copy_id = self, .node_id = other, .action = COPY_RECEIVE, .discards = true
    };
    struct volume_move move = { .id = self, .copy = { .id = self, .node_id = other } };
    const struct volume v = {
        .id = self, .name = (char[]){ "a" }, .move = &move, .leftovers = { &discard, 1 }
    };
    struct transaction t = { .at = NOW };
    struct store_changes changes;

    assert_int_equal(transaction_create(&t, OBJECT_VOLUME, volume_object(&v)), 0);
    assert_int_equal(store_apply(store, store_applied(store) + 1, &t, &changes, NULL), 0);
    fields_deinit(&transaction_type, &t);
    assert_int_equal(restore_prepare(store, &self, 9, &join, NOW), 0);
    assert_null(store_volume(store, &self)->move);
    assert_false(store_volume(store, &self)->leftovers.items[0].discards);
    assert_true(store_node(store, &other)->description.volumes.is_stale);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_BACKUP(test_a_backup_is_encrypted_and_has_all_objects),
        WITH_BACKUP(test_format_1_and_its_derived_key_stay_readable),
        WITH_BACKUP(test_any_changed_or_missing_byte_is_detected),
        WITH_BACKUP(test_the_keys_must_be_those_of_the_node),
        WITH_BACKUP(test_a_restore_leaves_one_manager_and_never_repeats_a_version),
        WITH_BACKUP(test_a_restore_ends_an_upgrade_or_reboot),
        WITH_BACKUP(test_a_restore_withdraws_moves_and_deletions),
        WITH_BACKUP(test_retention_removes_only_the_oldest_backups_of_this_node),
    };

    return sodium_init() < 0 ? 1 : cmocka_run_group_tests(tests, NULL, NULL);
}
