/* chaos/lab/steer.c - Faults that no plan has foreseen. */
#include "chaos/lab/steer.h"

#include <string.h>

#include "base/err.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/scenario/words.h"

enum { LOOK_MS = 50 };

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
    struct scenario_fault fault = { 0 };
    struct words w;
    int rc;

    if (words_split(&w, line, strlen(line)) < 0 || w.count == 0)
        return errmsg_set(why, ERR_INVALID, "the fault's line is empty or too long");
    rc = fault_line_parse(&fault, &w, why);
    if (rc < 0)
        return rc;
    if (fault.kind == FAULT_COMMAND)
        return errmsg_set(why, ERR_INVALID, "a command is not a fault");
    fault_order(lab, &fault, lab->options->seed + number);
    while (rc == 0 && is_beginning(lab))
        rc = events_take(lab, LOOK_MS, why);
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
        rc = events_take(lab, LOOK_MS, why);
    while (rc == 0 && faults_left(lab));
    return rc;
}
