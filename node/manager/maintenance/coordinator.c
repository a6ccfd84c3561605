/* Takes an upgrade or a reboot of the cluster through its states. node_step.c has the phases of each node.
 *
 *     checking -> running -> done
 *        |           |-> incomplete   nodes were skipped
 *        |           `-> stopped      by a failure or a user
 *        `-> refused                  no node was changed
 *
 * Invariants:
 *   - Workers come first, then followers, then the leader. In a reboot, the nodes' primaries and
 *     volumes take precedence over that order: see struct burden.
 *   - Nodes go one at a time. Workers upgrade in parallel only once their release file has been
 *     installed successfully on another node.
 *   - After a failure no further node begins, and the run ends when the nodes in progress
 *     have finished.
 *   - A run is done only if every node is done. */
#include "node/manager/maintenance/coordinator.h"

#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/invariant.h"
#include "node/manager/claims/claims.h"
#include "node/manager/maintenance/impl.h"
#include "node/manager/maintenance/request.h"
#include "node/manager/orchestrator/members.h"
#include "node/manager/plan/leave.h"

/* --- Watches */

void coordinator_deinit(struct coordinator *c)
{
    for (size_t i = 0; i < c->count; i++)
        fields_deinit(&maintenance_answer_type, &c->watches[i].answer);
    free(c->watches);
    *c = (struct coordinator){ 0 };
}

static int follow(struct coordinator *c, const struct maintenance *m, mono_ns now)
{
    if (!id_equal(&c->run, &m->run) || c->count != m->steps.count) {
        coordinator_deinit(c);
        c->watches = calloc(m->steps.count, sizeof(*c->watches));
        if (c->watches == NULL)
            return -ENOMEM;
        c->count = m->steps.count;
        c->run = m->run;
    }
    for (size_t i = 0; i < c->count; i++) {
        const struct node_step *v = &m->steps.items[i];
        struct watch *w = &c->watches[i];

        if (id_equal(&w->node, &v->node_id) && w->phase == v->phase)
            continue;
        fields_deinit(&maintenance_answer_type, &w->answer);
        *w = (struct watch){ .node = v->node_id, .phase = v->phase, .since = now };
    }
    return 0;
}

/* Returns what a node in this phase is asked, or 0 for nothing. */
static enum command_verb verb_of(enum node_step_phase phase)
{
    static const enum command_verb verbs[] = {
        [NODE_STEP_WAITING] = COMMAND_DESCRIBE,   [NODE_STEP_FETCHING] = COMMAND_FETCH,
        [NODE_STEP_INSTALLING] = COMMAND_INSTALL, [NODE_STEP_DRAINING] = COMMAND_DESCRIBE,
        [NODE_STEP_REBOOTING] = COMMAND_REBOOT,
    };

    return (size_t)phase < ARRAY_LEN(verbs) ? verbs[phase] : 0;
}

void coordinator_heard(struct coordinator *c, const struct id *node,
                       struct maintenance_answer *answer, mono_ns now)
{
    for (size_t i = 0; i < c->count && id_equal(&answer->run, &c->run); i++) {
        struct watch *w = &c->watches[i];

        if (!id_equal(&w->node, node) || answer->verb != verb_of(w->phase))
            continue;
        fields_deinit(&maintenance_answer_type, &w->answer);
        w->answer = *answer;
        w->heard_at = now;
        *answer = (struct maintenance_answer){ 0 };
        return;
    }
}

static void send_commands(struct round *r)
{
    const struct maintenance *m = &r->next;

    for (size_t i = 0; i < m->steps.count; i++) {
        const struct node_step *v = &m->steps.items[i];
        const struct watch *w = &r->watches[i];
        struct maintenance_command command = { .run = m->run,
                                               .verb = verb_of(v->phase),
                                               .action = m->action,
                                               .source = m->source,
                                               .boot_id = v->boot_id };
        bool is_due =
            m->state == MAINTENANCE_CHECKING ? w->answer.verb == 0 : node_step_is_active(v);

        if (!is_due || command.verb == 0)
            continue;
        if (command.verb == COMMAND_FETCH || command.verb == COMMAND_INSTALL)
            command.file = &m->files.items[v->file];
        command.is_ready = command.verb == COMMAND_INSTALL && node_step_sees_ready(r, w);
        r->host->send(r->host->ctx, &v->node_id, &command);
    }
}

/* --- Which node is next */

enum rank { RANK_WORKER, RANK_FOLLOWER, RANK_LEADER, RANK_NONE };

static enum rank rank_of(const struct round *r, const struct node_step *v)
{
    const struct node *n = store_node(r->store, &v->node_id);

    if (n == NULL || !node_manages(n))
        return RANK_WORKER;
    return id_equal(&n->id, &r->host->self) ? RANK_LEADER : RANK_FOLLOWER;
}

