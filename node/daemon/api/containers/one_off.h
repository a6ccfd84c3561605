/* node/daemon/api/containers/one_off.h - Runs the job of a one-off command as a process of the API.
 *
 *     connecting --the node waits for the container--> running --the node reports its end--> removing --> on_end
 *
 * The job exists in the cluster only while it is running or removing. Its lease is renewed meanwhile:
 * node/manager/orchestrator/one_off.h. */
#ifndef NODE_DAEMON_API_CONTAINERS_ONE_OFF_H
#define NODE_DAEMON_API_CONTAINERS_ONE_OFF_H

#include "node/daemon/api/api.h"
#include "node/shared/object/service.h"

/* As api_backend.exec_open. Borrows `job`, which is from one_off_make(), until on_end, and changes it. */
NODISCARD int one_off_open(struct api *api, struct service *job, const struct id *node,
                           const struct stream_callbacks *callbacks, void **out);
extern const struct process_ops one_off_ops;

#endif /* NODE_DAEMON_API_CONTAINERS_ONE_OFF_H */
