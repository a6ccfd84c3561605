/* chaos/lab/slow_file.h - Serves a file whose reads and writes take time, to be put under a loop device.
 *
 * It behaves like a cloud volume: requests wait for each other only for the bandwidth, so many can be under way at
 * once, and a write that has returned needs no flush. */
#ifndef CHAOS_LAB_SLOW_FILE_H
#define CHAOS_LAB_SLOW_FILE_H

#include <stdint.h>

#include "base/attr.h"
#include "base/units.h"

struct disk_speed {
    mono_ns latency;    /* of each request */
    uint64_t bandwidth; /* bytes per second; 0: no limit */
};

/* Returns the owned descriptor of a file that has the content of `content`, which the caller may then close.
 * The file is mounted nowhere. Its server exits when the file is last closed, and is no child of the caller, unless
 * that is a subreaper. Call it while the process has one thread.  -ENOENT, -ENODEV: the kernel lacks FUSE */
NODISCARD int slow_file_open(int content, struct disk_speed speed);

#endif /* CHAOS_LAB_SLOW_FILE_H */
