/* Advances the deploy of a stack by one transaction. The whole state of a deploy is stored in the
 * stack, so a new leader continues where its predecessor stopped.
 *
 * Terms:
 *   - A revision is one deploy or rollback in the stack's history. Its content is the specs of its
 *     services. The good revision is the last revision that succeeded.
 *   - A step is the part of a deploy that concerns one service; stack_steps.h has its states. A
 *     step starts when the service's spec is sent, that is, passed through admission.
 *   - Undoing is the automatic return to the good revision after a failure. A deploy restores if it
 *     is undoing, or if it is a rollback that a user has requested.
 *   - A deploy follows a tag if the cluster has started it because an image's tag has moved.
 *
 * A revision has these states:
 *
 *     in progress <-> awaiting promotion, while only canaries wait
 *          |-> done; protect.c then waits for the copies of its volumes
 *          |-> undoing -> rolled back, or failed
 *          `-> failed, if the failure is to be kept or cannot be undone
 *
 * Each call performs the first of these actions that applies:
 *
 *     move data         for a clone, or a rollback with data: see data.c
 *     remove services   first, because a renamed service needs the ports of the old service
 *     relabel           rewrite the backup settings of services that need no other change
 *     send specs        one, or in a large stack several that cannot conflict with each other
 *     hand over         take a port or host name from one service, because another needs it
 *     watch             read the outcomes of the services whose specs were sent
 *     end               record the outcome of the revision
 *
 * Invariants:
 *   - The change of a service and the stack's record of that change are one transaction, so no spec
 *     is sent twice.
 *   - Undoing runs the same actions, towards the good revision. While a deploy restores, a service
 *     that fails does not keep the other services from being restored.
 *   - Restoring a job's spec does not run the job, unless its label asks for that: an old database
 *     migration must not run on newer data.
 *   - A deploy that follows a tag changes and restores nothing but images. Users do not know that
 *     it is running, and it must not revert what they change meanwhile.
 *   - Time without a leader does not count towards a timeout. */
#include <errno.h>

#include "base/err.h"
#include "base/invariant.h"
#include "node/manager/orchestrator/outcome.h"
#include "node/manager/orchestrator/update.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/plan/plan.h"
#include "node/manager/stacks/run.h"

/* --- Watching */

/* Translates the outcome of a service's change into the state of its step. */
static struct step_news news_of(const struct stack_step *s, const struct change_outcome *v)
{
    struct step_news news = { .state = STEP_WAITING,
                              .obstacles = v->wanted > v->done ? v->wanted - v->done : 0,
                              .message = str_or(v->reason, "waiting for its tasks") };
    bool is_over = v->state == OUTCOME_DONE || (v->state == OUTCOME_ROLLED_BACK && !s->is_changed);

    if (is_over && (s->is_changed || news.obstacles == 0))
        news.state = STEP_DONE;
    else if (v->state == OUTCOME_AWAITING_PROMOTION)
        news.state = STEP_AWAITING_PROMOTION;
    /* Tasks that are still being restarted may recover, so only the timeout fails their step. */
    else if (!is_over && outcome_is_bad(v->state) && !v->may_recover)
        news.state = STEP_FAILED;
    /* All tasks of a new service are ready. The services that depend on it may start while its
     * monitor time runs. */
    else if (s->is_new && !s->is_job && v->wanted > 0 && news.obstacles == 0)
        news.state = STEP_READY;
    return news;
}

/* Sets the state of an unfinished revision. It awaits promotion only if canaries wait and no other
 * step is still being watched. */
