/* The repository "team/web" is the image "team/web" of the store. A manifest that is pushed by its
 * digest is only stored, for an index that follows; one that is pushed by a tag becomes an image. */
#include <errno.h>

#include "base/err.h"
#include "base/log.h"
#include "base/slice.h"
#include "base/sys/clock.h"
#include "runtime/image/compose.h"
#include "runtime/serve/call.h"

static bool is_by_digest(const struct call *c, struct digest *out)
{
    return digest_parse(slice_of_str(c->resource.item), out) == 0;
}

static int check_blob(struct call *c, const struct descriptor *d)
{
    struct digest digest = descriptor_digest(d);
    uint64_t size;

    if (blob_find(&c->store->blobs, &digest, &size) < 0)
        return errmsg_set(&c->errmsg, ERR_NOT_FOUND, "blob %s: not on this node; push again",
                          d->digest);
    if (size != d->size)
        return errmsg_set(&c->errmsg, ERR_INVALID,
                          "blob %s: has %llu bytes, the manifest has another size", d->digest,
                          (unsigned long long)size);
    return 0;
}

/* Whether the store has all that the manifest or index lists. */
static int check_complete(struct call *c, const struct digest *digest)
{
    struct manifest m;
    int rc = image_read_manifest(c->store, digest, &m, &c->errmsg);

    if (rc == 0 && m.config != NULL)
        rc = check_blob(c, m.config);
    for (size_t i = 0; rc == 0 && i < m.layers.count; i++)
        rc = check_blob(c, &m.layers.items[i]);
    for (size_t i = 0; rc == 0 && i < m.manifests.count; i++)
        rc = check_blob(c, &m.manifests.items[i]);
    fields_deinit(&manifest_type, &m);
    return rc;
}

/* Also of attestations, which manifest_parse() refuses. Static; NULL: not a manifest. */
static const char *media_type_of(struct slice text)
{
    json_t *json = json_loadb((const char *)text.ptr, text.len, 0, NULL);
    const char *type = json_string_value(json_object_get(json, "mediaType"));
    bool is_docker = type != NULL && strstr(type, "vnd.docker.") != NULL;

    if (json_integer_value(json_object_get(json, "schemaVersion")) != 2)
        type = NULL;
    else if (json_object_get(json, "manifests") != NULL)
        type = is_docker ? MEDIA_DOCKER_LIST : MEDIA_OCI_INDEX;
    else
        type = is_docker ? MEDIA_DOCKER_MANIFEST : MEDIA_OCI_MANIFEST;
    json_decref(json);
    return type;
}

/* --- Pull */

/* Of an index that was pulled, the store has one platform only. */
static int resolve_tag(struct call *c, struct digest *out)
{
    char name[REFERENCE_TEXT_MAX];
    struct image image;
    int rc;

    (void)snprintf(name, sizeof(name), "%s:%s", c->resource.name, c->resource.item);
    rc = image_resolve(c->store, name, &image, &c->errmsg);
    if (rc < 0)
        return rc;
    *out = image.index.text[0] != '\0' && check_complete(c, &image.index) == 0 ? image.index
                                                                               : image.manifest;
    image_deinit(&image);
    return 0;
}

void serve_manifest(struct call *c)
{
    struct digest digest;
    const char *type;
    int rc = is_by_digest(c, &digest) ? 0 : resolve_tag(c, &digest);

    buf_clear(&c->body);
    if (rc == 0)
        rc = blob_read(&c->store->blobs, &digest, &c->body, &c->errmsg);
    type = rc == 0 ? media_type_of(buf_slice(&c->body)) : NULL;
    if (rc == ERR_TOO_LARGE || (rc == 0 && type == NULL))
        rc = errmsg_set(&c->errmsg, ERR_NOT_FOUND, "%s: not a manifest", c->resource.item);
    if (rc < 0) {
        answer_errmsg(c, rc, "MANIFEST_UNKNOWN");
        return;
    }
    answer_bytes(c, MHD_HTTP_OK, type, &c->body);
    answer_header(c, "Docker-Content-Digest", "%s", digest.text);
}

