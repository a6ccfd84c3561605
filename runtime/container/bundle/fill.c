/* Copies the files of a Compose project into a volume that a container mounts. A deploy delivers
 * these files in an image, and sent_files_apply() does the copying. Files that could not be updated
 * are noted in the container's log. */
#include "runtime/container/bundle/fill.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "base/time/time_text.h"
#include "runtime/container/bundle/image_mount.h"
#include "runtime/container/launch.h"
#include "runtime/volume/sent_files.h"

#define REPORTS_MAX 100 /* of files that were not updated, for one mount */

struct reports {
    const struct container *c;
    const char *target, *whole;
    unsigned count;
};

/* Notes in the container's log what became of a file. Users look in that log when a changed
 * configuration file has no effect after a deploy. Writing to the log directly is safe, because
 * conmon, which normally writes it, has not opened it yet. */
static void report(const struct reports *r, const char *path, const char *outcome,
                   const char *reason)
{
    struct path name = path_of("%.1000s%.1000s", r->target, path);
    char now[TIME_TEXT_MAX];
    int fd;

    if (r->c->record.spec.log_none)
        return;
    for (char *at = name.text; *at != '\0'; at++)
        *at = (unsigned char)*at < ' ' ? '?' : *at;
    time_format(clock_wall_exact(), now);
    fd = open(path_of("%s/log", r->c->state_dir.text).text,
              O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (fd >= 0)
        (void)dprintf(fd, "%s stderr F shoal: %s was %s by the deploy, because %s\n", now,
                      name.text, outcome, reason);
    fd_close(fd);
}

static void on_kept(void *reports, const char *path, const char *reason)
{
    struct reports *r = reports;

    if (r->count++ < REPORTS_MAX)
        report(r, path, "not updated", reason);
}

static void on_deleted(void *reports, const char *path)
{
    report(reports, path, "deleted", "it is no longer in the Compose project");
}

/* Takes `image`. */
static int open_layer(struct image_store *store, struct image *image)
{
    struct path root;
    const int rc = image_only_layer(store, image, &root, &(struct errmsg){ "" });

    image_deinit(image);
    return rc < 0 ? rc : open(root.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

static int open_version(void *reports, const char *version)
{
    struct image_store *store = &((struct reports *)reports)->c->rt->images;
    struct digest manifest;
    struct image image;

    if (digest_parse(slice_of_str(version), &manifest) < 0 ||
        image_open(store, &manifest, &image, &(struct errmsg){ "" }) < 0)
        return -1;
    return open_layer(store, &image);
}

static int open_whole(void *reports)
{
    const struct reports *r = reports;
    struct image_store *store = &r->c->rt->images;
    struct image image;

    if (image_resolve(store, r->whole, &image, &(struct errmsg){ "" }) < 0)
        return -1;
    return open_layer(store, &image);
}

static int find_user(struct container *c, int root_fd, struct sent_files *s, struct errmsg *f)
{
    const struct container_spec *spec = &c->record.spec;
    struct user *user = calloc(1, sizeof(*user));
    int rc;

    if (user == NULL)
        return errmsg_system(f, -ENOMEM, "container %s", id_of(c));
    rc = launch_user_in(root_fd, spec_user_text(spec, &c->image), &spec->groups, user, f);
    if (rc == ERR_INVALID)
        c->start_fault.kind = START_FAULT_ACCOUNT;
    s->uid = user->uid;
    s->gid = user->gid;
    free(user);
    return rc;
}

static int open_image(const struct container *c, size_t index, struct sent_files *s,
                      struct errmsg *f)
{
    struct path dir;
    const int rc = image_mount(c, index, &dir, f);

    if (rc < 0)
        return rc;
    s->version = str_map_get(&c->record.images, c->record.spec.mounts.items[index].target);
    s->from_dir = open(dir.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return s->from_dir < 0 ? errmsg_system(f, -errno, "%s", dir.text) : 0;
}

/* Creates the folder `subpath` in the volume if it is missing, with the same owner as the volume's
 * root. */
static int make_subpath(int volume_fd, const char *subpath)
{
    int fd = file_open_in_root(volume_fd, subpath, O_PATH, 0), rc = 0;
    struct stat top;

    if (fd == -ENOENT && (rc = dir_make_in_root(volume_fd, subpath, 0755)) == 0) {
        fd = file_open_in_root(volume_fd, subpath, O_RDONLY | O_DIRECTORY, 0);
        rc = fd < 0                                                                 ? fd
             : fstat(volume_fd, &top) < 0 || fchown(fd, top.st_uid, top.st_gid) < 0 ? -errno
                                                                                    : 0;
    }
    fd_close(fd);
    return rc;
}

/* Fills the volume under an exclusive lock. The lock is on the parent of the directory `volume`.
 * Containers cannot open the parent, so they cannot hold the lock and block this function. */
static int apply_alone(const struct sent_files *s, const char *volume, const char *subpath,
                       struct errmsg *f)
{
    const int lock = open(path_of("%s/..", volume).text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    const int fd = lock < 0 || flock(lock, LOCK_EX) < 0
                       ? -1
                       : open(volume, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = fd < 0 ? errmsg_system(f, -errno, "%s", volume) : sent_files_apply(s, fd, f);

    if (rc == 0 && s->to_name[0] == '\0' && !str_is_empty(subpath) &&
        (rc = make_subpath(fd, subpath)) < 0)
        errmsg_system(f, rc, "cannot create the folder %.300s in the volume", subpath);
    fd_close(fd);
    /* Unlock explicitly. If another thread has just forked, the child shares this descriptor,
     * and close() alone would not release the lock. */
    if (lock >= 0)
        (void)flock(lock, LOCK_UN);
    fd_close(lock);
    return rc;
}

int bundle_fill_volume(struct container *c, size_t index, int root_fd, const char *volume,
                       struct errmsg *f)
{
    const struct container_mount *m = &c->record.spec.mounts.items[index];
    struct sent_files s = { .from_dir = -1,
                            .from_name = str_or_empty(m->fill_subpath),
                            .to_name = str_or_empty(m->fill_name),
                            .version = SENT_FILES_NONE,
                            .updates = m->fill == CONTAINER_FILL_UPDATE,
                            .hidden_dir =
                                file_open_in_root(root_fd, m->target, O_RDONLY | O_DIRECTORY, 0),
                            .on_kept = on_kept,
                            .on_deleted = on_deleted,
                            .open_version = open_version,
                            .open_whole = str_is_empty(m->fill_whole) ? NULL : open_whole,
                            .ctx = &(struct reports){ c, m->target, m->fill_whole, 0 } };
    int rc = find_user(c, root_fd, &s, f);

    if (rc == 0 && !str_is_empty(m->fill_image))
        rc = open_image(c, index, &s, f);
    if (rc == 0)
        rc = apply_alone(&s, volume, m->subpath, f);
    fd_close(s.from_dir);
    fd_close(s.hidden_dir);
    return rc < 0 ? errmsg_prefix(f, rc, "volume %s", str_or_empty(m->source)) : 0;
}
