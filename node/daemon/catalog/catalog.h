/* node/daemon/catalog/catalog.h - Reads and writes catalogs on a manager. A catalog is the restic
 * repository that holds the manifests of stack backups; see docs/formats/stack-backups.md.
 *
 * The code in node/manager/stacks/backup decides which jobs are due, and the leader runs
 * them. Any manager can list and restore backups for a client. */
#ifndef NODE_DAEMON_CATALOG_CATALOG_H
#define NODE_DAEMON_CATALOG_CATALOG_H

#include "node/daemon/member/member.h"
#include "node/shared/object/catalog.h"

struct catalog;

/* All fields are borrowed. `member` must stay valid until catalog_close() is called, and the other
 * fields until its `on_closed` callback runs. */
struct catalog_config {
    uv_loop_t *loop;
    struct member *member;
    struct runtime *runtime;
    const char *state_dir, *run_dir;
};

NODISCARD int catalog_open(const struct catalog_config *cfg, struct catalog **out); /* -ENOMEM */
void catalog_tick(struct catalog *c);
/* Cancels all jobs, and calls `on_closed` when they have stopped. */
void catalog_close(struct catalog *c, void (*on_closed)(void *ctx), void *ctx);

/* Starts a job that lists or restores backups. `request` and `author` are copied; `author` may be
 * NULL. `done` is called exactly once, possibly before this function returns. A restore calls
 * `done` as soon as the deploy of the restored stack has begun. */
void catalog_ask(struct catalog *c, enum catalog_use use, const struct catalog_request *request,
                 const char *author, catalog_done done, void *owner);

#endif /* NODE_DAEMON_CATALOG_CATALOG_H */
