/* node/daemon/backend.h - Connects the API to the cluster: it fills the API's table of functions with
 * those of this node's membership. */
#ifndef NODE_DAEMON_BACKEND_H
#define NODE_DAEMON_BACKEND_H

#include "node/daemon/api/api.h"
#include "node/daemon/member/member.h"

/* Fills the vtable; `m` is borrowed until the API is closed. */
void backend_init(struct api_backend *out, struct member *m);

/* The same for the functions that node/worker/local calls. */
struct local_config;
void backend_init_local(struct local_config *out, struct member *m);

/* The same for node/worker/task_api; *out comes zeroed. */
struct task_api_cluster;
void backend_describe_cluster(const struct member *m, struct task_api_cluster *out);

#endif /* NODE_DAEMON_BACKEND_H */
