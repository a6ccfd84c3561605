/* Lets the backup of a mirrored volume read from a point (a saved state of the volume), so that the
 * files need not be copied first. The tasks keep running. Only the backup of a whole stack freezes
 * them, briefly, while the point is taken. */
#include <errno.h>
#include <string.h>
#include <sys/mount.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "mirror/control.h"
#include "mirror/point_files.h"
#include "node/worker/storage/data_dir.h"
#include "node/worker/storage/replication/mirror.h"
#include "node/worker/storage/reserve.h"
#include "node/worker/storage/set.h"

/* The point lies this far ahead, so that the processes of all volumes of a set hear of it in time. */
#define LEAD_NS        (500 * (int64_t)NS_PER_MS)
#define FROZEN_LEAD_NS (20 * (int64_t)NS_PER_MS)
#define WAIT_MS        60000
#define POLL_MS        50

struct search {
    const struct str_list *volumes;
    struct path dir; /* of the backup's own volume */
};

static const struct copy *find_holder(const struct copier *copier, const char *volume)
{
    LIST_EACH (link, &copier->copies) {
        const struct copy *c = CONTAINER_OF(link, struct copy, link);

        if (copy_serves_points(c) && c->wanted.mirror->points.keep != 0 &&
            strcmp(c->wanted.volume, volume) == 0)
            return c;
    }
    return NULL;
}

static void find_holders(struct background_job *bg, void *search)
{
    const struct copy *c = copy_of(bg), *own = find_holder(c->copier, c->report.command.volume);
    struct search *s = search;
    bool has_all = own != NULL;

    for (size_t i = 0; i < s->volumes->count; i++)
        has_all = has_all && find_holder(c->copier, s->volumes->items[i]) != NULL;
    if (has_all)
        s->dir = mirror_dir(own);
    background_job_return(bg, has_all);
}

static int mark(const char *dir, wall_ns time)
{
    const int socket = mirror_control_connect(dir);
    const int rc =
        socket < 0 ? socket
                   : mirror_control_send(socket,
                                         &(struct mirror_packet){ .kind = MIRROR_MARK,
                                                                  .command.points.mark_at = time });

    fd_close(socket);
    return rc;
}

static int await_point(struct copy *c, const char *dir, wall_ns time)
{
    struct point found, newest;
    int rc = ERR_NOT_FOUND;

    for (int ms = 0; ms < WAIT_MS && rc == ERR_NOT_FOUND && !c->job.is_cancelled; ms += POLL_MS) {
        uv_sleep(POLL_MS);
        if (clock_wall_exact() > time)
            rc = point_files_find(dir, time, &found, &newest, &(struct errmsg){ "" });
    }
    return rc < 0 ? errmsg_set(&c->job.errmsg, -EIO,
                               "cannot save the volume's state for the backup; check that the "
                               "volume's node has free disk space")
                  : 0;
}

static int take_point(struct copy *c, const char *dir, wall_ns time)
{
    int rc = mark(dir, time);

    if (rc >= 0)
        rc = await_point(c, dir, time);
    c->point_at = time;
    c->captured_at = clock_wall_exact();
    return rc;
}

struct frozen_point {
    struct copy *c;
    const char *dir;
};

/* Saves a rewind point while the tasks are frozen. A rewind point omits the page cache, so the file
 * system is synced first. Otherwise the backup could lack a file that was just written to this
 * volume, and yet include a database on another volume that refers to the file. */
static int take_frozen_point(void *arg)
{
    const struct frozen_point *f = arg;
    int rc;

    f->c->synced_at = clock_wall_exact();
    rc = file_system_sync(copy_data_dir(f->c, f->c->report.command.volume).text);
    return rc < 0 ? rc : take_point(f->c, f->dir, clock_wall_exact() + FROZEN_LEAD_NS);
}

int mirror_mount_for_backup(struct copy *c, struct point_view *view)
{
    const struct path data = path_of("%s/data", c->dir.text);
    struct set_members all = { 0 };
    struct search search = { .volumes = &all.volumes };
    /* All volumes of one backup must be captured at the same instant.
     *   - A backup of a whole stack ensures that by freezing the tasks.
     *   - Any other backup saves a rewind point of each volume at an agreed time. If one of its
     *     volumes keeps no rewind points, return 0, so that the caller copies the files instead. */
    const bool freezes = backup_is_part(c->report.command.backup);
    int rc = copy_is_in_set(c) && !freezes ? set_find_all(c, &all) : 0;

    if (rc == 0)
        rc = background_job_call(&c->job, find_holders, &search);
    fields_deinit(&set_members_type, &all);
    if (rc <= 0)
        return rc;
    /* Sync before saving the rewind point, which captures only data that has reached the disk
     * image. A backup hook may have just written a database dump that is still in the page
     * cache. */
    c->synced_at = clock_wall_exact();
    rc = file_system_sync(copy_data_dir(c, c->report.command.volume).text);
    if (rc == 0)
        rc = set_meet(c);
    c->taken_at = c->met_at + LEAD_NS;
    if (rc == 0)
        rc = freezes ? set_freeze_during(c, take_frozen_point,
                                         &(struct frozen_point){ c, search.dir.text })
                     : take_point(c, search.dir.text, c->taken_at);
    if (rc == 0)
        rc = point_view_open(view, search.dir.text, c->point_at,
                             reserve_room(search.dir.text, &c->copier->cfg.min_free),
                             &c->job.errmsg);
    if (rc == 0)
        rc = dir_make(data.text, 0700);
    if (rc == 0 && mount(view->files.text, data.text, NULL, MS_BIND, NULL) < 0)
        rc = errmsg_system(&c->job.errmsg, -errno, "cannot mount the point on %s", data.text);
    return rc < 0 ? rc : 1;
}

int mirror_unmount_after_backup(struct copy *c, struct point_view *view, int err)
{
    if (view->mount_point.text[0] != '\0')
        (void)umount2(path_of("%s/data", c->dir.text).text, MNT_DETACH);
    return point_view_close(view, err, &c->job.errmsg);
}
