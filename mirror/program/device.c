/* Serves the kernel's reads, writes and flushes through FUSE.
 *
 * A flush fails only when the session is ending, and never with ENOSYS. After that answer, the
 * kernel would report all later flushes as successful without asking.
 *
 * Only a thin image has fallocate(), by which the loop device discards and writes zeros. For any other, the
 * kernel writes zeros itself, and never frees the image's space.
 *
 * A write is answered when the replica has flushed it, so that a flush has nothing to wait for. A flush that waits would
 * stop the whole volume: the loop device sends it from the thread that also sends the reads, and FUSE locks the file
 * against writes meanwhile. */
#include "mirror/program/device.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#define FUSE_USE_VERSION 35
#include <fuse_lowlevel.h>

#include "base/sys/file.h"

/* The limit on pending reads, and separately on pending writes. */
#define REQUESTS_MAX    (2 * EXT4_REQUESTS_MAX)
#define BATCH_REQUESTS  64
#define HEADERS_LEN_MAX 4096 /* of a request, before its data */

struct open_read {
    fuse_req_t request;
    struct replica_read read;
};

/* A FUSE write or flush that waits for its reply. Writes are numbered in sequence, and the reply is
 * sent once all writes up to `number` are durable. */
struct open_write {
    fuse_req_t request;
    uint64_t number;
    size_t len; /* 0: a flush or a discard */
};

static struct {
    struct replica *replica;
    struct fuse_session *session;
    bool is_ending;
    time_t flush_count;
    /* The sequence number of the last write that was acknowledged before it was durable. Reads
     * wait until that write has reached the volume's disk image. Otherwise they could return
     * stale data. */
    uint64_t answered_early;
    struct open_read reads[REQUESTS_MAX];
    struct open_write writes[REQUESTS_MAX];
    size_t read_count, write_count;
    /* The rest of a discard, which the replica takes in parts. No request is read meanwhile. */
    struct {
        fuse_req_t request;
        uint64_t offset, len;
    } discard;
} device;

/* The results of libfuse's reply functions are ignored. A reply fails only when the session is
 * over, which the next read of a request notices. */

static void on_init(UNUSED void *ctx, struct fuse_conn_info *conn)
{
    conn->max_write = DEVICE_IO_LEN_MAX;
    conn->max_background = conn->congestion_threshold = REQUESTS_MAX;
}

static void on_getattr(fuse_req_t req, fuse_ino_t ino, UNUSED struct fuse_file_info *file)
{
    const struct stat st = { .st_ino = ino,
                             .st_mode = S_IFREG | 0600,
                             .st_nlink = 1,
                             .st_size = (off_t)replica_status(device.replica).set.size,
                             .st_atime = DEVICE_WRITES_THROUGH,
                             .st_mtime = device.flush_count };

    (void)fuse_reply_attr(req, &st, 0);
}

static void on_open(fuse_req_t req, UNUSED fuse_ino_t ino, struct fuse_file_info *file)
{
    file->direct_io = 1;
    (void)fuse_reply_open(req, file);
}

/* Answers the read, or returns false if it has to wait. */
static bool answer_read(struct open_read *r)
{
    struct slice data;
    int rc = -EIO;

    if (device.is_ending)
        replica_cancel_read(device.replica, &r->read);
    else if (replica_applied(device.replica) < device.answered_early)
        return false;
    else
        rc = replica_read(device.replica, &r->read, &data);
    if (rc == 0)
        (void)fuse_reply_buf(r->request, (const char *)data.ptr, data.len);
    else if (rc != -EAGAIN)
        (void)fuse_reply_err(r->request, EIO);
    return rc != -EAGAIN;
}

static void answer_reads(void)
{
    const size_t count = device.read_count;

    device.read_count = 0;
    for (size_t i = 0; i < count; i++)
        if (!answer_read(&device.reads[i]))
            device.reads[device.read_count++] = device.reads[i];
}

static void on_read(fuse_req_t req, UNUSED fuse_ino_t ino, size_t len, off_t offset,
                    UNUSED struct fuse_file_info *file)
{
    device.reads[device.read_count++] =
        (struct open_read){ req, { .offset = (uint64_t)offset, .len = len } };
}

static void answer_writes(void)
{
    const size_t count = device.write_count;

    device.write_count = 0;
    for (size_t i = 0; i < count; i++) {
        const struct open_write *w = &device.writes[i];

        if (!device.is_ending && w->number > replica_flushed(device.replica))
            device.writes[device.write_count++] = *w;
        else if (device.is_ending || w->len == 0)
            (void)fuse_reply_err(w->request, device.is_ending ? EIO : 0);
        else
            (void)fuse_reply_write(w->request, w->len);
    }
}

static void on_write(fuse_req_t req, UNUSED fuse_ino_t ino, const char *data, size_t len,
                     off_t offset, struct fuse_file_info *file)
{
    const uint64_t number = replica_write(device.replica, (uint64_t)offset, slice_of(data, len));

    if (number == 0) {
        (void)fuse_reply_err(req, EIO);
    } else if ((file->flags & DEVICE_WRITE_BACK) != 0) {
        device.answered_early = number;
        (void)fuse_reply_write(req, len);
    } else {
        device.writes[device.write_count++] = (struct open_write){ req, number, len };
        replica_flush(device.replica);
    }
}

