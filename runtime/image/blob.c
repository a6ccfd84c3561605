#include "runtime/image/blob.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/text/digest.h"
#include "runtime/host/tree.h"

#define WRITE_BACK_BYTES   (8 * MIB)
#define OUTLINED_BYTES_MIN (256 * KIB) /* a smaller layer is not worth two more flushes */

/* The folders of a blob's forms. It moves on in this order, so a search in this order finds it. */
#define PENDING  "tmp"
#define WHOLE    "sha256"
#define OUTLINED "outlines"
static const char *const forms[] = { PENDING, WHOLE, OUTLINED };

static struct path blob_path(const struct blob_store *store, const char *form,
                             const struct digest *digest)
{
    return path_of("%s/%s/%s", store->dir.text, form, digest_hex(digest));
}

static struct path chain_root(const struct blob_store *store, const struct digest *chain)
{
    return path_of("%s/../layers/chain/%s/root", store->dir.text, digest_hex(chain));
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
    *store = (struct blob_store){ .dir = path_of("%s/blobs", state_dir), .next_tmp = 1 };
    list_init(&store->uses);
    tree_remove_leftover(path_of("%s/tmp", store->dir.text).text);
    for (size_t i = 0; i < ARRAY_LEN(forms); i++) {
        struct path sub = path_of("%s/%s", store->dir.text, forms[i]);
        int rc = dir_make(sub.text, 0700);

        if (rc < 0)
            return errmsg_system(f, rc, "%s", sub.text);
    }
    CHECK(uv_mutex_init(&store->mutex) == 0);
    CHECK(uv_mutex_init(&store->settling) == 0);
    return 0;
}

void blob_store_deinit(struct blob_store *store)
{
    CHECK(list_is_empty(&store->uses));
    uv_mutex_destroy(&store->settling);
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
    if (store->collections > 0 && (store->ended_since == 0 || use->since < store->ended_since))
        store->ended_since = use->since;
    uv_mutex_unlock(&store->mutex);
}

void blob_collection_begin(struct blob_store *store)
{
    uv_mutex_lock(&store->mutex);
    store->collections++;
    uv_mutex_unlock(&store->mutex);
}

void blob_collection_end(struct blob_store *store)
{
    uv_mutex_lock(&store->mutex);
    if (--store->collections == 0)
        store->ended_since = 0;
    uv_mutex_unlock(&store->mutex);
}

