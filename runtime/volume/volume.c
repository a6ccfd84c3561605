/* Keeps this host's volumes, for any number of threads. Each volume is in one of three states:
 *
 *     RESERVED --created--> IDLE --removal begins--> RESERVED --> forgotten
 *                           IDLE <--> BUSY    being mounted, filled or unmounted
 *
 * The store's mutex guards the states. In BUSY and RESERVED one thread works on the volume without
 * the mutex, so that a slow file server holds up no other volume.
 *
 * A share that is mounted beside a volume has a `struct volume` too, which lasts while it is used. A use counts
 * there exactly if its options differ from the volume's. So the volume's options change only while none of the
 * new ones is mounted beside it, and the uses of the former ones move with that change. */
#include "runtime/volume/volume.h"
#include "base/attr.h"
#include "runtime/host/tree.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <unistd.h>

#include <sodium.h>

#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/log.h"
#include "runtime/host/digest.h"
#include "runtime/limits.h"
#include "runtime/spec/names.h"
#include "runtime/volume/incomplete.h"
#include "runtime/volume/mirrored.h"
#include "runtime/volume/retired.h"
#include "runtime/volume/volume_mount.h"
#include "runtime/volume/volume_way.h"

#define TASK_LABEL  "com.docker.swarm.task.id"
#define OWNER_LABEL "com.docker.stack.namespace"

FIELDS_DEFINE(volume_meta, VOLUME_META_FIELDS);

/* In any state but the first, one thread works on the volume without the mutex. */
enum volume_state {
    VOLUME_IDLE,
    VOLUME_BUSY,     /* being mounted, filled or unmounted */
    VOLUME_RESERVED, /* being created or removed: only its name is taken */
};

struct volume {
    enum volume_state state;
    char name[CONTAINER_NAME_LEN_MAX + 1];
    struct volume_meta meta;
    struct path mountpoint;
    bool damaged;        /* its meta cannot be read: it is not mounted */
    uint32_t refs;       /* containers */
    uint32_t uses;       /* of them running, or about to */
    uint32_t plain_uses; /* of those, the ones that name no options */
    uint32_t calls;      /* of volume_use() that are under way */
    uint32_t mount_failures;
    int mount_err; /* of the latest, as the next */
    struct errmsg mount_error;
    struct volume *beside; /* the next share that is mounted beside the volume */
    bool is_beside;
};

static void free_volume(struct volume *v)
{
    while (v != NULL) {
        struct volume *next = v->beside;

        fields_deinit(&volume_meta_type, &v->meta);
        free(v);
        v = next;
    }
}

/* --- States. Under the mutex. */

static struct volume *find(struct volume_store *store, const char *name)
{
    struct volume *v = omap_get(&store->volumes, slice_of_str(name));

    return v != NULL && v->state != VOLUME_RESERVED ? v : NULL;
}

/* Waits while it is being created or removed. */
static struct volume *find_settled(struct volume_store *store, const char *name)
{
    struct volume *v;

    while ((v = omap_get(&store->volumes, slice_of_str(name))) != NULL &&
           v->state == VOLUME_RESERVED)
        uv_cond_wait(&store->changed, &store->mutex);
    return v;
}

static void begin_io(struct volume_store *store, struct volume *v, enum volume_state state)
{
    v->state = state;
    uv_mutex_unlock(&store->mutex);
}

static void end_io(struct volume_store *store, struct volume *v)
{
    uv_mutex_lock(&store->mutex);
    v->state = VOLUME_IDLE;
    uv_cond_broadcast(&store->changed);
}

static void forget(struct volume_store *store, struct volume *v)
{
    (void)omap_remove(&store->volumes, slice_of_str(v->name));
    free_volume(v);
}

/* --- Opening */

static int read_meta(const char *dir, struct volume_meta *out)
{
    struct path p = path_of("%s/meta", dir);
    struct errmsg error;
    struct buf bytes;
    int rc;

    buf_init(&bytes, RECORD_BYTES_MAX);
    rc = file_read(AT_FDCWD, p.text, &bytes);
    if (rc == 0)
        rc = fields_decode(&volume_meta_type, buf_slice(&bytes), out, &error);
    buf_deinit(&bytes);
    return rc;
}

