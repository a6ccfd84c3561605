/* The files of a mirrored volume's copy reach the disk before anything relies on them. */
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/wait.h>
#include <unistd.h>

#include <sodium.h>

#include "base/sys/clock.h"
#include "base/sys/process.h"
#include "mirror/image.h"
#include "mirror/point_files.h"
#include "mirror/program/commands.h"
#include "mirror/program/disk.h"
#include "mirror/program/switch.h"
#include "mirror/write_back.h"
#include "tests/support/flushes.h"
#include "tests/support/skip.h"

static uint8_t sector[MIRROR_SECTOR_LEN] = { 1 };
static struct mirror_image image;
static struct errmsg why;

static void open_image(void)
{
    static uint8_t dirty[MIRROR_MARKS_LEN];

    assert_true(sodium_init() >= 0);
    assert_int_equal(mirror_image_allocate(".", MIB), 0);
    assert_int_equal(mirror_image_complete("."), 0);
    flushes_watch();
    assert_int_equal(mirror_image_open(".", &image), 0);
    assert_int_equal(mirror_image_open_checksums(&image, ".", dirty), 0);
}

static void close_image(void)
{
    fd_close(image.checksums_fd);
    fd_close(image.dir_fd);
    mirror_image_close(&image);
}

TEST(test_a_copy_exists_only_when_all_its_files_are_on_disk)
{
    assert_true(sodium_init() >= 0);
    assert_int_equal(mirror_image_allocate(".", MIB), 0);
    expect_flush("write */image", "flush */image", NULL);
    flushes_watch();
    assert_int_equal(mirror_image_complete("."), 0);
    expect_flush(NULL, "syncfs */image", "rename * */state");
    expect_flush(NULL, "flush */image", "rename * */state");
    expect_saved("top", "checksums");
    expect_flush("write */checksums", "flush */checksums", "rename * */state");
    expect_saved("top", "state");
}

TEST(test_a_copy_starts_from_what_the_disk_has)
{
    open_image();
    expect_flush(NULL, "flush */image", NULL);
    expect_flush(NULL, "flush */top", NULL); /* the checksums may be a new file */
    close_image();
}

TEST(test_the_state_the_bitmaps_and_the_checksums_are_on_disk_when_they_are_saved)
{
    open_image();
    assert_int_equal(mirror_image_save_state(&image, &(struct replica_state){ 0 }), 0);
    expect_flush("write */state", "flush */state", NULL);
    assert_int_equal(mirror_image_save_bits(&image, BITMAP_MARKS, 0, slice_of(sector, 1)), 0);
    expect_flush("write */state", "flush */state", NULL);
    assert_int_equal(mirror_image_save_bits(&image, BITMAP_DIRTY, 0, slice_of(sector, 1)), 0);
    expect_flush("write */checksums", "flush */checksums", NULL);
    assert_int_equal(mirror_image_write_checksums(&image, 0, slice_of(sector, 4)), 0);
    assert_int_equal(mirror_image_save_checksums(&image), 0);
    expect_flush("write */checksums", "flush */checksums", NULL);
    close_image();
}

TEST(test_a_block_is_kept_on_disk_before_it_is_replaced)
{
    open_image();
    mirror_image_keep(&image, 0, slice_of(sector, sizeof(sector)));
    expect_flush("write */replaced", "flush */replaced", NULL);
    expect_flush("write */replaced", "flush */top", NULL);
    close_image();
}

static void carry_out(struct disk_request request)
{
    struct list ended;

    list_init(&ended);
    disk_add(&request);
    disk_submit();
    while (list_is_empty(&ended)) {
        assert_int_equal(poll(&(struct pollfd){ disk_fd(), POLLIN, 0 }, 1, -1), 1);
        disk_collect(&ended);
    }
    assert_ptr_equal(list_first(&ended), &request.link);
    assert_int_equal(request.result, 0);
}

/* The second write of each kind goes to space that the host has recorded, which the kernel takes without a thread. */
TEST(test_writes_become_durable_with_aio_and_with_threads)
{
    static alignas(MIRROR_SECTOR_LEN) uint8_t written[MIRROR_SECTOR_LEN], found[MIRROR_SECTOR_LEN];
    struct disk_request write = { .verb = VERB_WRITE, .len = sizeof(written), .data = written };

    open_image();
    for (int i = 0; i < 4; i++) {
        call_log_refuse_aio(i >= 2);
        if (i % 2 == 0)
            assert_int_equal(disk_open(&image), 0);
        written[0]++;
        flushes_watch();
        write.is_durable = false;
        carry_out(write);
        carry_out((struct disk_request){ .verb = VERB_SYNC });
        expect_flush("write */image", "flush */image", NULL);
        flushes_watch();
        write.is_durable = true;
        carry_out(write);
        expect_flush("write */image", "flush */image", NULL);
        carry_out((struct disk_request){ .verb = VERB_READ, .len = sizeof(found), .data = found });
        assert_memory_equal(found, written, sizeof(found));
    }
    call_log_refuse_aio(false);
    close_image();
}

