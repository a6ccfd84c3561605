/* Makes, mounts, grows and checks the file system of a mirrored volume. */
#include "mirror/ext4.h"

#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <linux/fsmap.h>
#include <linux/loop.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/byte_order.h"
#include "base/sys/process.h"
#include "base/text/parse.h"
#include "base/units.h"
#include "mirror/journals.h"

#define BLOCK_LEN 4096
/* The byte offset in the disk image at which the ext4 superblock stores the block count. That field
 * has only the low 32 bits of the count, which is enough for the largest volume. */
#define BLOCK_COUNT_AT 1028
/* The file system is grown only if it would gain at least this many blocks. A smaller step may have
 * no effect, because ext4 leaves out the last block group if that group is too small. */
#define GROWTH_MIN 2048
#define RESIZE     _IOW('f', 16, uint64_t)
#define TRIM       _IOWR('X', 121, struct trim_range)
/* Freeing less at once would only fragment the image. */
#define TRIMMED_LEN_MIN (64 * KIB)
/* ext4 keeps so many free blocks for its own records, and files never get them. */
#define KEPT_BLOCKS_MIN 1024
#define OPTIONS         "errors=remount-ro,noinit_itable"
/* The most dirty bytes that a volume may have in the page cache at any moment. One syncfs() may
 * send twice this amount to the mirror, because programs refill the cache while it runs. */
#define DIRTY_BYTES "16777216"
/* The journal's commit interval is the volume's write delay plus this many seconds. The write delay
 * is how long unsynced writes may stay in memory. With this margin, a delay of one second gives
 * commit=5, the default of ext4. */
#define COMMIT_MARGIN_S 4
#define TOOL_MS         (UINT64_C(6) * 3600 * 1000)

/* The first number of a loop device to try, far from the numbers that people and other programs
 * choose. */
#define DEVICE_FIRST      7000
#define DEVICE_COUNT      4096
#define VANISHED_MAX      16
#define SIZE_ATTEMPTS_MAX 1000
#define EXTENTS_PER_CALL  1024

/* As struct fstrim_range, whose header conflicts with <sys/mount.h>. */
struct trim_range {
    uint64_t start, len, least_len;
};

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

/* Runs mkfs.ext4 with a fixed list of features, so that any node can mount the volume. This
 * machine's defaults might be too new for Linux 5.12, the oldest supported kernel. */
static int format(const char *file, const char *option, const char *other, struct errmsg *why)
{
    static const char features[] =
        "-Onone,has_journal,ext_attr,dir_index,filetype,extent,64bit,flex_bg,sparse_super,"
        "large_file,huge_file,dir_nlink,extra_isize,metadata_csum,resize_inode";

    return run((const char *[]){ "mkfs.ext4", "-qF", "-b4096", "-I256", "-i8192", "-m0", features,
                                 "-Enodiscard,lazy_itable_init,lazy_journal_init", file, option,
                                 other, NULL },
               0, why);
}

int ext4_format(const char *file, const char *contents, struct errmsg *why)
{
    return format(file, contents == NULL ? NULL : "-d", contents, why);
}

int ext4_format_thin(const char *file, struct errmsg *why)
{
    return format(file, "-G4096", "-Jsize=32", why);
}

/* Attaches `file` to the loop device `number`, and returns the device's descriptor, or -EBUSY if
 * the device is in use. An unused device is deleted and created again, because it would keep its
 * earlier settings, and the setting "write through" makes the kernel drop every flush. */
