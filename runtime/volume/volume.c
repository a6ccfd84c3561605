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

#include "base/check.h"
#include "base/err.h"
#include "base/log.h"
#include "runtime/limits.h"
#include "runtime/spec/names.h"
#include "runtime/volume/volume_mount.h"

FIELDS_DEFINE(volume_meta, VOLUME_META_FIELDS);

struct volume {
    char name[CONTAINER_NAME_LEN_MAX + 1];
    struct volume_meta meta;
    struct path mountpoint;
    bool damaged;  /* its meta cannot be read: it is not mounted */
    uint32_t refs; /* containers */
    uint32_t uses; /* of them running */
};

static void free_volume(struct volume *v)
{
    fields_deinit(&volume_meta_type, &v->meta);
    free(v);
}

static struct volume *find(struct volume_store *store, const char *name)
{
    return omap_get(&store->volumes, slice_of_str(name));
}

/* --- Opening */

static int read_meta(const char *dir, struct volume_meta *out)
{
    struct path p = path_of("%s/meta", dir);
    struct fault error;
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
    struct volume *v = calloc(1, sizeof(*v));
    int rc;

    if (v == NULL)
        return -ENOMEM;
    (void)snprintf(v->name, sizeof(v->name), "%s", name);
    v->mountpoint = path_of("%s/%s/_data", store->dir.text, name);
    rc = omap_set(&store->volumes, slice_of_str(name), v);
    if (rc < 0)
        free(v);
    else
        *out = v;
    return rc;
}

