/* mirror/ext4.h - Makes, mounts, grows and checks the file system of a mirrored volume. Blocks. */
#ifndef MIRROR_EXT4_H
#define MIRROR_EXT4_H

#include "base/errmsg.h"
#include "base/sys/file.h"

/* Tasks see this subdirectory as the volume. They cannot be given the file system's root,
 * because some databases refuse to start in a directory that contains lost+found. */
#define EXT4_DATA_DIR "data"

/* The limits of a loop device's request queue. */
#define EXT4_REQUESTS_MAX 128
#define EXT4_REQUEST_KIB  256

/* Creates an ext4 file system in `file`, which must be all zeros. It is filled with a copy of the
 * directory `contents`, unless that is NULL. */
NODISCARD int ext4_format(const char *file, const char *contents, struct errmsg *why);

/* The same for an empty, thin image. Its records lie close together, so they take little space. */
NODISCARD int ext4_format_thin(const char *file, struct errmsg *why);

/* Moves the calling thread into a mount namespace of its own, and mounts a FUSE file over the file
 * `target` there. Returns the descriptor of /dev/fuse, for the process that is to serve the file. */
NODISCARD int ext4_mount_fuse_file(const char *target, struct errmsg *why);

/* Creates a loop device for `file`, which is borrowed, and returns the device's descriptor. The
 * kernel detaches the device when its last user closes it. */
NODISCARD int ext4_open_device(int file, struct path *out_name, struct errmsg *why);

/* Stops the kernel from sending flushes to the loop device. This is safe only if every completed
 * write to the backing file is already durable. Errors are ignored, because unnecessary flushes
 * only cost time. */
void ext4_drop_flushes(const char *name);

/* Undoes ext4_drop_flushes(). Call it before the device becomes free: the kernel keeps the setting,
 * and the next program that gets the device would lose its flushes. */
void ext4_restore_flushes(const char *name);

/* Does the same for the devices that have become free without that, as after a killed process. */
void ext4_restore_free_devices(void);

/* Moves the calling thread into a mount namespace of its own, and mounts the device there. */
NODISCARD int ext4_mount(const char *name, const char *target, struct errmsg *why);

/* The same for a device that cannot be written. -EROFS: the journal must be replayed first. */
NODISCARD int ext4_mount_read_only(const char *name, const char *target, struct errmsg *why);

/* After ext4_mount(): grows the file system to the size of its device, if need be by mounting it again. */
NODISCARD int ext4_fill_device(int device, const char *name, const char *target,
                               struct errmsg *why);

/* Grows the loop device below a mount that is in use, and then the file system. That needs CAP_SYS_RESOURCE. */
NODISCARD int ext4_grow_mounted(const char *target, uint64_t size, struct errmsg *why);

/* Returns the name of the device that is mounted on `target`, such as "loop7000", or "". */
struct path ext4_device_of(const char *target);

/* Limits the volume's dirty data, so that programs that write faster than the device have to wait.
 * Returns false if the kernel cannot set the limit. */
bool ext4_limit_dirty_data(const char *target);

/* These functions start and end throttling, which makes each write wait for a flush. Use them on
 * kernels where ext4_limit_dirty_data() fails. ext4_examine() reports throttling in `is_throttled`.
 * ext4_end_throttle() returns false on failure, and must then be called again. */
void ext4_throttle(const char *target);
bool ext4_end_throttle(const char *target);

/* Sets the journal's commit interval to a little more than `delay_s`. `delay_s` is how long
 * unsynced writes may stay in memory. ext4_examine() later derives the delay from the mount option
 * `commit`. */
NODISCARD int ext4_set_write_delay(const char *target, uint32_t delay_s, struct errmsg *why);

/* Sets whether each write returns only after a flush. That also holds for files that are open. */
NODISCARD int ext4_set_sync(const char *target, bool syncs_writes, struct errmsg *why);

/* Sets a bit in `bits` for each unused block among the first `count` blocks of the device. Blocks
 * beyond the end of the mounted file system count as unused. After an error, the content of `bits`
 * is undefined. */
NODISCARD int ext4_find_unused(const char *target, uint8_t *bits, uint64_t count);

struct ext4_state {
    bool is_mounted; /* otherwise the rest says nothing */
    bool syncs_writes, is_throttled;
    uint32_t write_delay_s; /* at least 1 */
    bool has_errors;        /* ext4 has found errors since the last e2fsck, and refuses writes */
    unsigned used_percent;  /* the share of blocks or of inodes in use, whichever is higher */
    unsigned inodes_percent;
    uint64_t used, free, available; /* bytes; the last are those free ones that files may take */
};

/* Returns the state of the file system that is mounted on `target`. This function does no I/O on
 * that file system, so a stalled flush cannot block the caller. */
struct ext4_state ext4_examine(const char *target);

/* Lets the files grow by only `len` bytes beyond what `now` has found. Programs then see that as the free
 * space, and get ENOSPC beyond it. Does no I/O either. Returns the share in use, as df(1) would count it, or
 * that of the inodes if it is higher. Returns an error if the kernel refuses the limit, as without a
 * writable /sys. */
int ext4_limit_free_space(const char *target, const struct ext4_state *now, uint64_t len);

/* Discards the free blocks in a range of the device. Returns how many bytes they have, or an error. */
NODISCARD int64_t ext4_trim(const char *target, uint64_t offset, uint64_t len);

enum ext4_check { EXT4_IF_FLAGGED, EXT4_SAFE_REPAIRS, EXT4_ALL_REPAIRS };
enum { EXT4_CLEAN, EXT4_REPAIRED, EXT4_DAMAGED };

/* Runs e2fsck on an unmounted device, and collects its output. Returns EXT4_CLEAN, EXT4_REPAIRED,
 * EXT4_DAMAGED, or a negative error. */
NODISCARD int ext4_check(const char *name, enum ext4_check how, struct buf *output,
                         struct errmsg *why);

#endif /* MIRROR_EXT4_H */
