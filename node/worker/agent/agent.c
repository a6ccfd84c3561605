/* node/worker/agent/agent.c - Implements the agent's pure core: it keeps a task runner for each task of
 * this node, and decides the order of their operations.
 *
 * Network rows become operations at once and in the order of the assignment, before those of task runners,
 * so that a sandbox is never made before its network is known. Task runners are visited in id order.
 * Reports are gathered for REPORT_INTERVAL_NS, so that a burst of starts is one message; what the
 * managers have not acknowledged, or have lost since, is sent again after a reconnect. */
#include "node/worker/agent/agent.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/collections/array.h"
#include "base/collections/list.h"
#include "base/collections/map.h"
#include "base/collections/omap_records.h"
#include "base/err.h"
#include "node/shared/object/allow.h"
#include "node/shared/object/assignment.h"
#include "node/shared/object/lease.h"
#include "node/shared/object/readiness.h"
#include "node/shared/object/work.h"
#include "node/worker/agent/runner.h"
#include "node/worker/agent/runner_lease.h"
#include "node/worker/agent/runner_prepull.h"
#include "node/worker/agent/runner_status.h"

/* An operation that prepares a task needs a permit, which limits the load on the host. The permit
 * expires after this time: a longer operation is waiting for a server, and causes no load. */
#define PERMIT_NS          (10 * NS_PER_S)
#define REPORT_INTERVAL_NS (20 * NS_PER_MS)
#define RUNNERS_MAX        65536
#define LEAVE_NS_MAX       (1 * NS_PER_S) /* then tasks stop although the routing is not in force */
#define DEPART_DECISION_NS \
    (12 * NS_PER_S) /* managers wait 5 s for a replacement, 5 s for routing */
#define DEPART_STOP_NS (30 * NS_PER_S)

static const char shut_down_text[] = "the node shuts down";

/* A network row on its way to the overlay; owns a copy, because rows change under it. */
struct row_operation {
    struct list link;
    uint64_t token;
    enum agent_operation_kind kind;
    struct assigned row;
};

struct agent {
    struct id node_id;
    struct rows rows;
    struct omap runners;            /* task id -> struct runner *, owned */
    struct map tokens;              /* token -> struct runner *, of operations in progress */
    struct list queued, handed_out; /* row operations: waiting, and borrowed by the last pass */
    uint64_t next_token;
    struct permit {
        uint64_t token;
        mono_ns until; /* from then on it is free */
    } permits[AGENT_OPERATIONS_MAX];

    struct agent_operation *operations; /* of the last pass */
    size_t operation_count, operation_cap;

    struct report report; /* the last one */
    uint64_t sequence, acknowledged;
    mono_ns report_at; /* earliest next report */

    uint64_t asked, confirming, routed; /* versions: to be confirmed, on the way, in force */
    bool owes_routed;                   /* `routed` is not reported on this connection */
    mono_ns stops_at; /* stops that wait for the routing of this host; 0: none does */

    bool started;
    bool is_answered;        /* the rows are the managers', not only the saved ones */
    const char *stop_reason; /* not NULL: all tasks stop, and none starts */
    bool shutting_down;
    bool says_goodbye;     /* the managers may take the node for down */
    bool has_sent_goodbye; /* on this connection */
    bool connected;
    mono_ns disconnected_at;
    mono_ns leases_kept_at, contact_counts_from;
};

/* --- Task runners */

static struct runner *find_runner(const struct agent *a, const struct id *id)
{
    return omap_get(&a->runners, id_slice(id));
}

static int add_runner(struct agent *a, const struct id *id, struct runner **out)
{
    struct runner *tr = find_runner(a, id);

    if (tr == NULL) {
        if (a->runners.count >= RUNNERS_MAX)
            return ERR_FULL;
        tr = omap_add_record(&a->runners, id_slice(id), sizeof(*tr));
        if (tr == NULL)
            return -ENOMEM;
        tr->id = *id;
        tr->acknowledged = true; /* nothing to report yet */
    }
    *out = tr;
    return 0;
}

static void remove_runner(struct agent *a, struct runner *tr)
{
    (void)omap_remove(&a->runners, id_slice(&tr->id));
    runner_deinit(tr);
    free(tr);
}

/* --- Rows */

