/* node/daemon/tag_watch.h - On the leader: asks registries about the tags that services follow, and proposes their
 * updates. node/manager/images/follow decides. */
#ifndef NODE_DAEMON_TAG_WATCH_H
#define NODE_DAEMON_TAG_WATCH_H

#include "node/daemon/member/member.h"

struct tag_watch;

/* Borrows both until tag_watch_close().  -ENOMEM */
NODISCARD int tag_watch_open(struct member *member, struct runtime *runtime,
                             struct tag_watch **out);
void tag_watch_tick(struct tag_watch *w);
/* Accepts NULL. It frees itself when its last call has come back. */
void tag_watch_close(struct tag_watch *w);

#endif /* NODE_DAEMON_TAG_WATCH_H */
