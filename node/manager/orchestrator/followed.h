/* node/manager/orchestrator/followed.h - Reads how a service follows its tag, and keeps the digests that it has
 * rejected. Pure.
 *
 * Each update notes its digest as `tried`. If the service has another one later, a rollback has rejected it,
 * whether of the service or of its stack, by a user or by the leader. So rollbacks note nothing. Only an image that could
 * not be fetched is postponed, and not rejected. */
#ifndef NODE_MANAGER_ORCHESTRATOR_FOLLOWED_H
#define NODE_MANAGER_ORCHESTRATOR_FOLLOWED_H

#include "base/text/reference.h"
#include "base/time/cron.h"
#include "node/manager/plan/plan.h"

#define FOLLOW_AUTHOR "follow" /* of revisions; those of clients have a colon */

struct follow_rule {
    char tag[REFERENCE_TEXT_MAX]; /* "docker.io/library/web:1" */
    int64_t interval;
    bool has_window;
    struct cron window;
    struct time_zone zone; /* borrows from the spec */
};

bool follow_is_wanted(const struct service_spec *spec);

/* Of a spec that wants it.  ERR_INVALID */
NODISCARD int follow_read(const struct service_spec *spec, struct follow_rule *out,
                          struct errmsg *why);

/* `now` if the window is open, else when it opens; 0: never. */
wall_ns follow_opens_at(const struct follow_rule *rule, wall_ns now);

const char *follow_digest_of(const struct service_spec *spec); /* borrowed; "": none */
bool follow_rejects(const struct service *s, const char *digest);

/* An update gives `next` this digest. `old` is the service so far; NULL: it is new.  -ENOMEM */
NODISCARD int follow_note(const struct service *old, const char *digest, struct service *next);

/* The pause after so many failures in a row, of checks or of fetching. */
mono_ns follow_back_off(mono_ns interval, uint64_t failures);

/* Whether the change to `tried`, which is about to fail, has only lacked its image. */
bool follow_lacks_image(struct plan *p, const struct service *s);
/* Sets `retry_at` of a service that has a status. */
void follow_postpone(struct service *s, wall_ns now);

/* Appends warnings about a spec that a user sends.  -ENOMEM */
NODISCARD int follow_warn(const struct store *store, const struct service_spec *spec,
                          struct str_list *out);

#endif /* NODE_MANAGER_ORCHESTRATOR_FOLLOWED_H */
