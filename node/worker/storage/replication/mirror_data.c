/* Turns a volume's files into the image of a mirrored copy, and an image into files again.
 *
 * Invariants:
 *   - The former form is deleted only when the new one is whole on disk. Each call can be repeated after a crash.
 *   - The points go with the image. They are deleted earlier only if the files need their space, or
 *     if the image cannot be read without a write.
 *   - From the last round of copying into the image on, no container can use the plain files. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/clock.h"
#include "mirror/control.h"
#include "mirror/ext4.h"
#include "mirror/image.h"
#include "mirror/point_files.h"
#include "mirror/protocol/space.h"
#include "mirror/thin_files.h"
#include "node/shared/object/takeover.h"
#include "node/worker/storage/data_dir.h"
#include "node/worker/storage/queue.h"
#include "node/worker/storage/replication/image_size.h"
#include "node/worker/storage/replication/image_transfer.h"
#include "node/worker/storage/replication/mirror.h"
#include "node/worker/storage/reserve.h"
#include "node/worker/storage/staging.h"
#include "node/worker/storage/transfer/rsync.h"
#include "runtime/host/tree.h"
#include "runtime/volume/mirrored.h"
#include "runtime/volume/retired.h"

#define NAME_WAIT_MS 10000

/* Unlike mirror_image_open(), it also works while a process has the copy. */
static int peek(const char *dir, struct mirror_image *out)
{
    int rc;

    *out = (struct mirror_image){ .image_fd = -1 };
    out->state_fd = open(path_of("%s/state", dir).text, O_RDONLY | O_CLOEXEC);
    rc = out->state_fd < 0 ? -errno : mirror_image_load(out, NULL);
    mirror_image_close(out);
    return rc;
}

bool mirror_is_unused(const char *dir)
{
    struct mirror_image image;
    int rc = peek(dir, &image);

    return rc == -ENOENT || (rc == 0 && image.header.state.set.version == 0);
}

bool mirror_describe(const char *dir, struct disk_copy *out)
{
    struct mirror_image image;
    struct stat st;
    const bool is_whole = peek(dir, &image) == 0 && !image.header.state.is_partial;

    out->is_image = true;
    out->is_behind = !is_whole || image.header.state.is_behind;
    if (is_whole && stat(path_of("%s/image", dir).text, &st) == 0)
        out->time = (wall_ns)st.st_mtime * (wall_ns)NS_PER_S;
    return !mirror_is_unused(dir);
}

/* --- Copying between a directory and the image, which no process serves meanwhile */

static struct path plain_dir(const struct copy *c)
{
    return copy_data_dir(c, c->report.command.volume);
}

static int refuse_as_too_small(struct copy *c, const char *inner, const char *cause)
{
    c->needed_size =
        image_size_needed(changes_size(plain_dir(c).text, &c->job.is_cancelled), inner, NULL);
    if (c->needed_size == 0)
        return errmsg_set(&c->job.errmsg, -ENOSPC,
                          "its disk has no room to copy the files into an image; free some space");
    return errmsg_set(&c->job.errmsg, -ENOSPC,
                      "the size chosen for the mirrored volume is too small for the "
                      "existing files%s; choose a size of %" PRIu64 "M or more",
                      cause, c->needed_size / MIB);
}

static int check_fits(struct copy *c, const char *inner)
{
    const struct tree_size size = changes_size(plain_dir(c).text, &c->job.is_cancelled);
    int rc = dir_make(inner, 0755);

    c->job.bytes_total = size.block_bytes;
    if (rc == 0 && !reserve_has_inodes(inner, size.inodes))
        return refuse_as_too_small(
            c, inner, " (a mirrored volume can hold only one file per 8 KiB of its size)");
    if (rc == 0 && !reserve_has_room(inner, size.block_bytes, NULL))
        return refuse_as_too_small(c, inner, "");
    return rc;
}

static int copy_all_in(struct copy *c, const char *inner, UNUSED void *arg)
{
    int rc = check_fits(c, inner);

    if (rc < 0)
        return rc;
    rc = rsync_clone(&c->job, plain_dir(c).text, inner, NULL);
    return rc == -ENOSPC ? refuse_as_too_small(c, inner, "") : rc;
}

