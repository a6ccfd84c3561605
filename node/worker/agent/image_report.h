/* node/worker/agent/image_report.h - Turns the runtime's list of images into the short one that a node reports
 * to the managers (node/shared/object/node_images.h). */
#ifndef NODE_WORKER_AGENT_IMAGE_REPORT_H
#define NODE_WORKER_AGENT_IMAGE_REPORT_H

#include <jansson.h>

#include "node/shared/object/node_images.h"
#include "runtime/runtime.h"

/* Zeroed before the first image. */
struct image_report {
    struct node_images images;
    json_t *built; /* the index in `images.list` and the config of each built image */
    json_t *named; /* the reference, id and config of each image that may be a base */
    bool has_left_out;
    int err;
};

/* Adds a copy of the image's facts. An image among `kept` is listed even if there are too many
 * others. */
void image_report_add(struct image_report *r, const struct image_info *image,
                      const struct kept_image_list *kept);
/* Completes `r->images`, which the caller may then take.  -ENOMEM */
NODISCARD int image_report_finish(struct image_report *r);
void image_report_deinit(struct image_report *r);

/* Whether the image has a name of the kind that a deploy gives to the images it builds. */
bool image_has_built_name(const struct image_info *image);
/* Whether a user has named it, or a build has fetched it from a node; no registry is known to have it. */
bool image_may_be_base(const struct image_info *image);
/* Whether a stage of the built image, whose config is `built`, began with the other image. */
bool image_is_built_from(const json_t *built, const char *base_id, const json_t *base_config);

#endif /* NODE_WORKER_AGENT_IMAGE_REPORT_H */
