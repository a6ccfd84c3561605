/* node/daemon/member/member_images.h - Tells the code that frees disk space (node/worker/space)
 * what the cluster still needs, such as the images of services. */
#ifndef NODE_DAEMON_MEMBER_MEMBER_IMAGES_H
#define NODE_DAEMON_MEMBER_MEMBER_IMAGES_H

#include "node/worker/peer/service_images.h"

/* As member_find_service_images(), but a manager first brings its store up to date, and outside a cluster
 * there is no answer.  ERR_UNAVAILABLE */
void member_confirm_service_images(void *member, service_images_found done, void *owner);

/* Calls `on_image` for each image that the leader has told this node to keep. */
void member_each_kept_image(void *member, void (*on_image)(void *ctx, const char *image),
                            void *ctx);

/* As images_take_announced() of node/worker/peer/images/images.h. */
struct service_images member_take_announced_images(void *member);

#endif /* NODE_DAEMON_MEMBER_MEMBER_IMAGES_H */