/* --- Push */

/* "app:2", and "HOST:5000/app:2" as the client calls it. */
static int list_names(struct call *c, struct str_list *out)
{
    const char *host = call_header(c, "Host");
    char name[2 * REFERENCE_TEXT_MAX];
    int host_len = snprintf(name, sizeof(name), "%.255s/", str_or_empty(host));
    struct reference ref;

    (void)snprintf(name + host_len, REFERENCE_TEXT_MAX, "%s:%s", c->resource.name,
                   c->resource.item);
    if (str_list_append(out, name + host_len) < 0 ||
        (reference_parse(name, &ref, &c->errmsg) == 0 && str_list_append(out, name) < 0))
        return errmsg_system(&c->errmsg, -ENOMEM, "push");
    return compose_check_names(out, &c->errmsg);
}

static int unpack(struct call *c, const struct digest *digest, struct image_meaning *out)
{
    const struct image_progress progress = { .cancel = c->cancel };
    struct image image;
    bool is_index = false;
    int rc = check_complete(c, digest);

    if (rc == 0)
        rc = image_choose_manifest(c->store, digest, &out->manifest, &is_index, &c->errmsg);
    if (rc == 0)
        rc = is_index ? check_complete(c, &out->manifest)
                      : image_check_platform(c->store, digest, &c->errmsg);
    if (rc == 0)
        rc = image_unpack(c->store, &out->manifest, &progress, &image, &c->errmsg);
    if (rc < 0)
        return rc;
    out->config = image.config_digest;
    if (is_index)
        out->index = *digest;
    image_deinit(&image);
    return 0;
}

static int make_image(struct call *c, const struct digest *digest)
{
    struct image_meaning meaning = { .named_at = clock_wall_exact() };
    struct str_list names = { 0 };
    int rc = list_names(c, &names);

    if (rc == 0)
        rc = unpack(c, digest, &meaning);
    if (rc == 0)
        rc = compose_set_names(c->store, &names, &meaning, &c->errmsg);
    if (rc == 0)
        log_info("registry", "received %s:%s@%s", c->resource.name, c->resource.item, digest->text);
    str_list_clear(&names);
    pushes_end_lease(c->pushes, c->resource.name);
    return rc;
}

static int store_manifest(struct call *c, struct digest *out)
{
    struct digest expected;
    bool by_digest = is_by_digest(c, &expected);
    int rc;

    if (media_type_of(buf_slice(&c->body)) == NULL)
        return errmsg_set(&c->errmsg, ERR_INVALID, "manifest: must be JSON with schemaVersion 2");
    *out = digest_of(buf_slice(&c->body));
    if (by_digest && !digest_equal(&expected, out))
        return errmsg_set(&c->errmsg, ERR_CORRUPT, "manifest %s: digest mismatch", expected.text);
    pushes_lease(c->pushes, c->resource.name, uv_hrtime());
    rc = blob_put(&c->store->blobs, buf_slice(&c->body), out);
    if (rc < 0)
        return errmsg_system(&c->errmsg, rc, "cannot store the manifest on this node");
    return by_digest ? 0 : make_image(c, out);
}

void serve_manifest_put(struct call *c)
{
    struct digest digest = { "" };
    struct blob_use use; /* another push to the repository may end the lease */
    int rc;

    blob_use_begin(&c->store->blobs, &use);
    rc = store_manifest(c, &digest);
    blob_use_end(&c->store->blobs, &use);
    if (rc == ERR_NOT_FOUND)
        answer_errmsg(c, ERR_INVALID, "MANIFEST_BLOB_UNKNOWN");
    else if (rc < 0)
        answer_errmsg(c, rc, "MANIFEST_INVALID");
    else
        answer_created(c, "manifests", &digest);
}