static int queue_row(struct agent *a, enum agent_operation_kind kind, const struct assigned *row)
{
    struct row_operation *op = calloc(1, sizeof(*op));
    int rc;

    if (op == NULL)
        return -ENOMEM;
    rc = fields_copy(&assigned_type, row, &op->row);
    if (rc < 0) {
        free(op);
        return rc;
    }
    op->kind = kind;
    op->token = ++a->next_token;
    list_push_back(&a->queued, &op->link);
    return 0;
}

static void free_row_operations(struct list *head)
{
    struct list *link;

    while ((link = list_pop_front(head)) != NULL) {
        struct row_operation *op = CONTAINER_OF(link, struct row_operation, link);

        fields_deinit(&assigned_type, &op->row);
        free(op);
    }
}

/* Managers that went back to a backup have lost what they once acknowledged. Details that this daemon has
 * only read from the saved rows may be older than theirs, so of those only the state counts. */
static void report_again_if_lost(struct runner *tr)
{
    if (tr->task == NULL || !tr->acknowledged || tr->status.state < tr->task->status.state)
        return;
    if (tr->status.state > tr->task->status.state ||
        (tr->reported != 0 && !fields_equal(&task_status_type, &tr->status, &tr->task->status)))
        status_changed(tr);
}

static int on_task_row(struct agent *a, const struct assigned *before, const struct assigned *row)
{
    struct runner *tr;
    int rc;

    if (row == NULL) {
        tr = find_runner(a, &before->task->id);
        if (tr != NULL)
            tr->task = NULL;
        return 0;
    }
    rc = add_runner(a, &row->task->id, &tr);
    if (rc == 0 && !tr->resources.is_known)
        rc = exclusive_resources_read(row->task, &a->node_id, &tr->resources);
    if (rc < 0)
        return rc;
    if (tr->task == NULL && tr->status.state < row->task->status.state) {
        struct task_status status;

        rc = fields_copy(&task_status_type, &row->task->status, &status);
        if (rc < 0)
            return rc;
        fields_deinit(&task_status_type, &tr->status);
        tr->status = status;
    }
    tr->task = row->task;
    report_again_if_lost(tr);
    return 0;
}

/* Its first rules come with its sandbox. */
static bool changes_rules(const struct assigned *before, const struct assigned *row)
{
    return before != NULL && row != NULL && !allow_equal(&before->task->labels, &row->task->labels);
}

static int on_row(void *ctx, const struct assigned *before, const struct assigned *row)
{
    struct agent *a = ctx;
    const struct assigned *any = row != NULL ? row : before;

    if (any->task != NULL) {
        int rc = changes_rules(before, row) ? queue_row(a, AGENT_NETWORK_SET, any) : 0;

        return rc < 0 ? rc : on_task_row(a, before, row);
    }
    if (any->secret != NULL || any->config != NULL)
        return 0; /* read when a container is created */
    return queue_row(a, row != NULL ? AGENT_NETWORK_SET : AGENT_NETWORK_REMOVE, any);
}

/* A row must have exactly the content that its key promises, or later look-ups trip over it. */
static bool is_sound(const struct assigned *row)
{
    const struct {
        const char *kind;
        const void *content;
    } members[] = {
        { "task/", row->task },       { "secret/", row->secret },   { "config/", row->config },
        { "network/", row->network }, { "port/", row->endpoint },   { "service/", row->service },
        { "peer/", row->peer },       { "cluster/", row->cluster },
    };
    size_t set = 0;
    bool kept = true;

    for (size_t i = 0; i < ARRAY_LEN(members); i++)
        if (members[i].content != NULL) {
            set++;
            kept = kept && strncmp(row->key, members[i].kind, strlen(members[i].kind)) == 0;
        }
    if (row->task != NULL)
        kept = kept && strcmp(row->key + strlen("task/"), row->task->id.text) == 0;
    return kept && set == (row->gone ? 0 : 1);
}

static int assign(struct agent *a, const struct assign *rows)
{
    for (size_t i = 0; i < rows->rows.count; i++)
        if (!is_sound(&rows->rows.items[i]))
            return ERR_MALFORMED;
    return rows_assign(&a->rows, rows, on_row, a);
}

int agent_load(struct agent *a, const struct assign *rows)
{
    CHECK(!a->started);
    return assign(a, rows);
}

