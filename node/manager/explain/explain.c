/* Answers `shoal service why`: it finds the first obstacle of each slot that has not converged, and
 * collects the reasons that concern the whole service. */
#include "node/manager/explain/explain.h"
#include "node/manager/orchestrator/canary.h"
#include "node/manager/orchestrator/members.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/slice.h"
#include "node/manager/admission/https.h"
#include "node/manager/allocator/port.h"
#include "node/manager/claims/claims.h"
#include "node/manager/explain/impl.h"
#include "node/manager/orchestrator/leases.h"
#include "node/manager/orchestrator/periodic.h"
#include "node/manager/orchestrator/prepull.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/reason.h"
#include "node/manager/scheduler/successor.h"
#include "node/manager/storage/hooks.h"
#include "node/shared/object/task_order.h"
#include "node/shared/object/work.h"

#define SENTENCE_LEN_MAX 1536
#define ERR_LEN_MAX      512 /* of an error inside a sentence */

FIELDS_ENUM_DEFINE(why_code, WHY_CODE_LIST);
FIELDS_ENUM_DEFINE(why_filter_kind, WHY_FILTER_KIND_LIST);
FIELDS_DEFINE(why_filter, WHY_FILTER_FIELDS);
FIELDS_DEFINE(why_reason, WHY_REASON_FIELDS);
FIELDS_DEFINE(service_why, SERVICE_WHY_FIELDS);

/* --- Words */

/* At most `max` bytes of `text`, without half a character at the end. */
static size_t whole_len(const char *text, size_t max)
{
    size_t len = strlen(text);

    if (len <= max)
        return len;
    len = max;
    while (len > 0 && ((unsigned char)text[len] & 0xc0) == 0x80)
        len--;
    return len;
}

int explain_len(const char *text)
{
    return text == NULL ? 0 : (int)whole_len(text, ERR_LEN_MAX);
}

void explain_text(struct explainer *e, char **out, const char *format, ...)
{
    char text[SENTENCE_LEN_MAX + 2];
    va_list args;

    va_start(args, format);
    (void)vsnprintf(text, sizeof(text), format, args);
    va_end(args);
    text[whole_len(text, SENTENCE_LEN_MAX)] = '\0';
    if (str_set(out, text) < 0)
        e->p.err = -ENOMEM;
}

void explain_duration(int64_t ns, char out[DURATION_TEXT_MAX])
{
    int64_t second = (int64_t)NS_PER_S;

    duration_format(MAX(ns / second, 1) * second, out);
}

const char *explain_node_name(const struct node *n)
{
    return n == NULL ? "a node that is gone" : node_name(n);
}

struct why_reason *explain_service_reason(struct explainer *e, enum why_code code)
{
    struct why_reason *r = LIST_ADD(&e->out->reasons);

    if (r == NULL) {
        e->p.err = -ENOMEM;
        r = &e->spare;
    }
    r->code = code;
    return r;
}

/* --- One slot */

struct subject {
    const struct slot *slot;
    const struct task *task;     /* that is meant to run */
    const struct task *previous; /* of the same slot, the newest that is not; NULL: none */
    const struct task *fetcher;  /* whose images it lacks; NULL: none */
};

static bool is_missing_image(const struct task *t)
{
    return t != NULL && t->status.cause == TASK_CAUSE_IMAGE;
}

static const char *what_failed(const struct task *t)
{
    return !str_is_empty(t->status.err) ? t->status.err
                                        : enum_text(&task_state_names, (int)t->status.state);
}

static void note_attempts(struct explainer *e, struct why_reason *r, uint64_t attempt)
{
    uint64_t max = restart_attempts_max(e->s);

    r->attempt = attempt;
    if (max == 0)
        return;
    r->attempts_left = malloc(sizeof(*r->attempts_left));
    if (r->attempts_left == NULL)
        e->p.err = -ENOMEM;
    else
        *r->attempts_left = max > attempt ? max - attempt : 0;
}

