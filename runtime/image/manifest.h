/* runtime/image/manifest.h - Parses the manifests, indexes and configs of images, by OCI image-spec
 * v1.1 and Docker's schema 2, which differ only in media types.
 *
 * What is read here comes from registries and archives, so it is checked whole: after a success
 * every digest is well-formed, every size bounded, every layer of a kind that can be unpacked. Entries
 * of an index that have a sha512 digest are left out. */
#ifndef RUNTIME_IMAGE_MANIFEST_H
#define RUNTIME_IMAGE_MANIFEST_H

#include "base/buf.h"
#include "base/errmsg.h"
#include "base/fields/fields.h"
#include "runtime/host/digest.h"
#include "runtime/limits.h"
#include "runtime/spec/image_config.h"

#define MEDIA_OCI_MANIFEST    "application/vnd.oci.image.manifest.v1+json"
#define MEDIA_OCI_INDEX       "application/vnd.oci.image.index.v1+json"
#define MEDIA_OCI_CONFIG      "application/vnd.oci.image.config.v1+json"
#define MEDIA_OCI_LAYER       "application/vnd.oci.image.layer.v1.tar"
#define MEDIA_DOCKER_MANIFEST "application/vnd.docker.distribution.manifest.v2+json"
#define MEDIA_DOCKER_LIST     "application/vnd.docker.distribution.manifest.list.v2+json"

#define IMAGE_PLATFORM_FIELDS(X, S)                             \
    X(S, 1, STR, LEN(64), architecture, "architecture", ALWAYS) \
    X(S, 2, STR, LEN(64), os, "os", ALWAYS)                     \
    X(S, 3, STR, LEN(64), variant, "variant", OPTIONAL)
FIELDS_STRUCT(image_platform, IMAGE_PLATFORM_FIELDS);

#define DESCRIPTOR_FIELDS(X, S)                                        \
    X(S, 1, STR, LEN(256), media_type, "mediaType", OPTIONAL)          \
    X(S, 2, STR, LEN(1, 256), digest, "digest", REQUIRED)              \
    X(S, 3, U64, RANGE(0, BLOB_BYTES_MAX), size, "size", ALWAYS)       \
    X(S, 4, OPT, image_platform, platform, "platform", OPTIONAL)       \
    X(S, 5, MAP_STR, COUNT(256), annotations, "annotations", OPTIONAL) \
    X(S, 6, STR, LEN(256), artifact_type, "artifactType", OPTIONAL)
FIELDS_STRUCT(descriptor, DESCRIPTOR_FIELDS);

/* An image manifest (config and layers) or an index (manifests); never both. */
#define MANIFEST_FIELDS(X, S)                                                  \
    X(S, 1, U32, RANGE(0, 2), schema_version, "schemaVersion", ALWAYS)         \
    X(S, 2, STR, LEN(256), media_type, "mediaType", OPTIONAL)                  \
    X(S, 3, OPT, descriptor, config, "config", OPTIONAL)                       \
    X(S, 4, LIST, OF(descriptor, LAYER_COUNT_MAX), layers, "layers", OPTIONAL) \
    X(S, 5, LIST, OF(descriptor, INDEX_ENTRY_COUNT_MAX), manifests, "manifests", OPTIONAL)
FIELDS_STRUCT(manifest, MANIFEST_FIELDS);

/*   ERR_MALFORMED, ERR_UNSUPPORTED (Docker schema 1, artifacts, foreign layers), -ENOMEM */
NODISCARD int manifest_parse(struct slice text, struct manifest *out, struct errmsg *f);
static inline bool manifest_is_index(const struct manifest *m)
{
    return m->config == NULL;
}

struct digest descriptor_digest(const struct descriptor *d); /* of a parsed manifest */

#define INDEX_DEPTH_MAX 4 /* indexes on the way to one manifest */

/* The entry of an index for a host: exact variant first, then any of the architecture, then 32-bit
 * programs that its processors run, then a nested index. NULL: none. */
const struct descriptor *manifest_choose(const struct manifest *index,
                                         const struct image_platform *host);
/* The same for this host, of an index below `depth` others.  ERR_UNSUPPORTED */
NODISCARD int manifest_descend(const struct manifest *index, unsigned depth, struct digest *out,
                               struct errmsg *f);
/* The platform this program was built for. */
const struct image_platform *manifest_host_platform(void);
bool image_platform_matches(const struct image_platform *p); /* with that host */

/* How the bytes of a layer are packed is found by looking at them, not by its media type. */

NODISCARD int image_config_parse(struct slice text, struct image_config *out, struct errmsg *f);

#endif /* RUNTIME_IMAGE_MANIFEST_H */
