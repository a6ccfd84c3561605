/* chaos/lab/attach.c - A running cluster instead of a lab's own: what may be done to it, and who is
 * who. This node is h1; only it can be paused and cut off from here, everything else goes through
 * the API. */
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/err.h"
#include "base/sys/socket.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"

enum { CALL_MS = 5000 };

/* Done by a process of this node to its own daemon or network. */
static bool is_local(enum fault_kind kind)
{
    return kind == FAULT_PAUSE || kind == FAULT_CPU || kind == FAULT_CUT;
}

static int check_scenario(const struct scenario *s, struct errmsg *why)
{
    if (scenario_needs_lab(s) != NULL)
        return errmsg_set(why, ERR_UNSUPPORTED, "%s: only a lab can do this",
                          scenario_needs_lab(s));
    if (s->service_count > 0)
        return errmsg_set(why, ERR_UNSUPPORTED,
                          "service %s: only a lab makes services; name those that run in probes",
                          s->services[0].name);
    for (size_t i = 0; i < s->probe_count; i++) {
        if (s->probes[i].kind == PROBE_DNS)
            return errmsg_set(why, ERR_UNSUPPORTED,
                              "probe dns: only a lab can ask from containers");
        if (s->probes[i].kind < PROBE_WRITES && s->probes[i].port == 0)
            return errmsg_set(why, ERR_INVALID,
                              "probe %s: the published port is missing: port=8080",
                              s->probes[i].target);
    }
    for (size_t i = 0; i < s->fault_count; i++) {
        const struct scenario_fault *f = &s->faults[i];
        const struct aim *aims[FAULT_AIMS_MAX];

        if (!is_local(f->kind) && (fault_flags(f->kind) & FAULT_REMOTE) == 0)
            return errmsg_set(why, ERR_UNSUPPORTED, "%s: only a lab can do this", f->text);
        for (size_t k = 0, count = fault_aims(f, aims); k < count; k++)
            if (aims[k]->kind == AIM_PRIMARY || aims[k]->kind == AIM_SECONDARY)
                return errmsg_set(why, ERR_UNSUPPORTED, "%s: only a lab can find a primary",
                                  f->text);
        if (f->kind == FAULT_SCALE && f->length == 0)
            return errmsg_set(why, ERR_INVALID, "%s: the length is missing, such as: for 30s",
                              f->text);
    }
    return 0;
}

/* The process that listens at the socket; 0: none does. */
static pid_t find_daemon(const char *path)
{
    int fd = socket_connect(path);
    struct ucred peer = { 0 };
    socklen_t len = sizeof(peer);

    if (fd >= 0 && getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len) < 0)
        peer.pid = 0;
    if (fd >= 0)
        (void)close(fd); /* nothing was written */
    return peer.pid;
}

static void take_node(struct lab *lab, const json_t *n, size_t i)
{
    struct lab_node *node = &lab->nodes[i];
    const char *address = api_text(n, "Status.Addr");

    (void)snprintf(node->id, sizeof(node->id), "%s", api_text(n, "ID"));
    (void)snprintf(node->address, sizeof(node->address), "%s", address);
    node->manages = api_at(n, "ManagerStatus") != NULL;
    node->leads = json_is_true(api_at(n, "ManagerStatus.Leader"));
    lab->manager_count += node->manages;
    lab_progress(lab, "h%zu is %s (%s%s)", i + 1, api_text(n, "Description.Hostname"),
                 node->manages ? "manager" : "worker", i == 0 ? ", this node" : "");
}

static int list_nodes(struct lab *lab, struct errmsg *why)
{
    struct api_request r = { .socket = lab->options->attach, .method = "GET", .url = "/info" };
    json_t *info = NULL, *nodes = NULL;
    char text[300] = "";
    size_t next = 1;
    int rc = 0;

    r.timeout_ms = CALL_MS;
    if (api_call(&r, &info, text, sizeof(text)) != 200)
        rc = errmsg_set(why, ERR_UNAVAILABLE, "cannot connect to %s: %s", r.socket, text);
    r.url = "/nodes";
    if (rc == 0 && api_call(&r, &nodes, text, sizeof(text)) != 200)
        rc = errmsg_set(why, ERR_UNSUPPORTED, "run this on a manager: %s", text);
    if (rc == 0 && json_array_size(nodes) > CLUSTER_NODES_MAX)
        rc = errmsg_set(why, ERR_TOO_LARGE, "at most %d nodes", CLUSTER_NODES_MAX);
    for (size_t i = 0; rc == 0 && i < json_array_size(nodes); i++) {
        const json_t *n = json_array_get(nodes, i);
        bool own = strcmp(api_text(n, "ID"), api_text(info, "Swarm.NodeID")) == 0;

        if (own || next < json_array_size(nodes))
            take_node(lab, n, own ? 0 : next++);
    }
    lab->node_count = json_array_size(nodes);
    json_decref(info);
    json_decref(nodes);
    return rc;
}

int attach(struct lab *lab, struct errmsg *why)
{
    int rc = check_scenario(lab->scenario, why);

    if (rc == 0)
        rc = list_nodes(lab, why);
    (void)snprintf(lab->nodes[0].socket, SOCKET_MAX, "%s", lab->options->attach);
    return rc;
}

/* How many managers may be away while the others still decide. */
static unsigned spare_managers(const struct lab *lab)
{
    return lab->manager_count == 0 ? 0 : (lab->manager_count - 1) / 2;
}

uint64_t attach_permit(struct lab *lab, enum fault_kind kind, uint64_t nodes, char *why, size_t len)
{
    uint64_t affected = nodes | faulted_nodes(lab);
    unsigned managers = 0;

    if ((fault_flags(kind) & FAULT_SERVICE) != 0)
        return nodes;
    if (is_local(kind) && (nodes & 1) == 0) {
        (void)snprintf(why, len, "this fault is possible only on h1, the local node");
        return 0;
    }
    if (is_local(kind))
        affected = (nodes = 1) | faulted_nodes(lab);
    for (size_t i = 0; i < lab->node_count; i++)
        managers += (affected >> i & 1) != 0 && lab->nodes[i].manages;
    if (managers > spare_managers(lab) && kind != FAULT_DRAIN && !lab->options->majority) {
        (void)snprintf(why, len, "%u of %u managers would be away; --majority permits it", managers,
                       lab->manager_count);
        return 0;
    }
    if (is_local(kind))
        keeper_set_daemon(lab->keeper, 0, find_daemon(lab->options->attach));
    return nodes;
}
