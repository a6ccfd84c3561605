/* chaos/lab/sweep.c - The trials of a sweep: strike, hold, heal, wait for the recovery, list the values.
 *
 * A fault lasts until the cluster has noticed it and the service answers despite it. So it is long enough
 * for a failover, and no longer. */
#include "chaos/scenario/sweep/sweep.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "base/sys/clock.h"
#include "chaos/lab/api.h"
#include "chaos/lab/lab_impl.h"
#include "chaos/lab/steer.h"
#include "chaos/scenario/judge.h"

/* --- What clients see */

/* Each client of the user's data keeps to a node; other clients choose one for each request. */
static uint64_t nodes_of_clients(const struct lab *lab, const struct scenario_probe *p)
{
    const size_t count =
        p->kind >= PROBE_VALUES ? MIN(p->clients, lab->node_count) : lab->node_count;

    return p->target[0] == '\0' ? 0 : (UINT64_C(1) << count) - 1;
}

/* The nodes through which a request of the probe that began after `since` was answered. */
static uint64_t served_nodes(struct lab *lab, size_t probe, mono_ns since)
{
    const struct record *r = lab->record;
    uint64_t nodes = 0;

    (void)pthread_mutex_lock(&lab->lock);
    for (size_t i = r->op_count; i-- > 0 && r->ops[i].returned + NS_PER_S >= since;)
        if (r->ops[i].probe == probe && r->ops[i].called >= since && r->ops[i].outcome == ANSWER_OK)
            nodes |= UINT64_C(1) << r->ops[i].node;
    (void)pthread_mutex_unlock(&lab->lock);
    return nodes;
}

/* The next fault needs the client on each node: only that one reaches a replica that is cut off. */
bool clients_are_unserved(struct lab *lab, char *why, size_t len)
{
    const struct record *r = lab->record;

    for (size_t i = 0; r->phase_count > 0 && i < lab->scenario->probe_count; i++) {
        const struct scenario_probe *p = &lab->scenario->probes[i];
        const uint64_t served = served_nodes(lab, i, r->phases[r->phase_count - 1].faults_ended);
        const uint64_t missing = nodes_of_clients(lab, p) & ~served;

        if (missing != 0 && (p->kind >= PROBE_VALUES || served == 0))
            return (void)snprintf(why, len, "%s does not answer its client on h%d", p->target,
                                  __builtin_ctzll(missing) + 1),
                   true;
    }
    return false;
}

static bool is_served_beside(struct lab *lab, uint64_t faulted, mono_ns since)
{
    for (size_t i = 0; i < lab->scenario->probe_count; i++) {
        const uint64_t others = nodes_of_clients(lab, &lab->scenario->probes[i]) & ~faulted;

        if (others != 0 && (served_nodes(lab, i, since) & others) == 0)
            return false;
    }
    return true;
}

/* --- One round of a trial */

static bool is_emptied(struct lab *lab, uint64_t nodes)
{
    const struct lab_aims *a = &lab->aims;

    aims_look(lab);
    for (const struct placed *p = a->placed; p < a->placed + a->placed_count; p++)
        if (p->kind == PLACED_REPLICA && nodes >> p->node & 1)
            return false;
    return true;
}

/* A task that no other node can take stays, as it would in the user's cluster. */
static bool has_drain_given_up(struct lab *lab, uint64_t nodes)
{
    char url[32 + SCENARIO_NAME_MAX];
    json_auto_t *drain = NULL;

    (void)snprintf(url, sizeof(url), "/operations/drain:%s", lab->nodes[__builtin_ctzll(nodes)].id);
    drain = cluster_get(lab, url);
    return strcmp(api_text(drain, "State"), "failed") == 0;
}

/* Without a majority, the managers cannot notice anything. The fault then lasts about as long as they would need. */
static bool is_noticed(struct lab *lab, const struct sweep_trial *t, const struct record_fault *f)
{
    const uint64_t nodes = f->nodes;
    bool is_down = false;

    if (t->fault == SWEEP_DRAIN)
        return is_emptied(lab, nodes) || has_drain_given_up(lab, nodes);
    (void)pthread_mutex_lock(&lab->lock);
    for (size_t i = 0; i < lab->node_count; i++)
        is_down |= nodes >> i & 1 && lab->nodes[i].is_down;
    (void)pthread_mutex_unlock(&lab->lock);
    return is_down ||
           (2 * (size_t)__builtin_popcountll(lab->askable & nodes) >= manager_count(lab) &&
            clock_mono() >= f->began + 2 * NS_PER_S);
}

