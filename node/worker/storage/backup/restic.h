/* node/worker/storage/backup/restic.h - Runs restic on the repository of one volume: docs/decisions/volume-sets.md. Blocks.
 *
 * Secrets are files in memory, which restic and ssh open through /proc. The file with the keys for S3 is
 * written here, and is never the user's. Each run of restic waits for its turn in queue.h. */
#ifndef NODE_WORKER_STORAGE_BACKUP_RESTIC_H
#define NODE_WORKER_STORAGE_BACKUP_RESTIC_H

#include "base/sys/file.h"
#include "base/threads/background_job.h"
#include "node/shared/object/volume_backup.h"
#include "node/worker/space/space_rules.h"
#include "node/worker/storage/backup/history.h"
#include "node/worker/storage/backup/restic_output.h"

#define RESTIC_ARGS_MAX 1000

struct restic {
    struct background_job *job;
    const char *dir; /* in which it runs, and keeps its temporary files */
    struct path repository;
    enum repository_kind kind;
    struct slice server;
    struct slice host; /* as the queue counts its connections */
    mono_ns since;     /* the queue prefers the older job */
    struct id node;    /* that runs it; the caller sets it, for the name in restic's locks */
    int password_fd, credentials_fd, host_key_fd;
    int authorities_fd; /* the certificates in the credentials for S3, or -1 */
    /* A stored repository may have been made with the bytes of a password in UTF-16, from which
     * restic reads another password. This file has them, and is tried second. -1 for other passwords. */
    int undecoded_password_fd;
    enum restic_cause *out_cause; /* gets the cause of each run that fails; may be NULL */
    /* For background_job_call(), with the text of why restic tries again, or "" when that is over. May be NULL. */
    void (*on_complaint)(struct background_job *bg, void *words);
};

/* Borrows `s` and `dir`. restic_close() also after an error. Errors are explained in the background job's
 * error message. */
NODISCARD int restic_open(struct restic *r, struct background_job *bg,
                          const struct backup_settings *s, const char *volume, const char *dir,
                          struct slice password, struct slice credentials);
void restic_close(struct restic *r);

/* `args` ends with NULL.
 *   ERR_NOT_FOUND: there is no repository, as far as restic can tell
 *   -ENODATA: it has made a snapshot that lacks files; -ENOSPC, -EIO, .. */
NODISCARD int restic_run(const struct restic *r, const char *const *args);
#define RESTIC(r, ...) restic_run(r, (const char *const[]){ __VA_ARGS__, NULL })

/* The same for a short command, the first of a job. It ends as soon as a server refuses it, and after a short time
 * if none answers: restic itself would try for 15 minutes. */
NODISCARD int restic_probe(const struct restic *r, const char *const *args);
#define RESTIC_PROBE(r, ...) restic_probe(r, (const char *const[]){ __VA_ARGS__, NULL })
/* Checks that a remote repository is reachable. Uses restic_probe() to read the repository's
 * configuration, and changes nothing. */
NODISCARD int restic_reach(const struct restic *r);

/* As restic_reach(), but also writes a lock. It succeeds even if that cannot be deleted again. */
NODISCARD int restic_try_writing(const struct restic *r);

/* The first command of a backup, as restic_probe(). It removes the locks that are stale.
 * Returns 1 if the storage refuses that. */
NODISCARD int restic_unlock(const struct restic *r);

/* Creates the repository, in the format that every version of restic reads. */
NODISCARD int restic_init(const struct restic *r);

/* As restic_run(), for a command that deletes.  -EROFS: the storage has refused that, whatever restic's exit status */
NODISCARD int restic_delete(const struct restic *r, const char *const *args);
#define RESTIC_DELETE(r, ...) restic_delete(r, (const char *const[]){ __VA_ARGS__, NULL })

/* Frees the space of removed snapshots, and fails as restic_delete(). It succeeds without doing so while
 * a snapshot lacks data, which restic_check() reports. */
NODISCARD int restic_prune(const struct restic *r);

/* Checks the repository's structure and `part` of its data, without a lock. It ends early if the index is wrong.
 * Damage is no error, but is described in *out. */
NODISCARD int restic_check(const struct restic *r, struct data_part part,
                           struct restic_damage *out);

/* As restic_run(), and appends restic's output to `out`. */
NODISCARD int restic_capture(const struct restic *r, const char *const *args, struct buf *out);

/* As restic_run(); *out is what it prints, owned, or NULL. */
NODISCARD int restic_json(const struct restic *r, const char *const *args, struct json_t **out);
#define RESTIC_JSON(r, out, ...) \
    restic_json(r, (const char *const[]){ __VA_ARGS__, "--json", NULL }, out)

/* The snapshots of all clusters. *out is owned, also after an error. */
NODISCARD int restic_list(const struct restic *r, struct backup_history *out);

/* Puts data/ and `labels` into its directory, with holes for zeros.
 *   -ENOSPC: it has reached `min_free`; ERR_MALFORMED: the snapshot lacks one of the two */
NODISCARD int restic_restore(const struct restic *r, const char *id,
                             const struct disk_limit *min_free);

/* The same, but succeeds with what can be read of a damaged snapshot. `skipped` then names the other files, which
 * may be missing or incomplete; `labels` may be among them. */
NODISCARD int restic_salvage(const struct restic *r, const char *id,
                             const struct disk_limit *min_free, struct errmsg *skipped);

#endif /* NODE_WORKER_STORAGE_BACKUP_RESTIC_H */
