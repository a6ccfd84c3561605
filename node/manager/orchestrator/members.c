/* Finds the state of each member of a service, and decides whether one of them may stop. The first rule that
 * applies wins:
 *
 *   1. A member that does not serve may stop, because nothing is lost.
 *   2. The service's label allows every stop. For one update or one drain, a label waives only the missing members.
 *   3. No member stops while another is missing, is leaving, or has only just started. A program without a health
 *      check is ready long before it has joined its cluster, and a broken version may take seconds to crash.
 *   4. A primary waits for the other members that are about to move, so that its role passes on only once. */
#include "node/manager/orchestrator/members.h"

#include <errno.h>
#include <inttypes.h>
#include <string.h>

#include "node/manager/orchestrator/handover.h"
#include "node/manager/orchestrator/replace.h"
#include "node/manager/plan/nodes.h"
#include "node/manager/scheduler/constraint.h"

#define PATIENCE_NS         (60 * (int64_t)NS_PER_S) /* after that, the user learns how to force a stop */
#define MAINTENANCE_POLL_NS ((int64_t)NS_PER_S) /* the steps of a run wake no service */

/* --- The label */

bool service_ignores_quorum(const struct service *s)
{
    return label_is_true(&s->spec.labels, LABEL_IGNORE_QUORUM);
}

bool update_ignores_quorum(const struct service *s)
{
    return strcmp(str_or_empty(str_map_get(&s->spec.labels, LABEL_IGNORE_QUORUM)), "once") == 0;
}

void update_forget_ignored_quorum(struct plan *p, const struct id *service_id)
{
    struct service *s = update_ignores_quorum(plan_get_service(p, service_id))
                            ? plan_edit_service(p, service_id)
                            : nullptr;

    if (s != nullptr)
        str_map_remove(&s->spec.labels, LABEL_IGNORE_QUORUM);
}

/* --- The state of one member */

static const struct volume *claim_of(struct plan *p, const struct service *s, uint64_t slot)
{
    const struct wanted_volumes all = data_of_slot(p, s, slot);

    for (size_t i = 0; i < all.count; i++) {
        const struct volume *v = all.items[i].is_cache || all.items[i].is_of_replicas
                                     ? nullptr
                                     : volume_named(p, all.items[i].name);

        if (v != nullptr && v->state != VOLUME_UNBOUND)
            return v;
    }
    return nullptr;
}

static bool serves(struct plan *p, const struct task *t)
{
    return t != nullptr && task_is_live(t) && task_is_ready(t) && !task_is_dead(p, t);
}

static bool is_being_stopped(struct plan *p, const struct member *m)
{
    const struct node *n = plan_get_node(p, &m->task->node_id);

    return n->description.is_departing || n->description.stopped || node_is_unconfirmed(n) ||
           m->task->order != TASK_ORDER_NONE || handover_of(p, m->task) >= HANDOVER_STOP;
}

static enum member_state state_of(struct plan *p, const struct service *s, const struct slot *slot,
                                  const struct member *m, bool has_run)
{
    if (serves(p, plan_get_task(p, &slot->older)))
        return MEMBER_LEAVING;
    if (!serves(p, m->task))
        return has_run || (m->volume != nullptr && m->volume->state != VOLUME_NEW) ? MEMBER_MISSING
                                                                                   : MEMBER_NEW;
    if (is_being_stopped(p, m))
        return MEMBER_LEAVING;
    return replace_proven_at(p, s, m->task) == 0 || replace_proven_at(p, s, m->task) > p->now.wall
               ? MEMBER_SETTLING
               : MEMBER_SERVING;
}

/* The software of a global service still counts on the member of a drained node. */
static bool is_wanted(struct plan *p, const struct service *s, const struct slot *slot)
{
    const struct node *n = plan_get_node(p, &slot->node_id);
    const struct placement *placement = s->spec.task.placement;

    if (!service_is_global(&s->spec))
        return !id_is_none(&slot->live);
    return n != nullptr && (placement == nullptr || constraints_hold(&placement->constraints, n));
}

static void add_member(struct plan *p, const struct service *s, struct tasks_view of_slot,
                       struct members *all)
{
    const struct slots one = slots_of_sorted(p, s, of_slot);
    struct member m = { .task = of_slot.items[of_slot.count - 1] };
    bool has_run = false;

