/* Turns a stack into a second stack. The clone has the first stack's passwords and addresses in its data,
 * so it would send mail and call other servers as if it were the original. Therefore its networks are
 * its own and internal, and of Shoal's labels it keeps only those that say how a container runs. */
#include "node/client/stack/file/clone.h"

#include <string.h>
#include <strings.h>

json_t *stack_clone_name(const struct stack_clone *c, const char *name)
{
    const size_t len = strlen(c->from);

    return json_sprintf("%s_%s", c->to,
                        strncmp(name, c->from, len) == 0 && name[len] == '_' ? name + len + 1
                                                                             : name);
}

static bool is_kept(const struct stack_clone *c, const char *key)
{
    static const char *const harmless[] = {
        LABEL_READINESS_PREFIX, LABEL_PRIMARY_CMD, LABEL_SIDECARS,
        LABEL_VOLUME_CACHE,     LABEL_FILES,       LABEL_STACK_READING
    };
    /* By these labels, a proxy would send requests for the first stack's host names to the clone. */
    static const char *const of_proxies[] = { "traefik.", "caddy" };

    for (size_t i = 0; i < ARRAY_LEN(of_proxies); i++)
        if (strncmp(key, of_proxies[i], strlen(of_proxies[i])) == 0)
            return false;
    for (size_t i = 0; i < ARRAY_LEN(harmless); i++)
        if (strncmp(key, harmless[i], strlen(harmless[i])) == 0)
            return true;
    return strncmp(key, LABEL_PREFIX, strlen(LABEL_PREFIX)) != 0 ||
           (c->keeps_schedules && strncmp(key, LABEL_SCHEDULE, strlen(LABEL_SCHEDULE)) == 0);
}

static void relabel(const struct stack_clone *c, json_t *owner)
{
    json_t *labels = json_object();

    EACH_FIELD (label, at(owner, "Labels")) {
        if (is_kept(c, label.key))
            (void)json_object_set(labels, label.key, label.value);
    }
    (void)json_object_set_new(labels, STACK_LABEL, json_string(c->to));
    spec_put(owner, "Labels", labels);
}

/* Returns the owned source with the service's name in place of each {{.Service.Name}}. A volume's copy
 * is named after the original volume, and the clone's service would fill in its own name. */
static json_t *with_service_name(const char *source, const char *name)
{
    static const char field[] = ".Service.Name";
    json_auto_t *text = json_string("");

    for (const char *open; (open = strstr(source, "{{")) != NULL;) {
        const char *word = open + 2 + strspn(open + 2, " -"), *close = strstr(word, "}}");
        const bool is_name = strncmp(word, field, strlen(field)) == 0 &&
                             word + strlen(field) + strspn(word + strlen(field), " -") == close;
        json_auto_t *before = text;

        text = json_sprintf("%s%.*s%s", text_at(before, ""), (int)(open - source), source,
                            is_name ? name : "{{");
        source = is_name ? close + 2 : open + 2;
    }
    return json_sprintf("%s%s", text_at(text, ""), source);
}

static bool is_at_or_below(const char *path, const char *dir)
{
    const size_t len = strlen(dir);

    return strncmp(path, dir, len) == 0 && (path[len] == '\0' || path[len] == '/');
}

/* A read-only mount does not keep a program from using the sockets and devices in it. */
static bool may_bind_sockets(const json_t *mount)
{
    static const char *const dirs[] = { "/run", "/var/run", "/dev", "/tmp" };
    const char *source = text_at(mount, "Source"), *suffix = strrchr(source, '.');
    bool may = strcmp(source, "/") == 0 || strcmp(source, "/var") == 0 ||
               (suffix != NULL && strncmp(suffix, ".sock", strlen(".sock")) == 0);

    for (size_t i = 0; i < ARRAY_LEN(dirs); i++)
        may = may || is_at_or_below(source, dirs[i]);
    return may && text_is(mount, "Type", "bind");
}

/* Removes what lets a container act on its host, and so on the first stack. The labels go in relabel(). */
static void confine(const char *service, json_t *container)
{
    static const char *const capabilities_of_host[] = { "ALL", "SYS_ADMIN", "SYS_MODULE",
                                                        "SYS_RAWIO", "DAC_READ_SEARCH" };
    json_t *mounts = spec_at(container, "Mounts"), *added = spec_at(container, "CapabilityAdd");
    bool is_privileged = stack_get(container, "Labels", LABEL_PRIVILEGED) != NULL ||
                         stack_get(container, "Labels", LABEL_DEVICES) != NULL;

    for (size_t i = json_array_size(mounts); i-- > 0;) {
        if (!may_bind_sockets(json_array_get(mounts, i)))
            continue;
        (void)stack_report(
            "warning: the clone of %s does not get %s, through which it could act on the host",
            service, text_at(json_array_get(mounts, i), "Source"));
        (void)json_array_remove(mounts, i);
    }
    for (size_t i = json_array_size(added); i-- > 0;) {
        const char *name = text_at(json_array_get(added, i), "");
        bool is_of_host = false;

        name += strncasecmp(name, "CAP_", strlen("CAP_")) == 0 ? strlen("CAP_") : 0;
        for (size_t k = 0; k < ARRAY_LEN(capabilities_of_host); k++)
            is_of_host = is_of_host || strcasecmp(name, capabilities_of_host[k]) == 0;
        if (is_of_host && json_array_remove(added, i) == 0)
            is_privileged = true;
    }
    if (is_privileged)
        (void)stack_report(
            "warning: the clone of %s gets no devices of the host, and no privileges over it",
            service);
}

