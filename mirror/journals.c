/* Learns of new files through fanotify. SQLite syncs at least twice between creating its journal and removing it,
 * which leaves time to mark the directory. */
#include "mirror/journals.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/fs.h>
#include <string.h>
#include <sys/fanotify.h>
#include <sys/ioctl.h>
#include <sys/resource.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/sys/file.h"

#define ENDING "-journal"

int journals_open(void)
{
    return fanotify_init(FAN_CLOEXEC | FAN_REPORT_DFID_NAME, O_RDONLY);
}

void journals_watch(int events, const char *target)
{
    if (events >= 0 && dir_is_mount_point(target))
        (void)fanotify_mark(events, FAN_MARK_ADD | FAN_MARK_FILESYSTEM, FAN_CREATE, AT_FDCWD,
                            target);
}

/* After an unmount, `target` leads to the host's disk, where the handle would mean another directory. The sync is for a
 * commit that has been faster than this. */
static void mark_directory(const char *target, struct fanotify_event_info_fid *of)
{
    const int root = open(target, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct statfs fs;
    const int dir =
        root >= 0 && fstatfs(root, &fs) == 0 && memcmp(&fs.f_fsid, &of->fsid, sizeof(of->fsid)) == 0
            ? open_by_handle_at(root, (struct file_handle *)of->handle,
                                O_RDONLY | O_DIRECTORY | O_CLOEXEC)
            : -1;
    int flags;

    if (dir >= 0 && ioctl(dir, FS_IOC_GETFLAGS, &flags) == 0 && (flags & FS_DIRSYNC_FL) == 0 &&
        ioctl(dir, FS_IOC_SETFLAGS, &(int){ flags | FS_DIRSYNC_FL }) == 0)
        (void)fsync(dir); /* the next round of the write-back tries again */
    fd_close(dir);
    fd_close(root);
}

/* The kernel aligns events to four bytes only, although their header has a field of eight. */
static size_t handle_event(char *event, const char *target)
{
    struct fanotify_event_metadata header;

    memcpy(&header, event, sizeof(header));
    if ((header.mask & FAN_CREATE) != 0) {
        struct fanotify_event_info_fid *of = (void *)(event + header.metadata_len);
        const struct file_handle *handle = (void *)of->handle;
        const char *ending = strrchr((const char *)handle->f_handle + handle->handle_bytes, '-');

        if (ending != NULL && strcmp(ending, ENDING) == 0)
            mark_directory(target, of);
    }
    return header.event_len;
}

void journals_run(int events, const char *target)
{
    alignas(struct fanotify_event_metadata) char all[8192];
    ssize_t len;

    (void)setpriority(PRIO_PROCESS, (id_t)gettid(),
                      -20); /* of this thread, which races the first commit */
    while ((len = read(events, all, sizeof(all))) >= 0 || errno == EINTR)
        for (ssize_t at = 0; at < len;)
            at += (ssize_t)handle_event(all + at, target);
}
