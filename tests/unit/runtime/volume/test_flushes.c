/* A volume's record, its marks and the files that were sent to it outlast a crash. */
#include <fcntl.h>
#include <stdio.h>

#include "runtime/volume/incomplete.h"
#include "runtime/volume/mirrored.h"
#include "runtime/volume/retired.h"
#include "runtime/volume/sent_files.h"
#include "runtime/volume/stranded.h"
#include "runtime/volume/volume.h"
#include "tests/support/flushes.h"
#include "tests/support/privileges.h"

static struct errmsg why;

TEST(test_a_volume_is_on_disk_when_it_is_made_and_its_files_before_it_is_removed)
{
    struct volume_store store;
    char name[CONTAINER_NAME_LEN_MAX + 1];

    assert_int_equal(volume_store_init(&store, ".", &why), 0);
    assert_int_equal(volume_ensure(&store, &(struct volume_wish){ .name = "v" }, name, &why), 0);
    expect_saved("v", "meta");
    assert_int_equal(volume_ensure(&store, &(struct volume_wish){ .name = "u" }, name, &why), 0);
    assert_int_equal(volume_name_offline(store.dir.text, "u", "named"), 0);
    expect_flush("rename */u */named", "flush *", NULL);
    assert_int_equal(dir_make("aside/_data", 0700), 0);
    assert_int_equal(volume_remove_into(&store, "v", "aside/_data", &why), 0);
    expect_flush("rename * */aside/_data", "flush */aside", "rename */v/meta *");
    volume_store_deinit(&store);
}

TEST(test_marks_are_on_disk_when_they_are_set_or_cleared)
{
    assert_int_equal(dir_make("v/_data", 0700), 0);
    assert_int_equal(retired_set("v/_data"), 0);
    expect_saved("v", "retired");
    retired_clear("v/_data");
    expect_flush("remove */retired", "flush */v", NULL);
    assert_int_equal(mirrored_set("v/_data", "image"), 0);
    expect_flush("create */mirrored", "flush */v", NULL);
    assert_int_equal(withdrawn_mark_set("./v/_data", "copy"), 0);
    expect_flush("rename * */copy/withdrawn", "flush */copy", "create */v/withdrawn");
    assert_int_equal(withdrawn_mark_set("./v/_data", "next"), 0);
    expect_flush("create */v/withdrawn", "flush */v", NULL);
    stranded_set_all(".");
    expect_saved("v", "stranded");
    incomplete_set("v/_data");
    expect_flush("attribute */_data *", "flush */_data", NULL);
    assert_int_equal(incomplete_clear("v/_data"), 0);
    expect_flush("attribute */_data *", "flush */_data", NULL);
}

static int open_nothing(UNUSED void *ctx, UNUSED const char *version)
{
    return -1;
}

static void send_version(const char *version)
{
    const int volume = open("v", O_RDONLY | O_CLOEXEC);
    const struct sent_files s = { .from_dir = open(".", O_RDONLY | O_CLOEXEC),
                                  .from_name = "files",
                                  .to_name = "",
                                  .version = version,
                                  .updates = true,
                                  .open_version = open_nothing,
                                  .hidden_dir = -1 };

    assert_int_equal(file_write("files/a", slice_of_str(version), 0600), 0);
    flushes_watch();
    assert_int_equal(sent_files_apply(&s, volume, &why), 0);
    fd_close(s.from_dir);
    fd_close(volume);
}

TEST(test_sent_files_are_on_disk_before_their_version_is)
{
    assert_int_equal(dir_make("v", 0700), 0);
    assert_int_equal(dir_make("files", 0700), 0);
    send_version("1");
    expect_flush("rename * */v/a", "syncfs */v", "attribute */v trusted.shoal_files");
    expect_flush("attribute */v *", "flush */v", NULL);
    send_version("2");
    expect_flush(NULL, "flush */v/*", "rename * */v/a");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_a_volume_is_on_disk_when_it_is_made_and_its_files_before_it_is_removed),
        FLUSH_TEST(test_marks_are_on_disk_when_they_are_set_or_cleared),
        FLUSH_TEST(test_sent_files_are_on_disk_before_their_version_is),
    };

    if (privileges_missing() != NULL) {
        (void)puts("skipped: needs root, for trusted attributes");
        return 77;
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
