/* runtime/image/outline.h - Writes and reads the outline of a plain layer: its tar archive without
 * the contents that its unpacked files have. The format: docs/formats/runtime.md. Blocks. */
#ifndef RUNTIME_IMAGE_OUTLINE_H
#define RUNTIME_IMAGE_OUTLINE_H

#include <stdio.h>
#include <sys/types.h>

#include "runtime/host/digest.h"

struct outline_head {
    uint64_t size;       /* of the archive */
    struct digest chain; /* of the layer that has the files */
};

/* Leaves out only bytes that it has compared with a file below `root_fd`, so any archive can be
 * read back. Borrows all; `tar_fd` is at its start. */
NODISCARD int outline_write(FILE *out, const struct outline_head *head, int tar_fd, int root_fd);

NODISCARD int outline_read_head(FILE *file, struct outline_head *out); /* ERR_CORRUPT */

struct outline_reader {
    FILE *file; /* the caller sets these four and zeroes the rest; borrowed */
    int root_fd;
    uint64_t size;
    struct digest digest;

    struct digest_state hash; /* of what was read */
    uint64_t own_left, contents_left;
    int contents_fd; /* open while contents_left > 0 */
};

/* Call it before the first read, and after the last one, because it closes the reader's own file. */
void outline_rewind(struct outline_reader *r);
/* The next `len` bytes, which the archive must have. The last ones come only if all had the digest.
 *   ERR_CORRUPT, -EMFILE ..: rewind it before it is read again */
NODISCARD int outline_read(struct outline_reader *r, uint8_t *bytes, size_t len);

#endif /* RUNTIME_IMAGE_OUTLINE_H */
