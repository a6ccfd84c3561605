/* node/daemon/api/containers/standalone_json.c - Adds the networks, ports and restarts of a standalone
 * container to its JSON. */
#include "node/daemon/api/containers/standalone_json.h"

#include <stdio.h>
#include <string.h>

#include "base/fields/json_builder.h"
#include "base/slice.h"
#include "node/daemon/api/json/list.h"
#include "node/daemon/api/json/map.h"
#include "node/worker/local/interface.h"
#include "node/worker/local/subnets.h"

#define PORT_KEY_MAX 16

static void put(json_t *object, const char *key, json_t *value)
{
    (void)json_object_set_new(object, key, value);
}

/* null for none, as Docker has it. */
static json_t *texts_json(const char *const *texts, size_t count)
{
    json_t *list = count == 0 ? json_null() : json_array();

    for (size_t i = 0; i < count; i++)
        list_json_add(&list, json_string(texts[i]));
    return list;
}

static json_t *str_list_json(const struct str_list *list)
{
    return texts_json((const char *const *)list->items, list->count);
}

static json_t *table_json(const struct fields *type, const void *object)
{
    json_t *json = NULL;

    IGNORE(fields_to_json(type, object, FIELDS_JSON_PLAIN, &json));
    return json;
}

/* --- Networks */

/* Only a fixed MAC address while the container is not connected. */
struct interface {
    struct overlay_attachment at;
    struct ipam_network subnets;
};

static struct interface interface_of(const struct local_record *r, const struct local_endpoint *e,
                                     const struct network *n)
{
    struct interface i = { 0 };
    struct errmsg why;

    if (e != NULL)
        (void)interface_parse_mac(str_or_empty(e->mac), i.at.mac); /* most have none */
    if (e == NULL || n == NULL)
        return i;
    if (r->is_connected && subnets_parse(&n->subnets, &i.subnets, &why) == 0)
        i.at = local_attachment(r, e, n);
    if (e->is_of_cluster) /* nothing answers there */
        i.subnets.gateway4 = i.subnets.gateway6 = (struct ip_addr){ 0 };
    return i;
}

static json_t *addr_json(const struct ip_addr *addr)
{
    char text[IP_TEXT_MAX];

    return json_string(ip_is_none(addr) ? "" : ip_format(addr, text));
}

static json_t *cidr_json(const struct ip_addr *addr, const struct ip_prefix *subnet)
{
    char text[IP_TEXT_MAX];

    return ip_is_none(addr) ? json_string("")
                            : json_sprintf("%s/%u", ip_format(addr, text), subnet->bits);
}

static json_t *mac_json(const struct overlay_attachment *at)
{
    static const uint8_t none[OVERLAY_MAC_LEN];
    const uint8_t *m = at->mac;

    if (memcmp(m, none, sizeof(none)) == 0)
        return json_string("");
    return json_sprintf("%02x:%02x:%02x:%02x:%02x:%02x", m[0], m[1], m[2], m[3], m[4], m[5]);
}

static void put_interface(json_t *json, struct interface i)
{
    put(json, "EndpointID", json_string(i.at.endpoint_id.text));
    put(json, "MacAddress", mac_json(&i.at));
    put(json, "Gateway", addr_json(&i.subnets.gateway4));
    put(json, "IPAddress", addr_json(&i.at.ip4));
    put(json, "IPPrefixLen", json_integer(i.subnets.subnet4.bits));
    put(json, "IPv6Gateway", addr_json(&i.subnets.gateway6));
    put(json, "GlobalIPv6Address", addr_json(&i.at.ip6));
    put(json, "GlobalIPv6PrefixLen", json_integer(i.subnets.subnet6.bits));
}

static json_t *networks_json(const struct local *l, const struct local_record *r,
                             const struct container_info *info)
{
    json_t *networks = json_object();

    for (size_t i = 0; i < r->endpoints.count; i++) {
        const struct local_endpoint *e = &r->endpoints.items[i];
        const struct network *n = local_endpoint_network(l, e);
        json_t *json = json_object();
        struct local_names names;

        local_names(info->spec, e, &names);
        put(json, "IPAMConfig", table_json(&local_addrs_type, &e->fixed));
        put(json, "Links", str_list_json(&e->links));
        put(json, "Aliases", str_list_json(&e->aliases));
        put(json, "DriverOpts", e->options.count == 0 ? json_null() : map_json(&e->options));
        put(json, "NetworkID", json_string(n == NULL ? e->network_id.text : n->id.text));
        put_interface(json, interface_of(r, e, n));
        put(json, "DNSNames", texts_json(names.items, names.count));
        put(networks, e->network, json);
    }
    return networks;
}

