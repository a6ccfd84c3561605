/* chaos/lab/faults.c - From the plan to orders for the keeper, and what becomes of them. */
#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/scenario/report.h"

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

void fault_end(struct lab *lab, size_t fault, int rc, const struct errmsg *why)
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
        fault_end(lab, number, rc, &why);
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
        fault_end(lab, s->fault, rc, &why);
    }
}

static bool is_random(const struct lab *lab, unsigned phase)
{
    return phase < lab->scenario->phase_count && lab->scenario->phases[phase].random_for != 0;
}

/* Names the replicas and volumes that the fault has hit, of the services and volumes that it names. */
static void describe_hit(const struct lab *lab, const struct scenario_fault *s,
                         struct record_fault *f)
{
    const struct lab_aims *a = &lab->aims;
    const struct aim *aims[FAULT_AIMS_MAX];
    const size_t count = fault_aims(s, aims);

    for (const struct placed *p = a->placed; p < a->placed + a->placed_count; p++) {
        const size_t len = strlen(f->hit);
        char slot[16] = "";
        bool is_named = false;

        for (size_t i = 0; i < count; i++) {
            struct aim whole = *aims[i];

            whole.kind = whole.kind == AIM_HOLDER ? AIM_HOLDER : AIM_ANY;
            is_named |= aim_fits(&whole, p);
        }
        if (!is_named || (a->victim != NULL ? p != a->victim : (f->nodes >> p->node & 1) == 0))
            continue;
        if (p->slot != 0)
            (void)snprintf(slot, sizeof(slot), ".%u", p->slot);
        IGNORE(snprintf(f->hit + len, sizeof(f->hit) - len, "%s%s%s%s%s", len == 0 ? "" : ", ",
                        p->kind == PLACED_REPLICA ? "" : "the volume ", p->name, slot,
                        p->is_primary ? " as primary" : "")); /* cut is fine */
    }
}

/* Returns the nodes that the fault hits, and completes its order. */
static uint64_t choose(struct lab *lab, const struct scenario_fault *s, struct prng *p,
                       struct order *o, char *refusal, size_t len)
{
    const unsigned flags = fault_flags(s->kind);
    const struct aim *aims[FAULT_AIMS_MAX];
    struct lab_aims *a = &lab->aims;

    if (fault_aims(s, aims) > 0 || lab->record->sweep != NULL) {
        aims_look(lab);
        aims_ask_for_primaries(lab);
    }
    a->before = aims_view(lab);
    a->victim = s->kind == FAULT_KILL_TASK ? aim_draw(&s->aim, &a->before, p) : NULL;
    if (s->kind == FAULT_KILL_TASK) {
        (void)snprintf(refusal, len, "no such replica runs at the moment");
        o->victim =
            a->victim == NULL ? 0 : container_process(lab, a->victim->node, a->victim->container);
        return o->victim > 0 ? UINT64_C(1) << a->victim->node : 0;
    }
    if ((flags & FAULT_SERVICE) != 0)
        return UINT64_C(1) << manager_at(lab, 0); /* any manager can do it */
    if ((flags & FAULT_SITE) != 0)
        return topology_site_named(&lab->scenario->topology, s->site)->nodes;
    if ((flags & FAULT_MEMBERSHIP) != 0)
        return members_choose(lab, s, p, refusal, len);
    return selector_resolve_both(&s->nodes, &s->from, &a->before, p, &o->peers);
}

void fault_order(struct lab *lab, const struct scenario_fault *s, uint64_t seed)
{
    const bool needs_keeper = s->kind != FAULT_JOIN && s->kind != FAULT_RETIRE;
    struct order o = { .kind = s->kind, .length = s->length, .given = s->given };
    struct record_fault f = { .phase = s->phase };
    char refusal[160] = "no node fits at the moment";
    struct prng p;
    uint64_t nodes;
    size_t number;

    prng_init(&p, seed);
    f.hurts = needs_keeper && (fault_flags(s->kind) & (FAULT_REMOTE | FAULT_SERVICE)) == 0;
    memcpy(o.options, s->options, sizeof(o.options));
    (void)snprintf(o.service, sizeof(o.service), "%s%s", service_prefix(lab, s->aim.name),
                   s->aim.name);
    if (lab->options->attach != NULL)
        (void)snprintf(o.socket, sizeof(o.socket), "%s", lab->options->attach);
    (void)snprintf(f.text, sizeof(f.text), "%s", s->text);
    nodes = choose(lab, s, &p, &o, refusal, sizeof(refusal));
    if (lab->options->attach != NULL)
        nodes = attach_permit(lab, s->kind, nodes, refusal, sizeof(refusal));
    f.nodes = s->kind == FAULT_UPDATE || s->kind == FAULT_SCALE ? 0 : nodes; /* they hit no node */
    describe_hit(lab, s, &f);
    if (s->kind == FAULT_POWER && f.nodes != 0)
        data_before_power_cut(lab);
    (void)pthread_mutex_lock(&lab->lock);
    o.old_replicas = s->kind == FAULT_SCALE ? wanted_now(lab, o.service) : 0;
    f.began = clock_mono();
    number = record_fault(lab->record, &f);
    if (nodes == 0)
        note_failure(lab, number, refusal);
    if (nodes == 0 && lab->options->attach == NULL && !is_random(lab, s->phase))
        lab->record->incomplete = true; /* what held was not put to the test */
    (void)pthread_mutex_unlock(&lab->lock);
    for (o.node = 0; o.node < lab->node_count; o.node++) {
        if ((nodes >> o.node & 1) == 0)
            continue;
        (void)snprintf(o.node_id, sizeof(o.node_id), "%s", lab->nodes[o.node].id);
        if (needs_keeper)
            send_order(lab, &o, number);
        if ((fault_flags(s->kind) & FAULT_MEMBERSHIP) != 0)
            member_change(lab, s, o.node, number);
    }
}

void fault_announce(struct lab *lab, const char *text)
{
    const struct record *r = lab->record;
    const struct record_fault *f = r->fault_count == 0 ? NULL : &r->faults[r->fault_count - 1];
    char hit[HIT_TEXT_MAX];

    if (f == NULL || f->hit[0] == '\0')
        lab_progress(lab, "%s", text);
    else
        lab_progress(lab, "%s: %s", text, hit_text(f, hit, sizeof(hit)));
}

void fault_start(struct lab *lab, const struct plan_event *e)
{
    const struct scenario_fault *s = &lab->scenario->faults[e->fault];

    if (s->kind == FAULT_COMMAND)
        start_step(lab, s);
    else
        fault_order(lab, s, e->seed);
    fault_announce(lab, s->text);
}

bool has_open_order(struct lab *lab, size_t fault, size_t node)
{
    bool is_open = false;

    (void)pthread_mutex_lock(&lab->lock);
    for (const struct lab_order *o = lab->orders; o < lab->orders + LAB_ORDERS_MAX; o++)
        is_open |= o->open && o->fault == fault && o->node == node;
    (void)pthread_mutex_unlock(&lab->lock);
    return is_open;
}

bool faults_left(struct lab *lab)
{
    bool left = members_changing(lab) != 0;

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
    uint64_t nodes = lab->spares;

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
    return (is_random(lab, lab->record->faults[o->fault].phase) &&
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
