/* chaos/lab/watch.c - What nodes and tasks are doing, asked several times a second. */
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"

enum { TURN_MS = 200, ASK_MS = 1000, RUNNING_MAX = 64 };

size_t node_by_id(const struct lab *lab, const char *id)
{
    size_t i = id[0] == '\0' ? lab->node_count : 0; /* a spare machine has no ID either */

    while (i < lab->node_count && strcmp(lab->nodes[i].id, id) != 0)
        i++;
    return i;
}

/* --- Nodes */

/* Takes over what a manager reports of the nodes; `hash` is what it reported before. */
static void take_view(struct lab *lab, const json_t *nodes, uint64_t *hash)
{
    uint64_t now = 14695981039346656037U;

    (void)pthread_mutex_lock(&lab->lock);
    for (size_t k = 0; k < json_array_size(nodes); k++) {
        const json_t *n = json_array_get(nodes, k);
        size_t i = node_by_id(lab, api_text(n, "ID"));
        bool leads = json_is_true(api_at(n, "ManagerStatus.Leader"));
        const char *texts[] = { api_text(n, "Status.State"), api_text(n, "Spec.Availability"),
                                api_text(n, "ManagerStatus.Reachability"), leads ? "leads" : "" };

        for (size_t t = 0; t < ARRAY_LEN(texts); t++)
            for (const char *c = texts[t]; *c != '\0'; c++)
                now = (now ^ (uint64_t)*c) * 1099511628211U + k;
        if (i == lab->node_count)
            continue;
        if (lab->options->attach != NULL && i > 0) /* it cannot be asked itself */
            record_state(lab->record, &(struct record_state){
                                          .at = clock_mono(),
                                          .node = i,
                                          .state = strcmp(texts[0], "ready") != 0 ? NODE_SILENT
                                                   : leads                        ? NODE_LEADER
                                                   : texts[2][0] != '\0'          ? NODE_FOLLOWER
                                                                                  : NODE_WORKER });
        lab->nodes[i].leads = leads;
        lab->downs += !lab->nodes[i].is_down && strcmp(texts[0], "down") == 0;
        lab->nodes[i].is_down = strcmp(texts[0], "down") == 0;
        lab->nodes[i].manages = api_at(n, "ManagerStatus") != NULL;
    }
    if (*hash != 0 && *hash != now)
        lab->changed_at = lab->changed_at == 0 ? clock_mono() : lab->changed_at;
    *hash = now;
    (void)pthread_mutex_unlock(&lab->lock);
}

static enum node_state look_at_node(struct lab *lab, size_t node, uint64_t *hash)
{
    const struct machine *m = keeper_machine(lab->keeper, node);
    struct api_request r = { .socket = lab->nodes[node].socket, .method = "GET", .url = "/nodes" };
    enum node_state state = NODE_SILENT;
    json_t *json = NULL;
    int status;

    if (lab->options->attach == NULL && m->process_one == 0)
        return NODE_OFF;
    if (lab->options->attach == NULL && m->daemon == 0)
        return NODE_STOPPED;
    r.timeout_ms = cluster_read_ms(lab);
    status = api_call(&r, &json, NULL, 0);
    if (status == 200) {
        take_view(lab, json, hash);
        state = lab->nodes[node].leads ? NODE_LEADER : NODE_FOLLOWER;
    } else if (status >= 0) {
        json_decref(json);
        json = NULL;
        r.url = "/info";
        if (api_call(&r, &json, NULL, 0) == 200)
            state =
                json_is_true(api_at(json, "Swarm.ControlAvailable")) ? NODE_NO_QUORUM : NODE_WORKER;
    }
    json_decref(json);
    return state;
}

struct watched {
    struct lab *lab;
    size_t node;
};

static void *watch_node(void *ctx)
{
    struct watched *w = ctx;
    struct lab *lab = w->lab;
    uint64_t hash = 0;

    while (!lab->stopping) {
        struct record_state s = { .at = clock_mono(), .node = w->node };

        s.state = look_at_node(lab, w->node, &hash);
        if (lab->options->attach == NULL)
            host_look(lab, w->node, s.state >= NODE_NO_QUORUM);
        (void)pthread_mutex_lock(&lab->lock);
        if (s.state >= NODE_WORKER && lab->nodes[w->node].is_down)
            s.state = NODE_DOWN;
        if (s.state >= NODE_WORKER && lab->nodes[w->node].id[0] == '\0')
            s.state = NODE_SPARE;
        record_state(lab->record, &s);
        (void)pthread_mutex_unlock(&lab->lock);
        lab_sleep(lab, TURN_MS * NS_PER_MS);
    }
    free(w);
    return NULL;
}

