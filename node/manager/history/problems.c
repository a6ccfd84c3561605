/* Decides when the beginning and the end of a finding are recorded, and who gets them.
 *
 * Terms:
 *   - A problem is a warning or an error. The findings with one code and one subject are one problem.
 *   - A problem is open from the notice of its beginning until the notice of its end.
 *   - A symptom is a problem that another notice explains, such as that of an incident. Only
 *     webhooks get a symptom. People get it if it outlasts its explanation.
 *   - A problem is recurring if it has returned soon after its end, or has come and gone three times.
 *
 * Invariants:
 *   - A beginning or an end is recorded only after it has lasted, so that a brief fault alerts no one.
 *   - No end is recorded while the problem may merely be hidden: by an update, between two crashes,
 *     or because its node does not answer.
 *   - The usual effects of planned work are recorded only if they outlast the work, or PLANNED_NS.
 *   - Each problem is recorded or, if too many are open, counted by a problem that is. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/collections/omap_records.h"
#include "base/time/timer_scale.h"
#include "node/manager/claims/claims.h"
#include "node/manager/explain/outage.h"
#include "node/manager/history/step.h"
#include "node/manager/maintenance/request.h"
#include "node/manager/plan/nodes.h"

#define RECURS_NS MINUTES(15) /* a recurring problem ends only after it has been gone this long */
/* How long a node must keep reporting a problem before the history records it. The wait lets
 * several reports confirm the problem. */
#define REPORTED_NS ((int64_t)timer_scaled(20 * NS_PER_S))
#define RESTART_NS  SECONDS(45) /* a service that was stopped on purpose may be away this long */
#define ISSUING_NS  MINUTES(3)  /* a new HTTPS certificate may take this long */

/* The history keeps every open problem, and needs room for other notices. */
#define OPEN_MAX         (NOTICES_MAX / 2)
#define OPEN_OF_CODE_MAX 200
#define OPEN_OF_CODE_MIN \
    4 /* of each code are recorded beyond OPEN_MAX, so that one code cannot hide another */

#define KEY_MAX                                              128
#define KIND_ROW(constant, code, severity, sentence, remedy) 0,
#define KIND_COUNT                                           sizeof((char[]){ FINDING_TABLE(KIND_ROW) })

/* What may explain a finding. */
enum family {
    FAMILY_OTHER,
    FAMILY_NODE,    /* the loss of the node that is its subject */
    FAMILY_RESERVE, /* the loss of any node, or planned work: the cluster works, with less to spare */
    FAMILY_OUTAGE, /* the loss of the node on which its service ran */
};

static enum family family_of(enum finding_kind kind)
{
    static const enum family families[KIND_COUNT] = {
        [FINDING_NODE_DOWN] = FAMILY_NODE,
        [FINDING_MANAGER_UNREACHABLE] = FAMILY_NODE,
        [FINDING_NO_REPORT] = FAMILY_NODE,
        [FINDING_NO_SPARE_MANAGER] = FAMILY_RESERVE,
        [FINDING_MANAGER_RELAYED] = FAMILY_RESERVE,
        [FINDING_LOG_LAGS] = FAMILY_RESERVE,
        [FINDING_SERVICE_NOT_CONVERGED] = FAMILY_RESERVE,
        [FINDING_WOULD_NOT_SURVIVE] = FAMILY_RESERVE,
        [FINDING_CANNOT_SURVIVE] = FAMILY_RESERVE,
        [FINDING_MIRROR_BEHIND] = FAMILY_RESERVE,
        [FINDING_VOLUME_STANDBY] = FAMILY_RESERVE,
        [FINDING_ADDRESS_STUCK] = FAMILY_RESERVE,
        [FINDING_NONE_READY] = FAMILY_OUTAGE,
        [FINDING_NONE_RUNS] = FAMILY_OUTAGE,
        [FINDING_NONE_SERVES] = FAMILY_OUTAGE,
    };

    return families[kind];
}

