/* Checks a service's privileges, hooks, devices, seccomp profiles and addresses of ports. */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/previous/previous.h"
#include "node/manager/admission/impl.h"
#include "node/manager/plan/nodes.h"
#include "node/shared/object/hooks.h"
#include "node/shared/object/host_access.h"
#include "overlaynet/names/services_table.h"
#include "runtime/spec/seccomp_profile.h"

static int check_seccomp(struct admit *a, const struct seccomp_options *o)
{
    json_t *resolved = NULL;
    char *text;
    int rc;

    if ((o->mode == SECCOMP_OPTION_CUSTOM) != (o->profile.len > 0))
        return refuse(a, ERR_INVALID,
                      "Privileges.Seccomp: the mode custom needs a Profile, and the other modes "
                      "must not have one");
    if (o->profile.len == 0)
        return 0;
    text = calloc(1, o->profile.len + 1);
    if (text == NULL)
        return -ENOMEM;
    memcpy(text, bytes_slice(&o->profile).ptr, o->profile.len);
    rc = seccomp_profile_resolve(text, 0, 0, &resolved, a->err);
    json_decref(resolved);
    free(text);
    return rc;
}

int check_container_access(struct admit *a, const struct task_container *c)
{
    int rc = host_access_check(c, a->err);

    if (rc == 0 && hooks_are_used(&c->labels) && previous_may_run(cluster_version(a->store)))
        return refuse(a, ERR_INVALID,
                      "post_start and pre_stop hooks cannot run until all nodes are upgraded; "
                      "finish the upgrade, or remove the hooks");
    return rc < 0 || c->privileges == NULL ? rc : check_seccomp(a, &c->privileges->seccomp);
}

/* NULL: the spec has no port for that label. */
static const struct port *port_of_label(const struct endpoint_spec *e, const char *key)
{
    for (size_t i = 0; e != NULL && i < e->ports.count; i++) {
        const struct port *p = &e->ports.items[i];
        const char *protocol = enum_text(&port_protocol_names, (int)p->protocol);
        char own[PUBLISH_LABEL_MAX];

        if (p->published_port != 0 &&
            strcmp(host_access_port_label(p->published_port, protocol, own), key) == 0)
            return p;
    }
    return NULL;
}

/* NULL: there is none. */
static const char *address_problem(const struct admit *a, const struct port *p, const char *text)
{
    static const struct ip_addr loopback6 = { .len = IP6_LEN, .bytes[IP6_LEN - 1] = 1 };
    struct ip_addr addr;

    if (ip_parse(slice_of_str(text), &addr) == 0) {
        if (ip_is_unspecified(&addr) && previous_may_run(cluster_version(a->store)))
            return "a port cannot be limited to IPv4 or IPv6 until all nodes are upgraded; finish "
                   "the upgrade, or leave the address out to open the port in both";
        return ip_equal(&addr, &loopback6) ? "ports do not answer at ::1; use 127.0.0.1" : NULL;
    }
    if (!services_is_interface(text) || strcmp(text, "localhost") == 0)
        return "must be an IP address such as 127.0.0.1, or an interface such as eth1";
    return p->publish_mode == PUBLISH_HOST
               ? "a port in host mode takes an IP address, not an interface"
               : NULL;
}

/* A label without its port is refused: after a change of the port's number, that one would be public. */
int check_port_addresses(struct admit *a, const struct service_spec *spec)
{
    const struct str_map *labels = &spec->task.container->labels;

    for (size_t i = 0; spec->endpoint != NULL && i < spec->endpoint->ports.count; i++)
        if (!str_is_empty(spec->endpoint->ports.items[i].address))
            return refuse(a, ERR_INVALID,
                          "EndpointSpec.Ports[%zu].HostIP: is set by the managers; use the "
                          "container label " LABEL_PUBLISH_PREFIX "PORT.PROTOCOL",
                          i);
    for (size_t i = 0; i < labels->count; i++) {
        const char *key = labels->items[i].key, *text = str_or_empty(labels->items[i].value);
        const struct port *p;

        if (strncmp(key, LABEL_PUBLISH_PREFIX, strlen(LABEL_PUBLISH_PREFIX)) != 0)
            continue;
        p = port_of_label(spec->endpoint, key);
        if (p == NULL)
            return refuse(a, ERR_INVALID,
                          "label %.100s: must name a published port of the service, as "
                          "in " LABEL_PUBLISH_PREFIX "8080.tcp; change or remove it",
                          key);
        if (address_problem(a, p, text) != NULL)
            return refuse(a, ERR_INVALID, "address '%.100s' of port %u: %s", text,
                          p->published_port, address_problem(a, p, text));
    }
    return 0;
}
