/* slow_disk DIRECTORY BYTES MICROSECONDS BYTES_PER_SECOND: mounts a disk of the lab there, for slow_disk() of
 * tests/e2e/lib_volume.sh. All of it goes when it is unmounted. */
#include <stdio.h>

#include "base/text/parse.h"
#include "chaos/lab/disk.h"

int main(int argc, char **argv)
{
    struct lab_disk disk = { 0 };
    struct disk_speed speed;
    struct errmsg why = { "" };
    uint64_t bytes, microseconds;

    if (argc != 5 ||
        (size_t)snprintf(disk.folder, sizeof(disk.folder), "%s", argv[1]) >= sizeof(disk.folder) ||
        !parse_uint(argv[2], 1, INT64_MAX, &bytes) ||
        !parse_uint(argv[3], 0, UINT32_MAX, &microseconds) ||
        !parse_uint(argv[4], 0, INT64_MAX, &speed.bandwidth)) {
        (void)fputs("usage: slow_disk DIRECTORY BYTES MICROSECONDS BYTES_PER_SECOND\n", stderr);
        return 2;
    }
    speed.latency = microseconds * 1000;
    if (lab_disk_make(&disk, bytes, speed, &why) == 0)
        return 0;
    (void)fprintf(stderr, "slow_disk: %s\n", why.text);
    return 1;
}
