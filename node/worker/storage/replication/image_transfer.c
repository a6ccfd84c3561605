/* Mounts an image for one thread, and watches that thread's work from another. */
#include "node/worker/storage/replication/image_transfer.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/check.h"
#include "mirror/ext4.h"
#include "mirror/gauges.h"
#include "mirror/protocol/space.h"
#include "mirror/thin_files.h"
#include "node/worker/storage/replication/mirror.h"
#include "node/worker/storage/reserve.h"

#define BUSY_WAIT_MS   10000
#define BUSY_POLL_MS   20
#define COUNT_EVERY_MS 100

struct transfer {
    struct copy *copy;
    const struct image_work *work;
    int result;
    uv_mutex_t lock;     /* of `thin_root` */
    int thin_root;       /* the mount of a thin image while it is written, or -1 */
    atomic_int counters; /* those of the image's device while it is written, or -1; see gauges.h */
    int ended;           /* an eventfd */
};

/* Unmounts `dir`, retrying on EBUSY. If another thread forks, the child inherits our open
 * descriptors. They keep the mount busy until the child calls exec. */
static int unmount_when_free(const char *dir)
{
    for (int waited = 0; umount(dir) < 0; waited += BUSY_POLL_MS) {
        if (errno != EBUSY || waited >= BUSY_WAIT_MS)
            return -errno;
        uv_sleep(BUSY_POLL_MS);
    }
    return 0;
}

/* A thin image has no space of its own, and other copies and programs use the disk meanwhile. So this is repeated
 * during the transfer, from a thread whose namespace lacks the mount. Returns whether it has found a thin mount. */
static bool limit_to_disk(struct transfer *t)
{
    const struct path dir = mirror_dir(t->copy);
    bool is_found = false;

    uv_mutex_lock(&t->lock);
    if (t->thin_root >= 0) {
        const struct path target = path_of("/proc/self/fd/%d", t->thin_root);
        const struct ext4_state fs = ext4_examine(target.text);
        const uint64_t held = thin_files_measure(dir.text).held;
        const uint64_t room = reserve_room(dir.text, &t->copy->copier->cfg.min_free);

        (void)ext4_limit_free_space(target.text, &fs,
                                    space_conversion_allowance(room, fs.used, held));
        is_found = fs.is_mounted;
    }
    uv_mutex_unlock(&t->lock);
    return is_found;
}

static void set_thin_root(struct transfer *t, int root)
{
    uv_mutex_lock(&t->lock);
    fd_close(t->thin_root);
    t->thin_root = root;
    uv_mutex_unlock(&t->lock);
}

/* The thread ends in another mount namespace. */
static void run_transfer(void *arg)
{
    struct transfer *t = arg;
    struct errmsg *why = &t->copy->job.errmsg;
    const struct path dir = mirror_dir(t->copy), inner = path_of("%s/" EXT4_DATA_DIR, dir.text);
    const bool is_thin = !t->work->is_read_only && thin_files_exist(dir.text);
    int file = open(path_of("%s/image", dir.text).text,
                    (t->work->is_read_only ? O_RDONLY : O_RDWR) | O_CLOEXEC);
    struct path name;
    int device = file < 0 ? errmsg_system(why, -errno, "%s/image", dir.text)
                          : ext4_open_device(file, &name, why);
    int rc;

    t->result = device < 0 ? device
                           : (t->work->is_read_only ? ext4_mount_read_only
                                                    : ext4_mount)(name.text, dir.text, why);
    if (t->result == 0) {
        struct gauges gauges = GAUGES_NONE;

        if (!t->work->is_read_only)
            gauges_follow(&gauges, dir.text);
        if (is_thin)
            set_thin_root(t, open(dir.text, O_PATH | O_CLOEXEC));
        t->counters = gauges.counters;
        t->result = is_thin && !limit_to_disk(t)
                        ? errmsg_set(why, -EIO, "cannot limit its image to the disk's free space")
                        : t->work->run(t->copy, inner.text, t->work->arg);
        set_thin_root(t, -1);
        if (t->result == 0)
            t->result = file_system_sync(dir.text);
        /* `inner` may have been bind-mounted, to confine rsync to that directory. If it was not,
         * this unmount fails harmlessly. */
        (void)unmount_when_free(inner.text);
        rc = unmount_when_free(dir.text);
        if (rc < 0 && t->result == 0)
            t->result = errmsg_system(why, rc, "cannot unmount its image");
    }
    fd_close(device);
    fd_close(file);
    (void)eventfd_write(t->ended, 1);
}

/* Returns when the transfer has ended. The device may have served another image before. */
static void follow_transfer(struct transfer *t)
{
    uint64_t first = UINT64_MAX;

    while (poll(&(struct pollfd){ t->ended, POLLIN, 0 }, 1, COUNT_EVERY_MS) <= 0) {
        const uint64_t written =
            gauges_of_device(&(struct gauges){ .counters = t->counters }).written;

        (void)limit_to_disk(t);
        if (written == 0)
            continue;
        first = MIN(first, written);
        t->copy->image_written = written - first + 1;
    }
}

int image_transfer(struct copy *c, const struct image_work *work)
{
    struct transfer *t =
        &(struct transfer){ .copy = c, .work = work, .thin_root = -1, .counters = -1 };
    uv_thread_t thread;
    int rc;

    if ((t->ended = eventfd(0, EFD_CLOEXEC)) < 0)
        return -errno;
    CHECK(uv_mutex_init(&t->lock) == 0);
    rc = uv_thread_create(&thread, run_transfer, t);
    if (rc == 0) {
        follow_transfer(t);
        CHECK(uv_thread_join(&thread) == 0);
        rc = t->result;
    }
    c->job.bytes_done = c->job.bytes_total = c->image_written = 0;
    fd_close(t->counters);
    uv_mutex_destroy(&t->lock);
    close(t->ended);
    return rc;
}
