/* tests/unit/node/manager/support_survival.h - Asks what the loss of a node costs the stack of support_stack.h. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_SURVIVAL_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_SURVIVAL_H

#include <string.h>

#include "node/manager/storage/survival/survival.h"
#include "tests/support/unit.h"
#include "tests/unit/node/manager/support_stack.h"

#define BIND(path, more) "{'Type':'bind','Source':'" path "','Target':'/x'" more "}"
#define RESERVES(gb)     "'Resources':{'Reservations':{'MemoryBytes':" #gb "000000000}}" /* of 8.6 */
#define PUBLISHES        ",'EndpointSpec':{'Ports':[{'TargetPort':80,'PublishedPort':80}]}"
#define GLOBAL           ",'Mode':{'Global':{}}"

static inline struct survival rehearse(void)
{
    struct survival all = { 0 };

    assert_int_equal(survival_rehearse(t.l.w.store, t.l.w.now.wall, SURVIVAL_OF_ALL, &all), 0);
    return all;
}

/* Returns "COST: REASON" for the first stack. */
static inline struct errmsg loss_of(size_t node)
{
    struct survival all = rehearse();
    const struct stack_loss_list *losses = &all.stacks.items[0].losses;
    struct errmsg text = { "nothing" };

    for (size_t i = 0; i < losses->count; i++) {
        const struct stack_loss *l = &losses->items[i];

        assert_int_equal(str_is_empty(l->remedy), l->cost == COST_SECONDS);
        if (id_equal(&l->node_id, &t.l.w.nodes[node]))
            errmsg_set(&text, 0, "%s: %s",
                       l->is_uncertain ? "not known" : enum_text(&loss_cost_names, (int)l->cost),
                       l->reason);
    }
    fields_deinit(&survival_type, &all);
    return text;
}

static inline void expect_loss(size_t node, const char *beginning)
{
    const struct errmsg text = loss_of(node);

    if (strncmp(text.text, beginning, strlen(beginning)) != 0)
        fail_msg("h%zu: \"%s\" does not begin with \"%s\"", node + 1, text.text, beginning);
}

static inline size_t node_of(const struct id *service)
{
    return number_of(&t.l, &world_task(&t.l.w, service, 1)->node_id);
}

static inline void begin_reported(void)
{
    stack_begin();
    stack_report_all();
}

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_SURVIVAL_H */
