#include "runtime/image/manifest.h"

#include <errno.h>
#include <string.h>

#include "base/err.h"
#include "base/slice.h"

FIELDS_DEFINE(image_platform, IMAGE_PLATFORM_FIELDS);
FIELDS_DEFINE(descriptor, DESCRIPTOR_FIELDS);
FIELDS_DEFINE(manifest, MANIFEST_FIELDS);

static bool is_sha512(const struct descriptor *d)
{
    return strncmp(d->digest, "sha512:", 7) == 0;
}

/* The other entries are still usable. If there are none, one stays for the error message. */
static void drop_sha512_entries(struct manifest *m)
{
    struct descriptor *entries = m->manifests.items;

    for (size_t i = m->manifests.count; i-- > 0 && m->manifests.count > 1;) {
        if (!is_sha512(&entries[i]))
            continue;
        fields_deinit(&descriptor_type, &entries[i]);
        m->manifests.count--;
        memmove(&entries[i], &entries[i + 1], (m->manifests.count - i) * sizeof(*entries));
    }
}

static int check_descriptor(const struct descriptor *d, const char *what, struct errmsg *f)
{
    struct digest digest;

    if (is_sha512(d))
        return errmsg_set(
            f, ERR_UNSUPPORTED,
            "manifest: %s: sha512 digests are not supported; push the image with sha256", what);
    if (digest_parse(slice_of_str(d->digest), &digest) < 0)
        return errmsg_set(f, ERR_MALFORMED,
                          "manifest: %s: digest \"%.80s\": must be sha256: and 64 hex digits", what,
                          d->digest);
    return 0;
}

/* What registries call layers that are to be fetched from elsewhere, or that are no layers. */
static bool is_layer_type(const char *type)
{
    return type[0] == '\0' || strncmp(type, MEDIA_OCI_LAYER, strlen(MEDIA_OCI_LAYER)) == 0 ||
           strncmp(type, "application/vnd.docker.image.rootfs.diff.tar", 44) == 0;
}

static int refuse_schema(struct errmsg *f)
{
    return errmsg_set(
        f, ERR_UNSUPPORTED,
        "manifest: schemaVersion must be 2; push the image again with a current tool");
}

static int check_manifest(const struct manifest *m, struct errmsg *f)
{
    int rc;

    if (m->schema_version == 1) /* Docker loads those that have none */
        return refuse_schema(f);
    if ((m->config != NULL) == (m->manifests.count > 0))
        return errmsg_set(f, ERR_MALFORMED,
                          "manifest: must have either a config (an image) or manifests (an index)");
    if (m->config != NULL) {
        rc = check_descriptor(m->config, "config", f);
        if (rc < 0)
            return rc;
        if (m->config->size > IMAGE_CONFIG_BYTES_MAX)
            return errmsg_set(f, ERR_TOO_LARGE, "manifest: config of %llu bytes: at most %llu",
                              (unsigned long long)m->config->size,
                              (unsigned long long)IMAGE_CONFIG_BYTES_MAX);
    }
    for (size_t i = 0; i < m->layers.count; i++) {
        rc = check_descriptor(&m->layers.items[i], "layer", f);
        if (rc < 0)
            return rc;
        if (!is_layer_type(m->layers.items[i].media_type))
            return errmsg_set(f, ERR_UNSUPPORTED,
                              "manifest: layer of media type %s: not a file system layer that can "
                              "be unpacked here",
                              m->layers.items[i].media_type);
    }
    for (size_t i = 0; i < m->manifests.count; i++) {
        rc = check_descriptor(&m->manifests.items[i], "manifests", f);
        if (rc < 0)
            return rc;
    }
    return 0;
}

int manifest_parse(struct slice text, struct manifest *out, struct errmsg *f)
{
    struct errmsg error;
    int rc;

    rc = text.len > MANIFEST_BYTES_MAX
             ? ERR_TOO_LARGE
             : fields_from_json_text(&manifest_type, text, FIELDS_JSON_PLAIN, out, &error);
    if (rc == ERR_TOO_LARGE)
        return errmsg_set(f, rc, "manifest: too large or too deeply nested");
    if (rc == -ENOMEM)
        return errmsg_system(f, rc, "manifest");
    if (rc < 0 && strstr(error.text, "schemaVersion") != NULL)
        return refuse_schema(f);
    if (rc < 0)
        return errmsg_set(f, ERR_MALFORMED, "manifest: %s", error.text);
    drop_sha512_entries(out);
    rc = check_manifest(out, f);
    if (rc < 0)
        fields_deinit(&manifest_type, out);
    return rc;
}

struct digest descriptor_digest(const struct descriptor *d)
{
    struct digest digest = { "" };

    IGNORE(digest_parse(slice_of_str(d->digest), &digest)); /* manifest_parse() has checked it */
    return digest;
}

