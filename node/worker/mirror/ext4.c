/* Makes, grows and mounts the file system of a mirrored volume. */
#include "node/worker/mirror/ext4.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/byte_order.h"
#include "base/sys/process.h"

#define BLOCK_LEN      4096
#define BLOCK_COUNT_AT 1028 /* in the superblock; its lower half is enough for the largest volume */
#define GROWTH_MIN     2048 /* blocks; ext4 leaves out a last group that is much shorter */
#define RESIZE         _IOW('f', 16, uint64_t)
#define TOOL_MS        (UINT64_C(6) * 3600 * 1000)

/* Far from the numbers that people and other programs choose. */
#define DEVICE_FIRST 7000
#define DEVICE_COUNT 4096
#define VANISHED_MAX 16

static int run(const char *const argv[], int worst_exit, struct errmsg *why)
{
    struct buf output;
    int status = 0, rc;

    buf_init(&output, 400);
    rc = process_run(argv, NULL, -1, TOOL_MS, &output, &status);
    if (rc < 0)
        errmsg_system(why, rc, "cannot run %s, of the package e2fsprogs", argv[0]);
    else if (!WIFEXITED(status) || WEXITSTATUS(status) > worst_exit)
        rc = errmsg_set(why, -EIO, "%s failed: %.*s", argv[0], (int)output.len,
                        output.len == 0 ? "" : (const char *)output.ptr);
    buf_deinit(&output);
    return rc;
}

/* The features are those that Linux 5.12 has, whatever this machine's defaults are. */
int ext4_format(const char *file, const char *contents, struct errmsg *why)
{
    static const char features[] =
        "-Onone,has_journal,ext_attr,dir_index,filetype,extent,64bit,flex_bg,sparse_super,"
        "large_file,huge_file,dir_nlink,extra_isize,metadata_csum,resize_inode";

    return run((const char *[]){ "mkfs.ext4", "-qF", "-b4096", "-I256", "-i8192", "-m0", features,
                                 "-Enodiscard,lazy_itable_init,lazy_journal_init", file,
                                 contents == NULL ? NULL : "-d", contents, NULL },
               0, why);
}

/* A device keeps its settings when it is detached, and "write through" would swallow every flush. So an
 * unused one is made again.  -EBUSY: take another */
static int take_device(int control, int number, int file, const char *name)
{
    const struct loop_config config = { .fd = (uint32_t)file,
                                        .block_size = BLOCK_LEN,
                                        .info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO };
    int fd, rc;

    (void)ioctl(control, LOOP_CTL_REMOVE, number); /* refused for one that is in use */
    if (ioctl(control, LOOP_CTL_ADD, number) < 0)
        return errno == EEXIST ? -EBUSY : -errno;
    fd = open(name, O_RDWR | O_CLOEXEC);
    if (fd >= 0 && ioctl(fd, LOOP_CONFIGURE, &config) == 0)
        return fd;
    rc = -errno;
    fd_close(fd);
    (void)ioctl(control, LOOP_CTL_REMOVE, number);
    return rc;
}

static int take_any_device(int file, struct path *out_name, struct errmsg *why)
{
    int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC), rc = -EBUSY, vanished = 0;

    if (control < 0)
        return errmsg_system(why, -errno,
                             "cannot open /dev/loop-control, of the kernel module loop");
    for (int i = DEVICE_FIRST; rc == -EBUSY && i < DEVICE_FIRST + DEVICE_COUNT; i++) {
        *out_name = path_of("/dev/loop%d", i);
        rc = take_device(control, i, file, out_name->text);
        /* Another process may have removed the new device. But in some containers /dev shows none. */
        if ((rc == -ENOENT || rc == -ENXIO) && ++vanished < VANISHED_MAX)
            rc = -EBUSY;
        /* While its flushes wait, it must leave memory for the daemon that ends the wait. */
        if (rc >= 0)
            IGNORE(file_write(path_of("/sys/block/loop%d/bdi/max_ratio", i).text,
                              slice_of_str("10"), 0));
    }
    close(control);
    return rc < 0 ? errmsg_system(why, rc, "cannot make the loop device %s", out_name->text) : rc;
}

/* Before Linux 6.17 a loop device takes the size that the kernel has cached for its file. For a FUSE file
 * that is 0 until something has asked for it, so the fstat() must come first. */
int ext4_open_device(int file, struct path *out_name, struct errmsg *why)
{
    struct stat st;
    off_t len;
    int device;

    if (fstat(file, &st) < 0)
        return errmsg_system(why, -errno, "cannot read the size of its image");
    device = take_any_device(file, out_name, why);
    if (device < 0)
        return device;
    len = lseek(device, 0, SEEK_END);
    if (len == st.st_size)
        return device;
    close(device);
    return errmsg_set(why, -EIO, "the kernel has given %s %lld bytes, but the image has %lld",
                      out_name->text, (long long)len, (long long)st.st_size);
}

static int mount_device(const char *name, const char *target, struct errmsg *why)
{
    return mount(name, target, "ext4", 0, "errors=remount-ro,noinit_itable") < 0
               ? errmsg_system(why, -errno, "cannot mount the file system of its image")
               : 0;
}

/* Only growth under a mount goes through the journal, but that needs CAP_SYS_RESOURCE. */
static int grow(const char *name, const char *target, uint64_t blocks, struct errmsg *why)
{
    int root = open(target, O_RDONLY | O_CLOEXEC);
    int rc = root < 0 || ioctl(root, RESIZE, &blocks) < 0 ? -errno : 0;

    fd_close(root);
    if (rc == 0)
        return 0;
    if (umount(target) < 0)
        return errmsg_system(why, -errno, "cannot grow its file system");
    rc = run((const char *[]){ "e2fsck", "-fp", name, NULL }, 1, why);
    if (rc == 0)
        rc = run((const char *[]){ "resize2fs", name, NULL }, 0, why);
    return rc < 0 ? rc : mount_device(name, target, why);
}

int ext4_mount(int device, const char *name, const char *target, struct errmsg *why)
{
    off_t len = lseek(device, 0, SEEK_END);
    uint8_t count[4];
    int rc;

    if (len < 0 || pread(device, count, sizeof(count), BLOCK_COUNT_AT) != sizeof(count))
        return errmsg_system(why, -EIO, "cannot read its image");
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
        return errmsg_system(why, -errno, "cannot make a mount namespace");
    rc = mount_device(name, target, why);
    return rc < 0 || le_get(count, sizeof(count)) + GROWTH_MIN > (uint64_t)len / BLOCK_LEN
               ? rc
               : grow(name, target, (uint64_t)len / BLOCK_LEN, why);
}