static int hold(struct lab *lab, struct sweep_trial *t, size_t round, struct errmsg *why)
{
    const uint64_t nodes = lab->record->faults[round].nodes;
    mono_ns until = mono_after(clock_mono(), lab->scenario->recovery), noticed = 0;
    int rc = 0;

    while (rc == 0 && !lab_is_interrupted() && clock_mono() < until) {
        if (noticed == 0 && is_noticed(lab, t, &lab->record->faults[round])) {
            noticed = clock_mono();
            until = mono_after(noticed, MAX(t->patience, NS_PER_S));
        }
        if (noticed != 0 && is_served_beside(lab, nodes, noticed))
            return 0;
        rc = events_take(lab, LAB_LOOK_MS, why);
    }
    t->is_outlasted |= noticed != 0;
    if (noticed == 0 && t->fault == SWEEP_DRAIN)
        fault_end(lab, round, ERR_TIMEOUT,
                  &(struct errmsg){ "the drain has not stopped the node's tasks" });
    return rc;
}

/* Each replica may take as long as a recovery, and the update's own waits. */
static mono_ns update_limit(const struct lab *lab, const json_t *service)
{
    const mono_ns waits = (mono_ns)api_number(service, "Spec.UpdateConfig.Delay") +
                          (mono_ns)api_number(service, "Spec.UpdateConfig.Monitor");
    const json_int_t replicas = api_number(service, "Spec.Mode.Replicated.Replicas");

    return (lab->scenario->recovery + MIN(waits, 3600 * NS_PER_S)) *
           (replicas > 0 ? (mono_ns)replicas : lab->node_count);
}

static int await_update(struct lab *lab, const struct sweep_trial *t, size_t round,
                        struct errmsg *why)
{
    const char *name = t->line + strlen("update ");
    const mono_ns began = clock_mono();
    int rc = 0;

    while (rc == 0 && !lab_is_interrupted()) {
        json_auto_t *service = lab_service_get(lab, name);
        const char *state = api_text(service, "UpdateStatus.State");

        if (strcmp(state, "completed") == 0)
            return 0;
        if (strcmp(state, "paused") == 0 || strncmp(state, "rollback_", strlen("rollback_")) == 0) {
            (void)pthread_mutex_lock(&lab->lock);
            record_finding(lab->record, RULE_RECOVERY, clock_mono(),
                           "%s: its update has failed: %s", name,
                           api_text(service, "UpdateStatus.Message"));
            (void)pthread_mutex_unlock(&lab->lock);
            return 0;
        }
        if (clock_mono() - began > update_limit(lab, service)) {
            fault_end(lab, round, ERR_TIMEOUT, &(struct errmsg){ "the update has not ended" });
            return 0;
        }
        rc = events_take(lab, LAB_LOOK_MS, why);
    }
    return rc;
}

/* Returns whether all values were listed after that time. `lost` gets how many the lists lack. */
static bool is_listed(struct lab *lab, mono_ns since, size_t *lost)
{
    bool is_so = true;

    *lost = 0;
    (void)pthread_mutex_lock(&lab->lock);
    for (size_t i = 0; i < lab->scenario->probe_count; i++) {
        is_so &= lab->scenario->probes[i].kind != PROBE_VALUES || lab->ledgers[i].listed >= since;
        *lost += ledger_count_lost(&lab->ledgers[i]);
    }
    (void)pthread_mutex_unlock(&lab->lock);
    return is_so;
}

static bool wait_for_list(struct lab *lab, size_t *lost)
{
    const mono_ns since = clock_mono();

    lab->wants_list = true;
    while (!is_listed(lab, since, lost)) {
        if (lab_is_interrupted() || clock_mono() > mono_after(since, lab->scenario->recovery))
            return false;
        lab_sleep(lab, LAB_LOOK_MS * NS_PER_MS);
    }
    return true;
}

