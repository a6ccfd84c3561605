/* Compares a Docker container with its Compose files. Each setting of the container should come
 * from its image or from those files; any other setting would be lost in the import. Messages omit
 * values, which may be passwords. */
#include "node/client/stack/import/compare.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/text/parse.h"

static bool has_text(const json_t *array, const json_t *text)
{
    EACH_ITEM (item, array) {
        if (json_equal(item.value, text))
            return true;
    }
    return false;
}

/* Returns whether a container setting has a value. Docker omits an unset one, or sends null, false,
 * 0, "", {}, [] or [""]. */
static bool is_set(const json_t *v)
{
    if (json_array_size(v) == 1)
        return is_set(json_array_get(v, 0));
    return json_is_true(v) || json_integer_value(v) > 0 ||
           json_array_size(v) + json_object_size(v) + json_string_length(v) > 0;
}

/* --- What must be equal */

/* Compares an environment variable of the container (`has`) with one of the spec (`wanted`).
 * `wanted` is a template, in which literal braces have been escaped. */
static bool is_same_variable(const char *has, const char *wanted)
{
    static const char quoted[] = "{{\"{{\"}}";

    while (strcmp(has, wanted) != 0) {
        const bool is_quoted =
            strncmp(wanted, quoted, strlen(quoted)) == 0 && strncmp(has, "{{", 2) == 0;

        if (*has != *wanted)
            return false;
        has += is_quoted ? 2 : 1;
        wanted += is_quoted ? strlen(quoted) : 1;
    }
    return true;
}

static bool is_in_container(const json_t *container, const char *wanted)
{
    EACH_ITEM (has, at(container, "Config.Env")) {
        if (is_same_variable(text_at(has.value, ""), wanted))
            return true;
    }
    return false;
}

static bool is_in_spec(const json_t *spec, const char *has)
{
    EACH_ITEM (wanted, at(spec, "Env")) {
        if (is_same_variable(has, text_at(wanted.value, "")))
            return true;
    }
    return false;
}

static int check_variables(const struct import_pair *p, struct errmsg *why)
{
    const json_t *c = p->container;

    EACH_ITEM (variable, at(p->spec, "Env")) {
        const char *text = text_at(variable.value, "");

        if (strchr(text, '=') != NULL && !is_in_container(c, text))
            return errmsg_set(
                why, ERR_CONFLICT,
                "service %s: the variable %.*s has different values in the Compose files and in "
                "the Docker container. %s" IMPORT_UP_TO_DATE,
                text_at(c, "Service"), (int)strcspn(text, "="), text,
                strspn(strchr(text, '=') + 1, "0123456789") > 0
                    ? "If the value is an unquoted number in the files, put it in quotes. "
                    : "");
    }
    EACH_ITEM (variable, at(c, "ImageConfig") == NULL ? NULL : at(c, "Config.Env")) {
        const char *text = text_at(variable.value, "");

        if (strchr(text, '=') != NULL && !is_in_spec(p->spec, text) &&
            !has_text(at(c, "ImageConfig.Env"), variable.value))
            return errmsg_set(
                why, ERR_CONFLICT,
                "the container of service %s has the variable %.*s, but the Compose files do not "
                "set that variable. If the value comes from your shell, put it into the project's "
                ".env file. Otherwise, add the variable to `environment`",
                text_at(c, "Service"), (int)strcspn(text, "="), text);
    }
    return 0;
}

static int refuse(const struct import_pair *p, const char *key, struct errmsg *why)
{
    return errmsg_set(why, ERR_CONFLICT,
                      "service %s: the setting `%s` differs between the Compose files and the "
                      "Docker container. " IMPORT_UP_TO_DATE,
                      text_at(p->container, "Service"), key);
}

static int check_process(const struct import_pair *p, struct errmsg *why)
{
    static const struct {
        const char *key, *of_docker, *of_spec;
    } rows[] = {
        { "entrypoint", "Entrypoint", "Command" },
        { "command", "Cmd", "Args" },
        { "user", "User", "User" },
        { "working_dir", "WorkingDir", "Dir" },
    };
    const json_t *image = at(p->container, "ImageConfig"), *config = at(p->container, "Config");
    /* Docker stores a service's `command` in "Cmd", and the spec normally stores it in "Args". But
     * if `entrypoint` is empty, the spec stores `command` in "Command" instead. Detect that case,
     * so that the loop below can skip the rows for `entrypoint` and `command`, which do not apply
     * to it. */
    const bool runs_command = !is_set(at(config, "Entrypoint")) && !is_set(at(p->spec, "Args")) &&
                              json_equal(at(config, "Cmd"), at(p->spec, "Command"));

    if (is_set(at(p->spec, "Hostname")) && is_set(at(config, "Hostname")) &&
        !json_equal(at(config, "Hostname"), at(p->spec, "Hostname")))
        return refuse(p, "hostname", why);
    for (size_t i = runs_command ? 2 : 0; image != NULL && i < ARRAY_LEN(rows); i++) {
        const json_t *has = at(config, rows[i].of_docker), *wanted = at(p->spec, rows[i].of_spec);

        if (is_set(has) && !json_equal(has, is_set(wanted) ? wanted : at(image, rows[i].of_docker)))
            return refuse(p, rows[i].key, why);
    }
    for (size_t i = runs_command ? 2 : 0; image != NULL && i < ARRAY_LEN(rows); i++) {
        if (is_set(at(p->spec, rows[i].of_spec)) && !is_set(at(config, rows[i].of_docker)))
            return refuse(p, rows[i].key, why);
    }
    return 0;
}

