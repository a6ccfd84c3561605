/* Sends HEAD / to a container's loopback address, or to a published port, and compares the status. */
#include "node/client/stack/import/sites.h"

#include <string.h>
#include <strings.h>

#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/proc_file.h"
#include "base/text/parse.h"
#include "base/web/web_call.h"
#include "node/client/cli/client/wait.h"
#include "node/client/stack/import/docker.h"
#include "node/client/stack/import/host_names.h"
#include "node/client/stack/import/plan.h"
#include "node/shared/object/compose_view.h"

#define ANSWER_NS (5 * NS_PER_S)

/* --- One question */

static curl_socket_t open_inside(void *pid, UNUSED curlsocktype purpose, struct curl_sockaddr *to)
{
    const int fd = proc_socket_open(*(json_int_t *)pid, to->family);

    return fd < 0 ? CURL_SOCKET_BAD : fd;
}

struct place {
    json_int_t pid; /* of the container; 0: this machine */
    const char *address;
    json_int_t port;
};

/* Returns the status, or 0. The certificate is not checked: the question carries nothing. */
static json_int_t ask(struct place to, const json_t *site)
{
    const bool is_ipv6 = strchr(to.address, ':') != NULL;
    const struct path url = path_of(
        "%s://%s/", json_is_true(at(site, "IsHttps")) ? "https" : "http", text_at(site, "Host"));
    struct curl_slist *route =
        curl_slist_append(NULL, path_of("::%s%.64s%s:%lld", is_ipv6 ? "[" : "", to.address,
                                        is_ipv6 ? "]" : "", (long long)to.port)
                                    .text);
    CURL *curl = route == NULL ? NULL : curl_easy_init();
    long status = 0;

    if (curl != NULL) {
        web_call_set_up(curl, &(struct web_call){ .url = url.text,
                                                  .protocols = WEB_HTTP_OR_HTTPS,
                                                  .avoids_proxy = true,
                                                  .total_ns = ANSWER_NS });
        (void)curl_easy_setopt(curl, CURLOPT_NOBODY, 1L);
        (void)curl_easy_setopt(curl, CURLOPT_CONNECT_TO, route);
        (void)curl_easy_setopt(curl, CURLOPT_SSL_VERIFYPEER, 0L);
        (void)curl_easy_setopt(curl, CURLOPT_SSL_VERIFYHOST, 0L);
        (void)curl_easy_setopt(curl, CURLOPT_OPENSOCKETFUNCTION, to.pid == 0 ? NULL : open_inside);
        (void)curl_easy_setopt(curl, CURLOPT_OPENSOCKETDATA, &to.pid);
        if (curl_easy_perform(curl) == CURLE_OK)
            (void)curl_easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &status);
        curl_easy_cleanup(curl);
    }
    curl_slist_free_all(route);
    return status;
}

/* --- Traefik's settings */

static void read_rules(const json_t *container, const char *file, json_t *rules)
{
    struct buf text;

    buf_init(&text, MIB);
    if (proc_root_file_read(number_at(container, "State.Pid"), file, &text) == 0 &&
        buf_append(&text, "", 1) == 0)
        import_find_default_rules((const char *)buf_slice(&text).ptr, rules);
    buf_deinit(&text);
}

json_t *import_sites_default_rules(const json_t *container)
{
    static const char *const usual[] = { "etc/traefik/traefik.yml",
                                         "etc/traefik/traefik.yaml",
                                         "etc/traefik/traefik.toml",
                                         "traefik.yml",
                                         "traefik.yaml",
                                         "traefik.toml" };
    json_t *rules = json_array();
    const char *before = "";

    EACH_ITEM (variable, at(container, "Config.Env"))
        import_find_default_rules(text_at(variable.value, ""), rules);
    EACH_ITEM (argument, at(container, "Args")) {
        const char *text = text_at(argument.value, "");

        import_find_default_rules(
            path_of("%.100s %.2000s",
                    strcasecmp(before, "--providers.docker.defaultRule") == 0 ? before : "", text)
                .text,
            rules);
        if (strncasecmp(text, "--configFile=", 13) == 0)
            read_rules(container, text + 13, rules);
        else if (strcasecmp(before, "--configFile") == 0)
            read_rules(container, text, rules);
        before = text;
    }
    for (size_t i = 0; i < ARRAY_LEN(usual); i++)
        read_rules(container, usual[i], rules);
    return rules;
}

/* --- The project */

static bool is_web_port(json_int_t port)
{
    return port == 80 || port == 443 || port == 8080 || port == 8443;
}

static bool discovers(const json_t *container)
{
    EACH_ITEM (m, at(container, "Mounts")) {
        if (view_is_socket(text_at(m.value, "Source")))
            return true;
    }
    return false;
}

