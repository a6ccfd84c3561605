/* chaos/lab/cluster.c - Init, join, services: what a user does on a new cluster, by the API. */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/slice.h"
#include "base/sys/clock.h"
#include "chaos/lab/api.h"
#include "chaos/lab/image.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/lab/sites/sites.h"

#define IMAGE   "lab:1"
#define NETWORK "lab"

enum { START_S = 20, CALL_MS = 20000, SERVICE_PORT = 80 };

static int call(const struct lab *lab, size_t node, const char *method, const char *url,
                const json_t *body, json_t **out, struct errmsg *why)
{
    struct api_request r = {
        .socket = lab->nodes[node].socket, .method = method, .url = url, .body = body
    };
    char text[400];
    int status;

    r.timeout_ms = CALL_MS;
    status = api_call(&r, out, text, sizeof(text));
    if (status >= 0 && status < 400)
        return 0;
    return errmsg_set(why, ERR_UNAVAILABLE, "h%zu: %s %.100s: %s", node + 1, method, url, text);
}

size_t manager_count(const struct lab *lab)
{
    return (size_t)__builtin_popcountll(lab->askable);
}

size_t manager_at(const struct lab *lab, size_t turn)
{
    uint64_t left = lab->askable;

    for (turn %= (size_t)__builtin_popcountll(left); turn > 0; turn--)
        left &= left - 1;
    return (size_t)__builtin_ctzll(left);
}

size_t sound_manager(struct lab *lab)
{
    for (uint64_t left = lab->askable & ~faulted_nodes(lab); left != 0; left &= left - 1)
        if (keeper_machine(lab->keeper, (size_t)__builtin_ctzll(left))->daemon > 0)
            return (size_t)__builtin_ctzll(left);
    return manager_at(lab, 0);
}

static json_t *get_from(struct lab *lab, uint64_t managers, const char *path, unsigned timeout_ms)
{
    for (size_t i = 0; i < lab->node_count; i++) {
        struct api_request r = { .socket = lab->nodes[i].socket, .method = "GET", .url = path };
        json_t *json = NULL;

        if ((managers >> i & 1) == 0 ||
            (lab->options->attach == NULL && keeper_machine(lab->keeper, i)->daemon <= 0))
            continue;
        r.timeout_ms = timeout_ms;
        if (api_call(&r, &json, NULL, 0) == 200)
            return json;
        json_decref(json);
    }
    return NULL;
}

/* A manager with a fault is asked last, because it may use up the time. */
json_t *cluster_get_within(struct lab *lab, const char *path, unsigned timeout_ms)
{
    const uint64_t faulted = faulted_nodes(lab);
    json_t *json = get_from(lab, lab->askable & ~faulted, path, timeout_ms);

    return json != NULL ? json : get_from(lab, lab->askable & faulted, path, timeout_ms);
}

/* A follower's read takes up to six round trips if it waits for an earlier one. */
unsigned cluster_read_ms(const struct lab *lab)
{
    const struct topology *t = &lab->scenario->topology;
    mono_ns round_trip = 0;

    for (size_t i = 0; i < t->site_count; i++)
        round_trip += 2 * t->sites[i].delay;
    return 1000 + (unsigned)(6 * round_trip / NS_PER_MS);
}

json_t *cluster_get(struct lab *lab, const char *path)
{
    return cluster_get_within(lab, path, cluster_read_ms(lab));
}

int cluster_post(struct lab *lab, const char *url, const json_t *body, struct errmsg *why)
{
    return call(lab, 0, "POST", url, body, NULL, why);
}

/* --- Nodes */

static int wait_for_daemon(struct lab *lab, size_t node, struct errmsg *why)
{
    struct api_request r = { .socket = lab->nodes[node].socket, .method = "GET", .url = "/_ping" };
    mono_ns until = mono_after(clock_mono(), START_S * NS_PER_S);

    r.timeout_ms = 1000;
    while (!keeper_machine(lab->keeper, node)->ready || api_call(&r, NULL, NULL, 0) != 200) {
        if (clock_mono() > until || lab_is_interrupted())
            return errmsg_set(why, ERR_UNAVAILABLE,
                              "h%zu: its daemon does not answer; see %s/%zu/log", node + 1,
                              lab->dir.path, node + 1);
        lab_sleep(lab, 5 * NS_PER_MS);
    }
    return 0;
}

