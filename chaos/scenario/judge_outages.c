/* chaos/scenario/judge_outages.c - Rules about what Shoal says of an outage: when asked, and to its owner. */
#include <stdio.h>
#include <string.h>

#include "base/text/scan.h"
#include "chaos/scenario/judge.h"
#include "chaos/scenario/report.h"

enum { SPELL_GAP_S = 3, SAMPLES_MIN = 3 };

struct spell {
    mono_ns from, to;
    size_t next;         /* where in the record the search goes on */
    const char *service; /* whose requests fail; NULL or "": none */
};

/* A sweep counts a phase as recovered only when every client has had an answer again. */
static bool is_served_between(const struct record *r, mono_ns from, mono_ns to)
{
    for (size_t i = 0; r->sweep != NULL && i < r->phase_count; i++)
        if (from < r->phases[i].recovered && r->phases[i].recovered < to)
            return true;
    return false;
}

/* The next time in which requests of the probe kept failing. */
static bool next_failing(const struct record *r, size_t probe, struct spell *s)
{
    s->service = r->scenario->probes[probe].target;
    for (s->from = 0; s->next < r->op_count; s->next++) {
        const struct record_op *op = &r->ops[s->next];

        if (op->probe != probe || op->outcome == ANSWER_OK || op->called < record_load_began(r))
            continue;
        if (s->from == 0)
            s->from = op->called;
        else if (op->called > s->to + SPELL_GAP_S * NS_PER_S ||
                 is_served_between(r, s->from, op->called))
            break;
        s->to = MAX(s->to, op->returned);
    }
    return s->from != 0;
}

/* --- doctor and /health */

/* Returns whether the cluster was asked often enough to tell. */
static bool judge_spell(struct record *r, size_t probe, mono_ns from, mono_ns to)
{
    size_t asked = 0, doctor = 0, health = 0;
    char title[2 * SCENARIO_NAME_MAX], took[24], cause[240];

    for (size_t i = 0; i < r->opinion_count; i++)
        if (r->opinions[i].at >= from && r->opinions[i].at <= to) {
            asked++;
            doctor += r->opinions[i].doctor_is_content;
            health += r->opinions[i].health_is_content;
        }
    if (to - from < FAILING_LONG_S * NS_PER_S || asked < SAMPLES_MIN)
        return false;
    if (doctor == asked || health == asked)
        record_finding(r, RULE_HEALTH, from, "%s: requests failed for %s, and %s found nothing, %s",
                       probe_title(r->scenario, probe, title, sizeof(title)),
                       time_text(to - from, took),
                       doctor != asked   ? "/health"
                       : health != asked ? "doctor"
                                         : "doctor and /health",
                       cause_text(r, from + SPELL_GAP_S * NS_PER_S, cause, sizeof(cause)));
    return true;
}

void judge_health(struct record *r)
{
    size_t spells = 0;

    for (size_t probe = 0; probe < r->scenario->probe_count; probe++)
        for (struct spell s = { 0 }; next_failing(r, probe, &s);)
            spells += judge_spell(r, probe, s.from, s.to);
    if (spells > 0)
        record_checked(r, RULE_HEALTH, "times of failing requests: %zu", spells);
}

/* --- The owner */

#define NO_NODE SIZE_MAX

enum {
    QUIET_S = 600,   /* the least after which a crash loop may be called over */
    SLACK_S = 3,     /* between the lab's view of a node and that of the managers */
    DETECTED_S = 15, /* a fault shows in the findings within this time */
};

struct tally {
    size_t outages, known, told; /* known: from an earlier notice */
    mono_ns sum, longest;        /* of the delays of those told */
};

static bool serves(enum node_state s)
{
    return s == NODE_WORKER || s == NODE_FOLLOWER || s == NODE_LEADER || s == NODE_SPARE;
}

/* The next time in which the node was down, or a manager without a quorum. */
static bool next_down(const struct record *r, size_t node, struct spell *s)
{
    for (s->from = 0, s->to = r->ended; s->next < r->state_count; s->next++) {
        const struct record_state *state = &r->states[s->next];

        if (state->node == node && s->from == 0 && !serves(state->state))
            s->from = state->at;
        if (state->node == node && s->from != 0 && serves(state->state)) {
            s->to = state->at;
            break;
        }
    }
    return s->from != 0;
}