static int add_volume(struct volume_store *store, const char *name, struct volume **out)
{
    struct volume *v = omap_add_record(&store->volumes, slice_of_str(name), sizeof(*v));

    if (v == NULL)
        return -ENOMEM;
    (void)snprintf(v->name, sizeof(v->name), "%s", name);
    v->mountpoint = path_of("%s/%s/_data", store->dir.text, name);
    *out = v;
    return 0;
}

/* Without `meta`, whether a crash has interrupted its removal or creation. Otherwise only that file is lost. */
static bool is_debris(const char *dir)
{
    return access(path_of("%s/removed", dir).text, F_OK) == 0 ||
           rmdir(path_of("%s/_data", dir).text) == 0 || errno == ENOENT || errno == ENOTDIR;
}

/* The mark of the removal goes after the data. */
static int remove_files(const char *dir)
{
    int rc = tree_remove(path_of("%s/_data", dir).text);

    return rc < 0 ? rc : tree_remove(dir);
}

static int load_volume(void *arg, UNUSED int dir_fd, const char *name)
{
    struct volume_store *store = arg;
    struct path dir = path_of("%s/%s", store->dir.text, name);
    struct volume_meta meta;
    struct volume *v;
    bool damaged;
    int rc;

    if (strlen(name) > CONTAINER_NAME_LEN_MAX || name[0] == '.') /* copies from other nodes */
        return 0;
    rc = read_meta(dir.text, &meta);
    if (rc == -ENOENT && is_debris(dir.text)) {
        if (remove_files(dir.text) < 0)
            log_warn("runtime", "cannot remove %s, which is left over from a volume", dir.text);
        return 0;
    }
    if (rc == -ENOENT) {
        log_warn("runtime", "volume %s: %s/meta is missing; its data is kept without labels", name,
                 dir.text);
        meta = (struct volume_meta){ 0 };
        rc = 0;
    }
    if (rc < 0) {
        log_error("runtime", "volume %s: cannot read %s/meta: %s; it cannot be used", name,
                  dir.text, err_text(rc));
        meta = (struct volume_meta){ 0 };
    }
    damaged = rc < 0;
    rc = add_volume(store, name, &v);
    if (rc < 0) {
        fields_deinit(&volume_meta_type, &meta);
        return rc;
    }
    v->meta = meta;
    v->damaged = damaged;
    return 0;
}

int volume_store_init(struct volume_store *store, const char *state_dir, struct errmsg *f)
{
    int rc;

    store->dir = path_of("%s/volumes", state_dir);
    store->shares_dir = path_of("%s/shares", state_dir);
    omap_init(&store->volumes);
    rc = dir_make(store->dir.text, 0711);
    if (rc == 0)
        rc = dir_each(store->dir.text, load_volume, store);
    if (rc == 0)
        rc = uv_mutex_init(&store->mutex);
    if (rc == 0)
        rc = uv_cond_init(&store->changed);
    return rc < 0 ? errmsg_system(f, rc, "%s", store->dir.text) : 0;
}

void volume_store_deinit(struct volume_store *store)
{
    for (const struct omap_node *n = omap_first(&store->volumes); n != NULL; n = omap_next(n))
        free_volume(omap_value(n));
    omap_deinit(&store->volumes);
    uv_cond_destroy(&store->changed);
    uv_mutex_destroy(&store->mutex);
}

/* --- Creating */

static int write_meta(const struct volume_store *store, const char *name,
                      const struct volume_meta *meta)
{
    struct errmsg error;
    struct buf bytes;
    int rc;

    buf_init(&bytes, RECORD_BYTES_MAX);
    rc = fields_encode(&volume_meta_type, meta, &bytes, &error);
    if (rc == 0)
        rc = file_replace(path_of("%s/%s/meta", store->dir.text, name).text, buf_slice(&bytes),
                          0600, FILE_SYNCED);
    buf_deinit(&bytes);
    return rc;
}

static int write_volume(const struct volume_store *store, const struct volume_wish *wish,
                        struct volume *v)
{
    struct path dir = path_of("%s/%s", store->dir.text, v->name);
    struct str_map *labels = &v->meta.labels, *options = &v->meta.options;
    int rc = dir_make(v->mountpoint.text, 0755);

