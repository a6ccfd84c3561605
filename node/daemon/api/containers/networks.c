/* node/daemon/api/containers/networks.c - Adds the networks and ports of a task to its container's
 * JSON. */
#include "node/daemon/api/containers/networks.h"

#include <stdio.h>
#include <string.h>

#include "base/attr.h"
#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "base/text/parse.h"
#include "node/daemon/api/http/server.h"
#include "node/daemon/api/json/list.h"
#include "node/worker/local/local.h"

static const struct task *find_task(const struct api_backend *b, const struct container_info *info)
{
    return b->local_task == NULL ? NULL : b->local_task(b->ctx, info->spec->id);
}

/* The network of a container that is on none of the cluster's. */
static const char *plain_network(const struct container_info *info)
{
    const char *path = info->spec->netns_path;

    return str_is_empty(path) ? "none" : strcmp(path, "host") == 0 ? "host" : NULL;
}

static const char *name_of(const struct api_backend *b, const struct id *network)
{
    const struct network *n = b->local_network == NULL ? NULL : b->local_network(b->ctx, network);

    return n == NULL || str_is_empty(n->spec.name) ? network->text : n->spec.name;
}

/* --- Networks */

/* "10.0.1.5/24" in two parts. */
static int split_address(const char *cidr, char address[64])
{
    size_t len = cidr == NULL ? 0 : strcspn(cidr, "/");

    (void)snprintf(address, 64, "%.*s", (int)MIN(len, (size_t)63), str_or_empty(cidr));
    return len == 0 || cidr[len] == '\0' ? 0 : (int)leading_int(cidr + len + 1);
}

json_t *networks_endpoint_json(const char *network_id, const struct attachment *a)
{
    struct json_builder b = { 0 };
    char address[64], address6[64];
    int prefix = split_address(a == NULL ? NULL : a->addr, address);
    int prefix6 = split_address(a == NULL ? NULL : a->addr6, address6);
    json_t *aliases = a == NULL ? json_null() : json_array();

    for (size_t i = 0; a != NULL && i < a->aliases.count; i++)
        list_json_add(&aliases, json_string(a->aliases.items[i]));
    json_put(&b, "IPAMConfig", json_object());
    json_put(&b, "Links", json_null());
    json_put(&b, "Aliases", aliases);
    json_put_text(&b, "MacAddress", "");
    json_put_text(&b, "NetworkID", network_id);
    json_put_text(&b, "EndpointID", "");
    json_put_text(&b, "Gateway", "");
    json_put_text(&b, "IPAddress", address);
    json_put_int(&b, "IPPrefixLen", prefix);
    json_put_text(&b, "IPv6Gateway", "");
    json_put_text(&b, "GlobalIPv6Address", address6);
    json_put_int(&b, "GlobalIPv6PrefixLen", prefix6);
    json_put(&b, "DNSNames", json_null());
    return json_built(&b);
}

static json_t *networks_json(const struct api_backend *b, const struct container_info *info,
                             const struct task *task)
{
    const char *plain = plain_network(info);
    json_t *networks = json_object();

    if (plain != NULL)
        (void)json_object_set_new(networks, plain, networks_endpoint_json("", NULL));
    for (size_t i = 0; plain == NULL && task != NULL && i < task->attachments.count; i++) {
        const struct attachment *a = &task->attachments.items[i];

        (void)json_object_set_new(networks, name_of(b, &a->network_id),
                                  networks_endpoint_json(a->network_id.text, a));
    }
    return networks;
}

void networks_publish(struct api *api, const char *action, const struct container_info *info)
{
    const struct api_backend *b = &api->cfg.backend;
    const struct local_record *record = local_record(api->cfg.local, info->spec->id);
    const struct task *task = plain_network(info) == NULL ? find_task(b, info) : NULL;

    for (size_t i = 0; record != NULL && i < record->endpoints.count; i++) {
        const struct local_endpoint *e = &record->endpoints.items[i];
        const struct network *n = local_endpoint_network(api->cfg.local, e);

        if (n != NULL)
            events_endpoint(api, action, n, e->is_of_cluster, info->spec->id);
    }
    for (size_t i = 0; task != NULL && b->local_network != NULL && i < task->attachments.count;
         i++) {
        const struct network *n = b->local_network(b->ctx, &task->attachments.items[i].network_id);

        if (n != NULL)
            events_endpoint(api, action, n, /*is_overlay=*/true, info->spec->id);
    }
}

/* --- Ports */

static const char *protocol_of(const struct port *p)
{
    return enum_text(&port_protocol_names, (int)p->protocol);
}

