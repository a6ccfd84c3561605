/* The references are few and change seldom, so their file is rewritten as a whole. The parts of an
 * image are read from its manifest and config each time. */
#include "runtime/image/image.h"
#include "base/attr.h"
#include "base/collections/array.h"
#include "base/slice.h"
#include "base/sys/file.h"
#include "base/sys/state_file.h"
#include "base/text/digest.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>

#include "base/err.h"
#include "base/log.h"
#include "base/text/cluster_registry.h"

FIELDS_DEFINE(image_reference, IMAGE_REFERENCE_FIELDS);
FIELDS_DEFINE(image_references, IMAGE_REFERENCES_FIELDS);

#define REFERENCES_BYTES_MAX (64 * MIB)

static struct digest digest_from(const char *text)
{
    struct digest d = { "" };

    IGNORE(digest_parse(slice_of_str(text), &d)); /* checked when it was stored */
    return d;
}

/* --- Opening and storing */

static int load_references(struct image_store *store, struct errmsg *f)
{
    struct errmsg error;
    struct buf text;
    int rc;

    buf_init(&text, REFERENCES_BYTES_MAX);
    rc = file_read(AT_FDCWD, store->references_path.text, &text);
    if (rc == 0)
        rc = fields_decode(&image_references_type, buf_slice(&text), &store->references, &error);
    buf_deinit(&text);
    if (rc == -ENOENT)
        return 0;
    if (rc == ERR_MALFORMED) {
        struct path aside = path_of("%s.damaged", store->references_path.text);

        log_error("runtime",
                  "%s: %s; renamed to %s. Images have lost their names: pull or load them "
                  "again",
                  store->references_path.text, error.text, aside.text);
        rc = file_rename(store->references_path.text, aside.text);
    }
    return rc < 0 ? errmsg_system(f, rc, "%s", store->references_path.text) : 0;
}

int image_store_init(struct image_store *store, const char *state_dir, struct errmsg *f)
{
    int rc;

    store->references_path = path_of("%s/references", state_dir);
    store->references = (struct image_references){ 0 };
    atomic_init(&store->generation, 0);
    rc = blob_store_init(&store->blobs, state_dir, f);
    if (rc < 0)
        return rc;
    rc = layer_store_init(&store->layers, &store->blobs, state_dir, f);
    if (rc < 0)
        goto no_layers;
    rc = load_references(store, f);
    if (rc < 0)
        goto no_references;
    state_file_keep_spare(store->references_path.text);
    rc = uv_mutex_init(&store->mutex);
    if (rc == 0)
        return 0;
    fields_deinit(&image_references_type, &store->references);
no_references:
    layer_store_deinit(&store->layers);
no_layers:
    blob_store_deinit(&store->blobs);
    return rc;
}

void image_store_deinit(struct image_store *store)
{
    uv_mutex_destroy(&store->mutex);
    fields_deinit(&image_references_type, &store->references);
    layer_store_deinit(&store->layers);
    blob_store_deinit(&store->blobs);
}

/* Under the mutex. On failure the map in memory is ahead of the file until the next change. */
static int store_references(struct image_store *store, struct errmsg *f)
{
    struct errmsg error;
    struct buf bytes;
    int rc;

    atomic_fetch_add(&store->generation, 1);
    buf_init(&bytes, REFERENCES_BYTES_MAX);
    rc = fields_encode(&image_references_type, &store->references, &bytes, &error);
    if (rc == 0)
        rc = state_file_write_with_spare(store->references_path.text, buf_slice(&bytes));
    buf_deinit(&bytes);
    return rc < 0 ? errmsg_system(f, rc, "%s", store->references_path.text) : 0;
}

int image_references_copy(struct image_store *store, struct image_references *out)
{
    int rc;

    uv_mutex_lock(&store->mutex);
    rc = fields_copy(&image_references_type, &store->references, out);
    uv_mutex_unlock(&store->mutex);
    return rc;
}