static int take_device(int control, int number, int file, const char *name)
{
    const struct loop_config config = { .fd = (uint32_t)file,
                                        .block_size = BLOCK_LEN,
                                        .info.lo_flags = LO_FLAGS_AUTOCLEAR | LO_FLAGS_DIRECT_IO };
    int fd, rc;

    (void)ioctl(control, LOOP_CTL_REMOVE, number); /* refused for a device that is in use */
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

/* Tunes the loop device through /sys. Errors, such as a read-only /sys, are ignored, because the
 * device also works untuned. */
static void tune_device(int number)
{
    static const struct {
        const char *file;
        int value;
    } settings[] = {
        /* Limit the device's share of dirty memory. If the mirror fails, flushes stall until the
         * managers let this node continue alone. Without a limit, dirty pages could fill the memory
         * meanwhile. The daemon would then stall too, and never get the managers' permission. */
        { "bdi/max_ratio", 10 },
        { "queue/nr_requests", EXT4_REQUESTS_MAX },
        { "queue/max_sectors_kb", EXT4_REQUEST_KIB },
        /* Enable read-ahead on the loop device, because the layers below it have none. */
        { "queue/read_ahead_kb", 1024 },
        /* Disable writeback throttling. Durable writes are slow, and the kernel would mistake that
         * for congestion. */
        { "queue/wbt_lat_usec", 0 },
    };

    for (size_t i = 0; i < ARRAY_LEN(settings); i++)
        IGNORE(file_write(path_of("/sys/block/loop%d/%s", number, settings[i].file).text,
                          slice_of_str(path_of("%d", settings[i].value).text), 0));
}

/* `name` is a path that ends with the device's name. Devices outside Shoal's range are left alone. */
static void set_write_cache(const char *name, const char *mode)
{
    const char *loop = strstr(name, "loop");
    const uint64_t number = loop == NULL ? 0 : leading_uint(loop + strlen("loop"));
    const struct path file = path_of("/sys/block/loop%d/queue/write_cache", (int)number);
    char present[32];

    if (number >= DEVICE_FIRST && number < DEVICE_FIRST + DEVICE_COUNT &&
        file_read_text(file.text, present, sizeof(present)) >= 0 && strstr(present, mode) == NULL)
        IGNORE(file_write(file.text, slice_of_str(mode), 0));
}

void ext4_drop_flushes(const char *name)
{
    set_write_cache(name, "write through");
}

void ext4_restore_flushes(const char *name)
{
    set_write_cache(name, "write back");
}

void ext4_restore_free_devices(void)
{
    glob_t all = { 0 };

    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the pattern has no tilde */
    if (glob("/sys/block/loop*", GLOB_NOSORT, NULL, &all) == 0)
        for (size_t i = 0; i < all.gl_pathc; i++)
            if (access(path_of("%s/loop", all.gl_pathv[i]).text, F_OK) < 0)
                ext4_restore_flushes(all.gl_pathv[i]);
    globfree(&all);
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
        /* Another process may have removed the new device, so try the next number. The attempts are
         * limited, because in some containers no new device ever appears in /dev. */
        if ((rc == -ENOENT || rc == -ENXIO) && ++vanished < VANISHED_MAX)
            rc = -EBUSY;
        if (rc >= 0)
            tune_device(i);
    }
    close(control);
    if (rc == -ENOENT || rc == -EPERM)
        return errmsg_set(why, rc,
                          "the node cannot create loop devices; if Shoal runs in a container such "
                          "as LXC, run it in a virtual machine instead");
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
    if (len >= st.st_size) /* the volume may have grown since the fstat() */
        return device;
    close(device);
    return errmsg_set(why, -EIO, "the kernel has given %s %lld bytes, but the image has %lld",
                      out_name->text, (long long)len, (long long)st.st_size);
}

int ext4_mount_fuse_file(const char *target, struct errmsg *why)
{
    const int fuse = open("/dev/fuse", O_RDWR | O_CLOEXEC);
    const struct path options = path_of("fd=%d,rootmode=100600,user_id=0,group_id=0,max_read=%d",
                                        fuse, EXT4_REQUEST_KIB * 1024);
    int rc;

    if (fuse >= 0 && unshare(CLONE_NEWNS) == 0 &&
        mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) == 0 &&
        mount("shoal", target, "fuse", MS_NOATIME, options.text) == 0)
        return fuse;
    rc = errmsg_system(why, -errno, "cannot use /dev/fuse, of the kernel module fuse");
    fd_close(fuse);
    return rc;
}

static int mount_device(const char *name, const char *target, unsigned long flags,
                        struct errmsg *why)
{
    const int journals = journals_open();