/* Whether at some moment of the spell no manager could read the cluster's state. */
static bool lacks_quorum(const struct record *r, const struct spell *during)
{
    uint64_t reading = r->managers;

    for (size_t i = 0; i < r->state_count && r->states[i].at < during->to; i++) {
        const struct record_state *s = &r->states[i];
        uint64_t bit = UINT64_C(1) << s->node;

        if (reading == 0 && s->at > during->from)
            break;
        reading =
            s->state == NODE_FOLLOWER || s->state == NODE_LEADER ? reading | bit : reading & ~bit;
    }
    return reading == 0;
}

static bool has_ended(const struct record *r, size_t notice, mono_ns by)
{
    const struct record_notice *began = &r->notices[notice];

    for (const struct record_notice *n = began; n < r->notices + r->notice_count && n->at < by; n++)
        if (n->is_end && strcmp(n->code, began->code) == 0 &&
            strcmp(n->subject, began->subject) == 0)
            return true;
    return false;
}

static bool has_code(const struct record_notice *n, const char *code)
{
    return strcmp(n->code, code) == 0;
}

static bool is_about_node(const struct record_notice *n)
{
    return has_code(n, "node_lost") || has_code(n, "node_down") ||
           has_code(n, "manager_unreachable");
}

/* The cluster knows the services of a compose file by the name of the lab's stack too. */
static bool names_service(const struct record_notice *n, const char *service)
{
    struct slice name = slice_of_str(n->service);

    return slice_is(name, service) || (slice_strip(&name, "lab_") && slice_is(name, service));
}

/* Returns whether the notice tells of an outage of the node, or for NO_NODE of failing requests.
 * Without a quorum, managers cannot know which nodes are down. */
static bool fits(const struct record *r, const struct record_notice *n, size_t node,
                 const struct spell *s)
{
    if (has_code(n, "no_leader"))
        return node == NO_NODE || n->node == node || lacks_quorum(r, s);
    if (node != NO_NODE)
        return n->node == node && (is_about_node(n) || has_code(n, "node_condition"));
    if (has_code(n, "service_not_ready") || has_code(n, "keeps_failing") ||
        has_code(n, "no_primary"))
        return names_service(n, str_or_empty(s->service));
    return is_about_node(n) || has_code(n, "node_condition") || has_code(n, "traffic_blocked") ||
           has_code(n, "floating_address") || has_code(n, "volume_mirror");
}

/* A node that fails again this soon after its return was never said to be back. */
static bool is_relapse(const struct record *r, size_t node, const struct spell *now)
{
    for (struct spell s = { 0 }; node != NO_NODE && next_down(r, node, &s) && s.from < now->from;)
        if (s.to + DETECTED_S * NS_PER_S > now->from)
            return true;
    return false;
}

/* Returns when the owner first had a notice that fits; 0: never. Each outage of a node needs a notice
 * of its own. Another problem that has not been called over since is still known to the owner. */
static mono_ns told_at(const struct record *r, size_t node, const struct spell *s, mono_ns due)
{
    for (size_t i = 0; i < r->notice_count; i++) {
        const struct record_notice *n = &r->notices[i];

        if (n->is_end || !fits(r, n, node, s))
            continue;
        if (n->at >= s->from || (((!n->is_event && !is_about_node(n)) || is_relapse(r, node, s)) &&
                                 !has_ended(r, i, MIN(s->to, due))))
            return n->at;
    }
    return 0;
}

static void judge_told(struct record *r, const char *title, size_t node, const struct spell *s,
                       struct tally *t)
{
    mono_ns due = s->from + TOLD_WITHIN_S * NS_PER_S, told;
    char took[24], cause[240];

    if (s->to - s->from < FAILING_LONG_S * NS_PER_S)
        return;
    told = told_at(r, node, s, due);
    if (told == 0 && r->ended < due)
        return;
    t->outages++;
    if (told == 0 || told > due) {
        record_finding(r, RULE_OWNER, s->from,
                       "%s: %s for %s, and the owner was not told within %d s, %s", title,
                       node == NO_NODE ? "requests failed" : "down or without a quorum",
                       time_text(s->to - s->from, took), TOLD_WITHIN_S,
                       cause_text(r, s->from + SPELL_GAP_S * NS_PER_S, cause, sizeof(cause)));
    } else if (told < s->from) {
        t->known++;
    } else {
        t->told++;
        t->sum += told - s->from;
        t->longest = MAX(t->longest, told - s->from);
    }
}

