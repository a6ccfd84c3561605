/* This file reads what a task asks of its host, and compares it with what a node allows. */
#include "node/shared/object/host_access.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "node/shared/object/hooks.h"
#include "node/shared/object/sidecar.h"

#define PLUGIN_TYPE "Allow"
#define PRIVILEGED  "privileged"

/* --- Labels */

bool host_access_is_privileged(const struct task_container *c)
{
    return label_is_true(&c->labels, LABEL_PRIVILEGED);
}

static struct slice take_until(const char **at, const char *ends)
{
    struct slice part = slice_of(*at, strcspn(*at, ends));

    *at += part.len;
    return part;
}

bool host_access_next_device(const char **at, struct device_text *out)
{
    if (str_is_empty(*at))
        return false;
    *at += strspn(*at, " ");
    *out = (struct device_text){ .is_cdi = **at != '/',
                                 .target = slice_of_str(""),
                                 .permissions = slice_of_str("") };
    out->source = take_until(at, out->is_cdi ? "," : ":,");
    if (strncmp(*at, ":/", 2) == 0) {
        ++*at;
        out->target = take_until(at, ":,");
    }
    if (**at == ':') {
        ++*at;
        out->permissions = take_until(at, ",");
    }
    *at += **at == ',';
    return true;
}

/* With ".." a path would match a pattern and lead elsewhere. */
static bool is_device_name(struct slice name)
{
    for (size_t i = 0; i + 3 <= name.len; i++)
        if (memcmp(name.ptr + i, "/..", 3) == 0)
            return false;
    return name.len > 0 && name.len <= DEVICE_NAME_LEN_MAX &&
           (name.ptr[0] == '/' || memchr(name.ptr, '=', name.len) != NULL);
}

int host_access_check(const struct task_container *c, struct errmsg *err)
{
    const char *at = str_map_get(&c->labels, LABEL_DEVICES);
    struct device_text d;

    while (host_access_next_device(&at, &d))
        if (!is_device_name(d.source) || d.permissions.len > 3)
            return errmsg_set(err, ERR_INVALID,
                              "device '%.*s': must be /PATH[:/TARGET][:rwm] without \"..\", or a "
                              "CDI name such as nvidia.com/gpu=all",
                              (int)MIN(d.source.len, 100), (const char *)d.source.ptr);
    return 0;
}

const char *host_access_port_label(uint32_t published, const char *protocol,
                                   char out[PUBLISH_LABEL_MAX])
{
    (void)snprintf(out, PUBLISH_LABEL_MAX, LABEL_PUBLISH_PREFIX "%u.%.4s", published, protocol);
    return out;
}

const char *host_access_port_address(const struct task_spec *spec, const struct port *port)
{
    char key[PUBLISH_LABEL_MAX];

    if (spec->container == NULL || spec->container->labels.count == 0)
        return "";
    (void)host_access_port_label(port->published_port,
                                 enum_text(&port_protocol_names, (int)port->protocol), key);
    return str_or_empty(str_map_get(&spec->container->labels, key));
}

/* --- All containers of a task */

/* The scheduler asks for each node, so sidecars are parsed only if their text has a chance. The caller
 * owns the list. */
static struct sidecar_list sidecars_with_access(const struct task_spec *spec)
{
    const char *text = str_or_empty(str_map_get(&spec->container->labels, LABEL_SIDECARS));
    struct sidecar_list list = { 0 };

    if (strstr(text, LABEL_PRIVILEGED) != NULL || strstr(text, LABEL_DEVICES) != NULL ||
        strstr(text, "eccomp") != NULL || strstr(text, LABEL_POST_START) != NULL ||
        strstr(text, LABEL_PRE_STOP) != NULL || strstr(text, "\\u") != NULL)
        IGNORE(
            sidecars_read(spec, &list, &(struct errmsg){ "" })); /* then no node starts the task */
    return list;
}

static bool uses_access(const struct task_container *c)
{
    return labels_have_topic(&c->labels, LABEL_ON_CONTAINER, TOPIC_HOST_ACCESS) ||
           hooks_are_privileged(&c->labels) ||
           (c->privileges != NULL && c->privileges->seccomp.mode != SECCOMP_OPTION_DEFAULT);
}