/* One second of slack: file times come from the kernel's coarse clock. */
static bool is_covered(const struct blob_store *store, const struct timespec *modified)
{
    struct list *oldest = list_first(&store->uses);
    wall_ns time = (wall_ns)modified->tv_sec * (wall_ns)NS_PER_S + modified->tv_nsec;

    if (store->ended_since != 0 && time + (wall_ns)NS_PER_S >= store->ended_since)
        return true;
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

/* --- Reading */

static int open_form(const struct blob_store *store, const char *form, const struct digest *digest)
{
    int fd = open(blob_path(store, form, digest).text, O_RDONLY | O_CLOEXEC);

    if (fd < 0)
        return errno == ENOENT ? ERR_NOT_FOUND : -errno;
    return fd;
}

/* An outline without its head or its layer is no blob, so that it is fetched again.  -ESTALE: no layer */
static int open_outline(const struct blob_store *store, const struct digest *digest,
                        struct outline_reader *out)
{
    FILE *file = fopen(blob_path(store, OUTLINED, digest).text, "re");
    struct outline_head head;
    int fd = ERR_NOT_FOUND;

    if (file == NULL)
        return errno == ENOENT ? ERR_NOT_FOUND : -errno;
    if (outline_read_head(file, &head) == 0 &&
        (fd = open(chain_root(store, &head.chain).text, O_PATH | O_CLOEXEC)) < 0)
        fd = errno == ENOENT ? -ESTALE : -errno;
    if (fd < 0) {
        (void)fclose(file);
        return fd;
    }
    *out = (struct outline_reader){
        .file = file, .root_fd = fd, .size = head.size, .digest = *digest
    };
    outline_rewind(out);
    return 0;
}

static void close_outline(struct outline_reader *r)
{
    if (r->file == NULL)
        return;
    outline_rewind(r);
    (void)fclose(r->file);
    close(r->root_fd);
}

static int open_any_form(struct blob_store *store, const struct digest *digest,
                         struct blob_reader *r)
{
    struct stat st;
    int rc = open_form(store, PENDING, digest);

    if (rc == ERR_NOT_FOUND)
        rc = open_form(store, WHOLE, digest);
    r->source.fd = rc;
    if (rc >= 0) {
        if (fstat(r->source.fd, &st) < 0)
            return -errno;
        r->size = (uint64_t)st.st_size;
        return 0;
    }
    if (rc == ERR_NOT_FOUND)
        rc = open_outline(store, digest, &r->outline);
    if (rc == -ESTALE) { /* its layer may be about to be published */
        uv_mutex_lock(&store->settling);
        rc = open_outline(store, digest, &r->outline);
        uv_mutex_unlock(&store->settling);
    }
    r->size = r->outline.size;
    return rc == -ESTALE ? ERR_NOT_FOUND : rc;
}

static ssize_t read_source(struct unpack_source *source, void *bytes, size_t len)
{
    return blob_next(CONTAINER_OF(source, struct blob_reader, source), bytes, len);
}

int blob_open(struct blob_store *store, const struct digest *digest, struct blob_reader **out)
{
    struct blob_reader *r = calloc(1, sizeof(*r));
    int rc = r == NULL ? -ENOMEM : open_any_form(store, digest, r);

    if (rc < 0) {
        blob_close(r);
        return rc;
    }
    r->end = r->size;
    r->source.read = read_source;
    *out = r;
    return 0;
}

void blob_close(struct blob_reader *r)
{
    if (r == NULL)
        return;
    close_outline(&r->outline);
    fd_close(r->source.fd);
    free(r);
}

static int seek_outline(struct outline_reader *r, uint64_t offset)
{
    uint8_t skipped[32 * KIB];
    int rc = 0;

    if (offset < r->hash.len)
        outline_rewind(r);
    while (rc == 0 && r->hash.len < offset)
        rc = outline_read(r, skipped, (size_t)MIN(offset - r->hash.len, sizeof(skipped)));
    return rc;
}

static int read_outline(struct blob_reader *r, void *bytes, size_t len)
{
    int rc = seek_outline(&r->outline, r->offset);

    if (rc == 0)
        rc = outline_read(&r->outline, bytes, len);
    if (rc == 0 && r->offset + len == r->end)
        rc = seek_outline(&r->outline, r->size);
    return rc;
}

static bool is_removed(FILE *file)
{
    struct stat st;

    return fstat(fileno(file), &st) == 0 && st.st_nlink == 0;
}

ssize_t blob_next(struct blob_reader *r, void *bytes, size_t len)
{
    len = (size_t)MIN(len, r->end - r->offset);
    if (r->err < 0 || len == 0)
        return r->err;
    if (r->outline.file != NULL)
        r->err = read_outline(r, bytes, len);
    else if (pread(r->source.fd, bytes, len, (off_t)r->offset) != (ssize_t)len)
        r->err = -EIO;
    if (r->err == ERR_CORRUPT && is_removed(r->outline.file))
        return r->err =
                   errmsg_set(&r->errmsg, ERR_NOT_FOUND, "layer %s was removed while it was read",
                              r->outline.digest.text);
    if (r->err == ERR_CORRUPT)
        return errmsg_set(&r->errmsg, r->err,
                          "the unpacked files of layer %s are damaged; remove the "
                          "images that have it, and pull or load them again",
                          r->outline.digest.text);
    if (r->err < 0)
        return errmsg_system(&r->errmsg, r->err, "image store");
    r->offset += len;
    return (ssize_t)len;
}

int blob_find(struct blob_store *store, const struct digest *digest, uint64_t *out_size)
{
    struct blob_reader *r;
    int rc = 0;

    uv_mutex_lock(&store->mutex);
    for (size_t i = 0; i < ARRAY_LEN(forms) && !list_is_empty(&store->uses); i++) {
        if (utimensat(AT_FDCWD, blob_path(store, forms[i], digest).text, NULL, 0) < 0 &&
            errno != ENOENT)
            rc = -errno;
    }
    uv_mutex_unlock(&store->mutex);
    if (rc != 0 || (rc = blob_open(store, digest, &r)) < 0)
        return rc;
    *out_size = r->size;
    blob_close(r);
    return 0;
}

int blob_read(struct blob_store *store, const struct digest *digest, struct buf *out,
              struct errmsg *f)
{
    struct digest actual;
    size_t before = out->len;
    struct blob_reader *r;
    uint8_t *bytes;
    int rc = blob_open(store, digest, &r);

    if (rc < 0)
        return errmsg_system(f, rc, "blob %s", digest->text);
    rc = r->size > out->limit - out->len ? ERR_TOO_LARGE : buf_extend(out, (size_t)r->size, &bytes);
    if (rc == 0 && blob_next(r, bytes, (size_t)r->size) < 0) {
        rc = r->err;
        out->len = before;
    }
    blob_close(r);
    if (rc < 0)
        return errmsg_system(f, rc, "blob %s", digest->text);
    actual = digest_of(slice_of(out->ptr + before, out->len - before));
    if (!digest_equal(&actual, digest))
        return errmsg_set(f, ERR_CORRUPT,
                          "blob %s is corrupt on disk; remove the image and pull it again",
                          digest->text);
    return 0;
}

/* --- Writing */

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

static bool is_worth_an_outline(int fd, uint64_t size)
{
    char magic[5];

    return size >= OUTLINED_BYTES_MIN && pread(fd, magic, sizeof(magic), 257) == sizeof(magic) &&
           memcmp(magic, "ustar", sizeof(magic)) == 0;
}

static bool will_be_pending(const struct blob_writer *w)
{
    return w->watcher != NULL && is_worth_an_outline(w->fd, w->hash.len);
}

/* The disk works while more arrives, so that little is left for the flush, which reports errors. */
static void write_back(const struct blob_writer *w, uint64_t len_before, uint64_t len)
{
    uint64_t from = len_before - len_before % WRITE_BACK_BYTES, to = len - len % WRITE_BACK_BYTES;

    if (to > from && !will_be_pending(w))
        (void)sync_file_range(w->fd, (off_t)from, (off_t)(to - from), SYNC_FILE_RANGE_WRITE);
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
    write_back(w, before, w->hash.len);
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
static int publish(struct blob_store *store, const char *from, const char *form,
                   const struct digest *digest)
{
    int rc;

    uv_mutex_lock(&store->mutex);
    rc = file_rename(from, blob_path(store, form, digest).text);
    uv_mutex_unlock(&store->mutex);
    return rc < 0 ? rc : dir_sync(path_of("%s/%s", store->dir.text, form).text);
}

int blob_write_commit(struct blob_store *store, struct blob_writer *w,
                      const struct digest *expected, struct digest *out)
{
    struct path tmp = tmp_path(store, w->number);
    struct digest digest = digest_end(&w->hash);
    int rc = expected == NULL || digest_equal(expected, &digest) ? 0 : ERR_CORRUPT;
    /* A rename could replace a file between its flush and its publication. */
    bool is_pending =
        rc == 0 && will_be_pending(w) &&
        (link(tmp.text, blob_path(store, PENDING, &digest).text) == 0 || errno == EEXIST);

    end_watcher(w, rc == 0 ? &digest : NULL);
    if (rc == 0 && !is_pending)
        rc = fdatasync(w->fd) < 0 ? -errno : publish(store, tmp.text, WHOLE, &digest);
    blob_write_abort(store, w);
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

/* --- Layers that are unpacked */

static int write_draft(const char *path, const struct outline_head *head, int tar_fd,
                       const char *root)
{
    int root_fd = open(root, O_PATH | O_CLOEXEC);
    FILE *file = root_fd < 0 ? NULL : fopen(path, "we");
    int rc = -EIO;

    if (file != NULL) {
        if (outline_write(file, head, tar_fd, root_fd) == 0 && fdatasync(fileno(file)) == 0)
            rc = 0;
        (void)fclose(file);
    }
    fd_close(root_fd);
    return rc;
}

/* A failure only costs room: the blob stays whole. */
static uint64_t draft_from(struct blob_store *store, const char *form, const struct digest *digest,
                           const struct digest *chain, const char *root)
{
    int fd = open_form(store, form, digest);
    uint64_t draft = 0;
    struct stat st;

    if (fd >= 0 && fstat(fd, &st) == 0 && is_worth_an_outline(fd, (uint64_t)st.st_size)) {
        const struct outline_head head = { .size = (uint64_t)st.st_size, .chain = *chain };

        draft = take_number(store);
        if (write_draft(tmp_path(store, draft).text, &head, fd, root) < 0) {
            blob_draft_end(store, draft);
            draft = 0;
        }
    }
    fd_close(fd);
    return draft;
}

uint64_t blob_draft(struct blob_store *store, const struct digest *digest,
                    const struct digest *chain, const char *root)
{
    return draft_from(store, PENDING, digest, chain, root);
}

/* Images may rely on an outline that is there, and the draft's layer may never be published. */
void blob_draft_use(struct blob_store *store, const struct digest *digest, uint64_t draft)
{
    if (access(blob_path(store, OUTLINED, digest).text, F_OK) < 0 &&
        publish(store, tmp_path(store, draft).text, OUTLINED, digest) == 0)
        (void)unlink(blob_path(store, PENDING, digest).text);
}

void blob_draft_end(struct blob_store *store, uint64_t draft)
{
    if (draft != 0)
        (void)unlink(tmp_path(store, draft).text);
}

int blob_flush(struct blob_store *store, const struct digest *digest)
{
    const struct path pending = blob_path(store, PENDING, digest);
    int fd, rc;

    if (access(pending.text, F_OK) < 0)
        return 0;
    uv_mutex_lock(&store->settling);
    rc = fd = open_form(store, PENDING, digest);
    if (fd >= 0)
        rc = fdatasync(fd) < 0 ? -errno : publish(store, pending.text, WHOLE, digest);
    if (fd >= 0 && rc < 0)
        (void)unlink(pending.text); /* a second flush would not report the error */
    uv_mutex_unlock(&store->settling);
    fd_close(fd);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int blob_settle(struct blob_store *store, const struct digest *digest, const struct digest *chain)
{
    int rc = blob_flush(store, digest);
    uint64_t draft = draft_from(store, WHOLE, digest, chain, chain_root(store, chain).text);

    if (draft == 0)
        return rc;
    uv_mutex_lock(&store->settling);
    if (publish(store, tmp_path(store, draft).text, OUTLINED, digest) == 0)
        (void)unlink(blob_path(store, WHOLE, digest).text);
    uv_mutex_unlock(&store->settling);
    blob_draft_end(store, draft);
    return rc;
}

void blob_drop_outline(struct blob_store *store, const struct digest *digest)
{
    (void)unlink(blob_path(store, OUTLINED, digest).text);
}

/* --- Pruning */

struct layer_walk {
    struct path dir;
    int (*each)(void *arg, const struct digest *chain);
    void *arg;
};

static int tell_layer(void *arg, UNUSED int dir_fd, const char *name)
{
    const struct layer_walk *w = arg;
    FILE *file = fopen(path_of("%s/%s", w->dir.text, name).text, "re");
    struct outline_head head;
    int rc;

    if (file == NULL)
        return errno == ENOENT ? 0 : -errno;
    rc = outline_read_head(file, &head) < 0 ? 0 : w->each(w->arg, &head.chain);
    (void)fclose(file);
    return rc;
}

int blob_each_layer(struct blob_store *store, int (*each)(void *arg, const struct digest *chain),
                    void *arg)
{
    struct layer_walk w = { path_of("%s/" OUTLINED, store->dir.text), each, arg };

    return dir_each(w.dir.text, tell_layer, &w);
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
    struct prune p = { .store = store, .keep = keep, .arg = arg, .out = out };
    int rc = dir_each(path_of("%s/" WHOLE, store->dir.text).text, prune_entry, &p);

    return rc < 0 ? rc : dir_each(path_of("%s/" OUTLINED, store->dir.text).text, prune_entry, &p);
}
