/* A blob is on disk before it has its name. */
#include <archive.h>
#include <archive_entry.h>

#include "runtime/image/intake.h"
#include "tests/support/flushes.h"

#define WHOLE "rename * */blobs/sha256/*"

static struct image_store store;
static struct errmsg why;

static struct slice make_tar(void)
{
    static uint8_t contents[256 * KIB], bytes[sizeof(contents) + 64 * KIB];
    struct archive *a = archive_write_new();
    struct archive_entry *entry = archive_entry_new();
    size_t len;

    assert_int_equal(archive_write_set_format_ustar(a), 0);
    assert_int_equal(archive_write_open_memory(a, bytes, sizeof(bytes), &len), 0);
    archive_entry_set_pathname(entry, "file");
    archive_entry_set_mode(entry, AE_IFREG | 0644);
    archive_entry_set_size(entry, sizeof(contents));
    assert_int_equal(archive_write_header(a, entry), 0);
    assert_int_equal(archive_write_data(a, contents, sizeof(contents)), sizeof(contents));
    assert_int_equal(archive_write_free(a), 0);
    archive_entry_free(entry);
    return slice_of(bytes, len);
}

TEST(test_a_blob_is_flushed_before_it_is_published)
{
    static uint8_t bytes[8 * MIB];
    struct digest digest;

    assert_int_equal(image_store_init(&store, ".", &why), 0);
    assert_int_equal(blob_put(&store.blobs, slice_of(bytes, sizeof(bytes)), &digest), 0);
    expect_flush(NULL, "write-back */blobs/tmp/*", WHOLE); /* so that the flush is short */
    expect_flush("write */blobs/tmp/*", "flush */blobs/tmp/*", WHOLE);
    expect_flush(WHOLE, "flush */blobs/sha256", NULL);
    image_store_deinit(&store);
}

TEST(test_a_pending_blob_is_flushed_when_its_intake_ends_or_its_layer_is_settled)
{
    assert_int_equal(image_store_init(&store, ".", &why), 0);
    for (int settles = 0; settles <= 1; settles++) {
        struct intake *intake = intake_new(&store, NULL);
        struct blob_writer w = { 0 };
        struct digest digest;

        flushes_watch();
        assert_int_equal(blob_write_begin(&store.blobs, &w), 0);
        intake_follow(intake, &w);
        assert_int_equal(blob_write(&w, make_tar()), 0);
        assert_int_equal(blob_write_commit(&store.blobs, &w, NULL, &digest), 0);
        if (settles)
            assert_int_equal(blob_settle(&store.blobs, &digest, &digest), 0);
        else
            intake_free(intake);
        expect_flush("create */blobs/tmp/*", "flush */blobs/tmp/*", WHOLE);
        if (settles)
            intake_free(intake);
    }
    image_store_deinit(&store);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_a_blob_is_flushed_before_it_is_published),
        FLUSH_TEST(test_a_pending_blob_is_flushed_when_its_intake_ends_or_its_layer_is_settled),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
