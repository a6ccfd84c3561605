/* Checks a folder before its backup, and copies a single file. A directory is copied as that of a volume is. */
#include "node/worker/storage/backup/folder.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <sched.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "base/err.h"
#include "base/sys/mount_tree.h"
#include "node/shared/object/saved_folders.h"
#include "node/worker/storage/set.h"
#include "node/worker/storage/staging.h"

#define COPY_MS (UINT64_C(3600) * 1000)

bool folder_is_saved_by(const struct copy *c)
{
    const struct copy_command *command = &c->report.command;

    return command->volume[0] == '/' ||
           (folder_is_volume_name(str_or_empty(command->backup->part.source)) &&
            !folder_is_volume_name(command->volume));
}

/* rsync sees the folder without the mounts inside it, and each of those may be a huge share. */
static int check_mounts(const char *real, struct errmsg *why)
{
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    char line[2 * PATH_MAX];
    struct mntent m;
    int rc = 0;

    if (mounts == NULL)
        return errmsg_system(why, -errno, "cannot read /proc/self/mounts");
    while (rc == 0 && getmntent_r(mounts, &m, line, sizeof(line)) != NULL)
        if (!str_is_empty(folder_rest(real, m.mnt_dir)))
            rc = errmsg_set(why, ERR_UNSUPPORTED,
                            "%.300s has another file system mounted on %.300s", real, m.mnt_dir);
    (void)endmntent(mounts);
    return rc;
}

/* On some hosts the runtime mounts volumes in a namespace of its own (runtime/host/mountns.h). This shows such a
 * mount to the calling thread, which must otherwise keep the host's mounts, since one may have the repository. */
static bool show_volume(const struct copy *c, const char *data_dir)
{
    const int theirs =
        open(path_of("%s/runtime/ns/mnt", c->copier->cfg.run_dir).text, O_RDONLY | O_CLOEXEC);
    const int own = theirs < 0 || unshare(CLONE_NEWNS) < 0 ||
                            mount(NULL, "/", NULL, MS_REC | MS_SLAVE, NULL) < 0
                        ? -1
                        : open("/proc/thread-self/ns/mnt", O_RDONLY | O_CLOEXEC);
    const int tree = own >= 0 && setns(theirs, CLONE_NEWNS) == 0 && dir_is_mount_point(data_dir)
                         ? mount_tree_copy(data_dir, 0)
                         : -1;
    const int place = own >= 0 && setns(own, CLONE_NEWNS) == 0 && tree >= 0
                          ? open(data_dir, O_PATH | O_CLOEXEC)
                          : -1;
    const bool is_shown = place >= 0 && mount_tree_attach(tree, place) == 0;

    fd_close(place);
    fd_close(tree);
    fd_close(own);
    fd_close(theirs);
    return is_shown;
}

int folder_examine(struct copy *c)
{
    const char *path = c->report.command.volume;
    char real[PATH_MAX], state[PATH_MAX];
    struct errmsg *why = &c->job.errmsg;
    struct stat st;

    if (path[0] != '/')
        return dir_is_mount_point(copy_data_dir(c, path).text) ||
                       show_volume(c, copy_data_dir(c, path).text)
                   ? SAVED_DIRECTORY
                   : errmsg_set(why, ERR_UNAVAILABLE, "volume %s is not mounted", path);
    if (realpath(path, real) == NULL || stat(real, &st) < 0 ||
        realpath(c->copier->volumes_dir.text, state) == NULL)
        return errmsg_system(why, -errno, "cannot read %s", path);
    if (!S_ISDIR(st.st_mode))
        return S_ISREG(st.st_mode) ? SAVED_FILE : SAVED_NOTHING;
    if (folder_rest(real, state) != NULL)
        return errmsg_set(why, ERR_UNSUPPORTED, "%s contains the state directory", path);
    return check_mounts(real, why) < 0 ? ERR_UNSUPPORTED : SAVED_DIRECTORY;
}

static int copy_file(void *copy)
{
    struct copy *c = copy;
    const struct path to = path_of("%s/data", c->dir.text);
    const char *argv[] = { "cp", "-aH", "--reflink=auto", c->report.command.volume, to.text, NULL };
    struct buf output;
    int status = 0, rc;

    buf_init(&output, 400);
    rc = process_run(argv, NULL, -1, COPY_MS, &output, &status);
    if (rc < 0 || status != 0)
        rc = errmsg_set(&c->job.errmsg, -EIO, "cannot copy %s: %.*s", c->report.command.volume,
                        (int)output.len, output.len == 0 ? "" : (const char *)output.ptr);
    buf_deinit(&output);
    return rc;
}

static int copy_nothing(UNUSED void *copy)
{
    return 0;
}

int folder_copy_file(struct copy *c, enum saved_form form)
{
    struct stat st;
    int rc = staging_prepare(
        c->dir.text, stat(c->report.command.volume, &st) < 0 ? 0 : (uint64_t)st.st_blocks * 512,
        &c->copier->cfg.min_free, &c->job.errmsg);

    if (rc == 0)
        rc = set_meet(c); /* as run_send() does */
    return rc < 0 ? rc : set_freeze_during(c, form == SAVED_FILE ? copy_file : copy_nothing, c);
}