void agent_hold(struct agent *a, uint64_t session, struct holding *out)
{
    rows_hold(&a->rows, &a->node_id, session, out);
}

int agent_assign(struct agent *a, const struct assign *rows)
{
    int rc = assign(a, rows);

    if (rc == 0 && !rows->more && rows->version < a->asked) /* the managers went back to a backup */
        a->asked = a->routed = 0;
    if (rc == 0 && rows->confirm)
        a->asked = a->rows.version;
    if (rc == 0 && !rows->more)
        a->is_answered = true;
    return rc;
}

/* The saved rows are out of date if saving failed. A task that they lack may be wanted, and a job
 * that they have may have run. */
static bool awaits_answer(const struct agent *a, const struct runner *tr)
{
    return !a->is_answered &&
           (tr->task == NULL || (tr->task->desired_state == TASK_COMPLETE && tr->cut_off == NULL &&
                                 !tr->containers[MAIN_CONTAINER].started && !runner_is_ending(tr)));
}

bool agent_awaits_answer(const struct agent *a)
{
    if (a->is_answered)
        return false;
    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n))
        if (awaits_answer(a, omap_value(n)))
            return true;
    return !a->started; /* containers may yet be found */
}

bool agent_is_idle(const struct agent *a)
{
    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n)) {
        const struct runner *tr = omap_value(n);

        if (tr->task == NULL || tr->dirty || !tr->acknowledged)
            return false;
    }
    return a->connected && a->is_answered && a->tokens.count == 0 && list_is_empty(&a->queued) &&
           a->routed >= a->asked && !a->owes_routed;
}

uint64_t agent_version(const struct agent *a)
{
    return a->rows.version;
}

const struct assigned *agent_row(const struct agent *a, const char *key)
{
    return rows_get(&a->rows, key);
}

size_t agent_row_count(const struct agent *a)
{
    return a->rows.by_key.count;
}

const struct assigned *agent_next_row(const struct agent *a, const char *after_key)
{
    const struct omap_node *n;

    if (after_key == NULL) {
        n = omap_first(&a->rows.by_key);
    } else {
        n = omap_lower_bound(&a->rows.by_key, slice_of_str(after_key));
        if (n != NULL && slice_equal(omap_key(n), slice_of_str(after_key)))
            n = omap_next(n);
    }
    return n == NULL ? NULL : omap_value(n);
}

/* --- Life */

int agent_new(const struct id *node_id, struct agent **out)
{
    static const struct hash_seed no_outsider_chooses_tokens;
    struct agent *a = calloc(1, sizeof(*a));

    if (a == NULL)
        return -ENOMEM;
    a->node_id = *node_id;
    rows_init(&a->rows);
    omap_init(&a->runners);
    map_init(&a->tokens, &no_outsider_chooses_tokens, RUNNERS_MAX);
    list_init(&a->queued);
    list_init(&a->handed_out);
    *out = a;
    return 0;
}

void agent_free(struct agent *a)
{
    if (a == NULL)
        return;
    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n)) {
        struct runner *tr = omap_value(n);

        runner_deinit(tr);
        free(tr);
    }
    omap_deinit(&a->runners);
    map_deinit(&a->tokens);
    free_row_operations(&a->queued);
    free_row_operations(&a->handed_out);
    fields_deinit(&report_type, &a->report);
    rows_deinit(&a->rows);
    free(a->operations);
    free(a);
}

int agent_observe(struct agent *a, const struct agent_observed *o, wall_ns wall)
{
    struct runner *tr;
    int rc;

    CHECK(!a->started);
    rc = add_runner(a, &o->task_id, &tr);
    if (rc == 0)
        runner_observe(tr, o, wall);
    return rc;
}

void agent_started(struct agent *a, mono_ns now)
{
    CHECK(!a->started);
    a->started = true;
    a->disconnected_at = now;
}

/* --- What happened */

static bool counts_as_preparing(enum agent_operation_kind kind)
{
    return kind == AGENT_IMAGE_ENSURE || kind == AGENT_IMAGE_PREPULL ||
           kind == AGENT_SANDBOX_CREATE || kind == AGENT_CONTAINER_CREATE ||
           kind == AGENT_CONTAINER_START;
}

static struct permit *next_free_permit(struct agent *a)
{
    struct permit *next = a->permits;