/* Returns whether the container has a volume whose name is the same for all replicas. */
static bool clone_container(const struct stack_clone *c, const char *service, json_t *container)
{
    bool shares_volume = false;

    confine(service, container);
    relabel(c, container);
    EACH_ITEM (m, at(container, "Mounts")) {
        const char *source = text_at(m.value, "Source");
        const bool is_volume = text_is(m.value, "Type", "volume");

        if (text_is(m.value, "Type", "bind") ||
            (is_volume &&
             json_object_size(at(m.value, "VolumeOptions.DriverConfig.Options")) > 0)) {
            if (!json_is_true(at(m.value, "ReadOnly")))
                (void)stack_report("warning: the clone of %s gets %s read-only, because that data "
                                   "is the first stack's",
                                   service, source);
            spec_put(m.value, "ReadOnly", json_true());
        } else if (is_volume && source[0] != '\0') {
            json_auto_t *original = with_service_name(source, service);

            shares_volume = shares_volume || strstr(text_at(original, ""), "{{") == NULL;
            spec_put(m.value, "Source", stack_clone_name(c, text_at(original, "")));
            relabel(c, spec_object(m.value, "VolumeOptions"));
        }
    }
    return shares_volume;
}

/* The service also answers to its former name, which the other services may have in their settings. */
static void clone_networks(const struct stack_clone *c, const char *former_name, json_t *spec,
                           json_t *clone)
{
    json_t *attachments = spec_array(spec, "TaskTemplate.Networks");

    if (json_array_size(attachments) == 0)
        (void)json_array_append_new(attachments, json_pack("{s:s}", "Target", "default"));
    EACH_ITEM (a, attachments) {
        json_auto_t *name = stack_clone_name(c, text_at(a.value, "Target"));

        spec_put(a.value, "Target", json_incref(name));
        (void)json_array_append_new(spec_array(a.value, "Aliases"), json_string(former_name));
        (void)json_object_set_new(spec_at(clone, "networks"), text_at(name, ""),
                                  json_pack("{s:O,s:s,s:b,s:{s:s}}", "Name", name, "Driver",
                                            "overlay", "Internal", !c->keeps_egress, "Labels",
                                            STACK_LABEL, c->to));
    }
}

static void clone_service(const struct stack_clone *c, const char *former_name, json_t *spec,
                          json_t *clone)
{
    json_auto_t *name = stack_clone_name(c, former_name);
    json_t *sidecars = stack_get_sidecars(spec);
    bool shares_volume = clone_container(c, former_name, spec_object(spec, STACK_CONTAINER));

    EACH_ITEM (sidecar, sidecars) {
        if (clone_container(c, former_name, spec_object(sidecar.value, "ContainerSpec")))
            shares_volume = true;
    }
    stack_put_sidecars(spec, sidecars);
    /* Without a mirror, replicas on other nodes would get empty volumes of that name. */
    if (shares_volume && number_at(spec, "Mode.Replicated.Replicas") > 1)
        spec_put(spec, "Mode.Replicated.Replicas", json_integer(1));
    relabel(c, spec);
    spec_put(spec, "Name", json_incref(name));
    spec_put(spec, "EndpointSpec.Ports", NULL);
    spec_put(spec, "Networks", NULL);
    clone_networks(c, former_name, spec, clone);
    (void)json_object_set(spec_at(clone, "services"), text_at(name, ""), spec);
}

static void clone_order(const struct stack_clone *c, const json_t *stack, json_t *clone)
{
    EACH_FIELD (service, at(stack, "After")) {
        json_auto_t *name = stack_clone_name(c, service.key);
        json_t *after = json_object();

        EACH_FIELD (dependency, service.value) {
            json_auto_t *other = stack_clone_name(c, dependency.key);

            if (stack_get(clone, "services", text_at(other, "")) != NULL)
                (void)json_object_set_new(after, text_at(other, ""),
                                          json_boolean(json_is_true(dependency.value)));
        }
        (void)json_object_set_new(spec_at(clone, "After"), text_at(name, ""), after);
    }
}

json_t *stack_clone(const struct stack_clone *c, const json_t *stack)
{
    json_t *clone = stack_new(c->to);

    EACH_FIELD (service, at(stack, "services")) {
        json_auto_t *spec = json_deep_copy(service.value);
        const bool is_scheduled = stack_label(spec, LABEL_SCHEDULE)[0] != '\0';

        /* A job may be the very migration whose damage the user wants to look behind. */
        if (is_scheduled ? !c->keeps_schedules : stack_is_job(spec))
            (void)stack_report("warning: the job %s is left out", service.key);
        else
            clone_service(c, service.key, spec, clone);
    }
    clone_order(c, stack, clone);
    return clone;
}