struct api_fields_search {
    const struct local *local;
    const struct network *network;
    json_t *found;
};

static void add_member(void *owner, const struct container_info *info)
{
    const struct api_fields_search *s = owner;
    const struct local_record *r = local_record(s->local, info->spec->id);
    const struct local_endpoint *e =
        r == NULL || !r->is_connected ? NULL : record_endpoint(r, s->network->spec.name);
    struct json_builder b = { 0 };
    struct interface i;

    if (e == NULL)
        return;
    i = interface_of(r, e, s->network);
    json_put_text(&b, "Name", str_or(info->spec->name, r->id));
    json_put_text(&b, "EndpointID", i.at.endpoint_id.text);
    json_put(&b, "MacAddress", mac_json(&i.at));
    json_put(&b, "IPv4Address", cidr_json(&i.at.ip4, &i.subnets.subnet4));
    json_put(&b, "IPv6Address", cidr_json(&i.at.ip6, &i.subnets.subnet6));
    put(s->found, r->id, json_built(&b));
}

json_t *standalone_fields_json(const struct local *l, struct runtime *rt, const struct network *n)
{
    struct api_fields_search s = { .local = l, .network = n, .found = json_object() };

    if (l != NULL)
        runtime_container_list(rt, add_member, &s);
    return s.found;
}

/* --- Ports */

static const char *protocol_of(const struct local_port *p)
{
    return enum_text(&port_protocol_names, (int)p->protocol);
}

static const char *key_of(const struct local_port *p, char out[PORT_KEY_MAX])
{
    (void)snprintf(out, PORT_KEY_MAX, "%u/%s", p->target, protocol_of(p));
    return out;
}

static const char *addr_of(const struct local_port *p)
{
    return str_or(p->host_addr, "0.0.0.0");
}

static bool is_also_ip6(const struct local_port *p)
{
    return p->chosen != 0 && str_is_empty(p->host_addr) && local_publishes_ip6();
}

static void add_binding(json_t *map, const char *key, const char *addr, uint32_t first,
                        uint32_t last)
{
    json_t *ports = first == 0      ? json_string("")
                    : first == last ? json_sprintf("%u", first)
                                    : json_sprintf("%u-%u", first, last);

    if (!json_is_array(json_object_get(map, key)))
        put(map, key, json_array());
    (void)json_array_append_new(json_object_get(map, key),
                                json_pack("{s:s,s:o}", "HostIp", addr, "HostPort", ports));
}

static json_t *port_list_json(const struct local *l, const struct local_record *r)
{
    bool is_external = local_is_external(l, r);
    json_t *list = json_array();

    for (size_t i = 0; r->is_connected && i < r->ports.count; i++) {
        const struct local_port *p = &r->ports.items[i];
        json_t *json =
            json_pack("{s:i,s:s}", "PrivatePort", (int)p->target, "Type", protocol_of(p));

        if (is_external && p->chosen != 0) {
            put(json, "IP", json_string(addr_of(p)));
            put(json, "PublicPort", json_integer(p->chosen));
        }
        if (is_external && is_also_ip6(p)) {
            list_json_add(&list, json_copy(json));
            put(json, "IP", json_string("::"));
        }
        list_json_add(&list, json);
    }
    return list;
}

static void put_ports(json_t *container, const struct local *l, const struct local_record *r)
{
    json_t *exposed = json_object(), *requested = json_object(), *actual = json_object();
    bool is_external = local_is_external(l, r);
    char key[PORT_KEY_MAX];

    for (size_t i = 0; i < r->ports.count; i++) {
        const struct local_port *p = &r->ports.items[i];

        put(exposed, key_of(p, key), json_object());
        if (p->is_bound)
            add_binding(requested, key, str_or_empty(p->host_addr), p->first, p->last);
        if (r->is_connected && is_external && p->chosen != 0)
            add_binding(actual, key, addr_of(p), p->chosen, p->chosen);
        else if (r->is_connected)
            put(actual, key, json_null());
        if (r->is_connected && is_external && is_also_ip6(p))
            add_binding(actual, key, "::", p->chosen, p->chosen);
    }
    put(json_object_get(container, "Config"), "ExposedPorts", exposed);
    put(json_object_get(container, "HostConfig"), "PortBindings", requested);
    put(json_object_get(container, "NetworkSettings"), "Ports", actual);
}