static int precopy_in(struct copy *c, const char *inner, UNUSED void *arg)
{
    int rc = check_fits(c, inner);

    /* A round may fail where one copy of all files succeeds: rsync needs room for both versions of a changed
     * file. The image is then filled again, once the tasks have stopped. A round that a changed
     * command has cancelled is no failure: the next command begins the rounds again. */
    if (rc == 0 && send_live_into(c, inner) < 0 && !c->job.is_cancelled) {
        log_warn("volumes", "volume %s: all files will be copied while its tasks are stopped: %s",
                 c->report.command.volume, c->job.errmsg.text);
        baseline_clear(&c->baseline);
    }
    return rc;
}

static int copy_rest_in(struct copy *c, const char *inner, UNUSED void *arg)
{
    return send_last_into(c, inner);
}

static int copy_all_out(struct copy *c, const char *inner, void *out_len)
{
    const struct disk_limit *min_free = &c->copier->cfg.min_free;
    const struct path to = path_of("%s/data", c->dir.text);
    int rc = dir_make(to.text, 0755);

    c->job.bytes_total = *(uint64_t *)out_len = changes_size(inner, &c->job.is_cancelled).bytes;
    if (rc == 0 && !reserve_has_room(to.text, c->job.bytes_total, min_free))
        return errmsg_set(
            &c->job.errmsg, -ENOSPC,
            "its disk has no room to copy the files out of the mirror's image; free some space");
    return rc < 0 ? rc : rsync_clone(&c->job, inner, to.text, min_free);
}

static int transfer(struct copy *c, int (*run)(struct copy *c, const char *inner, void *arg))
{
    return image_transfer(c, &(struct image_work){ .run = run });
}

/* --- The name */

static int check_no_other_mount(struct copy *c, const char *data_dir)
{
    return dir_is_mount_point(data_dir) && !mirrored_by(data_dir, c->id.text)
               ? errmsg_set(
                     &c->job.errmsg, ERR_IN_USE,
                     "a file system is mounted on %s, where a mirrored "
                     "volume needs its own; move its files to a plain volume, and unmount it",
                     data_dir)
               : 0;
}

static int mark_name(struct copy *c)
{
    const struct path data_dir = copy_data_dir(c, c->report.command.volume);
    int rc = check_no_other_mount(c, data_dir.text);

    if (rc == 0)
        rc = names_create(&c->job, c->report.command.volume);
    return rc < 0 ? rc : mirrored_set(data_dir.text, c->id.text);
}

/* If the volume's name is already marked as mirrored by this copy, its plain files are those
 * that were copied into the image, so they are set aside as redundant and may expire. Any other
 * files are set aside as NAME.diverged-ID. */
int mirror_take_name(struct copy *c)
{
    const struct path data_dir = copy_data_dir(c, c->report.command.volume);
    int rc = check_no_other_mount(c, data_dir.text);

    if (rc == 0)
        rc = names_set_aside(&c->job, data_dir.text,
                             mirrored_by(data_dir.text, c->id.text) ? COPY_RETIRE : COPY_DIVERGE);
    return rc < 0 ? rc : mark_name(c);
}

/* Plain files that were never set aside stay under the name, because their conversion may have
 * been given up. */
int mirror_give_name(struct copy *c, const char *volume)
{
    const struct path data_dir = copy_data_dir(c, volume);
    int rc = 0;

    if (!mirrored_by(data_dir.text, c->id.text))
        return 0;
    if (data_dir_is_empty(data_dir.text) && !mirror_is_unused(mirror_dir(c).text))
        rc = retired_set(data_dir.text);
    if (rc < 0)
        return errmsg_system(&c->job.errmsg, rc, "cannot mark %s", data_dir.text);
    mirrored_clear(data_dir.text);
    return 0;
}

/* --- Making */

static int check_room(struct copy *c, uint64_t len)
{
    if (reserve_has_room(mirror_dir(c).text, len, &c->copier->cfg.min_free))
        return 0;
    return errmsg_set(
        &c->job.errmsg, -ENOSPC,
        "%.0f MB more would leave its disk less than --disk-min-free; free some space, or "
        "choose a smaller size",
        (double)len / 1e6);
}

static int make_thin(struct copy *c, uint64_t reserved)
{
    const struct path dir = mirror_dir(c);
    int rc = check_room(c, MAX(reserved, MIRROR_MARGIN));

    if (rc == 0 && (rc = thin_files_set_margin(dir.text, MIRROR_MARGIN)) < 0)
        errmsg_system(&c->job.errmsg, rc, "cannot allocate %s/margin", dir.text);
    return rc;
}

