/* node/daemon/member/leave/member_hand_over.h - Keeps a worker from leaving with the last copy of a volume or an
 * image. */
#ifndef NODE_DAEMON_MEMBER_LEAVE_MEMBER_HAND_OVER_H
#define NODE_DAEMON_MEMBER_LEAVE_MEMBER_HAND_OVER_H

#include "node/daemon/member/member.h"

/* Leaves the cluster like member_leave() with LEAVE_CAREFULLY. A worker first hands over its
 * last copies of volumes and images. If that cannot be done, it stays in the cluster, and `done`
 * receives ERR_IN_USE. */
void member_leave_unless_needed(struct member *m, member_done done, void *owner);

#endif /* NODE_DAEMON_MEMBER_LEAVE_MEMBER_HAND_OVER_H */