/* --- Tasks */

static bool runs(const json_t *task)
{
    return strcmp(api_text(task, "Status.State"), "running") == 0;
}

static bool should_run(const json_t *task)
{
    return strcmp(api_text(task, "DesiredState"), "running") == 0;
}

static bool may_run(const json_t *task)
{
    return should_run(task) || strcmp(api_text(task, "DesiredState"), "complete") == 0;
}

/* That have or had a task of the service, and are not drained. */
static uint32_t count_nodes_of(const struct lab *lab, const json_t *service, const json_t *tasks)
{
    bool seen[CLUSTER_NODES_MAX] = { false };
    uint32_t count = 0;

    for (size_t t = 0; t < json_array_size(tasks); t++) {
        const json_t *task = json_array_get(tasks, t);
        size_t node = node_by_id(lab, api_text(task, "NodeID"));

        if (node < lab->node_count && !seen[node] && !lab->nodes[node].is_drained &&
            strcmp(api_text(task, "ServiceID"), api_text(service, "ID")) == 0) {
            seen[node] = true;
            count++;
        }
    }
    return count;
}

static uint32_t wanted_replicas(const struct lab *lab, const json_t *service, const json_t *tasks)
{
    const json_t *replicas = api_at(service, "Spec.Mode.Replicated.Replicas");
    uint32_t active = 0;

    for (size_t i = 0; i < lab->node_count; i++)
        active += !lab->nodes[i].is_drained && (lab->spares >> i & 1) == 0;
    if (api_at(service, "Spec.Mode.Global") != NULL)
        return json_array_size(api_at(service, "Spec.TaskTemplate.Placement.Constraints")) > 0
                   ? count_nodes_of(lab, service, tasks)
                   : active;
    return (uint32_t)json_integer_value(replicas); /* 0 for a job */
}

static bool is_moved(const struct lab *lab, const json_t *task)
{
    size_t node = node_by_id(lab, api_text(task, "NodeID"));

    return json_is_true(api_at(task, "Rebalanced")) ||
           (node < lab->node_count && lab->nodes[node].was_drained);
}

/* Services choose the order of updates. Without a choice, only draining and rebalancing replace
 * tasks before they stop. */
static bool may_overlap(const struct lab *lab, const json_t *service, const json_t *a,
                        const json_t *b)
{
    const char *order = api_text(service, "Spec.UpdateConfig.Order");

    return strcmp(order, "start-first") == 0 ||
           (order[0] == '\0' && (is_moved(lab, a) || is_moved(lab, b)));
}

/* Also a task that is scaled away gives up its slot at once, and the runs of a job may overlap. */
static void note_specs(struct lab *lab, const json_t *service, const json_t *task)
{
    struct record *r = lab->record;
    bool planned = api_at(service, "Spec.Mode.Replicated.Replicas") == NULL ||
                   may_overlap(lab, service, task, task) ||
                   strcmp(api_text(service, "Spec.RollbackConfig.Order"), "start-first") == 0 ||
                   strcmp(api_text(task, "DesiredState"), "remove") == 0;
    const char *id = api_text(task, "ID");

    for (size_t i = 0; i < r->run_count; i++)
        if (strcmp(r->runs[i].task, id) == 0) {
            r->runs[i].may_overlap |= planned;
            run_take_specs(&r->runs[i], service, task);
        }
}

/* Managers need a moment to notice that a node is off. */
static bool has_power(const struct lab *lab, size_t node)
{
    return lab->options->attach != NULL || node >= lab->node_count ||
           keeper_machine(lab->keeper, node)->process_one != 0;
}

/* Two that should run and do, of one slot. */
static void check_slots(struct lab *lab, const json_t *service, const json_t *tasks)
{
    const char *id = api_text(service, "ID");
    size_t count = json_array_size(tasks);

    if (api_at(service, "Spec.Mode.Global") != NULL)
        return;
    for (size_t i = 0; i < count; i++)
        for (size_t k = i + 1; k < count; k++) {
            const json_t *a = json_array_get(tasks, i), *b = json_array_get(tasks, k);

            if (strcmp(api_text(a, "ServiceID"), id) != 0 ||
                strcmp(api_text(b, "ServiceID"), id) != 0 ||
                api_number(a, "Slot") != api_number(b, "Slot") || !runs(a) || !runs(b) ||
                !should_run(a) || !should_run(b) || may_overlap(lab, service, a, b))
                continue;
            record_finding(lab->record, RULE_TASKS, clock_mono(),
                           "%s.%d runs twice: tasks %s and %s",
                           service_title(lab->record, api_text(service, "Spec.Name")),
                           (int)api_number(a, "Slot"), api_text(a, "ID"), api_text(b, "ID"));
        }
}

