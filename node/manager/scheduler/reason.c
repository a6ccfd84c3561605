/* node/manager/scheduler/reason.c - Writes into a task's status why it has no node. */
#include "node/manager/scheduler/reason.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "node/manager/claims/claims.h"
#include "node/manager/scheduler/constraint.h"

#define REASON_MAX 512
#define UNSUITABLE "no suitable node"
#define WAITING    "waiting for a task to stop on "
#define TIED       "waiting for volume "

enum number_place { BEFORE, AFTER, NOWHERE };

static const struct {
    const char *text;
    enum number_place number;
} filter_texts[] = {
#define FILTER_TEXT(name, text, number) { text, number },
    FILTER_LIST(FILTER_TEXT)
#undef FILTER_TEXT
};

/* The filter that excluded most nodes comes first. */
static enum filter most_refusing(const size_t *refused)
{
    enum filter most = FILTER_READY;

    for (enum filter f = FILTER_READY; f < FILTER_COUNT; f++)
        if (refused[f] > refused[most])
            most = f;
    return most;
}

static size_t describe(enum filter f, size_t nodes, char *out, size_t len)
{
    const char *plural = nodes == 1 ? "" : "s";
    int written = 0;

    switch (filter_texts[f].number) {
    case BEFORE:
        written = snprintf(out, len, "%zu node%s %s", nodes, plural, filter_texts[f].text);
        break;
    case AFTER:
        written = snprintf(out, len, "%s on %zu node%s", filter_texts[f].text, nodes, plural);
        break;
    case NOWHERE:
        written = snprintf(out, len, "%s", filter_texts[f].text);
        break;
    }
    return MIN((size_t)written, len - 1);
}

/* Zeroes `refused`. */
static void describe_all(size_t *refused, char text[REASON_MAX])
{
    size_t used = (size_t)snprintf(text, REASON_MAX, UNSUITABLE);
    const char *link = " (";

    for (enum filter f = most_refusing(refused); refused[f] > 0; f = most_refusing(refused)) {
        used += (size_t)snprintf(text + used, REASON_MAX - used, "%s", link);
        used += describe(f, refused[f], text + used, REASON_MAX - used);
        refused[f] = 0;
        link = "; ";
    }
    if (link[0] == ';')
        (void)snprintf(text + used, REASON_MAX - used, ")");
}

void schedule_advise(size_t *refused, const struct volume *claim, struct errmsg *out)
{
    static const char *const remedies[FILTER_COUNT] = {
        [FILTER_READY] = "make a node ready and active",
        [FILTER_RESOURCES] = "lower the service's reservations",
        [FILTER_CONSTRAINT] = "correct its constraints, or the nodes' labels",
        [FILTER_PLATFORM] = "use an image for the nodes' platform",
        [FILTER_HOST_PORT] = "publish another host port",
        [FILTER_MAX_REPLICAS] = "raise its maximum of replicas per node",
        [FILTER_DISK] = "free some disk space",
        [FILTER_CONDITION] = "see `shoal doctor`",
        [FILTER_ACCESS] = "permit that in a node's settings, such as `allow-device`",
    };
    enum filter furthest = FILTER_READY; /* of the node that has passed most filters */
    char text[REASON_MAX];

    for (enum filter f = FILTER_READY; f < FILTER_COUNT; f++)
        furthest = refused[f] > 0 ? f : furthest;
    describe_all(refused, text);
    if (claim == NULL)
        errmsg_set(out, 0, "%s; %s", text, remedies[furthest]);
    else
        errmsg_set(out, 0, "%s, as volume %s is on %s; %s, or use `shoal volume move`", text,
                   claim->name, claim->node_name, remedies[furthest]);
}

bool schedule_found_no_node(const struct task *t)
{
    return t->status.state == TASK_PENDING &&
           strncmp(str_or_empty(t->status.err), UNSUITABLE, strlen(UNSUITABLE)) == 0;
}

void schedule_set_reason(struct plan *p, const struct id *task_id, size_t *refused)
{
    char text[REASON_MAX];
    struct task *t;

    describe_all(refused, text);
    if (strcmp(str_or_empty(plan_get_task(p, task_id)->status.err), text) == 0)
        return;
    t = plan_edit_task(p, task_id);
    if (t != NULL && (str_set(&t->status.err, text) < 0 ||
                      str_set(&t->status.message, "pending task scheduling") < 0))
        p->err = -ENOMEM;
}

void schedule_set_waiting(struct plan *p, const struct id *task_id, const struct node *n)
{
    struct task *t = plan_edit_task(p, task_id);
    char text[512];

    (void)snprintf(text, sizeof(text), WAITING "%s", node_name(n));
    if (t != NULL && str_set(&t->status.err, text) < 0)
        p->err = -ENOMEM;
}

bool schedule_is_waiting(const struct task *t)
{
    return t->status.state == TASK_PENDING && !str_is_empty(t->status.err) &&
           strncmp(t->status.err, WAITING, strlen(WAITING)) == 0;
}

/* --- Volumes */