/* A site that is broken already proves nothing, and Traefik speaks both protocols on one port. `site` has all but the question and the answers. */
static void observe_site(json_t *site, json_int_t pid, const char *address, json_t *list)
{
    const json_int_t published = number_at(site, "Published");

    for (int is_https = 1; is_https >= 0; is_https--) {
        json_int_t status;

        spec_put(site, "IsHttps", json_boolean(is_https));
        status = ask((struct place){ pid, "127.0.0.1", number_at(site, "Port") }, site);
        if (status != 0 && status != 404 && status < 500) {
            spec_put(site, "Status", json_integer(status));
            spec_put(site, "PublishedStatus",
                     json_integer(ask((struct place){ 0, address, published }, site)));
            (void)json_array_append_new(list, json_copy(site));
        }
    }
}

static void observe_container(const json_t *container, const char *service, const json_t *names,
                              const char *address, json_t *list)
{
    EACH_FIELD (port, at(container, "NetworkSettings.Ports")) {
        const json_t *binding = json_array_get(port.value, 0);
        const json_int_t inner = (uint16_t)leading_uint(port.key),
                         outer = (uint16_t)leading_uint(text_at(binding, "HostPort"));

        if (outer == 0 || strstr(port.key, "/tcp") == NULL ||
            !(is_web_port(inner) || is_web_port(outer) || discovers(container)))
            continue;
        EACH_FIELD (name, names) {
            json_auto_t *site = json_pack("{s:s, s:I, s:I, s:s}", "Service", service, "Port", inner,
                                          "Published", outer, "Host", name.key);

            observe_site(site, number_at(container, "State.Pid"), address, list);
        }
    }
}

json_t *import_sites_observe(struct client *docker, const json_t *project, const json_t *stack,
                             const json_t *names, const char *address)
{
    json_auto_t *list = json_array();

    EACH_ITEM (c, json_object_size(names) > 0 ? at(project, "Containers") : NULL) {
        json_auto_t *now = docker_is_running(c.value) ? docker_inspect(docker, c.value) : NULL;

        if (docker_is_running(c.value) && now == NULL)
            return NULL;
        observe_container(now,
                          text_at(import_service_of(stack, text_at(c.value, "Service")), "Name"),
                          names, address, list);
    }
    return json_incref(list);
}

/* --- The stack */

struct site_wait {
    const struct import_ports *p;
    bool is_inside;
    size_t next; /* the sites before it have answered */
    mono_ns began;
};

static json_int_t ask_task(const struct import_ports *p, const json_t *site)
{
    json_auto_t *tasks = stack_api_filter(
        p->api, "tasks", json_pack("{s:[s]}", "service", text_at(site, "Service")));

    EACH_ITEM (t, tasks) {
        const json_int_t pid = number_at(t.value, "Status.ContainerStatus.PID");

        if (text_is(t.value, "Status.State", "running") && pid > 0)
            return ask((struct place){ pid, "127.0.0.1", number_at(site, "Port") }, site);
    }
    return 0;
}

/* A port in host mode has followed its task, and Docker may have chosen the number. */
static bool is_published_here(const struct import_ports *p, const json_t *site)
{
    json_auto_t *service = NULL;

    (void)stack_api_try(p->api, "GET", "services", text_at(site, "Service"), "", NULL, &service);
    EACH_ITEM (port, at(service, "Endpoint.Ports")) {
        if (number_at(port.value, "PublishedPort") == number_at(site, "Published"))
            return p->are_tasks_here || !text_is(port.value, "PublishMode", "host");
    }
    return false;
}

static int look_for_answers(struct waiter *waiter)
{
    struct site_wait *w = waiter->ctx;

    for (; w->next < json_array_size(w->p->list); w->next++) {
        const json_t *site = json_array_get(w->p->list, w->next);
        const json_int_t before = number_at(site, w->is_inside ? "Status" : "PublishedStatus");
        json_int_t now;

        if (!w->is_inside && (before == 0 || !is_published_here(w->p, site)))
            continue;
        now = w->is_inside
                  ? ask_task(w->p, site)
                  : ask((struct place){ 0, w->p->address, number_at(site, "Published") }, site);
        if (now == before)
            continue;
        if (clock_mono() - w->began < w->p->timeout)
            return WAIT_AGAIN;
        (void)stack_report(
            "service %s answered %lld for %s on port %lld under Docker, but now %s. A proxy that "
            "mounts docker.sock finds only the stacks with `survive`; else read the logs of both "
            "services, or raise --timeout",
            text_at(site, "Service"), (long long)before, text_at(site, "Host"),
            (long long)number_at(site, "Published"),
            now == 0 ? "it does not answer" : path_of("it answers %lld", (long long)now).text);
        return EXIT_ERROR;
    }
    return EXIT_OK;
}

static bool await(const struct import_ports *p, bool is_inside)
{
    struct site_wait w = { p, is_inside, 0, clock_mono() };

    return wait_without_id(&(struct waiter){ .look = look_for_answers, .ctx = &w }) == EXIT_OK;
}

bool import_sites_await_tasks(struct import_ports p)
{
    return await(&p, /*is_inside=*/true);
}

bool import_sites_await_published(struct import_ports p)
{
    return await(&p, /*is_inside=*/false);
}
