/* Ends a deploy, and decides whether a failed deploy is rolled back automatically ("undone"). The
 * header of deploy.c defines the terms used here. */
#include <errno.h>
#include <stdio.h>

#include "base/err.h"
#include "base/time/time_text.h"
#include "node/manager/orchestrator/revisions.h"
#include "node/manager/stacks/run.h"

/* --- Ends */

/* Ends the deploy as failed, and leaves the services as they are. Stores a hash of their specs, to
 * detect later whether a user has changed them since the failure. */
static int end_failed(struct run *r, const char *reason)
{
    struct stack_content live;
    int rc = content_capture(r->a->store, &r->st, NULL, &live);

    r->st.left = content_hash(&live);
    fields_deinit(&stack_content_type, &live);
    return rc < 0 ? rc : history_end(&r->st, OUTCOME_FAILED, reason, r->a->wall);
}

static int end_undone(struct run *r)
{
    int rc = clean_created(r->a, &r->st);

    parts_clear(&r->st.created);
    return rc < 0 ? rc : history_end(&r->st, OUTCOME_ROLLED_BACK, r->st.deploy.failure, r->a->wall);
}

/* Returns the warning to show for a successful deploy, or "" if there is none. There are two
 * kinds, in order of priority:
 *   - The data was rewound before all services had been rolled back.
 *   - The update of a service produced a warning. Only the first one is shown. */
static struct errmsg warning_of(const struct run *r)
{
    struct errmsg warning = { "" };
    char time[TIME_TEXT_MAX];

    time_format(stack_last(&r->st)->data_at, time);
    if (r->st.deploy.data.was_early)
        errmsg_set(&warning, 0,
                   "some services had not been rolled back yet when the volumes were rewound, so "
                   "their newer version may have changed the rewound data. To discard all writes "
                   "since the rewind, run `shoal stack rewind %s --to %s`",
                   r->st.name, time);
    for (size_t i = 0; i < r->st.deploy.steps.count && warning.text[0] == '\0'; i++) {
        const struct stack_step *step = &r->st.deploy.steps.items[i];
        const struct service *s = step->is_changed ? service_named(r->a->store, step->name) : NULL;
        const struct revision *sent = s == NULL ? NULL : revision_find(s, step->revision);

        if (sent != NULL && sent->outcome == OUTCOME_DONE && !str_is_empty(sent->reason))
            (void)errmsg_set(&warning, ERR_UNAVAILABLE, "service %s: %s", step->name, sent->reason);
    }
    return warning;
}

/* Returns whether the deploy has changed no service, and the specs still equal those of the last
 * successful revision. */
static bool has_changed_nothing(const struct run *r, const struct stack_content *live)
{
    for (size_t i = 0; i < r->st.deploy.steps.count; i++)
        if (r->st.deploy.steps.items[i].is_changed)
            return false;
    return content_hash(live) == content_hash(stack_content_of(r->a->store, &r->st, r->st.good));
}

/* Returns whether `c` holds the temporary specs that `stack import` deploys first. Those specs
 * confine the services to one node and close their ports. Once a later deploy has succeeded, `stack
 * rollback` must not return to them by default. */
static bool is_step_of_import(const struct stack_content *c)
{
    for (size_t i = 0; i < c->services.count; i++)
        if (c->services.items[i].spec != NULL &&
            label_is_true(&c->services.items[i].spec->labels, LABEL_PORTS_CLOSED))
            return true;
    return false;
}

/* Ends a successful deploy, and records its revision as the last good one.
 *
 * The revision saves the stack's current specs from the store, for later rollbacks. The deploy
 * request would not be enough. It lacks the values filled in by the managers, and it may not list
 * every service of the stack. */
static int end_done(struct run *r)
{
    struct stack_revision *last = history_last(&r->st);
    const struct errmsg warning = warning_of(r);
    struct stack_content live = { 0 };
    int rc = clean_obsolete(r->a, &r->st, r->wanted);

    parts_clear(&r->st.created);
    if (rc == 0)
        rc = internal_end(r->a, &r->st, r->wanted);
    if (rc == 0)
        rc = content_capture(r->a->store, &r->st, &r->wanted->services, &live);
    last->content = (struct id){ "" };
    if (rc == 0)
        rc = content_store(r->a, &live, &last->content);
    /* `good` is still the last successful revision before this deploy; call it A. Make A the
     * default target of `stack rollback`, which is stored in `previous`.
     *
     * Keep the old target if this deploy was a rollback to A, or has changed no spec. The services
     * then match A, so a rollback to A would do nothing. */
    if (last->cause == STACK_ROLLBACK ? last->source != r->st.good || r->st.good == 0
                                      : !has_changed_nothing(r, &live))
        r->st.previous =
            is_step_of_import(stack_content_of(r->a->store, &r->st, r->st.good)) ? 0 : r->st.good;
    fields_deinit(&stack_content_type, &live);
    r->st.good = last->number;
    if (rc == ERR_TOO_LARGE)
        return history_end(
            &r->st, OUTCOME_DONE,
            str_or(warning.text, "this revision is too large to be kept for a rollback"),
            r->a->wall);
    return rc < 0 ? rc : history_end(&r->st, OUTCOME_DONE, warning.text, r->a->wall);
}

