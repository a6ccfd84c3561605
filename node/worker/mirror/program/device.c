/* Serves the kernel's reads, writes and flushes through FUSE.
 *
 * A flush fails only when the session is ending, and never with ENOSYS. After that answer, the
 * kernel would report all later flushes as successful without asking.
 *
 * There is no fallocate(), so the kernel writes zeros itself, and never frees the image's space.
 *
 * Reads and writes come through one queue. So a write for which the link has no room is set aside, unanswered, and the
 * reads behind it are served. A flush need not wait for such a write, because it covers only those that have returned. */
#include "node/worker/mirror/program/device.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define FUSE_USE_VERSION 35
#include <fuse_lowlevel.h>

#include "base/sys/file.h"

/* A read that waits for the repair of a sector. */
struct held_read {
    fuse_req_t request;
    uint64_t offset;
    size_t len;
};

/* A write that waits for the link, or for a disk. */
struct held_write {
    fuse_req_t request;
    uint64_t offset;
    size_t len;
    uint8_t data[DEVICE_IO_LEN_MAX];
};

static struct {
    struct replica *replica;
    struct fuse_session *session;
    struct fuse_buf request; /* libfuse allocates it once */
    bool is_ending;
    time_t flush_count;
    fuse_req_t waiting[16];
    uint64_t awaited[16];
    size_t waiting_count;
    struct held_read held[64];
    size_t held_count;
    struct held_write writes[EXT4_REQUESTS_MAX + 1]; /* a ring; the loop device cannot fill it */
    size_t first_write, write_count;
    uint8_t data[DEVICE_IO_LEN_MAX];
} device;

/* The results of libfuse's reply functions are ignored. A reply fails only when the session is
 * over, which the next read of a request notices. */

static void on_init(UNUSED void *ctx, struct fuse_conn_info *conn)
{
    conn->max_write = DEVICE_IO_LEN_MAX;
    conn->max_background = 64;
}

static void on_getattr(fuse_req_t req, fuse_ino_t ino, UNUSED struct fuse_file_info *file)
{
    const struct stat st = { .st_ino = ino,
                             .st_mode = S_IFREG | 0600,
                             .st_nlink = 1,
                             .st_size = (off_t)replica_status(device.replica).set.size,
                             .st_mtime = device.flush_count };

    (void)fuse_reply_attr(req, &st, 0);
}

static void on_open(fuse_req_t req, UNUSED fuse_ino_t ino, struct fuse_file_info *file)
{
    file->direct_io = 1;
    (void)fuse_reply_open(req, file);
}

/* Answers the read, or returns false if it has to wait. */
static bool answer_read(const struct held_read *r)
{
    int rc = device.is_ending || r->len > sizeof(device.data)
                 ? -EIO
                 : replica_read(device.replica, r->offset, device.data, r->len);

    if (rc == 0)
        (void)fuse_reply_buf(r->request, (const char *)device.data, r->len);
    else if (rc != -EAGAIN)
        (void)fuse_reply_err(r->request, EIO);
    return rc != -EAGAIN;
}

static void on_read(fuse_req_t req, UNUSED fuse_ino_t ino, size_t len, off_t offset,
                    UNUSED struct fuse_file_info *file)
{
    const struct held_read r = { req, (uint64_t)offset, len };

    if (!answer_read(&r))
        device.held[device.held_count++] = r;
}

static void answer_write(fuse_req_t req, uint64_t offset, struct slice data)
{
    if (device.is_ending || data.len > DEVICE_IO_LEN_MAX ||
        replica_write(device.replica, offset, data) < 0)
        (void)fuse_reply_err(req, EIO);
    else
        (void)fuse_reply_write(req, data.len);
}

static void on_write(fuse_req_t req, UNUSED fuse_ino_t ino, const char *data, size_t len,
                     off_t offset, UNUSED struct fuse_file_info *file)
{
    struct held_write *w =
        &device.writes[(device.first_write + device.write_count) % ARRAY_LEN(device.writes)];

    if (len > sizeof(w->data) || (device.write_count == 0 && replica_can_write(device.replica))) {
        answer_write(req, (uint64_t)offset, slice_of(data, len));
        return;
    }
    w->request = req;
    w->offset = (uint64_t)offset;
    w->len = len;
    memcpy(w->data, data, len);
    device.write_count++;
}

