/* node/manager/control/stacks/stacks.h - Lets the leader deploy stacks and roll them back:
 * docs/guides/stacks.md. Pure.
 *
 * A request stores what is wanted. Then each transaction of the leader holds one change of a service,
 * made by admit.h as for a user, together with the stack that notes it: whoever leads next continues
 * there, and nothing is done twice. control_pass() calls stacks_pass(), so a simulator needs only
 * admit_stack_deploy(). */
#ifndef NODE_MANAGER_CONTROL_STACKS_STACKS_H
#define NODE_MANAGER_CONTROL_STACKS_STACKS_H

#include "node/manager/control/admit/admit.h"
#include "node/manager/control/control.h"

struct clone_answer;
struct clone_request;

/* --- Requests. Errors are those of admit.h. */

/* Networks, secrets and configs exist already, so no secret's data passes through here. */
#define STACK_REQUEST_FIELDS(X, S)                                                                \
    X(S, 1, LIST, OF(stack_service, STACK_SERVICES_MAX), services, "Services", ALWAYS)            \
    X(S, 2, LIST, OF(stack_part, STACK_PARTS_MAX), parts, "Parts", OPTIONAL)                      \
    X(S, 3, LIST, OF(stack_part, STACK_PARTS_MAX), created, "Created", OPTIONAL) /* for this */   \
    X(S, 4, STRUCT, stack_settings, settings, "Settings", OPTIONAL)                               \
    X(S, 5, OPT_U64, ANY, rollback_to, "RollbackTo", OPTIONAL) /* 0: to a client's record */      \
    X(S, 6, U64, ANY, sequence, "Sequence", OPTIONAL) /* the stack's, before the client looked */ \
    /* the client has read the top-level `x-shoal` key */                                         \
    X(S, 8, BOOL, ANY, knows_key, "KnowsSurvive", OPTIONAL)                                       \
    /* with RollbackTo: these volumes are rewound once the services have gone back */             \
    X(S, 60, LIST, OF(rewind_target, REWIND_VOLUMES_MAX), rewind, "Rewind", OPTIONAL)             \
    X(S, 7, STR, LEN(64), token, "Token", OPTIONAL) /* the same when the request is repeated */
FIELDS_STRUCT(stack_request, STACK_REQUEST_FIELDS);

/* Begins a revision, which replaces one that has not ended.
 *   ERR_CONFLICT   a deploy has changed the stack since `sequence` */
NODISCARD int admit_stack_deploy(struct admit *a, const char *name, const struct stack_request *r,
                                 uint64_t *out_revision);

/* Refuses a request that admit_stack_deploy() has accepted, if a step would refuse one of its specs. It appends
 * nothing. The parts in `created` need not exist yet. A rollback passes: it restores as much as it can.
 *   ERR_INVALID */
NODISCARD int admit_stack_specs(struct admit *a, const char *name, const struct stack_request *r);

/* Redeploys the stack, changing only the images of some services. `images` maps service names to
 * images. All entries name the same image, which declares `volumes`. */
NODISCARD int admit_stack_images(struct admit *a, const char *name, const struct str_map *images,
                                 const struct str_list *volumes);

/* Begins the deploy of the stack `name` as a clone of another. It replaces a clone that has failed. The caller
 * owns *out, also after an error.
 *   ERR_UNSUPPORTED   a manager, or the holder of a volume, is too old */
NODISCARD int admit_stack_clone(struct admit *a, const char *name, const struct clone_request *r,
                                struct clone_answer *out);

/* Gives up a clone that has no services yet, or a rollback whose rewind has not begun.  ERR_CONFLICT */
NODISCARD int admit_stack_cancel(struct admit *a, const struct stack *st);

/* Ends the stack's deploy and deletes its history. Its services and other parts stay. While its
 * volumes have points, its specs are kept for a clone. */
NODISCARD int admit_stack_remove(struct admit *a, const char *name);

/* --- The key `survive` of a Compose file, which the client turns into a label of each service */

