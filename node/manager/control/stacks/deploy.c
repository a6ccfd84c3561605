/* Takes the deploy of a stack one step further. Its revision has these states, and stack_steps.h has those of
 * each service:
 *
 *     in progress <-> awaiting promotion, while only canaries wait
 *          |-> done
 *          |-> undoing -> rolled back, or failed
 *          `-> failed, if the failure is to be kept or cannot be undone
 *
 * The first of these steps that applies is done:
 *
 *     remove services      first: a renamed service needs the ports
 *     send one spec        one, because admission does not see the rest of the transaction
 *     hand over            a port or a host name that blocks a service
 *     watch                the outcomes of the services
 *     end
 *
 * Invariants:
 *   - A change of a service and the stack's note of it are one transaction, so none is sent twice.
 *   - Undoing runs the same steps towards the last revision that was done. There, and in a rollback that a
 *     user has asked for, a service that fails does not hold up the others.
 *   - Restoring a spec does not repeat an action: an old migration must not meet newer data.
 *   - A deploy for a moved tag, which no user knows of, changes and restores nothing but images.
 *   - Time without a leader does not count towards a timeout. */
#include <errno.h>
#include <stdio.h>

#include "base/err.h"
#include "node/manager/control/plan/nodes.h"
#include "node/manager/control/plan/plan.h"
#include "node/manager/control/stacks/impl.h"
#include "node/manager/control/tasks/followed.h"
#include "node/manager/control/tasks/outcome.h"
#include "node/manager/control/tasks/periodic.h"
#include "node/manager/control/tasks/revisions.h"
#include "node/manager/control/tasks/update.h"
#include "node/shared/object/labels.h"

#define HANDOVER_NS (30 * (int64_t)NS_PER_S) /* for a port to become free; then admission decides */

struct run {
    struct admit *a;
    struct stack st; /* as it will be; owned */
    const struct stack_content *wanted;
    wall_ns listens_since;
};

static bool restores(struct run *r)
{
    return r->st.deploy.is_undoing || history_last(&r->st)->cause == STACK_ROLLBACK;
}

static bool follows_tag(const struct run *r)
{
    return strcmp(str_or_empty(stack_last(&r->st)->author), FOLLOW_AUTHOR) == 0;
}

/* --- Ends */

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

/* Returns the warning of the first changed service that is done with one, or "". */
static struct errmsg warning_of(const struct run *r)
{
    struct errmsg warning = { "" };

    for (size_t i = 0; i < r->st.deploy.steps.count && warning.text[0] == '\0'; i++) {
        const struct stack_step *step = &r->st.deploy.steps.items[i];
        const struct service *s = step->is_changed ? service_named(r->a->store, step->name) : NULL;
        const struct revision *sent = s == NULL ? NULL : revision_find(s, step->revision);

        if (sent != NULL && sent->outcome == OUTCOME_DONE && !str_is_empty(sent->reason))
            (void)errmsg_set(&warning, ERR_UNAVAILABLE, "service %s: %s", step->name, sent->reason);
    }
    return warning;
}

/* A revision keeps what admission has made of its specs, and the services that it left alone. */
static int end_done(struct run *r)
{
    struct stack_revision *last = history_last(&r->st);
    const struct errmsg warning = warning_of(r);
    struct stack_content live = { 0 };
    int rc = clean_obsolete(r->a, &r->st, r->wanted);

    parts_clear(&r->st.created);
    if (rc == 0)
        rc = content_capture(r->a->store, &r->st, &r->wanted->services, &live);
    last->content = (struct id){ "" };
    if (rc == 0)
        rc = content_store(r->a, &live, &last->content);
    fields_deinit(&stack_content_type, &live);
    if (last->cause != STACK_ROLLBACK || last->source != r->st.good || r->st.good == 0)
        r->st.previous = r->st.good;
    r->st.good = last->number;
    if (rc == ERR_TOO_LARGE)
        return history_end(&r->st, OUTCOME_DONE,
                           str_or(warning.text, "it is too large to be kept for a rollback"),
                           r->a->wall);
    return rc < 0 ? rc : history_end(&r->st, OUTCOME_DONE, warning.text, r->a->wall);
}

