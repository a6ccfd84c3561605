/* Gathers the evidence of every node, and compares the conditions that follow with the stored ones. */
#include "node/manager/liveness/conditions.h"

#include <errno.h>
#include <stdlib.h>

#include "base/collections/omap_records.h"
#include "base/time/timer_scale.h"

#define LINK_WAIT_NS (10 * NS_PER_S)
#define GOOD_NS      timer_scaled(60 * NS_PER_S)
/* Each relapse doubles GOOD_NS, the time without evidence that ends a condition, but at most this
 * many times. */
#define RELAPSES_MAX       5
#define EVACUATE_NS        (300 * NS_PER_S)
#define FAILURE_AGE_NS     (300 * NS_PER_S)
#define FAILED_SERVICES    3
#define CLOCK_OFFSET_MAX_S 60

static const enum condition_effect effects[CONDITION_KINDS] = {
    [CONDITION_LINK] = EFFECT_REASSIGN,    [CONDITION_DISK] = EFFECT_EVACUATE,
    [CONDITION_RUNTIME] = EFFECT_REASSIGN, [CONDITION_NETWORK] = EFFECT_AVOID,
    [CONDITION_MEMORY] = EFFECT_AVOID,     [CONDITION_STARTS] = EFFECT_AVOID,
    [CONDITION_CLOCK] = EFFECT_NONE,
};

struct course {
    mono_ns changed_at; /* when the evidence came or went; 0: this leader has not seen either */
    bool is_bad;
    uint8_t relapses;
};

struct seen {
    struct course courses[CONDITION_KINDS];
    /* Since when the node has been alive without a link; 0: it has a link, or is not alive. */
    mono_ns unlinked_at;
    bool has_clock;
    int64_t clock_s; /* the node's wall time when this leader's monotonic clock was at 0 */
    /* The services whose tasks have failed to start on this node but run elsewhere, since a task
     * last started here. */
    struct id failed[FAILED_SERVICES];
    size_t failed_count;
    mono_ns failed_at;
};

void conditions_clear(struct conditions *c)
{
    omap_free_records(&c->by_node);
}

void conditions_forget(struct conditions *c, const struct id *node)
{
    free(omap_remove(&c->by_node, id_slice(node)));
}

/* Returns the record of the node, which is created if needed. Returns NULL if memory runs out; the
 * caller then skips the node this time. */
static struct seen *seen_of(struct conditions *c, const struct id *node)
{
    return omap_open_record(&c->by_node, id_slice(node), sizeof(struct seen));
}

static bool has_lasted(struct plan *p, mono_ns since, mono_ns length)
{
    if (p->now.mono >= since + length)
        return true;
    p->deadline = MIN(p->deadline, since + length);
    return false;
}

/* --- Evidence */

static int64_t clock_of(wall_ns time, mono_ns now)
{
    return time / (wall_ns)NS_PER_S - (int64_t)(now / NS_PER_S);
}

void conditions_saw_clock(struct conditions *c, const struct id *node, wall_ns time, mono_ns now)
{
    struct seen *s = seen_of(c, node);

    if (s == NULL)
        return;
    s->has_clock = true;
    s->clock_s = clock_of(time, now);
}

/* Returns whether a task of the same spec runs on another node. A spec that fails on every node is
 * no evidence against one node. */
static bool runs_elsewhere(const struct store *store, const struct task *t)
{
    struct store_iter it;

    STORE_EACH_OF_SERVICE (&it, store, &t->service_id, other)
        if (other->status.state == TASK_RUNNING && other->spec_version == t->spec_version &&
            !id_equal(&other->node_id, &t->node_id))
            return true;
    return false;
}

static void count_start(struct seen *s, struct plan *p, const struct task *t,
                        const struct task_status *next)
{
    if (next->state == TASK_RUNNING || next->state == TASK_COMPLETE ||
        p->now.mono >= s->failed_at + FAILURE_AGE_NS)
        s->failed_count = 0;
    if (!task_has_failed(next) || !runs_elsewhere(p->store, t))
        return;
    s->failed_at = p->now.mono;
    for (size_t i = 0; i < s->failed_count; i++)
        if (id_equal(&s->failed[i], &t->service_id))
            return;
    if (s->failed_count < FAILED_SERVICES)
        s->failed[s->failed_count++] = t->service_id;
}

