/* node/manager/stacks/impl.h - Declares what the files that deploy stacks share. Functions that return
 * int may fail with -ENOMEM. */
#ifndef NODE_MANAGER_STACKS_IMPL_H
#define NODE_MANAGER_STACKS_IMPL_H

#include "node/manager/stacks/stacks.h"
#include "node/shared/object/stack_steps.h"

#define TIMEOUT_DEFAULT_NS (600 * (int64_t)NS_PER_S) /* the same default as in `stack deploy` */

/* --- request.c */

NODISCARD int check_stack_name(struct admit *a, const char *name);
/* Returns the revision begun by an earlier request with this idempotency token, or NULL. `st` may
 * be NULL. */
const struct stack_revision *request_find_token(const struct stack *st, const char *token);

/* Where a clone or a restore gets the data of its volumes. All pointers are borrowed. */
struct clone_source {
    const char *stack;
    struct rewind_target_list points;
    bool has_egress;
    /* The backup from which to fetch the volumes, or NULL for a clone. A restore uses `fetch`,
     * `taken_at` and `is_trial` instead of `points`. */
    const struct stack_fetch *fetch;
    wall_ns taken_at;
    bool is_trial;
};
/* Begins a deploy, like admit_stack_deploy(). For a clone or a restore, `source` says where the
 * volumes' data comes from. Otherwise `source` is NULL. */
NODISCARD int request_begin(struct admit *a, const char *name, const struct stack_request *r,
                            const struct clone_source *source, uint64_t *out_revision);

/* --- stacks/data/clone.c */

/* Checks that a clone or restore may use the stack name. Fails with ERR_CONFLICT if that stack is
 * being deployed, or if it has services other than those left by a failed clone or restore. */
NODISCARD int check_stack_is_new(struct admit *a, const char *name);

/* --- stacks/data/data.c: the part of a rollback or clone that concerns volumes */

/* These two functions begin to rewind or fill the volumes for the stack's newest revision. They
 * also protect the required rewind points from deletion. */
NODISCARD int data_begin_rollback(struct admit *a, struct stack *st,
                                  const struct rewind_target_list *points);
NODISCARD int data_begin_clone(struct admit *a, struct stack *st,
                               const struct clone_source *source);

/* Returns true if the deploy must work on its volumes next, by calling data_advance(). Returns
 * false if it must work on its services. */
bool data_has_turn(const struct stack_deploy *d);
/* Does the next step of rewinding, copying or fetching the deploy's volumes, and appends the
 * resulting changes to the transaction. Updates `st` when a phase of that work is complete; data.c
 * lists the phases. If the deploy has to wait, `why` says what for. An error other than -ENOMEM
 * means that the phase has failed; nothing is appended then. */
NODISCARD int data_advance(struct admit *a, struct stack *st, wall_ns listens_since,
                           struct errmsg *why);
/* Cleans up after clones and rollbacks that have ended. Allows their rewind points to be deleted
 * again, and stops any copying into their volumes. */
NODISCARD int data_release(struct admit *a);

/* --- stacks/data/past.c: the services that a stack had at a time, also after its removal */

/* Reads the services that the stack had at `time` into *out, which is empty if nothing is known of
 * the stack. `warnings` gets a sentence for each service whose spec at that time is unknown. The
 * caller owns *out, also after an error. */
NODISCARD int past_read(const struct store *s, const char *stack, wall_ns time,
                        struct stack_content *out, struct str_list *warnings);
/* Saves the specs of a stack that is being removed, so that it can still be cloned. Returns 1 if it
 * has appended them to the transaction. Saves nothing if none of the stack's volumes keeps rewind
 * points. */
NODISCARD int past_keep(struct admit *a, const struct stack *st);
/* Deletes the specs that past_keep() has saved, once the removed stack has no rewind points left to
 * clone from. Each call handles at most one stack. */
NODISCARD int past_sweep(struct admit *a);
/* Returns when a stack's backups ended with its services, as long as their volumes remain; else 0. */
wall_ns past_backups_ended_at(const struct store *s, const char *name);

/* --- stacks/backup/relabel.c: changes a stack's backup settings without a change of its services */

/* Returns 1 if `wanted` is valid, and differs from the service in backup labels and nothing else. */
NODISCARD int relabel_suffices(const struct admit *a, const struct service *live,
                               const struct service_spec *wanted);

