/* chaos/scenario/sweep/sweep.c - Roles, trials, and the verdict of each cell. */
#include "chaos/scenario/sweep/sweep.h"

#include <stdio.h>
#include <string.h>

#include "base/err.h"
#include "chaos/scenario/judge.h"

/* A server that flushes in the background can be lucky once, if it has just flushed. */
constexpr unsigned POWER_ROUNDS = 3;
/* No other node has the data of a volume without a mirror, so the service will hardly answer. */
constexpr mono_ns SHORT_PATIENCE = 5 * NS_PER_S;

static const struct {
    enum fault_kind kind;
    const char *title;
} faults[SWEEP_FAULTS] = {
    [SWEEP_KILL_TASK] = { FAULT_KILL_TASK, "killed task" },
    [SWEEP_UPDATE] = { FAULT_UPDATE, "update" },
    [SWEEP_DRAIN] = { FAULT_DRAIN, "drain" },
    [SWEEP_FREEZE] = { FAULT_FREEZE, "pause" },
    [SWEEP_CUT] = { FAULT_CUT, "partition" },
    [SWEEP_POWER] = { FAULT_POWER, "power cut" },
};

const char *sweep_fault_title(enum sweep_fault fault)
{
    return faults[fault].title;
}

/* --- Roles */

static struct aim aim_at(enum aim_kind kind, const struct placed *p)
{
    struct aim a = { .kind = kind, .slot = kind == AIM_SLOT ? p->slot : 0 };

    memcpy(a.name, p->name, sizeof(a.name));
    return a;
}

/* Counts a role for which there is no room, too. */
static void add_role(struct sweep *s, enum role_kind kind, struct aim a, const char *before)
{
    struct sweep_role role = { .kind = kind, .aim = a };

    (void)snprintf(role.title, sizeof(role.title), a.slot == 0 ? "%s%s" : "%s%s.%u", before, a.name,
                   a.slot);
    for (size_t i = 0; i < MIN(s->role_count, (size_t)SWEEP_ROLES_MAX); i++)
        if (strcmp(s->roles[i].title, role.title) == 0)
            return;
    if (s->role_count++ < SWEEP_ROLES_MAX)
        s->roles[s->role_count - 1] = role;
}

static bool has_nodes(enum aim_kind kind, const struct placed *p, const struct cluster_view *view,
                      int least)
{
    const struct aim a = aim_at(kind, p);

    return __builtin_popcountll(aim_nodes(&a, view)) >= least;
}

static void add_replica(struct sweep *s, const struct placed *p, const struct cluster_view *view)
{
    if (has_nodes(AIM_PRIMARY, p, view, 1) && has_nodes(AIM_SECONDARY, p, view, 1)) {
        add_role(s, ROLE_REPLICA, aim_at(AIM_PRIMARY, p), "primary of ");
        add_role(s, ROLE_REPLICA, aim_at(AIM_SECONDARY, p), "secondary of ");
    }
    if (p->slot == 0)
        add_role(s, ROLE_REPLICA, aim_at(AIM_ANY, p), "node of ");
    else
        add_role(s, ROLE_REPLICA, aim_at(AIM_SLOT, p), "");
}

int sweep_find_roles(struct sweep *s, const struct cluster_view *view, struct errmsg *why)
{
    const struct placed *const all = view->placed;

    for (size_t i = 0; i < view->placed_count; i++)
        if (all[i].kind == PLACED_REPLICA && !data_is_client(all[i].name))
            add_replica(s, &all[i], view);
    for (size_t i = 0; i < view->placed_count; i++) /* a slot's volume is with its replica */
        if (all[i].kind != PLACED_REPLICA && !all[i].is_of_slot)
            add_role(s, ROLE_HOLDER, aim_at(AIM_HOLDER, &all[i]), "holder of ");
    add_role(s, ROLE_LEADER, (struct aim){}, "leader");
    for (size_t i = 0; i < view->placed_count; i++)
        if (all[i].kind == PLACED_REPLICA && all[i].slot != 0 &&
            has_nodes(AIM_ANY, &all[i], view, 2))
            add_role(s, ROLE_ALL_REPLICAS, aim_at(AIM_ANY, &all[i]), "all nodes of ");
    if (s->role_count <= SWEEP_ROLES_MAX)
        return 0;
    s->role_count = 0;
    return errmsg_set(why, ERR_TOO_LARGE, "a sweep tries at most %d roles; run fewer replicas",
                      SWEEP_ROLES_MAX);
}

/* --- Trials */

static bool applies(const struct sweep_role *role, enum sweep_fault fault)
{
    if (role->kind == ROLE_ALL_REPLICAS)
        return fault == SWEEP_POWER || fault == SWEEP_UPDATE;
    return role->kind == ROLE_REPLICA || fault >= SWEEP_DRAIN;
}