/* True if the node is a worker whose file another node has installed with success. */
static bool may_run_in_parallel(const struct round *r, const struct node_step *v)
{
    if (r->next.action != MAINTENANCE_UPGRADE || rank_of(r, v) != RANK_WORKER)
        return false;
    for (size_t i = 0; i < r->next.steps.count; i++)
        if (r->next.steps.items[i].phase == NODE_STEP_DONE &&
            r->next.steps.items[i].file == v->file)
            return true;
    return false;
}

/* The reasons to take a node later, compared in the order of the fields. A volume has to move
 * only once if it can go to a node that has rebooted already. So nodes without volumes come
 * first, and the node of a mirror comes before the holder. */
struct burden {
    bool has_primary;     /* its role passes on only once if the other members have rebooted */
    size_t early_mirrors; /* its volumes whose mirror is on a node that has yet to reboot */
    size_t volumes;
    enum rank rank;
};

static struct burden burden_of(struct round *r, const struct node_step *v)
{
    struct burden b = { .rank = rank_of(r, v) };
    struct store_iter it;

    if (r->next.action != MAINTENANCE_REBOOT)
        return b;
    STORE_EACH_OF_NODE (&it, r->store, &v->node_id, t)
        b.has_primary = b.has_primary ||
                        (task_is_primary(&r->view, t) &&
                         service_has_members(&r->view, store_service(r->store, &t->service_id)));
    STORE_EACH (&it, r->store, OBJECT_VOLUME, struct volume, volume) {
        const struct node_step *mirror;

        if (volume->state != VOLUME_BOUND || !id_equal(&volume->node_id, &v->node_id))
            continue;
        mirror = volume_is_mirrored(volume) ? node_step_find(&r->next, volume_mirror_node(volume))
                                            : NULL;
        b.early_mirrors += mirror != NULL && mirror->phase == NODE_STEP_WAITING;
        b.volumes++;
    }
    return b;
}

static bool is_lighter(const struct burden *a, const struct burden *b)
{
    if (a->has_primary != b->has_primary)
        return b->has_primary;
    if (a->early_mirrors != b->early_mirrors)
        return a->early_mirrors < b->early_mirrors;
    return a->volumes != b->volumes ? a->volumes < b->volumes : a->rank < b->rank;
}

static struct node_step *first_waiting(struct round *r)
{
    struct burden best = { true, SIZE_MAX, SIZE_MAX, RANK_NONE };
    struct node_step *first = NULL;

    for (size_t i = 0; i < r->next.steps.count &&
                       (best.has_primary || best.volumes > 0 || best.rank != RANK_WORKER);
         i++) {
        struct node_step *v = &r->next.steps.items[i];
        struct burden b;

        if (v->phase != NODE_STEP_WAITING)
            continue;
        b = burden_of(r, v);
        if (is_lighter(&b, &best)) {
            first = v;
            best = b;
        }
    }
    return first;
}

/* --- The end */

/* Marks each node that lacks the new version as skipped. This includes a node that has joined,
 * or was downgraded, during the run. */
static void note_other_versions(struct round *r)
{
    struct store_iter it;

    STORE_EACH (&it, r->store, OBJECT_NODE, struct node, n) {
        struct node_step *v;

        if (strcmp(str_or_empty(n->description.engine.version), r->next.target) == 0)
            continue;
        v = node_step_find(&r->next, &n->id);
        if (v == NULL && r->next.steps.count == MAINTENANCE_NODES_MAX)
            round_halt(r, "%s has another version", node_name(n));
        else if (v == NULL && (v = node_step_add(&r->next, n)) == NULL)
            r->err = -ENOMEM;
        if (v != NULL && v->phase != NODE_STEP_SKIPPED)
            node_step_enter(r, v, NODE_STEP_SKIPPED,
                            "the node does not run the version of this upgrade");
    }
}

static void finish(struct round *r)
{
    struct names skipped = { 0 };

    if (!round_is_halted(r) && r->next.action == MAINTENANCE_UPGRADE)
        note_other_versions(r);
    r->next.state = round_is_halted(r) ? MAINTENANCE_STOPPED : MAINTENANCE_DONE;
    for (size_t i = 0; i < r->next.steps.count; i++)
        if (r->next.steps.items[i].phase == NODE_STEP_SKIPPED)
            names_add(&skipped, r->next.steps.items[i].name);
    if (r->next.state == MAINTENANCE_DONE && skipped.count > 0) {
        r->next.state = MAINTENANCE_INCOMPLETE;
        round_halt(r, "these nodes were skipped: %s", names_text(&skipped));
    }
}

/* --- A reconcile pass */

