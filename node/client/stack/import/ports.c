/* Checks that an imported stack listens on the same ports as the Compose project did.
 *
 * Listening ports are found by reading the containers' socket tables. Test connections would not
 * work, for two reasons:
 *   - Docker's proxy accepts a test connection even if no program listens.
 *   - The stack's published ports stay closed as long as the import can be rolled back.
 *
 * Only the final check, after the ports have been opened, makes test connections. */
#include "node/client/stack/import/ports.h"

#include <arpa/inet.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "base/sys/clock.h"
#include "base/sys/file.h"
#include "base/sys/proc_file.h"
#include "base/sys/socket.h"
#include "base/text/parse.h"
#include "node/client/cli/client/wait.h"
#include "node/client/stack/import/docker.h"
#include "node/client/stack/import/plan.h"
#include "node/client/stack/import/proc_text.h"
#include "node/client/stack/plan/progress.h"

#define TABLE_MAX  (256 * MIB)
#define CONNECT_MS 1000

/* Returns a container's socket tables from /proc, as an owned map from protocol to text. "tcp" and
 * "udp" cover both IP versions; "tcp6" and "udp6" only IPv6. The map is empty if the process has
 * exited. */
static json_t *read_sockets(const json_t *container)
{
    static const char *const protocols[] = { "tcp", "udp" };
    const int64_t pid = number_at(container, "State.Pid");
    json_t *tables = json_object();

    for (size_t i = 0; i < ARRAY_LEN(protocols); i++) {
        struct buf text;

        buf_init(&text, TABLE_MAX);
        if (proc_file_read(pid, path_of("net/%s", protocols[i]).text, &text) == 0) {
            const size_t ipv4_len = text.len;

            /* The kernel may lack IPv6. */
            IGNORE(proc_file_read(pid, path_of("net/%s6", protocols[i]).text, &text));
            spec_put(tables, protocols[i], json_stringn((const char *)text.ptr, text.len));
            spec_put(tables, path_of("%s6", protocols[i]).text,
                     json_stringn((const char *)text.ptr + ipv4_len, text.len - ipv4_len));
        }
        buf_deinit(&text);
    }
    return tables;
}

static bool listens(const json_t *sockets, const json_t *port, const uint8_t *ipv4)
{
    return proc_has_listener(slice_of_str(text_at(sockets, text_at(port, "Protocol"))),
                             text_is(port, "Protocol", "udp"), (uint16_t)number_at(port, "Port"),
                             ipv4);
}

/* --- The project */

static bool is_one_ipv6(const char *address)
{
    return strchr(address, ':') != NULL && strcmp(address, "::") != 0;
}

/* Records in the key "HasIpv6" of `port` whether the container accepts IPv6 connections there.
 *
 * Warns if an IPv4-only port is published on a specific IPv6 address (not "::"). Docker's proxy
 * translates such connections to IPv4, but Shoal does not. */
static void note_ipv6(const json_t *sockets, const json_t *bindings, json_t *port)
{
    const bool has_ipv6 =
        proc_has_listener(slice_of_str(text_at(sockets, "tcp6")), /*is_udp=*/false,
                          (uint16_t)number_at(port, "Port"), NULL);

    spec_put(port, "HasIpv6", json_boolean(has_ipv6));
    EACH_ITEM (b, has_ipv6 ? NULL : bindings) {
        if (is_one_ipv6(text_at(b.value, "HostIp")))
            (void)stack_report(
                "warning: %s accepts only IPv4 connections on container port %lld, so it will not "
                "answer at the published IPv6 address %s; configure the program to listen on [::]",
                text_at(port, "Service"), (long long)number_at(port, "Port"),
                text_at(b.value, "HostIp"));
    }
}