static bool is_empty(const struct sweep_role *role, enum sweep_fault fault)
{
    return applies(role, fault) && role->trials[fault] == NULL;
}

static void make_line(const struct sweep_role *role, enum sweep_fault fault,
                      char out[SWEEP_LINE_MAX])
{
    const bool is_by_name =
        fault == SWEEP_UPDATE || (fault == SWEEP_KILL_TASK && role->aim.kind == AIM_ANY);

    (void)snprintf(out, SWEEP_LINE_MAX, "%s %s%s", fault_word(faults[fault].kind),
                   is_by_name ? role->aim.name : role->title,
                   fault == SWEEP_CUT ? " from others" : "");
}

/* All replicas lose power before single ones do: that shows unflushed writes as lost values, whereas one
 * member that has forgotten them may just refuse to start. NULL: no cell of the fault is empty. */
static struct sweep_role *next_role(struct sweep *s, enum sweep_fault fault)
{
    struct sweep_role *first = NULL;

    for (struct sweep_role *role = s->roles; role < s->roles + s->role_count; role++) {
        if (is_empty(role, fault) && role->kind == ROLE_ALL_REPLICAS && fault == SWEEP_POWER)
            return role;
        first = first == NULL && is_empty(role, fault) ? role : first;
    }
    return first;
}

struct sweep_trial *sweep_next(struct sweep *s)
{
    for (enum sweep_fault fault = 0; fault < SWEEP_FAULTS; fault++) {
        struct sweep_role *role = next_role(s, fault);

        if (role == NULL)
            continue;
        role->trials[fault] = &s->trials[s->trial_count++];
        *role->trials[fault] = (struct sweep_trial){ .fault = fault, .rounds = 1 };
        make_line(role, fault, role->trials[fault]->line);
        return role->trials[fault];
    }
    return NULL;
}

static bool is_hit(const struct sweep_role *role, const struct cluster_view *view, uint64_t nodes)
{
    const bool is_one = __builtin_popcountll(nodes) == 1;

    if (role->kind == ROLE_LEADER)
        return is_one && view->nodes[__builtin_ctzll(nodes)].leader;
    if (role->kind == ROLE_ALL_REPLICAS)
        return nodes != 0 && aim_nodes(&role->aim, view) == nodes;
    return is_one && (aim_nodes(&role->aim, view) & nodes) != 0;
}

static bool is_mirrored(const struct aim *volume, const struct cluster_view *view)
{
    for (size_t i = 0; i < view->placed_count; i++)
        if (aim_fits(volume, &view->placed[i]))
            return view->placed[i].kind == PLACED_MIRRORED_VOLUME;
    return false;
}

void sweep_cover(struct sweep *s, struct sweep_trial *t, const struct cluster_view *view,
                 uint64_t nodes, const struct placed *victim, mono_ns recovery)
{
    const struct sweep_role *aimed = s->roles, *again = NULL;
    bool hits_primary = false, hits_only_copy = false, hits_holder = false;

    while (aimed->trials[t->fault] != t)
        aimed++;
    for (struct sweep_role *role = s->roles; role < s->roles + s->role_count; role++) {
        if (t->fault == SWEEP_UPDATE      ? strcmp(role->aim.name, aimed->aim.name) != 0
            : t->fault == SWEEP_KILL_TASK ? victim == NULL || !aim_fits(&role->aim, victim)
                                          : !is_hit(role, view, nodes))
            continue;
        if (is_empty(role, t->fault))
            role->trials[t->fault] = t;
        if (again == NULL && aimed->aim.kind == AIM_SLOT &&
            strcmp(role->aim.name, aimed->aim.name) == 0)
            again = role; /* a primary or secondary comes before the slots */
        hits_primary |= role->aim.kind == AIM_PRIMARY;
        hits_holder |= role->kind == ROLE_HOLDER;
        hits_only_copy |= role->kind == ROLE_HOLDER && !is_mirrored(&role->aim, view);
    }
    make_line(again == NULL ? aimed : again, t->fault, t->again);
    if (t->fault == SWEEP_POWER && (hits_holder || aimed->kind == ROLE_ALL_REPLICAS))
        t->rounds = POWER_ROUNDS;
    t->patience = aimed->kind == ROLE_ALL_REPLICAS                             ? 0
                  : hits_only_copy && !hits_primary && t->fault != SWEEP_DRAIN ? SHORT_PATIENCE
                                                                               : recovery;
}