/* The slot's task failed and is restarted at r->until. */
static void explain_back_off(struct explainer *e, struct why_reason *r, const struct task *failed)
{
    char wait[DURATION_TEXT_MAX], max[32] = "";

    if (failed != NULL)
        explain_text(e, &r->err, "%s", what_failed(failed));
    r->code = is_missing_image(failed) ? WHY_IMAGE_MISSING : WHY_BACKS_OFF;
    explain_duration(r->until - e->p.now.wall, wait);
    if (failed != NULL && task_was_interrupted(&failed->status)) { /* it uses no attempt */
        explain_text(e, &r->message, "%.*s; restarting in %s", EXPLAIN_ERR(what_failed(failed)),
                     wait);
        return;
    }
    if (r->attempts_left != NULL)
        (void)snprintf(max, sizeof(max), " of %" PRIu64, restart_attempts_max(e->s));
    explain_text(e, &r->message, "%.*s; restarting in %s (attempt %" PRIu64 "%s)",
                 EXPLAIN_ERR(str_or(r->err, "the task ended")), wait, r->attempt, max);
}

static void explain_lost(struct explainer *e, struct why_reason *r, struct restart again)
{
    const struct node *n = plan_get_node(&e->p, &r->node_id);
    const char *message = n == NULL ? NULL : n->status.message;

    r->code = WHY_NODE_LOST;
    r->since = n == NULL ? 0 : n->status.since;
    explain_text(e, &r->message, "%s is down (%.*s): %s", explain_node_name(n),
                 EXPLAIN_ERR(str_or(message, "it was removed")),
                 service_is_global(&e->s->spec) ? "the task waits for the node to return"
                 : !again.allowed ? "the job is not run again, because it may have begun there and "
                                    "its restart condition is none"
                                  : "the task will be replaced on another node");
}

/* Appends details about each of the task's volumes to r->message. They list the errors from nodes,
 * and the nodes that still have a copy of the data. The task's status lacks these details, because
 * a node's report on a volume does not update that status. */
static void add_kept_volumes(struct explainer *e, struct why_reason *r, const struct task *t)
{
    struct wanted_volumes all = volumes_of_task(&e->p, t);
    char errors[PAUSE_ERRORS_MAX], kept[KEPT_TEXT_MAX];

    for (size_t i = 0; i < all.count && e->p.err == 0; i++) {
        const struct volume *v = volume_named(&e->p, all.items[i].name);

        if (v == NULL)
            continue;
        volume_pause_errors(e->p.store, v, errors);
        volume_kept_text(e->p.store, v, kept);
        /* A member that returned with older data could undo what its cluster has agreed on. */
        explain_text(e, &r->message, "%s%s%s", r->message, errors,
                     service_has_members(&e->p, e->s) ? "" : kept);
    }
}

/* Of a task on a node that is gone. False: no volume keeps it there. */
static bool explain_tied(struct explainer *e, struct why_reason *r, const struct task *t)
{
    const struct volume *v = task_tying_volume(&e->p, t);
    char text[TIE_TEXT_MAX];

    if (v == NULL)
        return false;
    schedule_tie_text(&e->p, t, v, NULL, FILTER_READY, text);
    r->code = WHY_WAITS_FOR_VOLUME;
    explain_text(e, &r->message, "%s", text);
    add_kept_volumes(e, r, t);
    return true;
}

static void explain_given_up(struct explainer *e, struct why_reason *r, const struct task *dead)
{
    const struct restart_policy *policy = e->s->spec.task.restart;
    uint64_t max = restart_attempts_max(e->s);

    r->code = WHY_GIVEN_UP;
    explain_text(e, &r->err, "%s", dead->status.err);
    if (policy != NULL && policy->condition != RESTART_NONE && max != 0 &&
        dead->status.state != TASK_COMPLETE)
        explain_text(e, &r->message,
                     "%.*s; restart limit reached (%" PRIu64
                     " attempt%s); update the service to retry",
                     EXPLAIN_ERR(what_failed(dead)), max, max == 1 ? "" : "s");
    else
        explain_text(e, &r->message,
                     "the task ended (%.*s) and is not restarted: the restart condition is %s",
                     EXPLAIN_ERR(what_failed(dead)),
                     enum_text(&restart_condition_names,
                               (int)(policy == NULL ? RESTART_ANY : policy->condition)));
}

