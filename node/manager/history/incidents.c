/* Tells the loss of a node as one incident, which begins with its effect on the services.
 *
 * A node is away while it is down, or while its daemon is stopped. Each change of that is a `node`
 * notice, whose memo carries the time of the loss on to the notice of the return. An `incident`
 * notice has the same time, and its stage as its mark. So the two newest notices of a node say what
 * is left to tell, to any leader.
 *
 * Invariants:
 *   - The stages of one incident only go forward, and each is told at most once.
 *   - A loss that has interrupted a service or has caused a failover is told, however short it was.
 *   - A node that an admin has drained, upgrades or reboots is no incident for PLANNED_NS. */
#include <string.h>

#include "node/manager/history/effects.h"
#include "node/manager/history/span.h"
#include "node/manager/history/step.h"
#include "node/manager/maintenance/request.h"
#include "node/manager/plan/nodes.h"

#define INCIDENT_CODE "node_lost"
/* The mark of a `node` notice is the node's state, or this value if its daemon is stopped. */
#define MARK_STOPPED 100

#define DETECTION_NS SECONDS(4) /* from a node's last sign of life until it is marked as down */
#define RECOVERY_NS \
    SECONDS(25)               /* the first notice waits this long for the services to work again */
#define BRIEF_NS  SECONDS(15) /* a shorter loss without an effect is not told */
#define PROVEN_NS SECONDS(5)  /* a service "works again" once it has served this long */
#define FRESH_NS  MINUTES(2)  /* the effects of a loss or a return show within this time */

/* The numbers are stored. */
enum stage {
    STAGE_UNTOLD = 0,
    STAGE_STOPPED = 1,      /* the daemon is stopped, and its containers still serve */
    STAGE_AWAY = 2,         /* the node is down, and a service does not serve */
    STAGE_COVERED = 3,      /* the node is down, and all services serve */
    STAGE_BACK_IN_VAIN = 4, /* the node is back, and a service still does not serve */
    STAGE_BACK = 5,
};

/* --- The state of a node */

static bool is_away(const struct notice *state)
{
    return state != NULL && state->mark != NODE_READY;
}

static bool is_taken_away(const struct store *store, const struct node *n)
{
    const struct maintenance *m = maintenance_in_progress(store);

    for (size_t i = 0; m != NULL && i < m->steps.count; i++)
        if (id_equal(&m->steps.items[i].node_id, &n->id) &&
            m->steps.items[i].phase >= NODE_STEP_INSTALLING &&
            m->steps.items[i].phase <= NODE_STEP_RESUMING)
            return true;
    return n->spec.availability == AVAILABILITY_DRAIN;
}

/* Estimates when a node that is down has failed. Without a leader no node is marked as down, so a
 * loss that has cost the quorum began when the managers lost their leader. */
static wall_ns time_of_loss(const struct step *s, const struct node *n)
{
    const struct history *h = s->o->history;
    const int64_t period = store_the_cluster(s->seen->store)->spec.dispatcher.heartbeat_period;
    const wall_ns estimate =
        n->status.since - DETECTION_NS - MIN(period, HOURS(24)) * HEARTBEATS_UNTIL_DOWN;
    const struct notice *leaderless =
        history_newest(h, enum_text(&finding_kind_names, FINDING_NO_LEADER), &s->seen->self);

    if (notice_is(leaderless, NOTICE_BEGAN))
        return MIN(estimate, leaderless->at);
    if (leaderless != NULL && leaderless->memo.since > 0 && leaderless->at >= estimate - BRIEF_NS)
        return MIN(estimate, leaderless->memo.since);
    return estimate;
}

/* Returns whether a node that has failed at `at` continues its previous incident, because it had
 * only just returned. Otherwise a node that flaps would begin one incident after another, and
 * none would last long enough to be reported. */