/* --- Names. Under the mutex. */

static bool has_other_name(const struct image_store *store, const char *name, const char *manifest)
{
    for (size_t i = 0; i < store->references.names.count; i++) {
        const struct image_reference_map_item *item = &store->references.names.items[i];

        if (strcmp(item->key, name) != 0 && strcmp(item->value.manifest, manifest) == 0)
            return true;
    }
    return false;
}

static int put_name(struct image_store *store, const char *name,
                    const struct image_reference *meaning)
{
    struct image_reference *r =
        fields_map_add(&image_reference_type, &store->references.names, name);
    struct image_reference fresh = { 0 };
    int rc;

    if (r == NULL)
        return -ENOMEM;
    rc = fields_copy(&image_reference_type, meaning, &fresh);
    if (rc < 0)
        return rc;
    fields_deinit(&image_reference_type, r);
    *r = fresh;
    return 0;
}

/* Before `name` stops meaning its image: gives the image a placeholder if it would have none. */
static int keep_nameless(struct image_store *store, const char *name)
{
    const struct image_reference *r =
        fields_map_get(&image_reference_type, &store->references.names, name);
    struct image_reference kept = { 0 };
    char placeholder[DIGEST_TEXT_LEN + 2];
    int rc;

    if (r == NULL || name[0] == '@' || has_other_name(store, name, r->manifest))
        return 0;
    (void)snprintf(placeholder, sizeof(placeholder), "@%s", r->manifest);
    rc = fields_copy(&image_reference_type, r, &kept); /* adding to the map may move `r` */
    if (rc == 0)
        rc = put_name(store, placeholder, &kept);
    fields_deinit(&image_reference_type, &kept);
    return rc;
}

/* An image that a deploy has built and now replaces keeps the name REPOSITORY@DIGEST, as its copies on other
 * nodes do. That tells it from a user's nameless image, which is never removed by itself. */
static int keep_replaced(struct image_store *store, const char *name)
{
    const struct image_reference *r =
        fields_map_get(&image_reference_type, &store->references.names, name);
    const struct slice repository = reference_untagged(name);
    char pinned[REFERENCE_TEXT_MAX];
    struct image_reference kept;
    int rc;

    if (!slice_equal(reference_registry(name), slice_of_str(CLUSTER_REGISTRY)))
        return keep_nameless(store, name);
    (void)snprintf(pinned, sizeof(pinned), "%.*s@%s", (int)repository.len,
                   (const char *)repository.ptr, r->manifest);
    rc = fields_copy(&image_reference_type, r, &kept);
    if (rc == 0)
        rc = put_name(store, pinned, &kept);
    fields_deinit(&image_reference_type, &kept);
    return rc;
}

/* The first 60 bits of a digest. Bit 60 keeps the number apart from the constants. */
uint64_t image_namer_of(const char *tenant)
{
    const struct digest d = digest_of(slice_of_str(str_or_empty(tenant)));
    uint64_t number = 1;

    for (const char *at = strchr(d.text, ':') + 1; number < UINT64_C(1) << 60; at++)
        number = number << 4 | (uint64_t)(*at <= '9' ? *at - '0' : *at - 'a' + 10);
    return str_is_empty(tenant) ? IMAGE_NAMER_ADMIN : number;
}

int image_set_name(struct image_store *store, const char *name, const struct image_meaning *meaning,
                   struct errmsg *f)
{
    struct digest manifest = meaning->manifest, config = meaning->config, index = meaning->index;
    struct image_reference fresh = { .manifest = manifest.text,
                                     .config = config.text,
                                     .index = index.text[0] == '\0' ? NULL : index.text,
                                     .named_at = meaning->named_at,
                                     .origin = meaning->origin,
                                     .namer = meaning->namer };
    char placeholder[DIGEST_TEXT_LEN + 2];
    const struct image_reference *before;
    int rc = 0;

