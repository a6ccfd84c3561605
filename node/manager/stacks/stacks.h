/* node/manager/stacks/stacks.h - Lets the leader deploy stacks and roll them back:
 * docs/guides/stacks.md. Pure.
 *
 * A request stores what is wanted. Then each transaction of the leader holds one change of a service,
 * made by admit.h as for a user, together with the stack that notes it: whoever leads next continues
 * there, and nothing is done twice. control_pass() calls stacks_pass(), so a simulator needs only
 * admit_stack_deploy(). */
#ifndef NODE_MANAGER_STACKS_STACKS_H
#define NODE_MANAGER_STACKS_STACKS_H

#include "node/manager/admission/admit.h"
#include "node/manager/control.h"

struct clone_answer;
struct clone_request;
struct cluster_health;

/* --- Requests. Errors are those of admit.h. */

/* A request to deploy a stack. The client creates the stack's "parts" (networks, secrets and
 * configs) beforehand, so the request carries no secret data. */
#define STACK_REQUEST_FIELDS(X, S)                                                                 \
    X(S, 1, LIST, OF(stack_service, STACK_SERVICES_MAX), services, "Services", ALWAYS)             \
    X(S, 2, LIST, OF(stack_part, STACK_PARTS_MAX), parts, "Parts", OPTIONAL)                       \
    /* the parts that the client has created for this deploy */                                    \
    X(S, 3, LIST, OF(stack_part, STACK_PARTS_MAX), created, "Created", OPTIONAL)                   \
    X(S, 4, STRUCT, stack_settings, settings, "Settings", OPTIONAL)                                \
    /* Present only in a rollback: the revision to return to. The value 0 means that the */        \
    /* specs come from the client's own record of an earlier deploy. */                            \
    X(S, 5, OPT_U64, ANY, rollback_to, "RollbackTo", OPTIONAL)                                     \
    /* the stack's change counter when the client began to prepare this request; used to detect */ \
    /* concurrent deploys */                                                                       \
    X(S, 6, U64, ANY, sequence, "Sequence", OPTIONAL)                                              \
    /* the client understands the Compose file's top-level `x-shoal` key */                        \
    X(S, 8, BOOL, ANY, knows_key, "KnowsSurvive", OPTIONAL)                                        \
    /* with RollbackTo: the volumes to rewind after the services are rolled back */                \
    X(S, 60, LIST, OF(rewind_target, REWIND_VOLUMES_MAX), rewind, "Rewind", OPTIONAL)              \
    /* the volumes and services that may start without expected data; "*": all volumes */          \
    X(S, 9, LIST_STR, COUNT(STACK_PARTS_MAX), start_empty, "StartEmpty", OPTIONAL)                 \
    /* idempotency token: a retry of the request has the same one */                               \
    X(S, 7, STR, LEN(64), token, "Token", OPTIONAL)
FIELDS_STRUCT(stack_request, STACK_REQUEST_FIELDS);

/* Begins a deploy as a new revision of the stack. It supersedes any deploy in progress.
 *   ERR_CONFLICT   a deploy has changed the stack since `sequence` */
NODISCARD int admit_stack_deploy(struct admit *a, const char *name, const struct stack_request *r,
                                 uint64_t *out_revision);

/* If `r` is a rollback, keeps its services on the volumes of a later conversion (kept_mounts.h), and
 * gives them the IDs that they had in that revision. Call this before admit_stack_deploy().  ERR_INVALID, -ENOMEM */
NODISCARD int stack_keep_mounts(const struct store *s, const char *name, struct stack_request *r,
                                struct errmsg *why);

/* Validates the request's service specs in a dry run. Returns ERR_INVALID if the deploy would
 * refuse one. Call this after admit_stack_deploy() has accepted the request.
 *
 * The transaction stays unchanged. The networks, secrets and configs in `r->created` need not exist
 * yet. Two kinds of request are not checked:
 *   - A rollback, which should restore the other services even if one spec is refused.
 *   - A retry of a request whose deploy has already begun. */
