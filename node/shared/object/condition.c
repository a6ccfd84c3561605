/* Finds, adds and words the conditions of a node. */
#include "node/shared/object/condition.h"

#include <stdio.h>
#include <string.h>

#include "base/time/time_text.h"
#include "base/utf8.h"

FIELDS_ENUM_DEFINE(condition_kind, CONDITION_KIND_LIST);
FIELDS_DEFINE(condition, CONDITION_FIELDS);

const struct condition *condition_find(const struct condition_list *all, enum condition_kind kind)
{
    for (size_t i = 0; i < all->count; i++)
        if (strcmp(all->items[i].kind, enum_text(&condition_kind_names, (int)kind)) == 0)
            return &all->items[i];
    return NULL;
}

struct condition *condition_add(struct condition_list *all, enum condition_kind kind,
                                const char *evidence)
{
    struct condition *c = LIST_ADD(all);
    char text[EVIDENCE_LEN_MAX + 1];

    (void)snprintf(text, sizeof(text), "%s", evidence);
    utf8_repair(text);
    if (c == NULL || str_set(&c->kind, enum_text(&condition_kind_names, (int)kind)) < 0 ||
        str_set(&c->evidence, text) < 0)
        return NULL;
    return c;
}

const struct condition *condition_worst(const struct condition_list *all)
{
    const struct condition *worst = NULL;

    for (size_t i = 0; i < all->count; i++)
        if (worst == NULL || all->items[i].effect > worst->effect)
            worst = &all->items[i];
    return worst;
}

struct errmsg condition_text(const struct condition *c)
{
    char since[TIME_TEXT_MAX];
    struct errmsg out;

    time_format(c->since - c->since % (wall_ns)NS_PER_S, since);
    (void)errmsg_set(&out, 0, "%s since %s%s: %s", c->kind, since,
                     c->is_over ? ", now over; it began with" : "", str_or_empty(c->evidence));
    return out;
}