static bool relapses(const struct step *s, const struct notice *last, wall_ns at)
{
    const struct notice *told;

    if (last == NULL || last->memo.since <= 0 || last->memo.is_planned ||
        at - STABLE_NS >= last->at)
        return false;
    told = history_newest(s->o->history, INCIDENT_CODE, &last->subject);
    return told == NULL || told->memo.since != last->memo.since || told->mark < STAGE_BACK_IN_VAIN;
}

static void note_state(const struct step *s, const struct node *n)
{
    const struct notice *last = history_newest(s->o->history, NOTICE_NODE, &n->id);
    const bool is_down = node_is_down(n), is_stopped = !is_down && n->description.stopped;
    struct event e = { NOTICE_NODE,     NOTICE_NODE,
                       n->id,           is_down ? SEVERITY_WARNING : SEVERITY_NOTE,
                       n->status.since, .mark = is_stopped ? MARK_STOPPED : n->status.state };

    /* A node that has returned is ready a moment before it reports that its daemon is no longer stopped. */
    if (n->status.state == NODE_UNKNOWN || (last != NULL && last->mark == e.mark) ||
        (is_stopped && is_away(last)))
        return;
    /* The state of a node does not change when its daemon stops and starts. */
    if (is_stopped || (!is_down && last != NULL && last->mark == MARK_STOPPED))
        e.at = MAX(n->updated_at, n->status.since);
    if (e.at < s->horizon)
        return;
    if (is_away(last) || (e.mark != NODE_READY && relapses(s, last, e.at))) {
        e.memo = last->memo;
    } else if (is_down || is_stopped) {
        e.memo.since = n->description.stopped ? e.at : time_of_loss(s, n);
        /* A manager that has just started cannot know how long the node has been down. */
        e.memo.is_undated = e.at - MINUTES(1) < s->seen->started_at;
        e.memo.is_planned = is_taken_away(s->seen->store, n);
    }
    /* The containers of a stopped daemon serve until the node is marked as down. */
    if (is_down && e.memo.cut_at == 0)
        e.memo.cut_at = is_away(last) ? e.at : MAX(e.memo.since, time_of_loss(s, n));
    errmsg_set(&e.message, 0, "node %.256s %s", node_name(n),
               is_down      ? "is down"
               : is_stopped ? "has stopped its daemon"
                            : "is ready");
    step_record(s, &e);
}

/* --- The incident */

/* A copy of what the history says of a node's last loss. */
struct incident {
    struct lost_node lost;
    wall_ns since;      /* 0: there was none */
    wall_ns changed_at; /* when the node was marked as away or as back */
    enum stage told;
    wall_ns told_at;
    bool is_excused; /* as planned work */
};

static struct incident incident_of(const struct step *s, const struct node *n)
{
    const struct notice *state = history_newest(s->o->history, NOTICE_NODE, &n->id), *told;
    struct incident i = { .lost = {
                              .store = s->seen->store, .history = s->o->history, .node = n } };

    if (state == NULL || state->memo.since <= 0 || state->at < state->memo.since)
        return i;
    told = history_newest(s->o->history, INCIDENT_CODE, &n->id);
    i.since = state->memo.since;
    i.changed_at = state->at;
    i.lost.cut_at = MAX(state->memo.cut_at, 0);
    i.lost.is_undated = state->memo.is_undated;
    i.lost.back_at = is_away(state) ? 0 : state->at;
    if (told != NULL && told->memo.since == i.since) {
        i.told = (enum stage)MIN(MAX(told->mark, STAGE_UNTOLD), STAGE_BACK);
        i.told_at = (wall_ns)MIN(told->order, (uint64_t)INT64_MAX);
    }
    i.is_excused = state->memo.is_planned && i.told == STAGE_UNTOLD &&
                   (!is_away(state) || !step_has_passed(s, i.since, PLANNED_NS));
    return i;
}

