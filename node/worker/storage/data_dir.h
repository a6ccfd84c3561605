/* node/worker/storage/data_dir.h - Moves data into and out of a volume's directory, which may be a mount point.
 *
 * For the thread of a copy's background job, while nothing uses the volume. */
#ifndef NODE_WORKER_STORAGE_DATA_DIR_H
#define NODE_WORKER_STORAGE_DATA_DIR_H

#include "base/threads/background_job.h"

bool data_dir_is_empty(const char *dir); /* or absent */

/* ERR_IN_USE: it is a mount point with data, and its file system is not known to be local. */
NODISCARD int data_dir_check_local(const char *dir, struct errmsg *why);

/* Renames, and brings the new name to the disk.  -ENOTEMPTY */
NODISCARD int data_dir_rename(const char *from, const char *to);

/* The directory `from` takes the place of the empty `data_dir`.  -ENOTEMPTY, -ENOSPC */
NODISCARD int data_dir_fill(struct background_job *bg, const char *from, const char *data_dir);
/* The reverse; it leaves an empty `data_dir`. */
NODISCARD int data_dir_vacate(struct background_job *bg, const char *data_dir, const char *to);

/* Marks `data_dir` as incomplete if the command restores or adopts that volume. To fill it ends the mark. */
void data_dir_mark_if_replaced(struct background_job *bg, const char *data_dir);

/* After a crash in either, empties a mount point that has only a part of the data. */
bool data_dir_needs_recovery(struct background_job *bg, const char *data_dir);
NODISCARD int data_dir_recover(struct background_job *bg, const char *data_dir);

/* Whether both disks have room to vacate `data_dir`, and then to fill it with `from`.  -ENOSPC, -EROFS, ERR_IN_USE */
NODISCARD int data_dir_check_exchange(struct background_job *bg, const char *from,
                                      const char *data_dir);

/* Checks whether the files in `from` would fit into the mirrored volume on `data_dir` once its
 * present files are gone. If not, fails with data_dir_refuse_as_too_small(). The check is an
 * estimate, so a result of 0 does not guarantee that the files fit. */
NODISCARD int data_dir_check_image(struct background_job *bg, const char *from,
                                   const char *data_dir);
/* Reports that the mirrored volume is too small for the files in `from`, and returns -ENOSPC.
 * Puts the required size into the error message and into `copy_of(bg)->needed_size`. */
NODISCARD int data_dir_refuse_as_too_small(struct background_job *bg, const char *from,
                                           const char *data_dir);

#endif /* NODE_WORKER_STORAGE_DATA_DIR_H */