/* Returns whether the node is a member. */
static bool learn_id(struct lab *lab, size_t node)
{
    json_auto_t *info = NULL;

    if (call(lab, node, "GET", "/info", NULL, &info, &(struct errmsg){}) < 0 ||
        api_text(info, "Swarm.NodeID")[0] == '\0')
        return false;
    (void)pthread_mutex_lock(&lab->lock);
    (void)snprintf(lab->nodes[node].id, sizeof(lab->nodes[node].id), "%s",
                   api_text(info, "Swarm.NodeID"));
    (void)pthread_mutex_unlock(&lab->lock);
    return true;
}

int cluster_join(struct lab *lab, size_t node, size_t through, bool as_manager, struct errmsg *why)
{
    json_auto_t *swarm = NULL, *body = NULL;
    int rc = wait_for_daemon(lab, node, why);

    if (rc < 0 || learn_id(lab, node))
        return rc;
    rc = call(lab, through, "GET", "/swarm", NULL, &swarm, why);
    body = json_pack("{s:s, s:s, s:s, s:[s]}", "ListenAddr", "", "AdvertiseAddr",
                     advertised_address(lab, node).text, "JoinToken",
                     api_text(swarm, as_manager ? "JoinTokens.Manager" : "JoinTokens.Worker"),
                     "RemoteAddrs", join_address(lab, through, node).text);
    if (rc == 0)
        rc = call(lab, node, "POST", "/swarm/join", body, NULL, why);
    if (rc == 0 && !learn_id(lab, node))
        rc =
            errmsg_set(why, ERR_UNAVAILABLE, "h%zu has joined, but does not tell its ID", node + 1);
    return rc;
}

struct joining {
    struct lab *lab;
    size_t node;
    struct errmsg why;
    int rc;
};

static void *join(void *ctx)
{
    struct joining *j = ctx;

    j->rc = cluster_join(j->lab, j->node, 0, j->node < j->lab->scenario->managers, &j->why);
    return NULL;
}

/* All others at the same time. */
static int join_all(struct lab *lab, struct errmsg *why)
{
    struct joining joins[CLUSTER_NODES_MAX];
    pthread_t threads[CLUSTER_NODES_MAX];
    size_t started = 1;
    int rc = 0;

    for (size_t i = 1; i < lab->node_count - lab->scenario->spares && rc == 0; i++) {
        joins[i] = (struct joining){ .lab = lab, .node = i };
        rc = -pthread_create(&threads[i], NULL, join, &joins[i]);
        started += rc == 0;
    }
    for (size_t i = 1; i < started; i++) {
        (void)pthread_join(threads[i], NULL); /* cannot fail for a thread of ours */
        if (joins[i].rc < 0 && rc == 0) {
            rc = joins[i].rc;
            *why = joins[i].why;
        }
    }
    return rc;
}

int cluster_make(struct lab *lab, struct errmsg *why)
{
    json_t *body, *id = NULL;
    int rc = wait_for_daemon(lab, 0, why);

    body = json_pack("{s:s, s:s, s:{}}", "ListenAddr", "", "AdvertiseAddr",
                     advertised_address(lab, 0).text, "Spec");
    if (rc == 0)
        rc = call(lab, 0, "POST", "/swarm/init", body, &id, why);
    (void)snprintf(lab->nodes[0].id, sizeof(lab->nodes[0].id), "%s",
                   str_or_empty(json_string_value(id)));
    if (rc == 0)
        rc = join_all(lab, why);
    json_decref(body);
    json_decref(id);
    return rc;
}

/* --- Services */

static int load_image(struct lab *lab, struct errmsg *why)
{
    struct api_request r = { .socket = lab->nodes[0].socket, .method = "POST" };
    struct buf tar;
    char text[300];
    int rc;

    buf_init(&tar, 64 * MIB);
    rc = image_make(&tar, why);
    if (rc == 0) {
        r.url = "/images/create?fromSrc=-&repo=" IMAGE;
        r.bytes = tar.ptr;
        r.len = tar.len;
        r.timeout_ms = CALL_MS;
        if (api_call(&r, NULL, text, sizeof(text)) != 200)
            rc = errmsg_set(why, ERR_UNAVAILABLE, "h1: cannot import an image: %s", text);
    }
    buf_deinit(&tar);
    return rc;
}

/* Asked often until it answers, so that no client is sent to a server that does not listen yet. */
static const char *const health_check[] = {
    "cmd=exec wget -q -O /dev/null http://127.0.0.1/",
    "interval=15s",
    "timeout=5s",
    "start-period=15s",
    "start-interval=200ms",
    "retries=3",
};

/* Answers what it has accepted before it stops: a lost request is then the cluster's fault. */
static const char web_server[] = "trap 'sleep 0.5; exit 0' TERM; httpd -f -p 80 -h /www & wait";