    for (size_t i = 1; i < ARRAY_LEN(a->permits); i++)
        if (a->permits[i].until < next->until)
            next = &a->permits[i];
    return next;
}

/* Returns the task runner that waited for the operation; NULL: none did. */
static struct runner *end_operation(struct agent *a, uint64_t token)
{
    for (size_t i = 0; i < ARRAY_LEN(a->permits); i++)
        if (a->permits[i].token == token)
            a->permits[i].until = 0;
    return map_remove_u64(&a->tokens, token);
}

void agent_result(struct agent *a, const struct agent_result *r, mono_ns now, wall_ns wall)
{
    struct runner *tr = end_operation(a, r->token);

    if (tr == NULL)
        return; /* of a network row, a cancellation, or a command that was withdrawn */
    if (r->token == tr->prepull.token)
        runner_prepull_result(tr, r, now);
    else
        runner_result(tr, r, now, wall);
}

void agent_event(struct agent *a, const struct agent_event *e, UNUSED mono_ns now, wall_ns wall)
{
    struct runner *tr = find_runner(a, &e->task_id);

    if (tr != NULL)
        runner_event(tr, e, wall);
}

void agent_progress(struct agent *a, uint64_t token, const char *message)
{
    struct runner *tr = map_get_u64(&a->tokens, token);

    if (tr != NULL && token == tr->prepull.token)
        runner_prepull_progress(tr, message);
    else if (tr != NULL)
        runner_progress(tr, message);
}

void agent_connected(struct agent *a, UNUSED mono_ns now)
{
    a->connected = true;
    a->has_sent_goodbye = false;
    a->owes_routed = a->routed != 0;
    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n)) {
        struct runner *tr = omap_value(n);

        tr->dirty = tr->dirty || !tr->acknowledged; /* the manager that received it may be gone */
        report_again_if_lost(tr); /* a row that is the same there is not sent again */
    }
}

void agent_disconnected(struct agent *a, mono_ns now)
{
    if (a->connected)
        a->disconnected_at = now;
    a->connected = false;
}

bool agent_is_connected(const struct agent *a)
{
    return a->connected;
}

void agent_routed(struct agent *a, uint64_t version)
{
    a->confirming = 0;
    a->stops_at = 0;
    a->routed = version;
    a->owes_routed = true;
}

bool agent_may_depart(const struct agent *a, mono_ns waited)
{
    bool awaits_managers = a->connected && waited < DEPART_DECISION_NS;

    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n)) {
        const struct runner *tr = omap_value(n);

        if (tr->task == NULL || tr->task->attachments.count == 0 || !runner_is_active(tr))
            continue;
        if (tr->task->desired_state >= TASK_SHUTDOWN ? waited < DEPART_STOP_NS : awaits_managers)
            return false;
    }
    return true;
}

void agent_stop_tasks(struct agent *a, const char *reason)
{
    a->stop_reason = reason;
    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n))
        runner_cut_off(omap_value(n), reason);
}

static mono_ns grace_of(const struct task *t)
{
    const struct task_container *c = t->spec.container;

    if (t->stop_grace != NULL)
        return (mono_ns)*t->stop_grace;
    return (mono_ns)(c != NULL && c->stop_grace_period != NULL ? *c->stop_grace_period
                                                               : STOP_GRACE_DEFAULT_NS);
}

bool agent_tasks_have_stopped(const struct agent *a, mono_ns waited)
{
    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n)) {
        const struct runner *tr = omap_value(n);

        if (tr->task != NULL && runner_is_active(tr) &&
            waited < mono_after(grace_of(tr->task), DEPART_STOP_NS))
            return false;
    }
    return true;
}

static bool uses_networks(const struct agent *a)
{
    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n)) {
        const struct runner *tr = omap_value(n);

        if (tr->task != NULL && tr->task->attachments.count > 0 && runner_is_active(tr))
            return true;
    }
    return false;
}

void agent_shut_down(struct agent *a)
{
    a->shutting_down = true;
    agent_stop_tasks(a, shut_down_text);
}

/* The other nodes forget the addresses of a node that is down. */
bool agent_says_goodbye(struct agent *a)
{
    a->says_goodbye = a->says_goodbye || (a->shutting_down && !uses_networks(a));
    return a->says_goodbye;
}

