/* Turns blocks of zeros into holes. */
#include "node/worker/storage/transfer/holes.h"

#include <errno.h>
#include <fcntl.h>
#include <seccomp.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/file.h"

#define BLOCK_LEN    4096
#define CAPABILITIES "security.capability"

struct digger {
    const atomic_bool *is_cancelled;
    char chunk[16 * BLOCK_LEN];
};

int holes_forbid_preallocation(void)
{
    scmp_filter_ctx filter = seccomp_init(SCMP_ACT_ALLOW);
    int rc;

    if (filter == NULL)
        return -ENOMEM;
    rc = seccomp_attr_set(filter, SCMP_FLTATR_CTL_NNP, 0);
    if (rc == 0)
        rc = seccomp_attr_set(filter, SCMP_FLTATR_ACT_BADARCH, SCMP_ACT_ALLOW);
    if (rc == 0)
        rc = seccomp_rule_add(filter, SCMP_ACT_ERRNO(EOPNOTSUPP), SCMP_SYS(fallocate), 1,
                              (struct scmp_arg_cmp){ .arg = 1, .op = SCMP_CMP_EQ });
    if (rc == 0)
        rc = seccomp_load(filter);
    seccomp_release(filter);
    return rc;
}

/* A file system that cannot do it keeps the zeros. */
static bool punch(int fd, off_t from, off_t to)
{
    return from < to &&
           fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, from, to - from) == 0;
}

/* True if it has changed the file. */
static bool punch_zeros(struct digger *d, int fd)
{
    static const char zeros[BLOCK_LEN];
    off_t from = 0, to = 0, at; /* between the first two there are only zeros */
    bool is_changed = false;
    ssize_t len;

    while (!*d->is_cancelled && (at = lseek(fd, to, SEEK_DATA)) >= 0 &&
           (len = pread(fd, d->chunk, sizeof(d->chunk), at)) >= BLOCK_LEN) {
        for (to = at; to + BLOCK_LEN <= at + len; to += BLOCK_LEN) {
            if (memcmp(d->chunk + (to - at), zeros, BLOCK_LEN) == 0)
                continue;
            is_changed = punch(fd, from, to) || is_changed;
            from = to + BLOCK_LEN;
        }
    }
    return punch(fd, from, to) || is_changed;
}

/* Punching a hole counts as a write, which clears the file's capabilities and changes its times.
 * Both are restored afterwards. */
static int dig_file(struct digger *d, int fd, const struct stat *st)
{
    char capabilities[64];
    ssize_t len = fgetxattr(fd, CAPABILITIES, capabilities, sizeof(capabilities));

    if (!punch_zeros(d, fd))
        return 0;
    if (len > 0 && fsetxattr(fd, CAPABILITIES, capabilities, (size_t)len, 0) < 0)
        return err_errno();
    return futimens(fd, (struct timespec[]){ st->st_atim, st->st_mtim }) < 0 ? err_errno() : 0;
}

static int dig_entry(void *digger, int dir_fd, const char *name)
{
    struct digger *d = digger;
    struct stat st;
    char self[32];
    int fd, rc;

    if (*d->is_cancelled)
        return -ECANCELED;
    if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return err_errno();
    if (!S_ISDIR(st.st_mode) && (!S_ISREG(st.st_mode) || st.st_size < BLOCK_LEN))
        return 0;
    fd = openat(dir_fd, name,
                (S_ISDIR(st.st_mode) ? O_RDONLY : O_RDWR) | O_NOFOLLOW | O_NOATIME | O_CLOEXEC);
    if (fd < 0)
        return err_errno();
    (void)snprintf(self, sizeof(self), "/proc/self/fd/%d/.", fd);
    rc = S_ISDIR(st.st_mode) ? dir_each(self, dig_entry, d) : dig_file(d, fd, &st);
    close(fd);
    return rc;
}

int holes_dig(const char *dir, const atomic_bool *is_cancelled)
{
    return dir_each(dir, dig_entry, &(struct digger){ .is_cancelled = is_cancelled });
}