/* The first address of a task on a network that is not the ingress one's; "" = none. */
static const char *address_of(const json_t *task, size_t number)
{
    const json_t *attachment = json_array_get(api_at(task, "NetworksAttachments"), number);

    return json_string_value(json_array_get(api_at(attachment, "Addresses"), 0));
}

static void check_addresses(struct lab *lab, const json_t *tasks)
{
    enum { NETWORKS = 4 };
    size_t count = json_array_size(tasks), addressed = 0;

    for (size_t i = 0; i < count; i++)
        addressed +=
            runs(json_array_get(tasks, i)) && address_of(json_array_get(tasks, i), 0) != NULL;
    lab->addresses_compared = MAX(lab->addresses_compared, addressed);
    for (size_t i = 0; i < count; i++)
        for (size_t k = i + 1; k < count; k++)
            for (size_t n = 0; n < NETWORKS * NETWORKS; n++) {
                const json_t *a = json_array_get(tasks, i), *b = json_array_get(tasks, k);
                const char *x = runs(a) ? address_of(a, n / NETWORKS) : NULL;
                const char *y = x != NULL && runs(b) ? address_of(b, n % NETWORKS) : NULL;

                if (y != NULL && strcmp(x, y) == 0)
                    record_finding(lab->record, RULE_ADDRESSES, clock_mono(),
                                   "tasks %s and %s have the address %s", api_text(a, "ID"),
                                   api_text(b, "ID"), x);
            }
}

static void take_tasks(struct lab *lab, const json_t *services, const json_t *tasks)
{
    for (size_t s = 0; s < MIN(json_array_size(services), (size_t)RECORD_SERVICES_MAX); s++) {
        const json_t *service = json_array_get(services, s);
        struct record_replicas c = { .at = clock_mono(), .service = (uint16_t)s };

        c.wanted = wanted_replicas(lab, service, tasks);
        for (size_t t = 0; t < json_array_size(tasks); t++) {
            const json_t *task = json_array_get(tasks, t);
            size_t node = node_by_id(lab, api_text(task, "NodeID"));

            if (strcmp(api_text(task, "ServiceID"), api_text(service, "ID")) != 0)
                continue;
            note_specs(lab, service, task);
            c.running += runs(task) && should_run(task) && has_power(lab, node);
        }
        record_replicas(lab->record, &c);
        check_slots(lab, service, tasks);
        (void)snprintf(lab->record->services[s], sizeof(lab->record->services[s]), "%s",
                       api_text(service, "Spec.Name"));
    }
    check_addresses(lab, tasks);
    lab->record->service_count = MIN(json_array_size(services), (size_t)RECORD_SERVICES_MAX);
}

static void note_drained(struct lab *lab, const json_t *nodes)
{
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *n = json_array_get(nodes, i);
        size_t node = node_by_id(lab, api_text(n, "ID"));

        if (node == lab->node_count)
            continue;
        lab->nodes[node].is_drained = strcmp(api_text(n, "Spec.Availability"), "drain") == 0;
        lab->nodes[node].was_drained |= lab->nodes[node].is_drained;
    }
}

static void *watch_tasks(void *ctx)
{
    struct lab *lab = ctx;

    while (!lab->stopping) {
        const mono_ns asked_at = clock_mono();
        json_t *cluster = cluster_get(lab, "/swarm");
        json_t *services = cluster_get(lab, "/services"), *tasks = cluster_get(lab, "/tasks");
        json_t *nodes = cluster_get(lab, "/nodes"); /* after the tasks: as new as their reasons */

        (void)pthread_mutex_lock(&lab->lock);
        assigned_check(lab, cluster, nodes, tasks, clock_mono());
        if (services != NULL && tasks != NULL && nodes != NULL) {
            note_drained(lab, nodes);
            take_tasks(lab, services, tasks);
        } else {
            record_replicas_unknown(lab->record, asked_at);
        }
        (void)pthread_mutex_unlock(&lab->lock);
        json_decref(cluster);
        json_decref(services);
        json_decref(tasks);
        json_decref(nodes);
        lab_sleep(lab, TURN_MS * NS_PER_MS);
    }
    return NULL;
}