    if (one.count == 0 || !is_wanted(p, s, one.items))
        return;
    for (size_t i = 0; i < of_slot.count; i++)
        has_run = has_run || task_slot_has_run(of_slot.items[i]);
    if (!id_is_none(&one.items->live))
        m.task = plan_get_task(p, &one.items->live);
    m.volume = claim_of(p, s, one.items->number);
    m.node = plan_get_node(p, m.volume != nullptr ? &m.volume->node_id : &m.task->node_id);
    m.state = state_of(p, s, one.items, &m, has_run);
    all->items[all->count++] = m;
}

struct members members_of(struct plan *p, const struct service *s)
{
    const struct tasks_view tasks =
        service_has_members(p, s) ? tasks_by_slot(p, &s->id) : (struct tasks_view){};
    struct members all = {};

    if (tasks.count > 0 &&
        (all.items = arena_alloc(&p->arena, tasks.count, sizeof(*all.items))) == nullptr)
        p->err = -ENOMEM;
    for (size_t i = 0, end; all.items != nullptr && i < tasks.count; i = end) {
        end = slot_end(&tasks, i);
        add_member(p, s, (struct tasks_view){ tasks.items + i, end - i }, &all);
    }
    return all;
}

struct errmsg member_name(const struct member *m)
{
    struct errmsg name;

    if (m->task->slot == 0)
        errmsg_set(&name, 0, "%.100s on %.64s", m->task->service_name, node_name(m->node));
    else
        errmsg_set(&name, 0, "%.100s.%" PRIu64, m->task->service_name, m->task->slot);
    return name;
}

static const struct member *find(const struct members *all, const struct task *t)
{
    for (size_t i = 0; i < all->count; i++)
        if (t->slot != 0 ? all->items[i].task->slot == t->slot
                         : id_equal(&all->items[i].task->node_id, &t->node_id))
            return &all->items[i];
    return nullptr;
}

/* --- Where they are */

size_t members_on(const struct members *all, const struct id *node)
{
    size_t count = 0;

    for (const struct member *m = all->items; m != nullptr && m < all->items + all->count; m++)
        count += (m->node != nullptr && id_equal(&m->node->id, node)) ||
                 (m->volume != nullptr && m->volume->move != nullptr &&
                  id_equal(&m->volume->move->copy.node_id, node));
    return count;
}

size_t members_of_group_on(struct plan *p, const struct group *g, const struct id *node)
{
    size_t count = 0;

    for (size_t i = 0; i < g->service_count; i++) {
        const struct members all = members_of(p, plan_get_service(p, &g->services[i]));

        count += members_on(&all, node);
    }
    return count;
}

static bool is_drained_for_reboot(const struct plan *p, const struct node *n)
{
    return n != nullptr && n->spec.availability == AVAILABILITY_DRAIN &&
           !drain_moves_copies(p->store, n);
}

/* If members share the node, the first one stays, and the others leave before the reboot. */
static bool stays(const struct plan *p, const struct members *all, const struct member *m)
{
    if (!is_drained_for_reboot(p, m->node))
        return false;
    for (const struct member *other = all->items; other < m; other++)
        if (other->node == m->node)
            return false;
    return true;
}

bool volume_reboots_in_place(struct plan *p, const struct volume *v)
{
    const struct group g = is_drained_for_reboot(p, plan_get_node(p, &v->node_id))
                               ? group_to_move(p, v)
                               : (struct group){};

    for (size_t i = 0; i < g.service_count; i++) {
        const struct members all = members_of(p, plan_get_service(p, &g.services[i]));

        for (size_t k = 0; k < all.count; k++)
            if (all.items[k].volume != nullptr && group_has(&g, all.items[k].volume) &&
                stays(p, &all, &all.items[k]))
                return true;
    }
    return false;
}

bool task_reboots_in_place(struct plan *p, const struct task *t)
{
    struct members all;

    if (!task_is_live(t) || !is_drained_for_reboot(p, plan_get_node(p, &t->node_id)))
        return false;
    if (task_is_tied(p, t))
        return volume_reboots_in_place(p, task_tying_volume(p, t));
    all = members_of(p, plan_get_service(p, &t->service_id));
    return find(&all, t) != nullptr && stays(p, &all, find(&all, t));
}

