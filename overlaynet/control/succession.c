/* overlaynet/control/succession.c - The file of the epoch, and a lock. */
#include "overlaynet/control/succession.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/file.h>
#include <time.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/text/parse.h"
#include "overlaynet/overlay.h"

static void epoch_path(const char *dir, char out[OVERLAY_PATH_MAX + 16])
{
    (void)snprintf(out, OVERLAY_PATH_MAX + 16, "%.*s/epoch", OVERLAY_PATH_MAX, dir);
}

/* 0 without a file. */
static int read_epoch(const char *path, uint32_t *out, struct errmsg *why)
{
    char text[32];
    const char *end = text;
    int64_t stored;
    int rc = file_read_text(path, text, sizeof(text));

    *out = 0;
    if (rc < 0)
        return rc == -ENOENT ? 0 : errmsg_system(why, rc, "cannot read %s", path);
    if (!take_int(&end, 0, UINT32_MAX - 1, &stored) || *end != '\n')
        return errmsg_set(
            why, ERR_CORRUPT,
            "%s is damaged; check that the clock of this host is right, and then remove the file",
            path);
    *out = (uint32_t)stored;
    return 0;
}

/* Needs no new block. The text never gets shorter and lies in one sector, so a crash does not tear it. */
static int overwrite(const char *path, struct slice text)
{
    int fd = open(path, O_WRONLY | O_DSYNC | O_CLOEXEC);
    int rc = fd < 0 ? err_errno() : file_write_all(fd, text);

    fd_close(fd);
    return rc;
}

static int write_epoch(const char *path, uint32_t epoch, struct errmsg *why)
{
    char text[32];
    int rc;

    (void)snprintf(text, sizeof(text), "%" PRIu32 "\n", epoch);
    rc = file_replace(path, slice_of_str(text), 0600, FILE_SYNCED);
    if ((rc == -ENOSPC || rc == -EDQUOT) && overwrite(path, slice_of_str(text)) == 0)
        return 0;
    return rc < 0 ? errmsg_system(why, rc, "cannot write %s", path) : 0;
}

int succession_announce(const char *state_dir, uint32_t *out, struct errmsg *why)
{
    char path[OVERLAY_PATH_MAX + 16];
    uint32_t last;
    int rc;

    epoch_path(state_dir, path);
    rc = read_epoch(path, &last, why);
    if (rc < 0)
        return rc;
    *out = MAX(last + 1, (uint32_t)time(NULL));
    return write_epoch(path, *out, why);
}

bool succession_is_over(const char *state_dir, uint32_t boot)
{
    char path[OVERLAY_PATH_MAX + 16];
    struct errmsg why;
    uint32_t epoch;

    epoch_path(state_dir, path);
    return read_epoch(path, &epoch, &why) < 0 ||
           epoch != boot; /* 0: the node has left the cluster */
}

int succession_take(const char *state_dir, int *out, struct errmsg *why)
{
    char path[OVERLAY_PATH_MAX + 16];
    int fd;

    (void)snprintf(path, sizeof(path), "%s/lock", state_dir);
    fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0)
        return errmsg_system(why, err_errno(), "cannot open %s", path);
    for (long waited_ms = 0; waited_ms < SUCCESSION_WAIT_MS;) {
        long pause_ms = 1 + waited_ms / 64;

        if (flock(fd, LOCK_EX | LOCK_NB) == 0) {
            *out = fd;
            return 0;
        }
        (void)nanosleep(&(struct timespec){ .tv_nsec = pause_ms * 1000000 }, NULL);
        waited_ms += pause_ms;
    }
    (void)close(fd);
    return errmsg_set(why, ERR_IN_USE, "another process still holds %s: stop it (see fuser %s)",
                      path, path);
}

int succession_end(const char *state_dir, struct errmsg *why)
{
    int fd = open(path_of("%s/lock", state_dir).text, O_RDWR | O_CLOEXEC);
    char path[OVERLAY_PATH_MAX + 16];
    uint32_t epoch;
    int rc;

    if (fd < 0)
        return errno == ENOENT ? 0 : errmsg_system(why, -errno, "cannot open %s/lock", state_dir);
    rc = flock(fd, LOCK_EX | LOCK_NB);
    (void)close(fd);
    if (rc == 0)
        return 0;
    epoch_path(state_dir, path);
    if (succession_announce(state_dir, &epoch, why) < 0)
        (void)unlink(path); /* this works on a full disk too; the clock replaces the file */
    rc = succession_take(state_dir, &fd, why);
    if (rc == 0)
        (void)close(fd);
    return rc;
}
