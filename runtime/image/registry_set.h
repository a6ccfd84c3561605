/* runtime/image/registry_set.h - Reads from a registry and its mirrors, which are asked first.
 *
 * Whatever a mirror cannot give comes from the registry, whose answer is final. Mirrors are those of
 * Docker's public registry; they never get the credentials for it. */
#ifndef RUNTIME_IMAGE_REGISTRY_SET_H
#define RUNTIME_IMAGE_REGISTRY_SET_H

#include "runtime/image/registry.h"

struct registry_set {
    struct registry_config config;
    struct registry *items; /* the registry itself is the last */
    size_t count;
};

/* Reads the configuration at `config_path` (NULL: none). `attempts` limits each request to the
 * registry; 0 = the default. */
struct registry_set_options {
    const char *config_path;
    const atomic_bool *cancel;
    int attempts;
    bool is_inquiry; /* see struct registry */
};
/* After an error nothing is open. */
NODISCARD int registry_set_open(struct registry_set *set, const struct reference *reference,
                                const struct registry_auth *auth,
                                const struct registry_set_options *options, struct errmsg *f);
void registry_set_close(struct registry_set *set); /* accepts a zeroed one */

/* Whether the registry itself has answered its last request, if only with an error. */
bool registry_set_has_answered(const struct registry_set *set);

/* As registry_get_manifest() and registry_get_blob(). */
NODISCARD int registry_set_get_manifest(struct registry_set *set, const char *what, struct buf *out,
                                        struct digest *out_digest, struct errmsg *f);
NODISCARD int registry_set_get_blob(struct registry_set *set, struct blob_store *store,
                                    const struct registry_blob *blob, struct errmsg *f);

#endif /* RUNTIME_IMAGE_REGISTRY_SET_H */
