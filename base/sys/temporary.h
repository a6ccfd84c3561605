/* base/sys/temporary.h - Creates a temporary file beside one that a user has named, to take its
 * place later. */
#ifndef BASE_SYS_TEMPORARY_H
#define BASE_SYS_TEMPORARY_H

#include "base/sys/file.h"

/* Creates PATH.XXXXXX with mode 0600, from the start of the file's name if all of it would be too long.
 * Returns its descriptor. A failure also leaves errno set. */
NODISCARD int temporary_open_beside(const char *path, struct path *out);

#endif /* BASE_SYS_TEMPORARY_H */
