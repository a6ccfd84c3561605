/* Detects and breaks the deadlock that freeze_watch.h describes.
 *
 * The cure is to thaw the host file system that stores the volume's disk image. But another program
 * has frozen that file system on purpose, for example for a snapshot. So Shoal thaws it only if
 * some thread is stuck freezing or thawing the volume. Such a thread is found by reading each
 * thread's current system call from /proc. */
#include "mirror/freeze_watch.h"

#include <linux/fs.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <syslog.h>

#include "base/sys/file.h"
#include "base/text/scan.h"

struct search {
    dev_t volume;
    struct path process; /* "/proc/PID" */
    bool has_found;
};

/* Returns whether the thread is in uninterruptible sleep. A thread stuck in a freeze is always in
 * that state. Test this before reading the thread's `syscall` file in /proc: that read can block
 * during an exec(). */
static bool is_in_disk_sleep(const char *thread)
{
    char status[4096];

    return file_read_text(path_of("%s/status", thread).text, status, sizeof(status)) >= 0 &&
           strstr(status, "\nState:\tD") != NULL;
}

/* Returns whether the thread is in the ioctl FIFREEZE or FITHAW. The thread's `syscall` file in
 * /proc looks like "16 0x3 0xc0045877 ..". The first field is the system call number, which is
 * skipped because it depends on the architecture. The next two are the descriptor and the
 * request. */
static bool is_freezing(const char *thread, unsigned *out_fd)
{
    uint64_t arguments[2] = { 0 };
    char call[256];
    const char *at = call;

    if (file_read_text(path_of("%s/syscall", thread).text, call, sizeof(call)) < 0)
        return false;
    for (size_t i = 0; i < ARRAY_LEN(arguments); i++) {
        if ((at = strstr(at, " 0x")) == NULL)
            return false;
        for (at += strlen(" 0x"); hex_value((uint8_t)*at) >= 0; at++)
            arguments[i] = arguments[i] << 4 | (uint64_t)hex_value((uint8_t)*at);
    }
    *out_fd = (unsigned)arguments[0];
    return (uint32_t)arguments[1] == FIFREEZE || (uint32_t)arguments[1] == FITHAW;
}

static int visit_thread(void *search, UNUSED int dir_fd, const char *name)
{
    struct search *s = search;
    const struct path thread = path_of("%s/task/%s", s->process.text, name);
    struct stat st;
    unsigned fd;

    if (is_in_disk_sleep(thread.text) && is_freezing(thread.text, &fd) &&
        stat(path_of("%s/fd/%u", thread.text, fd).text, &st) == 0 && st.st_dev == s->volume)
        s->has_found = true;
    return 0;
}

static int visit_process(void *search, UNUSED int dir_fd, const char *name)
{
    struct search *s = search;

    if (s->has_found || name[0] < '0' || name[0] > '9')
        return 0;
    s->process = path_of("/proc/%s", name);
    IGNORE(dir_each(path_of("%s/task", s->process.text).text, visit_thread,
                    s)); /* the process may have exited */
    return 0;
}

void freeze_watch_release(int image, const char *target)
{
    struct search s = { 0 };
    struct stat volume;

    if (stat(target, &volume) < 0)
        return;
    s.volume = volume.st_dev;
    /* Thaw the host file system that stores the disk image. If it was not frozen, FITHAW fails and
     * there is nothing to report. A successful thaw is reported to syslog, because this process
     * outlives the daemon and has no other log. */
    if (dir_each("/proc", visit_process, &s) == 0 && s.has_found && ioctl(image, FITHAW, 0) == 0)
        syslog(LOG_DAEMON | LOG_WARNING,
               "Shoal unfroze the host file system that stores the volume mounted at %s. Another "
               "program is freezing or unfreezing that volume, and would hang if the host file "
               "system stayed frozen",
               target);
}