    v->meta.created = wish->now;
    v->meta.anonymous = str_is_empty(wish->name);
    for (size_t i = 0; rc == 0 && wish->labels != NULL && i < wish->labels->count; i++)
        rc = str_map_set(labels, wish->labels->items[i].key, wish->labels->items[i].value);
    if (rc == 0 && v->meta.anonymous && labels->count < VOLUME_LABELS_MAX)
        rc = str_map_set(labels, "com.docker.volume.anonymous", "");
    for (size_t i = 0; rc == 0 && wish->options != NULL && i < wish->options->count; i++)
        rc = str_map_set(options, wish->options->items[i].key, wish->options->items[i].value);
    v->meta.follows_specs = options->count > 0;
    if (rc == 0)
        rc = write_meta(store, v->name, &v->meta);
    if (rc < 0 && is_debris(dir.text))
        IGNORE(remove_files(dir.text)); /* if it fails, the next opening retries */
    return rc;
}

static int make_volume(struct volume_store *store, const struct volume_wish *wish, const char *name,
                       struct errmsg *f)
{
    struct volume *v;
    int rc;

    if (store->volumes.count >= VOLUME_COUNT_MAX)
        return errmsg_set(f, ERR_FULL, "volume %s: this node has %d volumes already; remove some",
                          name, VOLUME_COUNT_MAX);
    if (wish->options != NULL && volume_mount_check(wish->options, f) < 0)
        return errmsg_prefix(f, ERR_INVALID, "volume %s", name);
    rc = add_volume(store, name, &v);
    if (rc == 0) {
        begin_io(store, v, VOLUME_RESERVED);
        rc = write_volume(store, wish, v);
        end_io(store, v);
        if (rc < 0)
            forget(store, v);
    }
    return rc < 0 ? errmsg_system(f, rc, "volume %s", name) : 0;
}

static bool same_options(const struct str_map *a, const struct str_map *b)
{
    if (b == NULL || b->count == 0)
        return true;
    if (a->count != b->count)
        return false;
    for (size_t i = 0; i < a->count; i++) {
        const char *other = str_map_get(b, a->items[i].key);

        if (other == NULL || strcmp(other, a->items[i].value) != 0)
            return false;
    }
    return true;
}

/* False: a move has emptied it. Else it is in service again. */
static bool revive(const struct volume_store *store, const char *name, bool must_exist)
{
    struct path mountpoint = path_of("%s/%s/_data", store->dir.text, name);

    if (must_exist && retired_is_vacant(mountpoint.text))
        return false;
    retired_clear(mountpoint.text);
    return true;
}

int volume_ensure(struct volume_store *store, const struct volume_wish *wish,
                  char out_name[CONTAINER_NAME_LEN_MAX + 1], struct errmsg *f)
{
    unsigned char random[32];
    struct volume *v;
    bool is_vacant;
    int rc = 0;

    if (str_is_empty(wish->name)) {
        randombytes_buf(random, sizeof(random));
        (void)sodium_bin2hex(out_name, CONTAINER_NAME_LEN_MAX + 1, random, sizeof(random));
    } else if (!name_is_valid(wish->name)) {
        return errmsg_set(
            f, ERR_INVALID,
            "volume \"%.100s\": a name must be letters, digits and _.-, and begin with "
            "a letter or digit",
            wish->name);
    } else {
        (void)snprintf(out_name, CONTAINER_NAME_LEN_MAX + 1, "%s", wish->name); /* checked */
    }
    is_vacant = !revive(store, out_name, wish->must_exist);
    uv_mutex_lock(&store->mutex);
    v = find_settled(store, out_name);
    if ((v == NULL || is_vacant) && wish->must_exist)
        rc =
            errmsg_set(f, ERR_NOT_FOUND,
                       "volume %s: its data is missing on this node; put it back, or start without "
                       "it: `shoal volume unbind %s`",
                       out_name, out_name);
    else if (v == NULL)
        rc = make_volume(store, wish, out_name, f);
    else if (v->damaged)
        rc = errmsg_set(
            f, ERR_CORRUPT,
            "volume %s: its description is damaged; copy its files from %s, then remove it",
            out_name, v->mountpoint.text);
    else if (!same_options(&v->meta.options, wish->options) && !wish->accepts_others)
        rc = errmsg_set(f, ERR_CONFLICT,
                        "volume %s: exists with other options; remove it or use another name",
                        out_name);
    else if (wish->options != NULL && volume_mount_check(wish->options, f) < 0)
        rc = errmsg_prefix(f, ERR_INVALID, "volume %s", out_name);
    uv_mutex_unlock(&store->mutex);
    if (rc == 0 && v == NULL && wish->created != NULL)
        IGNORE(str_list_append(wish->created, out_name)); /* only an event is lost */
    return rc;
}