static int end(struct run *r)
{
    const struct stack_deploy *d = &r->st.deploy;

    if (steps_count(&d->steps, STEP_FAILED) > 0)
        return end_failed(r, d->failure);
    return d->is_undoing ? end_undone(r) : end_done(r);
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

/* With --detach the user has been told that all is sent, and does not expect it to be taken back. */
static bool may_undo(const struct stack_deploy *d, const struct stack_step *failed)
{
    return !d->settings.keeps_failure &&
           (!d->settings.detaches || steps_count(&d->steps, STEP_BLOCKED) > 0 ||
            (failed->is_changed && failed->revision == 0));
}

/* Beginning to undo replaces the list of steps, so `s` is invalid afterwards. */
static int fail(struct run *r, struct stack_step *s, const char *text)
{
    struct stack_deploy *d = &r->st.deploy;
    int rc = note_failure(r, text);

    s->state = STEP_FAILED;
    if (rc < 0 || restores(r))
        return rc;
    if (!may_undo(d, s))
        return end_failed(r, d->failure);
    d->is_undoing = true;
    history_last(&r->st)->state = OUTCOME_IN_PROGRESS;
    rc = set_text(&history_last(&r->st)->reason, d->failure, STACK_REASON_LEN_MAX);
    r->wanted = stack_content_of(r->a->store, &r->st, r->st.good);
    if (rc == 0)
        rc = deploy_prepare(r->a, &r->st, &r->wanted->services, AIM_RESTORE);
    if (follows_tag(r))
        str_list_clear(&d->removals);
    return rc;
}

static int fail_refused(struct run *r, struct stack_step *s, int err)
{
    struct errmsg why;

    if (err == -ENOMEM)
        return err;
    fields_deinit(&transaction_type, r->a->out);
    (void)errmsg_set(&why, err, "%s: %s", s->name, str_or(r->a->err->text, err_text(err)));
    return fail(r, s, why.text);
}

/* Finds a step whose service is gone. A user is removing the stack then, and undoing would bring it back. */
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

static int end_because(struct run *r, const char *name, const char *what)
{
    struct errmsg why;
    int rc;

    (void)errmsg_set(&why, ERR_INVALID, "%s %s", name, what);
    rc = note_failure(r, why.text);
    return rc < 0 ? rc : end_failed(r, r->st.deploy.failure);
}

/* --- Changes of services */

static int remove_services(struct run *r)
{
    struct str_list *names = &r->st.deploy.removals;
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < names->count; i++) {
        const struct service *s = service_named(r->a->store, names->items[i]);

        if (s != NULL && is_of_stack(&s->spec.labels, r->st.name))
            rc = admit_service_remove(r->a, &s->id);
    }
    str_list_clear(names);
    r->st.sequence++;
    return rc;
}

/* A service that is not restarted may also be a server, which must return. So it counts as a job only if the
 * last earlier task with that container has completed by itself, and no other is left. */
static bool has_completed(const struct store *store, const struct service *s,
                          const struct service_spec *spec)
{
    const struct task *last = NULL;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, &s->id, t) {
        if (t->spec_version >= s->spec_version || t->spec.container == NULL ||
            spec->task.container == NULL ||
            !fields_equal(&task_container_type, t->spec.container, spec->task.container))
            continue;
        if (!task_state_is_terminal(t->status.state))
            return false;
        if (last == NULL || t->status.timestamp > last->status.timestamp)
            last = t;
    }
    return last != NULL && last->status.state == TASK_COMPLETE;
}

static bool skips_run(struct run *r, const struct service *live, const struct service_spec *spec)
{
    if (!restores(r) || periodic_is_wanted(spec) ||
        manager_lacking(r->a->store, CAPABILITY_SKIPPED_RUNS) != NULL ||
        strcmp(str_or_empty(str_map_get(&spec->labels, LABEL_JOB_ON_ROLLBACK)), "run") == 0)
        return false;
    return service_is_job(spec) ||
           (live != NULL && spec->task.restart != NULL &&
            spec->task.restart->condition != RESTART_ANY && has_completed(r->a->store, live, spec));
}

