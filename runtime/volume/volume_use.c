/* Mounts and fills a volume for the containers that use it, and counts those uses.
 *
 * A task whose options differ from the volume's gets a separate network share, mounted beside the
 * volume. That share has its own `struct volume`, which exists while it is used, and which counts
 * exactly the uses with its options. So the volume's options change only while no share with the
 * new options is mounted beside it. The uses of the former options then move to a share beside
 * it. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include "base/attr.h"
#include "base/err.h"
#include "base/log.h"
#include "runtime/host/digest.h"
#include "runtime/host/tree.h"
#include "runtime/limits.h"
#include "runtime/volume/impl.h"
#include "runtime/volume/incomplete.h"
#include "runtime/volume/mirrored.h"
#include "runtime/volume/retired.h"
#include "runtime/volume/volume_mount.h"
#include "runtime/volume/volume_way.h"

#define TASK_LABEL  "com.docker.swarm.task.id"
#define OWNER_LABEL "com.docker.stack.namespace"

/* --- Filling and mounting */

static int note_entry(void *arg, UNUSED int dir_fd, const char *name)
{
    if (strcmp(name, "lost+found") != 0)
        *(bool *)arg = true;
    return 0;
}

static int fill_dir(int fd, int image_fd)
{
    struct path dir = path_of("/proc/self/fd/%d/.", fd);
    bool has_entries = false;
    int rc = dir_each(dir.text, note_entry, &has_entries);

    if (rc < 0 || has_entries)
        return rc;
    rc = tree_copy(image_fd, fd);
    if (rc < 0) /* half a copy would look like the user's own files */
        IGNORE(dir_clear(dir.text));
    return rc;
}

/* A subpath that is a file has nothing to fill; one that is missing is reported when it is mounted. */
static int fill(const struct volume *v, int image_fd, const char *subpath)
{
    int root = open(v->mountpoint.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC), part, rc;

    if (root < 0)
        return -errno;
    part = str_is_empty(subpath) ? -1 : file_open_in_root(root, subpath, O_RDONLY | O_DIRECTORY, 0);
    rc = fill_dir(part >= 0 ? part : root, image_fd);
    fd_close(part);
    close(root);
    return rc;
}

/* Ends one use, and unmounts a network share after its last use. The volume is idle then, because a
 * thread that fills a volume holds a use of its own. */
static void stop_using(struct volume_store *store, struct volume *v)
{
    if (v->uses == 0 || --v->uses > 0 || v->meta.options.count == 0)
        return;
    volume_begin_io(store, v, VOLUME_BUSY);
    (void)umount2(v->mountpoint.text, MNT_DETACH); /* a reboot may have removed the mount */
    if (v->is_beside)
        (void)rmdir(v->mountpoint.text); /* an empty directory does no harm */
    volume_end_io(store, v);
}

static int make_place(const struct volume_store *store, const struct volume *share)
{
    int rc = dir_make(store->shares_dir.text, 0700);

    return rc < 0 ? rc : dir_make(share->mountpoint.text, 0755);
}

static int mount_volume(struct volume_store *store, struct volume *v, struct errmsg *f)
{
    int rc;

    volume_begin_io(store, v, VOLUME_BUSY);
    rc = v->is_beside ? make_place(store, v) : 0;
    rc = rc < 0 ? errmsg_system(f, rc, "%s", v->mountpoint.text)
                : volume_mount(&v->meta.options, v->mountpoint.text, f);
    if (rc < 0 && v->is_beside)
        (void)rmdir(v->mountpoint.text); /* an empty directory does no harm */
    volume_end_io(store, v);
    if (rc == 0)
        return 0;
    v->mount_failures++;
    v->mount_err = errmsg_prefix(f, rc, "volume %s", v->name);
    v->mount_error = *f;
    return rc;
}

/* Waits until the volume is idle. If a mount fails meanwhile, all waiting threads get its error.
 * Otherwise the n-th thread would wait for n timeouts. */