/* It has ended, or its node is gone. */
static void explain_dead(struct explainer *e, struct why_reason *r, const struct subject *of)
{
    struct restart again = restart_decide(&e->p, e->s, of->task);

    if (task_is_kept_stopped(of->task) && !again.allowed) {
        r->code = WHY_GIVEN_UP;
        explain_text(e, &r->message, "%s",
                     "a program has stopped it through docker.sock, and not started it again; "
                     "deploy the stack to start it");
        return;
    }
    if (!task_state_is_terminal(of->task->status.state)) {
        if (!explain_tied(e, r, of->task))
            explain_lost(e, r, again);
        return;
    }
    if (!again.allowed) {
        explain_given_up(e, r, of->task);
        return;
    }
    r->until = again.at;
    note_attempts(e, r, again.count);
    explain_back_off(e, r, of->task);
}

static bool lacks_port(const struct service *s)
{
    for (size_t i = 0; i < s->endpoint.ports.count; i++)
        if (port_lacks_number(s, &s->endpoint.ports.items[i]))
            return true;
    return false;
}

static void explain_allocation(struct explainer *e, struct why_reason *r, const struct task *t)
{
    if (str_is_empty(t->status.err)) {
        r->code = WHY_WAITS_FOR_MANAGERS;
        explain_text(e, &r->message, "waiting for addresses and ports");
        return;
    }
    explain_text(e, &r->err, "%s", t->status.err);
    r->code = lacks_port(e->s) ? WHY_NO_FREE_PORT : WHY_NO_FREE_ADDRESS;
    explain_text(e, &r->message, "%s: %.*s",
                 lacks_port(e->s) ? "no free port to publish" : "no free address",
                 EXPLAIN_ERR(t->status.err));
}

/* Explains why task `t` is still pending. Checking the nodes is skipped if the previous unplaced
 * replica has the same version of the spec; the explanation for that replica is reused. */
static void explain_pending(struct explainer *e, struct why_reason *r, const struct task *t)
{
    struct why_reason *like = NULL;
    const struct task *other = NULL;

    if (schedule_is_waiting(t) || schedule_is_tied(t)) {
        r->code = schedule_is_tied(t) ? WHY_WAITS_FOR_VOLUME : WHY_WAITS_FOR_PREDECESSOR;
        explain_text(e, &r->message, "%s", t->status.err);
        if (schedule_is_tied(t))
            add_kept_volumes(e, r, t);
        return;
    }
    if (e->misplaced > 0) {
        like = &e->out->slots.items[e->misplaced - 1];
        other = plan_get_task(&e->p, &like->task_id);
    }
    if (other == NULL || !id_is_none(&t->node_id) || !id_is_none(&other->node_id) ||
        other->spec_version != t->spec_version) {
        explain_placement(e, r, t);
        if (id_is_none(&t->node_id))
            e->misplaced = e->out->slots.count;
        return;
    }
    r->code = like->code;
    explain_text(e, &r->message, "%s", like->message);
    for (size_t i = 0; i < like->filters.count; i++) {
        struct why_filter *f = LIST_ADD(&r->filters);

        if (f == NULL || fields_copy(&why_filter_type, &like->filters.items[i], f) < 0)
            e->p.err = -ENOMEM;
    }
}

static bool waits_for_predecessor(struct explainer *e, const struct subject *of)
{
    return of->previous != NULL && of->previous->status.state >= TASK_ASSIGNED &&
           !task_is_dead(&e->p, of->previous);
}

static void explain_waiting(struct explainer *e, struct why_reason *r, const struct subject *of)
{
    const struct node *n;

    if (of->task->start_after > e->p.now.wall) {
        r->until = of->task->start_after;
        note_attempts(e, r, of->task->restart_count);
        explain_back_off(e, r, of->previous);
        return;
    }
    n = plan_get_node(&e->p, &of->previous->node_id);
    r->code = WHY_WAITS_FOR_PREDECESSOR;
    explain_text(e, &r->message, "ready; starts when the previous task on %s has stopped",
                 explain_node_name(n));
}

