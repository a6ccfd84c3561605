#include "runtime/image/registry_set.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"

#define MIRROR_ATTEMPTS 1 /* there is another source */

static int open_source(struct registry_set *set, const struct registry_source *source, int attempts,
                       bool is_inquiry, struct errmsg *f)
{
    struct registry *r = &set->items[set->count];
    int rc = registry_init(r, source, f);

    if (rc < 0)
        return rc;
    if (attempts > 0)
        r->attempts = attempts;
    r->is_inquiry = is_inquiry;
    set->count++;
    return 0;
}

int registry_set_open(struct registry_set *set, const struct reference *reference,
                      const struct registry_auth *auth, const struct registry_set_options *options,
                      struct errmsg *f)
{
    struct registry_source source = { .reference = reference,
                                      .config = &set->config,
                                      .cancel = options->cancel };
    size_t mirrors;
    int rc;

    *set = (struct registry_set){ .count = 0 };
    rc = registry_config_read(options->config_path, &set->config, f);
    if (rc < 0)
        return rc;
    mirrors = strcmp(reference->registry, "docker.io") == 0 ? set->config.mirrors.count : 0;
    set->items = calloc(mirrors + 1, sizeof(*set->items));
    if (set->items == NULL)
        rc = errmsg_system(f, -ENOMEM, "registry %s", reference->registry);
    for (size_t i = 0; rc == 0 && i < mirrors; i++) {
        source.mirror = set->config.mirrors.items[i];
        rc = open_source(set, &source, MIRROR_ATTEMPTS, options->is_inquiry, f);
    }
    source.mirror = NULL;
    source.auth = auth;
    if (rc == 0)
        rc = open_source(set, &source, options->attempts, options->is_inquiry, f);
    if (rc < 0)
        registry_set_close(set);
    return rc;
}

void registry_set_close(struct registry_set *set)
{
    for (size_t i = 0; i < set->count; i++)
        registry_deinit(&set->items[i]);
    free(set->items);
    fields_deinit(&registry_config_type, &set->config);
    *set = (struct registry_set){ .count = 0 };
}

/* A mirror's error counts only while the runtime closes or this host has a fault. */
static bool is_final(const struct registry_set *set, size_t i, int rc)
{
    return rc == 0 || i + 1 == set->count || rc == ERR_CLOSED || rc == -ENOSPC || rc == -ENOMEM;
}

int registry_set_get_manifest(struct registry_set *set, const char *what, struct buf *out,
                              struct digest *out_digest, struct errmsg *f)
{
    for (size_t i = 0;; i++) {
        int rc = registry_get_manifest(&set->items[i], what, out, out_digest, f);

        if (is_final(set, i, rc))
            return rc;
        buf_clear(out);
    }
}

int registry_set_get_blob(struct registry_set *set, struct blob_store *store,
                          const struct registry_blob *blob, struct errmsg *f)
{
    for (size_t i = 0;; i++) {
        int rc = registry_get_blob(&set->items[i], store, blob, f);

        if (is_final(set, i, rc))
            return rc;
    }
}

bool registry_set_has_answered(const struct registry_set *set)
{
    return atomic_load(&set->items[set->count - 1].status) != 0;
}
