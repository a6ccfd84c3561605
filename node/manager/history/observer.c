/* Records in the history what has changed in the cluster, and decides which of those records are
 * sent to the receivers (webhooks, chat and mail). outbox.c decides when they are sent.
 *
 * Terms:
 *   - A finding is a problem that `shoal doctor` would report now. Its code and its subject
 *     identify it.
 *   - A notice is one record of the history. It says that a finding began or ended, or records an
 *     event: an operation ended, a task failed, a node went down or became ready, or the leader
 *     changed.
 *   - A notice is owed to a receiver until it has been delivered there.
 *   - A notice's mark is a number that distinguishes its event from the next event of the same code
 *     and subject.
 *   - The horizon is the time before which events are ignored. The notice of an older event may
 *     have been dropped from the history, and the event would then be recorded again.
 *
 * Invariants:
 *   - Each step compares the present state with the newest notices. So repeating a step records
 *     nothing twice, and a new leader records what its predecessor has missed.
 *   - The beginning or end of a finding is recorded only after it has lasted for STABLE_NS, so that
 *     a brief fault alerts no one.
 *   - Only findings and failed operations are sent. All other notices are only recorded. */
#include "node/manager/history/observer.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "base/hash.h"
#include "base/invariant.h"
#include "base/unconst.h"
#include "base/utf8.h"
#include "node/manager/control/explain/labels.h"
#include "node/manager/control/plan/nodes.h"
#include "node/shared/object/fixed_texts.h"

#define STABLE_NS (10 * NS_PER_S)
#define HOUR_NS   (3600 * (int64_t)NS_PER_S)

struct step {
    struct observer *o;
    const struct observation *seen;
    wall_ns horizon; /* events before this time are ignored */
};

/* The data for one new notice. */
struct event {
    const char *kind, *code, *remedy;
    struct id subject;
    enum finding_severity severity;
    wall_ns at;
    int64_t mark;
    int64_t merges_ns; /* merge into a notice of at most this age; 0: never */
    uint64_t count;    /* occurrences; 0 counts as 1 */
    bool is_sent;      /* the notice is sent to the receivers */
    struct errmsg message;
};

/* Checks the invariants for an event that is about to be recorded. `last` is the newest notice of
 * the same code and subject, or NULL. */
static void check_invariants(const struct step *s, const struct event *e, const struct notice *last)
{
    bool begins = strcmp(e->kind, NOTICE_BEGAN) == 0, ends = strcmp(e->kind, NOTICE_ENDED) == 0;
    bool is_operation = strcmp(e->kind, NOTICE_OPERATION) == 0;

    if (!DCHECK_IS_ON)
        return;
    /* Nothing is recorded twice. An open finding begins again only with a higher severity. */
    CHECK(IMPLIES(begins && notice_is(last, NOTICE_BEGAN), e->mark > last->mark));
    CHECK(IMPLIES(ends, notice_is(last, NOTICE_BEGAN)));
    CHECK(IMPLIES(is_operation && last != NULL, e->mark != last->mark));
    CHECK(IMPLIES(begins || ends, s->seen->now - e->at >= (wall_ns)STABLE_NS));
    CHECK(IMPLIES(e->is_sent, begins || ends || (is_operation && e->severity > SEVERITY_NOTE)));
}

