/* Writes the service and the configuration of the cluster's HTTPS proxy.
 * Each task has three servers:
 *
 *     :443   routes by host name to the services' virtual IPs
 *     :80    redirects to HTTPS; passes ACME challenges that it does not know to the tasks' :8080
 *     :8080  answers check.sh, gives its certificates to the start.sh of other tasks, and closes the
 *            connection on anything else
 *
 * Caddy answers its own challenges on every server, before any route. So a challenge that arrives at
 * the wrong task is tried on one task after the other, until it reaches the one that ordered it.
 *
 * json_pack() and the builder fail if a value is NULL, so only the outermost result needs a check. */
#include "node/shared/https/proxy.h"

#include <ctype.h>
#include <errno.h>
#include <sodium.h>
#include <stdlib.h>
#include <string.h>

#include "base/fields/json_builder.h"
#include "base/fields/json_each.h"
#include "node/shared/https/scripts.h"

#define PEER_PORT    "8080"
#define STORE        "/data/caddy/certificates/"
#define UPSTREAM     "{http.vars.to}"
#define ACME_DEFAULT "https://acme-v02.api.letsencrypt.org/directory"
#define SECONDS(n)   ((json_int_t)(n)*1000000000)

bool https_is_proxy(const struct service_spec *spec)
{
    return strcmp(spec->name, HTTPS_PROXY) == 0 && spec->task.container != NULL &&
           str_map_get(&spec->labels, LABEL_HTTPS_ACME) != NULL;
}

/* --- The service */

static json_t *container_spec(void)
{
    struct json_builder b = { 0 };

    json_put_text(&b, "Image", "caddy:2");
    json_put(&b, "Command", json_pack("[s,s,s]", "sh", "-c", https_start_script));
    json_put(&b, "Env", json_pack("[s]", "XDG_DATA_HOME=/data"));
    json_put(&b, "Healthcheck.Test", json_pack("[s,s]", "CMD-SHELL", https_check_script));
    json_put_int(&b, "Healthcheck.Interval", SECONDS(10));
    json_put_int(&b, "Healthcheck.StartPeriod", SECONDS(60));
    json_put_int(&b, "Healthcheck.StartInterval", SECONDS(1) / 2);
    json_put(
        &b, "Mounts",
        json_pack("[{s:s, s:s, s:s}]", "Type", "volume", "Source", HTTPS_PROXY, "Target", "/data"));
    json_put_bool(&b, "ReadOnly", true);
    json_put(&b, "CapabilityDrop", json_pack("[s]", "ALL"));
    json_put(&b, "CapabilityAdd", json_pack("[s]", "CAP_NET_BIND_SERVICE"));
    json_put_bool(&b, "Privileges.NoNewPrivileges", true);
    return json_built(&b);
}

static json_t *published(int port)
{
    return json_pack("{s:i, s:i}", "TargetPort", port, "PublishedPort", port);
}

/* Global, so that each task stays with the volume that has its certificates. */
json_t *https_proxy_spec(void)
{
    struct json_builder b = { 0 };
    json_auto_t *update = json_pack("{s:i, s:s, s:I}", "Parallelism", 0, "Order", "start-first",
                                    "Monitor", SECONDS(1));

    json_put_text(&b, "Name", HTTPS_PROXY);
    json_put(&b, "Labels", json_pack("{s:s}", LABEL_HTTPS_ACME, ACME_DEFAULT));
    json_put(&b, "TaskTemplate.ContainerSpec", container_spec());
    json_put(&b, "TaskTemplate.Networks", json_pack("[{s:s}]", "Target", HTTPS_PROXY));
    json_put(&b, "TaskTemplate.Placement.Constraints", json_pack("[s]", "node.role==manager"));
    json_put(&b, "Mode.Global", json_object());
    json_put(&b, "UpdateConfig", json_incref(update));
    json_put(&b, "RollbackConfig", json_incref(update));
    json_put(&b, "EndpointSpec.Ports", json_pack("[o,o]", published(80), published(443)));
    return json_built(&b);
}

int https_proxy_renew(json_t *spec, const uint8_t key[HTTPS_KEY_LEN])
{
    static const char prefix[] = HTTPS_KEY_VARIABLE "=";
    json_t *container = json_object_get(json_object_get(spec, "TaskTemplate"), "ContainerSpec");
    json_auto_t *fresh = container_spec();
    char hex[2 * HTTPS_KEY_LEN + 1];

    if (json_object_set(container, "Command", json_object_get(fresh, "Command")) < 0 ||
        json_object_set(container, "Healthcheck", json_object_get(fresh, "Healthcheck")) < 0)
        return -ENOMEM;
    EACH_ITEM (variable, json_object_get(container, "Env"))
        if (strncmp(str_or_empty(json_string_value(variable.value)), prefix, strlen(prefix)) == 0)
            return 0;
    sodium_bin2hex(hex, sizeof(hex), key, HTTPS_KEY_LEN);
    return json_array_append_new(json_object_get(container, "Env"),
                                 json_sprintf("%s%s", prefix, hex)) < 0
               ? -ENOMEM
               : 0;
}