int mirror_allocate(struct copy *c, uint64_t size)
{
    const struct path dir = mirror_dir(c);
    uint64_t room = mirror_image_room(dir.text);
    int rc;

    if (size <= room)
        return 0;
    if (!thin_files_exist(dir.text) && (rc = check_room(c, size - room)) < 0)
        return rc;
    rc = mirror_image_allocate(dir.text, size);
    return rc < 0 ? errmsg_system(&c->job.errmsg, rc, "cannot allocate %s/image", dir.text) : 0;
}

static int format(struct copy *c)
{
    const struct path image = path_of("%s/image", mirror_dir(c).text);

    return thin_files_exist(mirror_dir(c).text) ? ext4_format_thin(image.text, &c->job.errmsg)
                                                : ext4_format(image.text, NULL, &c->job.errmsg);
}

static int fill_all(void *job)
{
    struct copy *c = copy_of(job);
    int rc = mark_name(c);

    if (rc == 0)
        rc = format(c);
    return rc < 0 ? rc : transfer(c, copy_all_in);
}

static int fill_rest(void *job)
{
    int rc = mark_name(copy_of(job));

    return rc < 0 ? rc : transfer(copy_of(job), copy_rest_in);
}

/* Checks that this node can mount a mirrored volume. A mirror's node must be able to as well, or
 * it could not take over. Then waits briefly for the volume's name, which an earlier image may
 * be about to release. */
static int check_host(struct copy *c, const char *data_dir)
{
    const struct path program = process_companion(MIRROR_PROGRAM);
    const char *const needed[] = { "/dev/fuse", "/dev/loop-control", program.text };

    for (size_t i = 0; i < ARRAY_LEN(needed); i++) {
        int fd = open(needed[i], O_RDONLY | O_CLOEXEC);

        if (fd < 0)
            return errmsg_system(&c->job.errmsg, -errno, "a mirrored volume needs %s", needed[i]);
        close(fd);
    }
    for (int i = 0; i < NAME_WAIT_MS && mirrored_is_set(data_dir) && !c->job.is_cancelled; i += 20)
        uv_sleep(20);
    return check_no_other_mount(c, data_dir);
}

static int allocate_anew(struct copy *c, uint64_t size, uint64_t reserved)
{
    const struct path dir = mirror_dir(c);
    int rc = mirror_discard(c);

    if (rc == 0)
        rc = check_host(c, plain_dir(c).text);
    if (rc == 0)
        rc = dir_make(dir.text, 0700);
    if (rc == 0)
        rc = staging_set_name(dir.text, c->report.command.volume, &c->job.errmsg);
    if (rc == 0 && reserved != 0)
        rc = make_thin(c, reserved);
    return rc < 0 ? rc : mirror_allocate(c, size);
}

static int make_empty_image(struct copy *c)
{
    const struct mirror_command *command = c->report.command.mirror;

    return allocate_anew(c, command->set.size, command->reserved);
}

int mirror_make_blank(struct copy *c, uint64_t size, uint64_t reserved)
{
    const int rc = allocate_anew(c, size, reserved);

    return rc < 0 ? rc : format(c);
}

int mirror_read_key(const struct copy *c, uint8_t out_key[MIRROR_KEY_LEN])
{
    struct mirror_image image;
    const int rc = peek(mirror_dir(c).text, &image);

    memcpy(out_key, image.key, MIRROR_KEY_LEN);
    return rc;
}

static int precopy_in_turn(struct copy *c)
{
    struct queue_turn turn = { .kind = QUEUE_FIRST_COPY, .since = uv_hrtime() };
    int rc = queue_await(&c->job, &turn);

    if (rc < 0)
        return rc;
    rc = transfer(c, precopy_in);
    queue_leave(&turn);
    return rc;
}

/* Whatever can be refused is refused here, before any task stops. */
static int precopy(struct copy *c)
{
    int rc = copy_refuse_standalone(c);

    if (rc == 0)
        rc = make_empty_image(c);
    baseline_clear(&c->baseline);
    if (rc == 0)
        rc = format(c);
    if (rc == 0)
        rc = precopy_in_turn(c);
    c->is_precopied = rc == 0 && !c->job.is_cancelled;
    return rc;
}

static int make_image(struct copy *c)
{
    const bool has_most = c->is_precopied && c->baseline.time != 0;
    int rc = has_most ? names_while_unused(&c->job, fill_rest) : 0;

    /* As in precopy_in(), one copy of all files may succeed where a round has failed. */
    if (!has_most || (rc < 0 && rc != ERR_IN_USE && !c->job.is_cancelled)) {
        rc = make_empty_image(c);
        if (rc == 0 && id_equal(&c->report.command.mirror->set.holder.id, &c->id))
            rc = names_while_unused(&c->job, fill_all);
    }
    if (rc == 0)
        rc = mirror_image_complete(mirror_dir(c).text);
    if (rc == 0)
        baseline_clear(&c->baseline);
    return rc;
}