/* The node of `rival` is down. */
static void explain_rival(struct explainer *e, struct why_reason *r, const struct task *rival)
{
    const struct node *n = plan_get_node(&e->p, &rival->node_id);
    const char *name = explain_node_name(n);
    const char *until = "its lease ends, 20s after the last node was lost or has returned";

    if (n->description.stopped && !rival->lease.guards_share)
        until = "the daemon of that node is started again";
    else if (!lease_is_enforced(rival))
        until = nodes_count_managers(e->p.store) < 3
                    ? "that node returns, since the cluster has fewer than three managers"
                    : "that node returns";
    else if (n->status.was_lost_with_others)
        until = "that node returns, or the other nodes that are down return or are removed";
    r->code = WHY_WAITS_FOR_PREDECESSOR;
    explain_text(
        e, &r->message,
        "the previous task on %s may still write to its share, so this one waits until %s. "
        "If %s is switched off, run `shoal node rm %s%s`. If two writers are safe, set the "
        "label " LABEL_VOLUME_TWO_WRITERS "=true",
        name, until, name, name, n->description.stopped ? " --force" : "");
}

/* What the node has to do: "waiting 5s for h1 to ..". */
static const char *operation_of(const struct task *t)
{
    bool probed = t->spec.container != NULL && t->spec.container->health != NULL;

    if (t->status.state < TASK_ACCEPTED)
        return "accept it";
    if (t->status.state < TASK_READY)
        return "prepare it (image, networks, volumes)";
    return probed ? "start it and pass its first health check" : "start it";
}

/* Completes the sentence: what happened to the slot's previous task. */
static void add_history(struct explainer *e, struct why_reason *r, const struct subject *of)
{
    const struct task *before = of->previous;
    const struct node *n = before == NULL ? NULL : plan_get_node(&e->p, &before->node_id);
    char sentence[SENTENCE_LEN_MAX];

    if (before == NULL || str_is_empty(r->message) ||
        before->spec_version != of->task->spec_version)
        return;
    (void)snprintf(sentence, sizeof(sentence), "%s", r->message);
    if (!task_state_is_terminal(before->status.state) && task_is_dead(&e->p, before)) {
        r->code = r->code == WHY_WAITS_FOR_NODE ? WHY_NODE_LOST : r->code;
        explain_text(e, &r->message, "%s; replaces the task lost with %s", sentence,
                     explain_node_name(n));
    } else if (!str_is_empty(before->status.err) && str_is_empty(r->err)) {
        explain_text(e, &r->err, "%s", before->status.err);
        explain_text(e, &r->message, "%s; the previous task failed: %.*s", sentence,
                     EXPLAIN_ERR(before->status.err));
    }
}

static void explain_node_work(struct explainer *e, struct why_reason *r, const struct task *t)
{
    char elapsed[DURATION_TEXT_MAX];

    explain_duration(e->p.now.wall - t->status.timestamp, elapsed);
    r->code = is_missing_image(t) ? WHY_IMAGE_MISSING : WHY_WAITS_FOR_NODE;
    if (!str_is_empty(t->status.err)) {
        explain_text(e, &r->err, "%s", t->status.err);
        explain_text(e, &r->message, "%s has been retrying for %s: %.*s", r->node, elapsed,
                     EXPLAIN_ERR(t->status.err));
    } else if (t->status.state == TASK_PREPARING && !str_is_empty(t->status.message) &&
               strcmp(t->status.message, "preparing") != 0) {
        explain_text(e, &r->message, "%s has been preparing it for %s: %.*s", r->node, elapsed,
                     EXPLAIN_ERR(t->status.message));
    } else {
        explain_text(e, &r->message, "waiting %s for %s to %s", elapsed, r->node, operation_of(t));
    }
    if (restart_attempts_max(e->s) != 0 && t->restart_count > 0)
        note_attempts(e, r, t->restart_count);
}

static void explain_running(struct explainer *e, struct why_reason *r, const struct task *t)
{
    enum update_state state =
        e->s->update_status == NULL ? UPDATE_NONE : e->s->update_status->state;

    if (!t->status.healthy) {
        r->code = WHY_WAITS_FOR_HEALTH;
        explain_text(e, &r->message, "runs on %s, but its health check does not pass", r->node);
        return;
    }
    r->code = WHY_OUTDATED;
    explain_text(e, &r->message, "%s on %s; %s",
                 t->is_restart_wanted ? "still runs" : "still runs the previous version", r->node,
                 state == UPDATE_PAUSED || state == UPDATE_ROLLBACK_PAUSED ? "the update is paused"
                 : update_awaits_member(e->s)                              ? update_obstacle(e->s)
                 : canary_is_active(e->s) ? "it stays until the canaries are promoted"
                                          : "it waits for its turn");
}

