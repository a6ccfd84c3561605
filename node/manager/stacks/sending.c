/* Creates, updates and removes the services of a stack during a deploy. To "send" a spec is to pass
 * it through admission, which validates it like a user's request and adds it to the transaction.
 * Other terms are defined at the top of deploy.c. */
#include <errno.h>

#include "base/err.h"
#include "node/manager/claims/claims.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/stacks/run.h"
#include "node/shared/object/image_volumes.h"
#include "node/shared/object/labels.h"
#include "node/shared/object/point_marks.h"

/* How long a deploy waits for another service to release a port that a new spec needs. After this
 * time the spec is submitted anyway, and may be refused. */
#define HANDOVER_NS (30 * (int64_t)NS_PER_S)
/* A deploy waits at least this long after the time of its rewind point, because not every holder
 * confirms that it has saved the point. */
#define AFTER_POINT_NS (750 * (int64_t)NS_PER_MS)
/* Determines how many service specs a deploy may put into one Raft log entry:
 * 1 + steps / STEPS_PER_SPEC. Large deploys need this batching, because every entry repeats the
 * list of all steps. With one spec per entry, N services would take N entries of size O(N). */
#define STEPS_PER_SPEC 32
/* Once the services in a Raft log entry take this many bytes, no more specs are added to it. */
#define SPECS_LEN_MAX (256 * KIB)

int deploy_remove_services(struct run *r)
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

/* Returns whether service `s` has already run to completion with `spec`. A service that is not
 * declared as a job may still run a one-time command. A rollback must restart servers, but must not
 * repeat such a command.
 *
 * A server and a one-time command can have the same restart policy. So this looks at how earlier
 * tasks with the container settings of `spec` have fared. All of them must have ended, and the last
 * one must have succeeded. */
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

static bool had_completed_in_backup(const struct stack *st, const char *service)
{
    const struct str_list *all = &st->deploy.data.fetch.completed;

    for (size_t i = 0; stack_is_being_restored(st) && i < all->count; i++)
        if (strcmp(all->items[i], service) == 0)
            return true;
    return false;
}

/* Returns whether to store `spec` without starting a task. This keeps a rollback or restore from
 * repeating one-time work: a job, or a service that has run to completion.
 *
 * The result is always false in these cases:
 *   - The job has a schedule, so a deploy does not start it anyway.
 *   - The user has set LABEL_JOB_ON_ROLLBACK to "run". */
static bool skips_run(struct run *r, const struct service *live, const struct service_spec *spec)
{
    if (!(restores(r) || stack_is_being_restored(&r->st)) || periodic_is_wanted(spec) ||
        strcmp(str_or_empty(str_map_get(&spec->labels, LABEL_JOB_ON_ROLLBACK)), "run") == 0)
        return false;
    return service_is_job(spec) || had_completed_in_backup(&r->st, spec->name) ||
           (live != NULL && spec->task.restart != NULL &&
            spec->task.restart->condition != RESTART_ANY && has_completed(r->a->store, live, spec));
}

/* Copies the image from one spec to the other. If the service has Compose semantics, also copies
 * the mounts, because they include a named volume for each VOLUME that the image declares. */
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

/* Creates the service, or updates the existing service `live`. The spec is validated in the same
 * way as a user's request. */