size_t sweep_count_cells(const struct sweep *s, size_t *filled)
{
    size_t count = 0;

    *filled = 0;
    for (const struct sweep_role *role = s->roles; role < s->roles + s->role_count; role++)
        for (enum sweep_fault fault = 0; fault < SWEEP_FAULTS; fault++) {
            count += applies(role, fault);
            *filled += role->trials[fault] != NULL;
        }
    return count;
}

/* --- Verdicts */

bool sweep_has_caused(const struct record *r, const struct sweep_trial *t,
                      const struct record_finding *f)
{
    const size_t next = t->first_round + t->rounds_done;

    return t->rounds_done > 0 && f->caused >= r->phases[t->first_round].began &&
           f->caused < (next < r->phase_count ? r->phases[next].began : r->ended);
}

/* A gap that the clients' own pauses explain is no outage. */
static mono_ns outage_of(const struct record *r, size_t round)
{
    const struct record_phase *p = &r->phases[round];
    mono_ns longest = 0;

    for (size_t i = 0; i < r->scenario->probe_count; i++) {
        struct probe_summary s;

        if (r->scenario->probes[i].target[0] == '\0')
            continue;
        summarize_beside(r, i, p->began, p->recovered == 0 ? r->ended : p->recovered,
                         &r->faults[round], &s);
        if (s.ok < s.sent || s.outage > 2 * r->scenario->probes[i].every)
            longest = MAX(longest, s.outage);
    }
    return longest;
}

static const char *why_unchecked(const struct record *r, const struct sweep_trial *t)
{
    for (size_t i = t->first_round; i < t->first_round + t->rounds_done; i++)
        if (r->faults[i].failure[0] != '\0')
            return r->faults[i].failure;
    if (!t->is_checked)
        return "the sweep has ended before the values were listed";
    if (r->ended != 0 && /* registers are judged at the end */
        scenario_has_client(r->scenario, PROBE_DATA_REGISTER, PROBE_DATA_REGISTER) &&
        (r->checked >> RULE_DATA_REGISTER & 1) == 0)
        return "the registers could not be checked";
    return NULL;
}

void sweep_judge_trial(const struct record *r, const struct sweep_trial *t, struct sweep_cell *out)
{
    const char *unchecked = why_unchecked(r, t);

    *out = (struct sweep_cell){ .verdict = unchecked == NULL ? CELL_PASSED : CELL_UNCHECKED,
                                .trial = t };
    for (size_t i = t->first_round; i < t->first_round + t->rounds_done; i++) {
        out->outage = MAX(out->outage, outage_of(r, i));
        out->lost += r->faults[i].lost;
        out->note = out->note == NULL ? r->faults[i].advice : out->note;
    }
    out->counts_lost =
        out->lost > 0 ||
        (unchecked == NULL && scenario_has_client(r->scenario, PROBE_VALUES, PROBE_VALUES));
    for (size_t i = 0; i < r->finding_count; i++)
        if (sweep_has_caused(r, t, &r->findings[i]))
            out->verdict = CELL_FAILED;
    if (out->verdict == CELL_UNCHECKED)
        out->note = unchecked;
}

void sweep_judge_cell(const struct record *r, const struct sweep_role *role, enum sweep_fault fault,
                      struct sweep_cell *out)
{
    if (role->trials[fault] != NULL)
        sweep_judge_trial(r, role->trials[fault], out);
    else if (applies(role, fault))
        *out = (struct sweep_cell){ .verdict = CELL_UNCHECKED,
                                    .note = "the sweep has ended before this fault" };
    else
        *out = (struct sweep_cell){ .verdict = CELL_NONE };
}

void judge_sweep(struct record *r)
{
    const struct sweep *s = r->sweep;
    size_t filled;

    if (sweep_count_cells(s, &filled) > filled)
        r->incomplete = true;
    for (size_t i = 0; i < s->trial_count; i++)
        r->incomplete |= why_unchecked(r, &s->trials[i]) != NULL;
}

void sweep_put_scenario(const struct record *r, const struct sweep_trial *t, struct buf *out)
{
    const struct slice text = r->sweep->text;

    buf_put(out, text.ptr, text.len);
    if (text.len > 0 && text.ptr[text.len - 1] != '\n')
        buf_put_byte(out, '\n');
    for (size_t i = 0; i < t->rounds; i++) {
        const struct record_fault *f = &r->faults[t->first_round + MIN(i, t->rounds_done - 1)];
        /* Half as long again, because the next failover may be slower. */
        const mono_ns length = (MAX(f->ended, f->began) - f->began) * 3 / 2;

        buf_putf(out, "%s %s", i == 0 ? "at 2s" : "then ", t->again);
        if (t->fault >= SWEEP_DRAIN)
            buf_putf(out, " for %llus", (unsigned long long)(length / NS_PER_S) + 1);
        buf_put_byte(out, '\n');
    }
}
