/* Passes the ports on which a task listens on to its successor. */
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
    bool is_known = false;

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

static bool runs_the_same(const struct task *old, const struct task *t)
{
    struct task_spec then = old->spec;

    then.force_update = t->spec.force_update;
    return !update_specs_differ(&then, &t->spec);
}

/* A program may open its later ports only on demand, as a debugger or an FTP server does. It would never
 * get that demand while it waits for them. So a forced update owes only the ports that the program opened
 * before it was ready, or else its first. A restart owes one port, which it may exchange. */
static struct u64_list ports_to_keep(const struct task *old, const struct task *t)
{
    struct u64_list open = old->status.listened;

    if (open.count == 0)
        return old->owed_ports;
    if (!update_specs_differ(&old->spec, &t->spec))
        open.count = 1;
    else if (runs_the_same(old, t))
        open.count = MIN(open.count, MAX(1, old->status.early_ports));
    return open;
}

/* A published number that now leads to another target must still answer. */
static bool is_owed(const struct task *old, const struct u64_list *kept, const struct port *port)
{
    for (size_t i = 0; i < old->ports.count; i++) {
        const struct port *had = &old->ports.items[i];
        const bool is_moved = had->published_port != 0 &&
                              had->published_port == port->published_port &&
                              had->target_port != port->target_port;

        if (had->protocol != PORT_TCP || (!is_moved && had->target_port != port->target_port))
            continue;
        if (port_numbers_have(kept, had->target_port) ||
            (is_moved && port_numbers_have(&old->status.listened, had->target_port)))
            return true;
    }
    return false;
}

void owed_ports_pass_on(struct plan *p, const struct service *s, const struct task *old,
                        struct task *t)
{
    const struct u64_list kept = ports_to_keep(old, t);

    if (kept.count == 0 || primary_check_is_used(&t->spec) ||
        (old->spec_version != t->spec_version && update_is_dirty(s, old, nullptr) &&
         goes_back(p, s)))
        return;
    for (size_t i = 0; i < t->ports.count; i++) {
        const struct port *port = &t->ports.items[i];
        uint64_t *owed;

        if (port->protocol != PORT_TCP || port_numbers_have(&t->owed_ports, port->target_port) ||
            !is_owed(old, &kept, port))
            continue;
        if ((owed = LIST_ADD(&t->owed_ports)) == nullptr)
            p->err = -ENOMEM;
        else
            *owed = port->target_port;
    }
    /* No user watches a restart, so it must heal by itself. But a deaf version stays deaf. */
    t->may_exchange_ports = (old->status.listened.count > 0 || old->may_exchange_ports) &&
                            !update_specs_differ(&old->spec, &t->spec) &&
                            !update_is_dirty(s, old, nullptr);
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