/* Appends changes of services whose labels are not yet those of the deploy, as many as fit into one
 * transaction. It includes the services that the deploy has left out, and the specs to which
 * `service rollback` returns. */
NODISCARD int relabel_services(struct admit *a, const struct stack *st,
                               const struct stack_content *wanted);

/* --- stacks/backup/settings.c */

/* Records in `st` that the backups of a removed stack of its name have ended, unless `deploy` resumes them. */
void backups_inherit_end(const struct store *s, const struct stack_service_list *deploy,
                         struct stack *st);

/* --- content.c */

bool is_of_stack(const struct str_map *labels, const char *stack);
const struct str_map *part_labels(unsigned kind, const struct object *o);
bool parts_have(const struct stack_part_list *parts, unsigned kind, const char *name);
NODISCARD int parts_add(struct stack_part_list *parts, unsigned kind, const char *name);
void parts_clear(struct stack_part_list *parts);
const struct service *service_named(const struct store *s, const char *name);

/* Returns the content (the specs) of revision `number`, or an empty content if there is none. The
 * result is borrowed. */
const struct stack_content *stack_content_of(const struct store *s, const struct stack *st,
                                             uint64_t number);
const struct stack_service *content_find(const struct stack_content *c, const char *service);

bool stack_has_services(const struct store *s, const char *stack);

/* Returns whether any service in `c` is recorded as a user of the volume, in `v->services`. */
bool content_has_used(const struct stack_content *c, const struct volume *v);

/* Copies `spec`, referring to other objects by name instead of ID. Omits the replica count of an
 * autoscaled service, because the managers choose it. The caller owns *out, also after an error. */
NODISCARD int spec_by_names(const struct store *s, const struct service_spec *spec,
                            struct service_spec *out);
/* Looks up the spec's secrets and configs by name, and fills in their IDs. Returns ERR_NOT_FOUND
 * if one does not exist. */
NODISCARD int spec_find_data(struct admit *a, struct service_spec *spec);

/* The stack as the store has it, ordered as `order` (may be NULL), without the parts that were `created`
 * since. The caller owns *out, also after an error. */
NODISCARD int content_capture(const struct store *s, const struct stack *st,
                              const struct stack_service_list *order, struct stack_content *out);
uint64_t content_hash(const struct stack_content *c); /* of its specs alone */
/* Appends `c` to the transaction under a new ID. If `c` does not fit, appends nothing and
 * returns ERR_TOO_LARGE. */
NODISCARD int content_store(struct admit *a, const struct stack_content *c, struct id *out_id);

/* --- history.c */

/* Copies as much of `text` as fits, in whole characters. */
NODISCARD int set_text(char **member, const char *text, size_t len_max);
struct stack_revision *history_last(struct stack *st);
struct stack_revision *history_add(struct stack *st, enum stack_cause cause, wall_ns now);
NODISCARD int history_end(struct stack *st, enum outcome_state state, const char *reason,
                          wall_ns now);
/* Appends `next` in place of `stored` (NULL: none), and removes contents that it no longer has.
 *   ERR_TOO_LARGE */
NODISCARD int history_write(struct admit *a, const struct stack *stored, const struct stack *next);

/* --- prepare.c: what a deploy has to do */

enum stack_aim {
    AIM_CHANGE,  /* services without a spec stay as they are */
    AIM_FINISH,  /* they may be a part of a failed deploy: they must work too */
    AIM_RESTORE, /* each has a spec, which it may have already */
};
/* Sets *out to whether the spec of `live` differs from `wanted`. `wanted` must refer to networks,
 * secrets and configs by name, like the result of spec_by_names(). */
NODISCARD int spec_differs(struct admit *a, const struct service *live,
                           const struct service_spec *wanted, bool *out);
/* Replaces the steps and removals of st->deploy.  ERR_INVALID */
NODISCARD int deploy_prepare(struct admit *a, struct stack *st,
                             const struct stack_service_list *wanted, enum stack_aim aim);

/* --- handover.c: ports and host names that change their service */

/* Another service of the deploy that still has something that `spec` needs; NULL: none. */
const struct service *handover_holder(const struct store *s, const struct stack *st,
                                      const struct stack_content *wanted,
                                      const struct service_spec *spec);
