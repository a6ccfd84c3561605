/* Admits services that are published under host names, and their HTTPS proxy. */
#include "node/manager/admission/https.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/admission/impl.h"
#include "node/shared/https/certificate.h"
#include "node/shared/https/hosts.h"
#include "node/shared/https/proxy.h"

static const struct service *find_proxy(const struct store *store)
{
    const struct service *s = object_service(store_find_name(store, OBJECT_SERVICE, HTTPS_PROXY));

    return s != NULL && https_is_proxy(&s->spec) ? s : NULL;
}

static const char *hosts_of(const struct service_spec *spec)
{
    return spec == NULL ? NULL : str_map_get(&spec->labels, LABEL_HTTPS_HOSTS);
}

/* --- Routes: host name -> "SERVICE:PORT" */

static int add_routes(const struct service_spec *spec, struct str_map *routes, struct errmsg *why)
{
    const char *at = hosts_of(spec);
    struct https_host host;
    int rc;

    while ((rc = https_hosts_next(&at, &host, why)) > 0) {
        const char *taken = str_map_get(routes, host.name);
        char address[OBJECT_NAME_LEN_MAX + sizeof(":65535")];

        if (taken != NULL)
            return errmsg_set(
                why, ERR_INVALID,
                "%s already leads to %s; remove the host name from that service first", host.name,
                taken);
        if (routes->count == HTTPS_HOSTS_MAX)
            return errmsg_set(why, ERR_INVALID, "a cluster can publish at most %d host names",
                              HTTPS_HOSTS_MAX);
        (void)snprintf(address, sizeof(address), "%s:%u", spec->name, host.port);
        if (str_map_set(routes, host.name, address) < 0)
            return -ENOMEM;
    }
    return rc;
}

/* A rollback or a race can store a label that would be refused. It must not keep the
 * other services from being published. */
static int collect_routes(const struct store *store, const struct id *except,
                          struct str_map *routes)
{
    struct store_iter it;
    struct errmsg ignored;

    STORE_EACH (&it, store, OBJECT_SERVICE, struct service, s) {
        if (!id_equal(&s->id, except) && add_routes(&s->spec, routes, &ignored) == -ENOMEM)
            return -ENOMEM;
    }
    return 0;
}

/* --- Published services */

/* The count, if it is not among them. */
static size_t find_target(const struct network_target_list *list, const char *target)
{
    size_t i = 0;

    while (i < list->count && strcmp(list->items[i].target, target) != 0)
        i++;
    return i;
}

static int attach(struct admit *a, struct service_spec *spec)
{
    const struct object *network = store_find_name(a->store, OBJECT_NETWORK, HTTPS_PROXY);
    struct network_target_list *list = &spec->task.networks;
    struct network_target *target;

    if (network == NULL || find_proxy(a->store) == NULL)
        return refuse(a, ERR_INVALID, "the cluster has no HTTPS proxy; run `shoal https enable`");
    if (find_target(list, "host") < list->count)
        return refuse(a, ERR_INVALID, "cannot be combined with the network `host`");
    if (find_target(list, network->id.text) < list->count)
        return 0;
    if (list->count + service_uses_ingress(spec) >= TASK_NETWORKS_MAX)
        return refuse(a, ERR_INVALID, "needs one more network, and the limit is %d",
                      TASK_NETWORKS_MAX);
    target = LIST_ADD(list);
    return target == NULL ? -ENOMEM : str_set(&target->target, network->id.text);
}

static void detach(const struct store *store, struct network_target_list *list)
{
    const struct object *network = store_find_name(store, OBJECT_NETWORK, HTTPS_PROXY);
    size_t i = network == NULL ? list->count : find_target(list, network->id.text);

    if (i == list->count)
        return;
    fields_deinit(&network_target_type, &list->items[i]);
    list->count--;
    memmove(&list->items[i], &list->items[i + 1], (list->count - i) * sizeof(list->items[0]));
}

static int publish(struct admit *a, struct service *s)
{
    struct str_map routes = { 0 };
    int rc = collect_routes(a->store, &s->id, &routes);

    if (rc == 0)
        rc = add_routes(&s->spec, &routes, a->err);
    if (rc == 0)
        rc = attach(a, &s->spec);
    str_map_clear(&routes);
    return rc == ERR_INVALID
               ? errmsg_prefix(a->err, rc, "label " LABEL_HTTPS_HOSTS " (--publish-host)")
               : rc;
}

