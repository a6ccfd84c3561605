/* chaos/lab/steer.c - Faults that no plan has foreseen. */
#include "chaos/lab/steer.h"

#include "base/err.h"
#include "chaos/lab/lab_impl.h"

const char *lab_socket(const struct lab *lab, size_t node)
{
    return lab->nodes[node].socket;
}

pid_t lab_outside(const struct lab *lab)
{
    return keeper_machine(lab->keeper, lab->node_count)->process_one;
}

static bool is_beginning(const struct lab *lab)
{
    for (const struct lab_order *o = lab->orders; o < lab->orders + LAB_ORDERS_MAX; o++)
        if (o->open && !o->has_begun)
            return true;
    return false;
}

int lab_strike(struct lab *lab, const char *line, struct errmsg *why)
{
    const struct record *r = lab->record;
    const size_t number = r->fault_count;
    struct scenario_fault fault;
    int rc = fault_read(&fault, line, why);

    if (rc < 0)
        return rc;
    if (fault.kind == FAULT_COMMAND)
        return errmsg_set(why, ERR_INVALID, "a command is not a fault");
    fault.phase = (unsigned)MAX(r->phase_count, (size_t)1) - 1;
    fault_order(lab, &fault, lab->options->seed + number);
    while (rc == 0 && is_beginning(lab))
        rc = events_take(lab, LAB_LOOK_MS, why);
    if (rc == 0 && number < r->fault_count && r->faults[number].failure[0] != '\0')
        rc = errmsg_set(why, ERR_UNAVAILABLE, "%s", r->faults[number].failure);
    return rc;
}

int lab_heal(struct lab *lab, struct errmsg *why)
{
    int rc = keeper_order(lab->keeper, &(struct order){ .ends_all = true });

    if (rc < 0)
        return errmsg_system(why, rc, "cannot reach the lab's keeper");
    do
        rc = events_take(lab, LAB_LOOK_MS, why);
    while (rc == 0 && faults_left(lab));
    return rc;
}
