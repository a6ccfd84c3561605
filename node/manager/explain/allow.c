/* Explains which network rules of a service can allow nothing. They are no error, because their
 * source may be deployed later. */
#include "node/manager/orchestrator/allow.h"
#include "node/manager/explain/impl.h"
#include "node/shared/object/allow.h"

#define NOTES_MAX 8

void explain_rules(struct explainer *e)
{
    const struct str_map *labels = &e->s->spec.labels;
    const char *at = allow_mode_of(labels) == ALLOW_OFF ? NULL : str_map_get(labels, LABEL_ALLOW);
    size_t count_max = e->out->reasons.count + NOTES_MAX;
    struct errmsg ignored;
    struct allow_rule rule;

    while (e->out->reasons.count < count_max && allow_next(&at, &rule, &ignored) > 0) {
        const struct service *source;
        char text[ALLOW_RULE_TEXT_MAX];

        (void)allow_format(&rule, text);
        if (!allow_resolve(&rule, labels))
            continue;
        source = object_service(store_find_name(e->p.store, OBJECT_SERVICE, rule.source));
        if (source != NULL && allow_share_network(&source->spec.task, &e->s->spec.task))
            continue;
        explain_reason(e, WHY_UNUSED_RULE, "the rule %s has no effect: the service %s %s", text,
                       rule.source,
                       source == NULL ? "does not exist" : "shares no network with this one");
    }
}