int watch_start(struct lab *lab)
{
    int rc = lab_thread(lab, watch_tasks, lab);

    for (size_t i = 0; i < lab->node_count && rc == 0 && lab->nodes[i].socket[0] != '\0'; i++) {
        struct watched *w = malloc(sizeof(*w));

        if (w == NULL)
            return -ENOMEM;
        *w = (struct watched){ lab, i };
        rc = lab_thread(lab, watch_node, w);
        if (rc < 0)
            free(w);
    }
    return rc;
}

/* --- Is everything as it should be? */

static bool nodes_are_unsettled(struct lab *lab, const json_t *nodes, char *why, size_t len)
{
    const size_t members = lab->node_count - (size_t)__builtin_popcountll(lab->spares);
    size_t leaders = 0;

    for (size_t i = 0; i < lab->node_count && lab->options->attach == NULL; i++)
        if (keeper_machine(lab->keeper, i)->daemon == 0)
            return (void)snprintf(why, len, "the daemon of h%zu does not run", i + 1), true;
    for (size_t i = 0; i < json_array_size(nodes); i++) {
        const json_t *n = json_array_get(nodes, i);
        const char *reach = api_text(n, "ManagerStatus.Reachability");

        leaders += json_is_true(api_at(n, "ManagerStatus.Leader"));
        if (strcmp(api_text(n, "Status.State"), "ready") != 0 || strcmp(reach, "unreachable") == 0)
            return (void)snprintf(why, len, "managers report %s as %s%s%s",
                                  api_text(n, "Description.Hostname"), api_text(n, "Status.State"),
                                  reach[0] == '\0' ? "" : ", ", reach),
                   true;
    }
    if (lab->options->attach == NULL && json_array_size(nodes) > members)
        return (void)snprintf(why, len, "managers list %zu nodes instead of %zu",
                              json_array_size(nodes), members),
               true;
    if (leaders != 1)
        return (void)snprintf(why, len, "%zu managers lead", leaders), true;
    return false;
}

static bool service_is_unsettled(const struct lab *lab, const json_t *service, const json_t *tasks,
                                 char *why, size_t len)
{
    const char *name = service_title(lab->record, api_text(service, "Spec.Name")), *update;
    const char *error = "", *state = "";
    uint32_t running = 0, wanted = wanted_replicas(lab, service, tasks);

    for (size_t t = 0; t < json_array_size(tasks); t++) {
        const json_t *task = json_array_get(tasks, t);

        if (strcmp(api_text(task, "ServiceID"), api_text(service, "ID")) != 0)
            continue;
        running += should_run(task) && runs(task);
        error = api_text(task, "Status.Err")[0] == '\0' ? error : api_text(task, "Status.Err");
        state = should_run(task) && !runs(task) ? api_text(task, "Status.State") : state;
    }
    update = api_text(service, "UpdateStatus.State");
    if (data_is_client(name) && lab->record->phase_count > 0) /* needed to begin, but not judged */
        return false;
    if (running != wanted)
        return (void)snprintf(why, len, "%s: %u of %u replicas run%s%s%s%s", name, running, wanted,
                              state[0] == '\0' ? "" : "; a task is ", state,
                              error[0] == '\0' ? "" : "; error of a task: ", error),
               true;
    if (strcmp(update, "updating") == 0 || strcmp(update, "rollback_started") == 0)
        return (void)snprintf(why, len, "%s: its update has not ended", name), true;
    return false;
}

/* Tasks that run according to managers, on nodes that can be asked. */
static size_t count_running(const struct lab *lab, const json_t *tasks)
{
    size_t count = 0;

    for (size_t t = 0; t < json_array_size(tasks); t++) {
        const json_t *task = json_array_get(tasks, t);
        size_t node = node_by_id(lab, api_text(task, "NodeID"));

        count += runs(task) && should_run(task) && node < lab->node_count &&
                 lab->nodes[node].socket[0] != '\0';
    }
    return count;
}

/* Containers that run although no task should: left on a node that was cut off, for example. And tasks
 * that should have a container. */
