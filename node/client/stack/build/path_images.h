/* node/client/stack/build/path_images.h - Sends the paths of a project to the cluster, each as an image
 * named shoal.alt/STACK-project-files:FINGERPRINT. No service is changed here. */
#ifndef NODE_CLIENT_STACK_BUILD_PATH_IMAGES_H
#define NODE_CLIENT_STACK_BUILD_PATH_IMAGES_H

#include "node/client/stack/build/build.h"
#include "node/client/stack/file/paths.h"

/* Examines a path of this computer. */
struct path_facts stack_path_examine(const char *path, const json_t *skipped);

/* Implements path_planner's `follow` callback for local paths. */
json_t *stack_path_follow(const char *path, const char *dir);

/* Sets the "Image" of each root that has "Sends" to the image of its present files, and builds
 * the images that the cluster lacks. A dry run builds none. False: the reason has been printed. */
bool stack_send_paths(struct stack_api *api, const char *stack, json_t *roots, bool is_dry);

#endif /* NODE_CLIENT_STACK_BUILD_PATH_IMAGES_H */
