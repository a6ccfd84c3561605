/* node/daemon/api/buildkit/query.c - Translates the parameters of POST /build into the options of a build. */
#include "node/daemon/api/buildkit/query.h"

#include "base/err.h"
#include "base/sys/file.h"
#include "node/daemon/api/http/scoped.h"
#include "node/daemon/api/images/query.h"
#include "node/worker/local/local_guest.h"

static bool says(const struct request *r, const char *parameter, const char *value)
{
    return strcmp(str_or_empty(request_query(r, parameter)), value) == 0;
}

/* A null stands for `--build-arg NAME` when the client's environment does not have NAME. */
static int read_map(json_t *map, struct str_map *out)
{
    int rc = json_is_object(map) || json_is_null(map) ? 0 : ERR_INVALID;
    const char *key;
    json_t *value;

    json_object_foreach (map, key, value) {
        if (rc == 0 && !json_is_null(value))
            rc = json_is_string(value) ? str_map_set(out, key, json_string_value(value))
                                       : ERR_INVALID;
    }
    return rc;
}

static int read_ulimits(const json_t *list, struct container_ulimit_list *out)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        struct container_ulimit *u = LIST_ADD(out);
        json_int_t soft = 0, hard = 0;
        const char *name;

        if (json_unpack(json_array_get(list, i), "{s:s,s?I,s?I}", "Name", &name, "Soft", &soft,
                        "Hard", &hard) < 0)
            return ERR_INVALID;
        if (u == NULL || str_set(&u->name, name) < 0)
            return -ENOMEM;
        u->soft = soft;
        u->hard = hard;
    }
    return json_is_array(list) || json_is_null(list) ? 0 : ERR_INVALID;
}

static json_t *json_of(const struct request *r, const char *parameter)
{
    return json_loads(str_or(request_query(r, parameter), "null"), JSON_DECODE_ANY, NULL);
}

/* A grant has a cache of its own, which no image adds to. */
static int read_caches(const struct request *r, const json_t *names, struct order *o)
{
    int rc = 0;

    if (role_has_scope(r->role))
        return 0;
    o->options.writes_inline_cache =
        order_says_true(str_or_empty(str_map_get(&o->options.args, "BUILDKIT_INLINE_CACHE")));
    for (size_t i = 0; rc == 0 && i < json_array_size(names); i++)
        rc = order_add_cache_image(o, json_string_value(json_array_get(names, i)));
    return rc;
}

static int read_network(struct request *r, struct build_options *o)
{
    const char *mode = str_or(request_query(r, "networkmode"), "default");

    o->allows_host_network = strcmp(mode, "host") == 0;
    if (o->allows_host_network || strcmp(mode, "none") == 0)
        o->network = o->allows_host_network ? BUILD_NETWORK_HOST : BUILD_NETWORK_NONE;
    if (o->network != BUILD_NETWORK_DEFAULT || strcmp(mode, "default") == 0)
        return 0;
    if (strncmp(mode, "container:", strlen("container:")) == 0)
        return errmsg_set(&r->err, ERR_UNSUPPORTED,
                          "networkmode: a container's network is not supported; name a network "
                          "that the container is on");
    return str_set(&o->network_name, mode);
}

static int read_json(struct request *r, struct order *o)
{
    json_auto_t *args = json_of(r, "buildargs"), *labels = json_of(r, "labels");
    json_auto_t *ulimits = json_of(r, "ulimits"), *caches = json_of(r, "cachefrom");
    int rc;

    if ((rc = read_map(args, &o->options.args)) == ERR_INVALID)
        return errmsg_set(&r->err, rc, "buildargs: must be a JSON object of strings");
    if (rc == 0 && (rc = read_map(labels, &o->options.labels)) == ERR_INVALID)
        return errmsg_set(&r->err, rc, "labels: must be a JSON object of strings");
    if (rc == 0 && (rc = read_ulimits(ulimits, &o->options.ulimits)) == ERR_INVALID)
        return errmsg_set(&r->err, rc,
                          "ulimits: must be a JSON array of objects with Name, Soft and Hard");
    return rc < 0 ? rc : read_caches(r, caches, o);
}

static int read_output(struct request *r, struct order *o)
{
    json_auto_t *list = json_of(r, "outputs");
    json_t *options = NULL, *value;
    const char *type, *key;
    int rc;

    if (json_is_null(list) || (json_is_array(list) && json_array_size(list) == 0))
        return 0;
    if (o->options.is_classic)
        return errmsg_set(
            &r->err, ERR_UNSUPPORTED,
            "outputs: is not supported without version=2; build an image, then save it");
    if (json_unpack(list, "[{s:s,s?o}!]", "Type", &type, "Attrs", &options) < 0)
        return errmsg_set(&r->err, ERR_INVALID,
                          "outputs: must be a JSON array of one object with Type");
    rc = order_set_output(o, type, &r->err);
    json_object_foreach (options, key, value) {
        if (rc == 0)
            rc = order_set_output_option(o, key, str_or_empty(json_string_value(value)), &r->err);
    }
    return rc;
}