bool conditions_saw_task(struct conditions *c, struct plan *p, const struct task *t,
                         const struct task_status *next)
{
    struct seen *s = t->status.state < TASK_RUNNING ? seen_of(c, &t->node_id) : NULL;
    bool had_evidence;

    if (s == NULL)
        return false;
    had_evidence = s->failed_count == FAILED_SERVICES;
    count_start(s, p, t, next);
    return had_evidence || s->failed_count == FAILED_SERVICES;
}

/* The clock that most nodes agree on (the majority vote of Boyer and Moore); in a tie, the leader's. */
static int64_t common_clock(struct conditions *c, struct plan *p, struct objects_view nodes)
{
    int64_t own = clock_of(p->now.wall, p->now.mono), common = own;
    size_t lead = 0;

    for (size_t i = 0; i < nodes.count; i++) {
        const struct seen *s = seen_of(c, &nodes.items[i]->id);

        if (s == NULL || !s->has_clock)
            continue;
        if (lead == 0)
            common = s->clock_s;
        lead = llabs(s->clock_s - common) <= CLOCK_OFFSET_MAX_S ? lead + 1 : lead - 1;
    }
    return lead == 0 ? own : common;
}

bool conditions_trust_own_clock(struct conditions *c, const struct plan *p)
{
    const struct confirmations *links = &p->confirmations;
    size_t ready = 0, against = 0;
    struct store_iter it;

    STORE_EACH (&it, p->store, OBJECT_NODE, struct node, n) {
        const struct seen *s = n->status.state == NODE_READY ? seen_of(c, &n->id) : NULL;

        if (s == NULL)
            continue;
        ready++;
        against += s->has_clock
                       ? llabs(s->clock_s - clock_of(p->now.wall, p->now.mono)) > CLOCK_OFFSET_MAX_S
                       : links->is_linked != NULL && !links->is_linked(links->ctx, &n->id);
    }
    return ready == 1 || 2 * against <= ready;
}

struct examination {
    struct plan *p;
    const struct liveness *liveness;
    int64_t clock_s; /* the clock that most nodes agree on: see common_clock() */
    bool may_move;
    struct errmsg text;
};

/* Returns whether the node is alive, but has had no link to the leader for LINK_WAIT_NS. A node
 * that gossip has lost too does not count, because it is about to count as down. If the condition
 * is already stored, as by a former leader, the wait does not start again. */
static bool lacks_link(struct examination *e, const struct node *n, struct seen *s)
{
    const struct condition *stored = condition_find(&n->status.conditions, CONDITION_LINK);
    const struct confirmations *links = &e->p->confirmations;

    if (links->is_linked == NULL || links->is_linked(links->ctx, &n->id) ||
        n->description.stopped || !liveness_is_alive(e->liveness, &n->id)) {
        s->unlinked_at = 0;
        return false;
    }
    if (s->unlinked_at == 0)
        s->unlinked_at = e->p->now.mono;
    return (stored != NULL && !stored->is_over) || has_lasted(e->p, s->unlinked_at, LINK_WAIT_NS);
}

/* Returns the evidence that the node has this kind of condition, as text for the user, or NULL if
 * there is none. The text is valid until the next call. */
static const char *evidence_of(struct examination *e, const struct node *n, struct seen *s,
                               enum condition_kind kind)
{
    const struct condition *reported = condition_find(&n->description.problems.faults, kind);
    int64_t ahead = s->has_clock ? s->clock_s - e->clock_s : 0;

    if (kind == CONDITION_LINK && lacks_link(e, n, s))
        return "it answers probes, but has no connection to the leader";
    if (kind == CONDITION_STARTS && s->failed_count == FAILED_SERVICES &&
        !has_lasted(e->p, s->failed_at, FAILURE_AGE_NS))
        return "tasks of three services in a row did not start there, but run on other nodes";
    if (kind == CONDITION_CLOCK && llabs(ahead) > CLOCK_OFFSET_MAX_S) {
        (void)errmsg_set(&e->text, 0, "it is %lld s %s the other nodes", llabs(ahead),
                         ahead > 0 ? "ahead of" : "behind");
        return e->text.text;
    }
    return reported == NULL ? NULL : str_or_empty(reported->evidence);
}

