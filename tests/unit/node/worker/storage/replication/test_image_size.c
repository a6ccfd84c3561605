/* The size that a mirrored volume needs for a tree of files. */
#include "node/worker/storage/replication/image_size.h"
#include "tests/support/unit.h"

TEST(test_the_size_covers_blocks_inodes_and_the_last_failure)
{
    static const struct {
        uint64_t megabytes, inodes, too_small;
        uint32_t inodes_per_group;
        uint64_t size;
    } rows[] = {
        { 0, 1, 0, 0, 32 },         { 160, 10, 110, 16384, 256 }, /* blocks */
        { 1, 100000, 0, 0, 896 },                                 /* inodes of a new file system */
        { 1, 5000, 26, 4096, 256 }, /* one that was made with 32 MiB gains none up to 128 MiB */
        { 1, 3000, 26, 4096, 96 },  { 10, 10, 1000, 16384, 1312 }, /* the estimate was wrong */
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        assert_int_equal(
            image_size_for((struct tree_size){ .inodes = rows[i].inodes,
                                               .block_bytes = rows[i].megabytes * MIB },
                           rows[i].too_small * MIB, rows[i].inodes_per_group),
            rows[i].size * MIB);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_size_covers_blocks_inodes_and_the_last_failure),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
