/* chaos/lab/faults.c - From the plan to orders for the keeper, and what becomes of them. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"

/* Services of a stack have its name before theirs. */
static bool is_service(const struct lab *lab, size_t number, const char *name)
{
    const char *full = lab->record->services[number];

    return strcmp(full, name) == 0 ||
           (lab->options->stack != NULL && strncmp(full, STACK "_", strlen(STACK "_")) == 0 &&
            strcmp(full + strlen(STACK "_"), name) == 0);
}

static bool runs_service(const void *ctx, size_t node, const char *service)
{
    const struct lab *lab = ctx;

    for (size_t s = 0; s < lab->record->service_count; s++)
        if (lab->nodes[node].services >> s & 1 && is_service(lab, s, service))
            return true;
    return false;
}

static void view_of(const struct lab *lab, struct cluster_view *view)
{
    *view = (struct cluster_view){ .count = lab->node_count, .runs = runs_service, .ctx = lab };
    for (size_t i = 0; i < lab->node_count; i++) {
        view->nodes[i].manager = lab->nodes[i].manages;
        view->nodes[i].leader = lab->nodes[i].leads;
    }
}

/* A running task of the service: its node, and a process of its container. */
static bool find_victim(struct lab *lab, const char *service, struct order *o, struct prng *p)
{
    json_t *tasks = cluster_get(lab, "/tasks"), *services = cluster_get(lab, "/services");
    uint64_t seen = 0;

    for (size_t t = 0; t < json_array_size(tasks); t++) {
        const json_t *task = json_array_get(tasks, t);
        const char *id = api_text(task, "Status.ContainerStatus.ContainerID");
        size_t node = 0, s = 0;
        pid_t pid;

        while (s < json_array_size(services) && strcmp(api_text(json_array_get(services, s), "ID"),
                                                       api_text(task, "ServiceID")) != 0)
            s++;
        if (strcmp(api_text(json_array_get(services, s), "Spec.Name"), service) != 0 ||
            strcmp(api_text(task, "Status.State"), "running") != 0)
            continue;
        while (node < lab->node_count && strcmp(lab->nodes[node].id, api_text(task, "NodeID")) != 0)
            node++;
        pid = node == lab->node_count ? 0 : container_process(lab, node, id);
        if (pid > 0 && prng_below(p, ++seen) == 0) {
            o->node = node;
            o->victim = pid;
        }
    }
    json_decref(tasks);
    json_decref(services);
    return seen > 0;
}

/* How many replicas a service should have now. */
static int64_t wanted_now(const struct lab *lab, const char *service)
{
    const struct record *r = lab->record;

    for (size_t i = r->replicas_count; i-- > 0;)
        if (strcmp(r->services[r->replicas[i].service], service) == 0)
            return r->replicas[i].wanted;
    return 1;
}

static void send_order(struct lab *lab, struct order *o, size_t fault)
{
    (void)pthread_mutex_lock(&lab->lock);
    o->id = ++lab->next_order;
    lab->orders[o->id % LAB_ORDERS_MAX] = (struct lab_order){ .fault = fault, .node = o->node };
    lab->orders[o->id % LAB_ORDERS_MAX].open = true;
    lab->orders[o->id % LAB_ORDERS_MAX].kind = o->kind;
    lab->orders[o->id % LAB_ORDERS_MAX].hurts =
        (fault_flags(o->kind) & (FAULT_REMOTE | FAULT_SERVICE)) == 0;
    (void)pthread_mutex_unlock(&lab->lock);
    if (keeper_order(lab->keeper, o) < 0)
        lab->orders[o->id % LAB_ORDERS_MAX].open = false; /* noticed when events are taken */
}

static void note_failure(struct lab *lab, size_t fault, const char *why)
{
    struct record_fault *f = &lab->record->faults[fault];

    if (f->failure[0] == '\0')
        (void)snprintf(f->failure, sizeof(f->failure), "%.159s", why);
    if (f->ended == 0)
        f->ended = clock_mono();
}

static void end_step(struct lab *lab, size_t fault, int rc, const struct errmsg *why)
{
    (void)pthread_mutex_lock(&lab->lock);
    lab->record->faults[fault].ended = clock_mono();
    if (rc < 0) {
        note_failure(lab, fault, why->text);
        lab->record->incomplete = true;
    }
    (void)pthread_mutex_unlock(&lab->lock);
}