NODISCARD int admit_stack_specs(struct admit *a, const char *name, const struct stack_request *r);

/* Redeploys the stack with a new container image for some services. `images` maps service names to
 * the new image, which must be the same for all of them. `volumes` lists that image's VOLUME paths, or
 * is NULL if they are unknown; see kept_volumes_name(). Nothing else changes. */
NODISCARD int admit_stack_images(struct admit *a, const char *name, const struct str_map *images,
                                 const struct str_list *volumes);

/* Begins to deploy the stack `name` as a clone of another stack. If `name` is itself a clone that
 * has failed, the new clone replaces it. The caller owns *out, also after an error. */
NODISCARD int admit_stack_clone(struct admit *a, const char *name, const struct clone_request *r,
                                struct clone_answer *out);

/* Cancels a clone or restore that is still filling its volumes, or a rollback that has yet to begin
 * a planned rewind of its volumes. Returns ERR_CONFLICT in any other case. */
NODISCARD int admit_stack_cancel(struct admit *a, const struct stack *st);

/* Ends the stack's deploy and deletes the stack's history. The services, networks, secrets and
 * configs are not removed.
 *
 * A removed stack can still be cloned from the rewind points of its volumes. Its service specs are
 * therefore kept for as long as those rewind points exist. */
NODISCARD int admit_stack_remove(struct admit *a, const char *name);
/* The same for a pipeline. The stack's record stays if it protects a backup that has passed a trial. */
NODISCARD int admit_stack_retire(struct admit *a, const char *name);

/* --- The key `survive` of a Compose file, which the client turns into a label of each service */

/* Adds back the settings that `docker stack deploy` has left out of `spec`:
 *   - It ignores `x-shoal` in the Compose file. The stack's `survive` and backup labels
 *     are added back, with a warning.
 *   - It always reads the file by Swarm's rules. A service that was deployed by Docker
 *     Compose's rules gets its default host name and restart policy back.
 *
 * Fails with ERR_INVALID in these cases:
 *   - The stack uses Compose's rules, and the service is new or would lose another setting, such as
 *     a mount.
 *   - `spec` has lost `survive`, and also replaces a volume with a host directory. */
NODISCARD int stack_keep_key(const struct store *s, struct service_spec *spec,
                             struct str_list *warnings, struct errmsg *why);
/* Whether the stack's last successful revision gave this service any of the settings that
 * stack_keep_key() preserves: `survive`, stack backups, or Docker Compose's rules. */
bool stack_has_deployed_key(const struct store *s, const struct service_spec *spec);

/* --- Reading. Results are borrowed; NULL: none. */

const struct stack *stack_named(const struct store *s, const char *name);
/* Returns whether the stack has an unfinished deploy that a new deploy or a backup should wait for.
 * There is no need to wait for an unfinished deploy in two cases:
 *   - It is itself waiting for the user to approve its canary tasks.
 *   - It was started with --detach, has submitted all its changes, and is not being rolled back. */
bool stack_is_busy(const struct stack *st);
/* Returns the revision that a rollback returns to by default, or 0 if there is none. */
uint64_t stack_rollback_target(const struct stack *st, bool is_partial);
/* Returns how much to add to a deploy step's timeout. A rolling update pauses between tasks on
 * purpose, which must not count as being stuck, so the result is the length of that pause. It is 0
 * if the service has no update, or if the update had finished when the step last made progress. */
int64_t stack_step_delay(const struct store *s, const struct stack_step *step);

/* Returns a generous estimate of the time that the deploy needs to copy, fetch or rewind volumes.
 * The deploy does not count as stuck during that time. Returns 0 if no such work is running, or if
 * any volume is blocked. */
