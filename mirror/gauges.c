/* Reads the kernel's write counters for a mounted volume. */
#include "mirror/gauges.h"

#include <fcntl.h>
#include <string.h>
#include <sys/fanotify.h>
#include <unistd.h>

#include "base/text/parse.h"
#include "mirror/ext4.h"

#define BLOCK_LEN       4096
#define SECTOR_LEN      512
#define EVENT_READS_MAX 64

/* The columns of a block device's file `stat`. */
enum { SECTORS_WRITTEN = 6, IN_FLIGHT = 8 };

static uint64_t number_in_column(const char *line, int column)
{
    for (int i = 0; i < column; i++) {
        line += strspn(line, " ");
        line += strcspn(line, " ");
    }
    return leading_uint(line + strspn(line, " "));
}

void gauges_follow(struct gauges *g, const char *target)
{
    fd_close(g->counters);
    g->device = ext4_device_of(target);
    g->counters = open(path_of("/sys/block/%s/stat", g->device.text).text, O_RDONLY | O_CLOEXEC);
}

/* Watches for writes with fanotify. FAN_REPORT_FID keeps the kernel from opening a file on the
 * volume for each event. FAN_MARK_FILESYSTEM covers writes through any mount of the volume. */
void gauges_watch_writes(struct gauges *g, const char *target)
{
    if (g->writes < 0)
        g->writes = fanotify_init(FAN_CLOEXEC | FAN_NONBLOCK | FAN_REPORT_FID, O_RDONLY);
    if (g->writes >= 0 && fanotify_mark(g->writes, FAN_MARK_ADD | FAN_MARK_FILESYSTEM, FAN_MODIFY,
                                        AT_FDCWD, target) < 0) {
        close(g->writes);
        g->writes = -1;
    }
}

void gauges_clear_writes(const struct gauges *g)
{
    char events[8192];

    for (int i = 0; i < EVENT_READS_MAX && read(g->writes, events, sizeof(events)) > 0; i++)
        continue;
}

struct device_counts gauges_of_device(const struct gauges *g)
{
    char line[512] = "";

    if (pread(g->counters, line, sizeof(line) - 1, 0) < 0)
        return (struct device_counts){ 0 };
    return (struct device_counts){ number_in_column(line, SECTORS_WRITTEN) * SECTOR_LEN,
                                   number_in_column(line, IN_FLIGHT) > 0 };
}

struct dirty_data gauges_dirty_data(const struct gauges *g)
{
    const struct path blocks = path_of("/sys/fs/ext4/%s/delayed_allocation_blocks", g->device.text);
    struct dirty_data b = { 0 };
    const char *dirty;
    char text[4096];

    if (file_read_text(blocks.text, text, sizeof(text)) >= 0)
        b.unallocated = leading_uint(text) * BLOCK_LEN;
    if (file_read_text("/proc/meminfo", text, sizeof(text)) >= 0 &&
        (dirty = strstr(text, "\nDirty:")) != NULL)
        b.of_host = number_in_column(dirty, 1) * KIB;
    return b;
}