void agent_acknowledged(struct agent *a, uint64_t sequence)
{
    if (sequence > a->sequence)
        return; /* of an earlier life of this agent */
    a->acknowledged = MAX(a->acknowledged, sequence);
    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n)) {
        struct runner *tr = omap_value(n);

        if (!tr->dirty && tr->reported <= sequence)
            tr->acknowledged = true;
    }
}

/* --- Leases */

void agent_found_lease(struct agent *a, const struct held_lease *found)
{
    struct runner *tr = find_runner(a, &found->task_id);

    if (tr != NULL)
        tr->lease = (struct held_lease){ .task_id = tr->id,
                                         .number = found->number,
                                         .share_until = found->share_until,
                                         .mirror_until = found->mirror_until };
}

int agent_keep_leases(struct agent *a, struct agent_contact heard, mono_ns now, struct leases *out)
{
    /* What a daemon reads just after it has stood still may have waited in a socket for all that time. */
    if (now - a->leases_kept_at > MIRROR_LEASE_NS)
        a->contact_counts_from = now + LEASE_TICK_NS;
    a->leases_kept_at = now;
    if (MAX(heard.leader_at, heard.witness_at) < a->contact_counts_from)
        heard = (struct agent_contact){};
    if (a->shutting_down) /* it is marked as down although other nodes reach it */
        heard.witness_at = 0;
    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n)) {
        struct runner *tr = omap_value(n);
        struct held_lease *added;

        if (!runner_lease_keep(tr, a->is_answered, heard, now))
            continue;
        if ((added = LIST_ADD(&out->all)) == NULL)
            return -ENOMEM;
        *added = tr->lease;
    }
    return 0;
}

bool agent_leases_kept(struct agent *a, bool are_enforced, mono_ns now)
{
    bool has_changed = false;

    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n))
        has_changed |= runner_lease_report(omap_value(n), are_enforced, now);
    return has_changed;
}

/* --- Reconcile passes */

static int add_operation(struct agent *a, const struct agent_operation *op)
{
    if (ARRAY_RESERVE(a->operations, a->operation_cap, a->operation_count + 1) < 0)
        return -ENOMEM;
    a->operations[a->operation_count++] = *op;
    return 0;
}

static int hand_out_rows(struct agent *a)
{
    struct list *link;

    while ((link = list_first(&a->queued)) != NULL) {
        struct row_operation *op = CONTAINER_OF(link, struct row_operation, link);
        int rc = add_operation(
            a, &(struct agent_operation){ .token = op->token, .kind = op->kind, .row = &op->row });

        if (rc < 0)
            return rc;
        list_remove(link);
        list_push_back(&a->handed_out, link);
    }
    return 0;
}

/* Disconnect policies: how long each task may run without any manager in reach. */
static mono_ns cut_off_at(const struct agent *a, const struct runner *tr)
{
    if (a->connected || tr->cut_off != NULL || tr->task == NULL ||
        tr->task->spec.disconnect == NULL || tr->task->spec.disconnect->stop_after == 0)
        return MONO_NEVER;
    return mono_after(a->disconnected_at, (mono_ns)tr->task->spec.disconnect->stop_after);
}

/* This host may still send requests to the task. The managers waited for all nodes that they could reach;
 * a node that was cut off learns of the change and of the stop at the same time. Later changes of the
 * routing do not concern it. */
static bool must_leave_first(struct agent *a, struct runner *tr, mono_ns now)
{
    if (tr->leaves_with == 0)
        tr->leaves_with = a->asked;
    if (tr->leaves_with <= a->routed || a->stop_reason != NULL || runner_is_ending(tr) ||
        tr->cut_off != NULL || (tr->task != NULL && tr->task->attachments.count == 0))
        return false;
    if (a->stops_at == 0)
        a->stops_at = mono_after(now, LEAVE_NS_MAX);
    return now < a->stops_at;
}

static struct id find_blocker(const struct agent *a, const struct runner *tr)
{
    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n)) {
        const struct runner *other = omap_value(n);

        if (runner_waits_for(tr, other))
            return other->id;
    }
    return (struct id){ "" };
}