int64_t stack_data_delay(const struct store *s, const struct stack *st);
/* Whether the stack's deploy has waited for some seconds with a task that no node can take. */
bool stack_is_stuck(const struct store *s, const struct stack *st, wall_ns now);
/* Appends the names for stack_support.given_up.  -ENOMEM */
NODISCARD int stack_list_given_up(const struct store *s, const char *name, struct str_list *out);
/* Returns stack_support.former_reading, or "". */
const char *stack_former_reading(const struct store *s, const char *name);
/* If the stack has no services now, returns the last ones that it had, as far as they are kept. */
const struct stack_content *stack_former_content(const struct store *s, const char *name);
/* If the stack has no services now, appends the names of its former services to `out`. -ENOMEM */
NODISCARD int stack_former_services(const struct store *s, const char *name, struct str_list *out);
/* For a removed stack, appends the names of the services whose last specs were too large to store.
 * A clone uses an older spec of such a service, or omits the service if there is none. -ENOMEM */
NODISCARD int stack_unkept_services(const struct store *s, const char *name, struct str_list *out);

/* Sets *out to whether the stack is partly deployed. That is the case while a deploy is in
 * progress. It is also the case after a failed deploy, until that deploy is undone or other
 * commands repair the stack. -ENOMEM */
NODISCARD int stack_is_partial(const struct store *s, const struct stack *st, wall_ns now,
                               bool *out);

/* Copies the stack into *out for display. If a user has just promoted the canary tasks, *out
 * already shows the deploy as in progress, even if the leader has not yet recorded that. The caller
 * owns *out, also after an error. -ENOMEM */
NODISCARD int stack_read(const struct store *s, const struct stack *st, wall_ns now,
                         struct stack *out);

/* --- The volumes whose labels ask for a mirror, a standby copy or backups */

enum volume_standing { VOLUME_PROTECTED, VOLUME_PENDING, VOLUME_UNPROTECTED };

struct stack_volume {
    const struct volume *volume; /* borrowed from the store */
    enum volume_standing standing;
    uint64_t left;      /* remaining work; decreases as the volume's copies progress */
    struct errmsg text; /* what it waits for, or lacks */
};

struct stack_volumes {
    struct stack_volume *items;
    size_t count;
};

/* Lists the stack's volumes that should have a mirror, a standby copy or backups, with the status
 * of each. The caller frees out->items, also after an error. -ENOMEM */
NODISCARD int stack_volumes_read(const struct store *s, const struct stack *st,
                                 struct stack_volumes *out);
/* Returns the first volume with the given standing, or NULL. */
const struct stack_volume *stack_volumes_find(const struct stack_volumes *all,
                                              enum volume_standing standing);
/* Whether a deploy has something to do for its volumes, even if no spec differs.  -ENOMEM */
NODISCARD int stack_lacks_protection(const struct store *s, const struct stack *st, bool *out);

/* --- The leader's state. It is only in memory, and is safe to lose. */

struct stacks {
    mono_ns due, sweep_at;
    mono_ns led_since;
    /* True if any stack has backups. In that case, stacks_pass() must also run whenever a volume,
     * service or secret changes. */
    bool has_backups;
    bool may_release; /* the next pass must call data_release() */
    /* The stack that was advanced last; for fairness, the next pass tries the others first. */
    struct id changed_last;
};

void stacks_start(struct stacks *all, mono_ns now);
void stacks_changed(struct stacks *all, const struct store_change *change);

/* Appends the next step of one stack to `out`, which is empty, or nothing. Sets `due`.  -ENOMEM */
NODISCARD int stacks_pass(struct stacks *all, const struct store *s, struct control_time now,
                          struct prng *ids, struct transaction *out);

/* Adds the findings of `doctor` about the backups of stacks. Returns out->err. */
NODISCARD int health_check_stack_backups(const struct store *s, wall_ns now,
                                         struct cluster_health *out);

#endif /* NODE_MANAGER_STACKS_STACKS_H */
