/* Saving images: an OCI layout in a tar, with the manifest.json that `docker load` of any age
 * reads. Blobs that images share are written once. */
#include "runtime/image/archive_out.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <archive.h>
#include <archive_entry.h>
#include <jansson.h>

#include "base/attr.h"
#include "base/collections/omap.h"
#include "base/err.h"

struct saving {
    struct image_store *store;
    int fd;
    const atomic_bool *cancel;
    struct errmsg *f;
    struct archive *out;
    bool has_failed;     /* the end of the archive is not sent */
    struct omap written; /* digests */
    json_t *index, *saved;
};

static la_ssize_t on_output(struct archive *out, void *arg, const void *bytes, size_t len)
{
    const struct saving *s = arg;
    ssize_t n;

    if (s->has_failed)
        return -1;
    do {
        n = write(s->fd, bytes, len);
    } while (n < 0 && errno == EINTR);
    if (n < 0)
        archive_set_error(out, errno, "cannot write the archive");
    return n;
}

static int archive_error(struct saving *s)
{
    int err = archive_errno(s->out);

    return errmsg_set(s->f, err > 0 && err < 4096 ? -err : -EIO, "save: %s",
                      archive_error_string(s->out));
}

static int put_header(struct saving *s, const char *name, uint64_t size)
{
    struct archive_entry *e = archive_entry_new();
    int rc;

    if (e == NULL)
        return errmsg_system(s->f, -ENOMEM, "save");
    archive_entry_set_pathname(e, name);
    archive_entry_set_filetype(e, AE_IFREG);
    archive_entry_set_perm(e, 0644);
    archive_entry_set_size(e, (la_int64_t)size);
    rc = archive_write_header(s->out, e) == ARCHIVE_OK ? 0 : archive_error(s);
    archive_entry_free(e);
    return rc;
}

static int put_text(struct saving *s, const char *name, const char *text)
{
    size_t len = strlen(text);
    int rc = put_header(s, name, len);

    if (rc == 0 && archive_write_data(s->out, text, len) != (la_ssize_t)len)
        rc = archive_error(s);
    return rc;
}

static int copy_blob(struct saving *s, struct blob_reader *r)
{
    uint8_t *chunk = malloc(256 * KIB);
    int rc = chunk == NULL ? errmsg_system(s->f, -ENOMEM, "save") : 0;

    while (rc == 0 && r->offset < r->end) {
        ssize_t n = blob_next(r, chunk, 256 * KIB);

        if (n < 0)
            rc = errmsg_set(s->f, r->err, "save: %s", r->errmsg.text);
        else if (archive_write_data(s->out, chunk, (size_t)n) != n)
            rc = archive_error(s);
        if (rc == 0 && atomic_load(s->cancel))
            rc = errmsg_set(s->f, ERR_CLOSED, "save: it was cancelled, or the daemon is stopping");
    }
    free(chunk);
    return rc;
}

static int put_blob(struct saving *s, const char *digest_text)
{
    struct path name = path_of("blobs/sha256/%s", digest_text + 7);
    struct digest digest = { "" };
    struct blob_reader *reader;
    int rc;

    if (omap_get(&s->written, slice_of_str(digest_text)) != NULL)
        return 0;
    IGNORE(digest_parse(slice_of_str(digest_text), &digest)); /* checked when it was parsed */
    rc = blob_open(&s->store->blobs, &digest, &reader);
    if (rc < 0)
        return errmsg_system(s->f, rc, "blob %s", digest_text);
    rc = omap_set(&s->written, slice_of_str(digest_text), s);
    rc = rc < 0 ? errmsg_system(s->f, rc, "save") : put_header(s, name.text, reader->size);
    if (rc == 0)
        rc = copy_blob(s, reader);
    blob_close(reader);
    return rc;
}

