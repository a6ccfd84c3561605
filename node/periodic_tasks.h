/* node/periodic_tasks.h - Runs the daemon's periodic tasks, which look after disk space, unused images,
 * scheduled backups, the routes and certificates of the HTTPS proxy, the usage of tasks, upgrades
 * and reboots. */
#ifndef NODE_PERIODIC_TASKS_H
#define NODE_PERIODIC_TASKS_H

#include "node/host/daemon_options.h"
#include "node/member/member.h"

struct upkeep;

/* Call when the runtime is ready. Borrows the arguments until upkeep_close(), which must also follow
 * an error.  -ENOMEM */
NODISCARD int upkeep_open(uv_loop_t *loop, const struct daemon_options *options,
                          struct runtime *runtime, struct member *member, struct upkeep **out);
/* Accepts NULL, and then calls `on_closed` at once. */
void upkeep_close(struct upkeep *u, void (*on_closed)(void *ctx), void *ctx);

/* Any event of a container. Accepts NULL. */
void upkeep_on_container(struct upkeep *u, const struct container_info *info);

#endif /* NODE_PERIODIC_TASKS_H */
