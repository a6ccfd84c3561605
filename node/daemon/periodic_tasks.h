/* node/daemon/periodic_tasks.h - Runs the daemon's periodic tasks, which look after disk space, unused images,
 * scheduled backups, the routes and certificates of the HTTPS proxy, the usage of tasks, upgrades
 * and reboots. */
#ifndef NODE_DAEMON_PERIODIC_TASKS_H
#define NODE_DAEMON_PERIODIC_TASKS_H

#include "node/daemon/member/member.h"
#include "node/worker/host/daemon_options.h"

struct local;
struct mirror_support;
struct periodic_tasks;

/* Call when the runtime is ready. Borrows the arguments until periodic_tasks_close(), which must also follow
 * an error.  -ENOMEM */
NODISCARD int periodic_tasks_open(uv_loop_t *loop, const struct daemon_options *options,
                                  struct runtime *runtime, struct member *member,
                                  struct local *local, struct mirror_support *mirror_support,
                                  struct periodic_tasks **out);
/* Accepts NULL, and then calls `on_closed` at once. */
void periodic_tasks_close(struct periodic_tasks *p, void (*on_closed)(void *ctx), void *ctx);

struct catalog *periodic_tasks_catalog(const struct periodic_tasks *p); /* borrowed */

/* Any event of a container. Accepts NULL. */
void periodic_tasks_on_container(struct periodic_tasks *p, enum container_event_kind kind,
                                 const struct container_info *info);

#endif /* NODE_DAEMON_PERIODIC_TASKS_H */
