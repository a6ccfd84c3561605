#include "node/cli/spec/https.h"

#include <string.h>

#include "base/fields/json_each.h"
#include "base/slice.h"
#include "node/https/hosts.h"

/* `hosts` maps names to ports. */
static int change(const char *option, enum option_form form, const char *text, json_t *hosts)
{
    const char *at = text;
    struct https_host host;
    struct fault why;
    int rc;

    while ((rc = https_hosts_next(&at, &host, &why)) > 0) {
        if (form == OPTION_REMOVE)
            (void)json_object_del(hosts, host.name); /* it may be gone already */
        else
            (void)json_object_set_new(hosts, host.name, json_integer(host.port));
    }
    return rc < 0 ? spec_refuse(option, text, why.text) : 0;
}

static void put_label(const json_t *hosts, json_t *labels)
{
    (void)json_object_del(labels, HTTPS_HOSTS_LABEL);
    EACH_MEMBER (host, hosts) {
        const char *others = json_string_value(json_object_get(labels, HTTPS_HOSTS_LABEL));

        (void)json_object_set_new(labels, HTTPS_HOSTS_LABEL,
                                  json_sprintf("%s%s%s:%d", str_or_empty(others),
                                               others == NULL ? "" : ",", host.key,
                                               (int)json_integer_value(host.value)));
    }
}

static int apply(const struct option *o, json_t *labels)
{
    json_t *hosts = json_object();
    char name[OPTION_NAME_MAX];
    int rc = change("label " HTTPS_HOSTS_LABEL, OPTION_ADD,
                    json_string_value(json_object_get(labels, HTTPS_HOSTS_LABEL)), hosts);

    option_name(o, name);
    for (size_t i = 0; i < o->values.count && rc == 0; i++)
        rc = o->values.items[i][0] == '\0' ? spec_refuse(name, "''", "must be a host name")
                                           : change(name, o->form, o->values.items[i], hosts);
    if (rc == 0)
        put_label(hosts, labels);
    json_decref(hosts);
    return rc;
}

int spec_https_apply(const struct args *a, json_t *spec)
{
    int rc = 0;

    for (int removals = 1; removals >= 0; removals--)
        for (size_t i = 0; i < a->options.count && rc == 0; i++) {
            const struct option *o = &a->options.items[i];

            if (strcmp(o->def->name, "publish-host") == 0 && o->values.count > 0 &&
                (o->form == OPTION_REMOVE) == (removals == 1))
                rc = apply(o, spec_object(spec, "Labels"));
        }
    return rc;
}