/* --- Containers */

static void put_networks(json_t *container, const struct local *l, const struct local_record *r,
                         const struct container_info *info)
{
    put(json_object_get(container, "HostConfig"), "NetworkMode", json_string(r->mode));
    if (record_has_networks(r) || record_shared_container(r) != NULL)
        put(json_object_get(container, "NetworkSettings"), "Networks", networks_json(l, r, info));
}

static void add_link_name(void *by_id, const struct local_link *link)
{
    const char *id = link->target == NULL ? NULL : link->target->spec->id;

    if (id == NULL)
        return;
    if (json_object_get(by_id, id) == NULL)
        put(by_id, id, json_array());
    (void)json_array_append_new(json_object_get(by_id, id),
                                json_sprintf("/%s/%s", link->from, link->alias));
}

json_t *standalone_link_names(const struct local *l)
{
    json_t *by_id = json_object();

    local_each_link_of_all(l, add_link_name, by_id);
    return by_id;
}

static void add_link(void *links, const struct local_link *link)
{
    (void)json_array_append_new(links,
                                json_sprintf("/%s:/%s/%s", link->to, link->from, link->alias));
}

static json_t *links_json(const struct local *l, const struct local_record *r)
{
    json_t *links = json_array();

    local_each_link(l, r->id, add_link, links);
    if (json_array_size(links) > 0)
        return links;
    json_decref(links);
    return json_null();
}

void standalone_add_summary(json_t *container, const struct local *l,
                            const struct container_info *info, const json_t *link_names)
{
    const struct local_record *r = local_record(l, info->spec->id);
    const char *status = json_string_value(json_object_get(container, "Status"));

    if (r == NULL)
        return;
    put_networks(container, l, r, info);
    put(container, "Ports", port_list_json(l, r));
    (void)json_array_extend(json_object_get(container, "Names"),
                            json_object_get(link_names, r->id));
    if (local_is_restarting(l, r->id) && status != NULL) { /* "Exited (1) 2 seconds ago" */
        put(container, "State", json_string("restarting"));
        put(container, "Status", json_sprintf("Restarting%s", status + strcspn(status, " ")));
    }
}

static void put_host_config(json_t *host, const struct local *l, const struct local_record *r)
{
    put(host, "RestartPolicy", table_json(&local_restart_type, &r->restart));
    put(host, "PublishAllPorts", json_boolean(r->publishes_all));
    put(host, "Links", links_json(l, r));
    if (record_has_networks(r) || record_shared_container(r) != NULL)
        put(host, "Dns",
            r->name_servers.count == 0 ? json_array() : str_list_json(&r->name_servers));
    for (size_t i = 0; i < r->gateway_names.count; i++)
        (void)json_array_append_new(json_object_get(host, "ExtraHosts"),
                                    json_sprintf("%s:host-gateway", r->gateway_names.items[i]));
}

static void put_state(json_t *state, const struct local *l, const char *id)
{
    if (local_start_error(l, id) != NULL)
        put(state, "Error", json_string(local_start_error(l, id)));
    if (!local_is_restarting(l, id))
        return;
    put(state, "Status", json_string("restarting"));
    put(state, "Restarting", json_true());
    put(state, "Running", json_true()); /* as in Docker: clients stop only what runs */
}

void standalone_add_details(json_t *container, const struct local *l,
                            const struct container_info *info)
{
    const struct local_record *r = local_record(l, info->spec->id);
    const struct local_endpoint *e;

    if (r == NULL)
        return;
    e = record_endpoint(r, LOCAL_DEFAULT_NETWORK);
    put_interface(json_object_get(container, "NetworkSettings"),
                  interface_of(r, e, e == NULL ? NULL : local_endpoint_network(l, e)));
    put_networks(container, l, r, info);
    put_ports(container, l, r);
    put_host_config(json_object_get(container, "HostConfig"), l, r);
    put(json_object_get(container, "NetworkSettings"), "SandboxID",
        json_string(r->is_connected ? r->sandbox_id.text : ""));
    put_state(json_object_get(container, "State"), l, r->id);
    put(container, "RestartCount", json_integer(r->restart_count));
}
