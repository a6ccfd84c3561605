#include "base/sys/temporary.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/system.h"

#define NAME_LEN_KEPT 128 /* some file systems allow less than NAME_MAX */

int temporary_open_beside(const char *path, struct path *out)
{
    const char *slash = strrchr(path, '/'), *name = slash == NULL ? path : slash + 1;
    size_t len = strnlen(name, NAME_LEN_KEPT);
    int fd;

    if (strlen(path) >= PATH_MAX) {
        errno = ENAMETOOLONG;
        return -errno;
    }
    while (len > 0 && ((uint8_t)name[len] & 0xc0) == 0x80) /* inside a character of UTF-8 */
        len--;
    *out = path_of("%.*s.XXXXXX", (int)(name + len - path), path);
    fd = mkostemp(out->text, O_CLOEXEC);
    return fd < 0 ? -errno : fd;
}

int temporary_open_memory(const char *name, struct slice content)
{
    int fd = system_unnamed_file(name);
    int rc = fd < 0 ? err_errno() : file_write_all(fd, content);

    if (rc == 0 && lseek(fd, 0, SEEK_SET) < 0)
        rc = err_errno();
    if (rc < 0 && fd >= 0)
        (void)close(fd); /* nothing of it is needed */
    return rc < 0 ? rc : fd;
}
