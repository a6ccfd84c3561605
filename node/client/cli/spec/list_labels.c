/* node/client/cli/spec/list_labels.c - Adds and removes the host names, network rules and audiences in a
 * service's labels. */
#include "node/client/cli/spec/list_labels.h"

#include <string.h>

#include "base/fields/json_each.h"
#include "base/slice.h"
#include "node/shared/https/hosts.h"
#include "node/shared/object/allow.h"
#include "node/shared/object/audience.h"

/* The keys of `rules` are their texts. A rule that is to go must be there: a slip would leave it. */
static int change_rules(const char *option, enum option_form form, const char *text, json_t *rules)
{
    char key[ALLOW_RULE_TEXT_MAX];
    const char *at = text;
    struct allow_rule r;
    struct errmsg why;
    int rc;

    while ((rc = allow_next(&at, &r, &why)) > 0) {
        if (form != OPTION_REMOVE)
            (void)json_object_set_new(rules, allow_format(&r, key), json_true());
        else if (json_object_del(rules, allow_format(&r, key)) < 0)
            return spec_refuse(option, text,
                               "must be one of the service's rules, which `shoal service inspect` "
                               "shows in the label " LABEL_ALLOW);
    }
    return rc < 0 ? spec_refuse(option, text, why.text) : 0;
}

static void put_rules(const json_t *rules, json_t *labels)
{
    (void)json_object_set_new(labels, LABEL_ALLOW, json_string(""));
    EACH_FIELD (rule, rules) {
        const char *others = str_or_empty(json_string_value(json_object_get(labels, LABEL_ALLOW)));

        (void)json_object_set_new(
            labels, LABEL_ALLOW,
            json_sprintf("%s%s%s", others, *others == '\0' ? "" : ",", rule.key));
    }
}

/* `hosts` maps names to ports. */
static int change_hosts(const char *option, enum option_form form, const char *text, json_t *hosts)
{
    const char *at = text;
    struct https_host host;
    struct errmsg why;
    int rc;

    while ((rc = https_hosts_next(&at, &host, &why)) > 0) {
        if (form == OPTION_REMOVE)
            (void)json_object_del(hosts, host.name); /* it may be gone already */
        else
            (void)json_object_set_new(hosts, host.name, json_integer(host.port));
    }
    return rc < 0 ? spec_refuse(option, text, why.text) : 0;
}

static void put_hosts(const json_t *hosts, json_t *labels)
{
    (void)json_object_del(labels, LABEL_HTTPS_HOSTS);
    EACH_FIELD (host, hosts) {
        const char *others = json_string_value(json_object_get(labels, LABEL_HTTPS_HOSTS));

        (void)json_object_set_new(labels, LABEL_HTTPS_HOSTS,
                                  json_sprintf("%s%s%s:%d", str_or_empty(others),
                                               others == NULL ? "" : ",", host.key,
                                               (int)json_integer_value(host.value)));
    }
}

/* `tokens` maps names to audiences. As with rules, one that is to go must be there. */
static int change_tokens(const char *option, enum option_form form, const char *text,
                         json_t *tokens)
{
    struct slice rest = slice_of_str(str_or_empty(text));
    struct audience a;
    struct errmsg why;

    if (form == OPTION_REMOVE && json_object_del(tokens, text) < 0)
        return spec_refuse(
            option, text,
            "must be a name that `shoal service inspect` shows in the label " LABEL_IDENTITY);
    while (form != OPTION_REMOVE && rest.len > 0) {
        if (audience_next(&rest, &a, &why) < 0)
            return spec_refuse(option, text, why.text);
        (void)json_object_set_new(tokens, a.name, json_string(a.text));
    }
    return 0;
}

static void put_tokens(const json_t *tokens, json_t *labels)
{
    (void)json_object_del(labels, LABEL_IDENTITY);
    EACH_FIELD (token, tokens) {
        const char *others = json_string_value(json_object_get(labels, LABEL_IDENTITY));

        (void)json_object_set_new(labels, LABEL_IDENTITY,
                                  json_sprintf("%s%s%s=%s", str_or_empty(others),
                                               others == NULL ? "" : ",", token.key,
                                               json_string_value(token.value)));
    }
}

struct list_label {
    const char *option, *key;
    const char *origin;   /* stands for the option in an error about the label's old value */
    const char *if_empty; /* the refusal of an empty value */
    int (*change)(const char *option, enum option_form form, const char *text, json_t *items);
    void (*put)(const json_t *items, json_t *labels);
};

static int apply_option(const struct list_label *l, const struct option *o, json_t *labels)
{
    json_t *items = json_object();
    char name[OPTION_NAME_MAX];
    int rc =
        l->change(l->origin, OPTION_ADD, json_string_value(json_object_get(labels, l->key)), items);

    option_name(o, name);
    for (size_t i = 0; i < o->values.count && rc == 0; i++)
        rc = o->values.items[i][0] == '\0' ? spec_refuse(name, "''", l->if_empty)
                                           : l->change(name, o->form, o->values.items[i], items);
    if (rc == 0)
        l->put(items, labels);
    json_decref(items);
    return rc;
}

static int apply(const struct list_label *l, const struct args *a, json_t *spec)
{
    int rc = 0;

    for (int removals = 1; removals >= 0; removals--)
        for (size_t i = 0; i < a->options.count && rc == 0; i++) {
            const struct option *o = &a->options.items[i];

            if (strcmp(o->def->name, l->option) == 0 && o->values.count > 0 &&
                (o->form == OPTION_REMOVE) == (removals == 1))
                rc = apply_option(l, o, spec_object(spec, "Labels"));
        }
    return rc;
}

int spec_list_labels_apply(const struct args *a, json_t *spec)
{
    static const struct list_label hosts = {
        "publish-host",        LABEL_HTTPS_HOSTS, "label " LABEL_HTTPS_HOSTS,
        "must be a host name", change_hosts,      put_hosts
    };
    static const struct list_label rules = {
        "allow", LABEL_ALLOW, "label " LABEL_ALLOW, "must name a service", change_rules, put_rules
    };
    static const struct list_label tokens = {
        "identity",          LABEL_IDENTITY, "label " LABEL_IDENTITY,
        "must name a token", change_tokens,  put_tokens
    };
    int rc = apply(&hosts, a, spec);

    if (rc == 0)
        rc = apply(&tokens, a, spec_object(spec, "TaskTemplate.ContainerSpec"));
    return rc != 0 ? rc : apply(&rules, a, spec);
}
