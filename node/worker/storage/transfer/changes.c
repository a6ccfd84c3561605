/* Finds the files of a volume that may differ from its copy, whatever their size and mtime. */
#include "node/worker/storage/transfer/changes.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/hash.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"

/* Times of files come from a coarse clock, and some file systems keep only seconds. */
#define MARGIN_NS     (1200 * (int64_t)NS_PER_MS)
#define CLOCK_STEP_NS (100 * (int64_t)NS_PER_MS)
#define TICK_NS       (20 * (int64_t)NS_PER_MS) /* by which a ctime may be early */
#define BLOCK_LEN     4096
#define SMALLEST_HOLE 1024 /* the smallest block of ext4 */

struct walk {
    const struct baseline *since;
    const atomic_bool *is_cancelled;
    FILE *list;
    struct changes *out;
    wall_ns stop_from, stop_to; /* a file with a ctime between these ends the walk with 1 */
    const int *live_fd; /* if set: only a file that has another ctime below that directory */
    char path[PATH_MAX];
};

static int compare(const void *a, const void *b)
{
    uint64_t x = *(const uint64_t *)a, y = *(const uint64_t *)b;

    return (x > y) - (x < y);
}

static bool has_dir(const struct baseline *b, uint64_t hash)
{
    return b->dirs.count > 0 &&
           bsearch(&hash, b->dirs.items, b->dirs.count, sizeof(hash), compare) != NULL;
}

/* Returns whether the file has a hole, and true if that cannot be found out. A container may
 * have replaced the file by a device, which must not be opened, so the type is checked through
 * O_PATH first. */
static bool has_hole(int dir_fd, const char *name)
{
    int found = openat(dir_fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC), fd = -1;
    bool is_dense = false;
    struct stat st;

    if (found < 0)
        return true;
    if (fstat(found, &st) == 0 && S_ISREG(st.st_mode))
        fd = open(path_of("/proc/self/fd/%d", found).text, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0) {
        is_dense = lseek(fd, 0, SEEK_HOLE) >= st.st_size;
        close(fd);
    }
    close(found);
    return !is_dense;
}

static void note_file(struct walk *w, int dir_fd, const char *name, const struct stat *st)
{
    uint64_t size = (uint64_t)st->st_size, room = (uint64_t)st->st_blocks * 512;

    w->out->count++;
    w->out->bytes += MIN(size, room) / MAX(st->st_nlink, 1u);
    w->out->block_bytes +=
        (MIN(size, room) + BLOCK_LEN - 1) / BLOCK_LEN * BLOCK_LEN / MAX(st->st_nlink, 1u);
    /* A file with fewer blocks than its size needs has a hole. A file with enough blocks may
     * have one too, because metadata and reserved blocks are counted. */
    if (!w->out->has_holes)
        w->out->has_holes = room < size || (size > SMALLEST_HOLE && has_hole(dir_fd, name));
    if (!w->out->is_everything)
        (void)fwrite(w->path, 1, strlen(w->path) + 1, w->list); /* changes_find() asks for errors */
}

static wall_ns ctime_of(const struct stat *st)
{
    return st->st_ctim.tv_sec * (int64_t)NS_PER_S + st->st_ctim.tv_nsec;
}

static bool has_changed(const struct baseline *since, const struct stat *st)
{
    return ctime_of(st) >= since->time - MARGIN_NS;
}

static bool ends_walk(const struct walk *w, const struct stat *st)
{
    struct stat live;

    if (ctime_of(st) < w->stop_from || w->stop_to < ctime_of(st))
        return false;
    return w->live_fd == NULL || fstatat(*w->live_fd, w->path, &live, AT_SYMLINK_NOFOLLOW) < 0 ||
           ctime_of(&live) != ctime_of(st);
}

static int walk_dir(struct walk *w, int fd, size_t len);

/* What vanishes or changes its type meanwhile is for the next round. */
/* NOLINTNEXTLINE(misc-no-recursion): bounded by the length of a path */
static int walk_entry(struct walk *w, int dir_fd, size_t dir_len, const char *name, bool has_moved)
{
    size_t len = dir_len + 1 + strlen(name);
    struct stat st;
    int fd;

    if (len >= sizeof(w->path))
        return -ENAMETOOLONG;
    w->path[dir_len] = '/';
    memcpy(w->path + dir_len + 1, name, len - dir_len);
    if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) < 0)
        return errno == ENOENT ? 0 : -errno;
    if (S_ISREG(st.st_mode) && w->stop_to != 0)
        return ends_walk(w, &st);
    w->out->inodes += S_ISDIR(st.st_mode) ? 1 : 1 / (double)MAX(st.st_nlink, 1u);
    if (S_ISREG(st.st_mode) && (has_moved || has_changed(w->since, &st)))
        note_file(w, dir_fd, name, &st);
    if (!S_ISDIR(st.st_mode))
        return 0;
    w->out->block_bytes += BLOCK_LEN;
    fd = openat(dir_fd, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0)
        return errno == ENOENT || errno == ENOTDIR || errno == ELOOP ? 0 : -errno;
    return walk_dir(w, fd, len);
}

/* Records the directory for the next baseline. Returns 1 if the last baseline has another
 * directory at this path, or none, so that all files below count as changed. */