/* Updates the service `holder` so that it gives up the ports and host names that `spec` needs.
 * Errors are those of admit_service_update(). */
NODISCARD int handover_release(struct admit *a, const struct service *holder,
                               const struct service_spec *spec);
/* A service has given up one of its ports, and the leader has yet to take it back. */
bool handover_is_pending(const struct store *s, const struct service_spec *spec);

/* --- order.c */

/* Returns whether step `s` has yet to start, and need not wait any longer for the services that it
 * depends on. Normally those must be healthy. With the Compose condition `service_started`, it can
 * be enough that they have run for a while; see order.c. */
bool order_may_start(const struct admit *a, const struct stack_content *wanted,
                     const struct stack_step_list *steps, const struct stack_step *s);

/* --- hopeless.c */

/* A task of the service whose error no retry can mend, or NULL. Only tasks that were created at `since` or later
 * count. `wanted` has the other services of the deploy. */
const struct task *hopeless_task(const struct store *s, const struct stack_content *wanted,
                                 const struct service *service, wall_ns since);

/* --- clean.c. A part that cannot be removed stays; the next deploy tries again. */

NODISCARD int clean_created(struct admit *a, const struct stack *st);
NODISCARD int clean_obsolete(struct admit *a, const struct stack *st,
                             const struct stack_content *wanted);

/* --- internal.c. The first is for the request of a deploy, and the second for its success. */

NODISCARD int internal_begin(struct admit *a, const char *stack, const struct stack_request *r);
NODISCARD int internal_end(struct admit *a, const struct stack *st,
                           const struct stack_content *wanted);

/* --- rehearse.c: as admit_stack_specs() */
NODISCARD int rehearse(struct admit *a, const char *stack, const struct stack_request *request);

/* --- stacks/data/protect.c: the copies of volumes that labels ask for */

/* Both let failed attempts be repeated: the first when a spec is sent, the second for the other services
 * when all are done. The second also begins the wait, if a label asks for anything. */
NODISCARD int protect_with_spec(struct admit *a, const struct service_spec *spec);
NODISCARD int protect_begin(struct admit *a, struct stack *st);
/* Asks the stack's volumes to record a point, a state that they can later be rewound to. Returns 1
 * if any of them keeps points. The mark `replaced` is withdrawn, unless it is NULL. */
NODISCARD int protect_mark_point(struct admit *a, const char *stack, const struct point_mark *mark,
                                 const struct point_mark *replaced);
/* Returns the mark that protect_mark_point() requested if all volumes have saved their points and
 * one of them was late, and otherwise NULL. The result borrows from the store. */
const struct point_mark *protect_late_mark(const struct store *s, const struct stack *st);
/* Checks whether the volumes have saved the rewind point that protect_mark_point() requested.
 * Returns 1 while a node's confirmation is awaited.
 * Volumes that failed to save the point in time are then added to `without_point` in the stack's
 * last revision. */
NODISCARD int protect_await_point(const struct store *s, struct stack *st);
/* How long the stack's volumes need before they can save a point; 0: no longer than usual. */
int64_t protect_point_lead(const struct store *s, const char *stack);

/* As deploy_advance(), for a stack whose last revision is STACK_PROTECTING. */
NODISCARD int protect_advance(struct admit *a, const struct stack *st, wall_ns listens_since);
/* Ends the wait; `failure` is NULL after a success. */
NODISCARD int protect_end(struct stack *st, const char *failure, wall_ns now);

/* --- deploy.c. Appends its next step, if it has one. Timeouts count from `listens_since` at the earliest. */
NODISCARD int deploy_advance(struct admit *a, const struct stack *st, wall_ns listens_since);

/* --- backup/: the backups of a whole stack */

bool backups_concern(const struct store *s, const struct stack *st);
NODISCARD int backups_advance(struct admit *a, const struct stack *st, wall_ns *out_due);
/* Removes what a backup in progress has stored, for a stack that is removed. */
NODISCARD int backups_forget(struct admit *a, const struct stack *st);

/* --- standstill.c */

/* Frees the slots whose task has failed and is not restarted, so that each gets a new one. */
NODISCARD int service_reopen_slots(struct admit *a, const struct service *s);
/* Whether the service is suspended, or has such a task. */
bool service_stands_still(const struct store *store, const struct service *s);

#endif /* NODE_MANAGER_STACKS_IMPL_H */