static void judge_silence(struct record *r)
{
    for (size_t i = 0; i < r->fault_count; i++)
        if (!r->faults[i].is_command)
            return;
    if (r->notice_count > 0)
        record_finding(r, RULE_OWNER, r->notices[0].at,
                       "the owner was told of %s in a run without a fault", r->notices[0].code);
    record_checked(r, RULE_OWNER, "a run without a fault");
}

static bool is_duplicate(const struct record *r, const struct record_notice *n)
{
    for (const struct record_notice *other = r->notices; other < n; other++)
        if (strcmp(other->id, n->id) == 0)
            return true;
    return false;
}

/* The last notice before `n` with its code and subject; NULL: none. Receivers drop duplicates. */
static const struct record_notice *notice_before(const struct record *r,
                                                 const struct record_notice *n)
{
    for (size_t i = (size_t)(n - r->notices); i-- > 0;)
        if (has_code(&r->notices[i], n->code) && strcmp(r->notices[i].subject, n->subject) == 0 &&
            !is_duplicate(r, &r->notices[i]))
            return &r->notices[i];
    return NULL;
}

static bool is_down_throughout(const struct record *r, size_t node, mono_ns from, mono_ns to)
{
    for (struct spell s = { 0 }; next_down(r, node, &s);)
        if (s.from <= from + SLACK_S * NS_PER_S && s.to > to + DETECTED_S * NS_PER_S)
            return true;
    return false;
}

static bool has_fault_between(const struct record *r, mono_ns from, mono_ns to)
{
    for (const struct record_fault *f = r->faults; f < r->faults + r->fault_count; f++)
        if (f->began <= to + SLACK_S * NS_PER_S &&
            (f->ended == 0 || f->ended + DETECTED_S * NS_PER_S >= from))
            return true;
    return false;
}

/* Judges a notice by the one before it of the same problem. */
static void judge_sequel(struct record *r, const struct record_notice *before,
                         const struct record_notice *n)
{
    const bool repeats =
        before->is_end == n->is_end && strcmp(before->severity, n->severity) == 0 &&
        (!n->is_event ||
         (before->happened + NS_PER_S > n->happened && n->happened + NS_PER_S > before->happened));

    if (repeats)
        record_finding(r, RULE_OWNER, n->at, "the owner was told twice of %s%s",
                       n->is_end ? "the end of " : "", n->code);
    else if (n->is_end && is_about_node(n) &&
             is_down_throughout(r, n->node, before->happened, n->happened))
        record_finding(r, RULE_OWNER, n->at, "h%zu was down, and %s was called over", n->node + 1,
                       n->code);
    else if (n->is_end && has_code(n, "keeps_failing") &&
             n->happened < before->happened + QUIET_S * NS_PER_S)
        record_finding(r, RULE_OWNER, n->at, "keeps_failing was called over without a quiet time");
    else if (before->is_end && !has_fault_between(r, before->happened, n->happened))
        record_finding(r, RULE_OWNER, before->at,
                       "%s was called over, and began again without a new fault", n->code);
}

static void judge_notices(struct record *r)
{
    for (const struct record_notice *n = r->notices; n < r->notices + r->notice_count; n++)
        if (!is_duplicate(r, n) && notice_before(r, n) != NULL)
            judge_sequel(r, notice_before(r, n), n);
}

void judge_owner(struct record *r)
{
    char title[2 * SCENARIO_NAME_MAX], mean[24], longest[24];
    struct tally t = { 0 };

    if (!r->scenario->has_owner)
        return;
    for (size_t node = 0; node < r->nodes; node++) {
        (void)snprintf(title, sizeof(title), "h%zu", node + 1);
        for (struct spell s = { 0 }; next_down(r, node, &s);)
            judge_told(r, title, node, &s, &t);
    }
    for (size_t probe = 0; probe < r->scenario->probe_count; probe++)
        for (struct spell s = { 0 }; next_failing(r, probe, &s);)
            judge_told(r, probe_title(r->scenario, probe, title, sizeof(title)), NO_NODE, &s, &t);
    if (r->notice_count > 0)
        judge_notices(r);
    if (t.outages == 0)
        judge_silence(r);
    else
        record_checked(r, RULE_OWNER, "outages: %zu, known before: %zu", t.outages, t.known);
    if (t.told > 0)
        record_checked(r, RULE_OWNER, "told after %s on average, %s at most",
                       time_text(t.sum / t.told, mean), time_text(t.longest, longest));
}
