/* node/manager/images/follow/follow.h - Updates services whose tags have moved in their registries:
 * docs/guides/updates.md. Pure; node/daemon/tag_watch.h drives it on the leader.
 *
 * Invariants:
 *   - Only a registry's answer counts. The nodes' images could downgrade a service during an outage.
 *   - An update rests on a check that began after the service last changed, so it undoes no user's update.
 *   - Services with the same tag and login share their checks, and a registry gets one check at a time.
 *   - What must outlast a leader is in the services: orchestrator/followed.h. */
#ifndef NODE_MANAGER_IMAGES_FOLLOW_FOLLOW_H
#define NODE_MANAGER_IMAGES_FOLLOW_FOLLOW_H

#include "base/collections/omap.h"
#include "base/text/reference.h"
#include "node/manager/admission/admit.h"

#define FOLLOW_CHECKS_MAX 4               /* at once */
#define FOLLOW_GAP_NS     (10 * NS_PER_S) /* between checks that come before their interval */

struct tag_check {
    struct followed_tag *tag; /* NULL: this slot is free */
    const char *name;
    struct slice login; /* the encoded registry credentials; borrowed from the store */
    /* Tells the check whether to read the image's VOLUME paths into tag_answer.volumes:
     * - NULL: do not read them, because no service needs them.
     * - "": read them, because none are cached.
     * - A digest: the paths of that image are cached. Read them only if the tag now has another
     *   digest. */
    const char *described;
};

struct follower {
    struct omap tags; /* name and login -> struct followed_tag */
    struct tag_check checks[FOLLOW_CHECKS_MAX];
    struct prng jitter;
};

void follower_init(struct follower *f, uint64_t seed);
/* Forgets all tags but those that are being checked. Without such, it holds no memory afterwards. */
void follower_clear(struct follower *f);

/* Appends the next changes to a->out, which is empty, or nothing.  -ENOMEM */
NODISCARD int follower_pass(struct follower *f, struct admit *a, mono_ns now);

/* The next check to begin; NULL: none. Each must be ended. */
struct tag_check *follower_begin_check(struct follower *f, const struct store *s, mono_ns now);

struct tag_answer {
    const char *digest, *error; /* exactly one of the two is NULL */
    uint64_t retry_after_s;
    const struct str_list *volumes; /* the volumes that the image declares; may be NULL */
};
void follower_end_check(struct follower *f, struct tag_check *check, struct tag_answer answer,
                        mono_ns now);

/* The webhook: asks for a check at *out_at. a->out stays empty if one is asked for already. */
NODISCARD int admit_follow_refresh(struct admit *a, const struct service *s, wall_ns *out_at);

#endif /* NODE_MANAGER_IMAGES_FOLLOW_FOLLOW_H */
