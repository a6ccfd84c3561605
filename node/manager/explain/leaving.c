/* Explains why tasks are still on a node that they have to leave. Each such node gets one reason, and
 * one more if a move from it is blocked. */
#include "node/manager/claims/claims.h"
#include "node/manager/explain/impl.h"
#include "node/manager/orchestrator/handover.h"
#include "node/manager/orchestrator/members.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/scheduler/reason.h"

#define REASONS_MAX 64

static const char *what_happened(enum replace_cause cause)
{
    return cause == REPLACE_DRAIN       ? "which is drained"
           : cause == REPLACE_SHUTDOWN  ? "which shuts down"
           : cause == REPLACE_MISFIT    ? "which no longer meets its constraints"
           : cause == REPLACE_CONDITION ? "which has a bad condition"
           : cause == REPLACE_LOST      ? "which is down"
                                        : "from which its volume moves";
}

static bool is_said(const struct explainer *e, enum why_code code, const struct task *t)
{
    for (size_t i = 0; i < e->out->reasons.count; i++)
        if (e->out->reasons.items[i].code == code &&
            id_equal(&e->out->reasons.items[i].node_id, &t->node_id))
            return true;
    return e->out->reasons.count >= REASONS_MAX;
}

static void say(struct explainer *e, enum why_code code, const struct task *t,
                const struct replacement *state, const char *why)
{
    struct why_reason *r;
    char left[DURATION_TEXT_MAX] = "";

    if (is_said(e, code, t))
        return;
    r = explain_service_reason(e, code);
    r->slot = t->slot;
    r->task_id = t->id;
    r->node_id = t->node_id;
    r->until = code == WHY_MOVE_BLOCKED ? state->deadline : state->proven_at;
    if (r->until != 0)
        explain_duration(r->until - e->p.now.wall, left);
    explain_text(e, &r->node, "%s", explain_node_name(plan_get_node(&e->p, &t->node_id)));
    explain_text(e, &r->message, "a task is still on %s, %s: %s%s%s", r->node,
                 what_happened(state->cause), why, r->until == 0 ? "" : "; it is stopped in ",
                 left);
}

static void explain_replaced(struct explainer *e, const struct slot *slot)
{
    const struct task *old = plan_get_task(&e->p, &slot->older);
    const struct task *t = plan_get_task(&e->p, &slot->live);
    const struct replacement state = replace_state(&e->p, e->s, slot);

    if (state.cause == REPLACE_NO_CAUSE || state.cause == REPLACE_UPDATE ||
        state.cause == REPLACE_REBALANCE)
        return;
    if (state.cause == REPLACE_LOST)
        say(e, WHY_MOVING, old, &state,
            "the task continues if the node returns before another node takes it over");
    else if (state.proven_at != 0)
        say(e, WHY_MOVING, old, &state, "its replacement runs and is being monitored");
    else if (update_is_dirty(e->s, t, plan_get_node(&e->p, &t->node_id)))
        say(e, WHY_MOVING, old, &state, "its replacement is being updated");
    else if (t->status.state < TASK_ASSIGNED && !schedule_is_waiting(t))
        say(e, WHY_MOVE_BLOCKED, old, &state, "its replacement finds no node");
    else if (t->restart_count > 0 || task_state_is_terminal(t->status.state))
        say(e, WHY_MOVE_BLOCKED, old, &state, "its replacement has failed");
    else
        say(e, WHY_MOVING, old, &state, "its replacement is starting");
}

static void explain_tied(struct explainer *e, const struct task *t, const struct replacement *state)
{
    const struct volume *v = task_tying_volume(&e->p, t);
    const struct node *to = v->move == NULL ? NULL : plan_get_node(&e->p, &v->move->copy.node_id);
    /* A round that follows a wait still has the estimate of the one before. */
    bool waits = to != NULL && v->move->copy.max_pause != 0 &&
                 v->move->progress.pause > v->move->copy.max_pause && v->move->copy.step > 2;
    /* The leader's next plan begins the move. */
    bool is_due = to == NULL && state->cause == REPLACE_DRAIN && v->state == VOLUME_BOUND &&
                  !move_has_just_failed(&v->last_move);
    struct errmsg why = { "no other node has its volume" };

    if (waits)
        errmsg_set(&why, 0,
                   "the move of volume %.100s would pause it for %.1fs, more than the %.0fs of "
                   "label " LABEL_VOLUME_MAX_PAUSE
                   "; `shoal volume move %.100s %.64s` accepts that pause",
                   v->name, (double)v->move->progress.pause / NS_PER_S,
                   (double)v->move->copy.max_pause / NS_PER_S, v->name, explain_node_name(to));
    else if (to != NULL)
        errmsg_set(&why, 0, "volume %s is being copied to %s", v->name, explain_node_name(to));
    else if (is_due)
        errmsg_set(&why, 0, "volume %s is about to be moved", v->name);
    else if (state->cause == REPLACE_DRAIN && !str_is_empty(v->last_move.error))
        errmsg_set(&why, 0, "volume %.100s was not moved: %.500s", v->name, v->last_move.error);
    say(e, is_due || (to != NULL && !waits) ? WHY_MOVING : WHY_MOVE_BLOCKED, t, state, why.text);
}