/* One without `meta` was left by a crash during its creation or removal. */
static int load_volume(void *arg, int dir_fd, const char *name)
{
    struct volume_store *store = arg;
    struct path dir = path_of("%s/%s", store->dir.text, name);
    struct volume_meta meta;
    struct volume *v;
    bool damaged;
    int rc;

    (void)dir_fd;
    if (strlen(name) > CONTAINER_NAME_LEN_MAX)
        return 0;
    rc = read_meta(dir.text, &meta);
    if (rc == -ENOENT) {
        tree_remove_leftover(dir.text);
        return 0;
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

int volume_store_init(struct volume_store *store, const char *state_dir, struct fault *f)
{
    int rc;

    store->dir = path_of("%s/volumes", state_dir);
    omap_init(&store->volumes);
    rc = dir_make(store->dir.text, 0711);
    if (rc == 0)
        rc = dir_each(store->dir.text, load_volume, store);
    if (rc == 0)
        rc = uv_mutex_init(&store->mutex);
    return rc < 0 ? fault_system(f, rc, "%s", store->dir.text) : 0;
}

void volume_store_deinit(struct volume_store *store)
{
    for (const struct omap_node *n = omap_first(&store->volumes); n != NULL; n = omap_next(n))
        free_volume(omap_value(n));
    omap_deinit(&store->volumes);
    uv_mutex_destroy(&store->mutex);
}

/* --- Creating */

static int make_volume(struct volume_store *store, const struct volume_wish *wish, const char *name,
                       struct fault *f)
{
    struct path dir = path_of("%s/%s", store->dir.text, name);
    struct path data = path_of("%s/_data", dir.text);
    struct path meta_path = path_of("%s/meta", dir.text);
    struct volume_meta meta = { .created = wish->now };
    struct str_map *labels = &meta.labels, *options = &meta.options;
    struct fault error;
    struct volume *v;
    struct buf bytes;
    int rc;

    if (store->volumes.count >= VOLUME_COUNT_MAX)
        return fault_set(f, ERR_FULL, "volume %s: this node has %d volumes already; remove some",
                         name, VOLUME_COUNT_MAX);
    if (wish->options != NULL && volume_mount_check(wish->options, f) < 0)
        return fault_prefix(f, ERR_INVALID, "volume %s", name);
    buf_init(&bytes, RECORD_BYTES_MAX);
    meta.anonymous = str_is_empty(wish->name);
    rc = dir_make(data.text, 0755);
    for (size_t i = 0; rc == 0 && wish->labels != NULL && i < wish->labels->count; i++)
        rc = str_map_set(labels, wish->labels->items[i].key, wish->labels->items[i].value);
    for (size_t i = 0; rc == 0 && wish->options != NULL && i < wish->options->count; i++)
        rc = str_map_set(options, wish->options->items[i].key, wish->options->items[i].value);
    if (rc == 0)
        rc = fields_encode(&volume_meta_type, &meta, &bytes, &error);
    if (rc == 0)
        rc = add_volume(store, name, &v);
    if (rc == 0) {
        v->meta = meta;
        rc = file_replace(meta_path.text, buf_slice(&bytes), 0600, FILE_SYNCED);
        if (rc < 0) {
            (void)omap_remove(&store->volumes, slice_of_str(name));
            free(v);
        }
    }
    if (rc < 0) {
        fields_deinit(&volume_meta_type, &meta);
        IGNORE(tree_remove(dir.text)); /* if it fails, the next opening retries */
        fault_system(f, rc, "volume %s", name);
    }
    buf_deinit(&bytes);
    return rc;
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

int volume_ensure(struct volume_store *store, const struct volume_wish *wish,
                  char out_name[CONTAINER_NAME_LEN_MAX + 1], struct fault *f)
{
    unsigned char random[32];
    struct volume *v;
    int rc = 0;

    if (str_is_empty(wish->name)) {
        randombytes_buf(random, sizeof(random));
        (void)sodium_bin2hex(out_name, CONTAINER_NAME_LEN_MAX + 1, random, sizeof(random));
    } else if (!name_is_valid(wish->name)) {
        return fault_set(
            f, ERR_INVALID,
            "volume \"%.100s\": a name must be letters, digits and _.-, and begin with "
            "a letter or digit",
            wish->name);
    } else {
        (void)snprintf(out_name, CONTAINER_NAME_LEN_MAX + 1, "%s", wish->name); /* checked */
    }
    uv_mutex_lock(&store->mutex);
    v = find(store, out_name);
    if (v == NULL && wish->must_exist)
        rc = fault_set(f, ERR_NOT_FOUND,
                       "volume %s: its data is missing on this node; put it back, or start without "
                       "it: `shoal volume abandon %s`",
                       out_name, out_name);
    else if (v == NULL)
        rc = make_volume(store, wish, out_name, f);
    else if (v->damaged)
        rc = fault_set(
            f, ERR_CORRUPT,
            "volume %s: its description is damaged; copy its files from %s, then remove it",
            out_name, v->mountpoint.text);
    else if (!same_options(&v->meta.options, wish->options))
        rc = fault_set(f, ERR_CONFLICT,
                       "volume %s: exists with other options; remove it or use another name",
                       out_name);
    uv_mutex_unlock(&store->mutex);
    if (rc == 0 && v == NULL && wish->created != NULL)
        IGNORE(str_list_append(wish->created, out_name)); /* only an event is lost */
    return rc;
}

/* --- References and uses */

int volume_ref(struct volume_store *store, const char *name, struct fault *f)
{
    struct volume *v;

    uv_mutex_lock(&store->mutex);
    v = find(store, name);
    if (v != NULL)
        v->refs++;
    uv_mutex_unlock(&store->mutex);
    return v == NULL ? fault_set(f, ERR_NOT_FOUND, "No such volume: %s", name) : 0;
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

static int note_entry(void *arg, int dir_fd, const char *name)
{
    (void)dir_fd;
    if (strcmp(name, "lost+found") != 0)
        *(bool *)arg = true;
    return 0;
}

static int fill(const struct volume *v, int image_fd)
{
    bool has_entries = false;
    int rc = dir_each(v->mountpoint.text, note_entry, &has_entries);
    int fd;

    if (rc < 0 || has_entries)
        return rc;
    fd = open(v->mountpoint.text, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return -errno;
    rc = tree_copy(image_fd, fd);
    close(fd);
    if (rc < 0) /* half a copy would look like the user's own files */
        IGNORE(dir_clear(v->mountpoint.text));
    return rc;
}

static void stop_using(struct volume *v)
{
    if (v->uses > 0 && --v->uses == 0 && v->meta.options.count > 0)
        (void)umount2(v->mountpoint.text, MNT_DETACH); /* it may be gone with a reboot */
}

static int use(struct volume *v, int image_fd, struct fault *f)
{
    int rc = v->uses == 0 && v->meta.options.count > 0
                 ? volume_mount(&v->meta.options, v->mountpoint.text, f)
                 : 0;

    if (rc < 0)
        return fault_prefix(f, rc, "volume %s", v->name);
    v->uses++;
    rc = image_fd < 0 ? 0 : fill(v, image_fd);
    if (rc < 0) {
        fault_system(f, rc, "volume %s: cannot copy the image's files into it", v->name);
        stop_using(v);
    }
    return rc;
}

int volume_use(struct volume_store *store, const char *name, int image_fd, struct path *out,
               struct fault *f)
{
    struct volume *v;
    int rc;

    uv_mutex_lock(&store->mutex);
    v = find(store, name);
    if (v == NULL) {
        rc = fault_set(f, ERR_NOT_FOUND, "No such volume: %s", name);
    } else {
        rc = use(v, image_fd, f);
        *out = v->mountpoint;
    }
    uv_mutex_unlock(&store->mutex);
    return rc;
}

void volume_unuse(struct volume_store *store, const char *name)
{
    struct volume *v;

    uv_mutex_lock(&store->mutex);
    v = find(store, name);
    if (v != NULL)
        stop_using(v);
    uv_mutex_unlock(&store->mutex);
}

void volume_adopt_use(struct volume_store *store, const char *name)
{
    struct volume *v;

    uv_mutex_lock(&store->mutex);
    v = find(store, name);
    if (v != NULL)
        v->uses++;
    uv_mutex_unlock(&store->mutex);
}

/* --- Removing and listing */

int volume_remove(struct volume_store *store, const char *name, struct fault *f)
{
    struct path dir = path_of("%s/%.255s", store->dir.text, name);
    struct path meta = path_of("%s/meta", dir.text);
    struct volume *v;
    int rc = 0;

    uv_mutex_lock(&store->mutex);
    v = find(store, name);
    if (v == NULL)
        rc = fault_set(f, ERR_NOT_FOUND, "No such volume: %.255s", name);
    else if (v->refs > 0)
        rc = fault_set(f, ERR_IN_USE,
                       "volume %s: volume is in use by %u container(s); remove them first", name,
                       v->refs);
    if (rc == 0 && unlink(meta.text) < 0 && errno != ENOENT)
        rc = fault_system(f, -errno, "volume %s", name);
    if (rc ==
        0) { /* without its meta it is no volume any more; if this fails, the next opening retries */
        rc = tree_remove(dir.text);
        if (rc < 0)
            fault_system(f, rc, "volume %s", name);
        (void)omap_remove(&store->volumes, slice_of_str(name));
        free_volume(v);
    }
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
        struct volume_info info = info_of(omap_value(n));

        each(arg, &info);
    }
    uv_mutex_unlock(&store->mutex);
}

int volume_find(struct volume_store *store, const char *name,
                void (*found)(void *arg, const struct volume_info *v), void *arg, struct fault *f)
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
    return v == NULL ? fault_set(f, ERR_NOT_FOUND, "No such volume: %.255s", name) : 0;
}