/* --- References and uses */

int volume_ref(struct volume_store *store, const char *name, struct errmsg *f)
{
    struct volume *v;

    uv_mutex_lock(&store->mutex);
    v = find(store, name);
    if (v != NULL)
        v->refs++;
    uv_mutex_unlock(&store->mutex);
    return v == NULL ? errmsg_set(f, ERR_NOT_FOUND, "get %s: no such volume", name) : 0;
}

void volume_unref(struct volume_store *store, const char *name)
{
    struct volume *v;

    uv_mutex_lock(&store->mutex);
    v = find(store, name);
    if (v != NULL && v->refs > 0)
        v->refs--;
    uv_mutex_unlock(&store->mutex);
}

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

/* A thread that fills it has a use of its own, so the last use finds it idle. */
static void stop_using(struct volume_store *store, struct volume *v)
{
    if (v->uses == 0 || --v->uses > 0 || v->meta.options.count == 0)
        return;
    begin_io(store, v, VOLUME_BUSY);
    (void)umount2(v->mountpoint.text, MNT_DETACH); /* it may be gone with a reboot */
    if (v->is_beside)
        (void)rmdir(v->mountpoint.text); /* an empty directory does no harm */
    end_io(store, v);
}

static int make_place(const struct volume_store *store, const struct volume *share)
{
    int rc = dir_make(store->shares_dir.text, 0700);

    return rc < 0 ? rc : dir_make(share->mountpoint.text, 0755);
}

static int mount_volume(struct volume_store *store, struct volume *v, struct errmsg *f)
{
    int rc;

    begin_io(store, v, VOLUME_BUSY);
    rc = v->is_beside ? make_place(store, v) : 0;
    rc = rc < 0 ? errmsg_system(f, rc, "%s", v->mountpoint.text)
                : volume_mount(&v->meta.options, v->mountpoint.text, f);
    if (rc < 0 && v->is_beside)
        (void)rmdir(v->mountpoint.text); /* an empty directory does no harm */
    end_io(store, v);
    if (rc == 0)
        return 0;
    v->mount_failures++;
    v->mount_err = errmsg_prefix(f, rc, "volume %s", v->name);
    v->mount_error = *f;
    return rc;
}

/* Those who waited for a mount share its failure: else the n-th would wait for n timeouts. */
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
    begin_io(store, v, VOLUME_BUSY);
    rc = fill(v, image_fd, subpath);
    end_io(store, v);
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

    while (share != NULL && !same_options(&share->meta.options, options))
        share = share->beside;
    return share;
}

/* The next daemon finds the same directory. The volume's time keeps a password from being guessed by it.
 * NULL: no memory. */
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
        free_volume(share);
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
        free_volume(share);
    }
}

static enum volume_way way_of(const struct volume *v, const struct volume_user *user)
{
    const char *stack = user->labels == NULL ? NULL : str_map_get(user->labels, OWNER_LABEL);
    const char *owner = str_map_get(&v->meta.labels, OWNER_LABEL);

