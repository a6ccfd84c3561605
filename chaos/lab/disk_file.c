/* chaos/lab/disk_file.c - A file system of one file, which speaks fuse(4) itself so that `shoal` needs no libfuse.
 *
 * Each request ends later than the one before it, so the answers that are held back form a plain queue. */
#include "chaos/lab/disk_file.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <linux/fuse.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/unconst.h"
#include "chaos/lab/unflushed.h"

enum { QUEUE_LEN = 256, PIECE_PAGES = 256, PIECE_LEN = PIECE_PAGES * 4096, VALID_S = 86400 };
enum { FUSE_FD = 3, CONTENT_FD = 4 }; /* in the server */
/* Of linux/mount.h, which older versions of glibc do not accept beside sys/mount.h. */
enum { MOUNT_FD_CLOEXEC = 1, CONFIG_SET_STRING = 1, CONFIG_CREATE = 6 };

struct transfer {
    mono_ns due;
    uint64_t unique, offset;
    uint32_t len;
    int err; /* of a write, which is done at once */
    bool is_read;
};

static struct { /* one per process */
    struct disk_speed speed;
    _Atomic enum disk_power *power; /* NULL: no write cache */
    struct unflushed unflushed;
    mono_ns busy_until; /* when the bytes of all requests so far have passed */
    struct transfer queue[QUEUE_LEN];
    size_t first, count;
    union {
        struct fuse_in_header head;
        uint8_t bytes[PIECE_LEN + FUSE_MIN_READ_BUFFER];
    } in;
} server;

static void answer(uint64_t unique, int err, const void *body, size_t len)
{
    struct fuse_out_header head = { .error = err, .unique = unique };
    const struct iovec parts[] = { { &head, sizeof(head) }, { unconst(body), err < 0 ? 0 : len } };

    head.len = (uint32_t)(sizeof(head) + parts[1].iov_len);
    IGNORE(writev(FUSE_FD, parts, ARRAY_LEN(parts))); /* fails if nobody waits for it any more */
}

static void hold_back(struct transfer t)
{
    const uint64_t bandwidth = server.speed.bandwidth;
    const mono_ns now = clock_mono();

    server.busy_until =
        MAX(server.busy_until, now) + (bandwidth == 0 ? 0 : t.len * NS_PER_S / bandwidth);
    t.due = server.busy_until + server.speed.latency;
    server.queue[(server.first + server.count++) % QUEUE_LEN] = t;
}

static void finish_first(void)
{
    const struct transfer t = server.queue[server.first];

    server.first = (server.first + 1) % QUEUE_LEN;
    server.count--;
    if (t.is_read) {
        const ssize_t done = pread(CONTENT_FD, server.in.bytes, t.len, (off_t)t.offset);

        answer(t.unique, done < 0 ? -EIO : 0, server.in.bytes, (size_t)done);
    } else {
        answer(t.unique, t.err, &(struct fuse_write_out){ .size = t.len },
               sizeof(struct fuse_write_out));
    }
}

static void answer_init(uint64_t unique)
{
    const struct fuse_init_out out = {
        .major = FUSE_KERNEL_VERSION,
        .minor = 31,
        .flags = FUSE_ASYNC_DIO | FUSE_BIG_WRITES | FUSE_MAX_PAGES,
        .max_background = QUEUE_LEN,
        .congestion_threshold = QUEUE_LEN,
        .max_write = PIECE_LEN,
        .max_pages = (uint16_t)(PIECE_LEN / sysconf(_SC_PAGESIZE)),
    };

    answer(unique, 0, &out, sizeof(out));
}

static void answer_attributes(uint64_t unique)
{
    const struct fuse_attr_out out = { .attr_valid = VALID_S,
                                       .attr = { .ino = FUSE_ROOT_ID,
                                                 .size = (uint64_t)lseek(CONTENT_FD, 0, SEEK_END),
                                                 .mode = S_IFREG | 0600,
                                                 .nlink = 1 } };

    answer(unique, 0, &out, sizeof(out));
}

static int prepare_change(uint64_t offset, uint64_t len)
{
    return server.power == NULL ? 0 : unflushed_add(&server.unflushed, offset, len);
}

static int write_bytes(const struct fuse_write_in *w)
{
    if (prepare_change(w->offset, w->size) < 0)
        return -EIO;
    return pwrite(CONTENT_FD, w + 1, w->size, (off_t)w->offset) == (ssize_t)w->size ? 0 : -EIO;
}

static int write_zeros(const struct fuse_fallocate_in *f)
{
    const int mode = FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE;

    if (prepare_change(f->offset, f->length) < 0)
        return -EIO;
    return fallocate(CONTENT_FD, mode, (off_t)f->offset, (off_t)f->length) < 0 ? -EIO : 0;
}

static int flush(void)
{
    if (server.power == NULL)
        return -ENOSYS; /* the kernel then sends no more */
    if (*server.power != DISK_POWER_ON)
        return -EIO;
    unflushed_keep(&server.unflushed);
    return 0;
}

static void follow_power(void)
{
    if (server.power == NULL || *server.power != DISK_POWER_BACK)
        return;
    if (unflushed_lose(&server.unflushed) < 0)
        _exit(1); /* the mount fails, and with it the lab */
    *server.power = DISK_POWER_ON;
}

