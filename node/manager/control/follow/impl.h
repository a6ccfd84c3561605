/* node/manager/control/follow/impl.h - Declares what the leader knows of a tag. */
#ifndef NODE_MANAGER_CONTROL_FOLLOW_IMPL_H
#define NODE_MANAGER_CONTROL_FOLLOW_IMPL_H

#include "node/manager/control/follow/follow.h"
#include "node/manager/control/tasks/followed.h"

struct followed_tag {
    char name[REFERENCE_TEXT_MAX];

    /* From its services, in each pass */
    mono_ns interval;      /* the shortest; 0: none follows it */
    struct id service;     /* the service that supplies the registry login */
    uint64_t spec_version; /* the version of the spec that has the login */
    /* A service that follows this tag uses Compose semantics, and so needs the image's volumes. */
    bool needs_volumes;
    bool is_awaited;    /* an update waits only for a fresh answer from the registry */
    wall_ns refresh_at; /* the time of the latest requested refresh that is due */

    /* Of the last check */
    bool is_being_checked;
    bool is_news;          /* no pass has seen its answer */
    bool is_refused;       /* by admission, so it is tried again only at the interval */
    uint64_t index;        /* of the store, when it began */
    wall_ns refreshed_for; /* `refresh_at` then */
    mono_ns ended_at;      /* 0: there was none */
    unsigned percent;      /* of the interval, until the next */
    struct digest digest;
    struct digest described; /* the image that `volumes` describes */
    struct str_list volumes; /* the volume paths that the image declares */
    unsigned failures;       /* in a row */
    char error[400];
    mono_ns held_until; /* by its registry */
};

/* update.c: appends the update that the last answer calls for, or a change of the service's status, or
 * nothing. 1: it is an update, which must stay alone in a->out.  -ENOMEM */
NODISCARD int follow_decide(struct admit *a, const struct service *s, struct followed_tag *tag,
                            mono_ns now);

#endif /* NODE_MANAGER_CONTROL_FOLLOW_IMPL_H */