static void explain_fetching(struct explainer *e, struct why_reason *r, const struct task *fetcher)
{
    const char *err = prepull_error(e->s, fetcher);
    char text[PREPULL_TEXT_MAX];

    prepull_describe(&e->p, e->s, fetcher, text);
    r->code = str_is_empty(err) ? WHY_WAITS_FOR_NODE : WHY_IMAGE_MISSING;
    explain_text(e, &r->err, "%s", err);
    explain_text(e, &r->message, "still runs the previous version; %s", text);
}

static void explain_not_ready(struct explainer *e, struct why_reason *r, const struct task *t)
{
    r->code = WHY_NOT_READY;
    explain_text(e, &r->err, "%s", t->status.err);
    explain_text(e, &r->message, "runs on %s, but receives no connections: %.*s", r->node,
                 EXPLAIN_ERR(t->status.err));
}

static void explain_containers(struct explainer *e, struct why_reason *r, const struct task *t)
{
    r->code = t->status.cause == TASK_CAUSE_SIDECAR ? WHY_WAITS_FOR_SIDECAR
              : t->status.cause == TASK_CAUSE_RIVAL ? WHY_WAITS_FOR_PREDECESSOR
                                                    : WHY_WAITS_FOR_NODE;
    explain_text(e, &r->message, "%s is %.*s", r->node, EXPLAIN_ERR(t->status.message));
}

static void explain_unconfirmed(struct explainer *e, struct why_reason *r)
{
    r->code = WHY_WAITS_FOR_NODE;
    explain_text(e, &r->message, "%s has not reported since the managers started", r->node);
}

/* Of a slot that has not converged. */
static void explain_slot(struct explainer *e, struct why_reason *r, const struct subject *of)
{
    const struct task *t = of->task;
    bool held = t->desired_state == TASK_READY &&
                (t->start_after > e->p.now.wall || waits_for_predecessor(e, of));
    const struct task *rival =
        t->desired_state == TASK_READY ? lease_find_rival(&e->p, t, e->tasks) : NULL;

    if (rival != NULL && !of->slot->live_is_dead && t->status.state >= TASK_ASSIGNED &&
        task_is_dead(&e->p, rival)) {
        explain_rival(e, r, rival);
        return;
    }
    if (of->slot->live_is_dead)
        explain_dead(e, r, of);
    else if (t->status.state < TASK_PENDING)
        explain_allocation(e, r, t);
    else if (t->status.state < TASK_ASSIGNED)
        explain_pending(e, r, t);
    else if (node_is_unconfirmed(plan_get_node(&e->p, &t->node_id)))
        explain_unconfirmed(e, r);
    else if (held)
        explain_waiting(e, r, of);
    else if (t->status.cause == TASK_CAUSE_READINESS && !str_is_empty(t->status.err))
        explain_not_ready(e, r, t);
    else if ((t->status.cause == TASK_CAUSE_SIDECAR || t->status.cause == TASK_CAUSE_RIVAL ||
              t->status.cause == TASK_CAUSE_STOPPING || t->status.cause == TASK_CAUSE_HOOKS) &&
             !str_is_empty(t->status.message))
        explain_containers(e, r, t);
    else if (t->status.state < TASK_RUNNING)
        explain_node_work(e, r, t);
    else if (of->fetcher != NULL)
        explain_fetching(e, r, of->fetcher);
    else
        explain_running(e, r, t);
    if (!held && !of->slot->live_is_dead && r->code != WHY_WAITS_FOR_VOLUME &&
        t->status.state < TASK_RUNNING)
        add_history(e, r, of);
}

static bool has_converged(const struct explainer *e, const struct slot *slot, const struct task *t)
{
    if (slot->is_done)
        return true;
    return !slot->live_is_dead && t->status.state == TASK_RUNNING && t->status.healthy &&
           !node_is_unconfirmed(plan_get_node(&e->p, &t->node_id)) &&
           (service_is_job(&e->s->spec) ||
            !update_is_dirty(e->s, t, plan_get_node(&e->p, &t->node_id)));
}

/* With success, and for good. */
static bool has_completed(struct explainer *e, const struct task *t)
{
    const struct restart_policy *policy = e->s->spec.task.restart;

    return !service_is_job(&e->s->spec) && t->status.state == TASK_COMPLETE && policy != NULL &&
           policy->condition != RESTART_ANY &&
           !update_is_dirty(e->s, t, plan_get_node(&e->p, &t->node_id));
}