/* --- The budget */

bool members_have_majority(const struct members *all)
{
    size_t serving = 0;

    for (size_t i = 0; i < all->count; i++)
        serving += all->items[i].state > MEMBER_MISSING;
    return 2 * serving > all->count;
}

static bool is_about_to_move(struct plan *p, const struct service *s, const struct member *m)
{
    const struct volume_move *move = m->volume == nullptr ? nullptr : m->volume->move;

    if (m->volume != nullptr)
        return move != nullptr && !move_awaits_shorter_pause(move);
    return replace_cause_to_begin(p, s, m->task) == REPLACE_DRAIN;
}

static enum stop_answer wait_for(const struct member *other, const char *state, struct errmsg *why)
{
    errmsg_set(why, 0, "member %.170s %s", member_name(other).text, state);
    return STOP_WAITS;
}

/* Whether the member's task follows a planned stop, and nothing has gone wrong with it so far. */
static bool is_on_its_way(struct plan *p, const struct service *s, const struct member *m)
{
    const struct succession *after = &m->task->succession;

    return after->cause != REPLACE_NO_CAUSE && after->cause != REPLACE_LOST &&
           m->task->running_since == 0 && !task_is_dead(p, m->task) && m->node != nullptr &&
           !node_is_down(m->node) && p->now.wall < after->since + PATIENCE_NS + update_monitor(s);
}

static const struct maintenance *running_maintenance(const struct plan *p)
{
    const struct maintenance *run =
        object_maintenance(store_first(p->store, OBJECT_MAINTENANCE, &(struct store_iter){}));

    return run != nullptr && run->state == MAINTENANCE_RUNNING ? run : nullptr;
}

static struct errmsg way_to_force(struct plan *p, const struct service *s, const struct member *own)
{
    const struct node *n = plan_get_node(p, &own->task->node_id);
    struct errmsg way = { "stop this run, and repeat it with --force" };

    if (running_maintenance(p) != nullptr)
        return way;
    if (node_is_drained(n))
        errmsg_set(&way, 0, "run `shoal node update --ignore-quorum %.64s`", node_name(n));
    else if (is_about_to_move(p, s, own))
        errmsg_set(&way, 0, "give the service the label " LABEL_IGNORE_QUORUM "=true meanwhile");
    else
        errmsg_set(&way, 0, "run `shoal service update --ignore-quorum %.100s`", s->spec.name);
    return way;
}

static struct errmsg describe_missing(const struct member *m)
{
    struct errmsg text;

    if (m->node != nullptr && node_is_down(m->node))
        errmsg_set(&text, 0, "member %.170s is on %.64s, which is down", member_name(m).text,
                   node_name(m->node));
    else
        errmsg_set(&text, 0, "member %.170s does not serve", member_name(m).text);
    return text;
}

bool member_is_away(struct plan *p, const struct task *t, struct errmsg *why)
{
    const struct members all = t->status.state < TASK_ASSIGNED
                                   ? members_of(p, plan_get_service(p, &t->service_id))
                                   : (struct members){};
    const struct member *m = find(&all, t);

    if (m == nullptr || m->volume == nullptr || m->node == nullptr || !node_is_down(m->node))
        return false;
    *why = describe_missing(m);
    return true;
}

/* Says whether `other` is in the way of the stop of `own`. */
static enum stop_answer ask(struct plan *p, const struct service *s, const struct members *all,
                            const struct member *own, const struct member *other,
                            struct errmsg *why)
{
    if (other->state == MEMBER_NEW)
        return STOP_ALLOWED;
    if (other->state == MEMBER_MISSING && is_on_its_way(p, s, other))
        return wait_for(other, "is being replaced", why);
    if (other->state == MEMBER_MISSING) {
        errmsg_set(why, 0,
                   "%.270s, and one more stop could cost the majority; bring it back, or to accept "
                   "that risk, %.160s",
                   describe_missing(other).text, way_to_force(p, s, own).text);
        return STOP_REFUSED;
    }
    if (other->state == MEMBER_LEAVING)
        return wait_for(other, "is being stopped or replaced", why);
    if (other->node != own->node && stays(p, all, other)) {
        plan_wake_at(p, p->now.wall + MAINTENANCE_POLL_NS);
        return wait_for(other, "is on a node that is being rebooted", why);
    }
    if (other->state == MEMBER_SETTLING) {
        plan_wake_at(p, MAX(replace_proven_at(p, s, other->task), p->now.wall + 1));
        errmsg_set(why, 0, "member %.170s has only just started", member_name(other).text);
        return STOP_SOON;
    }
    if (!task_is_primary(p, own->task) || task_is_primary(p, other->task) ||
        !is_about_to_move(p, s, own) || !is_about_to_move(p, s, other))
        return STOP_ALLOWED;
    errmsg_set(why, 0, "member %.170s goes before the primary", member_name(other).text);
    return STOP_SOON;
}