/* --- The proxy */

int admit_https_certificate(struct admit *a, const char *secret, struct slice data)
{
    struct errmsg why;
    int rc = https_certificate_check(data, &why);

    return rc == ERR_INVALID ? refuse(a, rc, "secret %s %s", secret, why.text) : rc;
}

static int check_proxy(struct admit *a, const struct service_spec *spec)
{
    const struct secret_ref_list *refs = &spec->task.container->secrets;
    const char *acme = str_map_get(&spec->labels, LABEL_HTTPS_ACME);

    if (strcmp(acme, "off") != 0 && strncmp(acme, "https://", 8) != 0)
        return refuse(a, ERR_INVALID,
                      "label " LABEL_HTTPS_ACME " (--acme): must be an https:// URL, or off");
    for (size_t i = 0; i < refs->count; i++) {
        const struct object *o;
        const struct secret_spec *secret;
        int rc = admit_resolve(a->store, OBJECT_SECRET, refs->items[i].secret_id, &o, a->err);

        if (rc < 0)
            return rc;
        secret = &object_secret(o)->spec;
        rc = admit_https_certificate(a, secret->name, bytes_slice(&secret->data));
        if (rc < 0)
            return rc;
    }
    return 0;
}

/* Returns owned; NULL: no memory. */
static json_t *wanted_variable(const struct store *store, const struct service *proxy)
{
    struct str_map routes = { 0 };
    json_t *variable = collect_routes(store, &proxy->id, &routes) < 0
                           ? NULL
                           : https_proxy_variable(&proxy->spec, &routes);

    str_map_clear(&routes);
    return variable;
}

static char **held_variable(const struct service *proxy)
{
    const struct str_list *env = &proxy->spec.task.container->env;

    for (size_t i = 0; i < env->count; i++)
        if (strncmp(env->items[i], HTTPS_VARIABLE "=", strlen(HTTPS_VARIABLE "=")) == 0)
            return &env->items[i];
    return NULL;
}

static int configure(struct admit *a, struct service *proxy)
{
    json_t *wanted = wanted_variable(a->store, proxy);
    char **held = held_variable(proxy);
    int rc = wanted == NULL ? -ENOMEM : check_proxy(a, &proxy->spec);

    if (rc == 0 && json_string_length(wanted) > TASK_ARGUMENT_LEN_MAX)
        rc = refuse(
            a, ERR_INVALID,
            "the proxy's configuration exceeds 128 KiB; use fewer certificates or host names");
    if (rc == 0)
        rc = held != NULL
                 ? str_set(held, json_string_value(wanted))
                 : str_list_append(&proxy->spec.task.container->env, json_string_value(wanted));
    json_decref(wanted);
    return rc;
}

int admit_https(struct admit *a, struct service *s)
{
    if (https_is_proxy(&s->spec))
        return configure(a, s);
    if (hosts_of(&s->spec) != NULL)
        return publish(a, s);
    if (hosts_of(s->previous_spec) != NULL)
        detach(a->store, &s->spec.task.networks);
    return 0;
}

int admit_https_refresh(struct admit *a)
{
    const struct service *proxy = find_proxy(a->store);
    json_t *wanted;
    char **held;
    bool is_current;

    if (proxy == NULL)
        return 0;
    wanted = wanted_variable(a->store, proxy);
    if (wanted == NULL)
        return -ENOMEM;
    held = held_variable(proxy);
    is_current = held != NULL && strcmp(*held, json_string_value(wanted)) == 0;
    json_decref(wanted);
    return is_current ? 0 : admit_service_refresh(a, proxy);
}

/* Compares only the names, because a leader of another version writes another configuration. */
int admit_https_lacks_names(const struct store *store, const struct service *s)
{
    struct str_map routes = { 0 };
    struct str_list held = { 0 };
    int rc;

    if (!https_is_proxy(&s->spec))
        return 0;
    rc = collect_routes(store, &s->id, &routes);
    if (rc == 0)
        rc = https_proxy_hosts(&s->spec.task.container->env, &held);
    for (size_t i = 0; rc == 0 && i < routes.count; i++)
        rc = !str_list_has(&held, routes.items[i].key);
    str_map_clear(&routes);
    str_list_clear(&held);
    return rc;
}