    /* If nothing can watch for the journals of SQLite, every directory has to be synchronous. */
    fd_close(journals);
    return mount(name, target, "ext4", flags | (journals < 0 ? MS_DIRSYNC : 0), OPTIONS) < 0
               ? errmsg_system(why, -errno, "cannot mount the file system of its image")
               : 0;
}

static int mount_privately(const char *name, const char *target, unsigned long flags,
                           struct errmsg *why)
{
    if (unshare(CLONE_NEWNS) < 0 || mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0)
        return errmsg_system(why, -errno, "cannot make a mount namespace");
    return mount_device(name, target, flags, why);
}

int ext4_mount(const char *name, const char *target, struct errmsg *why)
{
    return mount_privately(name, target, 0, why);
}

int ext4_mount_read_only(const char *name, const char *target, struct errmsg *why)
{
    return mount_privately(name, target, MS_RDONLY, why);
}

/* Returns a descriptor that keeps the mount on `target` and its device alive, or -1 if there is none. A volume
 * can be unmounted at any time. Its path then leads to the host's disk, which must get none of its settings. */
static int hold_mount(const char *target, struct path *out_device)
{
    const int root = open(target, O_PATH | O_CLOEXEC);
    char link[256] = "";
    struct statx st;

    *out_device = (struct path){ "" };
    if (root < 0 || statx(root, "", AT_EMPTY_PATH, 0, &st) < 0 ||
        (st.stx_attributes & STATX_ATTR_MOUNT_ROOT) == 0) {
        fd_close(root);
        return -1;
    }
    if (readlink(path_of("/sys/dev/block/%u:%u", st.stx_dev_major, st.stx_dev_minor).text, link,
                 sizeof(link) - 1) > 0 &&
        strrchr(link, '/') != NULL)
        *out_device = path_of("%s", strrchr(link, '/') + 1);
    return root;
}

struct path ext4_device_of(const char *target)
{
    struct path device;

    fd_close(hold_mount(target, &device));
    return device;
}

/* --- Writes that no program syncs */

/* The kernel converts the byte limit into a share of the host's dirty limit. The host's limit
 * changes, so the caller repeats this call. The kernel refuses a value above the host's limit.
 * Before Linux 6.2 neither of the two files exists. */
bool ext4_limit_dirty_data(const char *target)
{
    struct path device;
    const int root = hold_mount(target, &device);
    const struct path bdi = path_of("/sys/block/%s/bdi", device.text);
    const bool is_limited =
        root >= 0 &&
        file_write(path_of("%s/max_bytes", bdi.text).text, slice_of_str(DIRTY_BYTES), 0) == 0 &&
        file_write(path_of("%s/strict_limit", bdi.text).text, slice_of_str("1"), 0) == 0;

    fd_close(root);
    return is_limited;
}

/* Remounts with or without the option `sync`. This also ends any throttling.
 *
 * A throttled mount has both `sync` and `nodiratime`, whereas `sync` alone means that the user
 * chose it. So `nodiratime` must be cleared last. One mount() call is enough for that: the kernel
 * first updates `sync`, and then applies MS_RELATIME, which clears `nodiratime`. */
static int remount(const char *target, bool syncs_writes, const char *options)
{
    return mount(NULL, target, NULL, MS_REMOUNT | MS_RELATIME | (syncs_writes ? MS_SYNCHRONOUS : 0),
                 options);
}

int ext4_set_sync(const char *target, bool syncs_writes, struct errmsg *why)
{
    return remount(target, syncs_writes, OPTIONS) < 0
               ? errmsg_system(why, -errno, "cannot make its writes %s",
                               syncs_writes ? "sync" : "async")
               : 0;
}

/* Slows writers down by remounting with the option `sync`.
 *
 * A user can choose `sync` too. To tell the two cases apart, a throttled mount also gets the option
 * `nodiratime`. That option does not affect tasks, which use other mounts. `nodiratime` is set
 * before `sync` and cleared after it. The cases thus stay distinct even if this process is killed
 * halfway. */