const struct image_platform *manifest_host_platform(void)
{
    static char os[] = "linux";
#if defined(__x86_64__)
    static char architecture[] = "amd64", variant[] = "";
#elif defined(__aarch64__)
    static char architecture[] = "arm64", variant[] = "v8";
#elif defined(__riscv) && __riscv_xlen == 64
    static char architecture[] = "riscv64", variant[] = "";
#else
#error "name this architecture as Go does"
#endif
    static const struct image_platform host = { .architecture = architecture,
                                                .os = os,
                                                .variant = variant };

    return &host;
}

/* What else the processors of a host run, the best first: 32-bit programs. */
static const struct {
    const char *host, *architecture, *variant; /* NULL: any */
} compatible[] = {
    { "amd64", "386", NULL }, { "arm64", "arm", "v8" }, { "arm64", "arm", "v7" },
    { "arm64", "arm", "v6" }, { "arm64", "arm", "v5" }, { "arm64", "arm", "" },
};

/* Old tools wrote the kernel's names. */
static const char *architecture_of(const struct image_platform *p)
{
    const char *name = str_or_empty(p->architecture);

    return strcmp(name, "x86_64") == 0 ? "amd64" : strcmp(name, "aarch64") == 0 ? "arm64" : name;
}

/* 0 is the best; -1: does not run on the host. */
static int platform_rank(const struct image_platform *host, const struct image_platform *p)
{
    const char *architecture = architecture_of(p), *variant = str_or_empty(p->variant);

    if (strcmp(str_or_empty(p->os), host->os) != 0)
        return -1;
    if (strcmp(architecture, host->architecture) == 0)
        return strcmp(variant, str_or_empty(host->variant)) == 0 ? 0 : 1;
    for (size_t i = 0; i < ARRAY_LEN(compatible); i++)
        if (strcmp(compatible[i].host, host->architecture) == 0 &&
            strcmp(compatible[i].architecture, architecture) == 0 &&
            (compatible[i].variant == NULL || strcmp(compatible[i].variant, variant) == 0))
            return 2 + (int)i;
    return -1;
}

bool image_platform_matches(const struct image_platform *p)
{
    const struct image_platform *host = manifest_host_platform();
    const struct image_platform complete = { .os = str_is_empty(p->os) ? host->os : p->os,
                                             .architecture = str_is_empty(p->architecture)
                                                                 ? host->architecture
                                                                 : p->architecture,
                                             .variant = p->variant };

    return platform_rank(host, &complete) >= 0;
}

const struct descriptor *manifest_choose(const struct manifest *index,
                                         const struct image_platform *host)
{
    const struct descriptor *best = NULL, *nested = NULL;
    int best_rank = -1;

    for (size_t i = 0; i < index->manifests.count; i++) {
        const struct descriptor *d = &index->manifests.items[i];
        int rank;

        if (d->platform == NULL) { /* an index of one image says nothing about it */
            if (index->manifests.count == 1)
                return d;
            if (nested == NULL && strcmp(d->media_type, MEDIA_OCI_INDEX) == 0)
                nested = d;
            continue;
        }
        rank = platform_rank(host, d->platform);
        if (rank >= 0 && (best == NULL || rank < best_rank)) {
            best = d;
            best_rank = rank;
        }
    }
    return best != NULL ? best : nested;
}

int manifest_descend(const struct manifest *index, unsigned depth, struct digest *out,
                     struct errmsg *f)
{
    const struct image_platform *host = manifest_host_platform();
    const struct descriptor *chosen = manifest_choose(index, host);

    if (depth >= INDEX_DEPTH_MAX)
        return errmsg_set(f, ERR_UNSUPPORTED, "has more than %d levels of indexes",
                          INDEX_DEPTH_MAX);
    if (chosen == NULL)
        return errmsg_set(f, ERR_UNSUPPORTED, "has no manifest for %s/%s", host->os,
                          host->architecture);
    *out = descriptor_digest(chosen);
    return 0;
}

int image_config_parse(struct slice text, struct image_config *out, struct errmsg *f)
{
    struct errmsg error;
    struct digest digest;
    int rc;

    rc = text.len > IMAGE_CONFIG_BYTES_MAX
             ? ERR_TOO_LARGE
             : fields_from_json_text(&image_config_type, text, FIELDS_JSON_PLAIN, out, &error);
    if (rc == ERR_TOO_LARGE)
        return errmsg_set(f, rc, "image config: too large or too deeply nested");
    if (rc < 0)
        return errmsg_set(f, rc == -ENOMEM ? rc : ERR_MALFORMED, "image config: %s",
                          rc == -ENOMEM ? err_text(rc) : error.text);
    for (size_t i = 0; i < out->rootfs.diff_ids.count; i++) {
        if (digest_parse(slice_of_str(out->rootfs.diff_ids.items[i]), &digest) < 0) {
            rc =
                errmsg_set(f, ERR_MALFORMED, "image config: rootfs.diff_ids[%zu]: not a digest", i);
            fields_deinit(&image_config_type, out);
            return rc;
        }
    }
    return 0;
}