const char *https_proxy_setting(const struct str_list *env, const char *variable)
{
    size_t len = strlen(variable);

    for (size_t i = env->count; i-- > 0;)
        if (strncmp(env->items[i], variable, len) == 0 && env->items[i][len] == '=')
            return env->items[i] + len + 1;
    return NULL;
}

int https_proxy_hosts(const struct str_list *env, struct str_list *out)
{
    json_auto_t *config =
        json_loads(str_or_empty(https_proxy_setting(env, HTTPS_VARIABLE)), 0, NULL);
    json_t *routes = NULL;

    (void)json_unpack(config, "{s:{s:{s:{s:{s:o}}}}}", "apps", "http", "servers", "https", "routes",
                      &routes);
    EACH_ITEM (r, routes) {
        const char *host;

        if (json_unpack(r.value, "{s:[{s:[s]}]}", "match", "host", &host) == 0 &&
            out->count < HTTPS_HOSTS_MAX && strlen(host) <= HTTPS_HOST_LEN_MAX &&
            str_list_append(out, host) < 0)
            return -ENOMEM;
    }
    return 0;
}

/* --- Servers */

/* Takes both; NULL if either is. */
static json_t *append(json_t *array, json_t *item)
{
    if (json_array_append_new(array, item) == 0)
        return array;
    json_decref(array);
    return NULL;
}

static json_t *route(const char *matcher, const char *value, json_t *handler)
{
    return json_pack("{s:[{s:[s]}], s:[o]}", "match", matcher, value, "handle", handler);
}

static json_t *status(int code)
{
    return json_pack("{s:s, s:i}", "handler", "static_response", "status_code", code);
}

/* Without keep-alive, so that the virtual IP balances every request and tasks can drain. Caddy
 * ignores that for HTTP/2, and hangs if such a request has "Connection: close". */
static json_t *to_service(bool is_grpc)
{
    struct json_builder b = { 0 };

    json_put_text(&b, "handler", "reverse_proxy");
    json_put(&b, "upstreams", json_pack("[{s:s}]", "dial", UPSTREAM));
    json_put_text(&b, "load_balancing.try_duration", "5s");
    json_put_text(&b, "transport.protocol", "http");
    json_put_bool(&b, "transport.keep_alive.enabled", false);
    if (is_grpc) {
        json_put(&b, "transport.versions", json_pack("[s]", "h2c"));
        json_put_int(&b, "flush_interval", -1);
    }
    return json_built(&b);
}

static json_t *set_upstream(const char *address)
{
    return json_pack("{s:s, s:s}", "handler", "vars", "to", address);
}

/* A host name only sets the upstream, which keeps the text short. gRPC-Web is not gRPC: it needs no HTTP/2. */
static json_t *https_routes(const struct str_map *routes)
{
    json_t *list = json_pack("[{s:[o]}]", "handle", set_upstream("none"));

    for (size_t i = 0; i < routes->count; i++)
        list =
            append(list, route("host", routes->items[i].key, set_upstream(routes->items[i].value)));
    list = append(list, json_pack("{s:[{s:{s:[s]}}], s:[o]}", "match", "vars", "to", "none",
                                  "handle", status(404)));
    list = append(list, json_pack("{s:[{s:{s:[s,s,s]}}], s:[o]}", "match", "header", "Content-Type",
                                  "application/grpc", "application/grpc+*", "application/grpc;*",
                                  "handle", to_service(true)));
    return append(list, json_pack("{s:[o]}", "handle", to_service(false)));
}

static json_t *https_server(const struct str_map *routes, bool uses_acme)
{
    struct json_builder b = { 0 };

    json_put(&b, "listen", json_pack("[s]", ":443"));
    json_put(&b, "protocols", json_pack("[s,s]", "h1", "h2"));
    json_put(&b, "tls_connection_policies", json_pack("[{}]"));
    json_put_bool(&b, "automatic_https.disable_redirects", true);
    json_put_bool(&b, "automatic_https.disable", !uses_acme);
    json_put(&b, "routes", https_routes(routes));
    return json_built(&b);
}

