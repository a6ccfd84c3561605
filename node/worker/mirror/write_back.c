/* Flushes a mounted volume in rounds, so that writes without fsync also reach the mirror soon.
 *
 * A write that just misses a round is flushed by the end of the next round. That takes at most a
 * second if no round takes more than half a second, which is why the amount of dirty data is
 * limited too.
 *
 * The process publishes its progress as an advisory lock on the image. The lock covers one byte
 * for each millisecond of the monotonic clock up to which everything is flushed. This lock also
 * keeps a second process out, can be read by any daemon without I/O, and disappears with its
 * owner. */
#include "node/worker/mirror/write_back.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <unistd.h>

#include "node/worker/mirror/ext4.h"

#define ROUND_NS (400 * NS_PER_MS) /* from one start to the next */
/* An existing file is locked, because a new file could not be created on a full disk. */
#define LOCK_FILE "image"

static int announce(int file, mono_ns flushed_until)
{
    struct flock range = { .l_type = F_WRLCK, .l_len = (off_t)(flushed_until / NS_PER_MS) + 1 };

    return fcntl(file, F_OFD_SETLK, &range) < 0 ? -errno : 0;
}

mono_ns write_back_progress(const char *dir)
{
    const int file = open(path_of("%s/" LOCK_FILE, dir).text, O_RDONLY | O_CLOEXEC);
    struct flock range = { .l_type = F_RDLCK };
    const bool runs = file >= 0 && fcntl(file, F_OFD_GETLK, &range) == 0 && range.l_type != F_UNLCK;

    fd_close(file);
    return runs ? (mono_ns)(range.l_len - 1) * NS_PER_MS : MONO_NEVER;
}

/* The volume is open only during a round, so that this process does not keep it alive after it is unmounted. If
 * nothing was written, the flush ends at the holder, and reaches neither a disk nor the network. */
static bool flush(const char *target)
{
    const int root = open(target, O_RDONLY | O_CLOEXEC);
    const bool is_flushed = root >= 0 && syncfs(root) == 0;

    fd_close(root);
    return is_flushed;
}

/* Each round locks the copy's directory, as mounting and unmounting do. So they never overlap with
 * a round, and a write-back process that finds no mount exits before the next mount. */
static void run_rounds(int dir, int file, const char *target)
{
    while (flock(dir, LOCK_SH) == 0 && dir_is_mount_point(target)) {
        const mono_ns began = clock_mono();
        mono_ns took;

        ext4_limit_dirty_data(target);
        if (flush(target))
            IGNORE(announce(file, began)); /* on failure, the daemon reports a longer lag */
        (void)flock(dir, LOCK_UN);
        took = clock_mono() - began;
        /* Even after a long round there is a pause, or a process that waits for the lock might never get it. */
        (void)poll(NULL, 0, (int)MAX((ROUND_NS - MIN(took, ROUND_NS)) / NS_PER_MS, 2));
    }
}

int write_back_run(const char *dir, const char *target, struct errmsg *why)
{
    const int dir_fd = open(dir, O_RDONLY | O_CLOEXEC);
    const int file = dir_fd < 0 ? -1 : openat(dir_fd, LOCK_FILE, O_WRONLY | O_CLOEXEC);
    const int rc = file < 0 ? -errno : announce(file, clock_mono());

    if (rc == 0)
        run_rounds(dir_fd, file, target);
    fd_close(file);
    fd_close(dir_fd);
    return rc < 0 && rc != -EAGAIN ? errmsg_system(why, rc, "%s/" LOCK_FILE, dir) : 0;
}
