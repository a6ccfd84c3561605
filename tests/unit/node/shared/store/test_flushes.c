/* A commit to the store's copy on disk is durable, so that the log may be compacted. */
#include "node/shared/store/store_disk.h"
#include "tests/support/flushes.h"

static struct store_disk *disk;
static struct store *store;

static void open_and_commit(void)
{
    static const uint8_t key[STORE_DISK_KEY_LEN];
    struct store_batch *batch;

    assert_int_equal(store_new(&store), 0);
    assert_int_equal(store_disk_open("store", key, &disk, &(struct errmsg){ "" }), 0);
    assert_int_equal(store_batch_new(&batch), 0);
    assert_int_equal(store_batch_replace(batch, store), 0);
    flushes_watch();
    assert_int_equal(store_disk_commit(disk, batch), 0);
    store_batch_free(batch);
}

static void close_all(void)
{
    store_disk_close(disk);
    store_free(store);
}

TEST(test_a_commit_is_on_disk_when_it_returns)
{
    open_and_commit();
    expect_flush("write */data.mdb", "flush */data.mdb", NULL);
    close_all();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_a_commit_is_on_disk_when_it_returns),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