/* --- Conditions */

static enum condition_effect effect_of(struct examination *e, const struct course *course,
                                       enum condition_kind kind)
{
    if (!course->is_bad)
        return MIN(effects[kind], EFFECT_AVOID);
    if (!e->may_move)
        return MIN(effects[kind], EFFECT_REFUSE);
    if (effects[kind] == EFFECT_EVACUATE && !has_lasted(e->p, course->changed_at, EVACUATE_NS))
        return EFFECT_REASSIGN;
    return effects[kind];
}

static void judge(struct examination *e, const struct node *n, struct seen *s,
                  enum condition_kind kind, struct condition_list *out)
{
    const struct condition *stored = condition_find(&n->status.conditions, kind);
    const char *evidence = evidence_of(e, n, s, kind);
    struct course *course = &s->courses[kind];
    struct condition *now;

    if (evidence == NULL && stored == NULL) {
        *course = (struct course){ 0 };
        return;
    }
    if (course->changed_at == 0 || course->is_bad != (evidence != NULL)) {
        if (evidence != NULL && course->changed_at != 0 && course->relapses < RELAPSES_MAX)
            course->relapses++;
        course->is_bad = evidence != NULL;
        course->changed_at = e->p->now.mono;
    }
    if (evidence == NULL && has_lasted(e->p, course->changed_at, GOOD_NS << course->relapses))
        return;
    now = condition_add(out, kind, stored == NULL ? evidence : str_or_empty(stored->evidence));
    if (now == NULL) {
        e->p->err = -ENOMEM;
        return;
    }
    now->since = stored == NULL ? e->p->now.wall : stored->since;
    now->is_over = evidence == NULL;
    now->effect = effect_of(e, course, kind);
}

static void examine(struct examination *e, const struct node *n, struct seen *s)
{
    struct node_status now = { 0 }, before = { .conditions = n->status.conditions };
    struct node *edited = NULL;

    if (n->status.state != NODE_READY)
        *s = (struct seen){ 0 };
    else
        for (enum condition_kind kind = 0; kind < CONDITION_KINDS; kind++)
            judge(e, n, s, kind, &now.conditions);
    if (e->p->err == 0 && !fields_equal(&node_status_type, &now, &before))
        edited = plan_edit_node(e->p, &n->id);
    if (edited != NULL) {
        before.conditions = edited->status.conditions;
        edited->status.conditions = now.conditions;
        now.conditions = before.conditions;
    }
    fields_deinit(&node_status_type, &now);
}

/* Returns whether at least half of the ready nodes have no serious fault. A lost link counts here
 * at once, without LINK_WAIT_NS, because links that fail together are noticed at different
 * times. */
static bool are_most_sound(struct conditions *c, struct examination *e, struct objects_view nodes)
{
    size_t ready = 0, sick = 0;

    for (size_t i = 0; i < nodes.count; i++) {
        const struct node *n = object_node(nodes.items[i]);
        struct seen *s = n->status.state == NODE_READY ? seen_of(c, &n->id) : NULL;
        bool is_sick = false;

        for (enum condition_kind kind = 0; s != NULL && kind < CONDITION_KINDS; kind++)
            is_sick = is_sick ||
                      (effects[kind] >= EFFECT_REFUSE && evidence_of(e, n, s, kind) != NULL) ||
                      s->unlinked_at != 0;
        ready += s != NULL;
        sick += is_sick;
    }
    return 2 * sick <= ready;
}

void conditions_reconcile(struct conditions *c, const struct liveness *l, struct plan *p)
{
    struct objects_view nodes = plan_all(p, OBJECT_NODE);
    struct examination e = { .p = p, .liveness = l, .clock_s = common_clock(c, p, nodes) };

    e.may_move = are_most_sound(c, &e, nodes);
    for (size_t i = 0; i < nodes.count; i++) {
        struct seen *s = seen_of(c, &nodes.items[i]->id);

        if (s != NULL)
            examine(&e, object_node(nodes.items[i]), s);
    }
}
