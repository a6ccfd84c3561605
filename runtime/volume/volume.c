/* Loads, creates, lists and removes this host's volumes. impl.h has their states. */
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <sodium.h>

#include "base/attr.h"
#include "base/collections/omap_records.h"
#include "base/err.h"
#include "base/log.h"
#include "runtime/host/tree.h"
#include "runtime/limits.h"
#include "runtime/spec/names.h"
#include "runtime/volume/impl.h"
#include "runtime/volume/mirrored.h"
#include "runtime/volume/retired.h"
#include "runtime/volume/volume_mount.h"

FIELDS_DEFINE(volume_meta, VOLUME_META_FIELDS);

void volume_free(struct volume *v)
{
    while (v != NULL) {
        struct volume *next = v->beside;

        fields_deinit(&volume_meta_type, &v->meta);
        free(v);
        v = next;
    }
}

/* --- States. Under the mutex. */

struct volume *volume_lookup(struct volume_store *store, const char *name)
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

void volume_begin_io(struct volume_store *store, struct volume *v, enum volume_state state)
{
    v->state = state;
    uv_mutex_unlock(&store->mutex);
}

void volume_end_io(struct volume_store *store, struct volume *v)
{
    uv_mutex_lock(&store->mutex);
    v->state = VOLUME_IDLE;
    uv_cond_broadcast(&store->changed);
}

static void forget(struct volume_store *store, struct volume *v)
{
    (void)omap_remove(&store->volumes, slice_of_str(v->name));
    volume_free(v);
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
        volume_free(omap_value(n));
    omap_deinit(&store->volumes);
    uv_cond_destroy(&store->changed);
    uv_mutex_destroy(&store->mutex);
}

/* --- Creating */

int volume_write_meta(const struct volume_store *store, const char *name,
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

int volume_name_offline(const char *dir, const char *from, const char *to)
{
    struct volume_meta meta = { 0 };
    int rc = read_meta(path_of("%s/%s", dir, from).text, &meta);

    meta.anonymous = false;
    if (rc == 0)
        rc = volume_write_meta(&(struct volume_store){ .dir = path_of("%s", dir) }, from, &meta);
    fields_deinit(&volume_meta_type, &meta);
    if (rc == 0)
        rc = file_rename(path_of("%s/%s", dir, from).text, path_of("%s/%s", dir, to).text);
    return rc < 0 ? rc : dir_sync(dir);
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
    if (rc == 0 && (v->meta.anonymous || wish->is_kept) && labels->count < VOLUME_LABELS_MAX)
        rc = str_map_set(labels, ANONYMOUS_VOLUME_LABEL, "");
    for (size_t i = 0; rc == 0 && wish->options != NULL && i < wish->options->count; i++)
        rc = str_map_set(options, wish->options->items[i].key, wish->options->items[i].value);
    v->meta.follows_specs = options->count > 0;
    if (rc == 0)
        rc = volume_write_meta(store, v->name, &v->meta);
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
        volume_begin_io(store, v, VOLUME_RESERVED);
        rc = write_volume(store, wish, v);
        volume_end_io(store, v);
        if (rc < 0)
            forget(store, v);
    }
    return rc < 0 ? errmsg_system(f, rc, "volume %s", name) : 0;
}

bool volume_same_options(const struct str_map *a, const struct str_map *b)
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
    else if (wish->must_be_unused && v->uses > 0)
        rc = errmsg_set(f, ERR_IN_USE,
                        "volume %s: the task that this one was to start beside has just begun to "
                        "write to it; repeat the update, which then stops that task first",
                        out_name);
    else if (!volume_same_options(&v->meta.options, wish->options) && !wish->accepts_others)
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

/* --- References */

int volume_ref(struct volume_store *store, const char *name, struct errmsg *f)
{
    struct volume *v;

    uv_mutex_lock(&store->mutex);
    v = volume_lookup(store, name);
    if (v != NULL)
        v->refs++;
    uv_mutex_unlock(&store->mutex);
    return v == NULL ? errmsg_set(f, ERR_NOT_FOUND, "get %s: no such volume", name) : 0;
}

void volume_unref(struct volume_store *store, const char *name)
{
    struct volume *v;

    uv_mutex_lock(&store->mutex);
    v = volume_lookup(store, name);
    if (v != NULL && v->refs > 0)
        v->refs--;
    uv_mutex_unlock(&store->mutex);
}

/* --- Removing and listing */

static int move_files(const char *mountpoint, const char *into)
{
    int rc = dir_is_mount_point(mountpoint) ? -ENOENT : file_rename(mountpoint, into);

    if (rc < 0)
        return rc == -ENOENT ? 0 : rc;
    return dir_sync(path_of("%s/..", into).text);
}

static int delete_volume(struct volume_store *store, struct volume *v, const char *into,
                         struct errmsg *f)
{
    struct path dir = path_of("%s/%s", store->dir.text, v->name);
    struct path meta = path_of("%s/meta", dir.text);
    bool is_gone;
    int rc;

    volume_begin_io(store, v, VOLUME_RESERVED);
    rc = mirrored_note_removal(v->mountpoint.text);
    if (rc == 0 && into != NULL)
        rc = move_files(v->mountpoint.text, into);
    /* Without its meta it is no volume any more; if the rest fails, the next opening retries. */
    is_gone = rc == 0 && (file_rename(meta.text, path_of("%s/removed", dir.text).text) == 0 ||
                          unlink(meta.text) == 0 || errno == ENOENT);
    if (rc == 0)
        rc = is_gone ? remove_files(dir.text) : -errno;
    volume_end_io(store, v);
    if (rc < 0)
        errmsg_system(f, rc, "volume %s", v->name);
    if (is_gone)
        forget(store, v);
    return rc;
}

int volume_remove(struct volume_store *store, const char *name, struct errmsg *f)
{
    return volume_remove_into(store, name, NULL, f);
}

int volume_remove_into(struct volume_store *store, const char *name, const char *into,
                       struct errmsg *f)
{
    struct volume *v;
    int rc;

    uv_mutex_lock(&store->mutex);
    v = volume_lookup(store, name);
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
        rc = delete_volume(store, v, into, f);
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
    v = volume_lookup(store, name);
    if (v != NULL) {
        info = info_of(v);
        found(arg, &info);
    }
    uv_mutex_unlock(&store->mutex);
    return v == NULL ? errmsg_set(f, ERR_NOT_FOUND, "get %.255s: no such volume", name) : 0;
}
