/* chaos/lab/disk.c - loop(4), mke2fs(8), and the shutdown of ext4. */
#include "chaos/lab/disk.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <linux/loop.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/process.h"

/* EXT4_IOC_SHUTDOWN, which only newer kernel headers have. */
#define SHUTDOWN _IOR('X', 125, uint32_t)

enum { WITHOUT_JOURNAL_FLUSH = 2, DEVICE_TRIES = 100, FORMAT_MS = 120000 };

static bool needs_server(const struct lab_disk *d, struct disk_speed speed)
{
    return d->has_cache || speed.latency != 0 || speed.bandwidth != 0;
}

/* Returns the open device.  -EBUSY: another program has taken it meanwhile */
static int take_device(struct lab_disk *d, int control, const struct loop_config *config)
{
    int number = ioctl(control, LOOP_CTL_GET_FREE), fd, rc;
    struct stat st;

    if (number < 0)
        return err_errno();
    (void)snprintf(d->device, sizeof(d->device), "/dev/loop%d", number);
    fd = open(d->device, O_RDWR | O_CLOEXEC);
    if (fd < 0)
        return errno == ENXIO || errno == ENOENT ? -EBUSY : err_errno(); /* it was just removed */
    if (fstat(fd, &st) == 0 && ioctl(fd, LOOP_CONFIGURE, config) == 0) {
        d->number = st.st_rdev;
        return fd;
    }
    rc = err_errno();
    (void)close(fd); /* nothing was written */
    return rc;
}

/* Returns the owned descriptor of the file that the device shows. */
static int make_content(struct lab_disk *d, uint64_t bytes, struct disk_speed speed)
{
    const int memory = memfd_create(d->folder, MFD_CLOEXEC);
    int rc = memory < 0 || ftruncate(memory, (off_t)bytes) < 0 ? err_errno() : 0;

    if (rc == 0 && !needs_server(d, speed))
        return memory;
    if (rc == 0)
        rc = disk_file_open(memory, speed, d->has_cache ? &d->power : NULL);
    fd_close(memory);
    return rc;
}

static int make_device(struct lab_disk *d, int content, struct disk_speed speed)
{
    /* Without direct I/O, a loop device passes on one request at a time. */
    const struct loop_config config = {
        .fd = (uint32_t)content,
        .info.lo_flags = LO_FLAGS_AUTOCLEAR | (needs_server(d, speed) ? LO_FLAGS_DIRECT_IO : 0)
    };
    const int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);
    int rc = control < 0 ? err_errno() : -EBUSY;

    for (int i = 0; i < DEVICE_TRIES && rc == -EBUSY; i++)
        rc = take_device(d, control, &config);
    fd_close(control); /* a handle only */
    return MIN(rc, 0);
}

/* A free device keeps the settings of its last user. After a mirrored volume, the kernel would drop each flush. */
static int pass_flushes(const struct lab_disk *d)
{
    const struct path setting =
        path_of("/sys/block/%s/queue/write_cache", d->device + strlen("/dev/"));
    char mode[32];

    if (file_read_text(setting.text, mode, sizeof(mode)) >= 0 && strcmp(mode, "write back\n") == 0)
        return 0; /* /sys may be read-only */
    return file_write(setting.text, slice_of_str("write back"), 0);
}

/* Writes as little as it can: every block that is written takes memory. */
static int format(const struct lab_disk *d, struct errmsg *why)
{
    const char *argv[] = { "mke2fs",  "-q",
                           "-text4",  "-b4096",
                           "-i8192",  "-m0",
                           "-E",      "nodiscard,lazy_itable_init=1,lazy_journal_init=1",
                           d->device, NULL };
    struct buf output;
    int status = 0, rc;

    buf_init(&output, 160);
    rc = process_run(argv, NULL, -1, FORMAT_MS, &output, &status);
    if (rc < 0)
        rc = errmsg_system(why, rc, "cannot run mke2fs (package e2fsprogs) for a node's disk");
    else if (status != 0)
        rc = errmsg_set(why, -EIO, "mke2fs cannot format a node's disk: %.*s", (int)output.len,
                        output.len == 0 ? "" : (const char *)output.ptr);
    buf_deinit(&output);
    return rc;
}

