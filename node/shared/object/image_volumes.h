/* node/shared/object/image_volumes.h - Gives stable names to the volumes that would otherwise be
 * recreated for each task. Pure.
 *
 * These are a spec's anonymous volumes and the volumes that only its image declares. Compose
 * preserves them, so in a stack with Compose semantics each becomes a named volume, such as
 * "shop_db-data_volume", one per replica. The client names them in a deploy; the managers do so
 * when the image is set in any other way.
 *
 * Invariants:
 *   - A volume that the service already mounts at one of these paths stays, whatever its name.
 *   - Only a mount at exactly a declared path covers that path, because a node also creates a
 *     volume for a declared path below another mount.
 *   - No mount is removed. */
#ifndef NODE_SHARED_OBJECT_IMAGE_VOLUMES_H
#define NODE_SHARED_OBJECT_IMAGE_VOLUMES_H

#include "node/shared/object/service.h"
#include "node/shared/object/sidecar.h"

#define PATH_WORDS_MAX 25 /* short, because a volume's name also contains the stack's name */

/* The suffix of a volume's name once its service has several replicas. It is empty for slot 1,
 * which so keeps the volume that it used as the only replica. */
#define IMAGE_VOLUME_OF_SLOT "{{if ne .Task.Slot \"1\"}}-{{.Task.Slot}}{{end}}"

struct image_volumes {
    const struct service_spec *now; /* the service's current spec; may be NULL */
    /* The normalized paths that each container's image declares, by the container's number; each may be NULL. */
    const struct str_list *declared[TASK_CONTAINERS_MAX];
    const struct str_list *taken; /* names that a new volume must not get; may be NULL */
};

static inline bool service_is_read_as_compose(const struct service_spec *spec)
{
    return str_map_get(&spec->labels, LABEL_STACK_READING) != NULL;
}

/* Adds the named volumes to `spec`. Does nothing unless the service has Compose semantics.
 *   ERR_INVALID, -ENOMEM */
NODISCARD int image_volumes_name(const struct image_volumes *in, struct service_spec *spec,
                                 struct errmsg *why);

/* Appends the names of the volumes that the service's containers mount.  -ENOMEM */
NODISCARD int image_volumes_list(const struct service_spec *spec, struct str_list *out);

/* Whether the source of a mount has the form that image_volumes_name() gives. */
bool image_volumes_is_name(const char *source);

/* Converts `path` for use in a name: "./wp/uploads" becomes "wp-uploads". The result may be
 * empty. */
void path_words(const char *path, char out[PATH_WORDS_MAX]);

#endif /* NODE_SHARED_OBJECT_IMAGE_VOLUMES_H */