/* The point has the first `count` sectors. */
static struct point write_point(const struct point_store *s, uint64_t number, uint64_t count)
{
    static uint8_t record[POINT_RECORD_HEAD_LEN + POINT_RECORD_SECTORS * MIRROR_SECTOR_LEN];
    struct point p = {
        .number = number, .since = 1, .epoch = 1, .len = POINT_HEADER_LEN, .is_confirmed = true
    };

    assert_int_equal(s->io->resize(s->ctx, number, p.len), 0);
    assert_int_equal(point_header_write(s, &p), 0);
    for (uint64_t i = 0; i < count; i++) {
        const size_t len = point_record_encode(&(struct point_record){ i, 1, sector },
                                               MIRROR_SECTOR_LEN, &p, record);

        assert_int_equal(s->io->write(s->ctx, number, p.len, slice_of(record, len)), 0);
        p.len += len;
    }
    return p;
}

TEST(test_a_sync_of_points_reaches_each_file_and_their_names)
{
    struct point_files files;
    const struct point_store s = point_files_open(&files, open(".", O_RDONLY | O_CLOEXEC));

    (void)write_point(&s, 1, 1);
    (void)write_point(&s, 3, 1);
    assert_int_equal(
        s.io->sync(s.ctx, (struct point_sync){ .first = 1, .last = 3, .with_names = true }), 0);
    expect_flush("write */point-1", "flush */point-1", NULL);
    expect_flush("write */point-3", "flush */point-3", NULL);
    expect_flush("write */point-*", "flush */top", NULL);
    point_files_close(&files);
    fd_close(files.dir_fd);
}

TEST(test_a_rewind_puts_its_marker_on_disk_first_and_the_superblock_last)
{
    struct point_files files;
    const struct point_store s = point_files_open(&files, open(".", O_RDONLY | O_CLOEXEC));
    const struct switch_order order = { .target = write_point(&s, 1, 3), .undo_point = 2 };

    open_image();
    flushes_watch();
    assert_int_equal(switch_to_point(".", image.image_fd, &order, &why), 0);
    expect_verbs("flush write flush write write flush write flush");
    close_image();
    point_files_close(&files);
    fd_close(files.dir_fd);
}

TEST(test_the_names_of_lost_files_outlast_a_crash)
{
    assert_int_equal(name_losses(".", "", /*is_final=*/true, &why), 0);
    expect_saved("top", MIRROR_LOST_FILES);
}

static void mount_volume(void)
{
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        SKIP("a mount needs root");
    assert_int_equal(dir_make("volume", 0700), 0);
    assert_int_equal(mount("volume", "volume", "tmpfs", 0, NULL), 0);
}

TEST(test_a_volume_is_flushed_before_it_is_unmounted)
{
    mount_volume();
    assert_int_equal(shut_down_copy(".", in_top("volume").text, "", &why), 0);
    expect_flush(NULL, "syncfs */volume", NULL);
    expect_flush(NULL, "flush */volume", NULL);
}

static void await_progress_after(mono_ns time)
{
    mono_ns progress;

    while ((progress = write_back_progress(".")) == MONO_NEVER || progress <= time)
        (void)usleep(10000);
}

TEST(test_writes_count_as_written_back_only_after_a_flush)
{
    pid_t child;

    mount_volume();
    assert_int_equal(file_write("image", slice_of_str(""), 0600), 0);
    child = fork();
    if (child == 0)
        _exit(process_end_with_parent() < 0 ||
              write_back_run(".", in_top("volume").text, &why) < 0);
    await_progress_after(0);
    flushes_watch();
    await_progress_after(clock_mono());
    assert_int_equal(kill(child, SIGKILL), 0);
    assert_int_equal(waitpid(child, NULL, 0), child);
    assert_int_equal(umount2("volume", MNT_DETACH), 0);
    expect_flush(NULL, "syncfs */volume", NULL);
}

TEST(test_deletions_are_committed_before_a_trim)
{
    mount_volume();
    assert_int_equal(file_write("image", slice_of_str(""), 0600), 0);
    flushes_watch();
    assert_int_equal(trim_copy(".", in_top("volume").text, 1, &why), 0);
    assert_int_equal(umount2("volume", MNT_DETACH), 0);
    expect_flush(NULL, "syncfs */volume", NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        FLUSH_TEST(test_a_copy_exists_only_when_all_its_files_are_on_disk),
        FLUSH_TEST(test_a_copy_starts_from_what_the_disk_has),
        FLUSH_TEST(test_the_state_the_bitmaps_and_the_checksums_are_on_disk_when_they_are_saved),
        FLUSH_TEST(test_a_block_is_kept_on_disk_before_it_is_replaced),
        FLUSH_TEST(test_writes_become_durable_with_aio_and_with_threads),
        FLUSH_TEST(test_a_sync_of_points_reaches_each_file_and_their_names),
        FLUSH_TEST(test_a_rewind_puts_its_marker_on_disk_first_and_the_superblock_last),
        FLUSH_TEST(test_deletions_are_committed_before_a_trim),
        FLUSH_TEST(test_the_names_of_lost_files_outlast_a_crash),
        FLUSH_TEST(test_a_volume_is_flushed_before_it_is_unmounted),
        FLUSH_TEST(test_writes_count_as_written_back_only_after_a_flush),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
