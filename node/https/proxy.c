/* Each task has three servers:
 *
 *     :443   routes by host name to the services' virtual IPs
 *     :80    redirects to HTTPS; passes ACME challenges that it does not know to the tasks' :8080
 *     :8080  answers the health check, and closes the connection on anything else
 *
 * Caddy answers its own challenges on every server, before any route. So a challenge that arrives at
 * the wrong task is tried on one task after the other, until it reaches the one that ordered it.
 *
 * json_pack() and the builder fail if a value is NULL, so only the outermost result needs a check. */
#include "node/https/proxy.h"

#include <stdlib.h>
#include <string.h>

#include "base/fields/json_builder.h"

#define PEER_PORT    "8080"
#define ACME_DEFAULT "https://acme-v02.api.letsencrypt.org/directory"
#define SECONDS(n)   ((json_int_t)(n)*1000000000)

bool https_is_proxy(const struct service_spec *spec)
{
    return strcmp(spec->name, HTTPS_PROXY) == 0 && spec->task.container != NULL &&
           str_map_get(&spec->labels, HTTPS_ACME_LABEL) != NULL;
}

/* --- The service */

static json_t *container_spec(void)
{
    static const char start[] = "exec caddy run --config - <<END\n"
                                "${" HTTPS_VARIABLE ":?upgrade all managers}\n"
                                "END\n";
    static const char check[] = "wget -q -O /dev/null http://127.0.0.1:" PEER_PORT "/health";
    struct json_builder b = { 0 };

    json_put_text(&b, "Image", "caddy:2");
    json_put(&b, "Command", json_pack("[s,s,s]", "sh", "-c", start));
    json_put(&b, "Env", json_pack("[s]", "XDG_DATA_HOME=/data"));
    json_put(&b, "Healthcheck.Test", json_pack("[s,s]", "CMD-SHELL", check));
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
    json_put(&b, "Labels", json_pack("{s:s}", HTTPS_ACME_LABEL, ACME_DEFAULT));
    json_put(&b, "TaskTemplate.ContainerSpec", container_spec());
    json_put(&b, "TaskTemplate.Networks", json_pack("[{s:s}]", "Target", HTTPS_PROXY));
    json_put(&b, "TaskTemplate.Placement.Constraints", json_pack("[s]", "node.role==manager"));
    json_put(&b, "Mode.Global", json_object());
    json_put(&b, "UpdateConfig", json_incref(update));
    json_put(&b, "RollbackConfig", json_incref(update));
    json_put(&b, "EndpointSpec.Ports", json_pack("[o,o]", published(80), published(443)));
    return json_built(&b);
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

/* Without keep-alive, so that the virtual IP balances every request and tasks can drain. */
static json_t *to_service(const char *address)
{
    struct json_builder b = { 0 };

    json_put_text(&b, "handler", "reverse_proxy");
    json_put(&b, "upstreams", json_pack("[{s:s}]", "dial", address));
    json_put_text(&b, "load_balancing.try_duration", "5s");
    json_put_text(&b, "transport.protocol", "http");
    json_put_bool(&b, "transport.keep_alive.enabled", false);
    return json_built(&b);
}

static json_t *https_server(const struct str_map *routes, bool uses_acme)
{
    struct json_builder b = { 0 };
    json_t *list = json_array();

    for (size_t i = 0; i < routes->count; i++)
        list =
            append(list, route("host", routes->items[i].key, to_service(routes->items[i].value)));
    json_put(&b, "listen", json_pack("[s]", ":443"));
    json_put(&b, "protocols", json_pack("[s,s]", "h1", "h2"));
    json_put(&b, "tls_connection_policies", json_pack("[{}]"));
    json_put_bool(&b, "automatic_https.disable_redirects", true);
    json_put_bool(&b, "automatic_https.disable", !uses_acme);
    json_put(&b, "routes", append(list, json_pack("{s:[o]}", "handle", status(404))));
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

static json_t *peer_server(void)
{
    json_t *hang_up = json_pack("{s:s, s:b}", "handler", "static_response", "abort", 1);

    return json_pack("{s:[s], s:[o, {s:[o]}]}", "listen", ":" PEER_PORT, "routes",
                     route("path", "/health", status(200)), "handle", hang_up);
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
    json_put_text(&b, "ca", str_map_get(&proxy->labels, HTTPS_ACME_LABEL));
    json_put_optional_text(&b, "email", str_map_get(&proxy->labels, HTTPS_EMAIL_LABEL));
    json_put(&b, "trusted_roots_pem_files", roots);
    json_put_bool(&b, "challenges.tls-alpn.disabled", true);
    return json_built(&b);
}

static json_t *tls_app(const struct service_spec *proxy, bool uses_acme)
{
    const struct secret_ref_list *secrets = &proxy->task.container->secrets;
    json_t *files = json_array(), *policies = json_array();

    for (size_t i = 0; i < secrets->count; i++) {
        json_t *path = path_of("/run/secrets/", secrets->items[i].file);

        files = append(files, json_pack("{s:O, s:o}", "certificate", path, "key", path));
    }
    if (uses_acme)
        policies = append(policies, json_pack("{s:[o]}", "issuers", issuer(proxy)));
    return json_pack("{s:{s:o}, s:{s:o}}", "certificates", "load_files", files, "automation",
                     "policies", policies);
}

static json_t *caddy_config(const struct service_spec *proxy, const struct str_map *routes)
{
    bool uses_acme = strcmp(str_map_get(&proxy->labels, HTTPS_ACME_LABEL), "off") != 0;
    struct json_builder b = { 0 };

    json_put_bool(&b, "admin.disabled", true);
    json_put_bool(&b, "admin.config.persist", false);
    json_put(&b, "apps.http.servers.https", https_server(routes, uses_acme));
    json_put(&b, "apps.http.servers.http", http_server());
    json_put(&b, "apps.http.servers.peers", peer_server());
    json_put(&b, "apps.tls", tls_app(proxy, uses_acme));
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