/* Returns the claim on a folder that keeps the task, and all that would move with it, on its node; or NULL. */
static const struct volume *folder_of(struct explainer *e, const struct task *t)
{
    const struct group g = group_to_move(&e->p, task_tying_volume(&e->p, t));

    for (size_t i = 0; i < g.count; i++)
        if (volume_is_folder(plan_get_volume(&e->p, &g.volumes[i])))
            return plan_get_volume(&e->p, &g.volumes[i]);
    return NULL;
}

static void explain_folder(struct explainer *e, const struct task *t,
                           const struct replacement *state)
{
    const struct volume *v = folder_of(e, t);
    struct errmsg why;

    errmsg_set(
        &why, 0,
        "the folder %.160s has data, and belongs to that node. Copy the files yourself, and run "
        "`shoal volume unbind %.253s`; or %s",
        slot_folder_path(v->name), v->name, folder_way_out(v));
    say(e, WHY_MOVE_BLOCKED, t, state, why.text);
}

/* Returns whether the budget for planned stops holds the task. The move of a volume has a deadline of its own. */
static bool explain_member(struct explainer *e, const struct task *t,
                           const struct replacement *state)
{
    const struct volume *v = task_tying_volume(&e->p, t);
    const size_t before = e->out->reasons.count;
    const wall_ns deadline = replace_deadline(e->s, plan_get_node(&e->p, &t->node_id)->drained_at);
    struct errmsg why;
    enum stop_answer answer;

    if (v != NULL && (v->move == NULL || v->move->copy.phase != PHASE_WAITING ||
                      move_awaits_shorter_pause(v->move)))
        return false;
    answer = members_allow_stop(&e->p, t, &why);
    if (answer == STOP_ALLOWED)
        return false;
    say(e,
        v == NULL && answer >= STOP_WAITS && deadline != 0 && deadline <= e->p.now.wall
            ? WHY_MOVE_BLOCKED
            : WHY_MOVING,
        t, state, why.text);
    if (e->out->reasons.count > before)
        explain_text(e, &e->out->reasons.items[before].err, "%s", why.text);
    return true;
}

static void explain_unmoved(struct explainer *e, const struct task *t)
{
    const struct node *n = plan_get_node(&e->p, &t->node_id);
    struct replacement state = { .cause = replace_cause_to_leave(&e->p, e->s, t) };

    if (service_is_global(&e->s->spec) && n != NULL && node_is_drained(n))
        state.cause = REPLACE_DRAIN;
    if (state.cause == REPLACE_NO_CAUSE)
        return;
    if (jobs_may_finish(&e->p, e->s, t))
        say(e, WHY_MOVING, t, &state, "the job is left to finish");
    else if (task_reboots_in_place(&e->p, t))
        say(e, WHY_MOVING, t, &state, "it stays there during the reboot");
    else if (explain_member(e, t, &state))
        return;
    else if (handover_of(&e->p, t) == HANDOVER_STAY)
        (folder_of(e, t) != NULL ? explain_folder : explain_tied)(e, t, &state);
    else if (state.cause == REPLACE_DRAIN && slot_claims_delay_drain(&e->p, e->s, t))
        say(e, WHY_MOVING, t, &state,
            "that node has yet to report whether the task has files there");
    else
        say(e, WHY_MOVING, t, &state, "it waits for its turn to be replaced");
}

void explain_leaving(struct explainer *e, const struct slots *slots)
{
    for (size_t i = 0; i < slots->count && e->p.err == 0; i++) {
        const struct slot *slot = &slots->items[i];

        if (!id_is_none(&slot->older))
            explain_replaced(e, slot);
        else if (!id_is_none(&slot->live) && !slot->live_is_dead && !slot->is_done)
            explain_unmoved(e, plan_get_task(&e->p, &slot->live));
    }
}
