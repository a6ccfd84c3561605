/* node/shared/object/image_volumes.h - Names the volumes that a container would get anew with each task. Pure.
 *
 * Those are the anonymous volumes of a spec, and those that only its image declares. Compose keeps them, so in a
 * stack that is read as Compose does, each becomes the mount of a named volume, such as "shop_db-data_volume". Each
 * replica has its own. The client does this for a deploy, and the managers for an image that comes in another way.
 *
 * Invariants:
 *   - A volume that the service has at such a path stays there, whatever its name.
 *   - Only a mount at the very path counts. A node gives a declared path below another mount a volume too.
 *   - No mount is removed. */
#ifndef NODE_SHARED_OBJECT_IMAGE_VOLUMES_H
#define NODE_SHARED_OBJECT_IMAGE_VOLUMES_H

#include "node/shared/object/service.h"
#include "node/shared/object/sidecar.h"

#define PATH_WORDS_MAX 25 /* a name also has the stack's name */

/* Ends the name of a volume once its service has several replicas. The first slot keeps the data that it had alone. */
#define IMAGE_VOLUME_OF_SLOT "{{if ne .Task.Slot \"1\"}}-{{.Task.Slot}}{{end}}"

struct image_volumes {
    const struct service_spec *now; /* as the cluster has the service; may be NULL */
    /* The normalized paths that each container's image declares, by the container's number; each may be NULL. */
    const struct str_list *declared[TASK_CONTAINERS_MAX];
    const struct str_list *taken; /* names that a new volume must not get; may be NULL */
};

static inline bool service_is_read_as_compose(const struct service_spec *spec)
{
    return str_map_get(&spec->labels, LABEL_STACK_READING) != NULL;
}

/* Changes only a service that is read as Compose does.  ERR_INVALID, -ENOMEM */
NODISCARD int image_volumes_name(const struct image_volumes *in, struct service_spec *spec,
                                 struct errmsg *why);

/* Appends the names of the volumes that the service's containers mount.  -ENOMEM */
NODISCARD int image_volumes_list(const struct service_spec *spec, struct str_list *out);

/* Whether the source of a mount has the form that image_volumes_name() gives. */
bool image_volumes_is_name(const char *source);

/* Writes a part of a name for `path`, such as "wp-uploads" for "./wp/uploads"; it may be empty. */
void path_words(const char *path, char out[PATH_WORDS_MAX]);

#endif /* NODE_SHARED_OBJECT_IMAGE_VOLUMES_H */
