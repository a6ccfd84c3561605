/* Passes the ports on which a task has listened on to its successor. */
#include "node/manager/orchestrator/owed_ports.h"

#include <errno.h>

#include "node/manager/orchestrator/revisions.h"
#include "node/manager/orchestrator/update.h"
#include "node/shared/object/readiness.h"

static bool has_same_ports(const struct service_spec *a, const struct service_spec *b)
{
    return a->endpoint == nullptr || b->endpoint == nullptr
               ? a->endpoint == b->endpoint
               : fields_equal(&endpoint_spec_type, a->endpoint, b->endpoint);
}

/* Whether the service returns to the tasks and ports of an earlier revision that was done. */
static bool goes_back(struct plan *p, const struct service *s)
{
    bool is_known =
        s->update_status != nullptr && s->update_status->state == UPDATE_ROLLBACK_STARTED;

    for (size_t i = s->revisions.count; !is_known && i-- > 0;) {
        const struct revision *r = &s->revisions.items[i];
        struct service_spec then;
        const int rc = r->outcome != OUTCOME_DONE || r->number == s->spec_version
                           ? 1
                           : revision_spec(s, r->number, &then);

        if (rc == -ENOMEM)
            p->err = rc;
        if (rc != 0)
            continue;
        is_known =
            !update_specs_differ(&then.task, &s->spec.task) && has_same_ports(&then, &s->spec);
        fields_deinit(&service_spec_type, &then);
    }
    return is_known;
}

/* A published number that now leads to another target must still answer. */
static bool was_served(const struct task *old, const struct port *port)
{
    for (size_t i = 0; i < old->ports.count; i++) {
        const struct port *had = &old->ports.items[i];

        if (had->protocol == PORT_TCP &&
            (had->target_port == port->target_port ||
             (had->published_port != 0 && had->published_port == port->published_port)) &&
            (port_numbers_have(&old->owed_ports, had->target_port) ||
             port_numbers_have(&old->status.listened, had->target_port)))
            return true;
    }
    return false;
}

void owed_ports_pass_on(struct plan *p, const struct service *s, const struct task *old,
                        struct task *t)
{
    if (old->owed_ports.count + old->status.listened.count == 0 ||
        primary_check_is_used(&t->spec) ||
        (old->spec_version != t->spec_version && update_is_dirty(s, old, nullptr) &&
         goes_back(p, s)))
        return;
    for (size_t i = 0; i < t->ports.count; i++) {
        const struct port *port = &t->ports.items[i];
        uint64_t *owed;

        if (port->protocol != PORT_TCP || port_numbers_have(&t->owed_ports, port->target_port) ||
            !was_served(old, port))
            continue;
        if ((owed = LIST_ADD(&t->owed_ports)) == nullptr)
            p->err = -ENOMEM;
        else
            *owed = port->target_port;
    }
}

void owed_ports_begin(struct plan *p, const struct service *s, struct task *t)
{
    const struct revision *now = revision_present(s);
    struct store_iter it;

    if (t == nullptr || t->ports.count == 0 || s->previous_spec == nullptr || now == nullptr ||
        now->outcome == OUTCOME_DONE ||
        !update_specs_differ(&s->previous_spec->task, &s->spec.task))
        return;
    STORE_EACH_OF_SERVICE (&it, p->store, &s->id, other)
        if (task_is_live(other) && other->owed_ports.count + other->status.listened.count > 0) {
            owed_ports_pass_on(p, s, other, t);
            return;
        }
}
