/* runtime/container/launch.h - Declares the steps that starting a container, clearing up after it
 * and recovering it share. All of it runs on threads, on a container whose operation is theirs. */
#ifndef RUNTIME_CONTAINER_LAUNCH_H
#define RUNTIME_CONTAINER_LAUNCH_H

#include "runtime/container/runtime_impl.h"

/* launch.c */
struct path launch_secrets_dir(const struct container *c);
NODISCARD int launch_write_secrets(struct container *c, struct errmsg *f);
bool launch_is_mounted_over(const struct container_spec *spec, const char *target);
void launch_mark_exited(struct container *c, uint32_t exit_code, const char *error);
/*   -ENOENT: conmon has not written it */
NODISCARD int launch_read_exit_code(const struct container *c, uint32_t *out);

/* bundle.c: everything up to config.json, volumes in use. Undone by launch_clean_up() and
 * bundle_unuse_volumes(). */
NODISCARD int bundle_prepare(struct container *c, struct errmsg *f);
/* Replaces the lines of c->more_hosts by `more` in the file of a container that runs. */
NODISCARD int bundle_update_hosts(const struct container *c, struct slice more);
NODISCARD int bundle_make_working_dir(const struct container *c, struct errmsg *f);

struct sources {
    struct spec_source *items;
    struct path *paths;
    size_t count;
};
/* Of all mounts, or no volume is in use. Needs the root file system. The caller frees both arrays in
 * any case. */
NODISCARD int bundle_find_sources(struct container *c, struct sources *out, struct errmsg *f);
/* Where a part of a volume, or the copy of a shared source, is mounted, for the mount with that index. */
struct path bundle_subpath(const struct container *c, size_t mount);
/* Of the first so many mounts and image volumes; SIZE_MAX = all. */
void bundle_unuse_volumes(const struct container *c, size_t mount_count, size_t image_count);

static inline const char *id_of(const struct container *c)
{
    return c->record.spec.id;
}

/* Changes its limits of disks; `from` may be NULL. A failure is only logged: 0.11 ran such containers. */
void launch_throttle(const struct container *c, const struct container_limits *from,
                     const struct container_limits *to);

#endif /* RUNTIME_CONTAINER_LAUNCH_H */