static json_t *to_tasks(void)
{
    struct json_builder b = { 0 };

    json_put_text(&b, "handler", "reverse_proxy");
    json_put_text(&b, "dynamic_upstreams.source", "a");
    json_put_text(&b, "dynamic_upstreams.name", "tasks." HTTPS_PROXY);
    json_put_text(&b, "dynamic_upstreams.port", PEER_PORT);
    json_put_text(&b, "dynamic_upstreams.refresh", "1s");
    json_put_text(&b, "load_balancing.selection_policy.policy", "random");
    json_put_text(&b, "load_balancing.try_duration", "5s");
    json_put_text(&b, "load_balancing.try_interval", "50ms");
    json_put_text(&b, "transport.protocol", "http");
    json_put_text(&b, "transport.dial_timeout", "1s");
    return json_built(&b);
}

static json_t *http_server(void)
{
    json_t *redirect =
        json_pack("{s:s, s:i, s:{s:[s]}}", "handler", "static_response", "status_code", 308,
                  "headers", "Location", "https://{http.request.host}{http.request.uri}");

    return json_pack("{s:[s], s:[o, {s:[o]}]}", "listen", ":80", "routes",
                     route("path", "/.well-known/acme-challenge/*", to_tasks()), "handle",
                     redirect);
}

/* /serves?NAME succeeds if a handshake for that name does. */
static json_t *handshake_route(void)
{
    struct json_builder b = { 0 };

    json_put_text(&b, "handler", "reverse_proxy");
    json_put(&b, "upstreams", json_pack("[{s:s}]", "dial", "127.0.0.1:443"));
    json_put_text(&b, "transport.protocol", "http");
    json_put_bool(&b, "transport.keep_alive.enabled", false);
    json_put_text(&b, "transport.tls.server_name", "{http.request.uri.query}");
    json_put_bool(&b, "transport.tls.insecure_skip_verify", true);
    json_put(&b, "headers.request.set.Host", json_pack("[s]", "127.0.0.1")); /* of no service */
    json_put(&b, "handle_response", json_pack("[{s:[{s:[o]}]}]", "routes", "handle", status(200)));
    return json_pack("{s:[{s:[s], s:{s:[s]}}], s:[o]}", "match", "path", "/serves", "remote_ip",
                     "ranges", "127.0.0.1", "handle", json_built(&b));
}

/* Caddy's folder for an ACME server: "https://ca.test:9000/acme/dir" has "ca.test-9000-acme-dir". */
static void name_folder(const char *url, char *out, size_t size)
{
    const char *host = strstr(url, "://");
    size_t len = 0;

    for (const char *at = host == NULL ? url : host + 3;
         *at != '\0' && *at != '?' && len + 1 < size; at++)
        if (*at == '/' || *at == ':')
            out[len++] = '-';
        else if (isalnum((unsigned char)*at) || strchr("_@.-", *at) != NULL)
            out[len++] = (char)tolower((unsigned char)*at);
    while (len > 0 && out[len - 1] == '-')
        len--;
    out[len] = '\0';
}

/* What wget makes of the key in start.sh. */
static json_t *credentials(const char *key)
{
    char pair[256],
        encoded[sodium_base64_ENCODED_LEN(sizeof(pair), sodium_base64_VARIANT_ORIGINAL)];

    (void)snprintf(pair, sizeof(pair), "task:%s", key);
    (void)sodium_bin2base64(encoded, sizeof(encoded), (const uint8_t *)pair, strlen(pair),
                            sodium_base64_VARIANT_ORIGINAL);
    return json_sprintf("Basic %s", encoded);
}

/* All in one answer, because the next request may reach another task. Published services reach this port
 * too, hence the key. The usual delimiters would be taken for a template of the service. */
static json_t *certificates_route(const char *acme, const char *key)
{
    static const char each[] =
        "<%range listFiles `/`%><%$f := print . `/` .%>"
        "<%if and (fileExists (print $f `.key`)) (fileExists (print $f `.json`)) (fileExists "
        "(print $f `.crt`))%>"
        "@name <%.%>\n<%include (print $f `.key`)%>\n@key\n<%include (print $f `.json`)%>\n@json\n"
        "<%include (print $f `.crt`)%>\n@crt\n<%end%><%end%>";
    char folder[256];

    name_folder(acme, folder, sizeof(folder));
    return json_pack("{s:[{s:[s], s:{s:[o]}}], s:[{s:s, s:s+, s:[s,s]}, {s:s, s:{s:[s]}, s:s+++}]}",
                     "match", "path", "/certificates", "header", "Proxy-Authorization",
                     credentials(key), "handle", "handler", "templates", "file_root", STORE, folder,
                     "delimiters", "<%", "%>", "handler", "static_response", "headers",
                     "Content-Type", "text/plain", "body", "@issuer ", folder, "\n", each);
}