/* Returns whether the service publishes `target`, such as "80/tcp", on the port `published`. If
 * `published` is not a number, Docker chose the port, and any port matches. */
static bool publishes(const json_t *service, const char *target, const char *published)
{
    uint64_t number;
    const bool is_fixed = parse_uint(published, 1, UINT16_MAX, &number);

    EACH_ITEM (port, at(service, "EndpointSpec.Ports")) {
        char own[32];

        (void)snprintf(own, sizeof(own), "%lld/%.8s",
                       (long long)number_at(port.value, "TargetPort"),
                       str_or(text_at(port.value, "Protocol"), "tcp"));
        if (strcmp(own, target) == 0 &&
            (!is_fixed || number_at(port.value, "PublishedPort") == (json_int_t)number))
            return true;
    }
    return false;
}

static int check_ports(const struct import_pair *p, struct errmsg *why)
{
    /* Docker ignores the port bindings of a container on the host's network. */
    if (text_is(p->container, "HostConfig.NetworkMode", "host"))
        return 0;
    EACH_FIELD (target, at(p->container, "HostConfig.PortBindings")) {
        EACH_ITEM (binding, target.value) {
            if (!publishes(p->service, target.key, text_at(binding.value, "HostPort")))
                return refuse(p, "ports", why);
        }
    }
    return 0;
}

int import_compare_essentials(const struct import_pair *pair, struct errmsg *why)
{
    int rc = check_variables(pair, why);

    if (rc == 0)
        rc = check_process(pair, why);
    return rc < 0 ? rc : check_ports(pair, why);
}

/* --- What is only named */

static void list_labels(const struct import_pair *p, json_t *out)
{
    const json_t *image = at(p->container, "ImageConfig");

    EACH_FIELD (label, image == NULL ? NULL : at(p->container, "Config.Labels")) {
        if (strncmp(label.key, "com.docker.", strlen("com.docker.")) != 0 &&
            !json_equal(label.value, stack_get(p->spec, "Labels", label.key)) &&
            !json_equal(label.value, stack_get(image, "Labels", label.key)))
            (void)json_array_append_new(out, json_sprintf("a value for the label %s", label.key));
    }
}

static void list_networks(const struct import_pair *p, json_t *out)
{
    EACH_FIELD (network, at(p->container, "NetworkSettings.Networks")) {
        bool is_kept = strcmp(network.key, "bridge") == 0 || strcmp(network.key, "none") == 0;

        EACH_ITEM (attachment, at(p->service, "TaskTemplate.Networks"))
            is_kept = is_kept || text_is(attachment.value, "Target", network.key);
        if (!is_kept)
            (void)json_array_append_new(out, json_sprintf("the network %s", network.key));
    }
}

json_t *import_compare_others(const struct import_pair *pair)
{
    const json_t *spec = pair->spec, *limits = at(pair->service, "TaskTemplate.Resources.Limits");
    const struct {
        const char *what, *of_docker;
        const json_t *wanted;
    } rows[] = {
        { "`cap_add`", "CapAdd", at(spec, "CapabilityAdd") },
        { "`cap_drop`", "CapDrop", at(spec, "CapabilityDrop") },
        { "`devices`", "Devices", stack_get(spec, "Labels", LABEL_DEVICES) },
        { "`dns`", "Dns", at(spec, "DNSConfig.Nameservers") },
        { "`extra_hosts`", "ExtraHosts", at(spec, "Hosts") },
        { "`group_add`", "GroupAdd", at(spec, "Groups") },
        { "`privileged`", "Privileged", stack_get(spec, "Labels", LABEL_PRIVILEGED) },
        { "`read_only`", "ReadonlyRootfs", at(spec, "ReadOnly") },
        { "`sysctls`", "Sysctls", at(spec, "Sysctls") },
        { "a memory limit", "Memory", at(limits, "MemoryBytes") },
        { "a CPU limit", "NanoCpus", at(limits, "NanoCPUs") },
    };
    json_t *dropped = json_array();

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if (is_set(at(at(pair->container, "HostConfig"), rows[i].of_docker)) &&
            !is_set(rows[i].wanted))
            (void)json_array_append_new(dropped, json_string(rows[i].what));
    list_labels(pair, dropped);
    list_networks(pair, dropped);
    return dropped;
}