static int note_hold(struct run *r)
{
    const struct stack_step_list *steps = &r->st.deploy.steps;
    struct stack_revision *last = history_last(&r->st);
    struct errmsg why = { "" };

    for (size_t i = 0; i < steps->count; i++)
        if (steps->items[i].state == STEP_AWAITING_PROMOTION && why.text[0] == '\0')
            (void)errmsg_set(&why, ERR_INVALID,
                             "the canaries of %s wait: `shoal service promote %s` continues the "
                             "deploy, `shoal stack rollback %s` reverts it",
                             steps->items[i].name, steps->items[i].name, r->st.name);
    if (steps_count(steps, STEP_WAITING) + steps_count(steps, STEP_READY) > 0)
        why.text[0] = '\0';
    last->state = why.text[0] != '\0' ? OUTCOME_AWAITING_PROMOTION : OUTCOME_IN_PROGRESS;
    return set_text(&last->reason, str_or(why.text, str_or_empty(r->st.deploy.failure)),
                    STACK_REASON_LEN_MAX);
}

int64_t stack_step_delay(const struct store *s, const struct stack_step *step)
{
    const struct service *service = step_is_watched(step) ? service_named(s, step->name) : NULL;
    const struct update_status *u = service == NULL ? NULL : service->update_status;

    if (u == NULL || (u->completed_at != 0 && u->completed_at <= step->progressed_at))
        return 0;
    return update_delay(service);
}

/* Returns the step's timeout, extended by the delay of the service's update, or 0 for no timeout.
 * No timeout applies until this leader has led for that long, because a service can make no
 * progress while the cluster has no leader. */
static int64_t timeout_of(const struct run *r, const struct stack_step *s)
{
    int64_t timeout = r->st.deploy.settings.timeout;

    if (timeout > 0)
        timeout = update_later(timeout, stack_step_delay(r->a->store, s));
    return r->a->wall - r->listens_since > timeout ? timeout : 0;
}

/* Reads the outcome of the step's change. If the step is about to time out, adds the error of one
 * of the service's tasks, so that the user sees the cause and not just the timeout. */
static int read_outcome(const struct run *r, const struct stack_step *s, int64_t timeout,
                        struct change_outcome *v)
{
    const struct service *service = service_named(r->a->store, s->name);
    int rc = outcome_read(r->a->store, r->a->wall, service, s->revision, v);
    struct change_outcome plain;
    struct plan p;

    /* A user's update has replaced the change. That must not fail a deploy that the user does not
     * know about, so watch the service's latest change instead. */
    if (rc == 0 && v->state == OUTCOME_REPLACED && follows_tag(r))
        rc = outcome_read(r->a->store, r->a->wall, service, 0, v);
    if (rc < 0 || v->state != OUTCOME_IN_PROGRESS || timeout == 0 ||
        r->a->wall - s->progressed_at <= timeout)
        return rc;
    plain = *v;
    plan_init(&p, r->a->store, (struct control_time){ .wall = r->a->wall }, NULL);
    outcome_blame(&p, service, plain.reason, v);
    rc = p.err;
    plan_deinit(&p);
    return rc;
}

/* Fails a waiting step if a task has an error that no retry can mend. `text` holds the message. */
static void give_up_if_hopeless(const struct run *r, const struct stack_step *s,
                                struct step_news *news, struct errmsg *text)
{
    const struct task *t =
        news->state != STEP_WAITING || news->obstacles == 0
            ? NULL
            : hopeless_task(r->a->store, r->wanted, service_named(r->a->store, s->name),
                            stack_last(&r->st)->made_at);
    const struct node *n = t == NULL ? NULL : store_node(r->a->store, &t->node_id);

    if (n == NULL)
        return;
    errmsg_set(text, 0, "its task cannot start on %s: %s", node_name(n), t->status.err);
    news->state = STEP_FAILED;
    news->message = text->text;
}

/* Schedules another attempt at an automatic image update, if the service `failed` could not
 * download the new image. Unlike a broken image, that problem may be temporary. The attempt is
 * scheduled for each service of the stack that tried the same image and has none scheduled yet. */
