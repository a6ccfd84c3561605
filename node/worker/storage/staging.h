/* node/worker/storage/staging.h - Manages the directory in which a node keeps a copy of another node's
 * volume. Blocks.
 *
 *     data/        what the sender writes to
 *     copy-TIME/   the last complete copy; data/ begins as hard links to its files, which rsync replaces
 *     ready        data/ is whole, and waits for the other copies of its set
 *     installed    the name of the copy that has become the volume
 *     volume       the name of the volume
 *     epoch        the latest epoch of the claim in which it has received data
 *
 * Each call can be repeated after a crash. */
#ifndef NODE_WORKER_STORAGE_STAGING_H
#define NODE_WORKER_STORAGE_STAGING_H

#include "base/errmsg.h"
#include "base/sys/file.h"
#include "base/threads/background_job.h"
#include "node/worker/peer/requests.h"
#include "node/worker/space/space_rules.h"

/* Makes data/.  -ENOSPC: `room` more bytes would leave less than `min_free`, which may be NULL */
NODISCARD int staging_prepare(const char *dir, uint64_t room, const struct disk_limit *min_free,
                              struct errmsg *f);

/* Frees the files of data/ that the complete copy does not share. They are missing then, not outdated, so
 * the next round sends them whatever its baseline says. */
void staging_drop_partial(const char *dir);

/* The name outlasts the commands, so that a copy without any can be kept under it. "": it is not known. */
NODISCARD int staging_set_name(const char *dir, const char *volume, struct errmsg *f);
struct path staging_name(const char *dir);

/* The epoch only grows. 0: it is not known. */
NODISCARD int staging_set_epoch(const char *dir, uint64_t epoch, struct errmsg *f);
uint64_t staging_epoch(const char *dir);

/* A volume's data becomes the complete copy, and leaves an empty directory. */
NODISCARD int staging_take(const char *dir, const struct volume_sync *meta, const char *data_dir,
                           struct background_job *bg);

/* Afterwards there is no complete copy. Quick: the files stay, for the removal of `dir`. */
NODISCARD int staging_discard(const char *dir, struct errmsg *f);

/* Brings data/ to the disk. With a time, it becomes the complete copy: in a set, all do with the last. */
NODISCARD int staging_sync(const char *dir, const struct volume_sync *request, struct errmsg *f);

/* 1: there is a complete copy, and *out is the request that completed it, owned; `out` may be NULL.
 * 0: the copy is installed.
 *   ERR_NOT_FOUND: there is certainly none */
NODISCARD int staging_describe(const char *dir, struct volume_sync *out, struct errmsg *f);

/* The copy takes the place of `data_dir`.  -ENOTEMPTY: nothing is overwritten */
NODISCARD int staging_install(const char *dir, const char *data_dir, struct background_job *bg);
/* The reverse. 1: it was installed. */
NODISCARD int staging_uninstall(const char *dir, const char *data_dir, struct background_job *bg);

/* Moves the files that are staged in `dir` back to the volume that they came from. `data_dir` is
 * that volume's data directory. Afterwards, nothing is staged in `dir`. */
NODISCARD int staging_give_back(const char *dir, const char *data_dir, struct background_job *bg);

/* Whether staging_install() has begun to turn the copy in `dir` into a volume. Stays true if that
 * call then fails. */
bool staging_has_begun_install(const char *dir);

/* Returns the path of the newest complete copy of the volume in the staging directory `dir`. */
struct path staging_files(const char *dir);

#endif /* NODE_WORKER_STORAGE_STAGING_H */