static void on_fsync(fuse_req_t req, UNUSED fuse_ino_t ino, UNUSED int only_data,
                     UNUSED struct fuse_file_info *file)
{
    device.flush_count++;
    device.writes[device.write_count++] = (struct open_write){ req, device.answered_early, 0 };
    replica_flush(device.replica);
}

static void continue_discard(void)
{
    uint64_t taken = 1;

    while (device.discard.len > 0 && taken > 0 && !device.is_ending) {
        if (!replica_can_write(device.replica))
            return;
        taken = replica_discard(device.replica, device.discard.offset, device.discard.len);
        device.discard.offset += taken;
        device.discard.len -= taken;
    }
    if (device.discard.len > 0) {
        (void)fuse_reply_err(device.discard.request, EIO);
    } else {
        device.writes[device.write_count++] =
            (struct open_write){ device.discard.request, replica_accepted(device.replica), 0 };
        replica_flush(device.replica);
    }
    device.discard.request = NULL;
}

static void on_fallocate(fuse_req_t req, UNUSED fuse_ino_t ino, int mode, off_t offset, off_t len,
                         UNUSED struct fuse_file_info *file)
{
    if ((mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE)) == 0) {
        (void)fuse_reply_err(req, EOPNOTSUPP);
        return;
    }
    device.discard.request = req;
    device.discard.offset = (uint64_t)offset;
    device.discard.len = (uint64_t)len;
    continue_discard();
}

/* Discards libfuse's log messages. This program's output is shown to the user as an error message,
 * and libfuse would print a line even for a normal unmount. */
static void drop_message(UNUSED enum fuse_log_level level, UNUSED const char *format,
                         UNUSED va_list args)
{
}

struct fuse_session *device_open_session(const struct fuse_lowlevel_ops *ops, int fd)
{
    char name[] = "shoal", *argv[] = { name, NULL };
    struct fuse_args args = FUSE_ARGS_INIT(1, argv);
    struct fuse_session *session = fcntl(fd, F_SETFL, O_NONBLOCK) < 0
                                       ? NULL
                                       : fuse_session_new(&args, ops, sizeof(*ops), NULL);

    fuse_set_log_func(drop_message);
    fuse_opt_free_args(&args);
    if (session == NULL || fuse_session_mount(session, path_of("/dev/fd/%d", fd).text) == 0)
        return session;
    fuse_session_destroy(session);
    return NULL;
}

/* fuse_session_receive_buf() would call perror(), past drop_message(), when an unmount aborts the read. */
int device_handle_request(struct fuse_session *session)
{
    static alignas(uint64_t) uint8_t request[HEADERS_LEN_MAX + DEVICE_IO_LEN_MAX];
    const ssize_t len = read(fuse_session_fd(session), request, sizeof(request));

    if (len < 0) /* ENOENT: the request was interrupted */
        return errno == EINTR || errno == ENOENT ? -EAGAIN : -errno;
    if (len == 0 || fuse_session_exited(session))
        return -ENODEV;
    fuse_session_process_buf(session, &(struct fuse_buf){ .mem = request, .size = (size_t)len });
    return 0;
}

void device_attach(struct replica *r, int fd, bool is_thin)
{
    const struct fuse_lowlevel_ops ops = { .fallocate = is_thin ? on_fallocate : NULL,
                                           .init = on_init,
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
    /* Make reads wait for any writes that the previous mount has left in the queue. */
    device.answered_early = replica_accepted(r);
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
    return device_is_attached() && device.discard.request == NULL &&
                   device.read_count < REQUESTS_MAX && device.write_count < REQUESTS_MAX &&
                   replica_can_write(device.replica)
               ? fuse_session_fd(device.session)
               : -1;
}

/* Reads a batch of pending FUSE requests, so that the replica handles them in one step, with one
 * flush. */
void device_read(void)
{
    int rc = 0;

    for (int i = 0; i < BATCH_REQUESTS && rc == 0 && device_fd() >= 0; i++)
        rc = device_handle_request(device.session);
    if (rc < 0 && rc != -EAGAIN)
        device_detach();
}

bool device_step(void)
{
    uint64_t accepted;

    if (device.session == NULL)
        return false;
    accepted = replica_accepted(device.replica);
    answer_reads();
    if (device.discard.request != NULL)
        continue_discard();
    answer_writes();
    if (!device.is_ending)
        return replica_needs_step(device.replica) || replica_accepted(device.replica) != accepted;
    /* Call answer_reads() again to fail all remaining reads. The call above may have left some
     * pending, because the device can be detached while that call runs. */
    answer_reads();
    fuse_session_destroy(device.session); /* closing /dev/fuse aborts the connection */
    device.session = NULL;
    return false;
}
