/* node/daemon/backup_timer.h - Makes backups of the cluster on a schedule, for as long as this node
 * is a manager.
 *
 * The schedule follows the newest file in the directory, so a restart neither adds nor delays a backup.
 * Failures are logged and retried. */
#ifndef NODE_DAEMON_BACKUP_TIMER_H
#define NODE_DAEMON_BACKUP_TIMER_H

#include <uv.h>

#include "node/shared/backup/backup.h"

struct backup_timer;

typedef void (*backup_refreshed)(void *owner, int err, const struct errmsg *why);

struct backup_timer_config {
    uv_loop_t *loop;
    const char *dir; /* borrowed until the process exits */
    mono_ns interval;
    unsigned keep; /* at least 1 */

    void *ctx;
    /* Calls `done` once, when the store is up to date. False: not a manager; `done` is not called. */
    bool (*refresh)(void *ctx, backup_refreshed done, void *owner);
    int (*draft)(void *ctx, struct backup_draft *out, struct errmsg *why);
};

NODISCARD int backup_timer_open(const struct backup_timer_config *cfg,
                                struct backup_timer **out); /* -ENOMEM */
/* Completes a backup that is being written. Only `on_closed` is called from now on. */
void backup_timer_close(struct backup_timer *t, void (*on_closed)(void *ctx), void *ctx);

#endif /* NODE_DAEMON_BACKUP_TIMER_H */
