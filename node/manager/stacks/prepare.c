/* Works out what a deploy has to do: one step for each wanted service, the order of the steps, and
 * the services to remove. deploy.c defines the terms, and carries the steps out.
 *
 * A step takes part in the deploy if its service changes, if its service has to be checked although
 * it does not change, or if such a step depends on it. */
#include <errno.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/orchestrator/outcome.h"
#include "node/manager/stacks/impl.h"

int spec_differs(struct admit *a, const struct service *live, const struct service_spec *wanted,
                 bool *out)
{
    struct service_spec spec;
    int rc = spec_by_names(a->store, &live->spec, &spec);

    *out = !fields_equal(&service_spec_type, &spec, wanted);
    fields_deinit(&service_spec_type, &spec);
    return rc;
}

/* Sets *out if the service's last change has failed or paused, and will not recover by itself. Such
 * a service is sent its spec again, so that a job runs once more and an update resumes. */
static int has_stopped(struct admit *a, const struct service *live, bool *out)
{
    struct change_outcome v;
    int rc = outcome_read(a->store, a->wall, live, 0, &v);

    *out = rc == 0 && !v.may_recover && (v.state == OUTCOME_FAILED || v.state == OUTCOME_PAUSED);
    return rc;
}

static int add_step(struct admit *a, struct stack *st, const struct stack_service *wanted,
                    enum stack_aim aim)
{
    const struct service *live = service_named(a->store, wanted->name);
    struct stack_step *s;
    int rc;

    if (steps_find(&st->deploy.steps, wanted->name) != NULL)
        return refuse(a, ERR_INVALID, "Services: %s is listed twice", wanted->name);
    if (live == NULL && wanted->spec == NULL)
        return refuse(a, ERR_INVALID, "Services: %s does not exist, so it needs a Spec",
                      wanted->name);
    s = steps_add(&st->deploy.steps, wanted->name);
    if (s == NULL)
        return -ENOMEM;
    s->is_new = live == NULL;
    s->is_changed = wanted->spec != NULL;
    s->is_job = service_is_job(wanted->spec != NULL ? wanted->spec : &live->spec);
    /* A service that stands still needs its spec in any case, which starts it. */
    if (live != NULL && s->is_changed && !service_stands_still(a->store, live)) {
        if ((rc = relabel_suffices(a, live, wanted->spec)) < 0)
            return rc;
        s->is_changed = rc == 0;
    }
    /* A restore has a spec for every service. Send only the specs that differ, so that the services
     * that the failed deploy never reached are left alone. */
    if (live != NULL && s->is_changed && aim == AIM_RESTORE)
        return spec_differs(a, live, wanted->spec, &s->is_changed);
    return !s->is_changed && aim == AIM_FINISH ? has_stopped(a, live, &s->is_changed) : 0;
}

static int list_removals(struct admit *a, struct stack *st)
{
    struct stack_deploy *d = &st->deploy;
    struct store_iter it;
    int rc = 0;

    STORE_EACH (&it, a->store, OBJECT_SERVICE, struct service, s)
        if (rc == 0 && d->removals.count < STACK_SERVICES_MAX &&
            is_of_stack(&s->spec.labels, st->name) && steps_find(&d->steps, s->spec.name) == NULL)
            rc = str_list_append(&d->removals, s->spec.name);
    return rc;
}

/* Returns whether the previous deploy has sent the service a spec. Such a service may be rolling
 * back by itself. It then has the right spec already, but the restore must still wait for its
 * tasks. */
static bool was_sent(const struct stack_deploy *before, const char *name)
{
    const struct stack_step *s = steps_find(&before->steps, name);

    return s != NULL && s->revision != 0;
}

int deploy_prepare(struct admit *a, struct stack *st, const struct stack_service_list *wanted,
                   enum stack_aim aim)
{
    struct stack_deploy before = { .steps = st->deploy.steps };
    struct stack_step_list *steps = &st->deploy.steps;
    int rc = 0;

    *steps = (struct stack_step_list){ 0 };
    str_list_clear(&st->deploy.removals);
    for (size_t i = 0; rc == 0 && i < wanted->count; i++)
        rc = add_step(a, st, &wanted->items[i], aim);
    for (size_t i = 0; rc == 0 && i < wanted->count; i++)
        for (size_t j = 0; rc == 0 && j < wanted->items[i].after.count; j++)
            rc = steps_order(steps, &steps->items[i], wanted->items[i].after.items[j]);
    for (size_t i = 0; rc == 0 && i < steps->count; i++) {
        struct stack_step *s = &steps->items[i];

        s->is_checked = aim == AIM_FINISH || (aim == AIM_RESTORE && was_sent(&before, s->name));
        if (s->is_changed || s->is_checked)
            steps_include(steps, s);
    }
    /* A restore always prunes, to remove the services that were added since the restored
     * revision. */
    if (rc == 0 && (st->deploy.settings.prunes || aim == AIM_RESTORE))
        rc = list_removals(a, st);
    fields_deinit(&stack_deploy_type, &before);
    return rc;
}