static int postpone_image(struct run *r, const struct service *failed)
{
    struct store_iter it;
    struct plan p;
    bool lacks_image;
    int rc;

    if (failed == NULL || failed->follow == NULL)
        return 0;
    plan_init(&p, r->a->store, (struct control_time){ .wall = r->a->wall }, NULL);
    lacks_image = failed->follow->retry_at != 0 || follow_lacks_image(&p, failed);
    rc = p.err;
    plan_deinit(&p);
    STORE_EACH (&it, r->a->store, OBJECT_SERVICE, struct service, s) {
        struct follow_status status;
        struct service next; /* both borrow */

        if (rc < 0 || !lacks_image || s->follow == NULL || s->follow->retry_at != 0 ||
            !is_of_stack(&s->spec.labels, r->st.name) ||
            strcmp(str_or_empty(s->follow->tried), str_or_empty(failed->follow->tried)) != 0)
            continue;
        status = *s->follow;
        next = *s;
        next.follow = &status;
        follow_postpone(&next, r->a->wall);
        rc = transaction_update(r->a->out, OBJECT_SERVICE, service_object(&next));
    }
    return rc;
}

/* Updates each started step from its service's outcome. Returns 1 if a step has failed. */
static int watch(struct run *r)
{
    for (size_t i = 0; i < r->st.deploy.steps.count; i++) {
        struct stack_step *s = &r->st.deploy.steps.items[i];
        struct change_outcome v;
        struct step_news news;
        struct errmsg why, cause;
        int64_t timeout;
        int rc;

        if (!step_is_watched(s))
            continue;
        timeout = timeout_of(r, s);
        rc = read_outcome(r, s, timeout, &v);
        if (rc < 0)
            return rc;
        news = news_of(s, &v);
        give_up_if_hopeless(r, s, &news, &cause);
        if (!step_observe(s, &news, timeout, r->a->wall, &why)) {
            rc = restores(r) ? 0 : postpone_image(r, service_named(r->a->store, s->name));
            if (rc == 0)
                rc = deploy_fail(r, s, why.text);
            return rc < 0 ? rc : 1;
        }
    }
    return 0;
}

/* Ends the deploy once no step is watched and no step can start. A step that is still blocked at
 * that point can never start. */
static int conclude(struct run *r)
{
    const struct stack_step_list *steps = &r->st.deploy.steps;
    const struct stack_step *blocked = NULL;

    for (size_t i = 0; i < steps->count; i++) {
        const struct stack_step *s = &steps->items[i];

        if (step_is_watched(s) || (steps_may_start(steps, s) && deploy_spec_of(r, s) != NULL))
            return note_hold(r);
        if (s->state == STEP_BLOCKED)
            blocked = s;
    }
    return blocked == NULL ? deploy_end(r)
                           : deploy_end_because(r, blocked->name,
                                                "cannot start: its dependencies form a cycle");
}

/* --- Data */

/* After a rollback has rewound the volumes, retries the services that failed before the rewind.
 * They may have failed only because the data was too new for them. */
static int repeat_failed_steps(struct run *r)
{
    struct stack_deploy *d = &r->st.deploy;
    int rc = 0;

    str_clear(&d->failure);
    for (size_t i = 0; rc == 0 && i < d->steps.count; i++) {
        struct stack_step *s = &d->steps.items[i];
        const struct service *live = service_named(r->a->store, s->name);
        const struct stack_service *wanted = content_find(r->wanted, s->name);
        bool is_newer = false;

        if (s->state != STEP_FAILED)
            continue;
        if (live != NULL && wanted != NULL && wanted->spec != NULL)
            rc = spec_differs(r->a, live, wanted->spec, &is_newer);
        d->data.was_early = d->data.was_early || is_newer;
        s->state = STEP_BLOCKED;
        s->is_changed = s->has_point = true;
        s->revision = s->most = s->fewest = 0;
        s->progressed_at = 0;
    }
    return rc;
}

