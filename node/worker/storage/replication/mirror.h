/* node/worker/storage/replication/mirror.h - Carries out the command for one copy of a mirrored volume. All but the
 * first call are for the thread of the copy's background job. */
#ifndef NODE_WORKER_STORAGE_REPLICATION_MIRROR_H
#define NODE_WORKER_STORAGE_REPLICATION_MIRROR_H

#include "mirror/ext4.h"
#include "mirror/point_view.h"
#include "node/shared/object/volume_mirror.h"
#include "node/worker/storage/copier_impl.h"

/* mirror_process.c */
struct path mirror_dir(const struct copy *c);

/* Returns a connection to the copy's process, which it starts if there is none.
 *   ERR_NOT_FOUND: the copy is missing or damaged */
NODISCARD int mirror_connect(struct copy *c);

/* Starts `shoal-mirror mount` or `unmount` as the copy's `mounter`. */
NODISCARD int mirror_start_mounter(struct copy *c, const char *verb, const char *volume);

/* The same without a daemon, for the copy in `dir` and the volume's directory `target`. */
NODISCARD int mirror_run_mounter(struct process_child *child, const char *verb, const char *dir,
                                 const char *target, const char *run_dir, struct errmsg *why);

/* Keeps a process running that writes the mount on `target` back. Returns what write_back_progress() does. */
mono_ns mirror_keep_writing_back(struct copy *c, const char *target);

/* Kills the containers that run with the volume. Returns how many run, or may yet start. */
size_t mirror_kill_users(struct copy *c, const char *volume);

/* Ends the copy's process, and with it the mount and its containers. */
NODISCARD int mirror_stop(struct copy *c, const char *volume);

/* mirror_data.c */
NODISCARD int mirror_make(struct copy *c, uint8_t out_key[MIRROR_KEY_LEN]);
/* Makes an image with an empty file system, and no state yet. `reserved` is 0 unless it is thin. */
NODISCARD int mirror_make_blank(struct copy *c, uint64_t size, uint64_t reserved);
NODISCARD int mirror_read_key(const struct copy *c, uint8_t out_key[MIRROR_KEY_LEN]);
bool mirror_is_unused(const char *dir); /* no process has ever served the image */
NODISCARD int mirror_allocate(struct copy *c, uint64_t size);

/* The volume's name leads to this copy, or no longer does. Plain data under it is set aside. */
NODISCARD int mirror_take_name(struct copy *c);
NODISCARD int mirror_give_name(struct copy *c, const char *volume);

/* If the copy is an image, these take it out of service. The second then turns it into a complete copy in
 * staging, and the third deletes it. An orphan has no command, and may have been a mirror. */
NODISCARD int mirror_release(struct copy *c);
NODISCARD int mirror_extract(struct copy *c, bool is_orphan);
NODISCARD int mirror_discard(struct copy *c);

/* Sets what the image in `dir` tells about its data. False: it was never used, and has none. On any thread. */
bool mirror_describe(const char *dir, struct disk_copy *out);

/* Returns whether a user removed the mirrored volume while it was mounted on this node. */
bool mirror_is_removed(const struct copy *c);
/* Starts to save the data of a removed mirrored volume, which is kept for a day in case the user
 * wants it back. Copies the files from the disk image to `c->dir`. Also creates the marker file
 * MIRROR_REMOVED there, so that the files later become the volume NAME.removed-ID.
 *
 * If copying fails, the disk image stays for another attempt, and a stand-in lists it under that
 * name. The disk image is deleted when a user removes the stand-in, when the day is over, or when
 * the node's free space is down to its reserve. */
NODISCARD int mirror_extract_removed(struct copy *c);

/* mirror_losses.c. Fills in `lost_files`, with a placeholder while a child process looks for the names. */
void mirror_name_losses(struct copy *c, struct mirror_status *s);

/* mirror_space.c. For each round of a copy whose mount would be on `target`, where the round has found `fs`.
 * Completes `s` if the copy is thin. */
void mirror_follow_space(struct copy *c, const char *target, const struct ext4_state *fs,
                         struct mirror_status *s);

/* points.c, on the loop. Accepts NULL. */
bool copy_serves_points(const struct copy *c);

/* backup_point.c, for the job of a backup. The first returns 1 if a point of now is mounted on the
 * job's directory `data`, and 0 if a volume of its set keeps no points. `view` starts as zeros. Call the
 * second in any case; it returns `err`. */
NODISCARD int mirror_mount_for_backup(struct copy *c, struct point_view *view);
NODISCARD int mirror_unmount_after_backup(struct copy *c, struct point_view *view, int err);

/* mirror.c */
int run_mirror(struct background_job *bg);

/* Returns how many bytes the volume's points (saved past states) may use. Call this function on
 * the thread that runs `c->job`. It is defined in points_space.c. */
uint64_t mirror_points_budget(struct copy *c, const struct points_command *points);
/* Asks this node's volumes to delete rewind points until `bytes` of disk space are free. Returns
 * true if the caller should wait for the space. Returns false if the space is free already, or
 * cannot be freed this way. Pass 0 as `bytes` to withdraw the request. */
bool mirror_await_room(struct copy *c, uint64_t bytes);

/* mirror_connections.c */
NODISCARD int mirror_accept_relay(const struct peer_call *call);
/* If the holder and the mirror cannot connect directly, this function makes the daemons of their
 * nodes relay the traffic. Call it on the thread that runs `c->job`. */
void mirror_relay_if_cut_off(struct copy *c, const struct mirror_status *s, mono_ns now);

#endif /* NODE_WORKER_STORAGE_REPLICATION_MIRROR_H */
