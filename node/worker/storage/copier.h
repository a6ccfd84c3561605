/* node/worker/storage/copier.h - Carries out this node's commands for copies of volumes
 * (node/shared/object/volume_copy.h), and clears away the copies for which it has none: a complete
 * one becomes a volume, and the others are deleted. */
#ifndef NODE_WORKER_STORAGE_COPIER_H
#define NODE_WORKER_STORAGE_COPIER_H

#include "base/errmsg.h"
#include "node/shared/object/deletion.h"
#include "node/shared/object/dispatch.h"
#include "node/shared/translate/translate.h"
#include "node/worker/peer/requests.h"
#include "node/worker/space/space_rules.h"

/* All is borrowed until the copier is closed. */
struct copier_config {
    uv_loop_t *loop;
    struct links *links;
    struct runtime *runtime;
    struct images *images;
    const char *state_dir, *run_dir; /* the daemon's */
    struct disk_limit min_free; /* with less, the node would refuse the task of a moved volume */
    struct id node_id;
    const struct node_description *description;
    void *ctx;
    translate_find find_data;                              /* what is assigned to this node */
    void (*send)(void *ctx, const struct dispatch *frame); /* to the leader; may be lost */
    void (*find_needs)(void *ctx, const char *name, volume_needs_found done, void *owner);
};

NODISCARD int copier_open(const struct copier_config *cfg, struct copier **out); /* -ENOMEM */
/* Cancels what runs, and waits for it. */
void copier_close(struct copier *c, void (*on_closed)(void *ctx), void *ctx);

/* All commands of this node; copies. The runtime is ready. */
void copier_command(struct copier *c, const struct copy_command_list *commands);

/* To the process of a mirrored copy, if this node has a command for it. Borrows `fd`. */
void copier_pass_connection(struct copier *c, const struct id *copy, bool is_from_holder, int fd);

/* Begins a call about the points of a copy. It takes the call's socket unless it fails at once.
 *   ERR_UNAVAILABLE: `c` is NULL, or this node does not hold that copy with points */
struct files_call;
NODISCARD int copier_read_points(struct copier *c, const struct id *copy,
                                 const struct files_call *call);

/* Whether this node holds a volume that its mirror could take over. */
bool copier_holds_mirrored(struct copier *c);

/* When the machine begins to shut down: the mirrors here let their holders continue alone. */
void mirrors_depart(const char *state_dir);

/* When no container runs any more: flushes and unmounts the mirrored volumes, and ends the processes of
 * all copies. Logs and fails if a flush has not ended by `deadline`, or has stalled. Blocks. */
NODISCARD int mirrors_shut_down(const char *state_dir, const char *run_dir, mono_ns deadline);

/* For a node that has left its cluster: a warning that names its complete copies, or "". Blocks briefly. */
void copier_describe_left(const char *state_dir, struct errmsg *out);

/* Appends to `out` the leftover copies of volumes on this node's disk, which are to become volumes
 * of their own. A copy is left over if the managers have sent no command for it. Skips incomplete
 * file copies, files restored from a backup or point, and replicas of removed volumes. `c` may be
 * NULL. Blocks briefly. Returns 0 or -ENOMEM. */
NODISCARD int copier_list_pending(struct copier *c, const char *state_dir,
                                  struct pending_copy_list *out);

/* Calls `each` for the same copies, and also for those that have a command. It stops at -ENOMEM from `each`,
 * and returns that. Blocks briefly. */
struct disk_copy;
NODISCARD int copier_each_copy(const char *state_dir,
                               int (*each)(void *ctx, const struct disk_copy *copy), void *ctx);

/* Serves another node's PEER_VOLUME_FILES, PEER_VOLUME_SYNC or PEER_MIRROR request. The request
 * names a copy of a volume. Returns ERR_FORBIDDEN unless the managers have told this node to accept
 * data for that copy from the requesting node. */
int copier_serve(const struct peer_call *call);

#endif /* NODE_WORKER_STORAGE_COPIER_H */
