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
#include <stdio.h>

#include "base/err.h"
#include "base/invariant.h"
#include "base/time/time_text.h"
#include "node/manager/control/plan/nodes.h"
#include "node/manager/control/plan/plan.h"
#include "node/manager/control/stacks/impl.h"
#include "node/manager/control/tasks/followed.h"
#include "node/manager/control/tasks/outcome.h"
#include "node/manager/control/tasks/periodic.h"
#include "node/manager/control/tasks/revisions.h"
#include "node/manager/control/tasks/update.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/labels.h"

/* How long a step waits for a port to become free. Then its spec is sent, and may be refused. */
#define HANDOVER_NS (30 * (int64_t)NS_PER_S)
/* A deploy asks for a point this far in the future, so that each holder hears of the request in time.
 * After that time the deploy waits as long again, because a holder's clock may be behind. */
#define POINT_LEAD_NS (750 * (int64_t)NS_PER_MS)
/* A holder with a write delay starts to flush when it hears of the request. A slow SD card takes this long for the most
 * that a volume may have dirty. */
#define FLUSH_LEAD_NS (10 * (int64_t)NS_PER_S)
/* Each entry of the log holds the whole stack. With one spec in each, a deploy would cost the square
 * of its size. So an entry may send one more spec for every so many steps. */
#define STEPS_PER_SPEC 32
#define SPECS_LEN_MAX  (256 * KIB) /* an entry with so many bytes of services takes no further one */

struct run {
    struct admit *a;
    struct stack st;                    /* an owned copy, which becomes the stack's next state */
    const struct stack_content *wanted; /* the specs that the deploy works towards */
    wall_ns listens_since;              /* timeouts count from this time at the earliest */
};

static bool restores(struct run *r)
{
    return r->st.deploy.is_undoing || history_last(&r->st)->cause == STACK_ROLLBACK;
}

static bool follows_tag(const struct run *r)
{
    return strcmp(str_or_empty(stack_last(&r->st)->author), FOLLOW_AUTHOR) == 0;
}

/* Returns whether the deploy sets up the mirrors and other copies of its volumes. A restore does not,
 * because it is urgent. An update that follows a tag does not, because converting a volume stops its
 * tasks, and no user expects that then. */
static bool protects(struct run *r)
{
    return !restores(r) && !follows_tag(r);
}

/* --- Ends */

/* Ends the deploy and leaves the services as they are. The hash of their specs shows later whether
 * a user has changed them since the failure. */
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

/* Returns the warning of the first changed service whose update succeeded with a warning, or "". */
static struct errmsg warning_of(const struct run *r)
{
    struct errmsg warning = { "" };
    char time[TIME_TEXT_MAX];