/* One code and subject: what the report and the history say of it. */
struct problem {
    struct id subject;
    enum finding_kind code;        /* the first kind of finding that has this code */
    const struct finding *finding; /* the most severe; NULL: it is absent */
    size_t findings;
    bool is_reported; /* the finding is from a node's report */
    bool is_open;
    /* `mark`, `at` and `memo` are copied from the problem's newest notice, if there is one. */
    int64_t mark;
    wall_ns at;
    struct notice_memo memo;
};

struct review {
    const struct step *s;
    struct omap problems; /* "SUBJECT/CODE" -> struct problem */
    struct omap updates;  /* service's id -> its update in progress, borrowed */
    struct losses losses;
    bool has_planned_work;
    size_t open, open_of[KIND_COUNT], left_out[KIND_COUNT];
    bool is_incomplete; /* for lack of memory */
};

static const char *code_of(enum finding_kind kind)
{
    return enum_text(&finding_kind_names, (int)kind);
}

/* --- The table of problems */

static struct slice key_of(const struct id *subject, const char *code, const char *suffix,
                           char room[KEY_MAX])
{
    (void)snprintf(room, KEY_MAX, "%s/%.64s%s", subject->text, code, suffix);
    return slice_of_str(room);
}

/* Returns the table's entry for the problem, and adds the entry if needed. Returns NULL if
 * memory runs out, or if the code is unknown. Such a code comes from a newer version, and is
 * left to the managers of that version. */
static struct problem *open_problem(struct review *r, const char *code, const struct id *subject)
{
    char key[KEY_MAX];
    struct problem *p;
    int kind;

    if (enum_parse(&finding_kind_names, code, &kind) < 0)
        return NULL;
    p = omap_open_record(&r->problems, key_of(subject, code, "", key), sizeof(*p));
    r->is_incomplete = r->is_incomplete || p == NULL;
    if (p != NULL) {
        p->subject = *subject;
        p->code = (enum finding_kind)kind;
    }
    return p;
}

static void add_findings(struct review *r, const struct finding_list *all, size_t reported_from,
                         size_t reported_to)
{
    for (size_t i = 0; i < all->count; i++) {
        const struct finding *f = &all->items[i];
        struct problem *p =
            f->severity == SEVERITY_NOTE ? NULL : open_problem(r, code_of(f->kind), &f->subject);

        if (p == NULL)
            continue;
        p->findings++;
        if (p->finding == NULL || f->severity > p->finding->severity) {
            p->finding = f;
            p->is_reported = i >= reported_from && i < reported_to;
        }
    }
}

static void add_notices(struct review *r, const struct notice_list *all)
{
    for (const struct notice *n = all->items; n != NULL && n < all->items + all->count; n++) {
        const bool begins = notice_is(n, NOTICE_BEGAN);
        struct problem *p =
            begins || notice_is(n, NOTICE_ENDED) ? open_problem(r, n->code, &n->subject) : NULL;

        if (p == NULL)
            continue;
        r->open = r->open + begins - p->is_open;
        r->open_of[p->code] = r->open_of[p->code] + begins - p->is_open;
        p->is_open = begins;
        p->mark = n->mark;
        p->at = n->at;
        p->memo = n->memo;
    }
}

static bool stands(const struct review *r, enum finding_kind kind, const struct id *subject)
{
    char key[KEY_MAX];
    const struct problem *p = omap_get(&r->problems, key_of(subject, code_of(kind), "", key));

    return p != NULL && (p->finding != NULL || p->is_open);
}

static void add_operations(struct review *r, const struct operation_list *all)
{
    for (size_t i = 0; i < all->count; i++) {
        struct operation *op = &all->items[i];

        if (op->state != OUTCOME_IN_PROGRESS)
            continue;
        if (op->kind == OPERATION_UPDATE && omap_set(&r->updates, id_slice(&op->target_id), op) < 0)
            r->is_incomplete = true;
        r->has_planned_work = r->has_planned_work || op->kind == OPERATION_DEPLOY ||
                              op->kind == OPERATION_MOVE || op->kind == OPERATION_RESTORE ||
                              op->kind == OPERATION_DRAIN;
    }
}

/* --- Waiting */