int deploy_end(struct run *r)
{
    struct stack_deploy *d = &r->st.deploy;
    int rc;

    /* If this rollback includes the data, rewind the volumes next. Do so even if services have
     * failed: their older versions may have failed only because the data is still too new. */
    if (d->data.phase == DATA_PINNED) {
        d->data.phase = DATA_DUE;
        history_last(&r->st)->state = OUTCOME_IN_PROGRESS;
        return 0;
    }
    if (steps_count(&d->steps, STEP_FAILED) > 0)
        return end_failed(r, d->failure);
    rc = d->is_undoing ? end_undone(r) : end_done(r);
    return rc == 0 && protects(r) ? protect_begin(r->a, &r->st) : rc;
}

/* --- Failures */

static int note_failure(struct run *r, const char *text)
{
    struct stack_deploy *d = &r->st.deploy;
    char both[STACK_REASON_LEN_MAX * 2];

    (void)snprintf(both, sizeof(both), "%s%s%s", str_or_empty(d->failure),
                   str_is_empty(d->failure) ? ""
                   : d->is_undoing          ? "; while rolling back, "
                                            : "; ",
                   text);
    return set_text(&d->failure, both, STACK_REASON_LEN_MAX);
}

/* Returns whether the failed step triggers an automatic rollback.
 *
 * `stack deploy --detach` exits once the managers have accepted all specs, and a rollback after
 * that would surprise the user. So a detached deploy is rolled back only in the two cases in which
 * the command is still waiting:
 *   - Some step has yet to submit its spec (STEP_BLOCKED).
 *   - The managers have refused the failed step's spec (its `revision` is 0). */
static bool may_undo(const struct stack_deploy *d, const struct stack_step *failed)
{
    return !d->settings.keeps_failure &&
           (!d->settings.detaches || steps_count(&d->steps, STEP_BLOCKED) > 0 ||
            (failed->is_changed && failed->revision == 0));
}

/* Begins to undo a failed deploy, by returning the services to the last successful revision. */
static int undo(struct run *r)
{
    struct stack_deploy *d = &r->st.deploy;
    int rc;

    d->is_undoing = true;
    history_last(&r->st)->state = OUTCOME_IN_PROGRESS;
    rc = set_text(&history_last(&r->st)->reason, d->failure, STACK_REASON_LEN_MAX);
    r->wanted = stack_content_of(r->a->store, &r->st, r->st.good);
    if (rc == 0)
        rc = deploy_prepare(r->a, &r->st, &r->wanted->services, AIM_RESTORE);
    if (rc == 0)
        rc = deploy_include_converted(r);
    /* `removals` now lists the services that were added since the last successful revision. Keep
     * them if the failed deploy was an automatic image update. Such an update never adds services,
     * so a user must have added them. */
    if (follows_tag(r))
        str_list_clear(&d->removals);
    return rc;
}

int deploy_fail(struct run *r, struct stack_step *s, const char *text)
{
    struct stack_deploy *d = &r->st.deploy;
    int rc = note_failure(r, text);

    s->state = STEP_FAILED;
    /* A rollback (manual or automatic) or a restore from a backup should recover as much as it can,
     * so it continues with the other services. A trial restore only tests a backup, so it stops at
     * the first failure. */
    if (rc < 0 || restores(r) || (stack_is_being_restored(&r->st) && !stack_is_trial(&r->st)))
        return rc;
    if (!may_undo(d, s))
        return end_failed(r, d->failure);
    rc = set_text(&d->failed_service, s->name, OBJECT_NAME_LEN_MAX);
    return rc < 0 ? rc : undo(r);
}

int deploy_fail_refused(struct run *r, struct stack_step *s, int err)
{
    struct errmsg why;

    if (err == -ENOMEM)
        return err;
    fields_deinit(&transaction_type, r->a->out);
    (void)errmsg_set(&why, err, "%s: %s", s->name, str_or(r->a->err->text, err_text(err)));
    return deploy_fail(r, s, why.text);
}

int deploy_end_because(struct run *r, const char *name, const char *what)
{
    struct errmsg why;
    int rc;

    (void)errmsg_set(&why, ERR_INVALID, "%s %s", name, what);
    rc = note_failure(r, why.text);
    return rc < 0 ? rc : end_failed(r, r->st.deploy.failure);
}

int deploy_fail_data(struct run *r, const char *text)
{
    struct stack_deploy *d = &r->st.deploy;
    int rc = note_failure(r, text);

    d->data.phase = DATA_NONE;
    if (rc < 0 || !d->data.can_undo)
        return rc < 0 ? rc : end_failed(r, d->failure);
    history_last(&r->st)->point_at = 0;
    return undo(r);
}
