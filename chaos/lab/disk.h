/* chaos/lab/disk.h - Gives a node of the lab a disk that can lose what was not flushed: ext4 on a
 * loop device over memory.
 *
 * It is mounted at the node's folder "state", in the keeper's mount namespace. The memory is in no file
 * and the device clears itself, so both go with the lab's last process, however that ends. */
#ifndef CHAOS_LAB_DISK_H
#define CHAOS_LAB_DISK_H

#include <stdatomic.h>
#include <stdint.h>
#include <sys/types.h>

#include "base/attr.h"
#include "base/errmsg.h"
#include "chaos/lab/disk_file.h"

struct lab_disk { /* shared by the keeper and its guards */
    char folder[160], device[32];
    dev_t number;         /* of the device */
    _Atomic bool is_down; /* since its power failed, until lab_disk_restart() */
    bool
        has_cache; /* it also loses writes that reached the device, such as direct ones; needs FUSE */
    _Atomic enum disk_power power; /* of that cache */
};

/* Makes and mounts it at d->folder. The caller's process keeps the device open. Without d->has_cache and with a speed
 * of all zeros it is plain memory; otherwise see disk_file_open(). */
NODISCARD int lab_disk_make(struct lab_disk *d, uint64_t bytes, struct disk_speed speed,
                            struct errmsg *why);

/* A descriptor of its top folder, never of what lies below the mount.  -ENODEV: not mounted */
NODISCARD int lab_disk_open(const struct lab_disk *d);

/* From now on nothing reaches the device, not even the journal. */
NODISCARD int lab_disk_cut_power(struct lab_disk *d);

/* As after an error of ext4; it lasts until the power is cut. */
NODISCARD int lab_disk_make_read_only(const struct lab_disk *d);

/* Mounts what was flushed.  -EBUSY: a file is still open; call again */
NODISCARD int lab_disk_restart(struct lab_disk *d);

#endif /* CHAOS_LAB_DISK_H */
