#include "runtime/volume/stranded.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/sys/file.h"
#include "runtime/volume/retired.h"

#define ANONYMOUS_NAME_LEN 64

/* An empty file needs no block of a full disk. */
static int mark(void *volumes_dir, int dir_fd, const char *name)
{
    const struct path *dir = volumes_dir;
    int rc;

    if (name[0] == '.' || strspn(name, "0123456789abcdef") == ANONYMOUS_NAME_LEN)
        return 0;
    (void)unlinkat(dir_fd, path_of("%s/" WITHDRAWN_MARK, name).text,
                   0); /* no move can end it now */
    rc = file_replace(path_of("%s/%s/stranded", dir->text, name).text, slice_of("", 0), 0600,
                      FILE_SYNCED);
    if (rc < 0)
        log_error("runtime", "cannot protect volume %s from pruning: %s", name, err_text(rc));
    return 0;
}

void stranded_set_all(const char *volumes_dir)
{
    struct path dir = path_of("%s", volumes_dir);
    int rc = dir_each(dir.text, mark, &dir);

    if (rc < 0 && rc != -ENOENT)
        log_error("runtime", "cannot protect the volumes in %s from pruning: %s", dir.text,
                  err_text(rc));
}

bool stranded_is_set(const char *mountpoint)
{
    const char *slash = strrchr(mountpoint, '/');

    return slash != NULL &&
           access(path_of("%.*s/stranded", (int)(slash - mountpoint), mountpoint).text, F_OK) == 0;
}
