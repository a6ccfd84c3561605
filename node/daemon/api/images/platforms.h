/* node/daemon/api/images/platforms.h - Records which platforms a service's image is for, so that its tasks
 * are placed only on such nodes.
 *
 * A placement is shown as it was sent, because tools compare the two. So platforms that the daemon adds
 * are marked, and left out of answers. They are stored in Placement.Platforms with the mark in place of
 * the OS, which no scheduler reads. */
#ifndef NODE_DAEMON_API_IMAGES_PLATFORMS_H
#define NODE_DAEMON_API_IMAGES_PLATFORMS_H

#include <jansson.h>

#include "node/shared/object/service.h"

/* Gives `task`, whose image is already pinned, the platforms of that image, unless the client has chosen
 * some. Copies `found`; if that is empty, what `now` (NULL: a new service) knows of the image.  -ENOMEM */
NODISCARD int image_platforms_write(const struct platform_list *found, const struct service *now,
                                    struct task_spec *task);

/* Removes what was added from the JSON of a task's spec, which may be NULL. */
void image_platforms_hide(json_t *task);

#endif /* NODE_DAEMON_API_IMAGES_PLATFORMS_H */
