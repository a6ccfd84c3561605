/* Admits the requests to stop, start and restart one task, and tells when they are done. */
#include "node/manager/admission/order.h"

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/manager/orchestrator/service.h"
#include "node/shared/object/compose_view.h"
#include "node/shared/object/task_order.h"

/* Returns the newest other live task of the slot, or NULL. */
static const struct task *other_in_slot(const struct store *s, const struct task *t)
{
    const struct task *found = NULL;
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, s, &t->service_id, other)
        if (other != t && task_is_live(other) && other->slot == t->slot &&
            (t->slot != 0 || id_equal(&other->node_id, &t->node_id)) &&
            (found == NULL || other->created_at > found->created_at))
            found = other;
    return found;
}

/* Its health check may not have passed yet. */
static bool has_process(const struct task *t)
{
    return t->status.state == TASK_RUNNING ||
           (t->status.state == TASK_STARTING && t->status.container != NULL &&
            t->status.container->pid > 0);
}

bool order_is_needless(const struct task *t, enum order_verb verb)
{
    if (verb == ORDER_STOP)
        return task_state_is_terminal(t->status.state);
    return verb == ORDER_START && t->order == TASK_ORDER_NONE && has_process(t);
}

static enum task_order kind_for(const struct service *s, const struct task *t, enum order_verb verb)
{
    const bool has_ended = task_state_is_terminal(t->status.state);

    if (verb == ORDER_STOP)
        return has_ended && !restart_is_allowed(s, t) ? task_order_of(t).kind : TASK_ORDER_STOP;
    return verb == ORDER_START && !has_ended && t->order == TASK_ORDER_NONE ? TASK_ORDER_NONE
                                                                            : TASK_ORDER_RESTART;
}

static bool has_grant(const struct store *s, const struct task *viewer, const struct task *t)
{
    const struct node *n = viewer == NULL ? NULL : store_node(s, &viewer->node_id);

    return n != NULL && view_access_of(viewer, n->spec.role == ROLE_MANAGER, t) == VIEW_CONTROL;
}

/* A repeated order changes nothing, except that a grant makes a stop last. */
static uint32_t order_for(const struct store *store, const struct service *s, const struct task *t,
                          const struct order_request *asked)
{
    const enum task_order kind = kind_for(s, t, asked->verb);
    struct order_parts o = task_order_of(t);

    if (kind != o.kind)
        o = (struct order_parts){ .kind = kind,
                                  .is_of_node = kind == TASK_ORDER_STOP,
                                  .signal = asked->signal,
                                  .container = asked->signal == 0 ? 0 : asked->container };
    o.is_of_node = o.is_of_node && !has_grant(store, asked->viewer, t);
    return task_order_pack(o);
}

int admit_task_order(struct admit *a, const struct task *t, struct order_request asked)
{
    const struct service *s = store_service(a->store, &t->service_id);
    struct task next = *t; /* borrows */

    if (s != NULL && service_is_job(&s->spec))
        return refuse(a, ERR_CONFLICT, "service %s is a job, whose tasks run only once",
                      s->spec.name);
    if (s != NULL && order_for(a->store, s, t, &asked) == t->order && task_is_live(t))
        return 0;
    if (s == NULL || !task_is_live(t) || other_in_slot(a->store, t) != NULL)
        return refuse(a, ERR_CONFLICT,
                      "the container is being replaced or removed by service %s; try again",
                      str_or_empty(t->service_name));
    next.order = order_for(a->store, s, t, &asked);
    if (asked.grace_ns >= 0)
        next.stop_grace = &asked.grace_ns;
    return transaction_update(a->out, OBJECT_TASK, task_object(&next));
}

static int outcome_of_stop(const struct task *t, struct errmsg *why)
{
    if (!task_is_live(t) || task_order_of(t).kind == TASK_ORDER_RESTART)
        return errmsg_set(why, ERR_CONFLICT, "service %s has replaced the container meanwhile",
                          str_or_empty(t->service_name));
    return task_state_is_terminal(t->status.state) ? 0 : ERR_UNAVAILABLE;
}

/* `t` is the slot's live task. A program that ends at once may be followed by a further task before anybody
 * looks, and that one counts its predecessor's run. */
static int outcome_of_start(const struct task *t, bool is_successor, struct errmsg *why)
{
    if (task_is_kept_stopped(t))
        return errmsg_set(why, ERR_CONFLICT, "the container was stopped again meanwhile");
    if (t->order != TASK_ORDER_NONE)
        return ERR_UNAVAILABLE;
    if (t->status.state == TASK_REJECTED)
        return errmsg_set(why, ERR_CONFLICT, "the container cannot start: %s",
                          str_or_empty(t->status.err));
    return has_process(t) || task_state_is_terminal(t->status.state) ||
                   (is_successor && t->restart_count > 0)
               ? 0
               : ERR_UNAVAILABLE;
}

int order_outcome(const struct store *s, const struct task *asked, enum order_verb verb,
                  struct errmsg *why)
{
    const struct task *t = store_task(s, &asked->id);
    const struct task *next = other_in_slot(s, t != NULL ? t : asked);

    if (store_service(s, &asked->service_id) == NULL || (t == NULL && verb == ORDER_STOP))
        return errmsg_set(why, ERR_CONFLICT, "the container was removed meanwhile");
    if (verb == ORDER_STOP)
        return outcome_of_stop(t, why);
    if (t != NULL && task_is_live(t))
        return outcome_of_start(t, /*is_successor=*/false, why);
    return next == NULL ? ERR_UNAVAILABLE : outcome_of_start(next, /*is_successor=*/true, why);
}
