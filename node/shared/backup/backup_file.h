/* node/shared/backup/backup_file.h - Reads and writes a backup of the cluster as a file. All calls
 * block. */
#ifndef NODE_SHARED_BACKUP_BACKUP_FILE_H
#define NODE_SHARED_BACKUP_BACKUP_FILE_H

#include "node/shared/backup/backup.h"

/* Reads `fd` to its end. Results as backup_decode(); also ERR_TOO_LARGE, negative errno */
NODISCARD int backup_file_read(int fd, const uint8_t key[BACKUP_KEY_LEN], struct backup *out,
                               struct errmsg *why);

/* Writes and syncs a temporary file with mode 0600, reads it back into *out, and only then renames it to
 * `path`. After an error an earlier file at `path` is unchanged. Errors as above */
NODISCARD int backup_file_write(const char *path, struct slice bytes,
                                const uint8_t key[BACKUP_KEY_LEN], struct backup *out,
                                struct errmsg *why);

#endif /* NODE_SHARED_BACKUP_BACKUP_FILE_H */
