/* Explains which work for a service the nodes refuse or skip, as their descriptions report it. */
#include "node/manager/explain/impl.h"

bool explain_problem_concerns(const struct service_problem *p, const struct service *s)
{
    return id_equal(&p->service_id, &s->id) &&
           (p->spec_version == 0 || p->spec_version == s->spec_version);
}

/* Most problems are the same on all nodes: one is enough. */
static bool is_listed(const struct service_why *why, const char *message)
{
    for (size_t i = 0; i < why->reasons.count; i++)
        if (strcmp(str_or_empty(why->reasons.items[i].err), message) == 0)
            return true;
    return false;
}

static void add_problem(struct explainer *e, const struct node *n, const struct service_problem *p)
{
    struct why_reason *r =
        explain_service_reason(e, p->is_quarantined ? WHY_QUARANTINED : WHY_REFUSED_BY_NODE);

    r->node_id = n->id;
    explain_text(e, &r->node, "%s", explain_node_name(n));
    explain_text(e, &r->err, "%s", p->message);
    explain_text(e, &r->message, "on %s: %s", r->node, p->message);
}

static void add_condition(struct explainer *e, const struct node *n)
{
    struct why_reason *r;
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, e->p.store, &n->id, t) {
        if (!id_equal(&t->service_id, &e->s->id) || task_state_is_terminal(t->status.state))
            continue;
        r = explain_service_reason(e, WHY_NODE_CONDITION);
        r->node_id = n->id;
        explain_text(e, &r->node, "%s", explain_node_name(n));
        explain_text(e, &r->message, "on %s: %s", r->node,
                     condition_text(condition_worst(&n->status.conditions)).text);
        return;
    }
}

void explain_problems(struct explainer *e)
{
    size_t count_max = e->out->reasons.count + SERVICE_PROBLEMS_MAX;
    struct store_iter it;

    STORE_EACH (&it, e->p.store, OBJECT_NODE, struct node, n) {
        const struct service_problem_list *list = &n->description.problems.services;

        if (node_has_effect(n, EFFECT_REFUSE) && e->out->reasons.count < count_max)
            add_condition(e, n);
        for (size_t i = 0; i < list->count && n->status.state == NODE_READY; i++)
            if (explain_problem_concerns(&list->items[i], e->s) &&
                e->out->reasons.count < count_max && !is_listed(e->out, list->items[i].message))
                add_problem(e, n, &list->items[i]);
    }
}