bool host_access_is_used(const struct task_spec *spec)
{
    struct sidecar_list sidecars;
    bool is_used;

    if (spec->container == NULL)
        return false;
    is_used = uses_access(spec->container);
    sidecars = sidecars_with_access(spec);
    for (size_t i = 0; i < sidecars.count; i++)
        is_used |= uses_access(&sidecars.items[i].container);
    sidecars_clear(&sidecars);
    return is_used;
}

/* --- Nodes */

bool host_access_is_pattern(const char *text)
{
    return is_device_name(slice_of_str(text)) && strcspn(text, "*,") + 1 >= strlen(text);
}

static int announce(const char *name, struct node_description *out)
{
    struct engine_plugin *p = LIST_ADD(&out->engine.plugins);

    return p == NULL || str_set(&p->type, PLUGIN_TYPE) < 0 ? -ENOMEM : str_set(&p->name, name);
}

int host_access_announce(bool privileged, const struct str_list *devices,
                         struct node_description *out)
{
    int rc = privileged ? announce(PRIVILEGED, out) : 0;

    for (size_t i = 0; devices != NULL && i < devices->count && rc == 0; i++)
        rc = announce(devices->items[i], out);
    return rc;
}

static bool matches(struct slice pattern, struct slice name)
{
    if (pattern.len > 0 && pattern.ptr[pattern.len - 1] == '*') {
        pattern.len--;
        name.len = MIN(name.len, pattern.len);
    }
    return slice_equal(pattern, name);
}

static bool allows(const struct node_description *node, struct slice name)
{
    for (size_t i = 0; i < node->engine.plugins.count; i++) {
        const struct engine_plugin *p = &node->engine.plugins.items[i];

        if (strcmp(str_or_empty(p->type), PLUGIN_TYPE) == 0 &&
            matches(slice_of_str(str_or_empty(p->name)), name))
            return true;
    }
    return false;
}

static bool is_denied(const struct task_container *c, const struct node_description *node,
                      char out[ALLOW_OPTION_MAX])
{
    const char *at = str_map_get(&c->labels, LABEL_DEVICES);
    const bool is_privileged = host_access_is_privileged(c) || hooks_are_privileged(&c->labels);
    struct device_text d;

    if ((!is_privileged && str_is_empty(at)) || allows(node, slice_of_str(PRIVILEGED)))
        return false;
    if (is_privileged) {
        (void)snprintf(out, ALLOW_OPTION_MAX, "--allow-privileged");
        return true;
    }
    while (host_access_next_device(&at, &d))
        if (!is_device_name(d.source) || !allows(node, d.source)) {
            (void)snprintf(out, ALLOW_OPTION_MAX, "--allow-device %.*s",
                           (int)MIN(d.source.len, DEVICE_NAME_LEN_MAX), (const char *)d.source.ptr);
            return true;
        }
    return false;
}

bool host_access_is_denied(const struct task_spec *spec, const struct node_description *node,
                           char out[ALLOW_OPTION_MAX])
{
    struct sidecar_list sidecars;
    bool denied;

    if (spec->container == NULL)
        return false;
    denied = is_denied(spec->container, node, out);
    sidecars = sidecars_with_access(spec);
    for (size_t i = 0; i < sidecars.count && !denied; i++)
        denied = is_denied(&sidecars.items[i].container, node, out);
    sidecars_clear(&sidecars);
    return denied;
}

bool host_access_is_system_path(const char *path)
{
    static const char *const roots[] = { "/dev",     "/proc",          "/sys",         "/run",
                                         "/var/run", "/etc/localtime", "/etc/timezone" };
    const size_t len = strlen(path);

    for (size_t i = 0; i < ARRAY_LEN(roots); i++) {
        const size_t root_len = strlen(roots[i]);

        if (strncmp(path, roots[i], root_len) == 0 &&
            (path[root_len] == '\0' || path[root_len] == '/'))
            return true;
    }
    return len > strlen(".sock") && strcmp(path + len - strlen(".sock"), ".sock") == 0;
}
