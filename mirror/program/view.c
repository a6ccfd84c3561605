/* Serves a past state of the image as a FUSE file, while the copy's own process goes on writing.
 *
 * A temporary file has the sectors that have changed since the point, and those that ext4 writes when
 * it replays its journal. All other sectors come from the image.
 *
 * Invariant: the image is read before the newest records are. The copy's process writes a record before
 * it replaces the sector, so a sector that has changed by the time of the read has its record. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <unistd.h>

#define FUSE_USE_VERSION 35
#include <fuse_lowlevel.h>

#include "base/err.h"
#include "mirror/image.h"
#include "mirror/point_view.h"
#include "mirror/program/commands.h"
#include "mirror/program/device.h"
#include "mirror/program/past.h"

/* How often this process copies new records from the undo log to a temporary file. The records hold
 * the old content of sectors that the application has overwritten. Copying continues even without
 * FUSE requests, because the log may soon delete the records to save space. */
#define FOLLOW_MS 1000

static struct {
    struct mirror_image image;
    struct past past;
    int changed; /* a temporary file for the sectors that differ from the disk image */
    struct errmsg *why;
    int error; /* the first error; all later reads fail */
    uint8_t data[DEVICE_IO_LEN_MAX];
} view;

static void on_init(UNUSED void *ctx, struct fuse_conn_info *conn)
{
    conn->max_write = DEVICE_IO_LEN_MAX;
}

static void on_getattr(fuse_req_t req, fuse_ino_t ino, UNUSED struct fuse_file_info *file)
{
    const struct stat st = {
        .st_ino = ino, .st_mode = S_IFREG | 0600, .st_nlink = 1, .st_size = (off_t)view.past.size
    };

    (void)fuse_reply_attr(req, &st, 0);
}

static void on_open(fuse_req_t req, UNUSED fuse_ino_t ino, struct fuse_file_info *file)
{
    file->direct_io = 1;
    (void)fuse_reply_open(req, file);
}

static bool is_valid(off_t offset, size_t len)
{
    return view.error == 0 && len <= sizeof(view.data) &&
           (uint64_t)offset + len <= view.past.size && offset % MIRROR_SECTOR_LEN == 0 &&
           len % MIRROR_SECTOR_LEN == 0;
}

static int read_sectors(uint64_t offset, size_t len)
{
    const size_t count = len / MIRROR_SECTOR_LEN;
    uint64_t damaged = 0;
    int rc = mirror_image_read_checked(&view.image, offset, view.data, count, &damaged);

    if (rc < 0)
        return errmsg_system(view.why, rc, "cannot read its image");
    rc = past_copy(&view.past, view.changed, view.why);
    for (size_t i = 0; i < count && rc == 0; i++) {
        const uint64_t at = offset + i * MIRROR_SECTOR_LEN;
        uint8_t *sector = view.data + i * MIRROR_SECTOR_LEN;
        const bool has_changed = past_has(&view.past, at / MIRROR_SECTOR_LEN);

        if (has_changed &&
            pread(view.changed, sector, MIRROR_SECTOR_LEN, (off_t)at) != MIRROR_SECTOR_LEN)
            rc = errmsg_set(view.why, -EIO, "cannot read a temporary file in its directory");
        else if ((!has_changed && (damaged >> i & 1) != 0) ||
                 replica_is_tombstone(at, slice_of(sector, MIRROR_SECTOR_LEN)))
            rc = errmsg_set(view.why, ERR_CORRUPT,
                            "it has a damaged block; run `shoal volume verify`, and try again");
    }
    return rc;
}

static void on_read(fuse_req_t req, UNUSED fuse_ino_t ino, size_t len, off_t offset,
                    UNUSED struct fuse_file_info *file)
{
    if (is_valid(offset, len) && (view.error = read_sectors((uint64_t)offset, len)) == 0)
        (void)fuse_reply_buf(req, (const char *)view.data, len);
    else
        (void)fuse_reply_err(req, EIO);
}

static void on_write(fuse_req_t req, UNUSED fuse_ino_t ino, const char *data, size_t len,
                     off_t offset, UNUSED struct fuse_file_info *file)
{
    if (!is_valid(offset, len) || pwrite(view.changed, data, len, offset) != (ssize_t)len) {
        (void)fuse_reply_err(req, EIO);
        return;
    }
    for (size_t at = 0; at < len; at += MIRROR_SECTOR_LEN)
        past_set(&view.past, ((uint64_t)offset + at) / MIRROR_SECTOR_LEN);
    (void)fuse_reply_write(req, len);
}

/* Serves FUSE requests until the file's last user is gone. There is no `fsync` handler, so the
 * kernel lets each flush succeed. */
static int serve(struct errmsg *why)
{
    static const struct fuse_lowlevel_ops ops = {
        .init = on_init, .getattr = on_getattr, .open = on_open, .read = on_read, .write = on_write
    };
    struct fuse_session *session = device_open_session(&ops, POINT_VIEW_FUSE_FD);

    if (session == NULL)
        return errmsg_set(why, -EIO, "cannot use /dev/fuse");
    for (;;) {
        const int rc = device_handle_request(session);

        if (rc < 0 && rc != -EAGAIN)
            return view.error;
        if (rc == -EAGAIN &&
            poll(&(struct pollfd){ POINT_VIEW_FUSE_FD, POLLIN, 0 }, 1, FOLLOW_MS) == 0 &&
            view.error == 0)
            view.error = past_copy(&view.past, view.changed, why);
    }
}

int view_point(const char *dir, wall_ns time, uint64_t room, struct errmsg *why)
{
    const int temporary = open(dir, O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    int rc = temporary < 0 ? -errno : mirror_image_open_to_read(dir, &view.image);
    struct point found, newest;

    view.why = why;
    view.changed = temporary;
    if (rc < 0)
        return errmsg_system(why, rc, "cannot open the copy in %s", dir);
    rc = point_files_find(dir, time, &found, &newest, why);
    if (rc == 0)
        rc = past_open(&view.past, dir, &found, why);
    if (rc == 0 && ftruncate(temporary, (off_t)view.past.size) < 0)
        rc = errmsg_system(why, -errno, "cannot create a temporary file in %s", dir);
    view.past.skips_zeros = true;
    view.past.written_max = room;
    return rc < 0 ? rc : serve(why);
}
