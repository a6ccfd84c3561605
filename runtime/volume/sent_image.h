/* runtime/volume/sent_image.h - Reads the files and the rules that a deploy has sent in an image.
 * docs/formats/stack.md has the format. These functions block, and follow no symbolic link. */
#ifndef RUNTIME_VOLUME_SENT_IMAGE_H
#define RUNTIME_VOLUME_SENT_IMAGE_H

#include <jansson.h>
#include <sys/stat.h>

#include "base/attr.h"
#include "base/text/digest.h"

struct sent_file {
    struct stat st;
    struct digest digest; /* "" unless it is a file or a link */
    bool is_binary;
};

/* Hashes `path` together with the content of the entry `name`, or with its target if it is a link.
 * The path is included so that a renamed file counts as changed.  -ENOENT, .. */
NODISCARD int sent_file_read(int dir_fd, const char *name, const char *path, struct sent_file *out);

/* `dir_fd` is the image's root, or negative. *out is owned, and NULL if the image has no rules.
 *   ERR_MALFORMED, .. */
NODISCARD int sent_rules_read(int dir_fd, json_t **out);

#endif /* RUNTIME_VOLUME_SENT_IMAGE_H */