static int read_texts(struct request *r, struct order *order)
{
    struct build_options *o = &order->options;
    const struct {
        const char *parameter;
        char **text;
    } rows[] = {
        { "dockerfile", &o->dockerfile },
        { "target", &o->target },
        { "remote", &o->context },
        { "cgroupparent", &o->cgroup_parent },
        { "cpusetcpus", &o->limits.cpuset_cpus },
        { "cpusetmems", &o->limits.cpuset_mems },
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++)
        if (str_set(rows[i].text, request_query(r, rows[i].parameter)) < 0)
            return -ENOMEM;
    if (o->is_classic)
        return 0;
    if (says(r, "dockerfile", ".")) /* docker 20.10 without -f */
        str_clear(&o->dockerfile);
    if (says(r, "remote", "client-session") && order_use_directories(order) < 0)
        return -ENOMEM;
    return str_set(&order->session, request_query(r, "session"));
}

static int resolve_gateways(struct request *r, struct str_list *hosts)
{
    for (size_t i = 0; i < hosts->count; i++) {
        size_t len = strcspn(hosts->items[i], ":=");
        char gateway[LOCAL_GATEWAY_TEXT_MAX];

        if (hosts->items[i][len] == '\0' || strcmp(hosts->items[i] + len + 1, "host-gateway") != 0)
            continue;
        if (r->api->cfg.local == NULL || !local_guest_gateway(r->api->cfg.local, gateway))
            return errmsg_set(
                &r->err, ERR_UNAVAILABLE,
                "extrahosts: host-gateway needs the default network; give an address");
        hosts->items[i][len] = '\0';
        if (str_set(&hosts->items[i], path_of("%.300s:%s", hosts->items[i], gateway).text) < 0)
            return -ENOMEM;
    }
    return 0;
}

static bool read_limit(struct request *r, const char *parameter, int64_t *out)
{
    uint64_t value = 0;
    bool is_read = query_number(r, parameter, &value);

    *out = (int64_t)MIN(value, (uint64_t)INT64_MAX);
    return is_read;
}

static bool read_limits(struct request *r, struct container_limits *l)
{
    l->memory_swap_bytes = -1;
    return read_limit(r, "memory", &l->memory_bytes) &&
           (says(r, "memswap", "-1") || read_limit(r, "memswap", &l->memory_swap_bytes)) &&
           query_number(r, "cpushares", &l->cpu_shares) &&
           read_limit(r, "cpuperiod", &l->cpu_period_us) &&
           read_limit(r, "cpuquota", &l->cpu_quota_us);
}

/* Options are refused unless they are copied here. Limits only take away. */
static int confine(struct request *r, struct build_options *o)
{
    bool is_nofile = o->ulimits.count == 1 && strcmp(o->ulimits.items[0].name, "nofile") == 0;
    const struct build_options allowed = {
        .is_classic = true,
        .dockerfile = o->dockerfile,
        .names = o->names,
        .args = o->args,
        .labels = o->labels,
        .target = o->target,
        .no_cache = o->no_cache,
        .hosts = o->hosts,
        .limits = o->limits,
        .shm_bytes = o->shm_bytes,
        .network = o->network == BUILD_NETWORK_NONE ? o->network : BUILD_NETWORK_DEFAULT,
        .ulimits = { o->ulimits.items, is_nofile },
    };
    int rc = 0;

    if (!fields_equal(&build_options_type, o, &allowed))
        return errmsg_set(
            &r->err, ERR_FORBIDDEN,
            "a build needs the role admin if it uses BuildKit, the host's network, a "
            "named network, a remote context, a cgroup parent, or ulimits other than nofile");
    for (size_t i = 0; rc == 0 && i < o->names.count; i++)
        rc = scoped_check_image(r, o->names.items[i], IMAGE_TO_BUILD);
    return rc < 0 ? rc : str_set(&o->tenant, scoped_tenant(r).text);
}

int query_order(struct request *r, struct order *out)
{
    struct build_options *o = &out->options;
    int rc;

    if (!query_values(r, "t", &o->names) || !query_values(r, "extrahosts", &o->hosts) ||
        !query_number(r, "shmsize", &o->shm_bytes) || !read_limits(r, &o->limits))
        return ERR_INVALID;
    out->pulls = request_flag(r, "pull");
    o->no_cache = request_flag(r, "nocache");
    o->is_classic = !says(r, "version", "2");
    rc = read_network(r, o);
    if (rc == 0)
        rc = read_texts(r, out);
    if (rc == 0)
        rc = resolve_gateways(r, &o->hosts);
    if (rc == 0)
        rc = read_json(r, out);
    if (rc == 0)
        rc = read_output(r, out);
    if (rc == 0 && role_has_scope(r->role))
        rc = confine(r, o);
    return rc < 0 ? rc : fields_validate(&build_options_type, o, &r->err);
}