static void add_ports(const json_t *container, const char *service, json_t *list)
{
    json_auto_t *sockets = read_sockets(container);

    /* The keys of ExposedPorts look like "80/tcp", and include the published ports. */
    EACH_FIELD (exposed, at(container, "Config.ExposedPorts")) {
        const char *slash = strchr(exposed.key, '/');
        json_auto_t *port =
            json_pack("{s:s, s:i, s:s}", "Service", service, "Port",
                      (uint16_t)leading_uint(exposed.key), "Protocol", slash ? slash + 1 : "tcp");

        if (!listens(sockets, port, NULL))
            continue;
        if (text_is(port, "Protocol", "tcp"))
            note_ipv6(sockets,
                      json_object_get(at(container, "HostConfig.PortBindings"), exposed.key), port);
        (void)json_array_append(list, port);
    }
}

json_t *import_ports_observe(struct client *docker, const json_t *project, const json_t *stack)
{
    json_auto_t *list = json_array();

    EACH_ITEM (c, at(project, "Containers")) {
        /* Inspect the container again. It may have restarted with a new PID while its files were
         * being copied. */
        json_auto_t *now = docker_is_running(c.value) ? docker_inspect(docker, c.value) : NULL;

        if (docker_is_running(c.value) && now == NULL)
            return NULL;
        add_ports(now, text_at(import_service_of(stack, text_at(c.value, "Service")), "Name"),
                  list);
    }
    return json_incref(list);
}

/* --- The stack */

struct port_wait {
    const struct import_ports *p;
    bool (*answers)(const struct import_ports *p, const json_t *service, const json_t *port);
    const char *advice;
    mono_ns began;
    bool has_explained;
};

static bool leads_to(const json_t *published, const json_t *port)
{
    return number_at(published, "TargetPort") == number_at(port, "Port") &&
           text_is(published, "Protocol", text_at(port, "Protocol"));
}

/* Returns whether clients reach the port through the ingress network, and sets `out` to the
 * task's address there. */
static bool find_ingress_address(const json_t *service, const json_t *task, const json_t *port,
                                 uint8_t out[4])
{
    bool is_published = false;

    EACH_ITEM (published, at(service, "Endpoint.Ports"))
        is_published = is_published || (leads_to(published.value, port) &&
                                        !text_is(published.value, "PublishMode", "host"));
    EACH_ITEM (a, is_published ? at(task, "NetworksAttachments") : NULL) {
        const char *text = text_at(json_array_get(at(a.value, "Addresses"), 0), "");

        if (json_is_true(at(a.value, "Network.Spec.Ingress")))
            return inet_pton(AF_INET, path_of("%.*s", (int)MIN(strcspn(text, "/"), 64), text).text,
                             out) == 1;
    }
    return false;
}

/* Returns whether any task of the service listens on the port. One task is enough, because in some
 * applications only an elected replica listens. */
static bool answers_in_task(const struct import_ports *p, const json_t *service, const json_t *port)
{
    json_auto_t *tasks =
        stack_api_filter(p->api, "tasks", json_pack("{s:[s]}", "service", text_at(service, "ID")));

    EACH_ITEM (t, tasks) {
        json_auto_t *container = NULL, *sockets = NULL;
        uint8_t ingress[4];

        if (!text_is(t.value, "Status.State", "running") ||
            stack_api_try(p->api, "GET", "containers",
                          text_at(t.value, "Status.ContainerStatus.ContainerID"), "/json", NULL,
                          &container) != 200)
            continue;
        sockets = read_sockets(container);
        if (listens(sockets, port,
                    find_ingress_address(service, t.value, port, ingress) ? ingress : NULL))
            return true;
    }
    return false;
}