/* Adds a notice for the event to the history, or merges the event into the previous notice. */
static void record_notice(const struct step *s, struct event *e)
{
    const struct receiver_list *receivers = &store_the_cluster(s->seen->store)->receivers;
    struct history *h = s->o->history;
    const struct notice *last = history_newest(h, e->code, &e->subject);
    uint8_t random[ID_RANDOM_LEN];
    uint64_t owed[RECEIVERS_MAX];
    struct errmsg remedy;
    struct notice n = { .at = e->at,
                        .kind = unconst(e->kind),
                        .code = unconst(e->code),
                        .subject = e->subject,
                        .severity = unconst(enum_text(&finding_severity_names, (int)e->severity)),
                        .message = e->message.text,
                        .remedy = remedy.text,
                        .count = MAX(e->count, 1u),
                        .last_at = e->at,
                        .mark = e->mark,
                        .owed.items = owed };

    check_invariants(s, e, last);
    errmsg_set(&remedy, 0, "%.600s", str_or_empty(e->remedy));
    utf8_repair(n.remedy);
    utf8_repair(n.message);
    prng_bytes(&s->o->random, random, sizeof(random));
    n.id = id_from_random(random);
    /* The new notice must sort after all known notices, even if this manager's clock is behind. */
    n.order = MAX((uint64_t)MAX(s->seen->now, 0),
                  h->notices.count == 0 ? 0 : h->notices.items[h->notices.count - 1].order + 1);
    for (size_t i = 0; e->is_sent && i < receivers->count; i++)
        if (receivers->items[i].format != RECEIVER_HEARTBEAT)
            owed[n.owed.count++] = receivers->items[i].number;
    /* Reusing the ID updates the previous notice. Otherwise a frequent event, such as a task that
     * keeps crashing, would push everything else out of the history. */
    if (last != NULL && e->merges_ns != 0 && last->at > e->at - e->merges_ns &&
        strcmp(last->severity, n.severity) == 0) {
        n.id = last->id;
        n.count += last->count;
    }
    IGNORE(history_merge(h, &n)); /* out of memory: the next step finds the event again */
}

/* --- Findings */

/* A finding that has begun or ended, but not yet for long enough to be recorded. */
struct wait {
    mono_ns since, seen_at;
};

/* Tracks how long the beginning or end of a finding has lasted. Returns the time of that change
 * once it has lasted for STABLE_NS, and 0 until then. The caller must call this in every step in
 * which the change persists, or forget_waits() discards the wait. */
static wall_ns stable_since(const struct step *s, const char *code, const struct id *subject)
{
    char key[128];
    struct wait *w;
    mono_ns age;

    (void)snprintf(key, sizeof(key), "%s/%s", subject->text, code);
    w = omap_open_record(&s->o->waiting, slice_of_str(key), sizeof(*w));
    if (w == NULL)
        return 0;
    if (w->since == 0)
        w->since = s->seen->mono;
    age = s->seen->mono - w->since;
    if (age < STABLE_NS) {
        w->seen_at = s->seen->mono;
        return 0;
    }
    /* The caller records the change now, so forget_waits() is to discard the wait. */
    w->seen_at = 0;
    return s->seen->now - (wall_ns)age;
}

/* Discards the waits that this step has not renewed: their change was recorded or has reverted. */
static void forget_waits(const struct step *s)
{
    for (const struct omap_node *n = omap_first(&s->o->waiting); n != NULL;) {
        const struct wait *w = omap_value(n);

        if (w->seen_at == s->seen->mono) {
            n = omap_next(n);
        } else {
            free(omap_remove(&s->o->waiting, omap_key(n)));
            n = omap_first(&s->o->waiting);
        }
    }
}

static const char *code_of(const struct finding *f)
{
    return enum_text(&finding_kind_names, (int)f->kind);
}

/* Returns the most severe warning or error with this code and subject, or NULL if there is none.
 * Findings that are mere notes are ignored. */
static const struct finding *find_problem(const struct step *s, const char *code,
                                          const struct id *subject)
{
    const struct finding_list *all = &s->seen->health->findings;
    const struct finding *worst = NULL;

    for (const struct finding *f = all->items; f != NULL && f < all->items + all->count; f++)
        if (f->severity > (worst == NULL ? SEVERITY_NOTE : worst->severity) &&
            id_equal(&f->subject, subject) && strcmp(code_of(f), code) == 0)
            worst = f;
    return worst;
}

static const struct operation *update_of(const struct step *s, const struct id *service)
{
    for (size_t i = 0; i < s->seen->operations.count; i++) {
        const struct operation *op = &s->seen->operations.items[i];

        if (op->kind == OPERATION_UPDATE && op->state == OUTCOME_IN_PROGRESS &&
            id_equal(&op->target_id, service))
            return op;
    }
    return NULL;
}

