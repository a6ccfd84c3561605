/* node/client/cli/rewind_rules.h - Decides which volumes an undo changes, and whether the points of a volume
 * outlast a rollback. Pure. */
#ifndef NODE_CLIENT_CLI_REWIND_RULES_H
#define NODE_CLIENT_CLI_REWIND_RULES_H

#include "node/shared/object/points_wish.h"
#include "node/shared/object/volume_points.h"

/* --- Undoing a rewind */

/* What a volume's claim records of its last rewind. */
struct last_rewind {
    wall_ns ended_at; /* equal for all volumes of one rewind; 0: there has been none */
    bool has_failed;
    bool can_be_undone; /* this rewind or an earlier one has succeeded */
    bool is_earlier;    /* the result: another volume has been rewound since */
};

/* Sets `is_earlier` of each volume. Returns false if it is unknown which volumes the last successful
 * rewind has changed. */
bool undo_choose_volumes(struct last_rewind *volumes, size_t count);

/* --- Rollbacks
 *
 * `stack rollback --with-data` reverts the services first and rewinds afterwards. Meanwhile the managers
 * set each volume's points by the labels of the services that mount it (copies/protection.c). The
 * services change one at a time, so the points must outlast every mixture of older and newer specs. */

struct points_limits {
    int64_t keep;   /* nanoseconds */
    uint64_t space; /* bytes */
};

/* Returns the limits that a point of that `age` needs to outlast a rollback, if all points take `size`
 * bytes. They never exceed the `present` ones, so a rollback that lowers no limit is not refused. */
struct points_limits points_limits_needed(struct points_limits present, int64_t age, uint64_t size);

enum points_risk { RISK_OF_EXPIRY = 1, RISK_OF_EVICTION = 2 };

/* Returns a bit of enum points_risk for each `present` limit that is too tight for a rollback. */
unsigned points_risks_of(struct points_limits present, int64_t age, uint64_t size);

/* Returns how many nanoseconds ago the volume left the state that it had at `time`, because a point
 * expires by that age. Returns -1 if no point covers `time`. */
int64_t point_age_of(const struct point_spans *points, wall_ns time);

/* What one spec of a service asks of the volume. */
struct volume_use {
    bool is_mounted, asks_for_mirror;
    struct points_wish points;
};

struct service_change {
    const char *name; /* borrowed */
    struct volume_use before, after;
};

/* What the rewind needs of the volume. */
struct points_need {
    int64_t keep;   /* nanoseconds; more than 0 */
    uint64_t space; /* bytes */
    uint64_t volume_size;
    bool needs_mirror_label; /* a label has begun the mirror, which therefore ends without one */
};

enum points_loss {
    LOSS_OF_NOTHING,
    LOSS_OF_POINTS, /* the volume would keep none */
    LOSS_OF_MIRROR,
    LOSS_OF_TIME,
    LOSS_OF_SPACE,
};

/* After a loss, *out_service is the name of the service whose spec causes it. */
enum points_loss points_loss_of(const struct service_change *services, size_t count,
                                const struct points_need *need, const char **out_service);

#endif /* NODE_CLIENT_CLI_REWIND_RULES_H */
