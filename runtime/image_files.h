/* runtime/image_files.h - Lists the files of an image in which a deploy has sent a path of its project. */
#ifndef RUNTIME_IMAGE_FILES_H
#define RUNTIME_IMAGE_FILES_H

#include "runtime/runtime.h"

#define IMAGE_FILES_MAX 1000000

/* `paths` is borrowed for the call. It has all entries but folders, each as "/a/b". */
typedef void (*runtime_paths_done)(void *owner, int err, const char *message,
                                   const struct str_list *paths);

/* Lists what is below the entry `top` of the image's root; `top` is borrowed until `done`.
 *   ERR_NOT_FOUND, ERR_INVALID (several layers), ERR_TOO_LARGE */
void runtime_image_files(struct runtime *rt, const char *name, const char *top,
                         runtime_paths_done done, void *owner);

#endif /* RUNTIME_IMAGE_FILES_H */
