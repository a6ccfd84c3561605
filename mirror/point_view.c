/* Mounts a past state of a mirrored volume. Each layer keeps the next alive, so a crash of the daemon
 * leaves nothing behind. */
#include "mirror/point_view.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include "mirror/control.h"
#include "mirror/ext4.h"
#include "mirror/lineage.h"
#include "mirror/point_files.h"

#define EXIT_WAIT_MS 5000
#define EXIT_POLL_MS 5
#define MARGIN_MAX   ((uint64_t)64 << 20)

uint64_t point_view_margin(uint64_t room)
{
    return MIN(room / 2, MARGIN_MAX);
}

/* Starts the view's server, and returns the descriptor of the FUSE file that it serves. The FUSE
 * file is mounted over the copy's file `volume`, which the server does not need. The mount is
 * detached as soon as the file is open, or the server would keep the mount alive. */
static int open_served_file(struct point_view *v, const char *dir, wall_ns time, uint64_t room,
                            struct errmsg *why)
{
    const struct path covered = path_of("%s/volume", dir);
    const int fuse = ext4_mount_fuse_file(covered.text, why);
    int rc;

    if (fuse < 0)
        return fuse;
    rc = process_child_start(&v->server,
                             (const char *[]){ process_companion(MIRROR_PROGRAM).text, "view", dir,
                                               path_of("%" PRId64, time).text,
                                               path_of("%" PRIu64, room).text, NULL },
                             &(struct process_fds){ POINT_VIEW_FUSE_FD, fuse }, 1, why);
    close(fuse);
    if (rc == 0 && (rc = open(covered.text, O_RDWR | O_CLOEXEC)) < 0)
        rc = errmsg_system(why, -errno, "cannot read the point");
    (void)umount2(covered.text, MNT_DETACH);
    return rc;
}

int point_view_open(struct point_view *v, const char *dir, wall_ns time, uint64_t room,
                    struct errmsg *why)
{
    struct point found, newest;
    struct last_mount last;
    struct path device_name;
    int file, device, rc = point_files_find(dir, time, &found, &newest, why);

    *v = (struct point_view){ .files = path_of("%s/" EXT4_DATA_DIR, dir) };
    file = rc < 0 ? rc : open_served_file(v, dir, time, room - point_view_margin(room), why);
    device = file < 0 ? file : ext4_open_device(file, &device_name, why);
    last = lineage_last_mount(device);
    rc = device < 0 ? device : ext4_mount(device_name.text, dir, why);
    if (rc == 0) {
        v->mount_point = path_of("%s", dir);
        v->lineage = lineage_name(&last, dir);
    }
    fd_close(device);
    fd_close(file);
    return rc;
}

void point_view_detach(struct point_view *v)
{
    if (v->mount_point.text[0] != '\0')
        (void)umount2(v->mount_point.text, MNT_DETACH);
    v->mount_point.text[0] = '\0';
}

int point_view_close(struct point_view *v, int err, struct errmsg *why)
{
    struct errmsg complaint;
    int state = 0;

    point_view_detach(v);
    for (int ms = 0; ms < EXIT_WAIT_MS && (state = process_child_poll(&v->server, &complaint)) > 0;
         ms += EXIT_POLL_MS)
        (void)usleep(EXIT_POLL_MS * 1000);
    process_child_forget(&v->server);
    if (err < 0 && state < 0)
        *why = complaint;
    return err;
}