/* A change of a problem that has not lasted long enough to be recorded. */
struct wait {
    mono_ns since;      /* 0: the change has reverted */
    mono_ns excused_at; /* when planned work last explained it */
    mono_ns seen_at;
    unsigned times;  /* how often the change has happened */
    bool is_counted; /* the record stays after the change has reverted, to count the next one */
};

/* The caller must call this in every step in which the change persists, or forget_waits() discards the wait. */
static struct wait *renew_wait(const struct review *r, const struct problem *p, const char *change)
{
    const mono_ns now = r->s->seen->mono;
    char key[KEY_MAX];
    struct wait *w = omap_open_record(
        &r->s->o->waiting, key_of(&p->subject, code_of(p->code), change, key), sizeof(*w));

    if (w == NULL)
        return NULL;
    if (w->since == 0) {
        w->since = now;
        w->times++;
    }
    w->seen_at = now;
    return w;
}

/* Waits are measured by the monotonic clock, so that setting the wall clock ends none. */
static wall_ns wall_time(const struct review *r, mono_ns at)
{
    return r->s->seen->now - (wall_ns)(r->s->seen->mono - at);
}

static bool has_lasted(const struct review *r, mono_ns since, int64_t length)
{
    return step_has_passed(r->s, wall_time(r, since), length);
}

/* Discards the waits that this step has not renewed: their change was recorded or has reverted. */
static void forget_waits(const struct step *s)
{
    for (const struct omap_node *n = omap_first(&s->o->waiting), *next; n != NULL; n = next) {
        struct wait *w = omap_value(n);

        next = omap_next(n);
        if (w->seen_at == s->seen->mono)
            continue;
        w->since = 0;
        if (!w->is_counted || s->seen->mono - w->seen_at > (mono_ns)RECURS_NS)
            free(omap_remove(&s->o->waiting, omap_key(n)));
    }
}

/* --- Beginnings */

/* Returns whether the service has a task that serves, or only tasks that are starting for the first time. */
static bool serves_or_starts(const struct store *store, const struct id *service)
{
    struct store_iter it;
    bool starts = true;

    STORE_EACH_OF_SERVICE (&it, store, service, t) {
        if (outage_task_serves(store, t))
            return true;
        starts = starts && t->status.state > TASK_PENDING && t->status.state < TASK_RUNNING;
    }
    return starts;
}

/* A service lacks some tasks during an update, and all tasks while it is being created (revision 1).
 * The result of the update is sent instead, which also tells of its failed tasks. */
static bool is_part_of_update(const struct review *r, const struct problem *p)
{
    const struct operation *op = omap_get(&r->updates, id_slice(&p->subject));

    if (op == NULL || family_of(p->finding->kind) == FAMILY_OUTAGE)
        return false;
    return p->code == FINDING_KEEPS_FAILING || strcmp(str_or_empty(op->instance), "1") == 0 ||
           serves_or_starts(r->s->seen->store, &p->subject);
}

/* Returns whether the problem is a usual effect of work that an admin has asked for. */
static bool is_excused(const struct review *r, const struct problem *p)
{
    const enum family family = family_of(p->finding->kind);

    if (family == FAMILY_NODE)
        return incidents_loss_of(r->s, &p->subject) == LOSS_PLANNED;
    if (family != FAMILY_RESERVE || r->losses.most >= LOSS_FRESH)
        return false;
    return r->has_planned_work ||
           volume_is_catching_up(store_volume(r->s->seen->store, &p->subject));
}

/* Returns the loss that explains the problem. */
static enum loss loss_behind(const struct review *r, const struct problem *p)
{
    const struct service *service = store_service(r->s->seen->store, &p->subject);

    switch (family_of(p->finding->kind)) {
    case FAMILY_NODE:
        return incidents_loss_of(r->s, &p->subject);
    case FAMILY_RESERVE:
        /* A problem that begins long after a loss has another cause. */
        return r->losses.most == LOSS_OLD &&
                       (!p->is_open || p->memo.since > r->losses.explain_until)
                   ? LOSS_NONE
                   : r->losses.most;
    case FAMILY_OUTAGE:
        return service == NULL ? LOSS_NONE : incidents_loss_behind(r->s, service);
    case FAMILY_OTHER:
        break;
    }
    return LOSS_NONE;
}

