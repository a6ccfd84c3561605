/* node/daemon/catalog/job.h - Declares what the files of this folder share. A job runs on its own thread, and reaches the
 * cluster through background_job_call(). Errors are explained in `bg.errmsg`. */
#ifndef NODE_DAEMON_CATALOG_JOB_H
#define NODE_DAEMON_CATALOG_JOB_H

#include "base/collections/list.h"
#include "node/daemon/catalog/catalog.h"
#include "node/manager/role/manager.h"
#include "node/manager/stacks/backup/stack_backup.h"
#include "node/worker/storage/backup/restic.h"

struct catalog {
    struct catalog_config cfg; /* `member` is NULL while the catalog closes */
    struct list jobs;
    size_t job_count;
    void (*on_closed)(void *ctx);
    void *closed_ctx;
};

struct catalog_job {
    struct list link;
    struct catalog *catalog;
    struct background_job bg;
    int (*run)(struct catalog_job *j);
    struct id id, cluster, node;
    /* `memory_dir` is for files with secrets, `disk_dir` for large files. */
    struct path memory_dir, disk_dir;
    struct catalog_request request;
    struct restic restic;    /* opened on the catalog's repository */
    enum restic_cause cause; /* of restic's last failure */
    struct stack_manifest manifest;
    struct catalog_answer answer;

    /* Set only if a client has requested the job (a listing or a restore): */
    catalog_done done;
    void *owner;
    char *author;

    /* Set only if the leader has started the job by itself: */
    enum catalog_work work;
    char *repository;            /* for the event loop; the thread has its own in `request` */
    struct stack_backups record; /* the stack's backup state when the job started */
    struct str_list unfinished;  /* the IDs of all stacks' backups that are under way */
    char snapshot[65];           /* the ID of the backup that the job has saved */
    struct errmsg shortfall;     /* what is missing from the saved backup, or "" */
    struct errmsg left_out;      /* the images that it may lack, and does */
    const char *remark;          /* about the repository, or NULL */
    wall_ns restored_at;         /* of the stack's last restore that its history has, or 0 */
    wall_ns restored_from;       /* the time of that restore's backup */
    struct errmsg missing;       /* as in `record` */
    wall_ns rival_at;            /* as in `record` */
    bool is_catalog_damaged;     /* so an earlier archive of images may be incomplete */
};

static inline struct catalog_job *job_of(struct background_job *bg)
{
    return CONTAINER_OF(bg, struct catalog_job, bg);
}

/* --- job.c */

/* Returns the manager that runs on this node. Use this function only on the event loop, inside a
 * callback of background_job_call().
 *
 * Returns NULL if the job was cancelled or the manager is stopping. The callback should then simply
 * return; background_job_call() will fail with ERR_UNAVAILABLE. */
struct manager *job_manager(struct background_job *bg);

/* Changes the cluster's state: runs `decide` on the event loop to build a transaction, and proposes
 * that transaction through Raft. Starts over if it conflicts with a concurrent change, but gives up
 * after ATTEMPTS_MAX attempts. */
NODISCARD int job_propose(struct catalog_job *j, int (*decide)(struct admit *a, void *arg),
                          void *arg);

/* Opens the restic repository of the volume `name`, or the catalog's if `name` is CATALOG_NAME. The
 * caller must call restic_close(), also after an error. */
NODISCARD int job_open_repository(struct catalog_job *j, const char *name, struct restic *out);

/* Lists the catalog's snapshots into *h, which must be zeroed or hold an earlier list. */
NODISCARD int job_list(struct catalog_job *j, struct backup_history *h);

/* Reads the manifest of one of those snapshots. The caller owns *out, also after an error. */
NODISCARD int job_read_manifest(struct catalog_job *j, const char *snapshot,
                                struct stack_manifest *out);

int job_run(struct background_job *bg);

/* --- What a job runs: save.c and restore.c */

int catalog_test_keys(struct catalog_job *j);
int catalog_save(struct catalog_job *j);
int catalog_list(struct catalog_job *j);
int catalog_restore(struct catalog_job *j);

/* --- images.c and certificates.c. What cannot be saved is noted in `shortfall`. */

/* Backs up the container images listed in `j->manifest`. `h` lists the snapshots in the job's
 * restic repository, and is updated if this function adds one. */
NODISCARD int catalog_save_images(struct catalog_job *j, struct backup_history *h);
NODISCARD int catalog_restore_images(struct catalog_job *j);
NODISCARD int catalog_read_certificates(struct catalog_job *j);

#endif /* NODE_DAEMON_CATALOG_JOB_H */