/* Returns whether the finding is a normal effect of an update in progress, and so must not alert
 * anyone. A service lacks some tasks during an update, and all tasks while it is being created
 * (revision 1). An update that leaves an existing service without a ready task is a real outage. */
static bool is_expected(const struct step *s, const struct finding *f)
{
    const struct operation *op = update_of(s, &f->subject);
    struct service_counts tasks;

    if (op == NULL)
        return false;
    health_count_tasks(s->seen->store, store_service(s->seen->store, &f->subject), &tasks);
    return tasks.ready > 0 || strcmp(str_or_empty(op->instance), "1") == 0;
}

bool notice_is_sent_by(const struct notice *n, const struct id *self, bool leads)
{
    return strcmp(n->code, enum_text(&finding_kind_names, FINDING_NO_LEADER)) == 0
               ? id_equal(&n->subject, self)
               : leads;
}

static void note_beginnings(const struct step *s)
{
    for (size_t i = 0; i < s->seen->health->findings.count; i++) {
        const struct finding *f = &s->seen->health->findings.items[i];
        struct event e = { NOTICE_BEGAN, code_of(f),          f->remedy,      f->subject,
                           f->severity,  .mark = f->severity, .is_sent = true };
        const struct notice *last = history_newest(s->o->history, e.code, &f->subject);

        /* Skip the finding if another finding stands for its code and subject, if it is expected,
         * if it is already recorded, or if it is too recent. The mark is the severity, so a warning
         * that turns into an error is recorded and sent again. */
        if (find_problem(s, e.code, &f->subject) != f || is_expected(s, f) ||
            (last != NULL && notice_is(last, NOTICE_BEGAN) && last->mark >= e.mark) ||
            (e.at = stable_since(s, e.code, &f->subject)) == 0)
            continue;
        errmsg_set(&e.message, 0, "%.600s", f->message);
        record_notice(s, &e);
    }
}

/* Returns whether this manager may record the end of the finding in `n`. Normally the manager that
 * sends a notice also ends it. But a node that has reported having no leader, and has since been
 * demoted or removed, can no longer end that finding, so the leader does. */
static bool may_end(const struct step *s, const struct notice *n)
{
    const struct node *author = store_node(s->seen->store, &n->subject);

    return notice_is_sent_by(n, &s->seen->self, s->seen->leads) ||
           (s->seen->leads && (author == NULL || author->manager == NULL));
}

/* Returns whether the report may have left out a warning or an error with this code. A full report drops its
 * notes first, and findings about labels have a limit of their own. */
static bool may_be_left_out(const struct cluster_health *health, const char *code)
{
    size_t problems = 0, labels = 0;

    if (health->findings_left_out == 0)
        return false;
    for (size_t i = 0; i < health->findings.count; i++) {
        problems += health->findings.items[i].severity != SEVERITY_NOTE;
        labels += health->findings.items[i].kind == FINDING_LABEL;
    }
    return problems == HEALTH_FINDINGS_MAX ||
           (labels == LABEL_FINDINGS_MAX &&
            strcmp(code, enum_text(&finding_kind_names, FINDING_LABEL)) == 0);
}

/* Records the end of each open finding that has disappeared. No finding of a service ends while the
 * service is being updated: an update can hide a problem without solving it. */
static void note_ends(const struct step *s)
{
    const struct history *h = s->o->history;

    for (size_t i = 0; i < h->notices.count; i++) {
        const struct notice *n = &h->notices.items[i];
        struct event e = { NOTICE_ENDED, n->code, .subject = n->subject,
                           .is_sent = notice_is_sent_by(n, &s->seen->self, s->seen->leads) };

        if (!notice_is(n, NOTICE_BEGAN) || !may_end(s, n) || !notice_is_open(h, n) ||
            update_of(s, &n->subject) != NULL || find_problem(s, n->code, &n->subject) != NULL ||
            may_be_left_out(s->seen->health, n->code) ||
            (e.at = stable_since(s, n->code, &n->subject)) == 0)
            continue;
        errmsg_set(&e.message, 0, "%.600s", n->message);
        record_notice(s, &e);
    }
}