static json_t *peer_server(const struct service_spec *proxy, bool uses_acme)
{
    const char *key = https_proxy_setting(&proxy->task.container->env, HTTPS_KEY_VARIABLE);
    json_t *hang_up = json_pack("{s:s, s:b}", "handler", "static_response", "abort", 1);
    json_t *list = json_pack("[o,o]", route("path", "/health", status(200)), handshake_route());

    if (uses_acme && !str_is_empty(key))
        list = append(list, certificates_route(str_map_get(&proxy->labels, LABEL_HTTPS_ACME), key));
    return json_pack("{s:[s], s:o}", "listen", ":" PEER_PORT, "routes",
                     append(list, json_pack("{s:[o]}", "handle", hang_up)));
}

/* --- Certificates */

static json_t *path_of(const char *dir, const struct file_target *file)
{
    const char *name = file == NULL ? "" : str_or_empty(file->name);

    return json_sprintf("%s%s", name[0] == '/' ? "" : dir, name);
}

/* The TLS-ALPN challenge cannot be passed on to another task. */
static json_t *issuer(const struct service_spec *proxy)
{
    const struct config_ref_list *configs = &proxy->task.container->configs;
    struct json_builder b = { 0 };
    json_t *roots = json_array();

    for (size_t i = 0; i < configs->count; i++)
        roots = append(roots, path_of("/", configs->items[i].file));
    json_put_text(&b, "module", "acme");
    json_put_text(&b, "ca", str_map_get(&proxy->labels, LABEL_HTTPS_ACME));
    json_put_optional_text(&b, "email", str_map_get(&proxy->labels, LABEL_HTTPS_EMAIL));
    json_put(&b, "trusted_roots_pem_files", roots);
    json_put_bool(&b, "challenges.tls-alpn.disabled", true);
    return json_built(&b);
}

static bool is_private(const char *host)
{
    static const char *const domains[] = { "local", "internal", "localhost", "home.arpa" };
    size_t len = strlen(host);

    for (size_t i = 0; i < ARRAY_LEN(domains); i++) {
        size_t tail = strlen(domains[i]);

        if (len >= tail && strcmp(host + len - tail, domains[i]) == 0 &&
            (len == tail || host[len - tail - 1] == '.'))
            return true;
    }
    return false;
}

/* Caddy signs private names itself unless a policy lists them. Let's Encrypt would refuse them. */
static json_t *acme_policies(const struct service_spec *proxy, const struct str_map *routes)
{
    bool is_default = strcmp(str_map_get(&proxy->labels, LABEL_HTTPS_ACME), ACME_DEFAULT) == 0;
    json_t *subjects = json_array(), *others = json_pack("{s:[o]}", "issuers", issuer(proxy));

    for (size_t i = 0; i < routes->count && !is_default; i++)
        if (is_private(routes->items[i].key))
            subjects = append(subjects, json_string(routes->items[i].key));
    if (subjects == NULL || json_array_size(subjects) > 0)
        return json_pack("[{s:o, s:[o]}, o]", "subjects", subjects, "issuers", issuer(proxy),
                         others);
    json_decref(subjects);
    return json_pack("[o]", others);
}

static json_t *tls_app(const struct service_spec *proxy, const struct str_map *routes,
                       bool uses_acme)
{
    const struct secret_ref_list *secrets = &proxy->task.container->secrets;
    json_t *files = json_array(),
           *policies = uses_acme ? acme_policies(proxy, routes) : json_array();

    for (size_t i = 0; i < secrets->count; i++) {
        json_t *path = path_of("/run/secrets/", secrets->items[i].file);

        files = append(files, json_pack("{s:O, s:o}", "certificate", path, "key", path));
    }
    return json_pack("{s:{s:o}, s:{s:o}}", "certificates", "load_files", files, "automation",
                     "policies", policies);
}

static json_t *caddy_config(const struct service_spec *proxy, const struct str_map *routes)
{
    bool uses_acme = strcmp(str_map_get(&proxy->labels, LABEL_HTTPS_ACME), "off") != 0;
    struct json_builder b = { 0 };

    json_put_bool(&b, "admin.disabled", true);
    json_put_bool(&b, "admin.config.persist", false);
    json_put(&b, "apps.http.servers.https", https_server(routes, uses_acme));
    json_put(&b, "apps.http.servers.http", http_server());
    json_put(&b, "apps.http.servers.peers", peer_server(proxy, uses_acme));
    json_put(&b, "apps.tls", tls_app(proxy, routes, uses_acme));
    return json_built(&b);
}

json_t *https_proxy_variable(const struct service_spec *proxy, const struct str_map *routes)
{
    json_auto_t *config = caddy_config(proxy, routes);
    char *text = json_dumps(config, JSON_COMPACT);
    json_t *variable = text == NULL ? NULL : json_sprintf(HTTPS_VARIABLE "=%s", text);

    free(text);
    return variable;
}
