/* node/daemon/api/containers/standalone.c - Reads the networks, ports and restart policy in requests about
 * standalone containers. */
#include "node/daemon/api/containers/standalone.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/slice.h"
#include "node/daemon/api/containers/sent.h"
#include "node/worker/local/ports.h"

FIELDS_DEFINE(port_binding, PORT_BINDING_FIELDS);
FIELDS_DEFINE(port_bindings, PORT_BINDINGS_FIELDS);
FIELDS_DEFINE(standalone_host, STANDALONE_HOST_FIELDS);
FIELDS_DEFINE(standalone_networks, STANDALONE_NETWORKS_FIELDS);
FIELDS_DEFINE(standalone_create, STANDALONE_CREATE_FIELDS);
FIELDS_DEFINE(network_connect, NETWORK_CONNECT_FIELDS);

/* --- Ports */

static int wrap_bindings(json_t *body)
{
    json_t *map = sent_field(body, "HostConfig.PortBindings");

    for (void *it = json_object_iter(map); it != NULL; it = json_object_iter_next(map, it))
        if (json_object_iter_set_new(
                map, it, json_pack("{s:O}", "Bindings", json_object_iter_value(it))) < 0)
            return -ENOMEM;
    return 0;
}

static int take_bindings(const struct port_bindings_map *map, struct local_record *out,
                         struct errmsg *err)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < map->count; i++) {
        const struct port_binding_list *list = &map->items[i].value.list;

        if (list->count == 0)
            rc = ports_bind(out, map->items[i].key, "", "", err);
        for (size_t k = 0; rc == 0 && k < list->count; k++)
            rc = ports_bind(out, map->items[i].key, list->items[k].addr, list->items[k].ports, err);
    }
    return rc;
}

static int take_exposed(const struct standalone_create *msg, const char *image_config,
                        struct local_record *out)
{
    const struct create_empty_map *own = &msg->exposed;
    json_t *image = json_loads(str_or_empty(image_config), 0, NULL);
    json_t *ports = json_object_get(json_object_get(image, "config"), "ExposedPorts");
    int rc = 0;

    for (void *it = json_object_iter(ports); rc == 0 && it != NULL;
         it = json_object_iter_next(ports, it))
        rc = ports_expose(out, json_object_iter_key(it));
    for (size_t i = 0; rc == 0 && i < own->count; i++)
        if (json_object_get(ports, own->items[i].key) == NULL && /* the second saves a search: */
            fields_map_get(&port_bindings_type, &msg->host.bindings, own->items[i].key) == NULL)
            rc = ports_expose(out, own->items[i].key);
    json_decref(image);
    return rc;
}

/* --- Networks */

static const char *network_of(const char *key)
{
    return key[0] == '\0' || strcmp(key, "default") == 0 ? LOCAL_DEFAULT_NETWORK : key;
}

static int take_endpoint(const char *network, struct local_endpoint *e, struct local_record *out)
{
    int rc = str_set(&e->network, network);

    return rc < 0 ? rc : record_add_endpoint(out, e);
}

/* As in Docker, the mode names the network only if there are no endpoints. Its endpoint becomes eth0.
 * Clients send an empty endpoint also for a mode that is no network. */
static int take_endpoints(struct local_endpoint_map *given, struct local_record *out)
{
    bool is_network = record_has_networks(out);
    int rc = 0;

    if (given->count == 0 && is_network &&
        fields_map_add(&local_endpoint_type, given, out->mode) == NULL)
        return -ENOMEM;
    for (size_t i = 0; rc == 0 && i < given->count; i++)
        if (strcmp(network_of(given->items[i].key), out->mode) == 0 &&
            (is_network || !fields_is_zero(&local_endpoint_type, &given->items[i].value)))
            rc = take_endpoint(out->mode, &given->items[i].value, out);
    for (size_t i = 0; rc == 0 && i < given->count; i++)
        if (strcmp(network_of(given->items[i].key), out->mode) != 0)
            rc = take_endpoint(network_of(given->items[i].key), &given->items[i].value, out);
    return rc;
}

/* Clients may send them in both places. */
static int take_links(const struct str_list *links, struct local_record *out, struct errmsg *err)
{
    int rc = 0;

    if (links->count == 0)
        return 0;
    if (out->endpoints.count == 0)
        return errmsg_set(err, ERR_INVALID, "conflicting options: links and network mode %s",
                          out->mode);
    if (out->endpoints.items[0].links.count > 0)
        return 0;
    for (size_t i = 0; rc == 0 && i < links->count; i++)
        rc = str_list_append(&out->endpoints.items[0].links, links->items[i]);
    return rc;
}

/* Older clients send it for the container, and mean its first endpoint. */
static int take_mac(const char *mac, struct local_record *out, struct errmsg *err)
{
    if (str_is_empty(mac))
        return 0;
    if (out->endpoints.count == 0)
        return errmsg_set(err, ERR_INVALID,
                          "conflicting options: mac-address and the network mode %s", out->mode);
    return str_is_empty(out->endpoints.items[0].mac) ? str_set(&out->endpoints.items[0].mac, mac)
                                                     : 0;
}

static int take_gateway_names(struct str_list *hosts, struct local_record *out)
{
    size_t kept = 0;
    int rc = 0;

    for (size_t i = 0; i < hosts->count; i++) {
        char *item = hosts->items[i], *colon = strpbrk(item, ":=");

        if (rc < 0 || colon == NULL || strcmp(colon + 1, "host-gateway") != 0) {
            hosts->items[kept++] = item;
            continue;
        }
        *colon = '\0';
        rc = str_list_append(&out->gateway_names, item);
        free(item);
    }
    hosts->count = kept;
    return rc;
}

int standalone_record(json_t *body, struct create_host *host, const char *image_config,
                      struct local_record *out, struct errmsg *err)
{
    struct standalone_create msg = { 0 };
    json_t *copy = json_deep_copy(body);
    int rc = copy == NULL ? -ENOMEM : wrap_bindings(copy);

    if (rc == 0)
        rc = fields_from_json(&standalone_create_type, copy, FIELDS_JSON_PLAIN, &msg, err);
    json_decref(copy);
    *out = (struct local_record){ .publishes_all = msg.host.publishes_all,
                                  .restart = msg.host.restart,
                                  .auto_remove = host->auto_remove };
    if (rc == 0)
        rc = str_set(&out->mode,
                     msg.no_network ? "none" : network_of(str_or_empty(host->network_mode)));
    if (rc == 0)
        rc = str_set(&host->network_mode, NULL);
    if (rc == 0 && !msg.no_network)
        rc = take_endpoints(&msg.networks.endpoints, out);
    if (rc == 0)
        rc = take_links(&msg.host.links, out, err);
    if (rc == 0)
        rc = take_mac(msg.mac, out, err);
    if (rc == 0)
        rc = take_gateway_names(&host->extra_hosts, out);
    if (rc == 0)
        rc = take_bindings(&msg.host.bindings, out, err);
    if (rc == 0)
        rc = take_exposed(&msg, image_config, out);
    fields_deinit(&standalone_create_type, &msg);
    if (rc < 0)
        fields_deinit(&local_record_type, out);
    return rc;
}
