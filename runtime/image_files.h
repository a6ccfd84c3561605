/* runtime/image_files.h - Lists the files of an image in which a deploy has sent a path of its project. */
#ifndef RUNTIME_IMAGE_FILES_H
#define RUNTIME_IMAGE_FILES_H

#include <jansson.h>

#include "runtime/runtime.h"

#define IMAGE_FILES_MAX 1000000

#define IMAGE_FILE_LEN_MAX (64 * MIB) /* of a file whose content is asked for */

/* `answer` is that of GET /images/NAME/files (docs/formats/stack.md), borrowed for the call. */
typedef void (*runtime_files_done)(void *owner, int err, const char *message, json_t *answer);

/* Describes the entry `top` of the image's root, and what is below it; `top` is borrowed until `done`.
 * If `content` is a path such as "./a/b" or ".", the answer has only that file's content instead.
 * It is written as in spec/sent_text.h.
 *   ERR_NOT_FOUND, ERR_INVALID (several layers), ERR_TOO_LARGE */
void runtime_image_files(struct runtime *rt, const char *name, const char *top, const char *content,
                         runtime_files_done done, void *owner);

#endif /* RUNTIME_IMAGE_FILES_H */
