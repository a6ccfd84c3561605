/* Each call has two parts, so that a slow client does not hold up the container's queue:
 *
 *     an operation in the queue   opens the view and finds the path
 *     work in the slow pool       transfers, then closes the view */
#include "runtime/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "runtime/container/container.h"
#include "runtime/container/view.h"
#include "runtime/copy/changes.h"
#include "runtime/copy/tar.h"
#include "runtime/copy/walk.h"
#include "runtime/host/utf8_locale.h"

#define OPEN_ATTEMPTS_MAX 4

struct copy {
    struct work work;
    struct runtime *rt;
    struct container *container; /* set while the call refers to its view */
    char id[CONTAINER_ID_LEN_MAX + 1];
    unsigned attempts;
    int (*transfer)(struct copy *c);
    struct channel channel;
    unsigned flags;

    struct path path; /* "" = the call has none */
    int path_fd;
    struct path_info info;
    struct path name, link_target;
    struct omap changes;

    void (*on_found)(void *owner, const struct path_info *info);
    void (*each)(void *owner, const char *path, enum file_change change);
    runtime_done done;
    void *owner;
    int err;
    struct errmsg errmsg;
};

/* --- The path */

static struct path last_part(const char *path)
{
    size_t end = strlen(path), start;

    while (end > 0 && path[end - 1] == '/')
        end--;
    for (start = end; start > 0 && path[start - 1] != '/';)
        start--;
    if (end - start == 2 && strncmp(path + start, "..", 2) == 0)
        return path_of("."); /* the entries must not lead out of the client's directory */
    return end == 0 ? path_of("/") : path_of("%.*s", (int)(end - start), path + start);
}

/* The kernel names a file of a detached tree by its path from the tree's root. */
static void find_link_target(struct copy *c, int root_fd)
{
    int fd = file_open_in_root(root_fd, c->path.text, O_PATH, 0);
    char *out = c->link_target.text;
    ssize_t len = fd < 0 ? readlinkat(c->path_fd, "", out, PATH_TEXT_MAX - 1)
                         : readlink(path_of("/proc/self/fd/%d", fd).text, out, PATH_TEXT_MAX - 1);

    out[MAX(len, 0)] = '\0';
    fd_close(fd);
}

static int find_path(struct copy *c, const struct view *v, struct errmsg *f)
{
    const int64_t seconds_max = INT64_MAX / (int64_t)NS_PER_S - 1;
    struct stat st;

    if (v->root_fd < 0)
        return errmsg_set(f, v->root_fd, "%s", v->root_error.text);
    c->path_fd = file_open_in_root(v->root_fd, c->path.text,
                                   c->on_found != NULL ? O_PATH | O_NOFOLLOW : O_PATH, 0);
    if (c->path_fd == -ENOENT)
        return errmsg_set(f, ERR_NOT_FOUND, "Could not find the file %.300s in container %s",
                          c->path.text, c->id);
    if (c->path_fd == -ENOTDIR) /* clients look for it in lower case */
        return errmsg_set(f, ERR_INVALID, "%.300s: not a directory", c->path.text);
    if (c->path_fd < 0)
        return errmsg_set(f, ERR_INVALID, "%.300s: %s", c->path.text, err_text(c->path_fd));
    if (walk_is_kernel_file(c->path_fd))
        return errmsg_set(f, ERR_INVALID,
                          "%.300s: files of /proc and /sys cannot be copied; read them with exec",
                          c->path.text);
    if (fstat(c->path_fd, &st) < 0)
        return errmsg_system(f, -errno, "%.300s", c->path.text);
    if (S_ISLNK(st.st_mode))
        find_link_target(c, v->root_fd);
    c->name = last_part(c->path.text);
    c->info = (struct path_info){ .name = c->name.text,
                                  .link_target = c->link_target.text,
                                  .size = (uint64_t)st.st_size,
                                  .mode = st.st_mode };
    if (st.st_mtime > -seconds_max && st.st_mtime < seconds_max)
        c->info.modified = st.st_mtime * (int64_t)NS_PER_S + st.st_mtim.tv_nsec;
    return 0;
}