int mirror_make(struct copy *c, uint8_t out_key[MIRROR_KEY_LEN])
{
    const bool precopies = c->report.command.mirror->precopies;
    int rc = mirror_read_key(c, out_key);

    if (rc == -ENOENT) {
        rc = !precopies ? make_image(c) : c->is_precopied ? 0 : precopy(c);
        /* The next command continues from what was precopied. */
        if (rc < 0 && !(c->job.is_cancelled && c->is_precopied))
            IGNORE(mirror_discard(c)); /* the sweep tries again */
        else if (rc == 0 && !precopies)
            rc = mirror_read_key(c, out_key);
    }
    return rc;
}

/* --- The end */

int mirror_release(struct copy *c)
{
    const struct path name = staging_name(mirror_dir(c).text);
    const char *volume = str_or(name.text, "unnamed");
    struct mirror_image image;
    int rc = peek(mirror_dir(c).text, &image) == -ENOENT ? 0 : mirror_stop(c, volume);

    return rc < 0 ? rc : mirror_give_name(c, volume);
}

int mirror_discard(struct copy *c)
{
    const struct path dir = mirror_dir(c);
    int rc = mirror_release(c);

    if (c->is_precopied)
        baseline_clear(&c->baseline);
    c->is_precopied = false;
    if (rc == 0)
        rc = tree_remove(path_of("%s/image", dir.text).text);
    return rc < 0 ? rc : tree_remove(dir.text);
}

/* Mounting for writing changes the image, which stays in service if the rest fails. So neither the mirror, the
 * checksums nor the points can be relied on afterwards. */
static int mark_all(const char *dir)
{
    struct mirror_image image;
    uint8_t *marks = malloc(MIRROR_MARKS_LEN);
    int rc = mirror_image_open(dir, &image);
    struct replica_state state = image.header.state;

    state.summed_extents = 0;
    image.header.has_recorded_writes = false;
    if (rc == 0 && marks == NULL)
        rc = -ENOMEM;
    if (rc == 0)
        rc = mirror_image_save_state(&image, &state);
    if (rc == 0)
        rc = mirror_image_save_bits(
            &image, BITMAP_MARKS, 0,
            slice_of(memset(marks, 0xff, MIRROR_MARKS_LEN), MIRROR_MARKS_LEN));
    mirror_image_close(&image);
    free(marks);
    return rc;
}

static bool fits_in_place_of_points(const struct copy *c, uint64_t files_len)
{
    const struct path dir = mirror_dir(c);
    struct point_list all;
    const int rc = point_files_list(dir.text, &all);
    uint64_t len = 0;

    for (size_t i = 0; rc == 0 && i < all.count; i++)
        len += all.items[i].len;
    free(all.items);
    return rc < 0 || (len > 0 && reserve_has_room(dir.text, files_len - MIN(files_len, len),
                                                  &c->copier->cfg.min_free));
}

/* Copies the files to `data`. The image is only read if possible, so that its points stay valid in
 * case the copy fails or is cancelled. */
static int copy_out(struct copy *c, const char *data)
{
    uint64_t files_len = 0;
    struct image_work work = { .run = copy_all_out, .arg = &files_len, .is_read_only = true };
    const struct path dir = mirror_dir(c);
    int rc = image_transfer(c, &work);
    const bool must_replay_journal = rc == -EROFS;

    if (rc == 0 || c->job.is_cancelled)
        return rc;
    if (!must_replay_journal && rc != -ENOSPC)
        return rc;
    tree_remove_leftover(data);
    if (!must_replay_journal && !fits_in_place_of_points(c, files_len))
        return rc;
    c->job.errmsg.text[0] = '\0';
    rc = mark_all(dir.text);
    if (rc == 0)
        rc = point_files_remove(dir.text);
    work.is_read_only = false;
    return rc < 0 ? rc : image_transfer(c, &work);
}