/* On this host. Others are published by the cluster, on every node. */
static uint32_t host_port(const struct task *task, const struct port *p)
{
    const struct port_list *actual = &task->status.ports.ports;

    for (size_t i = 0; p->publish_mode == PUBLISH_HOST && i < actual->count; i++)
        if (actual->items[i].target_port == p->target_port &&
            actual->items[i].protocol == p->protocol && actual->items[i].published_port != 0)
            return actual->items[i].published_port;
    return p->publish_mode == PUBLISH_HOST ? p->published_port : 0;
}

/* The n-th address at which it is published; NULL = no more. */
static const char *host_address(const struct port *p, size_t n)
{
    if (n == 0)
        return str_or(p->address, "0.0.0.0");
    return n == 1 && str_is_empty(p->address) && local_publishes_ip6() ? "::" : NULL;
}

static json_t *port_list_json(const struct task *task)
{
    json_t *list = json_array();

    for (size_t i = 0; task != NULL && i < task->ports.count; i++) {
        const struct port *p = &task->ports.items[i];
        uint32_t published = host_port(task, p);

        if (published == 0)
            list_json_add(&list, json_pack("{s:i,s:s}", "PrivatePort", (int)p->target_port, "Type",
                                           protocol_of(p)));
        for (size_t n = 0; published != 0 && host_address(p, n) != NULL; n++)
            list_json_add(&list, json_pack("{s:s,s:i,s:i,s:s}", "IP", host_address(p, n),
                                           "PrivatePort", (int)p->target_port, "PublicPort",
                                           (int)published, "Type", protocol_of(p)));
    }
    return list;
}

static json_t *port_map_json(const struct task *task)
{
    json_t *map = json_object();

    for (size_t i = 0; task != NULL && i < task->ports.count; i++) {
        const struct port *p = &task->ports.items[i];
        uint32_t published = host_port(task, p);
        json_t *bindings = published == 0 ? json_null() : json_array();
        char key[32], number[16];

        (void)snprintf(key, sizeof(key), "%u/%s", p->target_port, protocol_of(p));
        (void)snprintf(number, sizeof(number), "%u", published);
        for (size_t n = 0; published != 0 && host_address(p, n) != NULL; n++)
            list_json_add(&bindings,
                          json_pack("{s:s,s:s}", "HostIp", host_address(p, n), "HostPort", number));
        (void)json_object_set_new(map, key, bindings);
    }
    return map;
}

void networks_add_summary(json_t *container, const struct api_backend *b,
                          const struct container_info *info)
{
    const struct task *task = find_task(b, info);

    (void)json_object_set_new(container, "Ports", port_list_json(task));
    (void)json_object_set_new(json_object_get(container, "NetworkSettings"), "Networks",
                              networks_json(b, info, task));
}

void networks_add_details(json_t *container, const struct api_backend *b,
                          const struct container_info *info)
{
    json_t *settings = json_object_get(container, "NetworkSettings");
    const struct task *task = find_task(b, info);

    (void)json_object_set_new(settings, "Ports", port_map_json(task));
    (void)json_object_set_new(settings, "Networks", networks_json(b, info, task));
}

/* --- Filters */

static bool has_network(const struct filters *f, const json_t *summary)
{
    json_t *networks = json_object_get(json_object_get(summary, "NetworkSettings"), "Networks");
    const json_t *endpoint;
    const char *name;

    json_object_foreach (networks, name, endpoint) {
        const char *id = json_string_value(json_object_get(endpoint, "NetworkID"));

        if (filters_exact(f, "network", name) || (id != NULL && filters_prefix(f, "network", id)))
            return true;
    }
    return !filters_has(f, "network");
}

/* "80", "80-90", "80/udp" */
static bool is_in_range(const char *range, uint32_t port, const char *protocol)
{
    int64_t first = 0, last;

    if (!take_int(&range, 0, INT64_MAX, &first) && *range != '-')
        return false;
    last = first;
    if (*range == '-') {
        range++;
        if (!take_int(&range, 0, INT64_MAX, &last))
            return false;
    }
    return port >= first && port <= last &&
           strcmp(*range == '/' ? range + 1 : "tcp", protocol) == 0;
}

static bool has_port(const struct filters *f, const char *key, const json_t *summary,
                     const char *field)
{
    const json_t *ports = json_object_get(summary, "Ports");

    for (size_t i = 0; i < json_array_size(ports); i++) {
        const json_t *p = json_array_get(ports, i);
        uint32_t port = (uint32_t)json_integer_value(json_object_get(p, field));

        for (size_t k = 0; port != 0 && k < filters_count(f, key); k++)
            if (is_in_range(filters_value(f, key, k), port,
                            json_string_value(json_object_get(p, "Type"))))
                return true;
    }
    return !filters_has(f, key);
}

bool networks_match(const struct filters *f, const json_t *summary)
{
    return has_network(f, summary) && has_port(f, "publish", summary, "PublicPort") &&
           has_port(f, "expose", summary, "PrivatePort");
}