static int put_service(struct run *r, const struct service *live, const struct service_spec *wanted)
{
    const struct stack_service *former = content_find(r->wanted, wanted->name);
    struct service_spec spec;
    struct id id;
    bool is_image = live != NULL && follows_tag(r);
    int rc = fields_copy(&service_spec_type, is_image ? &live->spec : wanted, &spec);

    /* A rollback's old spec may refer to networks, secrets or configs that have since been removed.
     * The store keeps hidden copies of those for this purpose. Let a rollback use them. */
    r->a->sees_removed = restores(r);
    if (restores(r) && former != NULL && !id_is_none(&former->id))
        r->a->id_prefix = former->id.text;
    if (rc == 0)
        rc = deploy_keep_converted(r, &spec);
    if (rc == 0 && is_image)
        rc = take_image(wanted, &spec);
    else if (rc == 0 && (live == NULL || wanted != &live->spec))
        rc = spec_find_data(r->a, &spec);
    r->a->skips_run = rc == 0 && skips_run(r, live, &spec);
    /* If the spec has no registry credentials, keep the service's current ones, as an update
     * through the API does. The exception is the undoing of a failed deploy, because the current
     * credentials may have come from that deploy. */
    if (rc == 0 && live != NULL && spec.image_login.len == 0 && !r->st.deploy.is_undoing)
        rc = bytes_set(&spec.image_login, bytes_slice(&live->spec.image_login));
    if (rc == 0 && live != NULL && is_of_stack(&live->spec.labels, r->st.name))
        rc = restores(r) ? admit_service_return(r->a, &live->id, live->version.index, &spec)
                         : admit_service_update(r->a, &live->id, live->version.index, &spec);
    else if (rc == 0)
        rc = admit_service_create(r->a, &spec, &id);
    r->a->id_prefix = NULL;
    if (rc == 0 && live != NULL && !restores(r) && !is_image)
        rc = service_reopen_slots(r->a, live);
    fields_deinit(&service_spec_type, &spec);
    return rc;
}

const struct service_spec *deploy_spec_of(const struct run *r, const struct stack_step *s)
{
    const struct stack_service *wanted = content_find(r->wanted, s->name);
    const struct service *live = service_named(r->a->store, s->name);

    return wanted != NULL && wanted->spec != NULL ? wanted->spec
           : live != NULL                         ? &live->spec
                                                  : NULL;
}

/* Returns whether an automatic image update may replace the image of service `name`. An image that
 * a user has set in the meantime must stay. So the service must still have the expected image:
 *   - normally, the image of the stack's last successful revision;
 *   - while the update is being undone, the image that the update has set. */
static bool has_image_to_replace(const struct run *r, const char *name)
{
    uint64_t from = r->st.deploy.is_undoing ? stack_last(&r->st)->number : r->st.good;
    const struct stack_service *was =
        content_find(stack_content_of(r->a->store, &r->st, from), name);
    const struct service *live = service_named(r->a->store, name);

    return live != NULL && was != NULL && was->spec != NULL &&
           strcmp(was->spec->task.container->image, live->spec.task.container->image) == 0;
}

/* Starts the deploy's step for one service. Submits the spec if it has changed, and decides whether
 * to wait for the service. A deploy never waits for a scheduled job, whose next run may be hours
 * away.
 *
 * Returns 1 if the spec is refused. Failing a step discards the whole transaction, so the step
 * fails only if the transaction was empty. If the transaction holds changes for other services,
 * they are kept, and the refused spec is submitted again in a later transaction. */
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
        rc = deploy_fail_refused(r, s, rc);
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

/* How far ahead a point is requested: the first time, and after each time that it was late. The
 * lead grows, because a slow network would make each attempt late. */
static const int64_t POINT_LEADS[] = { MARK_LEAD_NS, 2 * (int64_t)NS_PER_S,
                                       10 * (int64_t)NS_PER_S };

static wall_ns next_point_time(const struct run *r)
{
    return mark_time_from(r->a->wall + MAX(POINT_LEADS[r->st.deploy.point_repeats],
                                           protect_point_lead(r->a->store, r->st.name)));
}

/* The application has kept writing between the points of a late mark, so they do not fit together.
 * No spec was sent meanwhile, and a new mark can take that mark's place. */
static int repeat_point(struct run *r, const struct point_mark *late)
{
    struct stack_revision *last = history_last(&r->st);
    struct stack_deploy *d = &r->st.deploy;
    int rc;

    d->point_repeats++;
    d->point_at = next_point_time(r);
    last->point_at = last->point_at == late->time ? d->point_at : last->point_at;
    rc = protect_mark_point(r->a, r->st.name,
                            &(struct point_mark){ .time = d->point_at,
                                                  .cause = late->cause,
                                                  .name = late->name,
                                                  .revision = late->revision },
                            late);
    return rc < 0 ? rc : 1;
}

