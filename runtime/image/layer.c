#include "runtime/image/layer.h"
#include "base/attr.h"
#include "base/collections/array.h"
#include "base/text/digest.h"
#include "base/text/parse.h"
#include "runtime/host/tree.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "runtime/limits.h"

struct path layer_root(const struct layer_store *store, uint64_t number)
{
    return path_of("%s/%" PRIu64 "/root", store->dir.text, number);
}

static struct path number_path(const struct layer_store *store, uint64_t number)
{
    return path_of("%s/%" PRIu64, store->dir.text, number);
}

static struct path chain_path(const struct layer_store *store, const struct digest *chain)
{
    return path_of("%s/chain/%s", store->dir.text, digest_hex(chain));
}

struct path layer_record_path(const struct layer_store *store, uint64_t number)
{
    return path_of("%s/%" PRIu64 "/cached", store->dir.text, number);
}

static bool is_cached(const struct layer_store *store, uint64_t number)
{
    return access(layer_record_path(store, number).text, F_OK) == 0;
}

/* The number that a chain link points to; 0 = none. */
static uint64_t read_number(const char *link)
{
    char target[64];
    ssize_t len = readlink(link, target, sizeof(target) - 1);

    if (len < 4)
        return 0;
    target[len] = '\0';
    return leading_uint(target + 3); /* behind "../" */
}

/* --- Opening */

struct named {
    struct layer_store *store;
    uint64_t *numbers;
    size_t count, cap;
};

static int note_named(void *arg, UNUSED int dir_fd, const char *name)
{
    struct named *n = arg;
    struct path link = path_of("%s/chain/%s", n->store->dir.text, name);

    if (ARRAY_RESERVE(n->numbers, n->cap, n->count + 1) < 0)
        return -ENOMEM;
    n->numbers[n->count++] = read_number(link.text);
    return 0;
}

static int compare_u64(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;

    return (*x > *y) - (*x < *y);
}

static int remove_unnamed(void *arg, UNUSED int dir_fd, const char *name)
{
    struct named *n = arg;
    uint64_t number = leading_uint(name);
    struct path p = path_of("%s/%s", n->store->dir.text, name);

    if (number == 0) /* chain */
        return 0;
    n->store->next_number = MAX(n->store->next_number, number + 1);
    if (n->count > 0 && bsearch(&number, n->numbers, n->count, sizeof(number), compare_u64) != NULL)
        return 0;
    if (!is_cached(n->store, number))
        tree_remove_leftover(p.text);
    return 0;
}

static int clean(struct layer_store *store)
{
    struct path chain = path_of("%s/chain", store->dir.text);
    struct named n = { .store = store };
    int rc = dir_each(chain.text, note_named, &n);

    if (rc == 0 && n.count > 0)
        qsort(n.numbers, n.count, sizeof(*n.numbers), compare_u64);
    if (rc == 0)
        rc = dir_each(store->dir.text, remove_unnamed, &n);
    free(n.numbers);
    return rc;
}

int layer_store_init(struct layer_store *store, struct blob_store *blobs, const char *state_dir,
                     struct errmsg *f)
{
    struct path chain = path_of("%s/layers/chain", state_dir);
    int rc;

    store->dir = path_of("%s/layers", state_dir);
    store->blobs = blobs;
    store->next_number = 1;
    rc = dir_make(chain.text, 0700);
    if (rc == 0)
        rc = clean(store);
    if (rc == 0)
        rc = uv_mutex_init(&store->mutex);
    return rc < 0 ? errmsg_system(f, rc, "%s", store->dir.text) : 0;
}

void layer_store_deinit(struct layer_store *store)
{
    uv_mutex_destroy(&store->mutex);
}

/* --- Finding */

static int read_layer(struct layer_store *store, uint64_t number, struct layer *out)
{
    struct path size = path_of("%s/%" PRIu64 "/size", store->dir.text, number);
    int rc = file_read_number(size.text, &out->bytes);

    if (rc == 0)
        out->number = number;
    return rc;
}

int layer_find(struct layer_store *store, const struct digest *chain, struct layer *out)
{
    struct path link = chain_path(store, chain);
    struct path dir;
    uint64_t number;
    int rc;

    uv_mutex_lock(&store->mutex);
    number = read_number(link.text);
    dir = number_path(store, number);
    rc = number == 0 ? ERR_NOT_FOUND : read_layer(store, number, out);
    if (rc == 0 && utimensat(AT_FDCWD, dir.text, NULL, 0) < 0)
        rc = -errno;
    uv_mutex_unlock(&store->mutex);
    return rc == -ENOENT ? ERR_NOT_FOUND : rc;
}

