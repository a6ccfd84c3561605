#include "runtime/volume/retired.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"

/* Not by "..": a file server that does not answer may be mounted there. */
static struct path dir_of(const char *mountpoint)
{
    const char *slash = strrchr(mountpoint, '/');

    return path_of("%.*s", slash == NULL ? 0 : (int)(slash - mountpoint), mountpoint);
}

static struct path mark_of(const char *mountpoint)
{
    return path_of("%s/retired", dir_of(mountpoint).text);
}

int withdrawn_mark_set(const char *mountpoint, const char *copy_id)
{
    const struct path dir = dir_of(mountpoint), link = path_of("%s/" WITHDRAWN_MARK, dir.text),
                      target = path_of("../.copies/%s/" WITHDRAWN_MARK, copy_id),
                      file =
                          path_of("%s/.copies/%s/" WITHDRAWN_MARK, dir_of(dir.text).text, copy_id);
    int rc = dir_make(dir_of(file.text).text, 0700);

    if (rc == 0)
        rc = file_replace(file.text, slice_of("", 0), 0600, FILE_SYNCED);
    (void)unlink(link.text); /* of an earlier move */
    if (rc == 0 && symlink(target.text, link.text) < 0)
        rc = -errno;
    return rc < 0 ? rc : dir_sync(dir.text);
}

int retired_set(const char *mountpoint)
{
    return file_replace(mark_of(mountpoint).text, slice_of("", 0), 0600, FILE_SYNCED);
}

/* Synced, because a mark that returns after a crash would let data expire. */
void retired_clear(const char *mountpoint)
{
    int fd;

    if (unlink(mark_of(mountpoint).text) < 0)
        return; /* usually absent */
    fd = open(dir_of(mountpoint).text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return;
    (void)fsync(fd);
    close(fd);
}

bool retired_is_set(const char *mountpoint)
{
    return access(mark_of(mountpoint).text, F_OK) == 0;
}

bool retired_is_vacant(const char *mountpoint)
{
    return retired_is_set(mountpoint) && dir_check_empty(mountpoint) == 0;
}

int retired_check(const char *mountpoint, const char *name, struct errmsg *f)
{
    return retired_is_vacant(mountpoint)
               ? errmsg_set(f, ERR_NOT_FOUND, "get %s: no such volume", name)
               : 0;
}

int retired_check_use(const char *mountpoint, const char *name, struct errmsg *f)
{
    if (!retired_is_vacant(mountpoint))
        return 0;
    return errmsg_set(f, ERR_UNAVAILABLE,
                      "volume %s: its data has left this node, and `shoal volume ls --cluster` "
                      "shows where it is; to use an empty volume here instead, run `shoal volume "
                      "create %s`",
                      name, name);
}
