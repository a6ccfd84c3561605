/* Layers that are unpacked while they arrive: only verified ones are handed over, and the rest leaves nothing. */
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>

#include "base/err.h"
#include "runtime/host/tree.h"
#include "runtime/image/intake.h"
#include "tests/support/unit.h"

#define FILE_LEN (256 * KIB)

static char dir[64];
static struct image_store store;
static struct intake *intake;
static struct errmsg errmsg;
static atomic_bool never, closing;

struct tar {
    uint8_t bytes[FILE_LEN + 64 * KIB];
    size_t len;
};

static struct slice make_tar(struct tar *t, const char *name, int filter)
{
    static uint8_t contents[FILE_LEN];
    struct archive *a = archive_write_new();
    struct archive_entry *entry = archive_entry_new();

    memset(contents, 'x', sizeof(contents));
    assert_int_equal(archive_write_set_format_ustar(a), ARCHIVE_OK);
    assert_int_equal(archive_write_add_filter(a, filter), ARCHIVE_OK);
    assert_int_equal(archive_write_open_memory(a, t->bytes, sizeof(t->bytes), &t->len), ARCHIVE_OK);
    archive_entry_set_pathname(entry, name);
    archive_entry_set_mode(entry, AE_IFREG | 0644);
    archive_entry_set_uid(entry, getuid());
    archive_entry_set_gid(entry, getgid());
    archive_entry_set_size(entry, FILE_LEN);
    assert_int_equal(archive_write_header(a, entry), ARCHIVE_OK);
    assert_int_equal(archive_write_data(a, contents, FILE_LEN), FILE_LEN);
    assert_int_equal(archive_write_free(a), ARCHIVE_OK);
    archive_entry_free(entry);
    return slice_of(t->bytes, t->len);
}

static void open_store(void)
{
    (void)snprintf(dir, sizeof(dir), "/tmp/shoal-intake-XXXXXX");
    assert_non_null(mkdtemp(dir));
    assert_int_equal(image_store_init(&store, dir, &errmsg), 0);
    atomic_store(&closing, false);
    intake = intake_new(&store, &closing);
}

static int refuse_layer(UNUSED void *arg, UNUSED int dir_fd, const char *name)
{
    return strcmp(name, "chain") == 0 ? 0 : ERR_EXISTS;
}

static void close_store_without_layers(void)
{
    intake_free(intake);
    assert_int_equal(dir_each(store.layers.dir.text, refuse_layer, NULL), 0);
    image_store_deinit(&store);
    assert_int_equal(tree_remove(dir), 0);
}

static void begin(struct blob_writer *w, struct slice bytes)
{
    assert_int_equal(blob_write_begin(&store.blobs, w), 0);
    intake_follow(intake, w);
    assert_int_equal(blob_write(w, bytes), 0);
}

static struct digest receive(struct slice bytes)
{
    struct blob_writer w = { 0 };
    struct digest digest;

    begin(&w, bytes);
    assert_int_equal(blob_write_commit(&store.blobs, &w, NULL, &digest), 0);
    return digest;
}

static void wait_for_first_layers_file(void)
{
    struct path file = path_of("%s/file", layer_root(&store.layers, 1).text);

    for (int i = 0; i < 60000 && access(file.text, F_OK) < 0; i++)
        uv_sleep(1);
    assert_int_equal(access(file.text, F_OK), 0);
}

static int take(struct digest blob, const struct digest *diff_id)
{
    struct layer_unpack layer = { 0 };
    int rc = intake_take(intake, &blob, &never, &layer, &errmsg);

    if (rc == 0 && diff_id != NULL) {
        struct digest actual = layer_unpack_diff_id(&layer);

        assert_string_equal(actual.text, diff_id->text);
        assert_int_equal(layer.unpack->bytes, FILE_LEN);
    }
    layer_unpack_abort(&store.layers, &layer);
    return rc;
}

TEST(test_a_layer_is_unpacked_while_it_arrives_and_handed_over_once_it_is_verified)
{
    static struct tar t;
    struct slice tar = make_tar(&t, "file", ARCHIVE_FILTER_NONE);
    struct digest digest = digest_of(tar);
    struct blob_writer w = { 0 };

    open_store();
    begin(&w, slice_of(tar.ptr, tar.len / 2));
    wait_for_first_layers_file();
    assert_int_equal(blob_write(&w, slice_of(tar.ptr + tar.len / 2, tar.len - tar.len / 2)), 0);
    assert_int_equal(take(digest, NULL), ERR_NOT_FOUND);
    assert_int_equal(blob_write_commit(&store.blobs, &w, &digest, NULL), 0);
    assert_int_equal(take(digest, &digest), 0);
    assert_int_equal(take(digest, NULL), ERR_NOT_FOUND);
    close_store_without_layers();
}