/* Repairs a spec from a client that may have ignored `survive`: adds the label that the key would
 * have produced, and appends a warning. An existing label is kept, whatever its value. A service
 * with Compose semantics keeps those too.
 * ERR_INVALID: the spec replaces a volume with a host directory, or lacks something that Compose
 * semantics gave the service */
NODISCARD int stack_keep_key(const struct store *s, struct service_spec *spec,
                             struct str_list *warnings, struct errmsg *why);
/* Whether the last successful deploy by the managers gave the service the `survive` label, Compose
 * semantics, or the labels for stack backups. */
bool stack_has_deployed_key(const struct store *s, const struct service_spec *spec);

/* --- Reading. Results are borrowed; NULL: none. */

const struct stack *stack_named(const struct store *s, const char *name);
/* Another deploy should wait for it, but not for one that awaits promotion, or is detached and sent. */
bool stack_is_busy(const struct stack *st);
/* Of a rollback that names none; 0: there is none. */
uint64_t stack_rollback_target(const struct stack *st, bool is_partial);
/* The delay of the update that a step has waited for since its last progress; 0: there is none. */
int64_t stack_step_delay(const struct store *s, const struct stack_step *step);

/* How long the copy or rewind that the deploy waits for may take without being stuck; 0: there is none. */
int64_t stack_data_delay(const struct store *s, const struct stack *st);
/* Appends the services that a stack has had, if it has none now.  -ENOMEM */
NODISCARD int stack_former_services(const struct store *s, const char *name, struct str_list *out);
/* Appends the services of a removed stack whose last specs were too large to be kept for a clone.  -ENOMEM */
NODISCARD int stack_unkept_services(const struct store *s, const char *name, struct str_list *out);

/* Whether its services are in a state that no revision wanted: a deploy has not ended, or has failed
 * and was neither undone nor mended by other commands.  -ENOMEM */
NODISCARD int stack_is_partial(const struct store *s, const struct stack *st, wall_ns now,
                               bool *out);

/* A copy for display, which the caller owns, also after an error. The leader notes the end of a hold a
 * moment later, but whoever has promoted the canaries must not be told that they wait.  -ENOMEM */
NODISCARD int stack_read(const struct store *s, const struct stack *st, wall_ns now,
                         struct stack *out);

/* --- The volumes whose labels ask for a mirror, a standby copy or backups */

enum volume_standing { VOLUME_PROTECTED, VOLUME_PENDING, VOLUME_UNPROTECTED };

struct stack_volume {
    const struct volume *volume; /* borrowed from the store */
    enum volume_standing standing;
    uint64_t left;      /* falls as its copies progress */
    struct errmsg text; /* what it waits for, or lacks */
};

struct stack_volumes {
    struct stack_volume *items;
    size_t count;
};

/* The caller frees out->items, also after an error.  -ENOMEM */
NODISCARD int stack_volumes_read(const struct store *s, const struct stack *st,
                                 struct stack_volumes *out);
/* The first one with that standing. */
const struct stack_volume *stack_volumes_find(const struct stack_volumes *all,
                                              enum volume_standing standing);
/* Whether a deploy has something to do for its volumes, even if no spec differs.  -ENOMEM */
NODISCARD int stack_lacks_protection(const struct store *s, const struct stack *st, bool *out);

/* --- The leader. All of this may be lost. */

struct stacks {
    mono_ns due, sweep_at;
    mono_ns led_since;
    bool has_backups;       /* some stack has backups, so changes of other objects matter too */
    bool may_release;       /* a deploy may no longer need its pins and copies */
    struct id changed_last; /* the stack that changed last; the others come first */
};

void stacks_start(struct stacks *all, mono_ns now);
void stacks_changed(struct stacks *all, const struct store_change *change);

/* Appends the next step of one stack to `out`, which is empty, or nothing. Sets `due`.  -ENOMEM */
NODISCARD int stacks_pass(struct stacks *all, const struct store *s, struct control_time now,
                          struct prng *ids, struct transaction *out);

#endif /* NODE_MANAGER_CONTROL_STACKS_STACKS_H */
