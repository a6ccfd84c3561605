#include "runtime/image/blob.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/text/digest.h"
#include "runtime/host/tree.h"

#define WRITE_BACK_BYTES (8 * MIB)

struct path blob_path(const struct blob_store *store, const struct digest *digest)
{
    return path_of("%s/sha256/%s", store->dir.text, digest_hex(digest));
}

static struct path tmp_path(const struct blob_store *store, uint64_t number)
{
    return path_of("%s/tmp/%llu", store->dir.text, (unsigned long long)number);
}

static uint64_t take_number(struct blob_store *store)
{
    uint64_t number;

    uv_mutex_lock(&store->mutex);
    number = store->next_tmp++;
    uv_mutex_unlock(&store->mutex);
    return number;
}

struct path blob_scratch_path(struct blob_store *store)
{
    struct path p;

    do
        p = tmp_path(store, take_number(store));
    while (access(p.text, F_OK) == 0); /* a leftover that could not be removed */
    return p;
}

int blob_store_init(struct blob_store *store, const char *state_dir, struct errmsg *f)
{
    struct path sub;
    int rc;

    store->dir = path_of("%s/blobs", state_dir);
    store->next_tmp = 1;
    list_init(&store->uses);
    sub = path_of("%s/tmp", store->dir.text);
    tree_remove_leftover(sub.text);
    rc = dir_make(sub.text, 0700);
    if (rc < 0)
        return errmsg_system(f, rc, "%s", sub.text);
    sub = path_of("%s/sha256", store->dir.text);
    rc = dir_make(sub.text, 0700);
    if (rc < 0)
        return errmsg_system(f, rc, "%s", sub.text);
    rc = uv_mutex_init(&store->mutex);
    return rc < 0 ? errmsg_system(f, rc, "blob store") : 0;
}

void blob_store_deinit(struct blob_store *store)
{
    CHECK(list_is_empty(&store->uses));
    uv_mutex_destroy(&store->mutex);
}

void blob_use_begin(struct blob_store *store, struct blob_use *use)
{
    uv_mutex_lock(&store->mutex);
    use->since = clock_wall_exact();
    list_init(&use->link);
    list_push_back(&store->uses, &use->link);
    uv_mutex_unlock(&store->mutex);
}

void blob_use_end(struct blob_store *store, struct blob_use *use)
{
    uv_mutex_lock(&store->mutex);
    list_remove(&use->link);
    uv_mutex_unlock(&store->mutex);
}

/* One second of slack: file times come from the kernel's coarse clock. */
static bool is_covered(const struct blob_store *store, const struct timespec *modified)
{
    struct list *oldest = list_first(&store->uses);
    wall_ns time = (wall_ns)modified->tv_sec * (wall_ns)NS_PER_S + modified->tv_nsec;

    return oldest != NULL &&
           time + (wall_ns)NS_PER_S >= CONTAINER_OF(oldest, struct blob_use, link)->since;
}

bool blob_use_covers(struct blob_store *store, const struct timespec *modified)
{
    bool covered;

    uv_mutex_lock(&store->mutex);
    covered = is_covered(store, modified);
    uv_mutex_unlock(&store->mutex);
    return covered;
}

int blob_find(struct blob_store *store, const struct digest *digest, uint64_t *out_size)
{
    struct path p = blob_path(store, digest);
    struct stat st;
    int rc = 0;

    uv_mutex_lock(&store->mutex);
    if (stat(p.text, &st) < 0)
        rc = errno == ENOENT ? ERR_NOT_FOUND : -errno;
    else if (!list_is_empty(&store->uses) && utimensat(AT_FDCWD, p.text, NULL, 0) < 0)
        rc = -errno;
    uv_mutex_unlock(&store->mutex);
    if (rc == 0)
        *out_size = (uint64_t)st.st_size;
    return rc;
}

