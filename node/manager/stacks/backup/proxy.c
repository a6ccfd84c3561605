/* Backs up and restores the HTTPS proxy for a stack that has HTTPS host names. The backup contains
 * the proxy's settings and the certificates for this stack's host names, but no other
 * certificates. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "node/manager/stacks/backup/impl.h"
#include "node/shared/https/certificate.h"
#include "node/shared/https/scripts.h"

static const struct service *find_proxy(const struct store *s)
{
    const struct service *proxy = service_named(s, HTTPS_PROXY);

    return proxy != NULL && https_is_proxy(&proxy->spec) ? proxy : NULL;
}

static void remove_variable(struct str_list *env, const char *name)
{
    size_t kept = 0;

    for (size_t i = 0; i < env->count; i++)
        if (https_proxy_setting(&(struct str_list){ &env->items[i], 1 }, name) != NULL)
            str_clear(&env->items[i]);
        else
            env->items[kept++] = env->items[i];
    env->count = kept;
}

/* --- Saving */

static bool covers_any(const struct store *s, const struct secret_ref *ref,
                       const struct str_list *hosts)
{
    const struct secret *secret =
        object_secret(store_find_name(s, OBJECT_SECRET, ref->secret_name));

    for (size_t i = 0; secret != NULL && i < hosts->count; i++)
        if (https_certificate_covers(bytes_slice(&secret->spec.data), hosts->items[i]))
            return true;
    return false;
}

static void remove_others_secrets(const struct store *s, const struct str_list *hosts,
                                  struct task_container *c)
{
    size_t kept = 0;

    for (size_t i = 0; i < c->secrets.count; i++)
        if (covers_any(s, &c->secrets.items[i], hosts))
            c->secrets.items[kept++] = c->secrets.items[i];
        else
            fields_deinit(&secret_ref_type, &c->secrets.items[i]);
    c->secrets.count = kept;
    remove_variable(&c->env, HTTPS_VARIABLE);
    remove_variable(&c->env, HTTPS_KEY_VARIABLE);
    remove_variable(&c->env, HTTPS_RESTORED_VARIABLE);
}

int proxy_capture(const struct store *s, struct stack_manifest *m, struct errmsg *why)
{
    const struct service *proxy = find_proxy(s);
    struct str_list hosts = { 0 };
    int rc = manifest_hosts(m, &hosts);

    if (rc == 0 && proxy != NULL && hosts.count > 0)
        rc = (m->proxy = calloc(1, sizeof(*m->proxy))) == NULL
                 ? -ENOMEM
                 : spec_by_names(s, &proxy->spec, m->proxy);
    if (rc == 0 && m->proxy != NULL) {
        remove_others_secrets(s, &hosts, m->proxy->task.container);
        rc = manifest_add_references(s, m->proxy, m, why);
    }
    str_list_clear(&hosts);
    return rc;
}

/* --- Restoring */

/* Sets the environment variable `name` to the concatenation of `first` and `second`. Either string
 * may point into the variable's current value. */
static int set_variable(struct str_list *env, const char *name, const char *first,
                        const char *second)
{
    struct buf text;
    int rc;

    buf_init(&text, TASK_ARGUMENT_LEN_MAX);
    buf_putf(&text, "%s=%s%s", name, first, second);
    buf_put_byte(&text, 0);
    rc = buf_error(&text);
    remove_variable(env, name);
    if (rc == 0)
        rc = str_list_append(env, (const char *)text.ptr);
    buf_wipe(&text);
    return rc;
}

/* Passes a backup's certificates to the proxy's tasks, in the environment variable
 * HTTPS_RESTORED_VARIABLE. If the value would get too long, the certificates of earlier restores
 * are dropped from it. This assumes that the tasks have already stored those certificates. */
static int add_issued(struct task_container *c, const char *certificates)
{
    const char *earlier = str_or_empty(https_proxy_setting(&c->env, HTTPS_RESTORED_VARIABLE));

    if (strstr(earlier, certificates) != NULL)
        return 0;
    if (strlen(earlier) + strlen(certificates) > SAVED_CERTIFICATES_LEN_MAX)
        earlier = "";
    /* Update the start script: a script from an older Shoal ignores HTTPS_RESTORED_VARIABLE. */
    if (c->command.count == 3 && str_set(&c->command.items[2], https_start_script) < 0)
        return -ENOMEM;
    return set_variable(&c->env, HTTPS_RESTORED_VARIABLE, certificates, earlier);
}

static int add_provided(struct secret_ref_list *refs, const struct secret_ref *saved)
{
    struct secret_ref *added;

    for (size_t i = 0; i < refs->count; i++)
        if (strcmp(refs->items[i].secret_name, saved->secret_name) == 0)
            return 0;
    return (added = LIST_ADD(refs)) == NULL ? -ENOMEM : fields_copy(&secret_ref_type, saved, added);
}

int proxy_restore(struct admit *a, const struct restore *r)
{
    const struct secret_ref_list *provided = &r->manifest->proxy->task.container->secrets;
    const struct service *live = find_proxy(a->store);
    struct service_spec spec;
    struct id id;
    int rc =
        fields_copy(&service_spec_type, live != NULL ? &live->spec : r->manifest->proxy, &spec);

    if (rc == 0)
        rc = add_issued(spec.task.container, str_or_empty(r->manifest->certificates));
    for (size_t i = 0; rc == 0 && i < provided->count; i++)
        rc = add_provided(&spec.task.container->secrets, &provided->items[i]);
    if (rc == 0 && live == NULL)
        rc = set_variable(&spec.task.container->env, HTTPS_KEY_VARIABLE, r->proxy_key, "");
    if (rc == 0 && (live == NULL || !fields_equal(&service_spec_type, &live->spec, &spec)) &&
        (rc = spec_find_data(a, &spec)) == 0)
        rc = live == NULL ? admit_service_create(a, &spec, &id)
                          : admit_service_update(a, &live->id, live->version.index, &spec);
    fields_deinit(&service_spec_type, &spec);
    return rc < 0 && rc != -ENOMEM ? errmsg_prefix(a->err, rc, "the HTTPS proxy") : rc;
}