/* --- Events. The cluster's state has the time of each, so they are recorded without a wait. */

/* Returns whether the event is recent and differs from the last event recorded for its subject. */
static bool is_new_event(const struct step *s, const struct event *e)
{
    const struct notice *last =
        e->at < s->horizon ? NULL : history_newest(s->o->history, e->code, &e->subject);

    return e->at >= s->horizon && (last == NULL || last->mark != e->mark);
}

/* Returns when the operation ended or, failing that, began; 0 if neither is known. A restore
 * records no time, but its end updates the volume, so the volume's time is used while the restore
 * is the volume's last job. */
static wall_ns time_of(const struct step *s, const struct operation *op)
{
    const struct volume *v =
        op->kind == OPERATION_RESTORE ? store_volume(s->seen->store, &op->target_id) : NULL;

    return v != NULL && id_equal(&v->backup.last_job, &v->backup.last_restore)
               ? v->updated_at
               : MAX(op->ended_at, op->started_at);
}

static bool has_failure_finding(const struct step *s, const struct operation *op)
{
    enum finding_kind kind =
        op->kind == OPERATION_DEPLOY ? FINDING_STACK_DEPLOY : FINDING_CHANGE_FAILED;

    return find_problem(s, enum_text(&finding_kind_names, (int)kind), &op->target_id) != NULL;
}

/* Records an operation that has ended. Standby copies and mirrors are left out because they never
 * end; findings report their problems. */
static void note_operation(const struct step *s, const struct operation *op)
{
    bool has_failed = op->state == OUTCOME_FAILED || op->state == OUTCOME_ROLLED_BACK ||
                      op->state == OUTCOME_PAUSED;
    struct event e = { NOTICE_OPERATION, enum_text(&operation_kind_names, (int)op->kind),
                       .subject = op->target_id,
                       .severity = has_failed ? SEVERITY_WARNING : SEVERITY_NOTE,
                       .at = time_of(s, op) };
    struct errmsg remedy;

    e.mark = (int64_t)(hash_bytes(&(struct hash_seed){ 0 }, slice_of_str(op->id)) >> 1) ^
             op->ended_at ^ op->state;
    if (op->state == OUTCOME_IN_PROGRESS || op->kind == OPERATION_STANDBY ||
        op->kind == OPERATION_MIRROR || op->kind == OPERATION_TRIAL ||
        op->kind == OPERATION_KEY_ROTATION || !is_new_event(s, &e))
        return;
    /* Send a failure only if no finding reports it, or the receivers would get it twice. */
    e.is_sent = has_failed && !has_failure_finding(s, op);
    /* Successful backups and failed moves recur, and would otherwise fill the history. */
    if (op->kind == OPERATION_BACKUP && !has_failed)
        e.merges_ns = 24 * HOUR_NS;
    else if (op->kind == OPERATION_MOVE && has_failed)
        e.merges_ns = HOUR_NS;
    errmsg_set(&remedy, 0, "`shoal operation wait %s` shows more", op->id);
    e.remedy = has_failed ? remedy.text : "";
    errmsg_set(&e.message, 0, "%s of %.100s: %s%s%.450s", e.code, op->target,
               enum_text(&outcome_state_names, (int)op->state),
               str_is_empty(op->message) ? "" : ": ", str_or_empty(op->message));
    record_notice(s, &e);
}

static void note_node(const struct step *s, const struct node *n)
{
    struct event e = { NOTICE_NODE,
                       NOTICE_NODE,
                       .subject = n->id,
                       .at = n->status.since,
                       .mark = n->status.state,
                       .severity = node_is_down(n) ? SEVERITY_WARNING : SEVERITY_NOTE };

    if ((!node_is_down(n) && n->status.state != NODE_READY) || !is_new_event(s, &e))
        return;
    errmsg_set(&e.message, 0, "node %.256s is %s", node_name(n),
               node_is_down(n) ? "down" : "ready");
    record_notice(s, &e);
}