int blob_open(struct blob_store *store, const struct digest *digest, int *out_fd,
              uint64_t *out_size)
{
    struct path p = blob_path(store, digest);
    struct stat st;
    int fd = open(p.text, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return errno == ENOENT ? ERR_NOT_FOUND : -errno;
    if (fstat(fd, &st) < 0) {
        int rc = -errno;

        close(fd);
        return rc;
    }
    *out_fd = fd;
    *out_size = (uint64_t)st.st_size;
    return 0;
}

int blob_read(struct blob_store *store, const struct digest *digest, struct buf *out,
              struct errmsg *f)
{
    struct digest actual;
    size_t before = out->len;
    uint64_t size = 0;
    int fd = -1;
    int rc = blob_open(store, digest, &fd, &size);

    if (rc < 0)
        return errmsg_system(f, rc, "blob %s", digest->text);
    rc = size > out->limit - out->len ? ERR_TOO_LARGE : file_read_fd(fd, out);
    close(fd);
    if (rc < 0)
        return errmsg_system(f, rc, "blob %s", digest->text);
    actual = digest_of(slice_of(out->ptr + before, out->len - before));
    if (!digest_equal(&actual, digest))
        return errmsg_set(f, ERR_CORRUPT,
                          "blob %s is corrupt on disk; remove the image and pull it again",
                          digest->text);
    return 0;
}

int blob_write_begin(struct blob_store *store, struct blob_writer *w)
{
    struct path p;

    w->number = take_number(store);
    p = tmp_path(store, w->number);
    w->fd = open(p.text, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (w->fd < 0 && errno == EISDIR) /* a leftover that could not be removed */
        return blob_write_begin(store, w);
    if (w->fd < 0) {
        w->fd = 0;
        return -errno;
    }
    digest_begin(&w->hash);
    w->watcher = NULL;
    return 0;
}

static void end_watcher(struct blob_writer *w, const struct digest *digest)
{
    if (w->watcher != NULL)
        w->watcher->on_end(w->watcher, digest);
    w->watcher = NULL;
}

/* The disk works while more arrives, so that little is left for the flush, which reports errors. */
static void write_back(int fd, uint64_t len_before, uint64_t len)
{
    uint64_t from = len_before - len_before % WRITE_BACK_BYTES, to = len - len % WRITE_BACK_BYTES;

    if (to > from)
        (void)sync_file_range(fd, (off_t)from, (off_t)(to - from), SYNC_FILE_RANGE_WRITE);
}

int blob_write(struct blob_writer *w, struct slice bytes)
{
    uint64_t before = w->hash.len;
    int rc;

    if (bytes.len > BLOB_BYTES_MAX - w->hash.len)
        return ERR_TOO_LARGE;
    rc = file_write_all(w->fd, bytes);
    if (rc < 0)
        return rc;
    if (w->watcher != NULL)
        w->watcher->on_written(w->watcher, before + bytes.len);
    digest_update(&w->hash, bytes);
    write_back(w->fd, before, w->hash.len);
    return 0;
}

int blob_write_restart(struct blob_writer *w)
{
    end_watcher(w, NULL);
    if (ftruncate(w->fd, 0) < 0 || lseek(w->fd, 0, SEEK_SET) < 0)
        return -errno;
    digest_begin(&w->hash);
    return 0;
}

void blob_write_abort(struct blob_store *store, struct blob_writer *w)
{
    struct path p;

    if (w->fd == 0)
        return;
    end_watcher(w, NULL);
    p = tmp_path(store, w->number);
    close(w->fd);
    w->fd = 0;
    (void)unlink(p.text); /* it may be gone already */
}

/* Under the mutex, so that a prune in progress does not remove the new one. */
static int publish(struct blob_store *store, const char *from, const char *to)
{
    int rc;

    uv_mutex_lock(&store->mutex);
    rc = file_rename(from, to);
    uv_mutex_unlock(&store->mutex);
    return rc;
}

int blob_write_commit(struct blob_store *store, struct blob_writer *w,
                      const struct digest *expected, struct digest *out)
{
    struct path tmp = tmp_path(store, w->number), final, parent;
    struct digest digest = digest_end(&w->hash);
    int rc = 0;

    if (expected != NULL && !digest_equal(expected, &digest))
        rc = ERR_CORRUPT;
    end_watcher(w, rc == 0 ? &digest : NULL);
    if (rc == 0 && fdatasync(w->fd) < 0)
        rc = -errno;
    if (rc < 0) {
        blob_write_abort(store, w);
        return rc;
    }
    close(w->fd);
    w->fd = 0;
    final = blob_path(store, &digest);
    parent = path_of("%s/sha256", store->dir.text);
    rc = publish(store, tmp.text, final.text);
    if (rc == 0)
        rc = dir_sync(parent.text);
    if (rc == 0 && out != NULL)
        *out = digest;
    return rc;
}

int blob_put(struct blob_store *store, struct slice bytes, struct digest *out)
{
    struct blob_writer w = { 0 };
    int rc = blob_write_begin(store, &w);

    if (rc == 0)
        rc = blob_write(&w, bytes);
    if (rc < 0) {
        blob_write_abort(store, &w);
        return rc;
    }
    return blob_write_commit(store, &w, NULL, out);
}

struct prune {
    struct blob_store *store;
    bool (*keep)(void *arg, const struct digest *digest);
    void *arg;
    struct blob_prune *out;
};

static int prune_entry(void *arg, int dir_fd, const char *name)
{
    struct prune *p = arg;
    char text[DIGEST_TEXT_LEN + 8];
    struct digest digest;
    struct stat st;
    int fd, rc = 0;

    (void)snprintf(text, sizeof(text), "sha256:%.70s", name);
    if (digest_parse(slice_of_str(text), &digest) == 0 && p->keep(p->arg, &digest))
        return 0;
    /* The loop takes the mutex too. Freeing the blocks takes long, and happens when this is closed. */
    fd = openat(dir_fd, name, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    uv_mutex_lock(&p->store->mutex);
    if (fstatat(dir_fd, name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
        !is_covered(p->store, &st.st_mtim)) {
        if (unlinkat(dir_fd, name, 0) == 0) {
            p->out->count++;
            p->out->bytes += (uint64_t)st.st_blocks * 512;
        } else {
            rc = -errno;
        }
    }
    uv_mutex_unlock(&p->store->mutex);
    fd_close(fd);
    return rc;
}

int blob_prune(struct blob_store *store, bool (*keep)(void *arg, const struct digest *digest),
               void *arg, struct blob_prune *out)
{
    struct path dir = path_of("%s/sha256", store->dir.text);
    struct prune p = { .store = store, .keep = keep, .arg = arg, .out = out };

    return dir_each(dir.text, prune_entry, &p);
}
