/* node/daemon/api/buildkit/actor.h - Lets the connections and builds of this folder take turns.
 *
 * One build spans several connections and calls, which come and go in any order. So they do not call each
 * other back. Whatever changes something calls actors_wake(); each actor then looks at what it waits for.
 * They also look once a second. Without an actor there is no timer and no memory. */
#ifndef NODE_DAEMON_API_BUILDKIT_ACTOR_H
#define NODE_DAEMON_API_BUILDKIT_ACTOR_H

#include "node/daemon/api/http/server.h"

#define ACTORS_MAX     2048
#define ACTOR_NAME_MAX 128
#define ACTOR_WAIT_MS  30000 /* for another connection or call of the same build */

struct actor;
typedef void (*actor_turn)(struct actor *a);

struct actor {
    struct list link;
    struct api *api;
    actor_turn turn;
    char name[ACTOR_NAME_MAX];
    uint64_t began_ms;
};

struct actors {
    struct list all;
    unsigned count;
    unsigned worker_count; /* see transfer.h */
    unsigned build_count;  /* that run */
    uv_timer_t timer;
};

/* Returns `size` zeroed bytes that begin with the actor. NULL: see `why` */
void *actor_new(struct api *api, size_t size, actor_turn turn, const char *name,
                struct errmsg *why);
void actor_free(struct actor *a); /* only in its own turn */
void *actor_find(const struct api *api, actor_turn turn, const char *name); /* or NULL */
bool actor_is_late(const struct actor *a); /* older than ACTOR_WAIT_MS, or the daemon stops */
void actors_wake(struct api *api);         /* while there is one */

#endif /* NODE_DAEMON_API_BUILDKIT_ACTOR_H */
