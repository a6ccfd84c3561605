/* mirror/lineage.h - Tells since which mount the times of a mirrored volume's files have
 * shown every write. Blocks.
 *
 * ext4 writes a file's data before its times, so a crash can leave new contents with old times.
 *
 * Terms:
 *   - A stamp identifies one mount. Every mount and every full check changes it, under any release.
 *   - A lineage is a series of mounts with only clean unmounts between them. Its name is its first stamp. */
#ifndef MIRROR_LINEAGE_H
#define MIRROR_LINEAGE_H

#include "base/sys/file.h"

struct mount_stamp {
    uint8_t mounted_at[4], mount_count[2], checked_at[4]; /* as in the superblock */
};

struct last_mount {
    struct mount_stamp stamp;
    bool is_known, has_ended_cleanly;
};

/* Reads the superblock. The functions below take what this returned just before `root` was mounted. */
struct last_mount lineage_last_mount(int device);

/* Adds the present mount to the lineage of the last one, if that has ended cleanly. Otherwise, and
 * after any error, the present mount begins a lineage. */
void lineage_continue(const struct last_mount *last, int device, const char *root);

/* Returns the name of the last mount's lineage, or "" if it is unknown. */
struct path lineage_name(const struct last_mount *last, const char *root);

#endif /* MIRROR_LINEAGE_H */