    time_format(stack_last(&r->st)->data_at, time);
    if (r->st.deploy.data.was_early)
        errmsg_set(
            &warning, 0,
            "the data was rewound before all services were rolled back, so their newer version may "
            "have changed it; `shoal stack rewind %s --to %s` discards all writes since the rewind",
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

/* Returns whether the deploy has left the services as the good revision has them. */
static bool has_changed_nothing(const struct run *r, const struct stack_content *live)
{
    for (size_t i = 0; i < r->st.deploy.steps.count; i++)
        if (r->st.deploy.steps.items[i].is_changed)
            return false;
    return content_hash(live) == content_hash(stack_content_of(r->a->store, &r->st, r->st.good));
}

/* `stack import` first deploys the services tied to one node and with their ports closed. No rollback may
 * return to that. */
static bool is_step_of_import(const struct stack_content *c)
{
    for (size_t i = 0; i < c->services.count; i++)
        if (c->services.items[i].spec != NULL &&
            label_is_true(&c->services.items[i].spec->labels, LABEL_PORTS_CLOSED))
            return true;
    return false;
}

/* Ends a successful deploy, and makes its revision the good revision. The requested content is
 * replaced with the specs as they are in the store, so that a rollback also restores what admission
 * has filled in, and the services that this deploy did not change. */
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
    /* A rollback to the good revision itself only repairs a failed deploy, and a deploy without
     * changes only protects volumes. In both cases `previous` stays as it is, so that a later
     * rollback still returns to the revision before the good one. */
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

static int end(struct run *r)
{
    struct stack_deploy *d = &r->st.deploy;
    int rc;

    /* The rewind comes also after a failure, because the older services may well fail on the newer data. */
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

/* Returns whether the failure of a step starts undoing. With --detach, the command returns once all
 * specs are sent, and the user does not expect them to be reverted later. So a detached deploy is
 * undone only if a spec has not been sent yet or was refused. */
static bool may_undo(const struct stack_deploy *d, const struct stack_step *failed)
{
    return !d->settings.keeps_failure &&
           (!d->settings.detaches || steps_count(&d->steps, STEP_BLOCKED) > 0 ||
            (failed->is_changed && failed->revision == 0));
}

/* If the service `failed` follows a tag and has failed only because a node could not fetch the new
 * image, the image is not at fault. All services of the stack then try it again later, instead of
 * rejecting it. The update of `failed` may have postponed the image already. */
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

/* Begins the return to the good revision. */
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
    /* Undoing normally removes the stack's services that the last good revision does not have. A
     * deploy that follows an image tag creates no service, so a user has created any such service,
     * and it must stay. */
    if (follows_tag(r))
        str_list_clear(&d->removals);
    return rc;
}

/* Marks step `s` as failed, and then continues, ends or undoes the deploy. Undoing replaces the
 * list of steps, so the caller must not use `s` afterwards. */
static int fail(struct run *r, struct stack_step *s, const char *text)
{
    struct stack_deploy *d = &r->st.deploy;
    int rc = note_failure(r, text);

    s->state = STEP_FAILED;
    /* A restore has nothing to fall back to, so it continues with the other services. */
    if (rc < 0 || restores(r))
        return rc;
    return may_undo(d, s) ? undo(r) : end_failed(r, d->failure);
}

/* Fails a step whose change admission has refused, and discards what admission has already added to
 * the transaction. Running out of memory is not the step's fault, and fails only this call. */
static int fail_refused(struct run *r, struct stack_step *s, int err)
{
    struct errmsg why;

    if (err == -ENOMEM)
        return err;
    fields_deinit(&transaction_type, r->a->out);
    (void)errmsg_set(&why, err, "%s: %s", s->name, str_or(r->a->err->text, err_text(err)));
    return fail(r, s, why.text);
}

/* Returns a step whose service has been removed during the deploy, or NULL. A user is probably
 * removing the stack, so the deploy must end without undoing, which would create the services
 * again. */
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

/* Returns whether a service that is not declared as a job has behaved like one with the container
 * of `spec`. Its restart policy alone does not tell: a server may have the same policy, and a
 * rollback must start that server again. So the last earlier task with that container must have
 * completed by itself, and no such task may still be running. */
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

/* Returns whether the spec is to be restored without starting a task. A scheduled job needs no such
 * care, because it runs only at its times. All managers must know the feature, or an older manager
 * would start the task once it leads. */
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

/* In a service that is read as Compose does, the mounts depend on the image. */
static int take_image(const struct service_spec *from, struct service_spec *to)
{
    struct task_container *c = to->task.container, copy;
    const struct mount_list former = c->mounts;
    int rc = str_set(&c->image, from->task.container->image);

    if (rc < 0 || !service_is_read_as_compose(to))
        return rc;
    rc = fields_copy(&task_container_type, from->task.container, &copy);
    if (rc < 0)
        return rc;
    c->mounts = copy.mounts;
    copy.mounts = former;
    fields_deinit(&task_container_type, &copy);
    return 0;
}

/* Creates the service, or updates the existing service `live`, through admission as for a user. */
static int put_service(struct run *r, const struct service *live, const struct service_spec *wanted)
{
    struct service_spec spec;
    struct id id;
    bool is_image = live != NULL && follows_tag(r);
    int rc = fields_copy(&service_spec_type, is_image ? &live->spec : wanted, &spec);

    /* An earlier spec may use objects that were removed since, and are kept only for a rollback. */
    r->a->sees_removed = restores(r);
    if (rc == 0 && is_image)
        rc = take_image(wanted, &spec);
    else if (rc == 0 && (live == NULL || wanted != &live->spec))
        rc = spec_find_data(r->a, &spec);
    r->a->skips_run = rc == 0 && skips_run(r, live, &spec);
    /* A spec without registry credentials keeps the service's credentials, as in an update through
     * the API. Undoing does not keep them, because they may have come with the failed deploy. */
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

/* Returns the spec that the step deploys, which is the service's current spec if the content has
 * none. Returns NULL only if the stored deploy is damaged. */
static const struct service_spec *spec_of(const struct run *r, const struct stack_step *s)
{
    const struct stack_service *wanted = content_find(r->wanted, s->name);
    const struct service *live = service_named(r->a->store, s->name);

    return wanted != NULL && wanted->spec != NULL ? wanted->spec
           : live != NULL                         ? &live->spec
                                                  : NULL;
}

/* For a deploy that follows a tag: returns whether the service still has the image that the deploy,
 * or its undoing, starts from. If a user has set another image meanwhile, that image must stay. */
static bool has_image_to_replace(const struct run *r, const char *name)
{
    uint64_t from = r->st.deploy.is_undoing ? stack_last(&r->st)->number : r->st.good;
    const struct stack_service *was =
        content_find(stack_content_of(r->a->store, &r->st, from), name);
    const struct service *live = service_named(r->a->store, name);

    return live != NULL && was != NULL && was->spec != NULL &&
           strcmp(was->spec->task.container->image, live->spec.task.container->image) == 0;
}

/* Starts a step: sends its spec if the spec has changed, and decides whether to wait for the
 * service. A scheduled job is never awaited, because its next run may be hours away.
 *
 * A spec that is refused after others were sent stays blocked until a later entry, because failing the
 * step would discard those others too. Returns 1 after any refusal. */
static int start(struct run *r, struct stack_step *s, const struct service_spec *spec)
{
    const struct service *live = service_named(r->a->store, s->name);
    bool is_awaited = s->is_changed || s->is_checked || !restores(r);
    struct change_list *changes = &r->a->out->changes;
    const size_t sent = changes->count;
    int rc = s->is_changed ? put_service(r, live, spec) : 0;

    s->skips_run = r->a->skips_run;
    r->a->skips_run = false;
    if (rc < 0 && rc != -ENOMEM && sent > 0) {
        while (changes->count > sent)
            fields_deinit(&change_type, &changes->items[--changes->count]);
        return 1;
    }
    if (rc < 0) {
        rc = fail_refused(r, s, rc);
        return rc < 0 ? rc : 1;
    }
    if (s->is_changed) {
        s->revision = live == NULL ? 1 : live->spec_version + 1;
        r->st.sequence++;
    }
    step_start(s, is_awaited && !periodic_is_wanted(spec), r->a->wall);
    return s->is_changed && protects(r) ? protect_with_spec(r->a, spec) : 0;
}

static bool waits_for_port(struct run *r, struct stack_step *s, const struct service_spec *spec)
{
    if (!handover_is_pending(r->a->store, spec))
        return false;
    if (s->progressed_at == 0)
        s->progressed_at = r->a->wall;
    return r->a->wall - MAX(s->progressed_at, r->listens_since) < HANDOVER_NS;
}

/* Asks the stack's volumes for a point before the deploy's first change, and before each job, which
 * may be a migration. Returns 1 if the step has to wait for that point. */
static int await_point(struct run *r, struct stack_step *s)
{
    struct stack_revision *last = history_last(&r->st);
    struct stack_deploy *d = &r->st.deploy;
    wall_ns at;
    int rc;

    if (d->point_at != 0 && r->a->wall < d->point_at + POINT_LEAD_NS)
        return 1;
    if (s->has_point || d->is_undoing || (last->point_at != 0 && !s->is_job))
        return 0;
    at = r->a->wall +
         (protect_has_write_delay(r->a->store, r->st.name) ? FLUSH_LEAD_NS : POINT_LEAD_NS);
    rc = protect_mark_point(r->a, r->st.name, at);
    if (rc <= 0)
        return rc;
    s->has_point = true;
    d->point_at = at;
    last->point_at = last->point_at != 0 ? last->point_at : d->point_at;
    return 1;
}

static bool has_own_label(const struct str_map *labels)
{
    for (size_t i = 0; i < labels->count; i++)
        if (strncmp(labels->items[i].key, LABEL_PREFIX, strlen(LABEL_PREFIX)) == 0 &&
            strcmp(labels->items[i].key, LABEL_SURVIVE) != 0) /* it acts only on volumes */
            return true;
    return false;
}

/* Returns whether an admitted spec may matter to the admission of another service: by a port, a
 * volume, or a label of Shoal, which may hold a host name or the volumes of a sidecar. */
static bool concerns_others(const struct service_spec *spec)
{
    return (spec->endpoint != NULL && spec->endpoint->ports.count > 0) ||
           spec->task.container->mounts.count > 0 || has_own_label(&spec->labels) ||
           has_own_label(&spec->task.container->labels);
}

static size_t specs_per_entry(const struct stack *st)
{
    return 1 + st->deploy.steps.count / STEPS_PER_SPEC;
}

/* Returns whether another spec may follow `last` in this entry. Admission does not see the rest of
 * the transaction, so it could give the next service what `last` has just taken. */
static bool has_room_after(const struct run *r, const struct service_spec *last)
{
    const struct change_list *changes = &r->a->out->changes;
    size_t len = 0;

    for (size_t i = 0; i < changes->count; i++)
        len += changes->items[i].object.len;
    return changes->count < specs_per_entry(&r->st) && len < SPECS_LEN_MAX && !follows_tag(r) &&
           !concerns_others(last);
}

/* Starts the steps whose dependencies are ready, until the entry takes no further spec. If no spec
 * can be sent and a step needs another service's port or host name, takes it from that service.
 * Returns 1 if it has changed a service or failed a step, and otherwise 0 or an error. */
static int start_next(struct run *r)
{
    const struct stack_step_list *steps = &r->st.deploy.steps;
    const struct service *holder = NULL;
    struct stack_step *taker = NULL;
    int rc;

    for (size_t i = 0; i < steps->count; i++) {
        struct stack_step *s = &steps->items[i];
        const struct service_spec *spec =
            order_may_start(r->a, r->wanted, steps, s) ? spec_of(r, s) : NULL;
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
            rc = await_point(r, s);
            if (rc == 0)
                rc = start(r, s, spec);
            if (rc != 0 || !has_room_after(r, spec))
                return rc < 0 ? rc : 1;
        }
    }
    if (r->a->out->changes.count > 0)
        return 1;
    if (holder == NULL)
        return 0;
    r->st.sequence++;
    rc = handover_release(r->a, holder, spec_of(r, taker));
    if (rc < 0)
        rc = fail_refused(r, taker, rc);
    return rc < 0 ? rc : 1;
}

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
                rc = fail(r, s, why.text);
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

        if (step_is_watched(s) || (steps_may_start(steps, s) && spec_of(r, s) != NULL))
            return note_hold(r);
        if (s->state == STEP_BLOCKED)
            blocked = s;
    }
    return blocked == NULL
               ? end(r)
               : end_because(r, blocked->name, "cannot start: its dependencies form a cycle");
}