static void add_slot(struct explainer *e, const struct subject *of)
{
    struct why_reason *r;

    if (e->out->slots.count == WHY_SLOTS_MAX) {
        e->out->slots_left_out++;
        return;
    }
    r = LIST_ADD(&e->out->slots);
    if (r == NULL) {
        e->p.err = -ENOMEM;
        return;
    }
    r->slot = of->task->slot;
    r->task_id = of->task->id;
    r->node_id = of->task->node_id;
    r->state = of->task->status.state;
    r->since = of->task->status.timestamp;
    if (!id_is_none(&r->node_id))
        explain_text(e, &r->node, "%s", explain_node_name(plan_get_node(&e->p, &r->node_id)));
    explain_slot(e, r, of);
}

/* --- All slots */

/* The newest task of the slot that is not meant to run; `tasks` are ordered by age. */
static const struct task *previous_of(const struct task *const *tasks, size_t count)
{
    for (size_t i = count; i > 0; i--)
        if (!task_is_live(tasks[i - 1]))
            return tasks[i - 1];
    return NULL;
}

static bool is_of_slot(const struct task *t, const struct slot *slot)
{
    return t->slot == slot->number && (t->slot != 0 || id_equal(&t->node_id, &slot->node_id));
}

/* Slots and tasks have the same order. */
static void explain_slots(struct explainer *e, const struct slots *slots)
{
    const struct prepull prepull = prepull_read(&e->p, e->s, slots);
    size_t begin = 0, completed = 0;

    for (size_t i = 0; i < slots->count && e->p.err == 0; i++) {
        struct subject of = { .slot = &slots->items[i] };
        size_t end;

        while (begin < e->tasks.count && !is_of_slot(e->tasks.items[begin], of.slot))
            begin++;
        if (begin == e->tasks.count)
            break;
        end = slot_end(&e->tasks, begin);
        of.task = plan_get_task(&e->p, &of.slot->live);
        of.previous = plan_get_task(&e->p, &of.slot->older); /* it counts if its node is lost */
        if (of.previous == NULL || !task_is_dead(&e->p, of.previous))
            of.previous = previous_of(e->tasks.items + begin, end - begin);
        of.fetcher = prepull_lacking(&e->p, e->s, &prepull, of.slot);
        if (of.task != NULL && has_completed(e, of.task))
            completed++;
        else if (of.task != NULL && !has_converged(e, of.slot, of.task))
            add_slot(e, &of);
        begin = end;
    }
    if (completed > 0)
        explain_reason(
            e, WHY_COMPLETED, "%zu task%s ended with exit status 0; the restart condition is %s",
            completed, completed == 1 ? "" : "s",
            enum_text(&restart_condition_names, (int)e->s->spec.task.restart->condition));
}

/* --- The service */

/* The number of replicas differs from the spec until the leader has reconciled the service. */
static void explain_replicas(struct explainer *e, const struct slots *slots)
{
    const struct replicated *mode = e->s->spec.mode.replicated;
    uint64_t wanted = mode == NULL || mode->replicas == NULL ? 1 : *mode->replicas;
    uint64_t live = slots_count_live(slots);

    if (service_is_global(&e->s->spec) || service_is_job(&e->s->spec) || e->s->skips_run)
        return;
    if (wanted == 0)
        explain_reason(e, WHY_SCALED_TO_ZERO, "the service is scaled to 0 tasks");
    if (canary_is_active(e->s) && !service_has_members(&e->p, e->s))
        wanted += canary_count(&e->s->spec);
    if (live != wanted)
        explain_reason(e, WHY_WAITS_FOR_MANAGERS,
                       "%" PRIu64 " tasks wanted, %" PRIu64 " exist; waiting for the leader",
                       wanted, live);
}

/* A global service without a task: why each node is unsuitable. */
static void explain_no_slots(struct explainer *e, const struct slots *slots)
{
    struct task probe = { .service_id = e->s->id,
                          .spec = e->s->spec.task, /* borrowed, like the others */
                          .labels = e->s->spec.labels,
                          .ports = e->s->endpoint.ports };

    if (service_is_global(&e->s->spec) && slots_count_live(slots) == 0 && !e->s->skips_run &&
        !periodic_is_waiting(&e->p, e->s))
        explain_placement(e, explain_service_reason(e, WHY_NO_SUITABLE_NODE), &probe);
}

