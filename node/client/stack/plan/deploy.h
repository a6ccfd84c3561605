/* node/client/stack/plan/deploy.h - Hands a plan to the managers, and shows what they make of it.
 *
 * A status is the answer to GET /stacks/NAME: docs/formats/stack.md. Results are owned. NULL or false:
 * the error has been printed. */
#ifndef NODE_CLIENT_STACK_PLAN_DEPLOY_H
#define NODE_CLIENT_STACK_PLAN_DEPLOY_H

#include "node/client/stack/plan/plan.h"

/* An empty object if the daemon is too old. */
json_t *stack_status(struct stack_api *api, const char *name);
/* The same once no deploy is busy. */
json_t *stack_status_when_idle(struct stack_api *api, const char *name);

/* False: a manager is too old, so apply.h does the work. */
bool stack_status_is_managed(const json_t *status);
const json_t *stack_status_last(const json_t *status); /* its last revision; borrowed, or NULL */
bool stack_status_is_running(const json_t *status);

/* A revision, in the form of a record (record.h). */
json_t *stack_revision_read(struct stack_api *api, const char *name, json_int_t revision);

/* One command's attempts to begin a deploy. */
struct stack_submission {
    struct stack_settings settings;
    bool is_rollback;
    bool is_check, is_quiet; /* set only by stack_check() and stack_check_quietly() */
    json_int_t rollback_to;  /* 0: to the record */
    json_t *created;         /* array of what they have created; the caller frees it */
    json_t *unplaced; /* array of the names of new volumes whose node is not known yet; the same */
    char token[33];
};

/* Creates the plan's networks, secrets and configs, and sends the rest. `status` is from before the plan
 * was made. Returns the revision; 0: another deploy came between, so plan again; -1: printed. */
json_int_t stack_submit(struct stack_api *api, const struct stack_plan *plan, const json_t *status,
                        struct stack_submission *s);

/* Asks whether the managers would accept the plan, and prints their warnings. It changes nothing. */
bool stack_check(struct stack_api *api, const struct stack_plan *plan, const json_t *status);
/* The same, but it prints only a refusal. */
bool stack_check_quietly(struct stack_api *api, const struct stack_plan *plan,
                         const json_t *status);

/* Prints the progress until there is an outcome; with --detach until all specs are sent. */
bool stack_follow(struct stack_api *api, const char *name, json_int_t revision,
                  const struct stack_submission *s);
/* Prints what is wrong with the copies of its volumes, as the end of a deploy does. */
void stack_warn_of_volumes(struct stack_api *api, const char *name, json_int_t revision);

#endif /* NODE_CLIENT_STACK_PLAN_DEPLOY_H */