    (void)snprintf(placeholder, sizeof(placeholder), "@%s", manifest.text);
    uv_mutex_lock(&store->mutex);
    if (name == NULL && !has_other_name(store, "", manifest.text))
        name = placeholder;
    if (name != NULL) {
        before = fields_map_get(&image_reference_type, &store->references.names, name);
        /* A copy from another node does not change who has named the image here. */
        if (before != NULL && strcmp(before->manifest, manifest.text) == 0 &&
            meaning->origin == IMAGE_FROM_PEER && before->namer != IMAGE_NAMER_UNKNOWN)
            fresh.namer = before->namer;
        if (before != NULL && strcmp(before->manifest, manifest.text) != 0)
            rc = keep_replaced(store, name);
        if (rc == 0)
            rc = put_name(store, name, &fresh);
        if (rc == 0 && name != placeholder)
            fields_map_remove(&image_reference_type, &store->references.names, placeholder);
        rc = rc < 0 ? errmsg_system(f, rc, "image %s", name) : store_references(store, f);
    }
    uv_mutex_unlock(&store->mutex);
    return rc;
}

int image_remove_name(struct image_store *store, const char *name, enum image_unname what,
                      struct errmsg *f)
{
    int rc = 0;

    uv_mutex_lock(&store->mutex);
    if (what == UNNAME_KEEP_IMAGE)
        rc = keep_nameless(store, name);
    if (rc == 0) {
        fields_map_remove(&image_reference_type, &store->references.names, name);
        rc = store_references(store, f);
    }
    uv_mutex_unlock(&store->mutex);
    return rc;
}

/* --- Finding */

void image_deinit(struct image *image)
{
    fields_deinit(&image_config_type, &image->config);
}

int image_read_manifest(struct image_store *store, const struct digest *digest,
                        struct manifest *out, struct errmsg *f)
{
    struct buf text;
    int rc;

    *out = (struct manifest){ 0 };
    buf_init(&text, MANIFEST_BYTES_MAX);
    rc = blob_read(&store->blobs, digest, &text, f);
    if (rc == 0)
        rc = manifest_parse(buf_slice(&text), out, f);
    buf_deinit(&text);
    return rc;
}

int image_choose_manifest(struct image_store *store, const struct digest *digest,
                          struct digest *out_manifest, bool *out_is_index, struct errmsg *f)
{
    struct digest at = *digest;
    struct manifest m;
    unsigned depth = 0;
    int rc;

    while ((rc = image_read_manifest(store, &at, &m, f)) == 0 && manifest_is_index(&m)) {
        rc = manifest_descend(&m, depth++, &at, f);
        fields_deinit(&manifest_type, &m);
        if (rc < 0)
            return errmsg_prefix(f, rc, "image %s", digest->text);
    }
    fields_deinit(&manifest_type, &m);
    *out_manifest = at;
    *out_is_index = depth > 0;
    return rc;
}

static void fill_chains(struct image *image)
{
    const struct str_list *ids = &image->config.rootfs.diff_ids;

    for (size_t i = 0; i < ids->count; i++) {
        struct digest diff_id = digest_from(ids->items[i]);

        image->chains[i] = digest_chain(i == 0 ? NULL : &image->chains[i - 1], &diff_id);
    }
    image->layer_count = ids->count;
}

static int open_config(struct image_store *store, const struct manifest *m, struct image *image,
                       struct errmsg *f)
{
    struct buf text;
    int rc;

    image->config_digest = digest_from(m->config->digest);
    buf_init(&text, IMAGE_CONFIG_BYTES_MAX);
    rc = blob_read(&store->blobs, &image->config_digest, &text, f);
    if (rc == 0)
        rc = image_config_parse(buf_slice(&text), &image->config, f);
    buf_deinit(&text);
    if (rc < 0)
        return rc;
    if (image->config.rootfs.diff_ids.count != m->layers.count) {
        rc = errmsg_set(f, ERR_MALFORMED, "image %s: the manifest has %zu layers, the config %zu",
                        image->manifest.text, m->layers.count, image->config.rootfs.diff_ids.count);
        image_deinit(image);
        return rc;
    }
    fill_chains(image);
    return 0;
}