void ext4_throttle(const char *target)
{
    const struct ext4_state fs = ext4_examine(target);

    if (fs.syncs_writes || fs.has_errors)
        return;
    /* Rate-limit ext4's messages, or the kernel would log several remounts each second. Errors have
     * a separate limit. */
    IGNORE(file_write(
        path_of("/sys/fs/ext4/%s/msg_ratelimit_interval_ms", ext4_device_of(target).text).text,
        slice_of_str("3600000"), 0));
    if (mount(NULL, target, NULL, MS_REMOUNT | MS_BIND | MS_RELATIME | MS_NODIRATIME, NULL) == 0)
        (void)mount(NULL, target, NULL, MS_REMOUNT | MS_SYNCHRONOUS, OPTIONS);
}

bool ext4_end_throttle(const char *target)
{
    return !ext4_examine(target).is_throttled || remount(target, false, OPTIONS) == 0;
}

int ext4_set_write_delay(const char *target, uint32_t delay_s, struct errmsg *why)
{
    const struct path options = path_of(OPTIONS ",commit=%u", (unsigned)delay_s + COMMIT_MARGIN_S);

    return remount(target, ext4_examine(target).syncs_writes, options.text) < 0
               ? errmsg_system(why, -errno,
                               "cannot remount the volume to apply --volume-write-delay")
               : 0;
}

static uint32_t write_delay_of(const char *device)
{
    char options[2048];
    const char *commit;
    uint32_t commit_s = 0;

    if (file_read_text(path_of("/proc/fs/ext4/%s/options", device).text, options,
                       sizeof(options)) >= 0 &&
        (commit = strstr(options, "\ncommit=")) != NULL)
        commit_s = (uint32_t)leading_uint(commit + strlen("\ncommit="));
    return commit_s > COMMIT_MARGIN_S ? commit_s - COMMIT_MARGIN_S : 1;
}

/* --- Growing */

/* Grows the mounted file system to the size of its device, through its journal. */
static int resize(int device, const char *target)
{
    const off_t len = lseek(device, 0, SEEK_END);
    uint64_t blocks = (uint64_t)len / BLOCK_LEN;
    uint8_t count[4];
    int root, rc;

    if (len < 0 || pread(device, count, sizeof(count), BLOCK_COUNT_AT) != sizeof(count))
        return -EIO;
    if (le_get(count, sizeof(count)) + GROWTH_MIN > blocks)
        return 0;
    root = open(target, O_RDONLY | O_CLOEXEC);
    rc = root < 0 || ioctl(root, RESIZE, &blocks) < 0 ? -errno : 0;
    fd_close(root);
    return rc;
}

int ext4_fill_device(int device, const char *name, const char *target, struct errmsg *why)
{
    int rc;

    if (resize(device, target) == 0)
        return 0;
    if (umount(target) < 0)
        return errmsg_system(why, -errno, "cannot grow its file system");
    rc = run((const char *[]){ "e2fsck", "-fp", name, NULL }, 1, why);
    if (rc == 0)
        rc = run((const char *[]){ "resize2fs", name, NULL }, 0, why);
    return rc < 0 ? rc : mount_device(name, target, 0, why);
}

/* Makes the loop device take the new size of its FUSE file. As in ext4_open_device(), the kernel
 * must first ask the server for that size, which LOOP_GET_STATUS64 makes it do. The kernel
 * discards the answer if a write has happened meanwhile, so several attempts may be needed. */
static int grow_device(int device, uint64_t size)
{
    for (int i = 0; i < SIZE_ATTEMPTS_MAX; i++) {
        if (ioctl(device, LOOP_GET_STATUS64, &(struct loop_info64){ 0 }) < 0 ||
            ioctl(device, LOOP_SET_CAPACITY, 0) < 0)
            return -errno;
        if (lseek(device, 0, SEEK_END) >= (off_t)size)
            return 0;
    }
    return -EAGAIN;
}

int ext4_grow_mounted(const char *target, uint64_t size, struct errmsg *why)
{
    const struct path name = path_of("/dev/%s", ext4_device_of(target).text);
    int device = open(name.text, O_RDWR | O_CLOEXEC);
    int rc = device < 0 ? -errno : grow_device(device, size);

    if (rc == 0)
        rc = resize(device, target);
    fd_close(device);
    return rc < 0 ? errmsg_system(why, rc, "cannot grow its file system while it is mounted") : 0;
}

