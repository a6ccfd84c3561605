/* First all members are taken (archive_members.c), then the indexes among them are read:
 *
 *     index.json       OCI: descriptors of manifests or indexes; Docker writes it too since v25
 *     manifest.json    Docker: [{ Config, RepoTags, Layers }] with paths of members
 *
 * If both exist, the first describes the images and the second names them. An archive may lack layers
 * that another image of the store has. */
#include "runtime/image/archive_in.h"
#include "base/attr.h"
#include "base/sys/clock.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <jansson.h>

#include "base/err.h"
#include "runtime/image/archive_members.h"
#include "runtime/image/compose.h"
#include "runtime/image/intake.h"
#include "runtime/image/layer_reader.h"
#include "runtime/limits.h"

#define SAVED_IMAGE_FIELDS(X, S)                                    \
    X(S, 1, STR, LEN(1, 4096), config, "Config", REQUIRED)          \
    X(S, 2, LIST_STR, COUNT(1024), repo_tags, "RepoTags", OPTIONAL) \
    X(S, 3, LIST_STR, COUNT(LAYER_COUNT_MAX), layers, "Layers", OPTIONAL)
FIELDS_STRUCT(saved_image, SAVED_IMAGE_FIELDS);
FIELDS_DEFINE(saved_image, SAVED_IMAGE_FIELDS);

/* manifest.json is an array, tables are objects: it is read wrapped in one. */
#define SAVED_IMAGES_FIELDS(X, S) \
    X(S, 1, LIST, OF(saved_image, ARCHIVE_IMAGE_COUNT_MAX), images, "images", REQUIRED)
FIELDS_STRUCT(saved_images, SAVED_IMAGES_FIELDS);
FIELDS_DEFINE(saved_images, SAVED_IMAGES_FIELDS);

struct loader {
    struct archive_members members;
    archive_on_image on_image;
    void *arg;
    struct saved_images saved;
    size_t image_count;
};

static int finish_image(struct loader *l, const struct digest *manifest, const struct digest *index,
                        const struct str_list *names)
{
    struct image_meaning meaning = { .manifest = *manifest, .named_at = clock_wall_exact() };
    struct image image;
    int rc = image_unpack(l->members.store, manifest, l->members.progress, &image, l->members.f);

    if (rc < 0)
        return rc;
    meaning.config = image.config_digest;
    if (index != NULL)
        meaning.index = *index;
    if (names->count == 0) {
        rc = image_set_name(l->members.store, NULL, &meaning, l->members.f);
        if (rc == 0)
            l->on_image(l->arg, &image.config_digest, "");
    }
    for (size_t i = 0; rc == 0 && i < names->count; i++) {
        char full[REFERENCE_TEXT_MAX];
        struct reference ref;

        rc = reference_parse(names->items[i], &ref, l->members.f);
        if (rc < 0)
            break;
        reference_format(&ref, full);
        rc = image_set_name(l->members.store, full, &meaning, l->members.f);
        if (rc == 0)
            l->on_image(l->arg, &image.config_digest, full);
    }
    l->image_count++;
    image_deinit(&image);
    return rc;
}

/* For each layer of that config the blob of another image, or "". */
static int find_shared(struct loader *l, const struct digest *config, struct layer_blobs *out)
{
    struct image_config parsed = { 0 };
    struct buf text;
    int rc;

    buf_init(&text, IMAGE_CONFIG_BYTES_MAX);
    rc = blob_read(&l->members.store->blobs, config, &text, l->members.f);
    if (rc == 0)
        rc = image_config_parse(buf_slice(&text), &parsed, l->members.f);
    buf_deinit(&text);
    if (rc != 0)
        return rc;
    rc = layer_blobs_find(l->members.store, &parsed.rootfs.diff_ids, out, l->members.f);
    fields_deinit(&image_config_type, &parsed);
    return rc;
}