struct obstacle {
    const char *cause, *detail, *remedy;
};

static struct obstacle obstacle_of_unready(const struct node *n)
{
    if (n->status.state != NODE_READY || n->description.stopped || n->description.is_departing)
        return (struct obstacle){ "is down", "", "bring the node back" };
    return (struct obstacle){ node_is_drained(n) ? "is drained" : "is paused", "",
                              "make the node active" };
}

static struct obstacle obstacle_of(const struct task *t, const struct volume *v,
                                   const struct node *n, enum filter refusal)
{
    if (n == NULL)
        return (struct obstacle){ "was removed from the cluster", "",
                                  "restore the data on another node (docs/guides/volumes.md)" };
    if (v->state == VOLUME_MISSING)
        return (struct obstacle){ "no longer has it", "", "put the volume back" };
    if (refusal == FILTER_READY || refusal == FILTER_COUNT)
        return obstacle_of_unready(n);
    if (refusal == FILTER_CONSTRAINT)
        return (struct obstacle){ "is excluded by the constraint ",
                                  constraints_refusing(&t->spec.placement->constraints, n),
                                  "change the constraint" };
    return (struct obstacle){ "cannot take the task: ", filter_texts[refusal].text,
                              "change the service or the node" };
}

void schedule_tie_text(const struct plan *p, const struct task *t, const struct volume *v,
                       const struct volume *apart, enum filter refusal, char out[TIE_TEXT_MAX])
{
    struct obstacle o = obstacle_of(t, v, plan_get_node(p, &v->node_id), refusal);
    char ways[RECOVERY_TEXT_MAX];

    volume_recovery_text(p->store, v, 0, ways);
    if (apart != NULL)
        (void)snprintf(
            out, TIE_TEXT_MAX,
            TIED
            "%s on %s, but volume %s is on %s; join them with `shoal volume move NAME NODE`, "
            "mount only one of them, or start without the data of one: `shoal volume unbind NAME`",
            v->name, v->node_name, apart->name, apart->node_name);
    else if (volume_is_folder(v))
        (void)snprintf(
            out, TIE_TEXT_MAX,
            TIED "%s, a folder of %s, which %s%s; %s, or start without the data: %s%s%s%s", v->name,
            v->node_name, o.cause, str_or_empty(o.detail), o.remedy, folder_way_out(v),
            id_is_none(&v->id) ? "" : ", or run `shoal volume unbind ",
            id_is_none(&v->id) ? "" : v->name, id_is_none(&v->id) ? "" : "`");
    else if (volume_is_mirrored(v) &&
             (refusal == FILTER_MAX_REPLICAS || refusal == FILTER_HOST_PORT))
        /* The service's other replicas exclude the holder, and would exclude any other holder
         * too. So a move would not help. */
        (void)snprintf(
            out, TIE_TEXT_MAX,
            TIED "%s on %s, which %s%s; all tasks that mount a mirrored volume run on one node, so "
                 "change the service",
            v->name, v->node_name, o.cause, str_or_empty(o.detail));
    else if (id_is_none(&v->id))
        (void)snprintf(out, TIE_TEXT_MAX,
                       TIED "%s on %s, which %s%s; %s, or start without the data: mount a volume "
                            "of another name",
                       v->name, v->node_name, o.cause, str_or_empty(o.detail), o.remedy);
    else
        (void)snprintf(out, TIE_TEXT_MAX,
                       TIED "%s on %s, which %s%s; %s%s, or start without the data: `shoal volume "
                            "unbind %s`",
                       v->name, v->node_name, o.cause, str_or_empty(o.detail), ways, o.remedy,
                       v->name);
}

static void set_reason(struct plan *p, const struct task *t, const char *text)
{
    struct task *edited = plan_edit_task(p, &t->id);

    if (edited != NULL && (str_set(&edited->status.err, text) < 0 ||
                           str_set(&edited->status.message, "pending task scheduling") < 0))
        p->err = -ENOMEM;
}

void schedule_set_tied(struct plan *p, const struct task *t, const struct volume *v,
                       const struct volume *apart, enum filter refusal)
{
    char text[TIE_TEXT_MAX];

    schedule_tie_text(p, t, v, apart, refusal, text);
    set_reason(p, t, text);
}

bool schedule_hold_for_stray(struct plan *p, const struct task *t)
{
    const struct wanted_volumes all = volumes_of_task(p, t);
    char text[TIE_TEXT_MAX];

    for (size_t i = 0; i < all.count; i++) {
        const struct stray_copy copy = stray_copy_awaited(p->store, &all.items[i]);

        if (copy.node == NULL)
            continue;
        (void)snprintf(text, sizeof(text), TIED "%s: %s", all.items[i].name,
                       stray_copy_advice(&copy).text);
        set_reason(p, t, text);
        return true;
    }
    return false;
}

bool schedule_is_tied(const struct task *t)
{
    return t->status.state == TASK_PENDING &&
           strncmp(str_or_empty(t->status.err), TIED, strlen(TIED)) == 0;
}