static int wait_for_turn(struct volume_store *store, struct volume *v, struct errmsg *f)
{
    uint32_t failures = v->mount_failures;

    while (v->state != VOLUME_IDLE && v->mount_failures == failures)
        uv_cond_wait(&store->changed, &store->mutex);
    if (v->mount_failures == failures)
        return 0;
    *f = v->mount_error;
    return v->mount_err;
}

static int use(struct volume_store *store, struct volume *v, int image_fd, const char *subpath,
               struct errmsg *f)
{
    int rc = wait_for_turn(store, v, f);

    if (rc == 0 && v->uses == 0 && v->meta.options.count > 0)
        rc = mount_volume(store, v, f);
    if (rc < 0)
        return rc;
    v->uses++;
    if (image_fd < 0)
        return 0;
    volume_begin_io(store, v, VOLUME_BUSY);
    rc = fill(v, image_fd, subpath);
    volume_end_io(store, v);
    if (rc < 0) {
        errmsg_system(f, rc, "volume %s: cannot copy the image's files into it", v->name);
        stop_using(store, v);
    }
    return rc;
}

/* --- A task's own options. Under the mutex. */

struct volume_user volume_user_of(const char *name, const struct container_spec *spec,
                                  const struct container_mount *m)
{
    if (m == NULL || str_is_empty(m->source) || str_map_get(&spec->labels, TASK_LABEL) == NULL)
        return (struct volume_user){ .name = name };
    return (struct volume_user){ name, &m->driver_options, &m->labels };
}

static bool wants_share(const struct volume_user *user)
{
    return user->options != NULL && user->options->count > 0;
}

static struct volume *find_beside(const struct volume *v, const struct str_map *options)
{
    struct volume *share = v->beside;

    while (share != NULL && !volume_same_options(&share->meta.options, options))
        share = share->beside;
    return share;
}

/* Finds or adds the share with these options beside `v`. Returns NULL if memory runs out. The
 * share's directory is named by a hash of the volume's name and the options, so a restarted daemon
 * finds it again. The hash includes the volume's creation time, so that a password in the options
 * cannot be guessed from the name. */
static struct volume *open_beside(const struct volume_store *store, struct volume *v,
                                  const struct str_map *options)
{
    const struct volume_meta meta = { .options = *options, .created = v->meta.created };
    struct volume *share = find_beside(v, options);
    struct buf bytes;

    if (share != NULL)
        return share;
    buf_init(&bytes, RECORD_BYTES_MAX);
    share = calloc(1, sizeof(*share));
    if (share == NULL || buf_append_str(&bytes, v->name) < 0 ||
        fields_encode(&volume_meta_type, &meta, &bytes, NULL) < 0 ||
        fields_copy(&volume_meta_type, &meta, &share->meta) < 0) {
        buf_deinit(&bytes);
        volume_free(share);
        return NULL;
    }
    memcpy(share->name, v->name, sizeof(share->name));
    share->mountpoint = path_of("%s/%s", store->shares_dir.text,
                                digest_of(buf_slice(&bytes)).text + strlen("sha256:"));
    share->is_beside = true;
    share->beside = v->beside;
    v->beside = share;
    buf_deinit(&bytes);
    return share;
}

static void forget_unused_beside(struct volume *v)
{
    for (struct volume **at = &v->beside; *at != NULL;) {
        struct volume *share = *at;

        if (share->uses > 0 || share->calls > 0 || share->state != VOLUME_IDLE) {
            at = &share->beside;
            continue;
        }
        *at = share->beside;
        share->beside = NULL;
        volume_free(share);
    }
}

static enum volume_way way_of(const struct volume *v, const struct volume_user *user)
{
    const char *stack = user->labels == NULL ? NULL : str_map_get(user->labels, OWNER_LABEL);
    const char *owner = str_map_get(&v->meta.labels, OWNER_LABEL);