/* The image's entry in manifest.json, which has one for all its names. Borrowed; NULL: no memory. */
static json_t *saved_entry(struct saving *s, const struct image *image, const struct manifest *m)
{
    struct path config = path_of("blobs/sha256/%s", digest_hex(&image->config_digest));
    json_t *entry, *layers;
    size_t i;

    json_array_foreach (s->saved, i, entry) {
        if (strcmp(json_string_value(json_object_get(entry, "Config")), config.text) == 0)
            return entry;
    }
    entry = json_pack("{s:s, s:[], s:[]}", "Config", config.text, "RepoTags", "Layers");
    if (json_array_append_new(s->saved, entry) < 0)
        return NULL;
    layers = json_object_get(entry, "Layers");
    for (i = 0; i < m->layers.count; i++)
        if (json_array_append_new(
                layers, json_sprintf("blobs/sha256/%s", m->layers.items[i].digest + 7)) < 0)
            return NULL;
    return entry;
}

/* The image's entry in both indexes. `name` has a tag, or is NULL. */
static int describe(struct saving *s, const struct image *image, const struct manifest *m,
                    uint64_t manifest_size, const char *name)
{
    json_t *annotations =
        name == NULL ? json_object()
                     : json_pack("{s:s, s:s}", "io.containerd.image.name", name,
                                 "org.opencontainers.image.ref.name", strrchr(name, ':') + 1);
    json_t *saved = saved_entry(s, image, m);
    int rc = json_array_append_new(s->index, json_pack("{s:s, s:s, s:I, s:o}", "mediaType",
                                                       str_or(m->media_type, MEDIA_OCI_MANIFEST),
                                                       "digest", image->manifest.text, "size",
                                                       (json_int_t)manifest_size, "annotations",
                                                       annotations));

    if (rc == 0 && name != NULL)
        rc = json_array_append_new(json_object_get(saved, "RepoTags"),
                                   json_string(reference_familiar(name)));
    return rc < 0 || saved == NULL ? errmsg_system(s->f, -ENOMEM, "save") : 0;
}

static bool is_id(const char *text)
{
    return strncmp(text, "sha256:", 7) == 0 || text[strspn(text, "0123456789abcdef")] == '\0';
}

/* The name as it is in full, or NULL if it has a digest. */
static const char *full_name(const char *text, char out[REFERENCE_TEXT_MAX])
{
    struct reference ref;
    struct errmsg ignored;

    if (reference_parse(text, &ref, &ignored) < 0 || ref.digest.text[0] != '\0')
        return NULL;
    reference_format(&ref, out);
    return out;
}

/* `text` is a name for the image, or NULL. */
static int save_image(struct saving *s, const struct image *image, const char *text)
{
    char name[REFERENCE_TEXT_MAX];
    struct manifest m = { 0 };
    struct buf bytes;
    int rc;

    buf_init(&bytes, MANIFEST_BYTES_MAX);
    rc = blob_read(&s->store->blobs, &image->manifest, &bytes, s->f);
    if (rc == 0)
        rc = manifest_parse(buf_slice(&bytes), &m, s->f);
    if (rc == 0)
        rc = describe(s, image, &m, bytes.len, text == NULL ? NULL : full_name(text, name));
    if (rc == 0)
        rc = put_blob(s, image->manifest.text);
    if (rc == 0)
        rc = put_blob(s, image->config_digest.text);
    for (size_t i = 0; rc == 0 && i < m.layers.count; i++)
        rc = put_blob(s, m.layers.items[i].digest);
    buf_deinit(&bytes);
    fields_deinit(&manifest_type, &m);
    return rc;
}

static int save_one(struct saving *s, const char *text)
{
    struct image image;
    int rc = image_resolve(s->store, text, &image, s->f);

    if (rc < 0)
        return rc;
    rc = save_image(s, &image, is_id(text) ? NULL : text);
    image_deinit(&image);
    return rc;
}

