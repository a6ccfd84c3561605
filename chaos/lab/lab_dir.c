/* chaos/lab/lab_dir.c - Folders, locks, control groups. */
#include "chaos/lab/lab_dir.h"

#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <glob.h>
#include <mntent.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"

#define PATTERN "/tmp/shoal-lab."
#define NEW     "/tmp/shoal-new." /* not yet locked */

enum { TRIES = 200, PAUSE_NS = 20000000, OPEN_FOLDERS = 16 };

const char *lab_path(const struct lab_dir *d, size_t node, const char *name, char *out, size_t len)
{
    (void)snprintf(out, len, "%s/%zu/%s", d->path, node + 1, name);
    return out;
}

static void name_group(struct lab_dir *d)
{
    (void)snprintf(d->group, sizeof(d->group), "shoal-lab-%s", strrchr(d->path, '.') + 1);
}

/* --- Control groups */

void lab_each_group(const char *name, void (*each)(void *ctx, const char *path), void *ctx)
{
    FILE *mounts = setmntent("/proc/self/mounts", "re");
    struct mntent *m;
    char path[512];

    while (mounts != NULL && (m = getmntent(mounts)) != NULL) {
        if (strncmp(m->mnt_type, "cgroup", 6) != 0)
            continue;
        (void)snprintf(path, sizeof(path), "%s/%s", m->mnt_dir, name);
        if (access(path, F_OK) == 0)
            each(ctx, path);
    }
    if (mounts != NULL)
        (void)endmntent(mounts);
}

static int thaw_group(const char *path, UNUSED const struct stat *st, UNUSED int type,
                      struct FTW *at)
{
    if (strcmp(path + at->base, "freezer.state") == 0)
        IGNORE(file_write(path, slice_of_str("THAWED"), 0600)); /* the group may be gone */
    return 0;
}

static void thaw_groups(UNUSED void *ctx, const char *path)
{
    (void)nftw(path, thaw_group, OPEN_FOLDERS, FTW_PHYS | FTW_MOUNT);
}

void lab_thaw_groups(const char *name)
{
    lab_each_group(name, thaw_groups, NULL);
}

static int kill_group(const char *path, UNUSED const struct stat *st, int type,
                      UNUSED struct FTW *at)
{
    char file[1024];
    FILE *processes;
    int pid;

    if (type != FTW_D && type != FTW_DP)
        return 0;
    (void)snprintf(file, sizeof(file), "%s/cgroup.procs", path);
    processes = fopen(file, "re");
    while (processes != NULL && fscanf(processes, "%d", &pid) == 1) /* NOLINT(cert-err34-c) */
        if (pid > 1)
            (void)kill(pid, SIGKILL); /* it may be gone already */
    if (processes != NULL)
        (void)fclose(processes); /* read only */
    if (type == FTW_DP)
        (void)rmdir(path); /* tried again while processes die */
    return 0;
}

static void remove_group(void *ctx, const char *path)
{
    size_t *left = ctx;

    (void)nftw(path, kill_group, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
    *left += access(path, F_OK) == 0;
}

/* --- The folder */

static int remove_one(const char *path, UNUSED const struct stat *st, int type,
                      UNUSED struct FTW *at)
{
    (void)(type == FTW_DP ? rmdir(path) : unlink(path)); /* the folder itself is checked after */
    return 0;
}

int lab_dir_remove(const struct lab_dir *d)
{
    static const struct timespec pause = { .tv_nsec = PAUSE_NS };

    for (int i = 0; i < TRIES; i++) {
        size_t left = 0;

        lab_each_group(d->group, remove_group, &left);
        lab_thaw_groups(d->group);
        if (left == 0)
            (void)nftw(d->path, remove_one, OPEN_FOLDERS, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
        if (left == 0 && access(d->path, F_OK) < 0)
            return 0;
        (void)nanosleep(&pause, NULL);
    }
    return -EBUSY;
}

static int take_lock(struct lab_dir *d)
{
    char path[LAB_PATH_MAX + 8];

    (void)snprintf(path, sizeof(path), "%s/lock", d->path);
    d->lock = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (d->lock < 0)
        return err_errno();
    if (flock(d->lock, LOCK_EX | LOCK_NB) == 0)
        return 0;
    (void)close(d->lock);
    d->lock = -1;
    return -EBUSY;
}

/* What labs left that were killed together with the process that cleans up. */
static void sweep(void)
{
    glob_t found = { 0 };

    if (glob(PATTERN "??????", GLOB_NOSORT, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc; i++) {
            struct lab_dir d;

            if (strlen(found.gl_pathv[i]) >= sizeof(d.path))
                continue;
            (void)snprintf(d.path, sizeof(d.path), "%s", found.gl_pathv[i]);
            name_group(&d);
            if (take_lock(&d) < 0)
                continue;
            (void)lab_dir_remove(&d); /* the next lab tries again */
            (void)close(d.lock);
        }
    globfree(&found);
}

/* The folder gets its name once it is locked: under that name, another lab would sweep it away. */
int lab_dir_make(struct lab_dir *d, struct errmsg *why)
{
    char made[] = NEW "XXXXXX";
    int rc;

    sweep();
    if (mkdtemp(made) == NULL)
        return errmsg_system(why, err_errno(), "cannot make a folder in /tmp");
    (void)snprintf(d->path, sizeof(d->path), "%s", made);
    rc = take_lock(d);
    if (rc < 0)
        return errmsg_system(why, rc, "cannot lock %s", made);
    (void)snprintf(d->path, sizeof(d->path), PATTERN "%s", made + strlen(NEW));
    name_group(d);
    if (file_rename(made, d->path) < 0)
        return errmsg_system(why, err_errno(), "cannot rename %s to %s", made, d->path);
    return 0;
}