static int note_dir(struct walk *w, int fd, size_t len)
{
    struct hash_seed seed = { { 0 } };
    uint64_t *hash;
    struct stat st;

    if (fstat(fd, &st) < 0)
        return -errno;
    memcpy(seed.key, &st.st_ino, sizeof(st.st_ino));
    hash = LIST_ADD(&w->out->next.dirs);
    if (hash == NULL)
        return -ENOMEM;
    *hash = hash_bytes(&seed, slice_of(w->path, len));
    return w->out->is_everything || !has_dir(w->since, *hash);
}

/* Takes `fd`. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static int walk_dir(struct walk *w, int fd, size_t len)
{
    int has_moved = note_dir(w, fd, len), rc = MIN(has_moved, 0);
    DIR *dir = fdopendir(fd);

    if (dir == NULL) {
        close(fd);
        return -ENOMEM;
    }
    while (rc == 0) {
        const struct dirent *bg;

        errno = 0;
        bg = readdir(dir); /* NOLINT(concurrency-mt-unsafe): no other thread has `dir` */
        if (bg == NULL) {
            rc = errno == ENOENT ? 0 : -errno;
            break;
        }
        if (*w->is_cancelled)
            rc = -ECANCELED;
        else if (strcmp(bg->d_name, ".") != 0 && strcmp(bg->d_name, "..") != 0)
            rc = walk_entry(w, fd, len, bg->d_name, has_moved == 1);
    }
    closedir(dir);
    return rc;
}

/* Returns whether a file's ctime shows if the file has changed since the baseline. It does not
 * after the clock was set. Nor does it on tmpfs, where pages never become clean, so that further
 * writes through a mapping do not update the ctime. */
static bool ctime_tells(int fd, const struct baseline *since, const struct baseline *now)
{
    struct statfs fs;

    return since->time != 0 && llabs(now->clock_offset - since->clock_offset) < CLOCK_STEP_NS &&
           fstatfs(fd, &fs) == 0 && fs.f_type != TMPFS_MAGIC;
}

int changes_find(const char *dir, const struct baseline *since, enum changes_use use,
                 const atomic_bool *is_cancelled, FILE *list, struct changes *out)
{
    struct walk w = {
        .since = since, .is_cancelled = is_cancelled, .list = list, .out = out, .path = "."
    };
    int fd, rc;

    *out = (struct changes){ .next.time = clock_wall_exact() };
    out->next.clock_offset = out->next.time - (int64_t)clock_mono();
    fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    out->is_everything = !ctime_tells(fd, since, &out->next);
    /* A disk that has turned read-only has nothing more to write, and its data must get away. */
    if (use == CHANGES_WITH_BASELINE && syncfs(fd) < 0 && errno != EROFS) {
        rc = -errno;
        close(fd);
        return rc;
    }
    rc = walk_dir(&w, fd, 1);
    if (out->next.dirs.count > 1)
        qsort(out->next.dirs.items, out->next.dirs.count, sizeof(uint64_t), compare);
    return rc == 0 && list != NULL && (fflush(list) != 0 || ferror(list)) ? -EIO : rc;
}

struct tree_size changes_size(const char *dir, const atomic_bool *is_cancelled)
{
    struct changes all;

    IGNORE(changes_find(dir, &(struct baseline){ 0 }, CHANGES_ONLY, is_cancelled, NULL, &all));
    baseline_clear(&all.next);
    return (struct tree_size){ all.bytes, (uint64_t)(all.inodes + 0.5), all.block_bytes };
}

static bool has_file(const char *dir, const int *live_fd, wall_ns from, wall_ns to,
                     const atomic_bool *is_cancelled)
{
    struct changes all = { .is_everything = true };
    struct walk w = { .since = &(struct baseline){ 0 },
                      .is_cancelled = is_cancelled,
                      .out = &all,
                      .stop_from = from,
                      .stop_to = to,
                      .live_fd = live_fd,
                      .path = "." };
    const int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const bool has = fd < 0 || walk_dir(&w, fd, 1) != 0;

    baseline_clear(&all.next);
    return has;
}

bool changes_are_between(const char *dir, wall_ns from, wall_ns to, const atomic_bool *is_cancelled)
{
    return has_file(dir, NULL, from - TICK_NS, to, is_cancelled);
}

bool changes_are_pending(const char *past, const char *live, wall_ns until,
                         const atomic_bool *is_cancelled)
{
    const int live_fd = open(live, O_PATH | O_DIRECTORY | O_CLOEXEC);
    const bool are = live_fd < 0 || has_file(past, &live_fd, INT64_MIN, until, is_cancelled);

    fd_close(live_fd);
    return are;
}

void baseline_clear(struct baseline *b)
{
    free(b->dirs.items);
    *b = (struct baseline){ 0 };
}

void changes_end(struct changes *c, struct baseline *b, bool is_baseline)
{
    size_t kept = 0;

    if (is_baseline) {
        baseline_clear(b);
        *b = c->next;
        return;
    }
    /* The round was incomplete, so the copy may have the old or the new content of a directory
     * that was moved. Keep only the directories that both walks have seen. */
    for (size_t i = 0; i < b->dirs.count; i++)
        if (has_dir(&c->next, b->dirs.items[i]))
            b->dirs.items[kept++] = b->dirs.items[i];
    b->dirs.count = kept;
    baseline_clear(&c->next);
}
