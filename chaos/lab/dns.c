/* chaos/lab/dns.c - Asks for a service's name as one of the cluster's containers would.
 *
 * A container has its own resolver, so the question is sent from its network namespace: a socket
 * belongs to the namespace in which it was made. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/lab/machine.h"

enum { PORT = 53, HEADER = 12, QUERY_MAX = 300, TYPE_A = 1, CLASS_IN = 1 };
enum { ASK_MS = 1000, ADDRESSES_MAX = 24 }; /* more do not fit into one datagram */

/* Some running container of a service, on a node without a fault. */
static pid_t choose_container(struct lab *lab)
{
    json_t *tasks = cluster_get(lab, "/tasks");
    uint64_t faulted = faulted_nodes(lab);
    pid_t found = 0;

    for (size_t t = 0; t < json_array_size(tasks) && found == 0; t++) {
        const json_t *task = json_array_get(tasks, t);
        const char *id = api_text(task, "Status.ContainerStatus.ContainerID");

        if (strcmp(api_text(task, "Status.State"), "running") != 0)
            continue;
        for (size_t i = 0; i < lab->node_count && found == 0; i++)
            if ((faulted >> i & 1) == 0 && strcmp(lab->nodes[i].id, api_text(task, "NodeID")) == 0)
                found = container_process(lab, i, id);
    }
    json_decref(tasks);
    return found;
}

static int open_socket(pid_t container, struct sockaddr_in *resolver)
{
    char path[64], line[256], address[64] = "";
    FILE *f;
    int fd;

    (void)snprintf(path, sizeof(path), "/proc/%d/root/etc/resolv.conf", (int)container);
    f = fopen(path, "re");
    while (f != NULL && address[0] == '\0' && fgets(line, sizeof(line), f) != NULL)
        IGNORE(sscanf(line, "nameserver %63s", address)); /* other lines have none */
    if (f != NULL)
        (void)fclose(f); /* read only */
    *resolver = (struct sockaddr_in){ .sin_family = AF_INET, .sin_port = htons(PORT) };
    if (inet_pton(AF_INET, address, &resolver->sin_addr) != 1 ||
        machine_enter_network(container) < 0)
        return -1;
    fd = socket(AF_INET, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    return fd;
}

static size_t write_query(uint8_t *out, uint16_t id, const char *name)
{
    size_t at = HEADER;

    memset(out, 0, QUERY_MAX);
    out[0] = (uint8_t)(id >> 8);
    out[1] = (uint8_t)id;
    out[2] = 1; /* recursion desired */
    out[5] = 1; /* one question */
    while (name[0] != '\0' && at < QUERY_MAX - 70) {
        size_t len = strcspn(name, ".");

        len = len > 63 ? 63 : len;
        out[at++] = (uint8_t)len;
        memcpy(out + at, name, len);
        at += len;
        name += len + (name[len] == '.');
    }
    out[at + 2] = TYPE_A;
    out[at + 4] = CLASS_IN;
    return at + 5;
}

/* How many addresses the resolver of a container has for a name; < 0: it does not answer. The calling
 * thread stays in the container's network. */
static int count_addresses(pid_t container, const char *name, int timeout_ms)
{
    uint8_t query[QUERY_MAX], answer[1500];
    uint16_t id = (uint16_t)clock_mono();
    size_t len = write_query(query, id, name);
    struct sockaddr_in resolver;
    int fd = container <= 0 ? -1 : open_socket(container, &resolver);
    struct pollfd in = { .fd = fd, .events = POLLIN };
    ssize_t got = -1;

    if (fd < 0)
        return -1;
    if (sendto(fd, query, len, 0, (const struct sockaddr *)&resolver, sizeof(resolver)) > 0 &&
        poll(&in, 1, timeout_ms) > 0)
        got = recv(fd, answer, sizeof(answer), 0);
    (void)close(fd); /* nothing was written to disk */
    if (got <= HEADER || answer[0] != query[0] || answer[1] != query[1] || (answer[3] & 15) != 0)
        return -1; /* not to our question, or an error */
    return answer[6] << 8 | answer[7];
}

bool ask_dns(struct lab *lab, const char *name, int timeout_ms)
{
    return count_addresses(choose_container(lab), name, timeout_ms) > 0;
}

/* --- Does every node know all tasks of a service? */

struct question {
    pid_t container;
    char name[SCENARIO_NAME_MAX + 8];
    int answers;
};

static void *ask_in_thread(void *ctx)
{
    struct question *q = ctx;

    q->answers = count_addresses(q->container, q->name, ASK_MS);
    return NULL;
}

static bool is_wrong(const struct lab *lab, size_t node, const json_t *task, const char *service,
                     size_t running, char *why, size_t len)
{
    const char *id = api_text(task, "Status.ContainerStatus.ContainerID");
    struct question q = { .container = container_process(lab, node, id), .answers = -1 };
    pthread_t thread;

    (void)snprintf(q.name, sizeof(q.name), "tasks.%s", service);
    if (q.container <= 0 || pthread_create(&thread, NULL, ask_in_thread, &q) != 0)
        return false;                 /* its exit is not reported yet */
    (void)pthread_join(thread, NULL); /* cannot fail for a thread of ours */
    if (q.answers == (int)running)
        return false;
    (void)snprintf(why, len, "on h%zu %s has %d addresses for %zu tasks", node + 1, q.name,
                   MAX(q.answers, 0), running);
    return true;
}

bool names_are_unsettled(const struct lab *lab, const char *service, const json_t *const *tasks,
                         size_t count, char *why, size_t len)
{
    uint64_t asked = 0; /* bit per node */
    size_t ready = 0;

    for (size_t t = 0; t < count; t++) /* a running task with an error fails its readiness check */
        ready += api_text(tasks[t], "Status.Err")[0] == '\0';
    for (size_t t = 0; t < count && count <= ADDRESSES_MAX; t++) {
        size_t node = 0;

        while (node < lab->node_count &&
               strcmp(lab->nodes[node].id, api_text(tasks[t], "NodeID")) != 0)
            node++;
        if (node == lab->node_count || (asked >> node & 1) != 0)
            continue;
        asked |= UINT64_C(1) << node;
        if (is_wrong(lab, node, tasks[t], service, ready, why, len))
            return true;
    }
    return false;
}