/* Returns the stage that is to be told now, or else the one that was told last. */
static enum stage stage_due(const struct step *s, const struct incident *i,
                            const struct effects *effects)
{
    const bool all_serve = effects->waiting == NULL;
    const wall_ns waits_from = i->told == STAGE_UNTOLD ? i->since : i->lost.cut_at;
    const bool is_overdue = i->told <= STAGE_STOPPED && step_has_passed(s, waits_from, RECOVERY_NS);

    if (all_serve && !step_has_passed(s, effects->recovered_at, PROVEN_NS))
        return i->told;
    if (i->lost.back_at == 0) {
        /* One message is enough if the services recover quickly, so the first one waits for that. */
        if (i->told <= STAGE_STOPPED && !is_overdue &&
            !(all_serve && step_has_passed(s, i->changed_at, STABLE_NS)))
            return i->told;
        if (i->lost.cut_at == 0)
            return MAX(i->told, STAGE_STOPPED);
        return MAX(i->told, all_serve ? STAGE_COVERED : STAGE_AWAY);
    }
    if (step_has_passed(s, i->lost.back_at, STABLE_NS) &&
        (all_serve || is_overdue || step_has_passed(s, i->lost.back_at, RECOVERY_NS)))
        return all_serve ? STAGE_BACK : STAGE_BACK_IN_VAIN;
    return i->told;
}

static bool is_harmless(const struct incident *i, const struct effects *effects)
{
    return i->told == STAGE_UNTOLD && i->lost.back_at != 0 &&
           i->lost.back_at - i->since < BRIEF_NS && effects->text.text[0] == '\0';
}

static void tell(const struct step *s, const struct incident *i, enum stage stage,
                 const struct effects *effects)
{
    const char *name = node_name(i->lost.node);
    /* The previous notice has already described the effect on the services. */
    const bool is_repeat = i->told == STAGE_COVERED && effects->waiting == NULL;
    struct event e = { NOTICE_INCIDENT,
                       INCIDENT_CODE,
                       i->lost.node->id,
                       effects->waiting != NULL                         ? SEVERITY_ERROR
                       : stage == STAGE_BACK && i->told != STAGE_UNTOLD ? SEVERITY_NOTE
                                                                        : SEVERITY_WARNING,
                       i->told == STAGE_UNTOLD ? i->since : s->seen->now,
                       stage,
                       .audience = TO_ALL,
                       .memo.since = i->since,
                       .remedy = effects_advise(&i->lost, effects, s->seen->health) };

    if (stage >= STAGE_BACK_IN_VAIN)
        errmsg_set(&e.message, 0, "%.63s is back after %s%s.%s", name,
                   i->lost.is_undated ? "at least " : "",
                   span_text(i->lost.back_at - i->since).text, is_repeat ? "" : effects->text.text);
    else if (i->lost.cut_at == 0)
        errmsg_set(&e.message, 0,
                   "The daemon of %.63s is stopped. Its containers keep running for now.", name);
    else
        errmsg_set(&e.message, 0, "%.63s is down.%s", name,
                   str_or(effects->text.text, i->told == STAGE_AWAY
                                                  ? " All services work again."
                                                  : " No service has lost all of its tasks."));
    step_record(s, &e);
}

static bool has_more_to_tell(const struct step *s, const struct incident *i)
{
    if (i->since == 0 || i->is_excused || i->told == STAGE_BACK)
        return false;
    if (i->lost.back_at == 0)
        return i->told == STAGE_UNTOLD ? i->changed_at >= s->horizon : i->told < STAGE_COVERED;
    /* After FRESH_NS the incident stops following a service that is still down. The service has
     * a finding of its own, whose end is reported. */
    if (i->told == STAGE_BACK_IN_VAIN)
        return !step_has_passed(s, i->changed_at, FRESH_NS);
    return i->told != STAGE_UNTOLD || !step_has_passed(s, i->changed_at, PLANNED_NS);
}

/* Adds a service that is down, although no task links it to the lost node any more. The leader
 * deletes old tasks, including the task of the lost node, once enough replacements have failed.
 * A service is left out if it had the problem before the loss, or has been changed since. */