/* An upgrade decides in an entry of its own, so a node counts from the phase before the one that stops its daemon. */
static bool is_being_upgraded(const struct plan *p, const struct node *n)
{
    const struct maintenance *run = running_maintenance(p);

    for (size_t i = 0; run != nullptr && n != nullptr && i < run->steps.count; i++)
        if (id_equal(&run->steps.items[i].node_id, &n->id))
            return run->steps.items[i].phase == NODE_STEP_FETCHING ||
                   run->steps.items[i].phase == NODE_STEP_INSTALLING;
    return false;
}

enum asker { ASKER_MOVE, ASKER_UPDATE, ASKER_MAINTENANCE };

static bool waives_missing(struct plan *p, const struct service *s, const struct task *t,
                           enum asker asker)
{
    return asker == ASKER_UPDATE
               ? update_ignores_quorum(s)
               : label_is_true(&plan_get_node(p, &t->node_id)->spec.labels, LABEL_IGNORE_QUORUM);
}

static enum stop_answer judge(struct plan *p, const struct task *t, enum asker asker,
                              struct errmsg *why)
{
    const struct service *s = plan_get_service(p, &t->service_id);
    const struct members all = serves(p, t) ? members_of(p, s) : (struct members){};
    const struct member *own = find(&all, t);
    enum stop_answer worst = STOP_ALLOWED;

    if (own == nullptr || service_ignores_quorum(s))
        return STOP_ALLOWED;
    if (asker == ASKER_UPDATE && stays(p, &all, own)) /* its successor would wait for the node */
        return wait_for(own, "is on a node that is being rebooted", why);
    for (size_t i = 0; i < all.count && worst != STOP_REFUSED; i++) {
        const struct member *other = &all.items[i];
        struct errmsg text;
        enum stop_answer answer = other == own ? STOP_ALLOWED : ask(p, s, &all, own, other, &text);

        if (answer == STOP_ALLOWED && asker != ASKER_MAINTENANCE && other != own &&
            is_being_upgraded(p, other->node)) {
            plan_wake_at(p, p->now.wall + MAINTENANCE_POLL_NS);
            answer = wait_for(other, "is on a node that is being upgraded", &text);
        }
        if (answer > worst && !(answer == STOP_REFUSED && waives_missing(p, s, t, asker))) {
            worst = answer;
            *why = text;
        }
    }
    return worst;
}

enum stop_answer members_allow_stop(struct plan *p, const struct task *t, struct errmsg *why)
{
    return judge(p, t, ASKER_MOVE, why);
}

enum stop_answer members_allow_update(struct plan *p, const struct task *t, struct errmsg *why)
{
    return judge(p, t, ASKER_UPDATE, why);
}

enum stop_answer members_allow_stops_on(struct plan *p, const struct id *node,
                                        const struct volume *v, const struct service **out_service,
                                        struct errmsg *why)
{
    struct store_iter it;

    STORE_EACH_OF_NODE (&it, p->store, node, stored) {
        const struct task *t = plan_get_task(p, &stored->id);
        const enum stop_answer answer =
            t == nullptr || (v != nullptr && task_volume_find(&t->volumes, v->name) == nullptr)
                ? STOP_ALLOWED
                : judge(p, t, v == nullptr ? ASKER_MAINTENANCE : ASKER_MOVE, why);

        if (answer != STOP_ALLOWED) {
            *out_service = plan_get_service(p, &t->service_id);
            return answer;
        }
    }
    return STOP_ALLOWED;
}
