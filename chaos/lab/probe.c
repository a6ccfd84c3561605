/* chaos/lab/probe.c - Clients of services: HTTP, TCP and DNS, each request with a time limit. */
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/in.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/sys/clock.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/lab/machine.h"
#include "chaos/lab/sites/sites.h"

enum { REQUEST_MS = 2000 };

struct client {
    struct lab *lab;
    size_t probe;
    unsigned number;
    uint64_t port;
    struct prng prng;
};

/* Any node that no fault is done to; when there is none, any. */
static size_t choose_node(struct client *c)
{
    uint64_t faulted = faulted_nodes(c->lab);
    size_t node = 0, fine = 0;

    for (size_t i = 0; i < c->lab->node_count; i++)
        if ((faulted >> i & 1) == 0 && prng_below(&c->prng, ++fine) == 0)
            node = i;
    return fine == 0 ? (size_t)prng_below(&c->prng, c->lab->node_count) : node;
}

static bool ask_http(struct client *c, size_t node)
{
    char url[192];
    struct api_request r = { .method = "GET", .url = url, .timeout_ms = REQUEST_MS };

    (void)snprintf(url, sizeof(url), "http://%s%s",
                   client_endpoint(c->lab, node, (unsigned)c->port).text,
                   c->lab->scenario->probes[c->probe].path);
    return api_call(&r, NULL, NULL, 0) == 200;
}

static bool ask_tcp(struct client *c, size_t node)
{
    struct sockaddr_storage to;
    socklen_t to_len = client_socket_address(c->lab, node, (unsigned)c->port, &to);
    int fd = socket(to.ss_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0), err = ETIMEDOUT;
    struct pollfd done = { .fd = fd, .events = POLLOUT };
    socklen_t len = sizeof(err);

    if (fd < 0)
        return false;
    if (connect(fd, (const struct sockaddr *)&to, to_len) == 0)
        err = 0;
    else if (errno == EINPROGRESS && poll(&done, 1, REQUEST_MS) > 0)
        (void)getsockopt(fd, SOL_SOCKET, SO_ERROR, &err, &len);
    (void)close(fd); /* nothing was written */
    return err == 0;
}

void probes_check_node(struct lab *lab, size_t node)
{
    const mono_ns until = mono_after(clock_mono(), REQUEST_MS * NS_PER_MS);

    if (machine_enter_network(keeper_machine(lab->keeper, lab->node_count)->process_one) < 0)
        return;
    for (size_t i = 0; i < lab->scenario->probe_count; i++) {
        struct client c = { .lab = lab, .probe = i, .port = lab->ports[i] };

        while (c.port != 0 && !ask_tcp(&c, node) && clock_mono() < until && !lab->stopping)
            lab_sleep(lab, LAB_LOOK_MS * NS_PER_MS);
    }
}

static void *run_client(void *ctx)
{
    struct client *c = ctx;
    struct lab *lab = c->lab;
    const struct scenario_probe *p = &lab->scenario->probes[c->probe];
    uint32_t number = 0;

    if (p->kind <= PROBE_TCP && lab->options->attach == NULL &&
        machine_enter_network(keeper_machine(lab->keeper, lab->node_count)->process_one) < 0)
        lab->record->incomplete = true;
    lab_sleep(lab, p->every * c->number / p->clients); /* together they see shorter outages */
    while (!lab->stopping) {
        struct record_op op = { .called = clock_mono(),
                                .probe = (uint16_t)c->probe,
                                .key = number };
        size_t node = choose_node(c);
        bool good = false;

        op.client = (uint16_t)c->number;
        op.node = (uint8_t)node;
        if (p->kind == PROBE_WRITES)
            load_write(lab, c->probe, c->number, number);
        else if (p->kind == PROBE_REGISTER)
            load_register(lab, c->probe, c->number, &c->prng);
        else if (p->kind >= PROBE_VALUES)
            data_turn(lab, c->probe, c->number, &c->prng);
        else
            good = p->kind == PROBE_HTTP  ? ask_http(c, node)
                   : p->kind == PROBE_TCP ? ask_tcp(c, node)
                                          : ask_dns(lab, p->target, REQUEST_MS);
        op.returned = clock_mono();
        op.outcome = good ? ANSWER_OK : ANSWER_FAILED;
        if (p->kind < PROBE_WRITES && !lab->stopping) {
            (void)pthread_mutex_lock(&lab->lock);
            record_op(lab->record, &op);
            (void)pthread_mutex_unlock(&lab->lock);
        }
        number++;
        if (op.returned - op.called < p->every)
            lab_sleep(lab, p->every - (op.returned - op.called));
    }
    free(c);
    return NULL;
}

int probes_start(struct lab *lab)
{
    struct prng root;
    int rc = 0;

    prng_init(&root, lab->options->seed);
    root = prng_fork(&root, "clients");
    for (size_t i = 0; i < lab->scenario->probe_count; i++)
        for (unsigned k = 0; k < lab->scenario->probes[i].clients && rc == 0; k++) {
            struct client *c = malloc(sizeof(*c));

            if (c == NULL)
                return -ENOMEM;
            *c = (struct client){ .lab = lab, .probe = i, .number = k };
            c->port = lab->ports[i];
            c->prng = prng_fork_u64(&root, i * 1000 + k);
            rc = lab_thread(lab, run_client, c);
            if (rc < 0)
                free(c);
        }
    return rc;
}