static bool is_symptom(const struct review *r, const struct problem *p)
{
    if (loss_behind(r, p) >= LOSS_OLD)
        return true;
    /* "Not converged" adds nothing if another problem of the service already gives the reason. */
    return p->code == FINDING_SERVICE_NOT_CONVERGED &&
           (stands(r, FINDING_NONE_READY, &p->subject) ||
            stands(r, FINDING_KEEPS_FAILING, &p->subject) ||
            stands(r, FINDING_CHANGE_FAILED, &p->subject));
}

/* Returns whether the problem can count as recurring, which delays the notice of its end.
 * Outages of nodes, services and the quorum cannot: each outage and each end is reported. Nor
 * can a failed delivery, because `doctor` shows it for as long as the problem is open. */
static bool may_recur(const struct problem *p)
{
    return family_of(p->code) != FAMILY_NODE && family_of(p->code) != FAMILY_OUTAGE &&
           p->code != FINDING_NO_LEADER && p->code != FINDING_NO_MAJORITY &&
           p->code != FINDING_NOT_DELIVERED;
}

/* Returns whether the problem has lasted long enough, and sets *since to its beginning. */
static bool is_due(const struct review *r, const struct problem *p, struct wait *w, wall_ns *since)
{
    const struct service *service = store_service(r->s->seen->store, &p->subject);
    const struct outage outage =
        service == NULL ? (struct outage){ 0 } : outage_of_service(r->s->seen->store, service);
    int64_t length = p->finding->kind == FINDING_HTTPS_MISSING ? ISSUING_NS
                     : p->is_reported                          ? REPORTED_NS
                                                               : STABLE_NS;

    *since = wall_time(r, w->since);
    if (is_excused(r, p))
        w->excused_at = r->s->seen->mono;
    if (loss_behind(r, p) == LOSS_UNTOLD) /* symptoms go into one message with their incident */
        return has_lasted(r, w->since, PLANNED_NS);
    if (outage.is_deliberate && p->code != FINDING_CHANGE_FAILED &&
        p->code != FINDING_KEEPS_FAILING)
        length = RESTART_NS;
    /* The finding of an outage appears some seconds after its beginning. */
    if (family_of(p->finding->kind) == FAMILY_OUTAGE && outage.since != 0) {
        *since = MIN(*since, outage.since);
        return step_has_passed(r->s, *since, length);
    }
    return has_lasted(r, MAX(w->since, w->excused_at), length) ||
           has_lasted(r, w->since, PLANNED_NS);
}

static bool has_room(const struct review *r, const struct problem *p)
{
    const size_t open = r->open_of[p->code];

    return p->is_open || p->code == FINDING_MANY_PROBLEMS || open < OPEN_OF_CODE_MIN ||
           (open < OPEN_OF_CODE_MAX && r->open < OPEN_MAX);
}

/* The mark is the severity, so a warning that turns into an error is recorded and sent again. */
static void record_beginning(const struct review *r, const struct problem *p, wall_ns since,
                             enum audience audience, bool is_recurring)
{
    const struct finding *f = p->finding;
    struct event e = { NOTICE_BEGAN,
                       code_of(p->code),
                       p->subject,
                       f->severity,
                       since,
                       MAX((int64_t)f->severity, p->is_open ? p->mark : 0),
                       .audience = audience,
                       .memo = { .since = p->is_open && p->memo.since > 0 ? p->memo.since : since,
                                 .is_symptom = audience == TO_PROGRAMS,
                                 .is_recurring = is_recurring,
                                 .is_reported = p->is_reported } };
    char more[48] = "";

    if (p->findings > 1)
        (void)snprintf(more, sizeof(more), " (and %zu more like it)", p->findings - 1);
    errmsg_set(&e.message, 0, "%.560s%s%s", f->message, more,
               is_recurring ? " (this comes and goes)" : "");
    errmsg_set(&e.remedy, 0, "%.600s", f->remedy);
    step_record(r->s, &e);
}