/* A name without a tag means all tags of the repository. */
static int save_named(struct saving *s, const char *text)
{
    char repository[REFERENCE_TEXT_MAX];
    struct image_references refs;
    struct reference ref;
    struct errmsg ignored;
    size_t found = 0;
    int rc;

    if (reference_untagged(text).len != strlen(text) || reference_parse(text, &ref, &ignored) < 0)
        return save_one(s, text);
    reference_format_repository(&ref, repository);
    rc = image_references_copy(s->store, &refs);
    if (rc < 0)
        return errmsg_system(s->f, rc, "save");
    for (size_t i = 0; rc == 0 && i < refs.names.count; i++) {
        const char *name = refs.names.items[i].key;

        if (strchr(name, '@') == NULL &&
            slice_equal(reference_untagged(name), slice_of_str(repository))) {
            found++;
            rc = save_one(s, name);
        }
    }
    fields_deinit(&image_references_type, &refs);
    return found == 0 ? save_one(s, text) : rc; /* an id, or nothing */
}

static int put_json(struct saving *s, const char *name, const json_t *json)
{
    char *text = json_dumps(json, JSON_COMPACT);
    int rc = text == NULL ? errmsg_system(s->f, -ENOMEM, "save") : put_text(s, name, text);

    free(text);
    return rc;
}

static int put_indexes(struct saving *s)
{
    json_t *index;
    int rc = put_text(s, "oci-layout", "{\"imageLayoutVersion\":\"1.0.0\"}");

    if (rc == 0)
        rc = put_json(s, "manifest.json", s->saved);
    if (rc < 0)
        return rc;
    index = json_pack("{s:i, s:s, s:O}", "schemaVersion", 2, "mediaType", MEDIA_OCI_INDEX,
                      "manifests", s->index);
    rc = put_json(s, "index.json", index);
    json_decref(index);
    if (rc == 0 && archive_write_close(s->out) != ARCHIVE_OK)
        rc = archive_error(s);
    return rc;
}

static int begin(struct saving *s)
{
    omap_init(&s->written);
    s->out = archive_write_new();
    s->index = json_array();
    s->saved = json_array();
    return s->out != NULL && s->index != NULL && s->saved != NULL &&
                   archive_write_set_format_pax_restricted(s->out) == ARCHIVE_OK &&
                   archive_write_set_bytes_in_last_block(s->out, 1) == ARCHIVE_OK &&
                   archive_write_open(s->out, s, NULL, on_output, NULL) == ARCHIVE_OK
               ? 0
               : errmsg_system(s->f, -ENOMEM, "save");
}

static int finish(struct saving *s, int rc)
{
    if (rc == 0)
        rc = put_indexes(s);
    s->has_failed = rc < 0;
    if (s->out != NULL)
        (void)archive_write_close(s->out); /* put_indexes() has, unless it failed */
    archive_write_free(s->out);
    json_decref(s->index);
    json_decref(s->saved);
    omap_deinit(&s->written);
    return rc;
}

int archive_out_named(struct image_store *store, const struct str_list *names, int fd,
                      const atomic_bool *cancel, struct errmsg *f)
{
    struct saving s = { .store = store, .fd = fd, .cancel = cancel, .f = f };
    int rc = begin(&s);

    for (size_t i = 0; rc == 0 && i < names->count; i++)
        rc = save_named(&s, names->items[i]);
    return finish(&s, rc);
}

int archive_out_manifest(struct image_store *store, const struct digest *manifest,
                         const struct str_list *names, int fd, const atomic_bool *cancel,
                         struct errmsg *f)
{
    struct saving s = { .store = store, .fd = fd, .cancel = cancel, .f = f };
    struct image image;
    int rc = image_open(store, manifest, &image, f);

    if (rc < 0)
        return rc;
    rc = begin(&s);
    if (rc == 0 && names->count == 0)
        rc = save_image(&s, &image, NULL);
    for (size_t i = 0; rc == 0 && i < names->count; i++)
        rc = save_image(&s, &image, names->items[i]);
    image_deinit(&image);
    return finish(&s, rc);
}