bool task_was_out_of_memory(const struct task *t)
{
    return strstr(str_or_empty(t->status.err), FIXED_TEXT_OUT_OF_MEMORY) != NULL;
}

/* Records, as one notice, the tasks of a service that have failed since its last such notice. The
 * mark is the time of the newest failure. A task's error text may quote a secret, so the notice has
 * only the exit code or the kind of failure. */
static void note_tasks(const struct step *s, const struct service *service)
{
    struct event e = { NOTICE_TASK, NOTICE_TASK, .subject = service->id,
                       .severity = SEVERITY_WARNING, .merges_ns = HOUR_NS };
    const struct task *newest = NULL;
    const struct notice *last;
    const struct node *n;
    struct store_iter it;
    char how[40] = "could not start or failed a check";

    STORE_EACH_OF_SERVICE (&it, s->seen->store, &service->id, t) {
        if ((t->status.state != TASK_FAILED && t->status.state != TASK_REJECTED) ||
            t->status.timestamp < s->horizon)
            continue;
        last = history_newest(s->o->history, e.code, &e.subject);
        if (last != NULL && t->status.timestamp <= last->mark)
            continue;
        e.count++;
        newest = newest == NULL || t->status.timestamp > newest->status.timestamp ? t : newest;
    }
    if (newest == NULL)
        return;
    e.at = e.mark = newest->status.timestamp;
    n = store_node(s->seen->store, &newest->node_id);
    if (newest->status.state == TASK_FAILED && newest->status.container != NULL &&
        newest->status.container->exit_code != 0)
        (void)snprintf(how, sizeof(how), "exited with %" PRId64,
                       newest->status.container->exit_code);
    errmsg_set(&e.message, 0, "a task of service %.256s on %.256s %s", service->spec.name,
               n == NULL ? "a removed node" : node_name(n),
               task_was_out_of_memory(newest)               ? "ran out of memory"
               : newest->status.cause == TASK_CAUSE_MACHINE ? "was lost"
                                                            : how);
    record_notice(s, &e);
}

static void note_leader(const struct step *s)
{
    const struct node *self = store_node(s->seen->store, &s->seen->self);
    struct event e = { NOTICE_LEADER, NOTICE_LEADER, .at = s->seen->now };
    const struct notice *last = history_newest(s->o->history, e.code, &e.subject);

    errmsg_set(&e.message, 0, "manager %.256s is the leader",
               self == NULL ? s->seen->self.text : node_name(self));
    if (last == NULL || strcmp(last->message, e.message.text) != 0)
        record_notice(s, &e);
}

/* The horizon is normally 24 hours ago. A full history drops its oldest notices, so the horizon
 * then advances to the middle of the history, where notices are not about to be dropped. */
static wall_ns horizon_of(const struct history *h, wall_ns now)
{
    return MAX(now - 24 * HOUR_NS,
               h->notices.count < NOTICES_MAX
                   ? 0
                   : MIN((wall_ns)h->notices.items[NOTICES_MAX / 2].order, now));
}

void observer_step(struct observer *o, const struct observation *seen)
{
    const struct step s = { o, seen, horizon_of(o->history, seen->now) };
    struct store_iter it;

    if (seen->leads) {
        note_leader(&s);
        STORE_EACH (&it, seen->store, OBJECT_NODE, struct node, n)
            note_node(&s, n);
        STORE_EACH (&it, seen->store, OBJECT_SERVICE, struct service, service)
            note_tasks(&s, service);
        for (size_t i = 0; i < seen->operations.count; i++)
            note_operation(&s, &seen->operations.items[i]);
    }
    note_beginnings(&s);
    note_ends(&s);
    forget_waits(&s);
    history_expire(o->history, seen->now);
}

void observer_deinit(struct observer *o)
{
    omap_free_records(&o->waiting);
}
