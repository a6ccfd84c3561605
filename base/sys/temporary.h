/* base/sys/temporary.h - Creates files that exist for a short time. */
#ifndef BASE_SYS_TEMPORARY_H
#define BASE_SYS_TEMPORARY_H

#include "base/sys/file.h"

/* For a file that will take the place of `path`: creates PATH.XXXXXX with mode 0600, from the start of the file's name if all of it would be too long.
 * Returns its descriptor. A failure also leaves errno set. */
NODISCARD int temporary_open_beside(const char *path, struct path *out);

/* Returns the descriptor of a file in memory that has no path, holds `content` and is at its start. `name`
 * is only for debuggers. */
NODISCARD int temporary_open_memory(const char *name, struct slice content);

#endif /* BASE_SYS_TEMPORARY_H */