static void take_request(void)
{
    const uint64_t unique = server.in.head.unique;
    const void *body = server.in.bytes + sizeof(server.in.head);
    const struct fuse_read_in *r = body;
    const struct fuse_write_in *w = body;
    struct transfer t = { .unique = unique };

    follow_power();
    switch (server.in.head.opcode) {
    case FUSE_INIT:
        answer_init(unique);
        break;
    case FUSE_GETATTR:
        answer_attributes(unique);
        break;
    case FUSE_OPEN:
        answer(unique, 0, &(struct fuse_open_out){ .open_flags = FOPEN_DIRECT_IO },
               sizeof(struct fuse_open_out));
        break;
    case FUSE_READ:
        t.is_read = true;
        t.offset = r->offset;
        t.len = MIN(r->size, (uint32_t)PIECE_LEN);
        hold_back(t);
        break;
    case FUSE_WRITE:
        t.len = w->size;
        t.err = write_bytes(w);
        hold_back(t);
        break;
    case FUSE_FALLOCATE: /* the loop device discards, or writes zeros */
        answer(unique, write_zeros(body), NULL, 0);
        break;
    case FUSE_FSYNC:
        answer(unique, flush(), NULL, 0);
        break;
    default: /* the kernel then stops sending such requests */
        answer(unique, -ENOSYS, NULL, 0);
    }
}

/* Returns when the file system is gone. */
static void serve(void)
{
    for (;;) {
        const mono_ns now = clock_mono();
        const mono_ns due = server.count == 0 ? now + NS_PER_S : server.queue[server.first].due;
        struct pollfd input = { .fd = server.count < QUEUE_LEN ? FUSE_FD : -1, .events = POLLIN };
        const mono_ns wait = due > now ? MIN(due - now, NS_PER_S - 1) : 0;

        if (wait == 0)
            finish_first();
        else if (ppoll(&input, 1, &(struct timespec){ .tv_nsec = (long)wait }, NULL) <= 0)
            continue;
        else if (read(FUSE_FD, server.in.bytes, sizeof(server.in.bytes)) > 0)
            take_request();
        else if (errno != EAGAIN && errno != EINTR && errno != ENOENT)
            return;
    }
}

/* The server must hold nothing that holds its file: no loop device, and no namespace in which one is mounted.
 * It also outlasts the signals that end its users, whose file systems still write while they are unmounted. */
[[noreturn]] static void run_server(int fuse, int content)
{
    const int own_fuse = fcntl(fuse, F_DUPFD, CONTENT_FD + 1);
    const int own_content = fcntl(content, F_DUPFD, CONTENT_FD + 1);

    if (dup2(own_fuse, FUSE_FD) < 0 || dup2(own_content, CONTENT_FD) < 0 || chdir("/") < 0 ||
        unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0)
        _exit(1);
    (void)umount2("/", MNT_DETACH); /* only this process's copies of the mounts */
    (void)syscall(SYS_close_range, 0U, FUSE_FD - 1U, 0U);
    (void)syscall(SYS_close_range, CONTENT_FD + 1U, ~0U, 0U);
    (void)setsid();
    (void)signal(SIGTERM, SIG_IGN);
    (void)prctl(PR_SET_NAME, "lab-disk");
    (void)prctl(PR_SET_TIMERSLACK, 1UL); /* by default each wait may last 50 microseconds longer */
    if (unflushed_init(&server.unflushed, CONTENT_FD) == 0 && fork() == 0)
        serve();
    _exit(0);
}

/* Returns the owned descriptor of a mount that is attached nowhere. */
static int mount_file(int fuse)
{
    const struct path number = path_of("%d", fuse);
    const char *const options[][2] = {
        { "fd", number.text }, { "rootmode", "100600" }, { "user_id", "0" }, { "group_id", "0" }
    };
    const int context = (int)syscall(SYS_fsopen, "fuse", MOUNT_FD_CLOEXEC);
    long rc = context;

    for (size_t i = 0; i < ARRAY_LEN(options) && rc >= 0; i++)
        rc = syscall(SYS_fsconfig, context, CONFIG_SET_STRING, options[i][0], options[i][1], 0);
    if (rc >= 0)
        rc = syscall(SYS_fsconfig, context, CONFIG_CREATE, NULL, NULL, 0);
    if (rc >= 0)
        rc = syscall(SYS_fsmount, context, MOUNT_FD_CLOEXEC, 0);
    if (rc < 0)
        rc = err_errno();
    fd_close(context);
    return (int)rc;
}

int disk_file_open(int content, struct disk_speed speed, _Atomic enum disk_power *power)
{
    const int fuse = open("/dev/fuse", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    const int mounted = fuse < 0 ? err_errno() : mount_file(fuse);
    int rc = mounted;

    if (rc >= 0) {
        const pid_t child = fork();

        if (child == 0) {
            server.speed = speed;
            server.power = power;
            run_server(fuse, content);
        }
        if (child < 0 || waitpid(child, NULL, 0) < 0)
            rc = err_errno();
    }
    fd_close(fuse); /* so that opening fails if the server has not started */
    if (rc >= 0 && (rc = open(path_of("/proc/self/fd/%d", mounted).text, O_RDWR | O_CLOEXEC)) < 0)
        rc = err_errno();
    fd_close(mounted);
    /* The kernel takes the file for empty until it has asked, and the loop device of Linux 6.1 does not ask. */
    if (rc >= 0)
        (void)fstat(rc, &(struct stat){ 0 });
    return rc;
}