/* Returns whether any held write was answered. */
static bool answer_held_writes(void)
{
    const size_t count_before = device.write_count;

    while (device.write_count > 0 && (device.is_ending || replica_can_write(device.replica))) {
        const struct held_write *w = &device.writes[device.first_write];

        answer_write(w->request, w->offset, slice_of(w->data, w->len));
        device.first_write = (device.first_write + 1) % ARRAY_LEN(device.writes);
        device.write_count--;
    }
    return device.write_count < count_before;
}

static void on_fsync(fuse_req_t req, UNUSED fuse_ino_t ino, UNUSED int only_data,
                     UNUSED struct fuse_file_info *file)
{
    device.flush_count++;
    device.waiting[device.waiting_count] = req;
    device.awaited[device.waiting_count++] = replica_flush(device.replica);
}

struct fuse_session *device_open_session(const struct fuse_lowlevel_ops *ops, int fd)
{
    char name[] = "shoal", *argv[] = { name, NULL };
    struct fuse_args args = FUSE_ARGS_INIT(1, argv);
    struct fuse_session *session = fcntl(fd, F_SETFL, O_NONBLOCK) < 0
                                       ? NULL
                                       : fuse_session_new(&args, ops, sizeof(*ops), NULL);

    fuse_opt_free_args(&args);
    if (session == NULL || fuse_session_mount(session, path_of("/dev/fd/%d", fd).text) == 0)
        return session;
    fuse_session_destroy(session);
    return NULL;
}

void device_attach(struct replica *r, int fd)
{
    static const struct fuse_lowlevel_ops ops = { .init = on_init,
                                                  .getattr = on_getattr,
                                                  .open = on_open,
                                                  .read = on_read,
                                                  .write = on_write,
                                                  .fsync = on_fsync };
    struct fuse_session *session = device.session == NULL && replica_status(r).is_serving
                                       ? device_open_session(&ops, fd)
                                       : NULL;

    if (session == NULL) {
        close(fd);
        return;
    }
    device.replica = r;
    device.session = session;
    device.is_ending = false;
}

bool device_is_attached(void)
{
    return device.session != NULL && !device.is_ending;
}

void device_detach(void)
{
    device.is_ending = true;
}

int device_fd(void)
{
    return device_is_attached() && device.waiting_count < ARRAY_LEN(device.waiting) &&
                   device.held_count < ARRAY_LEN(device.held) &&
                   device.write_count < ARRAY_LEN(device.writes)
               ? fuse_session_fd(device.session)
               : -1;
}

void device_read(void)
{
    int rc = device_fd() < 0 ? -EAGAIN : fuse_session_receive_buf(device.session, &device.request);

    if (rc > 0)
        fuse_session_process_buf(device.session, &device.request);
    else if (rc != -EAGAIN && rc != -EINTR)
        device_detach(); /* the last mount is gone */
}

bool device_step(void)
{
    const size_t held_before = device.held_count;
    const bool has_written = answer_held_writes();

    device.held_count = 0;
    for (size_t i = 0; i < held_before; i++)
        if (!answer_read(&device.held[i]))
            device.held[device.held_count++] = device.held[i];
    for (size_t i = device.waiting_count; i-- > 0;) {
        if (!device.is_ending && device.awaited[i] > replica_flushed(device.replica))
            continue;
        (void)fuse_reply_err(device.waiting[i], device.is_ending ? EIO : 0);
        device.waiting[i] = device.waiting[--device.waiting_count];
        device.awaited[i] = device.awaited[device.waiting_count];
    }
    if (device.is_ending && device.session != NULL) {
        (void)answer_held_writes();           /* a read may just have failed the disk */
        fuse_session_destroy(device.session); /* closes the only descriptor, so the kernel aborts */
        device.session = NULL;
    }
    return has_written || (device.held_count > 0 && replica_needs_step(device.replica));
}