static int stage_files(struct copy *c, const char *volume)
{
    const struct path data = path_of("%s/data", c->dir.text);
    struct errmsg *why = &c->job.errmsg;
    int rc = tree_remove(data.text);

    if (rc == 0)
        rc = staging_prepare(c->dir.text, 0, NULL, why);
    if (rc == 0)
        rc = staging_set_name(c->dir.text, volume, why);
    if (rc == 0)
        rc = copy_out(c, data.text);
    if (rc == 0)
        rc = staging_sync(c->dir.text,
                          &(struct volume_sync){ .copy_id = c->id, .taken_at = clock_wall_exact() },
                          why);
    if (rc < 0)
        tree_remove_leftover(data.text);
    return rc;
}

/* Returns whether the managers have cancelled the conversion of a mirrored volume to plain files.
 * `command->room` is the space to reserve for the volume's disk image, so a nonzero value means
 * that the managers want to keep the disk image. Once all files have been copied out of the disk
 * image, it is too late to cancel. */
static bool is_extraction_cancelled(const struct copy *c)
{
    const struct mirror_command *command = c->report.command.mirror;

    return command != NULL && command->room != 0 &&
           staging_describe(c->dir.text, NULL, &(struct errmsg){ "" }) == ERR_NOT_FOUND;
}

int mirror_extract(struct copy *c, bool is_orphan)
{
    struct deletion empty = { 0 };
    const struct path dir = mirror_dir(c), name = staging_name(dir.text);
    const char *volume = str_or(name.text, "unnamed");
    struct mirror_image image;
    int rc;

    if (access(dir.text, F_OK) < 0)
        return 0;
    if (!is_orphan && is_extraction_cancelled(c)) {
        tree_remove_leftover(path_of("%s/data", c->dir.text).text);
        return errmsg_set(&c->job.errmsg, -ECANCELED, "it stays mirrored");
    }
    rc = mirror_release(c);
    if (rc < 0)
        return rc;
    rc = peek(mirror_dir(c).text, &image);
    empty.is_worthless = mirror_image_room(dir.text) == 0 ||
                         (rc == 0 && is_orphan && mirror_is_unused(mirror_dir(c).text));
    if (deletion_refusal(&empty) == NULL)
        return mirror_discard(c);
    if (rc < 0 || (is_orphan && image.header.state.is_partial))
        return errmsg_set(&c->job.errmsg, ERR_CORRUPT,
                          "%s/image may hold only a part of volume %s; examine it with e2fsck, or "
                          "delete its directory",
                          dir.text, volume);
    rc = stage_files(c, volume);
    /* A user may have removed the image's stand-in during the copy. */
    if (rc == 0 && is_orphan && mirrored_is_dismissed(dir.text))
        rc = staging_discard(c->dir.text, &c->job.errmsg);
    return rc < 0 ? rc : mirror_discard(c);
}

bool mirror_is_removed(const struct copy *c)
{
    return access(path_of("%s/" MIRROR_REMOVED, mirror_dir(c).text).text, F_OK) == 0;
}

static bool has_removal_expired(const struct copy *c)
{
    struct stat mark;

    return stat(path_of("%s/" MIRROR_REMOVED, mirror_dir(c).text).text, &mark) == 0 &&
           (uint64_t)mark.st_mtime + SET_ASIDE_S <= (uint64_t)clock_wall_exact() / NS_PER_S;
}

/* The stand-in goes first, so that it never outlasts its image. */
static int discard_removed(struct copy *c, const char *volume)
{
    int rc = mirror_release(c);

    if (rc < 0)
        return rc;
    names_remove_stand_in(&c->job, volume);
    return mirror_discard(c);
}

int mirror_extract_removed(struct copy *c)
{
    const struct path dir = mirror_dir(c), name = staging_name(dir.text);
    const char *volume = str_or(name.text, "unnamed");
    int rc;

    if (mirrored_is_dismissed(dir.text))
        return discard_removed(c, volume);
    rc = dir_make(c->dir.text, 0700);
    if (rc == 0)
        rc = file_replace(path_of("%s/" MIRROR_REMOVED, c->dir.text).text, slice_of("", 0), 0600,
                          FILE_SYNCED);
    if (rc == 0)
        rc = mirror_extract(c, /*is_orphan=*/true);
    if (rc == 0 || c->job.is_cancelled)
        return rc;
    if (mirrored_is_dismissed(dir.text))
        return discard_removed(c, volume);
    if (!has_removal_expired(c) && reserve_has_room(dir.text, 1, &c->copier->cfg.min_free)) {
        names_add_stand_in(&c->job, volume);
        return rc;
    }
    log_warn("volumes",
             "deleting the data of the removed volume %s, because it cannot be set aside: %s",
             volume, str_or(c->job.errmsg.text, err_text(rc)));
    return discard_removed(c, volume);
}
