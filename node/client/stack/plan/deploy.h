/* node/client/stack/plan/deploy.h - Hands a plan to the managers, and shows what they make of it.
 *
 * Results are owned. NULL or false: the error has been printed. */
#ifndef NODE_CLIENT_STACK_PLAN_DEPLOY_H
#define NODE_CLIENT_STACK_PLAN_DEPLOY_H

#include "node/client/cli/client/answers.h"
#include "node/client/stack/plan/plan.h"

/* The answer to GET /stacks/NAME; see docs/formats/stack.md. */
struct stack_status {
    struct stack_support support;
    struct stack_standing standing;
    struct stack stack; /* has no revisions if the managers have recorded no deploy */
};
void stack_status_deinit(struct stack_status *status);

/* Fetches the stack's status. The caller owns *out, even after an error. */
bool stack_status_read(struct stack_api *api, const char *name, struct stack_status *out);
/* As stack_status_read(), but first waits until no deploy is in progress. */
bool stack_status_await_idle(struct stack_api *api, const char *name, struct stack_status *out);

/* Returns the stack's latest revision number, or 0 if it has no revisions. */
uint64_t stack_status_last(const struct stack_status *status);
bool stack_status_is_running(const struct stack_status *status);

/* Fetches the services that have the stack's label. The caller owns *out, even after an error. */
bool stack_services_read(struct stack_api *api, const char *name, struct service_rows *out);

/* A revision, in the form of a record (record.h). */
json_t *stack_revision_read(struct stack_api *api, const char *name, uint64_t revision);

/* One command's attempts to begin a deploy. */
struct stack_submission {
    struct stack_settings settings;
    bool is_rollback;
    bool is_check, is_quiet; /* set only by stack_check() and stack_check_quietly() */
    /* The revision to roll back to, or 0 to undo a deploy that has no revision. A deploy has none
     * if a client ran it instead of the managers. The rollback then restores the specs which that
     * client saved beforehand; see record.h. */
    uint64_t rollback_to;
    const struct rewind_request *rewind; /* for a rollback that also rewinds volumes, or NULL */
    /* Array of the networks, secrets and configs created by the attempts so far. The caller frees
     * it. */
    json_t *created;
    /* Array of the names of new volumes whose node is not known yet. The caller frees it. */
    json_t *unplaced;
    char token[33];
};

/* Sets s->token, which lets the managers recognize a retry of the same request. */
void stack_submission_name(struct stack_submission *s);

/* Creates the plan's networks, secrets and configs, and sends the rest. `status` is from before the plan
 * was made. Returns the revision; 0: another deploy came between, so plan again; -1: printed. */
json_int_t stack_submit(struct stack_api *api, const struct stack_plan *plan,
                        const struct stack_status *status, struct stack_submission *s);

/* Asks whether the managers would accept the plan, and prints their warnings. It changes nothing. */
bool stack_check(struct stack_api *api, const struct stack_plan *plan,
                 const struct stack_status *status);
/* The same, but it prints only a refusal. */
bool stack_check_quietly(struct stack_api *api, const struct stack_plan *plan,
                         const struct stack_status *status);

/* Prints the progress until there is an outcome; with --detach until all specs are sent. */
bool stack_follow(struct stack_api *api, const char *name, uint64_t revision,
                  const struct stack_submission *s);
/* Prints what is wrong with the copies of its volumes, as the end of a deploy does. */
void stack_warn_of_volumes(struct stack_api *api, const char *name, uint64_t revision);

#endif /* NODE_CLIENT_STACK_PLAN_DEPLOY_H */
