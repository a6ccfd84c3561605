/* node/worker/agent/image_report.h - Condenses the runtime's list of images into the report that a
 * node sends to the managers (node/shared/object/node_images.h). */
#ifndef NODE_WORKER_AGENT_IMAGE_REPORT_H
#define NODE_WORKER_AGENT_IMAGE_REPORT_H

#include <jansson.h>

#include "node/shared/object/node_images.h"
#include "runtime/runtime.h"

/* A report under construction. Zero it before the first image_report_add(). */
struct image_report {
    struct node_images images;
    /* For each image built by a deploy: its index in `images.list`, and its config. */
    json_t *built;
    json_t *named; /* for each possible base image: its reference, ID and config */
    bool has_left_out;
    int err;
};

/* Adds `image` to the report, copying the data that it needs. Once the report is half full, an
 * image is added only if it is in `kept`, the list of images that the leader wants on this node. */
void image_report_add(struct image_report *r, const struct image_info *image,
                      const struct kept_image_list *kept);
/* Completes `r->images`. The caller may then take ownership of that list. Returns 0 or -ENOMEM. */
NODISCARD int image_report_finish(struct image_report *r);
void image_report_deinit(struct image_report *r);

/* Whether the image has a name of the kind that a deploy gives to the images it builds. */
bool image_has_built_name(const struct image_info *image);
/* Returns whether this may be a base (FROM) image that a later build could not pull from a
 * registry. Such an image has a tag or digest, but was neither pulled from a registry nor built by
 * a deploy. For example, a user built it by hand, or it was fetched from another node. */
bool image_may_be_base(const struct image_info *image);
/* Returns whether image A seems to be built from image B. `built` is A's config; `base_id` and
 * `base_config` describe B. The result is true if A's config lists B as an input of the build, or
 * if A's layers begin with all of B's layers. */
bool image_is_built_from(const json_t *built, const char *base_id, const json_t *base_config);

#endif /* NODE_WORKER_AGENT_IMAGE_REPORT_H */
