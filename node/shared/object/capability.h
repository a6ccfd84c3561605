/* node/shared/object/capability.h - A capability is a feature that a node of an older version may lack. Pure.
 *
 * A node lists its capabilities among the plugins of its engine: an older manager drops fields that
 * it does not know, but stores that list. A new feature adds a name here and a row in capability.c. */
#ifndef NODE_SHARED_OBJECT_CAPABILITY_H
#define NODE_SHARED_OBJECT_CAPABILITY_H

#include "node/shared/object/node.h"

struct hello;
struct service_spec;
struct task;
struct task_spec;

enum capability {
    /* Since 0.1.0; its early build has none of these. */
    CAPABILITY_POLICIES,     /* policy.h and the HTTPS proxy; it reports a task's volumes */
    CAPABILITY_CONFIRMATION, /* it reports the version that its routing is at */
    CAPABILITY_GENERIC_RESOURCES,
    CAPABILITY_READINESS,
    CAPABILITY_SIDECARS,

    /* Since 0.2.0 */
    CAPABILITY_HEARTBEAT, /* as a leader, it follows the cluster's HeartbeatPeriod */
    CAPABILITY_VOLUMES,   /* volume.h: it stores claims, and lists its volumes */

    /* Since 0.3.0 */
    CAPABILITY_PATHS,          /* it answers pings on any route, and relays */
    CAPABILITY_CANARIES,       /* as a leader, it holds an update */
    CAPABILITY_PARENT_TARGETS, /* ".." in the target of a secret or config */
    CAPABILITY_RAFT_SETTINGS,  /* it accepts a cluster spec that has them */
    CAPABILITY_IP_RANGE,       /* as a leader, it gives out only the IPRange of a subnet */
    CAPABILITY_LOG_OPTIONS,    /* see log_collector_has_new_option() */
    CAPABILITY_STACKS,         /* stack.h: it stores stacks, and deploys them as the leader */
    CAPABILITY_SCHEDULE_FORMS, /* see `is_extended` in cron.h */
    CAPABILITY_HOST_ACCESS,    /* host_access.h, and seccomp modes */
    CAPABILITY_EXEC_START,     /* it tells when a command in a task has started */

    /* Since 0.4.0 */
    CAPABILITY_MAINTENANCE,   /* maintenance.h: it stores and leads a run, and takes its commands */
    CAPABILITY_GRANTS,        /* grant.h: it stores grants, and answers for them */
    CAPABILITY_NETWORK_RULES, /* allow.h */
    CAPABILITY_API_ACCESS,    /* api_access.h: it makes the sockets, and serves them */
    CAPABILITY_PREPULL,       /* it answers a task's fetch_command */

    /* Since 0.7.0 */
    CAPABILITY_ADOPTION,    /* a move that has a `source` */
    CAPABILITY_VOLUME_SETS, /* see struct volume_set */

    /* Since 0.8.0 */
    CAPABILITY_HISTORY,  /* notice.h, receiver.h */
    CAPABILITY_MIRRORS,  /* volume_mirror.h */
    CAPABILITY_FLOATING, /* floating.h */
    CAPABILITY_PRIMARY,  /* it runs primary checks, and routes by their results */

    /* Since 0.9.0 */
    CAPABILITY_PROTECTION, /* backups and copies by labels, trials, restores under another name */

    /* Since 0.11.0 */
    CAPABILITY_SKIPPED_RUNS, /* it stores a service's `skips_run`, and obeys it as the leader */

    /* Since 0.12.0 */
    CAPABILITY_IDENTITY, /* it stores the cluster's `issuer`, and signs and fetches tokens */
    CAPABILITY_SCOPES,   /* it stores grants that have a scope */
    CAPABILITY_FOLLOW,   /* it stores a service's `follow`, and follows tags as the leader */

    /* Since 0.14.0 */
    CAPABILITY_ONLINE_MIRRORS, /* it converts and grows a volume that is in use, and runs e2fsck */
    CAPABILITY_AUXILIARY,      /* as a leader, it gives out no auxiliary address of a network */
    CAPABILITY_POINTS,         /* volume_points.h */

    /* Since 0.15.0 */
    CAPABILITY_UNDO, /* see struct installation */
    /* Supports stacks with Docker Compose's semantics, and the mounts in project_files.h. */
    CAPABILITY_COMPOSE,
    /* Supports the setting for how long unsynced writes may take to reach both copies of a
     * mirrored volume. See `write_delay_s` in volume_mirror.h. */
    CAPABILITY_WRITE_DELAY,
    /* Supports three features:
     *   - protecting a rewind point from deletion (see struct point_pin);
     *   - rewinding or cloning volumes during a deploy (see struct stack_data);
     *   - copying the files that a volume had at a rewind point (COPY_POINT). */
    CAPABILITY_PINS,
    /* Supports compressed data in rewind points, and rewinds that cannot be undone. */
    CAPABILITY_LEAN_POINTS,
    /* Supports backups of whole stacks. See stack_backups.h and struct backup_part. */
    CAPABILITY_STACK_BACKUPS,

    /* Since 0.16.0 */
    CAPABILITY_SPARES,      /* it replaces a mirror by way of a spare: mirror/state/set.h */
    CAPABILITY_THIN,        /* thin images: `reserved` in mirror/state/set.h */
    CAPABILITY_DIRECT_FILL, /* struct fetched_image, and `whole` in project_files.h */

    CAPABILITY_COUNT
};

/* It stores and obeys a task's `order`. Both came with the same release. */
#define CAPABILITY_TASK_ORDERS CAPABILITY_THIN
/* It marks the snapshots of volumes without a claim, since that release too. */
#define CAPABILITY_LOCAL_PARTS CAPABILITY_THIN
/* As a leader, it rewrites the backup labels of services that a deploy does not send. */
#define CAPABILITY_RELABELLING CAPABILITY_THIN

const char *capability_name(enum capability c);

/* Both add all capabilities of this version; a hello also needs those of its description.  -ENOMEM */
NODISCARD int capabilities_announce(struct node_description *out);
void capabilities_announce_in_hello(struct hello *out);

/* A node that has not described itself yet is assumed to have CAPABILITY_POLICIES, and no other. */
bool node_has(const struct node_description *d, enum capability c);
bool hello_has(const struct hello *h, enum capability c);

bool task_needs(const struct task_spec *spec, enum capability c);

/* The name of a capability that the task needs and the node lacks; NULL: none. */
const char *capability_missing(const struct task_spec *spec, const struct node_description *d);
/* The same, with what their own labels need. */
const char *task_capability_missing(const struct task *t, const struct node_description *d);
const char *service_capability_missing(const struct service_spec *spec,
                                       const struct node_description *d);

#endif /* NODE_SHARED_OBJECT_CAPABILITY_H */
