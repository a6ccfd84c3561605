/* This file adds and removes the network rules in a service's label. */
#include "node/cli/spec/allow.h"

#include <string.h>

#include "base/err.h"
#include "base/fields/json_each.h"
#include "node/object/allow.h"

/* The keys of `rules` are their texts. A rule that is to go must be there: a slip would leave it. */
static int change(const char *option, enum option_form form, const char *text, json_t *rules)
{
    char key[ALLOW_RULE_TEXT_MAX];
    const char *at = text;
    struct allow_rule r;
    struct fault why;
    int rc;

    while ((rc = allow_next(&at, &r, &why)) > 0) {
        if (form != OPTION_REMOVE)
            (void)json_object_set_new(rules, allow_format(&r, key), json_true());
        else if (json_object_del(rules, allow_format(&r, key)) < 0)
            return spec_refuse(option, text,
                               "must be one of the service's rules, which `shoal service inspect` "
                               "shows in the label " ALLOW_LABEL);
    }
    return rc < 0 ? spec_refuse(option, text, why.text) : 0;
}

static void put_label(const json_t *rules, json_t *labels)
{
    (void)json_object_set_new(labels, ALLOW_LABEL, json_string(""));
    EACH_MEMBER (rule, rules) {
        const char *others = str_or_empty(json_string_value(json_object_get(labels, ALLOW_LABEL)));

        (void)json_object_set_new(
            labels, ALLOW_LABEL,
            json_sprintf("%s%s%s", others, *others == '\0' ? "" : ",", rule.key));
    }
}

static int apply(const struct option *o, json_t *labels)
{
    json_t *rules = json_object();
    char name[OPTION_NAME_MAX];
    int rc = change("label " ALLOW_LABEL, OPTION_ADD,
                    json_string_value(json_object_get(labels, ALLOW_LABEL)), rules);

    option_name(o, name);
    for (size_t i = 0; i < o->values.count && rc == 0; i++)
        rc = o->values.items[i][0] == '\0' ? spec_refuse(name, "''", "must name a service")
                                           : change(name, o->form, o->values.items[i], rules);
    if (rc == 0)
        put_label(rules, labels);
    json_decref(rules);
    return rc;
}

int spec_allow_apply(const struct args *a, json_t *spec)
{
    int rc = 0;

    for (int removals = 1; removals >= 0; removals--)
        for (size_t i = 0; i < a->options.count && rc == 0; i++) {
            const struct option *o = &a->options.items[i];

            if (strcmp(o->def->name, "allow") == 0 && o->values.count > 0 &&
                (o->form == OPTION_REMOVE) == (removals == 1))
                rc = apply(o, spec_object(spec, "Labels"));
        }
    return rc;
}
