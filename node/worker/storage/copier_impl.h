/* node/worker/storage/copier_impl.h - Declares what the files that copy volumes on a node share: the state of
 * each copy, and the work for each command. */
#ifndef NODE_WORKER_STORAGE_COPIER_IMPL_H
#define NODE_WORKER_STORAGE_COPIER_IMPL_H

#include "base/collections/list.h"
#include "base/sys/file.h"
#include "base/sys/process.h"
#include "base/threads/background_job.h"
#include "mirror/protocol/mounting.h"
#include "mirror/protocol/space.h"
#include "node/shared/object/labels.h"
#include "node/worker/storage/backup/restic.h"
#include "node/worker/storage/copier.h"
#include "node/worker/storage/pace.h"
#include "node/worker/storage/transfer/changes.h"
#include "node/worker/storage/transfer/relay.h"
#include "runtime/withdrawal.h"

#define VOLUMES_DIR "runtime/volumes"

struct oldest_removed {
    struct path name;
    uint64_t expires; /* Unix time in seconds; 0: no removed volume was found */
};

struct copier {
    struct copier_config cfg;
    struct path volumes_dir, copies_dir;
    struct list copies;
    struct list readings; /* struct point_reading */
    uv_timer_t timer;
    mono_ns repeated_at; /* when reports were last repeated */
    mono_ns expired_at;  /* when the last search for expired volumes began */
    /* The oldest of the removed volumes whose data is still kept. It is deleted early if the disk
     * is full. */
    struct oldest_removed gives_way;
    /* The volumes that are due for deletion, and await the leader's confirmation. They have
     * expired, or have been chosen to free space on a full disk. */
    struct str_list expired;
    /* How many callbacks the copier is waiting for. There is one for each call to the runtime, one
     * for each entry of `readings`, and one while `timer` is being closed. */
    size_t calls;
    void (*on_closed)(void *ctx); /* non-NULL while the copier is closing */
    void *closed_ctx;
    bool has_swept;
    /* True if the last list of commands from the managers reached the limit of COPY_COMMANDS_MAX
     * entries, so that some commands may be missing. */
    bool may_lack_commands;
};

/* A request about the past of a mirrored volume: points.c. */
struct point_reading {
    struct list link;
    struct id id;
    struct background_job job;
};

/* One background job at a time works on a copy: its command, a request of the sender, or its removal. */
struct copy {
    struct list link;
    struct copier *copier;
    struct id id;
    struct path dir;
    struct copy_command wanted; /* the latest command from the managers */
    struct copy_report report;  /* the status of the most recently started command */
    char *obstacle;             /* the error of the last attempt, which will be retried */
    /* The size that a mirrored volume needs to hold the incoming files. It is 0 until the volume
     * proves too small. */
    uint64_t needed_size;
    /* The ID of the separate `struct copy` that manages the volume's disk image. It is set only for
     * a job (such as a restore) on a mirrored volume whose holder is this node. */
    struct id image;
    bool is_wanted, is_busy, is_swept;
    mono_ns retry_at, sweep_at;
    struct background_job job;
    struct pace_meter meter;
    /* While files are copied into an image: the bytes that have reached its disk. The job's own count
     * runs ahead by what the page cache holds, and stands still during the flush. */
    _Atomic uint64_t image_written;

    struct relay *relay;
    int socket;

    /* set.c */
    unsigned meetings;
    bool is_waiting;
    wall_ns met_at;

    /* The sender */
    struct withdrawal withdrawal;
    struct baseline baseline;
    struct peer_stream *question;
    wall_ns taken_at;
    /* If a backup reads its files from a rewind point, this is that point's time. Otherwise 0. */
    wall_ns point_at;
    /* A backup's point or btrfs snapshot has all writes from before `synced_at`, and none from after
     * `captured_at`. Both are 0 if the backup reads a copy. */
    wall_ns synced_at, captured_at;
    int form; /* the enum saved_form of what a backup saves */

    /* A mirrored copy */
    struct process_child server, mounter, loss_finder, write_back, trimmer;
    bool remounts_sync; /* the last remount asked for synchronous writes */
    mono_ns find_losses_at;
    /* After a disk error, the process that serves this copy is not restarted before this time. */
    mono_ns restart_at;
    struct mounting mounting;
    struct trimming trimming;
    /* Set while a plain volume is converted to a mirrored one, once a first pass has copied all
     * files into the new disk image. Only files that have changed since that pass (see `baseline`)
     * remain to be copied. */
    bool is_precopied;
    /* How many bytes the volume's rewind points occupy on disk, as last reported by the
     * `shoal-mirror` process. */
    uint64_t points_used;
    uint64_t points_budget; /* as that process was last told */
    bool has_reported;
    bool is_urgent; /* its next report may start a failover */
    /* If the volume is waiting for free disk space so that it can grow, this is how many bytes it
     * needs. Otherwise 0. The node frees the space by lowering the space limits for rewind
     * points. */
    uint64_t awaited_room;
    /* While direct connections to the mirror fail, this is the time of the next attempt to relay
     * the traffic through the daemons instead. It is 0 if no attempt is scheduled. */
    struct relay_state {
        mono_ns at;
        bool was_relayed;
    } to_mirror, to_spare;
    mono_ns flushed_until; /* the last progress of the present mount's write-back; 0: none yet */
    bool may_serve;
    /* The protocol version that the volume's `shoal-mirror` process last reported. */
    unsigned protocol;
    int wake; /* an eventfd on which its job waits, if above 0 */