/* By default ext4 writes out a file that replaces another, which would hide a missing flush. */
static int mount_disk(const struct lab_disk *d)
{
    int rc = dir_make(d->folder, 0700);

    if (rc == 0 && mount(d->device, d->folder, "ext4", MS_NOSUID | MS_NODEV,
                         "noinit_itable,noauto_da_alloc,errors=remount-ro") < 0)
        rc = err_errno();
    return rc;
}

int lab_disk_make(struct lab_disk *d, uint64_t bytes, struct disk_speed speed, struct errmsg *why)
{
    const int content = make_content(d, bytes, speed);
    int rc;

    if (content < 0)
        return errmsg_system(why, content, "cannot make a node's disk%s",
                             needs_server(d, speed) ? ", which needs FUSE" : "");
    rc = make_device(d, content, speed);
    (void)close(content); /* the device holds it */
    if (rc < 0)
        return errmsg_system(why, rc, "cannot get a loop device for a node's disk");
    rc = d->has_cache ? pass_flushes(d) : 0;
    if (rc < 0)
        return errmsg_system(why, rc, "cannot turn on the write cache of %s in /sys", d->device);
    rc = format(d, why);
    if (rc < 0)
        return rc;
    rc = mount_disk(d);
    if (rc == 0 &&
        (chmod(d->folder, 0700) < 0 || rmdir(path_of("%s/lost+found", d->folder).text) < 0))
        rc = err_errno();
    if (rc == 0)
        rc = dir_sync(d->folder);
    return rc < 0 ? errmsg_system(why, rc, "cannot mount %s at %s", d->device, d->folder) : 0;
}

int lab_disk_open(const struct lab_disk *d)
{
    int fd = open(d->folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct stat st;

    if (fd < 0)
        return err_errno();
    if (fstat(fd, &st) == 0 && st.st_dev == d->number)
        return fd;
    (void)close(fd); /* the host's own file system, which no fault may touch */
    return -ENODEV;
}

int lab_disk_cut_power(struct lab_disk *d)
{
    uint32_t how = WITHOUT_JOURNAL_FLUSH;
    int fd = lab_disk_open(d), rc;

    if (fd < 0)
        return fd;
    d->power = DISK_POWER_OFF; /* first, because the shutdown flushes the device */
    rc = ioctl(fd, SHUTDOWN, &how) < 0 ? err_errno() : 0;
    (void)close(fd); /* read only */
    if (rc == 0)
        d->is_down = true;
    return rc;
}

int lab_disk_make_read_only(const struct lab_disk *d)
{
    struct path trigger = path_of("/sys/fs/ext4/%s/trigger_fs_error", d->device + strlen("/dev/"));
    int fd = lab_disk_open(d);
    int rc =
        fd < 0 ? fd : file_write(trigger.text, slice_of_str("a fault of shoal chaos lab"), 0200);

    fd_close(fd);
    return rc;
}

int lab_disk_restart(struct lab_disk *d)
{
    int fd, rc;

    /* Every machine has a copy of the mount; removing the folder takes these away. Both calls fail
     * when an earlier call has done them. */
    (void)umount2(d->folder, MNT_DETACH);
    (void)rmdir(d->folder);
    /* While the old file system lives, a mount would only show it again. */
    fd = open(d->device, O_RDONLY | O_EXCL | O_CLOEXEC);
    if (fd < 0)
        return err_errno();
    rc = ioctl(fd, BLKFLSBUF, 0) < 0 ? err_errno()
                                     : 0; /* the kernel's copies of its blocks go too */
    (void)close(fd);                      /* read only */
    if (rc < 0)
        return rc;
    d->power = DISK_POWER_BACK;
    rc = mount_disk(d);
    d->is_down = rc < 0;
    return rc;
}
