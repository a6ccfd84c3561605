/* Both directions use a directory in a format of containers-transports(5):
 *
 *     base/     "dir": manifest.json, and blobs named by their hex digits, here links into the store
 *     result/   "oci": buildah skips a layer if a file has its diff id as name; the files are empty */
#include "runtime/build/exchange.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/err.h"
#include "base/text/digest.h"
#include "runtime/image/compose.h"

/* Docker's format keeps HEALTHCHECK, SHELL and ONBUILD. buildah detects the real compression. */
#define MEDIA_DOCKER_CONFIG "application/vnd.docker.container.image.v1+json"
#define MEDIA_DOCKER_LAYER  "application/vnd.docker.image.rootfs.diff.tar.gzip"
#define RESULT_BLOBS        "result/blobs/sha256"

static int make_dir(const struct buildah *b, const char *name, struct errmsg *f)
{
    struct path path = path_of("%s/%s", b->work.text, name);
    int rc = dir_make(path.text, 0700);

    return rc < 0 ? errmsg_system(f, rc, "%s", path.text) : 0;
}

/* --- To buildah */

static int export_config(const struct buildah *b, struct image_store *store,
                         const struct image *image, struct descriptor *d, struct errmsg *f)
{
    struct digest id;
    json_t *config;
    char *text;
    int rc = compose_read_config(store, image, &config, f);

    if (rc < 0)
        return rc;
    text = json_dumps(config, JSON_COMPACT);
    json_decref(config);
    if (text == NULL)
        return errmsg_system(f, -ENOMEM, "config");
    id = digest_of(slice_of_str(text));
    d->size = strlen(text);
    if (str_set(&d->digest, id.text) < 0 || str_set(&d->media_type, MEDIA_DOCKER_CONFIG) < 0)
        rc = errmsg_system(f, -ENOMEM, "config");
    else
        rc = buildah_write(b, path_of("base/%s", digest_hex(&id)).text, slice_of_str(text), f);
    free(text);
    return rc;
}

static int export_layer(const struct buildah *b, struct image_store *store, struct descriptor *d,
                        struct errmsg *f)
{
    struct digest blob = descriptor_digest(d);
    struct path from = blob_path(&store->blobs, &blob),
                to = path_of("%s/base/%s", b->work.text, digest_hex(&blob));
    int rc = blob_find(&store->blobs, &blob, &d->size);

    if (rc == 0 && symlink(from.text, to.text) < 0 && errno != EEXIST)
        rc = -errno;
    if (rc == 0)
        rc = str_set(&d->media_type, MEDIA_DOCKER_LAYER);
    return rc < 0 ? errmsg_system(f, rc, "layer %s", blob.text) : 0;
}

static int export_manifest(const struct buildah *b, struct manifest *m, struct errmsg *f)
{
    struct buf text;
    int rc = str_set(&m->media_type, MEDIA_DOCKER_MANIFEST);

    buf_init(&text, MANIFEST_BYTES_MAX);
    if (rc == 0)
        rc = fields_to_json_text(&manifest_type, m, FIELDS_JSON_PLAIN, &text);
    rc = rc < 0 ? errmsg_system(f, rc, "manifest")
                : buildah_write(b, "base/manifest.json", buf_slice(&text), f);
    buf_deinit(&text);
    return rc;
}

/* Only this command sees the store's blobs. */
static int pull_base(const struct buildah *b, const struct image_store *store, struct errmsg *f)
{
    struct path blobs = path_of("%s/sha256", store->blobs.dir.text);
    const struct confinement extras = { .readable = blobs.text };
    struct buildah reader = *b;

    reader.extras = &extras;
    return buildah_run(&reader, (const char *[]){ "pull", "--quiet", "dir:base", NULL }, "pulled",
                       f);
}

int exchange_export(const struct buildah *b, struct image_store *store, const char *name,
                    struct digest *out_id, struct errmsg *f)
{
    struct manifest m;
    struct image image;
    int rc = image_resolve(store, name, &image, f);

    if (rc < 0)
        return rc;
    rc = image_read_manifest(store, &image.manifest, &m, f);
    if (rc == 0)
        rc = make_dir(b, "base", f);
    if (rc == 0)
        rc = export_config(b, store, &image, m.config, f);
    for (size_t i = 0; rc == 0 && i < m.layers.count; i++)
        rc = export_layer(b, store, &m.layers.items[i], f);
    if (rc == 0)
        rc = export_manifest(b, &m, f);
    if (rc == 0)
        rc = pull_base(b, store, f);
    if (rc == 0)
        *out_id = descriptor_digest(m.config);
    fields_deinit(&manifest_type, &m);
    image_deinit(&image);
    return rc < 0 ? errmsg_prefix(f, rc, "base image %.200s", name) : 0;
}

/* --- From buildah */

static int read_digest(const struct buildah *b, const char *file, struct digest *out,
                       struct errmsg *f)
{
    struct buf text;
    int rc;

