/* runtime/spec/shared_mounts.h - Gives a new container the mounts of another one. Pure. */
#ifndef RUNTIME_SPEC_SHARED_MOUNTS_H
#define RUNTIME_SPEC_SHARED_MOUNTS_H

#include "runtime/spec/container_spec.h"

/* The mount at `target`, in any spelling of the path; NULL: none. */
struct container_mount *container_mount_at(const struct container_spec *spec, const char *target);

/* Adds the volumes and binds of `other`, whose anonymous volumes are in `anonymous` (target -> name).
 * The mounts of `spec` come first, except "-v /path", which asks only that there is a volume,
 * and those that it has inherited before.  -ENOMEM */
NODISCARD int container_mounts_from(const struct container_spec *other,
                                    const struct str_map *anonymous, bool read_only,
                                    struct container_spec *spec);

#endif /* RUNTIME_SPEC_SHARED_MOUNTS_H */