TEST(test_the_diff_id_of_a_packed_layer_is_that_of_its_plain_bytes)
{
    static struct tar t;
    struct digest plain = digest_of(make_tar(&t, "file", ARCHIVE_FILTER_NONE));

    open_store();
    assert_int_equal(take(receive(make_tar(&t, "file", ARCHIVE_FILTER_GZIP)), &plain), 0);
    close_store_without_layers();
}

TEST(test_bytes_of_another_digest_give_no_layer)
{
    static struct tar t;
    struct digest wanted = digest_of(make_tar(&t, "other", ARCHIVE_FILTER_NONE));
    struct slice tar = make_tar(&t, "file", ARCHIVE_FILTER_NONE);
    struct blob_writer w = { 0 };

    open_store();
    begin(&w, tar);
    wait_for_first_layers_file();
    assert_int_equal(blob_write_commit(&store.blobs, &w, &wanted, NULL), ERR_CORRUPT);
    assert_int_equal(take(wanted, NULL), ERR_NOT_FOUND);
    assert_int_equal(take(digest_of(tar), NULL), ERR_NOT_FOUND);
    close_store_without_layers();
}

TEST(test_a_blob_that_starts_anew_has_nothing_of_its_first_bytes)
{
    static struct tar t;
    struct slice tar = make_tar(&t, "file", ARCHIVE_FILTER_NONE);
    struct layer_unpack layer = { 0 };
    struct blob_writer w = { 0 };
    struct digest digest;

    open_store();
    begin(&w, tar);
    wait_for_first_layers_file();
    assert_int_equal(blob_write_restart(&w), 0);
    intake_follow(intake, &w);
    assert_int_equal(blob_write(&w, make_tar(&t, "other", ARCHIVE_FILTER_NONE)), 0);
    assert_int_equal(blob_write_commit(&store.blobs, &w, NULL, &digest), 0);
    assert_int_equal(intake_take(intake, &digest, &never, &layer, &errmsg), 0);
    assert_int_equal(faccessat(layer.unpack->root_fd, "other", F_OK, 0), 0);
    assert_int_equal(faccessat(layer.unpack->root_fd, "file", F_OK, 0), -1);
    layer_unpack_abort(&store.layers, &layer);
    close_store_without_layers();
}

TEST(test_a_refused_layer_is_reported_to_who_takes_it)
{
    static struct tar t;

    open_store();
    assert_int_equal(take(receive(make_tar(&t, "../file", ARCHIVE_FILTER_NONE)), NULL),
                     ERR_MALFORMED);
    assert_non_null(strstr(errmsg.text, "escapes the layer"));
    close_store_without_layers();
}

TEST(test_layers_wait_for_a_thread_and_those_that_nobody_takes_are_removed)
{
    static struct tar t;
    struct slice tar = make_tar(&t, "file", ARCHIVE_FILTER_NONE);
    struct blob_writer stalled[UNPACK_THREADS] = { 0 };
    struct layer_unpack layer = { 0 };
    atomic_bool stop = true;
    struct digest digest;

    open_store();
    for (size_t i = 0; i < UNPACK_THREADS; i++)
        begin(&stalled[i], slice_of(tar.ptr, tar.len / 2));
    (void)receive(tar);
    digest = receive(make_tar(&t, "other", ARCHIVE_FILTER_NONE));
    assert_int_equal(intake_take(intake, &digest, &stop, &layer, &errmsg), ERR_CLOSED);
    for (size_t i = 0; i < UNPACK_THREADS; i++)
        blob_write_abort(&store.blobs, &stalled[i]);
    assert_int_equal(take(digest, &digest), 0);
    close_store_without_layers();
}

TEST(test_closing_ends_the_unpacking)
{
    static struct tar t;

    open_store();
    atomic_store(&closing, true);
    assert_int_equal(take(receive(make_tar(&t, "file", ARCHIVE_FILTER_NONE)), NULL), ERR_CLOSED);
    close_store_without_layers();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            test_a_layer_is_unpacked_while_it_arrives_and_handed_over_once_it_is_verified),
        cmocka_unit_test(test_the_diff_id_of_a_packed_layer_is_that_of_its_plain_bytes),
        cmocka_unit_test(test_bytes_of_another_digest_give_no_layer),
        cmocka_unit_test(test_a_blob_that_starts_anew_has_nothing_of_its_first_bytes),
        cmocka_unit_test(test_a_refused_layer_is_reported_to_who_takes_it),
        cmocka_unit_test(test_layers_wait_for_a_thread_and_those_that_nobody_takes_are_removed),
        cmocka_unit_test(test_closing_ends_the_unpacking),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
