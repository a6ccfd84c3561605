/* node/manager/images/follow/impl.h - Declares what the leader knows of a tag. */
#ifndef NODE_MANAGER_IMAGES_FOLLOW_IMPL_H
#define NODE_MANAGER_IMAGES_FOLLOW_IMPL_H

#include "node/manager/images/follow/follow.h"
#include "node/manager/orchestrator/followed.h"

struct followed_tag {
    char name[REFERENCE_TEXT_MAX];

    /* The next fields summarize the services that follow this tag. They are recomputed on each pass
     * over the services. */
    /* The shortest check interval among the services, or 0 if no service follows the tag. */
    mono_ns interval;
    struct id service;     /* the service that supplies the registry login */
    uint64_t spec_version; /* the spec version of `service` on the last pass */
    /* Set if the VOLUME paths of the image matter to a service that follows this tag, so that the
     * registry check must read them. */
    bool needs_volumes;
    /* Set if a service update is waiting for the tag to be checked at the registry again. */
    bool is_awaited;
    /* A webhook can request an extra check of the tag. This is the time at which the latest such
     * request became due. Each check copies it to `refreshed_for` as it begins, so a request is
     * pending while the two fields differ. */
    wall_ns refresh_at;

    /* The state of the last check at the registry */
    bool is_being_checked;
    bool is_news; /* the result has not been applied to the services yet */
    /* Set if the managers have refused the update to the image that the last check found. A pending
     * update normally brings the next check forward, because it needs a recent answer from the
     * registry. This flag prevents that, or an update that keeps being refused would cause constant
     * checks. */
    bool is_refused;
    uint64_t index;        /* the store's index when the check began */
    wall_ns refreshed_for; /* `refresh_at` when the check began */
    mono_ns ended_at;      /* 0 if no check has ended yet */
    /* Random jitter: the wait for the next check is scaled by this percentage, 100 to 110. */
    unsigned percent;
    struct digest digest;
    struct digest described; /* the image that `volumes` describes */
    struct str_list volumes; /* the volume paths that the image declares */
    unsigned failures;       /* consecutive failed checks */
    char error[400];
    mono_ns held_until; /* the registry has asked for no requests before this time */
};

/* update.c: appends the update that the last answer calls for, or a change of the service's status, or
 * nothing. 1: it is an update, which must stay alone in a->out.  -ENOMEM */
NODISCARD int follow_decide(struct admit *a, const struct service *s, struct followed_tag *tag,
                            mono_ns now);

#endif /* NODE_MANAGER_IMAGES_FOLLOW_IMPL_H */