/* Gives each layer of `m` whose blob is absent that of another image. Returns how many got one. */
static int borrow_layers(struct loader *l, struct manifest *m)
{
    struct blob_store *blobs = &l->members.store->blobs;
    const struct digest config = descriptor_digest(m->config);
    struct layer_blobs shared = { .count = 0 };
    int count = 0;

    for (size_t i = 0; i < m->layers.count; i++) {
        struct descriptor *d = &m->layers.items[i];
        struct archive_member blob = { 0 };
        int rc;

        if (digest_parse(slice_of_str(str_or_empty(d->digest)), &blob.digest) == 0 &&
            blob_find(blobs, &blob.digest, &blob.size) == 0)
            continue;
        rc = shared.count == 0 ? find_shared(l, &config, &shared) : 0;
        if (rc < 0)
            return rc;
        if (i >= shared.count || shared.items[i].text[0] == '\0')
            continue;
        blob.digest = shared.items[i];
        rc = blob_find(blobs, &blob.digest, &blob.size);
        if (rc == 0)
            rc = archive_describe_member(d, archive_layer_media_type(&l->members, &blob.digest),
                                         &blob);
        if (rc < 0)
            return errmsg_system(l->members.f, rc, "blob %s", blob.digest.text);
        count++;
    }
    return count;
}

static int describe_saved_layers(struct loader *l, const struct saved_image *saved,
                                 struct manifest *m)
{
    const struct archive_member *member;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < saved->layers.count; i++) {
        struct descriptor *d = LIST_ADD(&m->layers);

        member = archive_find_member(&l->members, saved->layers.items[i]);
        if (d == NULL)
            rc = -ENOMEM;
        else if (member != NULL &&
                 member->size > 0) /* an empty one stands for a layer that is here */
            rc = archive_describe_member(d, archive_layer_media_type(&l->members, &member->digest),
                                         member);
    }
    if (rc == 0)
        rc = borrow_layers(l, m);
    for (size_t i = 0; rc >= 0 && i < m->layers.count; i++) {
        if (!str_is_empty(m->layers.items[i].digest))
            continue;
        rc = archive_require_member(&l->members, saved->layers.items[i], &member);
        if (rc == 0)
            rc = archive_describe_member(&m->layers.items[i], MEDIA_OCI_LAYER, member);
    }
    return MIN(rc, 0);
}

static int fail_as_damaged(struct loader *l, const char *member)
{
    return errmsg_set(
        l->members.f, ERR_CORRUPT,
        "archive: %.200s is damaged: it does not match its digest; save or copy the archive again",
        member);
}

static int verify_layer(struct loader *l, const char *name, const char *blob, const char *diff_id)
{
    const struct archive_member *member = archive_find_member(&l->members, name);
    struct digest actual = { "" };
    struct blob_reader *reader;
    int rc;

    if (member == NULL || strcmp(member->digest.text, blob) != 0 || strcmp(blob, diff_id) == 0)
        return 0; /* borrowed, or plain and right */
    if (l->members.progress->cancel != NULL && atomic_load(l->members.progress->cancel))
        return errmsg_set(l->members.f, ERR_CLOSED, "the runtime is closing");
    rc = blob_open(&l->members.store->blobs, &member->digest, &reader);
    if (rc == 0) {
        rc = layer_read_diff_id(&reader->source, &actual);
        blob_close(reader);
    }
    if (rc < 0 && rc != ERR_MALFORMED)
        return errmsg_system(l->members.f, rc, "archive member %.200s", name);
    return strcmp(actual.text, diff_id) == 0 ? 0 : fail_as_damaged(l, name);
}

/* manifest.json has no digests, so only unpacking would notice damage, and that skips the layers that the
 * store has. Other nodes and `docker save` would get the damaged blob. */
static int verify_unpacked_layers(struct loader *l, const struct saved_image *saved,
                                  const struct manifest *m, const struct digest *manifest)
{
    struct image image;
    struct layer layer;
    int rc = image_open(l->members.store, manifest, &image, l->members.f);

    if (rc < 0)
        return rc;
    for (size_t i = 0; i < image.layer_count && rc == 0; i++)
        if (layer_find(&l->members.store->layers, &image.chains[i], &layer) == 0)
            rc = verify_layer(l, saved->layers.items[i], m->layers.items[i].digest,
                              image.config.rootfs.diff_ids.items[i]);
    image_deinit(&image);
    return rc;
}

