#include "runtime/volume/retired.h"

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