static bool accepts(const char *address, json_int_t port)
{
    const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST | AI_NUMERICSERV,
                                    .ai_socktype = SOCK_STREAM };
    struct addrinfo *found = NULL;
    struct pollfd watch = { .fd = -1, .events = POLLOUT };
    bool has_accepted = false;

    if (getaddrinfo(address, path_of("%lld", (long long)port).text, &hints, &found) != 0)
        return false;
    watch.fd = socket_open(found->ai_family, SOCK_STREAM);
    if (watch.fd >= 0 && fcntl(watch.fd, F_SETFL, O_NONBLOCK) == 0) {
        struct sockaddr_storage peer;
        socklen_t len = sizeof(peer);

        IGNORE(connect(watch.fd, found->ai_addr, found->ai_addrlen)); /* checked by getpeername() */
        (void)poll(&watch, 1, CONNECT_MS);
        has_accepted = getpeername(watch.fd, (struct sockaddr *)&peer, &len) == 0;
    }
    fd_close(watch.fd);
    freeaddrinfo(found);
    return has_accepted;
}

/* Returns the address (borrowed) at which to test a published port. Returns NULL if the port cannot
 * be tested:
 *   - It has no published port number.
 *   - It is published in host mode, and the tasks may run on other nodes.
 *   - The address is IPv6, but the container listens only on IPv4. */
static const char *address_of(const struct import_ports *p, const json_t *published,
                              const json_t *port)
{
    const char *given = text_at(published, "HostIP");
    const char *address = *given == '\0' || strcmp(given, "0.0.0.0") == 0 ? p->address : given;

    return number_at(published, "PublishedPort") == 0 ||
                   (text_is(published, "PublishMode", "host") && !p->are_tasks_here) ||
                   (strchr(address, ':') != NULL && !json_is_true(at(port, "HasIpv6")))
               ? NULL
               : address;
}

static bool answers_on_node(const struct import_ports *p, const json_t *service, const json_t *port)
{
    EACH_ITEM (published, text_is(port, "Protocol", "tcp") ? at(service, "Endpoint.Ports") : NULL) {
        const char *address = address_of(p, published.value, port);

        if (leads_to(published.value, port) && address != NULL &&
            !accepts(address, number_at(published.value, "PublishedPort")))
            return false;
    }
    return true;
}

/* Returns the first entry of the port list that does not answer, or NULL if all answer. The list
 * still owns the entry. */
static const json_t *find_silent(const struct port_wait *w)
{
    EACH_ITEM (port, w->p->list) {
        json_auto_t *service = NULL;

        if (stack_api_try(w->p->api, "GET", "services", text_at(port.value, "Service"), "", NULL,
                          &service) != 200 ||
            !w->answers(w->p, service, port.value))
            return port.value;
    }
    return NULL;
}

static int look_for_answers(struct waiter *waiter)
{
    struct port_wait *w = waiter->ctx;
    const json_t *silent = find_silent(w);
    const mono_ns waited = clock_mono() - w->began;
    const struct path name =
        path_of("%lld/%.8s", (long long)number_at(silent, "Port"), text_at(silent, "Protocol"));

    if (silent == NULL)
        return EXIT_OK;
    if (waited >= w->p->timeout) {
        (void)stack_report("service %s: port %s answered under Docker, but does not answer now. %s",
                           text_at(silent, "Service"), name.text, w->advice);
        return EXIT_ERROR;
    }
    if (waited >= STACK_EXPLAIN_NS && !w->has_explained) {
        stack_say(text_at(silent, "Service"),
                  path_of("waiting for its port %.40s", name.text).text);
        w->has_explained = true;
    }
    return WAIT_AGAIN;
}

static bool await(struct port_wait *w)
{
    w->began = clock_mono();
    return wait_without_id(&(struct waiter){ .look = look_for_answers, .ctx = w }) == EXIT_OK;
}

bool import_ports_await_tasks(struct import_ports p)
{
    return await(&(struct port_wait){
        .p = &p,
        .answers = answers_in_task,
        .advice =
            "Check that the program listens on all addresses, and that the files it needs are in "
            "volumes or bind mounts. If the program is only slow to start, raise --timeout" });
}

bool import_ports_await_published(struct import_ports p)
{
    return await(
        &(struct port_wait){ .p = &p,
                             .answers = answers_on_node,
                             .advice = "Run `shoal doctor`, and read the service's logs" });
}