/* An image of manifest.json has no manifest blob: this makes one. */
static int load_saved(struct loader *l, const struct saved_image *saved)
{
    struct manifest m = { .schema_version = 2 };
    const struct archive_member *member;
    struct digest digest;
    int rc = archive_require_member(&l->members, saved->config, &member);

    if (rc < 0)
        return rc;
    m.config = calloc(1, sizeof(*m.config));
    rc = m.config == NULL ? -ENOMEM : str_set(&m.media_type, MEDIA_OCI_MANIFEST);
    if (rc == 0)
        rc = archive_describe_member(m.config, MEDIA_OCI_CONFIG, member);
    if (rc == 0)
        rc = describe_saved_layers(l, saved, &m);
    if (rc < 0 && l->members.f->text[0] == '\0')
        errmsg_system(l->members.f, rc, "archive");
    if (rc == 0)
        rc = archive_put_manifest(&l->members, &m, &digest);
    if (rc == 0)
        rc = image_check_platform(l->members.store, &digest, l->members.f);
    if (rc == 0)
        rc = verify_unpacked_layers(l, saved, &m, &digest);
    if (rc == 0)
        rc = finish_image(l, &digest, NULL, &saved->repo_tags);
    fields_deinit(&manifest_type, &m);
    return rc;
}

static int read_saved(struct loader *l, const struct archive_member *m)
{
    struct errmsg error;
    struct buf text;
    json_t *array, *wrapped;
    int rc;

    buf_init(&text, MANIFEST_BYTES_MAX);
    rc = blob_read(&l->members.store->blobs, &m->digest, &text, l->members.f);
    if (rc == 0) {
        array = json_loadb((const char *)text.ptr, text.len, JSON_REJECT_DUPLICATES, NULL);
        wrapped = json_pack("{s:o}", "images", array); /* takes it */
        rc = wrapped == NULL ? errmsg_set(l->members.f, ERR_MALFORMED, "manifest.json: not JSON")
                             : fields_from_json(&saved_images_type, wrapped, FIELDS_JSON_PLAIN,
                                                &l->saved, &error);
        if (rc < 0 && wrapped != NULL)
            rc = errmsg_set(l->members.f, ERR_MALFORMED, "manifest.json: %s", error.text);
        json_decref(wrapped);
    }
    buf_deinit(&text);
    return rc;
}

/* Names for an image of index.json: its annotations, else what manifest.json calls its config. */
static int names_of(struct loader *l, const struct descriptor *d, const struct digest *manifest,
                    struct str_list *out)
{
    const char *name = str_map_get(&d->annotations, "io.containerd.image.name");
    struct image image;
    int rc = 0;

    if (name == NULL) {
        name = str_map_get(&d->annotations, "org.opencontainers.image.ref.name");
        if (name != NULL && strpbrk(name, ":/") == NULL)
            name = NULL; /* only a tag, without a repository */
    }
    if (name != NULL)
        return str_list_append(out, name);
    rc = image_open(l->members.store, manifest, &image, l->members.f);
    if (rc < 0)
        return rc;
    for (size_t i = 0; i < l->saved.images.count && rc == 0; i++) {
        const struct saved_image *saved = &l->saved.images.items[i];
        const struct archive_member *config = archive_find_member(&l->members, saved->config);

        if (config == NULL || !digest_equal(&config->digest, &image.config_digest))
            continue;
        for (size_t k = 0; k < saved->repo_tags.count && rc == 0; k++)
            rc = str_list_append(out, saved->repo_tags.items[k]);
    }
    image_deinit(&image);
    return rc;
}

/* A borrowed layer is compressed in another way, so the image needs another manifest, which no index has. */
static int complete_manifest(struct loader *l, struct digest *manifest, bool *has_index)
{
    struct manifest m;
    int rc = image_read_manifest(l->members.store, manifest, &m, l->members.f);

    if (rc == 0)
        rc = borrow_layers(l, &m);
    if (rc > 0) {
        *has_index = false;
        rc = str_set(&m.media_type, MEDIA_OCI_MANIFEST);
        if (rc == 0)
            rc = str_set(&m.config->media_type, MEDIA_OCI_CONFIG);
        rc = rc < 0 ? errmsg_system(l->members.f, rc, "manifest")
                    : archive_put_manifest(&l->members, &m, manifest);
    }
    fields_deinit(&manifest_type, &m);
    return rc;
}