int image_open(struct image_store *store, const struct digest *manifest, struct image *out,
               struct errmsg *f)
{
    struct manifest m;
    int rc;

    *out = (struct image){ .manifest = *manifest };
    rc = image_read_manifest(store, manifest, &m, f);
    if (rc < 0)
        return rc;
    if (manifest_is_index(&m))
        rc = errmsg_set(f, ERR_MALFORMED, "image %s: is an index, not an image", manifest->text);
    else
        rc = open_config(store, &m, out, f);
    fields_deinit(&manifest_type, &m);
    return rc;
}

int image_check_platform(struct image_store *store, const struct digest *manifest, struct errmsg *f)
{
    struct image image;
    struct image_platform p;
    int rc = image_open(store, manifest, &image, f);

    if (rc < 0)
        return rc;
    p = (struct image_platform){ .os = image.config.os,
                                 .architecture = image.config.architecture,
                                 .variant = image.config.variant };
    if (!image_platform_matches(&p))
        rc = errmsg_set(f, ERR_UNSUPPORTED, "image %s is for %s/%s, this host is %s/%s",
                        manifest->text, str_or(p.os, "linux"), str_or_empty(p.architecture),
                        manifest_host_platform()->os, manifest_host_platform()->architecture);
    image_deinit(&image);
    return rc;
}

int image_find_layers(struct image_store *store, struct image *image, struct errmsg *f)
{
    for (size_t i = 0; i < image->layer_count; i++) {
        int rc = layer_find(&store->layers, &image->chains[i], &image->layers[i]);

        if (rc == ERR_NOT_FOUND)
            return errmsg_set(f, ERR_CORRUPT,
                              "image %s: layer %s is not unpacked; remove the image and pull or "
                              "load it again",
                              image->config_digest.text, image->chains[i].text);
        if (rc < 0)
            return errmsg_system(f, rc, "layer %s", image->chains[i].text);
    }
    return 0;
}

int image_only_layer(struct image_store *store, struct image *image, struct path *out,
                     struct errmsg *f)
{
    const int rc = image_find_layers(store, image, f);

    if (rc < 0)
        return rc;
    if (image->layer_count != 1)
        return errmsg_set(f, ERR_INVALID,
                          "the image has %zu layers, so it is not one of project files",
                          image->layer_count);
    *out = layer_root(&store->layers, image->layers[0].number);
    return 0;
}

static void take_meaning(const struct image_reference *r, struct image *out)
{
    out->manifest = digest_from(r->manifest);
    out->index = digest_from(str_or_empty(r->index));
    out->config_digest = digest_from(r->config);
    out->named_at = r->named_at;
    out->namer = r->namer;
}

/* The hex digits of an id or a prefix of one; NULL when `name` cannot be one. */
static const char *id_prefix(const char *name)
{
    const char *hex = strncmp(name, "sha256:", 7) == 0 ? name + 7 : name;
    size_t len = strspn(hex, "0123456789abcdef");

    return hex[len] == '\0' && len >= 4 && len <= DIGEST_HEX_LEN ? hex : NULL;
}

static int find_by_id(const struct image_store *store, const char *name, struct image *out,
                      struct errmsg *f)
{
    const char *prefix = id_prefix(name), *found = NULL;

    for (size_t i = 0; prefix != NULL && i < store->references.names.count; i++) {
        const struct image_reference *r = &store->references.names.items[i].value;

        /* After a push, newer versions of buildx report the digest of the manifest as the ID. */
        if (strncmp(r->config + 7, prefix, strlen(prefix)) != 0 && strcmp(r->manifest, name) != 0)
            continue;
        if (found != NULL && strcmp(found, r->config) != 0)
            return errmsg_set(f, ERR_CONFLICT,
                              "image %s: this prefix matches several ids; use a longer one", name);
        found = r->config;
        take_meaning(r, out);
    }
    return found == NULL ? ERR_NOT_FOUND : 0;
}