    return volume_way_of(&(struct volume_case){
        .is_share = v->meta.options.count > 0,
        .wants_share = wants_share(user),
        .has_same_options =
            wants_share(user) && volume_same_options(&v->meta.options, user->options),
        .is_own = stack != NULL && owner != NULL && strcmp(stack, owner) == 0,
        .follows_specs = v->meta.follows_specs,
        .is_in_use = v->uses > 0,
        .is_used_as_stored = v->plain_uses > 0,
        .is_mounted_beside = wants_share(user) && find_beside(v, user->options) != NULL });
}

static int bind_share(const struct volume *from, const struct volume *to)
{
    return mount(from->mountpoint.text, to->mountpoint.text, NULL, MS_BIND | MS_REC, NULL) < 0
               ? -errno
               : 0;
}

/* Unmounts the volume's share and saves `meta`. Runs without the mutex. The unmount comes first: if
 * `meta` made the volume local while the share was mounted, removing the volume would delete the
 * share's files. Running containers keep their own mounts, and the share stays mounted for them at
 * `former`, which is NULL if there are none. */
static int replace_meta(const struct volume_store *store, const struct volume *v,
                        const struct volume *former, const struct volume_meta *meta)
{
    int rc = former == NULL ? 0 : make_place(store, former);

    if (rc == 0 && former != NULL)
        rc = bind_share(v, former);
    if (rc < 0)
        return rc;
    while (umount2(v->mountpoint.text, MNT_DETACH) == 0)
        continue; /* a killed daemon may have left several mounts */
    rc = volume_write_meta(store, v->name, meta);
    if (rc < 0 && former != NULL) {
        IGNORE(bind_share(former, v)); /* the first error is reported */
        (void)umount2(former->mountpoint.text, MNT_DETACH);
    }
    return rc;
}

/* Changes the options of an idle volume that is a network share; empty options make it local. Holds
 * a use meanwhile, as a thread that fills a volume does. */
static int redefine(struct volume_store *store, struct volume *v, const struct str_map *options,
                    struct errmsg *f)
{
    struct volume *former = v->uses == 0 ? NULL : open_beside(store, v, &v->meta.options);
    struct volume_meta wanted = v->meta, meta = { 0 };
    int rc;

    wanted.options = *options;
    wanted.follows_specs = true;
    if ((v->uses > 0 && former == NULL) || fields_copy(&volume_meta_type, &wanted, &meta) < 0)
        return errmsg_system(f, -ENOMEM, "volume %s", v->name);
    if (former != NULL)
        former->calls++;
    v->uses++;
    volume_begin_io(store, v, VOLUME_BUSY);
    rc = replace_meta(store, v, former, &meta);
    volume_end_io(store, v);
    if (rc < 0) {
        fields_deinit(&volume_meta_type, &meta);
        stop_using(store, v);
    } else {
        log_info("runtime", "volume %s %s, as its stack now says", v->name,
                 options->count > 0 ? "has other options" : "is now local");
        fields_deinit(&volume_meta_type, &v->meta);
        v->meta = meta;
        if (former != NULL)
            former->uses = v->uses;
        v->uses = 0;
    }
    if (former != NULL) {
        stop_using(store, former);
        former->calls--;
    }
    return rc < 0 ? errmsg_system(f, rc, "volume %s: cannot change its options", v->name) : 0;
}

/* Sets and saves `follows_specs`. The caller holds a use of the volume, which must be idle. */
static void note_following(struct volume_store *store, struct volume *v)
{
    v->meta.follows_specs = true;
    volume_begin_io(store, v, VOLUME_BUSY);
    /* If the write fails, the flag lasts only until the daemon restarts. */
    IGNORE(volume_write_meta(store, v->name, &v->meta));
    volume_end_io(store, v);
}

