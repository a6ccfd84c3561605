/* node/shared/backup/backup_file.c - Reads and writes the file of a backup of the cluster. */
#include "node/shared/backup/backup_file.h"

#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"
#include "base/sys/temporary.h"

int backup_file_read(int fd, const uint8_t key[BACKUP_KEY_LEN], struct backup *out,
                     struct errmsg *why)
{
    struct buf bytes;
    int rc;

    *out = (struct backup){ 0 };
    buf_init(&bytes, BACKUP_LEN_MAX);
    rc = file_read_fd(fd, &bytes);
    rc = rc < 0 ? errmsg_system(why, rc, "cannot read the backup")
                : backup_decode(buf_slice(&bytes), key, out, why);
    buf_deinit(&bytes);
    return rc;
}

static int write_verified(int fd, struct slice bytes, const uint8_t key[BACKUP_KEY_LEN],
                          struct backup *out, struct errmsg *why)
{
    int rc = file_write_all(fd, bytes);

    if (rc == 0 && (fsync(fd) < 0 || lseek(fd, 0, SEEK_SET) < 0))
        rc = err_errno();
    if (rc < 0)
        return errmsg_system(why, rc, "cannot write the backup");
#ifdef POSIX_FADV_DONTNEED
    (void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED); /* a hint: read the disk, not the cache */
#endif
    return backup_file_read(fd, key, out, why);
}

/* Not file_replace(): the new file is read back before it replaces the old one, and the folder is the
 * user's, where a fixed temporary name may be taken and the folder itself may be unreadable. */
int backup_file_write(const char *path, struct slice bytes, const uint8_t key[BACKUP_KEY_LEN],
                      struct backup *out, struct errmsg *why)
{
    struct path temp;
    struct stat st;
    int fd, rc;

    *out = (struct backup){ 0 };
    if (lstat(path, &st) == 0 && !S_ISREG(st.st_mode)) /* renaming would replace a device or link */
        return errmsg_set(why, ERR_INVALID, "must be a regular file or a new name");
    fd = temporary_open_beside(path, &temp);
    if (fd < 0)
        return errmsg_system(why, fd, "cannot create the backup");
    rc = write_verified(fd, bytes, key, out, why);
    (void)close(fd); /* synced */
    if (rc == 0 && file_rename(temp.text, path) < 0)
        rc = errmsg_system(why, err_errno(), "cannot create the backup");
    if (rc < 0) {
        (void)unlink(temp.text); /* the first error counts */
        backup_deinit(out);
        return rc;
    }
    /* Best effort: network file systems and write-only directories refuse it.
 * NOLINTNEXTLINE(concurrency-mt-unsafe): glibc's changes only its argument */
    IGNORE(dir_sync(dirname(temp.text)));
    return 0;
}
