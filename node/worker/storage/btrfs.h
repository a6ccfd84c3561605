/* node/worker/storage/btrfs.h - Gives a backup a consistent view of a volume on btrfs, by a snapshot instead
 * of a copy or a freeze. Blocks. */
#ifndef NODE_WORKER_STORAGE_BTRFS_H
#define NODE_WORKER_STORAGE_BTRFS_H

/* For the thread of a background job, which it leaves in a mount namespace of its own: there `dir`/data shows a
 * snapshot of `data_dir`. False: it is not on btrfs, has subvolumes, or the snapshot has failed. */
bool btrfs_snapshot(const char *data_dir, const char *dir);

/* Replaces the snapshot that this thread has taken by a new one. */
bool btrfs_snapshot_renew(const char *data_dir, const char *dir);

/* If there is one; also that of a daemon that was killed. */
void btrfs_snapshot_remove(const char *dir);

#endif /* NODE_WORKER_STORAGE_BTRFS_H */
