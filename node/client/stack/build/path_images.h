/* node/client/stack/build/path_images.h - Sends a project's bind-mounted files and folders to the
 * cluster, each as an image named shoal.alt/STACK-project-files:FINGERPRINT. No service is changed
 * here. */
#ifndef NODE_CLIENT_STACK_BUILD_PATH_IMAGES_H
#define NODE_CLIENT_STACK_BUILD_PATH_IMAGES_H

#include "node/client/stack/build/build.h"
#include "node/client/stack/file/paths.h"

/* Returns the type, size and kind of contents of a local path. The keys of `skipped`, which may be
 * NULL, are absolute paths to leave out. */
struct path_facts stack_path_examine(const char *path, const json_t *skipped);

/* Resolves the symbolic links in the local `path`; the caller owns the result. Returns NULL if the
 * path resolves to itself, cannot be resolved, or leads outside the project directory `dir`. */
json_t *stack_path_follow(const char *path, const char *dir);

/* Returns a file that is deleted when it is closed, or NULL and errno. */
FILE *stack_open_scratch_file(void);

/* Uploads bind-mounted paths to the cluster, each as an image. It handles the entries of `roots`
 * (see paths.h) that have "Sends" or "Caution", and stores each image's name in the entry's "Image".
 * It names the files that have changed, and those whose changes it does not send.
 *
 * The upload is skipped in a dry run, or if the cluster already has the image. Returns false after
 * printing an error. */
bool stack_send_paths(struct stack_api *api, const char *stack, json_t *roots, bool is_dry);

#endif /* NODE_CLIENT_STACK_BUILD_PATH_IMAGES_H */