/* --- Data */

/* The data is as it was, so the services return to the version that fits it. The revision forgets its point, or a
 * client would offer to rewind to that. */
static int fail_data(struct run *r, const char *text)
{
    struct stack_deploy *d = &r->st.deploy;
    int rc = note_failure(r, text);

    d->data.phase = DATA_NONE;
    if (rc < 0 || !d->data.can_undo)
        return rc < 0 ? rc : end_failed(r, d->failure);
    history_last(&r->st)->point_at = 0;
    return undo(r);
}

/* Gives the services that have failed on the newer data a second attempt on the rewound data. */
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
        return rc == -ENOMEM ? rc : fail_data(r, why.text);
    if (was_rewinding && data->phase == DATA_NONE)
        rc = repeat_failed_steps(r);
    return rc < 0 ? rc : set_text(&history_last(&r->st)->reason, why.text, STACK_REASON_LEN_MAX);
}

/* --- One step */

static int advance(struct run *r)
{
    const struct stack_step *vanished = find_vanished(r);
    int rc;

    if (vanished != NULL)
        return end_because(r, vanished->name, "was removed during the deploy");
    if (data_has_turn(&r->st.deploy))
        return advance_data(r);
    if (r->st.deploy.removals.count > 0)
        return remove_services(r);
    rc = start_next(r);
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
    CHECK(count_sent_specs(after) <= count_sent_specs(before) + specs_per_entry(before));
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