static void explain_stopping(struct explainer *e)
{
    const struct task *first = NULL;
    struct why_reason *r;
    size_t count = 0;

    for (size_t i = 0; i < e->tasks.count; i++) {
        const struct task *t = e->tasks.items[i];

        if (task_is_live(t) || t->status.state < TASK_ASSIGNED || task_is_dead(&e->p, t))
            continue;
        first = first == NULL ? t : first;
        count++;
    }
    if (first == NULL)
        return;
    r = explain_service_reason(e, WHY_STOPPING);
    r->task_id = first->id;
    r->node_id = first->node_id;
    explain_text(e, &r->node, "%s", explain_node_name(plan_get_node(&e->p, &first->node_id)));
    explain_text(e, &r->message, "%zu task%s still stopping (for example on %s)", count,
                 count == 1 ? "" : "s", r->node);
}

/* The leader updates the proxy up to two seconds after a service is published. */
static void explain_routes(struct explainer *e)
{
    const int rc = admit_https_lacks_names(e->p.store, e->s);

    if (rc < 0)
        e->p.err = rc;
    else if (rc > 0)
        explain_reason(e, WHY_WAITS_FOR_MANAGERS,
                       "it lacks a published host name; waiting for the leader to add the route");
}

static bool is_note(enum why_code code)
{
    return code == WHY_SCALED_TO_ZERO || code == WHY_ROLLED_BACK || code == WHY_REBALANCING ||
           code == WHY_SCHEDULED || code == WHY_RUN || code == WHY_AUTOSCALED ||
           code == WHY_FOLLOWING || code == WHY_COMPLETED || code == WHY_UNUSED_RULE ||
           code == WHY_NODE_CONDITION || code == WHY_PRIMARY;
}

static void conclude(struct explainer *e, const struct slots *slots)
{
    struct service_why *out = e->out;
    uint64_t wrong = out->slots.count + out->slots_left_out;

    out->as_desired = wrong == 0;
    for (size_t i = 0; i < out->reasons.count; i++)
        out->as_desired = out->as_desired && is_note(out->reasons.items[i].code);
    if (out->as_desired)
        explain_text(e, &out->message, "the service has converged");
    else if (wrong == 0)
        explain_text(e, &out->message,
                     "its tasks are up to date, but the service is still waiting");
    else
        explain_text(e, &out->message, "%" PRIu64 " of %zu tasks %s not converged", wrong,
                     slots_count_live(slots), wrong == 1 ? "has" : "have");
}

int explain_service(const struct store *s, wall_ns now, const struct id *service,
                    struct service_why *out)
{
    struct service_why why = { 0 };
    struct explainer e = { .s = store_service(s, service), .out = &why };
    struct slots slots;
    int rc;

    if (e.s == NULL)
        return ERR_NOT_FOUND;
    plan_init(&e.p, s, (struct control_time){ .wall = now }, NULL); /* it makes nothing */
    why.service_id = e.s->id;
    explain_text(&e, &why.name, "%s", e.s->spec.name);
    explain_problems(&e);
    if (work_begin(WORK_EXPLAIN, service, e.s->spec_version)) {
        slots = slots_of(&e.p, e.s);
        e.tasks = tasks_by_slot(&e.p, service);
        explain_replicas(&e, &slots);
        explain_no_slots(&e, &slots);
        explain_update(&e, &slots);
        explain_routes(&e);
        explain_stopping(&e);
        explain_leaving(&e, &slots);
        explain_policies(&e, &slots);
        explain_rules(&e);
        explain_primary(&e);
        if (e.p.err == 0)
            explain_slots(&e, &slots);
        conclude(&e, &slots);
    } else {
        explain_text(&e, &why.message, "%s", work_quarantine_text(WORK_EXPLAIN));
    }
    work_end();
    rc = e.p.err;
    plan_deinit(&e.p);
    fields_deinit(&why_reason_type, &e.spare);
    if (rc < 0)
        fields_deinit(&service_why_type, &why);
    else
        *out = why;
    return rc;
}
