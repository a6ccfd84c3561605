/* Keeps services on the volumes that their binds have become, when a deploy goes back to specs from
 * before that. The folders lack all later writes. */
#include "node/manager/orchestrator/service.h"
#include "node/manager/stacks/run.h"
#include "node/manager/stacks/stacks.h"
#include "node/shared/object/kept_mounts.h"

#define START_NS ((wall_ns)(5 * NS_PER_S)) /* as Swarm's default for watching an updated task */

/* --- A rollback */

/* Returns the service of the stack that the rollback removes, and that is `earlier` under a later name; or NULL. */
static const struct service *find_renamed(const struct store *s, const char *name,
                                          const struct stack_request *r,
                                          const struct service_spec *earlier)
{
    const struct stack_content wanted = { .services = r->services }; /* borrows */
    struct store_iter it;

    STORE_EACH (&it, s, OBJECT_SERVICE, struct service, live)
        if (is_of_stack(&live->spec.labels, name) &&
            content_find(&wanted, live->spec.name) == NULL &&
            kept_mounts_has_folder_of(&live->spec, earlier))
            return live;
    return NULL;
}

int stack_keep_mounts(const struct store *s, const char *name, struct stack_request *r,
                      struct errmsg *why)
{
    int rc = 0;

    for (size_t i = 0; rc >= 0 && r->rollback_to != NULL && i < r->services.count; i++) {
        struct stack_service *wanted = &r->services.items[i];
        const struct service *live = service_named(s, wanted->name);
        const struct stack *st = stack_named(s, name);
        const struct stack_service *former =
            st == NULL ? NULL
                       : content_find(stack_content_of(s, st, *r->rollback_to), wanted->name);

        if (former != NULL)
            wanted->id = former->id;
        if (wanted->spec != NULL && live == NULL)
            live = find_renamed(s, name, r, wanted->spec);
        if (wanted->spec != NULL && live != NULL && is_of_stack(&live->spec.labels, name))
            rc = kept_mounts_carry(&live->spec, wanted->spec, why);
    }
    return MIN(rc, 0);
}

/* --- The undoing of a failed deploy */

static const struct service_spec *spec_in(const struct stack_content *content, const char *name)
{
    const struct stack_service *s = content_find(content, name);

    return s == NULL ? NULL : s->spec;
}

static const struct service_spec *failed_spec(const struct run *r, const char *name)
{
    return spec_in(stack_content_of(r->a->store, &r->st, stack_last(&r->st)->number), name);
}

/* Returns the number of volumes that `later` has in place of mounts of `earlier`, or an error. */
static int count_converted(const struct service_spec *later, const struct service_spec *earlier)
{
    struct service_spec copy;
    int rc;

    if (later == NULL || earlier == NULL)
        return 0;
    rc = fields_copy(&service_spec_type, earlier, &copy);
    if (rc < 0)
        return rc;
    rc = kept_mounts_carry(later, &copy, &(struct errmsg){ "" });
    fields_deinit(&service_spec_type, &copy);
    return rc;
}

/* Whether the task has been running for long enough to serve anybody. `running_since` comes from the
 * node's clock, which may be ahead. */
static bool has_come_up(const struct task *t, wall_ns now)
{
    if (task_state_is_terminal(t->status.state))
        return task_run_time(t) >= START_NS;
    return t->running_since != 0 && now - MIN(t->running_since, t->updated_at) >= START_NS;
}

int conversion_is_in_use(const struct store *s, const struct conversion *c, wall_ns now)
{
    const struct service *live = service_named(s, c->good->name);
    bool has_started = false, has_crashed = false;
    struct store_iter it;

    if (live == NULL)
        return 0;
    STORE_EACH_OF_SERVICE (&it, s, &live->id, t) {
        struct service_spec ran = *c->failed; /* borrows */
        int count;

        if (t->status.state < TASK_STARTING || t->status.container == NULL ||
            str_is_empty(t->status.container->container_id))
            continue;
        ran.task = t->spec;
        count = count_converted(&ran, c->good);
        if (count == 0)
            continue;
        if (count < 0 || has_come_up(t, now))
            return count;
        has_started = true;
        has_crashed = has_crashed || task_has_failed(&t->status);
    }
    return has_started && !(has_crashed && strcmp(c->good->name, str_or_empty(c->blamed)) == 0);
}

static int has_written(const struct run *r)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < r->wanted->services.count; i++) {
        const struct stack_service *good = &r->wanted->services.items[i];
        const struct conversion c = { .good = good->spec,
                                      .failed = failed_spec(r, good->name),
                                      .blamed = r->st.deploy.failed_service };

        if (c.good != NULL && c.failed != NULL)
            rc = conversion_is_in_use(r->a->store, &c, r->a->wall);
    }
    return rc;
}

int deploy_include_converted(struct run *r)
{
    struct stack_step_list *steps = &r->st.deploy.steps;
    int rc = has_written(r);

    for (size_t i = 0; rc > 0 && i < steps->count; i++) {
        struct stack_step *s = &steps->items[i];
        const int count = count_converted(failed_spec(r, s->name), spec_in(r->wanted, s->name));

        if (count < 0)
            return count;
        if (count > 0) {
            s->is_changed = true;
            steps_include(steps, s);
        }
    }
    return MIN(rc, 0);
}

int deploy_keep_converted(const struct run *r, struct service_spec *spec)
{
    const struct service_spec *failed = r->st.deploy.is_undoing ? failed_spec(r, spec->name) : NULL;
    int rc = count_converted(failed, spec);

    if (rc > 0)
        rc = has_written(r);
    if (rc > 0)
        rc = kept_mounts_carry(failed, spec, r->a->err);
    return MIN(rc, 0);
}
