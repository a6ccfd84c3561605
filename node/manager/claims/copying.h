/* node/manager/claims/copying.h - Records how far a volume's long copy is, and puts that into
 * words. Pure.
 *
 * A time limit on work that includes a copy counts from `copying.advanced_at`, so none ends a copy that
 * advances, or that waits in its node's queue. */
#ifndef NODE_MANAGER_CLAIMS_COPYING_H
#define NODE_MANAGER_CLAIMS_COPYING_H

#include "node/manager/plan/plan.h"

/* For a report that repeats a present command. Of two copies that run side by side, the first is
 * recorded. */
void copying_reported(struct plan *p, const struct id *volume, const struct copy_report *r);

/* Returns the pace of the copy that advances now, or NULL. `v` may be NULL. */
const struct copy_pace *copying_pace(const struct volume *v, wall_ns now);

#define FILL_CHECK_NS (30 * (int64_t)NS_PER_S) /* how often a fill that waits is looked at */
#define COPY_WAITS    "waiting for other backups, restores or copies on its nodes"

/* Whether a first copy waits in its node's queue now. */
bool copying_is_queued(const struct volume *v, wall_ns now);
/* Whether the fill of a mirror waits for other fills now. */
bool copying_is_deferred(const struct volume *v, wall_ns now);

/* Both return "" for NULL. */
struct errmsg pace_text(const struct copy_pace *pace); /* "120 of 500 MB, 20.0 MB/s, 19s left" */
struct errmsg pace_rate_text(const struct copy_pace *pace); /* the same without the bytes */

#endif /* NODE_MANAGER_CLAIMS_COPYING_H */
