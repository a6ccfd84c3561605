/* tests/unit/node/manager/support_state.h - Builds a store directly from objects, for tables of cases. No
 * reconciler runs, so a row can state any combination of conditions. */
#ifndef TESTS_UNIT_NODE_MANAGER_SUPPORT_STATE_H
#define TESTS_UNIT_NODE_MANAGER_SUPPORT_STATE_H

#include <stdio.h>

#include "base/unconst.h"
#include "node/manager/plan/nodes.h"
#include "tests/support/unit.h"

#define STATE_NOW (INT64_C(1700000000) * 1000000000) /* the time of every change */

/* Ids sort as their numbers do. */
static inline struct id state_id(unsigned number)
{
    struct id id = { "" };

    (void)snprintf(id.text, sizeof(id.text), "%025u", number);
    return id;
}

static inline struct store *state_new(void)
{
    struct store *s = NULL;

    assert_int_equal(store_new(&s), 0);
    return s;
}

/* Copies the object into the store. */
static inline void state_add(struct store *s, unsigned kind, const struct object *o)
{
    struct transaction t = { .at = STATE_NOW };
    struct store_changes changes;
    struct errmsg why = { "" };

    assert_int_equal(transaction_create(&t, kind, o), 0);
    if (store_apply(s, store_applied(s) + 1, &t, &changes, &why) < 0)
        fail_msg("the store refuses the %s: %s", object_kind_text(kind), why.text);
    fields_deinit(&transaction_type, &t);
}

/* Returns an owned node hNUMBER that is ready. */
static inline struct node state_node(unsigned number)
{
    struct node n = { .id = state_id(number),
                      .status = { .state = NODE_READY, .since = STATE_NOW } };
    char name[16];

    (void)snprintf(name, sizeof(name), "h%u", number);
    assert_int_equal(str_set(&n.description.hostname, name), 0);
    return n;
}

static inline struct condition *state_condition(struct node *n, enum condition_kind kind)
{
    struct condition *c = condition_add(&n->status.conditions, kind, "");

    assert_non_null(c);
    return c;
}

/* Takes the node. */
static inline void state_add_node(struct store *s, struct node *n)
{
    state_add(s, OBJECT_NODE, node_object(n));
    fields_deinit(&node_type, n);
}

#endif /* TESTS_UNIT_NODE_MANAGER_SUPPORT_STATE_H */
