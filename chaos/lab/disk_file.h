/* chaos/lab/disk_file.h - Serves a file that behaves like a disk, to be put under a loop device.
 *
 * As on a cloud volume, requests wait for each other only for the bandwidth, so many can be under way at
 * once. As with a write cache, a write that has returned is lost with the power unless a flush has followed. */
#ifndef CHAOS_LAB_DISK_FILE_H
#define CHAOS_LAB_DISK_FILE_H

#include <stdatomic.h>
#include <stdint.h>

#include "base/attr.h"
#include "base/units.h"

struct disk_speed {
    mono_ns latency;    /* of each request */
    uint64_t bandwidth; /* bytes per second; 0: no limit */
};

enum disk_power {
    DISK_POWER_ON,
    DISK_POWER_OFF,  /* flushes fail */
    DISK_POWER_BACK, /* before its next request the server drops what was not flushed, and sets ON */
};

/* Returns the owned descriptor of a file that has the content of `content`, which the caller may then close.
 * The file is mounted nowhere. Its server exits when the file is last closed, and is no child of the caller, unless
 * that is a subreaper. Call it while the process has one thread. It borrows `power`, which must be in shared memory;
 * NULL: the file has no write cache.  -ENOENT, -ENODEV: the kernel lacks FUSE */
NODISCARD int disk_file_open(int content, struct disk_speed speed, _Atomic enum disk_power *power);

#endif /* CHAOS_LAB_DISK_FILE_H */