static bool containers_are_unsettled(const struct lab *lab, const json_t *tasks, char *why,
                                     size_t len)
{
    size_t running = count_running(lab, tasks), found = 0;

    for (size_t i = 0; i < lab->node_count && lab->nodes[i].socket[0] != '\0'; i++) {
        struct api_request r = { .socket = lab->nodes[i].socket, .method = "GET" };
        json_t *list = NULL;
        bool bad = false;

        r.url = "/containers/json";
        r.timeout_ms = ASK_MS;
        if (api_call(&r, &list, NULL, 0) != 200) {
            json_decref(list);
            return (void)snprintf(why, len, "h%zu does not list its containers", i + 1), true;
        }
        for (size_t c = 0; c < json_array_size(list) && !bad; c++) {
            const json_t *labels = json_object_get(json_array_get(list, c), "Labels");
            const char *id = json_string_value(json_object_get(labels, "com.docker.swarm.task.id"));
            bool known = id == NULL;

            for (size_t t = 0; t < json_array_size(tasks) && !known; t++)
                known = may_run(json_array_get(tasks, t)) &&
                        strcmp(api_text(json_array_get(tasks, t), "ID"), id) == 0;
            if (!known)
                (void)snprintf(why, len, "h%zu runs a container of task %s, which should not run",
                               i + 1, id);
            bad = !known;
            found += id != NULL;
        }
        json_decref(list);
        if (bad)
            return true;
    }
    if (found < running)
        (void)snprintf(why, len, "%zu tasks run, but only %zu containers", running, found);
    return found < running;
}

/* Only for a scenario's own services: others may be on networks without names. */
static bool service_is_unknown(const struct lab *lab, const json_t *service, const json_t *tasks,
                               char *why, size_t len)
{
    const char *name = api_text(service, "Spec.Name");
    const json_t *running[RUNNING_MAX];
    size_t count = 0, s = 0;

    while (s < lab->scenario->service_count && strcmp(lab->scenario->services[s].name, name) != 0)
        s++;
    for (size_t t = 0; t < json_array_size(tasks) && count < RUNNING_MAX; t++) {
        const json_t *task = json_array_get(tasks, t);

        if (runs(task) && should_run(task) &&
            strcmp(api_text(task, "ServiceID"), api_text(service, "ID")) == 0)
            running[count++] = task;
    }
    return s < lab->scenario->service_count &&
           names_are_unsettled(lab, name, running, count, why, len);
}

/* Images that arrive fill the disks; a point for each 4 MiB, which logs do not reach soon. */
uint64_t start_progress(struct lab *lab, bool *is_starting)
{
    json_t *tasks = cluster_get(lab, "/tasks");
    uint64_t points = count_running(lab, tasks);
    bool has_failed = false;

    *is_starting = false;
    for (size_t t = 0; t < json_array_size(tasks); t++) {
        const char *state = api_text(json_array_get(tasks, t), "Status.State");

        *is_starting = *is_starting || strcmp(state, "starting") == 0;
        has_failed = has_failed || strcmp(state, "failed") == 0;
    }
    *is_starting = *is_starting && !has_failed;
    json_decref(tasks);
    for (size_t i = 0; i < lab->node_count; i++) {
        char state[LAB_PATH_MAX + 32], path[LAB_PATH_MAX + 64];
        struct statvfs disk;

        (void)snprintf(path, sizeof(path), "/proc/%d/root%s",
                       (int)keeper_machine(lab->keeper, i)->process_one,
                       lab_path(&lab->dir, i, "state", state, sizeof(state)));
        if (statvfs(path, &disk) == 0)
            points += (disk.f_blocks - disk.f_bfree) * disk.f_frsize / (4 * MIB);
    }
    return points;
}

bool cluster_is_unsettled(struct lab *lab, char *why, size_t len)
{
    json_t *nodes = cluster_get(lab, "/nodes"), *services = cluster_get(lab, "/services");
    json_t *tasks = cluster_get(lab, "/tasks");
    bool unsettled = nodes == NULL || services == NULL || tasks == NULL;

    if (unsettled)
        (void)snprintf(why, len, "no manager answers");
    unsettled = unsettled || nodes_are_unsettled(lab, nodes, why, len);
    (void)pthread_mutex_lock(&lab->lock);
    note_drained(lab, nodes);
    for (size_t i = 0; i < json_array_size(services) && !unsettled; i++)
        unsettled = service_is_unsettled(lab, json_array_get(services, i), tasks, why, len);
    (void)pthread_mutex_unlock(&lab->lock);
    unsettled = unsettled || containers_are_unsettled(lab, tasks, why, len);
    for (size_t i = 0; i < json_array_size(services) && !unsettled; i++)
        unsettled = service_is_unknown(lab, json_array_get(services, i), tasks, why, len);
    json_decref(nodes);
    json_decref(services);
    json_decref(tasks);
    return unsettled;
}
