/* Marks a volume's directory that may have only a part of its data. */
#include "runtime/volume/incomplete.h"

#include <errno.h>
#include <sys/xattr.h>

#include "base/err.h"
#include "base/sys/file.h"

void incomplete_set(const char *dir)
{
    if (setxattr(dir, INCOMPLETE_ATTRIBUTE, "1", 1, 0) == 0)
        IGNORE(dir_sync(dir)); /* the writes that follow report a disk that fails */
}

int incomplete_clear(const char *dir)
{
    if (!incomplete_is_set(dir))
        return 0;
    return removexattr(dir, INCOMPLETE_ATTRIBUTE) < 0 ? -errno : dir_sync(dir);
}

bool incomplete_is_set(const char *dir)
{
    return getxattr(dir, INCOMPLETE_ATTRIBUTE, NULL, 0) >= 0;
}

int incomplete_check(const char *dir, struct errmsg *f)
{
    if (!incomplete_is_set(dir))
        return 0;
    return errmsg_set(f, ERR_UNAVAILABLE,
                      "it may have only a part of its files, because a restore or adoption has not "
                      "finished; restore it with `shoal volume restore --replace`, or accept the "
                      "files with `setfattr -x " INCOMPLETE_ATTRIBUTE " %.300s`",
                      dir);
}
