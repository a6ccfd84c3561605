/* runtime/image/registry.h - Reads manifests and blobs from a registry, by OCI distribution-spec
 * v1.1 over libcurl.
 *
 * One struct registry serves one repository for one pull. Everything blocks; several threads may
 * use it at once, they share only the bearer token. Broken transfers are retried with back-off
 * and go on where they stopped; what a server says is believed only when its digest agrees. */
#ifndef RUNTIME_IMAGE_REGISTRY_H
#define RUNTIME_IMAGE_REGISTRY_H

#include <stdatomic.h>

#include <uv.h>

#include "base/text/reference.h"
#include "runtime/host/digest.h"
#include "runtime/image/blob.h"
#include "runtime/image/manifest.h"
#include "runtime/image/registry_config.h"
#include "runtime/runtime.h"

#define REGISTRY_AUTHORIZATION_MAX (32 * KIB) /* holds the longest login of a service, in base64 */

struct auth_challenge {
    bool is_bearer, is_basic;
    char realm[1024], service[256], scope[512];
};

struct registry {
    struct reference reference;
    const struct registry_config *config; /* borrowed */
    struct registry_certificates certificates;
    char host[600];   /* "registry-1.docker.io"; of a mirror "user:password@host/path" */
    bool is_insecure; /* may be spoken to in plain HTTP, or without a certificate that is trusted */
    bool is_mirror;
    bool is_pushing; /* tokens are asked for with that right, from the first one on */
    bool
        is_inquiry; /* an HTTP error is final: a pause before another try would look like silence */
    int attempts;   /* at most, of each request */
    char *username, *password, *identity_token; /* NULL = none */
    const atomic_bool *cancel;
    atomic_long status;        /* HTTP, of the last request; 0 = it got no answer */
    atomic_long retry_after_s; /* of the last refusal; a minute for a 429 that has none */
    uv_mutex_t mutex;          /* guards what follows */
    enum { REGISTRY_UNKNOWN, REGISTRY_HTTPS, REGISTRY_HTTP } protocol;
    char authorization[REGISTRY_AUTHORIZATION_MAX]; /* header line, "" = none yet */
    uint64_t authorization_number; /* counts changes, so that one 401 renews it once */
    struct auth_challenge bearer;  /* the last one that named a token server */
};

/* `mirror` is the URL of a mirror of the reference's registry, or NULL for the registry itself. */
struct registry_source {
    const struct reference *reference;
    const char *mirror;
    const struct registry_auth *auth; /* or NULL */
    const struct registry_config *config;
    const atomic_bool *cancel; /* or NULL */
};
/* Copies but for `config` and `cancel`. */
NODISCARD int registry_init(struct registry *r, const struct registry_source *source,
                            struct errmsg *f);
void registry_deinit(struct registry *r); /* wipes credentials */

const char *registry_host(const struct registry *r); /* as the reference calls it */

/* Whether the credentials are right.  ERR_UNAUTHENTICATED, ERR_UNAVAILABLE */
NODISCARD int registry_check_login(struct registry *r, struct errmsg *f);

/* Appends the manifest or index of `what`, a tag or digest; *out_digest is that of its bytes,
 * and is `what` if that is a digest.
 *   ERR_NOT_FOUND, ERR_UNAUTHENTICATED, ERR_FORBIDDEN, ERR_UNAVAILABLE, ERR_CORRUPT */
NODISCARD int registry_get_manifest(struct registry *r, const char *what, struct buf *out,
                                    struct digest *out_digest, struct errmsg *f);

/* Of the reference's tag. It asks with HEAD, and with GET only if that answer names no digest. */
NODISCARD int registry_get_digest(struct registry *r, struct digest *out, struct errmsg *f);

/* Downloads a blob into the store. `size` bounds it; on_bytes hears how many are there.
 * on_begin is called before the first byte is written, also when the download starts anew. */
struct registry_blob {
    struct digest digest;
    uint64_t size;
    void (*on_begin)(void *arg, struct blob_writer *w); /* may be NULL */
    void (*on_bytes)(void *arg, uint64_t count);        /* may be NULL */
    void *arg;
};
NODISCARD int registry_get_blob(struct registry *r, struct blob_store *store,
                                const struct registry_blob *blob, struct errmsg *f);

/* Takes a WWW-Authenticate header apart: exposed for its tests. */
void registry_parse_challenge(struct slice header, struct auth_challenge *out);

#endif /* RUNTIME_IMAGE_REGISTRY_H */