static void add_other_outage(const struct step *s, const struct incident *i,
                             struct effects *effects)
{
    const struct finding_list *all = &s->seen->health->findings;
    const char *code = enum_text(&finding_kind_names, FINDING_SERVICE_NOT_CONVERGED);

    for (size_t k = 0; k < all->count && effects->waiting == NULL && i->lost.cut_at != 0; k++) {
        const struct service *service = all->items[k].kind == FINDING_SERVICE_NOT_CONVERGED
                                            ? store_service(s->seen->store, &all->items[k].subject)
                                            : NULL;
        const struct notice *n =
            service == NULL ? NULL : history_newest(s->o->history, code, &service->id);

        if (service != NULL && !(notice_is(n, NOTICE_BEGAN) && n->memo.since < i->since))
            effects_add_if_away(&i->lost, service, effects);
    }
}

void incidents_note(const struct step *s, const struct node *n)
{
    struct effects effects;
    struct incident i;
    enum stage stage;

    note_state(s, n);
    i = incident_of(s, n);
    if (!has_more_to_tell(s, &i))
        return;
    effects = effects_describe(&i.lost);
    if (effects.is_incomplete)
        return; /* it could give a false all-clear; the next step tries again */
    if (i.told == STAGE_AWAY)
        add_other_outage(s, &i, &effects);
    stage = stage_due(s, &i, &effects);
    if (stage > i.told && !is_harmless(&i, &effects))
        tell(s, &i, stage, &effects);
}

/* --- What a loss explains */

static enum loss loss_of(const struct step *s, const struct incident *i)
{
    const bool is_back = i->lost.back_at != 0;

    if (i->since == 0 || (is_back && step_has_passed(s, i->changed_at, FRESH_NS)))
        return LOSS_NONE;
    if (i->is_excused)
        return LOSS_PLANNED;
    /* A harmless loss is never reported, so other notices must not wait long for it. */
    if (i->told == STAGE_UNTOLD && is_back && step_has_passed(s, i->changed_at, RECOVERY_NS))
        return LOSS_NONE;
    if (i->told == STAGE_UNTOLD || (i->told == STAGE_STOPPED && !is_back && i->lost.cut_at != 0))
        return i->changed_at < s->horizon ? LOSS_NONE : LOSS_UNTOLD;
    return step_has_passed(s, MAX(i->changed_at, i->told_at), FRESH_NS) ? LOSS_OLD : LOSS_FRESH;
}

enum loss incidents_loss_of(const struct step *s, const struct id *node)
{
    const struct node *n = store_node(s->seen->store, node);
    struct incident i;

    if (n == NULL)
        return LOSS_NONE;
    i = incident_of(s, n);
    return loss_of(s, &i);
}

struct losses incidents_of_all(const struct step *s)
{
    struct losses all = { LOSS_NONE, 0 };
    struct store_iter it;

    STORE_EACH (&it, s->seen->store, OBJECT_NODE, struct node, n) {
        const struct incident i = incident_of(s, n);
        const enum loss loss = loss_of(s, &i);

        all.most = MAX(all.most, loss);
        if (loss == LOSS_OLD) /* that time has passed, so the sum cannot overflow */
            all.explain_until = MAX(all.explain_until, MAX(i.changed_at, i.told_at) + FRESH_NS);
    }
    return all;
}

enum loss incidents_loss_behind(const struct step *s, const struct service *service)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, s->seen->store, &service->id, t) {
        const struct node *n = store_node(s->seen->store, &t->node_id);
        struct incident i;
        struct absence away;

        if (n == NULL || t->running_since == 0)
            continue;
        i = incident_of(s, n);
        /* In STAGE_COVERED and STAGE_BACK, the incident has reported that all services work, so
         * it explains no outage. */
        if (i.since != 0 && !i.is_excused && i.told != STAGE_COVERED && i.told != STAGE_BACK &&
            loss_of(s, &i) != LOSS_NONE && harm_to(&i.lost, service, &away) == HARM_LASTS)
            return loss_of(s, &i);
    }
    return LOSS_NONE;
}