    bool lacks_repository; /* a listing of backups has found no repository */

    /* The receiver */
    uint64_t room;
    bool lacks_copy;
    struct volume_sync sync;
    struct peer_reply *reply;
};

/* Returns NAME.copied-ID. */
struct path names_copied(const char *volume, const struct id *copy);

static inline struct copy *copy_of(struct background_job *bg)
{
    return CONTAINER_OF(bg, struct copy, job);
}

/* Whether the command replaces a volume's data with a backup or with another volume's data, or
 * reverts such a replacement. */
static inline bool command_replaces_data(const struct copy_command *c)
{
    return (c->action == COPY_INSTALL || c->action == COPY_UNINSTALL) &&
           (c->backup != NULL || !str_is_empty(c->source));
}

/* copier.c */
struct path copy_data_dir(const struct copy *c, const char *volume);
NODISCARD int copy_labels(const struct str_map *of_volume,
                          struct str_map *out); /* that go with its data */
struct copy *copier_find(struct copier *c, const struct id *id);
NODISCARD int copy_start(struct copy *c, int (*run)(struct background_job *bg),
                         void (*done)(struct background_job *bg, int err));
void copy_ended(struct copy *c); /* a job's `done` callback must call this last */
void copy_report_change(const struct copy *c);
/* Repeats the reports of all urgent copies, unless that has just been done. */
void copier_repeat_urgent(struct copier *c);
/* Returns whether a job is replacing the files of a mirrored volume. `image` is the volume's
 * replica (disk image) on its holder. The volume must stay mounted while that job runs. */
bool copy_is_being_filled(const struct copy *image);

/* Whether the managers will answer the job's `needed_size` with a larger volume. */
static inline bool copy_may_grow(const struct copy *c)
{
    return c->report.command.may_grow && c->needed_size != 0;
}
/* Lets a job retry at once if it has failed to replace the files of a mirrored volume. `image` is
 * the struct that manages the volume's disk image. Call this after the volume has been remounted or
 * has grown. */
void copy_resume_filling(const struct copy *image);
void copier_call_ended(struct copier *c); /* decrements `calls`; may free the copier */

/* names.c, for the volume of the command */
NODISCARD int names_create(struct background_job *bg, const char *volume);
NODISCARD int names_set_aside(struct background_job *bg, const char *data_dir,
                              enum copy_action how);
NODISCARD int names_install_as(struct background_job *bg); /* what is fetched, as a new volume */
NODISCARD int names_while_unused(struct background_job *bg, int (*pass)(void *job));
/* Add and remove NAME.removed-ID as the stand-in (mirrored.h) of this copy's image. */
void names_add_stand_in(struct background_job *bg, const char *volume);
void names_remove_stand_in(struct background_job *bg, const char *volume);

/* trial.c */
NODISCARD int trial_run(struct copy *c); /* once all of its set are fetched */
NODISCARD int
trial_clear(struct copy *c); /* removes its container, before the copy's directory goes */

/* retention.c: removes old snapshots, also from `h` */
NODISCARD int retention_apply(struct copy *c, const struct restic *r, struct backup_history *h);

/* send.c: fails if a container that is not a task runs with the volume */
NODISCARD int copy_refuse_standalone(struct copy *c);

/* send.c: copy the volume into the directory `into` of this node, in rounds while it is in use, and at last when
 * it is not. They leave the thread in a mount namespace, as rsync.h says. */
NODISCARD int send_live_into(struct copy *c, const char *into);
NODISCARD int send_last_into(struct copy *c, const char *into);

/* What runs for a command: send.c, receive.c, names.c */
int run_send(struct background_job *bg);
int run_check(struct background_job *bg);
int run_prepare(struct background_job *bg);
int run_install(struct background_job *bg);
int run_uninstall(struct background_job *bg);
int run_retire(struct background_job *bg);
int run_backup(struct background_job *bg); /* backup.c */
int run_hook(struct background_job *bg);   /* hook.c */
int run_point(struct background_job *bg);  /* points.c */

/* Preserves a leftover copy of a volume as a new volume with another name. This applies to a
 * complete copy that the managers' commands no longer mention. See names.c. */
int keep_without_command(struct background_job *bg);
/* Returns whether the files in `dir` were restored, either from a backup or from a point. See
 * backup.c. */
bool copy_is_fetched(const char *dir);

#endif /* NODE_WORKER_STORAGE_COPIER_IMPL_H */
