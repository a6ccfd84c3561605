/* Computes the digest of the files that a COPY or a mount selects, for the cache key of the step.
 *
 * The digest covers each file's path, type, mode, owner, link target, hard links, extended
 * attributes and contents. If a copy preserved something that the digest omits, a change of it
 * would not invalidate the cache. Times are omitted on purpose, so that a fresh checkout of the
 * same files still hits the cache.
 *
 * Reading the contents is the expensive part. In a build context that is kept between builds, each
 * regular file therefore stores its hash in an extended attribute, the memo. A memo is trusted only
 * while the file's inode number, size and modification time match the memo's stamp. */
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/err.h"
#include "runtime/build/selection.h"
#include "runtime/copy/tar.h"

/* The name is short so that the attribute fits inside an ext4 inode, and needs no extra block. */
#define MEMO_XATTR "trusted.shoal"

struct memo {
    uint64_t stamp; /* detects a changed file, and a copy that has inherited the attribute */
    uint8_t sum[SHA256_DIGEST_LENGTH];
};

struct hashing {
    struct digest_state all;
    struct omap links; /* the first path of each file that has several hard links */
    bool remembers;    /* read and write memos */
    const atomic_bool *cancel;
};

int xattrs_each(int fd, int (*each)(void *arg, const char *name, struct slice value), void *arg)
{
    char names[XATTR_BYTES_MAX], value[XATTR_BYTES_MAX];
    ssize_t len = flistxattr(fd, NULL, 0);
    int rc = 0;

    if (len > 0)
        len = flistxattr(fd, names, MIN((size_t)len, sizeof(names)));
    if (len < 0)
        return errno == ENOTSUP ? 0 : -errno;
    for (const char *name = names; rc == 0 && name < names + len; name += strlen(name) + 1) {
        ssize_t size;

        if (!tar_keeps_xattr(name))
            continue;
        size = fgetxattr(fd, name, value, sizeof(value));
        rc = size < 0 ? -errno : each(arg, name, slice_of(value, (size_t)size));
    }
    return rc;
}

int hard_links_note(struct omap *links, const struct stat *st, const char *path, const char **out)
{
    const uint64_t key[] = { st->st_dev, st->st_ino };
    char *copy;

    *out = omap_get(links, slice_of(key, sizeof(key)));
    if (*out != NULL || !S_ISREG(st->st_mode) || st->st_nlink < 2)
        return 0;
    copy = strdup(path);
    if (copy != NULL && omap_set(links, slice_of(key, sizeof(key)), copy) == 0)
        return 0;
    free(copy);
    return -ENOMEM;
}

void hard_links_clear(struct omap *links)
{
    for (const struct omap_node *n = omap_first(links); n != NULL; n = omap_next(n))
        free(omap_value(n));
    omap_deinit(links);
}

static int add_xattr(void *state, const char *name, struct slice value)
{
    digest_add_part(state, slice_of_str(name));
    digest_add_part(state, value);
    return 0;
}

/* Hashes the contents of a regular file, and the extended attributes of a file or directory.
 * Returns ERR_CLOSED if the build is cancelled meanwhile. */
static int read_sum(const struct hashing *h, int fd, const struct stat *st, struct memo *out)
{
    uint8_t block[64 * KIB];
    struct digest_state state;
    ssize_t n = 0;
    int rc;

    digest_begin(&state);
    while (S_ISREG(st->st_mode) && (n = read(fd, block, sizeof(block))) > 0 &&
           !atomic_load(h->cancel))
        digest_update(&state, slice_of(block, (size_t)n));
    rc = n < 0 ? -errno : n > 0 ? ERR_CLOSED : xattrs_each(fd, add_xattr, &state);
    (void)SHA256_Final(out->sum, &state.sha256);
    return rc;
}

static int add_contents(struct hashing *h, const struct selected *file)
{
    const struct stat *st = &file->st;
    uint64_t stamp = st->st_ino ^ ((uint64_t)st->st_size << 32) ^
                     ((uint64_t)st->st_mtim.tv_sec * NS_PER_S + (uint64_t)st->st_mtim.tv_nsec);
    int rc = 0,
        fd = openat(file->dir_fd, file->name, O_RDONLY | O_NOFOLLOW | O_NOATIME | O_CLOEXEC);
    bool remembers = h->remembers && S_ISREG(st->st_mode);
    struct memo memo = { 0 };

    if (fd < 0)
        return -errno;
    if (!remembers || fgetxattr(fd, MEMO_XATTR, &memo, sizeof(memo)) != sizeof(memo) ||
        memo.stamp != stamp) {
        memo.stamp = stamp;
        rc = read_sum(h, fd, st, &memo);
        /* If the memo cannot be saved, the next build merely reads the file again. */
        if (rc == 0 && remembers)
            (void)fsetxattr(fd, MEMO_XATTR, &memo, sizeof(memo), 0);
    }
    close(fd);
    digest_update(&h->all, slice_of(memo.sum, sizeof(memo.sum)));
    return rc;
}

static int add_file(void *hashing, struct selected *file)
{
    const struct stat *st = &file->st;
    /* Only a regular file's size counts. The size of a directory depends on the file system and on
     * the directory's history. */
    const uint64_t facts[] = {
        file->parent == NULL, st->st_mode, st->st_uid,
        st->st_gid,           st->st_rdev, S_ISREG(st->st_mode) ? (uint64_t)st->st_size : 0
    };
    struct hashing *h = hashing;
    char link[PATH_MAX];
    ssize_t len =
        S_ISLNK(st->st_mode) ? readlinkat(file->dir_fd, file->name, link, sizeof(link)) : 0;
    const char *first;

    if (len < 0)
        return -errno;
    if (hard_links_note(&h->links, st, file->path, &first) < 0)
        return -ENOMEM;
    digest_add_part(&h->all, slice_of_str(file->path));
    digest_add_part(&h->all, slice_of(facts, sizeof(facts)));
    digest_add_part(&h->all, first != NULL ? slice_of_str(first) : slice_of(link, (size_t)len));
    return S_ISREG(st->st_mode) || S_ISDIR(st->st_mode) ? add_contents(h, file) : 0;
}

int selection_digest(const struct selection *s, bool remembers, struct digest *out,
                     struct errmsg *f)
{
    struct hashing h = { .remembers = remembers, .cancel = s->cancel };
    struct selection own = *s;
    int rc;

    own.enter = add_file;
    own.arg = &h;
    digest_begin(&h.all);
    rc = selection_walk(&own, f);
    hard_links_clear(&h.links);
    *out = digest_end(&h.all);
    return rc;
}
