#include "runtime/spec/shared_mounts.h"

#include <errno.h>
#include <string.h>

#include "runtime/spec/names.h"

struct container_mount *container_mount_at(const struct container_spec *spec, const char *target)
{
    char wanted[NORMAL_PATH_MAX], path[NORMAL_PATH_MAX];

    if (!path_normalize(target, PATH_REFUSE_PARENTS, wanted))
        return NULL;
    for (size_t i = 0; i < spec->mounts.count; i++) {
        const char *has = spec->mounts.items[i].target;

        if (!str_is_empty(has) && path_normalize(has, PATH_REFUSE_PARENTS, path) &&
            strcmp(path, wanted) == 0)
            return &spec->mounts.items[i];
    }
    return NULL;
}

static int inherit(const struct container_mount *from, const struct str_map *anonymous,
                   bool read_only, struct container_spec *spec)
{
    struct container_mount *m = container_mount_at(spec, from->target);
    int rc;

    if (m == NULL)
        m = LIST_ADD(&spec->mounts);
    else if (m->origin == ORIGIN_INHERITED ||
             (m->kind == CONTAINER_MOUNT_VOLUME && str_is_empty(m->source) &&
              m->origin == ORIGIN_SHORT))
        fields_deinit(&container_mount_type, m);
    else
        return 0;
    rc = m == NULL ? -ENOMEM : fields_copy(&container_mount_type, from, m);
    if (rc < 0)
        return rc;
    m->origin = ORIGIN_INHERITED;
    m->read_only |= read_only;
    m->was_anonymous |= m->kind == CONTAINER_MOUNT_VOLUME && str_is_empty(m->source);
    return !str_is_empty(m->source) ? 0 : str_set(&m->source, str_map_get(anonymous, m->target));
}

int container_mounts_from(const struct container_spec *other, const struct str_map *anonymous,
                          bool read_only, struct container_spec *spec)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < other->mounts.count; i++) {
        if (other->mounts.items[i].kind != CONTAINER_MOUNT_TMPFS)
            rc = inherit(&other->mounts.items[i], anonymous, read_only, spec);
    }
    for (size_t i = 0; rc == 0 && i < anonymous->count; i++) { /* of its image */
        const struct container_mount m = { .kind = CONTAINER_MOUNT_VOLUME,
                                           .target = anonymous->items[i].key };

        if (container_mount_at(other, m.target) == NULL)
            rc = inherit(&m, anonymous, read_only, spec);
    }
    return rc;
}
