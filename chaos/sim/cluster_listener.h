/* chaos/sim/cluster_listener.h - The side of a daemon that takes requests to join.
 *
 * Its `struct links` is the real one, with only what node/cluster/link_enroll.c uses. It is for
 * link_enrollment_grant() and link_enrollment_refuse(); members talk over cluster_links.c. */
#ifndef SIM_CLUSTER_LISTENER_H
#define SIM_CLUSTER_LISTENER_H

#include <uv.h>

#include "node/cluster/enroll.h"

struct links *listener_open(uv_loop_t *loop, const struct links_events *events);
void listener_accept(struct links *l, const struct identity *identity, uv_stream_t *stream);
void listener_close(struct links *l); /* on a dead loop; frees */

#endif /* SIM_CLUSTER_LISTENER_H */