/* A service keeps its credentials unless it gets others, as with a request without any. */
static int put_service(struct run *r, const struct service *live, const struct service_spec *wanted)
{
    struct service_spec spec;
    struct id id;
    bool is_image = live != NULL && follows_tag(r);
    int rc = fields_copy(&service_spec_type, is_image ? &live->spec : wanted, &spec);

    r->a->sees_removed = restores(r);
    if (rc == 0 && is_image)
        rc = str_set(&spec.task.container->image, wanted->task.container->image);
    else if (rc == 0 && (live == NULL || wanted != &live->spec))
        rc = spec_find_data(r->a, &spec);
    r->a->skips_run = rc == 0 && skips_run(r, live, &spec);
    if (rc == 0 && live != NULL && spec.image_login.len == 0 && !r->st.deploy.is_undoing)
        rc = bytes_set(&spec.image_login, bytes_slice(&live->spec.image_login));
    if (rc == 0 && live != NULL && is_of_stack(&live->spec.labels, r->st.name))
        rc = restores(r) ? admit_service_return(r->a, &live->id, live->version.index, &spec)
                         : admit_service_update(r->a, &live->id, live->version.index, &spec);
    else if (rc == 0)
        rc = admit_service_create(r->a, &spec, &id);
    fields_deinit(&service_spec_type, &spec);
    return rc;
}

/* Returns NULL only if the stored deploy is damaged. */
static const struct service_spec *spec_of(const struct run *r, const struct stack_step *s)
{
    const struct stack_service *wanted = content_find(r->wanted, s->name);
    const struct service *live = service_named(r->a->store, s->name);

    return wanted != NULL && wanted->spec != NULL ? wanted->spec
           : live != NULL                         ? &live->spec
                                                  : NULL;
}

/* False for a service that does not follow the tag, or that a user has given another image meanwhile. */
static bool has_image_to_replace(const struct run *r, const char *name)
{
    uint64_t from = r->st.deploy.is_undoing ? stack_last(&r->st)->number : r->st.good;
    const struct stack_service *was =
        content_find(stack_content_of(r->a->store, &r->st, from), name);
    const struct service *live = service_named(r->a->store, name);

    return live != NULL && was != NULL && was->spec != NULL &&
           strcmp(was->spec->task.container->image, live->spec.task.container->image) == 0;
}

static int start(struct run *r, struct stack_step *s, const struct service_spec *spec)
{
    const struct service *live = service_named(r->a->store, s->name);
    bool is_awaited = s->is_changed || s->is_checked || !restores(r);
    int rc = s->is_changed ? put_service(r, live, spec) : 0;

    s->skips_run = r->a->skips_run;
    r->a->skips_run = false;
    if (rc < 0)
        return fail_refused(r, s, rc);
    if (s->is_changed) {
        s->revision = live == NULL ? 1 : live->spec_version + 1;
        r->st.sequence++;
    }
    step_start(s, is_awaited && !periodic_is_wanted(spec), r->a->wall);
    return 0;
}

static bool waits_for_port(struct run *r, struct stack_step *s, const struct service_spec *spec)
{
    if (!handover_is_pending(r->a->store, spec))
        return false;
    if (s->progressed_at == 0)
        s->progressed_at = r->a->wall;
    return r->a->wall - MAX(s->progressed_at, r->listens_since) < HANDOVER_NS;
}