static void note_beginning(struct review *r, const struct problem *p)
{
    struct wait *w = is_part_of_update(r, p) ? NULL : renew_wait(r, p, "");
    bool flickers, has_returned, symptom;
    wall_ns since;

    if (w == NULL)
        return;
    /* Only FAMILY_OTHER is watched for flapping. Brief problems of the other families are normal
     * whenever tasks or nodes change. */
    w->is_counted = may_recur(p) && family_of(p->finding->kind) == FAMILY_OTHER && !p->is_open &&
                    r->losses.most == LOSS_NONE && !r->has_planned_work;
    flickers = w->is_counted && w->times >= 3;
    if (!is_due(r, p, w, &since) && !flickers)
        return;
    if (!has_room(r, p)) {
        r->left_out[p->code]++;
        return;
    }
    symptom = is_symptom(r, p);
    has_returned = p->is_open ? p->memo.is_recurring
                              : p->at != 0 && !p->memo.is_symptom && p->at > since - RECURS_NS;
    record_beginning(r, p, since, symptom ? TO_PROGRAMS : TO_ALL,
                     may_recur(p) && !symptom && (flickers || has_returned));
    r->open += !p->is_open;
    r->open_of[p->code] += !p->is_open;
    *w = (struct wait){ 0 };
}

/* Sends a symptom to people once nothing explains it any more. Webhooks have received it
 * already. */
static void note_unexplained(const struct review *r, const struct problem *p)
{
    const struct wait *w =
        is_symptom(r, p) || is_part_of_update(r, p) ? NULL : renew_wait(r, p, "/unexplained");
    /* An outage is recorded without delay, so that it shares a message with the last notice of
     * the incident that used to explain it. */
    const int64_t length = family_of(p->code) == FAMILY_OUTAGE ? 0 : STABLE_NS;

    if (w != NULL && has_lasted(r, w->since, is_excused(r, p) ? PLANNED_NS : length))
        record_beginning(r, p, wall_time(r, w->since), TO_PEOPLE, /*is_recurring=*/false);
}

/* --- Ends */

/* Normally the manager that sends a notice also ends it. But a node that has reported having no
 * leader, and has since been demoted or removed, can no longer end that finding, so the leader does. */
static bool may_end(const struct step *s, const struct notice *n)
{
    const struct node *author = store_node(s->seen->store, &n->subject);

    return notice_is_sent_by(n, &s->seen->self, s->seen->leads) ||
           (s->seen->leads && (author == NULL || author->manager == NULL));
}

static bool has_answered(const struct survey *survey, const struct id *node)
{
    for (size_t i = 0; survey != NULL && i < survey->probes.count; i++)
        if (id_equal(&survey->probes.items[i].node, node))
            return survey->probes.items[i].result == PROBE_ANSWERED;
    return false;
}

static bool is_about_tasks(const struct problem *p)
{
    return family_of(p->code) == FAMILY_OUTAGE || p->code == FINDING_SERVICE_NOT_CONVERGED ||
           p->code == FINDING_CHANGE_FAILED;
}

static bool may_be_hidden(const struct review *r, const struct problem *p)
{
    const struct observation *seen = r->s->seen;
    const struct service *service = store_service(seen->store, &p->subject);
    const struct node *node = store_node(seen->store, &p->subject);

    if (p->memo.is_reported)
        return node != NULL && !has_answered(seen->survey, &p->subject);
    /* These are checked only on a node that is ready. */
    if (p->code == FINDING_DISK_FULL || p->code == FINDING_NODE_UNFIT || p->code == FINDING_NO_PATH)
        return node != NULL && node_is_down(node);
    if (service == NULL)
        return false;
    /* A service that is no longer restarted does not fail any more, but it does not work either. */
    if (p->code == FINDING_KEEPS_FAILING && outage_of_service(seen->store, service).since != 0)
        return true;
    return omap_get(&r->updates, id_slice(&p->subject)) != NULL ||
           (is_about_tasks(p) && outage_of_service(seen->store, service).since != 0);
}