/* --- Unpacking */

void layer_unpack_abort(struct layer_store *store, struct layer_unpack *l)
{
    struct path dir;

    if (l->unpack == NULL)
        return;
    dir = number_path(store, l->number);
    fd_close(l->unpack->root_fd);
    unpack_deinit(l->unpack);
    free(l->unpack);
    *l = (struct layer_unpack){ 0 };
    IGNORE(tree_remove(dir.text)); /* if it fails, the next opening retries */
}

int layer_unpack(struct layer_store *store, struct unpack_source *blob, const atomic_bool *cancel,
                 struct layer_unpack *out, struct errmsg *f)
{
    struct layer_unpack l = { .unpack = calloc(1, sizeof(*l.unpack)) };
    struct path root;
    int rc;

    if (l.unpack == NULL)
        return errmsg_system(f, -ENOMEM, "layer");
    rc = layer_make(store, &l.number);
    root = layer_root(store, l.number);
    l.unpack->cancel = cancel;
    l.unpack->root_fd = rc < 0 ? -1 : open(root.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (l.unpack->root_fd < 0)
        rc = errmsg_system(f, rc < 0 ? rc : -errno, "%s", root.text);
    if (rc == 0)
        rc = unpack_tar_from(l.unpack, blob, f);
    l.unpack->cancel = NULL; /* it was borrowed for this call */
    if (rc < 0) {
        layer_unpack_abort(store, &l);
        return rc;
    }
    *out = l;
    return 0;
}

struct digest layer_unpack_diff_id(const struct layer_unpack *l)
{
    return l->unpack->diff_id;
}

/* --- Publishing */

static int inherit(struct layer_store *store, struct layer_unpack *l, const uint64_t *parents,
                   size_t parent_count, struct errmsg *f)
{
    int fds[LAYER_COUNT_MAX] = { 0 };
    size_t count = 0;
    int rc = 0;

    CHECK(parent_count <= LAYER_COUNT_MAX);
    for (; count < parent_count && rc == 0; count++) {
        struct path root = layer_root(store, parents[count]);

        fds[count] = open(root.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
        if (fds[count] < 0)
            rc = errmsg_system(f, -errno, "%s", root.text);
    }
    if (rc == 0)
        rc = unpack_inherit(l->unpack, fds, count, f);
    for (size_t i = 0; i < count; i++) {
        fd_close(fds[i]);
    }
    return rc;
}

static int write_size(struct layer_store *store, uint64_t number, uint64_t bytes)
{
    return file_write(path_of("%s/%" PRIu64 "/size", store->dir.text, number).text,
                      slice_of_str(path_of("%" PRIu64 "\n", bytes).text), 0600);
}

int layer_finish(struct layer_store *store, struct layer_unpack *l, const uint64_t *parents,
                 size_t parent_count, struct errmsg *f)
{
    int rc = inherit(store, l, parents, parent_count, f);

    if (rc == 0 && (rc = write_size(store, l->number, l->unpack->bytes)) < 0)
        errmsg_system(f, rc, "%s/size", number_path(store, l->number).text);
    return rc;
}

/* Before a name is given: overlayfs would serve files of zeros after a power cut. */
int layer_store_sync(struct layer_store *store, struct errmsg *f)
{
    int fd = open(store->dir.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc;

    if (fd < 0)
        return errmsg_system(f, -errno, "%s", store->dir.text);
    rc = syncfs(fd) < 0 ? errmsg_system(f, -errno, "%s", store->dir.text) : 0;
    close(fd);
    return rc;
}

int layer_publish(struct layer_store *store, struct layer_unpack *l, const struct digest *chain,
                  struct layer *out, struct errmsg *f)
{
    struct path link = chain_path(store, chain);
    struct path parent = path_of("%s/chain", store->dir.text);
    char target[32];
    int rc;

    (void)snprintf(target, sizeof(target), "../%" PRIu64, l->number);
    uv_mutex_lock(&store->mutex);
    rc = symlink(target, link.text) < 0 ? -errno : 0;
    uv_mutex_unlock(&store->mutex);
    if (rc == -EEXIST) {
        layer_unpack_abort(store, l);
        rc = layer_find(store, chain, out);
        return rc < 0 ? errmsg_system(f, rc, "layer %s", chain->text) : 0;
    }
    if (rc == 0)
        rc = dir_sync(parent.text);
    if (rc < 0) {
        layer_unpack_abort(store, l);
        return errmsg_system(f, rc, "layer %s", chain->text);
    }
    *out = (struct layer){ .number = l->number, .bytes = l->unpack->bytes };
    close(l->unpack->root_fd);
    unpack_deinit(l->unpack);
    free(l->unpack);
    *l = (struct layer_unpack){ 0 };
    return 0;
}

/* --- Layers that a build writes */

int layer_make(struct layer_store *store, uint64_t *out_number)
{
    int rc;

    uv_mutex_lock(&store->mutex);
    *out_number = store->next_number++;
    uv_mutex_unlock(&store->mutex);
    rc = dir_make(layer_root(store, *out_number).text, 0755);
    return rc == 0 && chmod(layer_root(store, *out_number).text, 0755) < 0 ? -errno : rc;
}

int layer_measure(struct layer_store *store, uint64_t number, uint64_t *out_bytes)
{
    static const atomic_bool never;

    tree_remove_leftover(path_of("%s/work", number_path(store, number).text).text);
    *out_bytes = tree_size(layer_root(store, number).text, &never);
    return write_size(store, number, *out_bytes);
}

static struct path name_path(const struct layer_store *store, uint64_t number)
{
    return path_of("%s/%" PRIu64 "/named", store->dir.text, number);
}

bool layer_is_named(const struct layer_store *store, uint64_t number)
{
    char hex[DIGEST_TEXT_LEN] = "";

    return readlink(name_path(store, number).text, hex, sizeof(hex) - 1) > 0 &&
           read_number(path_of("%s/chain/%s", store->dir.text, hex).text) == number;
}

void layer_share(struct layer_store *store, uint64_t number, const struct digest *chain)
{
    const struct path name = name_path(store, number), link = chain_path(store, chain);

    uv_mutex_lock(&store->mutex);
    if (read_number(link.text) == 0 && !layer_is_named(store, number) &&
        (unlink(name.text) == 0 || errno == ENOENT) && symlink(digest_hex(chain), name.text) == 0)
        IGNORE(symlink(path_of("../%" PRIu64, number).text, link.text)); /* else it is unpacked */
    uv_mutex_unlock(&store->mutex);
}

void layer_discard(struct layer_store *store, uint64_t number)
{
    bool stays;

    uv_mutex_lock(&store->mutex);
    stays = (unlink(layer_record_path(store, number).text) < 0 && errno != ENOENT) ||
            layer_is_named(store, number);
    uv_mutex_unlock(&store->mutex);
    if (!stays)
        tree_remove_leftover(number_path(store, number).text);
}

/* --- Pruning */

struct prune {
    struct layer_store *store;
    bool (*keep)(void *arg, const struct digest *chain);
    void *arg;
    struct blob_prune *out;
};

static int prune_entry(void *arg, UNUSED int dir_fd, const char *name)
{
    struct prune *p = arg;
    char text[DIGEST_TEXT_LEN + 8];
    struct path link = path_of("%s/chain/%s", p->store->dir.text, name);
    struct path dir;
    struct digest chain;
    struct layer layer = { 0 };
    struct stat st;
    uint64_t number;
    bool removed = false;
    int rc = 0;

    (void)snprintf(text, sizeof(text), "sha256:%.70s", name);
    if (digest_parse(slice_of_str(text), &chain) == 0 && p->keep(p->arg, &chain))
        return 0;
    uv_mutex_lock(&p->store->mutex);
    number = read_number(link.text);
    dir = number_path(p->store, number);
    if (stat(dir.text, &st) == 0 && blob_use_covers(p->store->blobs, &st.st_mtim)) {
        uv_mutex_unlock(&p->store->mutex);
        return 0;
    }
    (void)read_layer(p->store, number, &layer); /* size unknown: counts as 0 */
    removed = unlink(link.text) == 0;
    rc = removed ? 0 : -errno;
    removed = removed && !is_cached(p->store, number);
    uv_mutex_unlock(&p->store->mutex);
    if (removed && number != 0)
        rc = tree_remove(dir.text);
    p->out->count += removed;
    p->out->bytes += removed ? layer.bytes : 0;
    return rc;
}

int layer_prune(struct layer_store *store, bool (*keep)(void *arg, const struct digest *chain),
                void *arg, struct blob_prune *out)
{
    struct path dir = path_of("%s/chain", store->dir.text);
    struct prune p = { .store = store, .keep = keep, .arg = arg, .out = out };

    return dir_each(dir.text, prune_entry, &p);
}