/* Returns 1 if it has done something. */
static int start_next(struct run *r)
{
    const struct stack_step_list *steps = &r->st.deploy.steps;
    const struct service *holder = NULL;
    struct stack_step *taker = NULL;
    int rc;

    for (size_t i = 0; i < steps->count; i++) {
        struct stack_step *s = &steps->items[i];
        const struct service_spec *spec = steps_may_start(steps, s) ? spec_of(r, s) : NULL;
        const struct service *other;

        if (spec == NULL)
            continue;
        if (follows_tag(r) && !has_image_to_replace(r, s->name))
            s->is_changed = false;
        other = s->is_changed && !follows_tag(r)
                    ? handover_holder(r->a->store, &r->st, r->wanted, spec)
                    : NULL;
        if (other != NULL) {
            holder = other;
            taker = s;
        } else if (!s->is_changed) {
            (void)start(r, s, spec); /* it sends nothing, so it cannot fail */
        } else if (!waits_for_port(r, s, spec)) {
            rc = start(r, s, spec);
            return rc < 0 ? rc : 1;
        }
    }
    if (holder == NULL)
        return 0;
    r->st.sequence++;
    rc = handover_release(r->a, holder, spec_of(r, taker));
    if (rc < 0)
        rc = fail_refused(r, taker, rc);
    return rc < 0 ? rc : 1;
}

/* --- Watching */

/* Tasks that are being restarted may recover, so only the deploy's timeout fails their step. */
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
    else if (!is_over && outcome_is_bad(v->state) && !v->may_recover)
        news.state = STEP_FAILED;
    else if (s->is_new && !s->is_job && v->wanted > 0 && news.obstacles == 0)
        news.state = STEP_READY;
    return news;
}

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

/* Returns 0, for no timeout, until this leader has watched for that long: the service is not to blame for
 * the time without one, nor for the delay of its update. */
static int64_t timeout_of(const struct run *r, const struct stack_step *s)
{
    int64_t timeout = r->st.deploy.settings.timeout;

    if (timeout > 0)
        timeout = update_later(timeout, stack_step_delay(r->a->store, s));
    return r->a->wall - r->listens_since > timeout ? timeout : 0;
}

/* If the step is about to time out, the outcome also gets the error of a task that has one. */
static int read_outcome(const struct run *r, const struct stack_step *s, int64_t timeout,
                        struct change_outcome *v)
{
    const struct service *service = service_named(r->a->store, s->name);
    int rc = outcome_read(r->a->store, r->a->wall, service, s->revision, v);
    struct change_outcome plain;
    struct plan p;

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

/* Returns 1 after a failure. */
static int watch(struct run *r)
{
    for (size_t i = 0; i < r->st.deploy.steps.count; i++) {
        struct stack_step *s = &r->st.deploy.steps.items[i];
        struct change_outcome v;
        struct step_news news;
        struct errmsg why;
        int64_t timeout;
        int rc;

        if (!step_is_watched(s))
            continue;
        timeout = timeout_of(r, s);
        rc = read_outcome(r, s, timeout, &v);
        if (rc < 0)
            return rc;
        news = news_of(s, &v);
        if (!step_observe(s, &news, timeout, r->a->wall, &why)) {
            rc = fail(r, s, why.text);
            return rc < 0 ? rc : 1;
        }
    }
    return 0;
}

/* Ends the deploy once no service is watched and none may start. One that is still blocked never will. */
static int conclude(struct run *r)
{
    const struct stack_step_list *steps = &r->st.deploy.steps;
    const struct stack_step *blocked = NULL;

    for (size_t i = 0; i < steps->count; i++) {
        const struct stack_step *s = &steps->items[i];

        if (step_is_watched(s) || (steps_may_start(steps, s) && spec_of(r, s) != NULL))
            return note_hold(r);
        if (s->state == STEP_BLOCKED)
            blocked = s;
    }
    return blocked == NULL
               ? end(r)
               : end_because(r, blocked->name, "cannot start: its dependencies form a cycle");
}

static int advance(struct run *r)
{
    const struct stack_step *vanished = find_vanished(r);
    int rc;

    if (vanished != NULL)
        return end_because(r, vanished->name, "was removed during the deploy");
    if (r->st.deploy.removals.count > 0)
        return remove_services(r);
    rc = start_next(r);
    if (rc == 0)
        rc = watch(r);
    return rc == 0 ? conclude(r) : MIN(rc, 0);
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
    fields_deinit(&stack_type, &r.st);
    return rc;
}