static void start_step(struct lab *lab, const struct scenario_fault *s)
{
    struct record_fault f = { .phase = s->phase, .began = clock_mono(), .is_command = true };
    struct errmsg why = { "too many commands run at the same time" };
    size_t number, i = 0;
    int rc = ERR_FULL;

    (void)snprintf(f.text, sizeof(f.text), "%s", s->text);
    (void)pthread_mutex_lock(&lab->lock);
    number = record_fault(lab->record, &f);
    (void)pthread_mutex_unlock(&lab->lock);
    while (i < ARRAY_LEN(lab->steps) && lab->steps[i].command.pid != 0)
        i++;
    if (i < ARRAY_LEN(lab->steps)) {
        lab->steps[i].fault = number;
        rc = lab_command_start(lab, &s->command, &lab->steps[i].command, &why);
    }
    if (rc < 0)
        end_step(lab, number, rc, &why);
}

static void poll_steps(struct lab *lab)
{
    for (size_t i = 0; i < ARRAY_LEN(lab->steps); i++) {
        struct lab_step *s = &lab->steps[i];
        struct errmsg why = { "" };
        int rc = s->command.pid == 0 ? -EAGAIN : lab_command_poll(&s->command, &why);

        if (rc == -EAGAIN)
            continue;
        lab_command_deinit(&s->command);
        end_step(lab, s->fault, rc, &why);
    }
}

void fault_order(struct lab *lab, const struct scenario_fault *s, uint64_t seed)
{
    struct order o = { .kind = s->kind, .length = s->length, .given = s->given };
    struct record_fault f = { .phase = s->phase, .began = clock_mono() };
    char refusal[160] = "no node fits at the moment";
    struct cluster_view view;
    struct prng p;
    size_t number;

    prng_init(&p, seed);
    f.hurts = (fault_flags(s->kind) & (FAULT_REMOTE | FAULT_SERVICE)) == 0;
    memcpy(o.options, s->options, sizeof(o.options));
    (void)snprintf(o.service, sizeof(o.service), "%s%s", service_prefix(lab, s->service),
                   s->service);
    if (lab->options->attach != NULL)
        (void)snprintf(o.socket, sizeof(o.socket), "%s", lab->options->attach);
    (void)snprintf(f.text, sizeof(f.text), "%s", s->text);
    if (s->kind == FAULT_KILL_TASK)
        f.nodes = find_victim(lab, o.service, &o, &p) ? UINT64_C(1) << o.node : 0;
    else if ((fault_flags(s->kind) & FAULT_SERVICE) != 0)
        f.nodes = 1; /* done by one manager */
    (void)pthread_mutex_lock(&lab->lock);
    view_of(lab, &view);
    if ((fault_flags(s->kind) & FAULT_SITE) != 0)
        f.nodes = topology_site_named(&lab->scenario->topology, s->site)->nodes;
    else if ((fault_flags(s->kind) & FAULT_SERVICE) == 0)
        f.nodes = selector_resolve_both(&s->nodes, &s->from, &view, &p, &o.peers);
    o.old_replicas = s->kind == FAULT_SCALE ? wanted_now(lab, o.service) : 0;
    (void)pthread_mutex_unlock(&lab->lock);
    if (lab->options->attach != NULL)
        f.nodes = attach_permit(lab, s->kind, f.nodes, refusal, sizeof(refusal));
    if (s->kind == FAULT_POWER && f.nodes != 0) {
        data_before_power_cut(lab);
        f.began = clock_mono();
    }
    (void)pthread_mutex_lock(&lab->lock);
    number = record_fault(lab->record, &f);
    if (f.nodes == 0)
        note_failure(lab, number, refusal);
    (void)pthread_mutex_unlock(&lab->lock);
    for (size_t i = 0; i < lab->node_count; i++)
        if (f.nodes >> i & 1) {
            o.node = i;
            (void)snprintf(o.node_id, sizeof(o.node_id), "%s", lab->nodes[i].id);
            send_order(lab, &o, number);
        }
}

void fault_start(struct lab *lab, const struct plan_event *e)
{
    const struct scenario_fault *s = &lab->scenario->faults[e->fault];

    if (s->kind == FAULT_COMMAND)
        start_step(lab, s);
    else
        fault_order(lab, s, e->seed);
    lab_progress(lab, "%s", s->text);
}

bool faults_left(struct lab *lab)
{
    bool left = false;

    for (size_t i = 0; i < ARRAY_LEN(lab->steps); i++)
        left = left || lab->steps[i].command.pid != 0;
    (void)pthread_mutex_lock(&lab->lock);
    for (size_t i = 0; i < LAB_ORDERS_MAX; i++)
        left = left || lab->orders[i].open;
    (void)pthread_mutex_unlock(&lab->lock);
    return left;
}