static int use_beside(struct volume_store *store, struct volume *v, const struct volume_user *user,
                      int image_fd, const char *subpath, struct path *out, struct errmsg *f)
{
    struct volume *share = open_beside(store, v, user->options);
    int rc;

    if (share == NULL)
        return errmsg_system(f, -ENOMEM, "volume %s", v->name);
    if (v->meta.options.count == 0 && share->uses == 0)
        log_warn("runtime",
                 "volume %s: a task uses a network share of that name; the local data stays in %s",
                 v->name, v->mountpoint.text);
    share->calls++;
    rc = use(store, share, image_fd, subpath, f);
    share->calls--;
    *out = share->mountpoint;
    return rc;
}

static int use_as_asked(struct volume_store *store, struct volume *v,
                        const struct volume_user *user, int image_fd, const char *subpath,
                        struct path *out, struct errmsg *f)
{
    enum volume_way way;
    int rc;

    /* redefine() releases the mutex, so the way is decided again after it. */
    for (;;) {
        rc = wait_for_turn(store, v, f);
        way = way_of(v, user);
        if (rc < 0 || way != VOLUME_REDEFINED || (rc = redefine(store, v, user->options, f)) < 0)
            break;
    }
    if (rc < 0)
        return rc;
    if (way == VOLUME_REFUSED)
        return errmsg_set(f, ERR_IN_USE,
                          "volume %s: cannot become local, because another container uses its "
                          "share; stop that container, or use another name",
                          v->name);
    if (way == VOLUME_BESIDE)
        return use_beside(store, v, user, image_fd, subpath, out, f);
    *out = v->mountpoint;
    rc = use(store, v, image_fd, subpath, f);
    v->plain_uses += rc == 0 && !wants_share(user);
    if (rc == 0 && wants_share(user) && !v->meta.follows_specs)
        note_following(store, v);
    return rc;
}

/* --- Uses */

int volume_use(struct volume_store *store, const struct volume_user *user, int image_fd,
               const char *subpath, struct path *out, struct errmsg *f)
{
    const char *name = user->name;
    const struct path data_dir = path_of("%s/%s/_data", store->dir.text, name);
    int rc = mirrored_check(data_dir.text, f);
    struct volume *v;

    if (rc == 0)
        rc = incomplete_check(data_dir.text, f);
    if (rc < 0)
        return errmsg_prefix(f, rc, "volume %s", name);
    rc = retired_check_use(data_dir.text, name, f);
    if (rc < 0)
        return rc;
    uv_mutex_lock(&store->mutex);
    v = volume_lookup(store, name);
    if (v == NULL) {
        rc = errmsg_set(f, ERR_NOT_FOUND, "get %s: no such volume", name);
    } else {
        v->calls++;
        rc = use_as_asked(store, v, user, image_fd, subpath, out, f);
        v->calls--;
        forget_unused_beside(v);
    }
    uv_mutex_unlock(&store->mutex);
    if (rc == 0)
        retired_clear(data_dir.text);
    return rc;
}

void volume_unuse(struct volume_store *store, const struct volume_user *user)
{
    struct volume *v, *used;

    uv_mutex_lock(&store->mutex);
    v = volume_lookup(store, user->name);
    if (v != NULL) {
        used = volume_same_options(&v->meta.options, user->options) ? v
                                                                    : find_beside(v, user->options);
        v->plain_uses -= !wants_share(user) && v->plain_uses > 0;
        v->calls++;
        if (used != NULL)
            stop_using(store, used);
        v->calls--;
        forget_unused_beside(v);
    }
    uv_mutex_unlock(&store->mutex);
}

void volume_adopt_use(struct volume_store *store, const struct volume_user *user)
{
    struct volume *v, *used;

    uv_mutex_lock(&store->mutex);
    v = volume_lookup(store, user->name);
    if (v != NULL) {
        used = volume_same_options(&v->meta.options, user->options)
                   ? v
                   : open_beside(store, v, user->options);
        v->plain_uses += !wants_share(user);
        v->meta.follows_specs |= used == v && wants_share(user);
        if (used != NULL) /* if memory runs out, the share is never unmounted */
            used->uses++;
    }
    uv_mutex_unlock(&store->mutex);
}
