/* base/sys/state_file.h - Reads and writes small files of a node's state so that they survive a
 * crash.
 *
 * A file is replaced in one step: written under another name, synced, renamed, and the directory
 * synced. After a crash either the old or the new file is there. Blocks: call it at start or
 * on a worker thread. */
#ifndef BASE_SYS_STATE_FILE_H
#define BASE_SYS_STATE_FILE_H

#include "base/attr.h"
#include "base/buf.h"
#include "base/slice.h"

/* Makes `dir` and its parents, mode 0700 each.  Negative errno */
NODISCARD int state_dir_make(const char *dir);

/* Replaces dir/name, mode 0600.  Negative errno */
NODISCARD int state_file_write(const char *dir, const char *name, struct slice bytes);

/* For a file that must shrink before a full disk gets room: `path`.spare holds the blocks for its next
 * version, and may hold the previous one. Best effort; does nothing if there is no such file. */
void state_file_keep_spare(const char *path);
/* Replaces the file, mode 0600, and keeps its spare.  Negative errno */
NODISCARD int state_file_write_with_spare(const char *path, struct slice bytes);

/* Appends the contents to `out`.  -ENOENT, ERR_TOO_LARGE (out's limit), negative errno */
NODISCARD int state_file_read(const char *dir, const char *name, struct buf *out);

/* Removes dir/name if it exists.  Negative errno */
NODISCARD int state_file_remove(const char *dir, const char *name);

/* Renames `dir` to `dir`.damaged, in place of an earlier one: kept for analysis.  Negative errno */
NODISCARD int state_dir_set_aside(const char *dir);

#endif /* BASE_SYS_STATE_FILE_H */