static int load_described(struct loader *l, const struct descriptor *d)
{
    struct digest digest = { "" }, manifest;
    struct str_list names = { 0 };
    bool is_index;
    int rc;

    IGNORE(digest_parse(slice_of_str(d->digest), &digest)); /* checked by manifest_parse */
    rc = image_choose_manifest(l->members.store, &digest, &manifest, &is_index, l->members.f);
    if (rc == 0 && !is_index && d->platform == NULL)
        rc = image_check_platform(l->members.store, &manifest, l->members.f);
    if (rc == 0)
        rc = names_of(l, d, &manifest, &names);
    if (rc == 0)
        rc = complete_manifest(l, &manifest, &is_index);
    if (rc == 0)
        rc = finish_image(l, &manifest, is_index ? &digest : NULL, &names);
    str_list_clear(&names);
    return rc;
}

/* A signature or another statement about an image, as newer versions of Docker save them. */
static bool is_referrer(const struct descriptor *d)
{
    return !str_is_empty(d->artifact_type) ||
           str_map_get(&d->annotations, "containerd.io/manifest.subject") != NULL;
}

static int load_index(struct loader *l, const struct archive_member *member)
{
    struct manifest index = { 0 };
    struct buf text;
    int rc, last = 0;

    buf_init(&text, MANIFEST_BYTES_MAX);
    rc = blob_read(&l->members.store->blobs, &member->digest, &text, l->members.f);
    if (rc == 0)
        rc = manifest_parse(buf_slice(&text), &index, l->members.f);
    buf_deinit(&text);
    if (rc < 0)
        return errmsg_prefix(l->members.f, rc, "index.json");
    for (size_t i = 0; i < index.manifests.count; i++) {
        const struct descriptor *d = &index.manifests.items[i];

        if (is_referrer(d) || (d->platform != NULL && !image_platform_matches(d->platform)))
            continue; /* the same image for another machine, or an attestation */
        l->members.f->text[0] = '\0';
        rc = load_described(l, d);
        if (rc < 0)
            last = rc;
    }
    fields_deinit(&manifest_type, &index);
    if (last == 0 && l->image_count == 0)
        return errmsg_set(l->members.f, ERR_UNSUPPORTED, "archive: has no image for %s/%s",
                          manifest_host_platform()->os, manifest_host_platform()->architecture);
    return last;
}

static int load_members(struct loader *l)
{
    const struct archive_member *index = archive_find_member(&l->members, "index.json");
    const struct archive_member *saved = archive_find_member(&l->members, "manifest.json");
    int rc = 0;

    if (index == NULL && saved == NULL)
        return errmsg_set(l->members.f, ERR_MALFORMED,
                          "archive: has neither index.json nor manifest.json; to load a root file "
                          "system, use import");
    if (saved != NULL)
        rc = read_saved(l, saved);
    if (rc < 0)
        return rc;
    if (index != NULL)
        return load_index(l, index);
    for (size_t i = 0; i < l->saved.images.count && rc == 0; i++)
        rc = load_saved(l, &l->saved.images.items[i]);
    return rc;
}

int archive_load(struct image_store *store, const char *dir, int fd,
                 const struct image_progress *progress, archive_on_image on_image, void *arg,
                 struct errmsg *f)
{
    struct loader l = { .on_image = on_image, .arg = arg };
    struct image_progress with_intake = *progress;
    struct blob_use use;
    int rc;

    with_intake.intake = intake_new(store, progress->cancel);
    archive_members_init(&l.members, store, &with_intake, f);
    f->text[0] = '\0';
    blob_use_begin(&store->blobs, &use);
    rc = fd >= 0 ? archive_take_tar(&l.members, fd) : archive_take_layout(&l.members, dir);
    if (rc == 0)
        rc = load_members(&l);
    if (rc == ERR_NOT_FOUND && l.members.damaged.text[0] != '\0')
        rc = fail_as_damaged(&l, l.members.damaged.text);
    intake_free(with_intake.intake);
    blob_use_end(&store->blobs, &use);
    archive_members_deinit(&l.members);
    fields_deinit(&saved_images_type, &l.saved);
    return rc;
}
