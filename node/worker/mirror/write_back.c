/* Flushes a mounted volume in rounds, so that writes without fsync also reach the mirror soon.
 *
 * A write that just misses a round is flushed by the end of the next round. That takes at most a
 * second if no round takes more than half a second, which is why the amount of dirty data is
 * limited too.
 *
 * The process publishes its progress as an advisory lock on the image. The lock covers one byte
 * for each millisecond of the monotonic clock up to which everything is flushed. This lock also
 * keeps a second process out, can be read by any daemon without I/O, and disappears with its
 * owner.
 *
 * A second thread notices a round that does not end, because a freeze may be the cause (freeze_watch.h). */
#include "node/worker/mirror/write_back.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/file.h>
#include <unistd.h>

#include "node/worker/mirror/ext4.h"
#include "node/worker/mirror/freeze_watch.h"

#define ROUND_NS (400 * NS_PER_MS) /* from one start to the next */
/* An existing file is locked, because a new file could not be created on a full disk. */
#define LOCK_FILE "image"
#define WATCH_MS  1000 /* well above the pause between two rounds */

/* What the two threads share. It lasts until the process exits, because the second thread is never joined. */
static struct {
    int image;
    const char *target;
    atomic_uint rounds; /* that have ended */
} shared;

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
        atomic_fetch_add(&shared.rounds, 1);
        took = clock_mono() - began;
        /* Even after a long round there is a pause, or a process that waits for the lock might never get it. */
        (void)poll(NULL, 0, (int)MAX((ROUND_NS - MIN(took, ROUND_NS)) / NS_PER_MS, 2));
    }
}

static void *watch_rounds(UNUSED void *arg)
{
    for (;;) {
        const unsigned before = atomic_load(&shared.rounds);

        (void)poll(NULL, 0, WATCH_MS);
        if (atomic_load(&shared.rounds) == before)
            freeze_watch_release(shared.image, shared.target);
    }
    return NULL;
}

int write_back_run(const char *dir, const char *target, struct errmsg *why)
{
    const int dir_fd = open(dir, O_RDONLY | O_CLOEXEC);
    pthread_t watcher;
    int rc;

    shared.target = target;
    shared.image = dir_fd < 0 ? -1 : openat(dir_fd, LOCK_FILE, O_WRONLY | O_CLOEXEC);
    rc = shared.image < 0 ? -errno : announce(shared.image, clock_mono());
    if (rc == -EAGAIN)
        return 0;
    if (rc < 0)
        return errmsg_system(why, rc, "%s/" LOCK_FILE, dir);
    rc = -pthread_create(&watcher, NULL, watch_rounds, NULL);
    if (rc < 0)
        return errmsg_system(why, rc, "cannot start a thread");
    run_rounds(dir_fd, shared.image, target);
    return 0;
}