/* A pull records the name with the digest, and knows no namer. A copy of a built image gets its namer
 * with its tag, which counts if it still means the same image. */
static uint64_t namer_of_tag(const struct image_store *store, struct reference ref,
                             const char *manifest)
{
    char tagged[REFERENCE_TEXT_MAX];
    const struct image_reference *r;

    ref.digest.text[0] = '\0';
    reference_format(&ref, tagged);
    r = fields_map_get(&image_reference_type, &store->references.names, tagged);
    return r != NULL && strcmp(r->manifest, manifest) == 0 ? r->namer : 0;
}

static int find_by_name(const struct image_store *store, const char *name, struct image *out)
{
    char full[REFERENCE_TEXT_MAX];
    const struct image_reference *r;
    struct reference ref;
    struct errmsg ignored;

    if (reference_parse(name, &ref, &ignored) < 0)
        return ERR_NOT_FOUND;
    reference_format(&ref, full);
    r = fields_map_get(&image_reference_type, &store->references.names, full);
    /* A digest identifies the image, whatever its name is here. */
    for (size_t i = 0; r == NULL && ref.digest.text[0] != '\0' && i < store->references.names.count;
         i++) {
        const struct image_reference *other = &store->references.names.items[i].value;

        if (strcmp(other->manifest, ref.digest.text) == 0 ||
            (!str_is_empty(other->index) && strcmp(other->index, ref.digest.text) == 0))
            r = other;
    }
    if (r == NULL)
        return ERR_NOT_FOUND;
    take_meaning(r, out);
    if (out->namer == 0)
        out->namer = namer_of_tag(store, ref, r->manifest);
    return 0;
}

int image_resolve(struct image_store *store, const char *name, struct image *out, struct errmsg *f)
{
    struct image found = { .manifest = { "" } };
    int rc;

    uv_mutex_lock(&store->mutex);
    rc = find_by_name(store, name, &found);
    if (rc == ERR_NOT_FOUND)
        rc = find_by_id(store, name, &found, f);
    uv_mutex_unlock(&store->mutex);
    if (rc == ERR_NOT_FOUND)
        return errmsg_set(f, rc, "No such image: %.300s", name);
    if (rc == 0)
        rc = image_open(store, &found.manifest, out, f);
    if (rc == 0) {
        out->index = found.index;
        out->named_at = found.named_at;
        out->namer = found.namer;
    }
    return rc;
}

bool image_name_has_moved(struct image_store *store, const char *name, const char *id)
{
    struct image found = { .manifest = { "" } };
    int rc;

    if (uv_mutex_trylock(&store->mutex) != 0)
        return false;
    rc = find_by_name(store, name, &found);
    uv_mutex_unlock(&store->mutex);
    return rc == 0 ? strcmp(found.config_digest.text, id) != 0 : id_prefix(name) == NULL;
}

/* --- Garbage */

struct kept {
    struct digest *items; /* sorted once complete */
    size_t count, cap;
};

static int keep(void *arg, const struct digest *d)
{
    struct kept *k = arg;

    if (ARRAY_RESERVE(k->items, k->cap, k->count + 1) < 0)
        return -ENOMEM;
    k->items[k->count++] = *d;
    return 0;
}

static int compare_digests(const void *a, const void *b)
{
    const struct digest *x = a, *y = b;

    return strcmp(x->text, y->text);
}

static bool is_kept(void *arg, const struct digest *d)
{
    const struct kept *k = arg;

    return k->count > 0 &&
           bsearch(d, k->items, k->count, sizeof(*k->items), compare_digests) != NULL;
}