static void note_end(const struct review *r, const struct problem *p)
{
    const struct observation *seen = r->s->seen;
    const struct notice *n = history_newest(r->s->o->history, code_of(p->code), &p->subject);
    const struct wait *w = !notice_is(n, NOTICE_BEGAN) || !may_end(r->s, n) || may_be_hidden(r, p)
                               ? NULL
                               : renew_wait(r, p, "/end");
    struct event e = { NOTICE_ENDED, code_of(p->code), p->subject, .memo = p->memo };
    const int64_t proof = is_about_tasks(p) ? crashes_proof_ns(r->s, &p->subject) : 0;

    if (w == NULL ||
        !has_lasted(r, w->since, MAX(proof, p->memo.is_recurring ? RECURS_NS : STABLE_NS)))
        return;
    e.at = wall_time(r, w->since);
    e.memo.since = p->memo.since > 0 ? p->memo.since : p->at;
    if (notice_is_sent_by(n, &seen->self, seen->leads))
        e.audience = p->memo.is_symptom ? TO_PROGRAMS : TO_ALL;
    errmsg_set(&e.message, 0, "%s", n->message);
    step_record(r->s, &e);
}

/* --- The review */

/* Asks for further steps while a service's outage is young. The finding appears only some
 * seconds after the outage has begun, and by then nothing else may trigger a step. */
static void await_outage(const struct step *s, const struct id *subject)
{
    const struct service *service = store_service(s->seen->store, subject);

    if (service != NULL &&
        !step_has_passed(s, outage_of_service(s->seen->store, service).since, STABLE_NS))
        s->o->is_waiting = true;
}

static void note_problems(struct review *r, bool of_counts)
{
    for (const struct omap_node *n = omap_first(&r->problems); n != NULL; n = omap_next(n)) {
        const struct problem *p = omap_value(n);

        if ((p->code == FINDING_MANY_PROBLEMS) != of_counts)
            continue;
        if (p->code == FINDING_SERVICE_NOT_CONVERGED && p->finding != NULL)
            await_outage(r->s, &p->subject);
        if (p->finding == NULL && p->is_open)
            note_end(r, p);
        else if (p->finding != NULL && (!p->is_open || p->finding->severity > p->mark))
            note_beginning(r, p);
        else if (p->finding != NULL && p->memo.is_symptom)
            note_unexplained(r, p);
    }
}

static void count_left_out(const struct review *r, struct cluster_health *out)
{
    for (size_t kind = 0; kind < KIND_COUNT; kind++) {
        const char *code = code_of((enum finding_kind)kind);
        struct id subject;

        if (r->left_out[kind] == 0)
            continue;
        subject = notice_subject(&(struct id){ "" }, code);
        finding_add(out, FINDING_MANY_PROBLEMS, &subject,
                    "%zu more problems of the code %s are not recorded one by one",
                    r->left_out[kind], code);
    }
}

void problems_note(const struct step *s)
{
    const struct observation *seen = s->seen;
    struct cluster_health counts = { .is_unlimited = true };
    struct review r = { .s = s };

    if (seen->leads)
        r.losses = incidents_of_all(s);
    r.has_planned_work =
        r.losses.most == LOSS_PLANNED || maintenance_in_progress(seen->store) != NULL;
    add_operations(&r, &seen->operations);
    add_findings(&r, &seen->health->findings, seen->reported_from, seen->reported_to);
    add_notices(&r, &s->o->history->notices);
    /* If memory ran out, the table may lack a problem, which would then be reported as ended. */
    if (!r.is_incomplete) {
        note_problems(&r, /*of_counts=*/false);
        count_left_out(&r, &counts);
        add_findings(&r, &counts.findings, 0, 0);
    }
    if (!r.is_incomplete && counts.err == 0) {
        note_problems(&r, /*of_counts=*/true);
        forget_waits(s);
    }
    fields_deinit(&cluster_health_type, &counts);
    omap_free_records(&r.problems);
    omap_deinit(&r.updates);
}