    return volume_way_of(&(struct volume_case){
        .is_share = v->meta.options.count > 0,
        .wants_share = wants_share(user),
        .has_same_options = wants_share(user) && same_options(&v->meta.options, user->options),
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

/* Without the mutex. The directory is bare before `meta` calls it local, or a removal would reach into the
 * share. Running containers keep their own mounts; `former` is NULL if there are none. */
static int replace_meta(const struct volume_store *store, const struct volume *v,
                        const struct volume *former, const struct volume_meta *meta)
{
    int rc = former == NULL ? 0 : make_place(store, former);

    if (rc == 0 && former != NULL)
        rc = bind_share(v, former);
    if (rc < 0)
        return rc;
    while (umount2(v->mountpoint.text, MNT_DETACH) == 0)
        continue; /* a daemon that was killed may have left several */
    rc = write_meta(store, v->name, meta);
    if (rc < 0 && former != NULL) {
        IGNORE(bind_share(former, v)); /* the first error is reported */
        (void)umount2(former->mountpoint.text, MNT_DETACH);
    }
    return rc;
}

/* Gives an idle share other options, or none. It holds a use meanwhile, as a thread that fills does. */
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
    begin_io(store, v, VOLUME_BUSY);
    rc = replace_meta(store, v, former, &meta);
    end_io(store, v);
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

/* The caller has a use, and has found it idle. */
static void note_following(struct volume_store *store, struct volume *v)
{
    v->meta.follows_specs = true;
    begin_io(store, v, VOLUME_BUSY);
    IGNORE(write_meta(store, v->name, &v->meta)); /* then only this daemon knows it */
    end_io(store, v);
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

    for (;;) { /* the mutex is released during a change, so it decides again afterwards */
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
    uv_mutex_lock(&store->mutex);
    v = find(store, name);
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
    v = find(store, user->name);
    if (v != NULL) {
        used = same_options(&v->meta.options, user->options) ? v : find_beside(v, user->options);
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
    v = find(store, user->name);
    if (v != NULL) {
        used = same_options(&v->meta.options, user->options) ? v
                                                             : open_beside(store, v, user->options);
        v->plain_uses += !wants_share(user);
        v->meta.follows_specs |= used == v && wants_share(user);
        if (used != NULL) /* without memory it stays mounted */
            used->uses++;
    }
    uv_mutex_unlock(&store->mutex);
}

/* --- Removing and listing */

static int delete_volume(struct volume_store *store, struct volume *v, struct errmsg *f)
{
    struct path dir = path_of("%s/%s", store->dir.text, v->name);
    struct path meta = path_of("%s/meta", dir.text);
    bool is_gone;
    int rc;

    begin_io(store, v, VOLUME_RESERVED);
    rc = mirrored_note_removal(v->mountpoint.text);
    /* Without its meta it is no volume any more; if the rest fails, the next opening retries. */
    is_gone = rc == 0 && (file_rename(meta.text, path_of("%s/removed", dir.text).text) == 0 ||
                          unlink(meta.text) == 0 || errno == ENOENT);
    if (rc == 0)
        rc = is_gone ? remove_files(dir.text) : -errno;
    end_io(store, v);
    if (rc < 0)
        errmsg_system(f, rc, "volume %s", v->name);
    if (is_gone)
        forget(store, v);
    return rc;
}

int volume_remove(struct volume_store *store, const char *name, struct errmsg *f)
{
    struct volume *v;
    int rc;

    uv_mutex_lock(&store->mutex);
    v = find(store, name);
    if (v == NULL)
        rc = errmsg_set(f, ERR_NOT_FOUND, "get %.255s: no such volume", name);
    else if (v->refs > 0)
        rc = errmsg_set(f, ERR_IN_USE,
                        "volume %s: volume is in use by %u container(s); remove them first", name,
                        v->refs);
    else if (v->calls > 0 || v->state != VOLUME_IDLE)
        rc = errmsg_set(f, ERR_IN_USE, "volume %s: it is being mounted or unmounted; try again",
                        name);
    else
        rc = delete_volume(store, v, f);
    uv_mutex_unlock(&store->mutex);
    return rc;
}

static struct volume_info info_of(const struct volume *v)
{
    return (struct volume_info){ .name = v->name,
                                 .driver = "local",
                                 .mountpoint = v->mountpoint.text,
                                 .labels = &v->meta.labels,
                                 .options = &v->meta.options,
                                 .created = v->meta.created,
                                 .anonymous = v->meta.anonymous,
                                 .container_count = v->refs };
}

void volume_each(struct volume_store *store, void (*each)(void *arg, const struct volume_info *v),
                 void *arg)
{
    uv_mutex_lock(&store->mutex);
    for (const struct omap_node *n = omap_first(&store->volumes); n != NULL; n = omap_next(n)) {
        const struct volume *v = omap_value(n);
        struct volume_info info;

        if (v->state == VOLUME_RESERVED)
            continue;
        info = info_of(v);
        each(arg, &info);
    }
    uv_mutex_unlock(&store->mutex);
}

int volume_find(struct volume_store *store, const char *name,
                void (*found)(void *arg, const struct volume_info *v), void *arg, struct errmsg *f)
{
    struct volume_info info;
    struct volume *v;

    uv_mutex_lock(&store->mutex);
    v = find(store, name);
    if (v != NULL) {
        info = info_of(v);
        found(arg, &info);
    }
    uv_mutex_unlock(&store->mutex);
    return v == NULL ? errmsg_set(f, ERR_NOT_FOUND, "get %.255s: no such volume", name) : 0;
}