static int create_service(struct lab *lab, const struct scenario_service *s, struct errmsg *why)
{
    bool is_web = s->image[0] == '\0' && s->command[0] == '\0';
    const char *command = is_web ? web_server : s->command;
    struct arguments a = { 0 };

    arguments_add(&a, "service");
    arguments_add(&a, "create");
    arguments_add(&a, "--detach");
    arguments_add(&a, "--name=%s", s->name);
    arguments_add(&a, "--network=" NETWORK);
    arguments_add(&a, "--update-order=%s", s->start_first ? "start-first" : "stop-first");
    if (s->global)
        arguments_add(&a, "--mode=global");
    else
        arguments_add(&a, "--replicas=%u", (unsigned)s->replicas);
    if (s->port != 0)
        arguments_add(&a, "--publish=%u:%d", (unsigned)s->port, SERVICE_PORT);
    for (size_t i = 0; is_web && i < ARRAY_LEN(health_check); i++)
        arguments_add(&a, "--health-%s", health_check[i]);
    if (command[0] != '\0')
        arguments_add(&a, "--entrypoint=sh -c");
    arguments_add_from(&a, &s->options, 0);
    arguments_add(&a, "%s", s->image[0] == '\0' ? IMAGE : s->image);
    if (command[0] != '\0')
        arguments_add(&a, "%s", command);
    return lab_command_run(lab, s->name, &a, why);
}

/* --- What a user brings */

static int load_archive(struct lab *lab, const char *path, struct errmsg *why)
{
    struct api_request r = { .socket = lab->nodes[0].socket,
                             .method = "POST",
                             .timeout_ms = 600000 };
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct stat st;
    char text[300];
    void *bytes;

    if (fd < 0 || fstat(fd, &st) < 0 || st.st_size == 0)
        return errmsg_system(why, err_errno(), "cannot read %s", path);
    bytes = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    (void)close(fd); /* stays mapped */
    if (bytes == MAP_FAILED)
        return errmsg_system(why, err_errno(), "cannot read %s", path);
    r.url = "/images/load?quiet=1";
    r.bytes = bytes;
    r.len = (size_t)st.st_size;
    if (api_call(&r, NULL, text, sizeof(text)) != 200)
        text[sizeof(text) - 1] = '\0';
    else
        text[0] = '\0';
    (void)munmap(bytes, (size_t)st.st_size);
    return text[0] == '\0'
               ? 0
               : errmsg_set(why, ERR_INVALID, "cannot load %s: %s%s", path, text,
                            strstr(text, "No space") == NULL
                                ? ""
                                : "; give the nodes more room, such as: cluster disk=8g");
}

static int deploy(struct lab *lab, struct errmsg *why)
{
    char *file = realpath(lab->options->stack, NULL); /* commands run in the scenario's folder */
    struct arguments a = { 0 };

    if (file == NULL)
        return errmsg_system(why, err_errno(), "cannot read %s", lab->options->stack);
    arguments_add(&a, "stack");
    arguments_add(&a, "deploy");
    arguments_add(&a, "--detach");
    arguments_add(&a, "--compose-file=%s", file);
    arguments_add(&a, LAB_STACK);
    free(file);
    return lab_command_run(lab, "--stack", &a, why);
}

int services_make(struct lab *lab, struct errmsg *why)
{
    const struct scenario *s = lab->scenario;
    json_t *network = json_pack("{s:s, s:s}", "Name", NETWORK, "Driver", "overlay");
    bool needs_image = s->service_count > 0 || s->setup_count > 0 ||
                       (lab->options->stack != NULL && lab->options->images.count == 0);
    int rc = needs_image ? load_image(lab, why) : 0;

    if (rc == 0 && needs_image)
        rc = call(lab, 0, "POST", "/networks/create", network, NULL, why);
    json_decref(network);
    for (size_t i = 0; i < lab->options->images.count && rc == 0; i++)
        rc = load_archive(lab, lab->options->images.items[i], why);
    for (size_t i = 0; i < s->setup_count && rc == 0; i++)
        rc = lab_command_run(lab, s->setups[i].text, &s->setups[i].arguments, why);
    for (size_t i = 0; i < s->service_count && rc == 0; i++)
        rc = create_service(lab, &s->services[i], why);
    if (rc == 0 && lab->options->stack != NULL)
        rc = deploy(lab, why);
    if (rc == 0 && lab->options->stack != NULL)
        rc = names_learn(lab, why);
    return rc < 0 ? rc : data_clients_make(lab, why);
}
