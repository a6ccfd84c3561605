/* Each task has three servers:
 *
 *     :443   routes by host name to the services' virtual IPs
 *     :80    redirects to HTTPS; passes ACME challenges that it does not know to the tasks' :8080
 *     :8080  answers the health check, and closes the connection on anything else
 *
 * Caddy answers its own challenges on every server, before any route. So a challenge that arrives at
 * the wrong task is tried on one task after the other, until it reaches the one that ordered it.
 *
 * json_pack() fails if one of its values is NULL, so only the outermost result needs a check. */
#include "node/https/proxy.h"

#include <stdlib.h>
#include <string.h>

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
    json_t *health =
        json_pack("{s:[s,s], s:I, s:I, s:I}", "Test", "CMD-SHELL",
                  "wget -q -O /dev/null http://127.0.0.1:" PEER_PORT "/health", "Interval",
                  SECONDS(10), "StartPeriod", SECONDS(60), "StartInterval", SECONDS(1) / 2);
    json_t *volume =
        json_pack("{s:s, s:s, s:s}", "Type", "volume", "Source", HTTPS_PROXY, "Target", "/data");

    return json_pack("{s:s, s:[s,s,s], s:[s], s:o, s:[o], s:b, s:[s], s:[s], s:{s:b}}", "Image",
                     "caddy:2", "Command", "sh", "-c", start, "Env", "XDG_DATA_HOME=/data",
                     "Healthcheck", health, "Mounts", volume, "ReadOnly", 1, "CapabilityDrop",
                     "ALL", "CapabilityAdd", "CAP_NET_BIND_SERVICE", "Privileges",
                     "NoNewPrivileges", 1);
}

static json_t *published(int port)
{
    return json_pack("{s:i, s:i}", "TargetPort", port, "PublishedPort", port);
}

/* Global, so that each task stays with the volume that has its certificates. */
json_t *https_proxy_spec(void)
{
    json_t *task =
        json_pack("{s:o, s:[{s:s}], s:{s:[s]}}", "ContainerSpec", container_spec(), "Networks",
                  "Target", HTTPS_PROXY, "Placement", "Constraints", "node.role==manager");
    json_t *update = json_pack("{s:i, s:s, s:I}", "Parallelism", 0, "Order", "start-first",
                               "Monitor", SECONDS(1));

    return json_pack("{s:s, s:{s:s}, s:o, s:{s:{}}, s:O, s:o, s:{s:[o,o]}}", "Name", HTTPS_PROXY,
                     "Labels", HTTPS_ACME_LABEL, ACME_DEFAULT, "TaskTemplate", task, "Mode",
                     "Global", "UpdateConfig", update, "RollbackConfig", update, "EndpointSpec",
                     "Ports", published(80), published(443));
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
    return json_pack("{s:s, s:[{s:s}], s:{s:s}, s:{s:s, s:{s:b}}}", "handler", "reverse_proxy",
                     "upstreams", "dial", address, "load_balancing", "try_duration", "5s",
                     "transport", "protocol", "http", "keep_alive", "enabled", 0);
}

static json_t *https_server(const struct str_map *routes, bool uses_acme)
{
    json_t *list = json_array();

    for (size_t i = 0; i < routes->count; i++)
        list =
            append(list, route("host", routes->items[i].key, to_service(routes->items[i].value)));
    list = append(list, json_pack("{s:[o]}", "handle", status(404)));
    return json_pack("{s:[s], s:[s,s], s:[{}], s:{s:b, s:b}, s:o}", "listen", ":443", "protocols",
                     "h1", "h2", "tls_connection_policies", "automatic_https", "disable_redirects",
                     1, "disable", !uses_acme, "routes", list);
}

static json_t *http_server(void)
{
    json_t *tasks = json_pack("{s:s, s:s, s:s, s:s}", "source", "a", "name", "tasks." HTTPS_PROXY,
                              "port", PEER_PORT, "refresh", "1s");
    json_t *retries = json_pack("{s:{s:s}, s:s, s:s}", "selection_policy", "policy", "random",
                                "try_duration", "5s", "try_interval", "50ms");
    json_t *to_tasks = json_pack("{s:s, s:o, s:o, s:{s:s, s:s}}", "handler", "reverse_proxy",
                                 "dynamic_upstreams", tasks, "load_balancing", retries, "transport",
                                 "protocol", "http", "dial_timeout", "1s");
    json_t *redirect =
        json_pack("{s:s, s:i, s:{s:[s]}}", "handler", "static_response", "status_code", 308,
                  "headers", "Location", "https://{http.request.host}{http.request.uri}");

    return json_pack("{s:[s], s:[o, {s:[o]}]}", "listen", ":80", "routes",
                     route("path", "/.well-known/acme-challenge/*", to_tasks), "handle", redirect);
}

static json_t *peer_server(void)
{
    return json_pack("{s:[s], s:[o, {s:[{s:s, s:b}]}]}", "listen", ":" PEER_PORT, "routes",
                     route("path", "/health", status(200)), "handle", "handler", "static_response",
                     "abort", 1);
}

/* --- Certificates */

static json_t *path_of(const char *dir, const struct file_target *file)
{
    const char *name = file == NULL || file->name == NULL ? "" : file->name;

    return json_sprintf("%s%s", name[0] == '/' ? "" : dir, name);
}

/* The TLS-ALPN challenge cannot be passed on to another task. */
static json_t *issuer(const struct service_spec *proxy)
{
    const struct config_ref_list *configs = &proxy->task.container->configs;
    json_t *roots = json_array();

    for (size_t i = 0; i < configs->count; i++)
        roots = append(roots, path_of("/", configs->items[i].file));
    return json_pack("{s:s, s:s, s:s*, s:o, s:{s:{s:b}}}", "module", "acme", "ca",
                     str_map_get(&proxy->labels, HTTPS_ACME_LABEL), "email",
                     str_map_get(&proxy->labels, HTTPS_EMAIL_LABEL), "trusted_roots_pem_files",
                     roots, "challenges", "tls-alpn", "disabled", 1);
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

json_t *https_proxy_variable(const struct service_spec *proxy, const struct str_map *routes)
{
    bool uses_acme = strcmp(str_map_get(&proxy->labels, HTTPS_ACME_LABEL), "off") != 0;
    json_t *servers = json_pack("{s:o, s:o, s:o}", "https", https_server(routes, uses_acme), "http",
                                http_server(), "peers", peer_server());
    json_t *config = json_pack("{s:{s:b, s:{s:b}}, s:{s:{s:o}, s:o}}", "admin", "disabled", 1,
                               "config", "persist", 0, "apps", "http", "servers", servers, "tls",
                               tls_app(proxy, uses_acme));
    char *text = json_dumps(config, JSON_COMPACT);
    json_t *variable = text == NULL ? NULL : json_sprintf(HTTPS_VARIABLE "=%s", text);

    free(text);
    json_decref(config);
    return variable;
}
