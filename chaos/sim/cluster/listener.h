/* chaos/sim/cluster/listener.h - The side of a daemon that takes requests to join.
 *
 * Its `struct links` is the real one, with only what node/link/enroll_serve.c uses. It is for
 * link_enrollment_grant() and link_enrollment_refuse(); members talk over links.c. */
#ifndef SIM_CLUSTER_LISTENER_H
#define SIM_CLUSTER_LISTENER_H

#include <uv.h>

#include "node/link/enroll.h"

struct links *listener_open(uv_loop_t *loop, const struct links_events *events);
void listener_accept(struct links *l, const struct identity *identity, uv_stream_t *stream);
void listener_close(struct links *l); /* on a dead loop; frees */

#endif /* SIM_CLUSTER_LISTENER_H */