/* --- Unused blocks */

static void set_bits(uint8_t *bits, uint64_t first, uint64_t end)
{
    for (uint64_t i = first; i < end; i++)
        bits[i / 8] |= (uint8_t)(1u << (i % 8));
}

/* Sets a bit for each block that FS_IOC_GETFSMAP reports as free. Blocks that are missing from that
 * map do not count as free, because some kernels omit extents. Fails if the map shows more free
 * blocks than fstatvfs() reports. */
static int map_free_blocks(int root, struct fsmap_head *map, uint8_t *bits, uint64_t count)
{
    struct statvfs fs;
    uint64_t found = 0, reached = 0;

    if (fstatvfs(root, &fs) < 0)
        return -errno;
    map->fmh_count = EXTENTS_PER_CALL;
    map->fmh_keys[1] = (struct fsmap){ .fmr_device = UINT32_MAX,
                                       .fmr_flags = UINT32_MAX,
                                       .fmr_physical = UINT64_MAX,
                                       .fmr_owner = UINT64_MAX,
                                       .fmr_offset = UINT64_MAX };
    for (;;) {
        if (ioctl(root, FS_IOC_GETFSMAP, map) < 0)
            return -errno;
        for (const struct fsmap *e = map->fmh_recs; e < map->fmh_recs + map->fmh_entries; e++) {
            if ((e->fmr_flags & FMR_OF_SPECIAL_OWNER) == 0 || e->fmr_owner != FMR_OWN_FREE)
                continue;
            found += e->fmr_length / BLOCK_LEN;
            set_bits(bits, e->fmr_physical / BLOCK_LEN,
                     MIN((e->fmr_physical + e->fmr_length) / BLOCK_LEN, count));
        }
        if (map->fmh_entries < map->fmh_count ||
            map->fmh_recs[map->fmh_entries - 1].fmr_physical <= reached)
            return found <= fs.f_bfree ? 0 : -EIO;
        fsmap_advance(map);
        reached = map->fmh_keys[0].fmr_physical;
    }
}

int ext4_find_unused(const char *target, uint8_t *bits, uint64_t count)
{
    const int device =
        open(path_of("/dev/%s", ext4_device_of(target).text).text, O_RDONLY | O_CLOEXEC);
    const int root = open(target, O_RDONLY | O_CLOEXEC);
    struct fsmap_head *map = calloc(1, fsmap_sizeof(EXTENTS_PER_CALL));
    uint8_t end[4];
    int rc = -EIO;

    if (map != NULL && root >= 0 && device >= 0 &&
        pread(device, end, sizeof(end), BLOCK_COUNT_AT) == sizeof(end)) {
        set_bits(bits, le_get(end, sizeof(end)), count);
        rc = map_free_blocks(root, map, bits, count);
    }
    free(map);
    fd_close(root);
    fd_close(device);
    return rc == 0 && ext4_examine(target).has_errors ? -EIO : rc;
}

/* --- Thin images */

static unsigned percent_used(uint64_t free_count, uint64_t count)
{
    return count == 0 ? 0 : (unsigned)((count - MIN(free_count, count)) * 100 / count);
}

/* Unlike the blocks that are reserved for root, these clusters are denied to every user. Data that a write has
 * already put into the page cache keeps its blocks. */
int ext4_limit_free_space(const char *target, const struct ext4_state *now, uint64_t len)
{
    const uint64_t kept = MAX((now->free - MIN(now->free, len)) / BLOCK_LEN, KEPT_BLOCKS_MIN);
    const uint64_t available = now->free - MIN(now->free, kept * BLOCK_LEN);
    struct path device;
    const int root = available == now->available ? -1 : hold_mount(target, &device);
    int rc = 0;

    if (root >= 0)
        rc = file_write(path_of("/sys/fs/ext4/%s/reserved_clusters", device.text).text,
                        slice_of_str(path_of("%" PRIu64, kept).text), 0);
    fd_close(root);
    return rc < 0 ? rc
                  : (int)MAX(percent_used(available, now->used + available), now->inodes_percent);
}