/* 1: `op` has its token and is handed out. 0: the next one to complete or grow old makes room. */
static int begin_operation(struct agent *a, struct runner *tr, struct agent_operation *op,
                           mono_ns now)
{
    int rc;

    if (counts_as_preparing(op->kind) && next_free_permit(a)->until > now)
        return 0;
    op->task_id = tr->id;
    op->token = ++a->next_token;
    rc = add_operation(a, op);
    if (rc < 0)
        return rc;
    if (op->kind == AGENT_IMAGE_PULL_CANCEL)
        return 1;
    rc = map_set_u64(&a->tokens, op->token, tr);
    if (rc < 0) {
        a->operation_count--;
        return rc;
    }
    if (counts_as_preparing(op->kind))
        *next_free_permit(a) = (struct permit){ op->token, mono_after(now, PERMIT_NS) };
    return 1;
}

/* Checks the invariants of README.md for a container that is about to start. Release builds check
 * too, because a second start could repeat a job, and a second writer could corrupt a volume. The
 * daemon's abort leaves the containers running. */
static void check_start(const struct agent *a, const struct runner *tr)
{
    bool is_first = true;

    CHECK(!tr->containers[tr->current].started);
    CHECK(!runner_is_ending(tr));
    for (unsigned i = 0; i < TASK_CONTAINERS_MAX; i++)
        is_first = is_first && !tr->containers[i].started;
    if (is_first) {
        const struct id blocker = find_blocker(a, tr);

        CHECK(id_is_none(&blocker));
    }
}

static int step_runner(struct agent *a, struct runner *tr, mono_ns now, wall_ns wall)
{
    struct agent_operation op = { .task = tr->task };
    int kind, rc;

    if (tr->task == NULL && (a->rows.version == 0 || !a->is_answered))
        return 0;               /* no assignment yet: running containers stay */
    if (a->stop_reason != NULL) /* one that was assigned since */
        runner_cut_off(tr, a->stop_reason);
    if (cut_off_at(a, tr) <= now)
        runner_cut_off(tr, "no manager was reachable");
    if (awaits_answer(a, tr))
        return 0;
    if (tr->task != NULL &&
        !work_begin(WORK_AGENT, &tr->task->service_id, tr->task->spec_version)) {
        tr->settled = true; /* its spec is not read, neither here nor by operations */
        op.task = NULL;
        status_fail(tr, MAIN_CONTAINER, TASK_CAUSE_UNKNOWN, work_quarantine_text(WORK_AGENT));
    }
    if (runner_may_be_blocked(tr))
        tr->blocker = find_blocker(a, tr);
    kind = runner_next(tr, now, wall);
    work_end();
    if (kind == RUNNER_NOTHING || (kind == AGENT_CONTAINER_STOP && must_leave_first(a, tr, now)))
        return 0;
    op.kind = (enum agent_operation_kind)kind;
    op.container = tr->current;
    rc = begin_operation(a, tr, &op, now);
    if (rc == 1 && op.kind == AGENT_CONTAINER_START)
        check_start(a, tr);
    if (rc == 1)
        runner_begin(tr, op.kind, op.token);
    return MIN(rc, 0);
}

/* Not by the saved rows alone: they lack the credentials for the registry. */
static int serve_prepull(struct agent *a, struct runner *tr, mono_ns now)
{
    struct agent_operation op = { .kind = AGENT_IMAGE_PREPULL, .task = tr->task };
    uint64_t withdrawn = a->is_answered ? runner_prepull_follow(tr) : 0;
    int rc;

    if (withdrawn != 0)
        (void)end_operation(a, withdrawn); /* it is this task runner's */
    if (!runner_prepull_is_due(tr, now))
        return 0;
    op.container = tr->prepull.next;
    rc = begin_operation(a, tr, &op, now);
    if (rc == 1)
        tr->prepull.token = op.token;
    return MIN(rc, 0);
}