/* Asks the stack's volumes to save a rewind point before the deploy submits its first spec. Asks
 * again before each job, because a job may be a database migration. An automatic rollback asks for
 * no points. Returns 1 if step `s` has to wait until the point is saved. */
static int await_point(struct run *r, struct stack_step *s)
{
    struct stack_revision *last = history_last(&r->st);
    struct stack_deploy *d = &r->st.deploy;
    const struct point_mark *late;
    wall_ns at;
    int rc;

    if (d->point_at != 0 && r->a->wall < d->point_at + AFTER_POINT_NS)
        return 1;
    if (d->point_at != 0 && !d->is_undoing && d->point_repeats < ARRAY_LEN(POINT_LEADS) - 1 &&
        (late = protect_late_mark(r->a->store, &r->st)) != NULL)
        return repeat_point(r, late);
    if (d->point_at != 0 && (rc = protect_await_point(r->a->store, &r->st)) != 0)
        return rc;
    d->point_at = 0;
    d->point_repeats = 0;
    if (s->has_point || d->is_undoing || (last->point_at != 0 && !s->is_job))
        return 0;
    at = next_point_time(r);
    rc = protect_mark_point(
        r->a, r->st.name,
        &(struct point_mark){ .time = at,
                              .cause = last->point_at == 0 ? MARK_DEPLOY : MARK_JOB,
                              .name = last->point_at == 0 ? r->st.name : s->name,
                              .revision = last->number },
        NULL);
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
            strcmp(labels->items[i].key, LABEL_SURVIVE) != 0) /* it matters only with a mount */
            return true;
    return false;
}

/* Returns whether this spec could conflict with the spec of another service. A conflict is possible
 * if the spec has a port, a mount or a Shoal label. Labels count because they can specify a host
 * name or a sidecar's volumes. */
static bool concerns_others(const struct service_spec *spec)
{
    return (spec->endpoint != NULL && spec->endpoint->ports.count > 0) ||
           spec->task.container->mounts.count > 0 || has_own_label(&spec->labels) ||
           has_own_label(&spec->task.container->labels);
}

size_t deploy_specs_per_entry(const struct stack *st)
{
    return 1 + st->deploy.steps.count / STEPS_PER_SPEC;
}

/* Returns whether another spec may follow `last` in the same Raft log entry. A spec with a port or
 * other shared resource must end the entry. Otherwise a second service could get the same resource,
 * because validation does not see the earlier specs of an entry. */
static bool has_room_after(const struct run *r, const struct service_spec *last)
{
    const struct change_list *changes = &r->a->out->changes;
    size_t len = 0;

    for (size_t i = 0; i < changes->count; i++)
        len += changes->items[i].object.len;
    return changes->count < deploy_specs_per_entry(&r->st) && len < SPECS_LEN_MAX &&
           !follows_tag(r) && !concerns_others(last);
}

int deploy_start_next(struct run *r)
{
    const struct stack_step_list *steps = &r->st.deploy.steps;
    const struct service *holder = NULL;
    struct stack_step *taker = NULL;
    int rc;

    for (size_t i = 0; i < steps->count; i++) {
        struct stack_step *s = &steps->items[i];
        const struct service_spec *spec =
            order_may_start(r->a, r->wanted, steps, s) ? deploy_spec_of(r, s) : NULL;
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
            /* An unchanged step sends no spec, so start() cannot fail. */
            (void)start(r, s, spec);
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
    rc = handover_release(r->a, holder, deploy_spec_of(r, taker));
    if (rc < 0)
        rc = deploy_fail_refused(r, taker, rc);
    return rc < 0 ? rc : 1;
}