static void begin_next(struct round *r)
{
    size_t active = 0;
    bool is_shared = true; /* every node in progress may upgrade in parallel with others */
    struct node_step *v;

    for (size_t i = 0; i < r->next.steps.count; i++)
        if (node_step_is_active(&r->next.steps.items[i])) {
            active++;
            is_shared = is_shared && may_run_in_parallel(r, &r->next.steps.items[i]);
        }
    if (active > 0 && !is_shared)
        return;
    while (!round_is_halted(r) && (v = first_waiting(r)) != NULL) {
        const struct node *n = store_node(r->store, &v->node_id);

        if (active > 0 &&
            (!is_shared || active >= MAINTENANCE_WORKERS_MAX || !may_run_in_parallel(r, v)))
            return;
        if (n == NULL) {
            node_step_enter(r, v, NODE_STEP_UNNEEDED, "the node was removed");
        } else if (node_is_down(n)) {
            node_step_enter(r, v, NODE_STEP_SKIPPED, "the node is down");
        } else {
            is_shared = may_run_in_parallel(r, v);
            node_step_begin(r, v, n);
            active++;
        }
    }
    if (active == 0)
        finish(r);
}

static void advance(struct round *r)
{
    static const char void_text[] = "the cluster was restored from a backup since the run began";
    bool is_void = store_the_cluster(r->store)->epoch != r->next.epoch;

    if (is_void)
        round_halt(r, "%s", void_text);
    else
        send_commands(r);
    if (r->next.state == MAINTENANCE_CHECKING) {
        check_nodes(r);
        return;
    }
    for (size_t i = 0; i < r->next.steps.count; i++) {
        struct node_step *v = &r->next.steps.items[i];

        if (node_step_is_active(v) && is_void)
            node_step_give_up(r, v, void_text);
        else if (node_step_is_active(v))
            node_step_continue(r, v, &r->watches[i]);
    }
    begin_next(r);
}

/* Returns whether each step's index of a release file is in range. Later code uses these stored
 * indexes without a check. */
static bool is_sound(const struct maintenance *m)
{
    for (size_t i = 0; i < m->steps.count; i++) {
        const struct node_step *v = &m->steps.items[i];

        if (v->file >= m->files.count &&
            (m->action == MAINTENANCE_UPGRADE || v->phase == NODE_STEP_FETCHING ||
             v->phase == NODE_STEP_INSTALLING))
            return false;
    }
    return m->steps.count > 0;
}

/* Checks that the node of step `begun` was allowed to begin in this pass. */
static void check_beginning(const struct round *r, const struct node_step *begun)
{
    for (size_t i = 0; i < r->next.steps.count; i++) {
        const struct node_step *other = &r->next.steps.items[i];

        if (other->phase == NODE_STEP_WAITING && r->next.action == MAINTENANCE_UPGRADE)
            CHECK(rank_of(r, other) >= rank_of(r, begun));
        if (other != begun && node_step_is_active(other))
            CHECK(may_run_in_parallel(r, begun) && may_run_in_parallel(r, other));
    }
}

static void check_invariants(const struct round *r, const struct maintenance *before)
{
    enum maintenance_state state = r->next.state;

    if (!DCHECK_IS_ON || r->err != 0)
        return;
    for (size_t i = 0; i < before->steps.count; i++) {
        const struct node_step *v = &r->next.steps.items[i];

        if (before->steps.items[i].phase == NODE_STEP_WAITING && node_step_is_active(v)) {
            CHECK(str_is_empty(before->message)); /* the run was not halted */
            check_beginning(r, v);
        }
        CHECK(IMPLIES(node_step_is_active(v), state == MAINTENANCE_RUNNING));
        CHECK(IMPLIES(state == MAINTENANCE_DONE,
                      v->phase == NODE_STEP_DONE || v->phase == NODE_STEP_UNNEEDED));
    }
}

int coordinator_pass(struct coordinator *c, const struct coordinator_host *host, struct admit *a)
{
    const struct maintenance *m = maintenance_in_progress(a->store);
    struct round r = { .host = host, .admit = a, .store = a->store };

    if (m == NULL || !is_sound(m) || store_the_cluster(a->store) == NULL)
        return 0;
    if (follow(c, m, host->now) < 0 || fields_copy(&maintenance_type, m, &r.next) < 0)
        return -ENOMEM;
    r.watches = c->watches;
    plan_init(&r.view, a->store, (struct control_time){ .wall = a->wall }, NULL);
    advance(&r);
    r.err = r.err < 0 ? r.err : r.view.err;
    plan_deinit(&r.view);
    check_invariants(&r, m);
    if (r.err == 0 && !fields_equal(&maintenance_type, m, &r.next))
        r.err = transaction_update(a->out, OBJECT_MAINTENANCE, maintenance_object(&r.next));
    fields_deinit(&maintenance_type, &r.next);
    return r.err;
}