/* A last group that is too small is not part of the file system, and EINVAL answers for it. */
int64_t ext4_trim(const char *target, uint64_t offset, uint64_t len)
{
    struct trim_range range = { offset, len, TRIMMED_LEN_MIN };
    const int root = open(target, O_RDONLY | O_CLOEXEC);
    const int64_t rc = root < 0 || ioctl(root, TRIM, &range) < 0 ? -errno : (int64_t)range.len;

    fd_close(root);
    return rc == -EINVAL ? 0 : rc;
}

/* --- Errors */

struct ext4_state ext4_examine(const char *target)
{
    struct path device;
    const int root = hold_mount(target, &device);
    struct ext4_state state = { .write_delay_s = write_delay_of(device.text) };
    struct statvfs fs;
    char count[24];

    state.has_errors = file_read_text(path_of("/sys/fs/ext4/%s/errors_count", device.text).text,
                                      count, sizeof(count)) >= 0 &&
                       leading_uint(count) > 0;
    state.is_mounted = root >= 0 && fstatvfs(root, &fs) == 0;
    fd_close(root);
    if (!state.is_mounted)
        return state;
    state.used = (uint64_t)(fs.f_blocks - fs.f_bfree) * fs.f_frsize;
    state.free = (uint64_t)fs.f_bfree * fs.f_frsize;
    state.available = (uint64_t)fs.f_bavail * fs.f_frsize;
    state.inodes_percent = percent_used(fs.f_favail, fs.f_files);
    state.used_percent = MAX(percent_used(fs.f_bavail, fs.f_blocks), state.inodes_percent);
    state.is_throttled = (fs.f_flag & ST_NODIRATIME) != 0;
    state.syncs_writes = !state.is_throttled && (fs.f_flag & ST_SYNCHRONOUS) != 0;
    return state;
}

static int run_check(const char *name, enum ext4_check how, struct buf *output, struct errmsg *why)
{
    static const char *const options[] = {
        [EXT4_IF_FLAGGED] = "-p", [EXT4_SAFE_REPAIRS] = "-fp", [EXT4_ALL_REPAIRS] = "-fy"
    };
    /* The bits of e2fsck's exit code, from e2fsck(8). An unusable superblock also counts as an
     * operational error. */
    enum { CORRECTED = 1 | 2, UNCORRECTED = 4, OPERATIONAL = 8 };
    int status = 0, rc = process_run((const char *[]){ "e2fsck", options[how], name, NULL }, NULL,
                                     -1, TOOL_MS, output, &status);

    if (rc < 0)
        return errmsg_system(why, rc, "cannot run e2fsck, of the package e2fsprogs");
    if (!WIFEXITED(status) || WEXITSTATUS(status) > (CORRECTED | UNCORRECTED | OPERATIONAL))
        return errmsg_set(why, -EIO, "e2fsck was interrupted");
    if (WEXITSTATUS(status) > CORRECTED)
        return EXT4_DAMAGED;
    /* e2fsck has replayed the journal, which hides a crash from lineage.h. A full check shows
     * itself by resetting the mount count, so do the same. */
    if (how == EXT4_IF_FLAGGED && run((const char *[]){ "tune2fs", "-C0", name, NULL }, 0, why) < 0)
        return -EIO;
    return WEXITSTATUS(status) == 0 ? EXT4_CLEAN : EXT4_REPAIRED;
}

/* After a crash, the superblock's counts of free blocks and inodes are always outdated. A full check would
 * report their correction as a repair, whereas the short one makes it silently. */
int ext4_check(const char *name, enum ext4_check how, struct buf *output, struct errmsg *why)
{
    const int first = run_check(name, EXT4_IF_FLAGGED, output, why);
    const int full =
        how == EXT4_IF_FLAGGED || first < 0 ? first : run_check(name, how, output, why);

    return full == EXT4_CLEAN && first != EXT4_CLEAN ? EXT4_REPAIRED : full;
}