/* All blobs and layers of the manifest; only itself if it cannot be read. */
static int keep_image(struct image_store *store, const struct digest *manifest, struct kept *blobs,
                      struct kept *layers)
{
    struct errmsg ignored;
    struct image image = { 0 };
    struct manifest m;
    int rc = keep(blobs, manifest);

    if (rc < 0 || image_read_manifest(store, manifest, &m, &ignored) < 0)
        return rc;
    for (size_t i = 0; rc == 0 && i < m.layers.count; i++) {
        struct digest layer = digest_from(m.layers.items[i].digest);

        rc = keep(blobs, &layer);
    }
    if (rc == 0 && !manifest_is_index(&m) && open_config(store, &m, &image, &ignored) == 0) {
        rc = keep(blobs, &image.config_digest);
        for (size_t i = 0; rc == 0 && i < image.layer_count; i++)
            rc = keep(layers, &image.chains[i]);
        image_deinit(&image);
    }
    fields_deinit(&manifest_type, &m);
    return rc;
}

/* The index, and what the store has of its entries: nodes of other platforms fetch those of a pushed
 * image from here. Of nested indexes, those that lead to this host's manifest. */
static int keep_index(struct image_store *store, struct digest index, struct kept *blobs,
                      struct kept *layers)
{
    struct errmsg ignored;
    struct manifest m;
    bool has_next = true;
    int rc = keep(blobs, &index);

    for (unsigned depth = 0;
         rc == 0 && has_next && image_read_manifest(store, &index, &m, &ignored) == 0; depth++) {
        for (size_t i = 0; rc == 0 && i < m.manifests.count; i++) {
            struct digest entry = descriptor_digest(&m.manifests.items[i]);

            rc = keep_image(store, &entry, blobs, layers);
        }
        has_next = manifest_descend(&m, depth, &index, &ignored) == 0;
        fields_deinit(&manifest_type, &m);
    }
    return rc;
}

static int keep_all(struct image_store *store, const struct digest *also, size_t also_count,
                    struct kept *blobs, struct kept *layers)
{
    struct image_references refs;
    int rc = image_references_copy(store, &refs);

    if (rc < 0)
        return rc;
    for (size_t i = 0; rc == 0 && i < refs.names.count; i++) {
        struct digest manifest = digest_from(refs.names.items[i].value.manifest);
        struct digest index = digest_from(refs.names.items[i].value.index);

        rc = keep_image(store, &manifest, blobs, layers);
        if (rc == 0 && index.text[0] != '\0')
            rc = keep_index(store, index, blobs, layers);
    }
    for (size_t i = 0; rc == 0 && i < also_count; i++)
        rc = keep_image(store, &also[i], blobs, layers);
    fields_deinit(&image_references_type, &refs);
    return rc;
}

int image_collect(struct image_store *store, const struct digest *also_kept, size_t also_count,
                  struct blob_prune *out, struct errmsg *f)
{
    struct kept blobs = { 0 }, layers = { 0 };
    int rc;

    blob_collection_begin(&store->blobs);
    rc = keep_all(store, also_kept, also_count, &blobs, &layers);
    if (rc == 0) {
        if (blobs.count > 0)
            qsort(blobs.items, blobs.count, sizeof(*blobs.items), compare_digests);
        rc = blob_prune(&store->blobs, is_kept, &blobs, &(struct blob_prune){ 0 });
    }
    if (rc == 0)
        rc = blob_each_layer(&store->blobs, keep, &layers);
    if (rc == 0) {
        if (layers.count > 0)
            qsort(layers.items, layers.count, sizeof(*layers.items), compare_digests);
        rc = layer_prune(&store->layers, is_kept, &layers, out);
    }
    blob_collection_end(&store->blobs);
    free(blobs.items);
    free(layers.items);
    return rc < 0 ? errmsg_system(f, rc, "image store") : 0;
}