/* --- Transfers */

static int send_path(struct copy *c)
{
    const char *top = strcmp(c->info.name, "/") == 0 ? "" : c->info.name;

    return c->channel.socket < 0 ? 0 : tar_send(c->path_fd, top, &c->channel, &c->errmsg);
}

static int send_root(struct copy *c)
{
    return tar_send(c->container->view->merged_fd, NULL, &c->channel, &c->errmsg);
}

static int receive(struct copy *c)
{
    const char *user_text = spec_user_text(&c->container->record.spec, &c->container->image);
    struct tar_target target = { .root_fd = c->container->view->root_fd,
                                 .dir = c->path.text,
                                 .keep_kinds = (c->flags & FILES_KEEP_KINDS) != 0,
                                 .flushes_mounts = true,
                                 .has_owner = (c->flags & FILES_OWNED_BY_USER) != 0 &&
                                              user_text[0] != '\0' };
    int rc;

    if (!S_ISDIR(c->info.mode))
        return errmsg_set(&c->errmsg, ERR_INVALID, "%.300s: extraction point is not a directory",
                          c->path.text);
    if (target.has_owner) {
        struct user user;

        rc = launch_user_in(c->container->view->root_fd, user_text, &(struct str_list){ 0 }, &user,
                            &c->errmsg);
        if (rc < 0)
            return rc;
        target.uid = user.uid;
        target.gid = user.gid;
    }
    rc = tar_receive(&target, &c->channel, &c->errmsg);
    return rc == -EROFS ? errmsg_prefix(&c->errmsg, ERR_FORBIDDEN,
                                        "a mount or the container rootfs is marked read-only")
                        : rc;
}

static int compare(struct copy *c)
{
    struct path upper = path_of("%s/upper", c->container->state_dir.text);
    struct changes_trees trees = { .upper_fd = open(upper.text, O_PATH | O_CLOEXEC),
                                   .merged_fd = c->container->view->merged_fd,
                                   .image_fd = c->container->view->image_fd };
    int rc;

    if (trees.upper_fd < 0)
        return errmsg_system(&c->errmsg, -errno, "%s", upper.text);
    rc = changes_from_image(&trees, &c->changes, &c->errmsg);
    close(trees.upper_fd);
    return rc;
}

/* --- The course of a call, from its end to its beginning */

static void release_container(struct copy *c)
{
    if (c->container != NULL)
        view_unref(c->container);
    c->container = NULL;
}

static void report(struct work *w)
{
    struct copy *c = CONTAINER_OF(w, struct copy, work);

    if (c->container != NULL && atomic_load(&c->container->view->is_cancelled))
        c->err =
            errmsg_set(&c->errmsg, ERR_UNAVAILABLE, "%s", c->container->view->cancellation.text);
    release_container(c);
    fd_close(c->channel.socket);
    for (const struct omap_node *n = omap_first(&c->changes); n != NULL && c->err == 0;
         n = omap_next(n))
        c->each(c->owner, (const char *)omap_key(n).ptr, *(enum file_change *)omap_value(n));
    c->done(c->owner, c->err, c->err == 0 ? "" : c->errmsg.text);
    omap_deinit(&c->changes);
    free(c);
}

static void close_view(const struct copy *c)
{
    fd_close(c->path_fd);
    view_close(c->container->view);
}

static void run_transfer(struct work *w)
{
    struct copy *c = CONTAINER_OF(w, struct copy, work);
    locale_t before = utf8_locale_use();

    c->err = c->transfer(c);
    uselocale(before);
    close_view(c);
}

static int begin_open(struct op *op)
{
    struct copy *c = op->owner;
    const int rc = container_check_volumes(op->container, &op->errmsg);

    if (rc < 0)
        return rc;
    if (view_ref(op->container) < 0)
        return errmsg_system(&op->errmsg, -ENOMEM, "container %s", c->id);
    c->container = op->container;
    return 0;
}

