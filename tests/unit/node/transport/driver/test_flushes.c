/* The jobs of Raft's log reach the disk as they ask. */
#include "node/transport/driver/raft_disk.h"
#include "tests/support/flushes.h"

static struct raft_disk *disk;

static void run(struct disk_op op)
{
    assert_int_equal(raft_disk_run(disk, &(struct disk_job){ &op, 1 }), 0);
}

static void ignore_end(UNUSED void *ctx)
{
}

TEST(test_the_directory_each_sync_and_each_fill_reach_the_disk)
{
    uv_loop_t loop;

    assert_int_equal(uv_loop_init(&loop), 0);
    assert_int_equal(raft_disk_open(&loop, "raft", &(struct raft_disk_events){ 0 }, &disk), 0);
    expect_flush("create */raft", "flush */top", NULL);
    run((struct disk_op){ .kind = DISK_WRITE, .file = "a", .data = slice_of_str("entry") });
    run((struct disk_op){ .kind = DISK_SYNC, .file = "a" });
    expect_flush("write */a", "flush */a", NULL);
    run((struct disk_op){ .kind = DISK_FILL, .file = "b", .len = 4096 });
    expect_flush("write */b", "flush */b", NULL);
    run((struct disk_op){ .kind = DISK_RENAME, .file = "b", .to = "c" });
    run((struct disk_op){ .kind = DISK_SYNC_DIR });
    expect_flush("rename * */c", "flush */raft", NULL);
    raft_disk_close(disk, ignore_end, NULL);
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_the_directory_each_sync_and_each_fill_reach_the_disk),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