static void strike(struct lab *lab, struct sweep_trial *t)
{
    struct sweep *s = lab->record->sweep;
    const size_t round = lab->record->fault_count;
    char line[SWEEP_LINE_MAX + 64];
    size_t filled, cells;

    phase_begin(lab);
    (void)snprintf(line, sizeof(line), "%s%s", t->line, t->fault >= SWEEP_DRAIN ? " for 24h" : "");
    IGNORE(lab_strike(lab, line, &(struct errmsg){})); /* the record has a failure */
    if (lab->record->fault_count == round)
        return;
    (void)snprintf(lab->record->faults[round].text, SCENARIO_LINE_MAX, "%s", t->line);
    if (t->rounds_done++ == 0) {
        t->first_round = round;
        sweep_cover(s, t, &lab->aims.before, lab->record->faults[round].nodes, lab->aims.victim,
                    lab->scenario->recovery);
    }
    cells = sweep_count_cells(s, &filled);
    (void)snprintf(line, sizeof(line), "[%zu/%zu] %s%s", filled, cells, t->line,
                   t->rounds_done > 1 ? ", again" : "");
    fault_announce(lab, line);
}

static void tell(struct lab *lab, const struct sweep_trial *t, size_t lost)
{
    struct sweep_cell cell;
    char outage[24], values[64] = "";

    (void)pthread_mutex_lock(&lab->lock);
    sweep_judge_trial(lab->record, t, &cell);
    (void)pthread_mutex_unlock(&lab->lock);
    if (cell.counts_lost)
        (void)snprintf(values, sizeof(values), "; values lost so far: %zu", lost);
    if (cell.verdict == CELL_UNCHECKED)
        lab_progress(lab, "    not checked: %s", cell.note);
    else
        lab_progress(lab, "    %s; outage %s%s",
                     cell.verdict == CELL_FAILED ? "FAILED" : "recovered",
                     cell.outage == 0 ? "none" : time_text(cell.outage, outage), values);
}

/* Returns 1 if the sweep can continue. */
static int try_round(struct lab *lab, struct sweep_trial *t, size_t *lost, struct errmsg *why)
{
    const struct record *r = lab->record;
    const size_t round = r->fault_count;
    int rc = 0;

    t->is_checked = false;
    strike(lab, t);
    if (r->fault_count == round)
        return errmsg_set(why, ERR_INVALID, "cannot do this: %s", t->line);
    if (t->fault >= SWEEP_DRAIN && r->faults[round].failure[0] == '\0')
        rc = hold(lab, t, round, why);
    if (t->fault == SWEEP_UPDATE && r->faults[round].failure[0] == '\0')
        rc = await_update(lab, t, round, why);
    if (rc == 0)
        rc = lab_heal(lab, why);
    t->is_checked = rc == 0 && phase_recover(lab) && wait_for_list(lab, lost);
    return rc < 0 ? rc : t->is_checked;
}

/* The first fault needs values to lose. */
static void warm_up(struct lab *lab)
{
    const mono_ns since = clock_mono(), until = mono_after(since, lab->scenario->recovery);

    for (size_t i = 0; i < lab->scenario->probe_count; i++) {
        const struct scenario_probe *p = &lab->scenario->probes[i];

        while (p->kind >= PROBE_VALUES && clock_mono() < until && !lab_is_interrupted() &&
               (nodes_of_clients(lab, p) & ~served_nodes(lab, i, since + NS_PER_S)) != 0)
            lab_sleep(lab, LAB_LOOK_MS * NS_PER_MS);
    }
}

int sweep_run(struct lab *lab, struct errmsg *why)
{
    struct sweep *s = lab->record->sweep;
    struct cluster_view view;
    struct sweep_trial *t;
    size_t lost = 0;
    int rc;

    warm_up(lab);
    aims_look(lab);
    aims_ask_for_primaries(lab);
    view = aims_view(lab);
    rc = sweep_find_roles(s, &view, why);
    for (rc = rc < 0 ? rc : 1; rc == 1 && (t = sweep_next(s)) != NULL;) {
        for (const size_t before = lost; rc == 1 && t->rounds_done < t->rounds && lost <= before;)
            rc = try_round(lab, t, &lost, why);
        if (rc == 1)
            tell(lab, t, lost);
    }
    return MIN(rc, 0);
}
