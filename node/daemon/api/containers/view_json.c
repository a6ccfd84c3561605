/* Presents a container of a view as one of the runtime, and adds what only the view knows. */
#include "node/daemon/api/containers/view_json.h"

#include "base/text/parse.h"
#include "node/daemon/api/containers/json.h"
#include "node/daemon/api/containers/networks.h"
#include "node/daemon/api/json/list.h"
#include "node/daemon/api/json/map.h"
#include "node/daemon/api/json/unset.h"

static enum container_health health_of(const struct view_container *c)
{
    static const enum container_health healths[] = { [VIEW_UNCHECKED] = HEALTH_NONE,
                                                     [VIEW_STARTING] = HEALTH_STARTING,
                                                     [VIEW_HEALTHY] = HEALTH_HEALTHY,
                                                     [VIEW_UNHEALTHY] = HEALTH_UNHEALTHY };

    return c->health < ARRAY_LEN(healths) ? healths[c->health] : HEALTH_NONE;
}

void view_info_of(const struct view_container *c, const struct container_info *own,
                  struct container_spec *spec, struct container_info *out)
{
    static const struct str_list none;

    if (own != NULL) {
        *spec = *own->spec;
        *out = *own;
    } else {
        *spec = (struct container_spec){ .image = c->image, .env = c->env, .tty = c->tty };
        *out = (struct container_info){ .image_id = "",
                                        .dir = "",
                                        .command = &none,
                                        .args = &none,
                                        .state = c->state == VIEW_RUNNING  ? CONTAINER_RUNNING
                                                 : c->state == VIEW_EXITED ? CONTAINER_EXITED
                                                                           : CONTAINER_CREATED,
                                        .health = health_of(c),
                                        .exit_code = c->exit_code,
                                        .created = c->created,
                                        .started = c->started,
                                        .finished = c->finished };
    }
    spec->id = c->long_id;
    spec->name = c->name;
    spec->labels = c->labels;
    out->spec = spec;
}

static json_t *endpoints_json(const struct view_container *c)
{
    json_t *networks = json_object();

    for (size_t i = 0; i < c->endpoints.count; i++) {
        const struct view_endpoint *e = &c->endpoints.items[i];
        const struct attachment a = { .addr = e->addr, .addr6 = e->addr6, .aliases = e->aliases };

        (void)json_object_set_new(networks, e->network,
                                  networks_endpoint_json(e->network_id.text, &a));
    }
    return networks;
}

static json_t *port_list_json(const struct view_container *c)
{
    json_t *list = json_array();

    for (size_t i = 0; i < c->ports.count; i++) {
        const char *key = c->ports.items[i].key, *slash = strchr(key, '/');
        const int published = (uint16_t)leading_uint(c->ports.items[i].value);

        list_json_add(&list,
                      json_pack("{s:i,s:s,s:s*,s:o*}", "PrivatePort", (uint16_t)leading_uint(key),
                                "Type", slash == NULL ? "tcp" : slash + 1, "IP",
                                published == 0 ? NULL : "0.0.0.0", "PublicPort",
                                published == 0 ? NULL : json_integer(published)));
    }
    return list;
}

static void add_port_maps(const struct view_container *c, json_t *details)
{
    json_t *bound = json_object(), *exposed = json_object();

    for (size_t i = 0; i < c->ports.count; i++) {
        const struct str_map_item *p = &c->ports.items[i];

        (void)json_object_set_new(exposed, p->key, json_object());
        (void)json_object_set_new(
            bound, p->key,
            str_is_empty(p->value)
                ? json_null()
                : json_pack("[{s:s,s:s}]", "HostIp", "0.0.0.0", "HostPort", p->value));
    }
    (void)json_object_set_new(json_object_get(details, "Config"), "ExposedPorts", exposed);
    (void)json_object_set_new(json_object_get(details, "NetworkSettings"), "Ports", bound);
}

/* What memory lacks for stays as it is. */
static json_t *change(const struct view_container *c, json_t *json)
{
    json_t *config = json_object_get(json, "Config"); /* only details have it */
    json_t *name = json_sprintf("/%s", c->name);

    (void)json_object_set_new(json, "Id", json_string(c->long_id));
    (void)json_object_update_new(json_object_get(config != NULL ? config : json, "Labels"),
                                 map_json(&c->labels));
    if (c->endpoints.count > 0)
        (void)json_object_set_new(json_object_get(json, "NetworkSettings"), "Networks",
                                  endpoints_json(c));
    if (config != NULL) {
        (void)json_object_set_new(json, "Name", name);
        add_port_maps(c, json);
    } else {
        (void)json_object_set_new(json, "Names", json_pack("[o]", name));
        (void)json_object_set_new(json, "Ports", port_list_json(c));
    }
    return json;
}

/* Where a volume's files are is only known to its node. */
static json_t *with_mounts(const struct view_container *c, json_t *json)
{
    json_t *list = json_array();

    for (size_t i = 0; i < c->mounts.count; i++) {
        const struct view_mount *m = &c->mounts.items[i];

        list_json_add(&list, json_pack("{s:s,s:s*,s:s,s:s,s:s*,s:s,s:b,s:s}", "Type",
                                       m->is_volume ? "volume" : "bind", "Name",
                                       m->is_volume ? m->source : NULL, "Source",
                                       m->is_volume ? "" : m->source, "Destination", m->target,
                                       "Driver", m->is_volume ? "local" : NULL, "Mode", "", "RW",
                                       !m->read_only, "Propagation", ""));
    }
    (void)json_object_set_new(json, "Mounts", list);
    return json;
}

bool view_matches(const struct filters *f, const struct view_container *c)
{
    bool has_volume = !filters_has(f, "volume"), has_image = !filters_has(f, "ancestor");

    for (size_t i = 0; i < c->mounts.count; i++)
        has_volume = has_volume || filters_exact(f, "volume", c->mounts.items[i].source) ||
                     filters_exact(f, "volume", c->mounts.items[i].target);
    for (size_t i = 0; i < filters_count(f, "ancestor"); i++)
        has_image = has_image || view_has_image(c, filters_value(f, "ancestor", i));
    return has_volume && has_image;
}

json_t *view_summary_json(const struct view_container *c, wall_ns now)
{
    struct container_spec spec;
    struct container_info info;

    view_info_of(c, NULL, &spec, &info);
    return unset_add(with_mounts(c, change(c, container_summary_json(&info, now))),
                     UNSET_OF_LISTED_CONTAINER);
}

json_t *view_details_json(const struct view_container *c)
{
    static const char *const files[] = { "ResolvConfPath", "HostnamePath", "HostsPath" };
    struct container_spec spec;
    struct container_info info;
    json_t *json;

    view_info_of(c, NULL, &spec, &info);
    json = with_mounts(c, change(c, container_detail_json(&info, NULL)));
    for (size_t i = 0; i < ARRAY_LEN(files); i++)
        (void)json_object_set_new(json, files[i], json_string(""));
    (void)json_object_set_new(json, "Path", json_string(""));
    (void)json_object_set_new(json_object_get(json, "HostConfig"), "NetworkMode",
                              json_string("default"));
    return unset_add(json, UNSET_OF_CONTAINER);
}

void view_change_own(const struct request *r, const struct container_info *info, json_t *json)
{
    struct view_container c;

    if (viewer_describe(r, info, &c))
        (void)change(&c, json);
    fields_deinit(&view_container_type, &c);
}
