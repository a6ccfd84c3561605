/* Keeps the lineage in an extended attribute of the file system's root, which tasks do not see. It
 * travels with the data, and fits into the inode of a full volume. */
#include "mirror/lineage.h"

#include <inttypes.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/byte_order.h"

#define ATTRIBUTE "trusted.shoal_lineage"

#define SUPERBLOCK_AT 1024
/* Offsets in the superblock, and values of its fields. */
enum { MOUNTED_AT = 0x2c, MOUNT_COUNT = 0x34, STATE = 0x3a, CHECKED_AT = 0x40, FEATURES = 0x60 };
enum { STATE_CLEAN = 1, FEATURE_NEEDS_RECOVERY = 4 };

/* Holds only for the mount `latest`, so a mount that does not renew it ends the lineage. */
struct record {
    struct mount_stamp first, latest;
};

struct last_mount lineage_last_mount(int device)
{
    struct last_mount last = { 0 };
    uint8_t super[FEATURES + 1];

    if (pread(device, super, sizeof(super), SUPERBLOCK_AT) != sizeof(super))
        return last;
    memcpy(last.stamp.mounted_at, super + MOUNTED_AT, sizeof(last.stamp.mounted_at));
    memcpy(last.stamp.mount_count, super + MOUNT_COUNT, sizeof(last.stamp.mount_count));
    memcpy(last.stamp.checked_at, super + CHECKED_AT, sizeof(last.stamp.checked_at));
    last.is_known = true;
    last.has_ended_cleanly =
        super[STATE] == STATE_CLEAN && (super[FEATURES] & FEATURE_NEEDS_RECOVERY) == 0;
    return last;
}

static struct mount_stamp first_stamp(const struct last_mount *last, const char *root)
{
    struct record r;

    if (getxattr(root, ATTRIBUTE, &r, sizeof(r)) == sizeof(r) &&
        memcmp(&r.latest, &last->stamp, sizeof(r.latest)) == 0)
        return r.first;
    return last->stamp;
}

void lineage_continue(const struct last_mount *last, int device, const char *root)
{
    const struct record r = { first_stamp(last, root), lineage_last_mount(device).stamp };

    if (last->has_ended_cleanly)
        (void)setxattr(root, ATTRIBUTE, &r, sizeof(r), 0);
}

struct path lineage_name(const struct last_mount *last, const char *root)
{
    const struct mount_stamp s = first_stamp(last, root);

    if (!last->is_known)
        return (struct path){ "" };
    return path_of("%" PRIu64 ".%" PRIu64 ".%" PRIu64, le_get(s.mounted_at, sizeof(s.mounted_at)),
                   le_get(s.mount_count, sizeof(s.mount_count)),
                   le_get(s.checked_at, sizeof(s.checked_at)));
}