static int step_runners(struct agent *a, mono_ns now, wall_ns wall, mono_ns *deadline)
{
    const struct omap_node *n = omap_first(&a->runners);

    while (n != NULL) {
        struct runner *tr = omap_value(n);
        int rc = step_runner(a, tr, now, wall);

        n = omap_next(n);
        if (rc == 0)
            rc = serve_prepull(a, tr, now);
        if (rc < 0)
            return rc;
        if (tr->prepull.retry_at > now)
            *deadline = MIN(*deadline, tr->prepull.retry_at);
        if (tr->token == 0 && tr->retry_at > now)
            *deadline = MIN(*deadline, tr->retry_at);
        if (tr->late_until > now)
            *deadline = MIN(*deadline, tr->late_until);
        *deadline = MIN(*deadline, cut_off_at(a, tr));
        if (a->stops_at > now)
            *deadline = MIN(*deadline, a->stops_at);
        if (runner_is_gone(tr))
            remove_runner(a, tr);
    }
    if (next_free_permit(a)->until > now)
        *deadline = MIN(*deadline, next_free_permit(a)->until);
    return 0;
}

/* The role in a saved row may be out of date, and reporting a wrong one resets connections. */
static bool awaits_role(const struct runner *tr)
{
    return tr->reported == 0 && !tr->knows_role && tr->status.state == TASK_RUNNING &&
           !runner_is_ending(tr) && primary_check_is_used(&tr->task->spec);
}

static bool has_unreported_status(const struct runner *tr)
{
    return tr->task != NULL && tr->dirty && !awaits_role(tr);
}

static int build_report(struct agent *a, struct report *out)
{
    for (const struct omap_node *n = omap_first(&a->runners); n != NULL; n = omap_next(n)) {
        const struct runner *tr = omap_value(n);
        struct reported *row;
        int rc;

        if (!has_unreported_status(tr) || out->tasks.count >= ASSIGNED_MAX)
            continue;
        row = LIST_ADD(&out->tasks);
        if (row == NULL)
            return -ENOMEM;
        row->task_id = tr->id;
        rc = fields_copy(&task_status_type, &tr->status, &row->status);
        if (rc < 0)
            return rc;
    }
    return 0;
}

static int make_report(struct agent *a, mono_ns now, struct agent_output *out)
{
    struct report report = { .sequence = a->sequence + 1, .stopping = agent_says_goodbye(a) };
    bool owes_goodbye = report.stopping && !a->has_sent_goodbye;
    int rc;

    if (!a->connected)
        return 0;
    rc = build_report(a, &report);
    if (rc < 0 || (report.tasks.count == 0 && !owes_goodbye && !a->owes_routed)) {
        fields_deinit(&report_type, &report);
        return rc;
    }
    if (now < a->report_at) {
        fields_deinit(&report_type, &report);
        out->deadline_ns = MIN(out->deadline_ns, a->report_at);
        return 0;
    }
    a->sequence++;
    for (size_t i = 0; i < report.tasks.count; i++) {
        struct runner *tr = find_runner(a, &report.tasks.items[i].task_id);

        tr->dirty = false;
        tr->reported = a->sequence;
    }
    report.routed = a->owes_routed ? a->routed : 0;
    a->owes_routed = false;
    a->has_sent_goodbye = report.stopping;
    a->report_at = mono_after(now, REPORT_INTERVAL_NS);
    if (report.tasks.count >= ASSIGNED_MAX)
        out->deadline_ns = MIN(out->deadline_ns, a->report_at); /* for the rest */
    fields_deinit(&report_type, &a->report);
    a->report = report;
    out->report = &a->report;
    return 0;
}

const struct report *agent_last_report(struct agent *a)
{
    struct agent_output out = { 0 };

    a->says_goodbye = a->shutting_down;
    if (a->shutting_down) /* without memory, failure detection notices it */
        IGNORE(make_report(a, a->report_at, &out));
    return out.report;
}

void agent_pass(struct agent *a, mono_ns now, wall_ns wall, struct agent_output *out)
{
    int rc;

    *out = (struct agent_output){ .deadline_ns = MONO_NEVER };
    free_row_operations(&a->handed_out);
    a->operation_count = 0;
    if (!a->started)
        return;
    rc = hand_out_rows(a);
    if (rc == 0)
        rc = step_runners(a, now, wall, &out->deadline_ns);
    if (rc == 0 && a->asked > a->routed && a->confirming == 0)
        out->confirm = a->confirming = a->asked;
    /* What was begun is handed out even when memory ran out half-way. */
    out->operations = (struct agent_operations){ a->operations, a->operation_count };
    if (rc == 0)
        rc = make_report(a, now, out);
    if (rc == -ENOMEM)
        out->deadline_ns = mono_after(now, 100 * NS_PER_MS);
}
