/* node/client/stack/plan/kept.h - Keeps a service's host name and anonymous volumes the same from
 * one deploy to the next. That includes the volumes for an image's VOLUME paths. The Compose file
 * names none of these, but applications written for Compose expect them to last. */
#ifndef NODE_CLIENT_STACK_PLAN_KEPT_H
#define NODE_CLIENT_STACK_PLAN_KEPT_H

#include "node/client/stack/plan/plan.h"

/* In the functions below, `spec` is a service of plan->wanted. Host names and anonymous volumes are
 * kept only if the stack follows Docker Compose's semantics instead of Swarm's (see reading.h). */

void stack_keep_names(const struct stack_plan *plan, json_t *spec);

/* Implements `volumes_from`: adds the mounts of the service `source` to `spec`. Skips tmpfs mounts,
 * and targets that `spec` already mounts. */
void stack_share_volumes(const json_t *source, bool is_read_only, json_t *spec);

/* Gives names to the service's anonymous volumes and to those that its images declare, so that
 * their data is kept. Describes any changes in plan->notes. `declared` has one item per
 * container: an array of the image's VOLUME paths, or null if they are unknown. `formerly` has the
 * same for the images that are deployed now. Returns false after printing an error, such as that an image
 * has moved a VOLUME that has data. */
bool stack_keep_volumes(struct stack_plan *plan, json_t *spec, const json_t *declared,
                        const json_t *formerly);

/* For a rollback: gives `spec` the volumes of a later conversion, as the managers do (kept_mounts.h), so
 * that the plan shows them. Returns false after printing an error. */
bool stack_keep_converted(struct stack_plan *plan, json_t *spec);

/* The callbacks that make requests to the cluster. */
struct stack_cluster {
    struct stack_api *api;
    json_t *(*describe)(struct stack_api *api, const char *image);
    void (*carry_over)(struct stack_api *api, json_t *held, json_t *spec);
};

/* Sets the host name, network aliases and volumes of the service `name` in plan->wanted. If the
 * service has `volumes_from`, the services listed there are handled first.
 *
 * `done` collects the names of the handled services, so that none is handled twice. `cluster` may
 * be NULL. Returns false after printing an error. */
bool stack_complete(const struct stack_cluster *cluster, struct stack_plan *plan, const char *name,
                    json_t *done);

/* Sets the host names and volumes of a new stack, as stack_plan_make() would, but does not
 * contact the cluster. The VOLUME paths of images are therefore known only if `wanted` lists
 * them under "ImageVolumes". Returns false after printing an error. */
bool stack_plan_complete_new(json_t *wanted);

/* Whether --start-empty names the service. */
bool stack_may_start_empty(const struct stack_plan *plan, const json_t *spec);

#endif /* NODE_CLIENT_STACK_PLAN_KEPT_H */