static int advance_data(struct run *r)
{
    const struct stack_data *data = &r->st.deploy.data;
    const bool was_rewinding = data->phase == DATA_REWINDING;
    struct errmsg why = { "" };
    int rc = data_advance(r->a, &r->st, r->listens_since, &why);

    if (rc < 0)
        return rc == -ENOMEM ? rc : deploy_fail_data(r, why.text);
    if (was_rewinding && data->phase == DATA_NONE)
        rc = repeat_failed_steps(r);
    return rc < 0 ? rc : set_text(&history_last(&r->st)->reason, why.text, STACK_REASON_LEN_MAX);
}

/* --- One step */

/* Returns a step whose service has been removed during the deploy, or NULL. In that case a user is
 * probably removing the stack. The deploy must then end without an automatic rollback, because a
 * rollback would create the services again. */
static const struct stack_step *find_vanished(const struct run *r)
{
    for (size_t i = 0; i < r->st.deploy.steps.count; i++) {
        const struct stack_step *s = &r->st.deploy.steps.items[i];

        if ((step_is_watched(s) || (s->state == STEP_BLOCKED && !s->is_new)) &&
            service_named(r->a->store, s->name) == NULL)
            return s;
    }
    return NULL;
}

static int advance(struct run *r)
{
    const struct stack_step *vanished = find_vanished(r);
    int rc;

    if (vanished != NULL)
        return deploy_end_because(r, vanished->name, "was removed during the deploy");
    if (data_has_turn(&r->st.deploy))
        return advance_data(r);
    if (r->st.deploy.removals.count > 0)
        return deploy_remove_services(r);
    rc = follows_tag(r) ? 0 : relabel_services(r->a, &r->st, r->wanted);
    if (rc < 0 || r->a->out->changes.count > 0) {
        r->st.sequence++;
        return rc;
    }
    rc = deploy_start_next(r);
    if (rc == 0)
        rc = watch(r);
    return rc == 0 ? conclude(r) : MIN(rc, 0);
}

static size_t count_changes(const struct transaction *t, unsigned kind)
{
    size_t count = 0;

    for (size_t i = 0; i < t->changes.count; i++)
        count += t->changes.items[i].kind == kind;
    return count;
}

static size_t count_sent_specs(const struct stack *st)
{
    size_t count = 0;

    for (size_t i = 0; i < st->deploy.steps.count; i++)
        count += st->deploy.steps.items[i].is_changed && st->deploy.steps.items[i].revision != 0;
    return count;
}

static void check_invariants(const struct stack *before, const struct stack *after,
                             const struct transaction *t)
{
    const struct stack_revision *last = stack_last(after);

    if (!DCHECK_IS_ON)
        return;
    CHECK(IMPLIES(count_changes(t, OBJECT_SERVICE) > 0, count_changes(t, OBJECT_STACK) == 1));
    CHECK(count_sent_specs(after) <= count_sent_specs(before) + deploy_specs_per_entry(before));
    /* Exactly the revisions that succeed become the good revision. */
    CHECK(after->good == (last->state == OUTCOME_DONE ? last->number : before->good));
    /* Undoing never turns back into a deploy. */
    if (before->deploy.is_undoing)
        CHECK(stack_is_deploying(after) ? after->deploy.is_undoing : last->state != OUTCOME_DONE);
}

int deploy_advance(struct admit *a, const struct stack *st, wall_ns listens_since)
{
    const struct stack_revision *last = stack_last(st);
    struct run r = { .a = a,
                     .wanted = stack_content_of(a->store, st,
                                                st->deploy.is_undoing ? st->good : last->number),
                     .listens_since = listens_since };
    int rc = fields_copy(&stack_type, st, &r.st);

    a->author = last->author;
    if (rc == 0)
        rc = advance(&r);
    if (rc == 0 && !fields_equal(&stack_type, st, &r.st))
        rc = history_write(a, st, &r.st);
    if (rc == 0)
        check_invariants(st, &r.st, a->out);
    fields_deinit(&stack_type, &r.st);
    return rc;
}