uint64_t faulted_nodes(struct lab *lab)
{
    uint64_t nodes = 0;

    (void)pthread_mutex_lock(&lab->lock);
    for (const struct lab_order *o = lab->orders; o < lab->orders + LAB_ORDERS_MAX; o++)
        if (o->open && o->hurts && o->kind != FAULT_DISK_SLOW) /* no load balancer notices that */
            nodes |= UINT64_C(1) << o->node;
    (void)pthread_mutex_unlock(&lab->lock);
    return nodes;
}

/* Random faults overlap: a node that one has taken down is no target for another. */
static bool is_down_by_other(const struct lab *lab, const struct lab_order *o)
{
    for (const struct lab_order *other = lab->orders; other < lab->orders + LAB_ORDERS_MAX; other++)
        if (other != o && other->open && other->node == o->node &&
            (other->kind == FAULT_POWER || other->kind == FAULT_KILL || other->kind == FAULT_STOP))
            return true;
    return false;
}

/* An earlier fault can leave a node without its daemon, its shoal-mirror or its copies for some seconds. */
static bool may_miss(const struct lab *lab, const struct lab_order *o)
{
    bool is_random = lab->scenario->phases[lab->record->faults[o->fault].phase].random_for != 0;

    return (is_random &&
            (o->kind == FAULT_KILL || o->kind == FAULT_KILL_MIRROR || o->kind == FAULT_ROT)) ||
           (o->hurts && is_down_by_other(lab, o));
}

static void on_fault_event(struct lab *lab, const struct event *e)
{
    struct lab_order *o = &lab->orders[e->order % LAB_ORDERS_MAX];

    o->has_begun |= e->kind == EVENT_BEGAN;
    if (e->kind != EVENT_ENDED && o->kind == FAULT_POWER)
        lab->is_cut_near = false;
    if (e->kind == EVENT_BEGAN && o->kind == FAULT_POWER)
        lab->record->faults[o->fault].powerless = e->at;
    if (e->kind == EVENT_BEGAN && o->kind == FAULT_FSCK)
        record_checked(lab->record, RULE_FSCK, "h%zu", o->node + 1);
    if (e->kind == EVENT_FAILED && o->kind == FAULT_FSCK) {
        record_finding(lab->record, RULE_FSCK, e->at, "h%zu: %s", o->node + 1, e->text);
    } else if (e->kind == EVENT_FAILED) {
        note_failure(lab, o->fault, e->text);
        if (!may_miss(lab, o))
            lab->record->incomplete = true; /* what held was not put to the test */
    }
    if (e->kind != EVENT_ENDED)
        return;
    o->open = false;
    lab->record->faults[o->fault].ended = e->at;
}

/* A daemon needs a moment from a failed write to its exit. */
static bool is_recent(const struct lab *lab, const struct lab_order *o, mono_ns now)
{
    return o->open || (o->hurts && now < lab->record->faults[o->fault].ended + NS_PER_S);
}

/* A daemon that cannot write, or gets no memory, does right to stop; but not by a signal. */
static bool may_stop(const struct lab *lab, const struct event *e)
{
    for (size_t i = 0; i < LAB_ORDERS_MAX; i++)
        if (is_recent(lab, &lab->orders[i], e->at) && lab->orders[i].node == e->node &&
            (lab->orders[i].kind == FAULT_DISK_ERROR || lab->orders[i].kind == FAULT_DISK_FULL ||
             lab->orders[i].kind == FAULT_DISK_READ_ONLY || lab->orders[i].kind == FAULT_MEMORY))
            return strstr(e->text, "signal") == NULL;
    return false;
}

int events_take(struct lab *lab, int timeout_ms, struct errmsg *why)
{
    struct event e;
    int rc;

    poll_steps(lab);
    while ((rc = keeper_next_event(lab->keeper, timeout_ms, &e)) == 0) {
        timeout_ms = 0;
        if (e.kind == EVENT_FAILED && e.order == 0)
            return errmsg_set(why, ERR_UNAVAILABLE, "%s", e.text);
        (void)pthread_mutex_lock(&lab->lock);
        if (e.kind == EVENT_CRASHED && !may_stop(lab, &e))
            record_finding(lab->record, RULE_CRASH, e.at, "the daemon of h%zu: %s", e.node + 1,
                           e.text);
        else if (e.order != 0)
            on_fault_event(lab, &e);
        lab->is_ready = lab->is_ready || e.kind == EVENT_READY;
        (void)pthread_mutex_unlock(&lab->lock);
    }
    return rc == ERR_TIMEOUT ? 0 : errmsg_set(why, rc, "the lab's keeper is gone");
}