static int run_open(struct op *op)
{
    struct copy *c = op->owner;
    int rc = view_open(c->container, &op->errmsg);

    if (rc < 0 || c->path.text[0] == '\0')
        return rc;
    rc = find_path(c, c->container->view, &op->errmsg);
    if (rc < 0)
        close_view(c);
    return rc;
}

static void finish_open(struct op *op)
{
    struct copy *c = op->owner;

    if (op->err < 0)
        return;
    if (c->on_found != NULL)
        c->on_found(c->owner, &c->info);
    c->work.run = run_transfer;
    c->work.done = report;
    work_submit(c->rt->pools, POOL_SLOW, &c->work);
}

static void enqueue(struct copy *c);

static void on_opened(void *owner, int err, const char *message)
{
    struct copy *c = owner;

    if (err == 0)
        return; /* the transfer has the call, and may have freed it */
    release_container(c);
    if (err == -ESRCH && ++c->attempts < OPEN_ATTEMPTS_MAX) {
        enqueue(c);
        return;
    }
    c->err = errmsg_set(&c->errmsg, err, "%s", message);
    report(&c->work);
}

static void enqueue(struct copy *c)
{
    static const struct op_steps steps = { begin_open, run_open, finish_open };
    struct op *op = calloc(1, sizeof(*op));

    CHECK(op != NULL); /* the promise of `done` needs it */
    *op = (struct op){ .steps = &steps, .done = on_opened, .owner = c };
    container_enqueue_steps(c->rt, c->id, op);
}

static bool is_cancelled(void *arg)
{
    const struct copy *c = arg;

    return atomic_load(&c->rt->closing) || atomic_load(&c->container->removing) ||
           atomic_load(&c->container->view->is_cancelled);
}

static struct copy *new_copy(struct runtime *rt, const char *id, const char *path, int socket,
                             runtime_done done, void *owner)
{
    struct copy *c = calloc(1, sizeof(*c));

    CHECK(c != NULL); /* the promise of `done` needs it */
    c->rt = rt;
    (void)snprintf(c->id, sizeof(c->id), "%s", id);
    if (path != NULL) /* one that is too long stays too long */
        c->path = path_of("%s%.*s", path[0] == '/' ? "" : "/", CONTAINER_PATH_LEN_MAX + 1, path);
    c->path_fd = -1;
    c->channel = (struct channel){ .socket = socket, .is_cancelled = is_cancelled, .arg = c };
    omap_init(&c->changes);
    c->done = done;
    c->owner = owner;
    return c;
}

void runtime_files_read(struct runtime *rt, const char *id, const char *path, int socket,
                        void (*on_found)(void *owner, const struct path_info *info),
                        runtime_done done, void *owner)
{
    struct copy *c = new_copy(rt, id, path, socket, done, owner);

    c->transfer = send_path;
    c->on_found = on_found;
    enqueue(c);
}

void runtime_files_write(struct runtime *rt, const char *id, const char *path, int socket,
                         unsigned flags, runtime_done done, void *owner)
{
    struct copy *c = new_copy(rt, id, path, socket, done, owner);

    c->transfer = receive;
    c->flags = flags;
    enqueue(c);
}

void runtime_files_export(struct runtime *rt, const char *id, int socket, runtime_done done,
                          void *owner)
{
    struct copy *c = new_copy(rt, id, NULL, socket, done, owner);

    c->transfer = send_root;
    enqueue(c);
}

void runtime_files_changes(struct runtime *rt, const char *id,
                           void (*each)(void *owner, const char *path, enum file_change change),
                           runtime_done done, void *owner)
{
    struct copy *c = new_copy(rt, id, NULL, -1, done, owner);

    c->transfer = compare;
    c->each = each;
    enqueue(c);
}