    buf_init(&text, KIB);
    rc = buildah_read(b, file, &text, f);
    if (rc == 0 &&
        digest_parse(slice_of(text.ptr, MIN(text.len, (size_t)DIGEST_TEXT_LEN)), out) < 0)
        rc = errmsg_set(f, ERR_MALFORMED, "buildah did not report the digest of the image");
    buf_deinit(&text);
    return rc;
}

/* The blobs that the store has for the layers, and a mark in result/ for each. */
static int mark_known(const struct buildah *b, struct image_store *store, struct slice config_text,
                      struct layer_blobs *out, struct errmsg *f)
{
    struct image_config config;
    int rc = image_config_parse(config_text, &config, f);

    if (rc < 0)
        return rc;
    rc = layer_blobs_find(store, &config.rootfs.diff_ids, out, f);
    if (rc == 0)
        rc = make_dir(b, RESULT_BLOBS, f);
    for (size_t i = 0; rc == 0 && i < out->count; i++) {
        const char *hex = config.rootfs.diff_ids.items[i] + strlen("sha256:");

        if (out->items[i].text[0] != '\0')
            rc = buildah_write(b, path_of(RESULT_BLOBS "/%s", hex).text, slice_of_str(""), f);
    }
    fields_deinit(&image_config_type, &config);
    return rc;
}

static int write_result(const struct buildah *b, const struct digest *id, struct layer_blobs *out,
                        struct errmsg *f)
{
    const char *const args[] = { "push",         "--quiet",    "--digestfile=digest",
                                 digest_hex(id), "oci:result", NULL };
    struct manifest m = { 0 };
    struct digest manifest;
    struct buf text;
    int rc = buildah_run(b, args, NULL, f);

    buf_init(&text, MANIFEST_BYTES_MAX);
    if (rc == 0)
        rc = read_digest(b, "digest", &manifest, f);
    if (rc == 0)
        rc = buildah_read(b, path_of(RESULT_BLOBS "/%s", digest_hex(&manifest)).text, &text, f);
    if (rc == 0)
        rc = manifest_parse(buf_slice(&text), &m, f);
    layer_blobs_of(&m, out);
    fields_deinit(&manifest_type, &m);
    buf_deinit(&text);
    return rc;
}

static int import_layer(const struct buildah *b, struct blob_store *store,
                        const struct digest *blob, struct errmsg *f)
{
    int fd = open(path_of("%s/" RESULT_BLOBS "/%s", b->work.text, digest_hex(blob)).text,
                  O_RDONLY | O_CLOEXEC);
    struct blob_writer writer = { 0 };
    int rc = fd < 0 ? err_errno() : blob_write_begin(store, &writer);
    uint8_t piece[64 * KIB];
    ssize_t n;

    while (rc == 0 && (n = read(fd, piece, sizeof(piece))) != 0)
        rc = n < 0 ? err_errno() : blob_write(&writer, slice_of(piece, (size_t)n));
    if (rc == 0)
        rc = blob_write_commit(store, &writer, blob, NULL);
    blob_write_abort(store, &writer);
    fd_close(fd);
    return rc < 0 ? errmsg_system(f, rc, "layer %s", blob->text) : 0;
}

/* Fills the gaps of `layers`. */
static int import_layers(const struct buildah *b, struct image_store *store,
                         const struct digest *id, struct layer_blobs *layers, struct errmsg *f)
{
    struct layer_blobs written = { .count = 0 };
    int rc = write_result(b, id, &written, f);

    if (rc == 0 && written.count != layers->count)
        return errmsg_set(f, ERR_MALFORMED, "buildah wrote %zu of %zu layers", written.count,
                          layers->count);
    for (size_t i = 0; rc == 0 && i < layers->count; i++) {
        if (layers->items[i].text[0] != '\0')
            continue;
        layers->items[i] = written.items[i];
        rc = import_layer(b, &store->blobs, &written.items[i], f);
    }
    return rc;
}

/* The config in result/ is converted and has lost Docker's members. */
static int read_config(const struct buildah *b, const struct digest *id, struct buf *out,
                       struct errmsg *f)
{
    const char *const args[] = { "inspect", "--type=image", "--format={{.Config}}", digest_hex(id),
                                 NULL };
    int rc = buildah_run(b, args, "config", f);

    return rc < 0 ? rc : buildah_read(b, "config", out, f);
}

int exchange_import(const struct buildah *b, struct image_store *store, const char *id_file,
                    const struct str_list *names, struct digest *out_id, struct errmsg *f)
{
    struct layer_blobs layers = { .count = 0 };
    struct composition image = { .layers = &layers, .names = names, .cancel = b->cancel };
    struct digest id;
    struct buf config;
    int rc = read_digest(b, id_file, &id, f);

    buf_init(&config, IMAGE_CONFIG_BYTES_MAX);
    if (rc == 0)
        rc = read_config(b, &id, &config, f);
    image.config = buf_slice(&config);
    if (rc == 0)
        rc = mark_known(b, store, image.config, &layers, f);
    if (rc == 0)
        rc = import_layers(b, store, &id, &layers, f);
    if (rc == 0)
        rc = compose_image(store, &image, out_id, f);
    buf_deinit(&config);
    return rc;
}
